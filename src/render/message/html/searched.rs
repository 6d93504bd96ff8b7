//! The texts of each line that `--grep` compares, so that the viewer finds the same without rules of its own.
//!
//! They are an array in the order of the lines. An element is 0 for no text, 1 for the first word of the
//! line's value, or an array of texts. In that, a number stands for as many bytes at the end of the line.

use std::io::{self, Write};
use std::iter::Peekable;

use crate::protocol::decode::records::DecodedRecord;
use crate::protocol::layout::Kind;
use crate::query::expression::{any_in_node, has_offsets, position};
use crate::render::View;
use crate::render::message::tree::parts::Line;
use crate::support::escape::write_json;

/// Collects the texts of the lines of a message.
pub struct Searched<'s> {
    view: View<'s>,
    /// The records whose lines are still to come.
    records: Peekable<Box<dyn Iterator<Item = DecodedRecord<'s>> + 's>>,
    json: Vec<u8>,
}

#[derive(serde::Serialize)]
#[serde(untagged)]
enum Text {
    LastBytes(usize),
    Other(String),
}

impl<'s> Searched<'s> {
    pub fn new(view: View<'s>) -> Searched<'s> {
        let records =
            DecodedRecord::within(view.tree, view.tree.data(view.frame.bytes), 0..view.tree.nodes.len());
        let records: Box<dyn Iterator<Item = DecodedRecord<'s>> + 's> = Box::new(records);
        Searched { view, records: records.peekable(), json: Vec::new() }
    }

    /// Adds the next line.
    pub fn add(&mut self, line: &Line) -> io::Result<()> {
        if !self.json.is_empty() {
            self.json.push(b',');
        }
        let texts = self.texts(line);
        match &texts[..] {
            [] => self.json.push(b'0'),
            [Text::Other(text)] if line.value.split(' ').next() == Some(text.as_str()) => {
                self.json.push(b'1')
            }
            _ => write_json(&mut self.json, &texts)?,
        }
        Ok(())
    }

    /// Writes the array.
    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(b"[")?;
        out.write_all(&self.json)?;
        out.write_all(b"]")
    }

    fn texts(&mut self, line: &Line) -> Vec<Text> {
        let View { tree, heading, names, .. } = self.view;
        let (node, data) = (&tree.nodes[line.node], tree.data(self.view.frame.bytes));
        let mut texts = Vec::new();
        any_in_node(tree, data, line.node, &mut |text| {
            if text.is_empty() {
                return false;
            }
            let is_end = line.bytes.end == node.stop() && node.bytes(data).ends_with(text);
            texts.push(if is_end {
                Text::LastBytes(text.len())
            } else {
                Text::Other(String::from_utf8_lossy(text).into_owned())
            });
            false
        });
        if node.kind() == Kind::Uuid && !node.is_secret() {
            let name = names.and_then(|names| names.name(node.bytes(data)));
            texts.extend(name.map(|name| Text::Other(name.to_owned())));
        }
        while let Some(record) = self.records.next_if(|record| record.index <= line.node) {
            if record.index == line.node {
                let numbers = position(&record, has_offsets(heading));
                texts.extend(numbers.map(|(_, number)| Text::Other(number.to_string())));
            }
        }
        texts
    }
}
