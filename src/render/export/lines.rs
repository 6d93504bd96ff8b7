//! Records as lines of text, with a format string like that of kcat.

use std::str::{Chars, FromStr};

use super::cells::Cell;
use crate::capture::Time;
use crate::protocol::decode::frame::BYTE_ORDER_MARK;
use crate::query::rows::Table;
use crate::render::capture::clock::{Clock, TimeForm};
use crate::render::dates::{append_timestamp, distant_date};
use crate::render::lists::{Heading, SEPARATOR};
use crate::render::message::region::Region;
use crate::render::theme::Role;
use crate::support::escape;

/// The letters after `%`, with their columns in the table of records.
const PLACEHOLDERS: [(char, &str); 15] = [
    ('t', "topic"),
    ('p', "partition"),
    ('o', "log_offset"),
    ('k', "key"),
    ('s', "value"),
    ('K', "key_size"),
    ('S', "value_size"),
    ('R', "value"),
    ('T', "timestamp"),
    ('d', "timestamp"),
    ('h', "headers"),
    ('m', "message_number"),
    ('c', "client_id"),
    ('a', "is_aborted"),
    ('e', "is_refused"),
];

/// A format string.
#[derive(Clone, Debug)]
pub struct RecordFormat(Vec<Part>);

#[derive(Clone, Copy, PartialEq, Debug)]
enum Part {
    Text(char),
    /// A byte that was given by its number.
    Byte(u8),
    /// A placeholder, and the index of its column.
    Column(char, usize),
}

impl FromStr for RecordFormat {
    type Err = String;

    fn from_str(text: &str) -> Result<RecordFormat, String> {
        let (mut parts, mut letters) = (Vec::new(), text.chars());
        while let Some(letter) = letters.next() {
            let second = matches!(letter, '%' | '\\').then(|| letters.next()).flatten();
            parts.push(match (letter, second) {
                ('%', Some('%')) => Part::Text(letter),
                ('%', _) => match PLACEHOLDERS.iter().find(|(known, _)| Some(*known) == second) {
                    Some((letter, name)) => Part::Column(*letter, column(name)),
                    None => {
                        let known = String::from_iter(PLACEHOLDERS.map(|(letter, _)| format!("%{letter} ")));
                        return Err(format!(
                            "expected one of {known}%%, found %{}",
                            String::from_iter(second)
                        ));
                    }
                },
                ('\\', Some('n')) => Part::Text('\n'),
                ('\\', Some('r')) => Part::Text('\r'),
                ('\\', Some('t')) => Part::Text('\t'),
                ('\\', Some(first @ ('x' | '0'..='9'))) => Part::Byte(byte(first, &mut letters)?),
                ('\\', Some(other)) if !other.is_alphanumeric() => Part::Text(other),
                ('\\', _) => {
                    return Err(format!(
                        r"expected one of \n \r \t \\ or a number such as \x1f, found \{}",
                        String::from_iter(second)
                    ));
                }
                _ => Part::Text(letter),
            });
        }
        // A size or a final byte already separates the records.
        let is_framed = parts.iter().any(|part| matches!(part, Part::Column('R', _)));
        if !is_framed && !matches!(parts.last(), Some(Part::Text('\n') | Part::Byte(_))) {
            parts.push(Part::Text('\n'));
        }
        Ok(RecordFormat(parts))
    }
}

impl RecordFormat {
    /// Whether it shows which records were aborted.
    pub fn marks_aborted(&self) -> bool {
        self.0.iter().any(|part| matches!(part, Part::Column('a', _)))
    }

    /// Whether it shows which records were refused.
    pub fn marks_refused(&self) -> bool {
        self.0.iter().any(|part| matches!(part, Part::Column('e', _)))
    }
}

/// Reads the number of a byte after a backslash. As in kcat, it is hex after `x`, octal after `0`, or else decimal.
fn byte(first: char, rest: &mut Chars<'_>) -> Result<u8, String> {
    let (radix, most) = match first {
        'x' => (16, 2),
        '0' => (8, 3),
        _ => (10, 2),
    };
    let len = rest.clone().take(most).take_while(|letter| letter.is_digit(radix)).count();
    let text = String::from_iter(std::iter::once(first).chain(rest.take(len)));
    u8::from_str_radix(text.trim_start_matches('x'), radix)
        .map_err(|_| format!(r"expected the number of a byte, such as \x1f, \037 or \31, found \{text}"))
}

