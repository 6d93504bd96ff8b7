//! From frames to messages: responses wait for their requests, and each frame is decoded and passed on.

use super::{
    CaptureNote, Catalogue, CloseReason, Connection, Flow, Frame, KeptSummaries, Message, Messages, Sink,
};
use crate::capture::connection::{
    DeferredResponse, FrameData, KeptSummary, MAX_RESPONSE_WAIT, RESPONSE_WAIT, ReleaseCondition, Side,
};
use crate::capture::dropped::Loss;
use crate::capture::{
    ConnectionEnd, ConnectionNote, GapKind, Identity, Latency, PendingRequest, RequestInfo, Stretch,
    Violation,
};
use crate::input::made_up::TlsMark;
use crate::protocol::decode::Heading;
use crate::protocol::schema::Direction;

impl Messages<'_> {
    /// The condition for releasing responses whose requests have not arrived.
    pub(super) fn release_condition(&self, conn: &Connection, broker: Flow) -> ReleaseCondition {
        // Missing data of the client will be skipped by TCP reassembly, and the search will then find the
        // next message.
        let most =
            if conn.may_have_late_requests(broker.other()) { MAX_RESPONSE_WAIT } else { RESPONSE_WAIT };
        ReleaseCondition::DeferredUntil(self.packets.saturating_sub(most))
    }

    /// Processes responses whose requests have not arrived in time.
    #[cold]
    pub(super) fn release_overdue(&mut self, output: &mut dyn Sink) {
        while let Some((due, id)) = self.response_waits.front().copied()
            && due <= self.packets
        {
            self.response_waits.pop_front();
            let Some(mut conn) = self.connections.take(id) else { continue };
            let broker =
                if conn.side(Flow::Forward) == Side::Broker { Flow::Forward } else { Flow::Backward };
            let condition = self.release_condition(&conn, broker);
            self.release(&mut conn, broker, condition, output);
            if conn.has_deferred() {
                self.response_waits.push_back((self.packets + RESPONSE_WAIT, id));
            }
            self.put(id, conn);
        }
    }

    /// Processes the deferred responses whose requests have arrived, or that meet the condition.
    pub(super) fn release(
        &mut self,
        conn: &mut Connection,
        flow: Flow,
        condition: ReleaseCondition,
        output: &mut dyn Sink,
    ) {
        while let Some(deferred) = conn.next_deferred(condition) {
            let DeferredResponse { bytes, size, missing, not_kept, is_cut, first, last, .. } = deferred;
            let data = FrameData { bytes: &bytes, size, missing, not_kept, is_cut, first, last };
            self.frame(&data, conn, flow, output);
        }
    }

    /// Reads the other sections of a message that has too many nodes to keep in memory at once.
    #[cold]
    fn other_sections(&mut self, frame: Frame<'_>, heading: &Heading, identity: &Identity<RequestInfo>) {
        while self.decoder.next_section(frame, &mut self.tree) {
            let data = self.tree.data(frame.bytes);
            if heading.direction == Direction::Response && self.tree.names_topics() {
                self.names.learn_with_schemas(&self.tree, data, self.decoder.catalogue());
            }
            self.summary.add_section(&self.tree, data, &self.names);
            self.partitions.add_section(&self.tree, data);
        }
        // The output needs the first section.
        match identity {
            Identity::Request => _ = self.decoder.request(frame, &mut self.tree),
            Identity::Response(request) => _ = request.response(&mut self.decoder, frame, &mut self.tree),
            Identity::Unmatched(fits) if !fits.is_empty() => {
                self.decoder.response(frame, fits[0].api_key, fits[0].version, &mut self.tree);
            }
            _ => {}
        }
    }

    /// Reports the requests that have no response although later ones have. `client` is their direction.
    pub(super) fn report_overtaken(&mut self, conn: &mut Connection, client: Flow, output: &mut dyn Sink) {
        while let Some(request) = conn.exchange.pop_overtaken() {
            conn.forget(&request.info);
            if conn.lacks_response && !conn.has_gap[client.other().index()] {
                // The response preceded the first captured byte of the broker.
                self.report_gap(
                    conn,
                    client.other(),
                    GapKind::Messages,
                    Stretch::new(request.end, self.framed),
                    output,
                );
            }
            let end = (CloseReason::Finished, None);
            output.see_note(&unanswered_note(self.catalogue, conn, client, request, end));
        }
    }

    /// Decodes a frame and passes it to the output.
    pub(super) fn frame(
        &mut self,
        captured: &FrameData<'_>,
        conn: &mut Connection,
        flow: Flow,
        output: &mut dyn Sink,
    ) {
        self.number += 1;
        let (number, frame) = (self.number, Frame { bytes: captured.bytes, sized: true });
        let side = conn.side(flow);
        let (heading, identity) = match side {
            Side::Client => conn.exchange.request(&mut self.decoder, frame, &mut self.tree),
            Side::Broker => conn.exchange.response(&mut self.decoder, frame, &mut self.tree),
        };
        if captured.not_kept > 0 {
            self.lose(Loss::Message);
        }
        let is_compared = match &identity {
            Identity::Request => heading.answered,
            Identity::Response(request) => {
                // Without a gap, the responses to earlier requests can still come, out of order.
                if conn.lacks_response {
                    self.report_overtaken(conn, flow.other(), output);
                }
                if self.tree.is_sound() {
                    self.brokers.learn(request.api_key, &self.tree, self.tree.data(frame.bytes));
                }
                !request.info.partitions.is_empty()
            }
            _ => {
                if side == Side::Broker && conn.has_given_up {
                    self.lose(Loss::Request);
                }
                false
            }
        };
        let data = self.tree.data(frame.bytes);
        self.partitions.start(&heading, is_compared && self.tree.is_sound());
        self.partitions.add_section(&self.tree, data);
        if side == Side::Broker && self.tree.names_topics() {
            self.names.learn_with_schemas(&self.tree, data, self.decoder.catalogue());
        }
        let is_kept = side == Side::Client
            && match self.settings.kept_summaries {
                KeptSummaries::None => false,
                KeptSummaries::Groups => self.tree.may_name_groups(),
                KeptSummaries::All => true,
            };
        let is_shown = output.needs_summary(frame, &self.tree);
        // Most requests of a client name the same group.
        let is_like_last = is_kept
            && !is_shown
            && self.settings.kept_summaries == KeptSummaries::Groups
            && self
                .tree
                .nodes
                .only_group()
                .is_some_and(|group| conn.is_last_group(data.slice(group.content(data))));
        let has_sections = self.tree.section() != (0..self.tree.nodes.len());
        if (is_kept || is_shown) && !is_like_last || has_sections {
            self.summary.take(&self.tree, data, &self.names);
            if has_sections {
                self.other_sections(frame, &heading, &identity);
            }
            if !is_shown && self.settings.kept_summaries == KeptSummaries::Groups {
                // Then the requests of a connection can share it.
                self.summary.keep_groups();
            }
        } else {
            self.summary.clear();
        }
        self.check(conn, side, captured, &heading, &identity);
        let own_client_id = heading.client_id(frame);
        if let Identity::Response(request) = &identity {
            conn.forget(&request.info);
            conn.lacks_response = false;
        }
        let (response_to, asked) = match (&identity, side) {
            (Identity::Response(request), _) => (Some(request.number), request.end),
            (Identity::Token, Side::Broker) => {
                let token = conn.exchange.take_token();
                (token.map(|token| token.0), token.and_then(|token| token.1))
            }
            _ => (None, None),
        };
        let client_id = match &identity {
            Identity::Request => own_client_id,
            Identity::Response(request) => request.info.client_id.as_deref(),
            _ => own_client_id.or(conn.client_id.as_deref().filter(|id| !id.is_empty())),
        };
        let latency = Latency::between(asked, captured.first, captured.last);
        let (from, to) = conn.endpoints(flow);
        _ = output.message(
            &mut Message {
                number,
                connection: conn.number,
                from,
                to,
                direction: if side == Side::Client { Direction::Request } else { Direction::Response },
                first: captured.first,
                last: captured.last,
                frame,
                size: captured.size,
                missing: captured.missing,
                not_kept: captured.not_kept,
                interrupted_by: conn.end.filter(|_| captured.is_cut).map(|end| conn.side(end.flow)),
                heading: &heading,
                identity: &identity,
                response_to,
                is_unsolicited: matches!(identity, Identity::Unmatched(_) | Identity::Unidentified)
                    && side == Side::Broker
                    && conn.has_all_requests(),
                proxied_client: conn.proxy_header().flatten(),
                is_encrypted: conn.is_encrypted || conn.opening().tls_mark == Some(TlsMark::Used),
                may_be_encrypted: conn.opening().tls_mark == Some(TlsMark::Possible),
                client_id,
                latency,
                tree: &mut self.tree,
                summary: &self.summary,
            },
            &self.names,
        );
        while let Some((rule, text)) = self.violations.pop() {
            let violation = Violation {
                rule,
                by: side,
                message: number,
                request: response_to,
                time: captured.first.time,
                text,
            };
            output.see_note(&conn.note(ConnectionNote::Violation(violation)));
        }
        conn.is_garbled |=
            side == Side::Client && heading.correlation_id.is_none() && !matches!(identity, Identity::Token);
        if side == Side::Client && matches!(identity, Identity::Token) {
            conn.exchange.remember_token(number, captured.last.time);
        }
        if matches!(identity, Identity::Request) {
            // If the request is truncated within its header, the client id is unknown.
            if conn.client_id.is_none() && (captured.missing == 0 || own_client_id.is_some()) {
                conn.client_id = Some(own_client_id.unwrap_or_default().into());
            }
            let Some(request) = PendingRequest::of(&heading, number, captured.last.time) else { return };
            if heading.answered {
                let summary = match is_kept {
                    _ if is_like_last => KeptSummary::Last,
                    true => KeptSummary::Own(&self.summary),
                    false => KeptSummary::None,
                };
                let info = conn.remember_request(own_client_id, summary, self.partitions.asked());
                conn.exchange.remember(request.with(info));
                self.limit_requests(conn, flow, output);
            } else {
                conn.exchange.remember_unwanted(request);
            }
        }
    }
}

/// Creates the note about a request without a response. `client` is the direction of the request.
pub(super) fn unanswered_note(
    catalogue: &Catalogue,
    conn: &Connection,
    client: Flow,
    request: PendingRequest<RequestInfo>,
    (reason, ended): (CloseReason, Option<ConnectionEnd>),
) -> CaptureNote {
    let (from, to) = conn.endpoints(client);
    let api = catalogue.api_name(request.api_key).into_owned();
    let (connection, may_be_missing) = (conn.number, conn.may_lack_response(client.other()));
    let request = Box::new(request);
    CaptureNote::Unanswered { connection, from, to, request, api, reason, ended, may_be_missing }
}
