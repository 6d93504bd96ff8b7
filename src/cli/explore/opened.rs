//! The selected message: decoded, with the lines of its tree that are not folded.

use std::collections::HashSet;
use std::io::{self, Cursor};
use std::ops::Range;

use super::bytes::secrets;
use super::entry::{Form, IndexedMessage};
use super::index::{Index, Shared};
use super::read::logs::ENTRIES;
use kdissect::capture::diagnosis::ByteMarks;
use kdissect::capture::diagnosis::{Diagnosis, Hints};
use kdissect::capture::{OwnedMessage, TopicNames};
use kdissect::input::log::{Index as LogIndex, LogFile, LogFileKind, Segment};
use kdissect::inspect::explain;
use kdissect::inspect::matching::repair::{Batches, is_flawed};
use kdissect::protocol::decode::records::DecodedRecord;
use kdissect::protocol::decode::{Decoder, Frame, Heading};
use kdissect::protocol::layout::{Flags, Kind};
use kdissect::protocol::tree::Place;
use kdissect::protocol::tree::{Severity, Tree};
use kdissect::query::expression::Search;
use kdissect::render::View;
use kdissect::render::log::text::HEADING;
use kdissect::render::message::region::{color_runs, unpacked_color_runs};
use kdissect::render::message::tree::parts::{Line, Lines};
use kdissect::render::theme::Role;

/// The elements of arrays and the records of messages with more nodes are folded at first.
const MANY_NODES: usize = 150;
/// The lines of larger messages are searched only as far as they are shown. `--grep` still sees their whole
/// values.
const LARGE: usize = 16 << 20;

/// A decoded message.
pub struct Opened {
    /// Its index among all messages.
    pub index: usize,
    /// What is known without decoding it.
    pub entry: IndexedMessage,
    /// Its bytes and its nodes.
    pub owned: OwnedMessage,
    /// Whether it is a batch that no broker has written.
    is_of_sender: bool,
    /// The names of its topic ids.
    pub names: TopicNames,
    /// The first node that is shown. The root of a part of a log file stands for the file.
    first: usize,
    /// The nodes whose children are not shown.
    folded: HashSet<usize>,
    /// The nodes that are shown.
    pub nodes: Vec<u32>,
    /// The place of the selected node among them.
    pub selected: usize,
    /// The ranges of secret bytes, as nodes have them, in ascending order.
    pub secrets: Vec<Range<u32>>,
    /// The ends of runs of bytes of the same color, once it is [prepared](Opener::prepare).
    pub colors: Vec<(u32, Role)>,
    /// The cause of its flaw, once it is prepared.
    pub diagnosis: Option<Diagnosis>,
}

/// Decodes messages again.
pub struct Opener {
    decoder: Decoder<'static>,
    /// Whether to show secrets.
    pub show_secrets: bool,
}

impl Opener {
    /// Creates an opener that decodes messages with the limits of `decoder`.
    pub fn new(decoder: Decoder<'static>, show_secrets: bool) -> Opener {
        Opener { decoder, show_secrets }
    }

    /// Decodes the message at `index`.
    ///
    /// # Errors
    /// If its bytes cannot be read.
    pub fn open(&mut self, shared: &Shared, index: usize, mut tree: Tree) -> io::Result<Opened> {
        let mut known = shared.lock();
        let entry = known.entry(index)?;
        let bytes = known.bytes(entry.place)?;
        let heading = self.decode(&known, &entry, &bytes, &mut tree)?;
        let names = known.names.of_message(&tree, tree.data(&bytes));
        let is_of_sender = match entry.form {
            Form::Part { file, .. } => known.files[file].log.as_ref().is_some_and(LogFile::is_of_sender),
            Form::Frame { .. } => false,
        };
        drop(known);
        let first = usize::from(matches!(entry.form, Form::Part { .. }) && tree.nodes.len() > 1);
        let secrets = if self.show_secrets { Vec::new() } else { secrets(&tree, &bytes) };
        let is_sized = matches!(entry.form, Form::Frame { is_sized: true, .. });
        let mut opened = Opened {
            index,
            colors: Vec::new(),
            entry,
            owned: OwnedMessage::new(bytes, is_sized, heading, tree),
            is_of_sender,
            names,
            first,
            folded: HashSet::new(),
            nodes: Vec::new(),
            selected: 0,
            secrets,
            diagnosis: None,
        };
        if opened.owned.tree.nodes.len() > MANY_NODES {
            opened.fold_elements();
        }
        opened.arrange();
        Ok(opened)
    }

    /// Finds the colors and the mistake of a message that is about to be shown. A search opens many others.
    pub fn prepare(&mut self, opened: &mut Opened) {
        opened.colors = color_runs(&opened.owned.tree, opened.entry.message.facts.direction, true);
        opened.colors.extend(unpacked_color_runs(
            &opened.owned.tree,
            opened.entry.message.facts.direction,
            true,
        ));
        opened.diagnosis = match opened.entry.form {
            Form::Frame { .. } => self.diagnose_frame(opened),
            Form::Part { start, .. } => self.diagnose_batch(opened, start),
        };
    }

