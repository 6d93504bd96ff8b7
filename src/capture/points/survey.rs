//! The first reading of several files, up to their TCP headers.

use std::collections::BTreeSet;
use std::io::Read;

use super::extent::{Extent, MARGIN};
use super::flows::{FlowId, FlowTable, Hosts};
use super::samples::{Samples, SurveyedSegment};
use crate::capture::file::{Merge, Merged};
use crate::capture::{Layers, PacketReader, Period, Segment, Time};

/// The maximum number of connections, counted in each file. One takes about 600 bytes.
const MAX_CONNECTIONS: usize = 100_000;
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
    room_for_connections: usize,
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
            room_for_connections: MAX_CONNECTIONS,
            room_for_gaps: MAX_GAPS,
        }
    }

    /// Reads a file. Small files are to come first, since each is searched for the samples of those before it.
    /// Damage is left to the main reading, which reports it.
    pub fn read(&mut self, file: usize, reader: PacketReader<impl Read>) {
        // Unlike a single reader, a merge hands out secrets piece by piece, so that they do not pile up.
        let mut packets = Merge::new(vec![reader]);
        let mut layers = Layers::new();
        loop {
            packets.take_secrets().for_each(drop);
            packets.take_notes();
            let Some(Merged { item: Ok(packet), .. }) = packets.next_packet() else { break };
            if let (Ok(Some(tcp)), Some(time)) = (layers.tcp_segment(&packet), packet.time) {
                self.add(file, &tcp.of(&packet), time, tcp.timestamp());
            }
        }
        self.samples.end_file();
    }

    fn add(&mut self, file: usize, segment: &Segment<'_>, time: Time, timestamp: Option<u32>) {
        let surveyed = &mut self.files[file];
        Period::extend(&mut surveyed.times, Some(time));
        surveyed.segments += 1;
        surveyed.is_truncated |= segment.payload.len() < segment.length as usize && segment.snap_length > 0;

        let id = self.flow_of(file, segment, time);
        let mut is_first_data = false;
        if let Some(id) = id {
            let flow = self.flows.get_mut(id);
            flow.has_opened |= is_opening(segment);
            let extent = flow.extent.get_or_insert_with(|| Extent::new(time));
            is_first_data = segment.length > 0 && !extent.has_data;
            extent.add(segment, time, &mut self.room_for_gaps);
        }
        self.samples.add(&SurveyedSegment { segment, file, flow: id, time, timestamp, is_first_data });
    }

    /// Returns the flow of a segment, if there is room for it.
    fn flow_of(&mut self, file: usize, segment: &Segment<'_>, time: Time) -> Option<FlowId> {
        let known = self.flows.latest(file, segment);
        let extent = known.and_then(|id| self.flows.get(id).extent.as_ref());
        let is_reopened =
            is_opening(segment) && extent.is_some_and(|extent| extent.initial != Some(segment.sequence));
        if known.is_some() && !is_reopened {
            return known;
        }
        if self.room_for_connections == 0 {
            self.is_complete = false;
            return known;
        }
        self.room_for_connections -= 1;
        let id = self.flows.insert(file, segment, time);
        let hosts = &mut self.files[file].hosts;
        if hosts.len() < MAX_HOSTS {
            hosts.insert(self.flows.get(id).hosts());
        }
        Some(id)
    }
}

/// Whether any two files were recorded at the same time by their own clocks, unlike those of one rotated capture.
pub(super) fn are_simultaneous<'f>(files: impl IntoIterator<Item = &'f SurveyedFile>) -> bool {
    let mut periods = Vec::from_iter(files.into_iter().filter_map(|file| file.times));
    periods.sort_unstable_by_key(|times| times.start);
    periods.windows(2).any(|pair| pair[1].start + MARGIN < pair[0].end)
}

fn is_opening(segment: &Segment<'_>) -> bool {
    segment.syn && segment.acknowledgment.is_none()
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::Survey;
    use crate::capture::points::Comparison;
    use crate::capture::tcp::SeqNumber;
    use crate::capture::{Endpoint, Segment, Time};

    #[test]
    fn a_connection_is_watched_only_until_its_own_capture_ends() {
        let end = |host: u8, port: u16| Endpoint { address: IpAddr::from([10, 0, 0, host]), port };
        let broker = end(9, 9092);
        let clients = [end(1, 50_001), end(2, 50_002)];
        let mut survey = Survey::new(vec!["short".to_owned(), "long".to_owned()]);
        for (file, times) in [[1_000_u32, 10_000], [2_000, 30_000]].into_iter().enumerate() {
            for milliseconds in times {
                let time = Time::from_millis(i64::from(milliseconds));
                let segment = Segment {
                    time: Some(time),
                    sequence: SeqNumber(times[0]),
                    acknowledgment: Some(SeqNumber(milliseconds)),
                    ..Segment::between(clients[file], broker, &[])
                };
                survey.add(file, &segment, time, None);
            }
            survey.samples.end_file();
        }
        let ends = Comparison::new(survey).unwrap().early_ends();
        assert_eq!(ends.get(&[clients[0], broker]), Some(&Time::from_millis(10_000)));
        assert_eq!(ends.get(&[clients[1], broker]), None);
    }
}
