//! The traffic as the packets of TCP connections between the clients and the real brokers.
//!
//! The proxy sees no packets, so it makes those that it knows of: the handshake, data, FIN and RST. It adds no
//! acknowledgments in between, whose times would pass for round trips.

use std::io::{self, Write};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, OnceLock};
use std::time::{SystemTime, UNIX_EPOCH};

use super::feed::Feed;
use crate::capture::file::PacketWriter;
use crate::capture::{Packet, Side, Time};
use crate::input::made_up::{Connection, Content, Flags, LINKTYPE_RAW, TlsMark};
use crate::network::lock;

/// The maximum payload of a segment in bytes, which leaves room for the headers in an IP packet.
const MAX_PAYLOAD: usize = 65_000;
/// The largest window scale (RFC 7323), so that no window seems to be full.
const WINDOW_SCALE: u8 = 14;
/// The maximum segment size, no operation, and the window scale.
const SYN_OPTIONS: [u8; 8] = [2, 4, (MAX_PAYLOAD >> 8) as u8, MAX_PAYLOAD as u8, 1, 3, 3, WINDOW_SCALE];

pub(super) struct Recorder {
    output: Mutex<Output>,
    feed: OnceLock<Feed>,
    /// Whether connections end because the proxy does, which is no fact about clients or brokers.
    is_winding_down: AtomicBool,
    /// Whether the connections to the brokers use TLS.
    has_tls: bool,
    say: fn(&str),
}

struct Output {
    /// Has the bytes that are not written yet. Before the first packet, that is the header of the file.
    writer: PacketWriter<Vec<u8>>,
    packet: Vec<u8>,
    file: Option<Box<dyn Write + Send>>,
    error: Option<io::Error>,
}

/// A connection in the recording.
pub(super) struct Recording<'r> {
    recorder: &'r Recorder,
    /// The client is its first side. `None` after RST.
    tcp: Mutex<Option<Connection>>,
}

impl Recorder {
    pub fn new(has_tls: bool, say: fn(&str)) -> Recorder {
        let writer = PacketWriter::new(Vec::new()).of_command("proxy");
        let output = Output { writer, packet: Vec::new(), file: None, error: None };
        Recorder {
            output: Mutex::new(output),
            feed: OnceLock::new(),
            is_winding_down: false.into(),
            has_tls,
            say,
        }
    }

    /// Adds a file, before the first packet.
    pub fn set_file(&self, mut file: Box<dyn Write + Send>) -> io::Result<()> {
        let mut output = lock(&self.output);
        file.write_all(output.header()).and_then(|()| file.flush())?;
        output.file = Some(file);
        Ok(())
    }

    /// Adds a feed, before the first packet.
    pub fn set_feed(&self, feed: Feed) {
        self.feed.get_or_init(|| feed).push(lock(&self.output).header());
    }

    /// Begins a connection with the SYN of its client.
    pub fn connection(&self, ends: [SocketAddr; 2], dialed: SystemTime) -> Recording<'_> {
        // With other sequence numbers, a port that is used again is a new connection.
        let (next, tls_mark) =
            ([fastrand::u32(..), fastrand::u32(..)], self.has_tls.then_some(TlsMark::Used));
        let tcp = Connection { ends, next, tls_mark, has_invented_acks: true, has_checksums: false };
        let recording = Recording { recorder: self, tcp: Mutex::new(Some(tcp)) };
        recording.add(Side::Client, Flags::Syn, &[], Some(dialed));
        recording
    }

    /// Records only data from now on.
    pub fn wind_down(&self) {
        self.is_winding_down.store(true, Relaxed);
    }

    /// Ends the file and the feed after the same packet. Returns the error that has ended the file early.
    pub fn finish(&self) -> io::Result<()> {
        let mut output = lock(&self.output);
        output.file = None;
        if let Some(feed) = self.feed.get() {
            feed.close();
        }
        output.error.take().map_or(Ok(()), Err)
    }
}

impl Output {
    /// The start of a file. It describes the interface, so that a recording without packets is valid too.
    fn header(&mut self) -> &[u8] {
        self.writer.describe(LINKTYPE_RAW).expect("a vector takes any bytes");
        self.writer.get_mut()
    }
}

impl Recording<'_> {
    /// Completes the handshake.
    pub fn established(&self) {
        self.add(Side::Broker, Flags::SynAck, &[], None);
        self.add(Side::Client, Flags::Ack, &[], None);
    }

    /// Adds bytes that have just been read, before they are passed on.
    pub fn data(&self, sender: Side, bytes: &[u8]) {
        // A wait for the recorder is not part of the broker's latency: it precedes a request and follows a response.
        self.add(sender, Flags::Ack, bytes, (sender == Side::Broker).then(SystemTime::now));
    }

    /// Adds the end of a direction.
    pub fn end(&self, sender: Side, is_reset: bool) {
        if !self.recorder.is_winding_down.load(Relaxed) {
            self.add(sender, if is_reset { Flags::Reset } else { Flags::Fin }, &[], None);
            self.add(if sender == Side::Client { Side::Broker } else { Side::Client }, Flags::Ack, &[], None);
        }
    }

    fn add(&self, sender: Side, flags: Flags, bytes: &[u8], time: Option<SystemTime>) {
        let (feed, mut state) = (self.recorder.feed.get(), lock(&self.tcp));
        let mut guard = lock(&self.recorder.output);
        let output = &mut *guard;
        let Some(tcp) = state.as_mut().filter(|_| output.file.is_some() || feed.is_some()) else {
            return;
        };
        let since = time.unwrap_or_else(SystemTime::now).duration_since(UNIX_EPOCH).unwrap_or_default();
        let options = if matches!(flags, Flags::Syn | Flags::SynAck) { &SYN_OPTIONS[..] } else { &[] };
        output.writer.get_mut().clear();
        for data in bytes.chunks(MAX_PAYLOAD).chain(bytes.is_empty().then_some(bytes)) {
            let content = Content { flags, data, options, ..Content::default() };
            tcp.send(sender as usize, content, &mut output.packet).expect("a segment fits into a packet");
            let packet = Packet {
                number: 0,
                time: Some(Time(since.as_nanos() as i64)),
                link_type: LINKTYPE_RAW,
                data: &output.packet,
                original_length: output.packet.len() as u32,
            };
            output.writer.packet(&packet).expect("a vector takes any bytes");
        }
        state.take_if(|_| flags == Flags::Reset);
        // One write without a buffer, so that the file of a proxy that is killed ends with a whole packet.
        let blocks = output.writer.get_mut();
        if let Some(Err(error)) =
            output.file.as_mut().map(|file| file.write_all(blocks).and_then(|()| file.flush()))
        {
            (self.recorder.say)(&format!(
                "cannot write the recording: {error}; it ends here, but traffic still passes"
            ));
            (output.file, output.error) = (None, Some(error));
        }
        feed.inspect(|feed| feed.push(blocks));
    }
}
