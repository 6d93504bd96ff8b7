//! Messages for passing on: names are replaced consistently, and contents by filler of the same length.
//!
//! The result is built from zeros. Only numbers, lengths and names that are part of Kafka are copied to it,
//! and everything else is replaced. A truncated field stays truncated, and one that cannot be decoded becomes zeros
//! or filler.

mod keywords;
mod malformed;
mod names;
mod records;
mod token;

use std::net::IpAddr;

use names::Names;
pub(crate) use records::is_filler;

use crate::protocol::codec::protobuf::{Head, Wire};
use crate::protocol::decode::payload::sasl_part;
use crate::protocol::layout::{Field, Flags, Kind, Node, builtin};
use crate::protocol::schema::Role;
use crate::protocol::tree::{Data, DiagnosticKind, Limit, Tree};
use crate::support::budget::Budget;

/// What contents become.
const FILLER: u8 = b'x';
/// A byte of a varint that is not its last.
const UNFINISHED: u8 = 0x80;

/// Replaces names and contents in messages.
pub struct Scrubber {
    names: Names,
    losses: Losses,
    budget: Budget,
}

/// The numbers of parts that became zeros, or were left out.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Losses {
    /// Batches whose records could not be decoded.
    pub batches: u64,
    /// Messages that end at a batch whose records could not be decompressed, or compressed to the same length.
    pub truncated: u64,
    /// Malformed messages, of which little more than the header was copied.
    pub malformed: u64,
    /// Other parts that could not be decoded.
    pub parts: u64,
}

impl Scrubber {
    /// Creates a scrubber. The key determines the replacements; whoever has it can restore names. The budget is told
    /// about messages and batches that exceed it.
    pub fn new(key: &[u8], budget: &Budget) -> Scrubber {
        Scrubber { names: Names::new(key, budget), losses: Losses::default(), budget: budget.clone() }
    }

    /// Keeps `localhost` and the loopback network, which a broker can advertise by mistake.
    pub fn keep_loopback(&mut self) {
        self.names.keeps_loopback = true;
    }

    /// The parts of all messages that became zeros.
    pub fn losses(&self) -> Losses {
        self.losses
    }

    /// Replaces an address. Addresses of the same network stay in the same network.
    pub fn address(&mut self, address: IpAddr) -> IpAddr {
        self.names.address(address)
    }

    /// Replaces the names and contents of a message. `tree` is the decoded `frame`; its records are not used.
    /// The API and version must be certain. Returns `false` if it is too long or a malformed token, and `out`
    /// is not to be used. It is shorter than the frame if the message had to be [truncated](Losses::truncated).
    pub fn message(&mut self, frame: &[u8], tree: &Tree, out: &mut Vec<u8>) -> bool {
        out.clear();
        let is_doubted = tree.is_doubted();
        let is_token = tree.nodes.first().is_some_and(|root| root.is_builtin(builtin::SASL_TOKEN));
        if tree.section() != (0..tree.nodes.len()) {
            self.budget.report("messages with too many fields were left out");
            return false;
        }
        if is_doubted && is_token {
            return false;
        }
        self.losses.malformed += u64::from(is_doubted);
        out.resize(frame.len(), 0);
        let has_true_lengths = is_doubted && malformed::is_padded(frame, tree);
        let data = tree.data(frame);
        let mut index = 0;
        let mut last_array = None;
        while index < tree.nodes.len() {
            let node = &tree.nodes[index];
            let (start, stop) = (node.start() as usize, node.stop() as usize);
            // Decompressed bytes are not written.
            let Some(target) = out.get_mut(start..stop).filter(|_| node.is_in_frame()) else {
                index += 1;
                continue;
            };
            let is_batch = node.kind() == Kind::Batch;
            let is_header = node.flags().contains(Flags::HEADER) || node.is_builtin(builtin::SIZE);
            let is_trusted = !is_doubted || is_header || is_batch && has_true_lengths;
            if !is_trusted {
                malformed::leaf(node, data, has_true_lengths, target);
                index += 1;
                continue;
            }
            if is_batch {
                if !records::entry(&frame[start..stop], target, &self.budget) {
                    // Zeros would look like corrupt data from its sender. A truncated packet blames nobody.
                    if let Some(header) = records::compressed_header_len(&frame[start..stop]) {
                        out.truncate(start + header);
                        self.losses.truncated += 1;
                        return true;
                    }
                    self.losses.batches += 1;
                }
                index = tree.end(index);
                continue;
            }
            if node.kind() == Kind::Array {
                last_array = Some(node);
            }
            if !node.kind().is_container() || tree.is_leaf(index) {
                // Only its array says what a string in it is.
                let named =
                    if node.flags().contains(Flags::ELEMENT) { last_array.unwrap_or(node) } else { node };
                self.leaf(tree, node, tree.field_of(named), data, target);
            }
            index += 1;
        }
        if !is_doubted {
            truncated_field(frame, tree, out);
        }
        true
    }

