//! The other half of the law for secrets: a damaged frame without any is shown. Real frames get one ordinary mistake
//! each, and keep a correct size.

use std::ops::Range;

use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Kind;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

use crate::common::messages::{Exchange, exchange_of_each_version};
use crate::common::mistakes::{Mistake, fields_from, range_of, sized, string};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, scored_sweep_tests};
use crate::common::{self, catalogue};

struct Case {
    name: String,
    /// The request, if the frame is a response that has one.
    before: Vec<u8>,
    valid: Vec<u8>,
    damaged: Vec<u8>,
    /// The values of the body that lie before the damage.
    intact: Vec<Range<usize>>,
}

fn cases() -> Vec<Case> {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let mut decoder = Decoder::new(catalogue());
    let mut tree = Tree::new();
    let mut cases = Vec::new();
    for Exchange { key, version, request, response } in exchange_of_each_version() {
        for (form, direction, before, frame) in [
            ("request", Direction::Request, &[][..], &request),
            ("response", Direction::Response, &request, &response),
            ("lone response", Direction::Response, &[], &response),
        ] {
            common::decode(&mut decoder, (direction, key, version), frame, &mut tree);
            if tree.holds_secret(0) {
                continue;
            }
            let values = fields_from(&tree, Kind::Body);
            for mistake in [Mistake::Dropped, Mistake::Widened, Mistake::OffByOne, Mistake::NoTagByte] {
                let places = Vec::from_iter(values.iter().filter(|node| mistake.applies_to(node)));
                let Some(node) = random.choice(places) else { continue };
                cases.push(Case {
                    name: format!(
                        "{} v{version} {form}, {mistake:?} at {}",
                        catalogue().api_name(key),
                        node.start()
                    ),
                    before: before.to_vec(),
                    valid: frame.clone(),
                    damaged: mistake.apply(frame, node, &mut random),
                    intact: values
                        .iter()
                        .filter(|value| value.stop() <= node.start())
                        .map(range_of)
                        .collect(),
                });
            }
        }
    }
    cases
}

fn shown(options: &[&str], frames: &[&[u8]]) -> String {
    kdissect(["--view", "tree", "--docs", "none", "-"])
        .args(options)
        .run_with(&frames.concat())
        .text()
        .to_owned()
}

/// The last tree of an output.
fn last_tree(text: &str) -> Vec<&str> {
    text.lines().rev().take_while(|line| line.contains("+-- ")).collect()
}

/// What can go wrong, each with the highest share of the cases in percent. A response without its request lacks
/// values if it is taken for that of another API.
const FAULTS: [(&str, usize); 4] = [
    ("hides bytes", 10),
    ("changes the next frame", 2),
    ("lacks earlier values", 5),
    ("doubts its diagnosis", 1),
];

fn faults(Case { before, valid, damaged, intact, .. }: &Case) -> [bool; 4] {
    let text = shown(&[], &[before, damaged]);
    let tree = last_tree(&text).concat();
    // A damaged frame can be a valid message of another API.
    let lacks = |value: &Range<usize>| {
        tree.contains("!!") && !tree.contains(&format!("[{:#06x}, {}B]", value.start, value.len()))
    };
    [
        text.contains("(hidden") || text.contains("**"),
        last_tree(&shown(&[], &[before, damaged, valid])) != last_tree(&shown(&[], &[before, valid, valid])),
        intact.iter().any(lacks),
        text.contains("--repair applies") && text.contains("; try --"),
    ]
}

fn damaged_frames_are_shown(sweep: &Sweep) {
    let cases = sweep.of(cases());
    let mut missed = Vec::new();
    for case in &cases {
        for ((fault, _), _) in FAULTS.iter().zip(faults(case)).filter(|(_, has_it)| *has_it) {
            missed.push(format!("{fault}: {}", case.name));
            let hex = [&case.before, &case.damaged, &case.valid]
                .map(|bytes| kdissect::protocol::codec::hex::pairs(bytes));
            println!("{fault}: {}: {}", case.name, hex.join("|"));
        }
    }
    let counts = FAULTS.map(|(fault, _)| missed.iter().filter(|miss| miss.starts_with(fault)).count());
    if sweep.is_whole() {
        common::report(format!(
            "of {} damaged frames: {counts:?} for {:?}",
            cases.len(),
            FAULTS.map(|fault| fault.0)
        ));
        for ((fault, percent), count) in FAULTS.into_iter().zip(counts) {
            assert!(100 * count <= percent * cases.len(), "{fault}: {count} of {}", cases.len());
        }
    }
    sweep.assert_known_for_default_seed("secrets/damaged", &missed);
}
scored_sweep_tests!(
    #[ignore = "takes seconds"]
    damaged_frames_are_shown,
    one_in = 200,
    thinned_by = 32
);

/// A request with a header that is not flexible, and the correlation id 7.
fn request(key: u8, version: u8, client_id: &str, body: &[u8]) -> Vec<u8> {
    sized(&[&[0, key, 0, version, 0, 0, 0, 7], &string(client_id)[..], body].concat())
}

