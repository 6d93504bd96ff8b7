//! Shows the episodes of one subject and cause as one finding.

use std::cmp::Reverse;

use foldhash::HashMap;

use crate::analysis::findings::Finding;

/// Folds episodes that are alike. Returns for each finding the index of the one that stands for it.
pub(super) fn fold(findings: &mut [Finding], roots: &mut [usize]) -> Vec<usize> {
    let mut kept: Vec<usize> = (0..findings.len()).collect();
    let mut order = kept.clone();
    // Causes come first, since the consequences of folded causes are folded too.
    order.sort_by_key(|index| {
        let is_consequence = roots[*index] != *index;
        // The text has only the figure of a consequence.
        let figure = if is_consequence { findings[*index].figure } else { 0 };
        (is_consequence, Reverse(figure), Reverse(findings[*index].span.weight))
    });
    let mut groups = HashMap::default();
    for index in order {
        roots[index] = kept[roots[index]];
        let Finding { kind, subject, severity, span, is_unexplained, .. } = &findings[index];
        let Some(variant) = span.variant else { continue };
        let cause = Some(roots[index]).filter(|root| *root != index);
        let key = (kind.id, subject.clone(), variant, *severity, cause, *is_unexplained);
        let (worst, count) = groups.entry(key).or_insert((index, 0));
        *count += 1;
        kept[index] = *worst;
        if *worst != index {
            let evidence = std::mem::take(&mut findings[index].evidence);
            findings[*worst].evidence.merge(&evidence);
            if let Some(more) = findings[index].toll
                && let Some(toll) = &mut findings[*worst].toll
            {
                toll.records = toll.records.saturating_add(more.records);
            }
        }
    }
    for (worst, count) in groups.into_values().filter(|(_, count)| *count > 1) {
        findings[worst].and(format!("This is the worst of {count} episodes.")).fact("episodes", count);
    }
    kept
}
