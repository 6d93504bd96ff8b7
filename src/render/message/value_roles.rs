//! The roles within the value of a field, which give it its colors on a terminal.

use super::value::split_encoding;
use crate::inspect::query::{Search, TextMatch};
use crate::protocol::layout::Kind;
use crate::render::View;
use crate::render::quoted::escaped_text;
use crate::render::theme::{Role, Span};

/// Splits the text of a node's value into spans.
///
/// The value stands out, and the note on its length prefix recedes. Counts and lengths have no role: they only announce
/// the lines below them. A match is marked. If the text does not show it, since the value is long or binary, an excerpt
/// is added.
pub fn value_spans(view: View<'_>, index: usize, text: &str, search: Option<&Search>) -> Vec<Span> {
    let node = &view.tree.nodes[index];
    let (value, encoding) = split_encoding(text);
    let role = if node.is_framing() { None } else { Some(Role::Value) };
    let found = search.and_then(|search| search.in_node(view.tree, view.data(), index));
    // The name beside a topic id is not in the message, but a search finds it too.
    let mut spans = if found.is_some() || node.kind() == Kind::Uuid {
        let [before, content, after] = around_content(value);
        let content = marked(content, role, search);
        [vec![Span::new(role, before)], content, vec![Span::new(role, after)]].concat()
    } else {
        vec![Span::new(role, value)]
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
pub(crate) fn excerpt(found: &TextMatch) -> [Span; 3] {
    let TextMatch { excerpt, range, .. } = found;
    let ellipsis = |has_more| if has_more { "…" } else { "" };
    let before = format!("\"{}{}", ellipsis(found.has_more_before), escaped_text(&excerpt[..range.start]));
    let after = format!("{}{}\"", escaped_text(&excerpt[range.end..]), ellipsis(found.has_more_after));
    let text = escaped_text(&excerpt[range.clone()]);
    [Span::new(None, &before), Span::new(Some(Role::Match), &text), Span::new(None, &after)]
}

/// Separates the content of a value from its size and its hex digits, in which a match would be by chance.
fn around_content(value: &str) -> [&str; 3] {
    match (value.find('"'), value.rfind('"')) {
        (Some(first), Some(last)) if first < last => {
            [&value[..=first], &value[first + 1..last], &value[last..]]
        }
        _ if value.split(' ').nth(1).is_some_and(|unit| unit.starts_with("byte")) => [value, "", ""],
        _ => ["", value, ""],
    }
}
