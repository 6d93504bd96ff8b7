//! Compares two messages by traversing their trees side by side.

use super::content::{content, plain};
use super::damage::Mistakes;
use super::encoding::{self, Encoding, EncodingDifference, Which};
use super::fetched::producing_side;
use super::fields::{elements, fields, is_compressed, length_child, wrong_length};
use super::half::Half;
use super::ignored::Ignored;
use super::per_run::{PER_RUN, differ_by_chance};
use super::records::schema_value;
use super::{Change, Comparison, Consequence, Difference, LabeledPath, NotComparable, Note, Side};
use crate::protocol::layout::{Kind, builtin};
use crate::protocol::tree::FieldPath;

/// A difference with its paths takes about as much memory as this number of nodes.
const NODES_PER_DIFFERENCE: usize = 12;

/// How two messages are compared.
#[derive(Clone, Copy)]
pub struct Rules<'r> {
    /// The names and paths of fields that are skipped, including their content. Paths can have labels.
    pub ignored: &'r [String],
    /// Returns the label of an element, given its nodes in one message or both.
    pub label: &'r dyn Fn(Change) -> Option<String>,
    /// What is known about the mistakes in each message.
    pub mistakes: [Mistakes<'r>; 2],
    /// Whether correlation ids are skipped.
    pub skips_correlation_ids: bool,
}

/// Compares two messages. Fields whose names or paths are in `ignored` are skipped, including their content.
///
/// # Errors
/// Returns an error if the messages differ in API or direction.
pub fn compare(a: Side<'_>, b: Side<'_>, ignored: &[String]) -> Result<Comparison, NotComparable> {
    compare_labeled(a, b, ignored, &|_| None)
}

/// Compares two messages, and labels their elements. `label` gets the nodes of an element in one message or both.
/// `ignored` can also have labeled paths.
///
/// # Errors
/// Returns an error if the messages differ in API or direction.
pub fn compare_labeled(
    a: Side<'_>,
    b: Side<'_>,
    ignored: &[String],
    label: &dyn Fn(Change) -> Option<String>,
) -> Result<Comparison, NotComparable> {
    compare_with(a, b, Rules { ignored, label, mistakes: Default::default(), skips_correlation_ids: false })
}

/// Compares two messages by some rules.
///
/// # Errors
/// Returns an error if the messages differ in API or direction.
pub fn compare_with(a: Side<'_>, b: Side<'_>, rules: Rules<'_>) -> Result<Comparison, NotComparable> {
    let are_payloads = a.tree.payload().is_some() && a.tree.payload() == b.tree.payload();
    let is_token =
        |side: Side<'_>| side.tree.nodes.first().is_some_and(|root| root.is_builtin(builtin::SASL_TOKEN));
    let are_tokens = is_token(a) && is_token(b);
    let producing = producing_side([a, b]);
    if !(are_payloads || are_tokens || producing.is_some()) {
        check_api(a, b)?;
    }
    if let Some(side) =
        [a, b].iter().find(|side| side.tree.folded_fields().is_some() || side.tree.has_next_section())
    {
        return Err(NotComparable::TooLarge(side.tree.limits.nodes));
    }
    let names = rules.ignored.iter().filter(|text| *text != PER_RUN);
    let room = a.tree.limits.nodes / NODES_PER_DIFFERENCE;
    let mut comparer = Comparer {
        a: Half::new(a, b, rules.mistakes[0]),
        b: Half::new(b, a, rules.mistakes[1]),
        ignored: names.map(|text| Ignored::new(text, [a.tree, b.tree])).collect(),
        ignores_per_run: rules.ignored.iter().any(|text| text == PER_RUN),
        room,
        is_malformed: !a.tree.is_sound() || !b.tree.is_sound(),
        rules,
        path: FieldPath::new(),
        labeled_path: FieldPath::new(),
        name_starts: Vec::new(),
        explained: 0,
        found: Comparison::default(),
    };
    match producing {
        Some(side) => comparer.fetched_records(side),
        None => comparer.messages(),
    }
    if !comparer.has_room() {
        return Err(NotComparable::TooDifferent(room));
    }
    let Comparer { ignored, mut found, .. } = comparer;
    let unmatched = ignored.iter().filter(|ignored| !ignored.has_matched);
    found.unmatched = unmatched.map(|ignored| ignored.text.to_owned()).collect();
    // Otherwise they follow from ignored fields, or from the encoding.
    if found.is_equal() {
        found.consequences.clear();
    }
    Ok(found)
}

fn check_api(a: Side<'_>, b: Side<'_>) -> Result<(), NotComparable> {
    let (Some(a_key), Some(b_key)) = (a.heading.api_key, b.heading.api_key) else {
        return Err(NotComparable::Unknown);
    };
    if a.heading.direction != b.heading.direction {
        return Err(NotComparable::Directions { a: a.heading.direction, b: b.heading.direction });
    }
    if a_key != b_key {
        return Err(NotComparable::Apis { a: a_key, b: b_key });
    }
    Ok(())
}

