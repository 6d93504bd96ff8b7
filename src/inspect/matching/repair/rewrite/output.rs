//! Corrected bytes, with the places at which they differ from those of their sender.

use std::ops::Range;

use crate::inspect::matching::repair::difference::{Cause, Difference, Extent, Unpacked};
use crate::inspect::matching::repair::size::WrongSize;
use crate::inspect::matching::repair::walk::{Packed, Subject};
use crate::protocol::compression::Packing;
use crate::protocol::tree::Correction;

/// Bytes as they should be, and where they differ from those that were written.
#[derive(Clone, Default, Debug)]
pub struct Output {
    pub bytes: Vec<u8>,
    pub marks: Vec<Mark>,
    pub differences: Vec<Difference>,
    pub unpacked: Vec<Unpacked>,
}

/// A correction, and the place of its field.
#[derive(Clone, Debug)]
pub struct Mark {
    /// The offset of the field, or of the compressed data that it is in.
    pub at: usize,
    /// Its offset in the decompressed data.
    pub unpacked: Option<usize>,
    pub correction: Correction,
}

impl Output {
    /// Bytes that are right as they are.
    pub fn of(bytes: &[u8]) -> Output {
        Output { bytes: bytes.to_vec(), ..Output::default() }
    }

    /// The size field of a subject, if it has one, for content of `len` bytes.
    pub fn size_of(subject: Subject<'_, '_>, len: usize) -> Output {
        let Some(encoding) = subject.size else { return Output::default() };
        let (written, meant) = (&subject.bytes[..subject.start], encoding.bytes(len as i64));
        let mut output = Output::of(&meant);
        if meant != written {
            let cause = if WrongSize::of(&subject).is_some() { Cause::Size } else { Cause::Recalculated };
            output.differences.push(Difference::on_wire(0..written.len(), 0..meant.len(), cause));
            output.mark(0, Correction::Recalculated { written: written.into(), meant: meant.into() });
        }
        output
    }

    pub(super) fn differ(&mut self, written: Extent, meant: Range<usize>, cause: Cause) {
        self.differences.push(Difference { written, meant: Extent::on_wire(meant), cause });
    }

    pub fn mark(&mut self, at: usize, correction: Correction) {
        self.marks.push(Mark { at, unpacked: None, correction });
    }

    pub fn append(&mut self, other: Output) {
        let start = self.bytes.len();
        self.marks.extend(other.marks.into_iter().map(|mark| Mark { at: start + mark.at, ..mark }));
        let shifted = |next: Difference| Difference { meant: next.meant.shifted(start), ..next };
        self.differences.extend(other.differences.into_iter().map(shifted));
        self.unpacked.extend(other.unpacked);
        self.bytes.extend(other.bytes);
    }

    /// Compresses the records that were read from `packed` at an offset. Data whose records are right stays as it is.
    pub(super) fn packed(mut self, packed: Packed<'_>, written_at: usize) -> Output {
        let codec = packed.packing.codec();
        let is_foreign = packed.packing != Packing::Kafka(codec);
        if !is_foreign && self.bytes == packed.plain {
            return Output::of(packed.data);
        }
        let marks =
            self.marks.into_iter().map(|mark| Mark { at: 0, unpacked: Some(mark.at), ..mark }).collect();
        for difference in &mut self.differences {
            difference.meant.packed_at = Some(0);
        }
        let bytes = codec.compress(&self.bytes);
        let unpacked = Unpacked {
            codec: codec.name(),
            written_at,
            written: packed.plain.to_vec(),
            meant: self.bytes,
            growth: bytes.len() as i64 - packed.data.len() as i64,
        };
        let mut output = Output { bytes, marks, differences: self.differences, unpacked: vec![unpacked] };
        output.mark(0, Correction::Compressed { was: is_foreign.then(|| packed.packing.name()) });
        output
    }

    /// The number of bytes that compressing anew has added, if anything was compressed anew.
    pub(super) fn growth(&self) -> Option<i64> {
        self.unpacked.iter().map(|unpacked| unpacked.growth).reduce(|sum, next| sum + next)
    }
}
