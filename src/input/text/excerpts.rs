//! Dumps whose heading says that they are from the middle of a message, as in `Hex (bytes 27-31)`.

use std::sync::LazyLock;

use regex::bytes::Regex;

use super::decoded::{Content, Decoded, Dump};
use crate::input::conversation::begins_with_frame;

/// The number of lines before a dump that can be its heading.
const HEADING: usize = 3;
/// A text with more dumps is a log, which has whole messages.
const MAX_DUMPS: usize = 16;

/// Marks the dumps that are excerpts.
pub(super) fn mark(text: &str, mut decoded: Decoded) -> Decoded {
    if let Content::Dumps(dumps) = &mut decoded.content
        && dumps.len() <= MAX_DUMPS
    {
        for dump in dumps.iter_mut().filter(|dump| !begins_with_frame(&dump.bytes)) {
            let mut heading = text.lines().take(dump.line).skip(dump.line.saturating_sub(HEADING + 1));
            dump.is_excerpt = heading.any(|line| states_range(line, dump));
        }
    }
    decoded
}

/// Whether a line has a range of offsets that begins after the first byte, and is as long as a dump. Its end may be included or not.
fn states_range(line: &str, dump: &Dump) -> bool {
    static RANGE: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?i-u)bytes ([0-9]+) ?(?:-|to|\.\.=?) ?([0-9]+)").expect("the pattern is valid")
    });
    if !line.contains("ytes ") {
        return false;
    }
    let Some(found) = RANGE.captures(line.as_bytes()) else { return false };
    let number = |group: usize| str::from_utf8(&found[group]).ok()?.parse::<usize>().ok();
    let (Some(first @ 2..), Some(last)) = (number(1), number(2)) else { return false };
    last.checked_sub(first).is_some_and(|span| matches!(dump.bytes.len().checked_sub(span), Some(0 | 1)))
}
