//! Shows the messages of captures with a heading and their trees.

use std::io::{self, Write};
use std::sync::Arc;
use std::thread;

use super::messages::{Surroundings, show_message};
use super::overview::overview;
use super::repair::Examined;
use super::{Diagnostics, Presenter};
use crate::cli::exit::Error;
use crate::cli::inputs::capture_reader::{read, reader, say_notes};
use crate::cli::inputs::related_messages;
use crate::cli::inputs::sources::CaptureInput;
use crate::cli::output::output_files::Yield;
use crate::cli::terminal::streams::say;
use kdissect::capture::diagnosis::ByteMarks;
use kdissect::capture::diagnosis::Diagnosis;
use kdissect::capture::{CaptureNote, Message, NeededNames, Needs, NoteSubject, OwnedMessage, TopicNames};
use kdissect::protocol::tree::Place;
use kdissect::protocol::tree::Tree;
use kdissect::query::Filter;
use kdissect::query::reader::workers::{Work, Workers};
use kdissect::render::View;
use kdissect::render::capture::about::About;
use kdissect::render::capture::clock::Clock;
use kdissect::render::capture::heading::heading_line;
use kdissect::render::capture::html::entry;
use kdissect::render::message::repair::Block;
use kdissect::render::printer::{AboutFrame, Form, Printer};
use kdissect::{Note, Reader, Sink};

/// The number of nodes that is worth passing to a thread. Larger messages are split between threads if
/// possible.
const BATCH_NODES: usize = 2048;
/// The maximum number of small messages in a batch.
const BATCH_PARTS: usize = 64;
/// A larger message that cannot be split between threads is written directly, since its text may exceed
/// memory.
const LARGE: usize = 1 << 18;
/// Larger frames are not passed to threads, which would require a copy.
const LARGE_FRAME: usize = 8 << 20;
/// An upper estimate of the length of a node's line.
const LINE: usize = 160;
/// The maximum number of bytes that are kept for reuse.
const KEPT: usize = 8 << 20;

impl Presenter<'_> {
    /// Shows the messages of captures. The filter of `live` traffic replaces that of the options.
    pub(super) fn captures(&mut self, inputs: Vec<CaptureInput>, live: Option<Filter>) -> io::Result<()> {
        let args = self.args;
        let account = self.account;
        let catalogue = self.printer.catalogue;
        let is_live = live.is_some();
        let (reader, filter) = self.capture_reader(&inputs, live)?;
        let is_whole =
            !is_live && filter == Filter::default() && args.filter.first.is_none() && self.at.is_none();
        if is_whole && args.output.format.is_plain_text() && self.out.get_ref().is_terminal() {
            let is_usual_view = self.printer.has_summaries() && args.output.repair.is_none();
            match if is_usual_view { overview(args, &inputs, catalogue, account) } else { None } {
                Some(overview) => overview.write(&mut self.out, catalogue, &self.printer.theme)?,
                None => self.printer.note(
                    &mut self.out,
                    "hint: for an overview, use kdissect list, kdissect check or kdissect explore",
                )?,
            }
        }
        if self.shows_all_flaws() {
            account.flaws_are_shown();
        }
        let (read, result) = thread::scope(|scope| {
            let printer = self.printer;
            let mut trees = Trees {
                clock: Clock::new(args.filter.time_form()),
                presenter: self,
                workers: Workers::new(scope),
                batch: Batch::new(printer),
                spare: Spare::default(),
                has_whole_connections: filter.selects_whole_connections(),
            };
            read(reader, inputs, &mut trees, account)
        });
        // With --repair, each message and each note has been judged as it came.
        if read.is_malformed && args.output.repair.is_none() {
            self.set_malformed();
        }
        if read.messages == 0 {
            account.add_yield(Yield::Nothing);
        }
        result?;
        // A page is passed on without what was said on standard error.
        if matches!(self.printer.form, Form::Html) {
            for sentence in read.missing.sentences() {
                self.printer.note(&mut self.out, &sentence)?;
            }
        }
        say_notes(read.looseness);
        Ok(())
    }

    /// A reader that selects the wanted messages of captures, and its filter.
    pub(super) fn capture_reader(
        &self,
        inputs: &[CaptureInput],
        live: Option<Filter>,
    ) -> Result<(Reader<'static>, Filter), Error> {
        let Presenter { args, account, .. } = *self;
        let catalogue = self.printer.catalogue;
        let mut filter = match live {
            Some(filter) => filter,
            None => args.input.messages().filter(&args.filter, catalogue)?,
        };
        if let Some(numbers) = related_messages::numbers(args, &filter, inputs, catalogue, account)? {
            // With --message, the other filters apply to the related messages too.
            let others = if filter.numbers.is_empty() { Filter::default() } else { filter };
            filter = Filter { numbers, ..others };
        }
        // Otherwise the limit has been applied to the selected messages, and the related ones do not count.
        let is_limited = args.output.with.is_empty() || !args.filter.message.is_empty();
        let first = args.filter.first.filter(|first| is_limited || *first == 0);
        let reader = reader(catalogue, &args.filter, account)?
            .limits(self.limits())
            .undivided(self.is_undivided())
            .filter(&filter)
            .first(first);
        Ok((reader, filter))
    }

    /// Whether the output has the errors of each message. A view of some parts can leave out the one with the error.
    fn shows_all_flaws(&self) -> bool {
        self.args.output.repair.is_some() || self.at.is_none() && self.limits().records
    }
}

