//! The runs of a client: the processes that have had its client id on its host, one after the other.
//!
//! A client that closes all its connections and opens another one can be the same process. It is a new one if it then
//! introduces itself anew, by asking for a producer id or by joining without a member id, or if it was gone for long.

use super::Profile;
use super::life::{ClientEnd, ClientRole, Life, Start};
use crate::analysis::events::{Closed, Exchange, Sent, Stamp};
use crate::analysis::processes::is_gone;
use crate::capture::Time;
use crate::support::budget::Account;

/// The number of earlier runs that are kept. A finding describes only one.
const KEPT: usize = 4;
/// The number of earlier runs whose outline is kept. `restart-loop` counts only these.
const OUTLINED: usize = 16;

/// Only a client that has come back after its end has this.
#[derive(Default)]
pub(in crate::analysis) struct Runs {
    /// What it has done since it last came back.
    pub latest: Life,
    /// What it did before, until that is known to be a run of its own.
    before: Option<Life>,
    /// The last runs that ended before their work did.
    unfinished: Vec<Life>,
    /// The last runs before these, finished or not.
    earlier: Vec<RunOutline>,
    /// The number of connections of earlier runs whose last events are still to come.
    awaited_ends: u64,
}

/// The start and the end of a run, and how far it got.
#[derive(Clone, Copy)]
pub(in crate::analysis) struct RunOutline {
    /// Its first and its last message in the capture.
    pub first: Stamp,
    pub last: Stamp,
    has_start: bool,
    pub ended_at: Option<Time>,
    pub end: ClientEnd,
    pub role: ClientRole,
    /// Whether it was a member of a group, or has asked to become one.
    pub is_of_member: bool,
    /// Whether it got an error, and never an assignment.
    pub was_rejected: bool,
    /// The number of records that it received.
    pub records: u64,
    pub first_records: Option<Time>,
    pub last_records: Option<Time>,
    pub has_reached_end: bool,
    pub last_commit: Option<Time>,
    pub is_static: bool,
    /// Whether a commit has moved an offset forward, or was part of a transaction.
    pub has_advanced: bool,
}

impl RunOutline {
    fn of(life: &Life) -> RunOutline {
        RunOutline {
            first: life.first,
            last: life.last,
            has_start: life.is_first_greeting && life.start != Start::Resumed,
            ended_at: life.ended_at(),
            end: life.end(),
            role: life.role(),
            is_of_member: life.has_joined || life.has_asked_to_join,
            was_rejected: life.was_refused && !life.has_joined,
            records: life.fetched.records,
            first_records: life.first_records,
            last_records: life.last_records,
            has_reached_end: life.has_reached_end,
            last_commit: life.committed.last.max(life.committed_in_transaction),
            is_static: life.is_static,
            has_advanced: life.advanced.or(life.committed_in_transaction).is_some(),
        }
    }

    /// The time of its start, unless that was before the capture.
    pub fn started_at(&self) -> Option<Time> {
        if self.has_start { self.first.time } else { None }
    }
}

impl Profile {
    /// Its last runs, in order.
    pub fn outlines(&self) -> Vec<RunOutline> {
        let Some(runs) = &self.runs else { return vec![RunOutline::of(&self.life)] };
        let mut all = runs.earlier.clone();
        let latest = RunOutline::of(&runs.latest);
        match runs.before.as_ref().map(RunOutline::of) {
            // One that has only begun to connect has not shown yet whether it is new.
            Some(before) if runs.is_new_run() || runs.latest.start == Start::Undecided => {
                all.extend([before, latest])
            }
            Some(before) => {
                all.push(RunOutline { first: before.first, has_start: before.has_start, ..latest })
            }
            None => all.push(latest),
        }
        all
    }
}

impl Runs {
    /// Adds a new connection of a client. `whole` is its life without that connection.
    pub(super) fn connect(runs: &mut Option<Box<Runs>>, whole: &Life, sent: &Sent, memory: &mut Account) {
        const MEMORY: usize =
            size_of::<Runs>() + KEPT * size_of::<Life>() + OUTLINED * size_of::<RunOutline>();
        let closing = sent.closing.count;
        if runs.is_none() && whole.may_be_over(closing) && memory.take(MEMORY) {
            *runs = Some(Box::new(Runs { latest: whole.clone(), ..Runs::default() }));
        }
        let Some(runs) = runs else { return };
        if runs.latest.may_be_over(closing.saturating_sub(runs.awaited_ends)) {
            if runs.is_new_run() {
                runs.keep_run_before();
            } else if runs.before.is_some() {
                // It is only the end of a run.
                runs.latest.is_partial = true;
            }
            runs.awaited_ends += runs.latest.hang_up(sent.closing.last);
            runs.before = Some(std::mem::take(&mut runs.latest));
        }
        runs.latest.connected(sent);
    }

    pub(super) fn completed(&mut self, exchange: &Exchange, records: u64) {
        if !self.is_of_earlier_run(exchange.connection) {
            self.latest.completed(exchange, records);
        } else if let Some(before) = &mut self.before
            && exchange.request.number >= before.first.number
        {
            before.completed(exchange, records);
        }
    }

    pub(super) fn closed(&mut self, closed: &Closed<'_>) {
        if self.is_of_earlier_run(closed.connection.number) {
            self.awaited_ends -= 1;
        } else {
            self.latest.closed(closed);
        }
    }

    fn is_of_earlier_run(&self, connection: u64) -> bool {
        self.awaited_ends > 0
            && self.before.as_ref().is_some_and(|before| connection <= before.newest_connection)
    }

    /// The runs that can have ended before their work did, the latest last.
    pub fn iter(&self) -> impl Iterator<Item = &Life> {
        let mut last_two = Vec::new();
        if self.is_new_run() {
            last_two.extend(&self.before);
            last_two.push(&self.latest);
        }
        // One that had an id from before is only the end of a run.
        self.unfinished.iter().chain(last_two).filter(|run| run.start != Start::Resumed)
    }

    fn is_new_run(&self) -> bool {
        let Some(before) = &self.before else { return false };
        match self.latest.start {
            Start::Anew => true,
            Start::Resumed | Start::Undecided => false,
            Start::Anonymous => is_gone(before.ended_at(), self.latest.first.time),
        }
    }

    fn keep_run_before(&mut self) {
        let Some(run) = self.before.take() else { return };
        if self.earlier.len() == OUTLINED {
            self.earlier.remove(0);
        }
        self.earlier.push(RunOutline::of(&run));
        if run.has_finished() {
            return;
        }
        if self.unfinished.len() == KEPT {
            self.unfinished.remove(0);
        }
        self.unfinished.push(run);
    }
}
