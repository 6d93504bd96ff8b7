//! The law that the library, `kdissect`, `list`, `check` and `diff` agree on whether an input is malformed. The
//! differences that `docs/reference/rules.md` states are left out.

use std::fs;

use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::tree::Tree;
use kdissect::{Collector, Definitions, Direction, Dissector, Message, Reader, dissect};

use crate::common::conversation::{produce, produced};
use crate::common::messages::{Exchange, exchange_of_each_version};
use crate::common::mistakes::{Mistake, fields, sized};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

struct Case {
    name: String,
    api: (i16, i16),
    /// The request, if the frame is a response.
    before: Vec<u8>,
    frame: Vec<u8>,
}

fn with_size(frame: &[u8], size: usize) -> Vec<u8> {
    [&(size as u32).to_be_bytes(), &frame[4..]].concat()
}

/// A valid frame, and the same with one mistake of each kind.
fn variants(frame: &[u8], tree: &Tree, random: &mut fastrand::Rng) -> Vec<(String, Vec<u8>)> {
    let size = frame.len() - 4;
    let mut all = Vec::from_iter(
        [
            ("no mistake", frame.to_vec()),
            ("a size one too small", with_size(frame, size - 1)),
            ("a size four too small", with_size(frame, size - 4)),
            ("a size that includes itself", with_size(frame, size + 4)),
            ("a byte after the body", sized(&[&frame[4..], &[7]].concat())),
            ("a zero after the frame", [frame, &[0]].concat()),
            ("a newline after the frame", [frame, b"\n"].concat()),
            ("text after the frame", [frame, b"done"].concat()),
        ]
        .map(|(name, bytes)| (name.to_owned(), bytes)),
    );
    let fields = fields(tree);
    for mistake in Mistake::ALL {
        let places = Vec::from_iter(fields.iter().filter(|node| mistake.applies_to(node)));
        if let Some(node) = random.choice(places) {
            all.push((format!("{mistake:?} at {}", node.start()), mistake.apply(frame, node, random)));
        }
    }
    all
}

fn cases() -> Vec<Case> {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut cases = Vec::new();
    for Exchange { key, version, request, response } in exchange_of_each_version() {
        // Some requests are in a version that only probes the broker.
        if catalogue().body_layout(Direction::Request, key, version).is_none() {
            continue;
        }
        for (direction, before, valid) in
            [(Direction::Request, &[][..], &request), (Direction::Response, &request, &response)]
        {
            common::decode(&mut decoder, (direction, key, version), valid, &mut tree);
            for (mistake, frame) in variants(valid, &tree, &mut random) {
                let name = format!("{} v{version} {direction:?} with {mistake}", catalogue().api_name(key));
                cases.push(Case { name, api: (key, version), before: before.to_vec(), frame });
            }
        }
    }
    cases
}

fn is_malformed(result: kdissect::Result<Message>) -> bool {
    let Ok(message) = result else { return true };
    assert!(!message.is_malformed() || message.diagnosis().is_some(), "{message}");
    message.is_malformed()
}

fn diff(a: &[u8], b: &[u8], options: &[&str]) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    let paths = [("a", a), ("b", b)].map(|(name, bytes)| {
        let path = folder.path().join(name);
        fs::write(&path, bytes).unwrap();
        path
    });
    kdissect(["diff"]).args(options).args(paths).run()
}

/// Those who judge a case differently than plain `kdissect`.
fn dissenters(Case { api: (key, version), before, frame, .. }: &Case) -> Vec<&'static str> {
    let input = [&before[..], frame].concat();
    let fails = |arguments: &[&str]| kdissect(arguments).arg("-").run_with(&input).status != 0;
    let plain = kdissect(["--view", "tree", "-"]).run_with(&input);
    let mut dissector = Dissector::default();
    if !before.is_empty() {
        dissector.dissect(before).unwrap();
    }
    let mut verdicts = vec![
        ("dissect", is_malformed(dissector.dissect(frame))),
        ("messages", Dissector::default().messages(&input).any(is_malformed)),
        ("list", fails(&["list"])),
        ("check", fails(&["check"])),
        ("diff", diff(&input, &input, &["--frame", if before.is_empty() { "1" } else { "2" }]).status != 0),
    ];
    verdicts.retain(|(_, verdict)| *verdict != (plain.status != 0));
    if before.is_empty()
        && ["missing size field", "size field is missing", "size field may be missing"]
            .iter()
            .any(|text| plain.errors.contains(text))
    {
        verdicts.clear();
    }
    if !before.is_empty() {
        let [key, version_text] = [key, version].map(i16::to_string);
        let ran =
            kdissect(["--response", "--api", &key, "--api-version", &version_text, "-"]).run_with(frame);
        if is_malformed(Dissector::default().response(frame, &key, *version)) != (ran.status != 0) {
            verdicts.push(("response", ran.status == 0));
        }
    }
    verdicts.into_iter().map(|(who, _)| who).collect()
}