#[test]
fn a_damaged_create_topics_request_is_hidden_only_with_a_secret() {
    for (name, is_secret) in [("cleanup.policy", false), ("remote.storage.password", true)] {
        // The replication factor is missing.
        let numbers = [0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 1];
        let body = [
            &[0, 0, 0, 1],
            &string("orders")[..],
            &numbers,
            &string(name),
            &string("compact"),
            &[0, 0, 1, 0, 0],
        ];
        let text = shown(&["--repair=guess"], &[&request(19, 3, "shop", &body.concat())]);
        assert_eq!(text.contains("hidden"), is_secret, "{text}");
        assert_eq!(text.contains("\"compact\""), !is_secret, "{text}");
    }
}

#[test]
fn a_password_that_a_missing_string_makes_a_name_is_hidden() {
    for (name, is_secret) in [("cleanup.policy", false), ("ssl.key.password", true)] {
        let numbers = [0, 0, 0, 3, 0, 1, 0, 0, 0, 0, 0, 0, 0, 2];
        let configs = ["retention.ms", name, "compact"].map(string).concat();
        let body = [&[0, 0, 0, 1], &string("orders")[..], &numbers, &configs, &[0, 0, 1, 0, 0]].concat();
        let text = shown(&[], &[&request(19, 3, "shop", &body)]);
        assert_eq!(text.contains("compact"), !is_secret, "{text}");
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_captured_request_without_its_api_key_hides_a_key() {
    let mut random = fastrand::Rng::with_seed(1);
    let hmac = Vec::from_iter((0..32).map(|_| random.u8(..)));
    for (value, is_secret) in [(&hmac[..], true), (&[1; 32], false)] {
        let renewal = request(39, 1, "shop", &[&[0, 0, 0, 32], value, &[0; 8]].concat());
        let mut conversation = common::conversation::Conversation::default();
        conversation.connect(40000);
        conversation.send(40000, &sized(&renewal[6..]));
        let text = shown(&["--port", "9092", "--full-values"], &[&conversation.file()]);
        let start = kdissect::protocol::codec::hex::pairs(&value[..6]);
        assert_eq!(text.contains(&start), !is_secret, "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn an_array_that_lacks_bytes_shows_its_elements() {
    for (count, has_elements) in [(3, true), (11, false)] {
        let partitions = [0, 0, 0, count, 0, 0, 0, 41, 0, 0, 0, 42, 0, 0];
        let body = [&string("billing")[..], &[0, 0, 0, 1], &string("orders"), &partitions].concat();
        let text = shown(&[], &[&request(9, 3, "shop", &body)]);
        let tree = last_tree(&text);
        assert_eq!(tree.iter().any(|line| line.contains("int32 = 42")), has_elements, "{text}");
        let first = tree.iter().rfind(|line| line.contains("!!")).unwrap();
        assert!(first.contains(&format!("count {count} needs")), "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn a_final_newline_is_no_message() {
    let frame = request(18, 0, "shop", &[]);
    for (end, is_newline) in [(&b"\n"[..], true), (b"\r\n", true), (b"\x01", false)] {
        for command in [&["-"][..], &["list", "-"], &["stats", "-"], &["check", "-"]] {
            let ran = kdissect(command).run_with(&[&frame, end].concat());
            let said = format!("{}{}", ran.text(), ran.errors);
            assert_eq!(said.contains("a newline"), is_newline, "{command:?}: {said}");
            assert!(!is_newline || !said.contains("UnknownMessage"), "{command:?}: {said}");
            assert_eq!(ran.status, 1, "{command:?}: {said}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn bytes_between_valid_frames_are_reported() {
    let frame = request(18, 0, "shop", &[]);
    for (between, expected) in [
        (&b"\n"[..], "1 is followed by a newline"),
        (b"\r\n", "1 is followed by a newline"),
        (b"\x07", "1 is followed by 1 stray byte"),
        (b"", "is followed by"),
    ] {
        for command in [&["-"][..], &["list", "-"], &["stats", "-"], &["check", "-"]] {
            let ran = kdissect(command).run_with(&[&frame, between, &frame, between].concat());
            let said = common::folded(&format!("{}{}", ran.text(), ran.errors));
            assert_eq!(said.contains(expected), !between.is_empty(), "{command:?}: {said}");
            assert_eq!(
                said.contains("also follow 1 later message"),
                !between.is_empty(),
                "{command:?}: {said}"
            );
            assert!(!between.ends_with(b"\n") || !said.contains("UnknownMessage"), "{command:?}: {said}");
            assert_eq!(ran.status, i32::from(!between.is_empty()), "{command:?}: {said}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_short_client_id_identifies_a_damaged_request() {
    for client_id in ["c", "c1", "shop"] {
        // The replica id and most of the partition are missing.
        let body = [&[0, 0, 0, 1], &string("orders")[..], &[0, 0, 0, 1, 0, 0]].concat();
        let text = shown(&[], &[&request(2, 1, client_id, &body)]);
        assert!(text.contains("ListOffsetsRequest") && !text.contains("Response"), "{text}");
    }
}
