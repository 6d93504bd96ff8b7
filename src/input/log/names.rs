//! The names of log files.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

/// The content of a log file.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum LogFileKind {
    /// Batches: `OFFSET.log`.
    Segment,
    /// A snapshot of KRaft's metadata, in batches: `OFFSET-EPOCH.checkpoint`, or `bootstrap.checkpoint` with the
    /// records that a new cluster begins with.
    MetadataSnapshot,
    /// `OFFSET.index`.
    OffsetIndex,
    /// `OFFSET.timeindex`.
    TimeIndex,
    /// `OFFSET.txnindex`.
    TransactionIndex,
    /// The state of producers: `OFFSET.snapshot`.
    ProducerSnapshot,
    /// Text.
    Text(TextKind),
}

/// The content of a text file.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum TextKind {
    /// `leader-epoch-checkpoint`.
    LeaderEpochs,
    /// An offset for each partition: `recovery-point-offset-checkpoint` and others.
    Offsets,
    /// `partition.metadata`.
    PartitionMetadata,
    /// `meta.properties`.
    MetaProperties,
    /// `quorum-state`.
    QuorumState,
    /// `.kafka_cleanshutdown`.
    CleanShutdown,
}

/// Text files by name.
const TEXT: [(&str, TextKind); 9] = [
    ("leader-epoch-checkpoint", TextKind::LeaderEpochs),
    ("recovery-point-offset-checkpoint", TextKind::Offsets),
    ("replication-offset-checkpoint", TextKind::Offsets),
    ("log-start-offset-checkpoint", TextKind::Offsets),
    ("cleaner-offset-checkpoint", TextKind::Offsets),
    ("partition.metadata", TextKind::PartitionMetadata),
    ("meta.properties", TextKind::MetaProperties),
    ("quorum-state", TextKind::QuorumState),
    (".kafka_cleanshutdown", TextKind::CleanShutdown),
];

/// Suffixes that a broker appends to file names, and their meanings.
const FATES: [(&str, &str); 5] = [
    (".deleted", "about to be deleted"),
    (".cleaned", "being written by compaction"),
    (".swap", "about to replace the segments it was compacted from"),
    (".part", "being written"),
    (".tmp", "being written"),
];

/// A log file and the information in its path.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogFile {
    /// The content.
    pub kind: LogFileKind,
    /// Whether it is other data that kdissect takes for a batch without its first bytes.
    pub has_guessed_start: bool,
    /// The position of the batch within which it ends, if it is a pasted excerpt.
    pub cut_batch: Option<u64>,
    /// The file name without the directory.
    pub name: String,
    /// The directory, which has the other files of its partition.
    pub directory: Option<PathBuf>,
    /// The offset in the file name: that of the first batch, or for a snapshot the one after the last record.
    pub offset: Option<i64>,
    /// The epoch in the file name.
    pub epoch: Option<i32>,
    /// The meaning of the suffix in its name, if any.
    pub fate: Option<&'static str>,
    /// The topic in the name of the directory.
    pub topic: Option<String>,
    /// The partition in the name of the directory.
    pub partition: Option<i32>,
}

impl LogFile {
    /// Detects the kind of a file by its name. `None` for names that brokers do not use.
    pub fn named(path: &Path) -> Option<LogFile> {
        let name = path.file_name()?.to_str()?;
        let fate = FATES.iter().find(|(suffix, _)| name.ends_with(suffix));
        let stem = fate.map_or(name, |(suffix, _)| &name[..name.len() - suffix.len()]);
        let (kind, offset, epoch) = kind(stem)?;
        Some(LogFile { offset, epoch, fate: fate.map(|(_, words)| *words), ..LogFile::of_kind(kind, path) })
    }

    /// Whether it has batches, but not the name that a broker gives them. An error in it may be the mistake of an encoder.
    pub fn is_of_sender(&self) -> bool {
        self.kind == LogFileKind::Segment && self.offset.is_none()
    }

    /// A file of a known kind, regardless of its name.
    pub fn of_kind(kind: LogFileKind, path: &Path) -> LogFile {
        let name = path.file_name().unwrap_or(OsStr::new("")).to_string_lossy().into_owned();
        // For a file in the current directory, the directory name is only in the absolute path.
        let directory = std::path::absolute(path).ok().and_then(|path| Some(path.parent()?.to_owned()));
        let (topic, partition) =
            directory.as_ref().and_then(|path| partition_folder(path.file_name()?.to_str()?)).unzip();
        LogFile { name, directory, topic, partition, ..LogFile::unnamed(kind) }
    }

    /// The topic in the name of its directory, even if another one was specified.
    pub fn topic_of_directory(&self) -> Option<String> {
        partition_folder(self.directory.as_ref()?.file_name()?.to_str()?).map(|(topic, _)| topic)
    }

