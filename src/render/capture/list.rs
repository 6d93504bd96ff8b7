//! The list of a capture's messages: one line per message, in columns.

use super::client_labels::ClientLabels;
use super::clock::{Clock, write_duration};
use super::heading::{arrow, client_name, write_endpoint};
use crate::capture::{CaptureFile, Identity, Message};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::query::Filter;
use crate::query::about::{AboutLine, plain};
use crate::query::expression::{self, Datum, Order, Query, Row};
use crate::render::fit::{self, columns};
use crate::render::lists::Chosen;
use crate::render::message::value_roles::excerpt;
use crate::render::shortened;
use crate::render::text::{MAX_DIGITS, compose, decimal, put_decimal, string};
use crate::render::theme::{Role, Text, Theme};
use crate::support::escape;

/// The alignment of a column, with its minimum width.
#[derive(Clone, Copy)]
enum Align {
    Left(usize),
    Right(usize),
}

use Align::{Left, Right};

/// A column before the last one, which says what the message is about. They are in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Column {
    /// The number of the message.
    Number,
    /// The time of its first byte.
    Time,
    /// The number of its last packet, where Wireshark shows it.
    Packet,
    /// The file of that packet, if there are several.
    File,
    /// The number of its connection.
    Connection,
    /// The client id.
    Client,
    /// The address and port of the client.
    ClientAddress,
    /// The address and port of the broker.
    Broker,
    /// The arrow for request or response.
    Direction,
    /// The API and version.
    Api,
    /// The correlation id.
    CorrelationId,
    /// The size in bytes.
    Size,
    /// The latency of a response.
    Latency,
    /// The name or path at this place among those that the user has added.
    Added(usize),
}

/// The width of the column of APIs: in full, for `ConsumerGroupHeartbeat v1`, and for `FindCoordinator v6`.
const API: usize = 31;
const NARROW_API: usize = 25;
const LEAST_API: usize = 18;
/// The width of the column of clients, in full and on a narrow terminal.
const CLIENT: usize = 24;
const NARROW_CLIENT: usize = 14;

/// The columns with their names, and their widths in full and on a narrow terminal.
const COLUMNS: [(Column, &str, [Align; 2]); 13] = [
    (Column::Number, "#", [Right(5); 2]),
    // The full width depends on the time format.
    (Column::Time, "time", [Right(TIME_OF_DAY.end - TIME_OF_DAY.start); 2]),
    (Column::Packet, "packet", [Right(7); 2]),
    // The width depends on the names.
    (Column::File, "file", [Left(4); 2]),
    (Column::Connection, "conn", [Right(4); 2]),
    (Column::Client, "client", [Left(CLIENT), Left(NARROW_CLIENT)]),
    (Column::ClientAddress, "client address", [Left(21); 2]),
    (Column::Broker, "broker", [Left(21); 2]),
    (Column::Direction, "", [Left(1); 2]),
    (Column::Api, "message", [Left(API), Left(NARROW_API)]),
    (Column::CorrelationId, "corr. id", [Right(10); 2]),
    (Column::Size, "size", [Right(8); 2]),
    (Column::Latency, "latency", [Right(8); 2]),
];
const OPTIONAL: [Column; 5] =
    [Column::Packet, Column::File, Column::Client, Column::ClientAddress, Column::Broker];
/// The columns that only captures have.
const OF_PACKETS: [Column; 6] = [
    Column::Time,
    Column::Packet,
    Column::Connection,
    Column::ClientAddress,
    Column::Broker,
    Column::Latency,
];
/// The columns that a narrow terminal does without, in this order. That of APIs only gets narrower.
const DISPENSABLE: [Column; 7] = [
    Column::CorrelationId,
    Column::Size,
    Column::Api,
    Column::Client,
    Column::Connection,
    Column::Latency,
    Column::Time,
];
/// The width of the last column that has room for most lines.
const FULL_ABOUT: usize = 72;
/// The heading of the last column.
const ABOUT: &str = "about";
/// The start of a further line of a row.
const INDENT: &str = "      ";
/// The hours to milliseconds in a date.
const TIME_OF_DAY: std::ops::Range<usize> = 11..23;

