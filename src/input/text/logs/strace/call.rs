//! The lines of strace: `[pid 4117] 10:00:03.500000 write(14, "\0\0", 2) = 2`.

use std::collections::HashMap;
use std::net::SocketAddr;

use super::dump::{Dump, DumpLine};
use super::prefix::Prefix;
use crate::input::text::logs::exchange::header_length;
use crate::input::text::logs::literal::{Literal, guessed_in};
use crate::input::text::logs::traffic::Data;
use crate::input::text::unwrap::{Line, head};

/// A system call that has returned, or whose line is cut.
pub(super) struct Call<'a> {
    /// The index of its line.
    pub line: usize,
    /// The thread; 0 if the line has none.
    pub thread: u32,
    /// In microseconds.
    pub time: Option<u64>,
    pub name: &'a str,
    /// The arguments. Those that strace printed after another thread's call are the second part.
    arguments: [&'a str; 2],
    /// The lines of these parts.
    lines: [&'a Line<'a>; 2],
    /// The text after the equals sign. Empty if the line is cut before it.
    pub result: &'a str,
    dump: Dump,
}

/// Whether a text has a string that begins with a zero, as most messages do.
fn may_have_message(text: &str) -> bool {
    text.contains("\"\\0") || text.contains("\"\\x00")
}

/// Returns the calls of a log, and the indexes of lines with data whose start is missing. Sent data counts at
/// the start of its call, and all else at the end.
pub(super) fn calls<'a>(lines: &'a [Line<'a>]) -> (Vec<Call<'a>>, Vec<usize>) {
    let mut calls: Vec<Call<'_>> = Vec::new();
    let mut unfinished = HashMap::new();
    let mut orphans = Vec::new();
    // The index of the call that has just returned, to which a dump belongs.
    let mut dumped: Option<usize> = None;
    for (index, line) in lines.iter().enumerate() {
        if let Some(row) = DumpLine::of(&line.text) {
            if !dumped.is_some_and(|call| calls[call].dump.add(row)) {
                orphans.push(index);
            }
            continue;
        }
        let Some((Prefix { thread, time }, rest)) = Prefix::split(&line.text) else {
            let has_long_prefix = !head(&line.text).contains('"');
            if has_long_prefix && may_have_message(&line.text) {
                orphans.push(index);
            }
            continue;
        };
        let time = time.or_else(|| line.time(0));
        if let Some((name, rest)) = rest.strip_prefix("<... ").and_then(|rest| rest.split_once(" resumed>")) {
            // The first thread has no number while it is the only one.
            let begun: Option<Call<'_>> = unfinished.remove(&thread).or_else(|| unfinished.remove(&0));
            let (more, result) = returned(rest);
            let Some(begun) = begun.filter(|begun| begun.name == name) else {
                if may_have_message(more) {
                    orphans.push(index);
                }
                dumped = None;
                continue;
            };
            let call = Call {
                arguments: [begun.arguments[0], more],
                lines: [begun.lines[0], line],
                result,
                ..begun
            };
            let counts_at_start = call.is_sending() == Some(true) || name == "close";
            dumped = call.may_have_dump().then_some(calls.len());
            calls.push(if counts_at_start { call } else { Call { line: index, time, ..call } });
        } else if let Some((name, rest)) = rest.split_once('(') {
            let call = |(arguments, result)| Call {
                line: index,
                thread,
                time,
                name,
                arguments: [arguments, ""],
                lines: [line; 2],
                result,
                dump: Dump::default(),
            };
            match rest.trim_end().strip_suffix("<unfinished ...>") {
                Some(arguments) => _ = unfinished.insert(thread, call((arguments, ""))),
                None => {
                    let call = call(returned(rest));
                    // The program's own output can look like a call that is cut.
                    if !call.is_cut() || call.is_sending().is_some() {
                        dumped = call.may_have_dump().then_some(calls.len());
                    }
                    calls.push(call);
                }
            }
        }
    }
    // Without any result, these are lines of source code.
    if calls.iter().all(Call::is_cut) {
        calls.clear();
    }
    calls.sort_by_key(|call| call.line);
    // The files of `-ff`, one after the other. Times of day, unlike dates, begin again at midnight.
    const DAY: u64 = 86_400_000_000;
    if calls.iter().all(|call| call.time.is_some_and(|time| time > DAY)) {
        calls.sort_by_key(|call| call.time);
    }
    (calls, orphans)
}

/// Splits the end of a line into the arguments and the result.
fn returned(text: &str) -> (&str, &str) {
    if let Some((before, result)) = text.rsplit_once('=')
        && let Some(arguments) = before.trim_end().strip_suffix(')')
        && result.trim_start().starts_with(|c: char| c.is_ascii_digit() || c == '-' || c == '?')
    {
        return (arguments, result.trim_start());
    }
    (text, "")
}

/// The number at the start of a text, and the rest.
pub(super) fn number(text: &str) -> Option<(u32, &str)> {
    let rest = text.trim_start_matches(|c: char| c.is_ascii_digit());
    Some((text[..text.len() - rest.len()].parse().ok()?, rest))
}

impl<'a> Call<'a> {
    /// Whether its line ends before the result.
    pub fn is_cut(&self) -> bool {
        self.result.is_empty()
    }

    /// Whether its arguments have a string.
    pub fn has_string(&self) -> bool {
        self.arguments.iter().any(|text| text.contains('"'))
    }

