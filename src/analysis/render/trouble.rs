//! The sentences of an overview about trouble that has no error code.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::analysis::names::counted;
use crate::analysis::trouble::{Occurrences, TroubleKind};
use crate::analysis::{StatisticsReport, Table};

/// The maximum numbers of brokers in a sentence, and of sentences about attempts to connect.
const MAX_BROKERS: usize = 3;
const MAX_REASONS: usize = 3;

/// One kind of trouble at all brokers.
#[derive(Default)]
struct Spread {
    total: Occurrences,
    brokers: BTreeMap<String, u64>,
}

impl Spread {
    fn add(&mut self, broker: String, occurrences: Occurrences) {
        self.total.merge(occurrences);
        *self.brokers.entry(broker).or_default() += occurrences.count;
    }

    /// Such as `46 connections to 10.0.0.1:9092`. The broker with the most is first.
    fn subject(&self, noun: &str) -> String {
        let mut brokers = Vec::from_iter(&self.brokers);
        brokers.sort_by_key(|(_, count)| Reverse(**count));
        let names = Vec::from_iter(brokers.iter().take(MAX_BROKERS).map(|(name, _)| name.as_str()));
        let text = format!("{} to {}", counted(self.total.count, noun), names.join(", "));
        match brokers.len() - names.len() {
            0 => text,
            more => format!("{text} and {more} more"),
        }
    }

    fn sentence(&self, kind: TroubleKind) -> String {
        let Occurrences { count, first_message, longest_wait } = self.total;
        let (were, up_to, first) = if count == 1 { ("was", "", "") } else { ("were", "up to ", "first in ") };
        let wait = format!("{up_to}{}", longest_wait.unwrap_or_default());
        let (noun, text) = match kind {
            TroubleKind::Overdue => ("request", format!("got no response in {wait}")),
            TroubleKind::Dropped => {
                ("request", "got no response before the broker side disconnected".to_owned())
            }
            TroubleKind::Overtaken => ("request", "got no response, although later ones did".to_owned()),
            TroubleKind::Late => ("request", format!("waited {wait} for a response")),
            TroubleKind::Throttled => ("request", format!("{were} throttled by a quota for {wait}")),
            TroubleKind::TransactionBlocked => {
                ("request", format!("still got CONCURRENT_TRANSACTIONS after {wait}"))
            }
            TroubleKind::HelloUnanswered => {
                ("connection", "failed: no answer to the TLS ClientHello".to_owned())
            }
            TroubleKind::ClosedAfterToken => ("connection", "failed: closed after a SASL token".to_owned()),
            TroubleKind::Reset => ("connection", format!("{were} reset by the broker side")),
            TroubleKind::Encrypted => ("connection", "stayed encrypted (see --keylog)".to_owned()),
        };
        let place = first_message.map(|number| format!(" ({first}message {number})")).unwrap_or_default();
        format!("{} {text}{place}", self.subject(noun))
    }
}

/// One sentence for each kind of trouble.
pub(super) fn sentences(report: &StatisticsReport) -> Vec<String> {
    let mut kinds = BTreeMap::<TroubleKind, Spread>::new();
    for ((kind, broker), occurrences) in &report.trouble.0 {
        kinds.entry(*kind).or_default().add(broker.to_string(), *occurrences);
    }
    let mut sentences = failed_connections(report);
    sentences.extend(kinds.iter().map(|(kind, spread)| spread.sentence(*kind)));
    sentences
}

/// One sentence for each reason, the most frequent first.
fn failed_connections(report: &StatisticsReport) -> Vec<String> {
    let mut reasons = BTreeMap::<&str, Spread>::new();
    for arranged in &report.tables {
        let Table::FailedConnections(rows) = &arranged.table else { continue };
        for row in rows {
            let Some(key) = &row.key else { continue };
            let occurrences = Occurrences { count: row.counts, ..Occurrences::default() };
            reasons.entry(&key.reason).or_default().add(key.broker.to_string(), occurrences);
        }
    }
    let mut reasons = Vec::from_iter(reasons);
    reasons.sort_by_key(|(_, spread)| Reverse(spread.total.count));
    let others: u64 = reasons.iter().skip(MAX_REASONS).map(|(_, spread)| spread.total.count).sum();
    let mut sentences = Vec::new();
    for (reason, spread) in reasons.iter().take(MAX_REASONS) {
        sentences.push(format!("{} failed: {reason}", spread.subject("connection")));
    }
    if others > 0 {
        sentences.push(format!("{} failed for other reasons", counted(others, "more connection")));
    }
    sentences
}

