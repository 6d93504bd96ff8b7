//! The byte grid: a table with sixteen bytes per row. The classes of a cell are its region and the fields
//! that it belongs to.

use maud::{Markup, html};

use super::Section;
use crate::protocol::layout::Kind;
use crate::render::message::html::class;
use crate::render::message::html::escape::Escaped;
use crate::render::text::bytes_counted;

/// The number of bytes per row.
const ROW: usize = 16;

/// A cell of the grid.
struct Cell {
    /// The byte; `None` if it is secret.
    byte: Option<u8>,
    /// The classes for its region and fields, and for the ends of its own field.
    classes: String,
    /// The names of the field and the region.
    title: String,
}

/// The heading and the table.
pub fn grid(section: &Section<'_>) -> Markup {
    let (id, cells) = (format!("{}-bytes", section.id), cells(section));
    let hex = |cell: &Cell| cell.byte.map_or_else(|| "**".to_owned(), |byte| format!("{byte:02x}"));
    let letter = |cell: &Cell| match cell.byte {
        Some(byte @ b' '..=b'~') => char::from(byte),
        Some(_) => '.',
        None => '*',
    };
    html! {
        h3 id=(id) { "byte layout (" (bytes_counted(cells.len() as u64)) ", " (ROW) " bytes per row)" }
        div.grid { table aria-labelledby=(id) {
            thead { tr {
                th scope="col" { span.unseen { "offset" } }
                @for column in 0..ROW { th scope="col" { (format!("{column:X}")) } }
                th.ascii scope="col" { span.unseen { "ASCII" } }
            } }
            tbody { @for (row, cells) in cells.chunks(ROW).enumerate() {
                "\n"
                tr {
                    th scope="row" { (format!("{:04x}", row * ROW)) }
                    @for cell in cells { td class=(cell.classes) title=(Escaped(&cell.title)) { (hex(cell)) } }
                    @for _ in cells.len()..ROW { td {} }
                    td.ascii { @for cell in cells { span class=(cell.classes) { (letter(cell)) } } }
                }
            } }
        } }
    }
}

fn cells(section: &Section<'_>) -> Vec<Cell> {
    let mut cells = Vec::with_capacity(section.view.frame.bytes.len());
    let secrets = section.view.tree.secret_ranges(section.view.frame.bytes);
    for (index, line) in section
        .lines
        .iter()
        .enumerate()
        .filter(|(_, line)| line.leaf && section.view.tree.nodes[line.node].is_in_frame())
    {
        let mut classes = class(line.region).to_owned();
        for ancestor in &section.ancestors[index] {
            classes.push_str(&format!(" f{ancestor}"));
        }
        // Lines below a leaf that describe some of its bits have no bytes of their own.
        let below =
            (index + 1..section.lines.len()).take_while(|line| section.ancestors[*line].contains(&index));
        let nodes = &section.view.tree.nodes;
        for bits in below.filter(|line| nodes[section.lines[*line].node].kind() == Kind::Bits) {
            classes.push_str(&format!(" f{bits}"));
        }
        classes.push_str(&format!(" b{index}"));
        let title = format!("{}, {}", line.indexed_name(), line.region.name());
        let node = &section.view.tree.nodes[line.node];
        for place in node.start() as usize..node.stop() as usize {
            let next = secrets.partition_point(|secret| secret.end <= place);
            let is_secret = secrets.get(next).is_some_and(|secret| secret.contains(&place));
            let byte = section.view.frame.bytes.get(place).copied().filter(|_| !is_secret);
            let first = if place == node.start() as usize { " first" } else { "" };
            let last = if place + 1 == node.stop() as usize { " last" } else { "" };
            cells.push(Cell { byte, classes: format!("{classes}{first}{last}"), title: title.clone() });
        }
    }
    cells
}
