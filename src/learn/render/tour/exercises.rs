//! The exercises of a tour with their bytes and answers, for all formats.

use std::io;
use std::ops::Range;

use super::TourView;
use super::excerpt::{Row, rows_of_fields};
use super::skips::{ShownFields, skipped};
use crate::inspect::explain::Explanation;
use crate::learn::playground::{Decoded, Exercise, Replacement, catalogue};
use crate::learn::tour::Field;
use crate::protocol::codec::hex;
use crate::protocol::schema::Direction;
use crate::render::View;
use crate::render::message::region::Region;
use crate::render::text::bytes_counted;
use crate::support::value_text::ValueText;

/// The paragraph above the exercises.
pub const INSTRUCTIONS: &str = "For each task, name the fields that you change, and write their new bytes in \
    hexadecimal. You need not work out the lengths and checksums that change as a result; the answer lists them.";
/// Bytes per row, if they are not divided into fields.
const ROW: usize = 8;
/// An answer repeats up to this number of old bytes, and only counts more.
const MAX_REPEATED: usize = 8;

/// An exercise as it is printed.
pub struct Sheet {
    pub exercise: &'static Exercise,
    /// `Exercise 1: Repair a string`.
    pub title: String,
    /// The message: `Heartbeat request v4, 92 bytes`.
    pub caption: String,
    pub direction: Direction,
    pub rows: Vec<Row>,
    /// The lists of changes: the solution, and what follows from it, if anything does.
    pub answer: Vec<Changes>,
}

/// A list of changes in an answer.
pub struct Changes {
    /// The line above it.
    pub lead: &'static str,
    /// The path of each field, and what to do: `replace 05 at 0x000d with 04`.
    pub items: Vec<(String, String)>,
}

/// Returns the exercises of a tour.
pub fn sheets(view: TourView<'_>) -> io::Result<Vec<Sheet>> {
    let exercises = Exercise::all().iter().filter(|exercise| exercise.tour == view.tour.name);
    (1..)
        .zip(exercises)
        .map(|(number, exercise)| sheet(view, number, exercise).map_err(io::Error::other))
        .collect()
}

fn sheet(view: TourView<'_>, number: usize, exercise: &'static Exercise) -> Result<Sheet, String> {
    let start = exercise.start()?.decode()?;
    let (bytes, shown) = (&start.draft.bytes, exercise.shown()?);
    let message = view.tour.messages.get(exercise.message - 1).ok_or("The tour has no such message.")?;
    let replacements = exercise.answer()?;
    let changes = |lead, is_consequence| {
        let wanted = replacements.iter().filter(|one| one.is_consequence == is_consequence);
        Changes { lead, items: wanted.map(|one| (one.path.clone(), instruction(one, bytes))).collect() }
    };
    let mut answer = vec![
        changes("The change, with offsets as in the task:", false),
        changes("What changes with it:", true),
    ];
    answer.retain(|changes| !changes.items.is_empty());
    Ok(Sheet {
        exercise,
        title: format!("Exercise {number}: {}", exercise.title),
        caption: format!("{}, {}", message.title(), bytes_counted(bytes.len() as u64)),
        direction: start.heading.direction,
        // The names of misread fields would mislead, and the right ones would give the answer away.
        rows: if exercise.is_misread()? { rows_of_bytes(bytes, &shown) } else { named_rows(&start, &shown) },
        answer,
    })
}

/// A row for each field that begins in one of the ranges.
fn named_rows(start: &Decoded<'_>, shown: &[Range<usize>]) -> Vec<Row> {
    let is_shown = |node: &usize| shown.iter().any(|range| range.contains(&start.range(*node).start));
    let fields = Vec::from_iter(start.fields().filter(is_shown).map(|node| field(node, &start.paths[node])));
    let shown_fields = ShownFields::new(&start.tree, fields.iter().map(|field| field.node).collect());
    let view = View::new(&start.tree, start.frame(), &start.heading, catalogue());
    rows_of_fields(view, &fields, Some(&shown_fields), usize::MAX)
}

/// Divides a path into the structure and the name. A length stays with the name of what it counts.
fn field(node: usize, path: &str) -> Field {
    let counted = [".length", ".count"].iter().find_map(|end| path.strip_suffix(end));
    // The length of a record is one of its fields.
    let named = counted.filter(|counted| !counted.ends_with(']')).unwrap_or(path);
    let (parent, name) = named.rfind('.').map_or(("", path), |dot| (&path[..dot], &path[dot + 1..]));
    Field { node, parent: parent.to_owned(), name: name.to_owned() }
}

/// Rows as in a hex dump.
fn rows_of_bytes(bytes: &[u8], shown: &[Range<usize>]) -> Vec<Row> {
    let letter = |byte: &u8| if matches!(byte, b' '..=b'~') { char::from(*byte) } else { '.' };
    let gap = |length: usize| (length > 0).then(|| skipped(length as u64));
    let (mut rows, mut end) = (Vec::new(), 0);
    for range in shown {
        for (start, chunk) in range.clone().step_by(ROW).zip(bytes[range.clone()].chunks(ROW)) {
            rows.push(Row {
                skipped_before: gap(start - end),
                skipped_after: None,
                parent: None,
                is_nested: false,
                node: 0,
                region: Region::Frame,
                offset: format!("{start:04x}"),
                bytes: chunk.iter().copied().map(Some).collect(),
                has_more: false,
                name: String::new(),
                type_name: String::new(),
                doc: String::new(),
                value: ValueText::of(&String::from_iter(chunk.iter().map(letter))),
                explanation: Explanation::default(),
            });
            end = start + chunk.len();
        }
    }
    if let Some(last) = rows.last_mut() {
        last.skipped_after = gap(bytes.len() - end);
    }
    rows
}

fn instruction(Replacement { old, new, .. }: &Replacement, bytes: &[u8]) -> String {
    let (at, new) = (format!("at {:#06x}", old.start), hex::pairs(new));
    let old = match &bytes[old.clone()] {
        [] => return format!("insert {new} {at}"),
        long if long.len() > MAX_REPEATED => format!("the {} bytes", long.len()),
        short => hex::pairs(short),
    };
    if new.is_empty() { format!("delete {old} {at}") } else { format!("replace {old} {at} with {new}") }
}
