//! The fields that an outline shows, as they are typed: `topic=orders,partition=0,FetchOffset`.

use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use crate::inspect::paths::{Part, Path};
use crate::protocol::layout::{Field, Marks};
use crate::query::expression::vocabulary::marks_of;
use crate::support::escape;

/// Names of fields, and conditions for the structures that have them.
#[derive(Clone, Default, Debug)]
pub struct Selection {
    names: Vec<Name>,
    /// The only topics to show. Empty for all.
    pub topics: Vec<String>,
    pub(super) partitions: Vec<i64>,
    /// The offsets of records.
    pub(super) offsets: Vec<i64>,
    /// Whether it is that of the compact view.
    pub(super) is_compact: bool,
}

#[derive(Clone, Debug)]
struct Name {
    /// The name or the path as it is written.
    whole: String,
    last: Part,
    /// The marks of the fields that it stands for in every API, as `topic` does.
    marks: Marks,
    /// Whether a message has had it. Clones share that.
    was_found: Arc<AtomicBool>,
}

impl Name {
    fn new(whole: &str, last: &str, is_expected: bool) -> Name {
        let was_found = Arc::new(AtomicBool::new(!is_expected));
        Name { whole: whole.to_owned(), last: Part::new(last, None, 0..0), marks: marks_of(whole), was_found }
    }

    fn is(&self, name: &str) -> bool {
        self.last.is(name)
    }
}

impl Selection {
    /// The selection of the compact view: all fields outside of batches, and the batches themselves.
    pub fn compact() -> Selection {
        Selection { is_compact: true, ..Selection::default() }
    }

    /// The position in the list of the first name for a field whose node has these marks.
    pub(super) fn rank(&self, field: &Field, marks: Marks) -> Option<usize> {
        let mut first = None;
        for (place, name) in self.names.iter().enumerate() {
            if name.is(&field.name) || name.marks.intersects(marks) || name.last.is_alias_of(field) {
                name.was_found.store(true, Relaxed);
                first = first.or(Some(place));
            }
        }
        first
    }

    /// Whether it leaves out some topics or partitions.
    pub(super) fn has_conditions(&self) -> bool {
        !self.topics.is_empty() || !self.partitions.is_empty()
    }

    /// The position of the name that stands for all fields outside of records.
    pub(super) fn rank_of_body(&self) -> Option<usize> {
        self.names.iter().position(|name| name.is(BODY))
    }

    /// The names that no message has had so far.
    pub fn missing(&self) -> impl Iterator<Item = &str> {
        self.names.iter().filter(|name| !name.was_found.load(Relaxed)).map(|name| &*name.whole)
    }
}

const BODY: &str = "body";

impl FromStr for Selection {
    type Err = String;

    fn from_str(text: &str) -> Result<Selection, String> {
        let mut selection = Selection::default();
        for item in text.split(',').map(str::trim) {
            let invalid = |expected: &str| format!("expected {expected}, not {}", escape::quoted(item));
            let Some((name, value)) = item.split_once('=') else {
                // A path stands for its last name.
                let path = Path::parse(item);
                let name = path.last_name();
                if name.is_empty()
                    || !name.chars().all(|letter| letter.is_alphanumeric() || matches!(letter, '_' | '-'))
                {
                    return Err(invalid("the name or path of a field, such as HighWatermark"));
                }
                // Errors are always shown.
                let is_field = ![BODY, "error"].iter().any(|word| word.eq_ignore_ascii_case(name));
                selection.names.push(Name::new(item, name, is_field));
                continue;
            };
            let value = value.trim();
            let number = || value.parse::<i64>().map_err(|_| invalid("a number after ="));
            match &*name.trim().to_ascii_lowercase() {
                "topic" if !value.is_empty() => selection.topics.push(value.to_owned()),
                "partition" => selection.partitions.push(number()?),
                "offset" => selection.offsets.push(number()?),
                _ => return Err(invalid("topic=NAME, partition=N or offset=N")),
            }
        }
        if selection.names.is_empty() {
            let names: &[&str] = if selection.offsets.is_empty() { &[BODY] } else { &["key", "value"] };
            selection.names.extend(names.iter().map(|name| Name::new(name, name, false)));
        }
        Ok(selection)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_conditions_are_parsed() {
        let selection: Selection = "acks, high_watermark,Topic = a.b,partition=3".parse().unwrap();
        let place = |field| selection.names.iter().position(|name| name.is(field));
        assert_eq!(["Acks", "HighWatermark", "High"].map(place), [Some(0), Some(1), None]);
        assert_eq!((selection.topics, selection.partitions), (vec!["a.b".to_owned()], vec![3]));
        assert!("Topics[0].Name".parse::<Selection>().unwrap().names[0].is("Name"));
        for wrong in ["", "a,,b", "Topics.", "a b", "partition=x", "topic=", "acks=1"] {
            assert!(wrong.parse::<Selection>().is_err(), "{wrong}");
        }
    }
}
