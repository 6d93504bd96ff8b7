//! Logs in JSON and in logfmt (`level=debug msg="…"`): a record in each line, or a document with many.
//!
//! Services nest their records in many ways. Here, each element of an array is a record, and all objects
//! within it are its fields. serde_json cannot do this job: records need their positions, and lines that are
//! cut still count.

use super::record::{self, Field};
use super::{Line, head};
use crate::input::text::limits::Room;
use crate::input::text::place::PlacedError;

/// The maximum nesting. The text from there on stays as it is.
const MAX_DEPTH: usize = 32;

/// A record with its position in the text that is parsed.
struct Record {
    at: usize,
    fields: Vec<Field>,
}

struct Parser<'t> {
    text: &'t str,
    rest: &'t str,
    /// In the order of their starts.
    records: Vec<Record>,
    room: &'t mut Room,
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
    let Some((before, parser, is_complete)) = parse(text, room) else { return false };
    let has_usual_name = |found: &Record| {
        found.fields.iter().any(|field| field.text.is_some() && record::is_message_name(field.name()))
    };
    // The text before an object is its message, unless the object says otherwise.
    let has_messages = before.is_empty() || parser.records.iter().any(has_usual_name);
    let message = |found: &Record| if has_messages { record::message(&found.fields) } else { None };
    let messages: Vec<Option<usize>> = parser.records.iter().map(message).collect();
    let is_invalid = !is_complete && !parser.rest.is_empty();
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
    let mut before = before;
    for (Record { at, fields }, message) in parser.records.into_iter().zip(messages) {
        if fields.iter().any(|field| field.path == "MESSAGE" && field.literal == "null") {
            let note = "journalctl omitted long lines, starting here; export the log again with --all";
            add_note(notes, place(at, "").at, note);
        } else if message.is_some() || !before.is_empty() || fields.iter().any(Field::may_be_bytes) {
            record::push_lines(place(at, std::mem::take(&mut before)), fields, message, lines, parser.room);
        }
    }
    let end = text.len() - parser.rest.len();
    if is_export && !is_complete && text.trim_start().starts_with(['[', '{']) && !is_single_record(text) {
        let note =
            "this export is truncated or is not valid JSON from here on, so later lines may be missing";
        add_note(notes, place(end, "").at, note);
    }
    for rest in parser.rest.trim_start_matches([',', ' ']).lines() {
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

/// Parses the structure in a text. Returns the text before it, the result, and whether it has reached its
/// end.
fn parse<'t>(text: &'t str, room: &'t mut Room) -> Option<(&'t str, Parser<'t>, bool)> {
    /// After other text, a shorter object can be the characters of a dump.
    const MIN_OBJECT: usize = 40;
    let start = text.trim_start();
    let mut parser = Parser { text, rest: start, records: vec![Record { at: 0, fields: Vec::new() }], room };
    let inner = start.trim_start_matches(['[', '{', ' ', '\t', '\n']);
    let opening = &start[..start.len() - inner.len()];
    let has_key = quoted_length(inner).is_some_and(|length| inner[length..].trim_start().starts_with(':'));
    let mut before = "";
    let end = if has_key && opening.is_empty() {
        // A line that was picked from an indented document.
        parser.members("", 0, 0)
    } else if has_key || (opening.starts_with('[') && is_list_of_lines(inner)) {
        parser.value("", 0, 0)
    } else if is_logfmt(start) {
        parser.pairs()
    } else {
        before = head(text).split_once("{\"")?.0;
        parser.rest = &text[before.len()..];
        if !is_log_prefix(before) || parser.rest.len() < MIN_OBJECT {
            return None;
        }
        parser.value("", 0, 0)
    };
    Some((before, parser, end.is_some()))
}

/// Whether the text before an object is not within a string or a comment.
fn is_log_prefix(text: &str) -> bool {
    !text.contains(['"', '\'', '\\', '\n']) && !text.contains("//") && !text.contains("/*")
}

/// Whether strings are lines of a log, and not pieces of a message.
fn is_list_of_lines(text: &str) -> bool {
    text.starts_with('"') && (super::prefix::level(text).is_some() || super::time::last(head(text)).is_some())
}

/// Whether a line begins with a pair of a name and a value, and has a message in quotes.
fn is_logfmt(text: &str) -> bool {
    let is_of_name = |c: char| c.is_ascii_alphanumeric() || "_.@".contains(c);
    let is_message = |(at, _): (usize, &str)| {
        let name = text[..at].rsplit(' ').next().unwrap_or_default();
        record::is_message_name(name) && text[at + 1..].starts_with(['"', '\''])
    };
    let rest = text.trim_start_matches(is_of_name);
    rest.len() < text.len() && rest.starts_with('=') && head(text).match_indices('=').skip(1).any(is_message)
}

/// The length of the string that a text begins with, if it has its end.
fn quoted_length(text: &str) -> Option<usize> {
    let bytes = text.as_bytes();
    let quote = *bytes.first().filter(|quote| matches!(quote, b'"' | b'\''))?;
    let mut at = 1;
    while *bytes.get(at)? != quote {
        at += if bytes[at] == b'\\' { 2 } else { 1 };
    }
    Some(at + 1)
}

