use super::*;

fn unwrap(text: &str) -> Unwrapped<'_> {
    super::unwrap(text, TextLimits::default()).unwrap()
}

fn joined(text: &str) -> String {
    unwrap(text).joined().text.into_owned()
}

#[test]
fn layers_come_off_in_any_order() {
    for text in [
        "web-1  | 00 01\nweb-1  | 02 03",
        "[pod/web/app] 2026-01-05T10:00:03.5Z 00 01\n[pod/web/app] 2026-01-05T10:00:03.6Z 02 03",
        "Jan 05 10:00:04 host shop[8]: 02 03\nJan 05 10:00:03 host shop[8]: 00 01",
        "test\tRun tests\t2026-01-05T10:00:03.5Z 00 01\ntest\tRun tests\t2026-01-05T10:00:03.5Z 02 03",
        "> > // 00 01\n> > // 02 03",
        "2026-01-05 10:00:03,500 DEBUG 00 01\n02 03",
        "2026-01-05T10:00:03Z stdout P 00 \n2026-01-05T10:00:03Z stdout F 01\n2026-01-05T10:00:03Z stdout F 02 03",
        r#"{"log":"{\"msg\":\"00 01\\n02 03\"}\n","stream":"stdout"}"#,
        r#"{"events":[{"timestamp":1700000001000,"message":"02 03"},{"timestamp":1700000000000,"message":"00 01"}]}"#,
        r#"{"result":[{"values":[["1700000001000000000","02 03"],["1700000000000000000","00 01"]]}]}"#,
        "level=debug msg=\"00 01\\n02 03\" user=alice",
        "Export\nDate;Message\n2026-01-05 10:00:03;\"00 01\n02 03\"",
    ] {
        assert_eq!(joined(text).trim_start_matches("Export\n"), "00 01\n02 03\n", "{text}");
    }
}

#[test]
fn notations_are_not_wrapping() {
    let row = "0000  00 00 00 0e 00 12 00 00  00 00 00 07 00 04 6b 63  {\"msg\":\"a b\"} \\x\n";
    let piece = format!("    \"{}\\\n", r"\x00".repeat(12));
    for text in [
        "ff | 00 01\na0 | 02 03",
        "// size\n00 00 00 0e",
        "> 00 01\n< 02 03",
        "10:00:03.500000 IP 192.0.2.1.9092 > 192.0.2.2.40000: Flags [P.]",
        r#"{"msg":"\u0000\u0000\u0000\n"}"#,
        r#"frames = {"the first request of all": b"\x00\x00\x00\x0e"}"#,
        r#"["00 00", "00 0e"]"#,
        &"DEBUG client.go:80: sending a request of 4 bytes\n0000000e\n".repeat(4),
        &row.repeat(4),
        &piece.repeat(4),
    ] {
        assert_eq!(joined(text), text);
    }
}

#[test]
fn fields_that_could_be_bytes_stay() {
    let text =
        r#"{"msg":"sent","trace_id":"0123456789abcdef","user":"alice","frame":"AAAADgAS","raw":[0,14]}"#;
    assert_eq!(joined(text), "sent\nframe: \"AAAADgAS\"\nraw: [0,14]\n");
}

#[test]
fn a_doubled_quote_in_a_column_of_bytes_is_one() {
    let text = "10:00:03,tx,b'\\x00!'\n10:00:04,tx,\"b'\\x00\"\",\"\"'\"";
    assert_eq!(joined(text), "10:00:03 tx b'\\x00!'\n10:00:04 tx b'\\x00\",\"'\n");
}

#[test]
fn positions_are_those_of_the_original() {
    let text = "2026-01-05T10:00:04.5Z 02 zz\n2026-01-05T10:00:03.5Z 00 01\n";
    let joined = unwrap(text).joined();
    assert_eq!(joined.original(joined.text.find('z').unwrap()), text.find('z').unwrap());
}

#[test]
fn what_an_export_has_lost_is_reported() {
    let notes = |text| unwrap(text).notes.len();
    assert_eq!(notes(r#"[{"message":"a b"},{"message":"c d"}]"#), 0);
    assert_eq!(notes(r#"[{"message":"a b"},{"message":"c d"},{"mess"#), 1);
    assert_eq!(notes(r#"{"_HOSTNAME":"a b","MESSAGE":null}"#), 1);
}

#[test]
fn times_of_programs_and_collectors() {
    let micros = |prefix| time::last(prefix).map(|time| time.micros);
    for prefix in [
        "2023-11-14 22:13:20,500 DEBUG",
        "[2023-11-14T23:43:20.5+01:30]",
        "2023-11-14T17:13:20.500000000-0500",
        "2023-11-14T22:13:21.9Z javax.net.ssl|DEBUG|10|main|2023-11-14 22:13:20.500 UTC|",
    ] {
        assert_eq!(micros(prefix), Some(1_700_000_000_500_000), "{prefix}");
    }
    assert_eq!(micros("2023-11-14 24:00:00.005 UTC"), micros("2023-11-14 00:00:00.005 UTC"));
    assert_eq!(unwrap("Nov 14 22:13:20 host python[8]: a").lines[0].time(0), None);
}

#[test]
fn sources_are_not_levels_or_loggers() {
    for (line, name) in [
        ("web-1  | DEBUG a", "web-1"),
        ("[pod/web/app] a", "[pod/web/app]"),
        ("Nov 14 22:13:20 host python[8]: a", "python[8]"),
        ("DEBUG | kafka | a", ""),
        ("22:13:20 | a", ""),
        ("22:13:20 DEBUG worker[8]: a", ""),
        ("javax.net.ssl|DEBUG|10|kafka-producer-network-thread | producer-1|", ""),
    ] {
        assert_eq!(unwrap(line).lines[0].source, name, "{line}");
    }
}
