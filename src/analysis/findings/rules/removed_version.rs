//! API versions that Kafka 4 removed.

use super::prelude::*;
use crate::analysis::api_versions::is_removed;
use crate::analysis::findings::tools::episode_log::note;

pub(super) static KIND: Kind = Kind {
    id: "removed-version",
    severity: Warning,
    title: "Client uses API versions removed in Kafka 4",
    when: when! {
        any_of: [
            "A request uses an API version removed in Kafka 4.0. Requests between brokers do not count.",
        ],
        severity: "Info if the broker responds. Error if it closes the connection within 1 s and never responds \
                   to that version. Otherwise a warning.",
    },
    why: "Kafka 4.0 and later reject these requests.",
    action: "Upgrade the client before the brokers. Java clients must be 2.1 or newer.",
    reference: "KIP-896",
    explains: &[(Link::Route, &[Id::NoResponse, Id::ReconnectLoop, Id::ConnectionChurn])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("request_api_version,request_api_key").with(&[Pair]),
};

/// The advice if the broker already rejects the version.
pub(super) const REFUSED: &str =
    "Upgrade the client, or remove the setting that pins it to an old version of Kafka.";

pub(super) struct State {
    /// Whether a version of an API was removed.
    removed: Rows<(i16, i16), bool, 0>,
    /// By client, cluster, API key and version.
    found: Rows<(ClientKey, ClusterKey, i16, i16), Requests>,
}

#[derive(Default)]
struct Requests {
    evidence: Evidence,
    is_answered: bool,
    /// The brokers that closed the connection at once.
    closed_by: Vec<Endpoint>,
    /// What the broker lacks, if it offers no newer version of Produce or Fetch.
    lacking: Option<&'static str>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { removed: Rows::new(budget), found: Rows::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, state: &Cluster) {
        let Exchange { client, cluster, api, version, .. } = *exchange;
        if self
            .removed
            .at_or((api, version), || is_removed(api, version))
            .is_some_and(|is_removed| *is_removed)
            && let Some(found) = self.found.at((client, cluster, api, version))
        {
            found.evidence.add(exchange.request);
            if let Some(offer) = state.offer(exchange.broker)
                && let (PRODUCE, Some(offered), _) | (FETCH, _, Some(offered)) =
                    (api, offer.produce, offer.fetch)
                && is_removed(api, offered.max)
            {
                found.lacking = offer.lacks_for_batches(false);
            }
            found.is_answered |= exchange.response.is_some();
            if matches!(exchange.outcome, Outcome::Unanswered(Some(end)) if end.by == Side::Broker)
                && turn.times.is_some_and(|times| times.duration() < SECOND)
            {
                note(&mut found.closed_by, exchange.broker);
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let is_refused = |found: &Requests| !found.is_answered && !found.closed_by.is_empty();
    let mut all: Vec<_> =
        state.found.iter().filter(|((client, ..), _)| !report.cluster.is_peer(*client)).collect();
    all.sort_by_key(|((client, ..), found)| {
        (*client, !is_refused(found), found.evidence.messages.first().copied())
    });
    for same in all.chunk_by(|((a, ..), _), ((b, ..), _)| a == b) {
        let ((client, _, api, version), first) = same[0];
        let name = format!("{} v{version}", report.catalogue.api_name(api));
        let finding = if is_refused(first) {
            report
                .add(
                    &KIND,
                    client,
                    &first.evidence,
                    format!("The broker closed the connection on receiving {name}."),
                )
                .involves(first.closed_by.iter().copied().map(Key::Broker))
                .rate(Error, true)
                .and("Kafka 4.0 removed this version.")
        } else {
            let mut evidence = Evidence::default();
            same.iter().for_each(|(_, found)| evidence.merge(&found.evidence));
            let requests = counted(evidence.count, "request");
            let detail = if same.len() == 1 {
                format!("Sent {requests} using {name}, which Kafka 4.0 removed.")
            } else {
                format!("Sent {requests} using API versions that Kafka 4.0 removed, such as {name}.")
            };
            let finding = report.add(&KIND, client, &evidence, detail);
            // A client that works today only stands in the way of an upgrade.
            if same.iter().any(|(_, found)| found.is_answered) {
                finding.rate(Info, true).standing().explains_nothing();
            }
            finding
        };
        if let Some(lacking) = same.iter().find_map(|(_, found)| found.lacking) {
            finding.and(format!("The broker does not offer {lacking}.")).because(
                "The broker leaves the client only the old message formats, magic 0 and 1.",
                "Upgrade the broker, or let it offer Produce v3 and Fetch v4.",
            );
        } else if is_refused(first) {
            finding.because("The broker runs Kafka 4.0 or later.", REFUSED);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn versions_that_kafka_4_has_removed() {
        let found = |version: i16| {
            let mut talk = checked();
            talk.exchange(50000, ("Fetch", version), 1, &[], &[]);
            let findings = talk.findings();
            findings.iter().map(|found| (found.kind.id, found.detail.clone())).collect::<Vec<_>>()
        };
        assert_eq!(
            found(3),
            [("removed-version", "Sent 1 request using Fetch v3, which Kafka 4.0 removed.".to_owned())]
        );
        assert_eq!(found(4), []);
    }

    #[test]
    fn a_broker_that_rejects_the_version() {
        let talk = checked().repeat(3, 500, |talk, number| {
            talk.ping(50000 + number);
            talk.request(50000 + number, "Fetch", 3, &[]);
            talk.close(50000 + number, false);
        });
        talk.assert_cause("removed-version", Error, "closed the connection on receiving Fetch v3");
    }

    #[test]
    fn an_offer_can_make_librdkafka_write_an_old_format() {
        let action = |software, release, lowest_produce| {
            let offer = [
                int("ApiKeys.ApiKey", 0),
                int("ApiKeys.MinVersion", lowest_produce),
                int("ApiKeys.MaxVersion", 9),
                int("ApiKeys.1.ApiKey", 1),
                int("ApiKeys.1.MinVersion", 4),
            ];
            let client = [text("ClientSoftwareName", software), text("ClientSoftwareVersion", release)];
            // An offset, a size and a CRC, then magic 0 with a null key and a null value.
            let message = [&[0; 11][..], b"\x0e\xa7\xec\x68\x03\0\0", &[0xff; 8]].concat();
            let mut talk = checked_with_rules();
            talk.exchange(50000, ("ApiVersions", 3), 1, &client, &offer);
            let id = talk.send_records(50000, &[(RECORDS, Value::Bytes(message))]);
            talk.confirm(50000, id, &[]);
            talk.action("invalid-message")
        };
        assert!(action("librdkafka", "2.8.0", 9).starts_with("Fix the broker"));
        assert!(!action("librdkafka", "2.8.0", 3).contains("broker"));
        assert!(!action("sarama", "2.8.0", 9).contains("broker"));
        assert!(action("librdkafka", "2.11.0", 9).starts_with("Fix the broker"));
        assert!(!action("librdkafka", "2.11.1", 9).contains("broker"));
    }

    #[test]
    fn a_broker_that_offers_only_old_versions_is_not_kafka_4() {
        let action = |highest| {
            let offer = [int("ApiKeys.ApiKey", 1), int("ApiKeys.MaxVersion", highest)];
            let mut talk = checked();
            talk.exchange(50000, ("ApiVersions", 3), 1, &[], &offer);
            talk.request(50000, "Fetch", 3, &[]);
            talk.close(50000, false);
            talk.action("removed-version")
        };
        assert!(action(3).starts_with("Upgrade the broker"));
        assert!(action(17).starts_with("Upgrade the client"));
    }

    #[test]
    fn a_broker_is_not_an_old_client() {
        assert_eq!(refused(("AlterPartition", 0), "ErrorCode", 0, 1, 0).found(), []);
    }

    #[test]
    fn a_client_that_works_gets_no_warning() {
        let mut answered = checked();
        answered.exchange(50000, ("Fetch", 3), 1, &[], &[]);
        assert_eq!(answered.causes(), [("removed-version", Info)]);
        let mut unanswered = checked();
        unanswered.ping(50000);
        unanswered.request(50000, "Fetch", 3, &[]);
        assert_eq!(unanswered.causes(), [("removed-version", Warning)]);
    }
}
