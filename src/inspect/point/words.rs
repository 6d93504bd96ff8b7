//! Names and numbers as the lines of messages have them.

use super::SPELLED;
use crate::support::quoted::quoted;
use crate::support::text::{decimal, string};

/// Writes a name, quoted only if necessary.
pub(crate) fn write_name(out: &mut Vec<u8>, name: &[u8]) {
    if !name.is_empty() && name.iter().all(|letter| letter.is_ascii_graphic() && *letter != b'"') {
        out.extend_from_slice(name);
    } else {
        quoted(out, name, false);
    }
}

/// Writes the first names, and the number of further ones. `may_lack_some` is whether there can be still more.
pub(crate) fn write_names<N>(
    out: &mut Vec<u8>,
    names: &[N],
    may_lack_some: bool,
    write: impl Fn(&mut Vec<u8>, &N),
) {
    for (place, name) in names.iter().take(SPELLED).enumerate() {
        if place > 0 {
            out.push(b' ');
        }
        write(out, name);
    }
    if let more @ 1.. = names.len().saturating_sub(SPELLED) {
        out.extend_from_slice(if may_lack_some { b" and at least " } else { b" and " });
        decimal(out, more);
        out.extend_from_slice(b" more");
    }
}

/// Sorted numbers as ranges, such as `0-4` and `7`.
pub(crate) fn ranges(numbers: &[i64]) -> impl Iterator<Item = String> {
    runs(numbers).map(|run| string(|out| write_ranges(out, run)))
}

/// Writes sorted numbers as `0-4,7`.
pub(super) fn write_ranges(out: &mut Vec<u8>, numbers: &[i64]) {
    for (place, run) in runs(numbers).enumerate() {
        if place > 0 {
            out.push(b',');
        }
        decimal(out, run[0]);
        if let [_, .., last] = run {
            out.push(b'-');
            decimal(out, *last);
        }
    }
}

fn runs(numbers: &[i64]) -> impl Iterator<Item = &[i64]> {
    numbers.chunk_by(|a, b| b.saturating_sub(*a) == 1)
}
