//! The rows of a table, within the budget.

use std::cmp::Reverse;
use std::hash::Hash;
use std::ops::Range;

use super::table::Row;
use crate::support::budget::{Account, Budget, HeapSize, Share, Table};

/// Rows with errors can take one of this many rows of a table, regardless of their rank.
const ROWS_PER_FAILING_ROW: usize = 4;

/// The counts of a row.
pub(super) trait Counts: Default {
    /// Adds those of another row.
    fn merge(&mut self, other: &Self);

    /// The numbers by which rows are sorted, such as those of requests and of all messages. Counts that are
    /// only made once the rows are in order need none.
    fn rank(&self) -> impl Ord {
        0
    }

    /// The number of errors, for which a row is shown although others rank higher.
    fn errors(&self) -> u64 {
        0
    }
}

impl Counts for u64 {
    fn merge(&mut self, other: &u64) {
        *self += other;
    }

    fn rank(&self) -> impl Ord {
        *self
    }
}

/// An account for the tables of statistics.
pub(super) fn account(budget: &Budget) -> Account {
    budget.account(Share::Tables, "some table rows or values are missing")
}

/// The number of rows that a table keeps, and the number that its last row has summed up so far.
pub(super) struct RowLimit {
    pub kept: usize,
    /// `None` if it also has keys that never had a row, for lack of memory.
    pub summed: Option<usize>,
    /// The places of the rows that are only kept for their errors.
    pub for_errors: Range<usize>,
}

impl RowLimit {
    pub fn new(kept: usize) -> RowLimit {
        RowLimit { kept, summed: Some(0), for_errors: 0..0 }
    }

    pub fn add_summed(&mut self, rows: Option<usize>) {
        self.summed = self.summed.zip(rows).map(|(sum, rows)| sum + rows);
    }
}

/// The rows of a table.
pub(super) struct Rows<K, C> {
    pub table: Table<K, C>,
    /// The counts of all keys without a row.
    others: Option<C>,
    /// The number of those keys, if it is known.
    summed: Option<usize>,
}

impl<K: Clone + Hash + Eq + HeapSize, C: Counts> Rows<K, C> {
    pub fn new(budget: &Budget) -> Rows<K, C> {
        Rows { table: Table::new(account(budget)), others: None, summed: Some(0) }
    }

    /// The counts of a key. If the budget is used up, new keys share theirs.
    pub fn counts(&mut self, key: &K) -> &mut C {
        self.table.get_or_default(key).unwrap_or_else(|| {
            self.summed = None;
            self.others.get_or_insert_default()
        })
    }

    /// The counts that the keys without a row share.
    pub fn others(&mut self) -> &mut C {
        self.summed = None;
        self.others.get_or_insert_default()
    }

    /// Merges the rows whose keys have turned out to be the same.
    pub(crate) fn rename(&mut self, rename: impl Fn(&K) -> K) {
        let keys = self.table.iter().map(|(key, _)| key);
        for key in keys.filter(|key| rename(key) != **key).cloned().collect::<Vec<_>>() {
            let counts = self.table.remove(&key).unwrap_or_default();
            self.counts(&rename(&key)).merge(&counts);
        }
    }

    /// Takes the first rows in the order of their ranks, and one for the others if there are any. Rows with errors can
    /// displace the last ones. `complete` finishes a row and returns its name, or `None` if it belongs to the others.
    pub fn take<N: Ord>(
        &mut self,
        limit: &mut RowLimit,
        mut complete: impl FnMut(&K, &mut C) -> Option<N>,
    ) -> Vec<Row<N, C>> {
        let top = limit.kept;
        let all = self.table.len();
        let (mut rows, mut others) = (self.table.take(), self.others.take());
        // Counts are large, so they stay in their places.
        let mut order = Vec::new();
        for (key, counts) in &mut rows {
            match complete(key, counts) {
                Some(name) => order.push((name, counts)),
                None => others.get_or_insert_default().merge(counts),
            }
        }
        order.sort_by(|a, b| (Reverse(a.1.rank()), &a.0).cmp(&(Reverse(b.1.rank()), &b.0)));
        let failing = failing_places(&Vec::from_iter(order.iter().map(|(_, counts)| counts.errors())), top);
        let mut room = top - failing.len();
        let mut shown = Vec::new();
        for (place, (name, counts)) in order.into_iter().enumerate() {
            let is_failing = failing.binary_search(&place).is_ok();
            if is_failing || room > 0 {
                room -= usize::from(!is_failing);
                shown.push(Row { key: Some(name), counts: std::mem::take(counts) });
            } else {
                others.get_or_insert_default().merge(counts);
            }
        }
        limit.for_errors = shown.len() - failing.iter().filter(|place| **place >= top).count()..shown.len();
        limit.add_summed(self.summed.replace(0).map(|earlier| earlier + all - shown.len()));
        shown.extend(others.map(|counts| Row { key: None, counts }));
        shown
    }

    /// Adds the rows beyond the first `top` to the others. Their counts must be final.
    pub fn truncate(&mut self, top: usize)
    where
        K: Ord,
    {
        let mut limit = RowLimit::new(top);
        let rows = self.take(&mut limit, |key, _| Some(key.clone()));
        self.summed = limit.summed;
        for Row { key, counts } in rows {
            match key {
                Some(key) => *self.counts(&key) = counts,
                None => self.others = Some(counts),
            }
        }
    }
}

