//! The evidence that one connection is the second leg of another one.

use super::FirstLeg;
use super::changed::OpenRequests;
use super::content::Content;
use super::outcomes::base_offsets;
use super::recent::{Fingerprint, RecentMessages, as_first_leg};
use super::routes::{RelayRoute, RouteKind};
use crate::capture::Message;
use crate::protocol::api_keys::{
    API_VERSIONS, DESCRIBE_CLUSTER, FIND_COORDINATOR, GET_TELEMETRY_SUBSCRIPTIONS, METADATA, PRODUCE,
    SASL_AUTHENTICATE, SASL_HANDSHAKE,
};

/// The number of exchanges that need not fit, such as one that was under way when the capture began.
pub const EXCEPTIONS: i32 = 1;
/// The number of nested exchanges that leaves no doubt. Replicas that run in step get one half of the time at most.
const PROOF: u32 = 8;
/// The size of a fleet beyond which no more exchanges are asked for. A proof then takes 28.
const LARGE_FLEET: u32 = 1024;
/// The number that is enough if it is all that a connection has, or if the route is known to be a relay's.
pub const FEW: u32 = 2;
/// The APIs with which a client begins.
const BOOTSTRAP: [i16; 7] = [
    API_VERSIONS,
    SASL_HANDSHAKE,
    SASL_AUTHENTICATE,
    METADATA,
    DESCRIBE_CLUSTER,
    FIND_COORDINATOR,
    GET_TELEMETRY_SUBSCRIPTIONS,
];
/// The most requests that are expected before the first of their responses.
const BURST: u32 = 1024;
/// The number of unanswered requests that are followed.
const MAX_OPEN: usize = 16;

/// A possible first leg, compared with the connection that would be its second leg.
pub struct Comparison {
    pub first: FirstLeg,
    pub route: RelayRoute,
    /// The exchanges that fit as far as the capture shows them.
    pub fitting: u32,
    /// Those of them that lie inside an equal exchange of the first leg, with both responses.
    nested: u32,
    /// The exchanges that lie inside one of the first leg, whatever their responses say.
    enclosed: u32,
    /// Those of the nested ones that replicas do not explain: no part of a bootstrap, and no third connection has them.
    distinctive: u32,
    /// The number of clients that have sent the request of the latest nested one, to the relay or to the backend.
    fleet: u32,
    /// Whether records were acknowledged on both legs at the same offsets, which two producers never are.
    has_same_write: bool,
    /// The exchanges that do not fit, less the gaps that can explain them.
    exceptions: i32,
    /// Whether some requests were taken for the same although they are not equal.
    has_changes: bool,
    /// Whether their client ids differ. Some relays change those too.
    pub has_other_client: bool,
    /// The writes with the same records on both legs for which the second one expects no response.
    unanswered_writes: u32,
    open: Vec<OpenExchange>,
}

/// The same request on both legs, of which the first has no response yet.
struct OpenExchange {
    first_request: u64,
    second_request: u64,
    request: Fingerprint,
    likeness: Likeness,
    second_response: Option<SecondResponse>,
    /// The number of equal requests that the backend had received when it sent that.
    backend_copies: u32,
}

/// What the requests on the two legs have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Likeness {
    Bytes,
    /// The body or the records.
    Content,
    /// Only the API. It takes the responses to tell more.
    Api,
}

#[derive(Clone, Copy)]
struct SecondResponse {
    fingerprint: Fingerprint,
    /// `None` if the route admits no changes.
    content: Option<Content>,
    has_error: bool,
    /// The first offset at which it acknowledges records.
    offset: Option<i64>,
}

impl Comparison {
    /// The most memory that it takes, in bytes.
    pub const MEMORY: usize = size_of::<Comparison>() + MAX_OPEN * size_of::<OpenExchange>();

    /// Begins a comparison with a connection that has had `exceptions` exchanges before.
    pub fn new(first: FirstLeg, route: RelayRoute, exceptions: i32) -> Comparison {
        Comparison {
            first,
            route,
            fitting: 0,
            nested: 0,
            enclosed: 0,
            distinctive: 0,
            fleet: 1,
            has_same_write: false,
            exceptions,
            has_changes: false,
            has_other_client: false,
            unanswered_writes: 0,
            open: Vec::new(),
        }
    }

