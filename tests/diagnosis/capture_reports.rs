//! `--format html` of `kdissect stats` and `kdissect check`: the report has the findings, the tables, and the
//! messages that it links to, and nothing in a capture can become markup.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Output;

use serde_json::{Value as Json, json};

use crate::common::conversation::Conversation;
use crate::common::program::Run;
use crate::common::{self, program};

fn kdissect(arguments: &[&str], capture: &Path) -> Output {
    program::kdissect(arguments).arg(capture).output().unwrap()
}

fn report(arguments: &[&str], capture: &Path) -> String {
    let output = kdissect(&[arguments, &["--format", "html"]].concat(), capture);
    assert_eq!((output.status.code(), &*output.stderr), (Some(0), &b""[..]));
    String::from_utf8(output.stdout).unwrap()
}

fn errors() -> std::path::PathBuf {
    common::samples().join("captures/java_errors.pcap")
}

/// The texts between two others.
fn between<'t>(text: &'t str, start: &str, end: &str) -> Vec<&'t str> {
    text.split(start).skip(1).map(|rest| rest.split_once(end).unwrap().0).collect()
}

/// The numbers of the messages in a report. A response has the number of its request.
fn embedded(html: &str) -> BTreeMap<u64, Option<u64>> {
    let entries = between(html, "<script type=\"application/json\">", "\n");
    let entries = entries.iter().map(|entry| serde_json::from_str::<Json>(entry).unwrap());
    entries.map(|entry| (entry["number"].as_u64().unwrap(), entry["responseTo"].as_u64())).collect()
}

fn linked(html: &str) -> BTreeSet<u64> {
    let targets = between(html, "href=\"#", "\"");
    targets.iter().filter_map(|target| target.split(':').next()?.parse().ok()).collect()
}

#[test]
fn a_report_has_its_evidence() {
    let html = report(&["check"], &errors());
    let embedded = BTreeSet::from_iter(embedded(&html).into_keys());
    let linked = linked(&html);
    // The requests of responses are there, too.
    let others: Vec<&u64> = embedded.difference(&linked).collect();
    assert_eq!(
        (linked.is_subset(&embedded), others),
        (true, vec![&13, &15, &31, &51, &117, &129, &135, &139, &141])
    );

    let findings = kdissect(&["check", "--format", "json"], &errors()).stdout;
    let findings: Json = serde_json::from_slice(&findings).unwrap();
    for finding in findings["findings"].as_array().unwrap() {
        assert!(html.contains(finding["title"].as_str().unwrap()), "{finding}");
        for message in finding["exampleMessages"].as_array().unwrap() {
            assert!(embedded.contains(&message.as_u64().unwrap()), "{finding}");
        }
    }
    // Links lead to parts of the page, and nothing is loaded.
    for id in between(&html, "href=\"#", "\"").iter().filter(|id| !id.starts_with(char::is_numeric)) {
        assert!(html.contains(&format!("id=\"{id}\"")), "{id}");
    }
    assert!(!html.contains("src=") && !html.contains("url(") && !html.contains("href=\"http"));
}

#[test]
#[ignore = "slow"]
fn a_cited_response_has_its_request_unless_the_report_must_omit_it() {
    let capture = common::samples().join("walkthroughs/stuck.pcap.zst");
    let html = report(&["check"], &capture);
    let (messages, cited) = (embedded(&html), linked(&html));
    let requests = BTreeSet::from_iter(cited.iter().filter_map(|number| messages[number]));
    assert!(requests.difference(&cited).count() > 2, "{requests:?}");
    assert_eq!(BTreeSet::from_iter(messages.into_keys()), &cited | &requests);

    // Message 31 is a Produce request with records, and 32 is its response.
    let has = |arguments: &[&str]| {
        let messages = embedded(&report(arguments, &errors()));
        [31, 32].map(|number| messages.contains_key(&number))
    };
    assert_eq!(has(&["check", "--api", "Produce"]), [true, true]);
    assert_eq!(has(&["check", "--message", "32"]), [false, true]);
    assert_eq!(has(&["check", "--message", "31"]), [false, false]);
    assert_eq!(has(&["stats"]), [false, true]);
}

#[test]
fn a_report_has_the_tables_of_the_text() {
    let arguments = ["stats", "--by", "connection,api,topic", "--top", "3"];
    let html = report(&arguments, &errors());
    let text = String::from_utf8(kdissect(&arguments, &errors()).stdout).unwrap();
    let tables = between(&html, "<table class=\"sortable\" aria-labelledby=\"table-", "</table>");
    let rows = tables.iter().flat_map(|table| between(table, "<tr", "</tr>"));
    let cells = |row: &str| -> String {
        let cells = row.split("</t").map(|cell| cell.rsplit_once('>').map_or("", |(_, text)| text));
        cells.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
    };
    let found: Vec<String> = rows.map(cells).collect();
    let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    let expected: Vec<String> =
        text.lines().skip(1).filter(|line| !line.is_empty() && !line.starts_with("By ")).map(words).collect();
    assert_eq!((found, tables.len()), (expected, 3));
}

/// The report of `stats` with up to two items of each kind.
fn report_of(talk: &Conversation) -> String {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, talk.file()).unwrap();
    report(&["stats", "--top", "2"], file.path())
}

fn section<'h>(html: &'h str, id: &str) -> &'h str {
    between(html, &format!("<section id=\"{id}\""), "</section>")[0]
}

