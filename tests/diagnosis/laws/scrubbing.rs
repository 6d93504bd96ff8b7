//! Scrubbing adds no finding: for each one in a scrubbed recording, the original has one with the same id that is at least
//! as severe. Findings that need keys or values can be missing.

use std::fs;

use kdissect::CaptureInput;
use kdissect::findings::Finding;

use super::recording::{Recording, describe, file, input, reader};
use super::{Verdicts, Violation};
use crate::common::program::{Run, kdissect};

#[test]
fn holds_for_a_sample() {
    // They have keys in several partitions, batches of equal size after a lost response, and quotas.
    super::hold(
        law,
        "slow/broker_crashed.kafkajs,slow/follower_slow.librdkafka,java_admin,java_transactions",
    );
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("scrubbing", law, 8);
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let folder = tempfile::tempdir().unwrap();
    let keys = folder.path().join("keys");
    fs::write(&keys, recording.keys.as_deref().unwrap_or_default()).unwrap();
    // Without a key, each run has other names.
    let key = folder.path().join("key");
    fs::write(&key, "a key that is always the same").unwrap();
    let mut command = kdissect(["scrub", "-", "--key"]);
    command.arg(key);
    if recording.keys.is_some() {
        command.arg("--keylog").arg(keys);
    }
    let scrubbed = command.run_with(&file(&recording.packets));
    assert!(!scrubbed.bytes.is_empty(), "{}: {}", recording.name, scrubbed.errors);

    let truth = recording.reader().check(input(&recording.packets), |_| {}).list;
    let mut added = reader().check(vec![CaptureInput::from_bytes("scrubbed", scrubbed.bytes)], |_| {}).list;
    added.retain(|found| {
        !truth.iter().any(|known| known.kind.id == found.kind.id && known.severity >= found.severity)
    });
    let violation = |found: Finding| Violation {
        text: format!("new {}", describe(&found)),
        id: found.kind.id.to_owned(),
    };
    verdicts("scrubbed", &recording.packets, added.into_iter().map(violation).collect());
}
