//! Frames truncated at every length, and frames with wrong lengths. Decoding must not panic, memory must stay
//! bounded, the fields before the error must be unchanged, every byte must be covered, and the diagnostic
//! must have the right location.

use super::list_name;
use crate::common;
use crate::common::misses::assert_known;
use crate::common::sweep::{Sweep, sweep_tests};

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::fs;

use kdissect::input::conversation::{Conversation, Wanted};
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::protocol::compression::Codec;
use kdissect::protocol::decode::{Decoder, Frame, Heading};
use kdissect::protocol::layout::{Catalogue, Flags, Kind, Node, builtin};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::{DiagnosticKind, Severity, Tree};
use kdissect::render::message::tree::write_tree;
use kdissect::render::{Options, Theme, View};

/// Measures the peak of allocated memory of each thread.
struct Counting;

thread_local! {
    static NOW: Cell<usize> = const { Cell::new(0) };
    static PEAK: Cell<usize> = const { Cell::new(0) };
}

// SAFETY: all calls are forwarded to the system's allocator; the counters do not allocate.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        NOW.with(|now| {
            now.set(now.get() + layout.size());
            PEAK.with(|peak| peak.set(peak.get().max(now.get())));
        });
        // SAFETY: the caller upholds the contract of `System`.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        NOW.with(|now| now.set(now.get().saturating_sub(layout.size())));
        // SAFETY: the pointer comes from `System`, with the same layout.
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

/// Returns the peak of the memory allocated by `work`, in bytes.
fn peak_of(work: impl FnOnce()) -> usize {
    let before = NOW.with(Cell::get);
    PEAK.with(|peak| peak.set(before));
    work();
    PEAK.with(Cell::get) - before
}

/// A frame with its identification.
struct Sample {
    name: String,
    bytes: Vec<u8>,
    message: (Direction, i16, i16),
}

/// Returns the frames of the samples and of the corpus that can be identified.
fn samples(catalogue: &Catalogue, corpus: bool) -> Vec<Sample> {
    let mut files = common::files(&common::samples(), "bin");
    files.extend(
        corpus
            .then(|| common::shared("corpus/frames"))
            .iter()
            .flat_map(|folder| common::files(folder, "bin")),
    );
    let mut decoder = Decoder::new(catalogue);
    let mut tree = Tree::new();
    let mut samples = Vec::new();
    for file in files {
        let bytes = fs::read(&file).unwrap();
        let name = file.file_stem().unwrap().to_string_lossy().into_owned();
        let (frame, _) = Frame::split(&bytes);
        let (heading, _) = Conversation::new(Wanted::Any).decode(&mut decoder, frame, &mut tree);
        let Some((key, version)) = heading.api_key.zip(heading.api_version) else { continue };
        if tree.severity() != Some(Severity::Malformed) {
            samples.push(Sample {
                name,
                bytes: frame.bytes.to_vec(),
                message: (heading.direction, key, version),
            });
        }
    }
    assert!(samples.len() >= 8);
    samples
}

/// The maximum decompressed size of a batch in these tests, in bytes.
const MAX_DECOMPRESSED: usize = 100_000;

/// Decodes bytes as the message that a sample is, checks the properties that hold for any bytes, and returns
/// the diagnostics.
fn check(
    decoder: &mut Decoder<'_>,
    sample: &Sample,
    bytes: &[u8],
    tree: &mut Tree,
    what: &str,
) -> (Heading, Vec<String>) {
    let mut heading = None;
    decoder.limits.decompressed = MAX_DECOMPRESSED;
    let peak = peak_of(|| {
        heading = Some(common::decode(decoder, sample.message, bytes, tree));
    });
    let heading = heading.unwrap();
    let name = &sample.name;
    // A node has 32 bytes, and a vector may double its capacity. The constant covers newly compiled layouts
    // and the tables of codecs.
    assert!(
        peak < 200 * bytes.len() + 100_000 + 10 * MAX_DECOMPRESSED,
        "{name} {what}: {peak} bytes allocated"
    );
    tree.check_tiling(bytes.len()).unwrap_or_else(|error| panic!("{name} {what}: {error}"));
    let view = View::new(tree, Frame { bytes, sized: true }, &heading, decoder.catalogue());
    let mut text = Vec::new();
    write_tree(&mut text, view, &Options::default(), &Theme::plain()).unwrap();
    let messages = malformed_texts(tree);
    let text = String::from_utf8(text).unwrap();
    for message in &messages {
        assert!(text.contains(&format!("+-- !! {message}\n")), "{name} {what}: {message}");
    }
    (heading, messages)
}

