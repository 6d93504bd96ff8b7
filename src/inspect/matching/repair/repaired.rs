//! The result of a repair, and its tree with a note at each changed field.

use std::ops::Range;

use super::difference::{Cause, Difference, Unpacked};
use super::rewrite::{Mark, Output};
use super::walk::{Root, Subject};
use crate::inspect::matching::missing_start::MissingStart;
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::Kind;
use crate::protocol::schema::{Direction, MessageKind};
use crate::protocol::tree::{Correction, DiagnosticKind, ReadAs, Tree};

/// A message as its sender meant it.
#[derive(Clone, Debug)]
pub struct Repaired {
    /// Its bytes.
    pub bytes: Vec<u8>,
    /// The number of bytes of the input that they replace.
    pub replaces: usize,
    /// Whether they begin with a size field.
    pub is_sized: bool,
    /// The places at which they differ from those.
    pub differences: Vec<Difference>,
    /// The compressed records that have changed.
    pub unpacked: Vec<Unpacked>,
    pub(super) marks: Vec<Mark>,
    read_as: ReadAs,
    /// The ranges of its bytes that are hidden, in ascending order.
    pub(crate) hidden: Vec<Range<usize>>,
    /// The same for the bytes that it replaces.
    pub(crate) hidden_written: Vec<Range<usize>>,
    /// Whether all that is decompressed from its bytes is hidden too.
    pub(super) hides_decompressed: bool,
}

impl Repaired {
    pub(super) fn new(subject: Subject<'_, '_>, output: Output) -> Repaired {
        let read_as = match subject.root {
            Root::Payload(payload) => ReadAs::Payload(payload.clone()),
            Root::Message { header, body, .. } => {
                let asked = (body.api_key.unwrap_or_default(), body.version);
                match (header, body.kind) {
                    (Some(_), MessageKind::Request) => ReadAs::Request,
                    (Some(_), _) => ReadAs::Response { asked, enveloped: None },
                    (None, MessageKind::Request) => ReadAs::Body(Direction::Request, asked.0, asked.1),
                    (None, _) => ReadAs::Body(Direction::Response, asked.0, asked.1),
                }
            }
        };
        let is_sized = subject.size.is_some() && subject.body().is_some();
        Repaired {
            bytes: output.bytes,
            replaces: subject.bytes.len(),
            is_sized,
            differences: output.differences,
            unpacked: output.unpacked,
            marks: output.marks,
            read_as,
            hidden: Vec::new(),
            hidden_written: Vec::new(),
            hides_decompressed: false,
        }
    }

    /// The number of its sender's bytes that it leaves out.
    pub(crate) fn dropped(&self) -> usize {
        self.edited_lens().map(|(written, meant)| written.saturating_sub(meant)).sum()
    }

    /// Whether it leaves out most of its sender's bytes, or most of its own are made up.
    pub(super) fn changes_most(&self) -> bool {
        let size_field = if self.is_sized { 4 } else { 0 };
        let invented: usize = self.edited_lens().map(|(written, meant)| meant.saturating_sub(written)).sum();
        2 * self.dropped() + size_field > self.replaces || 2 * invented + size_field > self.bytes.len()
    }

    /// The written and the meant length of each place in the message itself that has a mistake.
    fn edited_lens(&self) -> impl Iterator<Item = (usize, usize)> {
        self.differences
            .iter()
            .filter(|one| {
                matches!(one.cause, Cause::Version | Cause::Mistake(_)) && one.written.packed_at.is_none()
            })
            .map(|one| (one.written.range().len(), one.meant.range().len()))
    }

    /// The repair of a frame that is sound, but lacks its size field.
    pub fn of_unsized(bytes: &[u8], tree: &Tree) -> Repaired {
        let unchanged = Repaired {
            bytes: bytes.to_vec(),
            replaces: bytes.len(),
            is_sized: false,
            differences: Vec::new(),
            unpacked: Vec::new(),
            marks: Vec::new(),
            read_as: tree.read_as.clone(),
            hidden: Vec::new(),
            hidden_written: Vec::new(),
            hides_decompressed: false,
        };
        unchanged.with_size()
    }

    /// The frame that an input begins with, if its size field is right with LF for each CR LF, and it has no other LF.
    pub(crate) fn without_carriage_returns(input: &[u8], read_as: ReadAs) -> Option<Repaired> {
        let (mut bytes, mut differences, mut at) = (Vec::new(), Vec::new(), 0);
        while !(Frame { bytes: &bytes, sized: true }).is_whole() {
            match input[at..] {
                [b'\r', b'\n', ..] => {
                    let meant = bytes.len()..bytes.len();
                    differences.push(Difference::on_wire(at..at + 1, meant, Cause::Mistake(0)));
                    at += 1;
                }
                [] | [b'\n', ..] => return None,
                _ => {}
            }
            bytes.push(input[at]);
            at += 1;
        }
        (!differences.is_empty()).then(|| Repaired {
            bytes,
            replaces: at,
            is_sized: true,
            differences,
            unpacked: Vec::new(),
            marks: Vec::new(),
            read_as,
            hidden: Vec::new(),
            hidden_written: Vec::new(),
            hides_decompressed: false,
        })
    }

