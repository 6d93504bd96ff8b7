//! Watches the bytes of a client, which are never changed or held back, for the requests that get a response.

use std::collections::VecDeque;
use std::sync::Mutex;

use crate::network::lock;
use crate::protocol::api_keys::{PRODUCE, SASL_HANDSHAKE};
use crate::protocol::codec::{frame, primitive};
use crate::protocol::decode::frame::bad_size;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;

/// The number of bytes of a request that are looked at. Acks and the SASL mechanism follow the header.
const HEAD: usize = 1024;
/// The number of requests that are remembered. Sockets hold far fewer that a broker has not read.
const MAX_PENDING: usize = 1 << 16;

/// The requests of a connection that wait for their responses, oldest first.
#[derive(Default)]
pub struct Pending(Mutex<VecDeque<frame::RequestHeader>>);

impl Pending {
    fn add(&self, request: frame::RequestHeader) {
        let mut requests = lock(&self.0);
        if requests.len() == MAX_PENDING {
            requests.pop_front();
        }
        requests.push_back(request);
    }

    /// Takes the request of a response. Responses come in order, so earlier requests will not get one.
    pub(super) fn take(&self, correlation_id: i32) -> Option<frame::RequestHeader> {
        let mut requests = lock(&self.0);
        let place = requests.iter().position(|request| request.correlation_id == correlation_id)?;
        requests.drain(..=place).next_back()
    }
}

/// Something that the user should know about a client.
#[derive(PartialEq, Eq, Debug)]
pub enum Seen {
    /// It asks for this SASL mechanism.
    Mechanism(String),
    /// It begins with another protocol, such as `a TLS handshake`.
    Foreign(&'static str),
}

/// The state of the direction from a client.
pub struct Requests<'c> {
    decoder: Decoder<'c>,
    tree: Tree,
    /// The beginning of the next frame.
    head: Vec<u8>,
    /// The number of bytes before that.
    skip: usize,
    has_begun: bool,
    /// Whether a size was invalid, so that the start of the next frame is unknown.
    is_lost: bool,
}

impl<'c> Requests<'c> {
    /// Starts at the first byte of a connection.
    pub fn new(catalogue: &'c Catalogue) -> Requests<'c> {
        let mut decoder = Decoder::new(catalogue);
        decoder.limits.records = false;
        Requests { decoder, tree: Tree::new(), head: Vec::new(), skip: 0, has_begun: false, is_lost: false }
    }

    /// Looks at the next bytes. A request is added to `pending` by the time of its last byte.
    pub fn feed(&mut self, mut bytes: &[u8], pending: &Pending, seen: &mut dyn FnMut(Seen)) {
        while !self.is_lost && !bytes.is_empty() {
            let skipped = self.skip.min(bytes.len());
            (self.skip, bytes) = (self.skip - skipped, &bytes[skipped..]);
            fill(&mut self.head, 4, &mut bytes);
            let Some(size) = primitive::parsed(frame::size(&self.head)) else { return };
            // A raw SASL token can be empty.
            if let Some(protocol) = bad_size(&self.head, 0) {
                self.is_lost = true;
                return protocol.filter(|_| !self.has_begun).map(Seen::Foreign).into_iter().for_each(seen);
            }
            let length = 4 + size as usize;
            if fill(&mut self.head, length.min(HEAD), &mut bytes) {
                self.read_head(pending, seen);
                (self.skip, self.has_begun) = (length - self.head.len(), true);
                self.head.clear();
            }
        }
    }

    /// A raw SASL token is taken for a request too, which is harmless: no response has its correlation id.
    fn read_head(&mut self, pending: &Pending, seen: &mut dyn FnMut(Seen)) {
        let Some(header) = primitive::parsed(frame::request_header(&self.head[4..])) else { return };
        if matches!(header.api_key, PRODUCE | SASL_HANDSHAKE) {
            if !self.decoder.request(Frame { bytes: &self.head, sized: true }, &mut self.tree).answered {
                return;
            }
            let mechanism = (header.api_key == SASL_HANDSHAKE).then(|| self.tree.find("Mechanism")).flatten();
            if let Some(name) =
                mechanism.and_then(|index| self.tree.content(index, self.tree.data(&self.head)))
            {
                seen(Seen::Mechanism(String::from_utf8_lossy(name).into_owned()));
            }
        }
        pending.add(header);
    }
}

/// Moves bytes to `buffer` until it has `length` of them. Returns whether it has.
pub(super) fn fill(buffer: &mut Vec<u8>, length: usize, bytes: &mut &[u8]) -> bool {
    let (taken, rest) = bytes.split_at(length.saturating_sub(buffer.len()).min(bytes.len()));
    buffer.extend_from_slice(taken);
    *bytes = rest;
    buffer.len() >= length
}
