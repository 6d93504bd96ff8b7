//! What a connection tells the splitter about a doubtful frame, and what a capture adds to its decision.

use super::frames::FrameHandler;
use super::state::Judge;
use crate::capture::connection::{SessionConnection, Side};
use crate::capture::framing::MAX_LACKING;
use crate::capture::{Duration, PendingRequest, RequestInfo, elapsed};
use crate::input::conversation::split::{Body, Context, Outcome, Split, Window, WindowEnd};
use crate::input::conversation::{Framing, response_id};
use crate::inspect::matching::judge::answer_fit;
use crate::inspect::matching::repair::Repairer;
use crate::inspect::matching::{Fit, request};
use crate::inspect::partitions::asked_values;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::schema::Direction;

/// The maximum number of incomplete frames of a capture in which a mistake is searched, and their maximum length.
const MAX_SEARCHES: usize = 20;
const MAX_SEARCHED_LEN: usize = 16 << 10;
/// A sender that goes on after lacking no more bytes has miscounted them. With more, it has abandoned its message.
const MAX_UNWRITTEN: i32 = 16;
/// A client that disconnects later than this after the last byte of a response has waited for more.
const MIN_WAIT: Duration = Duration::from_millis(100);

impl FrameHandler<'_, '_> {
    /// Decides where the message ends that a window begins with.
    pub(super) fn find_end(&mut self, window: Window<'_>) -> Outcome {
        let side = self.conn.side(self.flow);
        let has_turns = side == Side::Broker && self.conn.has_all_requests() && !self.conn.may_be_mispaired();
        let SessionConnection { splitter, exchange, client_id, judging, .. } = &mut *self.conn;
        let context = Context {
            catalogue: self.state.catalogue,
            sender: Some(side.sends()),
            request_of: &|id| exchange.pending_request(id).map(PendingRequest::api),
            in_turn: if has_turns { exchange.pending().next().map(PendingRequest::api) } else { None },
            guesses: false,
            client_id: client_id.as_deref().map(str::as_bytes),
            last_ids: exchange.last_ids(),
        };
        let mut split = match splitter.split(context, window, judging.received()) {
            Outcome::Message(split) => split,
            other => return other,
        };
        // If no earlier request is open, the broker can only be answering this one.
        split.placement.is_delimited |=
            window.end == WindowEnd::Turn && side == Side::Client && exchange.waiting() == 0;
        if !split.has_size() && self.answers_lost_request(window) {
            return Outcome::AsStated;
        }
        if !self.is_over(&split, window) {
            return if window.end == WindowEnd::Turn { Outcome::Unfinished } else { Outcome::AsStated };
        }
        split.placement.lacks_size = !split.has_size();
        self.conn.splitter.learn(side.sends(), split.framing);
        Outcome::Message(split)
    }

    /// How well a frame matches the layout that its header calls for, if that is known.
    pub(super) fn fit(&self, frame: Frame<'_>) -> Option<Fit> {
        match self.conn.side(self.flow) {
            Side::Client => request(self.state.catalogue, frame).map(|found| found.fit),
            Side::Broker => answer_fit(self.state.catalogue, frame, self.request_of(frame)?.api()),
        }
    }

    /// Whether a size field is followed by the correlation id of a request that fell into a gap. The size can equal the
    /// id of a later request by chance.
    fn answers_lost_request(&self, window: Window<'_>) -> bool {
        let previous = self.conn.exchange.last_ids()[Direction::Response as usize];
        let after_size = response_id(Frame { bytes: window.bytes, sized: true });
        let awaited = response_id(Frame::unsized_bytes(window.bytes));
        self.conn.side(self.flow) == Side::Broker
            && self.conn.may_be_mispaired()
            && !self.conn.splitter.distrusts(Direction::Response)
            && previous.is_some()
            && previous < after_size
            && after_size < awaited
    }

    /// Whether the sender has written all that it meant to. Otherwise the message lacks bytes, which a capture reports as
    /// such.
    fn is_over(&self, split: &Split, window: Window<'_>) -> bool {
        let Framing::Off(lacking @ 1..) = split.framing else { return true };
        let frame = Frame { bytes: &window.bytes[..split.len], sized: true };
        match split.body {
            Body::Complete => true,
            _ if lacking as u64 > MAX_LACKING => false,
            Body::Truncated if split.placement.is_delimited => lacking <= MAX_UNWRITTEN,
            Body::Truncated => {
                window.end == WindowEnd::Input
                    && !self.is_cut_off_by_client()
                    && !self.lacks_only_zeros(frame, lacking)
                    && self.has_mistake(frame)
            }
            Body::Other => split.placement.is_delimited || split.len <= MAX_SEARCHED_LEN,
        }
    }

    /// Whether the client left while the broker was writing, which explains an incomplete response. A broker that still
    /// sends FIN was able to write everything.
    fn is_cut_off_by_client(&self) -> bool {
        let Some(end) = self.conn.end else { return false };
        let responses = &self.conn.flows[self.flow];
        self.conn.side(self.flow) == Side::Broker
            && end.flow != self.flow
            && !responses.is_finished
            && elapsed(responses.fed_at, end.packet.time).is_some_and(|wait| wait < MIN_WAIT)
    }

    /// Whether zeros up to its size would make a frame a valid message, so that it is plainly truncated.
    ///
    /// A broker writes the empty tagged fields after the records of a Fetch response separately, so captures often
    /// end before them. The search for a mistake would take long, and find none (`MAKE=--mixed benches/captures.sh`).
    fn lacks_only_zeros(&self, frame: Frame<'_>, lacking: i32) -> bool {
        let filled = [frame.bytes, &vec![0; lacking as usize]].concat();
        let judge = &mut *self.state.judge.borrow_mut();
        self.decode(Frame { bytes: &filled, sized: true }, judge).is_some() && judge.tree.is_sound()
    }

    /// Whether a frame that is shorter than its size says is more likely one with mistakes than a truncated one.
    fn has_mistake(&self, frame: Frame<'_>) -> bool {
        let judge = &mut *self.state.judge.borrow_mut();
        if judge.searches >= MAX_SEARCHES || frame.bytes.len() > MAX_SEARCHED_LEN {
            return false;
        }
        let Some(Heading { direction, api_key: Some(key), api_version: Some(version), .. }) =
            self.decode(frame, judge)
        else {
            return false;
        };
        judge.searches += 1;
        let asked = self
            .request_of(frame)
            .map(|request| asked_values(request.api_key, request.correlation_id, &request.info.partitions));
        let mut repairer = Repairer::new(self.state.catalogue);
        repairer.asked = asked.as_ref();
        !repairer.frame(frame.bytes, frame, (direction, key, version)).explanations.is_empty()
    }

    /// Decodes a frame into the tree of `judge`. Returns `None` if its layout is unknown, or too much has been judged.
    fn decode(&self, frame: Frame<'_>, judge: &mut Judge<'_>) -> Option<Heading> {
        if !self.conn.judging.spend(frame.bytes.len()) {
            return None;
        }
        let heading = match self.conn.side(self.flow) {
            Side::Client => judge.decoder.request(frame, &mut judge.tree),
            Side::Broker => self.request_of(frame)?.response(&mut judge.decoder, frame, &mut judge.tree),
        };
        heading.header_version.is_some().then_some(heading)
    }

    /// The request that a frame answers, if it is one of the broker.
    pub(super) fn request_of(&self, frame: Frame<'_>) -> Option<&PendingRequest<RequestInfo>> {
        match self.conn.side(self.flow) {
            Side::Client => None,
            Side::Broker => self.conn.exchange.pending_request(response_id(frame)?),
        }
    }
}