/// Shows each message with a heading and its tree, or as a line of JSON. The text is generated by threads.
struct Trees<'t, 'scope, 'env, 'a> {
    presenter: &'t mut Presenter<'a>,
    clock: Clock,
    workers: Workers<'scope, 'env, Batch<'a>>,
    /// Messages that have not been passed to the workers.
    batch: Batch<'a>,
    spare: Spare,
    /// Whether the messages around a loss are shown, so that its place says something.
    has_whole_connections: bool,
}

impl<'scope, 'a: 'scope> Trees<'_, 'scope, '_, 'a> {
    fn add(&mut self, part: Part) -> io::Result<()> {
        self.batch.add(part);
        if self.batch.is_full() { self.hand_in() } else { Ok(()) }
    }

    fn hand_in(&mut self) -> io::Result<()> {
        let batch = std::mem::replace(&mut self.batch, Batch::new(self.presenter.printer));
        self.workers.hand_in(batch, &mut self.presenter.out)?;
        while let Some(batch) = self.workers.take_finished() {
            self.spare.keep(batch);
        }
        Ok(())
    }

    /// Shows a message. In JSON, the hint is part of the message.
    fn show(
        &mut self,
        message: &mut Message<'_>,
        names: &TopicNames,
        hint: Option<String>,
        flaw: Option<Flaw>,
    ) -> io::Result<()> {
        let printer = self.presenter.printer;
        if printer.form.is_document() {
            // Names and docs are written once for all messages, so that these cannot be written by threads.
            let view = printer.view(message.tree, message.frame, message.heading).with_names(names);
            let entry = entry(message, printer.context(names), &mut self.clock, hint);
            return printer.entry(&mut self.presenter.out, entry, Flaw::add(flaw.as_ref(), view), None);
        }
        let is_first = self.presenter.is_first();
        let about = About::of(message, printer, &mut self.clock, is_first, hint);
        let nodes = message.tree.nodes.len();
        let is_section = message.tree.section() != (0..nodes);
        let is_large = nodes > LARGE && !printer.has_pieces();
        let is_for_terminal = printer.shows_docs_once() || printer.has_summaries();
        if is_section || is_large || message.frame.bytes.len() > LARGE_FRAME || is_for_terminal {
            self.finish()?;
            // The summary of a repaired message is that of its faulty bytes.
            let summary =
                if matches!(flaw, Some(Flaw::Repaired(_))) { None } else { printer.summary(message, names) };
            let view = printer.view(message.tree, message.frame, message.heading).with_names(names);
            let view = Flaw::add(flaw.as_ref(), view.with_number(message.number));
            about.write(&mut self.presenter.out, printer)?;
            if let About::Facts(facts) = about {
                return facts.write_line(&mut self.presenter.out, view);
            }
            write_block(&mut self.presenter.out, printer, view)?;
            printer.message(&mut self.presenter.out, View { summary: summary.as_ref(), ..view })?;
            // The malformed fields have been counted, and are shown in the tree.
            return self.presenter.other_sections(message, names, &mut Diagnostics::default());
        }
        let names = names.of_message(message.tree, message.tree.data(message.frame.bytes));
        let taken = self.spare.take(message, names, flaw);
        let piece = if printer.has_pieces() { BATCH_NODES } else { nodes };
        let (mut from, mut about) = (Place::first(), about);
        loop {
            let end = from.node().saturating_add(piece).min(nodes);
            if end == nodes {
                return self.add(Part { about, piece: Some(Piece { message: taken, from, end }) });
            }
            let mut next = from.clone();
            next.go_to(&taken.owned.tree, end);
            let piece = Piece { message: Arc::clone(&taken), from, end };
            self.add(Part { about: std::mem::replace(&mut about, About::Nothing), piece: Some(piece) })?;
            from = next;
        }
    }

    /// Shows a note between the messages.
    fn show_note(&mut self, note: &str) -> io::Result<()> {
        match self.presenter.printer.form {
            Form::Html => self.presenter.printer.note(&mut self.presenter.out, note),
            // These have no place for notes.
            Form::Json | Form::Nodes | Form::Svg | Form::Raw => {
                say(note);
                Ok(())
            }
            Form::Page | Form::Markdown | Form::AsciiDoc => {
                let about = About::Caption { text: note.to_owned(), is_first: self.presenter.is_first() };
                self.add(Part { about, piece: None })
            }
        }
    }

    /// Writes all pending text.
    fn finish(&mut self) -> io::Result<()> {
        // Starting a thread takes longer than a single batch.
        self.workers.finish(&mut self.presenter.out)?;
        let mut text = Vec::new();
        self.batch.write(&mut text)?;
        self.spare.keep(std::mem::replace(&mut self.batch, Batch::new(self.presenter.printer)));
        self.presenter.out.write_all(&text)
    }
}

