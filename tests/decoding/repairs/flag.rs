//! `--repair`, and what the other commands say about a flaw inside a message.

use fastrand::Rng;
use kdissect::protocol::codec::hex::{digits, parse};

use super::bugs::{Bug, Stage};
use super::sender::{Batch, Carrier, Plan};
use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::packets::{Layer, TcpSegment, link_type, wrap};
use crate::common::program::{Ran, Run, kdissect};

/// A message with one uncompressed batch of several records, or with payloads.
fn plan(carrier: Carrier) -> Plan {
    let mut rng = Rng::with_seed(7);
    let mut batches = std::iter::repeat_with(|| Batch::random(&mut rng, 0));
    let batch = batches.find(|batch| batch.records.len() > 2).unwrap();
    Plan { carrier, codec: None, partitions: vec![vec![batch]], ..Plan::random(&mut rng, Stage::Batch) }
}

fn run(arguments: &str, input: &[u8]) -> Ran {
    kdissect(arguments.split_whitespace()).arg("-").run_with(input)
}

fn hex(text: &str) -> Vec<u8> {
    parse(text.replace(' ', "").as_bytes()).unwrap()
}

fn capture(request: &[u8]) -> Vec<u8> {
    let layers = [Layer::Ethernet, Layer::Ip];
    let packet = Captured::whole(0, wrap(&TcpSegment::v4(request), &layers));
    pcap(&[packet], Order::Little, Pcap::Microseconds, link_type(layers[0]))
}

const RAW: &str = "--repair --format raw";

#[test]
fn the_cause_is_reported_once_and_names_the_flag() {
    let ran = run("--view tree", &plan(Carrier::Produce(9)).frame(Some(Bug::HeaderCountInt32)));
    let [hint] = Vec::from_iter(ran.errors.lines())[..] else { panic!("{}", ran.errors) };
    assert!(ran.status == 1 && ran.text().contains("Record[0]"), "{ran:?}");
    assert!(
        hint.contains("an int32 instead of a zigzag varint") && ran.text().contains("--repair"),
        "{hint}"
    );
}

#[test]
#[ignore = "slow"]
fn each_changed_field_has_a_note_with_what_was_written() {
    let plan = plan(Carrier::Produce(9));
    let ran = run("--repair --view tree --docs none", &plan.frame(Some(Bug::RecordAttributesInt16)));
    assert!(ran.status == 0 && ran.errors.contains("repaired: the attributes field of a record"), "{ran:?}");
    let lines = Vec::from_iter(ran.text().lines());
    let marked = |note: &str| {
        let pairs = lines.windows(2).filter(|pair| pair[1].contains(note));
        Vec::from_iter(pairs.map(|pair| pair[0].split("+-- ").nth(1).unwrap().split(' ').next().unwrap()))
    };
    let records = plan.partitions[0][0].records.len();
    assert_eq!(marked("repaired: was 00 00, should be 00"), vec!["attributes"; records]);
    assert_eq!(marked("recalculated: was")[..5], ["size", "length", "batchLength", "crc", "length"]);
    assert_eq!(ran.text().matches("note:").count(), 4 + 2 * records);
}

#[test]
#[ignore = "slow"]
fn sound_messages_pass_unchanged_among_repaired_ones() {
    let plan = plan(Carrier::Produce(7));
    let sound = plan.frame(None);
    let ran = run(RAW, &sound);
    assert_eq!((ran.status, &ran.bytes, &*ran.errors), (0, &sound, ""));

    let mut too_small = sound.clone();
    too_small[3] -= 9;
    let input = [plan.frame(Some(Bug::NoZigzag)), sound.clone(), too_small, sound.clone()].concat();
    let ran = run(RAW, &input);
    assert_eq!((ran.status, digits(&ran.bytes)), (0, digits(&sound.repeat(4))), "{}", ran.errors);
    assert_eq!(ran.errors.matches("repaired: ").count(), 2);
    assert_eq!(run(RAW, &sound[4..]).bytes, sound);
    assert_eq!(run(&format!("{RAW} --no-size"), &plan.frame(Some(Bug::NoZigzag))[4..]).bytes, sound[4..]);
}

