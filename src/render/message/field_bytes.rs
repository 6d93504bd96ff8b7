//! The bytes of a field, for the views that show them beside its name: in hex, without secrets, and with their marks.

use std::ops::Range;

use super::emphasis::Emphasis;
use super::hidden_bytes::HiddenBytes;
use super::region::Region;
use crate::render::View;
use crate::render::text::{hex, hex_byte, string};
use crate::render::theme::{Role, Text, Theme};

/// Bytes per row.
pub const ROW: usize = 8;
/// Longer fields have two rows that end with an ellipsis, unless values are shown in full.
const WHOLE: usize = 64;

/// The number of bytes that are shown of a field.
pub fn shown_len(len: usize, is_full: bool) -> usize {
    if is_full || len <= WHOLE { len } else { 2 * ROW - 1 }
}

/// An offset as in the byte layout: `0004`, or `lz4+0004` in decompressed bytes.
pub fn offset(view: View<'_>, at: u32) -> String {
    string(|text| write_offset(text, view, at))
}

fn write_offset(out: &mut Vec<u8>, view: View<'_>, at: u32) {
    let shown = view.tree.write_space(out, at);
    hex(out, shown, 4);
}

/// The columns that the longest offset of a message takes, with the gap after it.
pub fn margin(view: View<'_>) -> usize {
    let ends = view.tree.buffers.iter().map(|buffer| buffer.start + buffer.len);
    let ends = ends.chain([view.frame.bytes.len() as u32]);
    ends.map(|end| offset(view, end).len()).max().unwrap_or(0) + 2
}

/// Writes the bytes of the fields of one message.
pub struct FieldBytes<'b> {
    pub view: View<'b>,
    pub hidden: HiddenBytes,
    theme: &'b Theme,
    /// The offset of the last gap that a remark has named.
    gap_named: Option<u32>,
}

impl<'b> FieldBytes<'b> {
    pub fn new(view: View<'b>, theme: &'b Theme) -> FieldBytes<'b> {
        FieldBytes { view, hidden: HiddenBytes::of(view), theme, gap_named: None }
    }

    /// The role of the byte at an offset: that of its mark, or else of its region.
    pub fn role(&self, at: u32, region: Region) -> Role {
        self.view.marks.at(at).map_or(Role::Region(region), Emphasis::of_bytes)
    }

    /// Writes an offset as in the byte layout.
    pub fn offset(&self, out: &mut Text, at: u32) {
        self.theme.begin(out, Role::Location);
        write_offset(out, self.view, at);
        self.theme.end(out, Role::Location);
    }

    /// Writes bytes in hex. If `content` is the offset after a length prefix, a bar follows that prefix.
    pub fn hex(
        &self,
        out: &mut Text,
        range: Range<u32>,
        content: Option<u32>,
        role_at: impl Fn(u32) -> Role,
    ) {
        let bytes = self.view.data().slice(range.start as usize..range.end as usize);
        let mut open = None;
        for (byte, at) in bytes.iter().zip(range.clone()) {
            let role = if self.theme.is_colored() { role_at(at) } else { Role::Value };
            let follows_bar = content == Some(at);
            if let Some(last) = open.take_if(|last| *last != role || follows_bar) {
                self.theme.end(out, last);
            }
            if at > range.start {
                out.push(if follows_bar { b'|' } else { b' ' });
            }
            if open.replace(role).is_none() {
                self.theme.begin(out, role);
            }
            if self.hidden.contains(at as usize) {
                out.extend_from_slice(b"**");
            } else {
                hex_byte(out, *byte);
            }
        }
        if let Some(last) = open {
            self.theme.end(out, last);
        }
        if content == Some(range.end) {
            out.push(b'|');
        }
    }

    /// The words for the marks on the bytes of a field, which need no color.
    pub fn remark(&mut self, Range { start, end }: Range<u32>) -> Option<(Emphasis, &'static str)> {
        let marks = self.view.marks;
        if marks.is_empty() || start == end {
            return None;
        }
        if let Some(emphasis) = marks.of_field(start..end) {
            return Some((emphasis, if emphasis == Emphasis::Wrong { "<-- wrong" } else { "<-- changed" }));
        }
        // A gap between two fields is named once.
        let first = start + u32::from(self.gap_named == Some(start));
        if let Some((at, emphasis)) = (first..=end).find_map(|at| Some((at, marks.before(at)?))) {
            self.gap_named = Some(at);
            let words = match emphasis {
                Emphasis::Wrong if at == start => "<-- bytes are missing before this",
                Emphasis::Wrong if at == end => "<-- bytes are missing after this",
                Emphasis::Wrong => "<-- bytes are missing in this",
                _ if at == start => "<-- bytes were removed before this",
                _ if at == end => "<-- bytes were removed after this",
                _ => "<-- bytes were removed from this",
            };
            return Some((emphasis, words));
        }
        marks.is_misread(start).then_some((Emphasis::Misread, "(misread)"))
    }
}
