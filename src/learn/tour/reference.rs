//! Fills in the references of a script.
//!
//! A reference is `{PATH}` or `{NAME:PATH}`. The first refers to the message whose fields are shown above the
//! paragraph, or else to the next one. `|name` after a path is the meaning of the number, `|hex` the bytes of
//! the field, `|first1` and `|first2` only the first ones, `|size` their number, `|length` that of a string
//! without its length, and `|count` the number of elements. These belong to the message as a whole: `@size`,
//! `@api`, `@version`, `@client` and `@latency`.

use std::collections::HashMap;
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::recording::{Recording, TourMessage};
use super::script::{PartText, Script, Selector, StepText};
use super::{Excerpt, Field, Part, ScriptError, Span, Step, find};
use crate::capture::duration;
use crate::protocol::codec::hex;
use crate::protocol::layout::{Catalogue, Flags, Kind};
use crate::protocol::schema::MeaningKind;
use crate::support::escape;

/// Finds what references refer to.
pub struct Resolver<'r> {
    messages: &'r [TourMessage],
    catalogue: &'r Catalogue,
    /// The messages that have a name.
    names: HashMap<&'r str, usize>,
}

impl<'r> Resolver<'r> {
    /// Selects the messages of a script.
    pub fn new(
        script: &'r Script<'r>,
        recording: &'r Recording,
        catalogue: &'r Catalogue,
    ) -> Result<Resolver<'r>, ScriptError> {
        let mut resolver = Resolver { messages: &recording.messages, catalogue, names: HashMap::new() };
        for (line, part) in script.steps.iter().flat_map(|step| &step.parts) {
            let PartText::Excerpt(excerpt) = part else { continue };
            let Some(selector) = &excerpt.selector else { continue };
            let message = resolver.select(selector).map_err(|reason| ScriptError { line: *line, reason })?;
            resolver.names.insert(excerpt.name, message);
        }
        Ok(resolver)
    }

    fn select(&self, selector: &Selector<'_>) -> Result<usize, String> {
        let messages = self.messages.iter();
        let found = match selector {
            Selector::Request(api, number, client) => {
                let is_it = |message: &TourMessage| {
                    message.is_request()
                        && message.api == *api
                        && client.is_none_or(|client| message.client == client)
                };
                let found = messages.enumerate().filter(|(_, message)| is_it(message));
                number.checked_sub(1).and_then(|before| found.map(|(index, _)| index).nth(before))
            }
            Selector::ResponseTo(name) => {
                let request = match Selector::read(name) {
                    Some(request) => self.select(&request)?,
                    None => self.named(name)?,
                };
                self.messages.iter().position(|message| message.request == Some(request))
            }
        };
        found.ok_or_else(|| format!("the capture has no such message: {selector:?}"))
    }

    fn named(&self, name: &str) -> Result<usize, String> {
        self.names.get(name).copied().ok_or_else(|| format!("no message has the name {name}"))
    }

    /// Fills in a step.
    pub fn step(&self, step: &StepText<'_>) -> Result<Step, ScriptError> {
        let first = step.parts.iter().find_map(|(_, part)| match part {
            PartText::Excerpt(excerpt) => self.names.get(excerpt.name).copied(),
            _ => None,
        });
        let (mut message, mut parts) = (first, Vec::new());
        for (line, part) in &step.parts {
            let filled = match part {
                PartText::Paragraph(text) => self.paragraph(text, message).map(Part::Paragraph).map(Some),
                PartText::Excerpt(excerpt) => self.named(excerpt.name).and_then(|shown| {
                    message = Some(shown);
                    let fields = excerpt.fields.iter().map(|path| self.field(shown, path));
                    let fields = fields.collect::<Result<Vec<_>, _>>()?;
                    if !fields.is_sorted_by_key(|field| field.node) {
                        return Err("the fields are not in the order of their bytes".to_owned());
                    }
                    Ok(Some(Part::Excerpt(Excerpt { message: shown, fields })))
                }),
                PartText::Check(left, right) => self.check(left, right, message).map(|()| None),
            };
            parts.extend(filled.map_err(|reason| ScriptError { line: *line, reason })?);
        }
        Ok(Step { title: step.title.to_owned(), parts })
    }

    fn field(&self, message: usize, path: &str) -> Result<Field, String> {
        let node = self.node(message, path)?;
        let path = path.split_once('#').map_or(path, |(path, _)| path);
        let (parent, name) = path.rsplit_once('.').unwrap_or(("", path));
        Ok(Field { node, parent: parent.to_owned(), name: name.to_owned() })
    }

    fn node(&self, message: usize, path: &str) -> Result<usize, String> {
        let message = &self.messages[message];
        find(&message.owned.tree, path).ok_or_else(|| format!("{} has no field {path}", message.title()))
    }

    fn paragraph(&self, text: &str, message: Option<usize>) -> Result<Vec<Span>, String> {
        let (mut spans, mut rest) = (Vec::new(), text);
        while let Some(at) = rest.find(['*', '`', '{']) {
            let (before, marked) = rest.split_at(at);
            let end = match &marked[..1] {
                "{" => '}',
                mark => mark.chars().next().unwrap_or_default(),
            };
            let (content, after) =
                marked[1..].split_once(end).ok_or_else(|| format!("{end} is missing after {marked}"))?;
            if !before.is_empty() {
                spans.push(Span::Text(before.to_owned()));
            }
            spans.push(match end {
                '*' => Span::Term(content.to_owned()),
                '`' => Span::Code(content.to_owned()),
                _ => {
                    let (text, source) = self.value(content, message)?;
                    Span::Value { text, source }
                }
            });
            rest = after;
        }
        if !rest.is_empty() {
            spans.push(Span::Text(rest.to_owned()));
        }
        Ok(spans)
    }

    /// Compares two values. Each is a reference, a reference and a number to add (`BaseOffset + 1`), or a
    /// text in quotes.
    fn check(&self, left: &str, right: &str, message: Option<usize>) -> Result<(), String> {
        let value = |text: &str| -> Result<String, String> {
            if let Some(text) = text.strip_prefix('"').and_then(|text| text.strip_suffix('"')) {
                return Ok(text.to_owned());
            }
            let Some((reference, more)) = text.split_once(" + ") else {
                return Ok(self.value(text, message)?.0);
            };
            let number = |text: &str| text.parse::<i64>().map_err(|error| format!("{text}: {error}"));
            let sum = number(&self.value(reference, message)?.0)?.checked_add(number(more)?);
            Ok(sum.ok_or("too large a sum")?.to_string())
        };
        let (left_value, right_value) = (value(left)?, value(right)?);
        match left_value == right_value {
            true => Ok(()),
            false => Err(format!("{left} is {left_value}, and {right} is {right_value}")),
        }
    }

    /// The value of a reference as text, and the message and node that it is from.
    fn value(
        &self,
        reference: &str,
        message: Option<usize>,
    ) -> Result<(String, Option<(usize, usize)>), String> {
        let (message, reference) = match reference.split_once(':') {
            Some((name, reference)) => (self.named(name)?, reference),
            None => (message.ok_or_else(|| format!("{reference} refers to no message"))?, reference),
        };
        if let Some(fact) = reference.strip_prefix('@') {
            return Ok((self.fact(message, fact)?, None));
        }
        let (path, form) = reference.split_once('|').unwrap_or((reference, ""));
        let index = self.node(message, path)?;
        let text = self.text(message, index, form).ok_or_else(|| format!("{reference} has no text"))?;
        Ok((text, Some((message, index))))
    }

    fn fact(&self, message: usize, fact: &str) -> Result<String, String> {
        let message = &self.messages[message];
        let text = match fact {
            "size" => Some(message.owned.bytes.len().to_string()),
            "api" => Some(message.api.clone()),
            "version" => message.owned.heading.api_version.map(|version| version.to_string()),
            "client" => Some(escape::line(&message.client).into_owned()),
            "latency" => message.latency.map(duration),
            _ => None,
        };
        text.ok_or_else(|| format!("{} has no {fact}", message.title()))
    }

    fn text(&self, message: usize, index: usize, form: &str) -> Option<String> {
        let message = &self.messages[message];
        let (tree, data) = (&message.owned.tree, message.owned.tree.data(&message.owned.bytes));
        let node = &tree.nodes[index];
        // What a secret is, its excerpt decides. Prose has no business with it.
        if tree.holds_secret(index) && form != "size" {
            return None;
        }
        let text = |range: Range<usize>| {
            let text = std::str::from_utf8(data.slice(range)).ok()?;
            Some(escape::line(text).into_owned())
        };
        match form {
            "size" => return Some(node.len().to_string()),
            "hex" => return Some(hex::pairs(node.bytes(data))),
            "first1" => return node.bytes(data).get(..1).map(hex::pairs),
            "first2" => return node.bytes(data).get(..2).map(hex::pairs),
            "length" => return Some(node.content(data).len().to_string()),
            "count" => return tree.count(index, data).map(|count| count.to_string()),
            "name" if node.kind() == Kind::Uuid => {
                return message.names.name(node.bytes(data)).map(|name| escape::line(name).into_owned());
            }
            "name" => {
                let (meaning, number) = (tree.field_of(node).meaning?, node.int(data));
                return match meaning.kind {
                    MeaningKind::ApiKeys => {
                        let api = self.catalogue.api(i16::try_from(number).ok()?)?;
                        Some(api.name.to_string())
                    }
                    _ => meaning.name(number).map(str::to_owned),
                };
            }
            "" => {}
            _ => return None,
        }
        match node.kind() {
            Kind::Bool => Some((node.int(data) != 0).to_string()),
            Kind::Int | Kind::Uint | Kind::Varint | Kind::Bits => Some(node.int(data).to_string()),
            Kind::Uvarint => Some(node.uvarint(data).to_string()),
            Kind::Length => Some(node.raw_length(data).to_string()),
            Kind::String | Kind::Bytes | Kind::VarintBytes => text(node.content(data)),
            Kind::Text => text(node.start() as usize..node.stop() as usize),
            Kind::Uuid => Some(URL_SAFE_NO_PAD.encode(node.bytes(data))),
            Kind::NullString | Kind::NullBytes | Kind::NullVarintBytes | Kind::NullArray => {
                Some("null".to_owned())
            }
            Kind::Array => {
                let is_element = |child: &usize| tree.nodes[*child].flags().contains(Flags::ELEMENT);
                let elements = tree.children(index).filter(is_element);
                let elements: Option<Vec<String>> =
                    elements.map(|element| self.element_text(message, element)).collect();
                listed(&elements?)
            }
            _ => None,
        }
    }

    fn element_text(&self, message: &TourMessage, index: usize) -> Option<String> {
        let data = message.owned.tree.data(&message.owned.bytes);
        let node = &message.owned.tree.nodes[index];
        match node.kind() {
            Kind::Int => Some(node.int(data).to_string()),
            Kind::String => {
                let text = std::str::from_utf8(data.slice(node.content(data))).ok()?;
                Some(escape::line(text).into_owned())
            }
            _ => None,
        }
    }
}

/// `1`, `1 and 2`, `1, 2 and 3`.
fn listed(items: &[String]) -> Option<String> {
    let (last, others) = items.split_last()?;
    Some(if others.is_empty() { last.clone() } else { format!("{} and {last}", others.join(", ")) })
}
