//! The reason for a lag, as far as the profiles of the clients show one.

use super::super::prelude::*;
use super::super::{fetch_limited, hot_partition, many_commits, producer_waits, small_transactions};
use crate::analysis::profiles::{Activity, Skew};

pub(super) struct Cause {
    pub observations: Vec<String>,
    pub inference: &'static str,
    pub action: String,
}

/// The requests that a consumer spent most of the time of its lag waiting for.
pub(super) fn waiting(client: ClientKey, lag: &Evidence, report: &Report<'_>) -> Option<Cause> {
    let paces = &report.profiles.of(client)?.paces;
    let all = [Activity::Committing, Activity::Transacting, Activity::Producing, Activity::Fetching];
    all.into_iter().find_map(|activity| {
        let rounds = paces.longest(activity).filter(|rounds| rounds.is_limiting())?;
        if elapsed(rounds.first.time.max(lag.first()), rounds.last.min(lag.last()))
            .is_none_or(|overlap| overlap < lag.duration() / 2)
        {
            return None;
        }
        let records = if rounds.records_each() < 1.5 {
            "each record".to_owned()
        } else {
            format!("every {:.0} records", rounds.records_each())
        };
        let (request, inference, kind) = match activity {
            Activity::Committing => (
                format!("a commit after {records}"),
                "Synchronous commits limit the consumer's throughput.",
                &many_commits::KIND,
            ),
            Activity::Transacting => (
                format!("one transaction for {records}"),
                "Small transactions limit the application's throughput.",
                &small_transactions::KIND,
            ),
            Activity::Producing => (
                format!("a Produce response after {records}"),
                "Synchronous sends limit the application's throughput.",
                &producer_waits::KIND,
            ),
            Activity::Fetching => (
                format!("Fetch responses that were capped at {} bytes", rounds.limit?.bytes),
                "The fetch size limits the consumer's throughput.",
                &fetch_limited::KIND,
            ),
        };
        let observations = vec![
            format!("Client {} waited for {request}.", report.cluster.client_name(client)),
            format!("{}.", capitalized(rounds.cost())),
        ];
        Some(Cause { observations, inference, action: kind.action.to_owned() })
    })
}

/// The key that sends most records to the lagging partition.
pub(super) fn skewed(skew: &Skew<'_>, report: &Report<'_>) -> Option<Cause> {
    let observations = hot_partition::by_key(skew, report)?.into();
    let action = format!(
        "{} More consumers cannot help, because only one reads each partition.",
        hot_partition::KIND.action
    );
    Some(Cause {
        observations,
        inference: "A hot partition. One key sends most of the load to a single consumer.",
        action,
    })
}
