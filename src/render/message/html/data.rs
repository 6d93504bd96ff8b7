//! The data of a message for the viewer, as one JSON object:
//!
//! ```json
//! {"spaces":[["",0,"AAAA…"],["lz4",0,"…"]],"hidden":[20,8],"lines":[[0,18],[1,4],[2,4,"14"],…]}
//! ```
//!
//! - `spaces` are the frame and everything decompressed from it: the codec, the offset of the first byte, and
//!   the bytes in base64. Positions count through all of them.
//! - `hidden` has the position and length of each secret. Its bytes are zeros.
//! - `marks` has the [emphasis](crate::render::message::emphasis::Emphasis), position and length of each marked range, and
//!   `marked` the index and the emphasis of each line with one. A sound message has neither.
//! - `lines` are those of the object tree: the number of the [word](super::words), the number of bytes, the
//!   value or the text of a diagnostic, the index of an element, and the position, if it is not the expected
//!   one. A line is expected to begin with its parent, or after the previous line with the same parent.
//! - `labels` has the [key and the errors](FoldLabel) of each line with one of them, after its distance from the last such
//!   line. Distances compress better than indexes. The label of the unfolded line follows, unless it is just the key.
//! - `searched` has the [texts](super::searched) of each line that a search compares.
//!
//! The explanations are an array of their own, in the order of the lines: steps, and the numbers of reasons.

use std::io::{self, Read, Write};
use std::ops::Range;

use base64::engine::general_purpose::STANDARD;
use base64::write::EncoderWriter;

use super::searched::Searched;
use super::words::Words;
use super::{class, without_options};
use crate::inspect::explain::Explainer;
use crate::protocol::layout::Kind;
use crate::protocol::tree::{BUFFERS_FROM, Severity, Tree};
use crate::render::message::emphasis::Emphasis;
use crate::render::message::fold_label::{FoldLabel, FoldLabels};
use crate::render::message::tree::Piece;
use crate::render::message::tree::parts::{Extras, Line, Lines};
use crate::render::text::decimal;
use crate::render::{Options, View};
use crate::support::escape::{write_json, write_json_string};

/// Text is handed on when there is more than this.
const FLUSH_AT: usize = 1 << 16;

/// What a line is, beyond a field with bytes. The viewer has the same numbers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LineKind {
    Field = 0,
    /// A part of a field, such as a bit, whose bytes belong to the field.
    Part = 1,
    Error = 2,
    Note = 3,
    /// Elements that are not in memory.
    Folded = 4,
}

impl LineKind {
    fn of(tree: &Tree, node: usize) -> LineKind {
        match tree.nodes[node].kind() {
            Kind::Diagnostic => match tree.diagnostic(node).map(|diagnostic| diagnostic.severity()) {
                Some(Severity::Note) => LineKind::Note,
                _ => LineKind::Error,
            },
            Kind::Folded => LineKind::Folded,
            kind if !kind.covers_bytes() => LineKind::Part,
            _ => LineKind::Field,
        }
    }

    fn is_field(self) -> bool {
        matches!(self, LineKind::Field | LineKind::Part)
    }
}

