//! A valid frame hides what the program hides, a typed secret stays hidden, and a corrected mistake leaves nothing hidden.

use kdissect::learn::playground::{Draft, Edit, frames, link};
use kdissect::learn::render::playground::answer;
use serde_json::{Value as Json, json};

use super::{after, bytes, is_sound, sample, samples, value};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

const RECORD: &str = "TopicData[0].PartitionData[0].Records.RecordBatch";
const JWT: &str = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJ0aWdlciJ9.tiger";

fn link_to(draft: &Draft) -> link::Link {
    link::to_draft(draft, &draft.decode().unwrap().tree)
}

/// The page stores the link, and opens it again.
fn reloaded(draft: &Draft) -> Draft {
    link::open(&link_to(draft).fragment).unwrap().draft
}

fn ask(request: &Json) -> Result<Json, String> {
    answer(request.to_string().as_bytes(), &[]).map(|text| serde_json::from_str(&text).unwrap())
}

fn repaired(draft: &Draft) -> Option<Draft> {
    let edited = ask(&json!({ "ask": "repair", "draft": draft })).ok()?;
    Some(serde_json::from_value(edited["draft"].clone()).unwrap())
}

fn overwritten(draft: &Draft, at: usize, byte: u8) -> Draft {
    after(draft, bytes(at, 1, &format!("{byte:02x}")))
}

/// Inserts text as the page does: a zero for each byte, which is then overwritten.
fn inserted(draft: &Draft, at: usize, text: &str) -> Draft {
    let insert = |draft: Draft, (at, byte)| overwritten(&after(&draft, bytes(at, 0, "00")), at, byte);
    (at..).zip(text.bytes()).fold(draft.clone(), insert)
}

fn find(draft: &Draft, text: &str) -> Option<usize> {
    draft.bytes.windows(text.len()).position(|window| window == text.as_bytes())
}

/// Whether the page hides any byte of a draft, or its link does.
fn hides_anything(draft: &Draft) -> bool {
    let view = ask(&json!({ "ask": "view", "draft": draft, "secrets": false })).unwrap();
    let is_hidden = link_to(draft).hidden > 0;
    assert_eq!(view["hasSecrets"], is_hidden);
    is_hidden
}

/// The offsets of the bytes of the size, the lengths and the counts.
fn length_bytes(draft: &Draft) -> Vec<usize> {
    let tree = draft.decode().unwrap().tree;
    let mut offsets = Vec::new();
    for node in tree.nodes.iter().filter(|node| node.is_in_frame() && !node.kind().is_container()) {
        let content = node.secret_content(&draft.bytes[..]);
        offsets.extend(node.start() as usize..if node.is_framing() { content.end } else { content.start });
    }
    offsets
}

/// The number of bytes in the token of a SaslAuthenticate message, without its length field.
fn token_length(draft: &Draft) -> Option<usize> {
    let decoded = draft.decode().unwrap();
    let index = decoded.find("AuthBytes").ok()?;
    decoded.tree.content(index, decoded.tree.data(&draft.bytes)).map(<[u8]>::len)
}