/// Writes messages as lines.
pub struct List<'l> {
    catalogue: &'l Catalogue,
    clock: Clock,
    theme: Theme,
    columns: Vec<(Column, &'static str, Align)>,
    added: Option<Chosen>,
    /// The width of a terminal on which the columns have their narrow form.
    narrow: Option<usize>,
    /// The date that has been written for the rows that have only the time of day.
    date: Option<String>,
    /// Whether the column for the client is there only because the terminal has room.
    is_client_unasked: bool,
    client_labels: ClientLabels,
    /// The column that the rows are sorted by.
    sorted: Option<Column>,
    /// The latency, if they are sorted by it. A list of requests then has that of their responses.
    sorted_latency: Option<expression::Column>,
    /// Whether the messages are from a capture.
    has_packets: bool,
    /// The width of the names of the files; `None` unless there are several.
    file_width: Option<usize>,
    /// The last API and version with each of the lowest bits of the API key, as text.
    apis: [ApiText; 32],
    /// A buffer for the latency of a message.
    latency_text: Vec<u8>,
    /// The filter that has selected the messages. It decides which of several errors is shown.
    filter: Filter,
}

/// An API and version as text.
#[derive(Default)]
struct ApiText {
    id: Option<(i16, i16)>,
    text: Vec<u8>,
}