/// Writes the data of a message, or of a piece of a log file. Appends explanations as long as there are fewer
/// bytes of them than `explained`.
pub fn write_data(
    out: &mut dyn Write,
    view: View<'_>,
    options: &Options,
    piece: Option<Piece>,
    words: &mut Words,
    explanations: &mut Vec<u8>,
    explained: usize,
) -> io::Result<()> {
    let spaces = Spaces::new(view);
    spaces.write(out)?;
    out.write_all(b",\"lines\":[")?;
    let explainer = Explainer::new(view.tree, view.data(), view.heading, view.catalogue);
    let mut explainer = explainer.with_secrets(view.show_secrets);
    let first_depth = usize::from(piece.is_some());
    // For each depth, the path of the last line and the expected position of the next one.
    let (mut paths, mut next): (Vec<String>, Vec<u64>) = (Vec::new(), vec![0]);
    let (mut text, mut key, mut part) = (Vec::with_capacity(FLUSH_AT + 4096), Vec::new(), String::new());
    let mut searched = Searched::new(view);
    let mut marked = Vec::new();
    let mut labels = LabelList { labels: FoldLabels::new(view), json: Vec::new(), last: 0 };
    let mut lines = Lines::new(view, options, piece).with_only(Extras { location: false, doc: true });
    let mut line = Line::default();
    for number in 0.. {
        if !lines.read(&mut line) {
            break;
        }
        let depth = line.depth - first_depth;
        let kind = LineKind::of(view.tree, line.node);
        let path = if kind.is_field() { explainer.path(line.node) } else { String::new() };
        paths.truncate(depth);
        write_path_part(&mut part, &path, &paths, line.index);
        let word = Word { line: &line, kind, depth, path_part: &part };
        word.write_key(&mut key);
        let index = line.index;
        paths.push(path);
        searched.add(&line)?;
        labels.add(number, &line)?;
        if let Some(emphasis) = view.marks.of_node(view.tree, line.node) {
            marked.push([number, emphasis as usize]);
        }

        text.extend_from_slice(if number > 0 { b",[" } else { b"[" });
        words.refer_by_key(&mut text, &key, || word.json())?;
        let len = u64::from(line.bytes.end - line.bytes.start);
        text.push(b',');
        decimal(&mut text, len);
        let position = spaces.position(line.bytes.start);
        next.truncate(depth + 1);
        let is_expected = next[depth] == position;
        let value = if kind.is_field() { &*line.value } else { &line.name };
        if !value.is_empty() || index.is_some() || !is_expected {
            text.push(b',');
            write_json_string(&mut text, value)?;
        }
        if index.is_some() || !is_expected {
            text.push(b',');
            write_json(&mut text, &index)?;
        }
        if !is_expected {
            text.push(b',');
            decimal(&mut text, position);
        }
        text.push(b']');
        if matches!(kind, LineKind::Field | LineKind::Folded) {
            next[depth] = position + len;
        }
        next.push(position);
        if text.len() > FLUSH_AT {
            out.write_all(&text)?;
            text.clear();
        }
        if explanations.len() < explained {
            explanations.push(if number > 0 { b',' } else { b'[' });
            write_explanation(explanations, &mut explainer, line.node, words)?;
        }
    }
    explanations.extend_from_slice(if explanations.is_empty() { b"" } else { b"]" });
    text.extend_from_slice(b"],\"labels\":[");
    text.extend_from_slice(&labels.json);
    text.extend_from_slice(b"],\"searched\":");
    out.write_all(&text)?;
    searched.write(out)?;
    if !view.marks.is_empty() {
        let range = |(emphasis, range): (Emphasis, &Range<u32>)| {
            [emphasis as u64, spaces.position(range.start), range.len() as u64]
        };
        out.write_all(b",\"marks\":")?;
        write_json(&mut *out, &Vec::from_iter(view.marks.ranges().map(range)))?;
        out.write_all(b",\"marked\":")?;
        write_json(&mut *out, &marked)?;
    }
    out.write_all(b"}")
}

/// The elements of `labels`.
struct LabelList<'v> {
    labels: FoldLabels<'v>,
    json: Vec<u8>,
    /// The number of the last line with a label.
    last: usize,
}

impl LabelList<'_> {
    fn add(&mut self, number: usize, line: &Line) -> io::Result<()> {
        let FoldLabel { key, errors } = self.labels.of(line.node);
        if key.is_empty() && errors.is_empty() {
            return Ok(());
        }
        if !self.json.is_empty() {
            self.json.push(b',');
        }
        write!(self.json, "[{},", number - self.last)?;
        self.last = number;
        write_json_string(&mut self.json, &key)?;
        if !errors.is_empty() || line.label != key {
            self.json.push(b',');
            write_json_string(&mut self.json, &errors)?;
        }
        if line.label != key {
            self.json.push(b',');
            write_json_string(&mut self.json, &line.label)?;
        }
        self.json.push(b']');
        Ok(())
    }
}