impl<'scope, 'a: 'scope> Surroundings<'a> for Trees<'_, 'scope, '_, 'a> {
    type Report = ();

    fn presenter(&mut self) -> &mut Presenter<'a> {
        self.presenter
    }

    fn label(&self, message: &Message<'_>) -> String {
        format!("message {}", message.number)
    }

    fn begin(&mut self, message: &Message<'_>, examined: &Examined) -> io::Result<()> {
        // Only bytes have no place for flaws.
        if !self.presenter.printer.form.is_binary() || examined.is_withheld {
            return Ok(());
        }
        let place = self.label(message);
        let there = message.frame.bytes.len();
        if (there as u64) < message.size {
            self.presenter.complain(&place, &format!("only {there} of {} bytes are available", message.size))
        } else if message.is_malformed() {
            self.presenter.complain(&place, "malformed")
        } else {
            Ok(())
        }
    }

    fn about(&mut self, message: &Message<'_>, _: &Examined) -> io::Result<AboutFrame> {
        self.finish()?;
        let heading = heading_line(message, self.presenter.printer.catalogue, &mut self.clock);
        Ok(AboutFrame { place: Some(heading), ..AboutFrame::default() })
    }

    fn write(
        &mut self,
        message: &mut Message<'_>,
        names: &TopicNames,
        examined: &Examined,
        (): &mut (),
    ) -> io::Result<()> {
        let printer = self.presenter.printer;
        let number = message.number;
        if printer.form.is_binary() {
            let view = printer.view(message.tree, message.frame, message.heading).with_number(number);
            return printer.message(&mut self.presenter.out, view);
        }
        let (flaw, hint) = match &examined.diagnosis {
            Some(found) if found.reference.is_some() => (Flaw::Diagnosed(found.clone()), None),
            Some(found) => (Flaw::Diagnosed(found.clone()), examined.hint.clone()),
            None if examined.repaired.is_some() => (Flaw::Repaired(examined.changes(message.tree)), None),
            None => return self.show(message, names, None, None),
        };
        let view = Flaw::add(Some(&flaw), printer.view(message.tree, message.frame, message.heading));
        let has_block = printer.has_blocks() && Block::of(view).is_some();
        // A capture can have any number of mistakes, so only a terminal gets the first one again.
        self.presenter.headline(view, format_args!("message {number}"));
        match hint {
            _ if has_block => self.show(message, names, None, Some(flaw)),
            Some(hint) if printer.is_text() => {
                self.show(message, names, None, Some(flaw))?;
                self.show_note(&format!("#{number}: hint: {hint}"))
            }
            hint => self.show(message, names, hint, Some(flaw)),
        }
    }

    fn end(&mut self, message: &Message<'_>, examined: &Examined, (): (), _: bool) -> io::Result<()> {
        let Some(remark) = &examined.remark else { return Ok(()) };
        self.finish()?;
        let place = self.label(message);
        if let (Some(hint), true) = (&examined.hint, examined.is_withheld) {
            self.presenter.remark(&place, &format!("hint: {hint}"))?;
        }
        self.presenter.remark(&place, remark)
    }
}