/// Breaks each length byte of the samples with or without secrets, reloads or repairs the frame, and corrects the byte.
fn check_wrong_lengths(sweep: &Sweep, with_secrets: bool) {
    let mut random = sweep.generator();
    let mut failures = Vec::new();
    let mut repairs = 0;
    for (name, start) in samples() {
        let start = Draft::new(start.bytes, start.reading).unwrap();
        let untouched = link_to(&start);
        if with_secrets != (untouched.hidden > 0) {
            continue;
        }
        for at in sweep.of(length_bytes(&start)) {
            let right = start.bytes[at];
            let first =
                overwritten(&start, at, if random.bool() { right ^ 1 } else { right.wrapping_add(2) });
            // The second mistake is typed into a malformed frame, and is a letter.
            let second = overwritten(&first, at, random.alphabetic() as u8);
            let mut ways = vec![
                ("reload", reloaded(&first)),
                ("retype and reload", reloaded(&second)),
                ("retype", second),
            ];
            match repaired(&first) {
                Some(repaired) if repaired.bytes == start.bytes => {
                    repairs += 1;
                    ways.push(("repair", repaired));
                }
                // Another repair can move bytes into an empty token, and then only these are hidden.
                Some(other) if token_length(&start) == Some(0) => {
                    assert!(link_to(&other).hidden <= token_length(&other).unwrap_or(0), "{name} at {at}");
                }
                // Another repair changes the message, so that one byte does not bring it back.
                Some(other) => assert!(with_secrets || link_to(&other).hidden == 0, "{name} at {at}"),
                None => {}
            }
            for (way, draft) in ways {
                if link_to(&overwritten(&draft, at, right)) != untouched {
                    failures.push(format!("{name} ({} bytes) at {at}: {way}", start.bytes.len()));
                }
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
    assert!(repairs > 0);
}

fn a_corrected_length_gives_the_link_of_the_sample(sweep: &Sweep) {
    check_wrong_lengths(sweep, false);
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_corrected_length_gives_the_link_of_the_sample,
    one_in = 768,
    thinned_by = 16
);

fn a_corrected_length_gives_the_link_of_a_sample_with_secrets(sweep: &Sweep) {
    check_wrong_lengths(sweep, true);
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_corrected_length_gives_the_link_of_a_sample_with_secrets
);

#[test]
fn a_repair_hides_the_password_and_no_more() {
    let login = sample("clients/java_sasl_plain.bin").remove(4);
    for at in length_bytes(&login) {
        for wrong in [login.bytes[at].wrapping_sub(2), login.bytes[at] + 1, b'z'] {
            let broken = overwritten(&login, at, wrong);
            assert_eq!(link_to(&broken).hidden, "alice-secret".len(), "{wrong} at {at}");
            let Some(repaired) = repaired(&broken) else { continue };
            assert!(find(&reloaded(&repaired), "secr").is_none(), "{wrong} at {at}");
            assert!(repaired.bytes != login.bytes || repaired == login, "{wrong} at {at}");
        }
    }
}

/// A request that sets one config, and the paths of its name and its value.
fn config(name: &str, text: &str) -> (Draft, [String; 2]) {
    let json = json!({
        "direction": "request", "apiName": "IncrementalAlterConfigs", "apiVersion": 1,
        "body": { "resources": [{ "resourceName": "orders", "configs": [{ "name": name, "value": text }] }] },
    });
    let frame = kdissect(["encode", "-"]).run_with(json.to_string().as_bytes()).bytes;
    let draft = frames(&frame, "").unwrap().remove(0).draft;
    (draft, ["Name", "Value"].map(|field| format!("Resources[0].Configs[0].{field}")))
}

#[test]
fn a_corrected_config_name_shows_its_value_again() {
    let (start, [name, text]) = config("cleanup.policy", "compact");
    for typo in ["cleanup.polcy", "cleanup policy", "cleanup.password"] {
        let wrong = after(&start, value(&name, typo));
        assert!(hides_anything(&wrong), "{typo}");
        let retyped = after(&after(&wrong, value(&text, "delete")), value(&text, "compact"));
        for draft in [wrong, retyped] {
            assert_eq!(reloaded(&after(&draft, value(&name, "cleanup.policy"))), start, "{typo}");
        }
    }
    let at = find(&start, "policy").unwrap();
    for typo in [b'x', b' ', 0, 0xe9] {
        assert_eq!(overwritten(&overwritten(&start, at, typo), at, b'p'), start, "{typo}");
    }
}

#[test]
fn only_a_typed_config_value_follows_its_name() {
    let (opened, [name, text]) = config("ssl.key.password", "tiger-lily");
    let hidden_after = |typed: &str| {
        let renamed = after(&after(&opened, value(&text, typed)), value(&name, "cleanup.policy"));
        let hidden = link_to(&renamed).hidden;
        assert_eq!(link_to(&after(&renamed, Edit::Version { version: 0 })).hidden, hidden, "{typed}");
        hidden
    };
    for secret in ["tiger-lily", "tiger-lily2", JWT] {
        assert_eq!(hidden_after(secret), secret.len());
    }
    assert_eq!(hidden_after("compact"), 0);
}

#[test]
fn in_no_order_of_edits_does_a_link_have_a_byte_that_the_program_hides() {
    let mut random = fastrand::Rng::with_seed(crate::common::seed());
    let (start, [name, text]) = config("cleanup.policy", "compact");
    let (mut hiding, mut showing) = (0, 0);
    for _ in 0..12 {
        let mut draft = start.clone();
        for _ in 0..6 {
            let names =
                ["ssl.keystore.password", "cleanup.policy", "cleanup.polcy", "tiger lily", "retention.ms"];
            let end = draft.bytes.len();
            let edits = match random.u8(..8) {
                0..3 => vec![value(&name, random.choice(names).unwrap())],
                3..5 => vec![value(&text, random.choice(["tiger-lily", "compact", "1000"]).unwrap())],
                5 => vec![Edit::Version { version: random.i16(0..2) }],
                6 => vec![bytes(random.usize(end - 20..end), 1, "78")],
                // The name changes while the frame is malformed.
                _ => vec![bytes(end, 0, "00"), bytes(end - 20, 1, "79"), bytes(end, 1, "")],
            };
            for edit in edits {
                draft = edit.apply(&draft).map_or(draft, |edited| edited.draft);
            }
            if !is_sound(&draft) {
                continue;
            }
            let program = frames(&draft.bytes, "").unwrap().remove(0).draft;
            let hidden = program.decode().unwrap().tree.secret_ranges(&draft.bytes);
            let stored = reloaded(&draft);
            assert!(hidden.iter().cloned().flatten().all(|at| stored.bytes[at] == b'A'), "{draft:?}");
            // Nothing here is secret for another reason.
            assert_eq!(link_to(&draft), link_to(&program), "{draft:?}");
            *if hidden.is_empty() { &mut showing } else { &mut hiding } += 1;
        }
    }
    assert!(hiding > 5 && showing > 5, "{hiding} {showing}");
}

#[test]
fn in_no_order_of_edits_does_the_link_of_a_malformed_frame_have_a_typed_value() {
    let mut random = fastrand::Rng::with_seed(crate::common::seed());
    let (start, [name, text]) = config("cleanup.policy", "delete");
    let names = ["ssl.keystore.password", "cleanup.policy", "cleanup.polcy", "retention.ms"];
    let typed = ["otter-pond", "compact", "1000"];
    let pieces =
        Vec::from_iter(typed.iter().flat_map(|text| (4..=text.len()).map(|end| &text[end - 4..end])));
    let mut hiding = 0;
    for _ in 0..16 {
        let mut draft = start.clone();
        for _ in 0..8 {
            let end = draft.bytes.len();
            let edit = match random.u8(..12) {
                0..2 => value(&name, random.choice(names).unwrap()),
                2..6 => value(&text, random.choice(typed).unwrap()),
                6 => Edit::Version { version: random.i16(0..2) },
                7 => bytes(random.usize(end - 20..end), 1, "78"),
                8 => bytes(end, 0, "00"),
                9 => bytes(end - 1, 1, ""),
                // The size becomes wrong, and right.
                10 => bytes(3, 1, "7f"),
                _ => bytes(3, 1, &format!("{:02x}", end - 4)),
            };
            draft = edit.apply(&draft).map_or(draft, |edited| edited.draft);
            let has_piece = |draft: &Draft| pieces.iter().any(|piece| find(draft, piece).is_some());
            if has_piece(&draft) && !is_sound(&draft) {
                assert!(!has_piece(&reloaded(&draft)), "{draft:?}");
                hiding += 1;
            }
        }
    }
    assert!(hiding > 10, "{hiding}");
}

#[test]
fn a_malformed_frame_hides_a_typed_config_value_whatever_its_name() {
    let (start, [name, text]) = config("cleanup.policy", "compact");
    let broken = |draft: &Draft| after(draft, bytes(draft.bytes.len(), 0, "00"));
    let mended = |draft: &Draft| after(draft, bytes(draft.bytes.len() - 1, 1, ""));
    let is_in_link = |draft: &Draft| find(&reloaded(draft), "tiger").is_some();
    assert!(!hides_anything(&broken(&start)));

    let at = find(&start, "compact").unwrap();
    let typed = after(&start, value(&text, "tiger"));
    for (way, draft) in [
        ("converted", after(&typed, Edit::Version { version: 0 })),
        (
            "in bytes",
            (at..).zip(*b"tiger").fold(start.clone(), |draft, (at, byte)| overwritten(&draft, at, byte)),
        ),
        ("while malformed", mended(&after(&broken(&start), value(&text, "tiger")))),
        ("as a value", typed),
    ] {
        assert!(is_in_link(&draft) && is_in_link(&mended(&broken(&draft))), "{way}");
        assert_eq!(link_to(&broken(&draft)).hidden, "tiger".len(), "{way}");
        for draft in [reloaded(&draft), draft] {
            let named = after(&broken(&draft), value(&name, "ssl.keystore.password"));
            assert!(!is_in_link(&named) && !is_in_link(&mended(&named)), "{way}");
        }
    }
}

#[test]
fn a_password_stays_hidden_when_its_frame_breaks() {
    let (start, [name, text]) = config("cleanup.policy", "compact");
    let named = after(&after(&start, value(&text, "tiger-lily")), value(&name, "ssl.keystore.password"));
    for draft in [overwritten(&named, 3, 0), overwritten(&named, 5, 0x7f), named] {
        assert!(find(&draft, "tiger").is_some() && find(&reloaded(&draft), "tiger").is_none());
    }
}

#[test]
fn text_in_a_malformed_frame_is_hidden_from_the_first_place_for_a_secret_on() {
    let login = sample("clients/java_sasl_plain.bin").remove(4);
    let end = find(&login, "alice-secret").unwrap() + "alice-secret".len();
    assert_eq!(link_to(&inserted(&login, end, "-tiger")).hidden, "alice-secret-tiger".len());
    assert_eq!(link_to(&inserted(&login, 16, "tiger")).hidden, "alice-secret".len());

    let (start, _) = config("cleanup.policy", "compact");
    assert_eq!(link_to(&inserted(&start, find(&start, "pact").unwrap(), "tiger")).hidden, "tiger".len());
    let produce = sample("produce_request_v11.bin").remove(0);
    assert!(!hides_anything(&inserted(&produce, find(&produce, "order-1").unwrap(), "tiger")));
}

#[test]
fn a_typed_credential_is_hidden_in_any_field() {
    let start = sample("produce_request_v11.bin").remove(0);
    let packed = after(&start, value(&format!("{RECORD}.attributes.compression"), "3"));
    for (draft, path) in [
        (&start, "client_id".to_owned()),
        (&start, format!("{RECORD}.Record[0].value")),
        (&packed, format!("{RECORD}.compressed.Record[0].value")),
    ] {
        let typed = after(draft, value(&path, JWT));
        assert!(is_sound(&typed) && hides_anything(&typed), "{path}");
        assert!(find(&reloaded(&typed), "tiger").is_none(), "{path}");
        assert!(!hides_anything(&after(draft, value(&path, "tiger"))), "{path}");
    }
    let typed = inserted(&start, find(&start, "order-1").unwrap(), " password=tiger");
    assert_eq!(link_to(&typed).hidden, "tiger".len());
}

#[test]
fn a_secret_that_is_typed_into_compressed_records_is_hidden() {
    let edits = [
        value(&format!("{RECORD}.attributes.compression"), "3"),
        value(&format!("{RECORD}.compressed.Record[0].key"), "session-key"),
        value(&format!("{RECORD}.compressed.Record[0].value"), r#"{"key":"tiger"}"#),
    ];
    let start = sample("produce_request_v11.bin").remove(0);
    let typed = edits.into_iter().fold(start, |draft, edit| after(&draft, edit));
    assert!(find(&typed, "tiger").is_some() && find(&reloaded(&typed), "tiger").is_none());
}

#[test]
fn a_link_without_ranges_hides_the_secret_fields() {
    let login = reloaded(&sample("clients/java_sasl_plain.bin")[4]);
    let fragment = link_to(&login).fragment;
    let ranges = fragment.split('&').find(|part| part.starts_with("hidden=")).unwrap();
    for instead in ["hidden&", ""] {
        assert_eq!(link::open(&fragment.replace(&format!("{ranges}&"), instead)).unwrap().draft, login);
    }
}
