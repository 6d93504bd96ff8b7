//! The line that says what a message is about: its point, and then whatever went wrong with it.
//!
//! Lists, the explorer, the viewer, titles, sequence diagrams and the column `about` all get it from here.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Filter;
use super::expression::Row;
use super::rows::RowFilter;
use crate::capture::{FirstError, Identity, Message, OtherHalf, Summary, TopicNames};
use crate::inspect::point::{Point, write_name, write_names};
use crate::inspect::walk::Walk;
use crate::protocol::decode::Heading;
use crate::protocol::layout::{Catalogue, Marks, Node};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Limits, Tree};
use crate::support::escape;
use crate::support::text::{CommaList, bytes_counted, count, decimal, string};

/// The note on a response whose correlation id matches no request.
pub(crate) const UNASKED: &str = "no request with this correlation id";
/// The note on a message whose rest had not arrived when the capture ended.
pub(crate) const UNFINISHED: &str = "unfinished at the end of the capture";
/// The note on a Produce request with acks=0.
pub(crate) const ONE_WAY: &str = "no response expected";
/// The room for the usual text about records, which saves growing it.
const RECORDS_TEXT: usize = 128;
/// A message with too many nodes is decoded again within one in this many bytes of the budget.
const BUDGET_SHARE: usize = 8;

/// The parts of the line, in their order. Each can be empty, and is safe to print.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct AboutLine {
    /// The action or outcome, the subject and numbers. Only this part may be shortened.
    pub point: String,
    /// Throttling, and what the capture lacks.
    pub remarks: String,
    /// An error code, and whether the message is malformed.
    pub fault: String,
}

impl AboutLine {
    /// The line of a message, with its first error.
    pub fn of(row: &Row<'_>) -> AboutLine {
        AboutLine::matching(row, &Filter::default())
    }

    /// The line of a message, with the first error that itself matches a filter, or else the first of all.
    pub fn matching(row: &Row<'_>, filter: &Filter) -> AboutLine {
        let row = row.whole();
        let Some(message) = row.message else { return AboutLine::default() };
        // Elements that are not in memory would be missing from the counts.
        let nodes =
            (row.context.budget.bytes() / BUDGET_SHARE / size_of::<Node>()).min(Limits::default().nodes);
        let can_gain = !message.tree.is_only_section() && message.tree.nodes.len() < nodes
            || message.tree.limits().records && message.tree.folded_fields().is_some();
        let larger = can_gain.then(|| row.decode_again(message, nodes, false).1);
        let source = Source {
            tree: larger.as_ref().unwrap_or(&*message.tree),
            bytes: message.frame.bytes,
            heading: message.heading,
            summary: message.summary,
            catalogue: row.context.catalogue,
            names: row.context.names,
            is_complete: message.missing + message.not_kept == 0,
            is_doubtful: matches!(message.identity, Identity::Unidentified)
                || message.identity.fits_other_api(),
            is_one_way: matches!(message.identity, Identity::Request) && !message.heading.answered,
        };
        let flaw = if message.is_only_truncated() { "truncated" } else { "malformed" };
        AboutLine {
            point: source.point(),
            remarks: remarks(message),
            fault: fault(shown_error(&row, filter), message.is_malformed().then_some(flaw)),
        }
    }

    /// The line of a frame that is not part of an input. `is_doubtful` is whether it also fits another API.
    pub(crate) fn of_frame(
        tree: &Tree,
        (bytes, heading): (&[u8], &Heading),
        summary: &Summary,
        (catalogue, names): (&Catalogue, &TopicNames),
        is_doubtful: bool,
    ) -> AboutLine {
        let is_one_way =
            heading.direction == Direction::Request && heading.api_key.is_some() && !heading.answered;
        let source = Source {
            tree,
            bytes,
            heading,
            summary,
            catalogue,
            names,
            is_complete: true,
            is_doubtful,
            is_one_way,
        };
        let error = summary
            .error
            .as_ref()
            .map(|first| counted_error(first, Walk::new(tree, tree.data(bytes), Marks::ERROR_CODE).count()));
        AboutLine {
            point: source.point(),
            remarks: throttling(summary).unwrap_or_default(),
            fault: fault(error, (!tree.is_sound()).then_some("malformed")),
        }
    }