/// The texts of the cells in each row of a table's body.
fn rows(html: &str) -> Vec<Vec<&str>> {
    let rows = between(between(html, "<tbody>", "</tbody>")[0], "<tr", "</tr>");
    let cells =
        |row| between(row, "<td", "</td>").into_iter().map(|cell| cell.split_once('>').unwrap().1).collect();
    rows.into_iter().map(cells).collect()
}

fn heartbeat(talk: &mut Conversation, client: (u16, &str), group: &str, code: i16) {
    let request = json!({"GroupId": group, "GenerationId": 1, "MemberId": format!("{}-1", client.1)});
    talk.exchange(client, ("Heartbeat", 3), request, json!({"ErrorCode": code}));
}

#[test]
fn a_report_shows_all_connections_or_says_so() {
    let mut talk = Conversation::default();
    for (port, name) in (50000..).zip(["ash", "birch", "cedar", "elm", "fir"]) {
        heartbeat(&mut talk, (port, name), name, 0);
    }
    let html = report_of(&talk);
    let connections = section(&html, "connections");
    assert_eq!((rows(connections).len(), connections.matches("<rect").count()), (5, 5));
    assert!(!connections.contains("Only") && !html.contains("id=\"client-errors\""));
    assert!(section(&html, "groups").contains("Only 2 of 5 groups are shown"));

    (51000..51210).for_each(|port| heartbeat(&mut talk, (port, "ash"), "ash", 0));
    assert!(section(&report_of(&talk), "connections").contains("Only 204 of 215 connections are shown"));
}

#[test]
fn an_administrator_is_not_drawn_as_a_member() {
    let mut talk = Conversation::default();
    heartbeat(&mut talk, (50000, "kiln"), "ovens", 0);
    let request = json!({"GroupId": "ovens", "Members": [{"MemberId": "", "GroupInstanceId": "kiln-a"}]});
    talk.exchange((50001, "admin"), ("LeaveGroup", 3), request, json!({}));
    let html = report_of(&talk);
    let groups = section(&html, "groups");
    assert_eq!(between(groups, "<div class=\"lane\"><span>", "<"), ["kiln"]);
    assert!(groups.contains("admin (not a member)") && !groups.contains("then left"), "{groups}");
}

#[test]
fn the_errors_of_each_client_have_their_first_and_last_time() {
    let mut talk = Conversation::default();
    for (client, code) in
        [((50000, "kiln"), 27), ((50000, "kiln"), 0), ((50001, "loom"), 16), ((50000, "kiln"), 27)]
    {
        heartbeat(&mut talk, client, "ovens", code);
        talk.now += 10_000;
    }
    let html = report_of(&talk);
    let rows = rows(section(&html, "client-errors"));
    // The times of day, without the date and fractions.
    let found =
        Vec::from_iter(rows.iter().map(|row| [row[0], row[2], row[4], &row[5][11..19], &row[6][11..19]]));
    let expected = [
        ["kiln", "REBALANCE_IN_PROGRESS", "2", "22:13:20", "22:13:50"],
        ["loom", "NOT_COORDINATOR", "1", "22:13:40", "22:13:40"],
    ];
    assert_eq!(found, expected);
}

#[test]
fn names_cannot_become_markup() {
    let mut capture = fs::read(errors()).unwrap();
    for (name, markup) in [
        ("order-service-acks-0", "<script>alert(1)//<!"),
        ("countries", "<script>a"),
        ("billing-errors", "\"><img src=x/>"),
    ] {
        let places: Vec<usize> = capture
            .windows(name.len())
            .enumerate()
            .filter(|(_, at)| *at == name.as_bytes())
            .map(|at| at.0)
            .collect();
        assert!(places.len() > 1);
        places
            .iter()
            .for_each(|place| capture[*place..place + name.len()].copy_from_slice(markup.as_bytes()));
    }
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("<b>.pcap");
    fs::write(&path, capture).unwrap();
    let html = report(&["stats"], &path);
    for markup in ["<script>a", "<img", "\"\">", "<b>", "<!--"] {
        assert!(!html.contains(markup), "{markup}");
    }
    for text in
        ["&lt;script&gt;alert(1)//&lt;!", "<td>&lt;script&gt;a</td>", "<h3>&quot;&gt;&lt;img src=x/&gt;</h3>"]
    {
        assert!(html.contains(text), "{text}");
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_report_names_its_filter_also_after_an_option_before_the_command() {
    let filter_of = |arguments: &[&str]| {
        let html = kdissect(&[arguments, &["--format", "html"]].concat(), &errors()).stdout;
        between(&String::from_utf8(html).unwrap(), "Filter: <code>", "</code>").join("|")
    };
    for command in ["check", "stats"] {
        assert_eq!(filter_of(&[command, "--topic", "orders"]), "--topic orders");
        assert_eq!(filter_of(&["--no-pager", command, "--topic", "orders"]), "--topic orders");
        assert_eq!(filter_of(&["--no-pager", command]), "");
    }
}

#[test]
fn a_report_of_a_pipe_has_no_messages() {
    let ran = program::kdissect(["check", "--format", "html", "-"]).run_with(&fs::read(errors()).unwrap());
    let html = ran.text();
    assert!(html.contains("message 32)</span>") && !html.contains("application/json"));
    let note = "kdissect: note: the report has no messages, since its input cannot be read twice\n";
    assert_eq!((ran.status, ran.errors.as_str()), (0, note));
}
