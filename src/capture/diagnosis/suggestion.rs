//! A correction of a message with all that is shown of it: its mistakes at their bytes, and its edits.

use std::ops::Range;

use foldhash::HashSet;

use super::marks::{ByteMarks, in_order};
use super::repeats::Signature;
use super::wording::{self, NO_SIZE, Setting};
use crate::inspect::matching::missing_start::MissingStart;
use crate::inspect::matching::repair::{
    Cause, Difference, Explanation, Extent, OtherVersion, Repaired, Shifts, Suspect, is_flawed, replacements,
};
use crate::protocol::decode::Decoder;
use crate::protocol::layout::{Catalogue, Kind};
use crate::protocol::tree::{ReadAs, Tree};
use crate::support::clauses::Clauses;
use crate::support::ranges::overlaps;

/// A correction of a message.
#[derive(Clone, Debug)]
pub struct Repair {
    /// The corrected message.
    pub repaired: Repaired,
    /// The bytes of the input that it replaces. They end elsewhere than the frame if its size field is wrong.
    pub written: Vec<u8>,
    /// The mistakes that it corrects, without the rivals that a hint names too.
    pub description: String,
    /// Whether it is clearly what the sender meant. Otherwise it is a guess.
    pub is_sure: bool,
    /// Those mistakes one by one, in the order of their bytes.
    pub faults: Vec<Fault>,
    /// Other single mistakes that lead to the same bytes.
    pub other_causes: Vec<String>,
    /// A value that is read correctly without them, such as `Name is "orders"`.
    pub consequence: Option<String>,
    /// The changes that turn `written` into the corrected message, in order and without overlaps.
    pub edits: Vec<WireEdit>,
    other_version: Option<OtherVersion>,
    /// What its mistakes have in common with the same ones in another message.
    pub(super) signature: Option<Signature>,
}

/// A mistake with its bytes.
#[derive(Clone, Debug)]
pub struct Fault {
    /// What the sender did, as certain as its repair is.
    pub sentence: Clauses,
    /// A few words for the wrong bytes.
    pub label: String,
    /// What to do about it.
    pub help: String,
    /// The path of the field at which it was made first, in the repaired message. Empty if there is none.
    pub path: String,
    /// Each place at which it was made.
    pub occurrences: Vec<Difference>,
}

/// A change of the bytes on the wire.
#[derive(Clone, Debug)]
pub struct WireEdit {
    /// The bytes to replace, counted from the start of the faulty message.
    pub written: Range<usize>,
    /// Their replacement in the corrected message.
    pub meant: Range<usize>,
    /// The reason.
    pub sentence: String,
}

/// The message that repairs are made for.
pub(super) struct Patient<'p> {
    pub catalogue: &'p Catalogue,
    pub suspect: &'p Suspect<'p>,
    /// Whether it is a frame that should have a size field, and has none.
    pub lacks_size: bool,
}

