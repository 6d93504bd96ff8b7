//! The messages that can begin at an offset, judged by their headers and by the conversation so far.

use super::framing::{Framing, Habits};
use crate::inspect::matching::judge::{answer_fit, client_id, filling_response};
use crate::inspect::matching::{Fit, names_client, request};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::codec::frame::{self, request_header, response_header};
use crate::protocol::codec::primitive::parsed;
use crate::protocol::decode::Frame;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;

/// The evidence from the client id of an earlier request.
pub(super) const SAME_CLIENT: i32 = 32;
/// The evidence from a correlation id that is one more than the sender's previous one.
const NEXT_ID: i32 = 12;

/// The most that a header counts for if it does not continue the conversation. Small numbers before the name of a topic
/// look like the request of a new client.
pub(super) const MAX_OF_STRANGER: i32 = 16;
/// Many bodies begin with a count up to this one.
const MAX_USUAL_COUNT: i32 = 3;
/// A longer client id is no evidence for a request of an unknown API.
const MAX_USUAL_CLIENT_ID: usize = 1024;

/// An API key and a version.
pub(crate) type Api = (i16, i16);

/// What the conversation so far says about its next message.
#[derive(Clone, Copy)]
pub(crate) struct Context<'c> {
    pub catalogue: &'c Catalogue,
    /// The direction of all bytes, if a capture or the user says it.
    pub sender: Option<Direction>,
    /// The API of the request that waits for a correlation id.
    pub request_of: &'c dyn Fn(i32) -> Option<Api>,
    /// The API of a response with any other correlation id: the one that is due, or that the user has specified.
    pub in_turn: Option<Api>,
    /// Whether to try all layouts on a response without a request.
    pub guesses: bool,
    /// The client id of the previous request. Null counts as empty.
    pub client_id: Option<&'c [u8]>,
    /// The correlation ids of the previous request and of the previous response.
    pub last_ids: [Option<i32>; 2],
}

/// What a message is to its conversation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    Request,
    /// The response to the request with its correlation id.
    Answer,
    /// The response that is due, with another correlation id.
    InTurn,
    /// A response without a request, or no message at all.
    Unknown,
}

/// One interpretation of the first bytes of a message.
#[derive(Clone, Copy)]
pub(super) struct Header<'c> {
    /// The bytes from the start of the message to the end of the window.
    pub from: Frame<'c>,
    pub role: Role,
    pub api: Option<Api>,
    pub id: i32,
    pub evidence: i32,
}

/// The state of a conversation under an interpretation that is still being weighed.
#[derive(Clone, Copy)]
pub(super) struct Outlook<'c> {
    pub context: Context<'c>,
    pub habits: Habits,
    /// A request that the context does not have yet, with its correlation id.
    pub asked: Option<(i32, Api)>,
    /// The correlation id of a request that the context still takes for open.
    pub answered: Option<i32>,
}

impl<'c> Outlook<'c> {
    /// The state after a message.
    pub fn after(mut self, header: &Header<'c>, framing: Framing) -> Outlook<'c> {
        self.habits.learn(header.sender(), framing);
        self.context.last_ids[header.sender() as usize] = Some(header.id);
        match header.role {
            Role::Request => {
                self.asked = header.api.map(|api| (header.id, api));
                self.context.client_id = Some(client_id(header.from).unwrap_or_default());
                self.answered.take_if(|id| *id == header.id);
            }
            Role::Answer => self.answered = Some(header.id),
            Role::InTurn | Role::Unknown => {}
        }
        self
    }

    /// The ways in which bytes can begin with a header, with or without a size field.
    pub fn headers(&self, bytes: &'c [u8]) -> impl Iterator<Item = Header<'c>> + use<'c> {
        let sized = Frame { bytes, sized: true };
        let bare = Frame::unsized_bytes(bytes);
        let response = self.answer(sized).or_else(|| self.unknown(sized));
        let lacks_sizes = self.context.guesses && self.habits.of(Direction::Response) == Framing::Missing;
        // Sooner or later, the size of a response equals an awaited id. A body hardly ever begins with one. But a broker
        // answers in order, so the id that is due stays a candidate.
        let has_size_and_id = sized.has_plausible_size()
            && self.habits.of(Direction::Response) == Framing::Correct
            && response.is_some_and(|header| header.role == Role::Answer && header.id > MAX_USUAL_COUNT);
        let is_due = |bare: &Header<'_>| response.is_some_and(|sized| bare.id < sized.id);
        let bare_response = self
            .answer(bare)
            .filter(|bare| !has_size_and_id || is_due(bare))
            .or_else(|| self.unknown(bare).filter(|header| lacks_sizes && header.evidence > 0));
        [self.request(sized), response, self.request(bare), bare_response].into_iter().flatten()
    }

    /// Whether a header continues the conversation: it answers a request, or has the client id of the previous one.
    pub fn knows(&self, header: &Header<'c>) -> bool {
        match header.role {
            Role::Answer => true,
            Role::Request => self.context.client_id == Some(client_id(header.from).unwrap_or_default()),
            Role::InTurn | Role::Unknown => false,
        }
    }

    /// The evidence for the likeliest header.
    pub fn evidence(&self, bytes: &'c [u8]) -> i32 {
        let limited = |header: Header<'c>| {
            if self.knows(&header) { header.evidence } else { header.evidence.min(MAX_OF_STRANGER) }
        };
        self.headers(bytes).map(limited).max().unwrap_or(0)
    }