    /// Whether it sends or receives data; `None` for other calls.
    pub fn is_sending(&self) -> Option<bool> {
        match self.name {
            "write" | "writev" | "send" | "sendto" | "sendmsg" | "sendfile" | "sendfile64" => Some(true),
            "read" | "readv" | "recv" | "recvfrom" | "recvmsg" => Some(false),
            _ => None,
        }
    }

    /// Whether strace dumps its data, also for files and for several messages at once.
    fn may_have_dump(&self) -> bool {
        ["read", "write", "send", "recv", "receive", "splice"].iter().any(|verb| self.name.contains(verb))
    }

    /// The file descriptor in the first argument, and the text after it.
    pub fn descriptor(&self) -> Option<(u32, &'a str)> {
        number(self.arguments[0])
    }

    /// Whether a flag is among the arguments after the last string.
    pub fn has(&self, flag: &str) -> bool {
        self.arguments.iter().any(|text| text.rsplit('"').next().is_some_and(|flags| flags.contains(flag)))
    }

    /// The name of the error in the result, such as `EAGAIN`. Empty if there is none.
    pub fn error(&self) -> &'a str {
        self.result.strip_prefix("-1 ").and_then(|rest| rest.split(' ').next()).unwrap_or_default()
    }

    /// The error that `getsockopt` returns for `SO_ERROR`. Empty if there is none.
    pub fn socket_error(&self) -> Option<&'a str> {
        let value = self.after("SO_ERROR, [").or_else(|| self.arguments[1].trim_start().strip_prefix('['))?;
        // Older releases of strace print the numbers of Linux.
        Some(match value.split_once(']')?.0 {
            "0" => "",
            "101" => "ENETUNREACH",
            "104" => "ECONNRESET",
            "110" => "ETIMEDOUT",
            "111" => "ECONNREFUSED",
            "113" => "EHOSTUNREACH",
            name => name,
        })
    }

    /// Whether it reads into a buffer of 0 bytes, so that a result of 0 is not the end of the stream.
    pub fn is_without_buffer(&self) -> bool {
        ["\"\", 0", "\"\", iov_len=0"].iter().any(|empty| self.after(empty).is_some())
    }

    fn after(&self, label: &str) -> Option<&'a str> {
        self.arguments.iter().find_map(|text| Some(text.split_once(label)?.1))
    }

    /// The IP address and the port among the arguments.
    pub fn address(&self) -> Option<SocketAddr> {
        let (port, rest) = number(self.after("_port=htons(")?)?;
        let address = Literal::read(&rest[rest.find('"')?..], None)?.bytes;
        Some(SocketAddr::new(str::from_utf8(&address).ok()?.parse().ok()?, port.try_into().ok()?))
    }

    /// The data of a call that has returned `length`, if the line has that. Also returns whether its lines are
    /// damaged.
    pub fn data(&self, length: Option<usize>) -> (Data, bool) {
        let quoted = self.quoted_data(length);
        let dumped = &self.dump.bytes[..self.dump.bytes.len().min(length.unwrap_or(usize::MAX))];
        match length {
            _ if dumped.len() <= quoted.0.bytes.len() => quoted,
            Some(length) => (Data::part(dumped.to_vec(), length - dumped.len()), dumped.len() < length),
            None => (Data::cut(dumped.to_vec()), true),
        }
    }

    /// The [data](Call::data) in the strings among its arguments.
    fn quoted_data(&self, length: Option<usize>) -> (Data, bool) {
        let is_vector = self.name.ends_with('v') || self.name.ends_with("msg");
        let start = self.after(if self.name.ends_with("msg") { "msg_iov" } else { "" });
        let (mut rest, line) = match start.filter(|text| text.contains('"')) {
            Some(text) if self.arguments[0].contains('"') => (text, self.lines[0]),
            Some(text) => (text, self.lines[1]),
            None => (self.arguments[1], self.lines[1]),
        };
        let mut bytes = Vec::new();
        let mut doubtful_from = None;
        let mut is_broken = false;
        while let Some(quote) = rest.find('"').filter(|quote| !rest[..*quote].contains("..."))
            && let Some(string) = Literal::read(&rest[quote..], guessed_in(line, &rest[quote..]))
        {
            doubtful_from = doubtful_from.or(string.doubtful_from.map(|from| bytes.len() + from));
            bytes.extend(string.bytes);
            is_broken = string.rest.is_none();
            rest = string.rest.unwrap_or_default();
            if !is_vector {
                break;
            }
        }
        // A call can send less than it is given, but not receive more than it returns.
        let length =
            length.filter(|length| self.is_sending() == Some(true) || is_vector || bytes.len() <= *length);
        let Some(length) = length else {
            bytes.truncate(doubtful_from.unwrap_or(usize::MAX));
            return (Data::cut(bytes), true);
        };
        // strace marks where it omits bytes, and has no string for sendfile.
        let is_shortened = bytes.len() < length && !is_broken && !rest.contains("...") && self.has_string();
        if is_shortened {
            bytes.truncate(doubtful_from.unwrap_or_else(|| header_length(&bytes)));
        } else if bytes.len() != length {
            bytes.truncate(doubtful_from.unwrap_or(length).min(length));
        }
        let omitted = length - bytes.len();
        (Data::part(bytes, omitted), is_broken || is_shortened)
    }
}
