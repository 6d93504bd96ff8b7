//! Reads captures in a thread of its own, up to their TCP segments. Messages are decoded at the same time.

use std::mem;
use std::panic::resume_unwind;
use std::sync::mpsc::{Receiver, SendError, SyncSender, sync_channel};
use std::thread::{self, JoinHandle};

use super::CaptureInput;
use super::items::{Item, Items, Other};
use crate::capture::Segment;
use crate::capture::file::MaxWindow;

/// The size of a batch: the number of bytes, and of segments and notes, which take about 100 bytes each. All batches
/// together should fit in the processor's cache.
const BATCH_BYTES: usize = 256 << 10;
const BATCH_ITEMS: usize = 1024;
/// The maximum number of packets in a batch. Most of them may have no segment.
const BATCH_PACKETS: u64 = 16 << 10;
/// The number of batches that wait to be processed. One more is being filled, and one processed.
const WAITING: usize = 2;

/// Captures that are being read. The thread ends soon after this is dropped.
pub struct ReadAhead {
    batches: Receiver<Batch>,
    /// Returns batches, to reuse their memory.
    spare: SyncSender<Batch>,
    thread: JoinHandle<()>,
}

impl ReadAhead {
    /// Starts reading captures. Returns them if no thread can be started.
    pub fn start(inputs: Vec<CaptureInput>, max_window: MaxWindow) -> Result<ReadAhead, Vec<CaptureInput>> {
        let (sender, batches) = sync_channel(WAITING);
        let (spare, returned) = sync_channel(WAITING + 2);
        // The inputs follow in a channel, since a thread that cannot be started does not return them.
        let (handover, received) = sync_channel::<Vec<CaptureInput>>(1);
        let work = move || {
            if let Ok(inputs) = received.recv() {
                read(inputs, max_window, &sender, &returned);
            }
        };
        let Ok(thread) = thread::Builder::new().spawn(work) else { return Err(inputs) };
        match handover.send(inputs) {
            Ok(()) => Ok(ReadAhead { batches, spare, thread }),
            Err(SendError(inputs)) => Err(inputs),
        }
    }

    /// Passes all items to `receive`. If it returns false, only those of the same packet follow.
    ///
    /// # Panics
    /// Panics if the thread did.
    pub fn for_each(self, mut receive: impl FnMut(Item<'_>) -> bool) {
        while let Ok(mut batch) = self.batches.recv() {
            if !batch.pass_on(&mut receive) {
                return;
            }
            // The thread may have ended.
            _ = self.spare.try_send(batch);
        }
        if let Err(panic) = self.thread.join() {
            resume_unwind(panic);
        }
    }
}

/// The items of consecutive packets.
#[derive(Default)]
struct Batch {
    /// The payloads of the segments.
    bytes: Vec<u8>,
    /// The segments without their payloads, each with the end of its payload in `bytes`.
    segments: Vec<(Segment<'static>, usize)>,
    others: Vec<Placed>,
    /// The number of bytes of secrets in `others`.
    secrets: usize,
    /// The number of the last packet.
    last: u64,
}

/// An item that is not a segment.
struct Placed {
    item: Other,
    /// The number of segments in the batch before it.
    after: usize,
    /// Whether it concerns the packet of the segment before it.
    is_same_packet: bool,
}

impl Batch {
    #[inline]
    fn push_segment(&mut self, segment: &Segment<'_>) {
        self.bytes.extend_from_slice(segment.payload);
        self.segments.push((segment.with_payload(&[]), self.bytes.len()));
    }

    #[cold]
    fn push_other(&mut self, item: Other, is_same_packet: bool) {
        if let Other::Secrets(secrets) = &item {
            self.secrets += secrets.item.len();
        }
        self.others.push(Placed { item, after: self.segments.len(), is_same_packet });
    }

    fn is_full(&self) -> bool {
        self.bytes.len() + self.secrets >= BATCH_BYTES
            || self.segments.len() + self.others.len() >= BATCH_ITEMS
    }

