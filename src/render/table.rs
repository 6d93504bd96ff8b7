//! Tables as text, in aligned columns.

use std::borrow::Cow;
use std::cmp::Reverse;

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::sizes::{Sizes, with_unit};
use super::theme::{Role, Text, Theme};
use crate::support::escape;

/// The first column is not shortened to less than this width where it is repeated.
const LEAST: usize = 16;

/// The title of the column that stays in the first part of a table that is too wide.
const ERRORS: &str = "errors";

/// Cells in columns that are as wide as they need to be.
pub struct Table {
    titles: Vec<Cow<'static, str>>,
    /// The number of columns at the start that say what a row is about.
    keys: usize,
    rows: Vec<Vec<Cell>>,
    /// Whether the last column names the errors of some rows, which can stand below these.
    has_remarks: bool,
}

/// A cell of a table.
#[derive(Clone)]
pub struct Cell {
    text: String,
    role: Option<Role>,
    right: bool,
    value: Option<u64>,
    /// The number of bytes, if it is a size.
    bytes: Option<u64>,
}

impl Cell {
    /// Text, which is escaped.
    pub fn plain(text: String) -> Cell {
        Cell { text: escape::line(&text).into_owned(), role: None, right: false, value: None, bytes: None }
    }

    /// A number, aligned to the right.
    pub fn right(text: String) -> Cell {
        Cell { text, role: None, right: true, value: None, bytes: None }
    }

    /// A number whose text has a unit, with the value to sort it by.
    pub(crate) fn measured(text: String, value: u64) -> Cell {
        Cell { value: Some(value), ..Cell::right(text) }
    }

    /// A number of bytes.
    pub(crate) fn size(bytes: u64) -> Cell {
        Cell { bytes: Some(bytes), ..Cell::right(bytes.to_string()) }
    }

    /// Text without special characters, in the style of a role.
    pub fn of(role: Role, text: &str) -> Cell {
        Cell { text: text.to_owned(), role: Some(role), right: false, value: None, bytes: None }
    }

    /// Its text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Its role.
    pub fn role(&self) -> Option<Role> {
        self.role
    }

    /// Whether it is a number.
    pub fn is_number(&self) -> bool {
        self.right
    }

    /// The value to sort it by, if that is not its text.
    pub fn value(&self) -> Option<u64> {
        self.value
    }

    /// Its text, as wide as its column.
    fn padded(&self, width: usize) -> String {
        let text = shortened(&self.text, width);
        let spaces = " ".repeat(width.saturating_sub(text.width()));
        if self.right { spaces + &text } else { text.into_owned() + &spaces }
    }
}

/// A text without its middle if it is wider than `width`. Names often differ at their ends or in their numbers only.
pub fn shortened(text: &str, width: usize) -> Cow<'_, str> {
    if text.width() <= width {
        return text.into();
    }
    shortenings(text, width).swap_remove(0).into()
}

/// The ways to leave out one part of a text that is wider than `width`. Those that keep the most digits are first, and
/// of those the ones whose part is nearest to the middle. There is at least one.
pub(crate) fn shortenings(text: &str, width: usize) -> Vec<String> {
    // The ellipsis takes a column.
    let room = width.saturating_sub(1);
    let mut found = Vec::new();
    // Both ends stay recognizable.
    for head_room in room.div_ceil(4)..=room - room / 4 {
        let head = String::from_iter(fitting(text.chars(), head_room));
        let tail = String::from_iter(fitting(text.chars().rev(), room - head.width().min(room)).iter().rev());
        found.push((head_room.abs_diff(room.div_ceil(2)), format!("{head}…{tail}")));
    }
    let digits = |text: &str| text.bytes().filter(u8::is_ascii_digit).count();
    found.sort_by_key(|(distance, text)| (Reverse(digits(text)), *distance));
    found.into_iter().map(|(_, text)| text).collect()
}

/// The first letters that fit into some columns. Those without a width are limited too.
fn fitting(letters: impl Iterator<Item = char>, room: usize) -> Vec<char> {
    let mut used = 0;
    let fits = |letter: &char| {
        used += letter.width().unwrap_or(0);
        used <= room
    };
    letters.take(2 * room).take_while(fits).collect()
}

impl Table {
    /// Creates a table without rows.
    pub fn new(titles: impl Into<Vec<&'static str>>) -> Self {
        Table::with_keys(titles.into().into_iter().map(Cow::Borrowed).collect(), 1)
    }

    /// Creates a table whose first `keys` columns are repeated in each part, if it is too wide.
    pub(crate) fn with_keys(titles: Vec<Cow<'static, str>>, keys: usize) -> Self {
        Table { titles, keys, rows: Vec::new(), has_remarks: false }
    }

    /// Makes the cells of the last column stand below their rows if the table is too wide.
    pub(crate) fn with_remarks(self) -> Self {
        Table { has_remarks: true, ..self }
    }

    /// Sets how sizes are written.
    pub(crate) fn with_sizes(mut self, sizes: Sizes) -> Self {
        for cell in self.rows.iter_mut().flatten() {
            if let (Some(bytes), Sizes::WithUnits) = (cell.bytes, sizes) {
                cell.text = with_unit(bytes as f64);
            }
        }
        self
    }

