//! From the frames of a direction to messages.

use super::state::Judge;
use super::{SessionState, Sink};
use crate::capture::connection::{FrameExtent, MAX_RESPONSE_WAIT, ReleaseCondition, SessionConnection, Side};
use crate::capture::framing::{
    CapturedFrame, Completeness, Expected, Foreign, FrameReceiver, Plausibility, SkipReason, Skipped,
    boundary,
};
use crate::capture::note::CaptureNote;
use crate::capture::tcp::{ConnectionId, Flow};
use crate::capture::{GapKind, Period};
use crate::input::conversation::response_id;
use crate::input::conversation::split::{Outcome, Window};
use crate::inspect::matching::Grade;
use crate::protocol::codec::frame::{self, request_header};
use crate::protocol::decode::Frame;

/// Receives the frames of a direction.
pub(super) struct FrameHandler<'f, 'c> {
    pub state: &'f mut SessionState<'c>,
    pub output: &'f mut dyn Sink,
    pub conn: &'f mut SessionConnection,
    pub flow: Flow,
}

impl FrameReceiver for FrameHandler<'_, '_> {
    fn expected(&self) -> Expected {
        let tokens = match self.conn.side(self.flow) {
            Side::Client => self.conn.exchange.expects_tokens(),
            Side::Broker => self.conn.exchange.expects_token_responses(),
        };
        if tokens { Expected::Sizes } else { Expected::Messages }
    }

    fn judge(&self, beginning: &[u8]) -> Plausibility {
        let plausible = match self.conn.side(self.flow) {
            Side::Client => {
                let known = self.conn.client_id.as_deref().map(str::as_bytes);
                boundary::request(self.state.catalogue, known, beginning)
            }
            Side::Broker => {
                let is_pending = |id| self.conn.exchange.expects(id);
                boundary::response(self.conn.client_id.is_some().then_some(is_pending), beginning)
            }
        };
        if self.conn.is_forced { plausible.max(Plausibility::Possible) } else { plausible }
    }

    fn is_known(&self) -> bool {
        self.conn.has_frames
    }

    fn is_sound(&self, frame: &[u8]) -> Option<bool> {
        if self.conn.side(self.flow) == Side::Client {
            return None;
        }
        let frame = Frame { bytes: frame, sized: true };
        let request = self.conn.exchange.pending_request(response_id(frame)?)?;
        if !self.conn.judging.spend(frame.bytes.len()) {
            return None;
        }
        let Judge { decoder, tree, .. } = &mut *self.state.judge.borrow_mut();
        request.response(decoder, frame, tree);
        Some(tree.is_sound())
    }

    fn distrusts_sizes(&self) -> bool {
        self.conn.splitter.distrusts(self.conn.side(self.flow).sends())
    }

    fn expects_several(&self) -> bool {
        self.conn.side(self.flow) == Side::Client || self.conn.exchange.waiting() > 1
    }

    fn api_of(&self, beginning: &[u8]) -> Option<(i16, i16)> {
        let frame = Frame { bytes: beginning, sized: true };
        if self.conn.side(self.flow) == Side::Broker {
            return Some(self.request_of(frame)?.api());
        }
        let (_, header) = request_header(frame.content()).ok()?;
        Some((header.api_key, header.api_version))
    }

    fn agrees_with_size(&self, frame: &[u8]) -> bool {
        self.fit(Frame { bytes: frame, sized: true })
            .is_some_and(|fit| matches!(fit.grade, Grade::Cut | Grade::Sound))
    }

    fn split(&mut self, window: Window<'_>) -> Outcome {
        self.find_end(window)
    }

    fn judge_header(&self, content: &[u8]) -> Plausibility {
        if self.conn.side(self.flow) == Side::Client {
            let known = self.conn.client_id.as_deref().map(str::as_bytes);
            return boundary::request_header(self.state.catalogue, known, content).min(Plausibility::Likely);
        }
        if self.conn.may_be_mispaired() || self.conn.client_id.is_none() {
            return Plausibility::Possible;
        }
        match response_id(Frame::unsized_bytes(content)) {
            Some(id) if self.conn.exchange.expects(id) => Plausibility::Likely,
            None if self.conn.exchange.waiting() > 0 => Plausibility::Undecided,
            _ => Plausibility::No,
        }
    }

    fn frame(&mut self, captured: &CapturedFrame<'_>) {
        if self.output.is_done() {
            return;
        }
        if !self.conn.has_frames {
            self.conn.has_frames = true;
            self.report_beginning(captured);
        }
        let mut extent = extent_of(captured);
        if let Some(records) = &mut self.conn.encryption.record_packets {
            records[self.flow].complete(&mut extent);
        }
        match self.conn.side(self.flow) {
            Side::Client => self.request(captured.frame(), &extent),
            Side::Broker => self.response(captured.frame(), &extent),
        }
    }

