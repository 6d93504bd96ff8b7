//! What captures contain, in order: packets and their TCP segments, and notes, errors and secrets between them.

use std::collections::VecDeque;
use std::io::Read;

use super::CaptureInput;
use crate::capture::file::{CaptureError, Comments, FileNote, FilePacket, MaxWindow, Merge, Merged};
use crate::capture::layers::LayerNote;
use crate::capture::omission::Marks;
use crate::capture::other_traffic::OtherTraffic;
use crate::capture::points::{Comparison, EarlyEnds, FileTimes, PointsNote};
use crate::capture::{Layers, MarkedOmission, Packet, PacketReader, Period, Segment};

/// Anything found in captures.
pub enum Item<'i> {
    /// The comments of the packet with this number, before its other items. Reading ahead leaves these out.
    Comments(u64, &'i Comments),
    Segment(Segment<'i>),
    /// A packet, after its segment if it has one. [`ReadAhead`](super::read_ahead::ReadAhead) leaves these out.
    /// A copy of a packet in another host's capture has no items.
    Packet {
        /// The packet.
        packet: &'i Packet<'i>,
        /// Whether it is a fragment of an IP datagram.
        is_fragment: bool,
    },
    Other(Other),
    /// All items of the packets up to this number have been passed on. Some packets have none.
    ReadUpTo(u64),
}

/// Anything but a segment.
pub enum Other {
    /// A note, with the number of the packet that was read last.
    LayerNote(u64, LayerNote),
    /// A TLS key log for the packets after it.
    Secrets(Merged<Vec<u8>>),
    /// The reason why a file cannot be read any further.
    Error(Merged<CaptureError>),
    FileNote(Merged<FileNote>),
    /// A note about captures that have the same traffic.
    Points(Box<PointsNote>),
    /// The flows whose captures ended before the others. It follows the last packet.
    EarlyEnds(EarlyEnds),
    /// The packets without TCP. It follows the last packet.
    Traffic(OtherTraffic),
    /// A time that no file covers. It precedes the first packet after that time.
    Interruption(Period),
    /// Messages that a partial copy omits. It follows the segment that says so.
    Omission(Box<MarkedOmission>),
}

/// The items of captures that are read as one.
pub struct Items<R: Read> {
    packets: Merge<R>,
    layers: Layers,
    /// `None` unless files have the same traffic.
    comparison: Option<Box<Comparison>>,
    /// The times that no file covers, as far as they are still to come.
    interruptions: VecDeque<Period>,
    /// What the marks of partial copies are worth, for each file so far.
    marks: Vec<Marks>,
    /// The number of the last packet.
    number: u64,
}

impl Items<Box<dyn Read>> {
    pub fn of_files(inputs: Vec<CaptureInput>, max_window: MaxWindow) -> Self {
        let survey = CaptureInput::survey(&inputs, max_window);
        let times = survey.as_ref().map(FileTimes::of).unwrap_or_default();
        let comparison = survey.and_then(Comparison::new).map(Box::new);
        let clocks = comparison.as_deref().map(Comparison::clocks).unwrap_or_default();
        let interruptions = times.interruptions(&clocks);
        Items {
            comparison,
            interruptions,
            ..Items::new(CaptureInput::merge(inputs, max_window, &|bytes| bytes).with_clocks(clocks))
        }
    }
}

impl<R: Read> Items<R> {
    pub fn of(capture: R) -> Self {
        Items::new(Merge::new(vec![PacketReader::new(capture)]))
    }

    pub fn new(packets: Merge<R>) -> Self {
        Items {
            packets,
            layers: Layers::new(),
            comparison: None,
            interruptions: VecDeque::new(),
            marks: Vec::new(),
            number: 0,
        }
    }

    /// Passes all items to `receive`. Ends early if it returns false for [`Item::ReadUpTo`], which follows the items
    /// of each packet.
    pub fn for_each(mut self, mut receive: impl FnMut(Item<'_>) -> bool) {
        while self.next_packet(&mut receive) {}
    }

    /// Passes on the items of one packet. Returns whether more are there and wanted.
    #[inline]
    pub fn next_packet(&mut self, receive: &mut impl FnMut(Item<'_>) -> bool) -> bool {
        let Items { packets, layers, comparison, interruptions, marks, number } = self;
        if let Some(comparison) = comparison {
            pass_notes(comparison.take_notes(), receive);
        }
        packets.read_ahead();
        for secrets in packets.take_secrets() {
            receive(Item::Other(Other::Secrets(secrets)));
        }
        let mut is_over = false;
        match packets.next_in_file() {
            Some(Merged { file, item: Ok(FilePacket { packet, in_file, comments, is_unfinished }) }) => {
                *number = packet.number;
                if let Some(&period) = interruptions.front()
                    && packet.time >= Some(period.end)
                {
                    interruptions.pop_front();
                    receive(Item::Other(Other::Interruption(period)));
                }
                if marks.len() <= file {
                    marks.resize(file + 1, Marks::Valid);
                }
                if !comments.is_empty() {
                    marks[file].see(comments);
                    receive(Item::Comments(packet.number, comments));
                }
                let mut is_copy = false;
                match layers.tcp_segment(&packet) {
                    Ok(Some(tcp)) => {
                        let mut segment = Segment { in_file, ..tcp.of(&packet) };
                        if is_unfinished {
                            // The end of the file has truncated the packet, not the capture tool.
                            segment.snap_length = 0;
                        }
                        let selected = match comparison {
                            Some(comparison) => comparison.select(file, segment, tcp.timestamp()),
                            None => Some(segment),
                        };
                        match selected {
                            Some(segment) => {
                                receive(Item::Segment(segment));
                                if let Some(omission) = marks[file].omission(&tcp, &segment, packet.link_type)
                                {
                                    receive(Item::Other(Other::Omission(Box::new(omission))));
                                }
                            }
                            None => is_copy = true,
                        }
                    }
                    Ok(None) => {}
                    Err(note) => _ = receive(Item::Other(Other::LayerNote(*number, note))),
                }
                if !is_copy {
                    receive(Item::Packet { packet: &packet, is_fragment: layers.was_fragment() });
                }
            }
            Some(Merged { file, item: Err(item) }) => {
                receive(Item::Other(Other::Error(Merged { file, item })));
            }
            None => is_over = true,
        }
        if is_over {
            layers.finish();
            receive(Item::Other(Other::Traffic(layers.take_other_traffic())));
            if let Some(comparison) = comparison.take() {
                receive(Item::Other(Other::EarlyEnds(comparison.early_ends())));
                pass_notes(comparison.finish(), receive);
            }
        }
        for note in layers.take_notes() {
            receive(Item::Other(Other::LayerNote(*number, note)));
        }
        for note in packets.take_notes() {
            receive(Item::Other(Other::FileNote(note)));
        }
        receive(Item::ReadUpTo(*number)) && !is_over
    }
}

fn pass_notes(notes: Vec<PointsNote>, receive: &mut impl FnMut(Item<'_>) -> bool) {
    for note in notes {
        receive(Item::Other(Other::Points(Box::new(note))));
    }
}
