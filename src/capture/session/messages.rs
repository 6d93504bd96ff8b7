//! The steps of each message, from its complete frame to the sink.

use super::decoding::{DecodedFrame, SummaryScope};
use super::rules::ViolationPlace;
use super::{KeptSummaries, SessionState, Sink};
use crate::capture::connection::{FrameExtent, SessionConnection};
use crate::capture::dropped::Loss;
use crate::capture::exchange::Question;
use crate::capture::tcp::Flow;
use crate::capture::{DEFAULT_REBALANCE_TIMEOUT_MS, Identity, Latency, Message, PendingRequest, Side};
use crate::input::made_up::TlsMark;
use crate::protocol::api_keys::{FETCH, JOIN_GROUP, SHARE_FETCH, SYNC_GROUP};
use crate::protocol::layout::{Kind, Node};
use crate::protocol::tree::Tree;

impl SessionState<'_> {
    /// Decodes a frame and passes it to the output. `bytes` are those up to its first gap.
    pub(super) fn frame(
        &mut self,
        bytes: &[u8],
        extent: &FrameExtent,
        conn: &mut SessionConnection,
        flow: Flow,
        output: &mut dyn Sink,
    ) {
        let message = self.current.decode(bytes, extent, conn, flow);
        self.record_losses(&message, conn);
        let question = self.pair(&message, conn, output);
        let keeps_summary = self.keeps_summary(&message);
        let scope = self.summary_scope(&message, keeps_summary, output);
        self.current.summarize(&message, scope, &mut self.rules.partitions);
        self.check_rules(&message, conn);
        let own_client_id = message.heading.client_id(message.frame);
        let is_awaited =
            message.side == Side::Client && self.await_answer(&message, own_client_id, keeps_summary, conn);
        let place = ViolationPlace::of(&message, question);
        self.pass_on(message, own_client_id, question, conn, output);
        self.rules.report(place, conn, output);
        if is_awaited {
            self.limit_requests(conn, output);
        }
    }

    /// Records it if the message is incomplete or unpaired because memory was short.
    #[inline]
    fn record_losses(&mut self, message: &DecodedFrame<'_>, conn: &SessionConnection) {
        if message.extent.not_kept > 0 {
            self.lose(Loss::Message);
        }
        let has_request = matches!(message.identity, Identity::Response(_));
        if conn.doubts.has_given_up && message.side == Side::Broker && !has_request {
            self.lose(Loss::Request);
        }
    }

    /// Ends the wait for a message of the broker. Returns the request or the SASL token that it answers.
    #[inline]
    fn pair(
        &mut self,
        message: &DecodedFrame<'_>,
        conn: &mut SessionConnection,
        output: &mut dyn Sink,
    ) -> Option<Question> {
        let request = match &message.identity {
            Identity::Response(request) => request,
            Identity::Token if message.side == Side::Broker => return conn.exchange.take_token(),
            _ => return None,
        };
        // Without a gap, the responses to earlier requests can still come, out of order.
        if conn.doubts.lacks_response {
            self.report_overtaken(conn, output);
            conn.doubts.lacks_response = false;
        }
        conn.request_infos.release(&request.info);
        let tree = &self.current.tree;
        if tree.is_sound() {
            self.brokers.learn(request.api_key, tree, tree.data(message.frame.bytes));
        }
        Some(Question { number: request.number, end: request.end })
    }

    /// Whether the message is a request whose summary is kept for its response.
    #[inline]
    fn keeps_summary(&self, message: &DecodedFrame<'_>) -> bool {
        message.side == Side::Client
            && match self.settings.kept_summaries {
                KeptSummaries::None => false,
                KeptSummaries::Groups => self.current.tree.may_name_groups(),
                KeptSummaries::All => true,
            }
    }

    /// Decides how much of the summary is made here. The relay makes most summaries in the thread of its sink.
    #[inline]
    fn summary_scope(
        &self,
        message: &DecodedFrame<'_>,
        keeps_summary: bool,
        output: &mut dyn Sink,
    ) -> SummaryScope {
        if output.needs_summary(message.frame, &self.current.tree) {
            SummaryScope::Everything
        } else if !keeps_summary {
            SummaryScope::Nothing
        } else if self.settings.kept_summaries == KeptSummaries::Groups {
            SummaryScope::Groups
        } else {
            SummaryScope::Everything
        }
    }

    /// Passes the message to the output, which may swap its tree for another one. This consumes the frame, so that no
    /// later step can read values through that tree.
    #[inline]
    fn pass_on(
        &mut self,
        message: DecodedFrame<'_>,
        own_client_id: Option<&str>,
        question: Option<Question>,
        conn: &SessionConnection,
        output: &mut dyn Sink,
    ) {
        let extent = message.extent;
        let (from, to) = conn.endpoints(message.flow);
        let client_id = match &message.identity {
            Identity::Request => own_client_id,
            Identity::Response(request) => request.info.client_id.as_deref(),
            _ => own_client_id.or(conn.client_id.as_deref().filter(|id| !id.is_empty())),
        };
        let lacks_rest = extent.is_cut || extent.missing > 0 && conn.flows[message.flow].has_final_gap;
        let is_unfinished = lacks_rest && self.progress.is_at_end && conn.end.is_none();
        // A large size that was never reached can be characters of a secret. The numbers that follow from it would tell them.
        let is_size_secret = lacks_rest && self.current.tree.hides_size();
        let (size, missing) =
            if is_size_secret { (extent.size - extent.missing, 0) } else { (extent.size, extent.missing) };
        let mut shown = Message {
            number: message.number,
            connection: conn.number,
            from,
            to,
            proxied_client: conn.proxy.real_client(),
            direction: message.side.sends(),
            first: extent.first,
            last: extent.last,
            other_packets: &extent.other_packets,
            files: &[],
            frame: message.frame,
            input: message.input,
            size,
            missing,
            not_kept: extent.not_kept,
            interrupted_by: if extent.is_cut { conn.end.map(|end| conn.side(end.flow)) } else { None },
            is_unfinished,
            heading: &message.heading,
            identity: &message.identity,
            response_to: question.map(|question| question.number),
            is_unsolicited: message.is_unpaired_response() && conn.has_all_requests(),
            is_encrypted: conn.encryption.is_used || conn.opening.tls_mark == Some(TlsMark::Used),
            may_be_encrypted: conn.opening.tls_mark == Some(TlsMark::Possible),
            was_malformed: None,
            other_half: None,
            first_leg: None,
            origin: None,
            diagnosis: None,
            client_id,
            latency: Latency::between(question.and_then(|question| question.end), extent.first, extent.last),
            tree: &mut self.current.tree,
            summary: &self.current.summary,
        };
        // A sink that fails says so with `is_done`.
        _ = output.message(&mut shown, &self.current.names);
    }

    /// Keeps what the broker's answer to a message of the client will need. Returns whether a request is now pending.
    #[inline]
    fn await_answer(
        &mut self,
        message: &DecodedFrame<'_>,
        client_id: Option<&str>,
        keeps_summary: bool,
        conn: &mut SessionConnection,
    ) -> bool {
        let end = message.extent.last.time;
        if matches!(message.identity, Identity::Token) {
            conn.exchange.remember_token(Question { number: message.number, end });
            return false;
        }
        conn.doubts.is_garbled |= message.heading.correlation_id.is_none();
        if !matches!(message.identity, Identity::Request) {
            return false;
        }
        // If the request is truncated within its header, the client id is unknown.
        if conn.client_id.is_none() && (message.extent.missing == 0 || client_id.is_some()) {
            conn.client_id = Some(client_id.unwrap_or_default().into());
        }
        let Some(request) = PendingRequest::of(&message.heading, message.number, end) else { return false };
        if !message.heading.answered {
            conn.exchange.remember_unwanted(request);
            return false;
        }
        let summary = keeps_summary.then_some(&self.current.summary);
        let mut info = conn.request_infos.create(client_id, summary, self.rules.partitions.asked());
        info.max_wait_ms = max_wait_ms(request.api_key, &self.current.tree, message.frame.bytes);
        conn.exchange.remember(request.with(info));
        true
    }
}

/// The time for which a broker may hold a request. Its field is among the first of the body, so the search is short.
#[inline]
fn max_wait_ms(api_key: i16, tree: &Tree, frame: &[u8]) -> Option<i32> {
    let field = |name: &str| {
        let is_it = |node: &&Node| node.kind() == Kind::Int && &*tree.field_of(node).name == name;
        tree.nodes.iter().find(is_it)?.int(frame).try_into().ok()
    };
    match api_key {
        FETCH | SHARE_FETCH => field("MaxWaitMs"),
        JOIN_GROUP => field("RebalanceTimeoutMs").or_else(|| field("SessionTimeoutMs")),
        SYNC_GROUP => Some(DEFAULT_REBALANCE_TIMEOUT_MS),
        _ => None,
    }
}
