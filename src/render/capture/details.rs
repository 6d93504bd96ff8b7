//! The last column in the list of messages: groups, topics, records and errors.

use super::heading::{UNASKED, UNFINISHED, broken_off, error_text};
use crate::capture::{FirstError, Identity, Message, OtherHalf, Summary};
use crate::inspect::walk::Walk;
use crate::protocol::layout::{Catalogue, Marks};
use crate::query::Filter;
use crate::query::expression::Row;
use crate::query::rows::RowFilter;
use crate::render::quoted::quoted;
use crate::render::text::{CommaList, bytes_counted, count, decimal, string};
use crate::render::theme::{Canvas, Role, Text, Theme};

/// The maximum number of topics and of groups to name. The line counts the others.
const TOPICS: usize = 3;

/// The error that the line of a message shows.
pub(super) struct ShownError {
    error: FirstError,
    /// The number of its other error codes.
    others: u64,
}

impl ShownError {
    /// The first error, for a message whose fields may not be at hand.
    fn first(message: &Message<'_>) -> Option<ShownError> {
        message.summary.error.clone().map(|error| ShownError { error, others: 0 })
    }

    /// The first error that matches a filter itself, or else the first of all.
    #[inline]
    pub fn of(row: &Row<'_>, filter: &Filter) -> Option<ShownError> {
        let message = row.message?;
        let first = message.summary.error.as_ref()?;
        let filter = RowFilter::new(filter, filter.query.as_ref(), message);
        let mut count = 0_u64;
        let mut wanted = None;
        row.any_place(Marks::ERROR_CODE, &mut |row| {
            count += 1;
            if let Some(at) = row.place
                && wanted.is_none()
                && filter.wants(row)
            {
                let path = at.error_path().unwrap_or_default();
                wanted = Some(FirstError::at(at.tree, at.data, at.node, path, &at.place));
            }
            false
        });
        Some(ShownError { error: wanted.unwrap_or_else(|| first.clone()), others: count.saturating_sub(1) })
    }

    /// The topic that its text names.
    pub fn topic(&self) -> Option<&str> {
        self.error.topic.as_deref()
    }

    fn text(&self) -> String {
        match (error_text(&self.error), self.others) {
            (text, 0) => text,
            (text, 1) => format!("{text} and 1 more error"),
            (text, others) => format!("{text} and {others} more errors"),
        }
    }
}

/// Writes the groups, topics and records of a message.
fn write_contents(list: &mut CommaList<'_>, summary: &Summary) {
    if !summary.groups.is_empty() {
        let out = list.item();
        out.extend_from_slice(if summary.groups.len() == 1 { b"group " } else { b"groups " });
        names(out, &summary.groups, summary.more_groups);
    }
    if !summary.topics.is_empty() {
        names(list.item(), &summary.topics, summary.more_topics);
    }
    if summary.record_bytes > 0 {
        let out = list.item();
        if summary.records > 0 || summary.sets == 0 {
            count(out, summary.records, "record");
        }
        if summary.records > 0 && summary.sets > 0 {
            out.extend_from_slice(b" and ");
        }
        if summary.sets > 0 {
            count(out, summary.sets, "compressed message set");
        }
        out.extend_from_slice(b" in ");
        decimal(out, summary.record_bytes);
        out.extend_from_slice(b" bytes");
    }
}

fn write_throttling(list: &mut CommaList<'_>, summary: &Summary) {
    if summary.throttle_ms > 0 {
        list.text(&format!("throttled for {} ms", summary.throttle_ms));
    }
}

/// Writes the groups, topics, records and first error of a message, and whether it is malformed.
pub(crate) fn write_summary(out: &mut Vec<u8>, summary: &Summary, is_malformed: bool) {
    let mut list = CommaList::new(out);
    write_contents(&mut list, summary);
    write_throttling(&mut list, summary);
    if let Some(error) = &summary.error {
        list.text(&error_text(error));
    }
    if is_malformed {
        list.text("malformed");
    }
}

