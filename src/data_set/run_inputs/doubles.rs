//! Finds two inputs of one run that have the same rows. Captures are not compared, since the reader merges them.

use std::collections::HashMap;
use std::path::Path;

use super::{RunInput, RunInputs};
use crate::data_set::input_extent::StartChecksum;
use crate::input::log::{EntryFacts, LogFileKind};
use crate::query::rows::InputPiece;

/// The number of frames at the start of a file that are compared, which bounds the memory.
const COMPARED_FRAMES: usize = 1024;

/// Two inputs with the same rows, by their names.
pub(in crate::data_set) enum Double<'d> {
    /// A file of frames, and one that starts with it.
    Start([&'d str; 2]),
    /// Longer files of frames that agree in all that were compared.
    FirstFrames([&'d str; 2]),
    /// Segments with the same offsets of a partition.
    Offsets([&'d str; 2]),
    /// Segments with the same batch.
    Batch([&'d str; 2]),
}

/// What an input is compared by, besides its extent.
#[derive(Default)]
pub(super) struct Content {
    /// The checksum after each of its first whole frames.
    frames: Vec<StartChecksum>,
    /// Whether its name has a suffix such as `.deleted`.
    is_transient: bool,
    is_snapshot: bool,
}

/// The batches of all segments so far. Offsets say nothing about segments that can be of different partitions.
#[derive(Default)]
pub(super) struct SeenBatches {
    /// The first input with each base offset and checksum.
    inputs: HashMap<(i64, u32), usize>,
    /// The first two inputs with the same batch, of which one has no partition.
    double: Option<[usize; 2]>,
}

impl RunInputs {
    pub(super) fn add_content(&mut self, index: usize, piece: InputPiece<'_>) {
        let RunInput { read, content, .. } = &mut self.each[index];
        let InputPiece::Batch { file, bytes, .. } = piece else {
            if content.frames.len() < COMPARED_FRAMES {
                content.frames.extend(read.extent.checksum.filter(|whole| whole.messages > 0));
            }
            return;
        };
        content.is_transient = file.fate.is_some();
        content.is_snapshot = file.kind == LogFileKind::MetadataSnapshot;
        // A transaction writes the same marker to each of its partitions.
        if let Some(seen) = &mut self.batches
            && let Some(batch) = EntryFacts::of(bytes).filter(|batch| !batch.is_control())
        {
            let first = *seen.inputs.entry((batch.base_offset, crc32fast::hash(bytes))).or_insert(index);
            let is_loose = |index: usize| self.each[index].read.extent.partition().is_none();
            if first != index && (is_loose(first) || is_loose(index)) {
                seen.double.get_or_insert([first, index]);
            }
        }
    }

    /// Two inputs that would give the same rows.
    pub(in crate::data_set) fn find_double(&self) -> Option<Double<'_>> {
        if let Some(pair) = self.batches.as_ref().and_then(|seen| seen.double) {
            return Some(Double::Batch(pair.map(|index| self.each[index].name.as_str())));
        }
        self.find_same_offsets().or_else(|| self.find_same_start())
    }

    fn find_same_offsets(&self) -> Option<Double<'_>> {
        self.each.iter().enumerate().find_map(|(index, input)| {
            let partition = input.read.extent.partition()?;
            let before =
                self.by_partition.get(&Some(partition.clone()))?.iter().take_while(|other| **other < index);
            let other =
                before.map(|other| &self.each[*other]).find(|other| input.repeats_offsets_of(other))?;
            Some(Double::Offsets([&other.name, &input.name]))
        })
    }

    fn find_same_start(&self) -> Option<Double<'_>> {
        let mut by_end = HashMap::new();
        for (index, input) in self.each.iter().enumerate() {
            if let Some(end) = input.content.frames.last() {
                by_end.entry((self.flow_of(input), end)).or_insert(index);
            }
        }
        self.each.iter().enumerate().find_map(|(index, input)| {
            let flow = self.flow_of(input);
            let mut starts = input.content.frames.iter().filter_map(|start| by_end.get(&(flow, start)));
            let other = &self.each[*starts.find(|other| **other != index)?];
            let mut pair = [input, other];
            pair.sort_by_key(|one| one.read.extent.checksum.map(|whole| whole.messages));
            let names = pair.map(|one| one.name.as_str());
            let is_compared = pair[0].content.frames.last().copied() == pair[0].read.extent.checksum;
            Some(if is_compared { Double::Start(names) } else { Double::FirstFrames(names) })
        })
    }

    /// The connection in the name of a file. A client's short connection to find the brokers begins like its others.
    fn flow_of<'i>(&self, input: &'i RunInput) -> Option<&'i str> {
        self.flows.contains(&input.name).then_some(input.read.extent.name.as_str())
    }
}

impl RunInput {
    fn repeats_offsets_of(&self, other: &RunInput) -> bool {
        let contents = [&self.content, &other.content];
        // The records of a snapshot are numbered from 0, and two live segments of a log overlap only by a
        // damaged offset.
        let can_differ =
            contents.iter().any(|one| one.is_snapshot) || contents.iter().all(|one| !one.is_transient);
        let is_of_same_log = || {
            can_differ
                && Path::new(&self.name).parent() == Path::new(&other.name).parent()
                && !self.read.extent.shares_start(&other.read.extent)
        };
        self.read.extent.shares_offsets(&other.read.extent) && !is_of_same_log()
    }
}