    /// Empties the batch. Returns whether `receive` wants more.
    fn pass_on(&mut self, receive: &mut impl FnMut(Item<'_>) -> bool) -> bool {
        let (mut segments, mut start, mut wants_more) = (self.segments.iter(), 0, true);
        let others = self.others.drain(..).map(Some).chain([None]);
        for other in others {
            let after = other.as_ref().map_or(self.segments.len(), |other| other.after);
            let before = segments.len() + after - self.segments.len();
            for (segment, end) in segments.by_ref().take(before) {
                if !wants_more {
                    return false;
                }
                wants_more = receive(Item::Segment(segment.with_payload(&self.bytes[start..*end])));
                start = *end;
            }
            if !wants_more && !other.as_ref().is_some_and(|other| other.is_same_packet) {
                return false;
            }
            wants_more &= receive(match other {
                Some(other) => Item::Other(other.item),
                None => Item::ReadUpTo(self.last),
            });
        }
        self.bytes.clear();
        self.segments.clear();
        self.secrets = 0;
        wants_more
    }
}

/// Reads captures until their end, or until nobody receives the batches.
fn read(
    inputs: Vec<CaptureInput>,
    max_window: MaxWindow,
    batches: &SyncSender<Batch>,
    spare: &Receiver<Batch>,
) {
    let (mut batch, mut sent, mut has_segment) = (Batch::default(), 0, false);
    Items::of_files(inputs, max_window).for_each(|item| {
        match item {
            Item::Segment(segment) => {
                batch.push_segment(&segment);
                has_segment = true;
            }
            Item::Packet { .. } | Item::Comments(..) => {}
            Item::Other(item) => batch.push_other(item, has_segment),
            Item::ReadUpTo(packet) => {
                (batch.last, has_segment) = (packet, false);
                if batch.is_full() || packet - sent >= BATCH_PACKETS {
                    sent = packet;
                    let next = spare.try_recv().unwrap_or_default();
                    return batches.send(mem::replace(&mut batch, next)).is_ok();
                }
            }
        }
        true
    });
    // If nobody receives it, it is not needed.
    _ = batches.send(batch);
}

#[cfg(test)]
mod tests {
    use std::io::{self, Read};
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::sync::mpsc::{Sender, channel};

    use super::*;
    use crate::capture::Packet;
    use crate::capture::file::PacketWriter;

    const RAW_IP: u16 = 101;

    /// An IPv4 packet. `protocol` is 6 for TCP.
    fn packet(protocol: u8, payload: &str) -> Vec<u8> {
        let mut data = vec![0; 40];
        (data[0], data[3], data[9], data[32]) = (0x45, 40 + payload.len() as u8, protocol, 0x50);
        data.extend_from_slice(payload.as_bytes());
        data
    }

    fn write(file: &mut PacketWriter<&mut Vec<u8>>, data: &[u8], original_length: usize) {
        let original_length = original_length as u32;
        file.packet(&Packet { number: 0, time: None, link_type: RAW_IP, data, original_length }).unwrap();
    }

    fn start(bytes: impl Read + Send + 'static) -> ReadAhead {
        let input = CaptureInput::stream("", bytes);
        ReadAhead::start(vec![input], MaxWindow::SMALLEST).unwrap_or_else(|_| panic!("no thread"))
    }

    fn describe(item: &Item<'_>) -> String {
        match item {
            Item::Packet { .. } | Item::Comments(..) => unreachable!("packets stay in their thread"),
            Item::Segment(segment) => {
                format!("{} {}", segment.packet, String::from_utf8_lossy(segment.payload))
            }
            Item::Other(Other::LayerNote(last, note)) => format!("{last} layers: {note}"),
            Item::Other(Other::Secrets(secrets)) => {
                format!("secrets {}", String::from_utf8_lossy(&secrets.item).trim())
            }
            Item::Other(Other::Error(error)) => format!("error: {}", error.item),
            Item::Other(Other::FileNote(note)) => format!("file: {}", note.item),
            Item::Other(Other::Interruption(period)) => format!("interruption: {period:?}"),
            Item::Other(Other::Omission(marked)) => format!("omission: {marked:?}"),
            Item::Other(Other::EarlyEnds(ends)) => format!("early ends: {ends:?}"),
            Item::Other(Other::Traffic(traffic)) => {
                format!("other traffic: {}", traffic.phrase().unwrap_or_default())
            }
            Item::Other(Other::Points(note)) => note.to_string(),
            Item::ReadUpTo(packet) => format!("up to {packet}"),
        }
    }

