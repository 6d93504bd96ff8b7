//! Merging capture files by time.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::io::{self, Read};
use std::mem::take;

use super::MaxWindow;
use super::reader::Reached;
use super::{CaptureError, Comments, FileNote, Packet, PacketReader};
use crate::capture::points::Clock;
use crate::capture::{InFile, Time};

/// A packet with its place in its own file.
pub(crate) struct FilePacket<'p> {
    pub packet: Packet<'p>,
    pub in_file: InFile,
    pub comments: &'p Comments,
    /// Whether the file ends within the packet.
    pub is_unfinished: bool,
}

/// Several capture files, read as one in order of time. Each file is assumed to be in order. A packet without
/// a time directly follows the packet before it.
///
/// A file is only open from the time of its first packet to that of its last, so there can be any number of
/// rotated files.
pub struct Merge<R: Read> {
    files: Vec<MergedFile<R>>,
    max_window: MaxWindow,
    /// The clock of each file. Empty if times need no correction.
    clocks: Vec<Clock>,
    /// The time of the next packet and the index of its reader, if it is not in `waiting`. Usually the next
    /// packet is in the same file as the one before.
    next: Option<(Time, usize)>,
    /// The time of each other reader's current packet and the reader's index, earliest first.
    waiting: BinaryHeap<Reverse<(Time, usize)>>,
    /// The readers to advance before the next packet can be chosen, last one first, each with the time of its
    /// previous packet.
    to_advance: Vec<(usize, Time)>,
    /// The number of packets returned, and of those that were skipped before them.
    packets: u64,
    /// For each file, the number that the last packet returned has in it.
    numbers: Vec<u64>,
    /// An error that has not been returned.
    error: Option<Merged<CaptureError>>,
    /// Secrets and notes that have not been taken.
    secrets: VecDeque<Merged<Vec<u8>>>,
    notes: Vec<Merged<FileNote>>,
}

/// Opens a file at its beginning.
type Open<R> = Box<dyn FnMut() -> io::Result<R> + Send>;

/// A capture to merge.
pub enum MergeSource<R> {
    /// A stream that can be read once.
    Open(R),
    /// A file. It is opened to find the time of its first packet, and again when that time has come.
    Closed(Open<R>),
}

struct MergedFile<R: Read> {
    reader: Option<Box<PacketReader<R>>>,
    /// How to open it, until it has been opened for good.
    open: Option<Open<R>>,
    /// Whether the part up to the first packet is read again, whose secrets and notes have been passed on.
    is_repeating: bool,
}

/// An item returned by a [`Merge`], with the file it comes from.
#[derive(Debug)]
pub struct Merged<T> {
    /// The index of the file.
    pub file: usize,
    /// The packet, error or note.
    pub item: T,
}

impl<R: Read> Merge<R> {
    /// Creates a merged reader. Nothing is read yet.
    pub fn new(readers: Vec<PacketReader<R>>) -> Merge<R> {
        let file = |reader| MergedFile { reader: Some(Box::new(reader)), open: None, is_repeating: false };
        Merge::of_files(readers.into_iter().map(file).collect())
    }

    /// Creates a merged reader that opens files when they are needed.
    pub(crate) fn from_sources(sources: Vec<MergeSource<R>>, max_window: MaxWindow) -> Merge<R> {
        let file = |source| {
            let (reader, open) = match source {
                MergeSource::Open(read) => {
                    (Some(Box::new(PacketReader::with_max_window(read, max_window))), None)
                }
                MergeSource::Closed(open) => (None, Some(open)),
            };
            MergedFile { reader, open, is_repeating: false }
        };
        Merge { max_window, ..Merge::of_files(sources.into_iter().map(file).collect()) }
    }

    /// Corrects the times of each file, before they are compared and in the packets that are returned.
    pub(in crate::capture) fn with_clocks(self, clocks: Vec<Clock>) -> Merge<R> {
        Merge { clocks, ..self }
    }

    fn of_files(files: Vec<MergedFile<R>>) -> Merge<R> {
        let to_advance = (0..files.len()).rev().map(|index| (index, Time(i64::MIN))).collect();
        Merge {
            numbers: vec![0; files.len()],
            files,
            max_window: MaxWindow::LARGEST,
            clocks: Vec::new(),
            next: None,
            waiting: BinaryHeap::new(),
            to_advance,
            packets: 0,
            error: None,
            secrets: VecDeque::new(),
            notes: Vec::new(),
        }
    }