/// The text in a string, given without its quotes. `None` if it has binary data, which is a notation of its
/// own.
fn unescape(content: &str, is_cut: bool) -> Option<String> {
    let mut text = String::with_capacity(content.len());
    let mut rest = content;
    while let Some((plain, escape)) = rest.split_once('\\') {
        text.push_str(plain);
        let (character, length) = match escape.as_bytes() {
            [sign @ (b'"' | b'\'' | b'\\' | b'/'), ..] => (char::from(*sign), 1),
            [b'n', ..] => ('\n', 1),
            [b'r', ..] => ('\r', 1),
            [b't', ..] => ('\t', 1),
            [b'u', _, _, _, _, ..] => {
                let code = u32::from_str_radix(escape.get(1..5)?, 16).ok()?;
                (char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER), 5)
            }
            [] | [b'u', ..] if is_cut => return Some(text),
            _ => return None,
        };
        if character.is_ascii_control() && !matches!(character, '\n' | '\r' | '\t' | '\x1b') {
            return None;
        }
        text.push(character);
        rest = &escape[length..];
    }
    Some(text + rest)
}

/// The methods return `None` where the text ends, is invalid or has no more room. `record` is the index of the one that gets
/// the fields.
impl Parser<'_> {
    fn skip(&mut self, sign: char) -> bool {
        let rest = self.rest.trim_start().strip_prefix(sign);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn value(&mut self, path: &str, record: usize, depth: usize) -> Option<()> {
        self.rest = self.rest.trim_start();
        if depth > MAX_DEPTH {
            None
        } else if self.skip('{') {
            self.members(path, record, depth + 1)?;
            self.skip('}').then_some(())
        } else if self
            .rest
            .strip_prefix('[')
            .is_some_and(|rest| rest.trim_start().starts_with(['{', '[', '"']))
        {
            self.elements(path, record, depth + 1)
        } else if self.rest.starts_with(|c: char| c.is_ascii_digit() || "\"[-".contains(c))
            || ["true", "false", "null"].iter().any(|word| self.rest.starts_with(word))
        {
            self.scalar(path, record, &[',', '}', ']', '\n', ' '])
        } else {
            None
        }
    }

    fn members(&mut self, path: &str, record: usize, depth: usize) -> Option<()> {
        let outer = path.rsplit('.').next().unwrap_or_default();
        loop {
            self.rest = self.rest.trim_start();
            if self.rest.is_empty() || self.rest.starts_with('}') {
                return Some(());
            }
            let (key, rest) = self.rest.split_at(quoted_length(self.rest)?);
            self.rest = rest.trim_start().strip_prefix(':')?;
            let name = head(&key[1..key.len() - 1]);
            self.value(
                &if outer.is_empty() { name.to_owned() } else { format!("{outer}.{name}") },
                record,
                depth,
            )?;
            self.skip(',');
        }
    }

    fn elements(&mut self, path: &str, record: usize, depth: usize) -> Option<()> {
        self.skip('[');
        // The strings in an element are its fields, such as Loki's pair of a time and a line. So are those of
        // a field.
        let has_fields = depth > 1 && self.rest.trim_start().starts_with('"');
        while !self.skip(']') {
            self.rest = self.rest.trim_start();
            if self.rest.is_empty() || self.rest.starts_with([',', '}']) {
                return None;
            }
            if has_fields {
                self.value(path, record, depth)?;
            } else {
                if !self.room.take_lines(1) {
                    return None;
                }
                self.records.push(Record { at: self.text.len() - self.rest.len(), fields: Vec::new() });
                self.value("", self.records.len() - 1, depth)?;
            }
            self.skip(',');
        }
        Some(())
    }

    /// Reads a string, a list of numbers, or a word up to one of `ends`.
    fn scalar(&mut self, path: &str, record: usize, ends: &[char]) -> Option<()> {
        if !self.room.take_fields(1, path.len()) {
            return None;
        }
        let is_string = self.rest.starts_with(['"', '\'']);
        let length = if is_string {
            quoted_length(self.rest)
        } else if self.rest.starts_with('[') {
            self.rest.find(']').map(|end| end + 1)
        } else {
            Some(self.rest.find(ends).unwrap_or(self.rest.len()))
        };
        let (literal, rest) = self.rest.split_at(length.unwrap_or(self.rest.len()));
        self.rest = rest;
        let text = match length {
            Some(length) if is_string => unescape(&literal[1..length - 1], false),
            None if is_string => unescape(&literal[1..], true),
            // journalctl prints a line with colors as a list of bytes.
            _ if path == "MESSAGE" => {
                serde_json::from_str(literal).ok().and_then(|list| String::from_utf8(list).ok())
            }
            _ => None,
        };
        let field = Field { path: path.to_owned(), literal: literal.trim_end().to_owned(), text };
        self.records[record].fields.push(field);
        length.map(|_| ())
    }

    fn pairs(&mut self) -> Option<()> {
        while let Some((name, rest)) = self.rest.split_once('=')
            && !name.trim_start().contains(' ')
        {
            self.rest = rest;
            self.scalar(name.trim_start(), 0, &[' '])?;
        }
        Some(())
    }
}
