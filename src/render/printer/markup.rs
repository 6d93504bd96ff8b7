//! Messages in the formats of documents and slides.

use std::io::{self, Write};

use super::{AboutFrame, MessageFormat, Printer};
use crate::render::message::asciidoc::{self, write_asciidoc};
use crate::render::message::html::ListedMessage;
use crate::render::message::markdown::{self, write_markdown};
use crate::render::message::repair::Block;
use crate::render::message::svg::write_picture;
use crate::render::theme::Role;
use crate::render::{MessageView, View};

/// Markdown with a table of the fields.
pub struct Markdown;

impl MessageFormat for Markdown {
    fn message(&self, printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        write_markdown(out, view, &printer.options)
    }

    fn note(&self, _: &Printer<'_>, out: &mut dyn Write, _: Role, text: &str) -> io::Result<()> {
        markdown::write_note(out, text)
    }

    fn caption(&self, _: &Printer<'_>, out: &mut dyn Write, text: &str) -> io::Result<()> {
        markdown::write_note(out, text)
    }

    fn diagnosis(&self, _: &Printer<'_>, out: &mut dyn Write, block: Block<'_>) -> io::Result<()> {
        markdown::write_diagnosis(out, block)
    }

    fn has_blocks(&self) -> bool {
        true
    }
}

/// AsciiDoc with a table of the fields.
pub struct AsciiDoc;

impl MessageFormat for AsciiDoc {
    fn message(&self, printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        write_asciidoc(out, view, &printer.options)
    }

    fn note(&self, _: &Printer<'_>, out: &mut dyn Write, _: Role, text: &str) -> io::Result<()> {
        asciidoc::write_note(out, text)
    }

    fn caption(&self, _: &Printer<'_>, out: &mut dyn Write, text: &str) -> io::Result<()> {
        asciidoc::write_note(out, text)
    }
}

/// A picture, which has one message and nothing else.
pub struct Svg;

impl MessageFormat for Svg {
    fn message(&self, printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        write_picture(out, view, &printer.options, printer.message_view, &printer.budget)
    }

    fn explanation(
        &self,
        printer: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        index: usize,
        about: &AboutFrame,
    ) -> io::Result<()> {
        if !about.is_first {
            let reason = "--format svg draws one part, but --at names several; add an index to the path, or select a \
                          message with --message";
            return Err(io::Error::new(io::ErrorKind::Unsupported, reason));
        }
        self.message(printer, out, view.with_part(index))
    }

    fn separator(&self, _: &Printer<'_>, _: &mut dyn Write, is_first: bool) -> io::Result<()> {
        let reason =
            "--format svg shows one message, but the input has more; select one, for example with --first 1";
        if is_first { Ok(()) } else { Err(io::Error::new(io::ErrorKind::Unsupported, reason)) }
    }

    fn note(&self, _: &Printer<'_>, _: &mut dyn Write, _: Role, _: &str) -> io::Result<()> {
        Ok(())
    }
}

/// The entries of the printer's document.
pub struct Html;

impl MessageFormat for Html {
    fn message(&self, printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        self.frame(printer, out, view, &AboutFrame::default())
    }

    fn begin(&self, printer: &Printer<'_>, out: &mut dyn Write, title: &str) -> io::Result<()> {
        let is_annotated = matches!(printer.message_view, MessageView::Annotated | MessageView::Table);
        printer.document.begin(out, title, is_annotated, &printer.budget)
    }

    fn finish(&self, printer: &Printer<'_>, out: &mut dyn Write) -> io::Result<()> {
        printer.document.finish(out)
    }

    fn separator(&self, _: &Printer<'_>, _: &mut dyn Write, _: bool) -> io::Result<()> {
        Ok(())
    }

    fn note(&self, printer: &Printer<'_>, out: &mut dyn Write, _: Role, text: &str) -> io::Result<()> {
        printer.document.note(out, text)
    }

    fn frame(
        &self,
        printer: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        about: &AboutFrame,
    ) -> io::Result<()> {
        printer.entry(out, ListedMessage::of_frame(view, about), view, None)
    }
}
