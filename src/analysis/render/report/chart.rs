//! Charts: an SVG that is stretched to the available width, with labels around it that are not.

use std::fmt::Write as _;

use maud::{Markup, html};

use super::Escaped;
use crate::analysis::render::findings::Timescale;
use crate::analysis::timeline::Axis;
use crate::capture::{Duration, Period};

/// The height of a chart in its own units.
pub const HEIGHT: f64 = 100.0;

/// The minimum height of a bar, in the same units.
const MIN_HEIGHT: f64 = 4.0;

/// Bars in columns of the same width.
pub struct Chart {
    /// What it shows, for readers that do not see it.
    pub label: String,
    /// The number of columns.
    pub columns: usize,
    /// The bars.
    pub bars: Vec<Bar>,
    /// Labels of heights from 0 to 1, with a line for each.
    pub heights: Vec<(f64, String)>,
    /// Labels of places from 0 to 1 below it.
    pub places: Vec<(f64, String)>,
}

/// A bar.
pub struct Bar {
    /// Its column.
    pub column: usize,
    /// The heights of its ends, from 0 to 1.
    pub from: f64,
    /// See `from`.
    pub to: f64,
    /// The class for its color.
    pub class: &'static str,
}

impl Chart {
    /// The chart with a caption.
    pub fn figure(&self, caption: &str) -> Markup {
        self.figure_with(&html! { (caption) }, &html! {})
    }

    /// The chart with further shapes, in its own units.
    pub fn figure_with(&self, caption: &Markup, shapes: &Markup) -> Markup {
        let columns = self.columns.max(1);
        // One path for each color takes much less space than an element for each bar.
        let mut paths: Vec<(&str, String)> = Vec::new();
        for Bar { column, from, to, class } in &self.bars {
            let place = paths.iter().position(|(known, _)| known == class).unwrap_or_else(|| {
                paths.push((class, String::new()));
                paths.len() - 1
            });
            // Short bars stay visible.
            let height = ((to - from) * HEIGHT).clamp(MIN_HEIGHT, HEIGHT);
            let top = ((1.0 - to) * HEIGHT).clamp(0.0, HEIGHT - height);
            let _ = write!(paths[place].1, "M{column} {top:.1}h.9v{height:.1}h-.9z");
        }
        html! {
            figure {
                figcaption { (caption) }
                div.chart {
                    svg role="img" aria-label=(Escaped(&self.label)) viewBox=(format!("0 0 {columns} {HEIGHT}"))
                        preserveAspectRatio="none" {
                        @for (height, _) in &self.heights {
                            path.line d=(format!("M0 {:.1}H{columns}", (1.0 - height) * HEIGHT)) {}
                        }
                        @for (class, path) in &paths { path class=(class) d=(path) {} }
                        (shapes)
                    }
                    @for (height, label) in &self.heights {
                        span.height style=(format!("top:{:.1}%", (1.0 - height) * 100.0)) { (label) }
                    }
                }
                (places(&self.places))
            }
        }
    }
}

/// Labels below a chart, at places from 0 to 1. The first and the last one stay within the chart.
pub fn places(places: &[(f64, String)]) -> Markup {
    html! {
        div.places aria-hidden="true" {
            @for (place, label) in places {
                span.first[*place <= 0.0].last[*place >= 1.0] style=(format!("left:{:.1}%", place * 100.0)) { (label) }
            }
        }
    }
}

/// The labels of an axis.
pub fn axis_ends(axis: &Axis, clock: Timescale) -> Vec<(f64, String)> {
    let length = Duration::from_nanos(axis.length) * axis.columns as i64;
    ends(Period::new(axis.start, axis.start + length), clock)
}

/// Labels for two times at the ends of a chart.
pub fn ends(Period { start, end }: Period, clock: Timescale) -> Vec<(f64, String)> {
    vec![(0.0, clock.text(start)), (1.0, clock.text(end))]
}
