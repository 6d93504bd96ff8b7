//! The parts of a capture that rules cannot judge.

use std::collections::BTreeSet;

use super::Report;
use crate::analysis::events::Closed;
use crate::analysis::findings::diagnosis::Key;
use crate::analysis::names::{counted, listed, listed_with_and};
use crate::capture::{CaptureNote, Duration, Endpoint, Period, TlsNote};

/// Below this duration, nothing can be seen to last.
const SHORT: Duration = Duration::from_secs(1);
/// The number of phrases of rules that are shown. The others are counted.
const SHOWN: usize = 10;

#[derive(Default)]
pub struct NotJudged {
    encrypted: u64,
    /// Whether there is a key log, and whether it has failed for a connection.
    has_key_log: bool,
    lacks_secrets: bool,
    one_direction: u64,
    with_gaps: u64,
    out_of_order: u64,
    /// What the capture is too short for.
    trends: BTreeSet<&'static str>,
    /// The phrases of rules.
    others: BTreeSet<String>,
}

impl Report<'_> {
    /// Adds a phrase to "not checked".
    pub fn not_judged(&mut self, phrase: impl Into<String>) {
        self.not_judged.others.insert(phrase.into());
    }

    /// Whether such a phrase may name something. A filtered report has nothing of other topics and groups.
    pub fn may_name(&self, key: Key) -> bool {
        self.focus.is_none_or(|focus| focus.has(key, self.cluster))
    }

    /// Names a trend as not judged if the capture is shorter than the time that it takes to show.
    pub fn too_short(&mut self, trend: &'static str, needed: Duration) {
        if self.cluster.times().is_none_or(|times| times.duration() < needed) {
            self.not_judged.trends.insert(trend);
        }
    }
}

impl NotJudged {
    pub fn note(&mut self, note: &CaptureNote) {
        if let CaptureNote::Decryption { note, .. } = note {
            self.has_key_log = true;
            self.lacks_secrets |= matches!(**note, TlsNote::Established(_, Some(_)) | TlsNote::Unreadable(_));
        }
    }

    pub fn closed(&mut self, closed: &Closed<'_>) {
        let connection = closed.connection;
        self.encrypted += u64::from(
            connection.is_encrypted && closed.failed_handshake().is_none() && !connection.only_closes_tls(),
        );
        if connection.is_out_of_order && connection.is_kafka_port {
            self.out_of_order += 1;
        } else if connection.is_kafka {
            let is_one_way =
                !connection.has_data[0] || !connection.has_data[1] && connection.may_lack_response;
            self.one_direction += u64::from(is_one_way);
            self.with_gaps += u64::from(!is_one_way && connection.missing > 0);
        }
    }

    /// The parts as phrases. `messages` is the number of messages in captures. If the report `is_selection`, its
    /// figures are labeled.
    pub fn phrases(&self, report: &Report<'_>, messages: u64, is_selection: bool) -> Vec<String> {
        let scope = if is_selection { ", in the whole capture" } else { "" };
        let encrypted = if self.lacks_secrets {
            "with TLS that the key log does not decrypt"
        } else if self.has_key_log {
            "with TLS and no data after the handshake"
        } else {
            "with TLS (decrypt with --keylog)"
        };
        let counts = [
            (self.out_of_order, "out of time order (findings can be missing or wrong; run reordercap first)"),
            (self.encrypted, encrypted),
            (self.one_direction, "captured in only one direction"),
            (self.with_gaps, "where packets are missing or truncated (partly checked)"),
        ];
        let counts = counts.iter().filter(|(count, _)| *count > 0);
        let mut phrases: Vec<_> =
            counts.map(|(count, rest)| format!("{} {rest}{scope}", counted(count, "connection"))).collect();
        if report.cluster.coverage().has_omissions() {
            phrases.push("the messages that a partial copy omits".to_owned());
        }
        let blackouts = report.cluster.coverage().blackouts();
        if !blackouts.is_empty() {
            let length: Duration = blackouts.iter().map(|blackout| blackout.duration()).sum();
            phrases.push(format!(
                "{length} in which no packet was captured, because the capture was interrupted{scope}"
            ));
        }
        let keys = report.findings.iter().flat_map(|finding| &finding.keys);
        let judged: BTreeSet<_> =
            keys.filter_map(|key| if let Key::Broker(broker) = key { Some(*broker) } else { None }).collect();
        let unreachable = report.availability.unreachable().map(|(endpoint, _)| endpoint);
        let failed = listed(unreachable.filter(|endpoint| !judged.contains(endpoint)));
        if !failed.is_empty() {
            phrases.push(format!("failed connections to {failed} (use --port if that is a broker)"));
        }
        let failed =
            listed(failed_handshakes_of_clients(report).into_iter().filter(|at| !judged.contains(at)));
        if !failed.is_empty() {
            phrases.push(format!("failed TLS handshakes with {failed} (use --port if that is a broker)"));
        }
        for mix_up in report.cluster.report_mix_ups(true) {
            phrases.push(format!("{mix_up} (raise --max-memory)"));
        }
        phrases.extend(self.others.iter().take(SHOWN).cloned());
        if self.others.len() > SHOWN {
            phrases.push(format!("{} more", self.others.len() - SHOWN));
        }
        let length = report.cluster.times().map(Period::duration);
        let trends = if length.is_none_or(|length| length < SHORT) {
            "lag, stalls and persistent errors".to_owned()
        } else if self.trends.is_empty() {
            return phrases;
        } else {
            listed_with_and(&self.trends)
        };
        if messages > 0 {
            phrases.push(match length {
                Some(length) => format!("{trends}, because the capture is too short ({length})"),
                None => format!("{trends}, because the input has no timestamps"),
            });
        }
        phrases
    }
}

/// The ports of other services at which the hosts of Kafka clients have failed a TLS handshake.
fn failed_handshakes_of_clients(report: &Report<'_>) -> BTreeSet<Endpoint> {
    let failed = &report.cohorts.failed_elsewhere;
    if failed.is_empty() {
        return BTreeSet::new();
    }
    let hosts = BTreeSet::from_iter(report.cluster.clients().map(|client| client.address));
    let of_clients =
        failed.iter().filter(|((host, _), ())| hosts.contains(host) && report.may_name(Key::Host(*host)));
    of_clients.map(|((_, endpoint), ())| endpoint).collect()
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn an_input_without_times_is_not_called_short() {
        for (has_times, reason) in
            [(true, "the capture is too short"), (false, "the input has no timestamps")]
        {
            let mut talk = checked();
            talk.has_times = has_times;
            talk.ping(50000);
            let phrases = talk.finish().findings().not_judged;
            assert!(matches!(&phrases[..], [only] if only.contains(reason)), "{phrases:?}");
        }
    }
}
