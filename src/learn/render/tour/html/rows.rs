//! Rows of bytes, each beside its field.

use maud::{Markup, html};

use crate::learn::render::tour::excerpt::Row;
use crate::render::message::html::class;
use crate::render::message::html::escape::Escaped;
use crate::render::message::html::without_options;

/// Bytes per row.
const ROW: usize = 8;

/// The table. `id` returns the id of a row, if links lead to it.
pub fn table(rows: &[Row], mut id: impl FnMut(&Row) -> Option<String>) -> Markup {
    html! {
        table.excerpt {
            thead.unseen { tr { @for name in ["offset", "bytes", "field"] { th scope="col" { (name) } } } }
            tbody { @for one in rows { (row(one, id(one))) "\n" } }
        }
    }
}

fn row(row: &Row, id: Option<String>) -> Markup {
    let more = row.has_more.then(|| "\u{2026}".to_owned());
    let cells: Vec<String> = row.bytes.iter().map(|byte| hex(*byte)).chain(more).collect();
    let bytes = Vec::from_iter(cells.chunks(ROW).map(|row| row.join(" "))).join("\n");
    let region = class(row.region);
    html! {
        (skip(row.skipped_before.as_deref()))
        @if let Some(parent) = &row.parent { tr.parent { td {} td {} td.field { @for part in parent.split_inclusive('.') { (part) wbr; } } } }
        tr id=[id] {
            td.offset { (row.offset) }
            @if row.name.is_empty() {
                td.hex { (bytes) }
                td.letters { (Escaped(&row.value)) }
            } @else {
                td.hex { span.byte.first.last.(region) { (bytes) } }
                td.field.nested[row.is_nested] { details {
                    summary {
                        span.name.(region) { (row.name) " " (row.type_name) } " = " span.value { (Escaped(&row.value)) }
                    }
                    @if !row.doc.is_empty() { p.about { (row.doc) } }
                    @for step in &row.explanation.steps { p { (Escaped(&without_options(step))) } }
                    @for reason in &row.explanation.reasons { p.about { (Escaped(reason)) } }
                } }
            }
        }
        (skip(row.skipped_after.as_deref()))
    }
}

fn skip(mark: Option<&str>) -> Markup {
    html! { @if let Some(mark) = mark { tr.parent { td {} td {} td.field { (mark) } } } }
}

fn hex(byte: Option<u8>) -> String {
    byte.map_or_else(|| "**".to_owned(), |byte| format!("{byte:02x}"))
}