    /// Its parts after the point.
    pub fn ending(&self) -> String {
        joined([&self.remarks, &self.fault])
    }

    /// Its end that must stay visible if the line does not fit.
    pub fn urgent(&self) -> &str {
        if self.fault.is_empty() { &self.remarks } else { &self.fault }
    }

    /// The line with its urgent part moved to the front. `None` if there is nothing to move.
    pub fn urgent_first(&self) -> Option<String> {
        let before =
            if self.fault.is_empty() { self.point.clone() } else { joined([&self.point, &self.remarks]) };
        let urgent = self.urgent();
        (!before.is_empty() && !urgent.is_empty()).then(|| format!("{urgent}; {before}"))
    }
}

impl fmt::Display for AboutLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&joined([&self.point, &self.remarks, &self.fault]))
    }
}

/// The texts that are not empty, with commas between them.
fn joined(texts: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let mut all = String::new();
    for text in texts.into_iter().filter(|text| !text.as_ref().is_empty()) {
        if !all.is_empty() {
            all.push_str(", ");
        }
        all.push_str(text.as_ref());
    }
    all
}

/// What the point of a message is made of.
struct Source<'s> {
    tree: &'s Tree,
    bytes: &'s [u8],
    heading: &'s Heading,
    summary: &'s Summary,
    catalogue: &'s Catalogue,
    names: &'s TopicNames,
    /// Whether all bytes of the message are there.
    is_complete: bool,
    /// Whether its API is one guess among others, so that its fields may mean something else.
    is_doubtful: bool,
    is_one_way: bool,
}

impl Source<'_> {
    fn point(&self) -> String {
        let Source { tree, summary, .. } = self;
        let mut records = Vec::with_capacity(if summary.record_bytes > 0 { RECORDS_TEXT } else { 0 });
        write_records(&mut records, summary);
        let point = Point {
            tree,
            data: tree.data(self.bytes),
            names: self.names,
            records: &records,
            is_whole: self.is_complete
                && tree.is_sound()
                && !tree.hides_on_suspicion()
                && tree.folded_fields().is_none(),
            has_error: summary.error.is_some(),
        };
        string(|out| {
            let mut list = CommaList::new(out);
            if let Some((key, version)) = self.heading.enveloped {
                list.text(&format!("carries {} v{version}", escape::line(&self.catalogue.api_name(key))));
            }
            if self.is_doubtful {
                write_contents(&mut list, summary, &records);
            } else if !point.write(&mut list) {
                write_contents(&mut list, summary, &records);
                point.write_numbers(&mut list);
            }
            if self.is_one_way {
                list.text(ONE_WAY);
            }
        })
    }
}

/// Writes the groups, topics and records of a message that has no line of its own.
fn write_contents(list: &mut CommaList<'_>, summary: &Summary, records: &[u8]) {
    let write = |out: &mut Vec<u8>, name: &String| write_name(out, name.as_bytes());
    if !summary.groups.is_empty() {
        let out = list.item();
        out.extend_from_slice(if summary.groups.len() == 1 { b"group " } else { b"groups " });
        write_names(out, &summary.groups[..], summary.more_groups, write);
    }
    if !summary.topics.is_empty() {
        write_names(list.item(), &summary.topics[..], summary.more_topics, write);
    }
    if !records.is_empty() {
        list.item().extend_from_slice(records);
    }
}

/// Writes `3 records in 342 bytes`, or nothing without any.
fn write_records(out: &mut Vec<u8>, summary: &Summary) {
    if summary.record_bytes == 0 {
        return;
    }
    let parts = [
        (summary.records.saturating_sub(summary.markers + summary.control_records), "record"),
        (summary.markers, "transaction marker"),
        (summary.control_records, "control record"),
        (summary.sets, "compressed message set"),
    ];
    let begin = out.len();
    for (number, noun) in parts.into_iter().filter(|(number, _)| *number > 0) {
        if out.len() > begin {
            out.extend_from_slice(b" and ");
        }
        count(out, number, noun);
    }
    if out.len() == begin {
        count(out, 0, "record");
    }
    out.extend_from_slice(b" in ");
    decimal(out, summary.record_bytes);
    out.extend_from_slice(b" bytes");
}

