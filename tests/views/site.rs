//! `kdissect site`: all pages are there, no link is dead, nothing comes from elsewhere, and the documentation
//! page of DescribeTransactions is in it word for word.

use crate::common::{self, program};

use std::collections::{HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use common::folded;
use kdissect::layout::Catalogue;
use kdissect::render::message::region::Region;
use kdissect::render::page::structure::Structure;
use kdissect::render::site::{Page, Site, grammar};
use kdissect::schema::Direction;

/// The files of the site by path.
fn files() -> HashMap<String, String> {
    let catalogue = common::catalogue();
    let site = Site::new(catalogue);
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
    for (index, piece) in html.split('<').enumerate() {
        let Some((tag, content)) = piece.split_once('>').filter(|_| index > 0) else {
            text.push_str(piece);
            continue;
        };
        text.push_str(match tag.split(' ').next().unwrap() {
            "dt" | "dd" => "\n- ",
            "p" | "h1" | "h2" | "h3" | "div" | "pre" => "\n",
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

#[test]
fn no_link_is_dead_and_nothing_comes_from_elsewhere() {
    let files = files();
    let catalogue = common::catalogue();
    let versions: usize = catalogue.apis().map(|api| api.versions.iter().count()).sum();
    assert_eq!(
        files.len(),
        9 + Structure::all(catalogue).len()
            + kdissect::tour::TOURS.len()
            + catalogue.apis().count()
            + versions
    );
    let ids: HashMap<&str, HashSet<&str>> = files
        .iter()
        .map(|(path, html)| (path.as_str(), attributes(html, "id").into_iter().collect()))
        .collect();
    let mut links = 0;
    for (page, html) in &files {
        for outside in ["http:", "https:", "url(", "@import", "<iframe", "<img"] {
            assert!(!html.contains(outside), "{page} has {outside}");
        }
        let unique: HashSet<&str> = attributes(html, "id").into_iter().collect();
        assert_eq!(unique.len(), attributes(html, "id").len(), "{page}: ids");
        for link in attributes(html, "href").into_iter().chain(attributes(html, "src")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { resolve(page, file) };
            let Some(known) = ids.get(target.as_str()) else { panic!("{page}: {link}") };
            assert!(anchor.is_empty() || known.contains(anchor), "{page}: {link}");
            links += 1;
        }
    }
    assert!(links > 9_000, "{links}");
    // The search leads to pages that are there, too.
    let entries =
        files["search.js"].strip_prefix("const ENTRIES = ").unwrap().trim_end().trim_end_matches(';');
    let entries: Vec<[String; 3]> = serde_json::from_str(entries).unwrap();
    for [name, _, address] in &entries {
        let (file, anchor) = address.split_once('#').unwrap_or((address, ""));
        assert!(
            ids.get(file).is_some_and(|ids| anchor.is_empty() || ids.contains(anchor)),
            "{name}: {address}"
        );
    }
    for name in [
        "Fetch",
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
}

#[test]
fn the_documentation_page_is_in_it_word_for_word() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/documentation/DescribeTransactions.txt");
    let documentation = fs::read_to_string(path).unwrap();
    // The documentation ran the names of the legend together.
    let names: Vec<&str> = Region::ALL.iter().map(|region| region.name()).collect();
    let expected = folded(&documentation.replace(&names.concat(), &names.join(" ")));
    let site = Site::new(common::catalogue());
    let is_it = |page: &Page| site.path(*page) == "api/DescribeTransactions-v0.html";
    let page = site.pages().into_iter().find(is_it).unwrap();
    let mut html = Vec::new();
    site.write(&mut html, page).unwrap();
    let text = text(&String::from_utf8(html).unwrap());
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
fn the_command_writes_all_files() {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("site");
    let _ = fs::remove_dir_all(&directory);
    let run = |directory: &Path| program::kdissect(["site"]).arg("-o").arg(directory).output().unwrap();
    let output = run(&directory);
    assert!(output.status.success() && output.stdout.is_empty() && output.stderr.is_empty(), "{output:?}");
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
    let (site, mut out) = (Site::new(&catalogue), Vec::new());
    for page in site.pages() {
        if site.path(page).to_lowercase().contains("ping") {
            site.write(&mut out, page).unwrap();
        }
    }
    let html = String::from_utf8(out).unwrap();
    assert!(html.contains("&lt;script&gt;alert(1)") && !html.contains("<script>alert(1)"));
}

/// Kafka's own generator of the protocol guide, where there is a JDK and the jar.
#[test]
#[ignore = "needs Java and Kafka's jars"]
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
