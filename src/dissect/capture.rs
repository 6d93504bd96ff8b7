//! The messages of a packet capture.

use std::fs::File;
use std::io::{BufReader, Read};
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use super::definitions::Definitions;
use super::error::Result;
use super::message::Message;
use super::reader::Collector;
use crate::capture::Note;
use crate::capture::file::Merged;
use crate::capture::reader::{Item, Items, Other};
use crate::query::reader::{Reader, Reading};

/// The messages of a packet capture (pcap or pcapng, optionally compressed) in chronological order. Responses
/// are matched with their requests.
///
/// ```no_run
/// use std::collections::BTreeSet;
///
/// let mut topics = BTreeSet::new();
/// for message in kdissect::Capture::open("capture.pcap")? {
///     topics.extend(message?.topics);
/// }
/// println!("{topics:?}");
/// # Ok::<(), kdissect::Error>(())
/// ```
///
/// Memory stays bounded, however long the capture is. [`Reader`] has more options.
pub struct Capture<'d, R: Read> {
    items: Items<R>,
    reading: Reading<'d>,
    found: Collector,
    is_over: bool,
}

/// A message of a capture with its context.
#[derive(Debug)]
#[non_exhaustive]
pub struct CapturedMessage {
    /// The message.
    pub message: Message,
    /// Its number in the capture, starting at 1.
    pub number: u64,
    /// The number of its connection, starting at 1.
    pub connection: u64,
    /// The sender.
    pub from: SocketAddr,
    /// The receiver.
    pub to: SocketAddr,
    /// The time at which the packet with its first byte was captured, since 1970-01-01T00:00:00Z; `None` if
    /// the capture has no timestamps.
    pub time: Option<Duration>,
    /// The number of the request that it answers.
    pub answers: Option<u64>,
    /// The time between the last byte of its request and its own last byte.
    pub latency: Option<Duration>,
    /// The topics in the message, without duplicates. Ids are replaced with names if an earlier message
    /// contains them.
    pub topics: Vec<String>,
}

impl Capture<'static, BufReader<File>> {
    /// Opens a capture file.
    ///
    /// # Errors
    /// Returns an error if the file cannot be opened. Errors in its content are returned by the iterator.
    pub fn open(path: impl AsRef<Path>) -> Result<Capture<'static, BufReader<File>>> {
        Ok(Capture::new(BufReader::new(File::open(path)?), Definitions::embedded()))
    }
}

impl<'d, R: Read> Capture<'d, R> {
    /// Reads a capture from any reader, and decodes it with the given definitions.
    pub fn new(read: R, definitions: &'d Definitions) -> Capture<'d, R> {
        let mut found = Collector::new(definitions);
        let reading = Reading::new(Reader::new(definitions), vec!["capture".to_owned()], false, &mut found);
        Capture { items: Items::of(read), reading, found, is_over: false }
    }
}

impl<R: Read> Capture<'_, R> {
    /// Decrypts TLS with the secrets of a key log in the format of NSS, as `SSLKEYLOGFILE` makes many programs
    /// write it. Secrets in the capture itself are always used.
    ///
    /// # Errors
    /// Returns an error if the key log cannot be read.
    pub fn with_key_log(mut self, mut log: impl Read) -> Result<Self> {
        let mut text = Vec::new();
        log.read_to_end(&mut text)?;
        self.reading.item(Item::Other(Other::Secrets(Merged { file: 0, item: text })), &mut self.found);
        Ok(self)
    }

    /// The notes so far. They explain why messages are missing, and say so if a limit was reached.
    ///
    /// ```
    /// let mut capture = kdissect::Capture::open("samples/captures/kafkajs_tls.pcap")?;
    /// assert!(capture.next().is_none());
    /// assert!(capture.notes().iter().any(|note| note.text.contains("not decrypted")));
    /// # Ok::<(), kdissect::Error>(())
    /// ```
    pub fn notes(&self) -> &[Note] {
        &self.found.notes
    }
}

impl<R: Read> Iterator for Capture<'_, R> {
    type Item = Result<CapturedMessage>;

    fn next(&mut self) -> Option<Result<CapturedMessage>> {
        let Capture { items, reading, found, is_over } = self;
        while found.messages.is_empty() && !*is_over {
            let mut error = None;
            *is_over = !items.next_packet(&mut |item| {
                let Item::Other(Other::Error(failed)) = item else { return reading.item(item, found) };
                error = Some(failed.item);
                true
            });
            // The sink does not fail.
            if *is_over && let Ok(outcome) = reading.finish(found) {
                found.notes.extend(outcome.incomplete.iter().map(|part| Note::new(part.to_string())));
            }
            if let Some(error) = error {
                return Some(Err(error.into()));
            }
        }
        found.messages.pop_front().map(Ok)
    }
}