/// What the [word](super::words) of a line is made from.
struct Word<'w> {
    line: &'w Line,
    kind: LineKind,
    depth: usize,
    path_part: &'w str,
}

impl Word<'_> {
    /// Overwrites `key` with all that [`Word::json`] depends on, which takes far less time than that.
    fn write_key(&self, key: &mut Vec<u8>) {
        let Word { line, kind, depth, path_part } = *self;
        key.clear();
        key.extend([
            kind as u8,
            line.region as u8,
            u8::from(line.index.is_some()),
            u8::from(self.has_own_path()),
        ]);
        key.extend(depth.to_le_bytes());
        let name = if kind.is_field() { &*line.name } else { "" };
        let (about, action) = line.error.map_or(("", ""), |error| (error.about, error.action));
        for text in
            [name, &line.qualifier, &line.type_name, &line.summary, &line.doc, about, action, path_part]
        {
            key.extend_from_slice(text.as_bytes());
            // UTF-8 does not have this byte.
            key.push(0xff);
        }
    }

    /// Whether the part of the path is another than the viewer's default, the first word of the name.
    fn has_own_path(&self) -> bool {
        let Word { line, path_part, .. } = *self;
        let index = path_part.strip_prefix('.').and_then(|name| name.strip_prefix(line.name.as_str()));
        let is_default = index.is_some_and(|rest| match line.index {
            Some(index) => rest == format!("[{index}]"),
            None => rest.is_empty(),
        });
        self.kind.is_field() && (!is_default || line.name.contains(' '))
    }

    fn json(&self) -> io::Result<Vec<u8>> {
        let Word { line, kind, depth, path_part } = *self;
        let name = match line.index {
            _ if !kind.is_field() => String::new(),
            Some(_) => line.title_with(format!("{}[#]", line.name)),
            None => line.title(),
        };
        let mut word = vec![b'['];
        write_json_string(&mut word, &name)?;
        word.push(b',');
        if line.summary == line.whole_doc() {
            write_json_string(&mut word, &line.summary)?;
        } else {
            write_json(&mut word, &[vec![line.summary.clone()], line.details()].concat())?;
        }
        write!(word, ",\"{}\",{},{depth}", class(line.region), kind as u8)?;
        if self.has_own_path() {
            word.push(b',');
            write_json_string(&mut word, path_part)?;
        }
        word.push(b']');
        Ok(word)
    }
}

/// Overwrites `out` with the part of a path after that of an ancestor, with `^` for each ancestor that is skipped, and `#`
/// for the index of an element.
fn write_path_part(out: &mut String, path: &str, ancestors: &[String], index: Option<usize>) {
    out.clear();
    for (skipped, ancestor) in ancestors.iter().rev().enumerate() {
        let (dot, part) = match path.strip_prefix(ancestor.as_str()) {
            Some(part) if part.is_empty() || part.starts_with(['.', '[']) => ("", part),
            Some(part) if ancestor.is_empty() => (".", part),
            _ => continue,
        };
        let array = index.and_then(|index| {
            part.strip_suffix(']')?.strip_suffix(itoa::Buffer::new().format(index))?.strip_suffix('[')
        });
        out.extend(std::iter::repeat_n('^', skipped));
        return out.extend([dot, array.unwrap_or(part), array.map_or("", |_| "[#]")]);
    }
    if !path.is_empty() {
        out.extend([".", path]);
    }
}

