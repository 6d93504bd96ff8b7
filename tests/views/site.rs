//! `kdissect site`: all pages are there, no link is dead, nothing comes from elsewhere, and the documentation
//! page of DescribeTransactions is in it word for word.

use super::html::{embedded_bytes, in_browser};
use crate::common::{self, program};

use std::collections::{HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use common::folded;
use kdissect::learn::playground::link;
use kdissect::learn::render::site::{Site, grammar};
use kdissect::learn::tour::{BuiltinTour, TOURS};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use kdissect::render::message::region::Region;
use kdissect::render::page::ApiPage;
use kdissect::render::page::structure::Structure;

/// The text of a file of the site.
pub fn file(site: &Site<'_>, path: &str) -> String {
    let mut out = Vec::new();
    site.write(&mut out, site.pages().into_iter().find(|page| site.path(*page) == path).unwrap()).unwrap();
    String::from_utf8(out).unwrap()
}

/// The files of the site by path.
fn files(site: &Site<'_>) -> HashMap<String, String> {
    let pages = site.pages();
    let files: HashMap<String, String> = pages
        .iter()
        .map(|page| {
            let mut out = Vec::new();
            site.write(&mut out, *page).unwrap();
            (site.path(*page), String::from_utf8(out).unwrap())
        })
        .collect();
    // No two pages have the same path.
    assert_eq!(files.len(), pages.len());
    files
}

/// The values of an attribute in a page.
fn attributes<'h>(html: &'h str, name: &str) -> Vec<&'h str> {
    let start = format!(" {name}=\"");
    html.split(&start).skip(1).map(|rest| rest.split_once('"').unwrap().0).collect()
}

/// Content without tags and entities. List items and facts begin with a dash, as in the documentation.
fn text(html: &str) -> String {
    let mut text = String::new();
    for (index, piece) in html.split('<').enumerate().filter(|(_, piece)| !piece.starts_with("script")) {
        let Some((tag, content)) = piece.split_once('>').filter(|_| index > 0) else {
            text.push_str(piece);
            continue;
        };
        text.push_str(match tag.split(' ').next().unwrap() {
            "dt" | "dd" => "\n- ",
            "p" | "h1" | "h2" | "h3" | "div" | "pre" | "ul" => "\n",
            _ => "",
        });
        text.push_str(content);
    }
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#39;", "'"), ("&amp;", "&")];
    entities.iter().fold(text, |text, (entity, letter)| text.replace(entity, letter))
}

/// Goes from a page to a relative link.
fn resolve(page: &str, link: &str) -> String {
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in link.split('/') {
        match part {
            ".." => assert!(parts.pop().is_some(), "{page}: {link}"),
            part => parts.push(part),
        }
    }
    parts.join("/")
}

/// The entries of the search: name, kind, address and prose.
fn search_entries(script: &str) -> Vec<[String; 4]> {
    serde_json::from_str(script.strip_prefix("const ENTRIES = ").unwrap().trim_end().trim_end_matches(';'))
        .unwrap()
}

/// The only link that leaves the site.
const KIP_INDEX: &str = "https://cwiki.apache.org/confluence/display/KAFKA/Kafka+Improvement+Proposals";

