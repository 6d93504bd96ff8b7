//! The part of a finding that all failures have in common.

use super::Meaning;
use super::failure::Explanation;
use super::{EarlierSuccess, Ending, Failure};
use crate::analysis::cluster::ClientKey;
use crate::analysis::events::error_text;
use crate::analysis::findings::Evidence;
use crate::analysis::findings::kind::Codes;
use crate::analysis::findings::report::Report;
use crate::analysis::findings::{Finding, Kind};
use crate::analysis::names::{listed, short};
use crate::capture::{Duration, elapsed};
use crate::protocol::api_keys::PRODUCE;

impl<'r> Report<'r> {
    /// The failures with the error codes of a kind.
    pub fn refused(&self, kind: &'static Kind) -> impl Iterator<Item = &'r Failure> + use<'r> {
        self.failures.iter().filter(move |failure| failure.is_for(kind))
    }

    pub fn failures_of(&self, client: ClientKey) -> &'r [Failure] {
        let rest = &self.failures[self.failures.partition_point(|failure| failure.client < client)..];
        &rest[..rest.partition_point(|failure| failure.client == client)]
    }

    /// Whether the capture can lack earlier refusals of a client. Then they can also be the cause of earlier effects.
    pub fn may_lack_earlier(&self, client: ClientKey, refusals: &Evidence) -> bool {
        !self.cluster.coverage().has_all_messages(client, None, refusals.first())
    }

    /// Adds a finding about a failure, with the broker's message and the severity of its outcome.
    pub fn add_failure(&mut self, kind: &'static Kind, failure: &Failure) -> &mut Finding {
        let Report { cluster, catalogue, .. } = *self;
        let topic = failure.topic.map(|topic| short(cluster.topic_name(topic)));
        let group = failure.group.map(|group| short(cluster.group_name(group)));
        let transaction = failure.transaction.map(|id| short(cluster.transactional_id(id)));
        let names = [("topic", &topic), ("group", &group), ("transactional id", &transaction)];
        let names =
            listed(names.iter().filter_map(|(noun, name)| Some(format!("{noun} {}", name.as_ref()?))));
        let error = error_text(failure.code);
        let detail = if names.is_empty() {
            format!("Received {error}.")
        } else {
            format!("Received {error} for {names}.")
        };
        let partitions: Vec<i32> = failure.partitions.iter().map(|partition| partition.index).collect();
        // The refusals for other partitions have a finding of their own if they ended differently.
        let is_part_of_topic = self.failures_of(failure.client).iter().any(|other| {
            other.identity() == failure.identity() && !other.partitions.is_subset(&failure.partitions)
        });
        let part = listed(&partitions);
        let end = failure.success.map_or(self.end(), |success| success.time);
        let finding = self
            .add(kind, failure.client, &failure.evidence, detail)
            .may_begin_at(failure.request.time)
            .lasts_until(end)
            .involves(failure.keys())
            .in_brief(format!("Received {error}"))
            .with_figure(failure.ending as i64)
            .is_refusal(failure.api, failure.code)
            .fact("error", error)
            .fact("api", &*catalogue.api_name(failure.api))
            .fact("broker", failure.broker.to_string())
            .known("topic", topic)
            .known("partitions", Some(partitions).filter(|all| !all.is_empty()))
            .known("group", group)
            .known("transactionalId", transaction);
        if is_part_of_topic && !part.is_empty() {
            let plural = if failure.partitions.len() == 1 { "" } else { "s" };
            finding.and(format!("The count includes only partition{plural} {part}."));
        }
        if failure.records > 0 {
            finding
                .with_toll(failure.records, "rejected")
                .known("rejectedRecords", i64::try_from(failure.records).ok());
        }
        finding.severity = failure.severity().min(kind.severity);
        match &failure.message {
            Some(Explanation::Text(text)) => {
                finding.quote(text);
            }
            Some(Explanation::Hidden) => {
                finding.and("The broker's error message is hidden because it may contain a secret.");
            }
            None => {}
        }
        if let Some(outcome) = outcome(failure) {
            finding.and(outcome);
        }
        finding
    }
}

impl Finding {
    /// States until when something worked. `what` begins the sentence: "Access worked".
    pub(in crate::analysis::findings) fn worked_until(
        &mut self,
        what: &str,
        success: EarlierSuccess,
    ) -> &mut Finding {
        let lead = elapsed(success.time, self.evidence.first()).unwrap_or_default().max(Duration::ZERO);
        self.and(format!("{what} until {lead} before the first error."))
            .fact("lastSuccessBeforeMs", lead.as_millis());
        if success.is_inferred {
            self.and("Those requests had only a topic id, which failed just before this name did.");
        }
        self
    }
}

impl Failure {
    /// Whether the rule of a kind judges it.
    pub fn is_for(&self, kind: &Kind) -> bool {
        match kind.codes {
            _ if self.false_replica.is_some() => false,
            Codes::All(codes) => codes.contains(&self.code),
            Codes::Retriable(codes) => codes.contains(&self.code) && self.meaning == Meaning::Retriable,
        }
    }

    /// Whether a rule about its error code judges it.
    pub fn has_own_rule(&self) -> bool {
        Kind::all().any(|kind| self.is_for(kind))
    }
}

fn outcome(failure: &Failure) -> Option<String> {
    let wait = elapsed(failure.evidence.last(), failure.success.and_then(|success| success.time));
    Some(match failure.ending {
        Ending::Soon | Ending::Late => match wait {
            Some(wait) if wait > Duration::ZERO => {
                format!("A request succeeded {wait} after the last error.")
            }
            _ => "A later request succeeded.".to_owned(),
        },
        Ending::Replaced if failure.api == PRODUCE => "Other records were accepted afterwards.".to_owned(),
        Ending::Replaced => "A different request succeeded afterwards.".to_owned(),
        Ending::Unknown => "The capture does not show whether a later request succeeded.".to_owned(),
        Ending::Open | Ending::Persists => return None,
    })
}