#[test]
fn a_literal_has_the_corrected_bytes() {
    let plan = plan(Carrier::Produce(9));
    let literal = run("--repair --literal python", &plan.frame(Some(Bug::CountVarint)));
    assert!(literal.status == 0 && literal.text().contains("repaired: was"), "{literal:?}");
    assert_eq!(run("--format raw", &literal.bytes).bytes, plan.frame(None));
}

#[test]
#[ignore = "slow"]
fn a_missing_field_gets_its_default_and_a_note() {
    let plan = plan(Carrier::Produce(9));
    let faulty = plan.frame(Some(Bug::LeaderEpochMissing));
    let ran = run("--repair --view tree", &faulty);
    assert!(
        ran.text().contains("the value is unknown, so this is the default, ff ff ff ff"),
        "{}",
        ran.text()
    );
    assert!(run(RAW, &faulty).errors.contains("missing fields have their default values"));
    assert!(!run(RAW, &plan.frame(Some(Bug::NoZigzag))).errors.contains("default"));
}

#[test]
#[ignore = "slow"]
fn bytes_are_never_chosen_in_silence() {
    // The timestamp is missing, or the magic is meant as 0.
    let ambiguous = plan(Carrier::Produce(2)).frame(Some(Bug::MessageTimestampMissing));
    let mut damaged = plan(Carrier::Produce(7)).frame(None);
    let text = damaged.windows(4).position(|word| word == b"item").unwrap();
    damaged[text] = b'u';
    for (input, reason) in [(ambiguous, "the correction is a guess"), (damaged, "no correction was found")] {
        for options in [RAW, "--repair --literal rust"] {
            let ran = run(options, &input);
            assert!(ran.status == 1 && ran.bytes.is_empty(), "{options}: {ran:?}");
            assert!(ran.errors.contains(&format!("not repaired: {reason}")), "{}", ran.errors);
        }
        assert!(!run("--view tree", &input).text().contains("--repair applies"));
    }
}

#[test]
#[ignore = "slow"]
fn a_guess_is_applied_on_request_and_called_one() {
    let ambiguous = plan(Carrier::Produce(2)).frame(Some(Bug::MessageTimestampMissing));
    let shown = run("--view tree", &ambiguous);
    assert!(shown.errors.contains("(a guess)"), "{}", shown.errors);
    assert!(shown.text().contains("a guess; --repair=guess applies"), "{}", shown.text());
    let ran = run("--repair=guess --format raw", &ambiguous);
    assert!(ran.status == 0 && ran.errors.contains("repaired: a guess: "), "{ran:?}");
    assert_eq!(run("--view tree", &ran.bytes).status, 0);

    let plan = plan(Carrier::Produce(7));
    let ran = run("--repair=guess --format raw", &plan.frame(Some(Bug::NoZigzag)));
    assert!(ran.status == 0 && ran.bytes == plan.frame(None) && !ran.errors.contains("guess"), "{ran:?}");
}

#[test]
#[ignore = "slow"]
fn the_layout_of_another_version_is_converted() {
    const HEARTBEAT: &str = "--response --api Heartbeat --api-version";
    let [v0, v1, v4] = [
        "00000006 00000001 001b",
        "0000000a 00000001 00000000 001b",
        "0000000c 00000001 00 00000000 001b 00",
    ]
    .map(hex);
    for (written, version, meant) in [(&v0, 4, &v4), (&v4, 0, &v0), (&v4, 1, &v1)] {
        let ran = run(&format!("{RAW} {HEARTBEAT} {version}"), written);
        assert_eq!((ran.status, digits(&ran.bytes)), (0, digits(meant)), "{}", ran.errors);
    }
    let added = run(&format!("--repair --view tree {HEARTBEAT} 4"), &v0);
    assert!(added.errors.contains("(missing: ThrottleTimeMs)"), "{added:?}");
    assert_eq!(added.text().matches("this is the default").count(), 1, "{}", added.text());
    let dropped = run(&format!("--repair --view tree {HEARTBEAT} 0"), &v4);
    assert!(
        dropped.text().contains("dropped ThrottleTimeMs") && !dropped.errors.contains("default"),
        "{dropped:?}"
    );
}

