//! Connections in captures, and all output about them.

use std::io::{self, Cursor};

use kdissect::capture::{CaptureNote, Message, PacketReader, Session, Settings, Sink, TopicNames};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::expression::{Basis, Row};
use kdissect::query::rows::{RowSelection, Rows, Table};
use kdissect::render::capture::clock::{Clock, TimeForm};
use kdissect::render::capture::heading::heading_line;
use kdissect::render::capture::list::List;
use kdissect::render::export::{Cell, CellReceiver, CellRows, Origin};
use kdissect::render::lists::record_as_json;
use kdissect::render::{Theme, View};

use super::views;
use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::packets::{Layer, TcpSegment, link_type, wrap};

/// Data sent by one side, possibly truncated in the capture.
pub struct Sent<'s> {
    pub by_client: bool,
    pub bytes: &'s [u8],
    /// The number of captured bytes of each packet.
    pub kept: usize,
}

/// Creates a capture of a connection. With `opening`, it includes the TCP handshake.
pub fn capture(sent: &[Sent<'_>], opening: bool) -> Vec<u8> {
    let mut sequences = [1000u32, 5000];
    let mut packets = Vec::new();
    let mut packet = |by_client: bool, sequences: [u32; 2], syn: bool, payload: &[u8], kept: usize| {
        let mut segment = TcpSegment::v4(payload);
        if !by_client {
            std::mem::swap(&mut segment.source, &mut segment.destination);
        }
        let (own, other) = if by_client { (0, 1) } else { (1, 0) };
        segment.sequence = sequences[own];
        segment.acknowledgment = Some(sequences[other]).filter(|_| !syn || !by_client);
        segment.syn = syn;
        let whole = wrap(&segment, &[Layer::Raw, Layer::Ip]);
        let cut = payload.len().saturating_sub(kept);
        let kept = whole.len() - cut;
        packets.push(Captured::whole(1_700_000_000_000_000_000, whole).cut(kept));
    };
    if opening {
        packet(true, sequences, true, b"", 0);
        sequences[0] += 1;
        packet(false, sequences, true, b"", 0);
        sequences[1] += 1;
    }
    for Sent { by_client, bytes, kept } in sent {
        packet(*by_client, sequences, false, bytes, *kept);
        sequences[usize::from(!by_client)] += bytes.len() as u32;
    }
    pcap(&packets, Order::Little, Pcap::Nanoseconds, link_type(Layer::Raw))
}

/// Returns all output about a capture.
pub fn all(catalogue: &Catalogue, capture: &[u8]) -> Vec<u8> {
    let selection = RowSelection { to_json: Some(record_as_json), ..RowSelection::default() };
    let mut shown = Shown {
        catalogue,
        clock: Clock::new(TimeForm::default()),
        list: List::new(catalogue, Clock::new(TimeForm::default()), Theme::plain()),
        rows: Rows::new(Basis::new(catalogue, &Default::default()), &Table::ALL, selection),
        out: Vec::new(),
        messages: 0,
    };
    let mut session = Session::new(catalogue, Settings::default());
    let mut reader = PacketReader::new(Cursor::new(capture));
    while let Some(packet) = reader.next_packet() {
        session.packet(&packet.unwrap(), &mut shown);
    }
    session.finish(&mut shown);
    shown.out
}

struct Shown<'s> {
    catalogue: &'s Catalogue,
    clock: Clock,
    list: List<'s>,
    rows: Rows<'s>,
    out: Vec<u8>,
    messages: usize,
}

/// Writes the texts and bytes of exported rows.
struct Cells<'c>(&'c mut Vec<u8>);

impl CellReceiver for Cells<'_> {
    fn row(&mut self, _: &Origin<'_>, _: Table, common: &[Cell<'_>], own: &[Cell<'_>]) -> io::Result<()> {
        for cell in common.iter().chain(own) {
            match cell {
                Cell::Text(text) => self.0.extend(text.as_bytes()),
                Cell::Bytes(bytes) => self.0.extend(*bytes),
                Cell::Headers(headers) => {
                    for header in *headers {
                        self.0.extend(header.key.as_bytes());
                        self.0.extend(header.value.unwrap_or_default());
                    }
                }
                Cell::Null | Cell::Bool(_) | Cell::Int(_) | Cell::DistantTime(_) => {}
            }
            self.0.push(b'\n');
        }
        Ok(())
    }
}

impl Sink for Shown<'_> {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.messages += 1;
        self.out.extend(heading_line(message, self.catalogue, &mut self.clock).into_bytes());
        self.list.message(&mut self.out, &Row::of(message, crate::common::rows::context(names)));
        let view = View::new(message.tree, message.frame, message.heading, self.catalogue);
        views::message(view, &[], &mut self.out);
        self.out.extend(format!("{:?}", message.summary).into_bytes());
        self.rows
            .message(message, names, &mut CellRows::new(Cells(&mut self.out), false, String::new()))
            .unwrap();
        Ok(())
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.out.extend(note.to_string().into_bytes());
        true
    }
}