    /// Adds a row. Panics unless it has a cell for each title.
    pub fn push(&mut self, row: impl Into<Vec<Cell>>) {
        let row = row.into();
        assert_eq!(row.len(), self.titles.len(), "a row must have a cell for each title");
        self.rows.push(row);
    }

    /// Adds rows, as [`Table::push`] does.
    pub fn extend<const COLUMNS: usize>(&mut self, rows: impl Iterator<Item = [Cell; COLUMNS]>) {
        rows.for_each(|row| self.push(row));
    }

    /// The titles of the columns.
    pub fn titles(&self) -> &[Cow<'static, str>] {
        &self.titles
    }

    /// The rows.
    pub fn rows(&self) -> &[Vec<Cell>] {
        &self.rows
    }

    /// The indexes of the columns that are not empty.
    pub fn columns(&self) -> Vec<usize> {
        (0..self.titles.len())
            .filter(|column| self.rows.iter().any(|row| !row[*column].text.is_empty()))
            .collect()
    }

    /// Its width, if it is written in one part.
    pub(crate) fn width(&self) -> usize {
        self.columns().into_iter().map(|column| self.width_of(column) + 2).sum::<usize>().saturating_sub(2)
    }

    fn width_of(&self, column: usize) -> usize {
        let widest = self.rows.iter().map(|row| row[column].text.width()).max().unwrap_or(0);
        if widest == 0 { 0 } else { widest.max(self.titles[column].len()) }
    }

    fn place_of_figures(&self, title: &str) -> Option<usize> {
        self.columns().into_iter().find(|column| *column >= self.keys && self.titles[*column] == title)
    }

    /// Whether it shows a column with this title after the keys.
    pub(crate) fn has_figures(&self, title: &str) -> bool {
        self.place_of_figures(title).is_some()
    }

    /// Leaves out such a column.
    pub(crate) fn drop_figures(&mut self, title: &str) {
        if let Some(column) = self.place_of_figures(title) {
            self.rows.iter_mut().for_each(|row| row[column].text.clear());
        }
    }

    /// Writes the table without empty columns.
    pub fn text(&self, theme: &Theme) -> Vec<u8> {
        self.fitted(theme, usize::MAX)
    }

    /// Writes the table without empty columns. Those that do not fit `width` follow below, where the first column is
    /// repeated. It is shortened there if it is long.
    pub fn fitted(&self, theme: &Theme, width: usize) -> Vec<u8> {
        let mut count = self.titles.len();
        let has_remarks_below = self.has_remarks && self.width() > width;
        if has_remarks_below {
            count -= 1;
        }
        let columns =
            (0..count).map(|column| (column, self.width_of(column))).filter(|(_, width)| *width > 0);
        let parts = self.parts(columns.collect(), width);
        let with_errors =
            parts.iter().position(|part| part.iter().any(|(column, _)| self.titles[*column] == ERRORS));
        let mut text = Text::new();
        for (place, part) in parts.iter().enumerate() {
            if place > 0 {
                text.push(b'\n');
            }
            self.write_part(&mut text, theme, part, has_remarks_below && place == with_errors.unwrap_or(0));
        }
        theme.render(&text)
    }

    /// Divides columns, given by their indexes and widths, into parts that fit `width`.
    fn parts(&self, mut columns: Vec<(usize, usize)>, width: usize) -> Vec<Vec<(usize, usize)>> {
        let used = |part: &[(usize, usize)]| part.iter().map(|(_, width)| width + 2).sum::<usize>();
        if columns.is_empty() {
            return Vec::new();
        }
        let keys = columns[..self.keys.min(columns.len())].to_vec();
        let errors = columns.iter().position(|(column, _)| self.titles[*column] == ERRORS);
        let is_moved = |at: &usize| {
            *at >= keys.len() && used(&columns[..=*at]) - 2 > width && used(&keys) + columns[*at].1 <= width
        };
        let mut moved = errors.filter(is_moved).map(|at| columns.remove(at));
        let widest = (width / 3 / keys.len()).max(LEAST);
        let repeated = Vec::from_iter(keys.iter().map(|&(column, own)| (column, own.min(widest))));
        let mut parts = Vec::new();
        let mut part = keys.clone();
        for &column in &columns[keys.len()..] {
            // A column that is too wide for any line follows the first one.
            let may_end = part.len() > keys.len() || keys != repeated || moved.is_some();
            if used(&part) + used(moved.as_slice()) + column.1 > width && may_end {
                part.extend(moved.take());
                parts.push(std::mem::replace(&mut part, repeated.clone()));
            }
            part.push(column);
        }
        parts.push(part);
        parts
    }

    /// Whether a column has numbers.
    fn is_right(&self, column: usize) -> bool {
        self.rows.first().is_some_and(|row| row[column].right)
    }