fn column(name: &str) -> usize {
    Table::Records.columns(true).take_while(|column| column.name != name).count()
}

/// Whether the values of a record can be trusted.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Integrity {
    Sound,
    /// Its batch has a wrong checksum or is malformed.
    Damaged,
    /// The input ends within it.
    Truncated,
}

impl Integrity {
    fn mark(self) -> &'static [u8] {
        match self {
            Integrity::Sound => b"",
            Integrity::Damaged => b" (damaged batch)",
            Integrity::Truncated => b" (truncated)",
        }
    }
}

/// Writes a line for each record.
pub struct RecordLines {
    format: RecordFormat,
    /// Whether the format is the default one, which is for people.
    is_default: bool,
    is_escaped: bool,
    /// The indexes of the columns that decide how a record is shown.
    columns: [usize; 5],
    /// The indexes of the columns that only few records need.
    rare_columns: RareColumns,
    /// Formats timestamps, unless they are shown as dates.
    clock: Option<Clock>,
    line: Vec<u8>,
}

#[derive(Clone, Copy)]
struct RareColumns {
    client_address: usize,
    error_code: usize,
    error: usize,
    control_type: usize,
}

impl RecordLines {
    /// Without a format, and on a terminal, bytes that are not printable are escaped.
    pub fn new(format: Option<RecordFormat>, is_terminal: bool) -> RecordLines {
        let is_default = format.is_none();
        let format =
            format.unwrap_or_else(|| "#%m %d %t-%p %o %k %s%h%a%e".parse().expect("all placeholders exist"));
        let columns = ["is_control", "key_size", "value_size", "key_json", "value_json"].map(column);
        RecordLines {
            format,
            is_default,
            is_escaped: is_default || is_terminal,
            columns,
            rare_columns: RareColumns {
                client_address: column("client_address"),
                error_code: column("produce_error_code"),
                error: column("produce_error"),
                control_type: column("control_type"),
            },
            clock: None,
            line: Vec::new(),
        }
    }

    /// Shows `%d` in this form.
    #[must_use]
    pub fn with_times(self, form: TimeForm) -> RecordLines {
        RecordLines { clock: (form != TimeForm::Absolute).then(|| Clock::new(form)), ..self }
    }

    /// Sets the time from which relative timestamps count.
    pub(super) fn start_at(&mut self, origin: Option<Time>) {
        if let Some(clock) = &mut self.clock {
            clock.see(origin);
        }
    }

    /// The columns of the default format; `None` for another one. `added` are those before the key.
    pub(super) fn headings(&self, added: Vec<Heading>) -> Option<Vec<Heading>> {
        let location = Some(Role::Location);
        let before = [
            Heading { role: location, is_number: true, ..Heading::new("#", 20) },
            Heading { role: location, ..Heading::new("time", 30) },
            Heading::new("partition", 60),
            Heading { is_number: true, ..Heading::new("offset", 20) },
        ];
        let after = [
            Heading {
                role: Some(Role::Region(Region::Record)),
                is_searched: true,
                ..Heading::new("key", 40)
            },
            Heading { is_searched: true, ..Heading::new("value, headers", 0) },
        ];
        self.is_default.then(|| before.into_iter().chain(added).chain(after).collect())
    }

    fn bytes(&mut self, bytes: &[u8]) {
        if !self.is_escaped {
            return self.line.extend(bytes);
        }
        for chunk in bytes.utf8_chunks() {
            self.line.extend(escape::line(chunk.valid()).as_bytes());
            self.line.extend(chunk.invalid().escape_ascii());
        }
    }

