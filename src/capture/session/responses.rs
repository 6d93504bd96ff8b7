//! Responses that wait for their requests, and requests that get no response.

use super::state::ResponseWait;
use super::{SessionState, Sink};
use crate::capture::connection::{MAX_RESPONSE_WAIT, RESPONSE_WAIT, ReleaseCondition, SessionConnection};
use crate::capture::missing::Lack;
use crate::capture::tcp::{CloseReason, ConnectionId};
use crate::capture::{
    CaptureNote, ConnectionEnd, Duration, GapKind, PendingRequest, Period, RequestInfo, elapsed,
};

impl SessionState<'_> {
    /// The condition for releasing responses whose requests have not arrived.
    pub(super) fn release_condition(&self, conn: &SessionConnection) -> ReleaseCondition {
        // Missing data of the client will be skipped by TCP reassembly, and the search will then find the next message.
        let packets = if conn.may_have_late_requests() { MAX_RESPONSE_WAIT } else { RESPONSE_WAIT };
        ReleaseCondition::DeferredUntil(self.progress.processed.saturating_sub(packets))
    }

    /// Makes sure that the deferred responses of a connection are looked at again, even if it has no more packets.
    pub(super) fn schedule_release(&mut self, connection: ConnectionId) {
        self.waits
            .responses
            .push_back(ResponseWait { due: self.progress.processed + RESPONSE_WAIT, connection });
    }

    /// Processes responses whose requests have not arrived in time.
    #[cold]
    pub(super) fn release_overdue(&mut self, output: &mut dyn Sink) {
        while let Some(ResponseWait { due, connection }) = self.waits.responses.front().copied()
            && due <= self.progress.processed
        {
            self.waits.responses.pop_front();
            let Some(mut conn) = self.connections.take(connection) else { continue };
            let condition = self.release_condition(&conn);
            self.release(&mut conn, condition, output);
            if !conn.deferred.is_empty() {
                self.schedule_release(connection);
            }
            self.put(connection, conn);
        }
    }

    /// Processes the deferred responses whose requests have arrived, or that meet the condition.
    pub(super) fn release(
        &mut self,
        conn: &mut SessionConnection,
        condition: ReleaseCondition,
        output: &mut dyn Sink,
    ) {
        let flow = conn.broker_flow();
        while let Some(response) = conn.deferred.pop(condition, &conn.exchange) {
            self.frame(&response.bytes, &response.extent, conn, flow, output);
        }
    }

    /// Reports the requests that have no response although later ones have.
    pub(super) fn report_overtaken(&self, conn: &mut SessionConnection, output: &mut dyn Sink) {
        let broker = conn.broker_flow();
        while let Some(request) = conn.exchange.pop_overtaken() {
            conn.request_infos.release(&request.info);
            if conn.doubts.lacks_response && !conn.flows[broker].has_gap {
                // The response preceded the first captured byte of the broker.
                let period = Period::covering(request.end, self.progress.framed_at);
                conn.lacks.add(Lack::Missed);
                self.report_gap(conn, broker, GapKind::Messages, period, output);
            }
            output.see_note(&self.unanswered_note(conn, request, CloseReason::Finished, None));
        }
    }

    /// Creates the note about a request without a response.
    pub(super) fn unanswered_note(
        &self,
        conn: &SessionConnection,
        request: PendingRequest<RequestInfo>,
        reason: CloseReason,
        ended: Option<ConnectionEnd>,
    ) -> CaptureNote {
        let (from, to) = conn.endpoints(conn.client_flow());
        let watched_until = self.flaws.early_ends.get(&[from, to]).copied();
        let waited = elapsed(request.end, watched_until.or(self.progress.time));
        let is_held = waited.is_some_and(|waited| request.info.may_be_held_for(waited));
        CaptureNote::Unanswered {
            connection: conn.number,
            from,
            to,
            api: self.catalogue.api_name(request.api_key).into_owned(),
            request: Box::new(request),
            reason,
            ended,
            may_be_missing: conn.may_lack_response(),
            is_out_of_order: conn.doubts.is_out_of_order,
            watched_until,
            waited: ended.and_then(|ended| ended.after).map(Duration::from_nanos).or(waited),
            is_held,
        }
    }
}