impl<'scope, 'a: 'scope> Sink for Trees<'_, 'scope, '_, 'a> {
    fn see(&mut self, message: &Message<'_>, _: &TopicNames) {
        self.clock.see(message.first.time);
    }

    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        show_message(self, message, names)
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        if note.is_error && self.presenter.args.output.repair.is_some() {
            self.presenter.set_malformed();
        }
        let Some(name) = &note.failed_input else {
            let has_no_place =
                matches!(self.presenter.printer.form, Form::Json | Form::Nodes | Form::Svg | Form::Raw);
            if has_no_place || matches!(note.subject, NoteSubject::Loss(_)) && !self.has_whole_connections {
                self.presenter.account.note(note);
                return Ok(());
            }
            return self.show_note(&note.text);
        };
        if self.presenter.printer.form.is_document() {
            self.show_note(&note.to_string())?;
        }
        self.finish()?;
        self.presenter.complain(name, &note.text)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.finish()?;
        self.presenter.out.flush()
    }

    fn needs(&self) -> Needs {
        let Presenter { args, at, printer, .. } = &*self.presenter;
        let has_diagnosis = args.output.repair.is_some() || at.is_none() && !printer.form.is_binary();
        let diagnosis = has_diagnosis.then(|| self.presenter.diagnosis_use());
        Needs { names: Some(NeededNames::OF_MESSAGES), diagnosis, stops_early: true, ..Needs::default() }
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        // Notes about all connections would bury the outline of a few messages.
        let is_excerpt =
            self.presenter.printer.is_outline() && !self.presenter.args.filter.message.is_empty();
        !is_excerpt || note.is_error() || matches!(note, CaptureNote::Unanswered { .. })
    }
}

/// Writes the diagnosis with which a message opens, if it has one.
fn write_block(out: &mut dyn Write, printer: &Printer<'_>, view: View<'_>) -> io::Result<()> {
    if view.diagnosis.is_none() {
        return Ok(());
    }
    printer.diagnosis(out, view, &format!("message {}", view.number))
}

/// Messages and notes that one thread formats.
struct Batch<'a> {
    printer: &'a Printer<'a>,
    parts: Vec<Part>,
    nodes: usize,
    memory: usize,
}

impl<'a> Batch<'a> {
    fn new(printer: &'a Printer<'a>) -> Batch<'a> {
        Batch { printer, parts: Vec::new(), nodes: 0, memory: 0 }
    }

    fn add(&mut self, part: Part) {
        if let Some(piece) = &part.piece {
            let from = piece.from.node();
            self.nodes += piece.end - from;
            // All pieces share the message.
            self.memory += if from == 0 { piece.message.owned.memory() } else { 0 };
        }
        self.parts.push(part);
    }

    fn is_full(&self) -> bool {
        self.nodes >= BATCH_NODES || self.parts.len() >= BATCH_PARTS
    }
}

