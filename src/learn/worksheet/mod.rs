//! An exercise on paper from any valid message: what is asked, what a student may look up, and the answer.

mod planting;
mod reference;

use std::collections::{HashMap, VecDeque};

pub use planting::Planted;
use planting::Planter;
pub use reference::{Encoding, Entry, Reference};
use thiserror::Error;

use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::schema::Bindings;
use crate::render::View;

/// The maximum number of bytes on a sheet.
pub const MAX_BYTES: usize = 512;

/// What a student is to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Task {
    /// Find the fields in the bytes.
    Decode,
    /// Write the bytes of the fields.
    Encode,
    /// Find the mistake that this seed plants in the bytes.
    Mistake(u64),
}

/// Why there is no sheet for a message.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum Refusal {
    /// It is not valid, or was not decoded in full.
    #[error("a sheet needs a valid message")]
    Malformed,
    /// It has a secret, which a sheet would publish.
    #[error("the message contains a secret, which must not be on a sheet")]
    Secret,
    /// It has more than [`MAX_BYTES`].
    #[error("{bytes} bytes are too many for a sheet, which takes up to {MAX_BYTES}")]
    TooLong {
        /// Its size.
        bytes: usize,
        /// The path of its largest part that fits.
        largest_part: Option<String>,
    },
    /// The part has no bytes.
    #[error("this part has no bytes")]
    Empty,
    /// No mistake in it has a diagnosis that is certain.
    #[error("no mistake in these bytes has only one explanation")]
    NoMistake,
}

/// A message, or a [part](View::with_part) of it, with a task.
pub struct Worksheet<'v> {
    /// The valid message.
    pub view: View<'v>,
    /// What to do.
    pub task: Task,
    /// What a student may look up.
    pub reference: Reference,
    /// The faulty message of [`Task::Mistake`].
    pub planted: Option<Planted>,
}

impl<'v> Worksheet<'v> {
    /// Makes a sheet. The same message and task give the same one.
    ///
    /// # Errors
    /// If the message is not suitable.
    pub fn new(view: View<'v>, task: Task) -> Result<Worksheet<'v>, Refusal> {
        Worksheet::planted_by(&mut Planter::default(), view, task)
    }

    /// Makes `count` different sheets of about the same length, or as many as some different messages give.
    ///
    /// # Errors
    /// If no message is suitable.
    pub fn set(messages: &[View<'v>], task: Task, count: usize) -> Result<Vec<Worksheet<'v>>, Refusal> {
        let mut waiting = by_suitable_length(messages);
        let (mut planter, mut sheets, mut refusal) = (Planter::default(), Vec::new(), Refusal::Empty);
        while sheets.len() < count
            && let Some(view) = waiting.pop_front()
        {
            let task = match task {
                Task::Mistake(seed) => Task::Mistake(seed.wrapping_add(sheets.len() as u64)),
                Task::Decode | Task::Encode => task,
            };
            match Worksheet::planted_by(&mut planter, view, task) {
                Ok(sheet) => {
                    // With another mistake, the same message gives another sheet.
                    if sheet.planted.is_some() {
                        waiting.push_back(view);
                    }
                    sheets.push(sheet);
                }
                Err(reason) => refusal = reason,
            }
        }
        if sheets.is_empty() { Err(refusal) } else { Ok(sheets) }
    }

    fn planted_by(planter: &mut Planter, view: View<'v>, task: Task) -> Result<Worksheet<'v>, Refusal> {
        let View { tree, frame, .. } = view;
        if !tree.is_sound() || tree.has_next_section() || tree.is_limited() {
            return Err(Refusal::Malformed);
        }
        if tree.nodes.iter().any(Node::is_secret)
            || !tree.all_secret_ranges(frame.bytes).is_empty()
            || has_credential(view)
        {
            return Err(Refusal::Secret);
        }
        match view.extent().len() {
            0 => return Err(Refusal::Empty),
            1..=MAX_BYTES => {}
            bytes => return Err(Refusal::TooLong { bytes, largest_part: largest_part(view) }),
        }
        let reference = Reference::of(view);
        let planted = match task {
            Task::Mistake(seed) => Some(planter.plant(view, &reference, seed).ok_or(Refusal::NoMistake)?),
            Task::Decode | Task::Encode => None,
        };
        Ok(Worksheet { view, task, reference, planted })
    }
}

/// The messages of about the usual length, and then the others. The lengths take turns, so that neighbors cannot copy
/// sizes and offsets.
fn by_suitable_length<'v>(messages: &[View<'v>]) -> VecDeque<View<'v>> {
    let mut lengths =
        Vec::from_iter(messages.iter().map(|view| view.extent().len()).filter(|len| *len <= MAX_BYTES));
    lengths.sort_unstable();
    let usual = lengths.get(lengths.len() / 2).copied().unwrap_or(0);
    let tolerance = (usual / 16).max(5);
    let mut turns: HashMap<usize, usize> = HashMap::new();
    let mut ranked = Vec::new();
    for view in messages {
        let length = view.extent().len();
        let turn = turns.entry(length).or_default();
        *turn += 1;
        ranked.push((length.abs_diff(usual).saturating_sub(tolerance), *turn, *view));
    }
    ranked.sort_by_key(|(excess, turn, _)| (*excess, *turn));
    ranked.into_iter().map(|(.., view)| view).collect()
}

/// Whether a key, a value, a header or a string has a credential. Other views show these, but a sheet is handed out.
fn has_credential(view: View<'_>) -> bool {
    let tree = view.tree;
    let data = view.data();
    let shapes = Bindings::get().shapes();
    let content = |index: usize| match tree.nodes[index].kind() {
        Kind::Payload => tree.content(index, data).unwrap_or_default(),
        _ if tree.is_leaf(index) => data.slice(tree.nodes[index].secret_content(data)),
        _ => &[],
    };
    (0..tree.nodes.len()).any(|index| {
        if tree.nodes[index].is_builtin(builtin::HEADER_KEY) {
            // The name of a header says what its value is.
            let value = (index + 1..tree.nodes.len()).find(|next| tree.nodes[*next].kind().covers_bytes());
            let header = [content(index), b"=", value.map(content).unwrap_or_default()].concat();
            return shapes.has_credential(&header);
        }
        shapes.has_credential(content(index))
    })
}

/// The path of the first of the largest structures that fit on a sheet.
fn largest_part(view: View<'_>) -> Option<String> {
    let (tree, top) = (view.tree, view.part.unwrap_or(0));
    let fits = |index: &usize| {
        tree.nodes[*index].kind().is_container() && tree.nodes[*index].len() as usize <= MAX_BYTES
    };
    let largest = (top..tree.end(top)).rev().filter(fits).max_by_key(|index| tree.nodes[*index].len())?;
    Some(view.explainer().path(largest))
}
