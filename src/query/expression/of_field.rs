//! Writes the condition that a field has its value, such as `topic == "orders"` or `MaxWaitMs == 500`.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::decoded::of_scalar;
use super::path::datum_of;
use super::{Datum, Type};
use crate::capture::TopicNames;
use crate::inspect::walk::Walk;
use crate::protocol::layout::{Kind, Marks, builtin};
use crate::protocol::tree::{Data, Tree};
use crate::support::escape;

/// The longest value in bytes. Nobody would edit a longer one in a prompt.
const LONGEST: usize = 1024;

/// The reason why a field has no condition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoCondition {
    /// It is a secret, or contains one.
    Secret,
    /// Its value is too long.
    TooLong,
    /// It is a structure or a part of the encoding, or no name leads to it.
    NotComparable,
}

/// The condition that a name has a value, both as an expression spells them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Equality {
    /// A name of the vocabulary, or the path of a field.
    pub name: String,
    /// A literal.
    pub value: String,
}

impl fmt::Display for Equality {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} == {}", self.name, self.value)
    }
}

/// The ways to write the condition for the node at `index`, whose path is `path`, with the most general first.
///
/// They are proposals: a name can be unknown to expressions, or mean another field there. Use the first that parses and
/// matches the message.
///
/// # Errors
/// If the value must not or cannot be written.
pub fn conditions_for(
    tree: &Tree,
    data: Data<'_>,
    topics: &TopicNames,
    index: usize,
    path: &str,
) -> Result<Vec<Equality>, NoCondition> {
    // A header and its key stand for the header's value, which expressions reach by that key.
    let is_key = |key: &usize| tree.nodes[*key].is_builtin(builtin::HEADER_KEY);
    let key = (index..tree.end(index)).take(2).find(is_key);
    let index = key.map(|key| tree.end(key)).filter(|value| *value < tree.nodes.len()).unwrap_or(index);
    let values = literals(tree, data, topics, index)?;
    let names = names(tree, data, index, path);
    let mut conditions = Vec::new();
    for name in names {
        conditions.extend(values.iter().map(|value| Equality { name: name.clone(), value: value.clone() }));
    }
    Ok(conditions)
}

fn names(tree: &Tree, data: Data<'_>, index: usize, path: &str) -> Vec<String> {
    // Another message has the same element at another position.
    let parts = Vec::from_iter(path.split('.').map(|part| part.split('[').next().unwrap_or(part)));
    let mut names = Vec::from_iter(property(tree, data, index));
    if let Some(record) = parts.iter().position(|part| *part == "Record") {
        names.push(format!("record.{}", parts[record + 1..].join(".")));
    } else if let Some(batch) = parts.iter().position(|part| *part == "RecordBatch") {
        names.extend(parts.last().map(|last| format!("{}.{last}", parts[..batch].join("."))));
    }
    names.push(parts.join("."));
    names
}

/// The name in the vocabulary, which also finds the value in other APIs.
fn property(tree: &Tree, data: Data<'_>, index: usize) -> Option<String> {
    let node = &tree.nodes[index];
    if node.is_builtin(builtin::HEADER_VALUE) {
        let key = (0..index).rfind(|key| tree.nodes[*key].is_builtin(builtin::HEADER_KEY))?;
        let Datum::Bytes(key) = datum_of(tree, data, key, Type::String, false)? else { return None };
        return Some(format!("record.headers.{}", string(key).ok()?));
    }
    let built_in = [
        (builtin::SIZE, "size_field"),
        (builtin::KEY, "record.key"),
        (builtin::VALUE, "record.value"),
        (builtin::COMPRESSION, "batch.compression"),
        (builtin::PRODUCER_ID, "batch.producer_id"),
    ];
    if let Some((_, name)) = built_in.into_iter().find(|(field, _)| node.is_builtin(*field)) {
        return Some(name.to_owned());
    }
    let wanted = Marks::TOPIC
        | Marks::TOPIC_ID
        | Marks::PARTITION
        | Marks::LISTED_PARTITION
        | Marks::GROUP
        | Marks::ERROR_CODE;
    let name = match Walk::new(tree, data, wanted).find(|found| found.index == index)?.mark {
        Marks::TOPIC | Marks::TOPIC_ID => "topic",
        Marks::PARTITION | Marks::LISTED_PARTITION => "partition",
        Marks::GROUP => "group",
        Marks::ERROR_CODE => "error",
        _ => return None,
    };
    Some(name.to_owned())
}

