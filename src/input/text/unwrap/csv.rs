//! Logs that were exported as a table, with commas, semicolons or tabs between the columns.

use std::borrow::Cow;

use csv_core::{ReadFieldResult, Reader, ReaderBuilder, Terminator};

use super::record::{self, Field};
use super::time::{self, has_shape};
use super::{Line, head};
use crate::input::text::limits::Room;

/// The first line of a table.
struct Header {
    separator: char,
    names: Vec<String>,
}

/// Replaces the rows of a table by their messages. Returns whether there was one.
pub(super) fn unquote(lines: &mut Vec<Line<'_>>, room: &mut Room) -> bool {
    /// A title and empty rows can precede the table.
    const FIRST_LINES: usize = 5;
    let first = || lines.iter().take(FIRST_LINES).enumerate();
    let table = first()
        .find_map(|(index, line)| Some((index + 1, Header::of(&line.text)?)))
        .or_else(|| first().find_map(|(index, line)| Some((index, Header::for_row(&line.text)?))));
    let Some((start, header)) = table else { return false };
    // Separators in quotes count too, so this is the most that the cells can take.
    let most = lines[start..].iter().map(|line| line.text.matches(header.separator).count() + 1).sum();
    if !room.take_fields(most, 0) {
        return false;
    }
    let has_doubled_quotes = lines[start..].iter().any(|line| line.text.contains("\"\""));
    let mut rows = lines.split_off(start).into_iter().peekable();
    if !header.names.is_empty() {
        lines.pop();
    }
    let mut is_changed = !header.names.is_empty();
    let mut reader = reader(header.separator);
    while let Some(mut line) = rows.next() {
        // The row of a cut line never ends.
        let next_line = || Some(rows.next_if(|next| !begins_row(&next.text, header.separator))?.text);
        let fields = header.fields(cells(&mut reader, &line.text, next_line));
        if let Some(message) = record::message(&fields) {
            line.text = "".into();
            record::push_lines(line, fields, Some(message), lines, room);
            is_changed = true;
        } else {
            // A doubled quote in a string of bytes would be read as two. With spaces, the rows are no table any longer.
            if has_doubled_quotes {
                line.text = Vec::from_iter(fields.iter().map(Field::value)).join(" ").into();
                is_changed = true;
            }
            lines.push(line);
        }
    }
    is_changed
}

/// Whether a line begins with a cell that has only a date or a time.
fn begins_row(text: &str, separator: char) -> bool {
    let text = text.strip_prefix('"').unwrap_or(text);
    // The comma in `10:00:03,500` belongs to the time.
    let date = if has_shape(text, "0000-00-00") { Some(10) } else { None };
    let length = time::at_start(text).map(|(_, length)| length).or(date);
    length.is_some_and(|length| text[length..].trim_start_matches('"').starts_with(separator))
}

impl Header {
    /// Reads names, of which one is usual for a message.
    fn of(text: &str) -> Option<Header> {
        let is_name = |name: &String| name.chars().all(|c| c.is_alphanumeric() || " _@.-()[]".contains(c));
        let is_message =
            |name: &String| record::is_message_name(name.trim().rsplit('.').next().unwrap_or(name));
        // A reader takes some microseconds to build, and most texts have no such name.
        if head(text) != text || !text.split(|c: char| ",;\t\". ".contains(c)).any(record::is_message_name) {
            return None;
        }
        [',', ';', '\t'].into_iter().find_map(|separator| {
            // A single word is more likely the title of a dump.
            if !text.contains(separator) && !text.starts_with('"') {
                return None;
            }
            let names = cells(&mut reader(separator), text, || None);
            let is_header = names.iter().all(is_name) && names.iter().any(is_message);
            is_header.then_some(Header { separator, names })
        })
    }

    /// Recognizes a table without usual names by one of its rows.
    fn for_row(text: &str) -> Option<Header> {
        let separator = [',', ';'].into_iter().find(|separator| begins_row(text, *separator))?;
        Some(Header { separator, names: Vec::new() })
    }

    fn fields(&self, mut cells: Vec<String>) -> Vec<Field> {
        // Simple exports do not quote the last column.
        if !self.names.is_empty() && cells.len() > self.names.len() {
            let last = cells.split_off(self.names.len() - 1).join(&self.separator.to_string());
            cells.push(last);
        }
        let field = |(index, cell): (usize, String)| Field {
            path: self.names.get(index).map_or("", |name| name.trim()).to_owned(),
            literal: cell.clone(),
            text: Some(cell),
        };
        cells.into_iter().enumerate().map(field).collect()
    }
}

fn reader(separator: char) -> Reader {
    ReaderBuilder::new().delimiter(separator as u8).terminator(Terminator::Any(b'\n')).build()
}

/// The cells of a row. If a line ends within quotes, the row goes on in the next one.
fn cells<'a>(
    reader: &mut Reader,
    line: &str,
    mut next_line: impl FnMut() -> Option<Cow<'a, str>>,
) -> Vec<String> {
    reader.reset();
    let mut cells = vec![String::new()];
    // The reader skips an empty line, and would wait for the next one.
    let mut is_open = !line.is_empty() && read_line(reader, line, &mut cells);
    while is_open && let Some(line) = next_line() {
        is_open = read_line(reader, &line, &mut cells);
    }
    cells
}

/// Adds a line to the cells of its row. Returns whether it ends within quotes.
fn read_line(reader: &mut Reader, line: &str, cells: &mut Vec<String>) -> bool {
    let input = [line, "\n"].concat();
    let mut rest = input.as_bytes();
    let mut output = vec![0; input.len()];
    loop {
        let (result, read, written) = reader.read_field(rest, &mut output);
        rest = &rest[read..];
        let cell = cells.last_mut().expect("a row begins with a cell");
        cell.push_str(&String::from_utf8_lossy(&output[..written]));
        match result {
            ReadFieldResult::Field { record_end: false } => cells.push(String::new()),
            ReadFieldResult::Field { record_end: true } | ReadFieldResult::End => return false,
            ReadFieldResult::InputEmpty | ReadFieldResult::OutputFull => return true,
        }
    }
}
