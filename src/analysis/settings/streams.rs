//! The client ids of Kafka Streams.
//!
//! An instance derives them from its `client.id`, or else from its `application.id` and its process id:
//! `PREFIX-StreamThread-1-consumer`, `PREFIX-StreamThread-1-producer`, `PREFIX-StateUpdater-1-restore-consumer`.

use std::net::IpAddr;

use crate::analysis::Client;

/// The threads that have clients. The state updater took over restoration in Kafka 3.8.
const THREADS: [&str; 2] = ["-StreamThread-", "-StateUpdater-"];

pub(in crate::analysis) struct StreamsId<'c> {
    pub process: StreamsProcess<'c>,
    pub part: StreamsPart,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(in crate::analysis) struct StreamsProcess<'c> {
    address: IpAddr,
    prefix: &'c str,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::analysis) enum StreamsPart {
    /// The member of the application's group.
    Consumer,
    Producer,
    /// It reads changelogs up to their end at that time, and stops there.
    RestoreConsumer,
}

impl<'c> StreamsId<'c> {
    pub fn of(client: &'c Client) -> Option<StreamsId<'c>> {
        let (prefix, part) = split(client.id.as_deref()?)?;
        Some(StreamsId { process: StreamsProcess { address: client.address, prefix }, part })
    }
}

/// Whether a client restores the state stores of Kafka Streams, or keeps their standby copies.
pub(in crate::analysis) fn is_restore_consumer(client: &Client) -> bool {
    StreamsId::of(client).is_some_and(|id| id.part == StreamsPart::RestoreConsumer)
}

fn split(id: &str) -> Option<(&str, StreamsPart)> {
    let part = if id.ends_with("-restore-consumer") {
        StreamsPart::RestoreConsumer
    } else if id.ends_with("-consumer") {
        StreamsPart::Consumer
    } else if id.ends_with("-producer") {
        StreamsPart::Producer
    } else {
        return None;
    };
    let (prefix, rest) = THREADS.iter().find_map(|thread| id.rsplit_once(thread))?;
    rest.starts_with(|letter: char| letter.is_ascii_digit()).then_some((prefix, part))
}

#[cfg(test)]
mod tests {
    use super::StreamsPart::*;
    use super::split;

    #[test]
    fn only_the_ids_of_streams_threads_are_split() {
        assert_eq!(split("app-1-StreamThread-12-consumer"), Some(("app-1", Consumer)));
        assert_eq!(split("app-StreamThread-1-0_2-producer"), Some(("app", Producer)));
        assert_eq!(split("app-StreamThread-1-restore-consumer"), Some(("app", RestoreConsumer)));
        assert_eq!(split("app-StateUpdater-1-restore-consumer"), Some(("app", RestoreConsumer)));
        for other in ["backup-restore-consumer", "app-StreamThread-1", "app-StreamThread-x-consumer"] {
            assert_eq!(split(other), None);
        }
    }
}
