//! Truncation at either end competes with the sender's mistakes.

use std::io;

use kdissect::capture::diagnosis::{Diagnosis, Hints};
use kdissect::input::conversation::Wanted;
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::schema::Direction::{Request, Response};
use kdissect::protocol::tree::Tree;

use super::script::{SizeBug, valid_frame};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

fn diagnoses(input: &[u8]) -> Vec<Diagnosis> {
    let mut decoder = Decoder::new(catalogue());
    let mut tree = Tree::new();
    let mut stream = FrameStream::new(input.to_vec(), io::empty());
    let mut frames = Frames::new(Wanted::Any).with_parts();
    let mut all = Vec::new();
    while let Some((found, _)) = frames.read(&mut stream, &mut decoder, &mut tree).unwrap() {
        all.extend(Hints::default().diagnose_frame(catalogue(), &found.suspect(&tree), found.is_unsized));
    }
    all
}

fn a_truncated_message_is_repaired_only_as_a_guess(sweep: &Sweep) {
    let mut rng = sweep.generator();
    let mut repaired = Vec::new();
    for message in sweep.of(common::all_messages(catalogue())) {
        let id = rng.i32(0..50);
        let frame = valid_frame(message, id, "shop", 0);
        let request = valid_frame((Request, message.1, message.2), id, "shop", 0);
        for lacking in [rng.usize(1..4), 4, rng.usize(1..frame.len())] {
            let before = if message.0 == Response && rng.bool() { &request[..] } else { &[] };
            for found in diagnoses(&[before, &frame[..frame.len() - lacking]].concat()) {
                let hint = found.words().unwrap_or_default();
                let shows_both = hint.contains("must not include itself") && hint.contains("truncated");
                if found.repair.as_ref().is_ok_and(|repair| repair.is_sure) && !shows_both {
                    repaired.push(format!(
                        "{message:?}, id {id}, after {} bytes, less {lacking}: {}",
                        before.len(),
                        found.cause()
                    ));
                }
            }
        }
    }
    assert!(repaired.is_empty(), "{repaired:#?}");
}
sweep_tests!(a_truncated_message_is_repaired_only_as_a_guess, one_in = 120, thinned_by = 6);

#[test]
fn a_complete_message_with_a_wrong_size_is_not_called_truncated() {
    let [request, response] =
        [Request, Response].map(|direction| valid_frame((direction, 2, 4), 3, "shop", 0));
    for bug in SizeBug::ALL {
        let found = diagnoses(&[request.clone(), bug.apply(&response)].concat()).remove(0);
        assert!(!found.words().unwrap_or_default().contains("truncated"), "{bug:?}");
        let repair = found.repair.unwrap();
        assert!(repair.is_sure && repair.repaired.bytes == response, "{bug:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_request_without_its_start_is_named() {
    for (key, version) in [(0, 7), (1, 11), (8, 8), (11, 5), (18, 3)] {
        let frame = valid_frame((Request, key, version), 5, "shop", 0);
        for missing in [1, 2, 3, 5, 6, 8] {
            let found = diagnoses(&frame[missing..]).remove(0);
            let hint = found.words().unwrap_or_default();
            assert!(hint.contains(&*catalogue().api_name(key)), "{key} less {missing}: {hint}");
            let repair = found.repair.unwrap();
            assert!(
                !repair.is_sure && repair.repaired.bytes[..6] == frame[..6],
                "{key} less {missing}: {hint}"
            );
        }
        assert_eq!(diagnoses(&frame[4..])[0].cause(), "the size field is missing");
    }
}