impl Patient<'_> {
    /// Whether a repair is sure, given whether it `is_best` by far for the layout that the message was decoded with.
    fn is_sure(&self, is_best: bool) -> bool {
        is_best && !self.suspect.has_guessed_api
    }

    /// The repair of a frame that lacks nothing but its size field.
    pub fn with_size_alone(&self, is_best: bool) -> (Repair, ByteMarks) {
        let repaired = Repaired::of_unsized(self.suspect.frame.bytes, self.suspect.tree);
        let faults = vec![(vec![Cause::Size], wording::no_size(self.is_sure(is_best)))];
        let (repair, marks) = self.completed(repaired, NO_SIZE.to_owned(), is_best, faults);
        (Repair { signature: Some(Signature::of_mistakes(self.suspect, None)), ..repair }, marks)
    }

    /// The repair of a message that lacks its start. Its sender may have written all of it, so that is a guess.
    pub fn with_start(&self, found: &MissingStart) -> (Repair, ByteMarks) {
        let repaired = Repaired::with_start(found, self.suspect.frame.bytes);
        let fault = wording::missing_start(self.catalogue, found);
        self.completed(repaired, fault.sentence.to_string(), false, vec![(vec![Cause::Size], fault)])
    }

    /// The repair of a frame that is exactly valid once the CR before each LF is removed.
    pub fn without_carriage_returns(&self) -> Option<(Repair, ByteMarks)> {
        let Suspect { input, tree, .. } = *self.suspect;
        // A CR in the size field or the header hides what the message is.
        let own = Some(tree.read_as.clone()).filter(|own| matches!(own, ReadAs::Response { .. }));
        let (repaired, is_request) = own.into_iter().chain([ReadAs::Request]).find_map(|read_as| {
            let repaired = Repaired::without_carriage_returns(input, read_as)?;
            let mut restored = Tree::new();
            repaired.decode(&mut Decoder::for_judging(self.catalogue), &mut restored);
            (!is_flawed(&restored)).then_some((repaired, restored.read_as == ReadAs::Request))
        })?;
        let fault = Fault {
            sentence: "a terminal or a transfer in text mode has turned each LF byte into CR LF".into(),
            label: "added CR".to_owned(),
            help: "copy the bytes in binary mode, or without the -t of ssh, docker exec or kubectl exec"
                .to_owned(),
            path: String::new(),
            occurrences: Vec::new(),
        };
        let (mut repair, marks) = self.completed(
            repaired,
            fault.sentence.to_string(),
            true,
            vec![(vec![Cause::Mistake(0)], fault)],
        );
        // The header of a request says what it is, whatever the faulty bytes were taken for.
        repair.is_sure |= is_request;
        Some((repair, marks))
    }

    /// The repair of explanations that have the same bytes, and the marks that it gives to the faulty message.
    pub fn repair(
        &self,
        same: &[&Explanation<'_>],
        is_best: bool,
        setting: &Setting<'_>,
    ) -> (Repair, ByteMarks) {
        let mut repaired = same[0].repaired.clone();
        // The bytes can be sure although their cause is not.
        let is_cause_sure = self.is_sure(is_best) && same.len() == 1;
        let mut description = wording::explanations(same, is_cause_sure, setting).to_string();
        let mut faults = wording::faults(same[0], is_cause_sure, setting);
        if self.lacks_size {
            repaired = repaired.with_size();
            description = format!("{NO_SIZE}; also, {description}");
            let is_unrivaled = is_best || self.suspect.heading.placement.rival.is_none();
            faults.insert(0, (vec![Cause::Size], wording::no_size(self.is_sure(is_unrivaled))));
        }
        let (mut repair, marks) = self.completed(repaired, description, is_best, faults);
        repair.other_version = same.iter().find_map(|found| found.version.clone());
        repair.signature = Some(Signature::of_mistakes(self.suspect, Some(same[0])));
        let others = same[1..].iter().flat_map(|other| wording::faults(other, false, setting));
        repair.other_causes = others.map(|(_, fault)| fault.sentence.to_string()).collect();
        repair.consequence = same[0].consequence.as_ref().map(wording::consequence);
        (repair, marks)
    }

    /// Finds the bytes of faults, which are given with their causes.
    fn completed(
        &self,
        mut repaired: Repaired,
        description: String,
        is_best: bool,
        mut faults: Vec<(Vec<Cause>, Fault)>,
    ) -> (Repair, ByteMarks) {
        let Suspect { input, frame, .. } = *self.suspect;
        let written = input.get(..repaired.replaces).unwrap_or(frame.bytes).to_vec();
        let mut decoder = Decoder::for_judging(self.catalogue);
        decoder.topic = self.suspect.topic;
        let tree = repaired.carry_mask(&mut decoder, self.suspect, &written, is_best);
        for (causes, fault) in &mut faults {
            fault.occurrences = occurrences(&repaired.differences, causes);
            // Extra bytes belong to no field, and another version to all.
            let first = fault.occurrences.first().filter(|first| first.cause != Cause::Version);
            if let Some(offsets) = first.and_then(|first| first.meant.offsets(&tree))
                && !offsets.is_empty()
                && let Some(leaf) = tree.leaf_with(offsets.start)
            {
                fault.path = tree.path_of(leaf).as_str().to_owned();
            }
        }
        // A size field that counts the bytes that were meant is no mistake of its own.
        faults.retain(|(causes, fault)| causes[..] != [Cause::Size] || !fault.occurrences.is_empty());
        let sentence_of = |cause: Cause| match faults.iter().find(|(causes, _)| causes.contains(&cause)) {
            Some((_, fault)) if cause == Cause::Version => format!("{}; {}", fault.sentence, fault.help),
            Some((_, fault)) => fault.sentence.to_string(),
            None => "a length, count or checksum is recalculated for the corrected bytes".to_owned(),
        };
        let edit = |difference: Difference| {
            let Difference { written, meant, cause } = difference;
            let mut sentence = sentence_of(cause);
            if cause == Cause::Compressed {
                let is_within = |other: &Difference| other.written.packed_at == Some(written.start);
                let within = faults.iter().filter(|(_, fault)| fault.occurrences.iter().any(is_within));
                let mut sentences = Vec::from_iter(within.map(|(_, fault)| fault.sentence.to_string()));
                sentences.push("the corrected records are compressed again".to_owned());
                sentence = sentences.join("; ");
            }
            WireEdit { written: written.range(), meant: meant.range(), sentence }
        };
        let mut causes = faults.iter().flat_map(|(causes, _)| causes.iter().copied());
        let rest = causes.find(|cause| *cause != Cause::Size).unwrap_or(Cause::Size);
        let edits = replacements(&repaired.differences, &written, &repaired.bytes, rest);
        let edits = edits.into_iter().map(edit).collect();
        let faults = Vec::from_iter(faults.into_iter().map(|(_, fault)| fault));
        let repair = Repair {
            repaired,
            written,
            description,
            is_sure: self.is_sure(is_best),
            faults,
            other_causes: Vec::new(),
            consequence: None,
            edits,
            other_version: None,
            signature: None,
        };
        let marks = repair.marks(self.suspect.tree, &tree);
        (repair, marks)
    }
}

