//! Shows log segments. The batches are decoded and formatted by several threads.

use std::io::{self, Write};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;

use super::diagnostics::summary_of;
use super::log_files::{LogFilePrinter, report_limits};
use super::wanted_batches::WantedBatches;
use crate::cli::terminal::streams::say;
use kdissect::capture::TopicNames;
use kdissect::input::log::{OpenLog, PartKind, RawPart};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::tree::{Limits, Tree};
use kdissect::query::reader::workers::{Work, Workers};
use kdissect::render::log::LogPrinter;
use kdissect::render::log::text::{HEADING, Progress};
use kdissect::render::printer::Printer;

/// The number of bytes in batches that is worth passing to a thread.
const WORTHWHILE: usize = 32 << 10;
/// The limits for decoding in several threads at the same time. Larger batches are decoded one after another.
const MAX_NODES: usize = 1 << 18;
const MAX_DECOMPRESSED: usize = 8 << 20;
/// The minimum and the maximum length of the text of a job, in bytes. Longer text is written directly.
const MIN_TEXT: usize = 1 << 16;
const MAX_TEXT: usize = 16 << 20;
/// The initial estimate of the length of the text for each byte of a batch.
const GROWTH: usize = 32;

impl LogFilePrinter<'_, '_> {
    /// Shows the parts of a segment.
    pub(super) fn segment(&mut self, log: &mut OpenLog<'_>, writer: &mut LogPrinter<'_>) -> io::Result<()> {
        let name = log.name;
        let printer = self.presenter.printer;
        let mut wanted = self.presenter.wanted_batches(log);
        // The number of matching batches is known only when those before have been decoded. Records that are decoded
        // just to find them take too much memory in several threads.
        let is_filtered_in_order =
            wanted.is_some() && (writer.wanted() < usize::MAX || !log.decoder.limits.records);
        // An HTML file has each name and documentation once, and a terminal has each long doc once.
        let has_docs_once = printer.form.is_document() || printer.shows_docs_once();
        let is_sequential =
            self.errors_left <= 1 || self.presenter.at.is_some() || is_filtered_in_order || has_docs_once;
        let mut number = 0;
        while is_sequential || !log.has_independent_parts() {
            let Some(part) = log.next_part()? else { return Ok(()) };
            number = part.number;
            if let (PartKind::Tree, Some(wanted)) = (part.part.kind, &mut wanted) {
                wanted.set_topic(part.topic);
                if !wanted.has(part.bytes, part.is_aborted, part.tree) {
                    report_limits(part.tree);
                    writer.filter_out(part.part);
                    continue;
                }
                if self.presenter.at.is_none() {
                    wanted.keep_shown_records(part.bytes, part.is_aborted, part.tree);
                }
            }
            self.show_part(name, writer, &part)?;
        }
        self.independent_parts(log, wanted, writer, number)
    }

    /// Shows the remaining parts of a segment, each of which can be decoded without the others. `number` is the
    /// number of batches before them.
    fn independent_parts(
        &mut self,
        log: &mut OpenLog<'_>,
        wanted: Option<WantedBatches>,
        writer: &mut LogPrinter<'_>,
        mut number: u64,
    ) -> io::Result<()> {
        let limits = log.decoder.limits;
        let lower = Limits {
            nodes: limits.nodes.min(MAX_NODES),
            decompressed: limits.decompressed.min(MAX_DECOMPRESSED),
            ..limits
        };
        let shared = Shared {
            name: log.name,
            printer: self.presenter.printer,
            names: log.names.clone(),
            limited: self.presenter.decoder_for(log, lower),
            decoder: self.presenter.decoder_for(log, limits),
            wanted,
            progress: Mutex::new(writer.progress()),
            trees: Mutex::default(),
            is_malformed: AtomicBool::new(false),
        };
        let out = &mut self.presenter.out;
        let result = thread::scope(|scope| {
            let mut workers = Workers::new(scope);
            let mut growth = GROWTH;
            let mut batches = Batches::new(&shared, writer, number);
            let read = loop {
                let (raw, bytes) = match log.next_raw() {
                    Ok(Some(next)) => next,
                    Ok(None) => break Ok(()),
                    Err(error) => break Err(error),
                };
                if shared.wanted.is_none() {
                    writer.pass_over(raw.part);
                }
                number += u64::from(raw.part.kind == PartKind::Tree);
                batches.add(raw, bytes);
                if batches.bytes.len() >= WORTHWHILE {
                    batches.max_text = (batches.bytes.len() * growth).clamp(MIN_TEXT, MAX_TEXT);
                    let next = Batches::new(&shared, writer, number);
                    workers.hand_in(std::mem::replace(&mut batches, next), out)?;
                    while let Some(finished) = workers.take_finished() {
                        growth = finished.growth().max(growth - growth / 16);
                    }
                }
            };
            workers.finish(out)?;
            // Starting a thread takes longer than the last few batches.
            let mut text = Vec::new();
            batches.write(&mut text)?;
            batches.write_out(&text, out)?;
            read
        });
        if shared.wanted.is_some() {
            writer.continue_at(*shared.progress());
        }
        if shared.is_malformed.into_inner() {
            self.presenter.set_malformed();
        }
        result
    }
}