/// The properties of a node that do not depend on truncation.
fn essence(node: &Node) -> (Kind, u32, u32, u16) {
    (node.kind(), node.start(), node.len(), node.field())
}

fn frames_cut_at_every_length(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    for sample in samples(&catalogue, corpus) {
        let mut whole = Tree::new();
        check(&mut decoder, &sample, &sample.bytes, &mut whole, "whole");
        let mut tree = Tree::new();
        for cut in 1..sample.bytes.len() {
            let bytes = &sample.bytes[..cut];
            let what = format!("cut at {cut}");
            let (heading, messages) = check(&mut decoder, &sample, bytes, &mut tree, &what);
            let name = &sample.name;
            assert_eq!(messages.len(), 1, "{name} {what}: {messages:?}");
            if heading.api_version != Some(sample.message.2) {
                continue;
            }
            let message = &messages[0];
            let version = format!(" v{}: ", sample.message.2);
            let in_header = ["RequestHeader v", "ResponseHeader v", "size at "];
            assert!(
                message.contains(&version) || in_header.iter().any(|start| message.starts_with(start)),
                "{name} {what}: {message}"
            );
            assert!(message.contains(" at 0x"), "{name} {what}: {message}");
            // All complete leaves are unchanged, except for those of a batch whose magic is missing.
            let ends_in = |node: &&Node| {
                let is_compressed = Codec::ALL
                    .iter()
                    .any(|codec| node.is_builtin(kdissect::protocol::layout::builtin::compressed_by(*codec)));
                node.stop() as usize == cut && (node.is_builtin(builtin::PARTIAL) || is_compressed)
            };
            let partial = tree.nodes.iter().rfind(ends_in);
            let end = partial.map_or(cut, |node| node.start() as usize);
            // Payloads are only decoded if they are complete.
            let cut_payload = whole.nodes.iter().position(|node| {
                node.kind() == Kind::Payload && node.is_in_frame() && node.stop() as usize > cut
            });
            let first = cut_payload.filter(|index| (whole.nodes[*index].start() as usize) < cut);
            let end = first.map_or(end, |index| end.min(whole.nodes[index].start() as usize));
            let untouched = |tree: &Tree| -> Vec<_> {
                let leaves = (0..tree.nodes.len()).filter(|index| tree.is_leaf(*index));
                let nodes = leaves.map(|index| tree.nodes[index]).filter(Node::is_in_frame);
                let there = nodes.filter(|node| node.stop() as usize <= end && !node.kind().is_container());
                there.filter(|node| !is_undecoded(node)).map(|node| essence(&node)).collect()
            };
            assert_eq!(untouched(&tree), untouched(&whole), "{name} {what}");
        }
    }
}
test_with_and_without_corpus!(frames_cut_at_every_length);

fn is_undecoded(node: &Node) -> bool {
    node.kind() == Kind::Raw && node.is_builtin(builtin::UNDECODED)
}

/// The position of a length in a frame, and its encoding.
#[derive(Clone, Copy)]
enum Length {
    Int16(usize),
    Int32(usize),
    /// Offset, number of bytes, and the difference between the encoded value and the length.
    Uvarint(usize, usize),
}