    fn cell(&mut self, letter: char, cell: Cell<'_>) {
        match (letter, cell) {
            ('a', Cell::Bool(true)) if self.is_default => self.line.extend(b" (aborted)"),
            ('a', _) if self.is_default => {}
            ('a', Cell::Bool(true)) => self.line.extend(b"aborted"),
            ('a', Cell::Null) => self.line.extend(b"unknown"),
            ('d', Cell::Int(time)) => match &mut self.clock {
                Some(clock) => clock.write(&mut self.line, time.checked_mul(1000).map(Time)),
                None => _ = append_timestamp(&mut self.line, time / 1000),
            },
            ('d', Cell::DistantTime(time)) => self.line.extend(distant_date(time).as_bytes()),
            (_, Cell::DistantTime(time)) => self.cell('o', Cell::Int(time)),
            ('T', Cell::Int(time)) => self.cell('o', Cell::Int(time / 1000)),
            (_, Cell::Int(number)) => self.line.extend(itoa::Buffer::new().format(number).as_bytes()),
            (_, Cell::Bytes([])) if self.is_default => self.line.extend(b"\"\""),
            // A key stays one word, so that the fields of a line stay where they are.
            ('s', Cell::Bytes(bytes)) if self.is_default && bytes.starts_with(BYTE_ORDER_MARK) => {
                self.bytes(bytes);
                self.line.extend(b" (starts with a byte order mark)");
            }
            (_, Cell::Bytes(bytes)) => self.bytes(bytes),
            (_, Cell::Text(text)) if self.is_escaped => self.line.extend(escape::line(text).as_bytes()),
            (_, Cell::Text(text)) => self.line.extend(text.as_bytes()),
            (_, Cell::Headers(headers)) => {
                for (index, header) in headers.iter().enumerate() {
                    self.line.extend(if index > 0 { Some(b',') } else { self.is_default.then_some(b' ') });
                    self.bytes(header.key.as_bytes());
                    self.line.push(b'=');
                    self.bytes(header.value.unwrap_or(b"NULL"));
                }
            }
            ('k' | 's', _) if self.is_default => self.line.extend(b"null"),
            _ if self.is_default => self.line.push(b'?'),
            ('p' | 'o' | 'K' | 'S' | 'T', _) => self.line.extend(b"-1"),
            _ => {}
        }
    }

