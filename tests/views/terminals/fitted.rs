//! Lines on a terminal fit its width, and say what they say in a pipe.

use std::collections::BTreeSet;
use std::path::Path;

use super::{in_terminal, kdissect, text};

/// A line without its colors.
fn plain(line: &[u8]) -> String {
    let mut pieces = str::from_utf8(line).unwrap().split("\x1b[");
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |text, piece| text + piece.split_once('m').unwrap().1)
}

fn columns(line: &[u8]) -> usize {
    kdissect::render::fit::columns(plain(line).as_bytes())
}

/// What is shown, with columns that may be too narrow for a line.
const SHOWN: [&[&str]; 9] = [
    &["metadata_response_v12.bin"],
    &["--docs", "full", "--view", "tree", "metadata_response_v12.bin"],
    &["--docs", "none", "--full-values", "end_txn_request_v4.bin"],
    &["--full-values", "--color", "always", "captures/java_errors.pcap"],
    &["payments-0/00000000000000000004.log"],
    &["list", "captures/java_errors.pcap"],
    &["page", "Fetch"],
    &["apis"],
    &["apis", "Fetch", "--color", "always"],
];

/// The letters of a text, without colors, the lines of a tree, and spaces. A word may have been broken.
fn letters(text: &str) -> String {
    let mut letters = String::new();
    for line in text.lines() {
        let line = plain(line.as_bytes());
        let line = line.trim_start_matches(['|', ' ']);
        letters.extend(line.chars().filter(|letter| *letter != ' '));
    }
    letters
}

/// The letters of a text with its locations moved to the end, since a value can continue after its location.
fn with_locations_last(letters: &str) -> String {
    let mut pieces = letters.split('[');
    let mut others = pieces.next().unwrap_or_default().to_owned();
    let mut locations = String::new();
    for piece in pieces {
        match piece.split_once("B]") {
            Some((location, after)) => {
                locations += &format!("[{location}B]");
                others += after;
            }
            None => others += &format!("[{piece}"),
        }
    }
    others + &locations
}

/// Checks that a terminal shows the letters of a pipe.
fn assert_same_letters(shown: &str, piped: &str, arguments: &[&str]) {
    let piped = with_locations_last(&letters(piped));
    let shown = with_locations_last(&letters(shown));
    let same = piped.chars().zip(shown.chars()).take_while(|(piped, shown)| piped == shown).count();
    let [piped, shown] = [piped, shown].map(|text| String::from_iter(text.chars().skip(same).take(1000)));
    assert_eq!(shown, piped, "{arguments:?}");
}

#[test]
#[ignore = "needs script"]
fn lines_fit_the_terminal() {
    let samples = crate::common::samples();
    for width in [80, 140] {
        for arguments in SHOWN {
            let arguments = [arguments, &["--no-pager"]].concat();
            let (shown, _) = in_terminal(&samples, (width, 24), &arguments, &[], "");
            assert!(shown.lines().count() > 20, "{arguments:?}: {shown}");
            for line in shown.lines() {
                assert!(columns(line.as_bytes()) <= width, "{arguments:?} in {width} columns: {line}");
            }
        }
    }
}

#[test]
#[ignore = "needs script"]
fn nothing_is_lost() {
    let samples = crate::common::samples();
    for arguments in SHOWN {
        // Without colors there is no legend.
        let mut arguments = [arguments, &["--no-pager"]].concat();
        arguments.retain(|argument| !matches!(*argument, "--color" | "always"));
        // The short docs of a page and the rows of a list are cut.
        if matches!(arguments[0], "page" | "list") {
            continue;
        }
        // The screen is so high that no message suggests the compact view.
        let on_terminal = |arguments: &[&str]| {
            let (shown, _) = in_terminal(&samples, (80, 5000), arguments, &[("NO_COLOR", "1")], "");
            // Only a terminal gets the hint or the overview, and only for a capture.
            let start = if shown.starts_with("hint: for an overview") || shown.contains("\n  next     ") {
                shown.find("\n-- ").unwrap() + 1
            } else {
                0
            };
            assert_eq!(start > 0, arguments.iter().any(|argument| argument.ends_with(".pcap")));
            without_overview(&shown[start..])
        };
        let piped = |arguments: &[&str]| {
            without_overview(&text(&kdissect(&samples).args(arguments).output().unwrap()))
        };
        if arguments[0] == "apis" || arguments.contains(&"--docs") {
            assert_same_letters(&on_terminal(&arguments), &piped(&arguments), &arguments);
            continue;
        }
        let with_full_docs = [&arguments[..], &["--docs", "full"]].concat();
        assert_same_letters(&on_terminal(&with_full_docs), &piped(&with_full_docs), &with_full_docs);

        // Otherwise only repeated docs are left out. Those of lengths repeat the number beside them.
        let shown = letters(&on_terminal(&arguments));
        let in_pipe = piped(&arguments);
        assert_eq!(shown.matches("+--").count(), letters(&in_pipe).matches("+--").count(), "{arguments:?}");
        let docs = BTreeSet::from_iter(in_pipe.lines().filter_map(|line| Some(line.rsplit_once("B] ")?.1)));
        assert!(docs.len() > 10, "{arguments:?}");
        for doc in docs.into_iter().filter(|doc| !is_about_length(doc)) {
            assert!(shown.contains(&letters(doc)), "{arguments:?}: {doc}");
        }
    }
}

