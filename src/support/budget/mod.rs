//! The memory budget of a run, and what was left out because it did not suffice.
//!
//! Nothing is reserved in advance. The budget is divided into fixed shares, so that what one thread may keep does
//! not depend on how far another has come.

pub mod system;
mod table;

use std::fmt;
use std::hash::Hash;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};

pub(crate) use table::HeapSize;
pub use table::Table;

/// The default budget, in bytes.
pub const DEFAULT: usize = 1 << 30;
/// The memory that no share covers: the program, the definitions and the tree of one message.
const RESERVED: usize = 36 << 20;
/// The smallest budget that has room for the reserve. The shares of a smaller one get up to half of it all the same.
const SMALLEST_WITH_RESERVE: usize = 64 << 20;

/// The memory that a run may use. Clones refer to the same budget.
#[derive(Clone, Debug)]
pub struct Budget(Arc<State>);

#[derive(Debug)]
struct State {
    bytes: usize,
    used: [AtomicUsize; 4],
    reached: Mutex<Vec<Incomplete>>,
}

/// A part of the budget.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Share {
    /// Connections with their unfinished messages, and the secrets of TLS sessions.
    Connections,
    /// What a command collects: statistics, the state of the cluster, replaced names.
    Tables,
    /// The names of topic ids.
    Names,
    /// Data on its way between threads or to a file.
    Buffers,
}

/// A limit that was reached, so that a result is incomplete.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize)]
#[non_exhaustive]
pub struct Incomplete {
    /// What is incomplete, as a clause: "the table of clients lacks rows".
    pub what: &'static str,
    /// The option of the program that raises the limit, or else what helps.
    pub option: &'static str,
    /// The number of times that the limit was reached.
    pub count: u64,
}

impl fmt::Display for Incomplete {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = if self.option.starts_with("--") { "raise " } else { "" };
        write!(f, "incomplete: {} ({verb}{})", self.what, self.option)
    }
}

impl Default for Budget {
    fn default() -> Budget {
        Budget::new(DEFAULT)
    }
}

impl Budget {
    /// A budget of this many bytes.
    pub fn new(bytes: usize) -> Budget {
        Budget(Arc::new(State { bytes, used: Default::default(), reached: Mutex::default() }))
    }

    /// The default budget, or less if the process has less. A quarter is then left for its code and stacks, and for
    /// memory that the allocator has not returned yet.
    pub fn for_process() -> Budget {
        Budget::new(system::available().map_or(DEFAULT, |bytes| (bytes / 4 * 3).min(DEFAULT as u64) as usize))
    }

    /// The whole budget, in bytes.
    pub fn bytes(&self) -> usize {
        self.0.bytes
    }

    /// The size of a share, in bytes.
    pub fn limit(&self, share: Share) -> usize {
        let least = (self.0.bytes / 2).min(SMALLEST_WITH_RESERVE - RESERVED);
        let sixteenth = self.0.bytes.saturating_sub(RESERVED).max(least) / 16;
        match share {
            Share::Connections => 10 * sixteenth,
            Share::Tables => 4 * sixteenth,
            Share::Names | Share::Buffers => sixteenth,
        }
    }

    /// The bytes of a share that no [`Account`] has taken.
    pub fn available(&self, share: Share) -> usize {
        self.limit(share) - self.0.used[share as usize].load(Relaxed)
    }

    /// Opens an account on a share. `what` is reported if the share runs out; see [`Incomplete::what`].
    pub fn account(&self, share: Share, what: &'static str) -> Account {
        Account { budget: self.clone(), share, what, taken: 0 }
    }

    /// Creates a table on the share for tables. `what` is reported if a row has no room.
    pub fn table<K: Hash + Eq + HeapSize, V>(&self, what: &'static str) -> Table<K, V> {
        Table::new(self.account(Share::Tables, what))
    }

    /// Records that something was left out for lack of memory.
    pub fn report(&self, what: &'static str) {
        self.report_limit(what, "--max-memory");
    }

    /// Records that something was left out because a capture exceeds a limit that no option raises.
    pub(crate) fn report_fixed_limit(&self, what: &'static str) {
        self.report_limit(what, "select a part of the capture with kdissect cut");
    }

    /// Records that something was left out because of the limit that `option` sets.
    #[cold]
    pub fn report_limit(&self, what: &'static str, option: &'static str) {
        let mut reached = self.0.reached.lock().unwrap_or_else(PoisonError::into_inner);
        match reached.binary_search_by_key(&what, |known| known.what) {
            Ok(index) => reached[index].count += 1,
            Err(index) => reached.insert(index, Incomplete { what, option, count: 1 }),
        }
    }

    /// Everything that was left out so far, in an order that does not depend on threads.
    pub fn incomplete(&self) -> Vec<Incomplete> {
        self.0.reached.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// The memory that one data structure has taken from a share. It is released when the account is dropped.
#[derive(Debug)]
pub struct Account {
    budget: Budget,
    share: Share,
    what: &'static str,
    taken: usize,
}

impl Account {
    /// Takes bytes from the share. If it has too few, reports that the result is incomplete and returns `false`.
    #[must_use]
    pub fn take(&mut self, bytes: usize) -> bool {
        let fits = self.try_take(bytes);
        if !fits {
            self.budget.report(self.what);
        }
        fits
    }

    /// The same without a report, for callers that can make room or do without.
    #[must_use]
    pub(crate) fn try_take(&mut self, bytes: usize) -> bool {
        let limit = self.budget.limit(self.share);
        let add = |used: usize| used.checked_add(bytes).filter(|&sum| sum <= limit);
        let fits = self.budget.0.used[self.share as usize].fetch_update(Relaxed, Relaxed, add).is_ok();
        if fits {
            self.taken += bytes;
        }
        fits
    }

    /// The budget that it draws on.
    pub(crate) fn budget(&self) -> &Budget {
        &self.budget
    }

    /// Returns bytes to the share.
    pub fn release(&mut self, bytes: usize) {
        let bytes = bytes.min(self.taken);
        self.taken -= bytes;
        self.budget.0.used[self.share as usize].fetch_sub(bytes, Relaxed);
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        self.release(self.taken);
    }
}