    /// Returns the next packet of all files, or `None` at the end of the last one. Packets are numbered in
    /// the order in which they are returned. Skipped ones count, so a single file has the numbers of Wireshark.
    ///
    /// # Errors
    /// Returns an error if a file cannot be read any further. Reading continues with the other files.
    #[inline]
    pub fn next_packet(&mut self) -> Option<Merged<Result<Packet<'_>, CaptureError>>> {
        let Merged { file, item } = self.next_in_file()?;
        Some(Merged { file, item: item.map(|found| found.packet) })
    }

    /// Like [`Merge::next_packet`], and also returns the place of the packet in its own file.
    #[inline]
    pub(crate) fn next_in_file(&mut self) -> Option<Merged<Result<FilePacket<'_>, CaptureError>>> {
        while self.error.is_none() && !self.to_advance.is_empty() {
            self.advance();
        }
        if self.error.is_some() {
            return self.take_error();
        }
        let (time, file) = self.next.take()?;
        self.to_advance.push((file, time));
        let reader = self.files[file].reader.as_ref()?;
        let own = reader.packet();
        self.packets += own.number.saturating_sub(self.numbers[file]);
        self.numbers[file] = own.number;
        Some(Merged {
            file,
            item: Ok(FilePacket {
                packet: Packet {
                    number: self.packets,
                    time: corrected(own.time, self.clocks.get(file)),
                    ..own
                },
                in_file: InFile::new(file, own.number),
                comments: reader.comments(),
                is_unfinished: reader.is_unfinished(),
            }),
        })
    }

    #[cold]
    fn take_error<T>(&mut self) -> Option<Merged<Result<T, CaptureError>>> {
        self.error.take().map(|Merged { file, item }| Merged { file, item: Err(item) })
    }

    /// Reads up to the next packet or the next secrets, without returning them.
    #[inline]
    pub(crate) fn read_ahead(&mut self) {
        while !self.to_advance.is_empty() && self.error.is_none() && self.secrets.is_empty() {
            self.advance();
        }
    }

    /// Reads one item of a file. After that of the last file, chooses the next packet.
    fn advance(&mut self) {
        let Some((file, before)) = self.to_advance.pop() else { return };
        match self.read(file, before) {
            Some(Ok(())) => {}
            end => {
                self.files[file].reader = None;
                self.error = end.and_then(Result::err).map(|item| Merged { file, item });
            }
        }
        if self.to_advance.is_empty() {
            self.next = self.next.or_else(|| self.waiting.pop().map(|Reverse(first)| first));
            if let Some((time, file)) = self.next.take_if(|(_, file)| self.files[*file].reader.is_none()) {
                self.to_advance.push((file, time));
            }
        }
    }

    /// Returns `None` at the end of the file.
    #[inline]
    fn read(&mut self, file: usize, before: Time) -> Option<Result<(), CaptureError>> {
        let is_alone = self.files.len() == 1;
        let MergedFile { reader: slot, open, is_repeating } = &mut self.files[file];
        let reader = match slot {
            Some(reader) => reader,
            None => match open.as_mut()?() {
                Ok(read) => slot.insert(Box::new(PacketReader::with_max_window(read, self.max_window))),
                Err(error) => return Some(Err(CaptureError::Read { packet: 0, error })),
            },
        };
        let reached = reader.next_item();
        if reader.has_notes() {
            self.notes
                .extend(reader.take_notes().filter(|_| !*is_repeating).map(|item| Merged { file, item }));
        }
        match reached? {
            Ok(Reached::Secrets) => {
                let item = reader.take_secrets();
                self.secrets.extend((!*is_repeating).then_some(Merged { file, item }));
                self.to_advance.push((file, before));
            }
            Ok(Reached::Packet) => {
                let time = corrected(reader.packet().time, self.clocks.get(file)).unwrap_or(before);
                if open.is_some() {
                    match take(is_repeating) || is_alone {
                        true => *open = None,
                        false => (*slot, *is_repeating) = (None, true),
                    }
                }
                self.insert((time, file));
            }
            Err(error) => return Some(Err(error)),
        }
        Some(Ok(()))
    }

    #[inline]
    fn insert(&mut self, packet: (Time, usize)) {
        let is_next = match self.next {
            Some(next) => packet < next,
            None => self.waiting.peek().is_none_or(|Reverse(first)| packet < *first),
        };
        let later = if is_next { self.next.replace(packet) } else { Some(packet) };
        if let Some(later) = later {
            self.waiting.push(Reverse(later));
        }
    }

    /// Reads up to the next packet, and takes the TLS key logs before it, in pieces of whole lines.
    pub fn take_secrets(&mut self) -> impl Iterator<Item = Merged<Vec<u8>>> + '_ {
        std::iter::from_fn(|| {
            self.read_ahead();
            self.secrets.pop_front()
        })
    }

    /// Takes the notes about all files. Packet numbers in them are those of the packet's own file. Each file
    /// is read one packet ahead.
    #[inline]
    pub fn take_notes(&mut self) -> Vec<Merged<FileNote>> {
        take(&mut self.notes)
    }
}

#[inline]
fn corrected(time: Option<Time>, clock: Option<&Clock>) -> Option<Time> {
    match clock {
        Some(clock) => time.map(|time| clock.correct(time)),
        None => time,
    }
}
