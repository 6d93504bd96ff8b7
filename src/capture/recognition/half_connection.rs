//! One direction of a connection during recognition: chains of consecutive frames. Most messages begin with a
//! segment, so chains do, too.

use std::collections::VecDeque;

use super::weight::{self, BIT, OpenRequest};
use crate::capture::framing::{Plausibility, boundary};
use crate::input::conversation::padding::is_surely_padding;
use crate::protocol::codec::frame::{self, request_header, response_header};
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;

/// The maximum number of chains. The one with the least evidence makes room.
const MAX_CHAINS: usize = 48;
/// The maximum number of requests that are remembered as evidence. Pairing does not depend on it.
const MAX_REQUESTS: usize = 32;
/// The maximum size of a frame, in bytes. By default brokers accept no more. Larger ones are no evidence,
/// but are read once the connection is recognized.
pub(super) const MAX_FRAME_SIZE: u32 = 100 << 20;
/// The numbers of bytes at which an incomplete frame is evaluated.
const EVALUATED_AT: [usize; 2] = [40, 512];
/// The weight of a correlation id that follows the previous one, in requests and in responses.
const CONSECUTIVE_IDS: [i32; 2] = [12 * BIT, 16 * BIT];
/// The minimum number of bytes to search for a request: the size field, the header and most client ids.
const MIN_SEARCHED: usize = 32;
/// The weight of a chain followed by an invalid size.
const BROKEN: i32 = -16 * BIT;

/// A chain of consecutive frames.
#[derive(Clone, Debug)]
struct Chain {
    /// The offset of the first frame.
    start: usize,
    /// The offset of the next frame.
    at: usize,
    /// The evidence of the complete frames for being requests and for being responses.
    weights: [i32; 2],
    /// The evidence of the incomplete frame, and the number of times it was evaluated.
    under_way: ([i32; 2], usize),
    /// The number of frames, and of those that fit no request or no response.
    frames: u32,
    misfits: [u32; 2],
    /// The correlation ids of the last frame, read as a request and as a response.
    ids: Option<[i32; 2]>,
    is_broken: bool,
    /// Whether the chain begins within a segment. There, an incomplete frame is no evidence.
    is_within: bool,
}

impl Chain {
    fn new(start: usize) -> Chain {
        Chain {
            start,
            at: start,
            weights: [0; 2],
            under_way: ([0; 2], 0),
            frames: 0,
            misfits: [0; 2],
            ids: None,
            is_broken: false,
            is_within: false,
        }
    }

    fn weight(&self, direction: Direction) -> i32 {
        let place = direction as usize;
        let weight = self.weights[place].saturating_add(self.under_way.0[place]);
        // A single match by chance must not outweigh many mismatches.
        if self.misfits[place] * 8 > self.frames { weight.min(0) } else { weight }
    }

    fn has_frames(&self) -> bool {
        self.at > self.start
    }
}

/// The data that one side has sent.
#[derive(Default)]
pub(super) struct HalfConnection {
    pub bytes: Vec<u8>,
    chains: Vec<Chain>,
    requests: VecDeque<OpenRequest>,
    /// The number of bytes searched for the beginning of a request.
    searched: usize,
    /// Whether the data begins with a message.
    pub is_aligned: bool,
    /// Whether one of its frames is a valid request with a readable client id.
    pub names_client: bool,
    /// Whether one of its frames has the correlation id of a request of the other side.
    pub has_answer: bool,
    /// Whether its frames are only weighed as requests.
    pub skips_responses: bool,
    /// The number of bytes that have been [diagnosed](super::FirstRequests).
    pub diagnosed: usize,
}

impl HalfConnection {
    /// The memory that it takes, in bytes.
    pub fn memory(&self) -> usize {
        self.bytes.capacity()
            + self.chains.capacity() * size_of::<Chain>()
            + self.requests.capacity() * size_of::<OpenRequest>()
    }

    /// The requests found, newest first.
    pub fn requests(&self) -> impl DoubleEndedIterator<Item = OpenRequest> {
        self.requests.iter().copied()
    }

