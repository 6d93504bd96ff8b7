//! Information about a captured message that is not part of it: a line before its text, or members beside its
//! JSON.

use std::io::{self, Write};

use serde_json::json;

use super::clock::{Clock, write_exactly};
use super::heading::{write_endpoint, write_heading_line};
use crate::capture::{Endpoint, Identity, Message, NumberedPacket, OtherHalf, Side, Time};
use crate::protocol::tree::Place;
use crate::query::about::AboutLine;
use crate::query::expression::Row;
use crate::render::View;
use crate::render::json_writer::JsonText;
use crate::render::lists::Chosen;
use crate::render::message::json::write_object;
use crate::render::printer::{Form, Printer};
use crate::render::text::string;

/// Information about a captured message.
pub enum About {
    /// A line before the message.
    Caption {
        /// The line.
        text: String,
        /// Whether this is the first output, which needs no empty line before it.
        is_first: bool,
    },
    /// A line before the message, and a note below that.
    Noted {
        /// The line.
        line: Box<About>,
        /// The note.
        note: &'static str,
    },
    /// JSON members beside the message.
    Facts(Facts),
    /// Nothing, for further pieces of a message, and for a format without such information.
    Nothing,
}

impl About {
    /// Collects the information in the format of the printer. `is_first` is whether this is the first output.
    /// JSON includes the hint.
    pub fn of(
        message: &Message<'_>,
        printer: &Printer<'_>,
        clock: &mut Clock,
        is_first: bool,
        hint: Option<String>,
    ) -> About {
        match printer.form {
            Form::Nodes => About::Nothing,
            Form::Page | Form::Markdown | Form::AsciiDoc | Form::Svg => {
                let text = string(|out| write_heading_line(out, message, printer.catalogue, clock));
                let line = About::Caption { text, is_first };
                match printer.note_on_secrets(message.tree) {
                    Some(note) => About::Noted { line: Box::new(line), note },
                    None => line,
                }
            }
            Form::Json | Form::Html | Form::Raw => About::Facts(Facts { hint, ..Facts::of(message) }),
        }
    }

    /// Writes the text before the message.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn write(&self, out: &mut dyn Write, printer: &Printer<'_>) -> io::Result<()> {
        match self {
            About::Caption { text, is_first } => {
                if !is_first {
                    printer.begin_input(out, false)?;
                }
                printer.caption(out, text)
            }
            About::Noted { line, note } => {
                line.write(out, printer)?;
                printer.note(out, note)
            }
            About::Facts(_) | About::Nothing => Ok(()),
        }
    }

    /// Appends a message, or the nodes of a piece of it: from a place up to, without it, the one at `end`.
    ///
    /// # Errors
    /// None: memory can be written to.
    pub fn append_message(
        &self,
        text: &mut Vec<u8>,
        printer: &Printer<'_>,
        view: View<'_>,
        from: &Place,
        end: usize,
    ) -> io::Result<()> {
        match self {
            About::Caption { .. } | About::Noted { .. } | About::Nothing => {
                printer.append(text, view, from, end)
            }
            About::Facts(facts) => facts.write_line(text, view),
        }
    }
}

/// The capture metadata of a message: its number, time, connection, endpoints, packets and request.
pub struct Facts {
    number: u64,
    time: Option<Time>,
    connection: u64,
    from: Endpoint,
    to: Endpoint,
    /// The packets with the first and the last byte.
    packets: [u64; 2],
    /// The same packets in their files, if there are several.
    in_files: Option<Box<[PacketInFile; 2]>>,
    answers: Option<u64>,
    /// In nanoseconds.
    latency: Option<i64>,
    missing: u64,
    not_kept: u64,
    /// A hint for a malformed message.
    hint: Option<String>,
    broken_off: Option<Side>,
    is_unfinished: bool,
}

/// A packet of one of several files.
struct PacketInFile {
    file: String,
    number: u64,
}

impl PacketInFile {
    fn of(packet: NumberedPacket<'_>) -> Option<PacketInFile> {
        Some(PacketInFile { file: packet.file?.name.clone(), number: packet.number })
    }
}

impl Facts {
    fn of(message: &Message<'_>) -> Facts {
        Facts {
            number: message.number,
            time: message.first.time,
            connection: message.connection,
            from: message.from,
            to: message.to,
            packets: [message.first.number, message.last.number],
            in_files: message.numbered_packets().and_then(|[first, last]| {
                Some(Box::new([PacketInFile::of(first)?, PacketInFile::of(last)?]))
            }),
            answers: message.response_to,
            latency: message.latency.map(|latency| latency.last),
            missing: message.missing,
            not_kept: message.not_kept,
            hint: None,
            broken_off: message.interrupted_by,
            is_unfinished: message.is_unfinished,
        }
    }

