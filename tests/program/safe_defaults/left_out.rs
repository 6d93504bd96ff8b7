//! What a run could not read gives status 1, and what it was told to leave out is not in its output.

use super::*;
use crate::common::samples;

/// A capture in which each of two clients writes a record to a topic of its own, and one request has both topics.
fn two_topics([wanted, other]: [&str; 2]) -> Vec<u8> {
    let mut talk = Conversation::default();
    let sent = |name: &str| {
        let batches = json!([{"records": [{"timestamp": TIME, "value": format!("of {name}")}]}]);
        json!({"name": name, "partitionData": [{"index": 0, "records": batches}]})
    };
    let stored = |name: &str| json!({"name": name, "partitionResponses": [{"index": 0}]});
    for (port, client, topics) in
        [(40_000, wanted, &[wanted][..]), (40_001, other, &[other]), (40_002, "both", &[wanted, other])]
    {
        let request = json!({"acks": -1, "topicData": Vec::from_iter(topics.iter().map(|name| sent(name)))});
        let response = json!({"responses": Vec::from_iter(topics.iter().map(|name| stored(name)))});
        talk.exchange((port, client), ("Produce", 9), request, response);
    }
    talk.file()
}

#[test]
fn a_filtered_report_names_its_filter_and_nothing_else() {
    let mut place = Workplace::new();
    let [wanted, other] = [(); 2].map(|()| place.word());
    place.write("in.pcap", two_topics([&wanted, &other]));
    for command in [&["check"][..], &["check", "--format", "html"], &["stats", "--format", "html"]] {
        let whole = place.run(&[command, &["in.pcap"]].concat()).ok();
        assert!(whole.contains(&other) && !whole.contains("ilter: "), "{command:?}");
        for option in ["--topic", "--client-id"] {
            let report = place.run(&[command, &[option, &wanted, "in.pcap"]].concat()).ok();
            assert!(report.contains(&format!("{option} {wanted}")), "{command:?} {option}");
            assert!(!report.contains(&other) && !report.contains("no records were"), "{command:?} {option}");
        }
        // The text of a search can be a secret.
        let searched =
            place.run(&[command, &["--where", "size > 0 || text contains \"hunter2\"", "in.pcap"]].concat());
        assert!(
            contains(&searched.bytes, "--where") && !contains(&searched.bytes, "hunter2"),
            "{}",
            searched.errors
        );
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_report_embeds_only_selected_messages() {
    let input = samples().join("walkthroughs/unclean_election.pcap.zst");
    let page = |filter: &[&str]| kdissect(["check", "--format", "html"]).args(filter).arg(&input).run().ok();
    let links = |page: &str| ["href=\"#545", "href=\"#689"].map(|link| page.contains(link));
    assert_eq!(links(&page(&[])), [true, true]);
    let filtered = page(&["--message", "545"]);
    assert!(links(&filtered) == [true, false] && filtered.contains(", 689"));
}

#[test]
fn a_search_that_finds_nothing_is_in_doubt_only_without_a_schema_or_a_name() {
    let status = |arguments: &[&str]| kdissect(arguments).current_dir(samples()).run().status;
    for command in [&["list"][..], &[]] {
        let search = |more: &[&str]| status(&[command, &["--grep", "7654321"], more].concat());
        assert_eq!(search(&["shipments-0"]), 1);
        assert_eq!(search(&["--value-schema", "shipments=schemas/shipment.proto", "shipments-0"]), 0);
        assert_eq!(search(&["fetch_request_v17.bin"]), 1);
        assert_eq!(search(&["fetch_request_v12_tagged.bin"]), 0);
    }
    let place = Workplace::new();
    place.write("parcels-0/00000000000000000000.log", segment(&["plain text"]));
    place.run(&["list", "--grep", "7654321", "parcels-0"]).ok();
    assert_eq!(status(&["list", "--grep", "customer-9", "orders-0"]), 0);
}

#[test]
#[ignore = "takes seconds"]
fn a_filter_by_content_is_in_doubt_beside_encrypted_connections() {
    let inputs = ["java_errors.pcap", "kafkajs_tls.pcap"].map(|name| samples().join("captures").join(name));
    let first_port = kdissect(["list", "--first", "1", "--fields", "broker", "--format", "csv"])
        .arg(&inputs[0])
        .run()
        .ok();
    let broker = first_port.lines().last().unwrap();
    for command in ["list", "stats", "check", "follow"] {
        let run = |filter: &[&str]| kdissect([command]).args(filter).args(&inputs).run();
        let doubtful = run(&["--topic", "orders"]);
        assert!(
            doubtful.status == 1 && doubtful.errors.contains("--keylog"),
            "{command}: {}",
            doubtful.errors
        );
        assert_eq!(run(&["--topic", "orders", "--host", broker]).status, 0, "{command}");
        assert_eq!(run(&["--connection", "1"]).status, 0, "{command}");
    }
}

#[test]
#[ignore = "takes seconds"]
fn bytes_beside_a_log_or_packets_are_not_dropped_in_silence() {
    let place = Workplace::new();
    let request = produce(1, &[("orders", json!([{"value": "v"}]))]);
    let hex = |bytes: &[u8], before: &str| {
        String::from_iter(bytes.iter().map(|byte| format!("{before}{byte:02x}")))
    };
    let rows = |bytes: &[u8], offset: fn(usize) -> String| {
        let words = |row: &[u8]| Vec::from_iter(row.chunks(2).map(|word| hex(word, ""))).join(" ");
        String::from_iter(
            bytes
                .chunks(16)
                .enumerate()
                .map(|(index, row)| format!("{} {}\n", offset(16 * index), words(row))),
        )
    };
    let (data, length) = (hex(&request, "\\x"), request.len());
    let strace = format!("write(5<TCP:[10.0.0.1:40000->10.0.0.2:9092]>, \"{data}\", {length}) = {length}\n");
    let mut talk = Conversation::default();
    talk.connect(40_000);
    talk.send(40_000, &request);
    let packet = rows(&talk.packets[3].data, |at| format!("\t0x{at:04x}: "));
    let tcpdump =
        format!("10:00:00.000001 IP 10.0.0.1.40000 > 10.0.0.2.9092: Flags [P.], length {length}\n{packet}");
    for text in [strace, tcpdump] {
        let others = [
            (String::new(), 0),
            (rows(&request, |at| format!("{at:08x}:")), 1),
            (hex(&request, "") + "\n", 1),
        ];
        for (other, status) in others {
            place.write(
                "notes.txt",
                format!("{text}\nand this is what we sent at 10:00, in 12 bytes or so:\n{other}"),
            );
            for command in [&["list"][..], &["check"], &[]] {
                let ran = place.run(&[command, &["notes.txt"]].concat());
                assert_eq!(
                    (ran.status, ran.errors.contains("not read")),
                    (status, status == 1),
                    "{text}{other}{}",
                    ran.errors
                );
            }
        }
    }
}

#[test]
fn check_and_the_json_of_a_list_see_a_malformed_record() {
    let place = Workplace::new();
    let valid = produce(1, &[("orders", json!([{"value": "box"}]))]);
    // The length of the value exceeds its record, under a correct checksum.
    let mut broken = valid.clone();
    let value = broken.windows(3).position(|bytes| bytes == b"box").unwrap();
    broken[value - 1] = 18;
    let after_checksum = value - 6 - 40;
    let checksum = crc32c::crc32c(&broken[after_checksum..value + 4]);
    broken[after_checksum - 4..after_checksum].copy_from_slice(&checksum.to_be_bytes());
    for (request, is_malformed) in [(valid, false), (broken, true)] {
        place.write("in.bin", &request);
        place.write("in.pcap", capture(&[request]));
        for input in ["in.bin", "in.pcap"] {
            assert_eq!(place.run(&["list", input]).status, 0, "only the record is wrong");
            assert_eq!(place.run(&["check", input]).status, i32::from(is_malformed), "{input}");
            let listed = place.run(&["list", "--format", "json", input]);
            assert_eq!(listed.status, i32::from(is_malformed), "{input}");
            assert_eq!(listed.json_lines()[0]["summary"]["malformed"], is_malformed, "{input}");
        }
    }
}

#[test]
#[ignore = "takes seconds"]
fn an_option_that_shortens_the_output_does_so_or_is_refused() {
    let mut place = Workplace::new();
    let value = place.word();
    place.write("in.bin", produce(1, &[("orders", json!([{"value": value}, {"value": value}]))]));
    let formats = ["text", "json", "nodes", "html", "markdown", "asciidoc", "svg", "raw"]
        .map(|name| format!("--format={name}"));
    for format in formats.iter().map(String::as_str).chain(["--view=bytes", "--view=annotated", "--at=Acks"])
    {
        let run = |option: &str| place.run(&[format, option, "in.bin"]);
        let whole = run("--records=full");
        assert_eq!(whole.status, 0, "{format}");
        for option in ["--records=none", "--records=batches", "--max-depth=1", "--max-elements=1"] {
            let ran = run(option);
            let is_refused = ran.status == 2 && ran.bytes.is_empty() && format != "--format=text";
            assert!(is_refused || ran.status == 0 && ran.bytes != whole.bytes, "{format} {option}");
        }
    }
}

#[test]
fn a_topic_names_log_files_unless_they_are_of_several_topics() {
    let place = Workplace::new();
    for folder in ["copy-0", "copy-1", "salaries-0"] {
        place.write(&format!("{folder}/00000000000000000000.log"), segment(&["v"]));
    }
    assert!(place.run(&["--topic", "parcels", "copy-0", "copy-1"]).ok().contains("parcels"));
    let ran = place.run(&["--topic", "parcels", "copy-0", "salaries-0"]);
    assert!(ran.status == 2 && ran.bytes.is_empty(), "{}", ran.errors);
}
