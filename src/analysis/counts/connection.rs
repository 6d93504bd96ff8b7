//! The counts of a connection.

use std::net::SocketAddr;

use super::Counter;
use crate::analysis::cluster::Cluster;
use crate::analysis::connections::{ConnectionHistories, ConnectionIdentity, Phase};
use crate::analysis::events::{Closed, Event, Sent};
use crate::analysis::ledger::Ledger;
use crate::analysis::rows::{Counts, RowLimit, Rows, account};
use crate::analysis::{Table, TlsParameters};
use crate::capture::tcp::EndFlag;
use crate::capture::{ConnectionEnd, Duration, Endpoint, Side};
use crate::query::Filter;
use crate::support::budget::{self, Budget};

/// The counts of a connection.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct ConnectionCounts {
    /// The client and the broker.
    pub ends: Option<[SocketAddr; 2]>,
    /// The number of messages.
    pub messages: u64,
    /// Their size, in bytes. If the connection is encrypted, that of the TCP data.
    pub bytes: u64,
    /// The number of bytes that were sent but not captured.
    pub missing: u64,
    /// The time from the first packet to FIN or RST, or to the end of the capture, in nanoseconds. It does not
    /// depend on which messages are counted.
    pub duration: Option<i64>,
    /// The time from the first SYN to the ACK of the client, in nanoseconds. It is one round trip. Without a
    /// handshake, it is the sum of the shortest times in which the two sides acknowledged data.
    pub round_trip: Option<i64>,
    /// Whether the round trip can be shorter, since the capture lacks the handshake.
    pub is_round_trip_upper_bound: bool,
    /// The numbers of segments that the client and the broker sent again.
    pub retransmissions: [u64; 2],
    /// The number of those that had not been lost, as a D-SACK says.
    pub spurious_retransmissions: u64,
    /// The numbers of segments with which the client and the broker reported a full receive window.
    pub full_windows: [u64; 2],
    /// The side that ended it; `None` if it was open at the end of the capture.
    pub(crate) end: Option<ConnectionEnd>,
    /// The endings that the sum of several rows must not hide.
    pub(crate) endings: Endings,
    /// The parameters of TLS, if it was used.
    pub(crate) tls: Option<TlsParameters>,
    /// Whether it used TLS and was not decrypted, so that its messages are unknown.
    pub is_encrypted: bool,
    /// The TCP handshake, from the first SYN.
    pub tcp_phase: Option<Phase>,
    /// The TLS handshake. Without a key log, it is measured up to the ServerHello.
    pub tls_phase: Option<Phase>,
    /// The first SASL login.
    pub login_phase: Option<Phase>,
    /// The time from the first request other than ApiVersions and those of the login.
    pub work_phase: Option<Phase>,
    /// What the client showed of itself.
    pub identity: ConnectionIdentity,
    /// The time for which the last login holds, in milliseconds (KIP-368).
    pub session_lifetime_ms: Option<i64>,
    /// The highest number of requests that waited for their responses at the same time.
    pub most_in_flight: u32,
    /// The number of requests that had no response when it was closed.
    pub unanswered: u64,
    /// The time from its last message to FIN or RST, in nanoseconds.
    pub idle_at_end: Option<i64>,
}

/// The numbers of connections that did not end in the usual way, with a FIN of the client.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Endings {
    pub broker_resets: u64,
    pub broker_closes: u64,
    pub client_resets: u64,
}

impl Endings {
    fn of(end: Option<ConnectionEnd>) -> Endings {
        let count = |by, flag| u64::from(end.is_some_and(|end| end.by == by && end.flag == flag));
        Endings {
            broker_resets: count(Side::Broker, EndFlag::Reset),
            broker_closes: count(Side::Broker, EndFlag::Fin),
            client_resets: count(Side::Client, EndFlag::Reset),
        }
    }
}

impl Counts for ConnectionCounts {
    fn merge(&mut self, other: &ConnectionCounts) {
        self.endings.broker_resets += other.endings.broker_resets;
        self.endings.broker_closes += other.endings.broker_closes;
        self.endings.client_resets += other.endings.client_resets;
        self.messages += other.messages;
        self.bytes += other.bytes;
        self.missing += other.missing;
        self.unanswered += other.unanswered;
        self.spurious_retransmissions += other.spurious_retransmissions;
        for side in 0..2 {
            self.retransmissions[side] += other.retransmissions[side];
            self.full_windows[side] += other.full_windows[side];
        }
    }

