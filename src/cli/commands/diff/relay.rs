//! Compares what a relay in a capture has received with what it has passed on.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use super::DiffArgs;
use super::captures::{Copier, Gaps, side};
use super::comparer::Comparer;
use super::message::Compared;
use crate::cli::account::RunAccount;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::capture_reader::read;
use crate::cli::output::output_files::Yield;
use crate::cli::terminal::streams::{say, written};
use kdissect::capture::{
    self, Audit, CaptureNote, ClosedConnection, Endpoint, FirstLeg, Gap, LegUse, NeededNames, Needs, Relayed,
    TopicNames,
};
use kdissect::inspect::diff::Which;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use kdissect::render::diff::conversation::Report;
use kdissect::render::diff::relay::RelaySummary;
use kdissect::render::text::{count, string};
use kdissect::support::budget::{Account, Share};
use kdissect::{CaptureInput, Note, Sink};

pub fn run(
    args: &DiffArgs,
    capture: CaptureInput,
    mut decoder: Decoder<'_>,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    let (name, catalogue, theme) = (capture.name.clone(), decoder.catalogue(), args.theme());
    let reader = args.reader(catalogue, &args.filter(catalogue)?, account)?;
    let mut out = args.output()?;
    let mut comparer =
        Comparer::new(args, &mut decoder, &theme, Report::of_relay(args.full_values, &theme), "message");
    comparer.relay = Some(RelaySummary::default());
    let mut sink = RelaySink {
        audit: Audit::new(budget::get()),
        copier: Copier::new(&name, catalogue),
        tally: Tally {
            comparer,
            catalogue,
            out: &mut out,
            result: Ok(()),
            counts: [0; 2],
            uncompared: 0,
            absences: Vec::new(),
        },
        gaps: Gaps::default(),
        servers: BTreeMap::new(),
        legs: BTreeSet::new(),
        first_legs: BTreeSet::new(),
        account,
    };
    written(read(reader, vec![capture], &mut sink, account).1)?;
    sink.audit.finish(&mut |first, second, found| sink.tally.add(first, second, found));
    if sink.legs.is_empty() {
        account.add_yield(Yield::Nothing);
        say(format!(
            "{name}: found no relay whose client and broker connections can be paired with certainty; to \
             compare other parts of a capture, select two messages with --message N,M, or two connections \
             with --connection N,M"
        ));
        return Ok(Outcome::Malformed);
    }
    let omissions = sink.omissions();
    let RelaySink { mut tally, gaps, first_legs, .. } = sink;
    for (legs, fate, kept) in std::mem::take(&mut tally.absences) {
        if !legs.iter().any(|leg| gaps.are_in(*leg)) {
            tally.unpaired(fate, kept);
        }
    }
    let [received, sent] = tally.counts;
    let summary = tally.summary();
    summary.connections = first_legs.len();
    summary.messages = received;
    summary.omissions.clone_from(&omissions);
    let omissions = Vec::from_iter(omissions.iter().map(|omission| format!("{name}: {omission}")));
    written(tally.result)?;
    let sides = [("what the relay received", received), ("what it sent", sent)];
    tally.comparer.finish(tally.out, sides, &omissions, account)
}

/// What has become of a message without a partner.
#[derive(Clone, Copy)]
struct Fate {
    /// The side that has it.
    side: Which,
    /// What the summary says that the relay does.
    verb: &'static str,
    words: &'static str,
}

const TWICE: Fate = Fate { side: Which::B, verb: "repeats", words: "sent twice" };
const RESENT: Fate = Fate { side: Which::B, verb: "retries", words: "sent again after a failure" };
const SPLIT: Fate = Fate { side: Which::B, verb: "splits off", words: "split off" };
const ADDED: Fate = Fate { side: Which::B, verb: "adds", words: "added" };
const DROPPED: Fate = Fate { side: Which::A, verb: "drops", words: "dropped" };
const ANSWERED: Fate = Fate { side: Which::A, verb: "answers", words: "answered, but not passed on as such" };
const PREMATURE: Fate =
    Fate { side: Which::B, verb: "makes up", words: "sent without a response of the broker" };

/// A message that waits for its partner. `None` if it had no room.
type Kept = Option<(Box<Compared>, Account)>;

struct RelaySink<'s, 'd> {
    audit: Audit<Kept>,
    copier: Copier<'s>,
    tally: Tally<'s, 'd>,
    gaps: Gaps,
    /// The endpoint that each connection with messages leads to.
    servers: BTreeMap<u64, Endpoint>,
    /// The connections that are legs, and those of them that clients have opened.
    legs: BTreeSet<u64>,
    first_legs: BTreeSet<u64>,
    account: &'s RunAccount,
}

/// What has become of the messages so far.
struct Tally<'t, 'd> {
    comparer: Comparer<'t, 'd>,
    catalogue: &'t Catalogue,
    out: &'t mut (dyn Write + Send),
    result: io::Result<()>,
    /// The numbers of messages that the relay has received and sent.
    counts: [usize; 2],
    /// The number of messages that it has sent, and whose partners were not kept or not captured.
    uncompared: u64,
    /// The messages that lack a partner unless their legs turn out to have gaps.
    absences: Vec<([u64; 2], Fate, Kept)>,
}

