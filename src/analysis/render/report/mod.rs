//! A report about a capture as one HTML file that needs no network: findings, tables, charts, and the messages
//! that are the evidence, in the same viewer as in other HTML files.

mod chart;
mod connections;
mod errors;
mod findings;
mod groups;
mod map;
mod offsets;
mod over_time;
mod rebalance;
mod table;
mod time_axis;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use maud::{Markup, PreEscaped, html};

use self::time_axis::TimeAxis;
use super::columns::Described;
use super::findings::{NO_SUMMARY, Origin, checked, proof, selection_note};
use crate::analysis::ArrangedTable;
use crate::analysis::charts::ChartData;
use crate::analysis::findings::Findings;
use crate::analysis::names::listed;
use crate::capture::Period;
use crate::protocol::layout::Catalogue;
use crate::render::View;
use crate::render::capture::clock::rfc3339;
use crate::render::message::html::escape::Escaped;
use crate::render::message::html::{Head, VIEWER_STYLE, write_viewer};
use crate::render::message::outline::Selection;

const STYLE: &str = include_str!("report.css");
const SCRIPT: &str = include_str!("report.js");

/// What a report has.
pub struct Report<'r> {
    /// The names of the captures.
    pub title: &'r str,
    /// The findings.
    pub findings: &'r Findings,
    /// The form of their times.
    pub origin: &'r Origin,
    /// The statistics.
    pub tables: &'r [ArrangedTable],
    /// The data of the charts.
    pub charts: &'r ChartData,
    /// The messages that the report refers to.
    pub evidence: &'r Messages,
    /// Whether it summarizes the traffic even if the filter removes messages.
    pub summarizes_selection: bool,
}

impl Report<'_> {
    /// Whether it has the summary, the map and the curves of offsets.
    fn summarizes_traffic(&self) -> bool {
        self.summarizes_selection || !self.findings.is_filtered
    }

    /// The axis that covers all messages and findings; `None` if nothing has a time.
    fn time_axis(&self) -> Option<TimeAxis> {
        let of_findings = self.findings.list.iter().filter_map(|finding| finding.evidence.times);
        let period = of_findings.chain(self.charts.times).reduce(Period::hull)?;
        Some(TimeAxis::new(period, self.origin.clock(self.findings.start)))
    }
}

/// Messages inside a report.
#[derive(Default, Debug)]
pub struct Messages {
    /// Their numbers.
    pub numbers: BTreeSet<u64>,
    /// Their elements, as the printer writes them.
    pub html: Vec<u8>,
    /// The cited messages that the report lacks.
    pub omitted: BTreeMap<Omission, BTreeSet<u64>>,
    /// The paths at which links open, by message and by the fields of a proof.
    paths: BTreeMap<u64, BTreeMap<String, Option<String>>>,
}

/// Why a report lacks a message that it cites.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Omission {
    /// It does not match the filter.
    Filter,
    /// It has records, or may have some.
    Records,
    /// It is too large, or the report is full.
    Size,
    /// The input cannot be read twice.
    Pipe,
}

impl Omission {
    fn reason(self) -> &'static str {
        match self {
            Omission::Filter => "the filter does not select them",
            Omission::Records => "they can contain records, which a report of stats does not show",
            Omission::Size => "of the limits on the size of a report",
            Omission::Pipe => "the input could be read only once",
        }
    }
}

impl Messages {
    /// Notes that the report lacks some cited messages.
    pub fn omit(&mut self, omission: Omission, numbers: impl IntoIterator<Item = u64>) {
        for number in numbers {
            self.omitted.entry(omission).or_default().insert(number);
        }
    }

    /// Prepares for the messages of findings.
    pub fn of(findings: &Findings) -> Messages {
        let mut messages = Messages::default();
        for finding in &findings.list {
            for number in &finding.evidence.messages {
                messages.paths.entry(*number).or_default().insert(proof::fields(finding), None);
            }
        }
        messages
    }

    /// Notes that the report has a message, and finds the fields in it that prove findings.
    pub fn add(&mut self, number: u64, view: View<'_>) {
        self.numbers.insert(number);
        for (fields, path) in self.paths.get_mut(&number).into_iter().flatten() {
            *path = fields.parse::<Selection>().ok().and_then(|selection| selection.first_path(view));
        }
    }

    /// The number of a message, as a link if the report has the message.
    fn link(&self, number: u64) -> Markup {
        html! { @if self.numbers.contains(&number) { a href={ "#" (number) } { (number) } } @else { (number) } }
    }

    /// A link that opens a message at the first of the fields of a proof.
    fn link_to(&self, number: u64, fields: &str) -> Markup {
        let Some(Some(path)) = self.paths.get(&number).and_then(|paths| paths.get(fields)) else {
            return self.link(number);
        };
        let path = path.replace('%', "%25").replace('[', "%5B").replace(']', "%5D");
        html! { a href={ "#" (number) ":" (Escaped(&path)) } { (number) } }
    }
}

/// The numbers of the messages that findings and charts refer to.
pub fn evidence(findings: &Findings, charts: &ChartData) -> BTreeSet<u64> {
    let named = findings.list.iter().flat_map(|finding| finding.evidence.messages.iter().copied());
    let exchanges = rebalance::longest(charts).into_iter().flat_map(|(_, rebalance)| &rebalance.exchanges);
    named.chain(exchanges.flat_map(|exchange| exchange.messages)).collect()
}

