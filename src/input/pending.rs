//! Pairing: the requests that wait for a response, in order and by correlation id.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::protocol::codec::frame::response_header;
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{Direction, Rules};
use crate::protocol::tree::Tree;

/// A request that waits for its response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pending<Info = (), Time = ()> {
    /// The number of the message, from 1.
    pub number: u64,
    /// The API key.
    pub api_key: i16,
    /// The API version.
    pub api_version: i16,
    /// The correlation id.
    pub correlation_id: i32,
    /// The API key and version of the embedded request, if it is an Envelope request (KIP-590).
    pub enveloped: Option<(i16, i16)>,
    /// The time of the last byte.
    pub end: Option<Time>,
    /// Data that the caller needs when the response arrives.
    pub info: Info,
}

impl<Time> Pending<(), Time> {
    /// The request with a heading. `None` for other messages, and if the header is incomplete.
    pub(crate) fn of(heading: &Heading, number: u64, end: Option<Time>) -> Option<Self> {
        Some(Pending {
            number,
            api_key: heading.api_key.filter(|_| heading.direction == Direction::Request)?,
            api_version: heading.api_version?,
            correlation_id: heading.correlation_id?,
            enveloped: heading.enveloped,
            end,
            info: (),
        })
    }
}

impl<Info, Time: Copy> Pending<Info, Time> {
    /// A copy with other data.
    pub(crate) fn with<Other>(&self, info: Other) -> Pending<Other, Time> {
        let Pending { number, api_key, api_version, correlation_id, enveloped, end, .. } = *self;
        Pending { number, api_key, api_version, correlation_id, enveloped, end, info }
    }

    /// Decodes a frame as its response.
    #[inline]
    pub(crate) fn response(&self, decoder: &mut Decoder<'_>, frame: Frame<'_>, tree: &mut Tree) -> Heading {
        decoder.response_with(frame, (self.api_key, self.api_version), self.enveloped, tree)
    }

    /// The API key and the version.
    pub(crate) fn api(&self) -> (i16, i16) {
        (self.api_key, self.api_version)
    }

    /// Whether SASL tokens without a header follow its response.
    pub(crate) fn tokens_follow(&self) -> bool {
        Rules::get().tokens_follow(self.api_key, self.api_version)
    }
}

/// The correlation id of a frame that is read as a response.
#[inline]
pub(crate) fn response_id(frame: Frame<'_>) -> Option<i32> {
    response_header(frame.content()).ok().map(|(_, id)| id)
}

/// The number of requests that are searched without an index. Clients usually have about five in flight.
const UNINDEXED: usize = 16;

/// Pending requests in the order of their numbers.
#[derive(Debug)]
pub(crate) struct PendingRequests<Info = (), Time = ()> {
    newest: VecDeque<Pending<Info, Time>>,
    /// Those before the newest, if there are any.
    older: Option<Box<Indexed<Info, Time>>>,
}

#[derive(Debug)]
struct Indexed<Info, Time> {
    by_number: BTreeMap<u64, Pending<Info, Time>>,
    /// The correlation id and the number of each request.
    ids: BTreeSet<(i32, u64)>,
    /// The number of requests of each API and version.
    apis: BTreeMap<(i16, i16), usize>,
}

impl<Info, Time> Default for PendingRequests<Info, Time> {
    fn default() -> Self {
        PendingRequests { newest: VecDeque::new(), older: None }
    }
}

impl<Info, Time> PendingRequests<Info, Time> {
    /// The memory for a request in the index, whose trees are half full, in bytes.
    const INDEXED: usize = 2 * (size_of::<Pending<Info, Time>>() + 32);

    pub fn len(&self) -> usize {
        self.newest.len() + self.older.as_ref().map_or(0, |older| older.ids.len())
    }

    pub fn is_empty(&self) -> bool {
        self.newest.is_empty() && self.older.is_none()
    }

    /// The memory for the requests without what their `info` owns, in bytes.
    #[inline]
    pub fn memory(&self) -> usize {
        let older = self.older.as_ref().map_or(0, |older| (older.ids.len() + 8) * Self::INDEXED);
        self.newest.capacity() * size_of::<Pending<Info, Time>>() + older
    }

    /// Adds a request with a higher number than all others.
    #[inline]
    pub fn push(&mut self, request: Pending<Info, Time>) {
        if self.newest.len() == UNINDEXED {
            self.index_oldest();
        }
        self.newest.push_back(request);
    }

    /// The oldest request with a correlation id.
    #[inline]
    pub fn find(&self, correlation_id: i32) -> Option<&Pending<Info, Time>> {
        let older = self.older.as_ref().and_then(|older| older.by_number.get(&older.number(correlation_id)?));
        older.or_else(|| self.newest.iter().find(|request| request.correlation_id == correlation_id))
    }

    /// Removes the oldest request with a correlation id.
    #[inline]
    pub fn take(&mut self, correlation_id: i32) -> Option<Pending<Info, Time>> {
        if let Some(number) = self.older.as_ref().and_then(|older| older.number(correlation_id)) {
            return self.take_indexed(number);
        }
        match self.newest.iter().position(|request| request.correlation_id == correlation_id)? {
            0 => self.newest.pop_front(),
            place => self.newest.remove(place),
        }
    }

    /// The requests with a correlation id that have a higher number than `after`, oldest first.
    pub fn with_id(
        &self,
        correlation_id: i32,
        after: u64,
    ) -> impl DoubleEndedIterator<Item = &Pending<Info, Time>> {
        let older = self.older.iter().flat_map(move |older| {
            let ids = older.ids.range((correlation_id, after + 1)..=(correlation_id, u64::MAX));
            ids.filter_map(|(_, number)| older.by_number.get(number))
        });
        let newest = self.newest.iter().filter(move |request| request.correlation_id == correlation_id);
        older.chain(newest.filter(move |request| request.number > after))
    }

