//! The object tree as nested lists, and the notes about the byte under the pointer.

use maud::{Markup, html};

use super::Section;
use crate::render::message::html::class;
use crate::render::message::html::escape::Escaped;
use crate::render::message::tree::parts::Line;

/// The heading and the nested lists.
pub fn outline(section: &Section<'_>) -> Markup {
    let id = format!("{}-tree", section.id);
    html! {
        h3 id=(id) { "object tree" }
        ul.tree aria-labelledby=(id) { (item(section, 0)) "\n" }
    }
}

/// A line with those below it.
fn item(section: &Section<'_>, index: usize) -> Markup {
    let lines = &section.lines;
    let below = (index + 1..lines.len()).take_while(|below| lines[*below].depth > lines[index].depth);
    let children: Vec<usize> = below.filter(|below| lines[*below].depth == lines[index].depth + 1).collect();
    html! {
        "\n"
        li {
            div.line id={ (section.id) "-" (index) } tabindex="0" { (text(&lines[index], &lines[index].summary)) }
            @if !children.is_empty() { ul { @for child in children { (item(section, child)) } } }
        }
    }
}

/// The notes that CSS shows beside the grid: the path and the meaning of each field with bytes of its own.
pub fn notes(section: &Section<'_>) -> Markup {
    html! {
        div.notes aria-hidden="true" {
            p.hint {
                "Point at a byte to see its field here, or at a field to see its bytes. On the keyboard, Tab leads "
                "into the grid and the tree, the arrow keys from byte to byte and line to line, Enter from one to "
                "the other."
            }
            @for (index, line) in section.lines.iter().enumerate().filter(|(_, line)| line.leaf) {
                "\n"
                p.note id={ (section.id) "-n" (index) } {
                    // The root is omitted, as it only repeats the title line.
                    span.path { @for ancestor in section.ancestors[index].iter().skip(1) {
                        (Escaped(&section.lines[*ancestor].indexed_name())) " \u{203a} "
                    } }
                    (text(line, &line.details().join(" "))) " " span.region { "(" (line.region.name()) ")" }
                }
            }
        }
    }
}

fn text(line: &Line, doc: &str) -> Markup {
    let Line { region, name, value, location, label, .. } = line;
    html! {
        @if line.is_sentence() {
            // A diagnostic about the previous line, not a field.
            span.remark { (Escaped(name)) }
        } @else {
            code.name.(class(*region)) { (Escaped(&line.title())) }
            @if !value.is_empty() { " " code.value { "= " (Escaped(value)) } }
            " " code.location { (location) }
            @if !label.is_empty() { " " span.which { (Escaped(label)) } }
            @else if !doc.is_empty() { " " span.doc { (Escaped(doc)) } }
        }
    }
}
