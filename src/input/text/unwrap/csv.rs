//! Logs that were exported as a table, with commas, semicolons or tabs between the columns.

use super::record::{self, Field};
use super::time::{self, has_shape};
use super::{Line, head};
use crate::input::text::limits::Room;

/// The first line of a table.
struct Header {
    separator: char,
    names: Vec<String>,
}

/// The cells of a row, as far as its lines have been read.
struct Row {
    separator: char,
    cells: Vec<String>,
    is_in_quotes: bool,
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
    let cells = lines[start..].iter().map(|line| line.text.matches(header.separator).count() + 1).sum();
    if !room.take_fields(cells, 0) {
        return false;
    }
    let mut rows = lines.split_off(start).into_iter().peekable();
    if !header.names.is_empty() {
        lines.pop();
    }
    let mut is_changed = !header.names.is_empty();
    while let Some(mut line) = rows.next() {
        let mut row = Row::of(&line.text, header.separator);
        // The row of a cut line never ends.
        while row.is_in_quotes
            && let Some(next) = rows.next_if(|next| !begins_row(&next.text, header.separator))
        {
            row.read("\n");
            row.read(&next.text);
        }
        let fields = header.fields(row);
        if let Some(message) = record::message(&fields) {
            line.text = "".into();
            record::push_lines(line, fields, Some(message), lines, room);
            is_changed = true;
        } else {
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
        if head(text) != text {
            return None;
        }
        [',', ';', '\t'].into_iter().find_map(|separator| {
            let names = Row::of(text, separator).cells;
            // A single word is more likely the title of a dump.
            let is_table = names.len() > 1 || text.starts_with('"');
            let is_header = is_table && names.iter().all(is_name) && names.iter().any(is_message);
            is_header.then_some(Header { separator, names })
        })
    }

    /// Recognizes a table without usual names by one of its rows.
    fn for_row(text: &str) -> Option<Header> {
        let separator = [',', ';'].into_iter().find(|separator| begins_row(text, *separator))?;
        Some(Header { separator, names: Vec::new() })
    }

    fn fields(&self, row: Row) -> Vec<Field> {
        let mut cells = row.cells;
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

impl Row {
    fn of(text: &str, separator: char) -> Row {
        let mut row = Row { separator, cells: vec![String::new()], is_in_quotes: false };
        row.read(text);
        row
    }

    fn read(&mut self, text: &str) {
        let mut characters = text.chars().peekable();
        while let Some(c) = characters.next() {
            let cell = self.cells.last_mut().expect("a row begins with a cell");
            match c {
                '"' if self.is_in_quotes && characters.next_if_eq(&'"').is_some() => cell.push('"'),
                '"' if self.is_in_quotes || cell.is_empty() => self.is_in_quotes = !self.is_in_quotes,
                _ if c == self.separator && !self.is_in_quotes => self.cells.push(String::new()),
                _ => cell.push(c),
            }
        }
    }
}