/// Writes the last column. Returns where its errors, and remarks on missing bytes, begin.
pub fn write_details(
    out: &mut impl Canvas,
    message: &Message<'_>,
    catalogue: &Catalogue,
    theme: &Theme,
) -> usize {
    details_with(out, message, ShownError::first(message).as_ref(), catalogue, theme)
}

/// The last column of a message whose fields are at hand, so that its other errors can be counted.
pub(crate) fn counted_details(message: &Message<'_>, catalogue: &Catalogue, theme: &Theme) -> Text {
    let errors = Walk::new(message.tree, message.tree.data(message.frame.bytes), Marks::ERROR_CODE);
    let error =
        ShownError::first(message).map(|first| ShownError { others: errors.skip(1).count() as u64, ..first });
    let mut text = Text::new();
    details_with(&mut text, message, error.as_ref(), catalogue, theme);
    text
}

/// Writes the last column with one of the message's errors.
pub(super) fn details_with(
    out: &mut impl Canvas,
    message: &Message<'_>,
    error: Option<&ShownError>,
    catalogue: &Catalogue,
    theme: &Theme,
) -> usize {
    let summary = message.summary;
    let begin = out.bytes().len();
    let mut list = CommaList::new(out.bytes());
    if let Some((key, version)) = message.heading.enveloped {
        list.text(&format!("carries {} v{version}", catalogue.api_name(key)));
    }
    write_contents(&mut list, summary);
    if matches!(message.identity, Identity::Request) && !message.heading.answered {
        list.text("no response expected");
    }
    let errors = list.end();
    write_throttling(&mut list, summary);
    if let Some(reason) = message.other_half.and_then(OtherHalf::unanswered) {
        list.text(&format!("no response: {}", reason.text()));
    }
    if message.identity.has_doubtful_error() {
        list.text("outcome unknown: it also fits another API");
    }
    if message.is_unsolicited {
        list.text(UNASKED);
    }
    if message.interrupted_by.is_some() {
        if let Some(text) = broken_off(message) {
            list.text(&text);
        }
    } else if message.missing > 0 {
        list.text(&format!("{} missing in the capture", bytes_counted(message.missing)));
    }
    if message.is_unfinished {
        list.text(UNFINISHED);
    }
    if message.not_kept > 0 {
        list.text(&format!("last {} not decoded", bytes_counted(message.not_kept)));
    }
    let mut add = |role: Role, text: &str| {
        if out.bytes().len() > begin {
            out.bytes().extend_from_slice(b", ");
        }
        theme.paint(out, role, text);
    };
    if let Some(error) = error {
        add(role_of_error(message), &error.text());
    }
    if message.is_malformed() {
        add(Role::Diagnostic, if message.is_only_truncated() { "truncated" } else { "malformed" });
    }
    errors
}

/// The role of what went wrong in a message. Healthy traffic has routine error codes, which must not look like a fault.
pub(super) fn role_of_error(message: &Message<'_>) -> Role {
    if message.has_routine_error() { Role::Value } else { Role::Diagnostic }
}

/// Writes the first names, and the number of further ones.
fn names(out: &mut Vec<u8>, names: &[String], has_more: bool) {
    for (place, name) in names.iter().take(TOPICS).enumerate() {
        if place > 0 {
            out.push(b' ');
        }
        write_name(out, name);
    }
    if let more @ 1.. = names.len().saturating_sub(TOPICS) {
        out.extend_from_slice(if has_more { b" and more than " } else { b" and " });
        decimal(out, more);
        out.extend_from_slice(b" more");
    }
}

/// Writes a name, quoted only if necessary.
pub(super) fn write_name(out: &mut Vec<u8>, name: &str) {
    if !name.is_empty() && name.bytes().all(|letter| letter.is_ascii_graphic() && letter != b'"') {
        out.extend_from_slice(name.as_bytes());
    } else {
        quoted(out, name.as_bytes(), false);
    }
}

/// A name, quoted only if necessary.
pub(crate) fn plain(name: &str) -> String {
    string(|out| write_name(out, name))
}
