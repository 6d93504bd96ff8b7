//! Pairs the common elements of two lists.

use std::collections::{HashMap, VecDeque};
use std::hash::Hash;

use similar::{Algorithm, DiffOp, capture_diff_slices};

/// A position in one or both lists.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Aligned {
    /// Elements that correspond to each other.
    Both(usize, usize),
    /// An element that is only in the first list.
    OnlyA(usize),
    /// An element that is only in the second list.
    OnlyB(usize),
}

/// Pairs equal keys, which may be in a different order. Duplicate keys are paired in the order of their
/// occurrence.
pub fn by_key<K: Eq + Hash>(a: &[K], b: &[K]) -> Vec<Aligned> {
    interleaved(a.len(), b.len(), &pairs(a, b))
}

/// Pairs equal keys without changing the order of either list.
pub fn in_order<K: Eq + Hash>(a: &[K], b: &[K]) -> Vec<Aligned> {
    if a == b {
        return (0..a.len()).map(|place| Aligned::Both(place, place)).collect();
    }
    let mut all = Vec::new();
    let mut next = (0, 0);
    for (x, y) in common(a, b).into_iter().chain([(a.len(), b.len())]) {
        all.extend((next.0..x).map(Aligned::OnlyA));
        all.extend((next.1..y).map(Aligned::OnlyB));
        all.push(Aligned::Both(x, y));
        next = (x + 1, y + 1);
    }
    all.pop();
    all
}

/// The positions of a common subsequence, by Myers' algorithm. It is the longest one, unless long lists have very many
/// differences.
pub(super) fn common<K: Eq + Hash>(a: &[K], b: &[K]) -> Vec<(usize, usize)> {
    // Among keys that the other list lacks, the library would also give up the frequent ones.
    let in_a: HashMap<&K, usize> = a.iter().zip(0..).collect();
    let (b_places, b_keys): (Vec<usize>, Vec<usize>) =
        b.iter().enumerate().filter_map(|(place, key)| Some((place, *in_a.get(key)?))).unzip();
    let mut is_in_b = vec![false; a.len()];
    b_keys.iter().for_each(|key| is_in_b[*key] = true);
    let (a_places, a_keys): (Vec<usize>, Vec<usize>) =
        a.iter().map(|key| in_a[key]).enumerate().filter(|(_, key)| is_in_b[*key]).unzip();
    // The library limits its work, and would then miss that a long list only lacks some elements.
    let found = contained(&a_keys, &b_keys).unwrap_or_else(|| myers(&a_keys, &b_keys));
    found.into_iter().map(|(x, y)| (a_places[x], b_places[y])).collect()
}

fn myers(a: &[usize], b: &[usize]) -> Vec<(usize, usize)> {
    let mut found = Vec::new();
    for operation in capture_diff_slices(Algorithm::Myers, a, b) {
        if let DiffOp::Equal { old_index, new_index, len } = operation {
            found.extend((old_index..).zip(new_index..).take(len));
        }
    }
    found
}

/// The positions of the shorter list in both, if it is the longer one without some of its elements.
pub(super) fn contained<K: Eq>(a: &[K], b: &[K]) -> Option<Vec<(usize, usize)>> {
    if a.len() < b.len() {
        return Some(contained(b, a)?.into_iter().map(|(y, x)| (x, y)).collect());
    }
    let mut rest = a.iter().enumerate();
    b.iter().enumerate().map(|(y, key)| Some((rest.find(|(_, other)| *other == key)?.0, y))).collect()
}

/// The largest selection of pairs whose second positions ascend too.
pub(super) fn longest_ascending(pairs: &[(usize, usize)]) -> Vec<(usize, usize)> {
    // For each length, the pair that ends a chain of that length with the lowest position.
    let mut ends: Vec<usize> = Vec::new();
    let mut predecessors = Vec::new();
    for (index, (_, position)) in pairs.iter().enumerate() {
        let length = ends.partition_point(|end| pairs[*end].1 < *position);
        predecessors.push(ends[..length].last().copied());
        match ends.get_mut(length) {
            Some(end) => *end = index,
            None => ends.push(index),
        }
    }
    let chain = std::iter::successors(ends.last().copied(), |index| predecessors[*index]);
    let mut chain = Vec::from_iter(chain.map(|index| pairs[index]));
    chain.reverse();
    chain
}

