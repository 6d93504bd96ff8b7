//! What to do about a damaged file in a log directory. `tests/kafka/advice/files.py` tries the repairs.

use crate::input::log::{LogFile, LogFileKind, TextKind};

/// The action for a damaged file, given all damaged segments.
pub(super) fn action(file: &LogFile, segments: &[&LogFile]) -> String {
    if let Some(fate) = file.fate {
        return format!("The file is {fate}. Leave it to the broker, and check the directory again later.");
    }
    let is_of_index =
        |segment: &&LogFile| (&segment.directory, segment.offset) == (&file.directory, file.offset);
    let is_below = |segment: &&LogFile| {
        segment
            .directory
            .as_ref()
            .zip(file.directory.as_ref())
            .is_none_or(|(own, above)| own.starts_with(above))
    };
    let repair = match file.kind {
        LogFileKind::MetadataSnapshot => METADATA,
        LogFileKind::Segment if file.topic.as_deref() == Some("__cluster_metadata") => METADATA,
        LogFileKind::Segment => {
            "If another broker leads the partition and has an intact replica, move this partition's directory out \
             of log.dirs so that it is replicated again. Without such a replica, that loses all its records. Do not \
             delete this segment's indexes: log recovery loses all records from the damaged batch on."
        }
        LogFileKind::OffsetIndex | LogFileKind::TimeIndex | LogFileKind::TransactionIndex
            if segments.iter().any(is_of_index) =>
        {
            "Do not delete this index: its segment is damaged too, and rebuilding the index loses the records from \
             the damaged batch on. Follow the advice for the segment."
        }
        LogFileKind::Text(TextKind::Offsets | TextKind::CleanShutdown) if segments.iter().any(is_below) => {
            "Follow the advice for the damaged segments first. Without this file, the broker runs log recovery, \
             which loses the records from a damaged batch on."
        }
        LogFileKind::OffsetIndex | LogFileKind::TimeIndex | LogFileKind::TransactionIndex => {
            "Delete the .index, .timeindex and .txnindex files of the segment together, but only if its .log file \
             is intact: rebuilding the indexes loses the records from a damaged batch on. Never delete only the \
             .txnindex file: it is not rebuilt, and read_committed consumers would receive aborted records."
        }
        LogFileKind::ProducerSnapshot => {
            return "Leave the file in place. The broker discards a damaged snapshot and rebuilds the producer state \
                    from the log. If you delete the snapshots, the broker can forget open transactions and expose \
                    their records to read_committed consumers."
                .to_owned();
        }
        LogFileKind::Text(TextKind::Offsets) => {
            "Fix the line, or remove the file so that the broker recreates it. Without the file, deleted records \
             can reappear, and log recovery reads all segments and loses the records from a damaged batch on."
        }
        LogFileKind::Text(TextKind::CleanShutdown) => {
            "Remove the file, but only if the segments are intact: the broker then runs log recovery, which loses the \
             records from a damaged batch on."
        }
        LogFileKind::Text(TextKind::LeaderEpochs) => {
            "Compare the file with another replica's copy. Do not delete it: without the epochs, replicas can diverge."
        }
        LogFileKind::Text(TextKind::PartitionMetadata) => {
            "Write the topic id that kafka-topics.sh --describe shows. With any other id, the broker sets the \
             partition and its records aside."
        }
        LogFileKind::Text(TextKind::MetaProperties) => {
            "Restore the original ids. Do not wipe and reformat the directory, which loses its records."
        }
        LogFileKind::Text(TextKind::QuorumState) => {
            "Compare the file with kafka-metadata-quorum.sh describe --status. Do not delete it on a controller, which \
             could then vote twice in an election."
        }
    };
    format!("Stop the broker and back up the directory. {repair}")
}

const METADATA: &str = "Delete nothing until kafka-metadata-quorum.sh describe --replication shows that a majority of \
                        the controllers has the whole log without this node, or the cluster can lose its topics.";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_repair_depends_on_the_file() {
        let of = |directory: &str, suffix: &str| {
            action(&LogFile::named(format!("{directory}/{:020}.{suffix}", 0).as_ref()).unwrap(), &[])
        };
        let deletes_indexes =
            |suffix| of("orders-0", suffix).contains("Delete the .index, .timeindex and .txnindex");
        assert_eq!(["txnindex", "index", "timeindex"].map(deletes_indexes), [true; 3]);
        assert_eq!(["log", "snapshot", "index.deleted"].map(deletes_indexes), [false; 3]);
        let is_moved = |directory| of(directory, "log").contains("move this partition");
        assert_eq!(["orders-0", "__cluster_metadata-0"].map(is_moved), [true, false]);
    }

    #[test]
    fn nothing_makes_the_broker_recover_a_damaged_segment() {
        let file = |path: &str| LogFile::named(path.as_ref()).unwrap();
        let segment = file("data/orders-0/00000000000000000004.log");
        for (path, is_removed) in [
            ("data/orders-0/00000000000000000004.index", false),
            ("data/orders-0/00000000000000000009.index", true),
            ("data/orders-1/00000000000000000004.txnindex", true),
            ("data/recovery-point-offset-checkpoint", false),
            ("other/recovery-point-offset-checkpoint", true),
        ] {
            let action = action(&file(path), &[&segment]);
            assert_eq!(action.contains("Delete the") || action.contains("remove the"), is_removed, "{path}");
        }
    }
}
