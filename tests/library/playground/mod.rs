//! The playground without a browser.

mod edits;
mod exercises;
mod links;
mod secrets;

use std::fs;

use kdissect::learn::playground::{Draft, Edit, frames};

use crate::common;

/// The frames of a file in `samples`.
fn sample(name: &str) -> Vec<Draft> {
    let opened = frames(&fs::read(common::samples().join(name)).unwrap(), name)
        .unwrap_or_else(|error| panic!("{name}: {error}"));
    opened.into_iter().map(|opened| opened.draft).collect()
}

/// The frames of all samples, each with the name of its file.
fn samples() -> Vec<(String, Draft)> {
    let mut all = Vec::new();
    for (folder, extension) in [("", "bin"), ("", "hex"), ("clients/", "bin"), ("walkthroughs/", "bin")] {
        for file in common::files(&common::samples().join(folder), extension) {
            let name = format!("{folder}{}", file.file_name().unwrap().display());
            all.extend(sample(&name).into_iter().map(|draft| (name.clone(), draft)));
        }
    }
    all
}

#[track_caller]
fn after(draft: &Draft, edit: Edit) -> Draft {
    edit.apply(draft).unwrap_or_else(|error| panic!("{edit:?}: {error}")).draft
}

fn value(path: &str, text: &str) -> Edit {
    Edit::Value { path: path.to_owned(), text: text.to_owned() }
}

fn bytes(at: usize, delete: usize, hex: &str) -> Edit {
    Edit::Bytes { at, delete, hex: hex.to_owned() }
}

fn is_sound(draft: &Draft) -> bool {
    draft.decode().unwrap().tree.is_sound()
}

#[test]
#[ignore = "slow"]
fn every_sample_opens_as_what_its_name_says() {
    let all = samples();
    assert!(all.len() > 150, "{}", all.len());
    for (name, draft) in &all {
        let decoded = draft.decode().unwrap();
        assert_eq!(decoded.tree.is_sound(), !name.contains("_cut") && !name.contains("_wrong"), "{name}");
        if let Some((_, rest)) = name.split_once("_response_v").or_else(|| name.split_once("_request_v")) {
            let version = rest.split(['_', '.']).next().unwrap().parse().ok();
            assert_eq!(decoded.heading.api_version, version, "{name}");
            assert!(name.contains(decoded.heading.direction.word()), "{name}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn other_inputs_are_refused_with_a_reason() {
    let error = |input: &[u8]| frames(input, "").unwrap_err();
    assert!(
        error(&fs::read(common::samples().join("captures/java_errors.pcap")).unwrap())
            .contains("packet capture")
    );
    assert!(error(b"no bytes at all").contains("line 1"));
    let frame = fs::read(common::samples().join("metadata_response_v12.bin")).unwrap();
    assert!(frames(&frame, "00000000000000000004.index").unwrap_err().contains("broker's file"));
    assert!(frames(&frame, "frames.index").is_ok());
    assert!(error(b"").contains("no bytes"));
    assert!(error(&vec![0; 3 << 20]).contains("takes up to"));
}
