//! The summary with which the comparison of a relay's legs opens: one line for each kind of thing that it does.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use super::conversation::{Report, Totals};
use super::json::{self, Exception};
use super::lines::Lines;
use crate::capture::{Endpoint, RelayEnds, duration};
use crate::inspect::diff::{
    Comparison, Conflict, Mapped, MappedKind, MessageType, Occurrence, Routine, Verdict,
};
use crate::protocol::layout::Catalogue;
use crate::query::about::plain;
use crate::render::text::{count, string};
use crate::render::theme::{Role, Theme};
use crate::support::budget::Budget;
use crate::support::escape;

/// The number of endpoints, fields or kinds of messages that a line names.
const NAMED: usize = 3;
/// The number of prefixes that a line names.
const NAMED_PREFIXES: usize = 8;
/// The number of lines for the changes that are not routine.
const CHANGE_LINES: usize = 4;
/// The number of exceptions that are described in detail.
const DETAILED_EXCEPTIONS: usize = 50;

/// What a relay has done.
pub struct RelaySummary {
    /// Its addresses.
    pub ends: RelayEnds,
    /// The number of its clients' connections.
    pub connections: usize,
    /// The number of messages on those.
    pub messages: u64,
    /// What has become of the messages on both legs.
    pub counts: MessageCounts,
    /// Its routine changes.
    pub routine: Routine,
    /// The delays of requests and of responses, in nanoseconds.
    pub delays: [Vec<i64>; 2],
    /// What was not compared.
    pub omissions: Vec<String>,
    changes: BTreeMap<MessageKind, ChangedFields>,
    /// The numbers of messages without a partner, by the verb for their fate.
    fates: BTreeMap<&'static str, BTreeMap<MessageKind, u64>>,
}

/// The messages on both legs of a relay. Each is in exactly one of the figures.
#[derive(Clone, Copy, Default)]
pub struct MessageCounts {
    /// Those that were compared with their partners.
    pub paired: u64,
    /// Those that the relay has not passed on.
    pub dropped: u64,
    /// The requests that it has sent besides those, and their responses.
    pub added: u64,
    /// The requests that it has answered itself, and their responses.
    pub answered: u64,
    /// All others.
    pub uncompared: u64,
}

impl MessageCounts {
    /// The number of all messages.
    pub fn total(self) -> u64 {
        self.paired + self.dropped + self.added + self.answered + self.uncompared
    }

    /// `60 paired, 6 dropped`.
    fn text(self) -> String {
        let figures = [
            (self.paired, "paired"),
            (self.dropped, "dropped"),
            (self.added, "added"),
            (self.answered, "answered by the relay"),
            (self.uncompared, "not compared"),
        ];
        let figures = figures.iter().filter(|(number, _)| *number > 0);
        Vec::from_iter(figures.map(|(number, words)| format!("{number} {words}"))).join(", ")
    }
}

/// `Produce request`.
type MessageKind = String;

#[derive(Default)]
struct ChangedFields {
    messages: u64,
    names: Vec<String>,
}

impl RelaySummary {
    /// Begins without messages.
    pub fn new(budget: &Budget) -> RelaySummary {
        RelaySummary {
            ends: RelayEnds::default(),
            connections: 0,
            messages: 0,
            counts: MessageCounts::default(),
            routine: Routine::new(budget),
            delays: Default::default(),
            omissions: Vec::new(),
            changes: BTreeMap::new(),
            fates: BTreeMap::new(),
        }
    }

    /// Adds the exceptions to the relay's mappings to the details and to the totals, once all pairs are known.
    pub fn report_exceptions(&self, report: &mut Report<'_>, totals: &mut Totals, catalogue: &Catalogue) {
        let verdict = self.routine.verdict();
        let routine_pairs = verdict.routine_pairs.min(totals.routine);
        totals.exceptions = verdict.equal_pairs.min(totals.pairs - totals.differing) + routine_pairs;
        totals.routine -= routine_pairs;
        totals.differing -= routine_pairs;
        for (occurrence, conflict) in verdict.exceptions.iter().take(DETAILED_EXCEPTIONS) {
            let (words, found) = described(occurrence, *conflict, catalogue);
            report.add_counted_remark(words, found.count, &found.messages);
        }
    }

