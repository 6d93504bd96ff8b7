//! The text before a call: `[pid 4117<kcat>] 10:00:03.500000 [  44] [00007f94d02eaa07] `.
//!
//! These are the thread with its name (`-f`, `-Y`), the time, the number of the call (`-n`) and its address
//! (`-i`). `grep` adds the name of the file, which for `-ff` ends in the thread.

use super::call::number;
use crate::input::text::packets::time;
use crate::input::text::place::Piece;
use crate::input::text::unwrap::head;

pub(super) struct Prefix {
    /// The thread; 0 if the line has none.
    pub thread: u32,
    /// In microseconds.
    pub time: Option<u64>,
}

impl Prefix {
    /// Splits a line before the name of its call, or before `<... name resumed>`.
    pub fn split(line: &str) -> Option<(Prefix, &str)> {
        let head = head(line).split('"').next()?;
        let is_name = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '_');
        let call = head.match_indices('(').find_map(|(open, _)| {
            let before = head[..open].trim_end_matches(is_name);
            // The name of a thread can have parentheses too.
            let in_name = before.rfind('<') > before.rfind('>');
            let is_apart = before.is_empty() || before.ends_with([' ', '\t', ':']);
            (before.len() < open && is_apart && !in_name).then_some(before.len())
        });
        let start = [head.find("<... "), call].into_iter().flatten().min()?;
        Some((Prefix::of(&line[..start]), &line[start..]))
    }

    fn of(text: &str) -> Prefix {
        let (file, own) = match text.split_once(':') {
            Some((file, rest)) if !file.contains([' ', '<']) && file.contains('.') => (file, rest),
            _ => ("", text),
        };
        let of_file = || file.rsplit_once('.')?.1.parse().ok();
        let of_word = |word: &str| {
            let (thread, rest) = number(word)?;
            (rest.is_empty() || rest.starts_with(['<', ']'])).then_some(thread)
        };
        let thread = match own.split_once("[pid") {
            Some((_, rest)) => of_word(rest.trim_start()),
            None => {
                own.split('[').next().unwrap_or(own).split_whitespace().find_map(of_word).or_else(of_file)
            }
        };
        let time = own.split_whitespace().rev().find_map(|word| time(Piece::whole(word)));
        Prefix { thread: thread.unwrap_or(0), time }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_and_times_among_other_prefixes() {
        const TIME: Option<u64> = Some(3_500_000);
        for (prefix, thread, time) in [
            ("", 0, None),
            ("17    00:00:03.500000 ", 17, TIME),
            ("[pid    17] 00:00:03 ", 17, None),
            ("17<rdk:broker-1> 00:00:03.500000 [  44] [00007f94d02eaa07] ", 17, TIME),
            ("[pid 17<GC 1 (a) b(c)>] 00:00:03.500000 (+     0.000100) ", 17, TIME),
            ("[  44] [????????????????] ", 0, None),
            ("client.trace.17:00:00:03.500000 ", 17, TIME),
            ("client.trace.17:", 17, None),
        ] {
            for call in ["read(3, \"f(\", 2) = 2", "<... read resumed>0x10, 2) = -1 EIO (error(5))"] {
                let line = format!("{prefix}{call}");
                let (found, rest) = Prefix::split(&line).unwrap();
                assert_eq!((found.thread, found.time, rest), (thread, time, call), "{line}");
            }
        }
        assert!(Prefix::split("socket.read(3) = 4").is_none());
    }
}
