//! The roles within the value of a field, which give it its colors on a terminal.

use crate::protocol::layout::Kind;
use crate::query::expression::{Search, TextMatch};
use crate::render::View;
use crate::render::quoted::escaped_text;
use crate::render::theme::{Role, Span};
use crate::support::value_text::{ValuePart, ValueText};

/// The pieces of a node's value with their roles.
pub fn value_spans(view: View<'_>, index: usize, text: &ValueText, search: Option<&Search>) -> Vec<Span> {
    let mut spans = Vec::new();
    split_value(&view, index, text, search, |role, piece| spans.push(Span::new(role, piece)));
    spans
}

/// Passes the pieces of a node's value to `take`, each with its role.
///
/// The value stands out, and the note on its length prefix recedes. Counts and lengths have no role: they
/// only announce the lines below them. A match is marked. If the text does not show it, since the value is
/// long or binary, an excerpt is added.
pub(crate) fn split_value(
    view: &View<'_>,
    index: usize,
    text: &ValueText,
    search: Option<&Search>,
    mut take: impl FnMut(Option<Role>, &str),
) {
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
    let mut shows_match = false;
    match text.place_of(ValuePart::Quoted) {
        Some(quoted) => {
            // Bytes that are text have their size and their hex digits before it.
            take(if is_bytes { Some(Role::Location) } else { role }, &value[..quoted.start]);
            take(role, "\"");
            shows_match = split_at_matches(&value[quoted.start + 1..quoted.end - 1], role, search, &mut take);
            take(role, "\"");
            take(None, &value[quoted.end..]);
        }
        // A match in a size or in hex digits would be by chance.
        None if is_bytes => take(role, value),
        None => shows_match = split_at_matches(value, role, search, &mut take),
    }
    take(Some(Role::Location), encoding);
    if let Some(found) = found
        && !shows_match
    {
        take(Some(Role::Location), " (match: ");
        for span in excerpt(&found) {
            take(span.role, &span.text);
        }
        take(Some(Role::Location), ")");
    }
}

/// Passes the matches of a search in a text to `take`, and the pieces between them with another role. Returns whether
/// there is a match.
pub(crate) fn split_at_matches(
    text: &str,
    role: Option<Role>,
    search: Option<&Search>,
    mut take: impl FnMut(Option<Role>, &str),
) -> bool {
    let mut has_match = false;
    let mut end = 0;
    if let Some(search) = search {
        for place in search.places(text.as_bytes()) {
            // A regular expression can match a part of a character.
            let (Some(before), Some(found)) = (text.get(end..place.start), text.get(place.clone())) else {
                continue;
            };
            take(role, before);
            take(Some(Role::Match), found);
            has_match = true;
            end = place.end;
        }
    }
    take(role, &text[end..]);
    has_match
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
