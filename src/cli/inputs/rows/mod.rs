//! Rows of tables from captures or log segments, for `kdissect export` and lists of partitions or records.

mod internal;
mod lines;
mod segments;

use std::io;

pub use lines::RecordListArgs;
pub use segments::{are_segments, find_segments, has_records, log_file};

use super::Inputs;
use super::capture_reader::{NO_RECORD, say_unsearched};
use super::message_reader::Product;
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::name_tips;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome, input_first};
use crate::cli::terminal::streams::say;
use kdissect::capture::{ClosedConnection, LegUse, Message, NeededNames, Needs, TopicNames};
use kdissect::input::frames::Stated;
use kdissect::input::log::OpenLog;
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::expression::{Basis, Query};
use kdissect::query::rows::{InputPiece, RowCounts, RowReceiver, RowSelection, Rows, SegmentDamage, Table};
use kdissect::{Note, Reader, Sink};

impl Inputs {
    /// Passes on the rows of some tables, and explains an empty or wider result. Errors of the output are in the
    /// inner result.
    ///
    /// # Errors
    /// If a segment cannot be opened.
    pub fn read_rows(
        mut self,
        args: &CaptureArgs,
        (catalogue, selection): (&Catalogue, &RowSelection),
        tables: &[Table],

        out: &mut (dyn RowReceiver + Send),
        account: &RunAccount,
    ) -> Result<(Outcome, io::Result<RowCounts>), Error> {
        let is_live = !self.is_files();
        let rows = Rows::new(Basis::new(catalogue, budget::get()), tables, selection.clone())
            .with_responses(is_live);
        let mut exported = Exported {
            rows,
            out,
            account,
            needed_names: None,
            counts_records: tables != [Table::Messages],
            outcome_of_logs: Outcome::Fine,
            error: None,
        };
        let query = selection.filter.query.as_ref();
        let is_log = self.has_logs();
        let columns = self.message_options.columns.clone();
        let (outcome, result) = if is_log {
            let reader = Reader::with_catalogue(catalogue).budget(budget::get());
            let result = input_first(reader.read_files(self.others, Stated::default(), &mut exported).1)?;
            (exported.outcome_of_logs, result)
        } else {
            self.message_options.product =
                if tables == [Table::Messages] { Product::Messages } else { Product::Rows };
            self.message_options.shows_secrets = selection.shows_secrets;
            exported.needed_names = self.message_options.row_names;
            let mut filter = selection.filter.clone();
            if selection.is_strict {
                filter.query = filter.query.map(Query::for_rows);
            }
            // A response has the group of its request.
            self.read_messages((catalogue, &filter), true, &mut exported)
        };
        let result = exported.finish(result);
        let counts = exported.rows.counts();
        let result = result.map(|()| counts);
        if result.is_ok() {
            if let given_up @ 1.. = counts.given_up {
                let in_stream = if is_live { "for at most 60 s in a pipe, and " } else { "" };
                say(format!(
                    "note: the outcome of some Produce requests ({given_up}) is unknown, since records wait for a response \
                     {in_stream}only as long as --max-memory allows"
                ));
            }
            if is_log {
                explain_segments(counts, query, outcome, account);
            } else if counts.damaged + counts.limited == 0
                || counts.written + counts.unmatched + counts.rejected > 0
            {
                explain_captures(counts, selection, tables, args.filter.first, account);
            }
            if !is_log && let [table @ (Table::Records | Table::Partitions)] = tables {
                name_tips::correct_list(*table, &columns, (catalogue, &selection.filter), account);
            }
        }
        Ok((with_damage(outcome, counts.damaged), result))
    }
}

/// Says so if the records of some messages were malformed, which only shows in their rows.
pub fn with_damage(outcome: Outcome, damaged: u64) -> Outcome {
    if damaged == 0 {
        return outcome;
    }
    say(format!("the records of some messages are malformed ({damaged}), so rows can be missing or wrong"));
    Outcome::Malformed
}