impl Work for Batch<'_> {
    fn write(&mut self, text: &mut Vec<u8>) -> io::Result<()> {
        // Times in JSON do not depend on other messages.
        for part in &self.parts {
            part.about.write(text, self.printer)?;
            if let Some(Piece { message: taken, from, end }) = &part.piece {
                let owned = &taken.owned;
                let view =
                    self.printer.view(&owned.tree, owned.frame(), &owned.heading).with_names(&taken.names);
                let view = Flaw::add(taken.flaw.as_ref(), view.with_number(taken.number));
                if from.node() == 0 {
                    write_block(text, self.printer, view)?;
                }
                part.about.append_message(text, self.printer, view, from, *end)?;
            }
        }
        Ok(())
    }

    fn weight(&self) -> usize {
        self.memory
    }

    fn text_len(&self) -> usize {
        LINE * (self.nodes + self.parts.len())
    }
}

/// A message, a piece of one, or a note.
struct Part {
    about: About,
    piece: Option<Piece>,
}

/// A range of nodes of a message.
struct Piece {
    message: Arc<Taken>,
    from: Place,
    end: usize,
}

/// What the view of a message has besides its tree if its sender has made a mistake.
enum Flaw {
    Diagnosed(Box<Diagnosis>),
    Repaired(ByteMarks),
}

impl Flaw {
    fn add<'v>(flaw: Option<&'v Flaw>, view: View<'v>) -> View<'v> {
        match flaw {
            Some(Flaw::Diagnosed(diagnosis)) => view.with_diagnosis(Some(diagnosis)),
            Some(Flaw::Repaired(changes)) => view.with_marks(changes),
            None => view,
        }
    }
}

/// A message that was taken out of the capture.
struct Taken {
    owned: OwnedMessage,
    /// The topic names that it refers to.
    names: TopicNames,
    /// The number of the message in the capture.
    number: u64,
    flaw: Option<Flaw>,
}

/// Shown messages, whose memory is reused. They stay in place, since moving a tree copies about a kilobyte.
#[derive(Default)]
struct Spare {
    kept: Vec<Arc<Taken>>,
    memory: usize,
}

impl Spare {
    fn keep(&mut self, batch: Batch<'_>) {
        for mut message in batch.parts.into_iter().filter_map(|part| Some(part.piece?.message)) {
            // The last piece to return is the only owner of the message.
            let Some(taken) = Arc::get_mut(&mut message) else { continue };
            taken.owned.bytes.clear();
            // The layouts of each message are then numbered alike, so that its nodes can be reused for the
            // next one in another tree.
            taken.owned.tree.clear_layouts();
            if self.memory + taken.owned.memory() <= KEPT {
                self.memory += taken.owned.memory();
                self.kept.push(message);
            }
        }
    }

    /// Takes a message out of the capture, and leaves it another tree.
    fn take(&mut self, message: &mut Message<'_>, names: TopicNames, flaw: Option<Flaw>) -> Arc<Taken> {
        let mut shared =
            self.kept.pop().inspect(|taken| self.memory -= taken.owned.memory()).unwrap_or_else(|| {
                let owned = OwnedMessage::new(Vec::new(), true, message.heading.clone(), Tree::new());
                Arc::new(Taken { owned, names: TopicNames::default(), number: 0, flaw: None })
            });
        let taken = Arc::get_mut(&mut shared).expect("only messages without another owner are kept");
        std::mem::swap(&mut taken.owned.tree, message.tree);
        taken.owned.bytes.extend_from_slice(message.frame.bytes);
        taken.owned.is_sized = message.frame.sized;
        taken.number = message.number;
        taken.owned.heading.clone_from(message.heading);
        taken.names = names;
        taken.flaw = flaw;
        shared
    }
}