/// Checks the links of all pages and of the search. Returns the number of those of pages.
fn check_links(files: &HashMap<String, String>) -> usize {
    let ids: HashMap<&str, HashSet<&str>> = files
        .iter()
        .map(|(path, html)| (path.as_str(), attributes(html, "id").into_iter().collect()))
        .collect();
    let leads_somewhere = |page: &str, link: &str| {
        let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
        let target = if file.is_empty() { page.to_owned() } else { resolve(page, file) };
        // The script of the playground handles its skip link. Any other fragment is a frame or an exercise.
        if target == "playground.html" && !anchor.is_empty() && anchor != "content" {
            return files.contains_key("module.js") && link::open(&anchor.replace("&amp;", "&")).is_ok();
        }
        ids.get(target.as_str()).is_some_and(|known| match anchor.split_once(':') {
            Some((message, _field)) => attributes(&files[&target], "data-message").contains(&message),
            None => anchor.is_empty() || known.contains(anchor),
        })
    };
    for dead in
        ["lost.html", "index.html#lost", "api/Fetch-v4.html#lost:MaxWaitMs", "playground.html#exercise=lost"]
    {
        assert!(!leads_somewhere("index.html", dead), "{dead}");
    }
    let mut links = 0;
    for (page, html) in files.iter().filter(|(page, _)| page.ends_with(".html")) {
        assert_eq!(ids[page.as_str()].len(), attributes(html, "id").len(), "{page}: ids");
        for link in attributes(html, "href").into_iter().chain(attributes(html, "src")) {
            assert!(link == KIP_INDEX || leads_somewhere(page, link), "{page}: {link}");
            links += 1;
        }
    }
    for [name, _, address, _] in search_entries(&files["search.js"]) {
        assert!(leads_somewhere("index.html", &address), "{name}: {address}");
    }
    links
}

#[test]
#[ignore = "slow"]
fn no_link_is_dead_and_nothing_comes_from_elsewhere() {
    let catalogue = common::catalogue();
    let files = files(&Site::new(catalogue));
    let versions: usize = catalogue.apis().map(|api| api.versions.iter().count()).sum();
    assert_eq!(
        files.len(),
        12 + Structure::all(catalogue).len() + TOURS.len() + catalogue.apis().count() + versions
    );
    assert!(files["kips.html"].contains(KIP_INDEX));
    for (page, html) in &files {
        let html = html.replace(&format!("<a href=\"{KIP_INDEX}\""), "");
        for outside in ["http:", "https:", "url(", "@import", "<iframe", "<img"] {
            assert!(!html.contains(outside), "{page} has {outside}");
        }
    }
    assert!(check_links(&files) > 9_000);
}

#[test]
#[ignore = "slow"]
fn with_a_module_each_frame_and_exercise_opens_in_the_playground() {
    let files = files(&Site::new(common::catalogue()).with_module(b"\0asm".to_vec()));
    assert!(check_links(&files) > 9_000);
    let fragments = |page: &str| -> Vec<String> {
        let links = attributes(&files[page], "href").into_iter();
        links
            .filter_map(|link| Some(link.strip_prefix("../playground.html#")?.replace("&amp;", "&")))
            .collect()
    };
    for page in files.keys().filter(|page| page.starts_with("api/") || page.starts_with("tour/")) {
        let (exercises, frames): (Vec<_>, Vec<_>) =
            fragments(page).into_iter().partition(|fragment| fragment.starts_with("exercise="));
        assert_eq!(exercises.len(), if page.starts_with("tour/") { 2 } else { 0 }, "{page}");
        assert_eq!(frames.len(), attributes(&files[page], "data-message").len(), "{page}");
    }
    let bytes =
        |fragment: &String| URL_SAFE_NO_PAD.decode(fragment.split_once("&bytes=").unwrap().1).unwrap();
    let page = "api/Fetch-v12.html";
    assert_eq!(fragments(page).iter().map(bytes).collect::<Vec<_>>(), embedded_bytes(&files[page]));
    let scram = fragments("tour/sasl-scram.html");
    assert_eq!(scram.iter().filter(|fragment| fragment.contains("&hidden")).count(), 2);
    // A batch opens within its request. Other data without a frame does not open.
    let links = ["RequestHeader", "RecordBatch", "TopicRecord"]
        .map(|name| fragments(&format!("structure/{name}.html")).len());
    assert_eq!(links, [3, 1, 0]);
}

