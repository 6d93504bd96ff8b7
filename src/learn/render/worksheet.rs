//! A worksheet as one HTML file for A4: the task with its figure, the reference, and the answer on a new page.

use std::io::{self, Write};

use maud::{Markup, html};

use super::tour::html::STYLE as TOUR_STYLE;
use crate::capture::diagnosis::ByteMarks;
use crate::learn::worksheet::{Entry, Planted, Reference, Task, Worksheet};
use crate::render::message::html::Head;
use crate::render::message::html::escape::Escaped;
use crate::render::message::page::{name, title};
use crate::render::message::repair::Block;
use crate::render::message::svg::{Blank, draw_rows, draw_within, style_of_rows};
use crate::render::{Theme, View};

const STYLE: &str = include_str!("worksheet.css");
/// The width of the text, the height that the last page has for the answer, and that of a line of a diagnosis, in mm.
/// The answer is scaled to one page, so that a teacher can hand out all others.
const WIDTH: f64 = 186.0;
const ANSWER_HEIGHT: f64 = 246.0;
const LINE_HEIGHT: f64 = 3.8;

/// Writes a sheet.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_html(out: &mut dyn Write, sheet: &Worksheet<'_>) -> io::Result<()> {
    let view = sheet.view;
    let (verb, instruction) = match sheet.task {
        Task::Decode => {
            ("Decode", "Mark where each field ends, and write its name and its value below its bytes.")
        }
        Task::Encode => ("Encode", "Write the bytes of each field into its empty cells, in hex."),
        Task::Mistake(_) => (
            "Find the mistake",
            "The sender of these bytes made one mistake: mark it, say what is wrong, and write the correct bytes.",
        ),
    };
    let heading = format!("{verb}: {}", name(view));
    let figure = match (&sheet.planted, sheet.task) {
        (Some(planted), _) => draw_rows(planted.view(view), planted.extent.clone(), Blank::Labels),
        (None, Task::Encode) => draw_rows(view, view.extent(), Blank::Bytes),
        (None, _) => draw_rows(view, view.extent(), Blank::Labels),
    };
    let body = html! {
        body { main.sheet {
            p.student { "Name:" }
            h1 { (Escaped(&heading)) }
            p { (instruction) }
            (figure)
            @if sheet.planted.is_some() { p.room { "The mistake:" } }
            (reference(&sheet.reference))
            "\n"
            div.solutions {
                h2 { "Answer: " (Escaped(&title(view))) }
                @match &sheet.planted {
                    Some(planted) => (diagnosis(view, planted)?),
                    None => (draw_within(view, ANSWER_HEIGHT / WIDTH)),
                }
                @if let Task::Mistake(seed) = sheet.task { p.origin { "Made with --seed " (seed) "." } }
            }
        } }
    };
    let style = [TOUR_STYLE, &style_of_rows(), STYLE].concat();
    out.write_all(Head { title: &heading, description: instruction }.page(&style, &body).0.as_bytes())
}

/// The diagnosis of the faulty message, and the valid one with its corrected bytes marked.
fn diagnosis(valid: View<'_>, planted: &Planted) -> io::Result<Markup> {
    let mut text = Vec::new();
    if let Some(block) = Block::of(planted.view(valid).with_diagnosis(Some(&planted.diagnosis))) {
        block.write(&mut text, &Theme::plain())?;
    }
    let text = String::from_utf8_lossy(&text);
    let height = (ANSWER_HEIGHT - LINE_HEIGHT * text.lines().count() as f64).max(ANSWER_HEIGHT / 2.0);
    let repair = planted.diagnosis.repair.as_ref();
    let marks = repair.map(|repair| ByteMarks::of_repaired(&repair.repaired, valid.tree)).unwrap_or_default();
    Ok(html! {
        pre { @for line in text.lines() { (Escaped(line)) "\n" } }
        (draw_within(valid.with_marks(&marks), height / WIDTH))
    })
}

fn reference(reference: &Reference) -> Markup {
    html! {
        section.reference { h2 { "Fields" } (entries(&reference.fields)) }
        "\n"
        section.reference {
            @if !reference.encodings.is_empty() { h2 { "Encodings" } }
            table { @for (types, rule) in reference.encodings.iter().map(|encoding| encoding.rule()) {
                tr { th { (types) } td { (rule) } }
            } }
            @if reference.has_text() {
                div.letters { @for letter in b' '..=b'~' {
                    code { (format!("{letter:02x} ")) b { @if letter == b' ' { "sp" } @else { (char::from(letter)) } } }
                } }
            }
        }
    }
}

fn entries(list: &[Entry]) -> Markup {
    html! {
        ul { @for Entry { name, type_name, children } in list {
            li {
                span { (Escaped(name)) @if !type_name.is_empty() { " " i { (Escaped(type_name)) } } }
                @if !children.is_empty() { (entries(children)) }
            }
        } }
    }
}
