//! Tours as text.

use std::io::{self, Write};

use super::excerpt::{Row, region};
use super::exercises::{INSTRUCTIONS, Sheet, sheets};
use super::{Caption, TourView};
use crate::learn::tour::{BuiltinTour, Excerpt, Part, Span};
use crate::render::text::hex_byte;
use crate::render::theme::{Role, Theme};
use crate::support::escape;
use crate::support::value_text::ValuePart;

/// The maximum width of prose, in columns. Longer lines are hard to read.
const PROSE: usize = 88;
/// The minimum width of prose and of the fields beside the bytes.
const LEAST: usize = 30;
/// Bytes per row.
const ROW: usize = 8;
pub(super) const INDENT: &str = "    ";
/// Stands for a space at which no line may end, until the text is wrapped.
const NO_BREAK: &str = "\u{a0}";

/// Writes the names and titles of all tours.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_list(
    out: &mut dyn Write,
    tours: &[BuiltinTour],
    width: usize,
    theme: &Theme,
) -> io::Result<()> {
    let longest = tours.iter().map(|tour| tour.name.len()).max().unwrap_or(0);
    let mut text = Vec::new();
    for tour in tours {
        let name = tour.name;
        let (title, about) = tour.heading().map_err(io::Error::other)?;
        theme.paint(&mut text, Role::Heading, name);
        text.resize(text.len() + longest + 2 - name.len(), b' ');
        let indent = " ".repeat(longest + 2);
        let about = wrapped(&format!("{title}. {about}"), width.saturating_sub(indent.len()));
        text.extend_from_slice(about.replace('\n', &format!("\n{indent}")).as_bytes());
        text.push(b'\n');
    }
    if let Some(first) = tours.first() {
        writeln!(text, "\nBegin with `kdissect tour {}`.", first.name)?;
        writeln!(text, "`kdissect types glossary` explains the terms.")?;
    }
    out.write_all(&text)
}

/// Writes a tour. `width` is the width of the terminal.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_tour(out: &mut dyn Write, view: TourView<'_>, width: usize, theme: &Theme) -> io::Result<()> {
    let mut text = Vec::new();
    theme.paint(&mut text, Role::Heading, &view.tour.title);
    text.push(b'\n');
    text.extend_from_slice(wrapped(&escape::line(&view.tour.about), width).as_bytes());
    text.push(b'\n');
    for (index, step) in view.tour.steps.iter().enumerate() {
        text.push(b'\n');
        theme.paint(&mut text, Role::Heading, &format!("{}. {}", index + 1, step.title));
        text.push(b'\n');
        for part in &step.parts {
            text.push(b'\n');
            match part {
                Part::Paragraph(spans) => {
                    text.extend_from_slice(wrapped(&prose(view, spans, theme), width).as_bytes());
                    text.push(b'\n');
                }
                Part::Excerpt(excerpt) => write_excerpt(&mut text, view, excerpt, width, theme),
            }
        }
    }
    write_exercises(&mut text, &sheets(view)?, width, theme)?;
    out.write_all(&text)
}

/// Writes all tasks, then all hints, and then all answers, so that nobody reads one by accident.
fn write_exercises(text: &mut Vec<u8>, sheets: &[Sheet], width: usize, theme: &Theme) -> io::Result<()> {
    if sheets.is_empty() {
        return Ok(());
    }
    let heading = |text: &mut Vec<u8>, words: &str| {
        text.push(b'\n');
        theme.paint(text, Role::Heading, words);
        text.push(b'\n');
    };
    let paragraph = |text: &mut Vec<u8>, words: &str| writeln!(text, "\n{}", wrapped(words, width));
    heading(text, "Exercises");
    paragraph(text, INSTRUCTIONS)?;
    for sheet in sheets {
        heading(text, &sheet.title);
        paragraph(text, &sheet.exercise.task)?;
        text.push(b'\n');
        write_rows(text, &sheet.caption, &sheet.rows, width, theme);
    }
    heading(text, "Hints");
    for (number, sheet) in (1..).zip(sheets) {
        paragraph(text, &format!("Exercise {number}: {}", sheet.exercise.hint))?;
    }
    heading(text, "Answers");
    for sheet in sheets {
        heading(text, &sheet.title);
        for changes in &sheet.answer {
            paragraph(text, changes.lead)?;
            for (path, instruction) in &changes.items {
                let item = format!("{path}: {instruction}");
                let options = wrapping(width).initial_indent("- ").subsequent_indent("  ");
                writeln!(text, "{}", textwrap::fill(&item, options))?;
            }
        }
        paragraph(text, &sheet.exercise.lesson)?;
    }
    Ok(())
}

fn wrapping(width: usize) -> textwrap::Options<'static> {
    textwrap::Options::new(width.clamp(LEAST, PROSE))
        .word_splitter(textwrap::WordSplitter::NoHyphenation)
        .word_separator(textwrap::WordSeparator::AsciiSpace)
}

/// Wraps text, which may have color codes.
fn wrapped(text: &str, width: usize) -> String {
    textwrap::fill(text, wrapping(width)).replace(NO_BREAK, " ")
}