#[test]
#[ignore = "slow"]
fn each_kip_that_the_site_names_has_a_sentence_and_no_page_offers_an_option() {
    let files = files(&Site::new(common::catalogue()));
    let entries = search_entries(&files["search.js"]);
    let kip = regex::Regex::new("KIP-[0-9]+").unwrap();
    let named: HashSet<&str> =
        files.values().flat_map(|file| kip.find_iter(file)).map(|found| found.as_str()).collect();
    assert!(named.len() > 120);
    for name in named {
        let [_, _, address, sentence] = entries.iter().find(|entry| entry[0] == name).expect(name);
        let id = address.strip_prefix("kips.html#").unwrap();
        let (_, entry) = files["kips.html"].split_once(&format!("<h2 id=\"{id}\">")).expect(name);
        assert!(
            sentence.ends_with('.') && text(entry.split_once("</p>").unwrap().0).contains(sentence),
            "{name}"
        );
    }
    for (page, html) in &files {
        assert!(!html.contains("--show-secrets"), "{page}");
    }
}

#[test]
fn the_search_has_names_and_prose() {
    let entries = search_entries(&file(&Site::new(common::catalogue()), "search.js"));
    for name in [
        "Fetch",
        "Fetch v12",
        "NOT_COORDINATOR",
        "compact_string",
        "KIP-848",
        "MaxWaitMs",
        "RecordBatch",
        "crc",
        "correlation_id",
        "TopicRecord",
        "ConsumerProtocolSubscription",
        "First messages",
    ] {
        assert!(entries.iter().any(|entry| entry[0] == name), "{name}");
    }
    let finds = |word: &str, kind: &str| {
        entries
            .iter()
            .any(|[_, found, _, prose]| found.starts_with(kind) && prose.to_lowercase().contains(word))
    };
    for (word, kind) in [
        ("zigzag", "type"),
        ("idempotence", "error"),
        ("idempotent", "field of InitProducerId"),
        ("tombstone", "glossary"),
        ("tombstone", "field of RecordBatch"),
        ("nonce", "tour"),
        ("coordinator", "API"),
        ("flexible", "version"),
        ("checksum", "structure"),
    ] {
        assert!(finds(word, kind), "{word} in {kind}");
    }
    assert!(!finds("zigzag", "error"));
    // No sample has these two, so they lead to a row with their docs.
    let of_fetch = |name: &str| {
        entries.iter().find(|entry| entry[0] == name && entry[1].starts_with("field of Fetch ")).unwrap()
    };
    for [_, _, address, doc] in ["DivergingEpoch", "SnapshotId"].map(of_fetch) {
        let (page, id) = address.split_once('#').unwrap();
        let page = file(&Site::new(common::catalogue()), page);
        let row = page.split_once(&format!("<tr id=\"{id}\">")).unwrap().1.split_once("</tr>").unwrap().0;
        assert!(!doc.is_empty() && text(row).contains(doc), "{row}");
    }
    assert!(of_fetch("MaxWaitMs")[2].ends_with("#realistic-request:MaxWaitMs"));
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_finds_what_a_student_types() {
    let (site, folder) =
        (Site::new(common::catalogue()), Path::new(env!("CARGO_TARGET_TMPDIR")).join("search"));
    fs::create_dir_all(&folder).unwrap();
    for path in ["index.html", "site.js", "search.js"] {
        fs::write(folder.join(path), file(&site, path)).unwrap();
    }
    for (query, first) in [
        ("zigzag", Some("glossary.html#zigzag")),
        ("idempotent", Some("glossary.html#idempotent-producer")),
        ("idempotence", Some("glossary.html#idempotent-producer")),
        ("what+is+the+isr", Some("glossary.html#in-sync-replicas")),
        ("Tombstones", Some("glossary.html#tombstone")),
        ("error+35", Some("errors.html#UNSUPPORTED_VERSION")),
        ("error+code+16", Some("errors.html#NOT_COORDINATOR")),
        ("error+code+1", Some("errors.html#OFFSET_OUT_OF_RANGE")),
        ("what+is+error+code+16", Some("errors.html#NOT_COORDINATOR")),
        ("What+does+Kafka+error+16+mean%3F", Some("errors.html#NOT_COORDINATOR")),
        ("partitionIndex%3D0,+errorCode%3D16", Some("errors.html#NOT_COORDINATOR")),
        ("what+is+error+code+1600", None),
        ("which+API+has+key+0x12%3F", Some("api/ApiVersions.html")),
        ("monkey+18", None),
        ("ProduceRequest", Some("api/Produce.html#request")),
        ("what+is+a+produce+request", Some("api/Produce.html#request")),
        ("FetchResponse+v12", Some("api/Fetch-v12.html#response")),
        ("FetchResponseData", Some("api/Fetch.html#response")),
        ("FetchResponse+v99", None),
        ("BananaRequest", None),
        ("-1", Some("errors.html#UNKNOWN_SERVER_ERROR")),
        ("api+key+65", Some("api/DescribeTransactions.html")),
        ("NotLeaderOrFollowerException", Some("errors.html#NOT_LEADER_OR_FOLLOWER")),
        (
            "org.apache.kafka.common.errors.RecordTooLargeException:+1+MB",
            Some("errors.html#MESSAGE_TOO_LARGE"),
        ),
        (
            "WARN+Error+while+fetching+metadata:+{orders=UNKNOWN_TOPIC_OR_PARTITION}",
            Some("errors.html#UNKNOWN_TOPIC_OR_PARTITION"),
        ),
        ("WARN+Error+while+fetching+metadata:+{orders=NO_SUCH_CODE}", None),
        (
            "12:00:01+ERROR+1+---+[main]+Sender:+{orders=UNKNOWN_TOPIC_OR_PARTITION}",
            Some("errors.html#UNKNOWN_TOPIC_OR_PARTITION"),
        ),
        ("error+code+1+after+NotCoordinatorException", Some("errors.html#NOT_COORDINATOR")),
        ("12:00:01+ERROR+1+---+[main]+Sender:+errorCode%3D16", Some("errors.html#NOT_COORDINATOR")),
        ("12:00:01+ERROR+1+---+[main]+Sender:+it+failed", None),
        ("ERROR+35", Some("errors.html#UNSUPPORTED_VERSION")),
        ("kip+893", Some("kips.html#kip-893")),
        ("api+key+6500", None),
        ("nonce", Some("glossary.html#scram")),
        ("which+header+version%3F", Some("glossary.html#header-version")),
        ("CRC-32C", Some("glossary.html#crc")),
        ("crc32c", Some("glossary.html#crc")),
        ("pipelining", Some("glossary.html#pipelining")),
        ("long+poll", Some("glossary.html#long-polling")),
        ("murmur2", Some("glossary.html#partitioner")),
        ("zigzag+banana", None),
    ] {
        let dom = in_browser(&folder.join("index.html"), &format!("?search={query}"));
        let results = dom.split_once("role=\"search\"").unwrap().1.split_once("</header>").unwrap().0;
        assert_eq!(attributes(results, "href").first().copied(), first, "{query}");
        assert_eq!(results.contains("Nothing found"), first.is_none(), "{query}");
    }
}

#[test]
fn pages_have_their_messages_for_the_panes_and_tours_link_to_them() {
    let (catalogue, site) = (common::catalogue(), Site::new(common::catalogue()));
    let page = ApiPage::new(catalogue, catalogue.find_api("Fetch").unwrap(), 12).unwrap();
    assert_eq!(
        embedded_bytes(&file(&site, "api/Fetch-v12.html")),
        Vec::from_iter(page.samples().map(|sample| sample.owned.bytes.clone()))
    );
    assert_eq!(embedded_bytes(&file(&site, "structure/MessageSet.html")).len(), 2);
    let tour = file(&site, "tour/first-messages.html");
    let links = attributes(&tour, "href");
    assert!(links.contains(&"../api/Fetch.html") && links.contains(&"../api/Fetch-v12.html"));
    assert!(!links.contains(&"../api/Fetch-v11.html") && !links.contains(&"../api/JoinGroup.html"));
}

#[test]
fn the_page_of_an_api_is_that_of_its_newest_stable_version() {
    let (catalogue, site) = (common::catalogue(), Site::new(common::catalogue()));
    let body = |path: &str| file(&site, path).split_once("<body>").unwrap().1.to_owned();
    let newest = catalogue.newest_stable(catalogue.find_api("Fetch").unwrap());
    let page = body("api/Fetch.html");
    assert!(page == body(&format!("api/Fetch-v{newest}.html")) && page != body("api/Fetch-v12.html"));
    let places = ["request", "response", "versions", "errors", "grammar"]
        .map(|id| page.find(&format!(" id=\"{id}\"")).unwrap());
    assert!(places.is_sorted(), "{places:?}");
}

#[test]
fn the_front_page_has_a_recorded_frame() {
    let page = file(&Site::new(common::catalogue()).with_module(b"\0asm".to_vec()), "index.html");
    let tour = BuiltinTour::find("first-messages").unwrap().tour(common::catalogue()).unwrap();
    let frames = embedded_bytes(&page);
    assert_eq!(frames.len(), 1);
    assert!(tour.messages.iter().any(|message| message.owned.bytes == frames[0]));
    assert!(text(&page).contains("ProduceRequest v"));
    let links = attributes(&page, "href");
    for way in [&format!("tour/{}.html", TOURS[0].name), "playground.html", "dissector.html"] {
        assert!(links.contains(&way), "{way}");
    }
}

#[test]
fn the_documentation_page_is_in_it_word_for_word() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/documentation/DescribeTransactions.txt");
    let documentation = fs::read_to_string(path).unwrap();
    // The documentation ran the names of the legend together.
    let names: Vec<&str> = Region::ALL.iter().map(|region| region.name()).collect();
    let expected = folded(&documentation.replace(&names.concat(), &names.join(" ")));
    let text = text(&file(&Site::new(common::catalogue()), "api/DescribeTransactions-v0.html"));
    // It lost the bytes of the rows, too.
    let rows = text.lines().map(|line| {
        let offset = line.get(..6).and_then(|start| start.strip_suffix("  "));
        offset.filter(|offset| offset.bytes().all(|digit| digit.is_ascii_hexdigit())).unwrap_or(line)
    });
    let found = folded(&rows.collect::<Vec<_>>().join("\n"));
    assert!(found.contains(&expected), "{found}\n\n{expected}");
    assert!(found.contains("Realistic request") && found.contains("\"checkout-0\""));
}

