//! Tests the values of fields, and describes them without repeating text of the input, which may be secret.

use foldhash::{HashMap, HashMapExt};

use super::{member, pattern};
use crate::protocol::layout::{Flags, Kind};
use crate::protocol::schema::conformance::Test;
use crate::protocol::tree::Tree;

/// The length of the longest topic name.
const LONGEST_TOPIC: usize = 249;

/// The fields of a structure and of those around it.
pub(super) struct Fields<'t> {
    pub tree: &'t Tree,
    pub frame: &'t [u8],
    pub structure: usize,
    pub outer: Option<&'t Fields<'t>>,
}

#[derive(Clone, Copy, PartialEq)]
enum Value<'t> {
    Null,
    Int(i64),
    Float(f64),
    Text(&'t [u8]),
    Uuid { is_zero: bool },
    Elements(u64),
    Other,
}

impl Fields<'_> {
    /// Whether the node at `index` passes a test; `None` if the test says nothing about such a value.
    pub fn passes(&self, index: usize, test: &Test) -> Option<bool> {
        Some(match (test, self.value(index)) {
            (Test::Not(test), _) => !self.passes(index, test)?,
            (Test::All(tests), _) => tests.iter().all(|test| self.passes(index, test) != Some(false)),
            (Test::Null, value) => value == Value::Null,
            (Test::Empty, Value::Text(text)) => text.is_empty(),
            (Test::Empty, Value::Uuid { is_zero }) => is_zero,
            (Test::Empty, Value::Elements(count)) => count == 0,
            (Test::Min(min), Value::Int(value)) => value >= *min,
            (Test::Positive, Value::Float(value)) => value > 0.0,
            // Kafka allows for rounding.
            (Test::Whole, Value::Float(value)) => value.fract().abs() <= 1e-6,
            (Test::Pattern, Value::Text(text)) => pattern::error(&String::from_utf8_lossy(text)).is_none(),
            (Test::Range(min, max), Value::Int(value)) => (*min..=*max).contains(&value),
            (Test::OneOf(values), Value::Int(value)) => values.contains(&value),
            (Test::AtLeast(name), Value::Int(value)) => {
                value >= self.tree.nodes[self.find(name)?].int(self.frame)
            }
            (Test::IndexOf(name), Value::Int(value)) => {
                value.cast_unsigned() < self.tree.count(self.find(name)?, self.frame)?
            }
            (Test::Blank, Value::Text(text)) => text.iter().all(|byte| *byte <= b' '),
            (Test::Digits, Value::Text(text)) => text.iter().all(u8::is_ascii_digit),
            (Test::MaxLength(max), Value::Text(text)) => {
                String::from_utf8_lossy(text).chars().count() <= *max
            }
            (Test::Contains(letter), Value::Text(text)) => String::from_utf8_lossy(text).contains(*letter),
            (Test::Named(names), Value::Text(text)) => names.iter().any(|name| name.as_bytes() == text),
            (Test::Among(array, name), value) => self.tree.children(self.find(array)?).any(|element| {
                self.tree.fold(element).is_some()
                    || member(self.tree, element, name).is_some_and(|other| self.value(other) == value)
            }),
            (Test::TopicName, Value::Text(text)) => {
                text.len() <= LONGEST_TOPIC
                    && !matches!(text, b"" | b"." | b"..")
                    && misfit(test, text).is_none()
            }
            (Test::SoftwareName, Value::Text(text)) => !text.is_empty() && misfit(test, text).is_none(),
            (Test::Unique(keys), Value::Elements(count)) => {
                count < 2 || self.duplicate(index, keys).is_none()
            }
            _ => return None,
        })
    }

    /// Whether the field with a name is known to pass a test.
    pub fn named_passes(&self, name: &str, test: &Test) -> bool {
        if let Some(index) = self.find(name) {
            return self.passes(index, test) == Some(true);
        }
        // If the version has the field, the message is cut off before it.
        *test == Test::Null
            && self
                .tree
                .root_layout()
                .is_some_and(|layout| layout.fields.iter().all(|field| &*field.name != name))
    }

    /// Whether an array with one of these names may have an element, in the structure or below it.
    pub fn has_element(&self, names: &[String]) -> bool {
        let tree = self.tree;
        (self.structure..tree.end(self.structure)).any(|index| match tree.nodes[index].kind() {
            // A null array stands for all elements.
            Kind::Folded | Kind::NullArray => true,
            Kind::Array => {
                names.iter().any(|name| **name == *tree.field_of(&tree.nodes[index]).name)
                    && tree.count(index, self.frame) != Some(0)
            }
            _ => false,
        })
    }

    /// Says how the node at `index` fails a test.
    pub fn describe(&self, index: usize, test: &Test) -> String {
        match (test, self.value(index)) {
            _ if self.tree.nodes[index].is_secret() && !self.tree.limits().shows_secrets => {
                "a hidden value".to_owned()
            }
            (Test::All(tests), _) => {
                let failed = tests.iter().find(|test| self.passes(index, test) == Some(false));
                failed.map(|test| self.describe(index, test)).unwrap_or_default()
            }
            (Test::Unique(keys), _) => {
                let (first, second) = self.duplicate(index, keys).unwrap_or_default();
                format!("element {first} again as element {second}")
            }
            (_, Value::Null) => "null".to_owned(),
            (_, Value::Int(value)) => value.to_string(),
            (_, Value::Float(value)) => value.to_string(),
            (_, Value::Text([])) => "an empty value".to_owned(),
            (Test::Not(test), _) if **test == Test::Blank => "only white space".to_owned(),
            (Test::Pattern, Value::Text(text)) => {
                pattern::error(&String::from_utf8_lossy(text)).unwrap_or_default().to_owned()
            }
            (Test::Not(test), _) if matches!(**test, Test::Named(_)) => "that name".to_owned(),
            (Test::Contains(letter), _) => format!("no '{letter}'"),
            (Test::Named(_) | Test::Among(..) | Test::Digits, _) => "another name".to_owned(),
            (_, Value::Text(text)) => match misfit(test, text) {
                Some(at) => format!("an invalid character at index {at}"),
                None => format!("a text of length {}", text.len()),
            },
            (_, Value::Uuid { is_zero: true }) => "only zeros".to_owned(),
            (_, Value::Uuid { .. }) => "an id".to_owned(),
            (_, Value::Elements(count)) => format!("an array of length {count}"),
            (_, Value::Other) => "one".to_owned(),
        }
    }

    fn find(&self, name: &str) -> Option<usize> {
        member(self.tree, self.structure, name).or_else(|| self.outer?.find(name))
    }

    fn value(&self, index: usize) -> Value<'_> {
        let node = &self.tree.nodes[index];
        match node.kind() {
            Kind::NullString | Kind::NullBytes | Kind::NullArray | Kind::NullStruct | Kind::NullRecords => {
                Value::Null
            }
            Kind::Int | Kind::Uint | Kind::Bool => Value::Int(node.int(self.frame)),
            Kind::String | Kind::Bytes => Value::Text(&self.frame[node.content(self.frame)]),
            Kind::Float => Value::Float(node.float(self.frame)),
            Kind::Uuid => Value::Uuid { is_zero: node.bytes(self.frame) == [0; 16] },
            Kind::Array => self.tree.count(index, self.frame).map_or(Value::Other, Value::Elements),
            _ => Value::Other,
        }
    }

    /// The first two elements of an array that agree in the fields `keys`.
    fn duplicate(&self, array: usize, keys: &[String]) -> Option<(usize, usize)> {
        let (tree, mut seen) = (self.tree, HashMap::new());
        let bytes = |index: usize| tree.nodes[index].bytes(self.frame);
        let elements =
            tree.children(array).filter(|child| tree.nodes[*child].flags().contains(Flags::ELEMENT));
        elements.enumerate().find_map(|(place, element)| {
            let key = match keys {
                [] => vec![bytes(element)],
                _ => keys.iter().map(|key| member(tree, element, key).map(bytes)).collect::<Option<_>>()?,
            };
            Some((seen.insert(key, place)?, place))
        })
    }
}

/// The index of the first byte that a name must not have.
fn misfit(test: &Test, name: &[u8]) -> Option<usize> {
    let is_allowed = |at: usize| match test {
        Test::TopicName => matches!(name[at], b'.' | b'_' | b'-'),
        Test::SoftwareName => matches!(name[at], b'.' | b'-') && at > 0 && at + 1 < name.len(),
        _ => true,
    };
    (0..name.len()).find(|at| !name[*at].is_ascii_alphanumeric() && !is_allowed(*at))
}
