//! The inputs of a running export, and what they have in common with those of an earlier one.

mod doubles;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::Path;

pub(super) use self::doubles::Double;

use self::doubles::{Content, SeenBatches};
use super::Export;
use super::growing_input::{EarlierEnds, GrowingInput};
use super::input_extent::{InputExtent, MessageMark, Overlap, Partition};
use super::manifest::Manifest;
use crate::query::rows::InputPiece;
use crate::support::escape;

/// The inputs as far as they have been read.
#[derive(Default)]
pub(super) struct RunInputs {
    /// All of them together.
    pub whole: GrowingInput,
    /// Whether a stream can still bring more.
    pub is_open: bool,
    pub earlier_ends: EarlierEnds,
    /// The names of the captures, or of the inputs with frames.
    sources: Vec<String>,
    /// See [`Export::flows`].
    flows: HashSet<String>,
    /// Only if there are segments whose partition is unknown.
    batches: Option<SeenBatches>,
    /// Those that have a message or a batch.
    each: Vec<RunInput>,
    /// Indexes of `each`. A broker has too many segments to compare all pairs.
    by_partition: HashMap<Option<Partition>, Vec<usize>>,
    by_name: HashMap<String, usize>,
}

struct RunInput {
    /// As the user has given it.
    name: String,
    read: GrowingInput,
    /// Its messages with which an earlier input begins or ends.
    known: BTreeSet<MessageMark>,
    content: Content,
}

/// An input that might repeat rows of an earlier one.
#[derive(Clone, Copy)]
pub(super) struct Conflict<'c> {
    pub name: &'c str,
    /// Its place among the inputs.
    pub index: usize,
    pub export: &'c Manifest,
    pub earlier: &'c InputExtent,
    pub overlap: Overlap,
}

impl RunInputs {
    pub fn new(export: &Export) -> RunInputs {
        RunInputs {
            sources: export.sources.clone(),
            flows: export.flows.clone(),
            batches: export.has_loose_segments.then(SeenBatches::default),
            is_open: export.is_live,
            ..RunInputs::default()
        }
    }

    pub fn count(&self) -> usize {
        self.each.len()
    }

    pub fn extents(&self) -> Vec<InputExtent> {
        self.each.iter().map(|input| input.read.extent.clone()).collect()
    }

    /// Adds a message or a batch. `is_known` is whether an earlier input begins or ends with it.
    pub fn add(&mut self, piece: InputPiece<'_>, mark: Option<MessageMark>, is_known: bool) {
        let index = match piece {
            InputPiece::Message(message) => {
                let name = self.sources.get(message.first.in_file.file as usize).map_or("", String::as_str);
                match self.by_name.get(name) {
                    Some(index) => *index,
                    None => self.begin(name.to_owned(), None),
                }
            }
            InputPiece::Batch { is_first: false, .. } if !self.each.is_empty() => self.each.len() - 1,
            InputPiece::Batch { file, .. } => {
                let path = file.directory.clone().unwrap_or_default().join(&file.name);
                let name =
                    if file.name.is_empty() { "standard input".to_owned() } else { escape::file_name(&path) };
                self.begin(name, file.topic.clone().zip(file.partition))
            }
        };
        self.whole.add(piece, mark, &self.earlier_ends);
        let input = &mut self.each[index];
        input.read.add(piece, mark, &self.earlier_ends);
        if is_known {
            input.known.extend(mark);
        }
        self.add_content(index, piece);
    }

    /// The inputs that might repeat rows of an export.
    pub fn conflicts<'c>(&'c self, export: &'c Manifest, is_same_host: bool) -> Vec<Conflict<'c>> {
        // A record of version 1 has no marks by which a message is recognized under another host name.
        let compares_times = is_same_host || export.input_extents.is_empty();
        let mut conflicts = Vec::new();
        for earlier in export.input_extents() {
            for index in self.candidates(earlier) {
                let RunInput { name, read: GrowingInput { extent, .. }, known, .. } = &self.each[index];
                let overlap = if extent.shares_offsets(earlier) {
                    Overlap::Offsets
                } else if extent.shares_end(earlier) || earlier.ends().any(|end| known.contains(&end)) {
                    Overlap::Message
                } else if compares_times && extent.shares_time(earlier, self.is_open) {
                    Overlap::Time
                } else {
                    continue;
                };
                conflicts.push(Conflict { name, index, export, earlier, overlap });
            }
        }
        conflicts
    }

    /// Whether each input of an export is the start of one of these.
    pub fn start_with_those_of(&self, export: &Manifest) -> bool {
        if export.input_extents.is_empty() {
            return self.whole.starts_with(&export.extent);
        }
        // Several files of frames can begin alike, and each needs a counterpart of its own.
        let mut used = HashSet::new();
        export.input_extents.iter().all(|earlier| {
            let fits = |index: &usize| !used.contains(index) && self.each[*index].read.starts_with(earlier);
            let fitting = self.candidates(earlier).into_iter().filter(fits);
            let shortest = fitting.min_by_key(|index| self.each[*index].read.extent.messages);
            shortest.is_some_and(|index| used.insert(index))
        })
    }

    /// The parts of an input that the earlier inputs in its conflicts lack or may lack, in words.
    pub fn parts_beyond(&self, index: usize, earlier: &[&InputExtent]) -> Vec<String> {
        let input = &self.each[index].read;
        let extent = &input.extent;
        if extent.has_only_frames() {
            let included = earlier.iter().filter(|one| input.starts_with(one));
            return match included.filter_map(|one| one.checksum).map(|checksum| checksum.messages).max() {
                Some(count) if Some(count) == extent.checksum.map(|own| own.messages) => Vec::new(),
                Some(count) => vec![format!("the messages after the first {count}")],
                None => vec!["any messages that differ from the exported ones".to_owned()],
            };
        }
        let mut parts = extent.ranges_beyond(earlier);
        // Equal offsets can be those of another cluster, and equal times those of other connections.
        if !earlier.iter().any(|one| extent.shares_start(one)) {
            parts.push("any records that differ from the exported ones".to_owned());
        }
        parts
    }

    fn begin(&mut self, name: String, partition: Option<Partition>) -> usize {
        let index = self.each.len();
        let mut read = GrowingInput::default();
        // A data set may be shared, so it has no directories.
        read.extent.name = Path::new(&name).file_name().unwrap_or_default().to_string_lossy().into_owned();
        self.by_partition.entry(partition).or_default().push(index);
        self.by_name.insert(name.clone(), index);
        self.each.push(RunInput { name, read, known: BTreeSet::new(), content: Content::default() });
        index
    }

    /// The indexes of the inputs that are not of another partition than an earlier one.
    fn candidates(&self, earlier: &InputExtent) -> Vec<usize> {
        let Some(partition) = earlier.partition() else { return (0..self.each.len()).collect() };
        let keys = [Some(partition.clone()), None];
        keys.iter().filter_map(|key| self.by_partition.get(key)).flatten().copied().collect()
    }
}
