//! Bytes that are something else than their labels say.

use fastrand::Rng;
use kdissect::capture::diagnosis::{Diagnosis, Hints};
use kdissect::inspect::matching::repair::{Message, Suspect};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::schema::Direction::{Request, Response};
use kdissect::protocol::tree::Tree;

use super::writer::Values;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};
use crate::decoding::conversations::script::valid_frame;

pub fn diagnosis(message: Message, input: &[u8]) -> Option<Diagnosis> {
    let frame = Frame::split(input).0;
    let mut decoder = Decoder::new(catalogue());
    decoder.limits.rules = true;
    let mut tree = Tree::new();
    let heading = common::decode(&mut decoder, message, frame.bytes, &mut tree);
    Hints::default().diagnose(catalogue(), &Suspect { input, ..Suspect::certain(frame, &heading, &tree) })
}

fn hint(message: Message, input: &[u8]) -> String {
    diagnosis(message, input).unwrap().words().unwrap_or_default()
}

fn sized(parts: &[&[u8]]) -> Vec<u8> {
    let content = parts.concat();
    [&(content.len() as u32).to_be_bytes(), &content[..]].concat()
}

/// The header and the body of a valid message.
fn parts(message: Message) -> (Vec<u8>, Vec<u8>) {
    let frame = valid_frame(message, 7, "shop", 0);
    let values = Values::of(message, &frame).unwrap();
    let mut body = Vec::new();
    kdissect::protocol::encode::message::encode(values.layout, &values.body, &mut body).unwrap();
    (frame[4..frame.len() - body.len()].to_vec(), body)
}

fn produce(version: i16, records: &[u8]) -> Vec<u8> {
    let header = &parts((Request, 0, version)).0;
    if version >= 9 {
        let length = &super::sender::uvarint(records.len() as u64 + 1);
        return sized(&[header, b"\0\0\x01\0\0\x03\xe8\x02\x07orders\x02\0\0\0\0", length, records, &[0; 3]]);
    }
    let transactional_id: &[u8] = if version >= 3 { &[0xff; 2] } else { &[] };
    let fields = b"\0\x01\0\0\x03\xe8\0\0\0\x01\0\x06orders\0\0\0\x01\0\0\0\0";
    sized(&[header, transactional_id, fields, &sized(&[records])])
}

fn text(rng: &mut Rng) -> Vec<u8> {
    const WORDS: [&str; 5] = ["parcel", "is late", "{\"id\":17}", "Hello,", "order-42"];
    Vec::from_iter((0..rng.usize(1..12)).map(|_| rng.choice(WORDS).unwrap())).join(" ").into_bytes()
}

fn other_content_gets_no_repair_that_invents_or_drops_any(sweep: &Sweep) {
    let mut rng = sweep.generator();
    let messages = common::all_messages(catalogue());
    let mut repaired = Vec::new();
    for number in sweep.of(0..600) {
        let [own, other] = [(); 2].map(|()| *rng.choice(&messages).unwrap());
        let content = match number % 3 {
            0 => text(&mut rng),
            1 => Vec::from_iter((0..rng.usize(8..200)).map(|_| rng.u8(..))),
            _ => parts(other).1,
        };
        // A few numbers are also the faulty body of many other APIs, and no bytes can tell these apart.
        if number % 3 == 2
            && (own.1 == other.1 || content.iter().filter(|byte| byte.is_ascii_lowercase()).count() < 4)
        {
            continue;
        }
        let (message, frame) = if number % 2 == 0 {
            (own, sized(&[&parts(own).0, &content]))
        } else {
            let version = rng.i16(0..13);
            ((Request, 0, version), produce(version, &content))
        };
        let repair = diagnosis(message, &frame).and_then(|found| found.repair.ok());
        if let Some(repair) = repair.filter(|repair| repair.is_sure) {
            let is_kept = repair.repaired.bytes.windows(content.len()).any(|bytes| bytes == content);
            if !is_kept || repair.repaired.has_defaults() {
                repaired.push(format!(
                    "{message:?} with {} ({other:?}): {}",
                    content.escape_ascii(),
                    repair.cause()
                ));
            }
        }
    }
    assert!(repaired.is_empty(), "{repaired:#?}");
}
sweep_tests!(other_content_gets_no_repair_that_invents_or_drops_any, one_in = 400, thinned_by = 8);

#[test]
#[ignore = "slow"]
fn a_message_without_a_checksum_and_with_a_wrong_length_is_only_a_guess() {
    // The body of a SyncGroup response.
    let content = b"\0\0\0\0\0\x2c\0\x03\0\0\0\x02\0\x06orders\0\0\0\x01\0\0\0\0\0\x08payments\0\0\0\x01\0\0\0\0\xff\xff\xff\xff";
    let found = diagnosis((Request, 0, 0), &produce(0, content)).unwrap();
    assert!(found.repair.ok().is_none_or(|repair| !repair.is_sure));
}

