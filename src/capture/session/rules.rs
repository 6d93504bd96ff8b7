//! Checks each message against the rules of a conversation.

use super::decoding::DecodedFrame;
use super::{SessionState, Sink};
use crate::capture::connection::SessionConnection;
use crate::capture::exchange::{Irregularity, Question};
use crate::capture::rules::abandoned;
use crate::capture::rules::offers::Offers;
use crate::capture::{
    ConnectionNote, ConversationRule, Identity, PendingRequest, RequestInfo, Side, Time, Violation,
};
use crate::inspect::matching::repair::size_hint;
use crate::inspect::partitions::Partitions;
use crate::protocol::api_keys::API_VERSIONS;
use crate::protocol::decode::Heading;
use crate::support::budget::Budget;
use crate::support::escape;

/// What the rules need besides a message and its connection.
pub(super) struct RuleState {
    offers: Offers,
    /// The partitions of the current message.
    pub partitions: Partitions,
    /// The rules that the current message breaks, with their texts. They are found while the session has the tree, and
    /// reported after the message.
    violations: Vec<(ConversationRule, String)>,
}

/// What all violations of a message have in common.
#[derive(Clone, Copy)]
pub(super) struct ViolationPlace {
    by: Side,
    message: u64,
    request: Option<u64>,
    time: Option<Time>,
}

impl ViolationPlace {
    /// `question` is what the message answers.
    #[inline]
    pub fn of(message: &DecodedFrame<'_>, question: Option<Question>) -> ViolationPlace {
        ViolationPlace {
            by: message.side,
            message: message.number,
            request: question.map(|question| question.number),
            time: message.extent.first.time,
        }
    }
}

impl RuleState {
    pub fn new(budget: &Budget) -> RuleState {
        RuleState { offers: Offers::new(budget), partitions: Partitions::new(budget), violations: Vec::new() }
    }

    /// Passes on the violations of a message.
    #[inline]
    pub fn report(&mut self, place: ViolationPlace, conn: &SessionConnection, output: &mut dyn Sink) {
        let ViolationPlace { by, message, request, time } = place;
        while let Some((rule, text)) = self.violations.pop() {
            let violation = Violation { rule, by, message, request, time, text };
            output.see_note(&conn.note(ConnectionNote::Violation(violation)));
        }
    }
}

