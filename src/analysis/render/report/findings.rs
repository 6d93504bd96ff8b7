//! The diagnosis of a report: each cause with its consequences, and the first ones with their charts.

use maud::{Markup, html};

use super::chart::{self, Bar, Chart};
use super::groups::{self, Lane};
use super::time_axis::TimeAxis;
use super::{Escaped, Report, folded, offsets, over_time};
use crate::analysis::findings::{Finding, Subject};
use crate::analysis::render::findings::html::evidence_and_cause;
use crate::analysis::render::findings::{OUTSIDE_PERIOD, actions, checked, proof, scope_note};
use crate::capture::Time;
use crate::render::message::html::incomplete;

/// The number of findings of a kind that are shown at once.
const OPEN: usize = 5;
/// The number of columns of a series.
const COLUMNS: usize = 100;

/// The diagnosis.
pub fn section(report: &Report<'_>, time: Option<&TimeAxis>) -> Markup {
    let findings = report.findings;
    let list = |findings: &[Finding]| html! { ul { @for finding in findings { (item(finding, report)) } } };
    html! {
        (incomplete(&findings.incomplete))
        @if findings.list.is_empty() && findings.is_of_nothing() { p { "Nothing was checked: 0 messages." } }
        @else if findings.list.is_empty() { p { "No findings in " (checked(findings)) (scope_note(findings)) "." } }
        @for (place, (causes, consequences)) in findings.diagnoses().enumerate() {
            @let (kind, severity) = (causes[0].kind, causes[0].severity.name());
            @let id = format!("finding-{place}");
            article class={ "finding is-" (severity) } aria-labelledby=(id) {
                h3 id=(id) {
                    span.severity { (severity) } " " (kind.title) " " span.when { "(" (kind.id) ")" }
                }
                (folded(causes, OPEN, "Others", list))
                p { strong { "Why it matters:" } " " (kind.why) " " span.when { "(" (kind.reference) ")" } }
                @for action in actions(&causes[..causes.len().min(OPEN)]) { p { strong { "Action:" } " " (Escaped(action)) } }
                @if let Some(time) = time {
                    @if report.summarizes_traffic() { (offsets::of_finding(&causes[0], report, time).unwrap_or_default()) }
                    @if place == 0 || causes[0].series.is_some() {
                        (illustration(&causes[0], consequences, report, time).unwrap_or_default())
                    }
                }
                @if !consequences.is_empty() {
                    h4 { "It led to" }
                    (folded(consequences, OPEN, "Others", list))
                }
            }
        }
        @for phrase in &findings.unexplained { p { "Unexplained: " (Escaped(phrase)) "." } }
        @for note in &findings.capture_points { p.when { "Captures: " (Escaped(note)) "." } }
        @for part in &findings.not_judged { p.when { "Not checked: " (part) "." } }
    }
}

fn item(finding: &Finding, report: &Report<'_>) -> Markup {
    let Finding { subject, evidence, .. } = finding;
    let fields = proof::fields(finding);
    html! {
        li {
            @if finding.cause.is_some() { (finding.kind.title) ", " }
            strong { (finding.marked_subject()) } " "
            span.when {
                "(" (report.origin.frequency(evidence, report.findings.start))
                @for (place, number) in evidence.messages.iter().enumerate() {
                    @if place > 0 { ", " } @else if evidence.messages.len() == 1 { ", message " } @else { ", messages " }
                    @if matches!(subject, Subject::File(_)) { (number) } @else { (report.evidence.link_to(*number, &fields)) }
                }
                ")"
            }
            @if finding.is_outside_period { p.when { (OUTSIDE_PERIOD) } }
            (evidence_and_cause(finding))
            @if report.findings.has_own_action(finding) && finding.cause.is_some() {
                p { strong { "Action:" } " " (Escaped(&finding.action)) }
            }
        }
    }
}

/// The times of a cause and of its consequences, below the chart that shows it best.
fn illustration(
    cause: &Finding,
    consequences: &[Finding],
    report: &Report<'_>,
    time: &TimeAxis,
) -> Option<Markup> {
    let (charts, times) = (report.charts, cause.evidence.times?);
    let group = charts.groups.iter().find(|group| cause.subject == Subject::Group(group.name.clone()));
    let lane = |finding: &Finding| {
        let about = report.origin.frequency(&finding.evidence, report.findings.start);
        let class = if finding.cause.is_none() { "errors" } else { "rebalances" };
        let (name, label) = (finding.kind.id.to_owned(), format!("{}: {about}", finding.kind.title));
        Some(Lane { name, label, bars: vec![(finding.evidence.times?, class, about)] }.markup(time))
    };
    Some(html! {
        @if let Some((name, points)) = &cause.series {
            (series(name, points, time).figure(name))
        } @else {
            @if group.is_none() { (over_time::around(charts, times, time)) }
            div.lanes {
                @for lane in std::iter::once(cause).chain(consequences.iter().take(OPEN)).filter_map(lane) { (lane) }
                @if let Some(group) = group { (groups::lanes(group, time)) } @else { (chart::places(&time.ticks())) }
            }
        }
    })
}

/// A bar for each known value.
fn series(name: &str, points: &[(Time, i64)], axis: &TimeAxis) -> Chart {
    let most = points.iter().map(|(_, value)| *value).max().unwrap_or(0).max(1);
    let bar = |(time, value): &(Time, i64)| Bar {
        column: ((axis.place(*time) * COLUMNS as f64) as usize).min(COLUMNS - 1),
        from: 0.0,
        to: *value as f64 / most as f64,
        class: "errors",
    };
    Chart {
        label: format!("{name} over time, at most {most}"),
        columns: COLUMNS,
        span: chart::WHOLE,
        bars: points.iter().map(bar).collect(),
        heights: vec![(1.0, most.to_string())],
        places: axis.ticks(),
    }
}
