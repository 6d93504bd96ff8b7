//! From the frames of a direction to messages.

use super::{Messages, Sink};
use crate::capture::connection::{
    Connection, FrameData, MAX_RESPONSE_WAIT, RESPONSE_WAIT, ReleaseCondition, Side,
};
use crate::capture::framing::{
    CapturedFrame, Completeness, Expected, Foreign, FrameReceiver, Plausibility, SkipReason, Skipped,
    boundary,
};
use crate::capture::note::CaptureNote;
use crate::capture::recognition::is_little_endian_request;
use crate::capture::tcp::{ConnectionId, Flow};
use crate::capture::{GapKind, Stretch};
use crate::input::conversation::response_id;
use crate::protocol::codec::frame::{self, request_header};
use crate::protocol::decode::Frame;
use crate::protocol::schema::Rules;

/// Receives the frames of a direction.
pub(super) struct FrameHandler<'f, 'c> {
    pub messages: &'f mut Messages<'c>,
    pub output: &'f mut dyn Sink,
    pub conn: &'f mut Connection,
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
                boundary::request(self.messages.catalogue, known, beginning)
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
        if !self.conn.may_judge(frame.bytes.len()) {
            return None;
        }
        let (decoder, tree) = &mut *self.messages.judge.borrow_mut();
        request.response(decoder, frame, tree);
        Some(tree.is_sound())
    }

    fn is_whole_message(&self, frame: &[u8]) -> bool {
        let frame = Frame::unsized_bytes(Frame { bytes: frame, sized: true }.content());
        let (decoder, tree) = &mut *self.messages.judge.borrow_mut();
        let request = response_id(frame).and_then(|id| self.conn.exchange.pending_request(id));
        let heading = match (self.conn.side(self.flow), request) {
            (Side::Client, _) => decoder.request(frame, tree),
            (Side::Broker, Some(request)) => request.response(decoder, frame, tree),
            (Side::Broker, None) => return false,
        };
        let is_unpadded = |(key, version)| Rules::get().padding(heading.direction, key, version).is_none();
        heading.header_version.is_some()
            && tree.is_sound()
            && heading.api_key.zip(heading.api_version).is_some_and(is_unpadded)
    }

    fn judge_little_endian(&self, beginning: &[u8]) -> Plausibility {
        let Ok((rest, size)) = frame::size(beginning) else { return Plausibility::Undecided };
        let content = &rest[..rest.len().min(size.swap_bytes() as usize)];
        match self.conn.side(self.flow) {
            Side::Client if is_little_endian_request(self.messages.catalogue, beginning) => {
                Plausibility::Certain
            }
            _ => self.judge(&[&size.to_le_bytes(), content].concat()),
        }
    }

    fn frame(&mut self, captured: &CapturedFrame<'_>) {
        if self.output.is_done() {
            return;
        }
        if !std::mem::replace(&mut self.conn.has_frames, true) {
            if let Some(note) = self.conn.preamble_note() {
                self.output.see_note(&note);
            }
            if !self.conn.opening().client_is_known {
                let before = Stretch::new(None, captured.first.time);
                self.messages.report_gap(self.conn, self.flow, GapKind::Beginning, before, self.output);
            }
        }
        let frame = captured.frame();
        let size = captured.length().unwrap_or(frame.bytes.len() as u64);
        let CapturedFrame { not_kept, first, last, .. } = *captured;
        let missing = size.saturating_sub(captured.known() as u64 + not_kept);
        let is_cut =
            captured.completeness == Completeness::Truncated && captured.known() == frame.bytes.len();
        let data = FrameData { bytes: frame.bytes, size, missing, not_kept, is_cut, first, last };
        if self.conn.side(self.flow) == Side::Client {
            let broker = self.flow.other();
            if self.conn.has_deferred()
                && !self.conn.exchange.expects_tokens()
                && let Ok((_, header)) = request_header(frame.content())
            {
                // Clients increment correlation ids, so requests with lower ones precede this one.
                let condition = ReleaseCondition::IdsBelow(header.correlation_id);
                self.messages.release(self.conn, broker, condition, self.output);
            }
            self.messages.frame(&data, self.conn, self.flow, self.output);
            // More requests can follow in the same packet.
            let condition =
                ReleaseCondition::DeferredUntil(self.messages.packets.saturating_sub(MAX_RESPONSE_WAIT));
            self.messages.release(self.conn, broker, condition, self.output);
            self.search_responses();
        } else if self.conn.must_wait(frame) {
            // The request can be delayed by a missing segment or by a search for the next message.
            let condition = match self.may_have_late_requests(frame) {
                true => self.messages.release_condition(self.conn, self.flow),
                false => ReleaseCondition::All,
            };
            self.conn.defer(&data, self.messages.packets);
            if condition != ReleaseCondition::All {
                let id = ConnectionId(self.conn.number);
                self.messages.response_waits.push_back((self.messages.packets + RESPONSE_WAIT, id));
            }
            self.messages.release(self.conn, self.flow, condition, self.output);
        } else {
            self.messages.frame(&data, self.conn, self.flow, self.output);
        }
    }

    fn skipped(&mut self, skipped: &Skipped<'_>) {
        self.conn.is_garbled |= skipped.reason != SkipReason::Midway;
        if self.conn.has_gap[self.flow.index()] {
            let stretch = Stretch::new(skipped.packet.time, self.messages.framed);
            self.messages.report_gap(self.conn, self.flow, GapKind::Messages, stretch, self.output);
            self.conn.lacks_response |= self.conn.side(self.flow) == Side::Broker;
        }
        let (from, to) = self.conn.endpoints(self.flow);
        let note = CaptureNote::Skipped {
            connection: self.conn.number,
            from,
            to,
            length: skipped.length,
            reason: skipped.reason,
            packet: skipped.packet.number,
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
            let (connection, packet) = (self.conn.number, foreign.packet.number);
            self.output.see_note(&CaptureNote::Foreign { connection, from, to, name, packet });
        }
    }
}

impl FrameHandler<'_, '_> {
    /// Whether the request of a response can still arrive.
    fn may_have_late_requests(&self, response: Frame<'_>) -> bool {
        let client = self.flow.other();
        self.conn.may_have_late_requests(client)
            && (self.conn.has_late_requests || self.conn.has_deferred() || self.is_searched(client, response))
    }

    /// Whether the request of a response can be among the client's bytes that are being searched for the next
    /// message.
    fn is_searched(&self, client: Flow, response: Frame<'_>) -> bool {
        let searched = self.conn.searched(client);
        let Some(id) = response.content().first_chunk::<4>() else { return false };
        if !self.conn.may_judge(searched.len()) {
            return true;
        }
        let known = self.conn.client_id.as_deref().map(str::as_bytes);
        // The correlation id follows the size, the API key and the API version.
        searched.windows(12).enumerate().filter(|(_, head)| head.ends_with(id)).any(|(at, head)| {
            let size = frame::size(head).map_or(0, |(_, size)| size as usize);
            let frame = searched[at..].get(..size.saturating_add(4));
            frame.is_some_and(|frame| {
                boundary::request(self.messages.catalogue, known, frame) != Plausibility::No
            })
        })
    }

    /// Repeats the search for responses, which are found by the correlation ids of their requests.
    fn search_responses(&mut self) {
        let flow = self.flow.other();
        let Some(mut framer) = self.conn.take_framer(flow) else { return };
        let mut frames = FrameHandler {
            messages: &mut *self.messages,
            output: &mut *self.output,
            conn: &mut *self.conn,
            flow,
        };
        framer.search_again(&mut frames);
        self.conn.put_framer(flow, framer);
    }
}
