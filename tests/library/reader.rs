//! The reader gives the same messages and notes to all of its users, in every configuration.

use std::{fs, io};

use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, samples};
use kdissect::capture::{Missing, NoteSubject};
use kdissect::protocol::tree::Limits;
use kdissect::{
    Capture, CaptureInput, Collector, Definitions, Direction, Dissector, Error, MessageRef, Note, Reader,
    Sink, TopicNames,
};

/// Messages and notes as text.
#[derive(Default)]
struct Texts(Vec<String>);

impl Sink for Texts {
    fn message(&mut self, message: &mut MessageRef<'_>, _: &TopicNames) -> io::Result<()> {
        let MessageRef { size, heading, summary, last, .. } = message;
        let summary = (summary.groups.to_vec(), summary.records, summary.record_bytes, &summary.error);
        let facts = format!("{size} {heading:?} {summary:?} {last:?}");
        let found = message.take(Definitions::embedded()).unwrap();
        let nodes: Vec<_> =
            found.message.root().descendants().map(|node| (node.name(), node.range())).collect();
        self.0.push(format!("{facts} {found:?} {nodes:?}"));
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.0.push(format!("{note:?}"));
        Ok(())
    }
}

fn sample(name: &str) -> Vec<u8> {
    fs::read(samples().join("captures").join(name)).unwrap()
}

/// Corrupt headers of layers and packets, a gap, and the end of the file within a packet.
fn damaged() -> Vec<u8> {
    let mut bytes = sample("java_codecs.pcap");
    bytes.iter_mut().skip(5000).step_by(997).for_each(|byte| *byte ^= 0x55);
    bytes.truncate(50_000);
    bytes
}

/// Returns the messages and notes of captures, which must not depend on threads and fast paths.
fn in_every_configuration(files: &[&[u8]], keys: &[u8], first: Option<u64>, records: bool) -> Vec<String> {
    let read = |threads, fast_paths| {
        let limits = Limits { records, fast_paths, ..Limits::default() };
        let reader = Reader::new(Definitions::embedded()).limits(limits).threads(threads).first(first);
        let inputs = files.iter().map(|bytes| CaptureInput::from_bytes("capture", bytes.to_vec())).collect();
        let mut texts = Texts::default();
        let outcome =
            reader.key_log("keys", io::Cursor::new(keys.to_vec())).read(inputs, &mut texts).unwrap();
        texts.0.push(format!("{outcome:?}"));
        texts.0
    };
    let plain = read(false, false);
    for (threads, fast_paths) in [(false, true), (true, false), (true, true)] {
        let other = read(threads, fast_paths);
        let difference = plain.iter().zip(&other).find(|(plain, other)| plain != other);
        assert_eq!(difference, None, "threads {threads}, fast paths {fast_paths}");
    }
    plain
}

fn threads_and_fast_paths_change_nothing(sweep: &Sweep) {
    for file in common::files(&samples().join("captures"), "pcap") {
        let (bytes, keys) =
            (fs::read(&file).unwrap(), fs::read(file.with_extension("keys")).unwrap_or_default());
        for records in sweep.of([false, true]) {
            assert!(in_every_configuration(&[&bytes], &keys, None, records).len() > 2, "{file:?}");
        }
    }
    let (errors, tls, broken) = (sample("java_errors.pcap"), sample("java_tls_suites.pcap"), damaged());
    for files in [&[&errors[..]][..], &[&broken], &[&errors, &broken[..9], &tls, &broken]] {
        for first in sweep.of([None, Some(1), Some(20)]) {
            assert!(in_every_configuration(files, b"", first, false).len() > first.unwrap_or(40) as usize);
        }
    }
}
sweep_tests!(threads_and_fast_paths_change_nothing);

/// The first note of each kind that concerns the answer, and then what the capture lacks.
fn on_standard_error(notes: &[Note], missing: &Missing) -> Vec<String> {
    let is_said = |note: &&Note| match note.subject {
        NoteSubject::Answer => true,
        NoteSubject::Loss(lack) => !missing.has(lack),
        NoteSubject::Traffic => false,
    };
    let mut said = Vec::from_iter(notes.iter().filter(is_said));
    let mut lines = Vec::new();
    while let Some(&first) = said.first() {
        let before = said.len();
        said.retain(|note| note.kind != first.kind || note.kind.is_none() && note.text != first.text);
        lines.push(match before - said.len() {
            _ if first.failed_input.is_some() => format!("kdissect: {first}"),
            1 => format!("kdissect: note: {first}"),
            count => {
                format!("kdissect: note: {first} (the first of {count} similar notes; see `kdissect list`)")
            }
        });
    }
    lines.extend(missing.sentences().iter().map(|sentence| format!("kdissect: note: {sentence}")));
    lines
}

