//! Finds the files that one capture tool has written one after the other.
//!
//! They need the same correction of their times, also those that have nothing in common with another point's files.

use std::collections::BTreeSet;

use super::survey::SurveyedFile;
use crate::capture::{Duration, SECOND};

/// Files with unlike names belong together only if one begins this soon after the other.
const MAX_PAUSE: Duration = SECOND;
/// Packets are not written exactly in the order of time.
const MAX_OVERLAP: Duration = Duration::from_millis(10);

/// Groups the files by their capture point. `linked` has the pairs with common segments, the lower index first. The
/// points are in the order in which their files were given, and the files of each in the order of time.
pub(super) fn points(files: &[SurveyedFile], linked: &BTreeSet<[usize; 2]>) -> Vec<Vec<usize>> {
    let mut order: Vec<usize> = (0..files.len()).collect();
    order.sort_by_key(|file| files[*file].times.map(|times| times.start));
    let mut points: Vec<Vec<usize>> = Vec::new();
    for file in order {
        let is_linked = |other: &usize| linked.contains(&[file.min(*other), file.max(*other)]);
        let candidates = points.iter_mut().filter_map(|point| {
            let likeness = likeness(&files[*point.last()?], &files[file])?;
            (!point.iter().any(is_linked)).then_some((likeness, point))
        });
        match candidates.max_by_key(|(likeness, _)| *likeness) {
            Some((_, point)) => point.push(file),
            None => points.push(vec![file]),
        }
    }
    points.sort_by_key(|point| point.iter().min().copied());
    points
}

/// How well a file continues another. Two hosts that rotate at the same moment differ only in their files' names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Likeness {
    is_named_alike: bool,
    common_prefix: usize,
    pause: std::cmp::Reverse<Duration>,
}

/// `None` if the file cannot be the next one.
fn likeness(previous: &SurveyedFile, next: &SurveyedFile) -> Option<Likeness> {
    let pause = next.times?.start - previous.times?.end;
    let is_named_alike = without_digits(&previous.name).eq(without_digits(&next.name));
    let is_in_time = pause + MAX_OVERLAP >= Duration::ZERO && (is_named_alike || pause <= MAX_PAUSE);
    if !is_in_time || previous.hosts.is_disjoint(&next.hosts) {
        return None;
    }
    let common_prefix =
        previous.name.bytes().zip(next.name.bytes()).take_while(|(one, other)| one == other).count();
    Some(Likeness { is_named_alike, common_prefix, pause: std::cmp::Reverse(pause) })
}

fn without_digits(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|character| !character.is_ascii_digit())
}