    /// Says so if the broker has refused a record, or may have. `get` returns the cell with an index.
    fn refusal<'c>(&mut self, is_refused: Cell<'_>, get: impl Fn(usize) -> Cell<'c>) {
        let word = match is_refused {
            Cell::Bool(false) => return,
            Cell::Bool(true) if self.is_default => "rejected",
            Cell::Bool(true) => "refused",
            _ if self.is_default => "outcome unknown",
            _ => "unknown",
        };
        let columns = self.rare_columns;
        let mark = match (get(columns.error), get(columns.error_code)) {
            (Cell::Text(name), _) => format!("{word}: {name}"),
            (_, Cell::Int(code)) => format!("{word}: error {code}"),
            // Outside of captures, a request seldom comes with its response.
            _ if self.is_default && get(columns.client_address) == Cell::Null => return,
            _ => word.to_owned(),
        };
        if self.is_default {
            self.line.extend(format!(" ({mark})").as_bytes());
        } else {
            self.line.extend(mark.as_bytes());
        }
    }

    /// The line of a record, which is empty if it has none. The default format has cells, and `added` are further ones.
    /// It also marks a lack of `integrity`, and has the `assigned_offset` of a written record.
    pub(super) fn record(
        &mut self,
        common: &[Cell<'_>],
        own: &[Cell<'_>],
        added: &[u8],
        integrity: Integrity,
        assigned_offset: Option<i64>,
    ) -> &[u8] {
        let get = |index: usize| {
            common.get(index).or_else(|| own.get(index - common.len())).copied().unwrap_or(Cell::Null)
        };
        let [is_control, key_size, value_size, key_json, value_json] = self.columns.map(get);
        let is_control = is_control == Cell::Bool(true);
        // Consumers do not see control records either.
        if is_control && !self.is_default {
            return &[];
        }
        // Such a record is no tombstone, and can lack its key too.
        let lacks_value = integrity == Integrity::Truncated && value_size == Cell::Null;
        let mut control_name = String::new();
        if is_control && let Cell::Text(name) = get(self.rare_columns.control_type) {
            // A single word, so that the fields of a line stay where they are.
            control_name = name.to_uppercase().replace(' ', "_");
        }
        self.line.clear();
        for place in 0..self.format.0.len() {
            match self.format.0[place] {
                Part::Text(' ') if self.is_default => self.line.push(SEPARATOR),
                Part::Text('\n') if self.is_default => {
                    self.line.extend(integrity.mark());
                    self.line.push(b'\n');
                }
                Part::Text(letter) => self.line.extend(letter.encode_utf8(&mut [0; 4]).as_bytes()),
                Part::Byte(byte @ (b'\n' | b'\t')) => self.line.push(byte),
                Part::Byte(byte) => self.bytes(&[byte]),
                Part::Column(letter @ ('k' | 's' | 'R'), index) => {
                    if letter == 'k' && !added.is_empty() {
                        self.line.extend(added);
                        self.line.push(SEPARATOR);
                    }
                    let (size, json) =
                        if letter == 'k' { (key_size, key_json) } else { (value_size, value_json) };
                    let cell = match (get(index), json) {
                        (Cell::Null, _) if size != Cell::Null => Cell::Text("(hidden)"),
                        (Cell::Null, _) if lacks_value && self.is_default => Cell::Text("?"),
                        _ if is_control && letter == 's' => Cell::Text("(control record)"),
                        _ if !control_name.is_empty() => Cell::Text(&control_name),
                        (cell, Cell::Null) | (_, cell) => cell,
                    };
                    match (letter, cell) {
                        // The size is that of what `%s` writes, so that a program can split the output.
                        ('R', Cell::Bytes(bytes)) => self.bytes(&(bytes.len() as u32).to_be_bytes()),
                        ('R', Cell::Text(text)) => self.bytes(&(text.len() as u32).to_be_bytes()),
                        ('R', _) => self.bytes(&(-1_i32).to_be_bytes()),
                        _ => self.cell(letter, cell),
                    }
                }
                Part::Column('o', index) if self.is_default => {
                    self.cell('o', assigned_offset.map_or_else(|| get(index), Cell::Int))
                }
                Part::Column('e', index) => self.refusal(get(index), get),
                Part::Column(letter, index) => self.cell(letter, get(index)),
            }
        }
        if self.is_escaped && !self.line.ends_with(b"\n") {
            self.line.push(b'\n');
        }
        &self.line
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_and_numbered_bytes_separate_records() {
        let written = |format: &str, value: Option<&[u8]>, is_terminal| {
            let mut cells = vec![Cell::Null; Table::Records.columns(true).count()];
            if let Some(value) = value {
                (cells[column("value")], cells[column("value_size")]) =
                    (Cell::Bytes(value), Cell::Int(value.len() as i64));
            }
            RecordLines::new(Some(format.parse().unwrap()), is_terminal)
                .record(&cells, &[], &[], Integrity::Sound, None)
                .to_vec()
        };
        assert_eq!(written("%R%s", Some(b"ab"), false), b"\0\0\0\x02ab");
        assert_eq!(written("%R%s", None, false), [0xff; 4]);
        assert_eq!(written(r"\x1f\037\31\xffa\;%s\0", Some(b"ab"), false), b"\x1f\x1f\x1f\xffa;ab\0");
        assert_eq!(written(r"\x1f%s", Some(b"ab"), false), b"\x1fab\n");
        let shown = written(r"%R%s\x1b", Some(b"ab"), true);
        assert!(shown.strip_suffix(b"\n").unwrap().iter().all(u8::is_ascii_graphic));
        for wrong in [r"\x", r"\xg", r"\256", r"\0400", r"\e", "\\"] {
            assert!(wrong.parse::<RecordFormat>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn any_text_is_a_format_of_existing_columns_or_an_error() {
        let (mut random, letters) =
            (fastrand::Rng::with_seed(1), Vec::from_iter("%%%\\tpoksKSTdhmcanü".chars()));
        let texts =
            (0..2000).map(|_| String::from_iter((0..4).map(|_| letters[random.usize(..letters.len())])));
        let formats = Vec::from_iter(texts.filter_map(|text| text.parse::<RecordFormat>().ok()));
        assert!((1000..1900).contains(&formats.len()));
        let count = Table::Records.columns(true).count();
        let mut parts = formats.iter().flat_map(|format| &format.0);
        assert!(!parts.any(|part| matches!(part, Part::Column(_, index) if *index >= count)));
    }
}
