//! The search for the root cause of each finding.

use foldhash::HashMap;

use super::incidents::{OutageLink, best_outage};
use super::links::{Involved, Key, Link};
use super::span::can_explain;
use crate::analysis::findings::kind::Role;
use crate::analysis::findings::{Finding, Kind};

/// The root cause of a finding.
#[derive(Clone, Copy)]
pub(super) struct Root {
    /// Its index, which can be that of the finding itself.
    pub index: usize,
    /// Whether the finding is harmless if the cause is. Otherwise it shows that the cause was not.
    pub may_excuse: bool,
}

pub(super) fn roots(findings: &[Finding]) -> Vec<Root> {
    let mut by_key: HashMap<(&str, Key), Vec<usize>> = HashMap::default();
    let mut causes: HashMap<&str, Vec<(&str, Link)>> = HashMap::default();
    for kind in Kind::all() {
        for (link, ids) in kind.explains {
            ids.iter().for_each(|id| causes.entry(id.kind().id).or_default().push((kind.id, *link)));
        }
    }
    let involved: Vec<Involved> = findings.iter().map(Involved::new).collect();
    for (index, Finding { kind, .. }) in findings.iter().enumerate() {
        for key in kind.explains.iter().flat_map(|(link, _)| involved[index].by(*link)) {
            by_key.entry((kind.id, key)).or_default().push(index);
        }
    }
    let outages = Vec::from_iter((0..findings.len()).filter(|index| findings[*index].is_outage()));
    let mut parents = Vec::from_iter((0..findings.len()).map(|index| Root { index, may_excuse: true }));
    for (index, finding) in findings.iter().enumerate() {
        let own = &involved[index];
        let kinds = causes.get(finding.kind.id).into_iter().flatten();
        let wanted = kinds.flat_map(|&(id, link)| own.by(link).map(move |key| (id, link, key)));
        let candidates = wanted.filter_map(|(id, link, key)| {
            let cause = by_key.get(&(id, key))?.iter().copied().find(|cause| {
                can_explain(&findings[*cause], finding)
                    && findings[*cause].span.unused_link != Some(link)
                    && own.is_linked(&involved[*cause], link, key)
                    && root(&parents, *cause).index != index
            })?;
            // What happened to the broker itself explains more than what happened to one of its followers.
            Some((findings[cause].is_outage_after(finding), link == Link::Replica, cause))
        });
        let cause = candidates.min().map(|(.., cause)| cause);
        let others = outages.iter().copied().filter(|outage| root(&parents, *outage).index != index);
        let outage = best_outage(findings, &involved, index, others)
            .filter(|link| cause.is_none_or(|cause| explains_better(*link, cause, findings)));
        if let Some(link) = outage {
            parents[index] = Root { index: link.outage, may_excuse: link.may_excuse };
        } else if let Some(cause) = cause {
            parents[index].index = cause;
        }
    }
    (0..findings.len()).map(|index| root(&parents, index)).collect()
}

/// Whether an outage explains a symptom better than another finding, which has more than the time in common with it.
fn explains_better(link: OutageLink, other: usize, findings: &[Finding]) -> bool {
    let is_mere_symptom = findings[other].role() == Role::Symptom
        && findings[other].likely_cause.is_none()
        && !findings[other].is_outage();
    is_mere_symptom || (link.is_direct() && link.outage < other)
}

fn root(parents: &[Root], index: usize) -> Root {
    let mut root = Root { index, may_excuse: true };
    while parents[root.index].index != root.index {
        root.may_excuse &= parents[root.index].may_excuse;
        root.index = parents[root.index].index;
    }
    root
}
