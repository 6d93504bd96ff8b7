//! All that a session knows above TCP reassembly, grouped by subject.

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};

use super::Settings;
use super::connections::Connections;
use super::decoding::MessageDecoder;
use super::event_queue::EventQueue;
use super::rules::RuleState;
use super::tls_servers::TlsServers;
use crate::capture::brokers::Brokers;
use crate::capture::connection::SessionConnection;
use crate::capture::dropped::Dropped;
use crate::capture::nat::Translations;
use crate::capture::other_traffic::OtherTraffic;
use crate::capture::points::EarlyEnds;
use crate::capture::recognition::FirstRequests;
use crate::capture::silences::Silences;
use crate::capture::tcp::ConnectionId;
use crate::capture::tls::Decryption;
use crate::capture::{Missing, Period, Time};
use crate::protocol::decode::Decoder;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::{Limits, Tree};

/// The connections of a capture, and what they have in common.
pub(super) struct SessionState<'c> {
    pub settings: Settings,
    pub catalogue: &'c Catalogue,
    pub progress: CaptureProgress,
    pub flaws: CaptureFlaws,

    pub connections: Connections<SessionConnection>,
    /// The number of closed connections that were not Kafka.
    pub foreign_connections: u64,
    /// The connections that have ended without messages, and the packets without TCP.
    pub other_traffic: OtherTraffic,
    /// Known endpoints of brokers.
    pub brokers: Brokers,
    pub first_requests: FirstRequests,
    pub tls_servers: TlsServers,
    pub translations: Translations,
    /// The secrets of TLS sessions, if any were given.
    pub tls: Option<Box<Decryption>>,
    pub waits: Waits,
    pub memory: MemoryUse,

    /// The message that is being passed on.
    pub current: MessageDecoder<'c>,
    pub rules: RuleState,
    /// A framer asks it through a shared reference.
    pub judge: RefCell<Judge<'c>>,
}

/// How far the capture has been read. Processing lags behind reading while events are queued.
#[derive(Default)]
pub(super) struct CaptureProgress {
    /// The number of the last packet that was read.
    pub read: u64,
    /// The number of the packet up to which events have been processed.
    pub processed: u64,
    /// The time of the last segment that was read.
    pub time: Option<Time>,
    /// The times of the first and of the last segment that a sink can see.
    pub times: Option<Period>,
    /// The time of the last data that was passed to a framer.
    pub framed_at: Option<Time>,
    /// Whether the capture has ended, and only what is left of its connections is processed.
    pub is_at_end: bool,
}

/// What has shown so far that the capture is incomplete.
#[derive(Default)]
pub(super) struct CaptureFlaws {
    /// The totals, without the connections that are still open.
    pub missing: Missing,
    /// The times without any packet.
    pub silences: Silences,
    /// The flows whose captures ended before the others.
    pub early_ends: EarlyEnds,
    /// Whether the capture tool is known to have missed packets.
    pub has_missed: bool,
    /// Whether a packet that was truncated by the snapshot length has been reported.
    pub has_snap_length: bool,
}

/// Everything that waits for later packets.
#[derive(Default)]
pub(super) struct Waits {
    /// Events that wait for a connection to be recognized, or for missing data.
    pub events: EventQueue,
    /// Connections with deferred responses, in the order in which they are due.
    pub responses: VecDeque<ResponseWait>,
    /// Connections that are not recognized yet, in the order in which they are due.
    pub undecided: BTreeSet<UndecidedConnection>,
}

/// A connection with responses that wait for their requests.
#[derive(Clone, Copy)]
pub(super) struct ResponseWait {
    /// The packet at which they are looked at again.
    pub due: u64,
    pub connection: ConnectionId,
}

/// A connection of which it is unknown whether it is Kafka.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct UndecidedConnection {
    /// The packet at which a decision is attempted.
    pub due: u64,
    pub connection: ConnectionId,
    /// The packet since which its data is buffered.
    pub since: u64,
}

/// The memory of the connections.
pub(super) struct MemoryUse {
    /// The number of bytes that they take, without those of TCP reassembly.
    pub held: usize,
    /// What was given up to stay within the budget.
    pub dropped: Dropped,
}

/// Decodes possible messages to verify them, without disturbing the current one.
pub(super) struct Judge<'c> {
    pub decoder: Decoder<'c>,
    pub tree: Tree,
    /// The number of frames in which a mistake was searched.
    pub searches: usize,
}

impl<'c> SessionState<'c> {
    pub fn new(catalogue: &'c Catalogue, settings: Settings) -> SessionState<'c> {
        let budget = &settings.budget;
        let mut judge = Judge { decoder: Decoder::for_judging(catalogue), tree: Tree::new(), searches: 0 };
        judge.decoder.limits = Limits { records: false, ..settings.limits };
        SessionState {
            catalogue,
            progress: CaptureProgress::default(),
            flaws: CaptureFlaws::default(),
            connections: Connections::new(),
            foreign_connections: 0,
            other_traffic: OtherTraffic::default(),
            brokers: Brokers::new(budget),
            first_requests: FirstRequests::new(),
            tls_servers: TlsServers::new(budget),
            translations: Translations::default(),
            tls: None,
            waits: Waits::default(),
            memory: MemoryUse { held: 0, dropped: Dropped { memory: budget.bytes(), ..Dropped::default() } },
            current: MessageDecoder::new(catalogue, &settings),
            rules: RuleState::new(budget),
            judge: RefCell::new(judge),
            settings,
        }
    }
}