    /// Writes a line of JSON for each exception to the relay's mappings.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn write_exceptions(&self, out: &mut dyn Write, catalogue: &Catalogue) -> io::Result<()> {
        self.routine.verdict().exceptions.iter().try_for_each(|(occurrence, conflict)| {
            let (words, found) = described(occurrence, *conflict, catalogue);
            json::write_exception(out, found, &[words])
        })
    }

    /// Adds a pair with differences that are not routine.
    pub fn add_changes(&mut self, kind: MessageKind, comparison: &Comparison) {
        let changed = self.changes.entry(kind).or_default();
        changed.messages += 1;
        for difference in &comparison.differences {
            let steps = difference.labeled_path.steps();
            if let Some(step) = steps.last()
                && !changed.names.iter().any(|known| known == step.name)
            {
                changed.names.push(step.name.to_owned());
            }
        }
    }

    /// Adds a message without a partner. `verb` says what the relay does with it, such as `drops`.
    pub fn add_fate(&mut self, verb: &'static str, kind: MessageKind) {
        *self.fates.entry(verb).or_default().entry(kind).or_default() += 1;
    }

    /// `requests by 450 us (p99 4.1 ms), responses by 711 us (p99 6.0 ms)`, if the capture has times.
    pub fn delays(&mut self) -> Option<String> {
        let mut parts = Vec::new();
        for (noun, delays) in ["requests", "responses"].into_iter().zip(&mut self.delays) {
            delays.sort_unstable();
            if !delays.is_empty() {
                let [median, slow] = [50, 99].map(|percent| duration(delays[delays.len() * percent / 100]));
                parts.push(format!("{noun} by {median} (p99 {slow})"));
            }
        }
        (!parts.is_empty()).then(|| parts.join(", "))
    }

    /// Writes it, followed by an empty line.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn write(&mut self, out: &mut dyn Write, catalogue: &Catalogue, theme: &Theme) -> io::Result<()> {
        let mut lines = Lines::new(theme);
        let [ends, counts] = self.headline();
        if lines.fits(&format!("{ends} {counts}")) {
            lines.sentence(Role::Heading, &format!("{ends} {counts}"));
        } else {
            lines.sentence(Role::Heading, &ends);
            lines.sentence(Role::Heading, &format!("  {counts}"));
        }
        for (verb, text) in routine_lines(&self.routine, catalogue) {
            lines.labeled(verb, &text);
        }
        for (verb, kinds) in &self.fates {
            let named = kinds.iter().take(NAMED).map(|(kind, number)| counted(*number, kind));
            let mut text = Vec::from_iter(named).join(", ");
            if kinds.len() > NAMED {
                text += &format!(" and {}", counted(kinds.values().skip(NAMED).sum(), "other message"));
            }
            lines.labeled(verb, &text);
        }
        let changes = self.changes_by_fields();
        for (fields, kinds) in changes.iter().take(CHANGE_LINES) {
            let kinds = some_of(kinds.iter().map(|(kind, messages)| counted(*messages, kind)));
            lines.labeled("changes", &format!("{fields} in {kinds} (below)"));
        }
        if changes.len() > CHANGE_LINES {
            let others = changes.values().skip(CHANGE_LINES).flatten().map(|(_, messages)| messages).sum();
            lines.labeled("changes", &format!("{} (below)", counted(others, "other message")));
        }
        if let Some(delays) = self.delays() {
            lines.labeled("delays", &delays);
        }
        if self.counts.total() > self.counts.paired {
            lines.labeled("messages", &self.counts.text());
        }
        for omission in &self.omissions {
            lines.sentence(Role::Note, &format!("  {omission}"));
        }
        lines.end_paragraph();
        theme.write(out, &lines.text)
    }

    /// The kinds of changed messages with their numbers, by the names of the changed fields.
    fn changes_by_fields(&self) -> BTreeMap<String, Vec<(MessageKind, u64)>> {
        let mut changes: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for (kind, ChangedFields { messages, names }) in &self.changes {
            let fields = if names.is_empty() {
                "bytes".to_owned()
            } else {
                some_of(names.iter().map(|name| plain(name)))
            };
            changes.entry(fields).or_default().push((kind.clone(), *messages));
        }
        changes
    }

    fn headline(&self) -> [String; 2] {
        let [fronts, brokers] =
            [&self.ends.fronts, &self.ends.brokers].map(|all| some_of(all.iter().map(Endpoint::to_string)));
        let noun = if self.ends.brokers.len() == 1 { "broker" } else { "brokers" };
        let connections = counted(self.connections as u64, "connection");
        let messages = counted(self.messages, "message");
        let all = self.counts.total();
        [
            format!("relay at {fronts} for {noun} {brokers}:"),
            format!("{connections}, {messages} ({all} on both legs)"),
        ]
    }
}

