//! Damage is not a mistake. The law for a broker's files: whatever a repair changes gets its original value.

use fastrand::Rng;
use kdissect::capture::diagnosis::Hints;
use kdissect::inspect::matching::Part;
use kdissect::inspect::matching::repair::Suspect;
use kdissect::protocol::codec::hex::{digits, parse};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::schema::Payload;
use kdissect::protocol::tree::Tree;

use super::bugs::Stage;
use super::sender::Plan;
use crate::common;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

/// A batch with a checksum. `covered` has its bytes from the attributes on.
fn batch(offset: i64, covered: &[u8]) -> Vec<u8> {
    let length = covered.len() as u32 + 9;
    let crc = crc32c::crc32c(covered);
    [&offset.to_be_bytes()[..], &length.to_be_bytes(), &[0, 0, 0, 3, 2], &crc.to_be_bytes(), covered].concat()
}

fn hex(text: &str) -> Vec<u8> {
    parse(text.replace(' ', "").as_bytes()).unwrap()
}

const TIMES: &str = "00000000 0000019b76daa800 0000019b76daa800";

fn abort_marker(offset: i64) -> Vec<u8> {
    let record = "20 00 00 00 08 00000000 0c 000000000007 00";
    batch(offset, &hex(&format!("0030 {TIMES} 0000000000001267 0002 ffffffff 00000001 {record}")))
}

/// The repair of batches, sure or not.
fn repair(bytes: &[u8], is_stored: bool) -> Option<Vec<u8>> {
    let catalogue = common::catalogue();
    let frame = Frame::unsized_bytes(bytes);
    let mut tree = Tree::new();
    let part = Part::Payload(Payload::named("records", catalogue).unwrap(), None);
    let (heading, _) = part.decode(&mut Decoder::new(catalogue), frame, &mut tree);
    let suspect = Suspect { is_stored, ..Suspect::certain(frame, &heading, &tree) };
    Some(Hints::default().diagnose(catalogue, &suspect)?.repair.ok()?.repaired.bytes)
}

/// Damages bytes as a disk or a copy does. Returns the offsets of the original ones that were not lost.
fn damage(rng: &mut Rng, bytes: &mut Vec<u8>) -> Vec<usize> {
    let mut kept = Vec::from_iter(0..bytes.len());
    // The first fields of a batch are the ones that no checksum protects.
    let end = if rng.bool() { 30 } else { bytes.len() };
    let at = rng.usize(..end);
    match rng.u8(..3) {
        0 => bytes[at] ^= 1 << rng.u8(..8),
        1 => bytes[at..].iter_mut().take(rng.usize(1..24)).for_each(|byte| *byte = 0),
        _ => {
            let lost = at..bytes.len().min(at + rng.usize(1..=4));
            bytes.drain(lost.clone());
            kept.drain(lost);
        }
    }
    kept
}

fn a_repair_of_a_file_restores_what_it_changes(sweep: &Sweep) {
    let mut rng = sweep.generator();
    let mut repaired = 0;
    let rounds = sweep.of(0..1600).len();
    for _ in 0..rounds {
        let stage = if rng.u8(..4) == 0 { Stage::Message } else { Stage::Batch };
        let mut sound = Plan::random(&mut rng, stage).log();
        if stage == Stage::Batch && rng.bool() {
            sound = if rng.bool() { abort_marker(5) } else { [sound, abort_marker(6000)].concat() };
        }
        let mut damaged = sound.clone();
        let kept = damage(&mut rng, &mut damaged);
        let Some(found) = repair(&damaged, true) else { continue };
        repaired += 1;
        // Damage in an offset or a leader epoch can go unnoticed, and then stays.
        let mut as_damaged = sound.clone();
        kept.iter().zip(&damaged).for_each(|(at, byte)| as_damaged[*at] = *byte);
        let is_right = found.len() == sound.len()
            && (0..sound.len()).all(|at| found[at] == sound[at] || found[at] == as_damaged[at]);
        assert!(is_right, "{}\nbecame\n{}\ninstead of\n{}", digits(&damaged), digits(&found), digits(&sound));
    }
    assert!(repaired * 50 >= rounds, "{repaired} of {rounds}");
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_repair_of_a_file_restores_what_it_changes,
    one_in = 32
);

#[test]
#[ignore = "slow"]
fn no_marker_becomes_data() {
    let mut zeroed = abort_marker(5);
    zeroed[17..23].fill(0);
    assert_eq!((repair(&zeroed, true), repair(&zeroed, false)), (None, None));
    // A sender that has only left out the checksum gets one, but a broker's file does not.
    zeroed[22] = 0x30;
    assert_eq!((repair(&zeroed, true), repair(&zeroed, false)), (None, Some(abort_marker(5))));
}

#[test]
fn no_tombstone_becomes_an_empty_value() {
    let with_value = |length: &str| {
        let record = format!("0e 00 00 00 02 6b {length} 00");
        batch(0, &hex(&format!("0000 {TIMES} ffffffffffffffff ffff ffffffff 00000001 {record}")))
    };
    // The checksum is that of an empty value.
    let mut tombstone = with_value("01");
    tombstone[17..21].copy_from_slice(&with_value("00")[17..21]);
    assert_ne!(repair(&tombstone, false), Some(with_value("00")));
}

#[test]
#[ignore = "slow"]
fn only_the_name_of_a_segment_makes_it_a_brokers() {
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("damaged-0");
    std::fs::create_dir_all(&folder).unwrap();
    let mut unsealed = abort_marker(0);
    unsealed[17..21].fill(0);
    for (name, status, remark) in
        [("00000000000000000000.log", 1, "the file is damaged"), ("mine.bin", 0, "crc at")]
    {
        std::fs::write(folder.join(name), &unsealed).unwrap();
        let ran = kdissect(["--repair=guess", "--format", "raw"]).arg(folder.join(name)).run();
        assert!(ran.status == status && ran.errors.contains(remark), "{name}: {ran:?}");
    }
}
