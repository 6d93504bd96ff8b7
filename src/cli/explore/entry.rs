//! What is kept about each message, apart from its bytes: enough for its line in the list, for filters, and to
//! decode it again.

use std::net::{IpAddr, Ipv4Addr};
use std::ops::Range;

use kdissect::capture::{
    Endpoint, Identity, Latency, Message, PendingRequest, RequestInfo, Side, Summary, Time, tcp::PacketRef,
};
use kdissect::inspect::matching::repair::Asked;
use kdissect::protocol::decode::{Decoder, Frame, Heading, Interpretation};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use serde::{Deserialize, Serialize};

/// A message, or a part of a log file.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct IndexedMessage {
    /// The number of the connection; 0 outside of captures.
    pub connection: u64,
    /// The sender and the receiver.
    pub ends: [Endpoint; 2],
    /// Whether it is a request or a response.
    pub direction: Direction,
    /// The packets with the first and the last byte.
    pub packets: [PacketRef; 2],
    /// The numbers of the other packets with its bytes.
    pub other_packets: Vec<Range<u64>>,
    /// The size in bytes.
    pub size: u64,
    /// The number of bytes that were not captured, and of those that were not kept.
    pub lost: [u64; 2],
    /// The side that ended the connection before the message was complete.
    pub interrupted_by: Option<Side>,
    pub is_unfinished: bool,
    /// The fields of its header.
    pub heading: Heading,
    /// What it was identified as.
    pub identified: Identified,
    /// Whether all requests were captured, and none has its correlation id.
    pub is_unsolicited: bool,
    /// Whether it was encrypted by TLS.
    pub is_encrypted: bool,
    /// The client behind a proxy.
    pub proxied_client: Option<Endpoint>,
    /// The client id, also of responses.
    pub client_id: Option<String>,
    /// The latency of a response.
    pub latency: Option<Latency>,
    /// Its topics, groups, records and first error.
    pub summary: Summary,
    /// Whether it is malformed.
    pub is_malformed: bool,
    /// The bytes after a malformed frame, which its size field may leave out. Empty if there are many.
    pub following: Vec<u8>,
    /// What the request has asked for, if it is a response with a flaw.
    pub asked: Option<Box<Asked>>,
    /// How it is decoded.
    pub form: Form,
    /// Where its bytes are.
    pub place: BytesPlace,
}

/// What a message was identified as.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Identified {
    /// A request, or a part of a log file.
    Request,
    /// A response to a known request.
    Response,
    /// A response without a known request.
    Guess,
    /// A SASL token without a header.
    Token,
    /// Anything else.
    Nothing,
}

/// How the bytes of an entry are decoded.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Form {
    /// As a frame.
    Frame {
        /// The interpretation, which can depend on other frames.
        interpretation: Interpretation,
        /// Whether it has a size field.
        is_sized: bool,
    },
    /// As a part of a log file.
    Part {
        /// The index of the file.
        file: usize,
        /// The offset of the part in the file.
        start: u64,
        /// The last offset of the records before it.
        before: Option<i64>,
        /// Its type and its content, for the list.
        texts: [String; 2],
    },
}

/// Where the bytes of an entry are.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BytesPlace {
    /// The index of the input file, or `None` if they were copied.
    pub file: Option<usize>,
    /// The offset of the first byte.
    pub at: u64,
    /// The number of bytes.
    pub len: usize,
}

/// The maximum length of [`IndexedMessage::following`].
const MAX_FOLLOWING: usize = 1 << 10;

/// The endpoint of messages outside of captures.
const NOWHERE: Endpoint = Endpoint { address: IpAddr::V4(Ipv4Addr::UNSPECIFIED), port: 0 };

impl IndexedMessage {
    /// Creates the entry of a captured message.
    pub fn of_message(message: &Message<'_>) -> IndexedMessage {
        let identified = match message.identity {
            Identity::Request => Identified::Request,
            Identity::Response(_) => Identified::Response,
            Identity::Unmatched(_) => Identified::Guess,
            Identity::Token => Identified::Token,
            Identity::Unidentified => Identified::Nothing,
        };
        IndexedMessage {
            connection: message.connection,
            ends: [message.from, message.to],
            direction: message.direction,
            packets: [message.first, message.last],
            other_packets: message.other_packets.to_vec(),
            size: message.size,
            lost: [message.missing, message.not_kept],
            interrupted_by: message.interrupted_by,
            is_unfinished: message.is_unfinished,
            identified,
            is_unsolicited: message.is_unsolicited,
            is_encrypted: message.is_encrypted,
            proxied_client: message.proxied_client,
            client_id: message.client_id.map(str::to_owned),
            latency: message.latency,
            is_malformed: message.is_malformed(),
            asked: message.suspect().and_then(|suspect| suspect.asked).cloned().map(Box::new),
            ..IndexedMessage::of_frame(
                message.frame,
                message.input,
                message.heading,
                message.tree,
                message.summary,
            )
        }
    }