/// Returns all length fields of a frame.
fn lengths(tree: &Tree, data: &[u8]) -> Vec<Length> {
    let mut lengths = Vec::new();
    for node in &tree.nodes {
        let start = node.start() as usize;
        let prefix = |text: bool| node.len() as usize - if text { node.content(data).len() } else { 0 };
        let compact = node.flags().contains(Flags::COMPACT);
        match node.kind() {
            Kind::Int if node.is_builtin(builtin::SIZE) => lengths.push(Length::Int32(start)),
            Kind::Length | Kind::String | Kind::Bytes | Kind::NullString | Kind::NullBytes if compact => {
                let text = matches!(node.kind(), Kind::String | Kind::Bytes);
                lengths.push(Length::Uvarint(start, prefix(text)));
            }
            Kind::Length | Kind::Bytes | Kind::NullBytes => lengths.push(Length::Int32(start)),
            Kind::String | Kind::NullString => lengths.push(Length::Int16(start)),
            Kind::Uvarint => lengths.push(Length::Uvarint(start, node.len() as usize)),
            Kind::TaggedFields if node.span() == 1 => {
                lengths.push(Length::Uvarint(start, node.len() as usize))
            }
            _ => {}
        }
    }
    lengths
}

fn uvarint(mut value: u32) -> Vec<u8> {
    let mut bytes = Vec::new();
    while value > 0x7f {
        bytes.push(value as u8 | 0x80);
        value >>= 7;
    }
    bytes.push(value as u8);
    bytes
}

/// Returns the frame with other values of a length: 0, -1, -2, the maximum, one more and one less.
fn lies(frame: &[u8], length: Length) -> Vec<(String, Vec<u8>)> {
    let splice = |at: usize, old: usize, new: &[u8]| {
        let mut bytes = frame[..at].to_vec();
        bytes.extend(new);
        bytes.extend(&frame[at + old..]);
        if at > 0 {
            let size = bytes.len() as u32 - 4;
            bytes[..4].copy_from_slice(&size.to_be_bytes());
        }
        bytes
    };
    match length {
        Length::Int16(at) => {
            let true_one = i16::from_be_bytes(frame[at..at + 2].try_into().unwrap());
            [0, -1, -2, i16::MAX, i16::MIN, true_one.wrapping_add(1), true_one.wrapping_sub(1)]
                .map(|lie| (format!("int16 at {at:#x} = {lie}"), splice(at, 2, &lie.to_be_bytes())))
                .to_vec()
        }
        Length::Int32(at) => {
            let true_one = i32::from_be_bytes(frame[at..at + 4].try_into().unwrap());
            [0, -1, -2, i32::MAX, i32::MIN, true_one.wrapping_add(1), true_one.wrapping_sub(1)]
                .map(|lie| (format!("int32 at {at:#x} = {lie}"), splice(at, 4, &lie.to_be_bytes())))
                .to_vec()
        }
        Length::Uvarint(at, len) => {
            let true_one =
                frame[at..at + len].iter().rev().fold(0, |value, byte| value << 7 | u32::from(byte & 0x7f));
            let mut lies: Vec<_> =
                [0, 1, 2, u32::MAX, u32::MAX - 1, true_one + 1, true_one.saturating_sub(1)]
                    .map(|lie| (format!("uvarint at {at:#x} = {lie}"), splice(at, len, &uvarint(lie))))
                    .to_vec();
            // A varint that does not end, and one that is too long.
            lies.push((format!("endless uvarint at {at:#x}"), splice(at, len, &[0xff; 12])));
            lies.push((format!("wide uvarint at {at:#x}"), splice(at, len, &[0xff, 0xff, 0xff, 0xff, 0x7f])));
            lies
        }
    }
}

