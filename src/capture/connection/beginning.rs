//! What a connection has before its first message, or instead of it: a preamble, a TLS handshake, another protocol.

use std::borrow::Cow;

use super::{Connection, Side};
use crate::capture::handshake::Handshake;
use crate::capture::preamble::PreambleReader;
use crate::capture::tcp::{Flow, PacketRef, StreamPosition};
use crate::capture::tls::content_type::HANDSHAKE;
use crate::capture::tls::handshake::CLIENT_HELLO;
use crate::capture::tls::{self, Hello};
use crate::capture::{CaptureNote, ConnectionNote, Endpoint, ForeignResponse, Preamble, ProxyRefusal};

/// The length of the longest unencrypted TLS record with its header, in bytes.
const MAX_HELLO_LEN: usize = 5 + (16 << 10);

impl Connection {
    /// Returns the next bytes of a stream without those of a preamble, and follows a TLS handshake in them.
    pub fn read_beginning<'b>(&mut self, position: StreamPosition, bytes: &'b [u8]) -> Cow<'b, [u8]> {
        let (flow, is_new) = (position.flow, self.has_data == [false; 2]);
        if is_new && position.offset == 0 && flow == Flow::Forward {
            self.preamble_reader = PreambleReader::of(bytes).map(Box::new);
        }
        let bytes = match &mut self.preamble_reader {
            Some(reader) => reader.data(flow, bytes, &mut self.preamble),
            None => bytes.into(),
        };
        self.preamble_reader.take_if(|reader| reader.is_done());
        if is_new
            && self.handshake.is_none()
            && matches!(*bytes, [HANDSHAKE, 3, 0..=4, _, _, CLIENT_HELLO, ..])
        {
            self.handshake = Some(Box::new(Handshake::new(flow)));
            self.client.get_or_insert(flow);
        }
        if let Some(handshake) = &mut self.handshake {
            handshake.data(flow, &bytes);
            self.has_server_name = handshake.has_server_name;
            self.certificate_expiry = self.certificate_expiry.or(handshake.certificate_expiry);
        }
        self.handshake.take_if(|handshake| handshake.has_succeeded());
        bytes
    }

    /// Stops reading a preamble or a handshake, since bytes are missing.
    pub fn lose_beginning(&mut self) {
        self.preamble_reader = None;
        if let Some(handshake) = &mut self.handshake {
            handshake.stop();
        }
    }

    /// Whether it had a preamble, or what looked like the beginning of one, and no other data.
    pub fn has_only_preamble(&self) -> bool {
        self.has_data == [false; 2] && (self.preamble.is_some() || self.preamble_reader.is_some())
    }

    /// If it began with a header of the PROXY protocol, the client that this names.
    #[inline]
    pub fn proxy_header(&self) -> Option<Option<Endpoint>> {
        if let Preamble::Proxy { client, .. } = self.preamble.as_deref()? { Some(*client) } else { None }
    }

    /// The host and port that the client has asked a proxy for.
    #[inline]
    pub fn tunnel_server(&self) -> Option<&str> {
        self.preamble.as_deref()?.server()
    }

    /// The reply with which a proxy has refused the tunnel.
    pub fn proxy_refusal(&self) -> Option<ProxyRefusal> {
        self.preamble_reader.as_ref()?.refusal.filter(|_| !self.has_frames && !self.is_encrypted)
    }

    /// The note about its preamble.
    pub fn preamble_note(&self) -> Option<CaptureNote> {
        self.preamble.as_deref().map(|preamble| self.note(ConnectionNote::Preamble(preamble.clone())))
    }

    /// The memory for all this, in bytes.
    #[inline]
    pub(super) fn beginning_memory(&self) -> usize {
        self.tunnel_server().map_or(0, str::len)
            + self.hellos.iter().map(Vec::capacity).sum::<usize>()
            + self.preamble_reader.as_deref().map_or(0, PreambleReader::memory)
            + self.handshake.as_deref().map_or(0, Handshake::memory)
    }

    /// If the first data of the broker is known to be of another protocol, returns which one.
    pub fn foreign_response(&mut self, flow: Flow, bytes: &[u8]) -> Option<ForeignResponse> {
        let is_answer = !self.has_data[flow.index()] && self.has_frames && self.side(flow) == Side::Broker;
        let response = if is_answer { ForeignResponse::read(bytes) } else { None };
        if response.is_some() {
            self.framers[flow.index()] = None;
        }
        response
    }

    /// The ClientHello, if the other side was captured but has not sent data.
    pub fn unanswered_hello(&self) -> Option<(Flow, PacketRef)> {
        self.hello.filter(|(flow, _)| {
            let other = flow.other().index();
            self.has_begun[other] && !self.has_data[other]
        })
    }

    /// Drops the buffered bytes of TLS streams.
    pub fn forget_hellos(&mut self) {
        self.hellos = Default::default();
    }

    /// Whether further data is needed.
    pub fn wants_data(&self) -> bool {
        // The ServerHello has the TLS version that is used.
        let awaits_hello = self.has_hello && self.has_data.contains(&false);
        !self.is_foreign
            || awaits_hello
            || self.hellos.iter().any(|hello| !hello.is_empty() && hello.len() < MAX_HELLO_LEN)
    }

    /// Detects TLS. Returns the hello of a side once it is complete.
    pub fn read_hello(&mut self, flow: Flow, bytes: &[u8]) -> Option<Hello> {
        let is_first = !self.has_data[flow.index()];
        let gathered = &mut self.hellos[flow.index()];
        if is_first && tls::is_tls(bytes) && (!self.is_forced || bytes[0] == HANDSHAKE)
            || !gathered.is_empty()
        {
            gathered.extend(bytes.iter().take(MAX_HELLO_LEN - gathered.len().min(MAX_HELLO_LEN)));
            let record = tls::record::header(gathered).map_or(0, |(_, header)| header.length);
            let is_whole = gathered.len() >= 5 + record || gathered.len() >= MAX_HELLO_LEN;
            let hello = if is_whole { Hello::read(gathered) } else { None };
            if is_whole {
                *gathered = Vec::new();
            }
            self.is_encrypted = true;
            self.set_foreign();
            self.has_hello |= hello.is_some();
            return hello;
        }
        None
    }
}
