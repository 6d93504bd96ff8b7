//! A message that the capture has only in part gives only the facts that it has.

use super::{Details, Exchange, Fetch, Status};

/// From this version on, a follower names itself at the end of its Fetch request (KIP-903).
const REPLICA_AT_END: i16 = 15;

impl Details {
    /// Removes the records of a response whose end was never sent. Clients read only whole responses.
    pub(in crate::analysis) fn drop_undelivered_records(&mut self) {
        let Details::Fetch(fetch) = self else { return };
        for row in &mut fetch.partitions {
            row.place = 0..0;
            row.received.records = 0;
            row.acquired.clear();
        }
    }

    /// Removes the rows and lists of a truncated request that could be mistaken for complete ones.
    pub(in crate::analysis) fn drop_truncated_request(&mut self, version: i16) {
        match self {
            // The records in the response are neither delivered nor replicated as far as the capture shows.
            Details::Fetch(fetch) if version >= REPLICA_AT_END && !fetch.shows_sender() => {
                let mut topics: Vec<_> = fetch.partitions.iter().map(|row| row.partition.topic).collect();
                topics.dedup();
                *self = Details::Other(topics);
            }
            Details::Metadata(metadata) => metadata.is_for_all_topics = false,
            Details::Commit(offsets) => _ = offsets.partitions.pop_if(|last| last.offset.is_none()),
            Details::ListOffsets(list) => _ = list.partitions.pop_if(|last| last.timestamp == 0),
            Details::Membership(membership) => {
                membership.member.subscription = None;
                membership.assignors.clear();
                if let Some(last) = membership.members.last_mut() {
                    last.assignment = None;
                }
            }
            _ => {}
        }
    }
}

impl Fetch {
    /// Whether the request shows if it is from a follower or from a consumer. Followers read uncommitted
    /// records too.
    fn shows_sender(&self) -> bool {
        self.replica.is_some() || self.is_share || self.is_read_committed || self.lacks_own_log
    }
}

impl Exchange {
    /// Removes the rows and lists of a truncated response that could be mistaken for complete ones.
    pub(in crate::analysis) fn drop_truncated_response(&mut self) {
        self.node_endpoints.pop_if(|last| last.port == 0);
        self.statements.clear();
        match &mut self.details {
            Details::Versions(versions) => versions.is_controller = false,
            Details::Handshake(handshake) => handshake.offered.clear(),
            Details::Metadata(metadata) => {
                let last = metadata.topics.pop();
                if last.is_none() && metadata.cluster_id.is_none() {
                    metadata.brokers.clear();
                }
            }
            Details::Coordinators(all) => {
                let cut = all.iter_mut().filter(|one| one.status == Status::Succeeded && one.node.port == 0);
                cut.for_each(|one| one.status = Status::Unknown);
            }
            Details::CommittedOffsets(offsets) => {
                offsets.partitions.pop_if(|last| last.status == Status::Unknown);
            }
            Details::Membership(membership) => {
                (membership.member.assignment, membership.tasks) = (None, None);
                membership.members.clear();
            }
            _ => {}
        }
    }
}