/// The pairs of two lists so far. Each step pairs some of the elements that the earlier ones have left.
pub struct Pairing {
    /// The partner of each element of the first list.
    partners: Vec<Option<usize>>,
    /// Whether each element of the second list has a partner.
    is_taken: Vec<bool>,
}

impl Pairing {
    /// Pairs equal elements, with as few moves as possible.
    pub fn of_equal<K: Eq + Hash>(a: &[K], b: &[K]) -> Pairing {
        let mut pairing = Pairing { partners: vec![None; a.len()], is_taken: vec![false; b.len()] };
        let in_place = Vec::from_iter((0..a.len().min(b.len())).filter(|index| a[*index] == b[*index]));
        // If an element is changed to the value of its neighbor, nothing has been inserted or removed.
        if a.len() == b.len() && (in_place.len() == a.len() || in_place.len() == pairs(a, b).len()) {
            in_place.into_iter().for_each(|index| pairing.add(index, index));
            return pairing;
        }
        common(a, b).into_iter().for_each(|(a, b)| pairing.add(a, b));
        pairing.add_by_key(a, b);
        pairing
    }

    /// Whether both lists have elements without a partner.
    pub fn has_candidates(&self) -> bool {
        self.partners.contains(&None) && self.is_taken.contains(&false)
    }

    /// Pairs elements with equal keys, wherever they are.
    pub fn add_by_key<K: Eq + Hash>(&mut self, a: &[K], b: &[K]) {
        let a_left = Vec::from_iter((0..a.len()).filter(|index| self.partners[*index].is_none()));
        let b_left = Vec::from_iter((0..b.len()).filter(|index| !self.is_taken[*index]));
        let a_keys = Vec::from_iter(a_left.iter().map(|index| &a[*index]));
        let b_keys = Vec::from_iter(b_left.iter().map(|index| &b[*index]));
        for (a, b) in pairs(&a_keys, &b_keys) {
            self.add(a_left[a], b_left[b]);
        }
    }

    /// Pairs elements that follow a pair or begin their lists, if they `fit`.
    pub fn add_by_place(&mut self, fit: impl Fn(usize, usize) -> bool) {
        let mut next = 0;
        for a in 0..self.partners.len() {
            if self.partners[a].is_none() && self.is_taken.get(next) == Some(&false) && fit(a, next) {
                self.add(a, next);
            }
            if let Some(b) = self.partners[a] {
                next = b + 1;
            }
        }
    }

    /// All elements in the order of the first list.
    pub fn aligned(&self) -> Vec<Aligned> {
        let pairs = self.partners.iter().enumerate().filter_map(|(a, b)| Some((a, (*b)?)));
        interleaved(self.partners.len(), self.is_taken.len(), &Vec::from_iter(pairs))
    }

    fn add(&mut self, a: usize, b: usize) {
        self.partners[a] = Some(b);
        self.is_taken[b] = true;
    }
}

impl Aligned {
    /// The two positions, if it is a pair.
    pub fn pair(&self) -> Option<(usize, usize)> {
        match *self {
            Aligned::Both(a, b) => Some((a, b)),
            Aligned::OnlyA(_) | Aligned::OnlyB(_) => None,
        }
    }
}

/// Returns the indices of equal keys, ordered by the index in `a`.
pub(super) fn pairs<K: Eq + Hash>(a: &[K], b: &[K]) -> Vec<(usize, usize)> {
    let mut places: HashMap<&K, VecDeque<usize>> = HashMap::new();
    for (place, key) in b.iter().enumerate() {
        places.entry(key).or_default().push_back(place);
    }
    let partner = |key| places.get_mut(key).and_then(VecDeque::pop_front);
    a.iter().map(partner).enumerate().filter_map(|(a, b)| Some((a, b?))).collect()
}