    /// A stream that fails.
    struct Failing;

    impl Read for Failing {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            Err(io::Error::other("the disk is gone"))
        }
    }

    #[test]
    fn segments_notes_secrets_and_errors_are_in_order() {
        let mut bytes = Vec::new();
        let mut file = PacketWriter::new(&mut bytes);
        file.secrets(b"first").unwrap();
        write(&mut file, &packet(6, "one"), 43);
        write(&mut file, &packet(17, "UDP"), 43);
        write(&mut file, &packet(6, "three")[..30], 45);
        write(&mut file, &packet(6, "four"), 10);
        file.secrets(b"second").unwrap();
        write(&mut file, &packet(6, "five"), 44);
        let expected = [
            "secrets first",
            "1 one",
            "3 layers: packet 3: TCP header truncated: 10 of 20 bytes captured; packet skipped",
            "4 four",
            "file: packet 4: captured length 44 exceeds original length 10; using 44",
            "secrets second",
            "5 five",
            "error: after packet 5: the disk is gone",
            "other traffic: 1 UDP packet on port 0",
            "up to 5",
        ];
        // If the output has enough after an item, only those of the same packet follow.
        for (enough, len) in [("", 10), ("1 one", 2), ("4 four", 5), ("secrets second", 6), ("up to 5", 10)] {
            let mut found = Vec::new();
            start(io::Cursor::new(bytes.clone()).chain(Failing)).for_each(|item| {
                found.push(describe(&item));
                found.last().is_some_and(|last| last != enough)
            });
            assert_eq!(found, expected[..len], "{enough}");
        }
    }

    /// Repeats bytes forever.
    struct Endless {
        bytes: Vec<u8>,
        at: usize,
        /// Disconnects its channel when the stream is dropped.
        _open: Sender<()>,
    }

    impl Read for Endless {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            let len = (&self.bytes[self.at..]).read(buffer)?;
            self.at = (self.at + len) % self.bytes.len();
            Ok(len)
        }
    }

    #[test]
    fn the_thread_ends_when_nothing_more_is_needed() {
        const VARIED: u64 = 3 * BATCH_ITEMS as u64;
        let mut bytes = Vec::new();
        let mut file = PacketWriter::new(&mut bytes);
        for number in 1..=VARIED {
            write(&mut file, &packet(6, &number.to_string()), 0);
        }
        let last = bytes.len();
        let mut file = PacketWriter::new(&mut bytes);
        write(&mut file, &packet(6, "same"), 44);
        let (open, is_open) = channel();
        let endless = Endless { bytes: bytes.split_off(last), at: 0, _open: open };
        let mut next = 1;
        start(io::Cursor::new(bytes).chain(endless)).for_each(|item| {
            if let Item::Segment(segment) = item {
                let payload = if next > VARIED { "same".to_owned() } else { next.to_string() };
                assert_eq!((segment.packet, segment.payload), (next, payload.as_bytes()));
                next += 1;
            }
            next <= 2 * VARIED
        });
        assert_eq!(next, 2 * VARIED + 1);
        assert!(is_open.recv().is_err());
    }

    #[test]
    fn a_panic_of_the_thread_is_passed_on() {
        struct Panicking;
        impl Read for Panicking {
            fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
                panic!("expected by the test")
            }
        }
        let reading = start(Panicking);
        let panic = catch_unwind(AssertUnwindSafe(|| reading.for_each(|_| true))).unwrap_err();
        assert_eq!(panic.downcast_ref(), Some(&"expected by the test"));
    }
}
