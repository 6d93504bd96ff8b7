//! Logs in JSON and in logfmt (`level=debug msg="…"`): a record in each line, or a document with many.
//!
//! Services nest their records in many ways. Here, each element of an array is a record, and all objects
//! within it are its fields.

use std::fmt;

use serde::Deserializer;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::logfmt::{self, is_logfmt, quoted_length};
use super::record::{self, Field};
use super::truncated_json::ValidStart;
use super::{Line, head};
use crate::input::text::limits::Room;
use crate::input::text::place::PlacedError;

/// The maximum nesting. A value at that depth is one field.
const MAX_DEPTH: usize = 32;

/// A record with its position in the text that is parsed.
struct Record {
    at: usize,
    fields: Vec<Field>,
}

/// The records in a text.
struct Parsed<'t> {
    /// In the order of their starts.
    records: Vec<Record>,
    /// The text before and after them.
    before: &'t str,
    rest: &'t str,
    is_complete: bool,
}

/// Replaces records by their messages. Returns whether there were any.
pub(super) fn unquote(lines: &mut Vec<Line<'_>>, notes: &mut Vec<PlacedError>, room: &mut Room) -> bool {
    if !lines.iter().any(|line| line.text.contains(['"', '='])) {
        return false;
    }
    let mut is_changed = false;
    let mut rest = std::mem::take(lines).into_iter();
    while !rest.as_slice().is_empty() {
        let length = lines_of_document(rest.as_slice());
        let mut document: Vec<Line<'_>> = rest.by_ref().take(length).collect();
        if unquote_document(&document, lines, notes, room) {
            is_changed = true;
        } else {
            lines.append(&mut document);
        }
    }
    is_changed
}

/// The number of lines that belong to the first one. There are several if a document is indented.
fn lines_of_document(lines: &[Line<'_>]) -> usize {
    let first = &lines[0].text;
    if !matches!(first.trim(), "{" | "[" | "[{") {
        return 1;
    }
    let indent = |text: &str| text.len() - text.trim_start().len();
    let is_inside =
        |line: &&Line<'_>| indent(&line.text) > indent(first) || line.text.starts_with(['{', '"']);
    let inside = lines[1..].iter().take_while(is_inside).count();
    let has_end = lines.get(1 + inside).is_some_and(|line| line.text.trim_start().starts_with(['}', ']']));
    1 + inside + usize::from(has_end)
}

/// Appends the messages of a document to `lines`. Returns `false` if it has none.
fn unquote_document<'a>(
    document: &[Line<'a>],
    lines: &mut Vec<Line<'a>>,
    notes: &mut Vec<PlacedError>,
    room: &mut Room,
) -> bool {
    let joined;
    let text: &str = match document {
        [line] => &line.text,
        _ => {
            joined = document.iter().map(|line| &*line.text).collect::<Vec<_>>().join("\n");
            &joined
        }
    };
    let Some(Parsed { records, mut before, rest, is_complete }) = parse(text, room) else { return false };
    let has_usual_name = |found: &Record| {
        found.fields.iter().any(|field| field.text.is_some() && record::is_message_name(field.name()))
    };
    // The text before an object is its message, unless the object says otherwise.
    let has_messages = before.is_empty() || records.iter().any(has_usual_name);
    let message = |found: &Record| if has_messages { record::message(&found.fields) } else { None };
    let messages: Vec<Option<usize>> = records.iter().map(message).collect();
    let is_invalid = !is_complete && !rest.is_empty();
    if messages.iter().all(Option::is_none) && (before.is_empty() || is_invalid) {
        return false;
    }
    // The line of the document that the last record is in, and the position of its start.
    let mut index = 0;
    let mut start = 0;
    let mut place = |at: usize, prefix: &str| {
        while at > start + document[index].text.len() {
            start += document[index].text.len() + 1;
            index += 1;
        }
        let line = &document[index];
        let is_original = matches!(line.text, std::borrow::Cow::Borrowed(_));
        Line {
            at: if is_original { line.at + at - start } else { line.at },
            text: prefix.to_owned().into(),
            source: line.source.clone(),
            fields: if at == 0 { line.fields.clone() } else { Vec::new() },
            ..*line
        }
    };
    let is_export = messages.iter().flatten().count() > 1;
    for (Record { at, fields }, message) in records.into_iter().zip(messages) {
        if fields.iter().any(|field| field.path == "MESSAGE" && field.literal == "null") {
            let note = "journalctl omitted long lines, starting here; export the log again with --all";
            add_note(notes, place(at, "").at, note);
        } else if message.is_some() || !before.is_empty() || fields.iter().any(Field::may_be_bytes) {
            record::push_lines(place(at, std::mem::take(&mut before)), fields, message, lines, room);
        }
    }
    let end = text.len() - rest.len();
    if is_export && !is_complete && text.trim_start().starts_with(['[', '{']) && !is_single_record(text) {
        let note =
            "this export is truncated or is not valid JSON from here on, so later lines may be missing";
        add_note(notes, place(end, "").at, note);
    }
    for rest in rest.trim_start_matches([',', ' ']).lines() {
        lines.push(place(end, rest));
    }
    true
}

/// Adds a note, unless an earlier line has it.
fn add_note(notes: &mut Vec<PlacedError>, at: usize, message: &str) {
    if notes.iter().all(|note| note.message != message) {
        notes.push(PlacedError::new(at, message));
    }
}

/// Whether a text is a single record, whatever it has in its arrays.
fn is_single_record(text: &str) -> bool {
    let outer = head(text).split('[').next().unwrap_or_default();
    outer.split('"').any(record::is_message_name)
}

/// Parses the structure in a text.
fn parse<'t>(text: &'t str, room: &mut Room) -> Option<Parsed<'t>> {
    /// After other text, a shorter object can be the characters of a dump.
    const MIN_OBJECT: usize = 40;
    let start = text.trim_start();
    let inner = start.trim_start_matches(['[', '{', ' ', '\t', '\n']);
    let opening = &start[..start.len() - inner.len()];
    let has_key = quoted_length(inner).is_some_and(|length| inner[length..].trim_start().starts_with(':'));
    if has_key && opening.is_empty() {
        // A line that was picked from an indented document.
        return parse_json(text, &format!("{{{start}"), room);
    }
    if has_key || (opening.starts_with('[') && is_list_of_lines(inner)) {
        return parse_json(text, start, room);
    }
    if is_logfmt(start) {
        let (fields, rest) = logfmt::pairs(start, room);
        return Some(Parsed { records: vec![Record { at: 0, fields }], before: "", rest, is_complete: true });
    }
    let before = head(text).split_once("{\"")?.0;
    let object = &text[before.len()..];
    if !is_log_prefix(before) || object.len() < MIN_OBJECT {
        return None;
    }
    Some(Parsed { before, ..parse_json(text, object, room)? })
}

