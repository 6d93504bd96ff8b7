//! The roles within the value of a field, which give it its colors on a terminal.

use crate::protocol::layout::Kind;
use crate::query::expression::{Search, TextMatch};
use crate::render::View;
use crate::render::quoted::escaped_text;
use crate::render::theme::{Role, Span};
use crate::support::value_text::{ValuePart, ValueText};

/// Splits the text of a node's value into spans.
///
/// The value stands out, and the note on its length prefix recedes. Counts and lengths have no role: they
/// only announce the lines below them. A match is marked. If the text does not show it, since the value is
/// long or binary, an excerpt is added.
pub fn value_spans(view: View<'_>, index: usize, text: &ValueText, search: Option<&Search>) -> Vec<Span> {
    let node = &view.tree.nodes[index];
    let (value, encoding) = text.split_before(ValuePart::Encoding);
    let role = match view.marks.of_node(view.tree, index) {
        Some(emphasis) => Some(emphasis.of_value()),
        None if node.is_framing() => None,
        None => Some(Role::Value),
    };
    let found = search.and_then(|search| search.in_node(view.tree, view.data(), index));
    // The name beside a topic id is not in the message, but a search finds it too.
    let search = if found.is_some() || node.kind() == Kind::Uuid { search } else { None };
    let is_bytes = text.place_of(ValuePart::Size).is_some();
    let mut spans = match text.place_of(ValuePart::Quoted) {
        Some(quoted) => {
            // Bytes that are text have their size and their hex digits before it.
            let hex = if is_bytes { Some(Role::Location) } else { role };
            let opening = vec![Span::new(hex, &value[..quoted.start]), Span::new(role, "\"")];
            let closing = vec![Span::new(role, "\""), Span::new(None, &value[quoted.end..])];
            [opening, marked(&value[quoted.start + 1..quoted.end - 1], role, search), closing].concat()
        }
        // A match in a size or in hex digits would be by chance.
        None if is_bytes => vec![Span::new(role, value)],
        None => marked(value, role, search),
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