/// The value by its name if it has one, and as it is.
fn literals(
    tree: &Tree,
    data: Data<'_>,
    topics: &TopicNames,
    index: usize,
) -> Result<Vec<String>, NoCondition> {
    let node = &tree.nodes[index];
    if matches!(node.kind(), Kind::Diagnostic | Kind::Folded | Kind::Length | Kind::ProtobufTag) {
        return Err(NoCondition::NotComparable);
    }
    let field = tree.field_of(node);
    let datum = datum_of(tree, data, index, Type::of_node(field, node.kind()), false);
    let mut literals = Vec::new();
    let plain = match datum.unwrap_or_else(|| of_scalar(tree.scalar(index, data))) {
        Datum::Hidden { .. } => return Err(NoCondition::Secret),
        Datum::Null => "null".to_owned(),
        Datum::Bool(truth) => truth.to_string(),
        Datum::Float(number) => number.to_string(),
        Datum::Integer(number) => {
            let name = field.meaning.and_then(|meaning| meaning.name(number));
            let is_word =
                |name: &&str| name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
            literals.extend(name.filter(is_word).map(str::to_owned));
            number.to_string()
        }
        Datum::Bytes(id) if node.kind() == Kind::Uuid => {
            literals.extend(topics.name(id).and_then(|name| string(name.as_bytes()).ok()));
            string(URL_SAFE_NO_PAD.encode(id).as_bytes())?
        }
        Datum::Bytes(bytes) => string(bytes)?,
        _ => return Err(NoCondition::NotComparable),
    };
    literals.push(plain);
    Ok(literals)
}

/// A string in quotes that stands for exactly these bytes, and has only printable characters.
fn string(bytes: &[u8]) -> Result<String, NoCondition> {
    if bytes.len() > LONGEST {
        return Err(NoCondition::TooLong);
    }
    let escaped = |byte: u8| format!("\\x{byte:02x}");
    let mut text = String::from('"');
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            match letter {
                '"' | '\\' => text.extend(['\\', letter]),
                _ if escape::is_printed(letter) && !letter.is_control() => text.push(letter),
                _ => text.extend(letter.encode_utf8(&mut [0; 4]).bytes().map(escaped)),
            }
        }
        text.extend(chunk.invalid().iter().copied().map(escaped));
    }
    Ok(text + "\"")
}

#[cfg(test)]
mod tests {
    use super::super::syntax::{Expr, Literal, parse};
    use super::*;

    #[test]
    fn any_bytes_stay_one_string() {
        let pieces: [&[u8]; 10] = [
            b"\"",
            b"\\",
            b"x41",
            b"'",
            b" || ",
            b"\x1b",
            b"\n",
            b"\xff",
            "é”".as_bytes(),
            "\u{202e}".as_bytes(),
        ];
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..500 {
            let bytes =
                Vec::from_iter((0..random.usize(..6)).map(|_| pieces[random.usize(..pieces.len())])).concat();
            let text = format!("a == {}", string(&bytes).unwrap());
            assert_eq!(escape::line(&text), text);
            let Ok(Expr::Test(test)) = parse(&text) else { panic!("{text}") };
            match &test.comparison.unwrap().values[0].literal {
                Literal::Text(read) => assert_eq!(read.as_bytes(), bytes),
                Literal::Bytes(read) => assert_eq!(*read, bytes),
                _ => panic!("{text}"),
            }
        }
    }
}
