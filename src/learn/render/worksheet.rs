//! Worksheets as HTML files for A4: the task with its figure and the reference, and the answer on a new page.

use std::io::{self, Write};

use maud::{Markup, html};

use super::tour::html::STYLE as TOUR_STYLE;
use crate::capture::diagnosis::{ByteMarks, WireEdit};
use crate::learn::worksheet::{Entry, Planted, Reference, Task, Worksheet};
use crate::protocol::codec::hex;
use crate::render::message::html::Head;
use crate::render::message::html::escape::Escaped;
use crate::render::message::page::{name, title};
use crate::render::message::repair::Block;
use crate::render::message::svg::{Blank, draw_rows, draw_within, style_of_rows, values};
use crate::render::{Theme, View, csv};

const STYLE: &str = include_str!("worksheet.css");
/// The width of the text, the height that the last page has for the answer, and that of a line of a diagnosis, in mm.
/// The answer is scaled to one page, so that a teacher can hand out all others.
const WIDTH: f64 = 186.0;
const ANSWER_HEIGHT: f64 = 246.0;
const LINE_HEIGHT: f64 = 3.8;

/// Which pages of a set a file has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Pages {
    /// Those for the students.
    Sheets,
    /// The table for grading, and the answers.
    Key,
    /// The sheets, and then the key.
    Both,
}

/// Writes a sheet with its answer. `seed` is the one that makes it again.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_html(out: &mut dyn Write, sheet: &Worksheet<'_>, seed: Option<u64>) -> io::Result<()> {
    let content = html! {
        (task(sheet, &heading(sheet)))
        "\n"
        div.solutions { (answer(sheet, "Answer")?) (origin(seed)) }
    };
    write_page(out, &heading(sheet), sheet.task, &content)
}

/// Writes numbered sheets of one task, or their key. Only the key has the `seed`.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_set(
    out: &mut dyn Write,
    sheets: &[Worksheet<'_>],
    pages: Pages,
    seed: Option<u64>,
) -> io::Result<()> {
    let Some(first) = sheets.first() else { return Ok(()) };
    let key_title = format!("Key to {}", heading(first));
    let content = html! {
        @if pages != Pages::Key { @for (number, sheet) in (1..).zip(sheets) {
            section.page { (task(sheet, &format!("Sheet {number}. {}", heading(sheet)))) } "\n"
        } }
        @if pages != Pages::Sheets {
            section.page.key {
                h1 { (Escaped(&key_title)) }
                table.grading { @for (number, sheet) in (1..).zip(sheets) { tr { th { (number) } (Solution::of(sheet).cells()) } "\n" } }
                (origin(seed))
            }
            @for (number, sheet) in (1..).zip(sheets) {
                "\n" section.page.key { (answer(sheet, &format!("Sheet {number}"))?) }
            }
        }
    };
    write_page(out, &if pages == Pages::Key { key_title } else { heading(first) }, first.task, &content)
}

/// The table for grading as CSV. Each row has the `seed`, since the sheets do not.
pub fn grading_csv(sheets: &[Worksheet<'_>], seed: Option<u64>) -> Vec<u8> {
    let mut table = Vec::new();
    for (number, sheet) in (1_usize..).zip(sheets) {
        let mut cells = vec![("sheet", number.to_string())];
        cells.extend(Solution::of(sheet).texts());
        cells.extend(seed.map(|seed| ("seed", seed.to_string())));
        if number == 1 {
            csv::push_row(&mut table, cells.iter().map(|(title, _)| *title));
        }
        csv::push_row(&mut table, cells.iter().map(|(_, text)| text.as_str()));
    }
    table
}

fn write_page(out: &mut dyn Write, title: &str, task: Task, content: &Markup) -> io::Result<()> {
    let style = [TOUR_STYLE, &style_of_rows(), STYLE].concat();
    let body = html! { body { main.sheet { (content) } } };
    out.write_all(Head { title, description: instruction(task) }.page(&style, &body).0.as_bytes())
}

fn heading(sheet: &Worksheet<'_>) -> String {
    let verb = match sheet.task {
        Task::Decode => "Decode",
        Task::Encode => "Encode",
        Task::Mistake(_) => "Find the mistake",
    };
    format!("{verb}: {}", name(sheet.view))
}

fn instruction(task: Task) -> &'static str {
    match task {
        Task::Decode => "Mark where each field ends, and write its name and its value below its bytes.",
        Task::Encode => "Write the bytes of each field into its empty cells, in hex.",
        Task::Mistake(_) => {
            "The sender of these bytes made one mistake: mark it, say what is wrong, and write the correct bytes."
        }
    }
}

