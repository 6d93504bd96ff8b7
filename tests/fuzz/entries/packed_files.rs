//! Identifies any bytes as a file that has to be unpacked or converted.

use kdissect::input::packed_files::PackedFile;

pub fn check(input: &[u8]) {
    let found = PackedFile::of(input);
    // The size of a frame below 64 MiB must not be taken for a signature, unless a checksum or a header confirms it.
    if let (Some(found), [0..=3, ..]) = (found, input) {
        assert!(if input[0] == 0 { found.name.contains(".etl") } else { found.name == "a tar archive" });
    }
    assert_eq!(found, PackedFile::of(&input[..input.len().min(512)]));
}