    fn diagnose_frame(&self, opened: &Opened) -> Option<Diagnosis> {
        // Only the first decoding has seen the messages around it.
        let view = View { heading: &opened.entry.message.heading, ..self.view(opened) };
        view.diagnose(opened.entry.circumstances.as_deref()?)
    }

    /// Searches the mistake in a batch at an offset of a file that a sender has written.
    fn diagnose_batch(&mut self, opened: &Opened, start: u64) -> Option<Diagnosis> {
        if !opened.is_of_sender || !is_flawed(&opened.owned.tree) {
            return None;
        }
        let batches = Batches::decode(&mut self.decoder, &opened.owned.bytes, None)?;
        let mut found = Hints::default().diagnose(self.decoder.catalogue(), &batches.suspect())?;
        if start > 0 {
            found.hint = found.hint.map(|hint| hint.prefixed("counted from the start of the batch, "));
        }
        Some(found)
    }

    fn decode(
        &mut self,
        known: &Index,
        entry: &IndexedMessage,
        bytes: &[u8],
        tree: &mut Tree,
    ) -> io::Result<Heading> {
        tree.origin = 0;
        let (file, start, before) = match &entry.form {
            Form::Frame { interpretation, is_sized } => {
                let frame = Frame { bytes, sized: *is_sized };
                return Ok(self.decoder.interpreted(frame, interpretation, tree));
            }
            Form::Part { file, start, before, .. } => (&known.files[*file], *start, *before),
        };
        let Some(log) = &file.log else { return Ok(HEADING) };
        if matches!(log.kind, LogFileKind::Segment | LogFileKind::MetadataSnapshot) {
            let mut segment = Segment::new(Cursor::new(bytes), log.base_offset());
            segment.summary.last_offset = before;
            self.decoder.topic = file.topic;
            self.decoder.use_schemas_of(log.topic.as_deref());
            let part = segment.next_part(&mut self.decoder, tree);
            self.decoder.topic = None;
            self.decoder.use_schemas_of(None);
            part?;
        } else if let Some(mut index) = LogIndex::new(Cursor::new(bytes), log.kind, self.decoder.catalogue())
        {
            index.next_part(ENTRIES, tree)?;
        }
        tree.origin = start;
        Ok(HEADING)
    }

    /// The view for renderers.
    pub fn view<'v>(&self, opened: &'v Opened) -> View<'v> {
        View::of(&opened.owned, self.decoder.catalogue())
            .with_secrets(self.show_secrets)
            .with_names(&opened.names)
            .with_marks(opened.marks())
    }

    /// The path of the selected node, as `--at` takes it.
    pub fn path(&self, opened: &Opened) -> String {
        opened.node().map_or_else(String::new, |node| self.view(opened).explainer().path(node))
    }

    /// The lines at some places of the tree, from the first to the last.
    pub fn lines(&self, opened: &Opened, places: Range<usize>) -> Vec<Line> {
        let (view, mut place) = (self.view(opened), Place::first());
        let nodes = opened.nodes.get(places).unwrap_or_default();
        let mut lines = Vec::with_capacity(nodes.len());
        for node in nodes {
            place.go_to(&opened.owned.tree, *node as usize);
            if let Some(line) = Lines::from(view, &place, false).next() {
                lines.push(Line { depth: line.depth - opened.first.min(line.depth), ..line });
            }
        }
        lines
    }

    /// The first node in a range whose name or value contains a text in lower case; with `last`, the last one.
    pub fn find(&self, opened: &Opened, text: &str, nodes: Range<usize>, last: bool) -> Option<usize> {
        let start = nodes.start.max(opened.first);
        let mut place = Place::first();
        place.go_to(&opened.owned.tree, start);
        let lines = Lines::from(self.view(opened), &place, opened.owned.bytes.len() <= LARGE);
        let in_range = lines.take_while(|line| line.node < nodes.end);
        let mut found =
            in_range.filter(|line| contains(&[&line.title(), &line.value], text)).map(|line| line.node);
        if last { found.last() } else { found.next() }
    }
}

/// Whether one of several texts contains a text in lower case.
pub fn contains(texts: &[&str], wanted: &str) -> bool {
    texts.iter().any(|text| text.to_lowercase().contains(wanted))
}

impl Opened {
    /// The selected node.
    pub fn node(&self) -> Option<usize> {
        self.nodes.get(self.selected).map(|node| *node as usize)
    }

    /// The bytes that are wrong or misread.
    pub fn marks(&self) -> &ByteMarks {
        self.diagnosis.as_ref().map_or(ByteMarks::NONE, |diagnosis| &diagnosis.marks)
    }

    /// The node with the first byte of a known mistake, or before a gap at the end.
    pub fn mistake(&self) -> Option<usize> {
        let at = self.diagnosis.as_ref().filter(|found| found.is_explanation())?.marks.first()?;
        self.node_at(at).or_else(|| self.node_at(at.checked_sub(1)?))
    }