impl Tally<'_, '_> {
    fn summary(&mut self) -> &mut RelaySummary {
        self.comparer.relay.get_or_insert_default()
    }

    fn add(&mut self, first: FirstLeg, second: u64, found: Relayed<Kept>) {
        let mut absent = |fate, kept| self.absences.push(([first.connection, second], fate, kept));
        match found {
            Relayed::Passed { received: Some((mut a, _)), sent: Some((mut b, _)), delay, is_overtaken } => {
                if is_overtaken && self.result.is_ok() {
                    let kind = a.kind(self.catalogue);
                    self.summary().add_fate("reorders", kind);
                    let words = format!("passed on after a later write: {}", self.comparer.title(&mut a));
                    self.result = self.comparer.moved(self.out, [&mut a, &mut b], words);
                }
                self.counts = self.counts.map(|count| count + 1);
                let delays =
                    &mut self.summary().delays[usize::from(a.owned.heading.direction == Direction::Response)];
                delays.extend(delay.map(|delay| delay.as_nanos()));
                if self.result.is_ok() {
                    self.result = self.comparer.pair(self.out, *a, *b);
                }
            }
            Relayed::Passed { .. } | Relayed::Unpaired => self.uncompared += 1,
            Relayed::Twice { sent, .. } => self.unpaired(TWICE, sent),
            Relayed::Resent(sent) => self.unpaired(RESENT, sent),
            Relayed::Split(sent) => absent(SPLIT, sent),
            Relayed::Added(sent) => absent(ADDED, sent),
            Relayed::Dropped(received) => absent(DROPPED, received),
            Relayed::Answered(kept) => {
                match kept.as_ref().map(|(message, _)| message.owned.heading.direction) {
                    Some(Direction::Request) => absent(ANSWERED, kept),
                    _ => absent(PREMATURE, kept),
                }
            }
        }
    }

    fn unpaired(&mut self, fate: Fate, kept: Kept) {
        if let (Some((message, _)), Ok(())) = (kept, &self.result) {
            self.counts[fate.side as usize] += 1;
            let kind = message.kind(self.catalogue);
            self.summary().add_fate(fate.verb, kind);
            self.result = self.comparer.unpaired(self.out, fate.side, *message, Some(fate.words));
        }
    }
}

impl RelaySink<'_, '_> {
    fn add(&mut self, message: &capture::Message<'_>, names: &TopicNames, is_selected: bool) {
        self.gaps.add_message(message);
        self.servers.entry(message.connection).or_insert(message.ends()[1]);
        if let Some(first) = message.first_leg {
            self.legs.extend([first.connection, message.connection]);
            self.first_legs.insert(first.connection);
            let summary = self.tally.summary();
            summary.fronts.insert(first.relay);
            summary.brokers.insert(message.ends()[1]);
            summary.routine.see_at_broker(side(message));
        }
        let keep = || {
            let copy = self.copier.copy(message, names);
            let mut account =
                budget::get().account(Share::Tables, "some messages of the relay are not compared");
            account.take(copy.memory()).then(|| (Box::new(copy), account))
        };
        self.audit.add(message, is_selected, keep, &mut |first, second, found| {
            self.tally.add(first, second, found)
        });
    }

    fn omissions(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        let fronts = &self.tally.summary().fronts;
        let is_alone =
            |(number, server): &(&u64, &Endpoint)| fronts.contains(server) && !self.legs.contains(number);
        let alone = Vec::from_iter(self.servers.iter().filter(is_alone));
        if let Some((first, _)) = alone.first() {
            let connections = string(|text| count(text, alone.len() as u64, "connection"));
            lines.push(format!(
                "not compared: {connections} to the relay for which no broker connection was identified, \
                 starting with connection {first}"
            ));
        }
        if self.tally.uncompared > 0 {
            let messages = string(|text| count(text, self.tally.uncompared, "message"));
            lines.push(format!(
                "not compared: {messages} of the relay that could not be paired with certainty"
            ));
        }
        if self.legs.iter().any(|leg| self.gaps.are_in(*leg)) {
            lines.push(
                "some relayed connections have capture gaps, so their messages are not reported as dropped \
                 or added"
                    .to_owned(),
            );
        }
        lines
    }
}

impl Sink for RelaySink<'_, '_> {
    fn message(&mut self, message: &mut capture::Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.add(message, names, true);
        std::mem::replace(&mut self.tally.result, Ok(()))
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.gaps.add_text(note);
        self.account.note(note);
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs {
            order: true,
            names: Some(NeededNames::OF_MESSAGES),
            legs: Some(LegUse::CountOnce),
            ..Needs::default()
        }
    }

    fn skip(&mut self, message: &capture::Message<'_>, names: &TopicNames) {
        self.add(message, names, false);
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        // Those say that each exchange is counted once, which a comparison does not do.
        self.gaps.add_note(note) && !matches!(note, CaptureNote::Points(_))
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.gaps.add_closed(connection);
        self.audit.close(connection, &mut |first, second, found| self.tally.add(first, second, found));
    }

    fn skip_closed(&mut self, connection: &ClosedConnection) {
        self.see_closed(connection);
    }

    fn see_gap(&mut self, gap: &Gap) {
        self.gaps.add_gap(gap);
        self.audit.add_gap(gap);
    }
}
