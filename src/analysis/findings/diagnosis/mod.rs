//! From a list of findings to a diagnosis: causes first, each with its consequences.
//!
//! A finding is the cause of another one if its kind can explain it, both involve the same thing, and the
//! consequence begins while the cause is in effect.

mod causes;
mod folding;
mod links;
mod span;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;

use foldhash::{HashMap, HashSet};
pub(super) use links::{Key, Link};
pub(super) use span::Span;

use super::kind::Harm;
use super::{Finding, Kind, Severity};
use crate::support::sort::IndexSort;

/// The place of a cause in the diagnosis. Its fields decide in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    severity: Reverse<Severity>,
    /// Captures are made because something has changed.
    was_always_so: bool,
    spares_records: bool,
    /// The place of its kind in the list of rules.
    place: usize,
}

/// Links consequences to their causes, and sorts the findings. An ignored cause still says how serious its
/// consequences are, which then stand alone.
pub(super) fn diagnose(mut findings: Vec<Finding>, ignored: &[String]) -> Vec<Finding> {
    let places: HashMap<&str, usize> = Kind::all().map(|kind| kind.id).zip(0..).collect();
    let rank = |finding: &Finding| (Reverse(finding.severity), places[finding.kind.id]);
    let is_shown = |finding: &Finding| ignored.iter().all(|id| id != finding.kind.id);
    findings
        .index_sort_by_key(|found| (rank(found), Reverse(found.evidence.count), found.subject.to_string()));
    let mut roots = causes::roots(&findings);
    for (index, root) in roots.iter_mut().enumerate() {
        let is_harmless = findings[*root].severity == Severity::Info;
        // What a harmless cause cannot excuse directly, it cannot excuse through its consequences either.
        let stays_serious = is_harmless && shows_harm(&findings[index]);
        findings[index].rate(Severity::Info, is_harmless && !stays_serious);
        if stays_serious || !is_shown(&findings[*root]) {
            *root = index;
        }
    }
    // A cause is as serious as its outcome.
    for (index, root) in roots.iter().enumerate() {
        if is_shown(&findings[index]) {
            findings[*root].severity = findings[*root].severity.max(findings[index].severity);
        }
    }
    let kept = folding::fold(&mut findings, &mut roots);
    // Causes of one kind and severity are shown together, so an incident or harm to records ranks all of them.
    let mut incidents = HashSet::default();
    let mut harmful = HashSet::default();
    for (finding, root) in findings.iter().zip(&roots) {
        let cause = &findings[*root];
        if !cause.span.was_always_so {
            incidents.insert((cause.kind.id, cause.severity));
        }
        // Info about records is mostly on purpose, and says less than a finding that a reader could act on.
        if finding.kind.harm == Harm::Records && finding.severity > Severity::Info && is_shown(finding) {
            harmful.insert((cause.kind.id, cause.severity));
        }
    }
    let full_rank = |finding: &Finding| {
        let (severity, place) = rank(finding);
        let shown_with = (finding.kind.id, finding.severity);
        Rank {
            severity,
            was_always_so: !incidents.contains(&shown_with),
            spares_records: !harmful.contains(&shown_with),
            place,
        }
    };
    let ranks: Vec<_> = findings.iter().map(full_rank).collect();
    let all = findings.into_iter().enumerate();
    let mut sorted: Vec<_> = all.filter(|(index, found)| kept[*index] == *index && is_shown(found)).collect();
    sorted
        .index_sort_by_key(|(index, _)| (ranks[roots[*index]], roots[*index] != *index, ranks[*index].place));
    let moved: HashMap<usize, usize> = sorted.iter().map(|(index, _)| *index).zip(0..).collect();
    let cause = |index: usize| (roots[index] != index).then(|| moved[&roots[index]]);
    sorted.into_iter().map(|(index, finding)| Finding { cause: cause(index), ..finding }).collect()
}

/// Whether a finding is serious, whatever its cause.
fn shows_harm(finding: &Finding) -> bool {
    match finding.kind.harm {
        Harm::Records | Harm::Own => finding.severity > Severity::Info,
        Harm::Passing => finding.severity == Severity::Error,
        Harm::PassingEvenAsError => false,
    }
}
