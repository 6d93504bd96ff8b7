//! Captures: from packets to messages.
//!
//! ```text
//! files --file--> packets --layers--> TCP segments --tcp--> streams --framing--> frames --session--> messages
//! ```
//!
//! - [`mod@file`]: reads the packets of pcap and pcapng files.
//! - [`layers`]: extracts the TCP segment of each packet.
//! - `points`: corrects the clocks of files from several hosts, and chooses among the copies of each segment.
//! - [`tcp`]: reassembles the streams of each connection.
//! - [`tls`]: decrypts the streams of TLS connections whose secrets are known.
//! - [`framing`]: splits streams into frames, and finds the next one after a gap.
//! - [`ConversationRule`]: what requests and responses must have in common.
//! - [`Session`]: combines all of these, and pairs each [`Message`] with its request.
//! - `relays`: pairs the connections on both sides of a load balancer or another relay.
//! - [`diagnosis`]: finds and words the mistake in a message, also in one from outside of a capture.
//! - [`copy`]: writes messages or decrypted streams as new packets.
//! - [`reader`]: takes the packets of files and streams to a session, which passes its messages to a [`Sink`].

pub mod batch;
mod brokers;
mod closed;
mod connection;
pub mod copy;
mod detached;
pub mod diagnosis;
mod dropped;
mod endpoint_pair;
mod exchange;
mod facts;
pub mod file;
mod foreign_response;
pub mod framing;
mod gap;
mod handshake;
pub mod layers;
mod message;
mod message_numbers;
mod missing;
mod names;
mod nat;
mod note;
mod omission;
mod other_half;
mod other_traffic;
mod owned;
mod packet_numbers;
mod packet_runs;
mod points;
mod preamble;
pub mod reader;
mod recognition;
pub(crate) mod relays;
mod request_queue;
mod rules;
mod segment;
mod selection;
mod session;
mod side;
mod silences;
mod sink;
mod summary;
pub mod tcp;
mod time;
pub mod tls;
mod tunnel;

pub use crate::inspect::topic_names::TopicNames;
pub use closed::ClosedConnection;
pub use connection::FinOrRst;
pub use connection::Side;
pub use detached::DetachedMessage;
pub(crate) use endpoint_pair::EndpointPair;
use exchange::Exchange;
pub use exchange::{Identity, PendingRequest};
pub use facts::MessageFacts;
pub use file::{Packet, PacketReader};
pub(crate) use foreign_response::ForeignResponse;
pub use gap::{ConnectionGap, Gap, GapKind, Gaps};
pub(crate) use handshake::FailedHandshake;
pub use layers::Layers;
pub use message::{FrameOrigin, Latency, Message, RequestInfo};
pub use message_numbers::MessageNumbers;
pub use missing::{Lack, Missing};
pub use names::Names;
pub use note::{CaptureNote, NoteSubject};
pub(crate) use note::{CaptureNoteKind, ConnectionEnd, ConnectionNote, LONG_POLL_GRACE, TlsNote};
pub(crate) use omission::{MarkedOmission, Omission};
pub(crate) use other_half::KeptColumn;
pub use other_half::{OtherHalf, Unanswered};
pub use owned::OwnedMessage;
pub use packet_numbers::{CaptureFile, InFile, NumberedPacket};
pub(crate) use points::{Crossing, PointsNote};
pub(crate) use preamble::Preamble;
pub use relays::{Audit, FirstLeg, KeptMessage, LegUse, Rejection, RelayEnds, Relayed, Reported};
pub(crate) use relays::{is_bootstrap, lasting_bytes, record_sets};
pub(crate) use request_queue::{QUEUE_OVERHEAD, RequestId, RequestQueue, queued_memory};
pub use rules::ConversationRule;
pub(crate) use rules::Violation;
pub use segment::{Endpoint, Segment, Serial};
pub use selection::{SelectedConnections, Selection};
pub use session::{KeptSummaries, Session, Settings};
pub use sink::{DiagnosisUse, FrameNeeds, NeededNames, Needs, Note, Reach, Sink};
pub(crate) use summary::FirstError;
pub use summary::Summary;
pub use tcp::ConnectFailure;
pub use time::{Duration, Period, SECOND, Time, duration, elapsed, long_duration};
pub(crate) use tunnel::{ProxyRefusal, RefusedTunnel};

/// The default of `max.poll.interval.ms`, for which a coordinator may hold the requests of a rebalance.
pub(crate) const DEFAULT_REBALANCE_TIMEOUT_MS: i32 = 300_000;