/// Returns all elements in the order of `a`. Elements that are only in `b` come before their successor in
/// `b`.
pub(super) fn interleaved(a_len: usize, b_len: usize, pairs: &[(usize, usize)]) -> Vec<Aligned> {
    let mut paired = vec![false; b_len];
    for (_, b) in pairs {
        paired[*b] = true;
    }
    let mut unpaired = (0..b_len).filter(|b| !paired[*b]).peekable();
    let mut pairs = pairs.iter().peekable();
    let mut all = Vec::with_capacity(a_len.max(b_len));
    for a in 0..a_len {
        match pairs.next_if(|pair| pair.0 == a) {
            Some((_, b)) => {
                while let Some(unpaired) = unpaired.next_if(|unpaired| unpaired < b) {
                    all.push(Aligned::OnlyB(unpaired));
                }
                all.push(Aligned::Both(a, *b));
            }
            None => all.push(Aligned::OnlyA(a)),
        }
    }
    all.extend(unpaired.map(Aligned::OnlyB));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    fn by_order<K: Eq + Hash>(a: &[K], b: &[K]) -> Vec<Aligned> {
        let mut pairing = Pairing::of_equal(a, b);
        pairing.add_by_place(|_, _| true);
        pairing.aligned()
    }

    /// Formats a pair as `=02`, and elements that are only in one list as `-1` and `+1`.
    fn notation(aligned: &[Aligned]) -> String {
        let texts: Vec<String> = aligned
            .iter()
            .map(|aligned| match aligned {
                Aligned::Both(a, b) => format!("={a}{b}"),
                Aligned::OnlyA(a) => format!("-{a}"),
                Aligned::OnlyB(b) => format!("+{b}"),
            })
            .collect();
        texts.join(" ")
    }

    #[test]
    fn keys_are_paired_in_any_order() {
        for (a, b, expected) in [
            ("", "", ""),
            ("abc", "abc", "=00 =11 =22"),
            ("abc", "axbc", "=00 +1 =12 =23"),
            ("abc", "cab", "=01 =12 =20"),
            ("aab", "ab", "=00 -1 =21"),
            ("ab", "", "-0 -1"),
            ("", "ab", "+0 +1"),
            ("ab", "xy", "-0 -1 +0 +1"),
        ] {
            assert_eq!(notation(&by_key(a.as_bytes(), b.as_bytes())), expected, "{a} {b}");
        }
    }

    #[test]
    fn equal_elements_are_paired_before_those_between_them() {
        for (a, b, expected) in [
            ("", "", ""),
            ("abc", "abc", "=00 =11 =22"),
            ("abc", "axc", "=00 =11 =22"),
            ("abc", "ac", "=00 -1 =21"),
            ("ac", "abc", "=00 +1 =12"),
            ("abc", "bca", "=02 =10 =21"),
            ("abc", "bbc", "=00 =11 =22"),
            ("abc", "bcd", "-0 =10 =21 +2"),
            ("abcd", "xbyd", "=00 =11 =22 =33"),
            ("abcde", "xyzce", "=00 =11 +2 =23 -3 =44"),
            ("ab", "xyz", "=00 =11 +2"),
            ("aaa", "aa", "=00 =11 -2"),
            ("abaab", "baa", "-0 =10 =21 =32 -4"),
        ] {
            assert_eq!(notation(&by_order(a.as_bytes(), b.as_bytes())), expected, "{a} {b}");
        }
    }

    #[test]
    #[ignore = "slow"]
    fn long_lists_with_little_in_common_are_aligned_quickly() {
        const MANY: u32 = 200_000;
        let a: Vec<u32> = (0..MANY).collect();
        let (backwards, others): (Vec<u32>, Vec<u32>) =
            ((0..MANY).rev().collect(), (MANY..2 * MANY).collect());
        assert_eq!(
            by_order(&a, &others),
            (0..a.len()).map(|index| Aligned::Both(index, index)).collect::<Vec<_>>()
        );
        let paired = |aligned: &&Aligned| matches!(aligned, Aligned::Both(..));
        assert_eq!(by_order(&a, &backwards).iter().filter(paired).count(), a.len());
        assert_eq!(by_key(&a, &backwards).iter().filter(paired).count(), a.len());
        let every_second = Vec::from_iter((0..MANY).step_by(2));
        assert_eq!(in_order(&a, &every_second).iter().filter(paired).count(), every_second.len());
    }
}