    /// Writes some columns, given by their indexes and widths.
    fn write_part(&self, text: &mut Text, theme: &Theme, columns: &[(usize, usize)], has_remarks: bool) {
        let title = |(column, width): &(usize, usize)| {
            let title = self.titles[*column].to_string();
            Cell { right: self.is_right(*column), ..Cell::plain(title) }.padded(*width)
        };
        let titles: Vec<String> = columns.iter().map(title).collect();
        theme.paint(text, Role::Heading, titles.join("  ").trim_end());
        text.push(b'\n');
        for row in &self.rows {
            let mut gap = 0;
            for (column, width) in columns {
                let cell = &row[*column];
                let padded = cell.padded(*width);
                // Nothing stands after the last cell, not even spaces.
                let shown = padded.trim_end();
                if !shown.is_empty() {
                    text.extend(std::iter::repeat_n(b' ', gap));
                    gap = 0;
                    match cell.role {
                        Some(role) => theme.paint(text, role, shown),
                        None => text.extend_from_slice(shown.as_bytes()),
                    }
                }
                gap += padded.len() - shown.len() + 2;
            }
            text.push(b'\n');
            if has_remarks
                && let Some(remark) = row.last()
                && !remark.text.is_empty()
            {
                theme.paint(text, Role::Branch, "+-- ");
                theme.paint(text, Role::Value, &remark.text);
                text.push(b'\n');
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lines of a table with the rows of a topic and a client that fetched from it.
    fn lines(topic: &str, client: &str, width: usize) -> Vec<String> {
        let mut table = Table::new(["topic", "records", "bytes", "errors", "fetched by", "bytes"]);
        let number = |number: &str| Cell::right(number.to_owned());
        let [topic, client] = [topic, client].map(|name| Cell::plain(name.to_owned()));
        table.push([topic, number("7"), number("120"), number(""), client, number("80")]);
        let text = String::from_utf8(table.fitted(&Theme::plain(), width)).unwrap();
        text.lines().map(str::to_owned).collect()
    }

    #[test]
    fn columns_that_do_not_fit_follow_below() {
        let whole =
            ["topic   records  bytes  fetched by  bytes", "orders        7    120  billing        80"];
        assert_eq!(lines("orders", "billing", usize::MAX), whole);
        assert_eq!(lines("orders", "billing", 41), whole);
        let first = ["topic   records  bytes", "orders        7    120", ""];
        let parts = [&first[..], &["topic   fetched by  bytes", "orders  billing        80"]].concat();
        assert_eq!(lines("orders", "billing", 40)[3..], ["topic   bytes", "orders     80"]);
        assert_eq!(lines("orders", "billing", 25), parts);
        // No column is left out, however narrow the terminal is.
        let columns = [
            ["topic   records", "orders        7"],
            ["topic   bytes", "orders    120"],
            ["topic   fetched by", "orders  billing"],
            ["topic   bytes", "orders     80"],
        ];
        assert_eq!(lines("orders", "billing", 4), columns.join(&""));
    }

    #[test]
    fn remarks_stand_below_their_rows_only_if_the_table_is_too_wide() {
        let mut table = Table::new(["API", "errors", "names"]).with_remarks();
        let rows = [["Fetch", "1", "TOO_LARGE"], ["Produce", "", ""]];
        table.extend(rows.into_iter().map(|row| row.map(|cell| Cell::plain(cell.to_owned()))));
        let text = |width| String::from_utf8(table.fitted(&Theme::plain(), width)).unwrap();
        assert_eq!(text(26), "API      errors  names\nFetch    1       TOO_LARGE\nProduce\n");
        assert_eq!(text(25), "API      errors\nFetch    1\n+-- TOO_LARGE\nProduce\n");
    }

    #[test]
    fn errors_stay_in_the_first_part_and_no_column_is_lost() {
        let titles = ["API", "requests", "bytes", "p99", "errors"];
        let mut table = Table::new(titles);
        table.push(titles.map(|_| Cell::right("1".to_owned())));
        for width in 13..40 {
            let text = String::from_utf8(table.fitted(&Theme::plain(), width)).unwrap();
            assert!(text.lines().next().unwrap().ends_with("errors"), "{text}");
            assert!(titles[1..].iter().all(|title| text.matches(title).count() == 1), "{text}");
            assert!(text.lines().all(|line| line.len() <= width), "{text}");
        }
    }

    #[test]
    fn long_names_are_whole_once() {
        let topic = "orders-of-the-north-and-the-south-3";
        let parts = [
            "topic",
            topic,
            "",
            "topic             records  bytes",
            "orders-o…south-3        7    120",
            "",
            "topic             fetched by  bytes",
            "orders-o…south-3  billing        80",
        ];
        assert_eq!(lines(topic, "billing", 36), parts);
    }

    #[test]
    fn names_are_shortened_in_the_middle() {
        let names =
            [("orders", 6), ("orders", 5), ("日本語の名前", 8), ("é日é日é", 4), ("orders", 1), ("", 0)];
        let expected = ["orders", "or…rs", "日本…前", "é…é", "…", ""];
        assert_eq!(names.map(|(name, width)| shortened(name, width)), expected);
    }
}
