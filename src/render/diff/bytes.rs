//! The bytes of a difference. All bytes and offsets that a comparison shows come from here, so that none is of a secret.

use std::ops::Range;

use crate::inspect::diff::{Change, length_child, wrong_length};
use crate::protocol::layout::Kind;
use crate::protocol::tree::bytes_of_number;
use crate::render::View;
use crate::render::text::string;
use crate::render::theme::{Role, Text, Theme};
use crate::support::ranges::{merged, overlaps};

/// The number of bytes that are shown of a long value, and how many of them come before the first that differs.
pub(super) const SHOWN: usize = 16;
const LEAD: usize = 4;

/// The two messages of a comparison.
pub(super) struct Messages<'v> {
    pub views: [View<'v>; 2],
    pub full_values: bool,
    /// The hidden bytes of each.
    secrets: [Vec<Range<usize>>; 2],
}

/// Some bytes of a field.
pub(super) struct Excerpt {
    offset: String,
    /// The length prefix, if the excerpt begins with the field.
    prefix: Vec<u8>,
    pub content: Vec<u8>,
    omits_start: bool,
    omits_end: bool,
}

/// Where a field is, and where its content begins after the length prefix.
struct Extent {
    start: usize,
    content: Range<usize>,
}

impl<'v> Messages<'v> {
    pub fn new(views: [View<'v>; 2], full_values: bool) -> Messages<'v> {
        let secrets = views.map(|view| {
            if view.show_secrets { Vec::new() } else { view.tree.all_secret_ranges(view.frame.bytes) }
        });
        Messages { views, full_values, secrets }
    }

    /// Whether a field has hidden bytes in either message. Those of the other one would tell about them too.
    pub fn hide(&self, change: Change) -> bool {
        (0..2).any(|side| {
            let view = self.views[side];
            change.nodes()[side].is_some_and(|index| {
                let Extent { start, content } = extent(view, index);
                let is_hidden_length = view.tree.diagnostic(index).is_some_and(|error| error.is_hidden);
                !view.show_secrets && (view.tree.holds_secret(index) || is_hidden_length)
                    || overlaps(&self.secrets[side], start..content.end)
            })
        })
    }

    /// The bytes of a field in each message that has it. Of a long one, those around the first that differs.
    pub fn excerpts(&self, change: Change) -> [Option<Excerpt>; 2] {
        if self.hide(change) {
            return [None, None];
        }
        let extents = [0, 1].map(|side| Some(extent(self.views[side], change.nodes()[side]?)));
        let slice = |side: usize, range: Range<usize>| self.views[side].data().slice(range);
        let differs_at = match &extents {
            [Some(a), Some(b)] => first_difference(slice(0, a.content.clone()), slice(1, b.content.clone())),
            _ => None,
        };
        // The value of an array is its count, which comes first.
        let is_count =
            matches!(change, Change::Value(a, _) if self.views[0].tree.nodes[a].kind() == Kind::Array);
        let skipped = match differs_at {
            Some(at) if at >= SHOWN && !self.full_values && !is_count => at - LEAD,
            _ => 0,
        };
        [0, 1].map(|side| {
            let Extent { start, content } =
                extents[side].as_ref().filter(|found| found.start < found.content.end)?;
            let from = content.start + skipped;
            let end = if self.full_values { content.end } else { content.end.min(from + SHOWN) };
            let first = if skipped > 0 { from } else { *start };
            Some(Excerpt {
                offset: string(|text| self.views[side].tree.write_offset(text, first as u32))
                    .replace("0x", ""),
                prefix: slice(side, first..from).to_vec(),
                content: slice(side, from..end).to_vec(),
                omits_start: skipped > 0,
                omits_end: end < content.end,
            })
        })
    }

    /// The first offset at which the frames differ.
    pub fn first_difference(&self) -> Option<usize> {
        let [a, b] = self.views.map(|view| view.frame);
        first_difference(a.bytes, b.bytes).map(|at| self.outside_secrets(at))
    }

    /// The same without the size field, which only follows from the other bytes.
    pub fn first_difference_in_content(&self) -> Option<usize> {
        let [a, b] = self.views.map(|view| view.frame);
        let size_len = a.bytes.len() - a.content().len();
        first_difference(a.content(), b.content()).map(|at| self.outside_secrets(at + size_len))
    }

    /// Moves an offset within a secret back to the start of the last field that begins before the secret.
    fn outside_secrets(&self, mut at: usize) -> usize {
        let secrets = merged(self.secrets.iter().flatten().cloned());
        for secret in secrets.iter().rev() {
            if secret.contains(&at) {
                let starts = self.views[0].tree.nodes.iter().map(|node| node.start() as usize);
                at = starts.filter(|start| *start < secret.start).max().unwrap_or(0);
            }
        }
        at
    }
}

/// Appends `a 0071  08|70 61 69 64` for each message. The bytes that the other one lacks there are colored.
pub(super) fn write_excerpts(text: &mut Text, excerpts: &[Option<Excerpt>; 2], indent: &str, theme: &Theme) {
    let width = excerpts.iter().flatten().map(|excerpt| excerpt.offset.len()).max().unwrap_or(0);
    for (side, letter, role) in [(0, 'a', Role::Removed), (1, 'b', Role::Added)] {
        let Some(excerpt) = &excerpts[side] else { continue };
        let other = excerpts[1 - side].as_ref();
        let hex = |text: &mut Text, bytes: &[u8], others: &[u8]| {
            for (place, byte) in bytes.iter().enumerate() {
                if place > 0 {
                    text.push(b' ');
                }
                let role = if others.get(place) == Some(byte) { Role::Doc } else { role };
                theme.paint(text, role, &format!("{byte:02x}"));
            }
        };
        text.extend_from_slice(format!("{indent}{letter} ").as_bytes());
        theme.paint(text, Role::Location, &format!("{:>width$}", excerpt.offset));
        text.extend_from_slice(if excerpt.omits_start { "  … " } else { "  " }.as_bytes());
        hex(text, &excerpt.prefix, other.map_or(&[], |other| &other.prefix));
        if !excerpt.prefix.is_empty() && !excerpt.content.is_empty() {
            text.push(b'|');
        }
        hex(text, &excerpt.content, other.map_or(&[], |other| &other.content));
        text.extend_from_slice(if excerpt.omits_end { " …\n" } else { "\n" }.as_bytes());
    }
}

fn extent(view: View<'_>, index: usize) -> Extent {
    let (tree, node) = (view.tree, &view.tree.nodes[index]);
    if let (Some(length), Some(error)) = (wrong_length(tree, index), tree.diagnostic(index))
        && (error.offset as usize) < view.frame.bytes.len()
    {
        let bytes = bytes_of_number(view.frame.bytes, error.offset as usize, length as i64);
        return Extent { start: bytes.start, content: bytes.end..bytes.end };
    }
    let content_start = match node.kind() {
        Kind::String | Kind::Bytes | Kind::VarintBytes => node.content(view.data()).start,
        _ => length_child(tree, index).map_or(node.start(), |length| tree.nodes[length].stop()) as usize,
    };
    Extent { start: node.start() as usize, content: content_start..node.stop() as usize }
}

pub(super) fn first_difference(a: &[u8], b: &[u8]) -> Option<usize> {
    let equal = a.iter().zip(b).take_while(|(a, b)| a == b).count();
    (equal < a.len().max(b.len())).then_some(equal)
}
