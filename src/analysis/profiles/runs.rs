//! The runs of a client: the processes that have had its client id on its host, one after the other.
//!
//! A client that closes all its connections and opens another one can be the same process. It is a new one if it then
//! introduces itself anew, by asking for a producer id or by joining without a member id, or if it was gone for long.

use super::life::{Life, Start};
use crate::analysis::events::Sent;
use crate::capture::{Duration, elapsed};
use crate::support::budget::Account;

/// Clients that lose a connection are back within a second by default.
const GONE: Duration = Duration::from_secs(2);
/// The number of earlier runs that are kept. A finding describes only one.
const KEPT: usize = 4;

/// Only a client that has come back after its end has this.
#[derive(Default)]
pub(in crate::analysis) struct Runs {
    /// What it has done since it last came back.
    pub latest: Life,
    /// What it did before, until that is known to be a run of its own.
    before: Option<Life>,
    /// The last runs that ended before their work did.
    unfinished: Vec<Life>,
}

impl Runs {
    /// Adds a new connection of a client. `whole` is its life without that connection.
    pub(super) fn connect(runs: &mut Option<Box<Runs>>, whole: &Life, sent: &Sent, memory: &mut Account) {
        if runs.is_none() && whole.may_be_over() && memory.take(size_of::<Runs>() + KEPT * size_of::<Life>())
        {
            *runs = Some(Box::new(Runs { latest: whole.clone(), ..Runs::default() }));
        }
        let Some(runs) = runs else { return };
        if runs.latest.may_be_over() {
            if runs.is_new_run() {
                runs.keep_run_before();
            } else if runs.before.is_some() {
                // It is only the end of a run.
                runs.latest.is_partial = true;
            }
            runs.before = Some(std::mem::take(&mut runs.latest));
        }
        runs.latest.connected(sent);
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
            Start::Anonymous => {
                elapsed(before.ended_at(), self.latest.first.time).is_some_and(|absence| absence >= GONE)
            }
        }
    }

    fn keep_run_before(&mut self) {
        let Some(run) = self.before.take().filter(|run| !run.has_finished()) else { return };
        if self.unfinished.len() == KEPT {
            self.unfinished.remove(0);
        }
        self.unfinished.push(run);
    }
}
