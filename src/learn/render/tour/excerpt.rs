//! The rows of an excerpt: the bytes of a field, and its line in the object tree.

use super::TourView;
use super::skips::ShownFields;
use crate::inspect::explain::{Explainer, Explanation};
use crate::learn::tour::{Excerpt, Field};
use crate::protocol::layout::{Flags, Kind};
use crate::render::View;
use crate::render::message::field_bytes::offset;
use crate::render::message::region::Region;
use crate::render::message::value::{note, value};
use crate::render::quoted::{STRING_WHOLE, quoted};
use crate::render::text::count;
use crate::support::escape;
use crate::support::value_text::{ValuePart, ValueSink, ValueText};

/// The maximum number of bytes to show of a field.
const MOST_BYTES: usize = 16;
/// The maximum length of a string, with its first quote. Ids of members are longer, and do not differ at the
/// end only.
const MOST_LETTERS: usize = 40;

/// A field with its bytes.
pub struct Row {
    /// The mark for the fields before it that the tour leaves out.
    pub skipped_before: Option<String>,
    /// The mark for the rest of the message, if the tour shows no later field.
    pub skipped_after: Option<String>,
    /// The structure that it is in, if it is another than that of the previous row: `Topics[0]`.
    pub parent: Option<String>,
    /// Whether it is in a structure, and not in the message itself.
    pub is_nested: bool,
    /// The index of its node.
    pub node: usize,
    /// The region of its bytes.
    pub region: Region,
    /// The offset of its first byte: `0004`, or `lz4+0004` in decompressed bytes.
    pub offset: String,
    /// Its first bytes; `None` for those that are secret.
    pub bytes: Vec<Option<u8>>,
    /// Whether it has more bytes.
    pub has_more: bool,
    /// The name: `size`. Empty for bytes that are not divided into fields; the value is then their text.
    pub name: String,
    /// The type: `int32`.
    pub type_name: String,
    /// The doc of the field.
    pub doc: String,
    /// The value, with its meaning and encoding.
    pub value: ValueText,
    /// How the value follows from the bytes.
    pub explanation: Explanation,
}

/// Returns the rows of an excerpt.
pub fn rows(view: TourView<'_>, excerpt: &Excerpt) -> Vec<Row> {
    let message = view.message(excerpt.message);
    let shown_fields = view.tour.marks_skips.then(|| ShownFields::of(view.tour, excerpt.message));
    rows_of_fields(view.view(message), &excerpt.fields, shown_fields.as_ref(), MOST_BYTES)
}

/// Returns a row for each field, with at most `max_bytes` bytes. With `shown_fields`, the others are marked as skipped.
pub fn rows_of_fields(
    view: View<'_>,
    fields: &[Field],
    shown_fields: Option<&ShownFields<'_>>,
    max_bytes: usize,
) -> Vec<Row> {
    let tree = view.tree;
    let secrets = match view.show_secrets {
        true => Vec::new(),
        false => tree.secret_ranges(view.frame.bytes),
    };
    let mut explainer =
        Explainer::new(tree, view.data(), view.heading, view.catalogue).with_secrets(view.show_secrets);
    let mut parent = "";
    fields
        .iter()
        .map(|field| {
            let node = tree.nodes[field.node];
            let is_secret = |at: usize| {
                // Decompressed bytes have no ranges of their own.
                node.is_secret() && !view.show_secrets && !node.is_in_frame()
                    || secrets.iter().any(|secret| secret.contains(&at))
            };
            let bytes = node.bytes(view.data());
            let shown = if bytes.len() > max_bytes { max_bytes - 1 } else { bytes.len() };
            let first = node.start() as usize;
            let is_new = field.parent != parent;
            parent = &field.parent;
            let [skipped_before, skipped_after] =
                shown_fields.map_or([None, None], |fields| fields.marks_around(field.node));
            Row {
                skipped_before,
                skipped_after,
                parent: Some(&field.parent).filter(|parent| is_new && !parent.is_empty()).cloned(),
                is_nested: !field.parent.is_empty(),
                node: field.node,
                region: region(view, field.node),
                offset: offset(view, node.start()),
                bytes: (0..shown).map(|at| (!is_secret(first + at)).then(|| bytes[at])).collect(),
                has_more: shown < bytes.len(),
                name: field.name.clone(),
                type_name: tree.field_of(&node).type_name.to_string(),
                doc: tree.field_of(&node).doc.to_string(),
                value: value_text(view, field.node),
                explanation: explainer.explain(field.node),
            }
        })
        .collect()
}

