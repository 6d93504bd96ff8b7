//! The views of a message in plain text.

use std::io::{self, Write};

use super::{MessageFormat, Printer};
use crate::protocol::tree::Place;
use crate::render::message::byte_layout::write_byte_layout;
use crate::render::message::field_table;
use crate::render::message::outline::Outline;
use crate::render::message::page::{legend, title, write_message};
use crate::render::message::repair::Block;
use crate::render::message::tree::{Piece, annotated, append_tree, write_tree};
use crate::render::theme::{Role, Text};
use crate::render::{MessageView, View};
use crate::support::escape;

/// The number of screens beyond which a message suggests the compact view.
const LONG_SCREENS: usize = 2;

/// Title line, byte layout and object tree.
pub struct PageText;

impl MessageFormat for PageText {
    fn message(&self, printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        suggest_compact_view(printer, out, view)?;
        write_message(out, view, &printer.options, &printer.theme)
    }

    fn separator(&self, printer: &Printer<'_>, out: &mut dyn Write, is_first: bool) -> io::Result<()> {
        if is_first { out.write_all(&legend(&printer.theme)) } else { out.write_all(b"\n") }
    }

    fn has_blocks(&self) -> bool {
        true
    }

    fn has_sections(&self) -> bool {
        true
    }
}

/// The object tree.
pub struct TreeText;

impl MessageFormat for TreeText {
    fn message(&self, printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        suggest_compact_view(printer, out, view)?;
        write_tree(out, view, &printer.options, &printer.theme)
    }

    fn append(
        &self,
        printer: &Printer<'_>,
        text: &mut Vec<u8>,
        view: View<'_>,
        from: &Place,
        end: usize,
    ) -> io::Result<()> {
        if from.node() == 0 {
            suggest_compact_view(printer, text, view)?;
        }
        append_tree(text, view, &printer.options, &printer.theme, from, end);
        Ok(())
    }

    fn has_blocks(&self) -> bool {
        true
    }

    fn has_sections(&self) -> bool {
        true
    }

    fn has_pieces(&self) -> bool {
        true
    }
}

/// The byte layout.
pub struct BytesText;

impl MessageFormat for BytesText {
    fn message(&self, printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        write_byte_layout(out, view, &printer.options, &printer.theme)
    }

    fn has_blocks(&self) -> bool {
        true
    }

    fn lacks_title(&self) -> bool {
        true
    }
}

impl MessageFormat for Outline {
    fn message(&self, printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        self.fields(printer, out, view, None)
    }

    fn fields(
        &self,
        printer: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        piece: Option<Piece>,
    ) -> io::Result<()> {
        self.write(out, view, piece, &printer.options, &printer.theme)
    }

    fn has_blocks(&self) -> bool {
        true
    }

    fn lacks_title(&self) -> bool {
        true
    }
}

/// Bytes beside their fields, as a table or as a dump that can be read back.
pub struct BesideFields {
    /// The markup before and after the whole output.
    pub fence: [&'static str; 2],
}

impl MessageFormat for BesideFields {
    fn message(&self, printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        self.note(printer, out, Role::Heading, &title(view))?;
        self.fields(printer, out, view, None)
    }

    fn begin(&self, _: &Printer<'_>, out: &mut dyn Write, _: &str) -> io::Result<()> {
        out.write_all(self.fence[0].as_bytes())
    }

    fn finish(&self, _: &Printer<'_>, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(self.fence[1].as_bytes())
    }

    fn note(&self, printer: &Printer<'_>, out: &mut dyn Write, role: Role, text: &str) -> io::Result<()> {
        if printer.message_view == MessageView::Table {
            return printer.line(out, role, text);
        }
        printer
            .theme
            .write(out, &annotated::comment(&escape::line(text), role, &printer.options, &printer.theme))
    }

    /// A dump must stay readable as input, so it has only the cause.
    fn diagnosis(&self, printer: &Printer<'_>, out: &mut dyn Write, block: Block<'_>) -> io::Result<()> {
        self.note(printer, out, Role::Diagnostic, &block.summary())
    }

    fn fields(
        &self,
        printer: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        piece: Option<Piece>,
    ) -> io::Result<()> {
        let draw =
            if printer.message_view == MessageView::Table { field_table::draw } else { annotated::draw };
        draw(&mut |text: &Text| printer.theme.write(out, text), view, &printer.options, &printer.theme, piece)
    }

    fn has_sections(&self) -> bool {
        true
    }
}

/// Mentions the shorter views if the tree of a message fills several screens, and no option shortens it.
fn suggest_compact_view(printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
    let is_long = printer.screen_rows.is_some_and(|rows| view.tree.nodes.len() > LONG_SCREENS * rows);
    if is_long && printer.options.show_all() {
        printer.note(out, "hint: --view compact or --view annotated shows this message in fewer lines")?;
    }
    Ok(())
}
