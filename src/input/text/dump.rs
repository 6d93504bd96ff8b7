//! Dumps: rows of bytes with offsets, as `xxd`, `hexdump`, `od`, tcpdump, debuggers and libraries print them.
//!
//! Every row must begin where the previous one ends. This tells offsets from bytes, finds the end of the bytes
//! before the column of characters, and detects lines that were lost in a paste.

mod base;
pub(super) mod listing;
mod row;
mod shown;
pub(super) mod table;
#[cfg(test)]
mod tests;
mod words;

use self::table::Table;
use super::decoded::Found;
use super::directions::Directions;
use super::packets::link_type;
use super::place::PlacedError;

/// The dumps of a text.
#[derive(Default)]
pub(super) struct Dumps {
    pub found: Vec<Found>,
    /// The text with spaces in place of the dumps. Empty if nothing else in it can matter.
    pub rest: String,
    /// Whether they are only a few lines in a long text, such as examples in a manual.
    pub are_few: bool,
}

/// Finds the dumps in a text. Returns `None` if there are none.
///
/// # Errors
/// If a row is damaged or missing.
pub(super) fn read(text: &str) -> Result<Option<Dumps>, PlacedError> {
    if let Some(bytes) = words::read(text)? {
        return Ok(Some(Dumps { found: vec![Found::new(0, bytes)], ..Dumps::default() }));
    }
    let Some(table) = table::read(text)? else { return Ok(None) };
    // The text around packets describes them.
    if table.sections.iter().any(|section| link_type(&section.bytes).is_some()) {
        return Ok(Some(Dumps { found: sections(table), ..Dumps::default() }));
    }
    let rest = without_rows(text, &table);
    let are_few = table.covered * 16 < text.len();
    let found = if table.chunks.len() > table.sections.len() { interleaved(&table) } else { sections(table) };
    Ok(Some(Dumps { found, rest, are_few }))
}

fn sections(table: Table) -> Vec<Found> {
    let usable =
        table.sections.into_iter().filter(|section| section.is_usable() && !section.bytes.is_empty());
    let found = usable.map(|section| Found {
        cut: section.cut,
        time: section.time,
        may_continue: true,
        ..Found::new(section.at, section.bytes)
    });
    found.collect()
}

/// The messages of dumps whose rows alternate, as the two directions of a connection do.
fn interleaved(table: &Table) -> Vec<Found> {
    let mut directions = Directions::default();
    let mut done = vec![0; table.sections.len()];
    for (section, length) in &table.chunks {
        let bytes = &table.sections[*section].bytes[done[*section]..][..*length];
        done[*section] += length;
        if table.sections[*section].is_usable() {
            directions.push(*section, bytes);
        }
    }
    Found::of_directions(&directions)
}

/// Replaces the dumps of a text with spaces, so that all positions remain the same.
fn without_rows(text: &str, table: &Table) -> String {
    let mut rest = String::with_capacity(text.len());
    for section in table.sections.iter().filter(|section| section.is_usable() || section.follows_omission) {
        let start = section.at.max(rest.len());
        rest.push_str(&text[rest.len()..start]);
        if section.end > start {
            // The sign keeps the text before the dump apart from the text after it.
            rest.push('!');
            rest.extend(std::iter::repeat_n(' ', section.end - start - 1));
        }
    }
    rest.push_str(&text[rest.len()..]);
    rest
}