/// Writes a report.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_report(
    out: &mut dyn Write,
    report: &Report<'_>,
    catalogue: &Catalogue,
) -> io::Result<()> {
    let Report { title, findings, tables, charts, evidence, .. } = report;
    let head = Head {
        title: &format!("{title} - kdissect report"),
        description: "Findings and statistics about the Kafka messages of a capture",
    };
    let statistics = html! {
        @if findings.is_lower_bound { p.prose { (super::text::LOWER_BOUNDS) } }
        @for arranged in *tables {
            @let ArrangedTable { table, summed, .. } = arranged;
            @let described = Described::of(table, catalogue);
            @if table.is_empty() {
                p.prose { (described.heading) ": " (super::text::EMPTY) }
            } @else {
                (table::with_heading(&described.heading.clone(), &described.into_table(*summed)))
                @if let Some(remark) = arranged.remark(catalogue) { p.prose { "(" (remark) ")" } }
            }
        }
    };
    let messages = html! {
        @if !evidence.numbers.is_empty() {
            @let extent = if evidence.omitted.is_empty() { "The" } else { "Some of the" };
            p.prose { (extent) " messages that the findings and charts refer to, and their requests. Select one to see its bytes and fields." }
        }
        @for (omission, numbers) in &evidence.omitted {
            p.prose.omitted { "These messages are left out because " (omission.reason()) ": " (listed(numbers)) "." }
        }
        @if !evidence.numbers.is_empty() {
            div.evidence { (PreEscaped(String::from_utf8_lossy(&evidence.html))) }
        }
    };
    let summary = html! {
        @for line in &findings.summary { p.happened.reader[line.starts_with(' ')] { (Escaped(line.trim_start())) } }
    };
    let time = report.time_axis();
    let timed = |section: &dyn Fn(&TimeAxis) -> Markup| time.as_ref().map(section).unwrap_or_default();
    let mut sections = vec![
        ("summary", "What happened", summary),
        ("findings", "Diagnosis", findings::section(report, time.as_ref())),
        (
            "records",
            "Records",
            html! { (map::section(charts)) (timed(&|time| offsets::section(report, time))) },
        ),
        ("statistics", "Statistics", statistics),
        (
            "client-errors",
            "Errors by client",
            errors::section(&charts.errors, report.origin.clock(findings.start)),
        ),
        ("over-time", "Over time", timed(&|time| over_time::section(report, time, catalogue))),
        ("groups", "Groups", timed(&|time| groups::section(charts, evidence, time, catalogue))),
        ("connections", "Connections", timed(&|time| connections::section(charts, time))),
        ("evidence", "Evidence", messages),
    ];
    sections.retain(|(_, _, content)| !content.0.is_empty());
    if !report.summarizes_traffic() {
        sections.retain(|(id, ..)| !matches!(*id, "summary" | "records"));
    }
    let mut script = format!("\n\"use strict\";\n{SCRIPT}").into_bytes();
    if !evidence.numbers.is_empty() {
        write_viewer(&mut script)?;
    }
    let content = html! {
        header {
            h1 { (Escaped(title)) }
            p.title { (about(findings, charts.times)) }
            @if let Some(filter) = &report.origin.filter { p.title { "Filter: " code { (Escaped(filter)) } (selection_note(findings)) } }
            @if !report.summarizes_traffic() {
                p.title { (NO_SUMMARY) " For that, run " code { "kdissect stats --by ledger" } " with the same filter." }
            }
            nav aria-label="sections" { @for (id, name, _) in &sections { a href={ "#" (id) } { (name) } " " } }
        }
        main {
            @for (id, name, content) in sections {
                section id=(id) aria-labelledby={ (id) "-heading" } { h2 id={ (id) "-heading" } { (name) } (content) }
            }
        }
    };
    let body = html! { body.report { (content) script { (PreEscaped(String::from_utf8_lossy(&script))) } } };
    out.write_all(head.page(&format!("{VIEWER_STYLE}{STYLE}"), &body).0.as_bytes())
}

/// The first `open` items, and the others on request.
fn folded<T>(items: &[T], open: usize, summary: &str, markup: impl Fn(&[T]) -> Markup) -> Markup {
    let (shown, others) = items.split_at(items.len().min(open));
    html! {
        (markup(shown))
        @if !others.is_empty() { details { summary { (summary) " (" (others.len()) ")" } (markup(others)) } }
    }
}

/// Says so if only the first `top` of `count` items are shown.
fn omitted(count: usize, top: usize, items: &str) -> Markup {
    html! { @if count > top { p.when { "Only " (top) " of " (count) " " (items) " are shown. Raise the limit with stats --top." } } }
}

/// The number of messages and their times.
fn about(findings: &Findings, times: Option<Period>) -> String {
    let mut text = checked(findings);
    if let Some(Period { start: first, end: last }) = times {
        // Seconds are enough.
        let second =
            |time| rfc3339(time).map(|text| text.split('.').next().unwrap_or_default().replace('T', " "));
        if let Some(start) = second(first) {
            text.push_str(&format!(" in {} from {start} UTC", last - first));
        }
    }
    text
}
