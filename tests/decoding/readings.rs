//! Real frames and batches with and without their size field, whole and with a flaw. They must be read as what they
//! are, and other data must not be read as Kafka's.

use std::collections::BTreeMap;
use std::{fs, io};

use kdissect::input::conversation::{Reason, Wanted};
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::inspect::matching::ranking::Subject;
use kdissect::protocol::codec::record_batch::has_valid_checksum;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Kind;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

use crate::common::misses::assert_known_for_default_seed;
use crate::common::sweep::{Sweep, scored_sweep_tests, sweep_tests};
use crate::common::{self, catalogue};

/// Shorter responses are a few small numbers, which many APIs and much other data have.
const MIN_RESPONSE: usize = 32;

/// What bytes are, or what they were taken for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Truth {
    Request(i16),
    Response(i16),
    Batch,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Damage {
    None,
    Cut,
    ExtraBytes,
    WrongChecksum,
    WrongHeader,
}

impl Damage {
    fn name(self) -> &'static str {
        match self {
            Damage::None => "undamaged",
            Damage::Cut => "cut",
            Damage::ExtraBytes => "extra_bytes",
            Damage::WrongChecksum => "wrong_checksum",
            Damage::WrongHeader => "wrong_header",
        }
    }
}

/// A real message or batch, without its size field.
struct Real {
    /// What it is, with its version or format.
    name: String,
    truth: Truth,
    content: Vec<u8>,
    /// The offset after the header, and whether that ends with tagged fields.
    header: Option<(usize, bool)>,
    /// The offset of a byte of a checksum.
    checksum: Option<usize>,
}

/// What the first bytes of an input were taken for.
#[derive(Debug)]
struct Taken {
    /// All that the tree or its notes name.
    named: Vec<Truth>,
    has_size: bool,
    size: Option<i32>,
    /// Whether there is neither an error nor a note.
    is_confident: bool,
    is_unknown: bool,
}

impl Taken {
    /// How bad the result is for an input that was not recognized.
    fn outcome(&self) -> &'static str {
        if self.is_unknown {
            "unknown"
        } else if self.is_confident {
            "wrong without a warning"
        } else {
            "wrong"
        }
    }
}

fn take(bytes: &[u8]) -> Taken {
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut stream = FrameStream::new(bytes.to_vec(), io::empty());
    let mut frames = Frames::new(Wanted::Any).with_parts();
    let (found, _) = frames.read(&mut stream, &mut decoder, &mut tree).unwrap().unwrap();
    tree.check_tiling(found.frame.bytes.len()).unwrap();
    let named = match (&found.reason, found.ranking.best().map(|best| &best.subject)) {
        (Reason::Part, Some(Subject::Entries(_))) => vec![Truth::Batch],
        (Reason::Part | Reason::Nothing, _) => Vec::new(),
        (Reason::Certain, _) => Vec::from_iter(found.heading.api_key.map(Truth::Request)),
        (reason, _) => {
            reason.candidates().iter().map(|candidate| Truth::Response(candidate.api_key)).collect()
        }
    };
    let has_length = tree.length_of_payload().is_some();
    Taken {
        named,
        has_size: found.frame.sized || has_length,
        size: found.frame.size(),
        is_confident: tree.is_sound() && !found.is_unsized && found.notes(catalogue(), false).is_empty(),
        is_unknown: found.reason == Reason::Nothing,
    }
}

/// One frame of each message and version in the samples, and the batches in these.
fn real() -> Vec<Real> {
    let (requests, responses) = common::messages::real_messages(false);
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut frames = Vec::from_iter(requests.into_iter().map(|bytes| (bytes, None)));
    frames.extend(responses.into_iter().map(|found| (found.bytes, Some((found.api_key, found.version)))));
    let mut all = BTreeMap::new();
    for (bytes, api) in frames.iter().filter(|(bytes, _)| bytes.len() < 2000) {
        let frame = Frame::split(bytes).0;
        let heading = match *api {
            Some(_) if frame.content().len() < MIN_RESPONSE => continue,
            Some((key, version)) => decoder.response(frame, key, version, &mut tree),
            None => decoder.request(frame, &mut tree),
        };
        let key = heading.api_key.unwrap();
        let (truth, flexible) = match heading.direction {
            Direction::Request => (Truth::Request(key), 2),
            Direction::Response => (Truth::Response(key), 1),
        };
        let header = tree.nodes.iter().find(|node| node.kind() == Kind::Header).unwrap().stop() as usize - 4;
        let batch = tree.nodes.iter().find(|node| node.kind() == Kind::Batch && node.is_in_frame());
        let batch = batch.filter(|batch| has_valid_checksum(batch.bytes(frame.bytes)) == Some(true));
        let mut checksum = None;
        if let Some(batch) = batch {
            let content = batch.bytes(frame.bytes).to_vec();
            let at = if content[16] == 2 { 17 } else { 12 };
            checksum = Some(batch.start() as usize - 4 + at);
            let format = (i16::from(content[16]), content[at + 5] & 7, content.len().ilog2());
            let name = format!("batch of magic {}, codec {}, {} bytes", format.0, format.1, content.len());
            all.insert(
                (Truth::Batch, format),
                Real { name, truth: Truth::Batch, content, header: None, checksum: Some(at) },
            );
        }
        let header = Some((header, heading.header_version == Some(flexible)));
        let form = (heading.api_version.unwrap(), u8::from(checksum.is_some()), 0);
        let name = format!("{} {} v{}", catalogue().api_name(key), heading.direction.word(), form.0);
        all.insert((truth, form), Real { name, truth, content: frame.content().to_vec(), header, checksum });
    }
    all.into_values().collect()
}

