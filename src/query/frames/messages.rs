//! Frames outside of captures as messages, for filters and sinks. They belong to one connection without addresses,
//! packets and times.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::capture::{Identity, Message, MessageFacts, PendingRequest, RequestInfo, Summary, TopicNames};
use crate::input::conversation::Reason;
use crate::input::frames::Identified;
use crate::inspect::matching::response;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::support::budget::{Budget, Share};

/// An estimate of the memory for a request that waits for its response, in bytes.
const REQUEST: usize = 512;

/// Converts frames to messages, in order.
pub(in crate::query) struct FrameMessages {
    /// The number of the current frame.
    pub number: u64,
    /// The requests without a response, by their numbers.
    requests: BTreeMap<u64, PendingRequest<RequestInfo>>,
    max_requests: usize,
    /// The number of the last request that had to make room.
    dropped_until: u64,
    budget: Budget,
    pub names: TopicNames,
    summary: Summary,
    identity: Identity<RequestInfo>,
    client_id: Option<Arc<str>>,
}

impl FrameMessages {
    /// Starts before the first frame.
    pub fn new(catalogue: &Catalogue, budget: &Budget) -> FrameMessages {
        let mut names = TopicNames::within(budget);
        names.use_given(catalogue);
        FrameMessages {
            number: 0,
            requests: BTreeMap::new(),
            max_requests: budget.limit(Share::Tables) / 4 / REQUEST,
            dropped_until: 0,
            budget: budget.clone(),
            names,
            summary: Summary::default(),
            identity: Identity::Unidentified,
            client_id: None,
        }
    }

    /// Goes on to the next frame, whether or not it is needed as a message.
    pub fn advance(&mut self, tree: &Tree, frame: &[u8]) {
        self.number += 1;
        self.names.learn_from_message(tree, tree.data(frame));
    }

    /// Returns the current frame, which was decoded into `tree`, and the names of topics so far. A response inherits
    /// from its request only if both are `summarized`.
    pub fn message<'m>(
        &'m mut self,
        catalogue: &Catalogue,
        found: &'m Identified<'_>,
        tree: &'m mut Tree,
        is_summarized: bool,
    ) -> (Message<'m>, &'m TopicNames) {
        let Identified { frame, heading, response_to, .. } = found;
        if is_summarized {
            self.summary.take(tree, tree.data(frame.bytes), &self.names);
            let client_id = heading.client_id.clone().and_then(|range| frame.bytes.get(range));
            self.client_id = client_id.map(|bytes| String::from_utf8_lossy(bytes).into());
            self.identity = self.identify(catalogue, found);
            self.summary.drop_doubtful_error(&self.identity);
        }
        let facts = MessageFacts::without_connection(heading.direction, found.len as u64);
        let message = Message {
            number: self.number,
            connection: 1,
            response_to: *response_to,
            input: found.following,
            client_id: self.client_id.as_deref(),
            ..facts.message(heading, &self.identity, &self.summary, *frame, tree)
        };
        (message, &self.names)
    }

    fn identify(&mut self, catalogue: &Catalogue, found: &Identified<'_>) -> Identity<RequestInfo> {
        if let Some(request) = found.response_to.and_then(|number| self.requests.remove(&number)) {
            self.client_id.clone_from(&request.info.client_id);
            return Identity::Response(request);
        }
        if found.response_to.is_some_and(|number| number <= self.dropped_until) {
            self.budget.report("responses lack the client id and topics of their requests");
        }
        let heading = &found.heading;
        match (&found.reason, heading.direction, heading.api_key.zip(heading.api_version)) {
            (Reason::Nothing, ..) | (Reason::Part, _, None) => Identity::Unidentified,
            (Reason::Fits(candidates) | Reason::Nearest(candidates), ..) => {
                Identity::Unmatched(candidates.clone())
            }
            (_, _, None) => Identity::Token,
            (_, Direction::Response, Some((key, version))) => {
                Identity::Unmatched(response(catalogue, found.frame, key, version).into_iter().collect())
            }
            (_, Direction::Request, _) => {
                self.remember(found);
                Identity::Request
            }
        }
    }

    fn remember(&mut self, found: &Identified<'_>) {
        let request = PendingRequest::<()>::of(&found.heading, self.number, None);
        let Some(request) = request.filter(|_| found.heading.answered) else { return };
        let mut info = RequestInfo::default();
        (info.client_id, info.summary) = (self.client_id.clone(), Some(Arc::new(self.summary.clone())));
        self.requests.insert(self.number, request.with(info));
        if self.requests.len() > self.max_requests
            && let Some((number, _)) = self.requests.pop_first()
        {
            self.dropped_until = number;
        }
    }
}