    /// Writes the message together with them, as one line of JSON.
    pub fn write_line(&self, out: &mut (impl Write + ?Sized), view: View<'_>) -> io::Result<()> {
        let mut json = self.members(out)?;
        json.key("message")?;
        write_object(&mut **json.value()?, view, &[], self.hint.as_slice())?;
        json.close(b'}')?;
        json.end_line()
    }

    /// Opens an object, and writes them as its first members.
    fn members<W: Write>(&self, out: W) -> io::Result<JsonText<W>> {
        let mut json = JsonText::new(out);
        json.open(b'{')?;
        json.key("number")?;
        json.unsigned(self.number)?;
        json.key("time")?;
        let mut text = Vec::with_capacity(64);
        match self.time {
            Some(time) => quoted(&mut json, &mut text, |out| write_exactly(out, time))?,
            None => json.null()?,
        }
        json.key("connection")?;
        json.unsigned(self.connection)?;
        let mut endpoint = |json: &mut JsonText<W>, end| match self.packets[0] {
            // Frames outside of captures have no packets.
            0 => json.string("unknown"),
            _ => quoted(json, &mut text, |out| write_endpoint(out, end)),
        };
        json.key("from")?;
        endpoint(&mut json, &self.from)?;
        json.key("to")?;
        endpoint(&mut json, &self.to)?;
        json.key("firstPacket")?;
        json.unsigned(self.packets[0])?;
        json.key("lastPacket")?;
        json.unsigned(self.packets[1])?;
        if let Some([first, last]) = self.in_files.as_deref() {
            json.key("firstFile")?;
            json.string(&first.file)?;
            json.key("firstPacketInFile")?;
            json.unsigned(first.number)?;
            json.key("lastFile")?;
            json.string(&last.file)?;
            json.key("lastPacketInFile")?;
            json.unsigned(last.number)?;
        }
        json.key("answers")?;
        json.optional_int(self.answers.map(u64::cast_signed))?;
        json.key("latencyNanoseconds")?;
        json.optional_int(self.latency)?;
        json.key("missing")?;
        json.unsigned(self.missing)?;
        if self.not_kept > 0 {
            json.key("notKept")?;
            json.unsigned(self.not_kept)?;
        }
        if self.is_unfinished {
            json.key("unfinished")?;
            json.bool(true)?;
        }
        if let Some(side) = self.broken_off {
            json.key("brokenOffBy")?;
            json.string(side.word())?;
        }
        Ok(json)
    }
}

/// Writes a time or an address as a string. They need no escaping.
fn quoted<W: Write>(
    json: &mut JsonText<W>,
    text: &mut Vec<u8>,
    write: impl FnOnce(&mut Vec<u8>),
) -> io::Result<()> {
    text.clear();
    text.push(b'"');
    write(text);
    text.push(b'"');
    json.value()?.write_all(text)
}

/// Writes the row of a message in a list as one line of JSON.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_row(out: &mut Vec<u8>, row: &Row<'_>, added: &mut Chosen) -> io::Result<()> {
    let (Some(message), catalogue) = (row.message, row.context.catalogue) else { return Ok(()) };
    let Message { heading, summary, .. } = message;
    let mut json = Facts::of(message).members(out)?;
    json.key("direction")?;
    json.string(message.direction.word())?;
    json.key("apiKey")?;
    json.optional_int(heading.api_key)?;
    json.key("apiName")?;
    json.optional_string(heading.api_key.map(|key| catalogue.api_name(key)).as_deref())?;
    json.key("apiVersion")?;
    json.optional_int(heading.api_version)?;
    json.key("correlationId")?;
    json.optional_int(heading.correlation_id)?;
    json.key("clientId")?;
    json.optional_string(message.client_id)?;
    json.key("size")?;
    json.unsigned(message.size)?;
    let error = summary.error.as_ref();
    let summary = json!({
        "groups": summary.groups[..],
        "topics": summary.topics[..],
        "records": summary.records,
        "compressedMessageSets": summary.sets,
        "recordBytes": summary.record_bytes,
        "error": error.map(|error| json!({ "code": error.code, "name": error.name, "path": error.path })),
        "malformed": message.is_malformed(),
        "apiGuessed": matches!(message.identity, Identity::Unmatched(_)),
    });
    json.key("summary")?;
    crate::support::escape::write_json(json.value()?, &summary)?;
    json.key("about")?;
    json.string(&AboutLine::of(row).to_string())?;
    if let Some(reason) = message.other_half.and_then(OtherHalf::unanswered) {
        json.key("unanswered")?;
        json.string(reason.text())?;
    }
    added.add_to(&mut json, row)?;
    json.close(b'}')?;
    json.end_line()
}