impl SessionState<'_> {
    /// Collects the violations of the current message.
    #[inline]
    pub(super) fn check_rules(&mut self, message: &DecodedFrame<'_>, conn: &mut SessionConnection) {
        if !message.frame.sized {
            self.lacks_size(message);
        } else if !self.current.tree.is_sound() {
            self.check_malformed(message, conn);
        }
        match &message.identity {
            Identity::Request => self.check_version(conn, &message.heading),
            Identity::Response(request) => {
                if message.heading.correlation_id.is_some_and(|id| id != request.correlation_id) {
                    self.wrong_correlation_id(&message.heading, Some(request));
                }
                if let Some(irregularity) = conn.exchange.take_irregularity() {
                    self.irregular(conn, request, irregularity);
                }
                if self.rules.partitions.may_differ(&request.info.partitions) && !conn.may_be_mispaired() {
                    self.check_partitions(request);
                }
                if request.api_key == API_VERSIONS && self.current.tree.is_sound() {
                    conn.offer = self
                        .rules
                        .offers
                        .learn(&self.current.tree, self.current.tree.data(message.frame.bytes));
                }
            }
            _ if message.is_unpaired_response() => self.unmatched(conn, &message.heading),
            _ => {}
        }
    }

    #[inline]
    fn check_version(&mut self, conn: &SessionConnection, heading: &Heading) {
        let (Some(offer), Some(key), Some(version)) = (conn.offer, heading.api_key, heading.api_version)
        else {
            return;
        };
        let offered = self.rules.offers.versions(offer, key);
        // A client may try any version of ApiVersions. After a gap, other bytes can look like a header.
        if offered.as_ref().is_some_and(|offered| offered.contains(&version))
            || key == API_VERSIONS
            || conn.may_be_mispaired() && !self.current.tree.is_sound()
        {
            return;
        }
        let offered = match offered {
            Some(offered) => format!("offered v{} to v{}", offered.start(), offered.end()),
            None => "did not offer this API".to_owned(),
        };
        let api = self.api(key);
        let number = self.current.count;
        let text = format!("the client sent {api} v{version} (#{number}), but the broker {offered}");
        self.rules.violations.push((ConversationRule::VersionNotOffered, text));
    }

    #[cold]
    fn check_partitions(&mut self, request: &PendingRequest<RequestInfo>) {
        if let Some(difference) =
            self.rules.partitions.difference(&request.info.partitions, &self.current.names)
        {
            let request = self.request(request);
            let number = self.current.count;
            let text = format!("the broker's response #{number} to {request} {difference}");
            self.rules.violations.push((ConversationRule::PartitionsDiffer, text));
        }
    }

    #[cold]
    fn irregular(
        &mut self,
        conn: &SessionConnection,
        request: &PendingRequest<RequestInfo>,
        irregularity: Irregularity,
    ) {
        if conn.may_be_mispaired() {
            return;
        }
        let request = self.request(request);
        let number = self.current.count;
        self.rules.violations.push(match irregularity {
            Irregularity::Overtaken { by } => (
                ConversationRule::ResponseOutOfOrder,
                format!(
                    "the broker answered {request} out of order (#{number}), after the later request #{by}"
                ),
            ),
            Irregularity::Unwanted => (
                ConversationRule::ResponseToAcks0,
                format!("the broker answered {request} (#{number}), although it has acks=0"),
            ),
        });
    }

    #[cold]
    fn unmatched(&mut self, conn: &SessionConnection, heading: &Heading) {
        let oldest = conn.exchange.pending().next();
        let is_about_id = heading.correlation_id.is_some() || oldest.is_some();
        if is_about_id && conn.has_all_requests() && !conn.may_be_mispaired() {
            self.wrong_correlation_id(heading, oldest);
        }
    }

    /// `oldest` is the request that is next in turn.
    #[cold]
    fn wrong_correlation_id(&mut self, heading: &Heading, oldest: Option<&PendingRequest<RequestInfo>>) {
        let id = heading
            .correlation_id
            .map_or("an unknown correlation id".to_owned(), |id| format!("correlation id {id}"));
        let expected = match oldest {
            Some(request) => {
                format!("the client expected {}, the id of {}", request.correlation_id, self.request(request))
            }
            None => "no request is in flight".to_owned(),
        };
        let text =
            format!("in message #{}, the broker answered with {id}, but {expected}", self.current.count);
        self.rules.violations.push((ConversationRule::WrongCorrelationId, text));
    }

    #[cold]
    fn lacks_size(&mut self, message: &DecodedFrame<'_>) {
        let text = format!(
            "in the {}'s message #{}, the size field is missing",
            message.side.word(),
            message.number
        );
        self.rules.violations.push((ConversationRule::WrongSize, text));
    }

    #[cold]
    fn check_malformed(&mut self, message: &DecodedFrame<'_>, conn: &mut SessionConnection) {
        let DecodedFrame { number, frame, extent, side, ref identity, .. } = *message;
        let should = extent.size.saturating_sub(4) as i32;
        let says = frame.size().unwrap_or(should);
        // The rest of a request that begins inside this one looks like bytes that the size leaves out.
        let has_surplus = message.input.len() > frame.bytes.len();
        if matches!(identity, Identity::Request)
            && (says == should || has_surplus)
            && !conn.may_be_mispaired()
            && let Some((at, inner)) = abandoned::next_request(self.catalogue, frame)
        {
            conn.doubts.is_garbled = true;
            if abandoned::is_whole_request(self.catalogue, &frame.bytes[..at]) {
                let hint = size_hint(says, at as i32 - 4);
                let text = format!("in the client's message #{number}, the {hint}");
                return self.rules.violations.push((ConversationRule::WrongSize, text));
            }
            let api = self.api(inner.api_key);
            let id = inner.correlation_id;
            let size = i64::from(says) + 4;
            let text = format!(
                "the client stopped after {at} of the {size} bytes of request #{number}, and the next request \
                 ({api}, correlation id {id}) begins inside it"
            );
            self.rules.violations.push((ConversationRule::RequestAbandoned, text));
        } else if says != should {
            // The framer has found the real end of the message.
            let text = format!("in the {}'s message #{number}, the {}", side.word(), size_hint(says, should));
            self.rules.violations.push((ConversationRule::WrongSize, text));
        }
    }

    fn api(&self, api_key: i16) -> String {
        escape::line(&self.catalogue.api_name(api_key)).into_owned()
    }

    fn request(&self, request: &PendingRequest<RequestInfo>) -> String {
        format!("{} request #{}", self.api(request.api_key), request.number)
    }
}