/// The state of a comparison. Its methods compare the field at `path`.
pub(super) struct Comparer<'c> {
    pub a: Half<'c>,
    pub b: Half<'c>,
    pub rules: Rules<'c>,
    ignored: Vec<Ignored<'c>>,
    ignores_per_run: bool,
    /// The most differences and consequences that fit into memory.
    room: usize,
    /// Whether one of the messages is.
    pub is_malformed: bool,
    path: FieldPath,
    labeled_path: FieldPath,
    name_starts: Vec<u32>,
    /// The number of reasons for different bytes that have been found, including those that are not reported.
    explained: usize,
    pub found: Comparison,
}

impl Comparer<'_> {
    fn messages(&mut self) {
        if let (Some(a), Some(b)) = (self.a.size(), self.b.size())
            && plain(self.a.side, a) != plain(self.b.side, b)
        {
            self.in_field("size", |this| this.field(Change::Value(a, b), [0, 0]));
        }
        self.tags_of_part(Kind::Header);
        if self.a.child(0, Kind::Batch).is_some() && self.b.child(0, Kind::Batch).is_some() {
            self.record_sets(0, 0);
        } else {
            self.structures(0, 0);
        }
        self.tags_of_part(Kind::Body);
    }

    /// Runs `compare` with the name of a field added to the path.
    pub fn in_field(&mut self, name: &str, compare: impl FnOnce(&mut Self)) {
        let (here, labeled_here) = (self.path.len(), self.labeled_path.len());
        self.path.name(name);
        self.labeled_path.name(name);
        self.name_starts.push(labeled_here as u32);
        compare(self);
        self.name_starts.pop();
        self.path.back_to(here);
        self.labeled_path.back_to(labeled_here);
    }

    /// Runs `compare` with the position of an element added to the path.
    pub fn in_element(&mut self, place: &str, label: Option<&str>, compare: impl FnOnce(&mut Self)) {
        let (here, labeled_here) = (self.path.len(), self.labeled_path.len());
        self.path.element(place);
        self.labeled_path.element(label.unwrap_or(place));
        compare(self);
        self.path.back_to(here);
        self.labeled_path.back_to(labeled_here);
    }

    /// Compares the fields of two structures, and the records of batches.
    pub fn structures(&mut self, a: usize, b: usize) {
        let (a_side, b_side) = (self.a.side, self.b.side);
        self.fields(&fields(a_side.tree, a_side.data, a), &fields(b_side.tree, b_side.data, b), [a, b]);
        if matches!(self.a.node(a).kind(), Kind::Batch | Kind::Message) {
            let (a_records, b_records) = (elements(a_side.tree, a), elements(b_side.tree, b));
            self.in_field("Record", |this| this.list(&a_records, &b_records, [a, b]));
        }
        self.tags(a, b, "tagged_fields");
    }

    /// Compares how the tagged fields of the headers or of the bodies are encoded.
    fn tags_of_part(&mut self, kind: Kind) {
        let (Some(a), Some(b)) = (self.a.child(0, kind), self.b.child(0, kind)) else { return };
        let part = &self.a.side.tree.field_of(self.a.node(a)).name;
        let name = if kind == Kind::Header { &format!("{part}.tagged_fields") } else { "tagged_fields" };
        self.tags(a, b, name);
    }

    /// Compares how the tagged fields of two structures are encoded. They have this name in a path.
    fn tags(&mut self, a: usize, b: usize, name: &str) {
        let tags = [self.a.child(a, Kind::TaggedFields), self.b.child(b, Kind::TaggedFields)];
        if tags == [None, None] {
            return;
        }
        self.in_field(name, |this| {
            for (encoding, which) in encoding::of_tags([this.a.side, this.b.side], tags) {
                this.encoded(encoding, which, tags);
            }
            if let [Some(a), Some(b)] = tags
                && this.a.node(a).uvarint(this.a.side.data) != this.b.node(b).uvarint(this.b.side.data)
            {
                this.follows(Change::Value(a, b));
            }
        });
    }

    /// Counts a field that is encoded differently.
    fn encoded(&mut self, encoding: Encoding, which: Which, nodes: [Option<usize>; 2]) {
        self.explained += 1;
        if self.is_malformed {
            return;
        }
        match self
            .found
            .encodings
            .binary_search_by_key(&(encoding, which), |known| (known.encoding, known.which))
        {
            Ok(place) => self.found.encodings[place].count += 1,
            Err(place) => {
                let (path, labeled_path) = self.paths();
                let first = EncodingDifference { encoding, which, count: 1, path, labeled_path, nodes };
                self.found.encodings.insert(place, first);
            }
        }
    }

    /// Compares a field or element that both messages have, or adds a difference if only one has it. `parents` are
    /// the nodes that contain it, or would.
    pub fn field(&mut self, change: Change, parents: [usize; 2]) {
        if self.skips(change) {
            return;
        }
        let (has_it, lacks_it, node, parent) = match change {
            Change::Value(a, b) | Change::Order(a, b) => return self.values(a, b, parents),
            Change::OnlyA(a) => (&self.a, &self.b, a, parents[1]),
            Change::OnlyB(b) => (&self.b, &self.a, b, parents[0]),
        };
        // A message of the same version lacks it because decoding stopped.
        let version = lacks_it.side.heading.api_version;
        if let Some(version) = version
            && Some(version) != has_it.side.heading.api_version
            && !has_it.shared.has(has_it.node(node))
        {
            return self.differ(change, Some(Note::NotInVersion(version)));
        }
        if is_compressed(has_it.side.tree, node) {
            self.follows(change);
        } else if lacks_it.damage.may_lack_fields(parent) && !has_it.damage.is_wrong(node) {
            self.leave_out();
        } else if encoding::is_tagged(has_it.side, node) {
            self.differ(change, Some(Note::TagLeftOut));
        } else {
            self.differ(change, None);
        }
    }

    /// Whether a field is not to be compared.
    pub fn skips(&mut self, change: Change) -> bool {
        let mut is_ignored = false;
        for ignored in &mut self.ignored {
            is_ignored |= ignored.matches(change, [self.path.as_str(), self.labeled_path.as_str()]);
        }
        let [a, b] = change.nodes();
        let is_id = self.rules.skips_correlation_ids && a.is_some_and(|a| self.a.is_correlation_id(a));
        if !is_ignored && !is_id {
            return false;
        }
        if a.map(|a| self.a.bytes(a)) != b.map(|b| self.b.bytes(b)) {
            self.explained += 1;
            self.found.skipped.push(change);
        }
        self.found.ignored += usize::from(is_ignored);
        true
    }

    fn values(&mut self, a: usize, b: usize, parents: [usize; 2]) {
        for (encoding, which) in encoding::of_field([self.a.side, self.b.side], [a, b]) {
            self.encoded(encoding, which, [Some(a), Some(b)]);
        }
        self.lengths(a, b);
        let (a_tree, b_tree) = (self.a.side.tree, self.b.side.tree);
        match [self.a.node(a).kind(), self.b.node(b).kind()] {
            [Kind::Array, Kind::Array] => self.arrays(a, b),
            [Kind::Struct, Kind::Struct] | [Kind::Batch, Kind::Batch] | [Kind::Record, Kind::Record] => {
                self.structures(a, b);
            }
            [Kind::Records, Kind::Records] => self.decoded_bytes(a, b, Self::record_sets),
            [Kind::Payload, Kind::Payload] => self.decoded_bytes(a, b, Self::payloads),
            [Kind::Raw, Kind::Raw] if is_compressed(a_tree, a) && is_compressed(b_tree, b) => {
                self.compressed(a, b);
            }
            [Kind::Int, Kind::Int]
                if self.a.child(a, Kind::Bits).is_some() && self.b.child(b, Kind::Bits).is_some() =>
            {
                self.attributes(a, b);
            }
            [Kind::Diagnostic, _] | [_, Kind::Diagnostic]
                if wrong_length(a_tree, a) != wrong_length(b_tree, b) =>
            {
                self.differ(Change::Value(a, b), None);
            }
            _ => self.leaves(a, b, parents),
        }
    }

    /// Compares two values as a whole. They may be of different kinds, since the versions can differ.
    fn leaves(&mut self, a: usize, b: usize, parents: [usize; 2]) {
        let value = plain(self.a.side, a);
        if value.is_some() && value == plain(self.b.side, b) {
            self.found.equal += 1;
        } else if self.are_derived([a, b], parents) {
            self.follows(Change::Value(a, b));
        } else if self.a.is_correlation_id(a) {
            self.differ(Change::Value(a, b), Some(Note::Expected));
        } else if self.a.is_text_or_bytes(a) && self.b.is_text_or_bytes(b) {
            self.differ_in_bytes(a, b);
        } else {
            self.differ(Change::Value(a, b), None);
        }
    }

    /// Compares the lengths or counts at the start of two fields, and the sizes of their tags.
    fn lengths(&mut self, a: usize, b: usize) {
        let (a_side, b_side) = (self.a.side, self.b.side);
        if encoding::is_tagged(a_side, a)
            && encoding::is_tagged(b_side, b)
            && plain(a_side, a - 1) != plain(b_side, b - 1)
        {
            self.in_field("size", |this| this.follows(Change::Value(a - 1, b - 1)));
        }
        let (Some(a_length), Some(b_length)) = (length_child(a_side.tree, a), length_child(b_side.tree, b))
        else {
            return;
        };
        // A field that is null on one side is reported as a whole.
        if self.a.node(a).kind() != self.b.node(b).kind()
            || a_side.tree.count(a, a_side.data) == b_side.tree.count(b, b_side.data)
        {
            return;
        }
        if self.a.has_wrong_length(a) || self.b.has_wrong_length(b) {
            self.differ(Change::Value(a, b), None);
        } else {
            let name = &a_side.tree.field_of(self.a.node(a_length)).name;
            self.in_field(name, |this| this.follows(Change::Value(a_length, b_length)));
        }
    }

    fn arrays(&mut self, a: usize, b: usize) {
        let (a_side, b_side) = (self.a.side, self.b.side);
        let (a_elements, b_elements) = (elements(a_side.tree, a), elements(b_side.tree, b));
        let counts = [a_side.tree.count(a, a_side.data), b_side.tree.count(b, b_side.data)];
        if counts == [Some(0), Some(0)] {
            self.found.equal += 1;
        }
        self.list(&a_elements, &b_elements, [a, b]);
        // Bytes that could not be decoded.
        self.structures(a, b);
    }

    /// Compares records or embedded data by their fields. Not every byte of those is a part of a value, so they
    /// differ as bytes if the fields do not explain it.
    fn decoded_bytes(&mut self, a: usize, b: usize, compare: fn(&mut Self, usize, usize)) {
        let before = self.explained;
        compare(self, a, b);
        if self.explained == before && plain(self.a.side, a) != plain(self.b.side, b) {
            self.differ_in_bytes(a, b);
        }
    }

    /// Compares embedded data. A value that was decoded with a user's schema has the path of its key or value.
    fn payloads(&mut self, a: usize, b: usize) {
        let (a_side, b_side) = (self.a.side, self.b.side);
        let (Some(a_value), Some(b_value)) = (schema_value(a_side.tree, a), schema_value(b_side.tree, b))
        else {
            return self.structures(a, b);
        };
        // The schema id, if there is one.
        let (mut a_fields, mut b_fields) =
            (fields(a_side.tree, a_side.data, a), fields(b_side.tree, b_side.data, b));
        a_fields.retain(|field| field.node != a_value);
        b_fields.retain(|field| field.node != b_value);
        self.fields(&a_fields, &b_fields, [a, b]);
        self.values(a_value, b_value, [a, b]);
    }

    /// The path of the current field, and that with labels.
    pub fn paths(&self) -> (String, LabeledPath) {
        (self.path.as_str().to_owned(), LabeledPath::new(&self.labeled_path, &self.name_starts))
    }

    fn has_room(&self) -> bool {
        self.found.differences.len() + self.found.consequences.len() <= self.room
    }

    pub fn differ_in_bytes(&mut self, a: usize, b: usize) {
        let (a_side, b_side) = (self.a.side, self.b.side);
        let (a_bytes, b_bytes) = (content(a_side.tree, a_side.data, a), content(b_side.tree, b_side.data, b));
        let equal = a_bytes.iter().zip(b_bytes).take_while(|(a, b)| a == b).count();
        self.differ(Change::Value(a, b), Some(Note::FirstByte(equal)));
    }

    pub fn differ(&mut self, change: Change, note: Option<Note>) {
        if self.is_misread(change) {
            return self.leave_out();
        }
        self.explained += 1;
        let is_per_run =
            matches!(change, Change::Value(a, b) if differ_by_chance(&self.a, &self.b, [a, b], note));
        if is_per_run && self.ignores_per_run {
            self.found.ignored += 1;
            self.found.skipped.push(change);
        } else if self.has_room() {
            // Fetched records are those of the same run.
            let is_per_run = is_per_run && !self.found.is_of_fetched_records;
            let (path, labeled_path) = self.paths();
            self.found.differences.push(Difference { path, labeled_path, change, note, is_per_run });
        }
    }

    /// Adds a consequence.
    pub fn follows(&mut self, change: Change) {
        if !self.is_misread(change) && self.has_room() {
            self.found.consequences.push(Consequence { path: self.path.as_str().to_owned(), change });
        }
    }

    fn is_misread(&self, change: Change) -> bool {
        let [a, b] = change.nodes();
        // The value of an array is its count, which can be right although its elements are not.
        let is_misread = |half: &Half<'_>, node: usize| match (change, length_child(half.side.tree, node)) {
            (Change::Value(..), Some(length)) => half.damage.is_misread(length),
            _ => half.damage.is_misread(node),
        };
        a.is_some_and(|a| is_misread(&self.a, a)) || b.is_some_and(|b| is_misread(&self.b, b))
    }

    fn leave_out(&mut self) {
        self.explained += 1;
        self.found.has_misread_fields = true;
    }
}
