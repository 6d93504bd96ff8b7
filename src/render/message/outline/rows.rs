//! Finds the nodes of an outline.

use super::Selection;
use crate::capture::TopicNames;
use crate::inspect::explain::Subjects;
use crate::inspect::walk::Walk;
use crate::protocol::codec::text;
use crate::protocol::decode::records::DecodedRecord;
use crate::protocol::layout::{Flags, Kind, Marks, builtin};
use crate::protocol::tree::{DiagnosticKind, Severity};
use crate::render::View;

/// The fields that say what others are about.
const CONTEXT: Marks = Marks::TOPIC.union(Marks::TOPIC_ID).union(Marks::PARTITION).union(Marks::GROUP);

/// The room for the fields of a structure, which saves growing their list.
const USUAL_FIELDS: usize = 8;

/// A structure with the fields to show, or a diagnostic.
pub(super) struct Row {
    /// The number of rows around it.
    pub depth: usize,
    pub node: usize,
    /// The node that it is directly in, such as its array.
    pub parent: usize,
    pub fields: Vec<(usize, Reason)>,
}

/// Why a field is shown, the strongest reason first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reason {
    /// It has an error code, its message, or a diagnostic.
    Error,
    /// The selection names it or a field around it, at this position.
    Named(usize),
    /// It names the topic, partition or group that other fields are about.
    Context,
}

/// The rows of a message, in the order of the tree.
pub(super) fn rows(view: View<'_>, selection: &Selection) -> Vec<Row> {
    let is_wanted =
        |record: &DecodedRecord<'_>| record.offset().is_some_and(|at| selection.offsets.contains(&at));
    let records = (!selection.offsets.is_empty()).then(|| {
        let all = DecodedRecord::within(view.tree, view.data(), 0..view.tree.nodes.len());
        all.filter(is_wanted).map(|record| record.index).collect()
    });
    let mut rows = Vec::new();
    if !view.tree.nodes.is_empty() {
        let wanted = CONTEXT | Marks::LISTED_PARTITION | Marks::ERROR_CODE | Marks::ERROR_MESSAGE;
        let mut marked = vec![Marks::empty(); view.tree.nodes.len()];
        for found in Walk::new(view.tree, view.data(), wanted).with_records() {
            marked[found.index] = found.mark;
        }
        let no_names = TopicNames::default();
        let names = view.names.unwrap_or(&no_names);
        Search { view, selection, subjects: Subjects::of(view.tree), records, marked, names }.structure(
            Nested { node: 0, parent: 0, rank: selection.is_compact.then_some(0) },
            0,
            &mut rows,
        );
    }
    rows
}

struct Search<'s> {
    view: View<'s>,
    selection: &'s Selection,
    subjects: Subjects,
    /// The nodes of the only records to show.
    records: Option<Vec<usize>>,
    /// For each node, whether it is a topic, a partition, a group or an error.
    marked: Vec<Marks>,
    names: &'s TopicNames,
}

/// What a structure consists of.
#[derive(Default)]
struct Members {
    fields: Vec<(usize, Reason)>,
    nested: Vec<Nested>,
    /// Whether it is about another topic or partition.
    is_excluded: bool,
}

/// A structure or a diagnostic in a structure.
struct Nested {
    node: usize,
    parent: usize,
    /// The rank of a name that selects all of it.
    rank: Option<usize>,
}

