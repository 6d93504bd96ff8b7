//! Functions shared by several tests.
#![allow(dead_code, reason = "each test uses a part of it")]

pub mod batches;
pub mod broker;
pub mod capture_files;
pub mod commands;
pub mod conversation;
pub mod cut_captures;
pub mod hostile;
pub mod kafka_jars;
pub mod limited;
pub mod messages;
pub mod misses;
pub mod mistakes;
pub mod packets;
pub mod program;
pub mod rows;
pub mod sweep;
pub mod terminal;

use std::fmt::Display;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use kdissect::protocol::decode::records::Ending;
use kdissect::protocol::decode::{Decoder, Frame, Heading};
use kdissect::protocol::encode::frame::{HeaderValues, assemble};
use kdissect::protocol::layout::value::Struct;
use kdissect::protocol::layout::{Catalogue, Layout};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

/// Returns every API key, direction and version.
pub fn all_messages(catalogue: &Catalogue) -> Vec<(Direction, i16, i16)> {
    let mut messages = Vec::new();
    for api in catalogue.apis() {
        for version in api.versions.iter() {
            messages.push((Direction::Request, api.key, version));
            messages.push((Direction::Response, api.key, version));
        }
    }
    messages
}

/// Decodes a frame as a known message.
pub fn decode(
    decoder: &mut Decoder<'_>,
    (direction, key, version): (Direction, i16, i16),
    frame: &[u8],
    tree: &mut Tree,
) -> Heading {
    let frame = Frame { bytes: frame, sized: true };
    match direction {
        Direction::Request => decoder.request(frame, tree),
        Direction::Response => decoder.response(frame, key, version, tree),
    }
}

/// Encodes a frame with a header of default values and a body.
pub fn make_frame(
    decoder: &mut Decoder<'_>,
    (direction, key, version): (Direction, i16, i16),
    body: &Struct,
    correlation_id: i32,
    client_id: &str,
) -> Vec<u8> {
    let (header_layout, layout) = layouts(decoder, (direction, key, version));
    assemble(header_layout, layout, &HeaderValues::new(correlation_id, client_id), body).unwrap()
}

/// Returns the layouts of a message's header and body.
pub fn layouts<'c>(
    decoder: &mut Decoder<'c>,
    (direction, key, version): (Direction, i16, i16),
) -> (&'c std::sync::Arc<Layout>, &'c std::sync::Arc<Layout>) {
    decoder.catalogue().message_layout(direction, key, version).unwrap()
}

/// Returns the built-in definitions.
pub fn catalogue() -> &'static Catalogue {
    static CATALOGUE: std::sync::LazyLock<Catalogue> = std::sync::LazyLock::new(Catalogue::embedded);
    &CATALOGUE
}

/// Decodes the entries of a records field.
pub fn entries(bytes: &[u8], ending: Ending, tree: &mut Tree) {
    Decoder::new(catalogue()).records(bytes, ending, tree);
}

const DEFAULT_SEED: u64 = 1;

/// Returns the seed for random tests: `KDISSECT_SEED`, or else 1. The seed is printed, and
/// cargo shows it if a test fails.
pub fn seed() -> u64 {
    let given = std::env::var("KDISSECT_SEED").ok().and_then(|text| text.parse().ok());
    let seed = given.unwrap_or(DEFAULT_SEED);
    println!("KDISSECT_SEED={seed}");
    seed
}

/// Returns a path in `../shared`, which is not part of the repository. Tests that use it are `#[ignore]`d.
pub fn shared(path: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../shared").join(path);
    assert!(path.exists(), "this test needs {}", path.display());
    path
}

/// Prints a line that is shown even if the test passes. `println!` is not.
pub fn report(line: impl Display) {
    _ = writeln!(io::stderr(), "{line}");
}

/// Returns the files in a folder with an extension, sorted by name.
pub fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let mut files: Vec<PathBuf> = fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|found| found == extension))
        .collect();
    files.sort();
    files
}

/// Returns the `samples` folder of this project.
pub fn samples() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("samples")
}

/// Replaces each run of white space by one space.
pub fn folded(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Copies a directory with everything in it.
pub fn copy_directory(from: &Path, to: &Path) {
    for file in files_below(from) {
        let copy = to.join(file.strip_prefix(from).unwrap());
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::copy(file, copy).unwrap();
    }
}

/// Returns the files in a directory and its subdirectories, sorted by path.
pub fn files_below(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<_> =
        entries.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect();
    files.sort();
    files
}
