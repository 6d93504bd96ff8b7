//! The files in a directory of a broker.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::{LogFile, LogFileKind};
use crate::support::sort::IndexSort;

/// The log files in a directory of a partition, or of a broker with all its partitions. Segments come first,
/// since they are the most interesting.
///
/// # Errors
/// If a directory cannot be read.
pub fn files_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    let mut partitions = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            // The file name is irrelevant: the partition is in the name of the directory.
            let is_partition =
                LogFile::of_kind(LogFileKind::Segment, &path.join("0.log")).partition.is_some();
            partitions.extend(is_partition.then_some(path));
        } else if let Some(file) = LogFile::named(&path) {
            files.push((file.kind != LogFileKind::Segment, path));
        }
    }
    if files.is_empty() {
        // A broker's data directory always contains files, such as meta.properties.
        partitions.clear();
    }
    partitions.sort();
    for partition in partitions {
        for entry in fs::read_dir(partition)? {
            let path = entry?.path();
            let file = LogFile::named(&path).filter(|_| path.is_file());
            files.extend(file.map(|file| (file.kind != LogFileKind::Segment, path)));
        }
    }
    files.index_sort_by(|(a_last, a), (b_last, b)| (a.parent(), a_last, a).cmp(&(b.parent(), b_last, b)));
    Ok(files.into_iter().map(|(_, path)| path).collect())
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
