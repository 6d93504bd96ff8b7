//! Sorting for code that runs once or seldom.
//!
//! The standard library compiles about 10 KB of machine code for each place that sorts. These methods sort indexes
//! instead, so that all places share one copy. They are stable, and somewhat slower.

use std::cmp::Ordering;

/// Stable sorts that add little to the time of a build.
pub trait IndexSort<T> {
    /// Sorts by a comparison.
    fn index_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering);

    /// Sorts by a key, which is computed once for each element.
    fn index_sort_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> IndexSort<T> for [T] {
    fn index_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        let order = sorted_indexes(self.len(), &|a, b| compare(&self[a], &self[b]));
        permute(order, &mut |a, b| self.swap(a, b));
    }

    fn index_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        let mut keys = Vec::with_capacity(self.len());
        for element in &*self {
            keys.push(key(element));
        }
        let order = sorted_indexes(self.len(), &|a, b| keys[a].cmp(&keys[b]));
        permute(order, &mut |a, b| self.swap(a, b));
    }
}

fn sorted_indexes(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..len).collect();
    order.sort_by(|a, b| compare(*a, *b));
    order
}

/// Moves the element at `order[place]` to each place, by following each cycle of the permutation once.
fn permute(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut place = start;
        while order[place] != start {
            let source = std::mem::replace(&mut order[place], place);
            swap(place, source);
            place = source;
        }
        order[place] = place;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_result_is_that_of_a_stable_sort() {
        let mut random = fastrand::Rng::with_seed(1);
        for len in 0..200 {
            let unsorted: Vec<(u8, usize)> = (0..len).map(|place| (random.u8(..20), place)).collect();
            let mut expected = unsorted.clone();
            expected.sort();
            let mut by_key = unsorted.clone();
            by_key.index_sort_by_key(|(key, _)| *key);
            assert_eq!(by_key, expected);
            let mut compared = unsorted;
            compared.index_sort_by(|a, b| a.0.cmp(&b.0));
            assert_eq!(compared, expected);
        }
    }
}