    /// Discards the evidence, and returns the bytes so that they can be weighed again.
    pub fn restart(&mut self) -> Vec<u8> {
        self.chains.clear();
        self.requests.clear();
        self.searched = 0;
        std::mem::take(&mut self.bytes)
    }

    /// Adds data of a segment.
    pub fn push(&mut self, bytes: &[u8]) {
        let place = self.bytes.len();
        self.bytes.extend_from_slice(bytes);
        let is_new = !self.chains.iter().any(|chain| !chain.is_broken && chain.at == place);
        if is_new && (place == 0 || !self.is_aligned) {
            if self.chains.len() == MAX_CHAINS {
                let best = |chain: &Chain| chain.weights.into_iter().max();
                let worst = (0..MAX_CHAINS).min_by_key(|index| (best(&self.chains[*index]), *index));
                self.chains.remove(worst.unwrap_or(0));
            }
            self.chains.push(Chain::new(place));
        }
    }

    /// Evaluates the frames that have arrived. `other` has the requests of the other side. `ended` means that
    /// no more data follows.
    pub fn follow(&mut self, decoder: &mut Decoder<'_>, other: &HalfConnection, ended: bool) {
        self.search(decoder.catalogue());
        let mut chains = std::mem::take(&mut self.chains);
        for chain in chains.iter_mut().filter(|chain| !chain.is_broken) {
            while let Some(rest) = self.bytes.get(chain.at..).filter(|rest| !rest.is_empty()) {
                let Ok((_, size)) = frame::size(rest) else { break };
                // A SASL token can be empty. But a run of zeros is not a chain of frames, and neither is a batch, which
                // begins with the zeros of its offset.
                let is_batch = size == 0 && rest.len() > 4 && !chain.has_frames() && !self.is_aligned;
                if size > MAX_FRAME_SIZE || rest.starts_with(&[0; 12]) || is_batch {
                    chain.is_broken = true;
                    chain.weights = chain.weights.map(|weight| weight + BROKEN);
                    break;
                }
                let whole = 4 + size as usize;
                let is_whole = rest.len() >= whole;
                let telling = EVALUATED_AT.get(chain.under_way.1).is_some_and(|least| rest.len() >= *least);
                if !is_whole && !telling && !ended {
                    break;
                }
                let frame = Frame { bytes: &rest[..whole.min(rest.len())], sized: true };
                let (as_request, request) = weight::as_request(decoder, frame);
                self.names_client = self.names_client || weight::is_named_request(decoder, frame, as_request);
                if let Ok((_, id)) = response_header(frame.content()) {
                    self.has_answer |= other.requests().any(|request| request.id == id);
                }
                let as_response = match self.skips_responses {
                    true => weight::MISFIT,
                    false => weight::as_response(decoder, frame, other.requests()),
                };
                let mut weights = [0; 2];
                weights[Direction::Request as usize] = as_request;
                weights[Direction::Response as usize] = as_response;
                if !is_whole {
                    let weights = weight::bounded(weights);
                    let looked = EVALUATED_AT.partition_point(|least| rest.len() >= *least);
                    let most = if chain.is_within { 0 } else { i32::MAX };
                    chain.under_way = (weights.map(|weight| weight.min(most)), looked);
                    break;
                }
                let is_misfit = weights.map(|weight| weight <= weight::MISFIT);
                let mut weights = weight::bounded(weights);
                chain.frames += 1;
                chain.misfits = [0, 1].map(|place| chain.misfits[place] + u32::from(is_misfit[place]));
                chain.count(frame, &mut weights);
                chain.under_way = ([0; 2], 0);
                chain.at += whole;
                for (sum, weight) in chain.weights.iter_mut().zip(weights) {
                    *sum = sum.saturating_add(weight);
                }
                if let Some(request) = request {
                    self.requests.truncate(MAX_REQUESTS - 1);
                    self.requests.push_front(request);
                }
            }
        }
        // Chains that have reached the same offset are merged into the one that began first.
        let mut at: Vec<usize> = Vec::new();
        chains.retain(|chain| {
            // No message begins here.
            let is_nothing = chain.is_broken || chain.under_way.0.iter().all(|weight| *weight < 0);
            if is_nothing && !chain.has_frames() && !self.is_aligned {
                return false;
            }
            let is_first = !at.contains(&chain.at) || !chain.has_frames();
            at.push(chain.at);
            is_first
        });
        self.chains = chains;
    }

