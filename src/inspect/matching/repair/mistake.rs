//! What an alignment says about a message, in the terms that a hint needs.

use super::edit::{Edit, Encoding, Site, SiteKind};
use super::search::Alignment;
use super::values::Value;
use super::walk::Walk;
use crate::protocol::decode::text_has_secret;
use crate::protocol::layout::compiled::Op;

/// A value further from a mistake than this number of sites is not shown as its consequence.
const NEARBY: usize = 12;
/// Nor is a longer text.
const MAX_TEXT: usize = 80;

/// One or two mistakes that explain a message.
#[derive(Clone, Debug)]
pub struct Explanation<'l> {
    pub(crate) mistakes: Vec<Mistake<'l>>,
    /// A value that is read correctly once they are corrected. There is none if it could be a secret.
    pub(crate) consequence: Option<Consequence<'l>>,
    /// The offset at which the message ends.
    pub(crate) end: usize,
}

/// An edit that was applied.
#[derive(Clone, Debug)]
pub struct Mistake<'l> {
    pub edit: Edit<'l>,
    /// The number of its occurrences.
    pub places: usize,
    /// The number at the first of them, as the layout reads it.
    pub stated: Option<i64>,
}

/// A field and its value.
#[derive(Clone, Debug)]
pub struct Consequence<'l> {
    pub site: Site<'l>,
    pub value: Shown,
}

/// A value for a hint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Shown {
    Number(i64),
    Count(i64),
    Text(String),
}

impl<'l> Explanation<'l> {
    /// Follows the edits of an alignment once more, and notes what they lead to.
    pub(super) fn of(alignment: &Alignment<'l, '_>) -> Explanation<'l> {
        let mut walk = Walk::new(alignment.subject);
        let mut values = Vec::new();
        loop {
            if let (Some(edit), Some(site)) = (alignment.edits.get(walk.edit_count()), walk.site())
                && edit.at == walk.at
                && edit.site.id() == site.id()
            {
                walk = walk.with(*edit);
                values.clear();
                continue;
            }
            let Ok(Some(visit)) = walk.step() else { break };
            if values.len() < NEARBY {
                values.push(shown(visit.site, visit.value));
            }
        }
        let mistake = |edit: Edit<'l>, places| {
            let mut bytes = &alignment.subject.bytes[edit.at..];
            if let (SiteKind::Tag, Some((_, size))) = (edit.site.kind, Encoding::Uvarint.read(bytes)) {
                bytes = &bytes[size..];
            }
            let stated = edit.site.encoding().and_then(|encoding| encoding.read(bytes));
            Mistake { edit, places, stated: stated.map(|(number, _)| number) }
        };
        let mistakes =
            walk.edits.iter().flatten().map(|applied| mistake(applied.edit, applied.uses)).collect();
        // A name is recognized more easily than a number, and any number more easily than zero.
        let consequence = values.into_iter().flatten().min_by_key(|found| match found.value {
            Shown::Text(_) => 0,
            Shown::Number(1..) | Shown::Count(1..) => 1,
            _ => 2,
        });
        let consequence = if alignment.subject.body.is_sensitive { None } else { consequence };
        Explanation { mistakes, consequence, end: walk.at }
    }
}

fn shown<'l>(site: Site<'l>, value: Value<'_>) -> Option<Consequence<'l>> {
    let value = match (site.op()?, value) {
        (Op::Bool, _) => return None,
        (_, Value::Number(number)) => Shown::Number(number),
        (Op::Array, Value::Length(count @ 0..)) => Shown::Count(count),
        (Op::String, Value::Text(text)) if (1..=MAX_TEXT).contains(&text.len()) => {
            Shown::Text(str::from_utf8(text).ok().filter(|text| !text_has_secret(text))?.to_owned())
        }
        _ => return None,
    };
    Some(Consequence { site, value })
}
