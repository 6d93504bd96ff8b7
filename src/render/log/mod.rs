//! Log files of a broker, as text, as JSON, as HTML and as nodes.

mod flaw;
mod html;
pub mod json;
pub mod text;

use std::io::{self, Write};

pub use flaw::FileFlaw;

use super::message::nodes::write_nodes;
use super::message::tree::Piece;
use super::printer::{Form, Printer};
use super::theme::{Role, Theme};
use super::{MessageView, View};
use crate::input::log::text::Lines;
use crate::input::log::{LogEnd, LogFile, LogFileKind, Part, PartKind, Summary};
use text::{LogWriter, Progress};

/// Writes a log file part by part, in one format. Clones continue at the same part.
#[derive(Clone)]
pub struct LogPrinter<'p> {
    printer: &'p Printer<'p>,
    name: &'p str,
    file: &'p LogFile,
    flaw: Option<&'p FileFlaw>,
    writer: Writer<'p>,
}

/// What the parts are written as.
#[derive(Clone)]
enum Writer<'p> {
    /// Text, which HTML has between the parts.
    Text(LogWriter<'p>),
    Json,
    Nodes,
}

impl<'p> LogPrinter<'p> {
    /// Creates a printer for a file. `name` is the file name as given by the user.
    pub fn new(printer: &'p Printer<'p>, name: &'p str, file: &'p LogFile) -> LogPrinter<'p> {
        static PLAIN: Theme = Theme::plain();
        let theme = if printer.is_dump() { &PLAIN } else { &printer.theme };
        let writer = match printer.form {
            Form::Json => Writer::Json,
            Form::Nodes => Writer::Nodes,
            _ => {
                let is_bytes = printer.form.is_plain_text() && printer.message_view == MessageView::Bytes;
                Writer::Text(LogWriter::new(&printer.options, theme, is_bytes, file.kind))
            }
        };
        LogPrinter { printer, name, file, flaw: None, writer }
    }

    /// Sets the mistake of the file, if it has a known one.
    #[must_use]
    pub fn with_flaw(self, flaw: Option<&'p FileFlaw>) -> LogPrinter<'p> {
        LogPrinter { flaw, ..self }
    }

    /// Writes the heading of the file. `size` is its size in bytes, if known.
    ///
    /// # Errors
    /// If `out` cannot be written to. This applies to all methods below.
    pub fn begin(&self, out: &mut dyn Write, size: Option<u64>) -> io::Result<()> {
        let Writer::Text(text) = &self.writer else { return Ok(()) };
        self.printer.shown_docs.begin_message();
        write_note(self.printer, out, |out| text.root(out, self.file, self.name, size))
    }

    /// The number of batches or entries that may still be shown.
    pub fn wanted(&self) -> usize {
        if let Writer::Text(text) = &self.writer { text.wanted() } else { usize::MAX }
    }

    /// Writes a part of a segment or an index.
    pub fn part(&mut self, out: &mut dyn Write, part: Part, view: View<'_>) -> io::Result<()> {
        let marks = self.flaw.map(|flaw| flaw.marks_of(part, view.tree));
        let view = marks.as_ref().map_or(view, |marks| view.with_marks(marks));
        let view = self.printer.with_shown_docs(view);
        let base_offset = self.file.base_offset();
        let next_piece = |text: &mut LogWriter<'_>| {
            let piece = Piece { elements: text.progress.shown as usize, base_offset, is_last: false };
            text.progress.shown += text::entries_in(view.tree);
            piece
        };
        match (&mut self.writer, self.file.kind) {
            (Writer::Text(text), _) if self.printer.is_dump() && part.kind != PartKind::Tree => {
                write_note(self.printer, out, |out| text.part(out, part, view, base_offset))?;
                // These bytes are not in memory.
                match part.kind {
                    _ if self.printer.options.literal.is_some() => Ok(()),
                    PartKind::Padding => writeln!(out, "{:04x}  00 * {}", part.start, part.len),
                    _ => writeln!(out, "{:04x}  \u{2026}", part.start),
                }
            }
            (Writer::Text(text), _) if self.printer.is_dump() && text.wanted() > 0 => {
                write_note(self.printer, out, |out| text.leave_out(out))?;
                self.printer.fields(out, view, Some(next_piece(text)))
            }
            (Writer::Text(text), _) if self.printer.is_outline() && part.kind == PartKind::Tree => {
                self.printer.fields(out, view, Some(next_piece(text)))
            }
            (Writer::Text(text), _) if self.printer.form.is_document() && part.kind == PartKind::Tree => {
                let piece = next_piece(text);
                self.printer.entry(out, html::entry(part, view, piece), view, Some(piece))
            }
            (Writer::Text(text), _) => {
                write_note(self.printer, out, |out| text.part(out, part, view, base_offset))
            }
            (Writer::Nodes, _) if part.kind == PartKind::Tree => write_nodes(out, view),
            (Writer::Nodes, _) => Ok(()),
            (Writer::Json, LogFileKind::Segment | LogFileKind::MetadataSnapshot) => {
                json::write_segment_part(out, self.name, self.file, part, view)
            }
            (Writer::Json, _) => json::write_index_part(out, self.name, self.file, part, view),
        }
    }

    /// Passes over a part of a segment that a clone writes.
    pub fn pass_over(&mut self, part: Part) {
        if let Writer::Text(text) = &mut self.writer {
            text.pass_over(part);
        }
    }

    /// Leaves out a batch that does not match a filter.
    pub fn filter_out(&mut self, part: Part) {
        if let Writer::Text(text) = &mut self.writer {
            text.filter_out(part);
        }
    }

    /// Writes the number of batches that were left out since the last part.
    pub fn leave_out(&mut self, out: &mut dyn Write) -> io::Result<()> {
        match &mut self.writer {
            Writer::Text(text) => write_note(self.printer, out, |out| text.leave_out(out)),
            Writer::Json | Writer::Nodes => Ok(()),
        }
    }

    /// What has been written so far. Another printer for the file can continue there.
    pub fn progress(&self) -> Progress {
        if let Writer::Text(text) = &self.writer { text.progress } else { Progress::default() }
    }

    /// Continues where another printer for the file is.
    pub fn continue_at(&mut self, progress: Progress) {
        if let Writer::Text(text) = &mut self.writer {
            text.progress = progress;
        }
    }

    /// Writes the totals of a segment or an index.
    pub fn end(&mut self, out: &mut dyn Write, end: LogEnd<'_>) -> io::Result<()> {
        match end {
            LogEnd::Segment(summary) => self.summary(out, summary),
            LogEnd::Index(entries) => self.entries(out, entries),
        }
    }

    fn summary(&mut self, out: &mut dyn Write, summary: &Summary) -> io::Result<()> {
        match &mut self.writer {
            Writer::Text(text) => write_note(self.printer, out, |out| text.summary(out, summary)),
            Writer::Nodes => Ok(()),
            Writer::Json => {
                let diagnosis = self.flaw.map(|flaw| &flaw.diagnosis);
                json::write_summary(out, self.name, self.file, summary, diagnosis, self.printer.show_secrets)
            }
        }
    }

    /// Writes the number of entries of an index. A producer snapshot is a single entry, so its number is
    /// omitted.
    fn entries(&mut self, out: &mut dyn Write, number: u64) -> io::Result<()> {
        match &mut self.writer {
            Writer::Text(text) if number == 0 || self.file.kind != LogFileKind::ProducerSnapshot => {
                write_note(self.printer, out, |out| text.entries(out, number))
            }
            _ => Ok(()),
        }
    }

    /// Writes a text file, which has no nodes.
    pub fn lines(&mut self, out: &mut dyn Write, lines: &Lines) -> io::Result<()> {
        match &mut self.writer {
            Writer::Text(text) => write_note(self.printer, out, |out| text.lines(out, lines)),
            Writer::Nodes => Ok(()),
            Writer::Json => json::write_lines(out, self.name, self.file, lines),
        }
    }
}

/// Writes text as it is, in an annotated dump as comments, or in HTML as a note between messages.
fn write_note(
    printer: &Printer<'_>,
    out: &mut dyn Write,
    write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    if !printer.form.is_document() && !printer.is_dump() {
        return write(out);
    }
    let mut text = Vec::new();
    write(&mut text)?;
    if printer.is_dump() {
        let text = String::from_utf8_lossy(&text);
        return text.lines().try_for_each(|line| printer.format.note(printer, out, Role::Heading, line));
    }
    if text.is_empty() { Ok(()) } else { printer.note(out, &String::from_utf8_lossy(&text)) }
}