#[test]
fn the_request_says_what_its_response_should_repeat() {
    let request = hex("00000015 000c 0000 2a6b9f14 0001 63 0001 67 00000001 0001 6d");
    // Its response with the id 0, and with the throttle time of v1.
    let ran =
        run("--repair=guess --format raw", &[&request[..], &hex("0000000a 00000000 00000000 001b")].concat());
    assert!(ran.bytes.ends_with(&hex("00000006 2a6b9f14 001b")), "{ran:?}");
    assert!(ran.errors.contains("correlation_id at 0x0004 is 0, but should be 711696148"), "{ran:?}");
}

/// Asserts that there is no repair, and so no bytes.
#[track_caller]
fn assert_refused(options: &str, input: &[u8]) {
    let ran = run(&format!("{RAW} {options}"), input);
    assert!(ran.status == 1 && ran.bytes.is_empty() && ran.errors.contains("not repaired"), "{}", ran.errors);
}

/// The offset of the batch in a request of `plan(Carrier::Produce(7))`.
const BATCH: usize = 53;

#[test]
#[ignore = "slow"]
fn a_changed_header_of_a_batch_gets_no_new_checksum() {
    let mut batch = plan(Carrier::Produce(7)).frame(None).split_off(BATCH);
    // Without a producer, a damaged field looks like one that was filled in later.
    batch[43..57].fill(0xff);
    let crc = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    for at in [22, 30, 43, 50, 52, 56] {
        let mut damaged = batch.clone();
        damaged[at] ^= 0x10;
        assert_refused("--payload records", &damaged);
    }
}

#[test]
#[ignore = "slow"]
fn what_is_lost_is_not_hidden_by_a_lower_count() {
    let mut batch = plan(Carrier::Produce(7)).frame(None).split_off(BATCH);
    // The lastOffsetDelta and the recordCount of one more record.
    batch[26] += 1;
    batch[60] += 1;
    let crc = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    assert_refused("--payload records", &batch);
    // UserData without its length, which would fit as the end of the name of a topic.
    assert_refused("--payload subscription", b"\0\0\0\0\0\x02\0\x06orders\0\x08paymentshostname");
    // A compressed message of magic 0 whose value is gzip data, but not that of messages.
    let gzip = hex("1f8b08000000000000034bcbcf07002165738c03000000");
    let covered = [&hex("00 01 ffffffff 00000017")[..], &gzip].concat();
    let crc = crc32fast::hash(&covered).to_be_bytes();
    assert_refused("--payload records", &[&hex("0000000000000000 00000025")[..], &crc, &covered].concat());
}

#[test]
fn each_size_field_that_includes_itself_is_repaired() {
    let sound = plan(Carrier::Produce(7)).frame(None);
    let faulty = [&(sound.len() as u32).to_be_bytes(), &sound[4..]].concat();
    assert_eq!(digits(&run(RAW, &faulty.repeat(3)).bytes), digits(&sound.repeat(3)));
}

#[test]
fn sound_log_files_stay_as_they_are() {
    let shown = |options: &[&str]| kdissect(options).arg("samples/payments-0").run();
    assert_eq!(shown(&["--format", "json", "--repair"]).ok(), shown(&["--format", "json"]).ok());
    // Its indexes are not batches.
    assert_eq!(shown(&["--format", "raw", "--repair"]).status, 2);

    let batch = plan(Carrier::Produce(7)).frame(None).split_off(BATCH);
    let ran = run(&format!("{RAW} --input segment"), &[&batch[..], &[0; 4096]].concat());
    assert!(ran.status == 0 && ran.bytes == batch && ran.errors.contains("4096 zeros"), "{}", ran.errors);
}

