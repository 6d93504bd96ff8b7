//! Compares what a relay in a capture has received with what it has passed on.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::net::IpAddr;

use super::DiffArgs;
use super::captures::Copier;
use super::comparer::Comparer;
use super::message::Compared;
use crate::cli::account::RunAccount;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::capture_reader::read;
use crate::cli::output::output_files::Yield;
use crate::cli::terminal::streams::{say, written};
use kdissect::capture::{
    self, Audit, CaptureNote, ClosedConnection, Endpoint, Gap, Identity, KeptMessage, LegUse, NeededNames,
    Needs, RelayEnds, Relayed, Reported, TopicNames,
};
use kdissect::inspect::diff::{Passage, Which};
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use kdissect::render::diff::conversation::Report;
use kdissect::render::diff::relay::{MessageCounts, RelaySummary};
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
    comparer.relay = Some(RelaySummary::new(budget::get()));
    let mut sink = RelaySink {
        audit: Audit::new(budget::get()),
        copier: Copier::new(&name, catalogue),
        tally: Tally {
            comparer,
            catalogue,
            out: &mut out,
            result: Ok(()),
            sides: [0; 2],
            counts: MessageCounts::default(),
            unselected: 0,
            in_transit: 0,
            first_legs: BTreeSet::new(),
        },
        connections: BTreeMap::new(),
        second_legs: BTreeSet::new(),
        account,
    };
    written(read(reader, vec![capture], &mut sink, account).1)?;
    sink.audit.finish().into_iter().for_each(|report| sink.tally.count(report));
    if sink.second_legs.is_empty() {
        account.add_yield(Yield::Nothing);
        say(format!(
            "{name}: found no relay whose client and broker connections can be paired with certainty; to \
             compare other parts of a capture, select two messages with --message N,M, or two connections \
             with --connection N,M"
        ));
        return Ok(Outcome::Malformed);
    }
    let omissions = sink.close_account();
    let tally = sink.tally;
    let [received, sent] = tally.sides;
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

/// A message that waits for its partner.
struct Kept {
    is_selected: bool,
    /// `None` if it had no room.
    copy: Option<(Box<Compared>, Account)>,
}

impl KeptMessage for Kept {}

/// A connection with its numbers of selected messages.
struct CountedConnection {
    client: IpAddr,
    server: Endpoint,
    messages: u64,
    /// The responses whose requests were sent before the capture began.
    early_responses: u64,
    /// The SASL tokens without a header.
    tokens: u64,
}

struct RelaySink<'s, 'd> {
    audit: Audit<Kept>,
    copier: Copier<'s>,
    tally: Tally<'s, 'd>,
    connections: BTreeMap<u64, CountedConnection>,
    second_legs: BTreeSet<u64>,
    account: &'s RunAccount,
}

/// What has become of the messages so far.
struct Tally<'t, 'd> {
    comparer: Comparer<'t, 'd>,
    catalogue: &'t Catalogue,
    out: &'t mut (dyn Write + Send),
    result: io::Result<()>,
    /// The numbers of the shown messages that the relay has received and sent.
    sides: [usize; 2],
    counts: MessageCounts,
    /// The number of the counted messages that the filter selects only through their partners.
    unselected: u64,
    in_transit: u64,
    first_legs: BTreeSet<u64>,
}

impl Tally<'_, '_> {
    fn summary(&mut self) -> &mut RelaySummary {
        self.comparer.relay.get_or_insert_with(|| RelaySummary::new(budget::get()))
    }

    fn count(&mut self, Reported { first, found, .. }: Reported<Kept>) {
        self.first_legs.insert(first.connection);
        match found {
            Relayed::Passed { received, sent, delay, is_overtaken, has_wrong_id } => {
                let unselected = u64::from(!received.is_selected) + u64::from(!sent.is_selected);
                let (Some((a, _)), Some((b, _))) = (received.copy, sent.copy) else { return };
                self.unselected += unselected;
                let delays =
                    &mut self.summary().delays[usize::from(a.owned.heading.direction == Direction::Response)];
                delays.extend(delay.map(|delay| delay.as_nanos()));
                let listener = (first.relay.address, first.relay.port).into();
                let passage = Passage { listener, number: a.number, has_wrong_id };
                if self.result.is_ok() {
                    self.result = self.pair([*a, *b], passage, is_overtaken);
                }
            }
            Relayed::Twice { sent, .. } => self.counts.added += self.unpaired(TWICE, sent),
            Relayed::Resent(sent) => self.counts.added += self.unpaired(RESENT, sent),
            Relayed::Split(sent) => self.counts.added += self.unpaired(SPLIT, sent),
            Relayed::Added(sent) => self.counts.added += self.unpaired(ADDED, sent),
            Relayed::Absorbed => self.counts.added += 1,
            Relayed::Answered { request, has_selected_response } => {
                self.counts.answered += self.unpaired(ANSWERED, request) + u64::from(has_selected_response);
            }
            Relayed::MadeUp(sent) => self.counts.answered += self.unpaired(PREMATURE, sent),
            Relayed::Superseded => self.counts.answered += 1,
            Relayed::Dropped(received) => self.counts.dropped += self.unpaired(DROPPED, received),
            Relayed::InTransit => self.in_transit += 1,
            // Its pair has the change.
            Relayed::HidesRejection { .. } => {}
        }
    }

