//! Any input as an HTML page.

use std::io;
use std::path::Path;

use super::definitions::Definitions;
use super::error::{Error, Result};
use super::html_findings;
use crate::capture::diagnosis::{Diagnosis, Hints};
use crate::capture::file::is_capture;
use crate::capture::{self, NeededNames, Needs, Note, Sink, TopicNames};
use crate::input::frame_stream::FrameStream;
use crate::input::frames::{LOST, Stated};
use crate::input::log::content::is_segment;
use crate::input::log::{Index, LogFile, LogFileKind};
use crate::input::text::{self, Content, join};
use crate::inspect::matching::names::alternatives;
use crate::protocol::decode::Frame;
use crate::protocol::tree::Tree;
use crate::query::frames::{FrameReader, InputEnd, Next, NumberedFrame};
use crate::query::reader::Reader;
use crate::render::capture::clock::{Clock, TimeForm};
use crate::render::capture::html::entry;
use crate::render::log::LogPrinter;
use crate::render::log::text::HEADING;
use crate::render::message::html::Document;
use crate::render::printer::{AboutFrame, Form, Printer};
use crate::render::{Options, Theme};

/// The number of index entries in one row of the list.
const ENTRIES: usize = 1024;

/// Converts an input to a self-contained HTML page. The input can have frames, a packet capture, a log segment,
/// or text with bytes, such as a hex dump. `name` is the title of the page. If it is the name of a broker's file,
/// such as `00000000000000000000.index`, the input is read as that file.
///
/// # Errors
/// Returns an error if the input is text that does not represent bytes, or too long for a broker's text file.
///
/// ```
/// let page = kdissect::to_html(b"0000000e 0041 0000 00000000 0000 00 0201 00", "pasted")?;
/// assert!(page.contains("DescribeTransactions"));
/// # Ok::<(), kdissect::Error>(())
/// ```
pub fn to_html(input: &[u8], name: &str) -> Result<String> {
    write_page(input, name, false)
}

/// The page for an input that is dropped on the site. That of a capture begins with what [`Reader::check`] finds.
#[doc(hidden)]
pub fn to_html_with_findings(input: &[u8], name: &str) -> Result<String> {
    write_page(input, name, true)
}

fn write_page(input: &[u8], name: &str, is_in_site: bool) -> Result<String> {
    let catalogue = &*Definitions::embedded().catalogue;
    let mut printer = Printer::new(catalogue, Form::Html, Options::default(), Theme::plain());
    if is_in_site {
        printer.document = Document::in_site();
    }
    let mut page = Page { printer: &printer, name, is_in_site, out: Vec::new() };
    printer.begin(&mut page.out, name)?;
    if let Some(file) = LogFile::named(Path::new(name)) {
        // The input is not in any directory, so the files and the name of one say nothing about it.
        page.log_file(input, &LogFile { directory: None, topic: None, partition: None, ..file })?;
    } else if let Some(decoded) = text::read(input).map_err(|error| Error::Text(error.to_string()))? {
        match decoded.content {
            Content::Capture(packets) => page.capture(&packets)?,
            Content::Dumps(dumps) => {
                join(dumps).iter().try_for_each(|dump| page.bytes(&dump.bytes, &dump.line_ends))?
            }
        }
    } else {
        page.bytes(input, &[])?;
    }
    printer.finish(&mut page.out)?;
    Ok(String::from_utf8_lossy(&page.out).into_owned())
}

/// A page that is being written.
struct Page<'p> {
    printer: &'p Printer<'p>,
    name: &'p str,
    is_in_site: bool,
    out: Vec<u8>,
}