fn write_explanation(
    out: &mut Vec<u8>,
    explainer: &mut Explainer<'_>,
    node: usize,
    words: &mut Words,
) -> io::Result<()> {
    let explanation = explainer.explain(node);
    if explanation.steps.is_empty() && explanation.reasons.is_empty() {
        out.push(b'0');
        return Ok(());
    }
    out.push(b'[');
    write_json(&mut *out, &Vec::from_iter(explanation.steps.iter().map(|step| without_options(step))))?;
    for reason in &explanation.reasons {
        let mut word = Vec::new();
        write_json_string(&mut word, reason)?;
        out.push(b',');
        words.refer(out, &word);
    }
    out.push(b']');
    Ok(())
}

/// The frame and everything decompressed from it, one after the other.
struct Spaces<'s> {
    view: View<'s>,
    /// The first offset of each, as nodes have it, and its position.
    starts: Vec<(u32, u64)>,
    secrets: Vec<Range<usize>>,
}

impl<'s> Spaces<'s> {
    fn new(view: View<'s>) -> Spaces<'s> {
        let bytes = view.frame.bytes;
        let mut position = bytes.len() as u64;
        let mut starts = vec![(0, 0)];
        for buffer in &view.tree.buffers {
            starts.push((buffer.start, position));
            position += buffer.bytes.len() as u64;
        }
        let secrets = if view.show_secrets { Vec::new() } else { view.tree.all_secret_ranges(bytes) };
        Spaces { view, starts, secrets }
    }

    fn position(&self, offset: u32) -> u64 {
        let after = self.starts.partition_point(|(start, _)| *start <= offset);
        let (start, position) = self.starts[after - 1];
        position + u64::from(offset - start)
    }

    fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let tree = self.view.tree;
        write!(out, "{{\"spaces\":[[\"\",{},\"", tree.origin)?;
        self.write_bytes(out, 0, self.view.frame.bytes)?;
        for buffer in &tree.buffers {
            write!(out, "\"],[\"{}\",0,\"", buffer.codec)?;
            self.write_bytes(out, buffer.start as usize, &buffer.bytes)?;
        }
        out.write_all(b"\"]]")?;
        if !self.secrets.is_empty() {
            out.write_all(b",\"hidden\":[")?;
            for (number, secret) in self.secrets.iter().enumerate() {
                let comma = if number > 0 { "," } else { "" };
                write!(out, "{comma}{},{}", self.position(secret.start as u32), secret.len())?;
            }
            out.write_all(b"]")?;
        }
        Ok(())
    }

    /// Writes bytes in base64, with zeros for secrets. `start` is the offset of the first.
    fn write_bytes(&self, out: &mut dyn Write, start: usize, bytes: &[u8]) -> io::Result<()> {
        debug_assert!(start == 0 || start >= BUFFERS_FROM as usize);
        let mut encoder = EncoderWriter::new(out, &STANDARD);
        let mut at = 0;
        let first = self.secrets.partition_point(|secret| secret.end <= start);
        for secret in &self.secrets[first..] {
            let [begin, end] =
                [secret.start, secret.end].map(|end| end.saturating_sub(start).min(bytes.len()));
            if begin >= bytes.len() {
                break;
            }
            encoder.write_all(&bytes[at..begin])?;
            io::copy(&mut io::repeat(0).take((end - begin) as u64), &mut encoder)?;
            at = end;
        }
        encoder.write_all(&bytes[at..])?;
        encoder.finish().map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_continue_those_of_an_ancestor() {
        let ancestors = ["", "Body", "Topics", "Topics[0]"].map(str::to_owned);
        let part = |path, depth: usize, index| {
            let mut part = "of the line before".to_owned();
            write_path_part(&mut part, path, &ancestors[..depth], index);
            part
        };
        assert_eq!([part("", 0, None), part("Body", 1, None)], ["", ".Body"]);
        assert_eq!([part("Topics", 2, None), part("Topics[0]", 3, Some(0))], ["^.Topics", "[#]"]);
        assert_eq!([part("Topics[0].Name", 4, None), part("Topics.length", 4, None)], [".Name", "^.length"]);
    }
}
