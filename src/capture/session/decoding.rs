//! Decodes and summarizes one message at a time, in memory that is reused.

use super::Settings;
use crate::capture::connection::{FrameExtent, SessionConnection};
use crate::capture::tcp::Flow;
use crate::capture::{Identity, RequestInfo, Side, Summary, TopicNames};
use crate::inspect::mask::Masker;
use crate::inspect::partitions::Partitions;
use crate::protocol::decode::{Decoder, Frame, Heading, Placement};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;

/// The tree and the summary of the current message, and what later messages need from earlier ones.
pub(super) struct MessageDecoder<'c> {
    pub decoder: Decoder<'c>,
    masker: Masker,
    pub tree: Tree,
    pub summary: Summary,
    pub names: TopicNames,
    /// The number of messages so far.
    pub count: u64,
}

/// A frame whose fields are in [`MessageDecoder::tree`].
pub(super) struct DecodedFrame<'f> {
    /// The number of the message, from 1.
    pub number: u64,
    /// The bytes up to the first gap.
    pub frame: Frame<'f>,
    /// See [`Message::input`](crate::capture::Message::input).
    pub input: &'f [u8],
    pub extent: &'f FrameExtent,
    pub flow: Flow,
    /// The sender.
    pub side: Side,
    pub heading: Heading,
    pub identity: Identity<RequestInfo>,
}

/// How much of a message's summary is needed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SummaryScope {
    Nothing,
    /// Without the rest, the requests of a connection have the same summary and can share it.
    Groups,
    Everything,
}

impl<'c> MessageDecoder<'c> {
    pub fn new(catalogue: &'c Catalogue, settings: &Settings) -> MessageDecoder<'c> {
        let mut decoder = Decoder::new(catalogue);
        decoder.limits = settings.limits;
        decoder.is_for_names = settings.is_for_names;
        MessageDecoder {
            decoder,
            masker: Masker::default(),
            tree: Tree::new(),
            summary: Summary::default(),
            names: settings.topic_names(catalogue),
            count: 0,
        }
    }

    /// Decodes the next frame of a connection. A response takes its request from the pending ones.
    #[inline]
    pub fn decode<'f>(
        &mut self,
        bytes: &'f [u8],
        extent: &'f FrameExtent,
        conn: &mut SessionConnection,
        flow: Flow,
    ) -> DecodedFrame<'f> {
        self.count += 1;
        let frame =
            if extent.placement.lacks_size { Frame::unsized_bytes(bytes) } else { Frame::split(bytes).0 };
        let side = conn.side(flow);
        let mut decoded = match side {
            Side::Client => conn.exchange.request(&mut self.decoder, frame, &mut self.tree),
            Side::Broker => self.response(frame, conn),
        };
        decoded.0.placement =
            Placement { rival: extent.placement.rival.or(decoded.0.placement.rival), ..extent.placement };
        let tools = (&mut self.decoder, &mut self.masker);
        let has_gap = extent.missing > 0 || extent.not_kept > 0;
        conn.exchange.conceal(tools, side.sends(), (frame, bytes, has_gap), &mut decoded, &mut self.tree);
        let (heading, identity) = decoded;
        DecodedFrame { number: self.count, frame, input: bytes, extent, flow, side, heading, identity }
    }

    #[inline]
    fn response(
        &mut self,
        frame: Frame<'_>,
        conn: &mut SessionConnection,
    ) -> (Heading, Identity<RequestInfo>) {
        if !conn.exchange.awaits(frame)
            && conn.has_all_requests()
            && !conn.may_be_mispaired()
            && let Some(response) = conn.exchange.response_in_turn(&mut self.decoder, frame, &mut self.tree)
        {
            return response;
        }
        conn.exchange.response(&mut self.decoder, frame, &mut self.tree)
    }

    /// Collects the topic names, the summary and the partitions of the message.
    #[inline]
    pub fn summarize(
        &mut self,
        message: &DecodedFrame<'_>,
        scope: SummaryScope,
        partitions: &mut Partitions,
    ) {
        partitions.start(&message.heading, message.has_counterpart() && self.tree.is_sound());
        self.summary.clear();
        self.add_section(message, scope, partitions);
        if self.tree.section() != (0..self.tree.nodes.len()) {
            self.add_other_sections(message, scope, partitions);
        }
        self.summary.drop_doubtful_error(&message.identity);
        if scope == SummaryScope::Groups {
            self.summary.keep_groups();
        }
    }

    #[inline]
    fn add_section(&mut self, message: &DecodedFrame<'_>, scope: SummaryScope, partitions: &mut Partitions) {
        let data = self.tree.data(message.frame.bytes);
        partitions.add_section(&self.tree, data);
        // The names come first, so that the summary of this very message has them.
        self.names.learn_with_schemas(&self.tree, data, self.decoder.catalogue());
        if scope != SummaryScope::Nothing {
            self.summary.add_section(&self.tree, data, &self.names);
        }
    }

    /// Goes through the rest of a message that has too many nodes to keep in memory at once.
    #[cold]
    fn add_other_sections(
        &mut self,
        message: &DecodedFrame<'_>,
        scope: SummaryScope,
        partitions: &mut Partitions,
    ) {
        let frame = message.frame;
        while self.decoder.next_section(frame, &mut self.tree) {
            self.add_section(message, scope, partitions);
        }
        // The sink needs the first section.
        match &message.identity {
            Identity::Request => _ = self.decoder.request(frame, &mut self.tree),
            Identity::Response(request) => _ = request.response(&mut self.decoder, frame, &mut self.tree),
            Identity::Unmatched(candidates) => {
                if let Some(best) = candidates.first() {
                    self.decoder.response(frame, best.api_key, best.version, &mut self.tree);
                }
            }
            Identity::Token | Identity::Unidentified => {}
        }
    }
}

impl DecodedFrame<'_> {
    /// Whether it is a message of the broker that answers no known request.
    pub fn is_unpaired_response(&self) -> bool {
        self.side == Side::Broker && matches!(self.identity, Identity::Unmatched(_) | Identity::Unidentified)
    }

    /// Whether its partitions can be compared with those of its response or its request.
    fn has_counterpart(&self) -> bool {
        match &self.identity {
            Identity::Request => self.heading.answered,
            Identity::Response(request) => !request.info.partitions.is_empty(),
            _ => false,
        }
    }
}