    /// Adds a request of the second leg, with the number of its twin on the first leg if it has one.
    pub fn add_request(
        &mut self,
        request: &Message<'_>,
        fingerprint: Fingerprint,
        twin: Option<u64>,
        open: &OpenRequests,
    ) {
        let partner = twin.map(|twin| (twin, Likeness::Bytes)).or_else(|| self.changed_twin(request, open));
        let Some((first_request, likeness)) = partner else {
            // A relay can log in by itself.
            self.exceptions += i32::from(!(is_login(request) && self.route.admits_changes()));
            return;
        };
        self.fitting += u32::from(likeness != Likeness::Api);
        self.has_changes |= likeness != Likeness::Bytes;
        let is_same_write = likeness != Likeness::Api && request.summary.record_bytes > 0;
        self.unanswered_writes += u32::from(is_same_write && !request.expects_response());
        if request.expects_response() && self.open.len() < MAX_OPEN {
            self.open.push(OpenExchange {
                first_request,
                second_request: request.number,
                request: fingerprint,
                likeness,
                second_response: None,
                backend_copies: 0,
            });
        }
    }

    /// The open request of the first leg that a relay can have made this one from.
    fn changed_twin(&mut self, request: &Message<'_>, open: &OpenRequests) -> Option<(u64, Likeness)> {
        if !self.route.admits_changes() {
            return None;
        }
        let content = Content::of(request);
        let of_api = open.on(self.first.connection).filter(|first| first.api == request.heading.api_key);
        let best = of_api.min_by_key(|first| {
            let is_taken = self.open.iter().any(|open| open.first_request == first.number);
            (!first.content.is_like(content), is_taken)
        })?;
        self.has_other_client |= best.content.client_id != content.client_id;
        Some((best.number, if best.content.is_like(content) { Likeness::Content } else { Likeness::Api }))
    }

    /// Adds a response of the second leg, with its fingerprint and the number of its request.
    pub fn add_second_response(
        &mut self,
        request: u64,
        response: &Message<'_>,
        fingerprint: Fingerprint,
        requests: &RecentMessages,
    ) {
        if let Some(open) = self.open.iter_mut().find(|open| open.second_request == request) {
            let content = self.route.admits_changes().then(|| Content::of(response));
            let has_error = response.summary.error.is_some();
            let offset = base_offsets(response).next();
            open.second_response = Some(SecondResponse { fingerprint, content, has_error, offset });
            open.backend_copies = requests.copies(as_first_leg(response), open.request);
        }
    }

    /// Adds a response of the first leg, with the API of its request.
    pub fn add_first_response(
        &mut self,
        request: u64,
        api: i16,
        response: &Message<'_>,
        requests: &RecentMessages,
    ) {
        let Some(index) = self.open.iter().position(|open| open.first_request == request) else { return };
        let open = self.open.remove(index);
        let has_counted = open.likeness != Likeness::Api;
        let has_error = response.summary.error.is_some();
        let is_same = |inner: SecondResponse| {
            inner.fingerprint.matches(Fingerprint::of(response))
                || inner.content.is_some_and(|content| content.is_like(Content::of(response)))
        };
        // Both legs of a program that writes to two clusters come from its address. A relay passes on the offsets.
        let is_written_twice = |inner: &SecondResponse| {
            self.first.client.address == self.route.caller.source
                && inner.offset.is_some_and(|offset| has_only_other_offsets(response, offset))
        };
        let inner = open.second_response.filter(|inner| !is_written_twice(inner));
        self.enclosed += u32::from(inner.is_some());
        match inner {
            Some(inner) if is_same(inner) => {
                self.fitting += u32::from(!has_counted);
                self.nested += 1;
                self.fleet = requests.copies(self.first, open.request).max(open.backend_copies).max(1);
                self.distinctive += u32::from(self.fleet == 1 && has_counted && !is_bootstrap(api));
                self.has_same_write |= api == PRODUCE && !has_error;
            }
            // A relay that renames topics changes both messages, but not the records.
            Some(inner)
                if api == PRODUCE && open.likeness == Likeness::Content && !inner.has_error && !has_error =>
            {
                self.nested += 1;
                self.distinctive += 1;
            }
            // Some relays replace the addresses of brokers by their own.
            Some(_) if matches!(api, METADATA | FIND_COORDINATOR | DESCRIBE_CLUSTER) => {}
            // Others cap versions or transform records.
            Some(inner) if self.route.admits_changes() && inner.has_error == has_error => {
                self.has_changes = true
            }
            _ => {
                self.fitting -= u32::from(has_counted);
                self.exceptions += 1;
            }
        }
    }