    /// Removes the request with a number.
    pub fn remove(&mut self, number: u64) -> Option<Pending<Info, Time>> {
        match self.newest.iter().position(|request| request.number == number) {
            Some(place) => self.newest.remove(place),
            None => self.take_indexed(number),
        }
    }

    /// The request that has waited longest.
    #[inline]
    pub fn oldest(&self) -> Option<&Pending<Info, Time>> {
        self.older.as_ref().map_or(self.newest.front(), |older| older.by_number.values().next())
    }

    /// The oldest request with a higher number than this.
    pub fn first_after(&self, number: u64) -> Option<&Pending<Info, Time>> {
        let older = self.older.as_ref().and_then(|older| older.by_number.range(number + 1..).next());
        older
            .map(|(_, request)| request)
            .or_else(|| self.newest.iter().find(|request| request.number > number))
    }

    /// The request that was added last.
    #[inline]
    pub fn last(&self) -> Option<&Pending<Info, Time>> {
        self.newest.back().or_else(|| self.older.as_ref()?.by_number.values().next_back())
    }

    /// Removes the request that has waited longest.
    pub fn pop(&mut self) -> Option<Pending<Info, Time>> {
        self.take(self.oldest()?.correlation_id)
    }

    /// The API keys and versions of the requests. Few of them are repeated.
    pub fn apis(&self) -> impl Iterator<Item = (i16, i16)> {
        let newest = self.newest.iter().map(|request| (request.api_key, request.api_version));
        // Made-up API keys and versions must not make this slow. Real ones are fewer, and come first.
        let older = self.older.iter().flat_map(|older| older.apis.range((0, 0)..).take(1024));
        newest.chain(older.map(|(api, _)| *api))
    }

    /// Whether the response to any of them can carry a secret.
    pub fn awaits_secret(&self, catalogue: &Catalogue) -> bool {
        self.apis().any(|(key, version)| catalogue.can_carry_secret(Direction::Response, key, Some(version)))
    }

    /// All requests, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &Pending<Info, Time>> {
        self.older.iter().flat_map(|older| older.by_number.values()).chain(&self.newest)
    }

    /// The `info` of all requests.
    pub fn infos(&mut self) -> impl Iterator<Item = &mut Info> {
        let older = self.older.iter_mut().flat_map(|older| older.by_number.values_mut());
        older.chain(&mut self.newest).map(|request| &mut request.info)
    }

    #[cold]
    fn index_oldest(&mut self) {
        let Some(request) = self.newest.pop_front() else { return };
        let new = || Indexed { by_number: BTreeMap::new(), ids: BTreeSet::new(), apis: BTreeMap::new() };
        let older = self.older.get_or_insert_with(|| Box::new(new()));
        *older.apis.entry((request.api_key, request.api_version)).or_default() += 1;
        older.ids.insert((request.correlation_id, request.number));
        older.by_number.insert(request.number, request);
    }

    #[cold]
    fn take_indexed(&mut self, number: u64) -> Option<Pending<Info, Time>> {
        let older = self.older.as_mut()?;
        let request = older.by_number.remove(&number)?;
        older.ids.remove(&(request.correlation_id, number));
        let api = (request.api_key, request.api_version);
        match older.apis.get_mut(&api) {
            Some(count) if *count > 1 => *count -= 1,
            _ => _ = older.apis.remove(&api),
        }
        self.older.take_if(|older| older.ids.is_empty());
        Some(request)
    }
}

impl<Info, Time> Indexed<Info, Time> {
    fn number(&self, correlation_id: i32) -> Option<u64> {
        self.ids.range((correlation_id, 0)..=(correlation_id, u64::MAX)).next().map(|(_, number)| *number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_found_as_in_a_plain_list() {
        let mut random = fastrand::Rng::with_seed(1);
        for most in [1, 5, UNINDEXED + 1, 80] {
            let (mut all, mut expected) = (PendingRequests::default(), Vec::<Pending>::new());
            for number in 0..2000 {
                // Correlation ids can be repeated.
                let (correlation_id, api_key) = (random.i32(-20..20), random.i16(0..30));
                let place = expected.iter().position(|request| request.correlation_id == correlation_id);
                assert_eq!(all.find(correlation_id), place.map(|place| &expected[place]));
                if expected.len() < most && random.u8(..) < 150 {
                    let (api_version, enveloped, end) = (0, None, None);
                    let request =
                        Pending { number, api_key, api_version, correlation_id, enveloped, end, info: () };
                    all.push(request);
                    expected.push(request);
                } else if random.u8(..4) == 0 {
                    let number = random.u64(number.saturating_sub(100)..=number);
                    let place = expected.iter().position(|request| request.number == number);
                    assert_eq!(all.remove(number), place.map(|place| expected.remove(place)));
                } else if random.bool() {
                    assert_eq!(all.take(correlation_id), place.map(|place| expected.remove(place)));
                } else {
                    assert_eq!(all.pop(), (!expected.is_empty()).then(|| expected.remove(0)));
                }
                assert!(all.iter().eq(&expected));
                assert_eq!((all.len(), all.last()), (expected.len(), expected.last()));
                let after = random.u64(number.saturating_sub(100)..=number);
                assert_eq!(all.first_after(after), expected.iter().find(|request| request.number > after));
                let later = expected.iter().filter(|request| request.number > after);
                let same = later.filter(|request| request.correlation_id == correlation_id);
                assert!(all.with_id(correlation_id, after).rev().eq(same.rev()));
                let apis = expected.iter().map(|request| (request.api_key, 0));
                assert_eq!(BTreeSet::from_iter(all.apis()), BTreeSet::from_iter(apis));
            }
        }
    }
}
