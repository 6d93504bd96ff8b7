//! The law of conversations: whatever bug a sender has, a file, hex lines and a capture give every message, and the
//! same diagnosis.

mod long_files;
mod output;
mod reconnects;
pub mod script;
mod truncation;

use std::io;

use kdissect::capture::diagnosis::Hints;
use kdissect::input::frames::Stated;
use kdissect::input::text::{self, Content};
use kdissect::protocol::schema::Direction;
use kdissect::query::frames::FrameInput;
use kdissect::query::reader::Input;
use kdissect::{MessageRef, Note, Reader, Sink, TopicNames};

use crate::common::sweep::{Sweep, scored_sweep_tests};
use crate::common::{self, catalogue};
use script::Script;

/// What identifies a message of a script.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Row {
    id: Option<i32>,
    is_response: bool,
    api_key: Option<i16>,
    len: u64,
}

/// The result of reading a script.
#[derive(Default)]
struct Listing {
    /// The message to diagnose. A search in each would take too long.
    diagnosed: Option<(Direction, i32)>,
    rows: Vec<Row>,
    repaired: Option<Vec<u8>>,
    /// Whether a note or a malformed message shows that something is wrong.
    has_warning: bool,
}

impl Sink for Listing {
    fn message(&mut self, message: &mut MessageRef<'_>, _: &TopicNames) -> io::Result<()> {
        let id = message.heading.correlation_id;
        let is_response = message.response_to.is_some();
        self.rows.push(Row {
            id,
            is_response,
            api_key: message.heading.api_key,
            len: message.input.len() as u64,
        });
        self.has_warning |= message.is_malformed() || message.missing > 0;
        if self.diagnosed == id.map(|id| (message.direction, id))
            && let Some(suspect) = message.suspect()
        {
            let diagnosis = Hints::default().diagnose_frame(catalogue(), &suspect, !message.frame.sized);
            self.repaired = diagnosis.and_then(|found| found.repair.ok()).map(|repair| repair.repaired.bytes);
        }
        Ok(())
    }

    fn note(&mut self, _: &Note) -> io::Result<()> {
        self.has_warning = true;
        Ok(())
    }
}

fn pasted(lines: &str) -> Vec<FrameInput> {
    let Content::Dumps(dumps) = text::read(lines.as_bytes()).unwrap().unwrap().content else {
        panic!("{lines}")
    };
    let input = |dump: text::Dump| FrameInput {
        line_ends: dump.line_ends,
        ..FrameInput::new(String::new(), dump.bytes)
    };
    text::join(dumps).into_iter().map(input).collect()
}

/// The forms of a script that lose a message, or have another diagnosis than the file.
fn failed_forms(script: &Script, share_packets: bool) -> Vec<String> {
    let diagnosed = script.sent.iter().find(|sent| sent.is_faulty).map(|sent| (sent.message.0, sent.id));
    let [mut file, mut hex, mut capture] = [(); 3].map(|()| Listing { diagnosed, ..Listing::default() });
    let reader = || Reader::with_catalogue(catalogue()).threads(false);
    reader()
        .read_files(
            vec![Input::Frames(FrameInput::new(String::new(), script.file()))],
            Stated::default(),
            &mut file,
        )
        .1
        .unwrap();
    let lines = pasted(&script.hex_lines()).into_iter().map(Input::Frames).collect();
    reader().read_files(lines, Stated::default(), &mut hex).1.unwrap();
    reader().read_bytes("", &script.capture(share_packets), &mut capture).unwrap();
    let mut expected = Vec::from_iter(script.sent.iter().map(|sent| Row {
        id: Some(sent.id),
        is_response: sent.message.0 == Direction::Response,
        api_key: Some(sent.message.1),
        len: sent.bytes.len() as u64,
    }));
    expected.sort();
    let repaired = file.repaired.clone();
    let mut failed = Vec::new();
    for (form, mut listing) in [("file", file), ("hex", hex), ("capture", capture)] {
        listing.rows.sort();
        if listing.rows != expected {
            let lost = expected.iter().find(|row| !listing.rows.contains(row));
            let instead = listing.rows.iter().find(|row| !expected.contains(row));
            println!("{}: the {form} has {instead:?} for {lost:?}", script.name);
            // A capture without any message of Kafka says so at its end.
            assert!(
                listing.has_warning || listing.rows.is_empty(),
                "{}: the {form} loses messages silently",
                script.name
            );
            failed.push(format!("messages of the {form}"));
        } else if listing.repaired != repaired {
            failed.push(format!("diagnosis of the {form}"));
        }
    }
    failed
}

fn every_form_has_every_message_and_one_diagnosis(sweep: &Sweep) {
    let mut rng = fastrand::Rng::with_seed(common::seed());
    let cases = sweep.of((1..=400).map(|number| {
        let exchanges = match number % 100 {
            99 => 1000,
            96..99 => rng.usize(100..300),
            60..96 => rng.usize(4..30),
            _ => rng.usize(1..4),
        };
        (rng.u64(..1 << 20), exchanges)
    }));
    let mut missed = Vec::new();
    for (seed, exchanges) in &cases {
        let script = Script::random(*seed, *exchanges);
        let failed = failed_forms(&script, seed % 2 == 0);
        if !failed.is_empty() {
            missed.push(format!("{}: {}", script.name, failed.join(", ")));
        }
    }
    common::report(format_args!("{} of {} conversations are missed", missed.len(), cases.len()));
    sweep.assert_known_for_default_seed("conversations/forms", &missed);
    assert!(!sweep.is_whole() || missed.len() * 50 <= cases.len(), "{missed:#?}");
}
scored_sweep_tests!(every_form_has_every_message_and_one_diagnosis, one_in = 240, thinned_by = 4);