    /// The node of the first mistake, malformed field or error code.
    pub fn first_error(&self) -> Option<usize> {
        if let Some(node) = self.mistake() {
            return Some(node);
        }
        let malformed =
            self.owned.tree.diagnostics.iter().find(|found| found.severity() == Severity::Malformed);
        let codes = self
            .entry
            .message
            .summary
            .error
            .iter()
            .flat_map(|error| explain::place::Place::parse(&error.path).find(&self.owned.tree));
        codes.chain(malformed.map(|found| found.node as usize)).min()
    }

    /// The node of the body, if this is a message.
    pub fn body(&self) -> Option<usize> {
        self.owned.tree.nodes.iter().position(|node| node.kind() == Kind::Body)
    }

    /// The first node in a range whose value `--grep` would find; with `last`, the last one.
    pub fn grep(&self, search: &Search, nodes: Range<usize>, last: bool) -> Option<usize> {
        let data = self.owned.tree.data(&self.owned.bytes);
        let has_name =
            |id: &[u8]| self.names.name(id).is_some_and(|name| !search.places(name.as_bytes()).is_empty());
        let records = DecodedRecord::within(&self.owned.tree, data, 0..self.owned.tree.nodes.len());
        let records = records.filter(|record| search.in_position(record, &self.owned.heading).is_some());
        let records = Vec::from_iter(records.map(|record| record.index));
        let mut found = nodes.filter(|index| {
            let node = &self.owned.tree.nodes[*index];
            let is_id = node.kind() == Kind::Uuid && !node.is_secret();
            search.in_node(&self.owned.tree, data, *index).is_some()
                || is_id && has_name(node.bytes(data))
                || records.binary_search(index).is_ok()
        });
        if last { found.next_back() } else { found.next() }
    }

    /// Whether a search sees only a part of it.
    pub fn is_searched_in_part(&self) -> bool {
        self.owned.tree.has_next_section()
    }

    /// Folds or unfolds the selected node.
    pub fn toggle(&mut self) {
        match self.node().and_then(|node| self.fold_of(node)) {
            Some(true) => self.unfold(),
            Some(false) => self.fold(),
            None => {}
        }
    }

    /// Whether a node has children, and whether they are hidden.
    pub fn fold_of(&self, node: usize) -> Option<bool> {
        (self.owned.tree.end(node) > node + 1).then(|| self.folded.contains(&node))
    }

    /// Determines the nodes that are shown. The selected node stays selected, or else the one that hides it.
    fn arrange(&mut self) {
        let selected = self.node().unwrap_or(self.first);
        self.nodes.clear();
        let mut next = self.first;
        while next < self.owned.tree.nodes.len() {
            self.nodes.push(next as u32);
            next = if self.folded.contains(&next) { self.owned.tree.end(next) } else { next + 1 };
        }
        self.selected = self.nodes.partition_point(|node| *node as usize <= selected).saturating_sub(1);
    }

    fn fold_elements(&mut self) {
        let nodes = self.owned.tree.nodes.iter().enumerate();
        let folds = nodes.filter(|(index, node)| {
            let is_element = node.flags().contains(Flags::ELEMENT) || node.kind() == Kind::Record;
            is_element && self.owned.tree.end(*index) > index + 1
        });
        self.folded = folds.map(|(index, _)| index).collect();
    }

    /// Selects a node, and unfolds those above it.
    pub fn select(&mut self, node: usize) {
        let before = self.folded.len();
        let tree = &self.owned.tree;
        self.folded.retain(|above| *above >= node || tree.end(*above) <= node);
        if self.folded.len() != before {
            self.arrange();
        }
        self.selected = self.nodes.partition_point(|shown| (*shown as usize) < node);
    }

    /// Unfolds the selected node, or goes to its first child.
    pub fn unfold(&mut self) {
        match self.node().and_then(|node| Some((node, self.fold_of(node)?))) {
            Some((node, true)) => {
                self.folded.remove(&node);
                self.arrange();
            }
            Some((_, false)) => self.selected += 1,
            None => {}
        }
    }

    /// Folds the selected node, or goes to its parent.
    pub fn fold(&mut self) {
        let Some(node) = self.node() else { return };
        if self.fold_of(node) == Some(false) {
            self.folded.insert(node);
            return self.arrange();
        }
        let parent = self.owned.tree.ancestors(node).next().filter(|parent| *parent >= self.first);
        if let Some(parent) = parent {
            self.select(parent);
        }
    }

    /// Unfolds the selected node and everything below it, or folds its children if nothing is folded.
    pub fn toggle_all(&mut self) {
        let Some(node) = self.node() else { return };
        let below = node..self.owned.tree.end(node);
        let before = self.folded.len();
        self.folded.retain(|folded| !below.contains(folded));
        if self.folded.len() == before {
            let children =
                self.owned.tree.children(node).filter(|child| self.owned.tree.end(*child) > child + 1);
            let children: Vec<usize> = children.collect();
            self.folded.extend(children);
        }
        self.arrange();
    }
}