fn explain_segments(counts: RowCounts, query: Option<&Query>, outcome: Outcome, account: &RunAccount) {
    if counts.messages == 0 && outcome == Outcome::Fine {
        account.set_empty("the segments have no records");
    } else if let Some(query) = query.filter(|query| !query.has_matched()) {
        account.set_empty(NO_RECORD);
        account.explain(query.absences());
    }
    query.into_iter().for_each(say_unsearched);
}

/// Says why the selected messages have no rows, or more than the filter names.
fn explain_captures(
    counts: RowCounts,
    selection: &RowSelection,
    tables: &[Table],
    first: Option<u64>,
    account: &RunAccount,
) {
    let RowCounts { messages, written, unmatched, rejected, aborted, .. } = counts;
    if unmatched > 0 && !selection.is_strict {
        say(format!(
            "note: with --whole-messages, some rows ({unmatched} of {written}) belong to other topics or \
             partitions, or otherwise do not match"
        ));
    }
    if messages == 0 || written + aborted > 0 {
        return;
    }
    let names = Vec::from_iter(tables.iter().map(|table| table.name())).join(" or ");
    let left_out = unmatched + rejected;
    if left_out == 0 {
        account.set_empty(format!("the selected messages ({messages}) have no {names}"));
    } else {
        account.set_empty(if tables == [Table::Records] { NO_RECORD } else { "no row matches" });
        account.explain([format!(
            "the selected messages have {names} ({left_out}), but no single one meets all conditions"
        )]);
        account.explain(selection.filter.query.iter().flat_map(Query::absences));
    }
    if first == Some(messages) {
        account.explain([format!("--first counts messages, not {names}")]);
    }
}

/// Converts messages to rows.
struct Exported<'e, 'c> {
    rows: Rows<'c>,
    out: &'e mut (dyn RowReceiver + Send),
    account: &'e RunAccount,
    needed_names: Option<NeededNames>,
    counts_records: bool,
    outcome_of_logs: Outcome,
    /// The first error of the output in a method that cannot return it.
    error: Option<io::Error>,
}

impl Exported<'_, '_> {
    fn keep(&mut self, result: io::Result<()>) {
        self.error = self.error.take().or(result.err());
    }

    fn take_error(&mut self) -> io::Result<()> {
        self.error.take().map_or(Ok(()), Err)
    }

    fn finish(&mut self, read: io::Result<()>) -> io::Result<()> {
        let read = read.and(self.take_error());
        if read.as_ref().is_err_and(|error| error.kind() != InputPiece::NO_MORE) {
            return read;
        }
        self.rows.finish(self.out)?;
        self.out.pause().and(read)
    }
}

impl Sink for Exported<'_, '_> {
    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.account.note(note);
        Ok(())
    }

    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.take_error()?;
        self.rows.see(message, names, self.out)?;
        self.rows.message(message, names, self.out)
    }

    fn log(&mut self, log: &mut OpenLog<'_>) -> io::Result<()> {
        let name = log.name;
        let mut complain = |damage: SegmentDamage<'_>| {
            self.outcome_of_logs = Outcome::Malformed;
            match damage {
                SegmentDamage::Unreadable(error) => say(error),
                SegmentDamage::Malformed(tree) => {
                    malformed_texts(tree).iter().for_each(|text| say(format!("{name}: {text}")));
                }
            }
        };
        self.rows.segment(log, &mut complain, self.out)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.take_error()?;
        self.out.pause()
    }

    fn needs(&self) -> Needs {
        Needs {
            names: self.needed_names,
            rows: true,
            counts_records: self.counts_records,
            stops_early: true,
            legs: Some(LegUse::KeepBoth),
            ..Needs::default()
        }
    }

    fn skip(&mut self, message: &Message<'_>, names: &TopicNames) {
        let result = self.rows.see(message, names, self.out);
        self.keep(result);
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        let result = self.rows.close(connection.number, self.out);
        self.keep(result);
    }

    fn skip_closed(&mut self, connection: &ClosedConnection) {
        self.see_closed(connection);
    }

    fn is_waiting(&self) -> bool {
        self.rows.is_waiting()
    }
}