impl List<'_> {
    /// Creates a list without messages.
    pub fn new(catalogue: &Catalogue, clock: Clock, theme: Theme) -> List<'_> {
        List {
            catalogue,
            clock,
            theme,
            columns: Vec::new(),
            narrow: None,
            date: None,
            is_client_unasked: false,
            client_labels: ClientLabels::default(),
            sorted: None,
            sorted_latency: None,
            has_packets: true,
            file_width: None,
            apis: Default::default(),
            latency_text: Vec::new(),
            filter: Filter::default(),
            added: None,
        }
        .with_columns(&[])
    }

    /// Says which files are read, if there are several. It must precede [`List::with_columns`].
    pub fn with_files(self, files: &[CaptureFile]) -> Self {
        let widths = files.iter().map(|file| columns(plain(&file.short_name).as_bytes()));
        List { file_width: widths.max().map(|width| width.clamp("file".len(), SPACES.len())), ..self }
    }

    /// Adds names and paths to the columns. It must precede [`List::with_columns`].
    pub fn with_added(self, added: Chosen) -> Self {
        List { added: Some(added), ..self }
    }

    /// Keeps the column that the rows are sorted by on any terminal. It must precede [`List::with_columns`].
    pub fn with_order(self, order: &Order) -> Self {
        let sorted =
            match order.by.as_ref().and_then(|column| column.property()).map(|property| property.name()) {
                Some("time" | "elapsed") => Some(Column::Time),
                Some("connection") => Some(Column::Connection),
                Some("client_id") => Some(Column::Client),
                Some("correlation_id") => Some(Column::CorrelationId),
                Some("size") => Some(Column::Size),
                Some("latency") => Some(Column::Latency),
                _ => None,
            };
        List { sorted, sorted_latency: order.by.clone().filter(|column| column.is("latency")), ..self }
    }

    /// Says whether the input has the columns that only captures have. It must precede [`List::with_columns`].
    pub fn with_packets(self, has_packets: bool) -> Self {
        List { has_packets, ..self }
    }

    /// Whether a narrow terminal has made it leave out the number of the connection.
    pub fn lacks_connection(&self) -> bool {
        self.has_packets && self.columns.iter().all(|(column, ..)| *column != Column::Connection)
    }

    /// Adds columns to the usual ones. A terminal also gets the client, if it has room.
    pub fn with_columns(mut self, added: &[Column]) -> Self {
        let mut added = added.to_vec();
        if added.contains(&Column::Packet) && self.file_width.is_some() {
            added.push(Column::File);
        }
        let mut named = added.clone();
        named.extend(self.sorted);
        // A response without its request has neither a client id nor an address.
        self.is_client_unasked =
            self.theme.width().is_some() && self.has_packets && !added.contains(&Column::Client);
        if self.is_client_unasked {
            added.push(Column::Client);
        }
        let (file_width, has_packets, time) = (self.file_width, self.has_packets, self.clock.width());
        let chosen = self.added.as_ref().map(Chosen::headings).unwrap_or_default();
        let chosen = Vec::from_iter(chosen.iter().enumerate().map(|(place, heading)| {
            let width = |least: usize| columns(heading.title.as_bytes()).clamp(least, SPACES.len());
            (
                Column::Added(place),
                "",
                if heading.is_number { Right(width(8)) } else { Left(width(CLIENT + 2)) },
            )
        }));
        let layout = |form: usize| -> Vec<_> {
            let wanted = COLUMNS.iter().filter(|(column, ..)| {
                (added.contains(column) || !OPTIONAL.contains(column))
                    && (has_packets || !OF_PACKETS.contains(column))
            });
            let align = |column: Column, aligns: [Align; 2]| match (column, file_width) {
                (Column::File, Some(width)) => Left(width),
                (Column::Time, _) if form == 0 => Right(time),
                _ => aligns[form],
            };
            wanted
                .map(|&(column, name, aligns)| (column, name, align(column, aligns)))
                .chain(chosen.iter().copied())
                .collect()
        };
        let used = |columns: &[(Column, &str, Align)]| -> usize {
            columns.iter().map(|(_, _, Left(width) | Right(width))| width + 1).sum()
        };
        self.columns = layout(0);
        self.narrow = self.theme.width().filter(|width| used(&self.columns) + FULL_ABOUT > *width);
        if let Some(width) = self.narrow {
            self.columns = layout(1);
            for dispensable in DISPENSABLE.iter().filter(|column| !named.contains(column)) {
                if used(&self.columns) + least_about(width) <= width {
                    break;
                }
                match self.columns.iter().position(|(column, ..)| column == dispensable) {
                    Some(place) if *dispensable == Column::Api => self.columns[place].2 = Left(LEAST_API),
                    Some(place) => _ = self.columns.remove(place),
                    None => {}
                }
            }
            let spare = width.saturating_sub(used(&self.columns) + least_about(width));
            if let Some((_, _, Left(client))) =
                self.columns.iter_mut().find(|(column, ..)| *column == Column::Client)
            {
                *client = CLIENT.min(*client + spare / 2);
            }
        }
        self
    }

    /// Shows what a filter has found in each message: the error, and the text unless the theme is for a pipe.
    pub fn with_filter(self, filter: &Filter) -> Self {
        let theme = self.theme.marking(filter.query.as_ref().and_then(Query::search));
        List { theme, filter: filter.clone(), ..self }
    }

    /// Called for every message, shown or not.
    pub fn see(&mut self, message: &Message<'_>) {
        self.clock.see(message.first.time);
    }

    /// Writes the column headings.
    pub fn heading(&self, out: &mut Vec<u8>) {
        let mut line = Text::new();
        let added = self.added.as_ref().map(Chosen::headings).unwrap_or_default();
        for &(column, name, align) in &self.columns {
            let name = if let Column::Added(place) = column { &added[place].title } else { name };
            cell(&mut line, align, None, &self.theme, |out| out.extend_from_slice(name.as_bytes()));
        }
        if self.narrow.is_none_or(|width| columns(&line) + ABOUT.len() <= width) {
            line.extend_from_slice(ABOUT.as_bytes());
        }
        self.theme.append(out, |out| {
            self.theme.paint(out, Role::Heading, String::from_utf8_lossy(&line).trim_end())
        });
        out.push(b'\n');
    }

    /// Writes the date of a message on a line of its own, if its row lacks it and it is not the date written last.
    pub fn date(&mut self, out: &mut Vec<u8>, message: &Message<'_>) {
        if let Some(date) = self.other_date(message) {
            self.date_line(out, &format!("{date} (UTC)"));
            self.date = Some(date);
        }
    }

    /// Whether a [date](List::date) has been written.
    pub fn has_date(&self) -> bool {
        self.date.is_some()
    }

    /// The date that the row of a message lacks, unless it is the one that has been written.
    fn other_date(&mut self, message: &Message<'_>) -> Option<String> {
        if self.narrow.is_none() || !self.columns.iter().any(|(column, ..)| *column == Column::Time) {
            return None;
        }
        let date = self.clock.date(message.first.time);
        if date == self.date { None } else { date }
    }

    fn date_line(&self, out: &mut Vec<u8>, text: &str) {
        self.theme.append(out, |out| self.theme.paint(out, Role::Location, &format!("{INDENT}{text}")));
        out.push(b'\n');
    }

    fn latency(&self, row: &Row<'_>) -> Option<i64> {
        let Some(column) = &self.sorted_latency else { return Some(row.message?.latency?.last) };
        let mut latency = None;
        column.read(row, &mut |value| {
            if let Datum::Integer(nanoseconds) = value.datum {
                latency = Some(nanoseconds);
            }
            true
        });
        latency
    }

    /// Writes the line of a message. If it is not of the [date](List::date) written last, a further line says so.
    pub fn message(&mut self, out: &mut Vec<u8>, row: &Row<'_>) {
        let Some(message) = row.message else { return };
        let about = AboutLine::matching(row, &self.filter);
        self.latency_text.clear();
        if let Some(latency) = self.latency(row) {
            write_duration(&mut self.latency_text, latency);
        }
        let shortens_client = self.narrow.is_some() || self.is_client_unasked;
        let List {
            catalogue,
            clock,
            theme,
            columns,
            narrow,
            apis,
            added,
            latency_text: latency,
            client_labels,
            ..
        } = self;
        let location = Some(Role::Location);
        let name = (message.direction == Direction::Request).then_some(Role::Heading);
        theme.append(out, |out| {
            let begin = out.len();
            // The columns by which a long name of an API reaches into the padding of the latency.
            let mut excess = 0;
            for (place, &(column, _, align @ (Left(width) | Right(width)))) in columns.iter().enumerate() {
                match column {
                    Column::Number => number(out, align, location, theme, message.number),
                    Column::Time if narrow.is_some() && clock.width() > width => {
                        let time = clock.text(message.first.time);
                        cell(out, align, location, theme, |out| {
                            out.extend(time.get(TIME_OF_DAY).unwrap_or(&time).bytes())
                        });
                    }
                    Column::Time => {
                        ascii_cell(out, align, location, theme, |out| clock.write(out, message.first.time))
                    }
                    Column::Packet => match message.numbered_packets() {
                        Some([_, last]) => number(out, align, location, theme, last.number),
                        None => cell(out, align, location, theme, |out| out.push(b'-')),
                    },
                    Column::File => cell(out, align, location, theme, |out| {
                        let file = message.numbered_packets().and_then(|[_, last]| last.file);
                        out.extend(plain(file.map_or("-", |file| &file.short_name)).bytes());
                    }),
                    Column::Connection => number(out, align, location, theme, message.connection),
                    Column::Client => cell(out, align, None, theme, |out| {
                        let most = if shortens_client { width } else { usize::MAX };
                        out.extend(client_labels.label(&plain(&client_name(message)), most).bytes());
                    }),
                    Column::ClientAddress | Column::Broker => cell(out, align, location, theme, |out| {
                        write_endpoint(out, &message.ends()[usize::from(column == Column::Broker)]);
                    }),
                    Column::Direction => {
                        out.extend_from_slice(arrow(message.direction).as_bytes());
                        out.push(b' ');
                    }
                    Column::Api => cell(out, align, name, theme, |out| {
                        let begin = out.len();
                        write_known_api(out, message, catalogue, apis);
                        if out.len() - begin > width && theme.width().is_some() {
                            let spare = match columns.get(place + 1) {
                                Some((Column::Latency, _, Right(room))) => room.saturating_sub(latency.len()),
                                _ => 0,
                            };
                            let api = out.split_off(begin);
                            out.extend(shortened(&String::from_utf8_lossy(&api), width + spare).bytes());
                            excess = fit::columns(&out[begin..]).saturating_sub(width);
                        }
                    }),
                    Column::CorrelationId => match message.heading.correlation_id {
                        Some(own @ 0..) => number(out, align, None, theme, own as u64),
                        Some(own) => cell(out, align, None, theme, |out| decimal(out, own)),
                        None => cell(out, align, None, theme, |out| out.push(b'-')),
                    },
                    Column::Size => number(out, align, None, theme, message.size),
                    Column::Latency => ascii_cell(out, Right(width - excess), None, theme, |out| {
                        out.extend_from_slice(latency)
                    }),
                    Column::Added(place) => cell(out, align, None, theme, |out| {
                        if let Some(added) = added {
                            added.cell(out, place, row);
                        }
                    }),
                }
            }
            match theme.width() {
                Some(width) => fit_about(out, begin, width, &about, message, theme),
                None => write_about(out, &about, message, theme),
            }
            trim(out);
        });
        out.push(b'\n');
        if let Some(date) = self.other_date(message) {
            self.date_line(out, &format!("on {date}"));
        }
        self.first_match(out, row);
    }

    fn first_match(&self, out: &mut Vec<u8>, row: &Row<'_>) {
        let Some(found) = self.theme.search().and_then(|search| search.in_message(row)) else { return };
        self.theme.append(out, |out| {
            self.theme.paint(out, Role::Location, &format!("{INDENT}{} = ", found.field));
            self.theme.paint_spans(out, &excerpt(&found));
        });
        out.push(b'\n');
    }

    /// Writes the cause of the last message's flaw.
    pub fn hint(&self, out: &mut Vec<u8>, hint: &str) {
        self.theme.append(out, |out| {
            out.extend(INDENT.bytes());
            self.theme.paint(out, Role::Diagnostic, "hint:");
            out.extend(format!(" {}", escape::line(hint)).bytes());
        });
        out.push(b'\n');
    }

    /// Writes a note about the capture.
    pub fn note(&self, out: &mut Vec<u8>, note: &str) {
        self.theme.append(out, |out| self.theme.paint(out, Role::Note, &format!("note: {note}")));
        out.push(b'\n');
    }
}