/// Parses the JSON in `source`, which has the same end as `text`.
fn parse_json<'t>(text: &'t str, source: &str, room: &mut Room) -> Option<Parsed<'t>> {
    let valid = ValidStart::of(source)?;
    let records = vec![Record { at: 0, fields: Vec::new() }];
    let mut flattener = Flattener { json: &valid.json, source, text_length: text.len(), records, room };
    flattener.value(&valid.json, "", 0, 0);
    let rest = &text[text.len() - (source.len() - valid.length)..];
    Some(Parsed { records: flattener.records, before: "", rest, is_complete: valid.is_complete })
}

/// Whether the text before an object is not within a string or a comment.
fn is_log_prefix(text: &str) -> bool {
    !text.contains(['"', '\'', '\\', '\n']) && !text.contains("//") && !text.contains("/*")
}

/// Whether strings are lines of a log, and not pieces of a message.
fn is_list_of_lines(text: &str) -> bool {
    text.starts_with('"') && (super::prefix::level(text).is_some() || super::time::last(head(text)).is_some())
}

/// Collects the records and fields of valid JSON, as long as there is room.
struct Flattener<'t> {
    json: &'t str,
    /// What it was made of, for the values as they are written.
    source: &'t str,
    /// The length of the text that the positions of records refer to.
    text_length: usize,
    records: Vec<Record>,
    room: &'t mut Room,
}

impl Flattener<'_> {
    /// Adds a value, which is a slice of the JSON, to the record with this index.
    fn value(&mut self, value: &str, path: &str, record: usize, depth: usize) {
        let first_element = value.strip_prefix('[').and_then(|rest| rest.trim_start().chars().next());
        if depth >= MAX_DEPTH {
            return self.field(value, path, record);
        }
        match first_element {
            None if value.starts_with('{') => {
                let outer = path.rsplit('.').next().unwrap_or_default();
                for_each_item(value, &mut |key, member| {
                    let name = head(key.trim_matches('"'));
                    let path = if outer.is_empty() { name.to_owned() } else { format!("{outer}.{name}") };
                    self.value(member, &path, record, depth + 1);
                });
            }
            // The strings in an element are its fields, such as Loki's pair of a time and a line. So are those of a field.
            Some('"') if depth > 0 => {
                for_each_item(value, &mut |_, element| self.value(element, path, record, depth + 1));
            }
            Some('{' | '[' | '"') => for_each_item(value, &mut |_, element| {
                if self.room.take_lines(1) {
                    let at = self.text_length - (self.source.len() - self.start_of(element));
                    self.records.push(Record { at, fields: Vec::new() });
                    self.value(element, "", self.records.len() - 1, depth + 1);
                }
            }),
            _ => self.field(value, path, record),
        }
    }

    /// Adds a string, a list of numbers or a word.
    fn field(&mut self, value: &str, path: &str, record: usize) {
        if !self.room.take_fields(1, path.len()) {
            return;
        }
        let text = match value.chars().next() {
            Some('"') => record::text_in(value),
            // journalctl prints a line with colors as a list of bytes.
            _ if path == "MESSAGE" => {
                serde_json::from_str(value).ok().and_then(|list| String::from_utf8(list).ok())
            }
            _ => None,
        };
        // The source lacks what was added to close a truncated value.
        let written = &self.source[self.start_of(value)..];
        let literal = if written.starts_with(value) { value } else { written.trim_end() };
        self.records[record].fields.push(Field { path: path.to_owned(), literal: literal.to_owned(), text });
    }

    fn start_of(&self, value: &str) -> usize {
        (value.as_ptr().addr() - self.json.as_ptr().addr()).min(self.source.len())
    }
}

/// Passes on the members of an object with their keys, or the elements of an array, as they are written.
fn for_each_item(json: &str, receive: &mut dyn FnMut(&str, &str)) {
    // It is known to be valid.
    _ = serde_json::Deserializer::from_str(json).deserialize_any(Items(receive));
}

struct Items<'r>(&'r mut dyn FnMut(&str, &str));

impl<'de> Visitor<'de> for Items<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or an array")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<(), A::Error> {
        while let Some((key, value)) = members.next_entry::<&RawValue, &RawValue>()? {
            self.0(key.get(), value.get());
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
        while let Some(element) = elements.next_element::<&RawValue>()? {
            self.0("", element.get());
        }
        Ok(())
    }
}
