//! Edits. An edit of bytes does just what it says. All others keep a well-formed frame well-formed.

mod form;
mod patch;
mod structure;
mod value;
mod version;

use serde::{Deserialize, Serialize};

pub use form::Form;
pub(super) use patch::{length_of, reseal};

use super::secrets::{Byte, Mark, Source, is_valid};
use super::{Decoded, Draft, Reading};
use crate::inspect::matching::repair::Repaired;
use crate::protocol::codec::hex;
use crate::protocol::schema::Bindings;
use patch::Patch;

/// A change of a draft. Fields are named by their paths.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase", deny_unknown_fields)]
pub enum Edit {
    /// Replaces, inserts or deletes bytes.
    Bytes {
        /// The offset of the first.
        at: usize,
        /// The number of bytes to delete.
        delete: usize,
        /// The bytes to insert.
        hex: String,
    },
    /// Sets a number, a bool, a uuid, or the text of a string or bytes.
    Value {
        /// The field.
        path: String,
        /// The value. A number can be given by its name.
        text: String,
    },
    /// Sets the content of a string or bytes.
    Content {
        /// The field.
        path: String,
        /// The content.
        hex: String,
    },
    /// Makes a field null, or gives a null field an empty value.
    Null {
        /// The field.
        path: String,
        /// Whether it is null afterwards.
        null: bool,
    },
    /// Appends an element to an array, or a record to a batch.
    Add {
        /// The array or batch.
        path: String,
    },
    /// Removes an element or a record.
    Remove {
        /// The element or record.
        path: String,
    },
    /// Encodes the same values in another version.
    Version {
        /// The version.
        version: i16,
    },
    /// Decodes the same bytes as something else.
    Reading {
        /// What they are.
        reading: Reading,
    },
}

/// The result of an edit.
#[derive(Serialize, Debug)]
pub struct Edited {
    /// The new draft.
    pub draft: Draft,
    /// What the edit did besides, such as the fields that another version lacks.
    pub notes: Vec<String>,
}

impl Edited {
    /// The draft with the bytes of a repair.
    ///
    /// # Errors
    /// If it exceeds the limits of the playground.
    pub fn of_repair(old: &Decoded<'_>, repaired: Repaired) -> Result<Edited, String> {
        let mut notes = Vec::new();
        if repaired.has_defaults() {
            notes.push("A field that was missing has its default.".to_owned());
        }
        let marked = old.draft.marked();
        let (written, rest) = marked.split_at(repaired.replaces.min(marked.len()));
        let edits = repaired.edits(&Byte::values(written));
        // What one edit takes from a secret, another one can insert.
        let moved = edits.iter().map(|[before, _]| Byte::mark_of(&written[before.clone()])).max();
        let moved = moved.unwrap_or(Mark::Shown);
        let mut bytes = Vec::new();
        let mut at = 0;
        for [before, after] in edits {
            bytes.extend(&written[at..before.start]);
            let new = &repaired.bytes[after];
            // As typed bytes, the lengths among them show again.
            bytes.extend(if moved == Mark::Shown { Byte::all(new, moved) } else { Byte::typed(new, moved) });
            at = before.end;
        }
        bytes.extend(rest);
        Ok(Edited { draft: Draft::edited(bytes, old.draft.reading)?, notes })
    }
}