/// The columns that the last one needs on a terminal: 28 of 80, and 50 of 120.
fn least_about(width: usize) -> usize {
    (width * 11 / 20).saturating_sub(16).clamp(20, FULL_ABOUT)
}

/// Writes what a message is about, with its fault in color.
pub(crate) fn write_about(out: &mut Text, about: &AboutLine, message: &Message<'_>, theme: &Theme) {
    let begin = out.len();
    for (text, role) in
        [(&about.point, None), (&about.remarks, None), (&about.fault, Some(role_of_fault(message)))]
    {
        if text.is_empty() {
            continue;
        }
        if out.len() > begin {
            out.extend_from_slice(b", ");
        }
        match role {
            Some(role) => theme.paint(out, role, text),
            None => out.extend_from_slice(text.as_bytes()),
        }
    }
}

/// Healthy traffic has routine error codes, which must not look like a fault.
fn role_of_fault(message: &Message<'_>) -> Role {
    if message.has_routine_error() { Role::Value } else { Role::Diagnostic }
}

/// Writes the last column of the row at `begin` for a terminal. If it does not fit, its point is shortened, and the rest gets
/// a second line.
fn fit_about(
    out: &mut Text,
    begin: usize,
    width: usize,
    about: &AboutLine,
    message: &Message<'_>,
    theme: &Theme,
) {
    let room = width.saturating_sub(columns(&out[begin..]));
    if columns(about.to_string().as_bytes()) <= room {
        return write_about(out, about, message, theme);
    }
    if room > 0 {
        out.extend(beginning(&about.point, room).bytes());
    }
    let ending = about.ending();
    if !ending.is_empty() {
        trim(out);
        out.push(b'\n');
        out.extend(INDENT.bytes());
        // What still does not fit continues on a third line.
        theme.paint(out, role_of_fault(message), &ending);
    }
}

