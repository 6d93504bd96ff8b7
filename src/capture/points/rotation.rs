//! Finds the files that one capture tool has written one after the other.
//!
//! They need the same correction of their times, also those that have nothing in common with another point's files.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::survey::SurveyedFile;
use crate::capture::{Duration, SECOND};

/// Files with unlike names belong together only if one begins this soon after the other.
pub(super) const MAX_PAUSE: Duration = SECOND;
/// Packets are not written exactly in the order of time.
const MAX_OVERLAP: Duration = Duration::from_millis(10);

/// The number of files after one, by their first packets, among which its continuation is sought.
const MAX_CANDIDATES: usize = 256;

/// Groups the files by their capture point. `linked` has the pairs with common segments, the lower index first. The
/// points are in the order in which their files were given, and the files of each in the order of time.
pub(super) fn points(files: &[SurveyedFile], linked: &BTreeSet<[usize; 2]>) -> Vec<Vec<usize>> {
    let mut order: Vec<usize> = (0..files.len()).collect();
    order.sort_by_key(|file| files[*file].times.map(|times| times.start));
    let mut pairs = Vec::new();
    for (place, &previous) in order.iter().enumerate() {
        let later = order[place + 1..].iter().take(MAX_CANDIDATES);
        pairs.extend(
            later.filter_map(|&next| Some((likeness(&files[previous], &files[next])?, previous, next))),
        );
    }
    // The clocks are not corrected yet, so a file of another host can come just before. The best pairs go first.
    pairs.sort_by_key(|(likeness, ..)| std::cmp::Reverse(*likeness));
    let mut points: Vec<Vec<usize>> = (0..files.len()).map(|file| vec![file]).collect();
    let mut point_of_file: Vec<usize> = (0..files.len()).collect();
    for (_, previous, next) in pairs {
        let (first, second) = (point_of_file[previous], point_of_file[next]);
        let are_ends = first != second
            && points[first].last() == Some(&previous)
            && points[second].first() == Some(&next);
        let joins_both = |[one, other]: &[usize; 2]| {
            let linked_points = [point_of_file[*one], point_of_file[*other]];
            linked_points == [first, second] || linked_points == [second, first]
        };
        if are_ends && !linked.iter().any(joins_both) {
            let moved = std::mem::take(&mut points[second]);
            moved.iter().for_each(|file| point_of_file[*file] = first);
            points[first].extend(moved);
        }
    }
    points.retain(|point| !point.is_empty());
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
    if !is_in_time {
        return None;
    }
    // A short file can have the traffic with just one of the host's peers.
    let has_address = |address: &IpAddr| next.hosts.iter().any(|hosts| hosts.contains(address));
    let has_same_host =
        || is_named_alike && pause <= MAX_PAUSE && previous.hosts.iter().flatten().any(has_address);
    if previous.hosts.is_disjoint(&next.hosts) && !has_same_host() {
        return None;
    }
    let equal = previous.name.bytes().zip(next.name.bytes()).take_while(|(one, other)| one == other).count();
    // The digits of the counter say nothing: file 1 is followed by file 2, not by file 10.
    let digits =
        previous.name.as_bytes()[..equal].iter().rev().take_while(|byte| byte.is_ascii_digit()).count();
    let common_prefix = equal - digits;
    Some(Likeness { is_named_alike, common_prefix, pause: std::cmp::Reverse(pause) })
}

fn without_digits(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|character| !character.is_ascii_digit())
}
