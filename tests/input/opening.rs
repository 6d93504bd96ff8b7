//! Valid input is accepted however it is written, and all commands give the same bytes the same verdict.

use crate::common::mistakes::string;
use crate::common::program::{Run, kdissect};

/// Metadata v1 for one topic, without its size field.
fn request(id: i32, client: Option<&str>) -> Vec<u8> {
    let length = client.map_or(-1, |client| client.len() as i16).to_be_bytes();
    [&[0, 3, 0, 1][..], &id.to_be_bytes(), &length, client.unwrap_or("").as_bytes(), b"\0\0\0\x01\0\x05stock"]
        .concat()
}

fn sized(message: &[u8]) -> Vec<u8> {
    [&(message.len() as u32).to_be_bytes(), message].concat()
}

/// The exit status of `list`, and the number of messages that it prints.
fn listed(options: &[&str], input: &[u8]) -> (i32, usize) {
    let output = kdissect(["list", "-"]).args(options).run_with(input);
    (output.status, output.text().matches("Metadata v1").count())
}

#[test]
fn lines_without_sizes_are_messages_whatever_their_client_id() {
    for client in [None, Some(""), Some("x"), Some("shop")] {
        let line = |id| {
            request(id, client)
                .iter()
                .map(|byte| format!("{byte:02x} "))
                .chain(["\n".to_owned()])
                .collect::<String>()
        };
        let text = String::from_iter((1..=3).map(line));
        assert_eq!(listed(&["--no-size"], text.as_bytes()), (0, 3), "{client:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_client_id_of_one_letter_starts_no_search() {
    let frames = Vec::from_iter((0..5000).flat_map(|id| sized(&request(id, Some("x")))));
    assert_eq!(listed(&[], &frames), (0, 5000));
}

#[test]
fn a_zstd_window_may_be_as_large_as_the_budget_allows() {
    let capture = std::fs::read(crate::common::samples().join("captures/java_transactions.pcap")).unwrap();
    let errors = |window: u32, memory: &str| {
        let mut encoder = zstd::stream::write::Encoder::new(Vec::new(), 1).unwrap();
        encoder.window_log(window).unwrap();
        std::io::Write::write_all(&mut encoder, &capture).unwrap();
        kdissect(["list", "--max-memory", memory, "-"]).run_with(&encoder.finish().unwrap()).errors
    };
    assert_eq!(errors(27, "1G"), errors(20, "1G"));
    for (window, memory, limit) in [(28, "4G", "128 MiB"), (27, "256M", "32 MiB")] {
        let errors = errors(window, memory);
        assert!(errors.contains(limit) && !errors.contains("no Kafka messages"), "{errors}");
    }
}

#[test]
fn a_response_without_the_size_field_of_its_request_is_malformed() {
    let request = sized(&request(700, Some("shop")));
    let response = b"\0\0\x02\xbc\0\0\0\x01\0\0\0\x01\0\x09localhost\0\0\x23\x84\xff\xff\0\0\0\x01\0\0\0\0";
    assert_eq!(listed(&["--errors"], &[&request[..], response].concat()), (1, 1));
    assert_eq!(listed(&["--errors"], &[request, sized(response)].concat()), (0, 0));
}

#[test]
#[ignore = "slow"]
fn the_playground_and_the_site_identify_a_broken_response_as_the_program_does() {
    let text = b"00000014 00000007 00 0000 02 0012 0000 0004 00 00000000 00";
    let opened = kdissect::learn::playground::frames(text, "").unwrap();
    assert!(opened[0].title.starts_with("ApiVersions response"), "{}", opened[0].title);
    assert!(!opened[0].draft.decode().unwrap().tree.is_sound());
    assert!(kdissect::to_html(text, "pasted").unwrap().contains("ApiVersionsResponse"));
}

#[test]
fn a_payload_in_a_client_log_is_decoded() {
    let ran = |value: &str| {
        let line = format!(
            "DEBUG <AIOKafkaConnection host=localhost port=9092> Response 4: SyncGroupResponse_v1(member_assignment=b'{value}')\n"
        );
        let others =
            "2026-05-04 09:00:00.000 INFO shop - waiting for the coordinator of the group\n".repeat(6);
        kdissect(["-"]).run_with([&*others, &line, &others].concat().as_bytes())
    };
    let assignment = r"\x00\x00\x00\x00\x00\x01\x00\x05stock\x00\x00\x00\x01\x00\x00\x00\x02\x00\x00\x00\x00";
    assert!(ran(assignment).text().contains("ConsumerProtocolAssignment"));
    assert!(
        ran(r"\x00\x91\x17\xfe\x80\x01\x33\x05stock\x07").errors.contains("does not contain message bytes")
    );
}

#[test]
fn a_record_of_tiered_storage_is_not_the_one_of_the_metadata_log_with_its_number() {
    let hex =
        "01 02 00 06 73746f636b 3b1f6c0a93b2446f8a21c4d7e9f03b68 00000003 00 00000002 0000019cadfd8900 01 00";
    let tree = kdissect(["--hex", hex]).run().ok();
    assert!(
        tree.contains("RemotePartitionDeleteMetadataRecord") && tree.contains("DELETE_PARTITION_STARTED"),
        "{tree}"
    );
    assert!(kdissect(["--payload", "metadata-record", "--hex", hex]).run().text().contains("TopicRecord"));
}

/// The title of the tree of some bytes, if there is one.
fn title(bytes: &[u8]) -> String {
    let text = kdissect(["-"]).run_with(bytes).text().to_owned();
    text.lines().skip_while(|line| *line != "object tree").nth(1).unwrap_or_default().to_owned()
}

#[test]
#[ignore = "slow"]
fn an_impossible_port_counts_only_against_a_body_without_a_header() {
    for name in ["stock", "shop.payments.v2"] {
        let body = |port: i32| [&[0, 0, 0, 0, 0, 1][..], &string(name), &port.to_be_bytes()].concat();
        for user_data in [0, -1] {
            assert!(
                title(&body(user_data)).starts_with("ConsumerProtocolSubscription"),
                "{name} {user_data}"
            );
        }
        assert!(title(&body(9092)).starts_with("FindCoordinatorResponse"), "{name}");
        assert!(
            title(&sized(&[&[0, 0, 2, 7][..], &body(0)].concat())).starts_with("FindCoordinatorResponse"),
            "{name}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn a_truncated_name_is_evidence_if_it_is_readable() {
    for (id, brokers, node) in [(90_i32, 1_i32, 1_i32), (4711, 6, 104)] {
        let start = |host: &str| {
            [[id, brokers, node].map(i32::to_be_bytes).concat(), string(host)].concat()[..50].to_vec()
        };
        assert!(
            title(&start("kafka-0.kafka-headless.streaming.svc.cluster.example"))
                .starts_with("MetadataResponse"),
            "{id}"
        );
        assert!(!title(&start(&"\u{91}\x07".repeat(20))).starts_with("MetadataResponse"), "{id}");
    }
}

#[test]
fn a_subscription_can_end_within_a_topic_name() {
    let start = |topic: &str| [&[0, 0, 0, 0, 0, 1], &string(topic)[..44]].concat();
    assert!(
        title(&start("warehouse-stock-movements-by-region-and-supplier")).starts_with("ConsumerProtocol")
    );
    assert!(!title(&start(&"\u{91}\x07".repeat(16))).starts_with("ConsumerProtocol"));
}

#[test]
#[ignore = "takes seconds"]
fn a_count_without_its_plus_one_does_not_hide_api_versions() {
    for id in [7_i32, 0x4f74_d28b] {
        for api in [[0, 18, 0, 3, 0, 4], [0, 1, 0, 0, 0, 16]] {
            let response = [&id.to_be_bytes()[..], &[0, 0, 1], &api, &[0; 6]].concat();
            assert!(title(&sized(&response)).starts_with("ApiVersionsResponse"), "{id} {api:?}");
        }
    }
}

#[test]
#[ignore = "needs ../shared"]
fn the_playground_and_the_program_agree_on_the_mistakes_of_the_corpus() {
    let mut different = Vec::new();
    for line in std::fs::read_to_string(crate::common::shared("corpus/mistakes.jsonl")).unwrap().lines() {
        let case: serde_json::Value = serde_json::from_str(line).unwrap();
        let [request, response] = ["request", "response"].map(|key| case[key].as_str().unwrap_or_default());
        for text in [request.to_owned(), response.to_owned(), format!("{request}\n{response}")] {
            if text.is_empty() {
                continue;
            }
            let printed = kdissect(["--format", "json", "-"]).run_with(text.as_bytes()).json_lines();
            let opened = kdissect::learn::playground::frames(text.as_bytes(), "");
            if printed.iter().any(|message| message["payload"].is_string()) {
                assert!(opened.unwrap_err().contains("a part of a message"), "{text}");
                continue;
            }
            let opened = opened.unwrap_or_default();
            assert_eq!(opened.len(), printed.len(), "{text}");
            for (opened, message) in opened.iter().zip(&printed) {
                // The playground adds a missing size field, which moves all offsets.
                let is_moved = opened.notes.iter().any(|note| note.contains("no size field"));
                assert!(!is_moved || message["size"].is_null(), "{text}");
                let comparable = |error: &str| match error.split_once(" at 0x") {
                    Some((field, _)) if is_moved => field.to_owned(),
                    _ => error.to_owned(),
                };
                let decoded = opened.draft.decode().unwrap();
                let errors = kdissect::inspect::diagnostics::malformed_texts(&decoded.tree);
                let of_playground = (
                    [decoded.heading.api_key, decoded.heading.api_version]
                        .map(|number| number.map(i64::from)),
                    errors.first().map(|error| comparable(error)),
                );
                let of_program = (
                    ["apiKey", "apiVersion"].map(|key| message[key].as_i64()),
                    message["problems"][0].as_str().map(comparable),
                );
                if of_playground != of_program {
                    different.push(format!("{text}: {of_playground:?} instead of {of_program:?}"));
                }
                let link = kdissect::learn::playground::link::to_draft(&opened.draft, &decoded.tree);
                let shared = kdissect::learn::playground::link::open(&link.fragment).unwrap();
                assert_eq!(shared.draft.reading, opened.draft.reading);
            }
        }
    }
    assert!(different.is_empty(), "{different:#?}");
}
