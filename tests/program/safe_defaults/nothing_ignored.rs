//! A filter is applied or refused, and a doubtful answer has status 1.

use super::*;
use crate::common::commands::outputs;
use crate::common::samples;

#[test]
#[ignore = "takes seconds"]
fn every_command_applies_or_refuses_a_filter_on_frames() {
    let mut place = Workplace::new();
    let [wanted, other] = [(); 2].map(|()| place.word());
    let requests =
        [(1, &wanted), (2, &other)].map(|(id, topic)| produce(id, &[(topic, json!([{"value": "v"}]))]));
    place.write("in.bin", requests.concat());
    place.write("in.pcap", capture(&requests));
    let filters = [["--topic", &wanted], ["--correlation-id", "1"], ["--host", "192.0.2.1"]];
    for output in outputs() {
        let filter = place.random.choice(&filters).unwrap();
        let ran = place.run(&[&output.arguments[..], &filter[..], &["in.bin"]].concat());
        assert!(!contains(&ran.bytes, &other), "{output:?} {filter:?}");
    }
    for filter in filters {
        assert!(!place.run(&[&filter[..], &["in.bin", "in.pcap"]].concat()).text().contains(&other));
    }
    assert!(place.run(&["--topic", &wanted, "in.bin"]).ok().contains(&wanted));
}

#[test]
fn a_redirected_file_is_a_file_and_a_pipe_admits_what_it_may_have_missed() {
    let file = samples().join("walkthroughs/many_partitions.pcap.zst");
    for command in
        [&["list", "--records"][..], &["export", "--format", "csv", "--tables", "records"], &["stats"]]
    {
        let program = || kdissect([command, &["--topic", "payments"]].concat());
        let named = program().arg(&file).run().ok();
        assert_eq!(program().arg("-").stdin(fs::File::open(&file).unwrap()).run().ok(), named);
        assert_eq!(program().arg("-").run_with(&fs::read(&file).unwrap()).status, 1);
    }
    let ran = kdissect(["check", "-"]).arg(&file).run_with(&fs::read(&file).unwrap());
    assert!(ran.status == 2 && ran.errors.contains("save it to a file"), "{}", ran.errors);
}

#[test]
fn an_input_that_is_not_kafka_gives_2_and_the_others_are_shown() {
    let mut place = Workplace::new();
    let topic = place.word();
    place.write("in.bin", produce(1, &[(&topic, json!([{"value": "v"}]))]));
    place.write("empty", b"");
    place.write("image", [&b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR"[..], topic.as_bytes()].concat());
    let commands = std::collections::BTreeSet::from_iter(outputs().into_iter().map(|output| output.command));
    for name in ["empty", "image"] {
        for command in commands.iter().copied().chain(["encode", "errors"]) {
            let options: &[&str] = match command {
                "export" => &["--format", "csv"],
                "follow" => &["--connection", "1"],
                "diff" => &["in.bin"],
                _ => &[],
            };
            let ran = place.run(&[&Vec::from_iter(command.split_whitespace()), options, &[name]].concat());
            assert!(ran.status == 2 && ran.errors.contains(name), "{command} {name}: {}", ran.errors);
        }
        for command in [&[][..], &["list"], &["stats"]] {
            let ran = place.run(&[command, &[name, "in.bin"]].concat());
            assert!(ran.status == 2 && ran.text().contains(&topic), "{command:?}: {}", ran.errors);
        }
    }
    for name in ["00000000000000000000.log", "00000000000000000000.index", "leader-epoch-checkpoint"] {
        place.write(&format!("parcels-0/{name}"), b"");
    }
    for command in [&[][..], &["list"], &["check"]] {
        place.run(&[command, &["parcels-0"]].concat()).ok();
    }
}

#[test]
fn a_host_name_matches_the_brokers_of_metadata() {
    let place = Workplace::new();
    let mut talk = Conversation::default();
    let brokers = json!({"brokers": [{"nodeId": 1, "host": "inner.example", "port": 9092}]});
    talk.exchange((40_000, "kiln"), ("Metadata", 9), json!({}), brokers);
    place.write("in.pcap", talk.file());
    let numbers = |condition| {
        place.run(&["list", "--fields", "number", "--format", "csv", "--where", condition, "in.pcap"]).ok()
    };
    assert_eq!(
        [numbers("host == \"inner.example\""), numbers("host == 10.0.0.2")],
        ["number\n2\n", "number\n1\n2\n"]
    );
}

#[test]
#[ignore = "takes seconds"]
fn a_copy_of_messages_stays_partial_and_has_no_new_findings() {
    let place = Workplace::new();
    let input = samples().join("walkthroughs/stuck.pcap.zst");
    let findings = |file: &str| {
        let report = place.run(&["check", "--format", "json", file]).json();
        let ids = Vec::from_iter(
            report["findings"].as_array().unwrap().iter().map(|finding| finding["id"].clone()),
        );
        (ids, report.to_string().contains("partial copy"))
    };
    let (whole, is_partial) = findings(input.to_str().unwrap());
    assert!(!is_partial);
    let mut random = place.random.clone();
    let numbers = Vec::from_iter((0..150).map(|_| random.u32(1..400).to_string())).join(",");
    for (command, next) in [("cut", "scrub"), ("scrub", "cut")] {
        place.run(&[command, "--messages", "--message", &numbers, input.to_str().unwrap(), "-o", command]);
        place.write("again", place.run(&[next, command]).bytes);
        for (ids, is_partial) in [findings(command), findings("again")] {
            assert!(is_partial && ids.iter().all(|id| whole.contains(id)), "{command}: {ids:?}");
        }
    }
}
