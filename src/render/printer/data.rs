//! Messages in the formats for other programs.

use std::io::{self, BufWriter, IntoInnerError, Write};

use super::{AboutFrame, MessageFormat, Printer};
use crate::render::View;
use crate::render::message::json::write_json_with_hints;
use crate::render::message::nodes::{write_explained, write_nodes};
use crate::render::message::raw::write_raw;
use crate::render::message::tree::Piece;
use crate::render::theme::Role;

/// The size in bytes of a message from which on a buffer of its own is worth it.
const LARGE: usize = 4096;

/// One object for each message.
pub struct Json;

impl MessageFormat for Json {
    fn message(&self, printer: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        self.frame(printer, out, view, &AboutFrame::default())
    }

    fn separator(&self, _: &Printer<'_>, _: &mut dyn Write, _: bool) -> io::Result<()> {
        Ok(())
    }

    fn frame(
        &self,
        _: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        about: &AboutFrame,
    ) -> io::Result<()> {
        if view.frame.bytes.len() < LARGE {
            return write_json_with_hints(out, view, &about.alternatives, &about.hints);
        }
        // Each value is a small write, which takes longer if the type of the output is unknown.
        let mut buffered = BufWriter::new(out);
        write_json_with_hints(&mut buffered, view, &about.alternatives, &about.hints)?;
        buffered.into_inner().map(drop).map_err(IntoInnerError::into_error)
    }

    fn explanation(
        &self,
        _: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        index: usize,
        _: &AboutFrame,
    ) -> io::Result<()> {
        write_explained(out, view, index)
    }
}

/// One object for each node.
pub struct Nodes;

impl MessageFormat for Nodes {
    fn message(&self, _: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        write_nodes(out, view)
    }

    fn separator(&self, _: &Printer<'_>, _: &mut dyn Write, _: bool) -> io::Result<()> {
        Ok(())
    }

    fn frame(&self, _: &Printer<'_>, out: &mut dyn Write, view: View<'_>, _: &AboutFrame) -> io::Result<()> {
        write_nodes(out, view)
    }

    fn explanation(
        &self,
        _: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        index: usize,
        _: &AboutFrame,
    ) -> io::Result<()> {
        write_explained(out, view, index)
    }

    fn fields(
        &self,
        _: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        _: Option<Piece>,
    ) -> io::Result<()> {
        write_nodes(out, view)
    }

    fn has_sections(&self) -> bool {
        true
    }
}

/// The bytes themselves, and nothing else.
pub struct Raw;

impl MessageFormat for Raw {
    fn message(&self, _: &Printer<'_>, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        write_raw(out, view, None)
    }

    fn separator(&self, _: &Printer<'_>, _: &mut dyn Write, _: bool) -> io::Result<()> {
        Ok(())
    }

    fn note(&self, _: &Printer<'_>, _: &mut dyn Write, _: Role, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn frame(&self, _: &Printer<'_>, out: &mut dyn Write, view: View<'_>, _: &AboutFrame) -> io::Result<()> {
        write_raw(out, view, None)
    }

    fn explanation(
        &self,
        _: &Printer<'_>,
        out: &mut dyn Write,
        view: View<'_>,
        index: usize,
        _: &AboutFrame,
    ) -> io::Result<()> {
        write_raw(out, view, Some(index))
    }
}