/// Leaves out what a terminal has in another form: the summary below a title, and a byte layout above 512 bytes.
fn without_overview(text: &str) -> String {
    let mut kept = String::new();
    let mut is_skipping = false;
    for line in text.lines() {
        is_skipping &= !line.is_empty();
        if !is_skipping {
            kept += line;
            kept.push('\n');
        }
        let size =
            line.strip_prefix("byte layout (").and_then(|rest| rest.split(' ').next()?.parse::<u32>().ok());
        is_skipping |= line.ends_with(" wire") || size.is_some_and(|size| size > 512);
    }
    kept
}

fn is_about_length(doc: &str) -> bool {
    doc.ends_with(" follow") || doc.ends_with(" follows") || doc.starts_with("null ")
}

#[test]
#[ignore = "needs script"]
fn long_values_go_on_below_their_branch() {
    let value = "0123456789".repeat(12);
    let hex: String = value.bytes().map(|byte| format!("{byte:02x}")).collect();
    // A Heartbeat request with a long member id.
    let hex = format!("0000008c000c000000000001000161000161000000070078{hex}");
    let arguments = ["--view", "tree", "--full-values", "--docs", "none", "--no-pager", "--hex", &hex];
    let (shown, _) = in_terminal(Path::new("."), (80, 24), &arguments, &[("NO_COLOR", "1")], "");
    let lines: Vec<&str> = shown.lines().collect();
    let at = lines.iter().position(|line| line.contains("MemberId")).unwrap_or_else(|| panic!("{shown}"));
    assert_eq!(lines[at], "  +-- MemberId string [0x0016, 122B]", "{shown}");
    let begin = "        = \"";
    let (first, rest) = value.split_at(80 - begin.len());
    assert_eq!(lines[at + 1..], [format!("{begin}{first}"), format!("        {rest}\" (int16 len=120)")]);
}

#[test]
#[ignore = "needs script"]
fn tables_of_statistics_continue_below() {
    let samples = crate::common::samples();
    let arguments =
        |tables| ["stats", "--by", tables, "--top", "2", "--no-pager", "captures/java_codecs.pcap"];
    let colorless = [("NO_COLOR", "1")];
    let (shown, _) = in_terminal(&samples, (80, 24), &arguments("partition"), &colorless, "");
    let expected = "\
5.13 s, 112 messages (22/s), 29.0 kB (5.7 kB/s)

By partition
partition   produced by           acks  records in  per batch  bytes in
orders-0    order-service-none    all            4        4.0     646 B
orders-2    order-service-snappy  all            4        4.0     304 B
others (3)                        all           12        4.0     807 B

partition   compression           fetched by              records out  lag
orders-0    none                  billing-service-none              4    0
orders-2    snappy 2.4x           billing-service-snappy            4    0
others (3)  gzip, lz4, zstd 2.8x                                   12
";
    assert_eq!(shown, expected);
    let piped = text(&kdissect(&samples).args(arguments("partition")).output().unwrap());
    assert!(piped.contains("\n\nBy partition\npartition   produced by "), "{piped}");
    assert_eq!(piped.lines().count(), 7, "{piped}");
    let every = "api,client,broker,topic,partition,group,transactional-id,producer-id,connection";
    for width in [80, 100, 120] {
        let (shown, _) = in_terminal(&samples, (width, 24), &arguments(every), &colorless, "");
        for line in shown.lines() {
            assert!(columns(line.as_bytes()) <= width && !line.starts_with("  "), "{width} columns: {shown}");
        }
    }
}

