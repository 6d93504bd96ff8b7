//! The laws for bugs in batches and payloads: a hint names the cause, and the repair has the bytes of a sound sender.

use fastrand::Rng;
use kdissect::capture::diagnosis::{Diagnosis, Hints};
use kdissect::inspect::matching::repair::{Suspect, is_flawed};
use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::decode::{Decoder, Frame, Heading};
use kdissect::protocol::tree::Tree;

use super::bugs::{BUGS, Information, KnownBug};
use super::sender::Plan;
use crate::common;
use crate::common::sweep::{Sweep, scored_sweep_tests};

fn decode(plan: &Plan, bytes: &[u8]) -> (Heading, Tree) {
    let mut decoder = Decoder::new(common::catalogue());
    decoder.limits.rules = true;
    let mut tree = Tree::new();
    let heading = common::decode(&mut decoder, plan.message(), bytes, &mut tree);
    (heading, tree)
}

fn has_flaw(plan: &Plan, bytes: &[u8]) -> bool {
    is_flawed(&decode(plan, bytes).1)
}

/// Returns the diagnosis of a frame, or `None` if it has no flaw.
pub fn diagnosis(plan: &Plan, bytes: &[u8]) -> Option<Diagnosis> {
    let (heading, tree) = decode(plan, bytes);
    let suspect = Suspect::certain(Frame { bytes, sized: true }, &heading, &tree);
    let found = Hints::default().diagnose(common::catalogue(), &suspect);
    assert_eq!(found.is_some(), is_flawed(&tree));
    found
}

/// Returns a message in which a bug shows, with its frame.
fn faulty(rng: &mut Rng, known: &KnownBug) -> (Plan, Vec<u8>) {
    for _ in 0..200 {
        let plan = Plan::random(rng, known.stage);
        let frame = plan.frame(Some(known.bug));
        if has_flaw(&plan, &frame) {
            return (plan, frame);
        }
    }
    panic!("{:?} is never noticed", known.bug);
}

fn bugs_are_named_and_repaired(sweep: &Sweep) {
    const OF_EACH_BUG: usize = 20;
    let mut rng = Rng::with_seed(common::seed());
    let mut misses = Vec::new();
    let [mut named, mut hints, mut false_hints, mut lossless, mut exact, mut other_bytes] = [0; 6];
    for known in BUGS {
        for _ in 0..OF_EACH_BUG {
            let (plan, frame) = faulty(&mut rng, known);
            if !sweep.takes_next() {
                continue;
            }
            let found = diagnosis(&plan, &frame).unwrap();
            let hint = found.hint.clone().unwrap_or_default().to_string();
            let has_hint = found.hint.is_some();
            let is_named = known.phrases.iter().all(|phrase| hint.contains(phrase));
            let is_exact =
                found.repair.as_ref().is_ok_and(|repair| repair.repaired.bytes == plan.frame(None));
            let is_sure = found.repair.as_ref().is_ok_and(|repair| repair.is_sure);
            let mut miss = |what: &str| {
                println!("{:?} in {:?}: {what}: {hint}\n{}", known.bug, plan.carrier, digits(&frame));
                misses.push(format!("{:?}: {what}", known.bug));
            };
            named += usize::from(is_named);
            hints += usize::from(has_hint);
            if !is_named && is_exact {
                miss("described as another mistake with the same repair");
            } else if !is_named && has_hint {
                false_hints += 1;
                miss("false hint");
            } else if !is_named {
                miss("no hint");
            }
            if known.information == Information::Kept {
                lossless += 1;
                exact += usize::from(is_exact && is_sure);
                other_bytes += usize::from(is_sure && !is_exact);
                if is_named && !(is_exact && is_sure) {
                    miss(if is_sure { "repaired with other bytes" } else { "several repairs" });
                }
            }
            if let Ok(repair) = &found.repair {
                assert!(diagnosis(&plan, &repair.repaired.bytes).is_none(), "{:?}: {hint}", known.bug);
            }
        }
    }
    sweep.assert_known_for_default_seed("repairs/bugs_inside", &misses);
    if !sweep.is_whole() {
        return;
    }
    let all = BUGS.len() * OF_EACH_BUG;
    common::report(format_args!(
        "{} bugs in {all} messages: {named} named, {false_hints} of {hints} hints false, {exact} of {lossless} \
         repaired exactly",
        BUGS.len()
    ));
    assert!(named * 100 >= all * 85 && false_hints * 100 <= hints * 2 && exact * 100 >= lossless * 85);
    assert!(other_bytes * 200 <= lossless, "{other_bytes} are repaired with other bytes");
}
scored_sweep_tests!(bugs_are_named_and_repaired, one_in = 320);

#[test]
#[ignore = "slow"]
fn a_mistake_is_found_in_records_that_are_longer_than_their_frame() {
    let mut plan = Plan::random(&mut Rng::with_seed(common::seed()), super::bugs::Stage::Compressed);
    plan.partitions[0][0].records[0].value = Some(vec![b'a'; 5000]);
    let found = diagnosis(&plan, &plan.frame(Some(super::bugs::Bug::HeaderCountInt32))).unwrap();
    assert!(found.hint.unwrap().contains("count of the headers"));
}

#[test]
fn a_sound_sender_has_no_flaw() {
    let mut rng = Rng::with_seed(common::seed());
    for known in BUGS {
        let plan = Plan::random(&mut rng, known.stage);
        assert!(diagnosis(&plan, &plan.frame(None)).is_none(), "{plan:?}");
    }
}

fn damage_is_not_sealed_with_a_new_checksum(sweep: &Sweep) {
    let mut rng = Rng::with_seed(common::seed());
    let [mut damaged, mut restored] = [0; 2];
    while damaged < 100 {
        let plan = Plan::random(&mut rng, super::bugs::Stage::Batch);
        let sound = plan.frame(None);
        let mut frame = sound.clone();
        // These bytes belong to the records of the last batch.
        frame[sound.len() - rng.usize(4..11)] ^= rng.u8(1..);
        if !has_flaw(&plan, &frame) {
            continue;
        }
        damaged += 1;
        if !sweep.takes_next() {
            continue;
        }
        let found = diagnosis(&plan, &frame).unwrap();
        if let Ok(repair) = found.repair {
            assert_eq!(digits(&repair.repaired.bytes), digits(&sound), "{:?}", found.hint);
            restored += 1;
        }
    }
    // Only a damaged length can be told from the other bytes.
    assert!(restored < 50, "{restored}");
}
scored_sweep_tests!(
    #[ignore = "takes seconds"]
    damage_is_not_sealed_with_a_new_checksum,
    one_in = 32
);