/// The differences with some causes, in the order of their bytes. Those that follow each other directly are one.
fn occurrences(differences: &[Difference], causes: &[Cause]) -> Vec<Difference> {
    let mut found = Vec::from_iter(differences.iter().copied().filter(|next| causes.contains(&next.cause)));
    found
        .sort_by_key(|next| (next.written.packed_at.unwrap_or(next.written.start), next.written, next.meant));
    found.dedup_by(|next, last| {
        let follows = |next: Extent, last: Extent| next.packed_at == last.packed_at && next.start == last.end;
        let is_one = next.cause != last.cause
            && follows(next.written, last.written)
            && follows(next.meant, last.meant);
        if is_one {
            last.written.end = next.written.end;
            last.meant.end = next.meant.end;
        }
        is_one
    });
    found
}

impl Repair {
    /// The sentences of its mistakes in one line.
    pub fn cause(&self) -> String {
        self.clauses().to_string()
    }

    /// The sentences of its mistakes.
    pub(super) fn clauses(&self) -> Clauses {
        Clauses::linked(self.faults.iter().map(|fault| fault.sentence.clone()), "also, ")
    }

    /// The sentences of those mistakes that the `best` correction does not have too.
    pub(crate) fn cause_beside(&self, best: &Repair) -> String {
        // Both are fixes for the same mistake.
        if let (Some(own), Some(other)) = (&self.other_version, &best.other_version)
            && own.versions == other.versions
            && own.in_header != other.in_header
        {
            return wording::version_fix(own);
        }
        let is_own = |fault: &&Fault| best.faults.iter().all(|other| other.sentence != fault.sentence);
        let own = Vec::from_iter(self.faults.iter().filter(is_own).map(|fault| fault.sentence.to_string()));
        if own.is_empty() { self.cause() } else { own.join("; also, ") }
    }

    /// The hidden ranges of `written`, and those of the corrected message.
    pub fn hidden(&self, shows_secrets: bool) -> [&[Range<usize>]; 2] {
        if shows_secrets { [&[], &[]] } else { [&self.repaired.hidden_written, &self.repaired.hidden] }
    }

    /// The bytes that an edit puts in. `None` if they may be secret.
    pub fn replacement(&self, edit: &WireEdit, shows_secrets: bool) -> Option<&[u8]> {
        if !shows_secrets && overlaps(&self.repaired.hidden, edit.meant.clone()) {
            return None;
        }
        self.repaired.bytes.get(edit.meant.clone())
    }

    /// The marks of the faulty message. A value is misread if the repaired tree does not have its field at its bytes.
    fn marks(&self, faulty: &Tree, repaired: &Tree) -> ByteMarks {
        let occurrences = self.faults.iter().flat_map(|fault| &fault.occurrences);
        let wrong = in_order(occurrences.filter_map(|found| found.written.offsets(faulty)));
        if repaired.has_next_section() {
            return ByteMarks { wrong, ..ByteMarks::default() };
        }
        let start = |extent: Extent| (extent.packed_at, extent.start);
        let right = HashSet::from_iter(
            values(repaired).map(|(name, offsets)| (name, start(Extent::in_tree(repaired, offsets)))),
        );
        let shifts = Shifts::forward(&self.repaired.differences);
        let misread = values(faulty).filter(|(name, offsets)| {
            !right.contains(&(*name, start(shifts.apply(Extent::in_tree(faulty, offsets.clone())))))
        });
        ByteMarks { wrong, misread: in_order(misread.map(|(_, offsets)| offsets)), changed: Vec::new() }
    }
}

/// The name and the offsets of each leaf that has been read as a field.
fn values(tree: &Tree) -> impl Iterator<Item = (&str, Range<u32>)> {
    let leaves = tree.nodes.iter().enumerate().filter(|(index, node)| {
        !matches!(node.kind(), Kind::Diagnostic | Kind::Raw)
            && node.start() < node.stop()
            && tree.is_leaf(*index)
    });
    leaves.map(|(_, node)| (&*tree.field_of(node).name, node.start()..node.stop()))
}