fn every_length_lies(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let (mut count, mut reported) = (0, 0);
    let mut unreported = Vec::new();
    for sample in samples(&catalogue, corpus) {
        let mut tree = Tree::new();
        check(&mut decoder, &sample, &sample.bytes, &mut tree, "whole");
        for length in lengths(&tree, &sample.bytes) {
            for (what, bytes) in lies(&sample.bytes, length) {
                let mut tree = Tree::new();
                let (_, messages) = check(&mut decoder, &sample, &bytes, &mut tree, &what);
                count += 1;
                reported += usize::from(!messages.is_empty());
                if messages.is_empty() && bytes != sample.bytes {
                    unreported.push(format!("{}: {what}", sample.name));
                }
                for message in messages {
                    assert!(message.contains(" at 0x"), "{} {what}: {message}", sample.name);
                }
            }
        }
    }
    // Some changes are valid: a string may end one byte earlier if the next field can begin with any byte.
    assert_known(&list_name("broken_frames/wrong_lengths", corpus), &unreported);
    assert!(reported * 10 > count * 8, "{reported} of {count}");
}
test_with_and_without_corpus!(every_length_lies);

/// The maximum lengths are rejected at the length field. The diagnostic has the required and the available
/// number of bytes.
#[test]
fn a_count_of_millions_is_refused_where_it_stands() {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let mut frame = b"\0\0\0\x15\0\x03\0\x01\0\0\0\x02\0\x05abcde".to_vec();
    frame.extend(54_000_000i32.to_be_bytes());
    frame.extend([0, 0]);
    decoder.request(Frame { bytes: &frame, sized: true }, &mut tree);
    assert!(matches!(tree.diagnostics[0].kind, DiagnosticKind::Count { stated: 54_000_000, found: 2, .. }));
    assert_eq!(
        malformed_texts(&tree)[0],
        "MetadataRequest v1: Topics at 0x0013: count 54000000 needs at least 108000000 bytes, only 2 left in \
         the frame (size 21)"
    );
}

/// Elements without any bytes must not be decoded without limit.
#[test]
fn elements_of_no_size_end() {
    let mut catalogue = Catalogue::embedded();
    let text = r#"{ "apiKey": 999, "type": "request", "name": "HollowRequest", "validVersions": "0", "flexibleVersions": "none",
        "fields": [ { "name": "Hollows", "type": "[]Hollow", "versions": "0+",
            "fields": [ { "name": "Late", "type": "int8", "versions": "1+" } ] } ] }"#;
    catalogue.overlay(&[("Hollow.json".to_owned(), text.to_owned())]).unwrap();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let frame = b"\0\0\0\x12\x03\xe7\0\0\0\0\0\x02\0\x02ab\0\0\0\x02\xff\xff";
    decoder.request(Frame { bytes: frame, sized: true }, &mut tree);
    tree.check_tiling(frame.len()).unwrap();
    assert!(matches!(tree.diagnostics[0].kind, DiagnosticKind::Count { stated: 2, .. }));
}

fn random_bytes_do_not_panic(sweep: &Sweep) {
    let mut random = sweep.generator();
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let messages = common::all_messages(&catalogue);
    let mut tree = Tree::new();
    for _ in sweep.of(0..5000) {
        let message = *random.choice(&messages).unwrap();
        let length = random.usize(0..200);
        let mut bytes: Vec<u8> = std::iter::repeat_with(|| random.u8(..)).take(length).collect();
        // With mostly small values, decoding gets further.
        for byte in &mut bytes {
            if random.bool() {
                *byte = random.u8(0..4);
            }
        }
        let mut frame = (length as i32).to_be_bytes().to_vec();
        if message.0 == Direction::Request && length > 4 {
            bytes[..2].copy_from_slice(&message.1.to_be_bytes());
            bytes[2..4].copy_from_slice(&message.2.to_be_bytes());
        }
        frame.extend(bytes);
        let sample = Sample { name: format!("{message:?}"), bytes: Vec::new(), message };
        check(&mut decoder, &sample, &frame, &mut tree, "random");
    }
}
sweep_tests!(random_bytes_do_not_panic);
