//! The processes that replace each other in a group.

use std::collections::BTreeMap;

use crate::analysis::cluster::{ClientKey, GroupKey};
use crate::analysis::profiles::{Profiles, RunOutline};
use crate::capture::{Duration, elapsed};

/// Kubernetes waits up to five minutes before it restarts a container.
const MAX_ABSENCE: Duration = Duration::from_secs(330);

/// A run of a member.
#[derive(Clone, Copy)]
pub(in crate::analysis) struct Run {
    pub client: ClientKey,
    pub outline: RunOutline,
}

/// Lines of at least two runs in which each starts after the one before has ended.
pub(in crate::analysis) fn successions(profiles: &Profiles) -> Vec<(GroupKey, Vec<Run>)> {
    let mut groups: BTreeMap<GroupKey, Vec<Run>> = BTreeMap::new();
    for (client, profile) in profiles.iter() {
        if let Some(group) = profile.life.group.filter(|_| !profile.life.is_partial) {
            let members = profile.outlines().into_iter().filter(|outline| outline.is_of_member);
            groups.entry(group).or_default().extend(members.map(|outline| Run { client, outline }));
        }
    }
    let mut all = Vec::new();
    for (group, runs) in groups {
        all.extend(lines_of(runs).into_iter().filter(|line| line.len() > 1).map(|line| (group, line)));
    }
    all
}

/// A run continues the line of its own client if there is one, and otherwise the one that has ended last. A new
/// process can have another client id and another address.
fn lines_of(mut runs: Vec<Run>) -> Vec<Vec<Run>> {
    runs.sort_by_key(|run| run.outline.first.number);
    let last_runs: BTreeMap<ClientKey, usize> = runs.iter().map(|run| run.client).zip(0..).collect();
    let mut lines: Vec<Vec<Run>> = Vec::new();
    for (index, run) in runs.iter().enumerate() {
        let comes_back = |client: ClientKey| last_runs[&client] >= index;
        let candidates = lines.iter_mut().filter_map(|line| {
            let last = *line.last()?;
            let absence = elapsed(last.outline.ended_at, run.outline.started_at())?;
            let is_own = last.client == run.client;
            let fits =
                (Duration::ZERO..=MAX_ABSENCE).contains(&absence) && (is_own || !comes_back(last.client));
            fits.then_some(((!is_own, absence), line))
        });
        match candidates.min_by_key(|(distance, _)| *distance) {
            Some((_, line)) => line.push(*run),
            None => lines.push(vec![*run]),
        }
    }
    lines
}
