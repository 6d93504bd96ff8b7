//! Tests of framing, and their helpers.

mod doubts;
mod rules;
mod streams;
mod together;

use std::sync::OnceLock;

use super::*;
use crate::capture::tcp::{Beginning, PacketRef};
use crate::protocol::layout::Catalogue;

pub fn catalogue() -> &'static Catalogue {
    static CATALOGUE: OnceLock<Catalogue> = OnceLock::new();
    CATALOGUE.get_or_init(Catalogue::embedded)
}

/// A frame with its bytes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Found {
    pub offset: u64,
    pub size: Option<u32>,
    pub pieces: Vec<(u64, Vec<u8>)>,
    pub not_kept: u64,
    pub packets: (u64, u64),
    pub completeness: Completeness,
}

/// Records everything, and checks that no byte is reported twice.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Recorder {
    pub side: crate::protocol::schema::Direction,
    pub expected: Expected,
    pub pending: Vec<i32>,
    pub frames: Vec<Found>,
    pub skipped: Vec<(u64, u64, SkipReason)>,
    pub foreign: Vec<(u64, Vec<u8>)>,
    pub end: u64,
}

impl Recorder {
    pub fn new(side: crate::protocol::schema::Direction) -> Recorder {
        Recorder {
            side,
            expected: Expected::Messages,
            pending: Vec::new(),
            frames: Vec::new(),
            skipped: Vec::new(),
            foreign: Vec::new(),
            end: 0,
        }
    }

    pub fn requests() -> Recorder {
        Recorder::new(crate::protocol::schema::Direction::Request)
    }

    pub fn responses() -> Recorder {
        Recorder::new(crate::protocol::schema::Direction::Response)
    }

    /// The offsets of the complete frames.
    pub fn whole(&self) -> Vec<u64> {
        let whole = self.frames.iter().filter(|frame| frame.completeness == Completeness::Whole);
        whole.map(|frame| frame.offset).collect()
    }
}

impl FrameReceiver for Recorder {
    fn expected(&self) -> Expected {
        self.expected
    }

    fn judge(&self, beginning: &[u8]) -> Plausibility {
        match self.side {
            crate::protocol::schema::Direction::Request => {
                // All clients in these tests have the same client id.
                let known = (!self.frames.is_empty()).then_some(&b"client"[..]);
                boundary::request(catalogue(), known, beginning)
            }
            crate::protocol::schema::Direction::Response => {
                let known = !self.pending.is_empty();
                boundary::response(known.then_some(|id| self.pending.contains(&id)), beginning)
            }
        }
    }

    fn frame(&mut self, frame: &CapturedFrame<'_>) {
        assert!(frame.offset >= self.end && self.foreign.is_empty());
        let pieces: Vec<_> = frame.pieces().map(|(at, bytes)| (at, bytes.to_vec())).collect();
        assert_eq!(frame.bytes(), pieces[0].1);
        let last = pieces.last().unwrap();
        self.end = frame.offset + last.0 + last.1.len() as u64 + frame.not_kept;
        if let Some(length) = frame.length() {
            assert!(self.end <= frame.offset + length);
        }
        if frame.completeness == Completeness::Whole {
            assert_eq!(self.end, frame.offset + frame.length().unwrap());
        }
        self.frames.push(Found {
            offset: frame.offset,
            size: frame.size,
            pieces,
            not_kept: frame.not_kept,
            packets: (frame.first.number, frame.last.number),
            completeness: frame.completeness,
        });
    }

    fn skipped(&mut self, skipped: &Skipped<'_>) {
        assert!(skipped.offset >= self.end && skipped.length > 0 && !skipped.first.is_empty());
        self.end = skipped.offset + skipped.length;
        self.skipped.push((skipped.offset, skipped.length, skipped.reason));
    }

    fn foreign(&mut self, foreign: &Foreign<'_>) {
        assert!(foreign.offset >= self.end && self.foreign.is_empty());
        self.foreign.push((foreign.offset, foreign.first.to_vec()));
    }
}

pub fn packet(number: u64) -> PacketRef {
    PacketRef::new(number, None)
}

/// A request with header v1.
pub fn request(key: i16, version: i16, id: i32, client_id: &str, body: &[u8]) -> Vec<u8> {
    let mut content = key.to_be_bytes().to_vec();
    content.extend(version.to_be_bytes());
    content.extend(id.to_be_bytes());
    content.extend((client_id.len() as i16).to_be_bytes());
    content.extend(client_id.as_bytes());
    content.extend(body);
    sized(&content)
}

/// A response with header v0.
pub fn response(id: i32, body: &[u8]) -> Vec<u8> {
    sized(&[&id.to_be_bytes()[..], body].concat())
}

pub fn sized(content: &[u8]) -> Vec<u8> {
    [&(content.len() as u32).to_be_bytes()[..], content].concat()
}

/// Splits a stream into frames. Each piece is a packet.
pub fn frame_pieces<'p>(
    mut recorder: Recorder,
    limits: FrameLimits,
    beginning: Beginning,
    pieces: impl IntoIterator<Item = &'p [u8]>,
) -> Recorder {
    let mut framer = Framer::new(limits, beginning);
    for (index, piece) in pieces.into_iter().enumerate() {
        framer.data(piece, packet(index as u64 + 1), &mut recorder);
    }
    framer.end(&mut recorder);
    recorder
}

pub fn frame_all(recorder: Recorder, beginning: Beginning, stream: &[u8]) -> Recorder {
    frame_pieces(recorder, FrameLimits::default(), beginning, [stream])
}