    /// Creates the entry of a frame that was decoded into `tree`. `input` begins with it.
    pub fn of_frame(
        frame: Frame<'_>,
        input: &[u8],
        heading: &Heading,
        tree: &Tree,
        summary: &Summary,
    ) -> IndexedMessage {
        let interpretation = Interpretation::of(frame, heading, tree);
        let client_id = heading.client_id.clone().and_then(|range| frame.bytes.get(range));
        let following = input.get(frame.bytes.len()..).unwrap_or_default();
        IndexedMessage {
            following: if tree.is_sound() || following.len() > MAX_FOLLOWING {
                Vec::new()
            } else {
                following.to_vec()
            },
            client_id: client_id.map(|bytes| String::from_utf8_lossy(bytes).into_owned()),
            is_malformed: !tree.is_sound(),
            ..IndexedMessage::new(
                Form::Frame { interpretation, is_sized: frame.sized },
                heading,
                summary.clone(),
                frame.bytes.len() as u64,
            )
        }
    }

    /// Creates an entry outside of captures.
    pub fn new(form: Form, heading: &Heading, summary: Summary, size: u64) -> IndexedMessage {
        IndexedMessage {
            connection: 0,
            ends: [NOWHERE; 2],
            direction: heading.direction,
            packets: [PacketRef::new(0, None); 2],
            other_packets: Vec::new(),
            size,
            lost: [0; 2],
            interrupted_by: None,
            is_unfinished: false,
            heading: heading.clone(),
            identified: match heading.direction {
                Direction::Request => Identified::Request,
                Direction::Response => Identified::Response,
            },
            is_unsolicited: false,
            is_encrypted: false,
            proxied_client: None,
            client_id: None,
            latency: None,
            summary,
            is_malformed: false,
            following: Vec::new(),
            asked: None,
            form,
            place: BytesPlace { file: None, at: 0, len: 0 },
        }
    }

    /// The time of the first byte.
    pub fn time(&self) -> Option<Time> {
        self.packets[0].time
    }
}

/// Makes messages of entries, for code that filters and shows those of a capture.
pub struct Messages {
    /// An empty tree, and one with a malformed field. Nothing else is read of a tree, except for messages with
    /// fields.
    trees: [Tree; 2],
    /// The fields of the last message that has them, and their decoder.
    fields: Tree,
    decoder: Decoder<'static>,
}

impl Messages {
    /// Prepares the trees.
    pub fn new(catalogue: &'static Catalogue) -> Messages {
        let (mut malformed, mut decoder) = (Tree::new(), Decoder::new(catalogue));
        decoder.limits.decompressed = crate::cli::budget::decompressed();
        decoder.request(Frame { bytes: b"\0", sized: true }, &mut malformed);
        Messages { trees: [Tree::new(), malformed], fields: Tree::new(), decoder }
    }

    /// Like [`Messages::with`], for a message with its bytes and fields. Parts of log files have none.
    pub fn with_fields<T>(
        &mut self,
        entry: &IndexedMessage,
        bytes: &[u8],
        number: u64,
        work: impl FnOnce(&Message<'_>) -> T,
    ) -> T {
        let Form::Frame { interpretation, is_sized } = &entry.form else {
            return self.with(entry, number, None, work);
        };
        let frame = Frame { bytes, sized: *is_sized };
        self.decoder.interpreted(frame, interpretation, &mut self.fields);
        self.fields.report_limits(crate::cli::budget::get());
        with_tree(entry, frame, &mut self.fields, (number, None), work)
    }

    /// Passes an entry to `work` as a message without its bytes. `other` is the number of its request.
    pub fn with<T>(
        &mut self,
        entry: &IndexedMessage,
        number: u64,
        other: Option<u64>,
        work: impl FnOnce(&Message<'_>) -> T,
    ) -> T {
        let (frame, tree) =
            (Frame { bytes: &[], sized: true }, &mut self.trees[usize::from(entry.is_malformed)]);
        with_tree(entry, frame, tree, (number, other), work)
    }
}

/// Passes an entry to `work` as a message with the given bytes and fields.
fn with_tree<T>(
    entry: &IndexedMessage,
    frame: Frame<'_>,
    tree: &mut Tree,
    (number, other): (u64, Option<u64>),
    work: impl FnOnce(&Message<'_>) -> T,
) -> T {
    let heading = &entry.heading;
    let request = || PendingRequest {
        number: other.unwrap_or(0),
        api_key: heading.api_key.unwrap_or(0),
        api_version: heading.api_version.unwrap_or(0),
        correlation_id: heading.correlation_id.unwrap_or(0),
        enveloped: heading.enveloped,
        end: None,
        info: RequestInfo::default(),
    };
    let identity = match entry.identified {
        Identified::Request => Identity::Request,
        Identified::Response => Identity::Response(request()),
        Identified::Guess => Identity::Unmatched(Vec::new()),
        Identified::Token => Identity::Token,
        Identified::Nothing => Identity::Unidentified,
    };
    work(&Message {
        number,
        connection: entry.connection,
        from: entry.ends[0],
        to: entry.ends[1],
        direction: entry.direction,
        first: entry.packets[0],
        last: entry.packets[1],
        other_packets: &entry.other_packets,
        // Only the heading names a file.
        files: &[],
        frame,
        input: frame.bytes,
        size: entry.size,
        missing: entry.lost[0],
        not_kept: entry.lost[1],
        interrupted_by: entry.interrupted_by,
        is_unfinished: entry.is_unfinished,
        heading,
        identity: &identity,
        response_to: other.filter(|_| entry.direction == Direction::Response),
        is_unsolicited: entry.is_unsolicited,
        proxied_client: entry.proxied_client,
        is_encrypted: entry.is_encrypted,
        // Only findings depend on it.
        may_be_encrypted: false,
        client_id: entry.client_id.as_deref(),
        latency: entry.latency,
        tree,
        summary: &entry.summary,
    })
}