    /// Replaces a response of an unknown API by its size, its correlation id and zeros. Returns `false` if the id could
    /// be text.
    pub fn unidentified_response(&mut self, frame: &[u8], out: &mut Vec<u8>) -> bool {
        let is_number =
            |head: &&[u8; 8]| head[4..].iter().filter(|byte| matches!(byte, 0 | 0xff)).count() >= 2;
        let Some(head) = frame.first_chunk().filter(is_number) else { return false };
        out.clear();
        out.extend(head);
        out.resize(frame.len(), 0);
        self.losses.malformed += 1;
        true
    }

    /// Writes a leaf to `out`, which has its length and consists of zeros. `named` is its field, or that of its array.
    fn leaf(&mut self, tree: &Tree, node: &Node, named: &Field, data: Data<'_>, out: &mut [u8]) {
        let bytes = node.bytes(data);
        let field = tree.field_of(node);
        if out.len() != bytes.len() {
            return;
        }
        if let Some(part) = tree.layout(node.layout()).and_then(|layout| sasl_part(layout, node.field())) {
            return token::part(part, bytes, out, &mut self.names);
        }
        match node.kind() {
            Kind::Bool
            | Kind::Int
            | Kind::Uint
            | Kind::Uvarint
            | Kind::Varint
            | Kind::Float
            | Kind::Length
            | Kind::LittleInt
            | Kind::LittleUint
            | Kind::LittleFloat
            | Kind::NullString
            | Kind::NullBytes
            | Kind::NullVarintBytes
            | Kind::NullStruct
            | Kind::TaggedFields
            | Kind::ProtobufTag
                if !node.is_secret() =>
            {
                out.copy_from_slice(bytes);
            }
            Kind::Uuid if !node.is_secret() => {
                out.copy_from_slice(bytes);
                self.names.uuid(out);
            }
            Kind::String | Kind::Bytes | Kind::VarintBytes => {
                let prefix = node.content(data).start - node.start() as usize;
                let (prefix, content) = bytes.split_at(prefix.min(bytes.len()));
                let (length, out) = out.split_at_mut(prefix.len());
                length.copy_from_slice(prefix);
                if node.kind() != Kind::String || node.is_secret() || is_text(field) {
                    out.fill(FILLER);
                } else {
                    out.copy_from_slice(content);
                    let message = tree.layout(node.layout()).map_or("", |layout| &layout.name);
                    let is_local =
                        self.names.keeps_loopback && content == b"localhost" && field.name.ends_with("Host");
                    if !is_local && !keywords::is_public(message, named, content) {
                        self.names.name(out);
                    }
                }
            }
            Kind::Protobuf => {
                let Ok(head) = Head::read(bytes) else { return };
                let copied = if head.wire == Wire::Bytes { head.len.min(bytes.len()) } else { bytes.len() };
                out[..copied].copy_from_slice(&bytes[..copied]);
                out[copied..].fill(FILLER);
            }
            // The offset, the length, and the number before the format.
            Kind::Raw if node.is_builtin(builtin::PARTIAL) => {
                let head = bytes.len().min(16);
                out[..head].copy_from_slice(&bytes[..head]);
            }
            Kind::Diagnostic | Kind::Bits => {}
            _ => self.losses.parts += u64::from(!bytes.is_empty()),
        }
    }
}

/// Writes the field in which a truncated frame ends. Zeros would be an empty field, followed by others that were never
/// sent.
fn truncated_field(frame: &[u8], tree: &Tree, out: &mut [u8]) {
    let Some(rest) = tree.nodes.last().filter(|node| node.is_builtin(builtin::UNDECODED)) else { return };
    let Some(diagnostic) = tree.diagnostics.iter().find(|found| found.offset == rest.start()) else { return };
    let start = rest.start() as usize;
    let (Some(bytes), Some(out)) = (frame.get(start..), out.get_mut(start..)) else { return };
    match diagnostic.kind {
        DiagnosticKind::Length { stated, found, limit: Limit::Cut { size } } if stated <= size.into() => {
            let (prefix, content) = out.split_at_mut(bytes.len().saturating_sub(found as usize));
            prefix.copy_from_slice(&bytes[..prefix.len()]);
            content.fill(FILLER);
        }
        DiagnosticKind::Short { limit: Limit::Cut { .. }, .. } => out.fill(UNFINISHED),
        _ => {}
    }
}

/// Whether a field has other text than a name.
fn is_text(field: &Field) -> bool {
    field.secrecy.is_for_secrets() || field.role == Some(Role::ErrorMessage)
}