    /// Data of a known kind that is not from a file.
    pub fn unnamed(kind: LogFileKind) -> LogFile {
        let name = String::new();
        LogFile {
            kind,
            has_guessed_start: false,
            cut_batch: None,
            name,
            directory: None,
            offset: None,
            epoch: None,
            fate: None,
            topic: None,
            partition: None,
        }
    }

    /// The minimum offset of a batch in the file.
    pub fn base_offset(&self) -> Option<i64> {
        self.offset.filter(|_| self.kind != LogFileKind::MetadataSnapshot)
    }
}

fn kind(stem: &str) -> Option<(LogFileKind, Option<i64>, Option<i32>)> {
    if let Some((_, kind)) = TEXT.iter().find(|(name, _)| *name == stem) {
        return Some((LogFileKind::Text(*kind), None, None));
    }
    if stem == "bootstrap.checkpoint" {
        return Some((LogFileKind::MetadataSnapshot, None, None));
    }
    let (number, extension) = stem.split_once('.')?;
    if extension == "checkpoint" {
        let (offset, epoch) = number.split_once('-')?;
        return Some((LogFileKind::MetadataSnapshot, Some(digits(offset, 20)?), Some(digits(epoch, 10)?)));
    }
    let kind = match extension {
        "log" => LogFileKind::Segment,
        "index" => LogFileKind::OffsetIndex,
        "timeindex" => LogFileKind::TimeIndex,
        "txnindex" => LogFileKind::TransactionIndex,
        "snapshot" => LogFileKind::ProducerSnapshot,
        _ => return None,
    };
    Some((kind, Some(digits(number, 20)?), None))
}

/// Parses a number with exactly this many digits.
fn digits<N: std::str::FromStr>(text: &str, count: usize) -> Option<N> {
    let is_number = text.len() == count && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| is_number)
}

/// Parses the name of a partition's directory: `orders-0`, or `orders-0.UNIQUE-delete` and similar for one
/// that is being removed or added.
pub fn partition_folder(name: &str) -> Option<(String, i32)> {
    let fate = ["-delete", "-future", "-stray"].iter().find_map(|fate| name.strip_suffix(fate));
    let name = match fate {
        Some(rest) => rest.rsplit_once('.')?.0,
        None => name,
    };
    let (topic, partition) = name.rsplit_once('-')?;
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    let is_topic = (1..=249).contains(&topic.len()) && topic.bytes().all(is_legal);
    let is_number = !partition.is_empty() && partition.bytes().all(|byte| byte.is_ascii_digit());
    Some((topic.to_owned(), partition.parse().ok()?)).filter(|_| is_topic && is_number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_tell_what_a_file_is() {
        use LogFileKind::*;
        let zero = "00000000000000000000";
        for (name, kind, offset, epoch) in [
            (format!("{zero}.log"), Segment, Some(0), None),
            ("00000000000000368769.timeindex".to_owned(), TimeIndex, Some(368_769), None),
            (format!("{zero}.index.swap"), OffsetIndex, Some(0), None),
            (format!("{zero}.txnindex.deleted"), TransactionIndex, Some(0), None),
            (format!("{zero}.log.cleaned"), Segment, Some(0), None),
            (format!("{zero}.snapshot"), ProducerSnapshot, Some(0), None),
            (format!("{zero}-0000000007.checkpoint"), MetadataSnapshot, Some(0), Some(7)),
            ("bootstrap.checkpoint".to_owned(), MetadataSnapshot, None, None),
            ("quorum-state".to_owned(), Text(TextKind::QuorumState), None, None),
            (".kafka_cleanshutdown".to_owned(), Text(TextKind::CleanShutdown), None, None),
            ("cleaner-offset-checkpoint.tmp".to_owned(), Text(TextKind::Offsets), None, None),
        ] {
            let file = LogFile::named(Path::new(&name)).expect(&name);
            assert_eq!((file.kind, file.offset, file.epoch), (kind, offset, epoch), "{name}");
            assert_eq!(file.fate.is_some(), FATES.iter().any(|(suffix, _)| name.ends_with(suffix)), "{name}");
        }
        for name in
            ["server.log", "0.log", "frames.index", "99999999999999999999.log", "a-b.checkpoint", "", ".log"]
        {
            assert_eq!(LogFile::named(Path::new(name)), None, "{name}");
        }
    }

    #[test]
    fn folders_tell_topic_and_partition() {
        for (folder, topic, partition) in [
            ("orders-0", "orders", 0),
            ("__consumer_offsets-49", "__consumer_offsets", 49),
            ("a-b.c-12", "a-b.c", 12),
            ("orders-3.0123456789abcdef0123456789abcdef-delete", "orders", 3),
            ("a.b-3.0123456789abcdef0123456789abcdef-future", "a.b", 3),
        ] {
            assert_eq!(partition_folder(folder), Some((topic.to_owned(), partition)), "{folder}");
        }
        for folder in ["orders", "-0", "orders-", "orders-x", "or ders-1", "orders-99999999999", "x-1-delete"]
        {
            assert_eq!(partition_folder(folder), None, "{folder}");
        }
    }
}
