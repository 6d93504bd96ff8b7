//! The search for the root cause of each finding.

use foldhash::HashMap;

use super::links::{Involved, Key, Link};
use super::span::can_explain;
use crate::analysis::findings::{Finding, Kind};

/// The index of the root cause of each finding, which can be its own.
pub(super) fn roots(findings: &[Finding]) -> Vec<usize> {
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
    let mut parents: Vec<usize> = (0..findings.len()).collect();
    let root = |parents: &[usize], mut index: usize| {
        while parents[index] != index {
            index = parents[index];
        }
        index
    };
    for (index, finding) in findings.iter().enumerate() {
        let own = &involved[index];
        let kinds = causes.get(finding.kind.id).into_iter().flatten();
        let wanted = kinds.flat_map(|&(id, link)| own.by(link).map(move |key| (id, link, key)));
        let candidates = wanted.filter_map(|(id, link, key)| {
            let cause = by_key.get(&(id, key))?.iter().copied().find(|cause| {
                can_explain(&findings[*cause], finding)
                    && own.is_linked(&involved[*cause], link, key)
                    && root(&parents, *cause) != index
            })?;
            // What happened to the broker itself explains more than what happened to one of its followers.
            Some((link == Link::Replica, cause))
        });
        let cause = candidates.min();
        parents[index] = cause.map_or(index, |(_, cause)| cause);
    }
    (0..findings.len()).map(|index| root(&parents, index)).collect()
}