fn throttling(summary: &Summary) -> Option<String> {
    (summary.throttle_ms > 0).then(|| format!("throttled for {} ms", summary.throttle_ms))
}

fn remarks(message: &Message<'_>) -> String {
    let mut remarks = Vec::new();
    if let Some(throttling) = throttling(message.summary) {
        remarks.push(throttling);
    }
    if let Some(reason) = message.other_half.and_then(OtherHalf::unanswered) {
        remarks.push(format!("no response: {}", reason.text()));
    }
    if message.identity.has_doubtful_error() {
        remarks.push("outcome unknown: it also fits another API".to_owned());
    }
    if message.is_unsolicited {
        remarks.push(UNASKED.to_owned());
    }
    remarks.append(&mut missing_bytes(message));
    if remarks.is_empty() { String::new() } else { remarks.join(", ") }
}

/// The notes on the bytes of a message that are not there.
pub(crate) fn missing_bytes(message: &Message<'_>) -> Vec<String> {
    let mut notes = Vec::new();
    if let Some(side) = message.interrupted_by {
        let (sent, size) = (message.size.saturating_sub(message.missing), bytes_counted(message.size));
        notes.push(format!("truncated after {sent} of {size}: connection closed by the {}", side.word()));
    } else if message.missing > 0 {
        notes.push(format!("{} missing in the capture", bytes_counted(message.missing)));
    }
    if message.is_unfinished {
        notes.push(UNFINISHED.to_owned());
    }
    if message.not_kept > 0 {
        notes.push(format!("last {} not decoded", bytes_counted(message.not_kept)));
    }
    notes
}

fn fault(error: Option<String>, flaw: Option<&str>) -> String {
    match flaw {
        Some(flaw) => joined([error.as_deref().unwrap_or_default(), flaw]),
        None => error.unwrap_or_default(),
    }
}

/// The first error that matches a filter itself, or else the first of all, and the number of others.
fn shown_error(row: &Row<'_>, filter: &Filter) -> Option<String> {
    let message = row.message?;
    let first = message.summary.error.as_ref()?;
    let filter = RowFilter::new(filter, filter.query.as_ref(), message);
    let (mut errors, mut wanted) = (0, None);
    row.any_place(Marks::ERROR_CODE, &mut |row| {
        errors += 1;
        if let Some(at) = row.place
            && wanted.is_none()
            && filter.wants(row)
        {
            let path = at.error_path().unwrap_or_default();
            wanted = Some(FirstError::at(at.tree, at.data, at.node, path, &at.place));
        }
        false
    });
    Some(counted_error(wanted.as_ref().unwrap_or(first), errors))
}

fn counted_error(error: &FirstError, errors: usize) -> String {
    match errors.saturating_sub(1) {
        0 => error_text(error),
        1 => format!("{} and 1 more error", error_text(error)),
        others => format!("{} and {others} more errors", error_text(error)),
    }
}

/// The name of an error and what it applies to, as in `INVALID_RECORD for payments-14`. An error in an element that names
/// nothing has its path instead.
pub(crate) fn error_text(error: &FirstError) -> String {
    let name = error.name.clone().unwrap_or_else(|| format!("error {}", error.code));
    let place = match (&error.topic, error.partition, &error.group) {
        (Some(topic), Some(partition), _) => Some(format!("{}-{partition}", plain(topic))),
        (Some(topic), None, _) => Some(plain(topic)),
        (None, _, Some(group)) => Some(format!("group {}", plain(group))),
        (None, _, None) => None,
    };
    match (&error.subject, &place) {
        (Some(part), Some(place)) => format!("{name} for {part} {place}"),
        (Some(only), None) | (None, Some(only)) => format!("{name} for {only}"),
        (None, None) if error.path.contains('[') => format!("{name} at {}", error.path),
        (None, None) => name,
    }
}

/// A name, quoted only if necessary.
pub(crate) fn plain(name: &str) -> String {
    string(|out| write_name(out, name.as_bytes()))
}
