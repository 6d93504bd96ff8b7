//! The files in a directory of a broker.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::{LogFile, LogFileKind};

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