#[test]
#[ignore = "needs script"]
fn a_row_of_a_list_is_one_line_and_its_error_another() {
    let (samples, arguments) =
        (crate::common::samples(), ["list", "--no-pager", "captures/java_errors.pcap"]);
    let shown = |width| in_terminal(&samples, (width, 24), &arguments, &[("NO_COLOR", "1")], "").0;
    let (narrow, piped) = (shown(80), text(&kdissect(&samples).args(arguments).output().unwrap()));
    // A wide terminal has all that a pipe has, and 25 columns for the client.
    let wide = shown(250);
    let client = wide.find("client").unwrap();
    let without_client = |row: &str| {
        // Notes and the further lines of a row have no such column.
        if !row.contains(['→', '←']) && !row.starts_with("    #") {
            return row.to_owned();
        }
        String::from_iter(row.chars().take(client).chain(row.chars().skip(client + 25)))
    };
    assert_eq!(letters(&Vec::from_iter(wide.lines().map(without_client)).join("\n")), letters(&piped));
    assert_eq!(narrow.lines().nth(1), Some("      2026-12-01 (UTC)"));
    let mut lines = narrow.lines().filter(|line| !line.ends_with("(UTC)"));
    for row in piped.lines() {
        let first = lines.next().unwrap();
        assert_eq!(first[..6], row[..6], "{narrow}");
        let is_error = |word: &&str| word.contains('_') && !word.contains(char::is_lowercase);
        if let Some(error) = row.split(' ').find(is_error).filter(|error| !first.contains(error)) {
            assert!(lines.next().unwrap().contains(error), "{narrow}");
        }
    }
    assert_eq!(lines.next(), None);
}

#[test]
#[ignore = "needs script"]
fn raw_bytes_are_not_written_to_a_terminal() {
    let (shown, status) = in_terminal(
        &crate::common::samples(),
        (80, 24),
        &["--format=raw", "end_txn_request_v4.bin"],
        &[],
        "",
    );
    assert!(status == 2 && shown.starts_with("kdissect: refusing"), "{shown}");
}

#[test]
#[ignore = "needs script"]
fn lists_and_the_first_table_keep_their_columns() {
    let samples = crate::common::samples();
    let shown = |width, arguments: &[&str]| {
        in_terminal(&samples, (width, 24), &[arguments, &["--no-pager"]].concat(), &[("NO_COLOR", "1")], "").0
    };
    for width in [80, 120] {
        let list = shown(width, &["list", "--responses", "captures/java_admin.pcap"]);
        let end_of = |line: &str, word: &str| Some(line[..line.find(word)?].chars().count() + word.len());
        let latency = end_of(list.lines().next().unwrap(), "latency");
        let rows = Vec::from_iter(list.lines().filter(|line| line.contains(" ms")));
        assert!(rows.len() > 10 && rows.iter().all(|row| end_of(row, " ms") == latency), "{list}");
        assert!(
            width > 80 || rows.iter().any(|row| row.split(" ms").next().unwrap().contains('…')),
            "{list}"
        );
    }
    let records = shown(120, &["list", "payments-0"]);
    let titles = Vec::from_iter(records.lines().next().unwrap().split_whitespace());
    assert_eq!(titles, ["#", "time", "partition", "offset", "key", "value,", "headers"]);
    assert!(!shown(120, &["list", "-f", "%k", "payments-0"]).contains("headers"));
    let table = shown(120, &["stats", "--by", "api", "captures/java_errors.pcap"]);
    let (_scale, table) = table.split_once("\n\n").unwrap();
    assert!(!table.contains("\n\n") && table.contains("\n+-- OFFSET_OUT_OF_RANGE (1)\n"), "{table}");
}

#[test]
#[ignore = "needs script"]
fn a_list_has_the_client_if_there_is_room() {
    let samples = crate::common::samples();
    for (width, has_client) in [(80, false), (100, false), (120, true), (150, true), (200, true)] {
        let arguments = ["list", "--no-pager", "--first", "12", "captures/java_errors.pcap"];
        let list = in_terminal(&samples, (width, 24), &arguments, &[("NO_COLOR", "1")], "").0;
        let heading = list.lines().next().unwrap();
        assert_eq!(
            (heading.contains("client"), list.contains("shop-admin")),
            (has_client, has_client),
            "{list}"
        );
        assert_eq!(heading.contains("corr. id"), width >= 200, "{list}");
    }
}
