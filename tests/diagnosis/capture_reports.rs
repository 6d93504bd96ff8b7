//! `--format html` of `kdissect stats` and `kdissect check`: the report has the findings, the tables, and the
//! messages that it links to, and nothing in a capture can become markup.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Output;

use serde_json::Value as Json;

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

#[test]
fn a_report_has_its_evidence() {
    let html = report(&["check"], &errors());
    let scripts = between(&html, "<script type=\"application/json\">", "\n");
    let embedded: BTreeSet<u64> = scripts
        .iter()
        .map(|entry| serde_json::from_str::<Json>(entry).unwrap()["number"].as_u64().unwrap())
        .collect();
    let linked = between(&html, "href=\"#", "\"");
    let linked: BTreeSet<u64> =
        linked.iter().filter_map(|target| target.split(':').next()?.parse().ok()).collect();
    // The requests of failed responses are there, too.
    let others: Vec<&u64> = embedded.difference(&linked).collect();
    assert_eq!((linked.is_subset(&embedded), others), (true, vec![&13, &15, &31, &51, &135, &141]));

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
fn a_report_of_a_pipe_has_no_messages() {
    let ran = program::kdissect(["check", "--format", "html", "-"]).run_with(&fs::read(errors()).unwrap());
    let html = ran.text();
    assert!(html.contains("message 32)</span>") && !html.contains("application/json"));
    let note = "kdissect: note: the report has no messages, since its input cannot be read twice\n";
    assert_eq!((ran.status, ran.errors.as_str()), (0, note));
}