/// The input that a sender or a printer with one flaw makes of a message, if it can have that flaw.
fn damaged(real: &Real, damage: Damage, has_size: bool, random: &mut fastrand::Rng) -> Option<Vec<u8>> {
    let mut bytes = real.content.clone();
    match damage {
        Damage::None | Damage::Cut => {}
        Damage::ExtraBytes => {
            let are_zeros = random.bool();
            bytes.extend((0..random.usize(1..=8)).map(|_| if are_zeros { 0 } else { random.u8(..) }));
        }
        Damage::WrongChecksum => bytes[real.checksum?] ^= random.u8(1..),
        Damage::WrongHeader => match real.header? {
            (end, true) => _ = bytes.remove(end - 1),
            (end, false) => bytes.insert(end, 0),
        },
    }
    let size = (bytes.len() as u32).to_be_bytes();
    if damage == Damage::Cut {
        // A printer shows some dozens of bytes.
        let least = bytes.len().div_ceil(2).max(MIN_RESPONSE);
        bytes.truncate(random.choice(least..bytes.len())?);
    }
    Some(if has_size { [&size[..], &bytes].concat() } else { bytes })
}

#[derive(Default)]
struct Tally {
    all: usize,
    right: usize,
    /// The inputs that were taken for something else, as opposed to nothing.
    wrong: usize,
}

const DAMAGES: [Damage; 5] =
    [Damage::None, Damage::Cut, Damage::ExtraBytes, Damage::WrongChecksum, Damage::WrongHeader];

fn a_flaw_lowers_a_reading_but_does_not_remove_it(sweep: &Sweep) {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let mut tallies = BTreeMap::<_, Tally>::new();
    // With a flaw, a message can be a valid one of another API.
    let mut misled = 0;
    let mut missed = BTreeMap::<Damage, Vec<String>>::new();
    for real in real() {
        let kind = match real.truth {
            Truth::Request(_) => "requests",
            Truth::Response(_) => "responses",
            Truth::Batch => "batches",
        };
        for damage in DAMAGES {
            for has_size in [true, false] {
                let Some(bytes) = damaged(&real, damage, has_size, &mut random) else { continue };
                let case = format!("{}, {}", real.name, if has_size { "with size" } else { "without size" });
                if !sweep.takes_named(&format!("{case}, {damage:?}")) {
                    continue;
                }
                let taken = take(&bytes);
                // The length before a batch that is cut is not a part of its tree.
                let is_right =
                    taken.named.contains(&real.truth) && (taken.has_size == has_size || kind == "batches");
                let tally = tallies.entry((kind, has_size, damage)).or_default();
                tally.all += 1;
                tally.right += usize::from(is_right);
                tally.wrong += usize::from(!is_right && !taken.is_unknown);
                if !is_right {
                    println!("{case}, {damage:?}: {taken:?}");
                    missed.entry(damage).or_default().push(format!("{case}: {}", taken.outcome()));
                }
                misled += usize::from(!is_right && taken.is_confident);
            }
        }
    }
    for damage in DAMAGES {
        let list = format!("readings/{}", damage.name());
        sweep.assert_known_for_default_seed(&list, &missed.remove(&damage).unwrap_or_default());
    }
    if !sweep.is_whole() {
        return;
    }
    let mut misses = Vec::new();
    for ((kind, has_size, damage), Tally { all, right, wrong }) in tallies {
        let line =
            format!("{kind}, size field {has_size}, {damage:?}: {right} right and {wrong} wrong of {all}");
        // Many responses begin alike, and only their end tells them apart.
        let least = match (kind, damage) {
            (_, Damage::None) if has_size => 100,
            ("responses", Damage::Cut) if !has_size => 55,
            ("responses", Damage::Cut | Damage::ExtraBytes) => 75,
            ("responses", _) => 85,
            _ => 93,
        };
        println!("{line}");
        if right * 100 < all * least || all < 3 {
            misses.push(line);
        }
    }
    assert!(misses.is_empty() && misled <= 5, "{misses:#?}, {misled} without any warning");
}
scored_sweep_tests!(a_flaw_lowers_a_reading_but_does_not_remove_it, one_in = 192, thinned_by = 4);

