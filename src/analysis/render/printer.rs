//! The printer's methods for statistics, reports and stories.

use std::io::{self, Write};

use super::report::{self, Report};
use super::{json, story, text, timeline};
use crate::analysis::StatisticsReport;
use crate::analysis::story::Event;
use crate::capture::Time;
use crate::render::printer::{ListForm, Printer};
use crate::render::sizes::Sizes;

impl Printer<'_> {
    /// Writes statistics about messages.
    pub fn statistics(&self, out: &mut dyn Write, report: &StatisticsReport) -> io::Result<()> {
        match self.form.for_lists() {
            ListForm::Text => self.statistics_as_text(out, report),
            ListForm::Json => json::write_statistics(out, report, &self.budget.incomplete(), self.catalogue),
        }
    }

    fn statistics_as_text(&self, out: &mut dyn Write, report: &StatisticsReport) -> io::Result<()> {
        let StatisticsReport { totals, tables, over_time, is_lower_bound, .. } = report;
        // Programs read what does not go to a terminal.
        let (width, sizes) = if self.options.fit {
            (self.options.width, Sizes::WithUnits)
        } else {
            (usize::MAX, Sizes::Exact)
        };
        if totals.messages > 0 {
            writeln!(out, "{}\n", textwrap::fill(&text::scale(totals, sizes), width))?;
        }
        if let Some(over_time) = over_time {
            timeline::write_text(out, over_time, self.catalogue, self.options.width, sizes, &self.theme)?;
            if !tables.is_empty() {
                out.write_all(b"\n")?;
            }
        }

        text::write_tables(out, tables, self.catalogue, width, sizes, &self.theme)?;
        if *is_lower_bound
            && (over_time.is_some() || tables.iter().any(|arranged| !arranged.table.is_empty()))
        {
            writeln!(out, "\n{}", textwrap::fill(text::LOWER_BOUNDS, width))?;
        }
        for note in &report.notes {
            writeln!(out, "\n{}", textwrap::fill(&format!("Note: {note}."), width))?;
        }
        Ok(())
    }

    /// Writes a report about a capture, which is HTML.
    pub fn report(&self, out: &mut dyn Write, report: &Report<'_>) -> io::Result<()> {
        report::write_report(out, report, self.catalogue)
    }

    /// Writes an event of a story. Times are relative to `start`.
    pub fn event(&self, out: &mut dyn Write, event: &Event, start: Option<Time>) -> io::Result<()> {
        match self.form.for_lists() {
            ListForm::Text => story::write_text(out, event, start, self.options.width, &self.theme),
            ListForm::Json => story::write_json(out, event),
        }
    }
}