fn routine_lines(routine: &Routine, catalogue: &Catalogue) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    if routine.renumbers {
        lines.push(("renumbers", "correlation ids".to_owned()));
    }
    let verdict = routine.verdict();
    let of_kind = |kind| verdict.routine.iter().filter(move |occurrence| occurrence.value.kind == kind);
    let addresses = BTreeSet::from_iter(of_kind(MappedKind::Address).map(|address| arrow(address.value)));
    if !addresses.is_empty() {
        let uses = of_kind(MappedKind::Address).flat_map(|address| address.uses.keys());
        let apis = BTreeSet::from_iter(uses.filter_map(|message| message.api));
        let apis = Vec::from_iter(apis.into_iter().map(|api| catalogue.api_name(api)));
        lines.push(("rewrites", format!("{}, in {}", some_of(addresses.into_iter()), apis.join(", "))));
    }
    let versions = versions(routine, catalogue);
    if !versions.is_empty() {
        lines.push(("caps", versions));
    }
    for kind in [MappedKind::Topic, MappedKind::Group, MappedKind::TransactionalId] {
        let names = BTreeMap::from_iter(of_kind(kind).map(|name| (arrow(name.value), name.value.prefix())));
        if !names.is_empty() {
            lines.push(("renames", format!("{}s: {}", noun(kind), renamed(&names))));
        }
    }
    if !verdict.exceptions.is_empty() {
        lines.push(("except", exceptions(&verdict, catalogue)));
    }
    lines
}

/// `payments in 2 DeleteTopics requests; 10.0.0.1:9092 in 1 DescribeCluster response (below)`.
fn exceptions(verdict: &Verdict<'_>, catalogue: &Catalogue) -> String {
    let part = |(Occurrence { value, uses, .. }, _): &(Occurrence<'_>, Conflict<'_>)| {
        let subject = match value.kind {
            MappedKind::CorrelationId => "the correlation id".to_owned(),
            _ if value.is_changed() => arrow(value),
            _ => plain(&value.at_client),
        };
        let uses = uses.iter().map(|(message, uses)| counted(uses.count, &message_kind(*message, catalogue)));
        format!("{subject} in {}", some_of(uses))
    };
    let mut parts = Vec::from_iter(verdict.exceptions.iter().take(NAMED).map(part));
    if verdict.exceptions.len() > NAMED {
        parts.push(format!("{} more", verdict.exceptions.len() - NAMED));
    }
    let place = if verdict.exceptions.len() > DETAILED_EXCEPTIONS {
        format!("the first {DETAILED_EXCEPTIONS} below")
    } else {
        "below".to_owned()
    };
    format!("{} ({place})", parts.join("; "))
}

/// An exception in words, and its facts.
fn described<'m>(
    occurrence: &Occurrence<'m>,
    conflict: Conflict<'_>,
    catalogue: &Catalogue,
) -> (String, Exception<'m>) {
    let (value, uses) = (occurrence.value, &occurrence.uses);
    let kinds = some_of(uses.keys().map(|message| message_kind(*message, catalogue)));
    let mut messages = Vec::from_iter(uses.values().flat_map(|uses| uses.examples.iter().copied()));
    messages.sort_unstable();
    let found = Exception {
        kind: noun(value.kind),
        listener: value.listener.to_string(),
        at_client: &value.at_client,
        at_broker: &value.at_broker,
        count: uses.values().map(|uses| uses.count as usize).sum(),
        messages,
    };
    (format!("{}: {kinds}", exception(value, conflict)), found)
}

