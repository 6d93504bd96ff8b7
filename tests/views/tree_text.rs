//! The object tree must be the same text in all ways of writing it: similar elements are written with a
//! pattern in a pipe and one by one for a terminal, and a tree may be written in pieces.

use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, program};

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::Path;

use common::{all_messages, decode, make_frame, seed};
use fastrand::Rng;
use kdissect::capture::{Message, PacketReader, Session, Settings, Sink, TopicNames};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::sample;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Place;
use kdissect::protocol::tree::Tree;
use kdissect::render::message::tree::{append_tree, write_tree};
use kdissect::render::{Docs, Options, Theme, View};

/// Removes color codes from a text.
fn without_colors(text: &[u8]) -> String {
    let text = String::from_utf8(text.to_vec()).unwrap();
    let mut pieces = text.split("\x1b[");
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |text, piece| text + piece.split_once('m').unwrap().1)
}

/// Checks a message in pieces of several sizes.
fn check(view: View<'_>) {
    let mut options = Options::default();
    for docs in [Docs::Short, Docs::None] {
        options.docs = docs;
        let written = |theme: Theme| {
            let mut text = Vec::new();
            write_tree(&mut text, view, &options, &theme).unwrap();
            String::from_utf8(text).unwrap()
        };
        let one_by_one = written(Theme::colored().fitted(Some(usize::MAX)));
        assert_eq!(written(Theme::colored()), one_by_one);
        let plain = written(Theme::plain());
        assert_eq!(plain, without_colors(one_by_one.as_bytes()));
        if docs == Docs::Short {
            pieces(view, &options, &plain);
        }
    }
}

fn pieces(view: View<'_>, options: &Options, whole: &str) {
    let nodes = view.tree.nodes.len();
    for size in [1, 2, 3, 7, 50] {
        // For large messages, pieces of single lines would take too long.
        if nodes / size > 1000 {
            continue;
        }
        let (mut text, mut from) = (Vec::new(), Place::first());
        while from.node() < nodes {
            let end = (from.node() + size).min(nodes);
            append_tree(&mut text, view, options, &Theme::plain(), &from, end);
            from.go_to(view.tree, end);
            assert_eq!(from.node(), end);
        }
        assert_eq!(String::from_utf8(text).unwrap(), whole, "in pieces of {size}");
    }
}

fn random_messages(sweep: &Sweep) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut rng = Rng::with_seed(seed());
    let mut tree = Tree::new();
    for message in sweep.of(all_messages(&catalogue)) {
        let (_, layout) = common::layouts(&mut decoder, message);
        let body = sample::random(layout, &mut rng);
        let frame = make_frame(&mut decoder, message, &body, 7, "tree-text");
        let heading = decode(&mut decoder, message, &frame, &mut tree);
        check(View::new(&tree, Frame { bytes: &frame, sized: true }, &heading, &catalogue));
    }
}
sweep_tests!(random_messages);

struct Checked<'c> {
    catalogue: &'c Catalogue,
    messages: usize,
}

impl Sink for Checked<'_> {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> std::io::Result<()> {
        self.messages += 1;
        check(View::new(message.tree, message.frame, message.heading, self.catalogue).with_names(names));
        Ok(())
    }
}

fn check_captures(folder: &Path) -> usize {
    let catalogue = Catalogue::embedded();
    let mut checked = Checked { catalogue: &catalogue, messages: 0 };
    let is_capture = |extension: &str| matches!(extension, "pcap" | "pcapng" | "cap" | "gz" | "zst" | "lz4");
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let captures: BTreeSet<_> = files
        .filter(|path| path.extension().is_some_and(|extension| is_capture(extension.to_str().unwrap())))
        .collect();
    for path in captures {
        println!("{}", path.display());
        let mut session = Session::new(&catalogue, Settings::default());
        let mut reader = PacketReader::new(File::open(&path).unwrap());
        while let Some(packet) = reader.next_packet() {
            if let Ok(packet) = packet {
                session.packet(&packet, &mut checked);
            }
        }
        session.finish(&mut checked);
    }
    checked.messages
}

#[test]
#[ignore = "slow"]
fn messages_of_the_sample_captures() {
    let messages = check_captures(&common::samples().join("captures"));
    assert!(messages > 500, "{messages}");
}

#[test]
#[ignore = "needs ../shared"]
fn messages_of_the_corpus() {
    assert!(check_captures(&common::shared("corpus/captures")) > 500);
}

fn log_files(sweep: &Sweep) {
    let mut files = Vec::new();
    collect(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka/recorded"), &mut files);
    files.sort();
    assert!(files.len() > 20, "{}", files.len());
    for file in sweep.of(files) {
        let show = |options: &[&str]| {
            let mut command = program::kdissect([""; 0]);
            command.args(["--view", "tree"]).args(options).arg(&file).output().unwrap().stdout
        };
        let plain = String::from_utf8(show(&["--color", "never"])).unwrap();
        assert!(!plain.is_empty(), "{}", file.display());
        // With a maximum depth, elements are written one by one.
        let one_by_one = show(&["--color", "always", "--max-depth", "1000"]);
        assert_eq!(plain, without_colors(&one_by_one), "{}", file.display());
    }
}
sweep_tests!(log_files);

/// Collects all log files in a folder and its subfolders.
fn collect(folder: &Path, files: &mut Vec<std::path::PathBuf>) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            collect(&path, files);
        } else if path.extension().is_some_and(|extension| {
            matches!(
                extension.to_str(),
                Some("log" | "index" | "timeindex" | "txnindex" | "snapshot" | "checkpoint")
            )
        }) {
            files.push(path);
        }
    }
}

#[test]
fn max_elements_limits_the_batches_of_a_records_field() {
    use program::Run;
    let shown = |limit| {
        let arguments = ["--view", "tree", "--docs", "none", "--max-elements", limit];
        program::kdissect(arguments).arg("samples/clients/java_0_10_fetch_none.bin").run().ok()
    };
    let limited = shown("2");
    assert_eq!(limited.matches("Message v").count(), 2);
    assert!(limited.contains("... 2 more batches, 237 bytes (--max-elements)"), "{limited}");
    assert!(!shown("4").contains("--max-elements"));
}

#[test]
fn only_the_content_of_a_value_is_bold() {
    let arguments = ["--color", "always", "--view", "tree", "samples/produce_request_v11.bin"];
    let output = crate::common::program::kdissect(arguments).env("COLORFGBG", "").output().unwrap();
    let shown = String::from_utf8(output.stdout).unwrap();
    let bold = |name: &str| {
        let line = shown.lines().find(|line| line.contains(&format!("m{name} \x1b"))).unwrap();
        String::from_iter(line.split("\x1b[1m").skip(1).map(|rest| rest.split('\x1b').next().unwrap()))
    };
    assert_eq!(bold("Acks"), "-1 (all in-sync replicas)");
    assert_eq!(bold("Name"), "\"orders\"");
    assert_eq!(bold("key"), "\"order-1\"");
    assert_eq!(bold("TopicData") + &bold("length"), "");
    assert!(!shown.contains("48;5;"), "no name has a background");
}