/// As much of a text as fits in a number of columns, with an ellipsis if that is not all.
fn beginning(text: &str, width: usize) -> String {
    if columns(text.as_bytes()) <= width {
        return text.to_owned();
    }
    let ends =
        text.char_indices().map(|(at, _)| at).take_while(|at| columns(&text.as_bytes()[..*at]) < width);
    format!("{}\u{2026}", &text[..ends.last().unwrap_or(0)])
}

fn trim(out: &mut Vec<u8>) {
    while out.last() == Some(&b' ') {
        out.pop();
    }
}

/// Writes a cell, padded to its width, and a space.
#[inline]
fn cell(out: &mut Text, align: Align, role: Option<Role>, theme: &Theme, write: impl FnOnce(&mut Vec<u8>)) {
    measured_cell(out, align, role, theme, write, columns);
}

/// The same for a text with one column for each byte, which is faster.
#[inline]
fn ascii_cell(
    out: &mut Text,
    align: Align,
    role: Option<Role>,
    theme: &Theme,
    write: impl FnOnce(&mut Vec<u8>),
) {
    measured_cell(out, align, role, theme, write, <[u8]>::len);
}

#[inline]
fn measured_cell(
    out: &mut Text,
    align: Align,
    role: Option<Role>,
    theme: &Theme,
    write: impl FnOnce(&mut Vec<u8>),
    measure: impl FnOnce(&[u8]) -> usize,
) {
    if let Some(role) = role {
        theme.begin(out, role);
    }
    let begin = out.len();
    write(out);
    let used = measure(&out[begin..]);
    let (Left(width) | Right(width)) = align;
    if let missing @ 1.. = width.saturating_sub(used) {
        let end = out.len();
        out.extend_from_slice(&SPACES[..missing]);
        if matches!(align, Right(_)) {
            out.copy_within(begin..end, begin + missing);
            out[begin..begin + missing].fill(b' ');
        }
    }
    if let Some(role) = role {
        theme.end(out, role);
    }
    out.push(b' ');
}