/// The region of a node, which depends on its ancestors.
pub fn region(view: View<'_>, node: usize) -> Region {
    let tree = view.tree;
    let (mut region, mut parent) = (Region::body(view.heading.direction), 0);
    while parent != node {
        let Some(child) = tree.children(parent).find(|child| tree.end(*child) > node) else { break };
        region = Region::of(&tree.nodes[child], region);
        parent = child;
    }
    region
}

fn value_text(view: View<'_>, index: usize) -> ValueText {
    let (tree, data) = (view.tree, view.data());
    let node = &tree.nodes[index];
    let field = tree.field_of(node);
    let mut text = ValueText::default();
    let is_open = view.show_secrets || !node.is_secret();
    match node.kind() {
        Kind::Array if is_open => {
            let number = tree.count(index, data).unwrap_or(0);
            text.part(ValuePart::Plain, |out| count(out, number, "element"));
            let empty = field.absence.filter(|_| number == 0);
            note(&mut text, empty.and_then(|absence| absence.empty.as_deref()));
            let is_element = |child: &usize| tree.nodes[*child].flags().contains(Flags::ELEMENT);
            let elements = tree.children(index).filter(is_element);
            for (place, element) in
                elements.filter(|child| tree.nodes[*child].kind() == Kind::Int).enumerate()
            {
                text.plain(if place == 0 { ": " } else { ", " });
                let element = &tree.nodes[element];
                value(&mut text, &view, data, element, tree.field_of(element), false);
            }
        }
        Kind::Records | Kind::Payload if is_open => {
            text.part(ValuePart::Size, |out| count(out, tree.count(index, data).unwrap_or(0), "byte"));
        }
        // The bytes are beside it, so text is enough.
        Kind::VarintBytes if is_open && std::str::from_utf8(data.slice(node.content(data))).is_ok() => {
            let content = data.slice(node.content(data));
            // Text with quotes, such as JSON, is easier to read without others around it.
            match std::str::from_utf8(content).ok().filter(|content| content.contains('"')) {
                Some(json) => text.plain(&escape::line(&beginning(json, MOST_LETTERS))),
                None => quoted(&mut text, content, false),
            }
            text.part(ValuePart::Encoding, |out| out.extend(format!("varint len={}", content.len()).bytes()));
        }
        _ => value(&mut text, &view, data, node, field, false),
    }
    // A longer string has been truncated, and says by how much.
    let is_whole = node.kind() == Kind::String && is_open && node.content(data).len() <= STRING_WHOLE;
    if is_whole { shortened(&text) } else { text }
}

/// The beginning of a long text.
fn beginning(text: &str, letters: usize) -> String {
    match text.char_indices().nth(letters) {
        Some((end, _)) => format!("{}\u{2026}", &text[..end]),
        None => text.to_owned(),
    }
}

/// Shortens the string of a value.
fn shortened(value: &ValueText) -> ValueText {
    value.map(|part, text| match part {
        ValuePart::Quoted => Some(beginning(text, MOST_LETTERS - 1)),
        _ => Some(text.to_owned()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_strings_are_shortened() {
        let text = |letters: usize| {
            let mut value = ValueText::default();
            quoted(&mut value, "a".repeat(letters).as_bytes(), false);
            value.part(ValuePart::Encoding, |out| out.extend(format!("int16 len={letters}").bytes()));
            value
        };
        assert_eq!(shortened(&text(39)), text(39));
        assert_eq!(*shortened(&text(40)), format!("\"{}\u{2026}\" (int16 len=40)", "a".repeat(39)));
        assert_eq!(&*shortened(&ValueText::of("null")), "null");
    }
}