/// What all batches of a segment have in common.
struct Shared<'a> {
    /// The name of the file.
    name: &'a str,
    printer: &'a Printer<'a>,
    names: TopicNames,
    /// The decoder for threads, with lower limits.
    limited: Decoder<'a>,
    /// The decoder for batches that exceed them.
    decoder: Decoder<'a>,
    /// The batches to show; `None` for all.
    wanted: Option<WantedBatches>,
    /// What has been written, if only some batches are shown.
    progress: Mutex<Progress>,
    /// Trees for reuse. There are no more than threads.
    trees: Mutex<Vec<Tree>>,
    is_malformed: AtomicBool,
}

impl Shared<'_> {
    fn trees(&self) -> MutexGuard<'_, Vec<Tree>> {
        self.trees.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reports a malformed field on standard error, after the text before it.
    fn complain(&self, diagnostic: &str, out: &mut dyn Write) -> io::Result<()> {
        self.is_malformed.store(true, Ordering::Relaxed);
        out.flush()?;
        say(format!("{}: {diagnostic}", self.name));
        Ok(())
    }
}

/// Consecutive batches that one thread decodes and formats.
struct Batches<'a> {
    shared: &'a Shared<'a>,
    /// The parts, with the ranges of their bytes.
    parts: Vec<(RawPart, Range<usize>)>,
    bytes: Vec<u8>,
    /// The number of parts whose text is complete.
    done: usize,
    /// Whether any part has been written, and the number of parts before that do not match the expression.
    is_begun: bool,
    leading: usize,
    /// The printer for the next part, and the number of batches before it.
    writer: LogPrinter<'a>,
    number: u64,
    /// Malformed fields, with the length of the text before each.
    malformed: Vec<(usize, String)>,
    /// The maximum length of the text in bytes.
    max_text: usize,
    /// The length of the text, or the maximum if it was exceeded.
    actual_len: usize,
}

impl<'a> Batches<'a> {
    fn new(shared: &'a Shared<'a>, writer: &LogPrinter<'a>, number: u64) -> Batches<'a> {
        let (parts, bytes, malformed) = Default::default();
        let writer = writer.clone();
        Batches {
            shared,
            parts,
            bytes,
            done: 0,
            is_begun: false,
            leading: 0,
            writer,
            number,
            malformed,
            max_text: MAX_TEXT,
            actual_len: 0,
        }
    }

    fn add(&mut self, raw: RawPart, bytes: &[u8]) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(bytes);
        self.parts.push((raw, start..self.bytes.len()));
    }

    /// An estimate of the length of the text for each byte of a batch, with some room.
    fn growth(&self) -> usize {
        2 * self.actual_len / self.bytes.len().max(1) + 1
    }

    /// Whether the next part is to be shown. If so, only the records to show stay in its tree.
    fn is_wanted(&self, tree: &mut Tree) -> bool {
        let (RawPart { part, is_aborted, .. }, range) = &self.parts[self.done];
        let Some(wanted) = self.shared.wanted.as_ref().filter(|_| part.kind == PartKind::Tree) else {
            return true;
        };
        let batch = &self.bytes[range.clone()];
        let is_wanted = wanted.has(batch, *is_aborted, tree);
        if is_wanted {
            wanted.keep_shown_records(batch, *is_aborted, tree);
        }
        is_wanted
    }