impl Edit {
    /// Applies it to a draft.
    ///
    /// # Errors
    /// If there is no such field, the value does not fit it, or the edit would make the frame malformed.
    pub fn apply(&self, draft: &Draft) -> Result<Edited, String> {
        let draft = match self {
            Edit::Bytes { at, delete, hex } => splice(draft, *at, *delete, &from_hex(hex)?)?,
            Edit::Reading { reading } => Draft::edited(draft.marked(), *reading)?,
            Edit::Version { version } => return version::convert(&draft.decode()?, *version),
            Edit::Value { path, text } => {
                let old = draft.decode()?;
                let index = old.find(path)?;
                // A malformed frame cannot be converted, and its version may be what is wrong with it.
                if form::is_version(&old, index) && old.tree.is_sound() {
                    let version = text.trim().parse().map_err(|_| "Expected the number of a version.")?;
                    return version::convert(&old, version);
                }
                patched(&old, index, |patch| value::set_text(patch, index, text))?
            }
            Edit::Content { path, hex } => {
                at_field(draft, path, |patch, index| value::set_content(patch, index, &from_hex(hex)?))?
            }
            Edit::Null { path, null } => {
                at_field(draft, path, |patch, index| structure::set_null(patch, index, *null))?
            }
            Edit::Add { path } => at_field(draft, path, structure::add)?,
            Edit::Remove { path } => {
                let old = draft.decode()?;
                let index = old.find(path)?;
                patched(&old, 0, |patch| structure::remove(patch, index))?
            }
        };
        Ok(Edited { draft, notes: Vec::new() })
    }
}

pub(super) fn from_hex(text: &str) -> Result<Vec<u8>, String> {
    let digits: Vec<u8> = text.bytes().filter(|byte| !byte.is_ascii_whitespace()).collect();
    hex::parse(&digits).ok_or_else(|| "Expected pairs of hex digits, such as 00 ff.".to_owned())
}

fn splice(draft: &Draft, at: usize, delete: usize, new: &[u8]) -> Result<Draft, String> {
    let mut bytes = draft.marked();
    let end = at.checked_add(delete).filter(|end| *end <= bytes.len());
    let end = end.ok_or_else(|| format!("The frame ends after {} bytes.", bytes.len()))?;
    let mark = if ends_credential(&draft.bytes[..at], new) {
        Mark::Lasting
    } else if delete > 0 {
        Byte::mark_of(&bytes[at..end])
    } else if at > 0 && at < bytes.len() {
        bytes[at - 1].mark.min(bytes[at].mark)
    } else {
        Mark::Shown
    };
    let mut typed = Byte::typed(new, mark);
    if delete == new.len() && is_valid(&draft.decode()?.tree) {
        typed.iter_mut().for_each(|byte| byte.source = Source::Overwritten);
    }
    bytes.splice(at..end, typed);
    Draft::edited(bytes, draft.reading)
}

/// Whether typed bytes are a credential, or continue one in the text before them. The page types one byte at a time.
fn ends_credential(before: &[u8], typed: &[u8]) -> bool {
    let shapes = Bindings::get().shapes();
    let text = before.rsplit(u8::is_ascii_control).next().unwrap_or_default();
    let is_text = !typed.iter().any(u8::is_ascii_control);
    shapes.has_credential(typed) || is_text && shapes.has_credential(&[text, typed].concat())
}

fn at_field(
    draft: &Draft,
    path: &str,
    change: impl FnOnce(&mut Patch<'_>, usize) -> Result<(), String>,
) -> Result<Draft, String> {
    let old = draft.decode()?;
    let index = old.find(path)?;
    patched(&old, index, |patch| change(patch, index))
}

/// Makes a change, and checks by decoding that the node at `target` has become what it should.
fn patched(
    old: &Decoded<'_>,
    target: usize,
    change: impl FnOnce(&mut Patch<'_>) -> Result<(), String>,
) -> Result<Draft, String> {
    let mut patch = Patch::new(old);
    change(&mut patch)?;
    let draft = Draft::edited(patch.rebuilt(0)?, old.draft.reading)?;
    if old.tree.is_sound() {
        let new = draft.decode()?;
        if !new.tree.is_sound() {
            return Err("This would make the frame malformed. To see how, change its bytes.".to_owned());
        }
        let (found, wanted) = (new.find(&old.paths[target]), Byte::values(&patch.rebuilt(target)?));
        let is_bits = !old.tree.nodes[target].kind().covers_bytes();
        if !is_bits && !found.is_ok_and(|found| new.tree.nodes[found].bytes(new.data()) == wanted) {
            return Err("The result would be read as other fields. To see how, change the bytes.".to_owned());
        }
    }
    Ok(draft)
}
