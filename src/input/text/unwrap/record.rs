//! The records of structured logs, whatever their format: a message, a time and other fields.

use super::time::{self, LogTime};
use super::{Line, head};
use crate::input::text::dump;
use crate::input::text::limits::Room;

/// The names of the field with the message, in lower case. The first that a record has counts.
const MESSAGES: [&str; 15] = [
    "message",
    "msg",
    "@message",
    "log",
    "textpayload",
    "line",
    "_raw",
    "event",
    "body",
    "content",
    "text",
    "logmessage",
    "logentry",
    "short_message",
    "stringvalue",
];

/// Docker splits lines into parts of about this many bytes. Only the last one ends with a line feed.
const DOCKER_PART: usize = 16_000;

/// A field of a record.
#[derive(Clone)]
pub(in crate::input::text) struct Field {
    /// Its name, after that of the object that it is in: `payload.data`.
    pub(super) path: String,
    /// The value as it is written. That of a list of numbers lacks its bracket if the line is cut.
    pub literal: String,
    /// The content, if it is a string of text.
    pub text: Option<String>,
}

impl Field {
    pub(super) fn name(&self) -> &str {
        self.path.rsplit('.').next().unwrap_or_default()
    }

    pub(super) fn has_path(&self, path: &str) -> bool {
        self.path.strip_suffix(path).is_some_and(|outer| outer.is_empty() || outer.ends_with('.'))
    }

    /// The content of a string, and otherwise the value as it is written.
    pub fn value(&self) -> &str {
        self.text.as_deref().unwrap_or(&self.literal)
    }

    /// Its text, if that has the rows of a dump.
    pub(super) fn dump(&self) -> Option<&str> {
        self.text.as_deref().filter(|text| text.contains(' ') && dump::is_in(text))
    }

    /// Whether it is a list of numbers, a string with escapes, hex, base64 or a dump, unless it is a time or an id.
    pub(super) fn may_be_bytes(&self) -> bool {
        const MIN_HEX: usize = 8;
        const MIN_BASE64: usize = 24;
        let name = self.name().to_ascii_lowercase();
        if self.time().is_some() || name.ends_with("id") || name.ends_with("hash") || name.starts_with('_') {
            return false;
        }
        let Some(text) = &self.text else { return self.literal.starts_with(['[', '"', '\'']) };
        let is_hex = text.bytes().all(|byte| byte.is_ascii_hexdigit() || b" ,:x[]".contains(&byte));
        let is_base64 = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=\r\n".contains(&byte));
        (is_hex && text.len() >= MIN_HEX)
            || (is_base64 && (text.starts_with("AA") || text.len() >= MIN_BASE64))
            || text.contains("\\x")
            || self.dump().is_some()
    }

    fn time(&self) -> Option<LogTime> {
        let name = self.name().to_ascii_lowercase();
        let value = self.value();
        let whole =
            time::at_start(value).filter(|(_, length)| value[*length..].trim_start().len() <= "UTC".len());
        if let Some((time, _)) = whole {
            return Some(time);
        }
        if name.contains("time") || matches!(&*name, "ts" | "date") {
            // Of a date in words, as in `Jan 5, 2026 @ 10:00:03.500`, the time of day gives the order.
            return time::of_number(value).or_else(|| time::last(head(value)));
        }
        if name.is_empty() { time::of_number(value) } else { None }
    }
}

/// The text in a JSON string. `None` if it has binary data, which is a notation of its own.
pub(super) fn text_in(json: &str) -> Option<String> {
    let is_binary = |c: char| c.is_ascii_control() && !matches!(c, '\n' | '\r' | '\t' | '\x1b');
    serde_json::from_str(json).ok().filter(|text: &String| !text.contains(is_binary))
}

/// Whether a name is usual for the field with the message.
pub(super) fn is_message_name(name: &str) -> bool {
    MESSAGES.iter().any(|known| name.eq_ignore_ascii_case(known))
}

/// The index of the message among fields. If none has a usual name, it is the longest with several words.
pub(super) fn message(fields: &[Field]) -> Option<usize> {
    let with_name = |name: &&str| {
        fields.iter().position(|field| field.text.is_some() && field.name().eq_ignore_ascii_case(name))
    };
    let length = |index: &usize| fields[*index].value().len();
    let has_words = |index: &usize| {
        let field = &fields[*index];
        field.text.as_ref().is_some_and(|text| text.contains(' ')) && field.time().is_none()
    };
    let longest = (0..fields.len()).filter(has_words).max_by_key(length);
    match MESSAGES.iter().find_map(with_name) {
        // Such as `"event": "stdout"` next to the line.
        Some(named) if !fields[named].value().contains(' ') && fields[named].name() == "event" => {
            longest.or(Some(named))
        }
        named => named.or(longest),
    }
}

/// Appends the lines of a record. `outer` is the line that it is from, with the text before the record.
pub(super) fn push_lines<'a>(
    mut outer: Line<'a>,
    mut fields: Vec<Field>,
    message: Option<usize>,
    lines: &mut Vec<Line<'a>>,
    room: &mut Room,
) {
    let message = message.map(|index| fields.remove(index));
    let text = message.as_ref().map_or("", Field::value);
    let mut times = fields.iter().filter_map(Field::time);
    outer.set_time(times.clone().find(|time| time.has_fraction).or_else(|| times.next()));
    let is_of_docker = message.as_ref().is_some_and(|message| message.path == "log");
    outer.is_partial = is_of_docker && !text.ends_with('\n') && text.len() >= DOCKER_PART;
    outer.guessed_at = outer.guessed_at.map(|_| 0);
    // Those of an outer record may have the bytes, or what a reader needs.
    fields.append(&mut outer.fields);
    let text = without_colors(&format!("{}{text}", std::mem::take(&mut outer.text)));
    let text = text.trim_end_matches(['\r', '\n']);
    if !room.take_lines(text.matches('\n').count()) {
        return;
    }
    for (index, part) in text.split('\n').enumerate() {
        lines.push(Line {
            text: part.trim_end_matches('\r').to_owned().into(),
            fields: std::mem::take(&mut fields),
            continues_record: outer.continues_record || index > 0,
            ..outer.clone()
        });
    }
}

fn without_colors(text: &str) -> String {
    let mut pieces = text.split("\x1b[");
    let mut plain = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let rest = piece.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';');
        plain.push_str(rest.strip_prefix(['m', 'K']).unwrap_or(piece));
    }
    plain
}
