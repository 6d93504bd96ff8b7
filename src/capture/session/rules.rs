//! Checks each message against the rules of a conversation.

use super::Messages;
use crate::capture::connection::{Connection, FrameData, Side};
use crate::capture::exchange::Irregularity;
use crate::capture::rules::abandoned;
use crate::capture::rules::offers::API_VERSIONS;
use crate::capture::{ConversationRule, Identity, PendingRequest, RequestInfo};
use crate::inspect::matching::repair::size_hint;
use crate::protocol::decode::{Frame, Heading};
use crate::support::escape;

impl Messages<'_> {
    /// Collects the violations of the message that is in the tree.
    #[inline]
    pub(super) fn check(
        &mut self,
        conn: &mut Connection,
        side: Side,
        captured: &FrameData<'_>,
        heading: &Heading,
        identity: &Identity<RequestInfo>,
    ) {
        if !self.tree.is_sound() {
            self.check_malformed(conn, side, captured, identity);
        }
        match identity {
            Identity::Request => self.check_version(conn, heading),
            Identity::Response(request) => {
                if let Some(irregularity) = conn.exchange.take_irregularity() {
                    self.irregular(conn, request, irregularity);
                }
                if self.partitions.may_differ(&request.info.partitions) && !conn.may_be_mispaired() {
                    self.check_partitions(request);
                }
                if request.api_key == API_VERSIONS && self.tree.is_sound() {
                    conn.offer = self.offers.learn(&self.tree, self.tree.data(captured.bytes));
                }
            }
            Identity::Unmatched(_) | Identity::Unidentified if side == Side::Broker => {
                self.unmatched(conn, heading)
            }
            _ => {}
        }
    }

    #[inline]
    fn check_version(&mut self, conn: &Connection, heading: &Heading) {
        let (Some(offer), Some(key), Some(version)) = (conn.offer, heading.api_key, heading.api_version)
        else {
            return;
        };
        let offered = self.offers.versions(offer, key);
        // A client may try any version of ApiVersions. After a gap, other bytes can look like a header.
        if offered.as_ref().is_some_and(|offered| offered.contains(&version))
            || key == API_VERSIONS
            || conn.may_be_mispaired() && !self.tree.is_sound()
        {
            return;
        }
        let offered = match offered {
            Some(offered) => format!("offered v{} to v{}", offered.start(), offered.end()),
            None => "did not offer this API".to_owned(),
        };
        let (api, number) = (self.api(key), self.number);
        let text = format!("the client sent {api} v{version} (#{number}), but the broker {offered}");
        self.violations.push((ConversationRule::VersionNotOffered, text));
    }

    #[cold]
    fn check_partitions(&mut self, request: &PendingRequest<RequestInfo>) {
        if let Some(difference) = self.partitions.difference(&request.info.partitions, &self.names) {
            let (request, number) = (self.request(request), self.number);
            let text = format!("the broker's response #{number} to {request} {difference}");
            self.violations.push((ConversationRule::PartitionsDiffer, text));
        }
    }

    #[cold]
    fn irregular(
        &mut self,
        conn: &Connection,
        request: &PendingRequest<RequestInfo>,
        irregularity: Irregularity,
    ) {
        if conn.may_be_mispaired() {
            return;
        }
        let (request, number) = (self.request(request), self.number);
        self.violations.push(match irregularity {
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
    fn unmatched(&mut self, conn: &Connection, heading: &Heading) {
        let oldest = conn.exchange.pending().next();
        let id = heading.correlation_id;
        if !conn.has_all_requests() || conn.may_be_mispaired() || id.is_none() && oldest.is_none() {
            return;
        }
        let id = id.map_or("an unknown correlation id".to_owned(), |id| format!("correlation id {id}"));
        let expected = match oldest {
            Some(request) => format!("{} has {}", self.request(request), request.correlation_id),
            None => "no request waits for a response".to_owned(),
        };
        let text = format!("the broker's response #{} has {id}, but {expected}", self.number);
        self.violations.push((ConversationRule::WrongCorrelationId, text));
    }

    #[cold]
    fn check_malformed(
        &mut self,
        conn: &mut Connection,
        side: Side,
        captured: &FrameData<'_>,
        identity: &Identity<RequestInfo>,
    ) {
        let (frame, number) = (Frame { bytes: captured.bytes, sized: true }, self.number);
        let should = captured.size.saturating_sub(4) as i32;
        if let Some(says) = frame.size().filter(|says| *says != should) {
            // The framer has found the real end of the message.
            let text = format!("in the {}'s message #{number}, the {}", side.word(), size_hint(says, should));
            self.violations.push((ConversationRule::WrongSize, text));
        } else if matches!(identity, Identity::Request)
            && !conn.may_be_mispaired()
            && let Some((at, inner)) = abandoned::next_request(self.catalogue, frame)
        {
            let (api, id, size) = (self.api(inner.api_key), inner.correlation_id, captured.size);
            let text = format!(
                "the client stopped after {at} of the {size} bytes of request #{number}, and the next request \
                 ({api}, correlation id {id}) begins inside it"
            );
            self.violations.push((ConversationRule::RequestAbandoned, text));
            conn.is_garbled = true;
        }
    }

    fn api(&self, api_key: i16) -> String {
        escape::line(&self.catalogue.api_name(api_key)).into_owned()
    }

    fn request(&self, request: &PendingRequest<RequestInfo>) -> String {
        format!("{} request #{}", self.api(request.api_key), request.number)
    }
}
