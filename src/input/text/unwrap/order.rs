//! Logs that run backward, as log services export them.

use std::collections::HashMap;

use super::time::{self, DAY, LogTime};
use super::{Line, head};

/// How often the time rises and falls from a line to the next one of the same source.
#[derive(Default)]
struct Steps {
    rising: usize,
    falling: usize,
}

/// Puts the oldest line first if the times of a collector run backward.
pub(super) fn by_collector(lines: &mut [Line<'_>]) {
    if !Steps::of(lines, |line| line.time).is_backward() {
        return;
    }
    // Some services keep lines with the same time in their order. The more precise times of the program show
    // that.
    let mut within = Steps::default();
    for same in lines.chunk_by(|one, other| one.time == other.time) {
        let steps = Steps::of(same, own_time);
        within.rising += steps.rising;
        within.falling += steps.falling;
    }
    let keeps_equal = within.rising > within.falling;
    reverse(lines, &|before, line| line.continues_record || (keeps_equal && before.time == line.time));
}

/// Puts the oldest line first if the times of the program run backward. Returns whether they did.
pub(super) fn by_program(lines: &mut [Line<'_>]) -> bool {
    if !Steps::of(lines, own_time).is_backward() {
        return false;
    }
    // Lines without a time follow the first line of their entry, unless `tac` has reversed them too.
    let first = lines.iter().find(|line| !line.text.is_empty());
    let has_entries = first.is_some_and(|line| own_time(line).is_some());
    reverse(lines, &|_, line| line.continues_record || (has_entries && own_time(line).is_none()));
    true
}

/// The time that the program has written before the message.
fn own_time(line: &Line<'_>) -> Option<LogTime> {
    let prefix = head(&line.text).split(['"', '\'', '\\']).next()?;
    // strace has seconds since 1970, after the thread and its name.
    let in_seconds =
        || prefix.split_whitespace().take(4).filter(|word| word.contains('.')).find_map(time::of_number);
    time::last(prefix).filter(|time| time.has_fraction || time.micros > DAY).or_else(in_seconds)
}

impl Steps {
    fn of(lines: &[Line<'_>], time_of: fn(&Line<'_>) -> Option<LogTime>) -> Steps {
        let mut steps = Steps::default();
        let mut last: HashMap<&str, u64> = HashMap::new();
        for line in lines {
            let Some(LogTime { micros, .. }) = time_of(line) else { continue };
            let Some(before) = last.insert(&line.source, micros) else { continue };
            // Times without a date begin again at midnight.
            if micros < DAY && micros.abs_diff(before) > DAY / 2 {
                continue;
            }
            steps.rising += usize::from(micros > before);
            steps.falling += usize::from(micros < before);
        }
        steps
    }

    /// Threads and clocks can make a few lines of any log seem out of order.
    fn is_backward(&self) -> bool {
        self.falling > 2 * self.rising
    }
}

/// Reverses the order of lines, except where a line `stays_after` the one before it.
pub(super) fn reverse(lines: &mut [Line<'_>], stays_after: &dyn Fn(&Line<'_>, &Line<'_>) -> bool) {
    for group in lines.chunk_by_mut(|before, line| stays_after(before, line)) {
        group.reverse();
    }
    lines.reverse();
}
