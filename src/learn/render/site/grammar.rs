//! The grammar of a message in the notation of Kafka's protocol guide:
//! `Metadata Request (Version: 12) => [topics] allow_auto_topic_creation …`.

use std::fmt::Write;

use crate::protocol::layout::Layout;
use crate::protocol::layout::compile::snake_case;
use crate::protocol::layout::compiled::{Body, Op, Step};

/// Returns the grammar of a request or response. Arrays are in brackets. Known tagged fields follow
/// `_tagged_fields`, each with its tag.
pub fn grammar(layout: &Layout) -> String {
    let name = layout.name.strip_suffix("Request").map(|name| (name, "Request"));
    let name = name.or_else(|| layout.name.strip_suffix("Response").map(|name| (name, "Response")));
    let (name, direction) = name.unwrap_or((&layout.name, "Message"));
    let mut text = format!("{name} {direction} (Version: {}) =>", layout.version);
    let body = &layout.bodies[0];
    names(layout, body, &mut text);
    text.push('\n');
    fields(layout, body, 1, &mut text);
    text
}

/// Appends the names of a structure's fields.
fn names(layout: &Layout, body: &Body, text: &mut String) {
    let name = |step: &Step| snake_case(&layout.fields[usize::from(step.field)].name);
    for step in layout.steps_of(body) {
        let _ = match step.op {
            Op::Array => write!(text, " [{}]", name(step)),
            _ => write!(text, " {}", name(step)),
        };
    }
    if body.flexible {
        text.push_str(" _tagged_fields");
    }
    for tagged in layout.tagged_of(body) {
        let _ = match tagged.step.op {
            Op::Array => write!(text, " [{}<tag: {}>]", name(&tagged.step), tagged.tag),
            _ => write!(text, " {}<tag: {}>", name(&tagged.step), tagged.tag),
        };
    }
}

/// Appends a line for each field of a structure, followed by those of its own structure.
fn fields(layout: &Layout, body: &Body, depth: usize, text: &mut String) {
    let plain = layout.steps_of(body).iter().map(|step| (step, None));
    let tagged = layout.tagged_of(body).iter().map(|tagged| (&tagged.step, Some(tagged.tag)));
    for (step, tag) in plain.chain(tagged) {
        let name = snake_case(&layout.fields[usize::from(step.field)].name);
        let _ = write!(text, "{}{name}", "  ".repeat(depth));
        if let Some(tag) = tag {
            let _ = write!(text, "<tag: {tag}>");
        }
        text.push_str(" =>");
        let inner = match step.op {
            Op::Array => layout.arrays[usize::from(step.target)].element,
            _ => *step,
        };
        if inner.op == Op::Struct {
            let body = &layout.bodies[usize::from(inner.target)];
            names(layout, body, text);
            text.push('\n');
            fields(layout, body, depth + 1, text);
        } else {
            let _ = writeln!(text, " {}", type_name(&inner));
        }
    }
}

/// Returns the guide's name of a type, which includes how its length is encoded.
fn type_name(step: &Step) -> String {
    let word = match step.op {
        Op::Bool => "BOOLEAN",
        Op::Int8 => "INT8",
        Op::Int16 => "INT16",
        Op::Uint16 => "UINT16",
        Op::Int32 => "INT32",
        Op::Uint32 => "UINT32",
        Op::Int64 => "INT64",
        Op::Float64 => "FLOAT64",
        Op::Uuid => "UUID",
        Op::String => "STRING",
        Op::Bytes => "BYTES",
        Op::Records => "RECORDS",
        Op::Struct | Op::Array => "",
    };
    let has_length = matches!(step.op, Op::String | Op::Bytes | Op::Records);
    let compact = if has_length && step.compact { "COMPACT_" } else { "" };
    let nullable = if has_length && step.nullable { "NULLABLE_" } else { "" };
    format!("{compact}{nullable}{word}")
}
