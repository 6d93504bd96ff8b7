//! The reason for a lag, as far as the profiles of the clients show one.

use super::super::prelude::*;
use super::super::{fetch_limited, hot_partition, many_commits, producer_waits, small_transactions};
use crate::analysis::profiles::{Activity, Skew};

pub(super) struct Cause {
    pub clause: String,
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
        let (request, kind) = match activity {
            Activity::Committing => (format!("a commit after {records}"), &many_commits::KIND),
            Activity::Transacting => (format!("a transaction for {records}"), &small_transactions::KIND),
            Activity::Producing => (format!("a Produce response after {records}"), &producer_waits::KIND),
            Activity::Fetching => {
                (format!("fetches that are cut at {} bytes", rounds.limit?.bytes), &fetch_limited::KIND)
            }
        };
        let clause = format!("{} waits for {request}; {}", report.cluster.client_name(client), rounds.cost());
        Some(Cause { clause, action: kind.action.to_owned() })
    })
}

/// The key that sends most records to the lagging partition.
pub(super) fn skewed(skew: &Skew<'_>, report: &Report<'_>) -> Option<Cause> {
    let clause = hot_partition::by_key(skew, report)?;
    let action = format!(
        "More consumers cannot help, since only one reads a partition. {}",
        hot_partition::KIND.action
    );
    Some(Cause { clause, action })
}
