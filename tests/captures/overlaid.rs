//! Overlaid recordings of many APIs, in which a recycled tree is rarely that of a similar message.

use std::io;
use std::path::Path;

use fastrand::Rng;
use kdissect::capture::Message;
use kdissect::protocol::tree::Tree;
use kdissect::{CaptureInput, Definitions, Note, Reader, Sink, TopicNames};

use crate::common::program::{Run, kdissect};
use crate::common::seed;
use crate::writing::production::make_capture::mixed;

/// Collects notes. With a `spare` tree, it gives each message the tree of the one before.
#[derive(Default)]
struct Notes {
    texts: Vec<String>,
    spare: Option<Tree>,
}

impl Sink for Notes {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        if let Some(spare) = &mut self.spare {
            std::mem::swap(spare, message.tree);
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.texts.push(note.to_string());
        Ok(())
    }
}

fn notes(capture: &Path, mut sink: Notes) -> Vec<String> {
    let input = CaptureInput::open(capture).unwrap();
    Reader::new(Definitions::embedded()).threads(false).read(vec![input], &mut sink).unwrap();
    sink.texts
}

#[test]
#[ignore = "takes seconds"]
fn a_sink_that_swaps_trees_gets_the_same_notes() {
    let capture = tempfile::NamedTempFile::new().unwrap();
    mixed::write(1 << 20, capture.path(), &mut Rng::with_seed(seed())).unwrap();
    let expected = notes(capture.path(), Notes::default());
    assert!(!expected.is_empty());
    assert_eq!(notes(capture.path(), Notes { spare: Some(Tree::new()), ..Notes::default() }), expected);
}

#[test]
#[ignore = "slow"]
fn the_main_views_name_the_same_unanswered_requests_as_list() {
    let capture = tempfile::NamedTempFile::new().unwrap();
    mixed::write(4 << 20, capture.path(), &mut Rng::with_seed(seed())).unwrap();
    let unanswered = |arguments: &str| {
        let ran = kdissect(arguments.split(' ')).arg(capture.path()).run();
        assert!(ran.status < 2, "{arguments}: {}", ran.errors);
        let notes = ran.text().lines().filter(|line| line.contains(" has no response"));
        Vec::from_iter(notes.map(|line| line.split_once("connection ").unwrap().1.to_owned()))
    };
    let expected = unanswered("list");
    assert!(!expected.is_empty());
    for view in ["--docs none", "--view tree --max-depth 1", "--format markdown --max-depth 1"] {
        assert_eq!(unanswered(view).len(), expected.len(), "{view}");
    }
    assert_eq!(unanswered("--view tree --max-depth 1"), expected);
    let json = kdissect(["--format", "json"]).arg(capture.path()).run();
    assert!(json.status < 2, "{}", json.errors);
}