    /// Notes that the capture lacks messages of one of the legs.
    pub fn add_gap(&mut self) {
        self.exceptions -= 1;
    }

    /// Whether something speaks for the pair, and nothing rules it out.
    pub fn is_possible(&self) -> bool {
        (self.fitting > 0 || self.has_changes && !self.open.is_empty()) && self.exceptions <= EXCEPTIONS
    }

    /// Whether it would be a proof outside a fleet.
    pub fn is_strong(&self) -> bool {
        !self.route.is_like_replicas() && self.nested >= PROOF
    }

    /// Whether no more evidence is needed, given the number of strong comparisons of other connections on its route.
    pub fn is_proven(&self, is_route_proven: bool, strong_others: u32) -> bool {
        if is_route_proven || self.has_same_write {
            return self.nested >= FEW;
        }
        // Twice as many clients make four times as many pairs, any of which can nest by chance. But chance does
        // not favor one route, so the connections of a route prove it together.
        let needed = PROOF + 2 * self.fleet.min(LARGE_FLEET).ilog2();
        self.is_strong() && self.nested + PROOF * strong_others >= needed
    }

    /// Whether the evidence is enough for a connection that has no more to show.
    pub fn is_likely(&self, is_route_proven: bool) -> bool {
        let is_flawless = self.exceptions <= 0 && !self.has_changes;
        is_route_proven && self.fitting > 0
            || self.is_witness()
            || self.route.kind == RouteKind::Chained && is_flawless
            || (self.has_same_write || self.unanswered_writes >= FEW) && self.route.admits_changes()
    }

    /// Whether it is too short for a pair, but has been just like one.
    pub fn is_suggestive(&self) -> bool {
        let needed = if self.route.kind == RouteKind::Chained { 1 } else { FEW };
        !self.route.is_like_replicas() && self.exceptions <= 0 && self.fitting > 0 && self.enclosed >= needed
    }

    /// Whether responses are still to come that can prove it. A producer can send many requests before the first one.
    pub fn awaits_proof(&self) -> bool {
        self.route.admits_changes() && !self.open.is_empty() && self.fitting < BURST
    }

    /// Whether it makes its route likely. It stays a witness for as long as it is possible.
    pub fn is_witness(&self) -> bool {
        match self.route.kind {
            RouteKind::Chained => self.nested >= FEW,
            RouteKind::Unchained => self.distinctive >= FEW,
            RouteKind::Sidecar | RouteKind::LikeReplicas => false,
        }
    }

    /// Whether the legs have something in common that replicas do not explain.
    pub fn is_distinctive(&self) -> bool {
        self.distinctive > 0 || self.has_same_write
    }

    /// Whether a pair says something about the other connections of its route.
    pub fn proves_route(&self) -> bool {
        self.nested >= FEW
    }

    /// Whether the client of the second leg is probably a relay.
    pub fn is_promising(&self) -> bool {
        match self.route.kind {
            RouteKind::Chained => self.fitting > 0 || !self.has_changes,
            RouteKind::Unchained | RouteKind::Sidecar => self.distinctive > 0 || self.nested >= PROOF / 2,
            RouteKind::LikeReplicas => self.has_same_write,
        }
    }

    /// A key by which the best comparison is the greatest.
    pub fn strength(&self) -> (u32, u32) {
        (self.nested, self.fitting)
    }
}

/// Whether a response acknowledges records, but none at an offset.
fn has_only_other_offsets(response: &Message<'_>, offset: i64) -> bool {
    let mut offsets = base_offsets(response).peekable();
    offsets.peek().is_some() && offsets.all(|other| other != offset)
}

/// Whether a client begins with an API. All replicas then send and get the same.
pub fn is_bootstrap(api: i16) -> bool {
    BOOTSTRAP.contains(&api)
}

pub fn is_login(request: &Message<'_>) -> bool {
    matches!(request.heading.api_key, Some(SASL_HANDSHAKE | SASL_AUTHENTICATE))
}
