//! Messages, latencies by API, and the data of topics over time.

use maud::{Markup, html};

use super::chart::{Bar, Chart, WHOLE};
use super::table::details;
use super::time_axis::TimeAxis;
use super::{Escaped, Report, folded, omitted};
use crate::analysis::charts::ChartData;
use crate::analysis::render::timeline::{columns_table, name};
use crate::analysis::timeline::{Axis, Buckets, IntervalCounts, Track};
use crate::analysis::{Api, Table};
use crate::capture::{Period, Time, duration};
use crate::protocol::layout::Catalogue;
use crate::render::sizes::with_unit;

/// The maximum number of columns of a chart.
const COLUMNS: usize = 100;
/// The number of APIs whose latencies are shown at once.
const OPEN: usize = 6;
/// The number of columns of a histogram for latencies that differ by a factor of ten.
const PER_DECADE: usize = 8;

/// The charts.
pub fn section(report: &Report<'_>, time: &TimeAxis, catalogue: &Catalogue) -> Markup {
    let charts = report.charts;
    let Some(axis) = charts.over_time.axis(COLUMNS) else { return html! {} };
    let columns = charts.over_time.total.columns(&axis);
    let most = columns.iter().map(|counts| counts.bytes).max().unwrap_or(0);
    let bars = amounts(&columns, most, "requests", |counts| counts.bytes);
    html! {
        p.prose { "Each column is " (duration(axis.length)) "." }
        div.multiples {
            h3 { "All messages" }
            (messages(&columns, &axis, time))
            (plain(&axis, time, bars, "throughput", rate(most, &axis)).figure("throughput"))
        }
        (details("over-time-data", "Data", &columns_table(&columns, &axis)))
        (latencies(report, &axis, time, catalogue))
        (topics(charts, &axis, time))
    }
}

/// The messages and the longest latencies, with those of a period in the color of errors.
pub fn around(charts: &ChartData, times: Period, time: &TimeAxis) -> Markup {
    let Some(axis) = charts.over_time.axis(COLUMNS) else { return html! {} };
    let columns = charts.over_time.total.columns(&axis);
    let longest = |counts: &IntervalCounts| counts.latencies.max().unwrap_or(0);
    let most = columns.iter().map(longest).max().unwrap_or(0);
    let column = |time: Time| (time.0.saturating_sub(axis.start.0).max(0) / axis.length) as usize;
    let mut bars = amounts(&columns, most, "latencies", longest);
    for bar in bars.iter_mut().filter(|bar| (column(times.start)..=column(times.end)).contains(&bar.column)) {
        bar.class = "errors";
    }
    let latency = plain(&axis, time, bars, "maximum latency", duration_of(most));
    html! { div.multiples { (messages(&columns, &axis, time)) (latency.figure("maximum latency, red during the finding")) } }
}

fn messages(columns: &[IntervalCounts], axis: &Axis, time: &TimeAxis) -> Markup {
    let most = columns.iter().map(|counts| counts.messages).max().unwrap_or(0);
    let mut bars = amounts(columns, most, "requests", |counts| counts.messages);
    bars.extend(amounts(columns, most, "errors", |counts| counts.errors));
    let errors: u64 = columns.iter().map(|counts| counts.errors).sum();
    plain(axis, time, bars, "messages", most.to_string()).figure(&format!("messages, {errors} with errors"))
}

/// A chart with one label at the top.
fn plain(axis: &Axis, time: &TimeAxis, bars: Vec<Bar>, subject: &str, most: String) -> Chart {
    Chart {
        label: format!("{subject} over time, at most {most}"),
        columns: axis.columns,
        bars,
        heights: vec![(1.0, most)],
        span: time.span(axis),
        places: time.ticks(),
    }
}

/// Bars for the part of the maximum.
fn amounts<C>(columns: &[C], most: u64, class: &'static str, value: impl Fn(&C) -> u64) -> Vec<Bar> {
    let values = columns.iter().map(value).enumerate().filter(|(_, value)| *value > 0);
    values.map(|(column, value)| Bar { column, from: 0.0, to: value as f64 / most as f64, class }).collect()
}

/// Bytes in a column as a rate.
fn rate(bytes: u64, axis: &Axis) -> String {
    with_unit(bytes as f64 * 1e9 / axis.length as f64) + "/s"
}

/// A logarithmic scale of latencies, from a power of ten to another.
struct Scale {
    first: i32,
    last: i32,
}

impl Scale {
    fn new(latencies: &Buckets) -> Option<Scale> {
        // The shortest latencies hardly differ.
        let shortest = latencies.percentile(0.0)?.max(10_000) as f64;
        let longest = (latencies.max()? as f64).max(shortest);
        let (first, last) = (shortest.log10().floor() as i32, longest.log10().ceil() as i32);
        Some(Scale { first, last: last.max(first + 1) })
    }

    fn decades(&self) -> usize {
        (self.last - self.first) as usize
    }

    /// The place of a latency, from 0 to 1.
    fn place(&self, nanoseconds: u64) -> f64 {
        let place = (nanoseconds.max(1) as f64).log10() - f64::from(self.first);
        (place / self.decades() as f64).clamp(0.0, 1.0)
    }