fn the_program_the_library_and_the_page_agree(sweep: &Sweep) {
    let with_secrets = fs::read("tests/compatibility/0.1.0-c56568f2/secrets.pcapng").unwrap();
    let folder = tempfile::tempdir().unwrap();
    for (bytes, has_messages) in sweep.of([
        (sample("java_errors.pcap"), true),
        (with_secrets, true),
        (damaged(), true),
        (sample("kafkajs_tls.pcap"), false),
    ]) {
        fs::write(folder.path().join("capture"), &bytes).unwrap();
        let program = |format| kdissect(["--format", format, "capture"]).current_dir(folder.path()).run();
        let mut found = Collector::new(Definitions::embedded());
        let outcome = Reader::new(Definitions::embedded()).read_bytes("capture", &bytes, &mut found).unwrap();
        assert_eq!(!found.messages.is_empty(), has_messages);

        let ran = program("json");
        let body = |json: &serde_json::Value| (json["correlationId"].clone(), json["body"].clone());
        let bodies = found.messages.iter().map(|found| body(&found.message.to_json().parse().unwrap()));
        assert!(ran.json_lines().iter().map(|line| body(&line["message"])).eq(bodies));
        assert_eq!(Vec::from_iter(ran.errors.lines()), on_standard_error(&found.notes, &outcome.missing));

        let iterated =
            Capture::new(&bytes[..], Definitions::embedded()).flatten().map(|found| format!("{found:?}"));
        assert!(iterated.eq(found.messages.iter().map(|found| format!("{found:?}"))));
        assert!(kdissect::to_html(&bytes, "capture").unwrap() == program("html").text());
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    the_program_the_library_and_the_page_agree,
    one_in = 64
);

#[test]
fn a_connection_can_be_fed_in_any_pieces() {
    let definitions = Definitions::embedded();
    let mut random = fastrand::Rng::with_seed(common::seed());
    for name in ["java_codecs.pcap", "java_0_10_sasl_tokens.pcap"] {
        let captured: Vec<_> = Capture::new(&sample(name)[..], definitions).map(Result::unwrap).collect();
        for number in 1..=captured.last().unwrap().connection {
            let own: Vec<_> = captured.iter().filter(|found| found.connection == number).collect();
            let Some(first) = own.first() else { continue };
            let mut connection =
                Reader::new(definitions).connection(first.from, first.to, Collector::new(definitions));
            for expected in &own {
                let direction =
                    if expected.from == first.from { Direction::Request } else { Direction::Response };
                for piece in expected.message.bytes().chunks(1 << random.u8(..11)) {
                    assert!(connection.sink().messages.is_empty());
                    connection.feed(direction, piece).unwrap();
                }
                let found =
                    connection.sink().messages.pop_front().expect("the last byte completes a message");
                assert_eq!(found.message.to_json(), expected.message.to_json());
            }
            assert!(!connection.finish().unwrap().0.is_malformed);
        }
    }
}

#[test]
fn an_error_of_the_sink_ends_the_reading() {
    struct Full(u32);
    impl Sink for Full {
        fn message(&mut self, _: &mut MessageRef<'_>, _: &TopicNames) -> io::Result<()> {
            self.0 += 1;
            Err(io::ErrorKind::StorageFull.into())
        }

        fn note(&mut self, _: &Note) -> io::Result<()> {
            Ok(())
        }
    }
    for threads in [false, true] {
        let (input, mut sink) = (CaptureInput::from_bytes("", sample("java_errors.pcap")), Full(0));
        let read = Reader::new(Definitions::embedded())
            .without_records()
            .threads(threads)
            .read(vec![input], &mut sink);
        assert_eq!((read.unwrap_err().kind(), sink.0), (io::ErrorKind::StorageFull, 1));
    }
}

#[test]
fn errors_have_their_kind() {
    assert!(matches!(Dissector::default().encode("{"), Err(Error::Json(_))));
    assert!(matches!(kdissect::to_html(b"no bytes at all", ""), Err(Error::Text(_))));
}