    /// Leaves out the next part, which does not match.
    fn filter_out(&mut self) {
        match self.is_begun {
            true => self.writer.filter_out(self.parts[self.done].0.part),
            false => self.leading += 1,
        }
        self.done += 1;
        self.number += 1;
    }

    /// Continues after the last batches, which the thread did not know: writes how many do not match before the
    /// first part that it has written.
    fn follow(&mut self, out: &mut dyn Write) -> io::Result<()> {
        let mut before = self.writer.clone();
        before.continue_at(*self.shared.progress());
        self.parts[..self.leading].iter().for_each(|(raw, _)| before.filter_out(raw.part));
        if self.is_begun {
            return before.leave_out(out);
        }
        (self.writer, self.is_begun) = (before, true);
        Ok(())
    }

    /// Writes the next part from its tree.
    fn next(&mut self, tree: &Tree, out: &mut dyn Write) -> io::Result<()> {
        let Shared { printer, names, .. } = self.shared;
        let (RawPart { part, .. }, range) = &self.parts[self.done];
        self.done += 1;
        self.number += u64::from(part.kind == PartKind::Tree);
        let view = printer.view(tree, Frame::unsized_bytes(&self.bytes[range.clone()]), &HEADING);
        self.writer.part(out, *part, view.with_names(names).with_number(self.number))
    }
}

impl Work for Batches<'_> {
    fn write(&mut self, text: &mut Vec<u8>) -> io::Result<()> {
        let mut tree = self.shared.trees().pop().unwrap_or_default();
        let mut malformed_len = 0;
        while let Some((raw, range)) = self.parts.get(self.done) {
            raw.decode(&self.bytes[range.clone()], &self.shared.limited, &mut tree);
            // What is before the end of the file affects its format.
            let is_end = self.shared.wanted.is_some() && raw.part.kind != PartKind::Tree;
            if is_limited(&tree) || is_end {
                break;
            }
            if !self.is_wanted(&mut tree) {
                self.filter_out();
                continue;
            }
            let (before, writer, number) = (text.len(), self.writer.clone(), self.number);
            let malformed = summary_of(&tree);
            malformed_len += malformed.iter().map(String::len).sum::<usize>();
            let max_len = self.max_text.saturating_sub(malformed_len);
            if self.next(&tree, &mut Bounded { text, max_len }).is_err() {
                text.truncate(before);
                (self.done, self.writer, self.number) = (self.done - 1, writer, number);
                break;
            }
            self.is_begun = true;
            self.malformed.extend(malformed.into_iter().map(|diagnostic| (text.len(), diagnostic)));
        }
        self.shared.trees().push(tree);
        Ok(())
    }

    /// Also writes the parts that exceed the limits for threads.
    fn write_out(&mut self, text: &[u8], out: &mut dyn Write) -> io::Result<()> {
        if self.shared.wanted.is_some() {
            self.follow(out)?;
        }
        let mut written = 0;
        for (end, diagnostic) in std::mem::take(&mut self.malformed) {
            out.write_all(&text[written..end])?;
            written = end;
            self.shared.complain(&diagnostic, out)?;
        }
        out.write_all(&text[written..])?;
        let is_complete = self.done == self.parts.len();
        self.actual_len = if is_complete { text.len() } else { self.max_text };
        let mut tree = Tree::new();
        while let Some((raw, range)) = self.parts.get(self.done) {
            raw.decode(&self.bytes[range.clone()], &self.shared.decoder, &mut tree);
            report_limits(&tree);
            if !self.is_wanted(&mut tree) {
                self.filter_out();
                continue;
            }
            self.next(&tree, out)?;
            summary_of(&tree).iter().try_for_each(|diagnostic| self.shared.complain(diagnostic, out))?;
        }
        *self.shared.progress() = self.writer.progress();
        Ok(())
    }

    fn weight(&self) -> usize {
        self.bytes.capacity()
    }

    fn text_len(&self) -> usize {
        self.max_text
    }
}

/// Whether a tree is incomplete because of the limits.
fn is_limited(tree: &Tree) -> bool {
    tree.section() != (0..tree.nodes.len()) || tree.is_limited()
}

/// Text with a maximum length. Writing more fails.
struct Bounded<'t> {
    text: &'t mut Vec<u8>,
    max_len: usize,
}

impl Write for Bounded<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.text.len() + bytes.len() > self.max_len {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.text.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
