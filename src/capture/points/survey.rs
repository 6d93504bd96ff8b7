//! The first reading of several files, up to their TCP headers.

use std::collections::BTreeSet;
use std::io::Read;

use super::extent::Extent;
use super::flows::{FlowId, FlowTable, Hosts};
use super::samples::Samples;
use crate::capture::file::{Merge, Merged};
use crate::capture::layers::tcp_timestamp;
use crate::capture::{Layers, PacketReader, Period, Segment, Time};

/// The maximum number of extents: two for each connection in each file. With its flow, one takes about 400 bytes.
const MAX_EXTENTS: usize = 200_000;
/// The maximum number of gaps in all extents. The data of further ones is not taken from another file.
const MAX_GAPS: usize = 200_000;
/// The number of pairs of hosts that are remembered for a file.
const MAX_HOSTS: usize = 64;

/// What the files contain.
pub(in crate::capture) struct Survey {
    pub(super) files: Vec<SurveyedFile>,
    pub(super) flows: FlowTable,
    pub(super) samples: Samples,
    /// Whether there was room for all flows.
    pub(super) is_complete: bool,
    room_for_extents: usize,
    room_for_gaps: usize,
}

#[derive(Default)]
pub(super) struct SurveyedFile {
    pub name: String,
    /// The times of its segments.
    pub times: Option<Period>,
    pub segments: usize,
    /// The first pairs of hosts.
    pub hosts: BTreeSet<Hosts>,
    /// Whether a snap length has cut off data.
    pub is_truncated: bool,
}

impl Survey {
    pub fn new(names: Vec<String>) -> Survey {
        Survey {
            samples: Samples::new(names.len()),
            files: names.into_iter().map(|name| SurveyedFile { name, ..SurveyedFile::default() }).collect(),
            flows: FlowTable::default(),
            is_complete: true,
            room_for_extents: MAX_EXTENTS,
            room_for_gaps: MAX_GAPS,
        }
    }

    /// Reads a file. Small files are to come first, since each is searched for the samples of those before it.
    /// Damage is left to the main reading, which reports it.
    pub fn read(&mut self, file: usize, bytes: impl Read) {
        // Unlike a single reader, a merge hands out secrets piece by piece, so that they do not pile up.
        let mut packets = Merge::new(vec![PacketReader::new(bytes)]);
        let mut layers = Layers::new();
        loop {
            packets.take_secrets().for_each(drop);
            packets.take_notes();
            let Some(Merged { item: Ok(packet), .. }) = packets.next_packet() else { break };
            if let (Ok(Some(segment)), Some(time)) = (layers.segment(&packet), packet.time) {
                let flow = self.add(file, &segment, time);
                self.samples.add(file, flow, &segment, time, tcp_timestamp(&packet));
            }
        }
        self.samples.end_file();
    }

    /// Returns the flow of the segment, if there is room for it.
    fn add(&mut self, file: usize, segment: &Segment<'_>, time: Time) -> Option<FlowId> {
        let surveyed = &mut self.files[file];
        Period::extend(&mut surveyed.times, Some(time));
        surveyed.segments += 1;
        surveyed.is_truncated |= segment.payload.len() < segment.length as usize && segment.snap_length > 0;

        let known = self.flows.find(segment);
        let last = known.and_then(|id| self.flows.get(id).extents.last());
        let is_new = last.is_none_or(|extent| extent.file != file);
        if is_new && self.room_for_extents == 0 {
            self.is_complete = false;
            return known;
        }
        let id = known.unwrap_or_else(|| self.flows.insert(segment));
        let flow = self.flows.get_mut(id);
        if is_new {
            self.room_for_extents -= 1;
            flow.extents.reserve_exact(1);
            flow.extents.push(Extent::new(file, time));
            if surveyed.hosts.len() < MAX_HOSTS {
                surveyed.hosts.insert(flow.hosts());
            }
        }
        flow.has_opened |= segment.syn && segment.acknowledgment.is_none();
        flow.extents.last_mut()?.add(segment, time, &mut self.room_for_gaps);
        Some(id)
    }
}