/// `topic payments is unchanged, but the usual prefix is acme-`.
fn exception(value: &Mapped, conflict: Conflict<'_>) -> String {
    let what =
        if value.is_changed() { arrow(value) } else { format!("{} is unchanged", plain(&value.at_client)) };
    let why = match conflict {
        Conflict::NotRestored => return "the correlation id is not that of the client's request".to_owned(),
        Conflict::MappedElsewhere(usual) if usual.is_changed() => format!("but elsewhere {}", arrow(usual)),
        Conflict::MappedElsewhere(_) => "but elsewhere it is unchanged".to_owned(),
        Conflict::LacksPrefix(prefix) => format!("but the usual prefix is {}", plain(prefix)),
        Conflict::PassedOn(other) => format!("so clients bypass the relay, which rewrites {}", arrow(other)),
        Conflict::SameAs(other) => format!("but {} leads there too", plain(other)),
    };
    format!("{} {what}, {why}", noun(value.kind))
}

fn noun(kind: MappedKind) -> &'static str {
    match kind {
        MappedKind::Topic => "topic",
        MappedKind::Group => "group",
        MappedKind::TransactionalId => "transactional id",
        MappedKind::Address => "address",
        MappedKind::CorrelationId => "correlation id",
    }
}

fn message_kind(message: MessageType, catalogue: &Catalogue) -> MessageKind {
    let api = message.api.map_or("unknown".into(), |key| catalogue.api_name(key));
    format!("{} {}", escape::line(&api), if message.is_response { "response" } else { "request" })
}

/// `Fetch 18 -> 17, Produce 13 -> 12; removes ShareFetch`. It names every API.
fn versions(routine: &Routine, catalogue: &Catalogue) -> String {
    let changes = |versions: &BTreeMap<i16, [i64; 2]>| {
        let change = |(api, [before, after]): (&i16, &[i64; 2])| {
            format!("{} {before} -> {after}", catalogue.api_name(*api))
        };
        Vec::from_iter(versions.iter().map(change))
    };
    let removed = routine.removed_apis.iter().map(|api| catalogue.api_name(*api).into_owned());
    let lists = [
        ("", changes(&routine.highest_versions)),
        ("raises the lowest version of ", changes(&routine.lowest_versions)),
        ("removes ", Vec::from_iter(removed)),
    ];
    let parts = lists.iter().filter(|(_, items)| !items.is_empty());
    Vec::from_iter(parts.map(|(lead, items)| format!("{lead}{}", items.join(", ")))).join("; ")
}

/// `orders -> acme-orders, and 2 more with this prefix`, for each prefix. `names` has the prefix of each change.
fn renamed(names: &BTreeMap<String, Option<&str>>) -> String {
    let mut by_prefix: BTreeMap<Option<&str>, Vec<String>> = BTreeMap::new();
    for (name, prefix) in names {
        by_prefix.entry(*prefix).or_default().push(name.clone());
    }
    let part = |(prefix, names): (&Option<&str>, &Vec<String>)| match (prefix, names.len()) {
        (Some(_), count @ 2..) => format!("{}, and {} more with this prefix", names[0], count - 1),
        _ => some_of(names.iter().cloned()),
    };
    let mut parts = Vec::from_iter(by_prefix.iter().take(NAMED_PREFIXES).map(part));
    if by_prefix.len() > NAMED_PREFIXES {
        let others: usize = by_prefix.values().skip(NAMED_PREFIXES).map(Vec::len).sum();
        parts.push(format!("{others} more"));
    }
    parts.join("; ")
}

/// A change in the direction in which it matters: an address goes to the client, and a name to the broker.
fn arrow(value: &Mapped) -> String {
    let [at_client, at_broker] = [&value.at_client, &value.at_broker].map(|text| plain(text));
    if value.kind == MappedKind::Address {
        format!("{at_broker} -> {at_client}")
    } else {
        format!("{at_client} -> {at_broker}")
    }
}

/// The first few items, and the number of the others.
fn some_of(items: impl ExactSizeIterator<Item = String>) -> String {
    let more = items.len().saturating_sub(NAMED);
    let named = Vec::from_iter(items.take(NAMED)).join(", ");
    if more == 0 { named } else { format!("{named} and {more} more") }
}

fn counted(number: u64, noun: &str) -> String {
    string(|text| count(text, number, noun))
}
