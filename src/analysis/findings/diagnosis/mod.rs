//! From a list of findings to a diagnosis: causes first, each with its consequences.
//!
//! A finding is the cause of another one if its kind can explain it, both involve the same thing, and the
//! consequence begins while the cause is in effect. For the outage of a broker, the time and the
//! cluster are enough.

mod causes;
mod folding;
mod incidents;
mod links;
mod ranking;
mod span;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;

use foldhash::HashMap;
pub(super) use incidents::{Reach, SETTLED};
pub(super) use links::{Key, Link};
pub(super) use span::Span;

use super::kind::Harm;
use super::{Finding, Kind, Severity};

/// Links consequences to their causes, and sorts the findings. An ignored cause still says how serious its
/// consequences are, which then stand alone.
pub(super) fn diagnose(mut findings: Vec<Finding>, ignored: &[String]) -> Vec<Finding> {
    let places: HashMap<&str, usize> = Kind::all().map(|kind| kind.id).zip(0..).collect();
    let rank = |finding: &Finding| (Reverse(finding.severity), places[finding.kind.id]);
    let is_shown = |finding: &Finding| ignored.iter().all(|id| id != finding.kind.id);
    findings
        .sort_by_cached_key(|found| (rank(found), Reverse(found.evidence.count), found.subject.to_string()));
    let links = causes::roots(&findings);
    let mut roots = Vec::from_iter(links.iter().map(|root| root.index));
    for (index, root) in roots.iter_mut().enumerate() {
        let is_harmless = is_harmless(&findings[*root]) && links[index].may_excuse;
        // What a harmless cause cannot excuse directly, it cannot excuse through its consequences either.
        let stays_serious = is_harmless && shows_harm(&findings[index]);
        findings[index].rate(Severity::Info, is_harmless && !stays_serious);
        let outweighs_plan = findings[*root].is_planned() && findings[index].severity > Severity::Info;
        if stays_serious || outweighs_plan || !is_shown(&findings[*root]) {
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
    let ranks = ranking::ranks(&findings, &roots, &places, is_shown);
    let all = findings.into_iter().enumerate();
    let mut sorted: Vec<_> = all.filter(|(index, found)| kept[*index] == *index && is_shown(found)).collect();
    sorted.sort_by_cached_key(|(index, found)| {
        let is_consequence = roots[*index] != *index;
        // The first of its kind stands for the others in a report.
        let example = (
            Reverse(found.severity),
            !found.is_outage(),
            !is_consequence && found.is_unexplained,
            Reverse(found.figure),
        );
        (ranks[roots[*index]], is_consequence, places[found.kind.id], example)
    });
    let moved: HashMap<usize, usize> = sorted.iter().map(|(index, _)| *index).zip(0..).collect();
    let cause = |index: usize| (roots[index] != index).then(|| moved[&roots[index]]);
    sorted.into_iter().map(|(index, finding)| Finding { cause: cause(index), ..finding }).collect()
}

/// The `symptoms` that none of the findings can be the cause of. The findings stay as they are.
pub(super) fn without_cause(mut symptoms: Vec<Finding>, findings: &mut Vec<Finding>) -> Vec<Finding> {
    if symptoms.is_empty() {
        return symptoms;
    }
    let count = findings.len();
    findings.append(&mut symptoms);
    let roots = causes::roots(findings);
    let linked = findings.drain(count..).zip(&roots[count..]);
    linked.filter(|(_, root)| root.index >= count).map(|(symptom, _)| symptom).collect()
}

/// Whether a finding is a short disturbance, which excuses what passes with it and explains nothing worse.
fn is_harmless(finding: &Finding) -> bool {
    finding.severity == Severity::Info && finding.kind.harm != Harm::OfConsequences
}

/// Whether a finding is serious, whatever its cause.
fn shows_harm(finding: &Finding) -> bool {
    match finding.kind.harm {
        Harm::Records | Harm::Own | Harm::Risk | Harm::OfConsequences => finding.severity > Severity::Info,
        Harm::Passing => finding.severity == Severity::Error,
        Harm::PassingEvenAsError => false,
    }
}
