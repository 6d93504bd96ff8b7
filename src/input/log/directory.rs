//! The files in a directory of a broker.

use std::cell::OnceCell;
use std::fs::{self, File};
use std::io;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use super::{LogFile, LogFileKind, Segment};

/// The log files in a directory of a partition, or of a broker with all its partitions. Segments come first,
/// since they are the most interesting.
///
/// # Errors
/// If a directory cannot be read.
pub fn files_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    Ok(Listing::of(folder)?.files)
}

/// The files in a directory of a partition or a broker.
pub struct Listing {
    /// The log files, as [`files_in`] returns them.
    pub files: Vec<PathBuf>,
    /// The files with names that brokers do not use, in order.
    pub others: Vec<PathBuf>,
}

impl Listing {
    /// Lists a directory, and those of its partitions.
    ///
    /// # Errors
    /// If a directory cannot be read.
    pub fn of(folder: &Path) -> io::Result<Listing> {
        let (mut paths, mut partitions) = (Vec::new(), Vec::new());
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if !path.is_dir() {
                paths.push(path);
            } else if LogFile::of_kind(LogFileKind::Segment, &path.join("0.log")).partition.is_some() {
                // The file name is irrelevant: the partition is in the name of the directory.
                partitions.push(path);
            }
        }
        // A broker's data directory always contains files, such as meta.properties.
        if paths.iter().any(|path| LogFile::named(path).is_some()) {
            for partition in partitions {
                for entry in fs::read_dir(partition)? {
                    let path = entry?.path();
                    if path.is_file() {
                        paths.push(path);
                    }
                }
            }
        }
        let (mut files, mut others) = (Vec::new(), Vec::new());
        for path in paths {
            match LogFile::named(&path) {
                Some(file) => files.push((file.kind != LogFileKind::Segment, path)),
                None => others.push(path),
            }
        }
        files.sort_by(|(a_last, a), (b_last, b)| (a.parent(), a_last, a).cmp(&(b.parent(), b_last, b)));
        others.sort();
        Ok(Listing { files: files.into_iter().map(|(_, path)| path).collect(), others })
    }
}

/// A segment with a suffix such as `.deleted` that has offsets of a live one. Compaction leaves such files for a while.
pub struct Leftover {
    /// The file.
    pub path: PathBuf,
    /// The meaning of its suffix.
    pub fate: &'static str,
    /// The name of the live segment.
    pub live: String,
}

/// Finds the leftovers among the files of [`files_in`]. Reads segments only in directories where one has a suffix.
pub fn find_leftovers(files: &[PathBuf]) -> Vec<Leftover> {
    let mut leftovers = Vec::new();
    for directory in files.chunk_by(|one, other| one.parent() == other.parent()) {
        let segments = Vec::from_iter(directory.iter().filter_map(|path| ListedSegment::of(path)));
        for segment in &segments {
            if let Some(fate) = segment.file.fate
                && let Some(live) = segment.find_overlap(&segments)
            {
                leftovers.push(Leftover {
                    path: segment.path.to_owned(),
                    fate,
                    live: live.file.name.clone(),
                });
            }
        }
    }
    leftovers
}

struct ListedSegment<'p> {
    path: &'p Path,
    file: LogFile,
    offsets: OnceCell<Option<RangeInclusive<i64>>>,
}

impl<'p> ListedSegment<'p> {
    fn of(path: &'p Path) -> Option<ListedSegment<'p>> {
        let file = LogFile::named(path).filter(|file| file.kind == LogFileKind::Segment && path.is_file())?;
        Some(ListedSegment { path, file, offsets: OnceCell::new() })
    }

    /// `None` without a batch. An error is reported when the records are read.
    fn offsets(&self) -> Option<&RangeInclusive<i64>> {
        let read = || {
            let mut segment = Segment::new(File::open(self.path).ok()?, self.file.offset);
            while let Ok(Some(_)) = segment.next_raw() {}
            Some(segment.summary.first_offset?..=segment.summary.last_offset?)
        };
        self.offsets.get_or_init(read).as_ref()
    }

    /// A live segment with some of its offsets, among segments in the order of their names.
    fn find_overlap<'s>(&self, segments: &'s [ListedSegment<'p>]) -> Option<&'s ListedSegment<'p>> {
        let own = self.offsets()?;
        let live = || segments.iter().filter(|other| other.file.fate.is_none());
        // A segment ends before the next one begins, so the names leave few to read.
        let from = live().filter_map(|other| other.file.offset).filter(|base| base <= own.start()).max();
        let is_near = |base: i64| from.is_none_or(|from| from <= base) && base <= *own.end();
        live().filter(|other| other.file.offset.is_some_and(is_near)).find(|other| {
            other.offsets().is_some_and(|theirs| own.start() <= theirs.end() && theirs.start() <= own.end())
        })
    }
}

/// The segments that are part of the log in the directory of a file.
pub(super) fn segments_beside(file: &LogFile) -> impl Iterator<Item = LogFile> {
    let entries = file.directory.as_ref().and_then(|directory| fs::read_dir(directory).ok());
    let files = entries.into_iter().flatten().filter_map(|entry| LogFile::named(&entry.ok()?.path()));
    files.filter(|other| other.kind == LogFileKind::Segment && other.fate.is_none())
}

/// The name of the segment that follows one in its directory.
pub(super) fn next_segment(file: &LogFile) -> Option<String> {
    segments_beside(file).filter(|other| other.offset > file.offset).map(|other| other.name).min()
}
