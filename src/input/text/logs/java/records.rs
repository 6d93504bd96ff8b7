//! The application data in the dumps of TLS records.
//!
//! ```text
//! javax.net.ssl|DEBUG|D0|main|2026-01-05 10:00:03.500 UTC|SSLCipher.java:2066|Plaintext before ENCRYPTION (
//!   0000: 00 00 00 2D 00 12 00 05   00 00 00 00 00 04 6B 69  ...-..........ki
//! )
//! ```
//!
//! Java 8 before update 261 has neither the prefix nor the parentheses.

use std::collections::HashMap;

use crate::input::text::logs::exchange::{length, response_id};
use crate::input::text::logs::traffic::{Data, Moment, Traffic};
use crate::input::text::unwrap::{Line, head};
use crate::protocol::codec::primitive;

/// The headings of written and of read records, without their first letter, whose case varies.
pub(super) const HEADINGS: [&str; 2] = ["laintext before ENCRYPTION", "laintext after DECRYPTION"];

/// The source of a line, and the number of the thread if the line has it.
pub(super) type Thread<'a> = (&'a str, &'a str);

pub(super) struct Record<'a> {
    pub moment: Moment,
    pub thread: Thread<'a>,
    pub is_written: bool,
    pub data: Data,
    /// Whether the heading says that it is padded, as it is with CBC. Java 8 always says so.
    is_padded: bool,
    /// The length of the content, if the log has it.
    content: Option<usize>,
}

/// Returns the records with application data, or `None` if there are no dumps.
pub(super) fn read<'a>(lines: &'a [Line<'_>], traffic: &mut Traffic) -> Option<Vec<Record<'a>>> {
    let mut records: Vec<Record<'_>> = Vec::new();
    // The record whose rows follow, by source, and the length that each thread is about to write.
    let (mut current, mut announced) = (HashMap::new(), HashMap::new());
    let mut unread = Vec::new();
    for (number, entry) in lines.iter().enumerate() {
        let source = &*entry.source;
        let line = head(&entry.text);
        let thread = line.split_once("javax.net.ssl|").and_then(|(_, rest)| rest.split('|').nth(1));
        if let Some((start, is_written)) = HEADINGS
            .iter()
            .zip([true, false])
            .find_map(|(heading, is_written)| Some((line.find(heading)?, is_written)))
        {
            let thread = (source, thread.unwrap_or_default());
            let omitted = last_number(&line[start..], "len = ").unwrap_or(0);
            current.insert(source, records.len());
            records.push(Record {
                moment: Moment { line: number, time: entry.time(start) },
                thread,
                is_written,
                data: Data::part(Vec::new(), omitted),
                is_padded: line[..start].ends_with("Padded p"),
                content: if is_written { announced.remove(&thread).flatten() } else { None },
            });
        } else if let Some(thread) = thread {
            current.remove(source);
            if line.contains("|WRITE: ") {
                let is_data = line.contains("application_data");
                announced.insert(
                    (source, thread),
                    last_number(line, "length = ").map(|length| if is_data { length } else { 0 }),
                );
            }
        } else if line.contains("[Raw ") || (is_end(line) && row(line).is_none()) {
            current.remove(source);
        } else if let Some((offset, bytes)) = row(line) {
            match current.get(source).map(|index| &mut records[*index].data) {
                Some(data) if offset >= data.bytes.len() => {
                    let length = data.len().max(offset + bytes.len());
                    if offset == data.bytes.len() {
                        data.bytes.extend(bytes);
                    }
                    data.omitted = length - data.bytes.len();
                }
                // This is another dump. Those of keys and of encrypted records do not begin like a message.
                _ => {
                    current.remove(source);
                    if offset == 0 && bytes.starts_with(&[0, 0]) && response_id(&bytes).is_some() {
                        unread.push(number);
                    }
                }
            }
        }
    }
    // A heading lacks its rows, or the first of them.
    let is_empty = |record: &Record<'_>| record.data.bytes.is_empty();
    unread.extend(records.iter().filter(|record| is_empty(record)).map(|record| record.moment.line));
    unread.sort_unstable();
    unread.into_iter().for_each(|line| traffic.skip_line(line));
    records.retain(|record| !is_empty(record));
    if records.is_empty() {
        return None;
    }
    remove_cbc(&mut records);
    records.retain_mut(Record::keep_application_data);
    Some(records)
}

/// Whether a line ends a dump or is the title of another. The lines of a broker's own log, which can be
/// between the rows, end in the name of their logger in parentheses.
fn is_end(line: &str) -> bool {
    line.split_whitespace().next_back().is_some_and(|word| word == ")" || word.ends_with(':'))
}

fn last_number(line: &str, label: &str) -> Option<usize> {
    line.rsplit_once(label)?.1.trim().parse::<u16>().ok().map(usize::from)
}

/// The offset and the bytes of a row, which may follow any prefix.
fn row(line: &str) -> Option<(usize, Vec<u8>)> {
    const ROW: usize = 16;
    let is_hex = |text: &str| text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'A'..=b'F'));
    line.match_indices("0: ").find_map(|(at, _)| {
        let (before, offset) = line[..=at].split_at_checked(at.checked_sub(3)?)?;
        if !is_hex(offset) || before.ends_with(|c: char| !c.is_whitespace()) {
            return None;
        }
        // The characters at the end of a short row follow a wider gap than that in the middle.
        let columns = line[at + 3..].split("    ").next()?;
        let words: Vec<&str> =
            columns.split_whitespace().take_while(|word| word.len() == 2 && is_hex(word)).take(ROW).collect();
        let mut bytes: Vec<u8> = words.iter().filter_map(|word| u8::from_str_radix(word, 16).ok()).collect();
        // Without the gap, as in a row from a web page, two characters can look like a third byte.
        if words.len() == 3
            && bytes[..2] == *words[2].as_bytes()
            && line.trim_end().ends_with(columns.trim_end())
            && columns.split_whitespace().count() == 3
        {
            bytes.pop();
        }
        (!bytes.is_empty()).then_some((usize::from_str_radix(offset, 16).ok()?, bytes))
    })
}