    fn pair(
        &mut self,
        [mut a, mut b]: [Compared; 2],
        passage: Passage,
        is_overtaken: bool,
    ) -> io::Result<()> {
        if is_overtaken {
            let kind = a.kind(self.catalogue);
            self.summary().add_fate("reorders", kind);
            let words = format!("passed on after a later write: {}", self.comparer.title(&mut a));
            self.comparer.moved(self.out, [&mut a, &mut b], words)?;
        }
        self.sides = self.sides.map(|count| count + 1);
        if self.comparer.pair(self.out, [a, b], Some(passage))? {
            self.counts.paired += 2;
        }
        Ok(())
    }

    /// Returns the number of messages that it has shown.
    fn unpaired(&mut self, fate: Fate, kept: Kept) -> u64 {
        let (Some((message, _)), Ok(())) = (kept.copy, &self.result) else { return 0 };
        self.unselected += u64::from(!kept.is_selected);
        self.sides[fate.side as usize] += 1;
        let kind = message.kind(self.catalogue);
        self.summary().add_fate(fate.verb, kind);
        self.result = self.comparer.unpaired(self.out, fate.side, *message, Some(fate.words));
        1
    }
}

impl RelaySink<'_, '_> {
    fn add(&mut self, message: &capture::Message<'_>, names: &TopicNames, is_selected: bool) {
        let [client, server] = message.ends();
        let connection = self.connections.entry(message.connection).or_insert(CountedConnection {
            client: client.address,
            server,
            messages: 0,
            early_responses: 0,
            tokens: 0,
        });
        if is_selected {
            connection.messages += 1;
            match message.identity {
                Identity::Token => connection.tokens += 1,
                Identity::Unmatched(_) if !message.is_unsolicited => connection.early_responses += 1,
                _ => {}
            }
        }
        if let Some(first) = message.first_leg {
            self.second_legs.insert(message.connection);
            self.tally.first_legs.insert(first.connection);
        }
        let keep = || {
            let copy = self.copier.copy(message, names);
            let mut account =
                budget::get().account(Share::Tables, "some messages of the relay are not compared");
            Kept { is_selected, copy: account.take(copy.memory()).then(|| (Box::new(copy), account)) }
        };
        self.audit.add(message, is_selected, keep).into_iter().for_each(|report| self.tally.count(report));
    }

    /// Counts all messages without a known fate as not compared. Returns the omissions that make the result incomplete.
    fn close_account(&mut self) -> Vec<String> {
        let RelayEnds { fronts, sources, brokers } = self.audit.relays();
        let is_second = |number: &u64| self.second_legs.contains(number);
        let of_clients = Vec::from_iter(self.connections.iter().filter(|(number, connection)| {
            !is_second(number)
                && (fronts.contains(&connection.server) || self.tally.first_legs.contains(number))
        }));
        let alone =
            Vec::from_iter(of_clients.iter().filter(|(number, _)| !self.tally.first_legs.contains(number)));
        let to_brokers = self.connections.iter().filter(|(number, connection)| {
            let may_be_partner = !alone.is_empty()
                && sources.contains(&connection.client)
                && brokers.contains(&connection.server)
                && !fronts.contains(&connection.server)
                && !self.tally.first_legs.contains(number);
            is_second(number) || may_be_partner
        });
        let all = Vec::from_iter(of_clients.iter().copied().chain(to_brokers));
        let sum = |figure: fn(&CountedConnection) -> u64| all.iter().map(|(_, one)| figure(one)).sum::<u64>();
        let mut counts = self.tally.counts;
        counts.uncompared = (sum(|one| one.messages) + self.tally.unselected).saturating_sub(counts.total());
        let in_transit = self.tally.in_transit + sum(|one| one.early_responses);
        let tokens = sum(|one| one.tokens);
        let uncertain = counts.uncompared.saturating_sub(in_transit + tokens);

        let counted = |number: u64, noun: &str| string(|text| count(text, number, noun));
        let mut omissions = Vec::new();
        if uncertain > 0 {
            let mut line = format!(
                "not compared: {} that could not be paired with certainty",
                counted(uncertain, "message")
            );
            if let Some((first, _)) = alone.first() {
                line += &format!(
                    "; no broker connection was identified for {} to the relay, starting with connection {first}",
                    counted(alone.len() as u64, "connection")
                );
            }
            omissions.push(line);
        }
        if all.iter().any(|(number, _)| self.audit.has_gaps_in(**number)) {
            omissions.push(
                "some relayed connections have capture gaps, so a message whose partner may be in a gap is not compared"
                    .to_owned(),
            );
        }
        let mut lines = omissions.clone();
        if in_transit > 0 {
            let messages = counted(in_transit, "message");
            lines.push(format!(
                "not compared: {messages} in transit at the start or end of a connection or of the capture"
            ));
        }
        if tokens > 0 {
            lines.push(format!("not compared: {} without a header", counted(tokens, "SASL token")));
        }
        let (connections, messages) =
            (of_clients.len(), of_clients.iter().map(|(_, one)| one.messages).sum());
        let summary = self.tally.summary();
        summary.ends = self.audit.relays().clone();
        summary.connections = connections;
        summary.messages = messages;
        summary.counts = counts;
        summary.omissions = lines;
        omissions
    }
}

impl Sink for RelaySink<'_, '_> {
    fn message(&mut self, message: &mut capture::Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.add(message, names, true);
        std::mem::replace(&mut self.tally.result, Ok(()))
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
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
        self.audit.add_note(note);
        // The summary has the requests without a response, and does not count each exchange once as the other note says.
        !matches!(note, CaptureNote::Unanswered { .. } | CaptureNote::Points(_))
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.audit.close(connection).into_iter().for_each(|report| self.tally.count(report));
    }

    fn skip_closed(&mut self, connection: &ClosedConnection) {
        self.see_closed(connection);
    }

    fn see_gap(&mut self, gap: &Gap) {
        self.audit.add_gap(gap);
    }
}
