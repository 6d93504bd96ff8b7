//! The offsets of partitions over time: the end of the log, and the position and the commits of a reader.

use std::fmt::Write as _;

use maud::{Markup, html};

use super::chart::{self, HEIGHT};
use super::time_axis::TimeAxis;
use super::{Escaped, Report, folded};
use crate::analysis::charts::{Level, Progress};
use crate::analysis::findings::{Finding, Subject};
use crate::analysis::render::findings::proof;
use crate::capture::{Period, Time};

/// The number of steps of a curve.
const COLUMNS: usize = 400;
/// The number of charts that are shown at once.
const OPEN: usize = 4;

/// The charts, those of findings first.
pub fn section(report: &Report<'_>, time: &TimeAxis) -> Markup {
    let (all, top) = (&report.charts.offsets, report.charts.top);
    if report.charts.times.is_none() || all.is_empty() {
        return html! {};
    }
    let findings = report.findings.list.iter().filter(|finding| proof::topic(finding).is_some()).take(top);
    let mut ranked: Vec<&Progress> = all.iter().collect();
    ranked.sort_by_cached_key(|progress| {
        findings.clone().position(|finding| concerns(finding, progress)).unwrap_or(usize::MAX)
    });
    ranked.truncate(top);
    let charts =
        |some: &[&Progress]| html! { div.multiples { @for one in some { (figure(one, time, None)) } } };
    html! {
        h3 { "Offsets by partition" }
        @if let Some(scope) = report.charts.offsets_scope { p.when { "The curves cover " (scope) ", not only the selected messages." } }
        (folded(&ranked, OPEN, "Other partitions", charts))
        @if all.len() > top { p.when { (all.len() - top) " more are not shown. Select them with --topic." } }
    }
}

/// The chart of the partition that a finding names, with its period.
pub fn of_finding(finding: &Finding, report: &Report<'_>, time: &TimeAxis) -> Option<Markup> {
    if proof::partitions(finding).is_empty() {
        return None;
    }
    let mut charts = report.charts.offsets.iter().filter(|progress| concerns(finding, progress));
    // A chart is that of a reader, which has nothing to do with another client.
    let progress = match &finding.subject {
        Subject::Client { id, .. } => {
            let group = proof::group(finding);
            let of_group = |progress: &&Progress| group.is_some() && group == progress.group.as_deref();
            charts.clone().find(|progress| progress.client_id == *id).or_else(|| charts.find(of_group))?
        }
        _ => charts.next()?,
    };
    Some(figure(progress, time, finding.evidence.times))
}

fn concerns(finding: &Finding, progress: &Progress) -> bool {
    if proof::topic(finding) != Some(&progress.topic) {
        return false;
    }
    let partitions = proof::partitions(finding);
    (partitions.is_empty() || partitions.contains(&progress.partition.into()))
        && proof::group(finding).zip(progress.group.as_deref()).is_none_or(|(named, own)| named == own)
}

fn figure(progress: &Progress, axis: &TimeAxis, period: Option<Period>) -> Markup {
    let bounds @ [lowest, highest] = progress.bounds().unwrap_or_default();
    let curves = [
        ("log-end", "log end", &*progress.end),
        ("position", "position", &*progress.position),
        ("commit", "commit", &*progress.commit),
    ];
    // A filter can end the chart before the capture.
    let curves = curves.map(|(class, name, levels)| {
        (class, name, &levels[..levels.partition_point(|level| level.time <= axis.period.end)])
    });
    let caption = html! {
        strong { (Escaped(&progress.name)) }
        @for (class, name, levels) in curves {
            @if let Some(level) = levels.last() { " " span class={ "curve " (class) } { (name) " " (level.last) } }
        }
    };
    let shapes = html! {
        @if let Some([from, to]) = period.map(|times| [times.start, times.end].map(|time| column(time, axis))) {
            rect.period x=(from) width=(to.saturating_sub(from).max(1)) height=(HEIGHT) {}
        }
        @for (class, _, levels) in curves {
            @if !levels.is_empty() { path class={ "curve " (class) } d=(steps(levels, axis, bounds)) {} }
        }
    };
    let mut heights = vec![(0.0, lowest.to_string())];
    heights.extend((highest > lowest).then(|| (1.0, highest.to_string())));
    let label = format!("offsets of {} over time, from {lowest} to {highest}", progress.name);
    let chart = chart::Chart {
        label,
        columns: COLUMNS,
        span: chart::WHOLE,
        bars: Vec::new(),
        heights,
        places: axis.ticks(),
    };
    html! { div.offsets { (chart.figure_with(&caption, &shapes)) } }
}

fn column(time: Time, axis: &TimeAxis) -> usize {
    (axis.place(time) * COLUMNS as f64) as usize
}

/// The path of an offset, which keeps its value until the next one.
fn steps(levels: &[Level], axis: &TimeAxis, [lowest, highest]: [i64; 2]) -> String {
    let y = |offset: i64| {
        HEIGHT * (1.0 - offset.abs_diff(lowest) as f64 / highest.abs_diff(lowest).max(1) as f64)
    };
    let columns = levels.chunk_by(|a, b| column(a.time, axis) == column(b.time, axis));
    let (mut path, mut current) = (String::new(), None);
    for level in columns.filter_map(|same| same.iter().copied().reduce(Level::then)) {
        let x = column(level.time, axis);
        if current.is_none() {
            let _ = write!(path, "M{x} {:.1}", y(level.lowest));
            current = Some(level.lowest);
        }
        let _ = write!(path, "H{x}");
        for offset in [level.lowest, level.highest, level.last] {
            if current.replace(offset) != Some(offset) {
                let _ = write!(path, "V{:.1}", y(offset));
            }
        }
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::render::findings::Timescale;

    #[test]
    fn a_seek_within_a_column_stays_visible() {
        let level = |(time, last)| Level { time: Time(time), last, lowest: last, highest: last };
        let levels = [(0, 20), (2000, 10), (2001, 20), (4000, 30)].map(level);
        let axis = TimeAxis::new(Period::new(Time(0), Time(4000)), Timescale { start: None });
        assert_eq!(steps(&levels, &axis, [10, 30]), "M0 50.0H0H200V100.0V50.0H400V0.0");
    }
}