fn prose(view: TourView<'_>, spans: &[Span], theme: &Theme) -> String {
    let mut text = Vec::new();
    for span in spans {
        match span {
            Span::Text(plain) => text.extend_from_slice(plain.as_bytes()),
            Span::Term(term) => theme.paint(&mut text, Role::Heading, term),
            Span::Code(code) => text.extend_from_slice(format!("`{code}`").replace(' ', NO_BREAK).as_bytes()),
            Span::Value { text: value, source } => {
                // Lists may be long.
                let value = if value.contains(',') { value.clone() } else { value.replace(' ', NO_BREAK) };
                // The color is that of the bytes.
                let role = source
                    .map(|(message, node)| Role::Region(region(view.view(view.message(message)), node)));
                role.iter().for_each(|role| theme.begin(&mut text, *role));
                text.extend_from_slice(value.as_bytes());
                role.iter().for_each(|role| theme.end(&mut text, *role));
            }
        }
    }
    String::from_utf8_lossy(&text).into_owned()
}

pub(super) fn write_excerpt(
    text: &mut Vec<u8>,
    view: TourView<'_>,
    excerpt: &Excerpt,
    width: usize,
    theme: &Theme,
) {
    let Caption { from, to, message } = Caption::of(view, view.message(excerpt.message));
    write_rows(text, &format!("{from} \u{2192} {to}: {message}"), &view.rows(excerpt), width, theme);
}

pub(super) fn write_rows(text: &mut Vec<u8>, caption: &str, rows: &[Row], width: usize, theme: &Theme) {
    for line in textwrap::wrap(caption, width.saturating_sub(INDENT.len()).max(LEAST)) {
        text.extend_from_slice(INDENT.as_bytes());
        theme.paint(text, Role::Note, &line);
        text.push(b'\n');
    }
    let offset = rows.iter().map(|row| row.offset.len()).max().unwrap_or(0);
    // The bytes of a row, with a space before each.
    let bytes = 3 * rows.iter().map(cells).max().unwrap_or(0).min(ROW);
    let left = INDENT.len() + offset + 1 + bytes + 2;
    for row in rows {
        write_skip(text, row.skipped_before.as_deref(), width, theme);
        write_row(text, row, (offset, bytes), width.saturating_sub(left).max(LEAST), theme);
        write_skip(text, row.skipped_after.as_deref(), width, theme);
    }
}

fn write_skip(text: &mut Vec<u8>, mark: Option<&str>, width: usize, theme: &Theme) {
    let Some(mark) = mark else { return };
    for line in textwrap::wrap(mark, width.saturating_sub(INDENT.len()).max(LEAST)) {
        text.extend_from_slice(INDENT.as_bytes());
        theme.paint(text, Role::Location, &line);
        text.push(b'\n');
    }
}

/// The number of places for bytes that a row takes, with the ellipsis.
fn cells(row: &Row) -> usize {
    row.bytes.len() + usize::from(row.has_more)
}

fn write_row(text: &mut Vec<u8>, row: &Row, (offset, bytes): (usize, usize), width: usize, theme: &Theme) {
    let blank = |text: &mut Vec<u8>, columns: usize| text.resize(text.len() + columns, b' ');
    if let Some(parent) = &row.parent {
        // A long path begins further left.
        let left = INDENT.len() + offset + 1 + bytes + 2;
        blank(text, left.min((left + width).saturating_sub(parent.len())));
        theme.paint(text, Role::Location, parent);
        text.push(b'\n');
    }
    let label = format!("{} {}", row.name, row.type_name).trim().to_owned();
    let field = if label.is_empty() { row.value.to_string() } else { format!("{label} = {}", row.value) };
    let indent = if row.is_nested { "  " } else { "" };
    let options = textwrap::Options::new(width)
        .initial_indent(indent)
        .subsequent_indent("      ")
        .word_splitter(textwrap::WordSplitter::NoHyphenation)
        .word_separator(textwrap::WordSeparator::AsciiSpace);
    let mut fields = textwrap::wrap(&field, options).into_iter();
    let mut hex: Vec<String> = row.bytes.iter().map(|byte| cell(*byte)).collect();
    hex.extend(row.has_more.then(|| "\u{2026}".to_owned()));
    let mut chunks = hex.chunks(ROW);
    let mut is_first = true;
    loop {
        let (chunk, line) = (chunks.next(), fields.next());
        if chunk.is_none() && line.is_none() {
            return;
        }
        blank(text, INDENT.len());
        let place = if is_first { row.offset.as_str() } else { "" };
        theme.paint(text, Role::Location, place);
        blank(text, offset - place.len() + 1);
        let chunk = chunk.unwrap_or_default().join(" ");
        theme.paint(text, Role::Region(row.region), &chunk);
        if let Some(line) = line {
            blank(text, (bytes + 2).saturating_sub(chunk.chars().count()));
            // The name has the color of its bytes.
            let label_end = if is_first { indent.len() + label.len() } else { 0 };
            let (label, value) = line.split_at_checked(label_end).unwrap_or(("", &line));
            theme.paint(text, Role::Region(row.region), label);
            let (sign, value) = value.split_at(value.len() - value.trim_start_matches([' ', '=']).len());
            let (_, encoding) = row.value.split_before(ValuePart::Encoding);
            let (value, encoding) = value.strip_suffix(encoding).map_or((value, ""), |rest| (rest, encoding));
            text.extend_from_slice(sign.as_bytes());
            theme.paint(text, Role::Value, value);
            theme.paint(text, Role::Location, encoding);
        }
        while text.last() == Some(&b' ') {
            text.pop();
        }
        text.push(b'\n');
        is_first = false;
    }
}

fn cell(byte: Option<u8>) -> String {
    let mut text = Vec::new();
    match byte {
        Some(byte) => hex_byte(&mut text, byte),
        None => text.extend_from_slice(b"**"),
    }
    String::from_utf8_lossy(&text).into_owned()
}
