//! The roles within the value of a field, which give it its colors on a terminal.

use super::value::split_encoding;
use crate::protocol::layout::Kind;
use crate::query::expression::{Search, TextMatch};
use crate::render::View;
use crate::render::quoted::escaped_text;
use crate::render::theme::{Role, Span};

/// Splits the text of a node's value into spans.
///
/// The value stands out, and the note on its length prefix recedes. Counts and lengths have no role: they
/// only announce the lines below them. A match is marked. If the text does not show it, since the value is
/// long or binary, an excerpt is added.
pub fn value_spans(view: View<'_>, index: usize, text: &str, search: Option<&Search>) -> Vec<Span> {
    let node = &view.tree.nodes[index];
    let (value, encoding) = split_encoding(text);
    let role = match view.marks.of_node(view.tree, index) {
        Some(emphasis) => Some(emphasis.of_value()),
        None if node.is_framing() => None,
        None => Some(Role::Value),
    };
    let found = search.and_then(|search| search.in_node(view.tree, view.data(), index));
    // The name beside a topic id is not in the message, but a search finds it too.
    let search = if found.is_some() || node.kind() == Kind::Uuid { search } else { None };
    let mut spans = match (value.find('"'), value.rfind('"')) {
        _ if value.starts_with(['{', '[']) => marked(value, role, search),
        (Some(first), Some(last)) if first < last => {
            // Bytes that are text have their size and their hex digits before it.
            let hex = if is_bytes(value) { Some(Role::Location) } else { role };
            let opening = vec![Span::new(hex, &value[..first]), Span::new(role, "\"")];
            let closing = vec![Span::new(role, "\""), Span::new(None, &value[last + 1..])];
            [opening, marked(&value[first + 1..last], role, search), closing].concat()
        }
        // A match in a size or in hex digits would be by chance.
        _ if is_bytes(value) => vec![Span::new(role, value)],
        _ => marked(value, role, search),
    };
    spans.push(Span::new(Some(Role::Location), encoding));
    if let Some(found) = found
        && spans.iter().all(|span| span.role != Some(Role::Match))
    {
        spans.push(Span::new(Some(Role::Location), " (match: "));
        spans.extend(excerpt(&found));
        spans.push(Span::new(Some(Role::Location), ")"));
    }
    spans
}

/// Splits a text into the matches of a search, and spans with another role between them.
pub(crate) fn marked(text: &str, role: Option<Role>, search: Option<&Search>) -> Vec<Span> {
    let (mut spans, mut end) = (Vec::new(), 0);
    for place in search.map(|search| search.places(text.as_bytes())).unwrap_or_default() {
        // A regular expression can match a part of a character.
        let (Some(before), Some(found)) = (text.get(end..place.start), text.get(place.clone())) else {
            continue;
        };
        spans.extend([Span::new(role, before), Span::new(Some(Role::Match), found)]);
        end = place.end;
    }
    spans.push(Span::new(role, &text[end..]));
    spans
}

/// A match with the text around it, in quotes.
pub fn excerpt(found: &TextMatch) -> [Span; 3] {
    let TextMatch { excerpt, range, .. } = found;
    let ellipsis = |has_more| if has_more { "…" } else { "" };
    let before = format!("\"{}{}", ellipsis(found.has_more_before), escaped_text(&excerpt[..range.start]));
    let after = format!("{}{}\"", escaped_text(&excerpt[range.end..]), ellipsis(found.has_more_after));
    let text = escaped_text(&excerpt[range.clone()]);
    [Span::new(None, &before), Span::new(Some(Role::Match), &text), Span::new(None, &after)]
}

/// Whether the text of a value begins with a number of bytes.
fn is_bytes(value: &str) -> bool {
    value.trim_start_matches(|letter: char| letter.is_ascii_digit()).starts_with(" byte")
}
