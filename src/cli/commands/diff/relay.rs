//! Compares what a relay in a capture has received with what it has passed on.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use super::DiffArgs;
use super::captures::{Copier, Gaps};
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
    TopicNames, duration,
};
use kdissect::inspect::diff::Which;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::schema::Direction;
use kdissect::render::diff::conversation::Report;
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
    let comparer =
        Comparer::new(args, &mut decoder, &theme, Report::of_relay(args.full_values, &theme), "message");
    let mut sink = RelaySink {
        audit: Audit::new(budget::get()),
        copier: Copier::new(&name, catalogue),
        tally: Tally {
            comparer,
            out: &mut out,
            result: Ok(()),
            counts: [0; 2],
            uncompared: 0,
            delays: Default::default(),
            absences: Vec::new(),
        },
        gaps: Gaps::default(),
        servers: BTreeMap::new(),
        legs: BTreeSet::new(),
        fronts: BTreeSet::new(),
        account,
    };
    written(read(reader, vec![capture], &mut sink, account).1)?;
    sink.audit.finish(&mut |first, second, found| sink.tally.add(first, second, found));
    let Some(front) = sink.fronts.first() else {
        account.add_yield(Yield::Nothing);
        say(format!(
            "{name}: found no two legs of a relay that are certain; to compare other parts of a capture, select two \
             messages with --message N,M, or two connections with --connection N,M"
        ));
        return Ok(Outcome::Malformed);
    };
    let others = if sink.fronts.len() > 1 { " and others" } else { "" };
    let received = format!("what the relay at {front}{others} received");
    let omissions = sink.omissions(&name);
    let RelaySink { mut tally, gaps, .. } = sink;
    for (legs, which, fate, kept) in std::mem::take(&mut tally.absences) {
        if !legs.iter().any(|leg| gaps.are_in(*leg)) {
            tally.unpaired(which, kept, fate);
        }
    }
    let Tally { comparer, out, result, counts, mut delays, .. } = tally;
    written(result)?;
    let more = Vec::from_iter(["request", "response"].into_iter().zip(&mut delays).filter_map(delay_line));
    comparer.finish(out, [(&received, counts[0]), ("what it sent", counts[1])], &more, &omissions, account)
}

/// `the relay delays a request by 120 us (median), and by at most 17.0 ms`.
fn delay_line((noun, delays): (&str, &mut Vec<i64>)) -> Option<String> {
    delays.sort_unstable();
    let (longest, median) = (duration(*delays.last()?), duration(delays[delays.len() / 2]));
    Some(format!("the relay delays a {noun} by {median} (median), and by at most {longest}"))
}

/// A message that waits for its partner. `None` if it had no room.
type Kept = Option<(Box<Compared>, Account)>;

struct RelaySink<'s, 'd> {
    audit: Audit<Kept>,
    copier: Copier<'s>,
    tally: Tally<'s, 'd>,
    gaps: Gaps,
    /// The endpoint that each connection with messages leads to.
    servers: BTreeMap<u64, Endpoint>,
    /// The connections that are legs, and the endpoints at which their relays listen.
    legs: BTreeSet<u64>,
    fronts: BTreeSet<Endpoint>,
    account: &'s RunAccount,
}

/// What has become of the messages so far.
struct Tally<'t, 'd> {
    comparer: Comparer<'t, 'd>,
    out: &'t mut (dyn Write + Send),
    result: io::Result<()>,
    /// The numbers of messages that the relay has received and sent.
    counts: [usize; 2],
    /// The number of messages that it has sent, and whose partners were not kept or not captured.
    uncompared: u64,
    /// Those of requests and of responses, in nanoseconds.
    delays: [Vec<i64>; 2],
    /// The messages that lack a partner unless their legs turn out to have gaps, each with its side and its fate.
    absences: Vec<([u64; 2], Which, &'static str, Kept)>,
}

impl Tally<'_, '_> {
    fn add(&mut self, first: FirstLeg, second: u64, found: Relayed<Kept>) {
        let mut absent =
            |which, fate, kept| self.absences.push(([first.connection, second], which, fate, kept));
        match found {
            Relayed::Passed { received: Some((a, _)), sent: Some((b, _)), delay } => {
                self.counts = self.counts.map(|count| count + 1);
                let delays = &mut self.delays[usize::from(a.owned.heading.direction == Direction::Response)];
                delays.extend(delay.map(|delay| delay.as_nanos()));
                if self.result.is_ok() {
                    self.result = self.comparer.pair(self.out, *a, *b);
                }
            }
            Relayed::Passed { .. } | Relayed::Unpaired => self.uncompared += 1,
            Relayed::Twice { sent, .. } => self.unpaired(Which::B, sent, "sent twice"),
            Relayed::Resent(sent) => self.unpaired(Which::B, sent, "sent again after a failure"),
            Relayed::Split(sent) => absent(Which::B, "split off", sent),
            Relayed::Added(sent) => absent(Which::B, "added", sent),
            Relayed::Dropped(received) => absent(Which::A, "dropped", received),
            Relayed::Answered(kept) => {
                match kept.as_ref().map(|(message, _)| message.owned.heading.direction) {
                    Some(Direction::Request) => absent(Which::A, "answered, but not passed on as such", kept),
                    _ => absent(Which::B, "sent without a response of the broker", kept),
                }
            }
        }
    }

    fn unpaired(&mut self, which: Which, kept: Kept, fate: &str) {
        if let (Some((message, _)), Ok(())) = (kept, &self.result) {
            self.counts[which as usize] += 1;
            self.result = self.comparer.unpaired(self.out, which, *message, Some(fate));
        }
    }
}

impl RelaySink<'_, '_> {
    fn add(&mut self, message: &capture::Message<'_>, names: &TopicNames, is_selected: bool) {
        self.gaps.add_message(message);
        self.servers.entry(message.connection).or_insert(message.ends()[1]);
        if let Some(first) = message.first_leg {
            self.legs.extend([first.connection, message.connection]);
            self.fronts.insert(first.relay);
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

    fn omissions(&self, name: &str) -> Vec<String> {
        let mut lines = Vec::new();
        let is_alone = |(number, server): &(&u64, &Endpoint)| {
            self.fronts.contains(server) && !self.legs.contains(number)
        };
        let alone = Vec::from_iter(self.servers.iter().filter(is_alone));
        if let Some((first, _)) = alone.first() {
            let connections = string(|text| count(text, alone.len() as u64, "connection"));
            lines.push(format!(
                "{name}: not compared: {connections} to the relay without a certain second leg, first connection {first}"
            ));
        }
        if self.tally.uncompared > 0 {
            let messages = string(|text| count(text, self.tally.uncompared, "message"));
            lines.push(format!("{name}: not compared: {messages} of the relay whose origin is not certain"));
        }
        if self.legs.iter().any(|leg| self.gaps.are_in(*leg)) {
            lines.push(format!("{name}: some legs have gaps, so nothing on them is called dropped or added"));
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
