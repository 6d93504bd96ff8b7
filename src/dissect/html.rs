//! Any input as an HTML page.

use std::io;
use std::path::Path;

use super::definitions::Definitions;
use super::error::{Error, Result};
use super::html_findings;
use crate::capture::diagnosis::Diagnosis;
use crate::capture::file::is_capture;
use crate::capture::{DiagnosisUse, FrameNeeds, Message, NeededNames, Needs, Note, Sink, TopicNames};
use crate::input::frames::Stated;
use crate::input::log::content::is_segment;
use crate::input::log::{LogBytes, LogFile, LogFileKind, LogInput, LogPart, OpenLog};
use crate::input::text::{self, Content, join};
use crate::inspect::matching::names::alternatives;
use crate::protocol::decode::Frame;
use crate::protocol::tree::Tree;
use crate::query::frames::FrameInput;
use crate::query::reader::{Input, Reader};
use crate::render::capture::clock::{Clock, TimeForm};
use crate::render::capture::html::entry;
use crate::render::log::LogPrinter;
use crate::render::log::text::HEADING;
use crate::render::message::html::Document;
use crate::render::printer::{AboutFrame, Form, Printer, SKIPPED_BYTES};
use crate::render::{Options, Theme};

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
    let mut page =
        Page { printer: &printer, name, is_in_site, out: Vec::new(), clock: Clock::new(TimeForm::Absolute) };
    printer.begin(&mut page.out, name)?;
    if let Some(file) = LogFile::named(Path::new(name)) {
        // The input is not in any directory, so the files and the name of one say nothing about it.
        page.log_file(input, LogFile { directory: None, topic: None, partition: None, ..file })?;
    } else if is_capture(input) {
        // Its packets can carry text with bytes.
        page.capture(input)?;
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
    clock: Clock,
}

impl<'p> Page<'p> {
    fn bytes(&mut self, bytes: &[u8], line_ends: &[usize]) -> io::Result<()> {
        if is_capture(bytes) {
            self.capture(bytes)
        } else if is_segment(bytes) {
            self.log_file(bytes, LogFile::unnamed(LogFileKind::Segment))
        } else {
            let frames = FrameInput::new(self.name.to_owned(), bytes.to_vec());
            self.file(Input::Frames(FrameInput { line_ends: line_ends.to_vec(), ..frames }))
        }
    }

    fn log_file(&mut self, bytes: &[u8], file: LogFile) -> io::Result<()> {
        let size = Some(bytes.len() as u64);
        let bytes = LogBytes::Open(Box::new(io::Cursor::new(bytes.to_vec())));
        self.file(Input::Log(LogInput { name: self.name.to_owned(), file, size, bytes }))
    }

    fn file(&mut self, input: Input) -> io::Result<()> {
        let reader = self.reader().limits(Definitions::embedded().decoder().limits);
        reader.read_files(vec![input], Stated::default(), self).1
    }

    fn capture(&mut self, bytes: &[u8]) -> io::Result<()> {
        if self.is_in_site {
            let findings = self.reader().check_bytes(self.name, bytes)?;
            self.out.extend(html_findings::section(&findings).0.bytes());
        }
        self.clock = Clock::new(TimeForm::Absolute);
        let outcome = self.reader().read_bytes(self.name, bytes, self)?;
        for sentence in outcome.missing.sentences() {
            self.printer.note(&mut self.out, &sentence)?;
        }
        Ok(())
    }

    fn reader(&self) -> Reader<'p> {
        Reader::new(Definitions::embedded()).budget(&self.printer.budget)
    }

    fn report_limits(&self, tree: &Tree) {
        tree.report_limits(&self.printer.budget);
        tree.report_sections(&self.printer.budget);
    }
}

impl Sink for Page<'_> {
    fn needs(&self) -> Needs {
        Needs {
            names: Some(NeededNames::OF_MESSAGES),
            diagnosis: Some(DiagnosisUse::Hint),
            frames: Some(FrameNeeds { skips_summaries: true, ..FrameNeeds::default() }),
            ..Needs::default()
        }
    }

    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        let printer = self.printer;
        let view =
            printer.view(message.tree, message.frame, message.heading).with_diagnosis(message.diagnosis);
        let hint = message.diagnosis.and_then(Diagnosis::words);
        let Some(origin) = message.origin else {
            self.clock.see(message.first.time);
            let entry = entry(message, printer.context(names), &mut self.clock, hint);
            return printer.entry(&mut self.out, entry, view.with_names(names), None);
        };
        self.report_limits(message.tree);
        let found = origin.found;
        let is_skipped = found.skipped.is_some();
        let about = AboutFrame {
            title: is_skipped.then(|| SKIPPED_BYTES.to_owned()),
            is_leftover: is_skipped || found.is_rest,
            alternatives: alternatives(
                printer.catalogue,
                found.reason.candidates().get(1..).unwrap_or_default(),
            ),
            hints: hint.into_iter().chain(found.unmatched.clone()).collect(),
            doubts: found.doubts(printer.catalogue, message.diagnosis.is_some_and(Diagnosis::is_confident)),
            response_to: found.response_to,
            ..AboutFrame::default()
        };
        printer.frame(&mut self.out, view.with_number(message.number), &about)
    }

    fn rest(&mut self, rest: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        // Padding gets only a note.
        if rest.origin.is_some_and(|origin| origin.found.is_padding()) {
            Ok(())
        } else {
            self.message(rest, names)
        }
    }

    fn log(&mut self, log: &mut OpenLog<'_>) -> io::Result<()> {
        let mut writer = LogPrinter::new(self.printer, log.name, log.file);
        writer.begin(&mut self.out, log.size)?;
        if let Some(lines) = log.lines()? {
            return writer.lines(&mut self.out, &lines);
        }
        while let Some(LogPart { part, bytes, tree, .. }) = log.next_part()? {
            self.report_limits(tree);
            writer.part(
                &mut self.out,
                part,
                self.printer.view(tree, Frame::unsized_bytes(bytes), &HEADING),
            )?;
        }
        writer.end(&mut self.out, log.finish())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        // The page has the name of its only input.
        let text = if note.flaw.is_some() { note.text.clone() } else { note.to_string() };
        self.printer.note(&mut self.out, &text)
    }
}