    fn request(&self, from: Frame<'c>) -> Option<Header<'c>> {
        if self.context.sender == Some(Direction::Response) {
            return None;
        }
        let stated = parsed(request_header(from.content()))?;
        let api = (stated.api_key, stated.api_version);
        let is_known = self.is_known(api);
        let of_api = match api {
            _ if !is_known => -12,
            // Any small int32 is the key and a version of Produce.
            (PRODUCE, 0) => -6,
            (PRODUCE, _) => 4,
            _ => 16,
        };
        let known_client = self.context.client_id;
        let of_client = match parsed(frame::client_id(from.content())) {
            Some(Some(id @ [_, _, ..])) if known_client == Some(id) => SAME_CLIENT,
            Some(Some(id @ [_])) if known_client == Some(id) => SAME_CLIENT / 2,
            // Two letters are the length of a very long id, so a text would be read again from each of its bytes.
            Some(Some(id)) if !is_known && id.len() > MAX_USUAL_CLIENT_ID => -8,
            // The first name of a response is where a Produce request has its client id.
            Some(_) if names_client(from) => {
                if api.0 == PRODUCE {
                    8
                } else {
                    16
                }
            }
            Some(None | Some([b' '..=b'~'])) if known_client.is_none_or(|known| known.len() < 2) => 7,
            // A text can have the requests of several clients.
            Some(None | Some([b' '..=b'~'])) if from.sized && from.has_plausible_size() => 0,
            Some(Some([])) if known_client.is_none_or(<[u8]>::is_empty) => 2,
            _ => -8,
        };
        let of_id = self.succession(Direction::Request, stated.correlation_id);
        let mut evidence = of_api + of_client + of_id;
        if !is_known && from.sized && self.is_little_endian(api, from) {
            evidence = evidence.max(16);
        }
        // Without a client id, the first Produce v0 request is nothing but zeros.
        let is_possible = evidence > 0 || is_known && known_client.is_none() && of_client > 0;
        is_possible.then_some(Header {
            from,
            role: Role::Request,
            api: Some(api),
            id: stated.correlation_id,
            evidence,
        })
    }

    fn is_known(&self, (key, version): Api) -> bool {
        self.context.catalogue.api(key).is_some_and(|api| api.versions.contains(version))
    }

    /// Whether the size, the API key and the version of a request are all little-endian.
    fn is_little_endian(&self, (key, version): Api, from: Frame<'_>) -> bool {
        let is_short = from.size().is_some_and(|size| (10..=0xffff).contains(&size.swap_bytes()));
        let has_client_id =
            matches!(from.content().get(8..), Some([1..=255, 0, b' '..=b'~', ..] | [0xff, 0xff, ..]));
        is_short && has_client_id && self.is_known((key.swap_bytes(), version.swap_bytes()))
    }

    fn answer(&self, from: Frame<'c>) -> Option<Header<'c>> {
        let id = parsed(response_header(from.content()))?;
        if self.context.sender == Some(Direction::Request) || self.answered == Some(id) {
            return None;
        }
        let api = match self.asked {
            Some((asked, api)) if asked == id => api,
            _ => (self.context.request_of)(id)?,
        };
        // Messages are full of small numbers.
        let evidence = match id {
            -1 | 0 => 10,
            1 => 14,
            2..=0xffff => 18,
            _ => 28,
        };
        Some(Header { from, role: Role::Answer, api: Some(api), id, evidence })
    }

    pub fn unknown(&self, from: Frame<'c>) -> Option<Header<'c>> {
        let id = parsed(response_header(from.content()))?;
        let evidence = self.succession(Direction::Response, id);
        Some(Header { from, role: Role::Unknown, api: None, id, evidence })
    }

    fn succession(&self, sender: Direction, id: i32) -> i32 {
        match self.context.last_ids[sender as usize] {
            Some(last) if last.wrapping_add(1) == id => NEXT_ID,
            _ => 0,
        }
    }
}

impl<'c> Header<'c> {
    pub fn sender(&self) -> Direction {
        if self.role == Role::Request { Direction::Request } else { Direction::Response }
    }

    /// The length of a message that has nothing but this header.
    pub fn min_len(&self) -> usize {
        self.from.header_at() + if self.role == Role::Request { 8 } else { 4 }
    }

    /// The offset from which another message can begin. A request that is framed twice has its header again, after a
    /// second size field.
    pub fn earliest_end(&self) -> usize {
        let content = self.from.content();
        if self.role != Role::Request || !self.from.sized {
            return self.min_len();
        }
        let Ok((body, _)) = frame::client_id(content) else { return self.min_len() };
        let header = &content[..content.len() - body.len()];
        // A flexible header ends with its empty tagged fields.
        for inner in [Some(body), body.strip_prefix(&[0])].into_iter().flatten() {
            let inner = Frame { bytes: inner, sized: true };
            if inner.content().starts_with(header) && inner.size() != self.from.size() {
                return self.from.bytes.len() - inner.content().len() + header.len();
            }
        }
        self.min_len()
    }

    /// The message, if it has this length.
    pub fn up_to(&self, len: usize) -> Frame<'c> {
        Frame { bytes: &self.from.bytes[..len], ..self.from }
    }

    /// How well a frame matches the layout that the header calls for. Without an API, that is any which fills the frame.
    pub fn fit(&self, catalogue: &Catalogue, frame: Frame<'_>) -> Option<Fit> {
        let Some(api) = self.api else { return filling_response(catalogue, frame) };
        if self.role == Role::Request {
            return request(catalogue, frame).filter(|found| found.is_known).map(|found| found.fit);
        }
        answer_fit(catalogue, frame, api)
    }
}
