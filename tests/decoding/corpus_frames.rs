//! Real frames of other programs are decoded as the messages in their file names.

use crate::common;

use std::fs;

use kdissect::input::conversation::{Conversation, Wanted};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::{Api, Direction};
use kdissect::protocol::tree::{DiagnosticKind, Tree};

/// Parses a file name: `fetch_response_v12_001` is a response of Fetch v12.
fn meaning_of<'c>(catalogue: &'c Catalogue, name: &str) -> (&'c Api, Direction, i16) {
    let (direction, word) = match name.contains("_request_") {
        true => (Direction::Request, "_request_v"),
        false => (Direction::Response, "_response_v"),
    };
    let (api, rest) = name.split_once(word).unwrap();
    let version: String = rest.chars().take_while(char::is_ascii_digit).collect();
    let api = match api {
        // Names that differ in the corpus.
        "alter_scram_user_credentials" => "AlterUserScramCredentials".to_owned(),
        "offset_for_leader" => "OffsetForLeaderEpoch".to_owned(),
        api => api.replace('_', ""),
    };
    let api = catalogue.find_api(&api).unwrap_or_else(|| panic!("{api}"));
    (api, direction, version.parse().unwrap())
}

#[test]
#[ignore = "needs ../shared"]
fn every_frame_is_what_its_name_says() {
    let folder = common::shared("corpus/frames");
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let files = common::files(&folder, "bin");
    assert!(files.len() >= 48);
    for file in files {
        let name = file.file_stem().unwrap().to_str().unwrap();
        let bytes = fs::read(&file).unwrap();
        let (api, direction, version) = meaning_of(&catalogue, name);
        let heading = common::decode(&mut decoder, (direction, api.key, version), &bytes, &mut tree);
        assert_eq!((heading.api_key, heading.api_version), (Some(api.key), Some(version)), "{name}");
        // The values of these batches were changed without updating the checksums.
        let stale = if name == "produce_request_v11" { 3 } else { 0 };
        let checksums = tree
            .diagnostics
            .iter()
            .filter(|diagnostic| matches!(diagnostic.kind, DiagnosticKind::Checksum { .. }));
        assert_eq!(checksums.count(), stale, "{name}");
        assert_eq!(
            tree.diagnostics.iter().filter(|diagnostic| is_grave(diagnostic)).count(),
            stale,
            "{name}"
        );
        tree.check_tiling(bytes.len()).unwrap_or_else(|error| panic!("{name}: {error}"));
    }
}

fn is_grave(diagnostic: &kdissect::protocol::tree::Diagnostic) -> bool {
    diagnostic.severity() == kdissect::protocol::tree::Severity::Malformed
}

/// Without options, all requests are identified, and all responses at least as one of the right API.
#[test]
#[ignore = "needs ../shared"]
fn every_frame_is_recognized_without_help() {
    let folder = common::shared("corpus/frames");
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    for file in common::files(&folder, "bin") {
        let name = file.file_stem().unwrap().to_str().unwrap();
        let bytes = fs::read(&file).unwrap();
        let (api, direction, version) = meaning_of(&catalogue, name);
        let (frame, _) = Frame::split(&bytes);
        let (heading, _) = Conversation::new(Wanted::Any).decode(&mut decoder, frame, &mut tree);
        assert_eq!((heading.direction, heading.api_key), (direction, Some(api.key)), "{name}");
        if direction == Direction::Request {
            assert_eq!(heading.api_version, Some(version), "{name}");
        }
    }
}