#[cfg(test)]
mod tests {
    use crate::analysis::render::overview::TABLES;
    use crate::analysis::testing::{CATALOGUE, Conversation};
    use crate::analysis::{Statistics, TableChoice};
    use crate::protocol::layout::value::Value;
    use crate::query::Filter;
    use crate::support::budget::Budget;

    type Talk = Conversation<Statistics<'static>>;

    fn trouble(talk: impl Fn(&mut Talk)) -> Vec<String> {
        let (budget, tables) = (Budget::default(), TableChoice::new(&TABLES, usize::MAX));
        let statistics = Statistics::with_catalogue(&CATALOGUE, &Filter::default(), &tables, &budget);
        let mut conversation = Conversation::new(statistics.with_trouble(&budget));
        conversation.exchange(50000, ("Metadata", 9), 1, &[], &[]);
        talk(&mut conversation);
        super::sentences(&conversation.finish().report())
    }

    /// Lets the capture go on without a message.
    fn idle(talk: &mut Talk, milliseconds: i64) {
        talk.wait(milliseconds);
        talk.acknowledge(50000, true, 512);
    }

    #[test]
    fn a_request_is_trouble_once_it_is_overdue() {
        let at_end = |milliseconds| {
            trouble(|talk| {
                talk.request(50000, "Metadata", 9, &[]);
                idle(talk, milliseconds);
            })
        };
        assert!(at_end(1900).is_empty());
        assert_eq!(at_end(38_000), ["1 request to 10.0.0.2:9092 got no response in 38.00 s (message 3)"]);
        let answered = trouble(|talk| talk.exchange(50000, ("Metadata", 9), 9000, &[], &[]));
        assert_eq!(answered, ["1 request to 10.0.0.2:9092 waited 9.00 s for a response (message 3)"]);
    }

    #[test]
    fn a_long_poll_excuses_the_requests_behind_it() {
        let behind = |milliseconds| {
            trouble(|talk| {
                talk.request(50000, "Fetch", 11, &[("MaxWaitMs", Value::Int(10_000))]);
                talk.request(50000, "Metadata", 9, &[]);
                talk.request(50001, "Produce", 9, &[("Acks", Value::Int(0))]);
                idle(talk, milliseconds);
            })
        };
        assert!(behind(11_000).is_empty());
        assert!(
            behind(13_000)[0].starts_with("2 requests to 10.0.0.2:9092 got no response in up to 13.00 s")
        );
    }

    #[test]
    fn only_the_broker_makes_trouble_by_disconnecting_early() {
        let reset = |from_client| {
            trouble(|talk| {
                talk.request(50000, "Metadata", 9, &[]);
                talk.reset(50000, from_client);
            })
        };
        assert!(reset(true).is_empty());
        let expected = [
            "1 request to 10.0.0.2:9092 got no response before the broker side disconnected (message 3)",
            "1 connection to 10.0.0.2:9092 was reset by the broker side",
        ];
        assert_eq!(reset(false), expected);
    }

    #[test]
    fn connections_without_messages_count_if_they_go_to_a_broker() {
        let to_port = |port| {
            trouble(|talk| {
                talk.broker = (2, port);
                talk.refused(50001);
                talk.refused(50002);
                talk.join_midway(50003);
                for from_client in [true, false, true, false] {
                    talk.send_encrypted(50003, from_client);
                }
            })
        };
        let expected = [
            "2 connections to 10.0.0.2:9092 failed: refused",
            "1 connection to 10.0.0.2:9092 stayed encrypted (see --keylog)",
        ];
        assert_eq!(to_port(9092), expected);
        assert!(to_port(443).is_empty());
    }

    #[test]
    fn a_throttle_time_is_trouble() {
        let throttled = |time| {
            trouble(|talk| {
                talk.exchange(50000, ("Metadata", 9), 1, &[], &[("ThrottleTimeMs", Value::Int(time))])
            })
        };
        assert_eq!(
            throttled(4000),
            ["1 request to 10.0.0.2:9092 was throttled by a quota for 4.00 s (message 4)"]
        );
        assert!(throttled(0).is_empty());
    }
}