fn all_agree_on_frames_with_one_mistake(sweep: &Sweep) {
    let mut disputed = Vec::new();
    for case in sweep.of(cases()) {
        let dissenters = dissenters(&case);
        if !dissenters.is_empty() {
            disputed.push(format!(
                "{}: {dissenters:?}: {} {}",
                case.name,
                digits(&case.before),
                digits(&case.frame)
            ));
        }
    }
    assert!(disputed.is_empty(), "{disputed:#?}");
}
sweep_tests!(
    #[ignore = "takes seconds"]
    all_agree_on_frames_with_one_mistake,
    one_in = 1000,
    thinned_by = 64
);

#[test]
fn a_size_that_is_too_small_is_diagnosed() {
    let (request, response) = (produce(70, 1, &["cup"]), produced(70, &[0]));
    for missing in [1, 4, 9] {
        let [short_request, short_response] =
            [&request, &response].map(|frame| with_size(frame, frame.len() - 4 - missing));
        for (message, valid) in [
            (dissect(&short_request).unwrap(), &request),
            (Dissector::default().response(&short_response, "Produce", 9).unwrap(), &response),
        ] {
            assert!(message.is_malformed(), "{message}");
            assert_eq!(message.diagnosis().unwrap().repaired(), Some(&valid[..]), "{message}");
        }
    }
}

#[test]
fn two_frames_are_not_one_with_a_second_header() {
    let apis = [("ApiVersions", 0), ("ListGroups", 2), ("Metadata", 12), ("Heartbeat", 4)];
    let samples = apis.map(|(api, version)| Dissector::default().sample_request(api, version).unwrap());
    for frame in samples.into_iter().chain([produce(70, 1, &["cup"]), produced(70, &[0])]) {
        let diagnosis = dissect(&frame.repeat(2)).unwrap().diagnosis().unwrap();
        assert!(diagnosis.suggestions().is_empty(), "{diagnosis}");
        assert!(diagnosis.to_string().contains("Dissector::messages"), "{diagnosis}");
    }
}

#[test]
fn the_outcome_of_a_connection_agrees_with_its_messages() {
    let valid = produce(70, 1, &["cup"]);
    let size = valid.len() - 4;
    for stated in [size, size - 1, size + 1, size + 4] {
        let definitions = Definitions::embedded();
        let (client, broker) = (([127, 0, 0, 1], 50000).into(), ([127, 0, 0, 1], 9092).into());
        let mut connection = Reader::new(definitions).connection(client, broker, Collector::new(definitions));
        connection.feed(Direction::Request, &with_size(&valid, stated)).unwrap();
        let (outcome, collected) = connection.finish().unwrap();
        let verdicts = [outcome.is_malformed, collected.messages[0].message.is_malformed()];
        assert_eq!(verdicts, [stated != size; 2], "{stated} for {size}");
    }
}

#[test]
fn diff_reports_stray_bytes_but_not_further_frames() {
    let frame = produce(70, 1, &["cup"]);
    for end in [&[0][..], b"\n", b"done", &[0; 3], &frame[..20]] {
        let ran = diff(&frame, &[&frame, end].concat(), &[]);
        assert!(ran.status == 1 && ran.errors.contains("is followed by"), "{ran:?}");
        assert!(
            !ran.text().contains("all bytes are equal") && !ran.text().contains("2 frames"),
            "{}",
            ran.text()
        );
    }
    assert!(diff(&frame, &frame.repeat(2), &[]).text().contains("1 frame only in b"));
    let text = diff(&frame, &frame.repeat(2), &["--frame", "1"]).ok();
    assert!(text.contains("all bytes are equal") && text.contains("2 frames"), "{text}");
}

#[test]
fn a_byte_order_mark_before_a_frame_is_named() {
    for frame in [produce(70, 1, &["cup"]), produced(70, &[0])] {
        for (start, has_mark) in [(&b"\xef\xbb\xbf"[..], true), (b"", false)] {
            for command in [&["-"][..], &["list", "-"], &["check", "-"]] {
                let ran = kdissect(command).run_with(&[start, &frame].concat());
                let is_named = common::folded(&ran.errors).contains("byte order mark");
                assert_eq!([is_named, ran.status != 0], [has_mark; 2], "{command:?}: {}", ran.errors);
            }
        }
    }
}

#[test]
fn a_number_that_is_a_size_or_a_correlation_id_gets_one_verdict() {
    let versions = b"\0\0\0\x1b\0\x12\0\x02\0\0\0\0\0\x12order-service-gzip";
    let message = dissect(versions).unwrap();
    assert!(message.is_malformed(), "{message}");

    let id = produced(1, &[0]).len() as i32 - 8;
    let response = produced(id, &[0]);
    for (frame, lacks_size) in [(&response[4..], true), (&response[..], false)] {
        let mut dissector = Dissector::default();
        dissector.dissect(&produce(id, 1, &["cup"])).unwrap();
        assert_eq!(dissector.dissect(frame).unwrap().is_malformed(), lacks_size);
    }
}
