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
use crate::render::message::tree::parts::{Line, Lines};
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
    let (mut text, mut word) = (Vec::with_capacity(FLUSH_AT + 4096), Vec::new());
    let mut searched = Searched::new(view);
    let mut marked = Vec::new();
    let mut labels = LabelList { labels: FoldLabels::new(view), json: Vec::new(), last: 0 };
    for (number, line) in Lines::new(view, options, piece).enumerate() {
        let depth = line.depth - first_depth;
        let kind = LineKind::of(view.tree, line.node);
        let path = if kind.is_field() { explainer.path(line.node) } else { String::new() };
        paths.truncate(depth);
        write_word(&mut word, &line, (kind, depth), &path, &paths)?;
        let index = line.index.map(|index| index.to_string());
        paths.push(path);
        searched.add(&line)?;
        labels.add(number, &line)?;
        if let Some(emphasis) = view.marks.of_node(view.tree, line.node) {
            marked.push([number, emphasis as usize]);
        }

        text.extend_from_slice(if number > 0 { b",[" } else { b"[" });
        words.refer(&mut text, &word);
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
            text.extend_from_slice(index.as_deref().unwrap_or("null").as_bytes());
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

/// Writes the word of a line. `path` is that of the line, `paths` are those of its ancestors.
fn write_word(
    word: &mut Vec<u8>,
    line: &Line,
    (kind, depth): (LineKind, usize),
    path: &str,
    paths: &[String],
) -> io::Result<()> {
    let name = match line.index {
        _ if !kind.is_field() => String::new(),
        Some(_) => line.title_with(format!("{}[#]", line.name)),
        None => line.title(),
    };
    word.clear();
    word.push(b'[');
    write_json_string(&mut *word, &name)?;
    word.push(b',');
    if line.summary == line.whole_doc() {
        write_json_string(&mut *word, &line.summary)?;
    } else {
        write_json(&mut *word, &[vec![line.summary.clone()], line.details()].concat())?;
    }
    write!(word, ",\"{}\",{},{depth}", class(line.region), kind as u8)?;
    let part = path_part(path, paths, line.index);
    // The viewer takes the first word of the name by default.
    let is_default = part.strip_prefix('.') == Some(&line.indexed_name()) && !line.name.contains(' ');
    if kind.is_field() && !is_default {
        word.push(b',');
        write_json_string(&mut *word, &part)?;
    }
    word.push(b']');
    Ok(())
}

/// The part of a path after that of an ancestor, with `^` for each ancestor that is skipped, and `#` for the
/// index of an element.
fn path_part(path: &str, ancestors: &[String], index: Option<usize>) -> String {
    for (skipped, ancestor) in ancestors.iter().rev().enumerate() {
        let part = match path.strip_prefix(ancestor.as_str()) {
            Some(part) if part.is_empty() || part.starts_with(['.', '[']) => part.to_owned(),
            Some(part) if ancestor.is_empty() => format!(".{part}"),
            _ => continue,
        };
        let part = match index.and_then(|index| part.strip_suffix(&format!("[{index}]"))) {
            Some(name) => format!("{name}[#]"),
            None => part,
        };
        return "^".repeat(skipped) + &part;
    }
    if path.is_empty() { String::new() } else { format!(".{path}") }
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
        let part = |path, depth: usize, index| path_part(path, &ancestors[..depth], index);
        assert_eq!([part("", 0, None), part("Body", 1, None)], ["", ".Body"]);
        assert_eq!([part("Topics", 2, None), part("Topics[0]", 3, Some(0))], ["^.Topics", "[#]"]);
        assert_eq!([part("Topics[0].Name", 4, None), part("Topics.length", 4, None)], [".Name", "^.length"]);
    }
}