/// The places of the rows that are shown for their errors, in ascending order. `errors` has those of all rows by rank.
fn failing_places(errors: &[u64], top: usize) -> Vec<usize> {
    // The quotient is rounded so that a table of three has such a row, and smaller ones have none.
    let by_rank = top - top.saturating_add(1) / ROWS_PER_FAILING_ROW;
    let mut places = Vec::from_iter((by_rank..errors.len()).filter(|place| errors[*place] > 0));
    places.sort_by_key(|place| Reverse(errors[*place]));
    places.truncate(top - by_rank);
    places.sort_unstable();
    places
}

/// The first rows of a table whose counts are complete when they are added, and the sum of the others.
pub(super) struct Top<'l, K, C> {
    limit: &'l mut RowLimit,
    rows: Vec<(K, C)>,
    others: Option<C>,
}

impl<'l, K: Ord, C: Counts> Top<'l, K, C> {
    pub fn new(limit: &'l mut RowLimit) -> Self {
        Top { limit, rows: Vec::new(), others: None }
    }

    pub fn add(&mut self, key: K, counts: C) {
        self.rows.push((key, counts));
        if self.rows.len() / 2 > self.limit.kept {
            self.truncate();
        }
    }

    /// The rows in the order of their keys.
    pub fn finish(mut self) -> Vec<Row<K, C>> {
        self.truncate();
        self.rows.sort_by(|a, b| a.0.cmp(&b.0));
        let rows = self.rows.into_iter().map(|(key, counts)| Row { key: Some(key), counts });
        rows.chain(self.others.map(|counts| Row { key: None, counts })).collect()
    }

    fn truncate(&mut self) {
        self.rows.sort_by(|a, b| b.1.rank().cmp(&a.1.rank()));
        for (_, counts) in self.rows.drain(self.limit.kept.min(self.rows.len())..) {
            self.limit.add_summed(Some(1));
            self.others.get_or_insert_default().merge(&counts);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counted(budget: &Budget, keys: impl IntoIterator<Item = u32>) -> Rows<u32, u64> {
        let mut rows = Rows::new(budget);
        keys.into_iter().for_each(|key| *rows.counts(&key) += 1);
        rows
    }

    fn taken(mut rows: Rows<u32, u64>, top: usize) -> Vec<(Option<u32>, u64)> {
        rows.take(&mut RowLimit::new(top), |key, _| Some(*key))
            .into_iter()
            .map(|row| (row.key, row.counts))
            .collect()
    }

    #[test]
    fn keys_beyond_the_budget_are_counted_together_and_reported() {
        let budget = Budget::new(1 << 12);
        let found = taken(counted(&budget, 0..100), 100);
        assert_eq!(found.last(), Some(&(None, 101 - found.len() as u64)));
        assert_eq!(budget.incomplete().len(), 1);
    }

    #[derive(Default)]
    struct Requests {
        all: u64,
        failed: u64,
    }

    impl Counts for Requests {
        fn merge(&mut self, other: &Requests) {
            self.all += other.all;
            self.failed += other.failed;
        }

        fn rank(&self) -> impl Ord {
            self.all
        }

        fn errors(&self) -> u64 {
            self.failed
        }
    }

    #[test]
    fn rows_with_errors_displace_a_quarter_of_the_rows() {
        // The keys 0 to 19 are in the order of their ranks.
        let shown = |top: usize, failures: &[(u32, u64)]| {
            let mut rows = Rows::<u32, Requests>::new(&Budget::default());
            (0..20).for_each(|key| rows.counts(&key).all = u64::from(20 - key));
            failures.iter().for_each(|(key, failed)| rows.counts(key).failed = *failed);
            let rows = rows.take(&mut RowLimit::new(top), |key, _| Some(*key));
            assert_eq!(rows.iter().map(|row| row.counts.all).sum::<u64>(), 210);
            Vec::from_iter(rows.into_iter().filter_map(|row| row.key))
        };
        assert_eq!(shown(4, &[]), [0, 1, 2, 3]);
        assert_eq!(shown(4, &[(1, 9), (3, 1)]), [0, 1, 2, 3]);
        assert_eq!(shown(4, &[(1, 9), (19, 1)]), [0, 1, 2, 19]);
        assert_eq!(shown(8, &[(7, 1)]), [0, 1, 2, 3, 4, 5, 6, 7]);
        assert_eq!(shown(8, &[(9, 1), (12, 2), (15, 3)]), [0, 1, 2, 3, 4, 5, 12, 15]);
        assert_eq!([0, 2, 3].map(|top| shown(top, &[(9, 1)])), [vec![], vec![0, 1], vec![0, 1, 9]]);
        assert_eq!(shown(usize::MAX, &[(9, 1)]), Vec::from_iter(0..20));
    }

    #[test]
    fn rows_beyond_the_top_are_added_to_the_others() {
        let budget = Budget::default();
        let mut rows = counted(&budget, [1, 2, 3, 2, 4]);
        rows.truncate(2);
        assert_eq!(taken(rows, 1), [(Some(2), 2), (None, 3)]);
        assert_eq!(taken(counted(&budget, [1]), 1), [(Some(1), 1)]);
        assert_eq!(budget.incomplete(), []);
    }
}
