//! Head-of-line blocking behind a Fetch request.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "behind-fetch",
    severity: Info,
    title: "Head-of-line blocking behind a Fetch request",
    when: when! {
        any_of: [
            "Three requests each wait at least 100 ms behind a Fetch on the same connection. Metadata, \
             ApiVersions and telemetry do not count.",
        ],
        severity: "Always info.",
    },
    why: "Brokers answer a connection's requests in order, and a Fetch waits for records up to the consumer's \
          maximum fetch wait.",
    action: "Use a separate connection for latency-sensitive requests, or reduce fetch.max.wait.ms.",
    reference: "Kafka protocol guide, network",
    explains: &[],
    harm: Harm::Own,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::fields("MaxWaitMs,request_api_key").with(&[Pair, Previous("Fetch")]),
};

/// Less is lost in the noise of a busy client.
const WAITED: Duration = Duration::from_millis(100);
/// The response follows that of the Fetch request within this time.
const RIGHT_AFTER: Duration = Duration::from_millis(5);
/// A single request can be a coincidence.
const REPEATED: Threshold = Threshold::times(3).pause(Duration::from_secs(120));
/// Requests that clients send to any broker from time to time, and for which nobody waits.
pub(super) const MAY_WAIT: [i16; 4] = [METADATA, API_VERSIONS, GET_TELEMETRY_SUBSCRIPTIONS, PUSH_TELEMETRY];

pub(super) struct State {
    /// The last Fetch response of each connection that was slow to begin.
    fetched: Rows<u64, Response, 0>,
    /// The responses to each client, and the longest wait.
    found: Rows<ClientKey, Episodes<Duration>>,
}

/// The times of its first and its last byte.
struct Response {
    began: Time,
    end: Time,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { fetched: Rows::new(budget), found: Rows::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        let Some(Period { start, end: began }) = exchange.waiting_times() else { return };
        if began - start < WAITED {
            return;
        }
        if matches!(exchange.api, FETCH | SHARE_FETCH) {
            self.fetched
                .set(exchange.connection, Response { began, end: exchange.last().time.unwrap_or(began) });
            return;
        }
        if MAY_WAIT.contains(&exchange.api) {
            return;
        }
        let Some(fetch) = self.fetched.remove(exchange.connection) else { return };
        // The transfer of the Fetch response holds up the next one too, but no shorter long poll helps with
        // that.
        let waited = fetch.began - start;
        if waited >= WAITED.max(fetch.end - fetch.began) && began - fetch.end <= RIGHT_AFTER {
            self.found.update(exchange.client, |found| {
                let longest = found.add_wait(exchange.last(), start, began, &REPEATED);
                *longest = waited.max(*longest);
            });
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        self.fetched.remove(closed.connection.number);
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, episodes) in state.found.iter() {
        let Some(Episode { evidence, facts: longest, .. }) = episodes.worst() else { continue };
        let detail = format!("Requests were blocked for up to {longest} behind a long-polling Fetch.");
        report
            .add(&KIND, client, evidence, detail)
            .recurred(episodes.total())
            .fact("longestMs", longest.as_millis());
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    const COMMIT: (&str, i16) = ("OffsetCommit", 7);

    #[test]
    fn the_transfer_of_a_response_is_no_long_poll() {
        let found = |wait: i64, transfer: i64| {
            let talk = checked().repeat(3, 0, |talk, _| {
                let fetch = talk.request(50000, "Fetch", 11, &[]);
                let commit = talk.request(50000, COMMIT.0, COMMIT.1, &[]);
                talk.wait(wait);
                talk.response_transfer = transfer;
                talk.response(50000, "Fetch", 11, &[], fetch);
                talk.response_transfer = 0;
                talk.response(50000, COMMIT.0, COMMIT.1, &[], commit);
            });
            talk.found()
        };
        assert_eq!(found(400, 50), [("behind-fetch", 3)]);
        assert_eq!([found(5, 400), found(120, 600)].concat(), []);
    }

    #[test]
    fn requests_behind_a_long_poll() {
        let found = |api: (&str, i16), count: usize, wait: i64, same: bool| {
            let mut talk = checked();
            for _ in 0..count {
                let fetch = talk.request(50000, "Fetch", 11, &[]);
                talk.wait(10);
                let port = if same { 50000 } else { 50001 };
                let commit = talk.request(port, api.0, api.1, &[]);
                talk.wait(wait);
                talk.response(50000, "Fetch", 11, &[], fetch);
                talk.response(port, api.0, api.1, &[], commit);
            }
            talk.found()
        };
        assert_eq!(found(COMMIT, 3, 400, true), [("behind-fetch", 3)]);
        assert_eq!(found(COMMIT, 3, 400, false), []);
        assert_eq!(found(COMMIT, 3, 50, true), []);
        assert_eq!(found(COMMIT, 2, 400, true), []);
        assert_eq!(found(("Metadata", 9), 3, 400, true), []);
    }
}