    fn labels(&self) -> Vec<(f64, String)> {
        let label = |power: i32| {
            let place = f64::from(power - self.first) / self.decades() as f64;
            let unit = ["ns", "us", "ms", "s"][(power / 3).min(3) as usize];
            (place, format!("{} {unit}", 10_u64.pow((power - 3 * (power / 3).min(3)) as u32)))
        };
        (self.first..=self.last).map(label).collect()
    }
}

fn latencies(report: &Report<'_>, axis: &Axis, time: &TimeAxis, catalogue: &Catalogue) -> Markup {
    let charts = report.charts;
    let Some(scale) = Scale::new(&charts.over_time.total.all().latencies) else { return html! {} };
    let apis = charts.over_time.apis.iter().filter_map(|(api, track)| {
        let (name, all) = (name(*api, catalogue), track.all().latencies);
        let own = figures(|percentage| all.percentile(percentage), all.max())?;
        let about = api.and_then(|key| figures_in_table(report, key)).unwrap_or(own);
        Some(html! {
            h4 { (Escaped(&name)) " " span.when { (about) } }
            (over_time(track, axis, time, &scale, &format!("latency of {name} over time: {about}")).figure("over time"))
            (histogram(&all, &scale, &format!("histogram of the latency of {name}: {about}")).figure("histogram"))
        })
    });
    let charts = |apis: &[Markup]| html! { div.multiples { @for api in apis { (api) } } };
    html! {
        h3 { "Latency by API" }
        p.prose {
            "Each bar in the time chart spans the median to the 99th percentile. "
            "The histogram shows the distribution of latencies."
        }
        (folded(&apis.collect::<Vec<_>>(), OPEN, "Other APIs", charts))
    }
}

/// `p50 5.0 ms, p99 7.1 ms, max 9.3 ms`; `None` without responses.
fn figures(percentile: impl Fn(f64) -> Option<u64>, max: Option<u64>) -> Option<String> {
    let [p50, p99, max] = [percentile(50.0)?, percentile(99.0)?, max?].map(duration_of);
    Some(format!("p50 {p50}, p99 {p99}, max {max}"))
}

/// The figures of each version of an API, if the report has them in its table. The buckets of a chart are coarser, so
/// its own percentiles would contradict those.
fn figures_in_table(report: &Report<'_>, api: i16) -> Option<String> {
    let rows = report.tables.iter().find_map(|arranged| match &arranged.table {
        Table::Apis(rows) => Some(rows),
        _ => None,
    })?;
    let versions = Vec::from_iter(rows.iter().filter_map(|row| {
        let Some(Api::Known { key, version }) = row.key else { return None };
        let latencies = (key == api).then(|| row.counts.latencies.last_byte())?;
        Some(format!(
            "v{version}: {}",
            figures(|percentage| latencies.percentile(percentage), latencies.max())?
        ))
    }));
    (!versions.is_empty()).then(|| versions.join("; "))
}

fn duration_of(nanoseconds: u64) -> String {
    duration(i64::try_from(nanoseconds).unwrap_or(i64::MAX))
}

fn over_time(
    track: &Track<IntervalCounts>,
    axis: &Axis,
    time: &TimeAxis,
    scale: &Scale,
    label: &str,
) -> Chart {
    let columns = track.columns(axis);
    let bar = |(column, counts): (usize, &IntervalCounts)| {
        let [from, to] = [50.0, 99.0].map(|percentage| counts.latencies.percentile(percentage));
        Some(Bar { column, from: scale.place(from?), to: scale.place(to?), class: "latencies" })
    };
    Chart {
        label: label.to_owned(),
        columns: axis.columns,
        bars: columns.iter().enumerate().filter_map(bar).collect(),
        heights: scale.labels(),
        span: time.span(axis),
        places: time.ticks(),
    }
}

fn histogram(latencies: &Buckets, scale: &Scale, label: &str) -> Chart {
    let mut columns = vec![0; scale.decades() * PER_DECADE];
    let last = columns.len() - 1;
    for (latency, count) in latencies.counts() {
        let column = (scale.place(latency) * columns.len() as f64) as usize;
        columns[column.min(last)] += count;
    }
    let most = columns.iter().copied().max().unwrap_or(0);
    Chart {
        label: label.to_owned(),
        columns: columns.len(),
        span: WHOLE,
        bars: amounts(&columns, most, "latencies", |count| *count),
        heights: vec![(1.0, most.to_string())],
        places: scale.labels(),
    }
}

fn topics(charts: &ChartData, axis: &Axis, time: &TimeAxis) -> Markup {
    if charts.topics.is_empty() {
        return html! {};
    }
    html! {
        h3 { "Throughput by topic" }
        div.multiples {
            @for (topic, track) in charts.topics.iter().take(charts.top) {
                @let columns = track.columns(axis);
                @let most = columns.iter().map(|data| data.produced.max(data.fetched)).max().unwrap_or(0);
                @let produced = amounts(&columns, most, "requests", |data| data.produced);
                @let fetched = amounts(&columns, most, "responses", |data| data.fetched);
                h4 { (Escaped(topic)) }
                @for (name, bars) in [("produced", produced), ("fetched", fetched)] {
                    (plain(axis, time, bars, &format!("data {name}, topic {topic}"), rate(most, axis)).figure(name))
                }
            }
        }
        (omitted(charts.topics.len(), charts.top, "topics"))
    }
}