#[test]
#[ignore = "slow"]
fn the_command_writes_all_files() {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("site");
    let _ = fs::remove_dir_all(&directory);
    let run = |directory: &Path| program::kdissect(["site"]).arg("-o").arg(directory).output().unwrap();
    let output = run(&directory);
    assert!(output.status.success() && output.stdout.is_empty(), "{output:?}");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(errors.lines().count() == 1 && errors.contains("no playground"), "{errors}");
    let site = Site::new(common::catalogue());
    for page in site.pages() {
        assert!(directory.join(site.path(page)).is_file(), "{page:?}");
    }
    // A file in the place of the directory is an error.
    let output = run(&directory.join("index.html"));
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).starts_with("kdissect: "));
}

/// Names of a user's definitions cannot lead out of the directory, or into the markup.
#[test]
fn definitions_of_a_user_are_only_text() {
    let mut catalogue = Catalogue::embedded();
    let message = |name: &str, kind| {
        format!(
            r#"{{ "apiKey": 900, "type": "{kind}", "name": "{name}", "validVersions": "0", "flexibleVersions": "none",
                "fields": [ {{ "name": "Note", "type": "string", "versions": "0+", "about": "</pre><script>alert(1)</script>" }} ] }}"#
        )
    };
    let files = |api: &str| {
        [("Request", "request"), ("Response", "response")]
            .map(|(suffix, kind)| (kind.to_owned(), message(&format!("{api}{suffix}"), kind)))
    };
    // Names become paths and links.
    for api in ["../Ping", "<b>Ping"] {
        assert!(Catalogue::embedded().overlay(&files(api)).is_err(), "{api}");
    }
    catalogue.overlay(&files("Ping")).unwrap();
    let (site, mut out) = (Site::new(&catalogue).with_module(b"\0asm".to_vec()), Vec::new());
    for page in site.pages() {
        if site.path(page).to_lowercase().contains("ping") {
            site.write(&mut out, page).unwrap();
        }
    }
    let html = String::from_utf8(out).unwrap();
    assert!(html.contains("&lt;script&gt;alert(1)") && !html.contains("<script>alert(1)"));
    // The playground does not know these definitions.
    let has_link = |page| file(&site, page).contains("playground.html#");
    assert!(!has_link("api/Ping-v0.html") && has_link("api/Heartbeat-v0.html"));
}