    fn rank(&self) -> impl Ord {
        [self.messages, self.bytes]
    }
}

/// The number of rows beyond the top that are collected before they are added to the others.
const SPARE_ROWS: usize = 1024;

/// The messages of an open connection.
struct Open {
    ends: [Endpoint; 2],
    messages: u64,
    bytes: u64,
}

impl Open {
    fn counts(self) -> ConnectionCounts {
        let Open { ends, messages, bytes } = self;
        let ends = Some(ends.map(|end| (end.address, end.port).into()));
        ConnectionCounts { ends, messages, bytes, ..ConnectionCounts::default() }
    }
}

pub(super) struct Connections {
    open: budget::Table<u64, Open>,
    histories: ConnectionHistories,
    ended: Rows<u64, ConnectionCounts>,
    top: usize,
    /// The filter without its end, and without its start. `None` if it has conditions that only messages can meet.
    filters: Option<[Filter; 2]>,
}

impl Connections {
    pub fn new(filter: &Filter, top: usize, budget: &Budget) -> Connections {
        let filters = (!filter.selects_by_content())
            .then(|| [Filter { to: None, ..filter.clone() }, Filter { from: None, ..filter.clone() }]);
        let histories = ConnectionHistories::new(budget);
        Connections {
            open: budget::Table::new(account(budget)),
            histories,
            ended: Rows::new(budget),
            top,
            filters,
        }
    }

    fn add(&mut self, number: u64, counts: ConnectionCounts) {
        // The row can be that of all others.
        self.ended.counts(&number).merge(&counts);
        if let Some(row) = self.ended.table.get_mut(&number) {
            *row = counts;
        }
        if self.ended.table.len() / 2 > self.top.saturating_add(SPARE_ROWS) {
            self.ended.truncate(self.top);
        }
    }

    /// The data of an encrypted connection, if it was in use at the selected time.
    fn encrypted(&self, Closed { connection, flows, .. }: &Closed<'_>) -> Option<Open> {
        let [since, until] = self.filters.as_ref()?;
        let bytes = flows[0].bytes + flows[1].bytes;
        let is_wanted = since.wants_time(flows[0].last_data.max(flows[1].last_data))
            && until.wants_time(connection.first.time);
        (bytes > 0 && is_wanted).then_some(Open {
            ends: [connection.client, connection.broker],
            messages: 0,
            bytes,
        })
    }
}

impl Counter for Connections {
    fn sent(&mut self, sent: &Sent) {
        let new = || (sent.connection, Open { ends: sent.ends, messages: 0, bytes: 0 });
        if let Some(open) = self.open.get_or_insert_with(&sent.connection, new) {
            open.messages += 1;
            open.bytes += u64::from(sent.stamp.size);
        }
    }

    fn wants_all_events(&self) -> bool {
        true
    }

    fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        // Both legs of a relay have their rows.
        if let Event::Repeated(repeated) = event {
            if let Event::Sent(sent) = repeated
                && sent.stamp.is_selected
            {
                self.sent(sent);
            }
            return self.event(repeated, cluster);
        }
        let Some(history) = self.histories.event(event, cluster) else { return };
        let Event::Closed(closed @ Closed { connection, flows, .. }) = event else { return };
        let is_encrypted = connection.is_encrypted && !connection.is_kafka;
        let open = if is_encrypted { self.encrypted(closed) } else { self.open.remove(&connection.number) };
        let Some(open) = open else { return };
        let counts = ConnectionCounts {
            missing: connection.missing,
            duration: connection.duration(cluster.last_packet()),
            round_trip: closed.round_trip.map(Duration::as_nanos),
            is_round_trip_upper_bound: closed.round_trip.is_some() && flows[0].syns == 0,
            retransmissions: flows.each_ref().map(|flow| flow.retransmissions.count + flow.spurious.count),
            spurious_retransmissions: flows[0].spurious.count + flows[1].spurious.count,
            full_windows: flows.each_ref().map(|flow| flow.full_windows.count),
            end: connection.end,
            endings: Endings::of(connection.end),
            tls: closed.tls.or(is_encrypted.then(TlsParameters::default)),
            is_encrypted,
            tcp_phase: history.tcp,
            tls_phase: history.tls,
            login_phase: history.login_phase,
            work_phase: history.work,
            session_lifetime_ms: history.login.as_ref().and_then(|login| Some(login.lifetime?.0)),
            most_in_flight: history.most_in_flight,
            unanswered: history.unanswered.map_or(0, |unanswered| unanswered.count),
            idle_at_end: connection.end.and(history.final_silence).map(Duration::as_nanos),
            identity: history.identity,
            ..open.counts()
        };
        self.add(connection.number, counts);
    }

    fn finish(&mut self, top: &mut RowLimit, _: &Cluster, _: &Ledger) -> Table {
        self.open.take().into_iter().for_each(|(number, open)| self.add(number, open.counts()));
        Table::Connections(self.ended.take(top, |number, _| Some(*number)))
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::testing::counted;
    use crate::analysis::{Table, TableKind};
    use crate::capture::Side;
    use crate::capture::tcp::EndFlag;

    #[test]
    fn segments_are_counted_until_the_end_of_their_connection() {
        let mut talk = counted(TableKind::Connection);
        for port in [50000, 50001] {
            talk.connect(port);
            talk.wait(7);
            talk.exchange(port, ("Metadata", 9), 1, &[], &[]);
        }
        talk.wait(200);
        talk.send_again(50000, true, 20);
        talk.acknowledge(50000, false, 0);
        talk.reset(50000, false);
        let Table::Connections(rows) = talk.table() else { panic!("another table") };
        let [first, second] = &rows[..] else { panic!("{} rows", rows.len()) };
        // Each packet takes a microsecond.
        assert_eq!([first, second].map(|row| row.counts.round_trip), [Some(7_002_000); 2]);
        assert_eq!((first.counts.retransmissions, first.counts.full_windows), ([1, 0], [0, 1]));
        assert_eq!(first.counts.end.map(|end| (end.by, end.flag)), Some((Side::Broker, EndFlag::Reset)));
        assert_eq!((second.counts.retransmissions, second.counts.full_windows), ([0, 0], [0, 0]));
        assert_eq!(second.counts.end, None);
        // The first ended with the last packet, until which the second was open.
        let [first, second] = [first, second].map(|row| row.counts.duration.unwrap());
        // The first began with its handshake, a wait and an exchange before the second.
        assert_eq!(first - second, 8_004_000);
    }

    #[test]
    fn bytes_that_were_not_captured() {
        let mut talk = counted(TableKind::Connection);
        for port in [50000, 50001] {
            talk.exchange(port, ("Metadata", 9), 1, &[], &[]);
        }
        talk.lose(50000, false, 300);
        talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
        let Table::Connections(rows) = talk.table() else { panic!("another table") };
        assert_eq!(rows.iter().map(|row| row.counts.missing).collect::<Vec<_>>(), [300, 0]);
    }

    #[test]
    fn the_broker_of_an_encrypted_connection_need_not_send_second() {
        // A given port, a usual one, a low one, and one that only its other connection shows.
        let cases: [(u16, &[u16]); 4] =
            [(9092, &[2000]), (9093, &[2000]), (31000, &[39092]), (60000, &[50000, 50001])];
        for (broker, clients) in cases {
            for is_client_first in [true, false] {
                let mut talk = counted(TableKind::Connection);
                talk.broker = (2, broker);
                for &port in clients {
                    talk.join_midway(port);
                    talk.send(port, is_client_first, &[0xa7; 300]);
                    talk.send_encrypted(port, is_client_first);
                    talk.acknowledge(port, !is_client_first, 512);
                }
                let Table::Connections(rows) = talk.table() else { panic!("another table") };
                let found = Vec::from_iter(rows.iter().map(|row| row.counts.ends.unwrap()[1].port()));
                assert_eq!(found, vec![broker; clients.len()]);
            }
        }
    }

    #[test]
    fn the_sum_of_rows_keeps_their_unusual_endings() {
        let mut talk = counted(TableKind::Connection);
        for port in 50000..50003 {
            talk.exchange(port, ("Metadata", 9), 1, &[], &[]);
        }
        talk.reset(50000, false);
        talk.reset(50001, false);
        talk.close(50002, true);
        let Table::Connections(rows) = talk.table() else { panic!("another table") };
        let mut sum = super::ConnectionCounts::default();
        rows.iter().for_each(|row| super::Counts::merge(&mut sum, &row.counts));
        let super::Endings { broker_resets, broker_closes, client_resets } = sum.endings;
        assert_eq!([broker_resets, broker_closes, client_resets], [2, 0, 0]);
    }
}