#[test]
#[ignore = "slow"]
fn other_content_is_named() {
    for version in [3, 9] {
        assert!(
            hint((Request, 0, version), &produce(version, b"parcel is late"))
                .contains("text, not a record batch")
        );
    }
    let heartbeat = (Response, 12, 1);
    let header = &parts(heartbeat).0;
    assert!(
        hint(heartbeat, &sized(&[header, b"Service Unavailable"]))
            .contains("text, not the body of HeartbeatResponse v1")
    );
    assert!(
        hint(heartbeat, &sized(&[header, &parts((Response, 3, 1)).1]))
            .contains("response body of Metadata v1")
    );
    assert!(diagnosis(heartbeat, &sized(&[header, &[0, 27]])).unwrap().repair.is_ok());
}

#[test]
fn a_wrong_api_key_is_one_mistake() {
    let valid = valid_frame((Request, 11, 2), 7, "shop", 0);
    let mut faulty = valid.clone();
    faulty[5] = 12;
    let repair = diagnosis((Request, 12, 2), &faulty).unwrap().repair.unwrap();
    assert!(
        repair.repaired.bytes == valid && repair.cause().contains("JoinGroupRequest"),
        "{}",
        repair.cause()
    );
}

#[test]
fn a_wrong_magic_byte_is_one_mistake() {
    let request = |magic: u8| {
        let covered = [&[magic][..], b"\0\xff\xff\xff\xff\0\0\0\x06parcel"].concat();
        let message = sized(&[&crc32fast::hash(&covered).to_be_bytes(), &covered]);
        produce(1, &[&[0; 8], &message[..]].concat())
    };
    let repair = diagnosis((Request, 0, 1), &request(2)).unwrap().repair.unwrap();
    assert!(repair.faults.len() == 1 && repair.repaired.bytes == request(0), "{}", repair.cause());
}

#[test]
fn both_fixes_of_a_wrong_version_are_offered_with_their_own_advice() {
    let written = valid_frame((Request, 3, 8), 7, "shop", 0);
    let mut faulty = written.clone();
    faulty[7] = 9;
    let found = diagnosis((Request, 3, 9), &faulty).unwrap();
    assert!(found.words().unwrap().contains("v9 is flexible"));
    let fixes =
        Vec::from_iter(found.suggestions().map(|fix| (fix.faults[0].help.as_str(), fix.repaired.bytes[7])));
    assert_eq!(fixes, [("encode the body as v9", 9), ("change the version in the header to 8", 8)]);
}

#[test]
fn extra_bytes_are_an_error_if_values_are_lost_in_them() {
    let severity = |body: &[u8]| {
        let ran = kdissect(["check", "-"]).run_with(&sized(&[&parts((Request, 22, 1)).0, body]));
        assert_eq!(ran.status, 1);
        ran.text().split(':').next().unwrap().to_owned()
    };
    // The timeout is an int64, so Kafka reads 0.
    assert_eq!(severity(b"\0\x04till\0\0\0\0\0\0\xea\x60"), "error");
    assert_eq!(severity(b"\0\x04till\0\0\xea\x60\0\0\0"), "info");
}

#[test]
fn null_records_get_a_finding_unless_their_partition_has_an_error() {
    let request = valid_frame((Request, 1, 0), 7, "shop", 0);
    let has_finding = |error: u8, length: [u8; 4]| {
        let response =
            sized(&[b"\0\0\0\x07\0\0\0\x01\0\x06orders\0\0\0\x01\0\0\0\0\0", &[error], &[0; 8], &length]);
        kdissect(["check", "-"]).run_with(&[&request[..], &response].concat()).text().contains("null-records")
    };
    assert!(has_finding(0, [0xff; 4]) && !has_finding(0, [0; 4]) && !has_finding(6, [0xff; 4]));
}

#[test]
#[ignore = "slow"]
fn a_value_with_the_prefix_of_the_schema_registry_is_named() {
    let errors = |bytes: &[u8]| kdissect(["-"]).run_with(bytes).errors;
    for id in [3_u32, 300, 100_042] {
        for value in [&b"{\"late\":true}"[..], b"\x0cparcel\x54\x02\x08oslo"] {
            let errors = errors(&[&[0][..], &id.to_be_bytes(), value].concat());
            assert!(errors.contains(&format!("schema id {id}")) && !errors.contains("size"), "{errors}");
        }
    }
    let response = valid_frame((Response, 3, 1), 0x0700_0001, "", 0);
    assert!(!errors(&[&[0; 4], &response[4..]].concat()).contains("schema id"));
}
