//! The path of a field as people read it.

use std::ops::Deref;

use crate::protocol::tree::FieldPath;

/// A path with labels in place of the indices of those elements that have one: `Topics["orders"].Partitions[0/2].Leader`.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct LabeledPath {
    pub(super) text: String,
    /// The length of the text before each name. A label can have dots and brackets.
    pub(super) starts: Vec<u32>,
}

/// A field on a path.
#[derive(Clone, Copy)]
pub struct PathStep<'p> {
    /// Its name.
    pub name: &'p str,
    /// The label or the position of its element, if the path leads to one.
    pub element: Option<&'p str>,
}

impl LabeledPath {
    pub(super) fn new(path: &FieldPath, starts: &[u32]) -> LabeledPath {
        LabeledPath { text: path.as_str().to_owned(), starts: starts.to_vec() }
    }

    /// Its fields, outermost first.
    pub fn steps(&self) -> Vec<PathStep<'_>> {
        let starts = self.starts.iter().map(|start| *start as usize);
        let ends = starts.clone().skip(1).chain([self.text.len()]);
        let step = |(start, end): (usize, usize)| {
            let text = self.text[start..end].trim_start_matches('.');
            match text.strip_suffix(']').and_then(|text| text.split_once('[')) {
                Some((name, element)) => PathStep { name, element: Some(element) },
                None => PathStep { name: text, element: None },
            }
        };
        starts.zip(ends).map(step).collect()
    }
}

impl PathStep<'_> {
    /// The label of its element, unless that has only a position.
    pub fn label(&self) -> Option<&str> {
        self.element.filter(|element| !element.starts_with(|letter: char| letter.is_ascii_digit()))
    }
}

impl Deref for LabeledPath {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}
