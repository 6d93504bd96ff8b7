//! What a format of messages has to answer. The defaults are those of plain text.

use std::io::{self, Write};

use super::{AboutFrame, Printer};
use crate::capture::diagnosis::Diagnosis;
use crate::protocol::tree::Place;
use crate::render::View;
use crate::render::message::explanation::write_explanation;
use crate::render::message::page::write_title;
use crate::render::message::repair::Block;
use crate::render::message::tree::{Piece, write_tree};
use crate::render::theme::Role;

/// A way to write messages: a value of `--format` in one view. The [`Printer`] has the options and the colors.
///
/// # Errors
/// All methods that write fail if `out` cannot be written to.
pub trait MessageFormat: Send + Sync {
    /// Writes a message.
    fn message(&self, printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()>;

    /// Writes the beginning of the output, with a title that says where the messages are from.
    fn begin(&self, _: &Printer<'_>, _: &mut dyn Write, _title: &str) -> io::Result<()> {
        Ok(())
    }

    /// Writes the end of the output.
    fn finish(&self, _: &Printer<'_>, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    /// Writes what precedes each frame or file.
    fn separator(&self, _: &Printer<'_>, out: &mut dyn Write, is_first: bool) -> io::Result<()> {
        if is_first { Ok(()) } else { out.write_all(b"\n") }
    }

    /// Writes a line that is not part of a message.
    fn note(&self, printer: &Printer<'_>, out: &mut dyn Write, role: Role, text: &str) -> io::Result<()> {
        printer.line(out, role, text)
    }

    /// Writes a line that introduces a message, or says what has happened between two.
    fn caption(&self, printer: &Printer<'_>, out: &mut dyn Write, text: &str) -> io::Result<()> {
        printer.note(out, &["-- ", text].concat())
    }

    /// Writes a frame with the information about it.
    fn frame(
        &self,
        printer: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        about: &AboutFrame,
    ) -> io::Result<()> {
        let violation = if self.has_blocks() { Diagnosis::of_produced_batches(view.tree) } else { None };
        let block = Block::of(view).or(violation.as_ref().map(|found| Block::of_violation(view, found)));
        // The legend is about the page, so it follows a diagnosis.
        let is_legend_late = about.is_first && block.is_some();
        if !is_legend_late {
            self.separator(printer, out, about.is_first)?;
        }
        printer.lines_before(out, about)?;
        if let Some(note) = printer.note_on_secrets(view.tree) {
            printer.note(out, note)?;
        }
        if let Some(block) = block {
            self.diagnosis(printer, out, block.in_input(&about.source))?;
        }
        if is_legend_late {
            self.separator(printer, out, true)?;
        }
        if self.lacks_title() {
            write_title(out, view, &printer.theme)?;
        }
        printer.message(out, view)
    }

    /// Writes the diagnosis with which a message opens.
    fn diagnosis(&self, printer: &Printer<'_>, out: &mut dyn Write, block: Block<'_>) -> io::Result<()> {
        if self.has_blocks() { block.write(out, &printer.theme) } else { Ok(()) }
    }

    /// Writes what `--at` shows of the node at `index`.
    fn explanation(
        &self,
        printer: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        index: usize,
        about: &AboutFrame,
    ) -> io::Result<()> {
        if !about.is_first {
            out.write_all(b"\n")?;
        }
        printer.lines_before(out, about)?;
        match &about.title {
            Some(title) => writeln!(out, "{title}")?,
            None => write_title(out, view, &printer.theme)?,
        }
        out.write_all(b"\n")?;
        write_explanation(out, view, index, &printer.options, &printer.theme)
    }

    /// Writes the fields without a title: those of a further section of a message, or of a piece of a log file.
    fn fields(
        &self,
        printer: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        _: Option<Piece>,
    ) -> io::Result<()> {
        write_tree(out, view, &printer.options, &printer.theme)
    }

    /// Appends a message. If the format [has pieces](MessageFormat::has_pieces), only the nodes from a place up to, but
    /// not including, the one at `end` are written.
    fn append(
        &self,
        printer: &Printer<'_>,
        text: &mut Vec<u8>,
        view: View<'_>,
        _from: &Place,
        _end: usize,
    ) -> io::Result<()> {
        printer.message(text, view)
    }

    /// Whether a malformed message opens with the block of its diagnosis.
    fn has_blocks(&self) -> bool {
        false
    }

    /// Whether it can continue a message with a further [section](crate::protocol::tree::Tree::section).
    fn has_sections(&self) -> bool {
        false
    }

    /// Whether several threads can each write a piece of a message.
    fn has_pieces(&self) -> bool {
        false
    }

    /// Whether a message does not name itself, so that a frame needs a title before it.
    fn lacks_title(&self) -> bool {
        false
    }
}