/// Kafka's own generator of the protocol guide, where there is a JDK and the jar.
#[test]
#[ignore = "needs Java and the jars of Kafka"]
fn the_grammar_is_that_of_the_protocol_guide() {
    let repository = PathBuf::from(std::env::var_os("HOME").unwrap_or_default()).join(".m2/repository");
    let clients = repository.join("org/apache/kafka/kafka-clients/4.4.0/kafka-clients-4.4.0.jar");
    let logging: Vec<PathBuf> = fs::read_dir(repository.join("org/slf4j/slf4j-api"))
        .into_iter()
        .flatten()
        .flat_map(|version| common::files(&version.unwrap().path(), "jar"))
        .collect();
    let class_path = [vec![clients], logging].concat();
    let class_path = std::env::join_paths(class_path).unwrap();
    let output = Command::new("java")
        .arg("-cp")
        .arg(class_path)
        .arg("org.apache.kafka.common.protocol.Protocol")
        .output();
    let output = output.expect("java");
    assert!(output.status.success(), "{output:?}");
    let guide = String::from_utf8(output.stdout).unwrap();
    let catalogue = common::catalogue();
    let mut compared = 0;
    for part in guide.split("<pre>").skip(1) {
        let theirs = part.split_once("</pre>").unwrap().0.replace("&lt;", "<").replace("&gt;", ">");
        let Some((name, rest)) = theirs.split_once(" (Version: ") else { continue };
        let Some((api, direction)) = name.rsplit_once(' ') else { continue };
        let version = rest.split_once(')').unwrap().0.parse().unwrap();
        let direction = if direction == "Request" { Direction::Request } else { Direction::Response };
        let Some(api) = catalogue.find_api(api) else { panic!("{name}") };
        let layout = catalogue.body_layout(direction, api.key, version).unwrap();
        // Release 4.4 writes braces around fields, parentheses around arrays and a question mark where null is
        // allowed, and leaves out the number of tagged fields.
        let plain = |text: &str| {
            let text = text.replace("_tagged_fields", "").replace(['{', '}', '(', ')', '[', ']', '?'], " ");
            folded(&text)
        };
        assert_eq!(plain(&grammar(layout)), plain(&theirs), "{}", grammar(layout));
        compared += 1;
    }
    assert!(compared > 500, "{compared}");
}

#[test]
fn the_first_link_of_a_page_skips_the_navigation() {
    let site = Site::new(common::catalogue()).with_module(b"\0asm".to_vec());
    for path in ["index.html", "api/Heartbeat.html", "tour/broker.html", "playground.html"] {
        let page = file(&site, path);
        let (_, body) = page.split_once("<body").unwrap();
        assert_eq!(attributes(body, "href")[0], "#content", "{path}");
        assert!(body.contains("<main id=\"content\""), "{path}");
    }
}