    /// The repair of a message that lacks its start. That replaces the remnant of its size field.
    pub(crate) fn with_start(found: &MissingStart, input: &[u8]) -> Repaired {
        let start = &found.start[..];
        let remnant = found.remnant();
        let bytes = &input[..found.len];
        let best = &found.candidates[0];
        let read_as = match best.direction {
            Direction::Request => ReadAs::Request,
            Direction::Response => ReadAs::Response { asked: (best.api_key, best.version), enveloped: None },
        };
        let mut output = Output::of(&[start, &bytes[remnant..]].concat());
        output.mark(0, Correction::Replaced { written: bytes[..remnant].into(), meant: start.into() });
        Repaired {
            bytes: output.bytes,
            replaces: bytes.len(),
            is_sized: true,
            differences: vec![Difference::on_wire(0..remnant, 0..start.len(), Cause::Size)],
            unpacked: Vec::new(),
            marks: output.marks,
            read_as,
            hidden: Vec::new(),
            hidden_written: Vec::new(),
            hides_decompressed: false,
        }
    }

    /// The same with a size field.
    pub fn with_size(self) -> Repaired {
        let size = (self.bytes.len() as u32).to_be_bytes();
        let correction = Correction::Replaced { written: Box::default(), meant: size.into() };
        let mut output = Output::of(&size);
        output.mark(0, correction);
        output.differences.push(Difference::on_wire(0..0, 0..size.len(), Cause::Size));
        let Repaired { bytes, marks, differences, unpacked, .. } = self;
        output.append(Output { bytes, marks, differences, unpacked });
        let Output { bytes, marks, differences, unpacked } = output;
        Repaired { bytes, is_sized: true, differences, unpacked, marks, ..self }
    }

    /// Its frame.
    pub fn frame(&self) -> Frame<'_> {
        Frame { bytes: &self.bytes, sized: self.is_sized }
    }

    /// Whether a field that was left out has got its default, which the sender may not have meant.
    pub fn has_defaults(&self) -> bool {
        self.marks.iter().any(|mark| matches!(mark.correction, Correction::Defaulted { .. }))
    }

    pub(crate) fn decode(&self, decoder: &mut Decoder<'_>, tree: &mut Tree) -> Heading {
        decoder.decode_as(self.frame(), &self.read_as, tree)
    }

    /// Decodes it into `tree`, with a note at each field that was changed. Unless `shows_secrets`, what the faulty message
    /// hides stays hidden.
    pub fn show(&self, decoder: &mut Decoder<'_>, shows_secrets: bool, tree: &mut Tree) -> Heading {
        let mut heading = self.decode(decoder, tree);
        let hides_bytes =
            !shows_secrets && [&self.hidden, &self.hidden_written].iter().any(|ranges| !ranges.is_empty());
        if hides_bytes {
            tree.hide(&self.bytes, &self.hidden);
            if self.hides_decompressed {
                tree.hide_decompressed();
            }
            heading.forget_hidden(self.frame(), tree);
        }
        let fields = Fields::of(tree);
        let mut notes = Vec::new();
        for mark in &self.marks {
            let correction =
                if hides_bytes { mark.correction.without_bytes() } else { mark.correction.clone() };
            if let Some(index) = fields.find(mark) {
                notes.push(tree.about(index, DiagnosticKind::Repaired(Box::new(correction))));
            }
        }
        tree.insert(notes);
        heading
    }
}

/// The nodes of a tree that have bytes of their own, in the order of their offsets.
struct Fields<'t> {
    tree: &'t Tree,
    leaves: Vec<usize>,
}

impl<'t> Fields<'t> {
    fn of(tree: &'t Tree) -> Fields<'t> {
        // The parts of snappy's framing do not stand for the data.
        let mut leaves = Vec::new();
        let mut parts_end = 0;
        for (index, node) in tree.nodes.iter().enumerate() {
            let is_part = index < parts_end && node.is_in_frame();
            if tree.buffer_of(index).is_some() {
                parts_end = tree.end(index);
                leaves.push(index);
            } else if !is_part && node.kind() != Kind::Diagnostic && tree.is_leaf(index) {
                leaves.push(index);
            }
        }
        leaves.sort_by_key(|index| tree.nodes[*index].start());
        Fields { tree, leaves }
    }

    /// The last field that begins at or before an offset.
    fn at(&self, offset: usize) -> Option<usize> {
        let next = self.leaves.partition_point(|index| self.tree.nodes[*index].start() as usize <= offset);
        self.leaves.get(next.checked_sub(1)?).copied()
    }

    fn find(&self, mark: &Mark) -> Option<usize> {
        let outer = self.at(mark.at)?;
        match (mark.unpacked, self.tree.buffer_of(outer)) {
            (Some(offset), Some(buffer)) => self.at(buffer.start as usize + offset),
            _ => Some(outer),
        }
    }
}