/// Removes the initialization vector, the MAC and the padding of CBC suites. Their lengths depend on the
/// suite, and the right ones leave whole frames.
fn remove_cbc(records: &mut [Record<'_>]) {
    /// The lengths of the vector and the MAC: AES with SHA-1, SHA-256 and SHA-384, and TLS 1.0.
    const SUITES: [(usize, usize); 4] = [(16, 20), (16, 32), (16, 48), (0, 20)];
    let content = |record: &Record<'_>, (vector, mac): (usize, usize)| {
        let bytes = &record.data.bytes;
        let last = *bytes.last().filter(|_| record.is_padded && record.data.omitted == 0)?;
        let padding = bytes.len().checked_sub(usize::from(last) + 1)?;
        let range = vector..padding.checked_sub(mac).filter(|end| *end >= vector)?;
        (bytes.len().is_multiple_of(16) && bytes[padding..].iter().all(|byte| *byte == last)).then_some(range)
    };
    let is_frame = |bytes: &[u8]| length(bytes) == Some(bytes.len());
    let frames = |suite| {
        let is_one = |record: &&Record<'_>| {
            content(record, suite).is_some_and(|range| is_frame(&record.data.bytes[range]))
        };
        records.iter().filter(is_one).count()
    };
    let Some(suite) =
        SUITES.into_iter().max_by_key(|suite| frames(*suite)).filter(|suite| frames(*suite) > 0)
    else {
        return;
    };
    for record in records {
        if let Some(range) = content(record, suite) {
            record.data.bytes = record.data.bytes[range].to_vec();
        }
    }
}

impl Record<'_> {
    /// Removes the content type and the padding of TLS 1.3, which only written records have. Returns `false`
    /// for records of the handshake, and for written alerts.
    fn keep_application_data(&mut self) -> bool {
        const PADDING: [u8; 16] = [0; 16];
        const APPLICATION_DATA: u8 = 23;
        let Data { bytes, omitted, .. } = &mut self.data;
        let trailer = bytes
            .strip_suffix(&PADDING)
            .and_then(<[u8]>::split_last)
            .filter(|_| self.is_written && !self.is_padded);
        let content = self.content.or(match trailer {
            Some((&APPLICATION_DATA, content)) => Some(content.len()),
            Some((21 | 22, content)) if content.len() == 2 || is_handshake(content) => Some(0),
            _ => None,
        });
        if let Some(content) = content {
            bytes.truncate(content);
            *omitted = content - bytes.len();
        }
        !bytes.is_empty() && !is_handshake(bytes)
    }
}

/// Whether bytes consist of the handshake messages that are sent encrypted.
fn is_handshake(mut bytes: &[u8]) -> bool {
    while let [1 | 2 | 4 | 8 | 11..=16 | 20 | 24 | 25, 0, rest @ ..] = bytes
        && let Ok((rest, length)) = primitive::uint16(rest)
    {
        match rest.get(usize::from(length)..) {
            Some([]) => return true,
            Some(rest) => bytes = rest,
            None => break,
        }
    }
    false
}
