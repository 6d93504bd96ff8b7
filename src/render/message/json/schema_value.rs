//! Keys and values decoded with a user's schema, as JSON.

use std::borrow::Cow;
use std::io::{self, Write};

use crate::protocol::codec::scalar::Scalar;
use crate::protocol::decode::payload::value::{Value, Values};
use crate::protocol::tree::{Data, Tree};
use crate::render::json_writer::JsonText;

/// Returns a key or value as JSON: decoded with a user's schema, or as it is if it is a JSON object or array, also
/// after a schema id. Returns `None` for others, and for those that do not match their schema.
pub(crate) fn value_as_json(tree: &Tree, data: Data<'_>, index: usize) -> Option<String> {
    if let Some(root) = tree.schema_value(index) {
        // Notes before it are about the schema.
        if tree.nodes[root..tree.end(index)]
            .iter()
            .any(|node| node.kind() == crate::protocol::layout::Kind::Diagnostic)
        {
            return None;
        }
        // The names of the fields make it several times as long.
        let mut text = Vec::with_capacity(128 + 4 * tree.nodes[root].len() as usize);
        let written = SchemaValue { tree, data, json: &mut JsonText::new(&mut text) }.value(root);
        return written.ok().and_then(|()| String::from_utf8(text).ok());
    }
    let text = tree.json_text(index, data)?;
    let is_json = serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
    is_json.then(|| text.to_owned())
}

/// Writes a value.
pub(super) struct SchemaValue<'r, W> {
    pub tree: &'r Tree,
    pub data: Data<'r>,
    pub json: &'r mut JsonText<W>,
}

impl<'r, W: Write> SchemaValue<'r, W> {
    pub fn value(&mut self, index: usize) -> io::Result<()> {
        let values = self.values();
        match values.distinct_members(index) {
            Some(members) => self.object(members, Self::value),
            None => self.write(values.at(index)),
        }
    }

    fn values(&self) -> Values<'r> {
        Values { tree: self.tree, data: self.data }
    }

    fn write(&mut self, value: Option<Value<'r>>) -> io::Result<()> {
        match value {
            None => self.json.null(),
            Some(Value::Struct(nodes, ..)) => {
                self.object(self.values().members(&nodes), |json, value| json.write(Some(value)))
            }
            Some(Value::Map(entries)) => self.object(self.values().entries(&entries), Self::write),
            Some(Value::Array(elements)) => {
                self.json.open(b'[')?;
                elements.into_iter().try_for_each(|element| self.value(element))?;
                self.json.close(b']')
            }
            Some(Value::Scalar(value, detail)) => {
                // Enums have their names, and bytes of a logical type its notation.
                let text = match value {
                    Scalar::Int(number) => detail.symbol(number).map(Cow::Borrowed),
                    _ => detail.meaning(value).map(Cow::Owned),
                };
                match text {
                    Some(text) => self.json.string(&text),
                    None => self.json.scalar(value),
                }
            }
        }
    }

    fn object<V>(
        &mut self,
        members: impl Iterator<Item = (impl AsRef<str>, V)>,
        write: impl Fn(&mut Self, V) -> io::Result<()>,
    ) -> io::Result<()> {
        self.json.open(b'{')?;
        for (name, value) in members {
            self.json.key(name.as_ref())?;
            write(self, value)?;
        }
        self.json.close(b'}')
    }
}
