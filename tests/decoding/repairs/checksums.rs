//! A checksum that fits is a witness: no repair reads it as something else.

use crate::common::batches::old_message;
use crate::common::program::{Run, kdissect};

#[test]
#[ignore = "slow"]
fn a_message_without_its_lengths_keeps_its_size_and_its_checksum() {
    for magic in [0, 1] {
        for (offset, value) in
            [(57, "crate 4 unloaded"), (0, "the kiln has cooled down"), (1200, "{\"id\":7}")]
        {
            let message = old_message(offset, magic, 0, value.as_bytes());
            let ran =
                kdissect(["--repair=guess", "--input", "segment", "--view", "tree", "-"]).run_with(&message);
            let plain = kdissect(["--view", "tree", "-"]).run_with(&message);
            for said in [&ran.errors, &plain.errors] {
                assert!(!said.contains("messageSize") && !said.contains("crc"), "{magic} {value}: {said}");
            }
            assert_eq!(plain.status, 1, "{plain:?}");
        }
    }
}

#[test]
fn a_mistake_that_the_checksum_covers_is_still_repaired() {
    let message = |null: &[u8]| old_message(57, 1, 0, &[null, b"\0\0\0\x10crate 4 unloaded"].concat());
    let ran = kdissect(["--repair=guess", "--format", "raw", "-"]).run_with(&message(&[0xff; 2]));
    assert_eq!(ran.bytes, message(&[0xff; 4]), "{}", ran.errors);
}