#[test]
fn the_assignment_of_another_protocol_is_no_flaw() {
    let assignment = b"\0\x01\0\0\0\x02\0\x07shard-1\0\x07shard-2";
    let response = [&hex("00000022 00000001 0000 00000018"), &assignment[..]].concat();
    let ran = run(&format!("{RAW} --response --api SyncGroup --api-version 0"), &response);
    assert_eq!((ran.status, &ran.bytes, &*ran.errors), (0, &response, ""));
}

#[test]
#[ignore = "slow"]
fn a_batch_is_repaired_alone_and_in_a_capture() {
    let plan = plan(Carrier::Produce(7));
    let [faulty, sound] = [Some(Bug::LengthsInt32), None].map(|bug| plan.frame(bug));
    let ran = run("--view tree", &faulty[BATCH..]);
    assert!(ran.errors.lines().count() == 1 && ran.errors.contains("is an int32"), "{}", ran.errors);
    assert_eq!(digits(&run(RAW, &faulty[BATCH..]).bytes), digits(&sound[BATCH..]));

    let capture = capture(&faulty);
    let ran = run(RAW, &capture);
    assert_eq!((ran.status, digits(&ran.bytes)), (0, digits(&sound)), "{}", ran.errors);
    assert_eq!(run("--format raw", &capture).status, 1);
}

#[test]
fn a_repair_shows_no_secret() {
    // A SaslAuthenticate request v0 whose token has an int16 length.
    let faulty = [&hex("0000001b 0024 0000 00000001 0003 617070 000c")[..], b"\0bob\0swallow"].concat();
    for options in ["--view tree", "--view annotated", "--format json", "--format html", "--format raw"] {
        let ran = run(&format!("--repair {options}"), &faulty);
        let all = String::from_utf8_lossy(&ran.bytes).into_owned() + &ran.errors;
        assert!(!all.contains("swallow") && !all.contains("73 77 61") && !all.contains("737761"), "{all}");
        // Raw bytes cannot be hidden, so they are refused.
        assert!(options == "--format raw" || ran.status == 0 && all.contains("repaired: "), "{all}");
    }
    assert!(run(&format!("{RAW} --show-secrets"), &faulty).bytes.ends_with(b"\0\0\0\x0c\0bob\0swallow"));
}

#[test]
#[ignore = "slow"]
fn a_valid_checksum_shows_that_the_broker_has_cut_nothing() {
    const FETCH: &str = "--view tree --response --api Fetch --api-version 11";
    let plan = plan(Carrier::Fetch(11));
    let ran = run(FETCH, &plan.frame(Some(Bug::BatchLengthOfWholeBatch)));
    assert!(ran.status == 1 && ran.text().contains("with that length, the checksum is valid"), "{ran:?}");
    assert!(
        !ran.text().contains("truncated the response") && ran.text().matches("!!").count() == 1,
        "{}",
        ran.text()
    );

    // The same lengths, but the last 12 bytes of the batch are really missing.
    let mut cut = plan.frame(None);
    cut.truncate(cut.len() - 12);
    for at in [0, 74] {
        let length = u32::from_be_bytes(cut[at..at + 4].try_into().unwrap()) - 12;
        cut[at..at + 4].copy_from_slice(&length.to_be_bytes());
    }
    let ran = run(FETCH, &cut);
    assert!(ran.status == 0 && ran.text().contains("the broker truncated the response"), "{ran:?}");
}

#[test]
#[ignore = "slow"]
fn check_reports_a_misfit_inside() {
    let cases = [
        (Carrier::SyncGroup(1), Bug::UserDataMissing, "malformed-message", "UserData"),
        (Carrier::JoinGroup(7), Bug::TopicLengthInt32, "malformed-message", "an int32 instead of an int16"),
        (Carrier::Produce(9), Bug::AbsoluteTimestamp, "invalid-message", "56 years after maxTimestamp"),
        (Carrier::Produce(9), Bug::NoZigzag, "invalid-message", "unsigned varint instead of a zigzag"),
    ];
    for (carrier, bug, id, phrase) in cases {
        let report = run("check --format json", &plan(carrier).frame(Some(bug))).json();
        let first = report["findings"][0].to_string();
        assert!(first.contains(id) && first.contains(phrase), "{bug:?}: {report}");
        assert_eq!(
            run("check --format json", &plan(carrier).frame(None)).json()["findings"][0],
            serde_json::json!(null)
        );
    }
}