impl Search<'_> {
    /// Adds the rows of a structure. The decoder limits the depth.
    fn structure(&self, Nested { node, parent, rank }: Nested, depth: usize, rows: &mut Vec<Row>) {
        let tree = self.view.tree;
        let lacks =
            |records: &Vec<usize>| !records.iter().any(|record| (node..tree.end(node)).contains(record));
        match tree.nodes[node].kind() {
            Kind::Diagnostic | Kind::Folded => {
                return rows.push(Row { depth, node, parent, fields: Vec::new() });
            }
            Kind::Batch | Kind::Record if self.records.as_ref().is_some_and(lacks) => return,
            _ => {}
        }
        let mut members = Members { fields: Vec::with_capacity(USUAL_FIELDS), ..Members::default() };
        self.gather(node, rank, &mut members);
        let Members { fields, nested, is_excluded: false } = members else { return };
        let is_summarized = self.selection.is_compact && tree.nodes[node].kind() == Kind::Batch;
        let is_context = !is_summarized && fields.iter().all(|(_, reason)| *reason == Reason::Context);
        let before = rows.len();
        let own = usize::from(is_summarized || !fields.is_empty());
        if own > 0 {
            rows.push(Row { depth, node, parent, fields });
        }
        for inner in nested {
            // The messages in a compressed set belong to the line of the set, unless they are flawed.
            let is_in_set = is_summarized && tree.nodes[inner.node].kind() == Kind::Batch;
            let mut parts = tree.nodes[inner.node..tree.end(inner.node)].iter();
            if !is_in_set || parts.any(|part| part.kind() == Kind::Diagnostic) {
                self.structure(inner, depth + own, rows);
            }
        }
        if is_context && rows.len() == before + own {
            rows.truncate(before);
        }
    }

    /// Collects what is below a node, down to the next structures.
    fn gather(&self, parent: usize, inherited: Option<usize>, members: &mut Members) {
        let tree = self.view.tree;
        let is_compact = self.selection.is_compact;
        let is_aborted =
            |index| tree.diagnostic(index).is_some_and(|note| matches!(note.kind, DiagnosticKind::Aborted));
        for index in tree.children(parent) {
            let node = &tree.nodes[index];
            let own_rank =
                if is_compact { None } else { self.selection.rank(tree.field_of(node), self.marks(index)) };
            // The number and the size of a tag, for example, are not among the fields of a structure.
            let is_encoding = node.is_framing() && !node.kind().is_container();
            let rank = if is_encoding { own_rank } else { own_rank.or(inherited) };
            match node.kind() {
                Kind::Folded if tree.fold(index).is_some_and(|fold| fold.is_filtered) => {}
                // The line of the batch says so.
                Kind::Diagnostic if is_compact && is_aborted(index) => {}
                Kind::Batch if is_compact => members.nested.push(Nested { node: index, parent, rank: None }),
                Kind::Header | Kind::Body if is_compact => {
                    members.nested.push(Nested { node: index, parent, rank })
                }
                Kind::Record if is_compact && rank.is_none() && self.is_unremarkable(index) => {}
                Kind::Struct | Kind::Batch | Kind::Record | Kind::Diagnostic | Kind::Folded => {
                    members.nested.push(Nested { node: index, parent, rank });
                }
                Kind::Body => self.gather(index, self.selection.rank_of_body().or(rank), members),
                Kind::Frame | Kind::Header | Kind::TaggedFields | Kind::Tag => {
                    self.gather(index, rank, members)
                }
                kind => {
                    members.is_excluded |= self.selection.has_conditions() && self.excludes(index);
                    members.fields.extend(self.reason(index, rank).map(|reason| (index, reason)));
                    // Records would bury everything else, so their fields have to be named. An unknown tag is shown
                    // with its bytes.
                    let passed_on =
                        if matches!(kind, Kind::Records | Kind::UnknownTag) { None } else { rank };
                    if node.span() > 1 {
                        self.gather(index, passed_on, members);
                    }
                }
            }
        }
    }

    /// Whether nothing in a record can be shown without being named. Most nodes of a message are in such records.
    fn is_unremarkable(&self, record: usize) -> bool {
        let tree = self.view.tree;
        tree.diagnostics.is_empty()
            && tree.folds().is_empty()
            && self.marked[record..tree.end(record)].iter().all(Marks::is_empty)
    }

    /// The marks of a node. An array has those of its plain elements, with which it is shown.
    fn marks(&self, index: usize) -> Marks {
        let tree = self.view.tree;
        let is_element = |child: &usize| tree.nodes[*child].flags().contains(Flags::ELEMENT);
        let element = if tree.nodes[index].kind() == Kind::Array {
            tree.children(index).find(is_element)
        } else {
            None
        };
        self.marked[element.unwrap_or(index)]
    }

    fn reason(&self, index: usize, rank: Option<usize>) -> Option<Reason> {
        let node = &self.view.tree.nodes[index];
        let marks = self.marks(index);
        let is_error = node.kind() == Kind::Int && marks == Marks::ERROR_CODE
            || node.kind() == Kind::String
                && marks == Marks::ERROR_MESSAGE
                && !node.content(self.view.data()).is_empty();
        // A note does not add a field to the line of a batch.
        let counts = |diagnostic: usize| {
            let severity = self.view.tree.diagnostic(diagnostic).map(|diagnostic| diagnostic.severity());
            !self.selection.is_compact || severity != Some(Severity::Note)
        };
        if is_error || self.subjects.about(index).any(counts) {
            return Some(Reason::Error);
        }
        // An array is shown with its plain elements.
        let is_element = node.flags().contains(Flags::ELEMENT);
        if is_element || node.kind() == Kind::Length || node.is_builtin(builtin::TAG_COUNT) {
            return None;
        }
        rank.map(Reason::Named).or(marks.intersects(CONTEXT).then_some(Reason::Context))
    }

    /// Whether a field names a topic or partition that is not selected. An id without a name can be of any topic.
    fn excludes(&self, index: usize) -> bool {
        let (node, data) = (&self.view.tree.nodes[index], self.view.data());
        let Selection { topics, partitions, .. } = self.selection;
        let is_other = |name: &str| !topics.is_empty() && !self.names.is_among(name, topics);
        match self.marks(index) {
            _ if node.kind() == Kind::Array || node.flags().contains(Flags::ELEMENT) => false,
            Marks::TOPIC => is_other(&text::utf8_lossy(data.slice(node.content(data)))),
            Marks::TOPIC_ID => self.names.name(node.bytes(data)).is_some_and(is_other),
            Marks::PARTITION => !partitions.is_empty() && !partitions.contains(&node.int(data)),
            _ => false,
        }
    }
}
