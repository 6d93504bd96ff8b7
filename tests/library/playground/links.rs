//! Links hold the bytes of a frame, but none of its secrets.

use kdissect::learn::playground::{Draft, Edit, Reading, link};
use kdissect::learn::render::playground::answer;
use kdissect::learn::render::site::playground::href;
use kdissect::learn::tour::TOURS;
use kdissect::render::View;
use serde_json::json;

use super::{after, bytes, is_sound, sample, samples, value};
use crate::common;

/// The number of consecutive bytes of a secret that count as a leak.
const LEAK: usize = 4;

/// What the receiver of a link gets, and the number of hidden bytes.
fn received(draft: &Draft) -> (Draft, usize) {
    let shared = link::to_draft(draft, &draft.decode().unwrap().tree);
    let opened = link::open(&shared.fragment).unwrap();
    assert_eq!(opened.notes.len(), usize::from(shared.hidden > 0));
    (opened.draft, shared.hidden)
}

fn has(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

#[test]
#[ignore = "takes seconds"]
fn a_link_opens_the_same_frame_but_for_its_secrets() {
    let mut with_secrets = 0;
    for (name, draft) in samples() {
        let (copy, hidden) = received(&draft);
        assert_eq!(
            (copy.reading, copy.bytes.len(), is_sound(&copy)),
            (draft.reading, draft.bytes.len(), is_sound(&draft)),
            "{name}"
        );
        assert_eq!(copy.bytes == draft.bytes, hidden == 0, "{name}");
        assert!(
            hidden == 0
                || name.contains("sasl")
                || name.contains("alter_configs")
                || name.contains("connect"),
            "{name}"
        );
        assert_eq!(copy.decode().unwrap().paths, draft.decode().unwrap().paths, "{name}");
        with_secrets += usize::from(hidden > 0);
    }
    assert!(with_secrets >= 10, "{with_secrets}");
}

#[test]
fn every_message_of_the_tours_opens() {
    for entry in TOURS {
        for message in entry.tour(common::catalogue()).unwrap().messages {
            let href = href("../", View::of(&message.owned, common::catalogue()));
            let draft = link::open(href.strip_prefix("../playground.html#").unwrap()).unwrap().draft;
            let (decoded, secrets) =
                (draft.decode().unwrap(), message.owned.tree.secret_ranges(&message.owned.bytes));
            assert!(
                decoded.tree.is_sound() && decoded.heading == message.owned.heading,
                "{}",
                message.title()
            );
            assert_eq!(draft.bytes == message.owned.bytes, secrets.is_empty());
        }
    }
}

#[test]
#[ignore = "takes seconds"]
fn no_edit_lets_a_secret_into_a_link() {
    let (mut random, mut checked) = (fastrand::Rng::with_seed(common::seed()), 0);
    for (name, start) in samples().into_iter().filter(|(name, _)| name.contains("sasl")) {
        let Some(range) = start.decode().unwrap().tree.secret_ranges(&start.bytes).pop() else { continue };
        // The name of an attribute of SCRAM, and its padding, are not secret. Nor is what the frame has elsewhere.
        let secret = &start.bytes[range.start + 2..range.end - 1];
        let is_telling = |part: &&[u8]| !has(&start.bytes[..range.start], part) && *part != b"AAAA";
        let parts = Vec::from_iter(secret.windows(LEAK).filter(is_telling));
        for _ in 0..8 {
            let mut draft = start.clone();
            for _ in 0..4 {
                let (at, byte) =
                    (random.usize(..draft.bytes.len()), format!("{:02x}", random.u8(..) >> random.u8(..8)));
                let edit = match random.u8(..8) {
                    0 => Edit::Version { version: random.i16(0..3) },
                    1 => value("client_id", "another"),
                    2 => Edit::Reading {
                        reading: Reading::Response { api: random.i16(0..20), version: 0, enveloped: None },
                    },
                    3 => bytes(at, 0, &byte),
                    4 => bytes(at, 1, ""),
                    _ => bytes(at, 1, &byte),
                };
                draft = edit.apply(&draft).map_or(draft, |edited| edited.draft);
                let copy = received(&draft).0;
                assert!(!parts.iter().any(|part| has(&copy.bytes, part)), "{name}: {edit:?}");
                checked += 1;
            }
        }
    }
    assert!(checked > 300, "{checked}");
}

#[test]
fn a_password_stays_hidden_when_it_becomes_part_of_another_field() {
    let login = sample("clients/java_sasl_plain.bin").remove(4);
    let typed = after(&login, value("AuthBytes.token.passwd", "tiger-lily"));
    // With the key of DeleteGroups v2 and one more count, the token is the name of a group.
    let group = after(&after(&after(&typed, bytes(5, 1, "2a")), bytes(0x24, 0, "02")), bytes(3, 1, "34"));
    assert!(
        is_sound(&group)
            && has(&received(&Draft::new(group.bytes.clone(), Reading::Request).unwrap()).0.bytes, b"tiger")
    );
    for draft in [&typed, &group, &after(&group, Edit::Version { version: 0 })] {
        assert!(has(&draft.bytes, b"tiger-lily") && !has(&received(draft).0.bytes, b"tiger"));
        let view = |secrets| {
            answer(json!({ "ask": "view", "draft": draft, "secrets": secrets }).to_string().as_bytes(), &[])
                .unwrap()
        };
        assert!(view(true).contains("tiger-lily") && !view(false).contains("tiger"));
    }
    let field = json!({ "ask": "field", "draft": typed, "path": "AuthBytes", "secrets": false });
    assert!(
        answer(field.to_string().as_bytes(), &[])
            .unwrap()
            .starts_with(r#"{"text":"","hex":"","isHidden":true"#)
    );
}

#[test]
fn a_compressed_secret_stays_hidden_when_its_name_is_gone() {
    let field = |name: &str| format!("TopicData[0].PartitionData[0].Records.RecordBatch.{name}");
    let shows = |draft: &Draft, secrets: bool| {
        let request = json!({ "ask": "view", "draft": draft, "secrets": secrets });
        answer(request.to_string().as_bytes(), &[]).unwrap().contains("tiger")
    };
    // Snappy and LZ4 leave short texts as they are, so the bytes tell what a link gives away.
    for codec in ["2", "3"] {
        let secret = {
            let edits = [
                value(&field("Record[0].key"), "connector-db"),
                value(&field("Record[0].value"), r#"{"properties":{"connection.password":"tiger-lily"}}"#),
                value(&field("attributes.compression"), codec),
                value(&field("compressed.Record[0].key"), "x"),
            ];
            edits
                .into_iter()
                .fold(sample("produce_request_v11.bin").remove(0), |draft, edit| after(&draft, edit))
        };
        let at = secret.bytes.windows(8).position(|window| window == b"password").unwrap();
        for draft in
            [&secret, &after(&secret, bytes(at, 1, "78")), &after(&secret, Edit::Version { version: 8 })]
        {
            assert!(!shows(draft, false), "{codec}");
            assert!(has(&draft.bytes, b"tiger") && !has(&received(draft).0.bytes, b"tiger"), "{codec}");
        }
        assert!(shows(&secret, true), "{codec}");
        let plain =
            after(&sample("produce_request_v11.bin")[0], value(&field("Record[0].value"), "tiger-lily"));
        let plain = after(&plain, value(&field("attributes.compression"), codec));
        assert!(shows(&plain, false) && received(&plain).1 == 0, "{codec}");
    }
}

#[test]
fn repairing_a_frame_shows_again_what_was_only_in_doubt() {
    let login = sample("clients/java_sasl_plain.bin").remove(4);
    assert_eq!(after(&after(&login, bytes(0x24, 0, "01")), bytes(0x24, 1, "")), login);
}

#[test]
fn the_links_of_the_documentation_open() {
    let heartbeat = link::open("response&api=12&version=0&length=10&bytes=AAAABgAAAAEAGw").unwrap().draft;
    assert_eq!(heartbeat.bytes, b"\0\0\0\x06\0\0\0\x01\0\x1b");
    assert_eq!(heartbeat.reading, Reading::Response { api: 12, version: 0, enveloped: None });
    assert!(is_sound(&link::open("request&length=18&bytes=AAAADgBBAAAAAAAAAAAAAgEA").unwrap().draft));
}

#[test]
fn a_bad_link_is_an_error() {
    for (fragment, expected) in [
        ("request&length=18&bytes=AAAADgBBAAAAAAAA", "18 bytes take 24 characters, but it has 16"),
        ("request&length=18", "\"bytes\" is missing"),
        ("request&length=3&bytes=AA+/", "not URL-safe base64"),
        ("request&response&length=0&bytes=", "expected one of request, response"),
        ("response&api=x&version=0&length=0&bytes=", "expected a number for \"api\", found \"x\""),
        ("request&length=0&length=0", "\"length\" twice"),
        ("request&hidden=1-4&length=3&bytes=AAAA", "\"1-4\" is not a range of its bytes"),
        ("request&hidden=1&length=3&bytes=AAAA", "expected a number for \"hidden\""),
        ("exercise=none", "no exercise \"none\""),
        ("top", "\"top\" is unknown"),
        (&format!("request&length=300000&bytes={}", "A".repeat(400_000)), "too long"),
    ] {
        let error = link::open(fragment).unwrap_err();
        assert!(error.contains(expected), "{expected}: {error}");
    }
}

#[test]
fn a_mistake_hides_nothing_that_was_shown() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    for name in ["produce_request_v11.bin", "end_txn_request_v4.bin"] {
        let start = sample(name).remove(0);
        for at in 0..start.bytes.len() {
            let wrong = after(&start, bytes(at, 1, &format!("{:02x}", random.u8(..))));
            let (reloaded, hidden) = received(&wrong);
            assert!(hidden == 0 && reloaded.bytes == wrong.bytes, "{name} at {at}");
            let corrected = after(&reloaded, bytes(at, 1, &format!("{:02x}", start.bytes[at])));
            assert_eq!(received(&corrected).0.bytes, start.bytes, "{name} at {at}");
        }
    }
}

#[test]
fn a_password_that_is_typed_into_a_malformed_frame_stays_hidden() {
    let login = sample("clients/java_sasl_plain.bin").remove(4);
    let broken = after(&login, bytes(login.bytes.len(), 0, "00"));
    for edit in [bytes(login.bytes.len() - 3, 0, "7469676572"), bytes(14, 0, "00 616e6e 00 7469676572")] {
        let typed = after(&broken, edit);
        assert!(has(&typed.bytes, b"tiger") && !has(&received(&typed).0.bytes, b"tiger"));
    }
}
