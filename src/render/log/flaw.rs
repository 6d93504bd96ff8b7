//! The mistake in a file of batches. It is searched in the whole file, which is then shown part by part.

use std::ops::Range;

use crate::capture::diagnosis::ByteMarks;
use crate::capture::diagnosis::Diagnosis;
use crate::input::log::Part;
use crate::inspect::matching::repair::Extent;
use crate::protocol::tree::Tree;

/// A known mistake in the batches of a file.
pub struct FileFlaw {
    /// The text with which the file opens.
    pub opening: Vec<u8>,
    pub(super) diagnosis: Diagnosis,
    /// The [marks](ByteMarks), with offsets in the file.
    wrong: Vec<Extent>,
    misread: Vec<Extent>,
}

impl FileFlaw {
    /// The flaw of batches that were decoded into one `tree`.
    pub fn new(diagnosis: &Diagnosis, tree: &Tree) -> FileFlaw {
        let in_file = |ranges: &[Range<u32>]| {
            Vec::from_iter(ranges.iter().map(|offsets| Extent::in_tree(tree, offsets.clone())))
        };
        FileFlaw {
            opening: Vec::new(),
            diagnosis: diagnosis.clone(),
            wrong: in_file(&diagnosis.marks.wrong),
            misread: in_file(&diagnosis.marks.misread),
        }
    }

    /// The marks of a part, which was decoded into `tree`.
    pub(super) fn marks_of(&self, part: Part, tree: &Tree) -> ByteMarks {
        let bytes = part.start as usize..(part.start + part.len) as usize;
        let in_part = |extents: &[Extent]| {
            Vec::from_iter(extents.iter().filter_map(|extent| within(*extent, &bytes)?.offsets(tree)))
        };
        ByteMarks { wrong: in_part(&self.wrong), misread: in_part(&self.misread), changed: Vec::new() }
    }
}

/// What some bytes of a file have of an extent, counted from their start.
fn within(extent: Extent, bytes: &Range<usize>) -> Option<Extent> {
    if let Some(at) = extent.packed_at {
        return bytes.contains(&at).then(|| Extent { packed_at: Some(at - bytes.start), ..extent });
    }
    let start = extent.start.max(bytes.start);
    let end = extent.end.min(bytes.end);
    // A gap between two parts belongs to the first.
    let is_own_gap = extent.start == extent.end && start == end && (start > bytes.start || start == 0);
    (start < end || is_own_gap).then(|| Extent::on_wire(start - bytes.start..end - bytes.start))
}