/// What a student gets.
fn task(sheet: &Worksheet<'_>, heading: &str) -> Markup {
    let view = sheet.view;
    let figure = match (&sheet.planted, sheet.task) {
        (Some(planted), _) => draw_rows(planted.view(view), planted.extent.clone(), Blank::Labels),
        (None, Task::Encode) => draw_rows(view, view.extent(), Blank::Bytes),
        (None, _) => draw_rows(view, view.extent(), Blank::Labels),
    };
    html! {
        div.assignment {
            header { p.student { "Name:" } h1 { (Escaped(heading)) } }
            p { (instruction(sheet.task)) }
            (figure)
            @if sheet.planted.is_some() { p.room { "The mistake:" } }
            (reference(&sheet.reference))
        }
    }
}

fn answer(sheet: &Worksheet<'_>, label: &str) -> io::Result<Markup> {
    Ok(html! {
        h2 { (label) ": " (Escaped(&title(sheet.view))) }
        @match &sheet.planted {
            Some(planted) => (diagnosis(sheet.view, planted)?),
            None => (draw_within(sheet.view, ANSWER_HEIGHT / WIDTH)),
        }
    })
}

fn origin(seed: Option<u64>) -> Markup {
    html! { @if let Some(seed) = seed { p.origin { "Made with --seed " (seed) "." } } }
}

/// The row of a sheet in the table for grading.
enum Solution<'s> {
    Mistake { cause: String, corrections: Vec<Correction> },
    Bytes(&'s [u8]),
    Values(String),
}

/// Faulty bytes and the right ones, in hex.
struct Correction {
    offset: usize,
    written: String,
    meant: String,
}

impl<'s> Solution<'s> {
    fn of(sheet: &Worksheet<'s>) -> Solution<'s> {
        let valid = sheet.view.frame.bytes;
        let or_nothing =
            |bytes: &[u8]| if bytes.is_empty() { "nothing".to_owned() } else { hex::pairs(bytes) };
        if let Some(planted) = &sheet.planted
            && let Ok(repair) = &planted.diagnosis.repair
        {
            // The size field comes last, as it mostly just follows from the mistake.
            let corrections = repair.edits.iter().rev().map(|WireEdit { written, meant, .. }| Correction {
                offset: written.start,
                written: or_nothing(&repair.written[written.clone()]),
                meant: or_nothing(&valid[meant.clone()]),
            });
            return Solution::Mistake { cause: repair.cause(), corrections: corrections.collect() };
        }
        if sheet.task == Task::Encode {
            return Solution::Bytes(&valid[sheet.view.extent()]);
        }
        let values = values(sheet.view).into_iter().map(|(name, value)| format!("{name} = {value}"));
        Solution::Values(Vec::from_iter(values).join(", "))
    }

    fn cells(&self) -> Markup {
        match self {
            Solution::Mistake { cause, corrections } => html! {
                td { (Escaped(cause)) }
                td { @for Correction { offset, written, meant } in corrections {
                    span { (format!("{offset:#06x}: ")) code { (written) " \u{2192} " (meant) } }
                } }
            },
            Solution::Bytes(bytes) => {
                html! { td { code { @for row in bytes.chunks(16) { span { (hex::pairs(row)) } } } } }
            }
            Solution::Values(values) => html! { td { (Escaped(values)) } },
        }
    }

    /// The cells as text, each with the title of its column.
    fn texts(self) -> Vec<(&'static str, String)> {
        match self {
            Solution::Mistake { cause, corrections } => {
                let texts = corrections.iter().map(|Correction { offset, written, meant }| {
                    format!("{offset:#06x}: {written} -> {meant}")
                });
                vec![("mistake", cause), ("correction", Vec::from_iter(texts).join("; "))]
            }
            Solution::Bytes(bytes) => vec![("bytes", hex::pairs(bytes))],
            Solution::Values(values) => vec![("values", values)],
        }
    }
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
            table { @for (encoding, rule) in reference.rules() {
                tr { th { (encoding.replace("compact_", "compact ")) } td { (rule) } }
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