#[test]
fn a_subscription_of_an_older_version_is_no_finding_in_a_capture() {
    let subscription = "00000011 0001 00000001 0005 6661726573 ffffffff";
    let request = hex(&format!(
        "00000040 000b 0000 00000001 0001 63 0001 67 00007530 0000 0008 636f6e73756d6572 00000001 0005 72616e6765 \
         {subscription}"
    ));
    let request = [&(request.len() as u32 - 4).to_be_bytes(), &request[4..]].concat();
    assert!(run("check", &request).text().contains("OwnedPartitions"));
    assert!(!run("check", &capture(&request)).text().contains("OwnedPartitions"));
}

#[test]
fn check_names_the_error_code_of_a_frame() {
    let findings = |code: &str| {
        let response = hex(&format!("00000006 00000001 {code}"));
        run("check --format json --response --api Heartbeat --api-version 0", &response).json()["findings"]
            .clone()
    };
    let refused = findings("001e").to_string();
    assert!(
        refused.contains("request-refused") && refused.contains("GROUP_AUTHORIZATION_FAILED"),
        "{refused}"
    );
    // No error, and the regular news of a rebalance.
    assert_eq!([findings("0000"), findings("001b")], [serde_json::json!([]), serde_json::json!([])]);
}

#[test]
#[ignore = "slow"]
fn a_flaw_lowers_a_reading_and_does_not_remove_it() {
    let shown = |input: &[u8]| {
        let ran = run("--view tree --max-depth 0", input);
        ran.text().to_owned() + &ran.errors
    };
    // An assignment of two partitions without its UserData.
    let text = shown(&hex("0001 00000001 0008 6c616e7465726e73 00000002 00000003 00000004"));
    assert!(text.contains("ConsumerProtocolAssignment v1") && text.contains("UserData"), "{text}");

    // A request without the length of its client id, before a sound batch.
    let mut request = plan(Carrier::Produce(7)).frame(None);
    request.remove(12);
    request[3] -= 1;
    let text = shown(&request);
    assert!(text.contains("ProduceRequest message v7") && text.contains("length of client_id"), "{text}");

    // A Heartbeat request v0, and its response in little-endian.
    let exchange =
        hex("00000015 000c 0000 00000007 0001 63 0001 67 00000001 0001 6d  06000000 07000000 1b00");
    assert!(shown(&exchange).contains("HeartbeatResponse message v0"));
}

#[test]
fn the_offsets_in_a_compressed_message_must_count_up() {
    use kdissect::protocol::encode::record_values::{Message, MessageValue, RecordsEntry};
    let message = |offset, attributes, value| {
        RecordsEntry::Message(Message {
            offset,
            crc: None,
            attributes,
            timestamp: Some(1_770_000_000_000),
            key: None,
            value,
        })
    };
    for (second, is_noted) in [(0, true), (1, false)] {
        let inner =
            [0, second].map(|offset| message(offset, 0, MessageValue::Bytes(Some(b"heron".to_vec()))));
        let mut set = Vec::new();
        kdissect::protocol::encode::records::encode(
            &message(1, 1, MessageValue::Set(inner.into())),
            &mut set,
        )
        .unwrap();
        let head = hex("0001 00007530 00000001 0001 74 00000001 00000000");
        let body = [head, (set.len() as u32).to_be_bytes().to_vec(), set].concat();
        let text = run("--view tree --body --api Produce --api-version 2", &body).ok();
        assert_eq!(text.contains("[inner-offsets]"), is_noted, "{text}");
    }
}