/// As many spaces as the widest column has.
const SPACES: [u8; 40] = [b' '; 40];

/// Writes a cell with a number, and a space.
#[inline]
fn number(out: &mut Text, align: Align, role: Option<Role>, theme: &Theme, number: u64) {
    let (Left(width) | Right(width)) = align;
    if let Some(role) = role {
        theme.begin(out, role);
    }
    compose::<MAX_DIGITS>(out, |text| {
        *text = [b' '; MAX_DIGITS];
        let digits = number.checked_ilog10().map_or(1, |log| log as usize + 1);
        put_decimal(text, width.min(MAX_DIGITS).saturating_sub(digits), number)
    });
    if let Some(role) = role {
        theme.end(out, role);
    }
    out.push(b' ');
}

/// The API and version of a message.
pub fn api_and_version(message: &Message<'_>, catalogue: &Catalogue) -> String {
    string(|out| write_api(out, message, catalogue))
}

/// Writes the API and version of a message, which are formatted once as long as the next ones are the same.
#[inline]
fn write_known_api(
    out: &mut Vec<u8>,
    message: &Message<'_>,
    catalogue: &Catalogue,
    known: &mut [ApiText; 32],
) {
    let id = message.heading.api_key.zip(message.heading.api_version);
    let (Identity::Request | Identity::Response(_), Some((key, _))) = (message.identity, id) else {
        return write_api(out, message, catalogue);
    };
    let known = &mut known[usize::from(key as u16 % 32)];
    if known.id != id {
        known.id = id;
        known.text.clear();
        write_api(&mut known.text, message, catalogue);
    }
    out.extend_from_slice(&known.text);
}

/// Writes the API and version of a message.
fn write_api(out: &mut Vec<u8>, message: &Message<'_>, catalogue: &Catalogue) {
    match (message.identity, message.heading.api_key, message.heading.api_version) {
        (Identity::Token, ..) => out.extend_from_slice(b"SASL token"),
        (Identity::Unidentified, ..) => out.extend_from_slice(b"unrecognized"),
        (origin, Some(key), Some(version)) => {
            out.extend_from_slice(escape::line(&catalogue.api_name(key)).as_bytes());
            out.extend_from_slice(b" v");
            decimal(out, version);
            // Without its request, the API is a guess.
            if matches!(origin, Identity::Unmatched(_)) {
                out.push(b'?');
            }
        }
        _ => out.push(b'-'),
    }
}