/// Data of other kinds, in pieces of the length of pasted text.
fn foreign(random: &mut fastrand::Rng) -> Vec<Vec<u8>> {
    let mut all = Vec::new();
    // These files never change, since the list of known misses depends on their lengths.
    let files =
        ["LICENSE-APACHE", "tests/kafka/verdicts/mistakes-4.4.0.gz", "samples/captures/java_mutual_tls.pcap"];
    for file in files.map(|path| fs::read(path).unwrap()) {
        for _ in 0..60 {
            let start = random.usize(..file.len() - 16);
            all.push(file[start..].iter().copied().take(random.usize(16..300)).collect());
        }
    }
    for _ in 0..120 {
        let len = random.usize(8..200);
        let is_sparse = random.bool();
        all.push((0..len).map(|_| if is_sparse && random.bool() { 0 } else { random.u8(..) }).collect());
    }
    all
}

#[test]
#[ignore = "slow"]
fn other_data_is_not_taken_for_a_message() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let all = foreign(&mut random);
    let mut guessed = Vec::new();
    for (index, bytes) in all.iter().enumerate() {
        let taken = take(bytes);
        assert!(!taken.is_confident, "{bytes:02x?}");
        if !taken.is_unknown {
            guessed.push(format!("piece {index} of {} bytes as {:?}", bytes.len(), taken.named));
        }
    }
    assert_known_for_default_seed("readings/other_data", &guessed);
    assert!(guessed.len() * 50 <= all.len(), "{guessed:#?} of {}", all.len());
}

fn a_size_field_that_no_frame_has_is_shown_only_before_an_unmistakable_message(sweep: &Sweep) {
    let is_absurd =
        |taken: &Taken| !taken.is_unknown && taken.size.is_some_and(|size| !(-1..100 << 20).contains(&size));
    let mut random = fastrand::Rng::with_seed(common::seed());
    for real in real().iter().step_by(3) {
        let size = (random.u32(..) | 0x6000_0000).to_be_bytes();
        if !sweep.takes_next() {
            continue;
        }
        let half = take(&[&size[..], &real.content[..real.content.len() / 2]].concat());
        // An API key and a client id are unmistakable.
        let is_named = matches!(real.truth, Truth::Request(_)) && half.named == [real.truth];
        assert!(!is_absurd(&half) || is_named, "{:?}: {half:?}", real.truth);
    }
    let frame = fs::read(common::samples().join("metadata_response_v12.bin")).unwrap();
    for size in [[0; 4], [0xff; 4], [frame[3], 0, 0, 0], *b"size"] {
        let taken = take(&[&size, &frame[4..]].concat());
        assert!(taken.named.contains(&Truth::Response(3)) && taken.has_size, "{size:?}: {taken:?}");
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_size_field_that_no_frame_has_is_shown_only_before_an_unmistakable_message,
    one_in = 48
);

/// Puts a size field before the content of a frame.
fn sized(content: &[u8]) -> Vec<u8> {
    [&(content.len() as u32).to_be_bytes(), content].concat()
}

#[test]
#[ignore = "slow"]
fn a_produce_request_stays_one_whatever_is_misread_before_its_batch() {
    let batch = real().into_iter().find(|real| real.truth == Truth::Batch && real.content.len() < 127);
    let batch = batch.unwrap().content;
    // The header lacks its tagged fields, so the length of the transactional id is taken for their count.
    let start =
        b"\0\0\0\x09\0\0\x04\xb7\0\x10checkout-service\x0echeckout-tx-1\xff\xff\0\0\x75\x30\x02\x07orders";
    let partition = [&[0, 0, 0, 0, batch.len() as u8 + 1], &batch[..], &[0]].concat();
    let taken = take(&sized(&[&start[..], &[9], &partition.repeat(8), &[0, 0]].concat()));
    assert_eq!(taken.named, [Truth::Request(0)]);
    assert_eq!(take(&[&b"other data"[..], &batch].concat()).named, [Truth::Batch]);
}

#[test]
#[ignore = "slow"]
fn a_short_response_with_the_other_header_is_recognized() {
    let taken = take(&sized(b"\x6f\x7f\xc6\x61\0\0\0\x02\0\x12\0\0\0\x04\0\0\0\0\0\0"));
    assert!(taken.named == [Truth::Response(18); 3] && !taken.is_confident, "{taken:?}");
}

#[test]
fn a_mistake_that_resembles_another_version_is_repaired_in_its_own() {
    // ApiVersions v3 with an int32 as the count of its array, as v0 has it.
    let bytes = sized(b"\x6f\x7f\xc6\x61\0\0\0\0\0\x02\0\x12\0\0\0\x04\0\0\x4b\0\0\0\0\0\0\0\0\0\0");
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let found = Frames::new(Wanted::Any).with_parts().whole(&bytes, &mut decoder, &mut tree);
    assert!(found.heading.api_key == Some(18) && found.heading.api_version >= Some(3), "{:?}", found.reason);
}