    /// Searches for requests that begin within a segment, unless a chain has been found.
    fn search(&mut self, catalogue: &Catalogue) {
        let followed =
            |chain: &Chain| chain.has_frames() || chain.under_way.0.iter().any(|weight| *weight > 0);
        if self.is_aligned || self.chains.iter().any(followed) {
            self.searched = self.bytes.len();
            return;
        }
        while let Some(bytes) = self.bytes.get(self.searched..).filter(|bytes| bytes.len() >= MIN_SEARCHED) {
            // The first byte of nearly every size is 0, and so is the upper byte of an API key.
            let is_request = bytes[0] == 0
                && bytes[4] <= 1
// The length of the client id.
&& bytes[12] | bytes[13] != 0
                && boundary::request(catalogue, None, bytes) == Plausibility::Certain;
            if is_request && !self.chains.iter().any(|chain| chain.start == self.searched) {
                self.chains.push(Chain { is_within: true, ..Chain::new(self.searched) });
            }
            self.searched += 1;
        }
    }

    /// The chain with the most evidence for messages of this direction.
    fn best(&self, direction: Direction) -> Option<&Chain> {
        self.chains.iter().rev().max_by_key(|chain| chain.weight(direction))
    }

    /// The evidence for messages of this direction.
    pub fn weight(&self, direction: Direction) -> i32 {
        self.best(direction).map_or(0, |chain| chain.weight(direction))
    }

    /// Whether the data weighs as requests. SASL tokens alone do not count, since many short frames pass for one.
    pub fn has_requests(&self) -> bool {
        (self.names_client || !self.requests.is_empty()) && self.weight(Direction::Request) > 0
    }

    /// The number of complete frames that can be messages of this direction.
    pub fn frames(&self, direction: Direction) -> u32 {
        self.best(direction).map_or(0, |chain| chain.frames)
    }

    /// Whether there can be messages of this direction.
    pub fn has_messages(&self, direction: Direction) -> bool {
        self.best(direction).is_some_and(|chain| chain.has_frames() || chain.weight(direction) > 0)
    }

    /// The offset of the first message, if there is one.
    pub fn start(&self, direction: Direction) -> Option<usize> {
        // Small numbers in the middle of a message look like frames, but fit nothing.
        let fits = |chain: &Chain| chain.has_frames() && chain.weights[direction as usize] > weight::MISFIT;
        let is_good = |chain: &&Chain| {
            if chain.is_broken {
                chain.weight(direction) > 0 && is_surely_padding(&self.bytes[chain.at..])
            } else {
                chain.weight(direction) > 0 || fits(chain)
            }
        };
        self.best(direction).filter(is_good).map(|chain| chain.start)
    }
}

impl Chain {
    /// Adds weight for consecutive correlation ids.
    fn count(&mut self, frame: Frame<'_>, weights: &mut [i32; 2]) {
        let Ok((_, as_response)) = response_header(frame.content()) else { return };
        let as_request =
            request_header(frame.content()).map_or(as_response, |(_, header)| header.correlation_id);
        let mut ids = [0; 2];
        ids[Direction::Request as usize] = as_request;
        ids[Direction::Response as usize] = as_response;
        if let Some(last) = self.ids.replace(ids) {
            for place in 0..ids.len() {
                if last[place].checked_add(1) == Some(ids[place]) {
                    weights[place] = weights[place].saturating_add(CONSECUTIVE_IDS[place]);
                }
            }
        }
    }
}