    fn skipped(&mut self, skipped: &Skipped<'_>) {
        self.conn.doubts.is_garbled |= skipped.reason != SkipReason::Midway;
        if self.conn.flows[self.flow].has_gap {
            let period = Period::covering(skipped.packet.time, self.state.progress.framed_at);
            self.state.report_gap(self.conn, self.flow, GapKind::Messages, period, self.output);
            self.conn.doubts.lacks_response |= self.conn.side(self.flow) == Side::Broker;
        }
        let (from, to) = self.conn.endpoints(self.flow);
        let note = CaptureNote::Skipped {
            connection: self.conn.number,
            from,
            to,
            length: skipped.length,
            reason: skipped.reason,
            packet: skipped.packet,
        };
        // Before the first frame it is unknown whether the connection is Kafka.
        if self.conn.has_frames || skipped.length > 0 && !self.conn.is_foreign() {
            self.output.see_note(&note);
        }
    }

    fn foreign(&mut self, foreign: &Foreign<'_>) {
        let (from, to) = self.conn.endpoints(self.flow);
        let name = crate::protocol::decode::frame::bad_size(foreign.first, 4).flatten();
        let was_kafka = self.conn.has_frames;
        self.conn.set_foreign();
        if was_kafka || name.is_some() {
            self.output.see_note(&CaptureNote::Foreign {
                connection: self.conn.number,
                from,
                to,
                name,
                was_kafka,
                packet: foreign.packet.number,
            });
        }
    }
}

impl FrameHandler<'_, '_> {
    /// Says what preceded the first frame of the connection.
    fn report_beginning(&mut self, first: &CapturedFrame<'_>) {
        if let Some(note) = self.conn.preamble_note() {
            self.output.see_note(&note);
        }
        if !self.conn.opening.client_is_known {
            let before = Period::covering(None, first.first.time);
            self.state.report_gap(self.conn, self.flow, GapKind::Beginning, before, self.output);
        }
    }

    /// Passes on a frame of the client, in its place among the responses that were captured before it.
    fn request(&mut self, frame: Frame<'_>, extent: &FrameExtent) {
        if !self.conn.deferred.is_empty()
            && !self.conn.exchange.expects_tokens()
            && let Ok((_, header)) = request_header(frame.content())
        {
            // Clients increment correlation ids, so requests with lower ones precede this one.
            self.state.release(self.conn, ReleaseCondition::IdsBelow(header.correlation_id), self.output);
        }
        self.state.frame(frame.bytes, extent, self.conn, self.flow, self.output);
        // More requests can follow in the same packet.
        let overdue = self.state.progress.processed.saturating_sub(MAX_RESPONSE_WAIT);
        self.state.release(self.conn, ReleaseCondition::DeferredUntil(overdue), self.output);
        self.search_responses();
    }

    /// Passes on a frame of the broker, unless its request can still arrive.
    fn response(&mut self, frame: Frame<'_>, extent: &FrameExtent) {
        if !self.conn.must_wait(frame) {
            return self.state.frame(frame.bytes, extent, self.conn, self.flow, self.output);
        }
        let condition = if self.may_have_late_request(frame) {
            self.state.schedule_release(ConnectionId(self.conn.number));
            self.state.release_condition(self.conn)
        } else {
            ReleaseCondition::All
        };
        self.conn.deferred.push(frame.bytes, extent.clone(), self.state.progress.processed);
        self.state.release(self.conn, condition, self.output);
    }

    /// Whether the request of a response can be delayed by a missing segment or by a search for the next message.
    fn may_have_late_request(&self, response: Frame<'_>) -> bool {
        self.conn.may_have_late_requests()
            && (self.conn.doubts.has_late_requests
                || !self.conn.deferred.is_empty()
                || self.is_searched(!self.flow, response))
    }

    /// Whether the request of a response can be among the client's bytes that are being searched for the next
    /// message.
    fn is_searched(&self, client: Flow, response: Frame<'_>) -> bool {
        let searched = self.conn.flows[client].searched();
        let Some(id) = response.content().first_chunk::<4>() else { return false };
        if !self.conn.judging.spend(searched.len()) {
            return true;
        }
        let known = self.conn.client_id.as_deref().map(str::as_bytes);
        // The correlation id follows the size, the API key and the API version.
        searched.windows(12).enumerate().filter(|(_, head)| head.ends_with(id)).any(|(at, head)| {
            let size = frame::size(head).map_or(0, |(_, size)| size as usize);
            let frame = searched[at..].get(..size.saturating_add(4));
            frame.is_some_and(|frame| {
                boundary::request(self.state.catalogue, known, frame) != Plausibility::No
            })
        })
    }

    /// Repeats the search for responses, which are found by the correlation ids of their requests.
    fn search_responses(&mut self) {
        let flow = !self.flow;
        let Some(mut framer) = self.conn.take_framer(flow) else { return };
        let mut frames =
            FrameHandler { state: &mut *self.state, output: &mut *self.output, conn: &mut *self.conn, flow };
        framer.search_again(&mut frames);
        self.conn.put_framer(flow, framer);
    }
}

fn extent_of(captured: &CapturedFrame<'_>) -> FrameExtent {
    let contiguous = captured.frame().bytes.len();
    let size = captured.length().unwrap_or(contiguous as u64);
    FrameExtent {
        size,
        placement: captured.placement,
        missing: size.saturating_sub(captured.known() as u64 + captured.not_kept),
        not_kept: captured.not_kept,
        is_cut: captured.completeness == Completeness::Truncated && captured.known() == contiguous,
        first: captured.first,
        last: captured.last,
        other_packets: captured.between.into(),
    }
}