impl Page<'_> {
    fn bytes(&mut self, bytes: &[u8], line_ends: &[usize]) -> io::Result<()> {
        if is_capture(bytes) {
            self.capture(bytes)
        } else if is_segment(bytes) {
            self.log_file(bytes, &LogFile::unnamed(LogFileKind::Segment))
        } else {
            self.frames(bytes, line_ends)
        }
    }

    fn report_limits(&self, tree: &Tree) {
        tree.report_limits(&self.printer.budget);
        tree.report_sections(&self.printer.budget);
    }

    fn frames(&mut self, bytes: &[u8], line_ends: &[usize]) -> io::Result<()> {
        let limits = Definitions::embedded().decoder().limits;
        let mut reader =
            FrameReader::new(self.printer.catalogue, limits, Stated::default(), &self.printer.budget);
        let mut hints = Hints::default();
        let stream = FrameStream::in_memory(bytes)
            .with_line_ends(line_ends.to_vec())
            .with_budget(&self.printer.budget);
        let end = reader.read(stream, |NumberedFrame { number, mut found, tree, .. }| {
            let diagnosis =
                hints.diagnose_frame(self.printer.catalogue, &found.suspect(tree), found.is_unsized);
            let hint = diagnosis.as_ref().and_then(Diagnosis::words);
            if diagnosis.as_ref().is_some_and(Diagnosis::is_confident) {
                found.confirm();
            }
            self.report_limits(tree);
            let others = found.reason.candidates().get(1..).unwrap_or_default();
            let alternatives = alternatives(self.printer.catalogue, others);
            let about = AboutFrame {
                alternatives,
                hints: hint.into_iter().chain(found.unmatched.clone()).collect(),
                doubts: found.doubts(self.printer.catalogue),
                response_to: found.response_to,
                ..AboutFrame::default()
            };
            self.printer.frame(
                &mut self.out,
                self.printer
                    .view(tree, found.frame, &found.heading)
                    .with_number(number)
                    .with_diagnosis(diagnosis.as_ref()),
                &about,
            )?;
            io::Result::Ok(Next::Rest)
        })?;
        match end {
            InputEnd::Done => Ok(()),
            InputEnd::Lost => self.printer.note(&mut self.out, LOST),
            InputEnd::Stray(stray) => self.printer.note(&mut self.out, &stray.to_string()),
            InputEnd::Unreadable(error) => Err(error),
        }
    }

    fn log_file(&mut self, mut bytes: &[u8], file: &LogFile) -> io::Result<()> {
        let mut writer = LogPrinter::new(self.printer, self.name, file);
        writer.begin(&mut self.out, Some(bytes.len() as u64))?;
        if let LogFileKind::Text(kind) = file.kind {
            return writer.lines(&mut self.out, &kind.read(&mut bytes)?);
        }
        match file.index(bytes, self.printer.catalogue) {
            Some(index) => self.index(index, &mut writer),
            None => self.segment(bytes, file, &mut writer),
        }
    }

    fn index(&mut self, mut index: Index<&[u8]>, writer: &mut LogPrinter<'_>) -> io::Result<()> {
        let mut tree = Tree::new();
        while let Some(part) = index.next_part(ENTRIES, &mut tree)? {
            self.report_limits(&tree);
            let view = self.printer.view(&tree, Frame::unsized_bytes(index.bytes()), &HEADING);
            writer.part(&mut self.out, part, view)?;
        }
        writer.entries(&mut self.out, index.entries)
    }

    fn segment(&mut self, bytes: &[u8], file: &LogFile, writer: &mut LogPrinter<'_>) -> io::Result<()> {
        let (mut decoder, mut tree) = (Definitions::embedded().decoder(), Tree::new());
        let mut segment = file.segment(bytes, &mut decoder);
        while let Some(part) = segment.next_part(&mut decoder, &mut tree)? {
            self.report_limits(&tree);
            let view = self.printer.view(&tree, Frame::unsized_bytes(segment.bytes()), &HEADING);
            writer.part(&mut self.out, part, view)?;
        }
        writer.summary(&mut self.out, &segment.summary)
    }

    fn capture(&mut self, bytes: &[u8]) -> io::Result<()> {
        let reader = || Reader::new(Definitions::embedded()).budget(&self.printer.budget);
        if self.is_in_site {
            let findings = reader().check_bytes(self.name, bytes)?;
            self.out.extend(html_findings::section(&findings).0.bytes());
        }
        let mut messages = Messages {
            printer: self.printer,
            out: &mut self.out,
            clock: Clock::new(TimeForm::Absolute),
            hints: Hints::default(),
        };
        let outcome = reader().read_bytes(self.name, bytes, &mut messages)?;
        for sentence in outcome.missing.sentences() {
            self.printer.note(&mut self.out, &sentence)?;
        }
        Ok(())
    }
}

/// Writes the messages of a capture.
struct Messages<'m> {
    printer: &'m Printer<'m>,
    out: &'m mut Vec<u8>,
    clock: Clock,
    hints: Hints,
}

impl Sink for Messages<'_> {
    fn message(&mut self, message: &mut capture::Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.clock.see(message.first.time);
        let view = self.printer.view(message.tree, message.frame, message.heading).with_names(names);
        let diagnosis =
            message.suspect().and_then(|suspect| self.hints.diagnose(self.printer.catalogue, &suspect));
        let view = view.with_diagnosis(diagnosis.as_ref());
        let hint = diagnosis.as_ref().and_then(Diagnosis::words);
        let entry = entry(message, self.printer.context(names), &mut self.clock, hint);
        self.printer.entry(self.out, entry, view, None)
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.printer.note(self.out, &note.to_string())
    }

    fn needs(&self) -> Needs {
        Needs { names: Some(NeededNames::OF_MESSAGES), ..Needs::default() }
    }
}
