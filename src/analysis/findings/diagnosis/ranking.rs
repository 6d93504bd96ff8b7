//! The order of the causes in a diagnosis.

use foldhash::HashMap;

use crate::analysis::findings::kind::Harm;
use crate::analysis::findings::{Finding, Id, Severity};

/// The place of a cause in the diagnosis. Its fields decide in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    urgency: Urgency,
    /// Captures are made because something has changed.
    was_always_so: bool,
    spares_records: bool,
    /// Its [`place`] in the list of rules, and that of its kind.
    place: usize,
    own_place: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    Error,
    /// A warning about a disruption, or about harm that began during the capture.
    Warning,
    /// Info about a disruption that began during the capture, or about its cause.
    Disruption,
    /// A warning about other harm that was always there.
    OldWarning,
    /// A warning about something that began during the capture, and has done no harm.
    NewRisk,
    /// Info about something that began during the capture, up to the last that is [a mishap](is_mishap).
    Incident,
    /// A warning about something that was always so, and has done no harm.
    Risk,
    Info,
}

/// The rank of each finding that is a cause. Causes of one kind and severity are shown together, so they all get the best
/// that any of them has in each respect.
pub(super) fn ranks(
    findings: &[Finding],
    roots: &[usize],
    places: &HashMap<&str, usize>,
    is_shown: impl Fn(&Finding) -> bool,
) -> Vec<Option<Rank>> {
    let mut best: HashMap<(&str, Severity), Rank> = HashMap::default();
    for (finding, root) in findings.iter().zip(roots) {
        let cause = &findings[*root];
        // Info about records is mostly on purpose, and says less than a finding that a reader could act on.
        let harms_records =
            finding.kind.harm == Harm::Records && finding.severity > Severity::Info && is_shown(finding);
        let rank = Rank {
            urgency: urgency(cause, finding),
            was_always_so: is_old(cause, finding),
            spares_records: !harms_records,
            place: place(cause, places),
            own_place: places[cause.kind.id],
        };
        let known = best.entry((cause.kind.id, cause.severity)).or_insert(rank);
        known.urgency = known.urgency.min(rank.urgency);
        known.was_always_so &= rank.was_always_so;
        known.spares_records &= rank.spares_records;
        known.place = known.place.min(rank.place);
    }
    // Only the risks move. The order of the info stays as it is.
    let rank_of = |finding: &Finding| best.get(&(finding.kind.id, finding.severity)).copied();
    let last_mishap = roots
        .iter()
        .map(|root| &findings[*root])
        .filter(|cause| is_shown(cause) && is_mishap(cause))
        .filter_map(rank_of)
        .max();
    for rank in best.values_mut() {
        if rank.urgency == Urgency::Info && Some(*rank) <= last_mishap {
            rank.urgency = Urgency::Incident;
        }
    }
    findings.iter().map(|finding| best.get(&(finding.kind.id, finding.severity)).copied()).collect()
}

/// The place of its kind in the list of rules. A disruption whose evidence shows the cause is more than a symptom,
/// and ranks with the outages.
fn place(cause: &Finding, places: &HashMap<&str, usize>) -> usize {
    let own = places[cause.kind.id];
    let is_symptom = own >= places[Id::FIRST_SYMPTOM.kind().id];
    if cause.is_outage() {
        own.min(places[Id::LAST_OUTAGE.kind().id])
    } else if is_symptom && cause.span.is_disruption && cause.likely_cause.is_some() {
        places[Id::LAST_OUTAGE.kind().id]
    } else {
        own
    }
}

/// `outcome` is the cause itself, or one of its consequences.
fn urgency(cause: &Finding, outcome: &Finding) -> Urgency {
    match cause.severity {
        Severity::Error => Urgency::Error,
        Severity::Warning if cause.span.was_always_so && cause.kind.harm == Harm::Risk => Urgency::Risk,
        Severity::Warning if cause.kind.harm == Harm::Risk => Urgency::NewRisk,
        Severity::Warning if is_old(cause, outcome) && !outcome.span.is_disruption => Urgency::OldWarning,
        Severity::Warning => Urgency::Warning,
        Severity::Info if outcome.span.is_disruption && is_mishap(cause) => Urgency::Disruption,
        Severity::Info => Urgency::Info,
    }
}

/// Whether nothing shows that a cause began during the capture. The start of an outage can show in its consequences only.
fn is_old(cause: &Finding, outcome: &Finding) -> bool {
    cause.span.was_always_so && (outcome.span.was_always_so || !cause.is_outage())
}

/// Whether it began during the capture, and is of a kind that can be serious. Other info is about efficiency or intent.
fn is_mishap(cause: &Finding) -> bool {
    !cause.span.was_always_so
        && (cause.kind.severity > Severity::Info || cause.kind.harm == Harm::OfConsequences)
}
