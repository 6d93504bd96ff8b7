//! The summary with which the comparison of a relay's legs opens: one line for each kind of thing that it does.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use super::lines::Lines;
use crate::capture::{Endpoint, duration};
use crate::inspect::diff::{Comparison, NameKind, Routine};
use crate::protocol::layout::Catalogue;
use crate::query::about::plain;
use crate::render::text::{count, string};
use crate::render::theme::{Role, Theme};

/// The number of endpoints, fields or kinds of messages that a line names.
const NAMED: usize = 3;
/// The number of lines for the changes that are not routine.
const CHANGE_LINES: usize = 4;

/// What a relay has done.
#[derive(Default)]
pub struct RelaySummary {
    /// The endpoints at which it listens.
    pub fronts: BTreeSet<Endpoint>,
    /// Those that it forwards to.
    pub brokers: BTreeSet<Endpoint>,
    /// The number of its clients' connections.
    pub connections: usize,
    /// The number of messages that it has received.
    pub messages: usize,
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

/// `Produce request`.
type MessageKind = String;

#[derive(Default)]
struct ChangedFields {
    messages: u64,
    names: Vec<String>,
}

impl RelaySummary {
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
            lines.labeled(verb, &some_of(kinds.iter().map(|(kind, number)| counted(*number, kind))));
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
            [&self.fronts, &self.brokers].map(|all| some_of(all.iter().map(Endpoint::to_string)));
        let noun = if self.brokers.len() == 1 { "broker" } else { "brokers" };
        let connections = counted(self.connections as u64, "connection");
        let messages = counted(self.messages as u64, "message");
        [format!("relay at {fronts} for {noun} {brokers}:"), format!("{connections}, {messages}")]
    }
}

fn routine_lines(routine: &Routine, catalogue: &Catalogue) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    if routine.renumbers {
        lines.push(("renumbers", "correlation ids".to_owned()));
    }
    if !routine.addresses.is_empty() {
        let apis = Vec::from_iter(routine.apis_with_addresses.iter().map(|api| catalogue.api_name(*api)));
        lines.push((
            "rewrites",
            format!("{}, in {}", some_of(routine.addresses.iter().map(arrow)), apis.join(", ")),
        ));
    }
    let versions = versions(routine, catalogue);
    if !versions.is_empty() {
        lines.push(("caps", versions));
    }
    for (kind, names) in &routine.names {
        let noun = match kind {
            NameKind::Topic => "topics",
            NameKind::Group => "groups",
            NameKind::TransactionalId => "transactional ids",
        };
        lines.push(("renames", format!("{noun}: {}", renamed(names))));
    }
    lines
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

/// `orders -> acme-orders, and 2 more with this prefix`.
fn renamed(names: &BTreeSet<[String; 2]>) -> String {
    let prefixes =
        BTreeSet::from_iter(names.iter().map(|[of_client, of_broker]| of_broker.strip_suffix(&**of_client)));
    match names.first() {
        Some(first) if names.len() > 1 && prefixes.len() == 1 && !prefixes.contains(&None) => {
            format!("{}, and {} more with this prefix", arrow(first), names.len() - 1)
        }
        _ => some_of(names.iter().map(arrow)),
    }
}

fn arrow([before, after]: &[String; 2]) -> String {
    format!("{} -> {}", plain(before), plain(after))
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
