//! Where the bytes go, as a table and as JSON.
//!
//! ```text
//! 1 message, 215 bytes, 2 records
//! size and header   28  13 %  ████▌
//! names              7   3 %  █
//! ```

use std::io::{self, Write};

use super::svg::write_lines;
use crate::inspect::sizes::{Division, Purpose, Sizes};
use crate::render::json_writer::JsonText;
use crate::render::message::region::Region;
use crate::render::theme::{Role, Text, Theme};
use crate::support::budget::Budget;

/// The share that half a column of a bar stands for. The longest row then fits 80 columns.
const HALF_COLUMN: f64 = 0.015;
/// The purposes of decompressed bytes. Only the old formats have batch headers there, and only if they are malformed.
const UNCOMPRESSED: [Purpose; 6] = [
    Purpose::BatchHeaders,
    Purpose::RecordFraming,
    Purpose::Keys,
    Purpose::Values,
    Purpose::RecordHeaders,
    Purpose::NotDecoded,
];

/// How a purpose is shown.
struct RowStyle {
    label: &'static str,
    json_key: &'static str,
    role: Role,
}

fn style_of(purpose: Purpose) -> RowStyle {
    let (label, json_key, role) = match purpose {
        Purpose::SizeAndHeader => ("size and header", "sizeAndHeader", Role::Region(Region::Header)),
        Purpose::Names => ("names", "names", Role::Region(Region::RequestBody)),
        Purpose::OtherFields => ("other fields", "otherFields", Role::Region(Region::RequestBody)),
        Purpose::TaggedFields => ("tagged fields", "taggedFields", Role::Region(Region::TaggedFields)),
        Purpose::BatchHeaders => ("batch headers", "batchHeaders", Role::Region(Region::RecordBatch)),
        Purpose::RecordFraming => ("record framing", "recordFraming", Role::Region(Region::RecordBatch)),
        Purpose::Keys => ("keys", "keys", Role::Region(Region::Record)),
        Purpose::Values => ("values", "values", Role::Region(Region::Record)),
        Purpose::RecordHeaders => ("record headers", "recordHeaders", Role::Region(Region::Record)),
        Purpose::Compressed => ("compressed records", "compressedRecords", Role::Region(Region::Record)),
        Purpose::OtherTopics => ("other topics", "otherTopics", Role::Location),
        Purpose::NotDecoded => ("not decoded", "notDecoded", Role::Diagnostic),
    };
    RowStyle { label, json_key, role }
}

/// Writes the tables below their title.
pub(crate) fn write_text(out: &mut dyn Write, sizes: &Sizes, theme: &Theme) -> io::Result<()> {
    let mut text = Text::new();
    theme.paint(&mut text, Role::Heading, &title(sizes));
    text.push(b'\n');
    tables(&mut text, sizes, theme)?;
    theme.write(out, &text)
}

/// Writes the tables as a picture.
pub(crate) fn write_svg(out: &mut dyn Write, sizes: &Sizes, budget: &Budget) -> io::Result<()> {
    let mut text = Text::new();
    tables(&mut text, sizes, &Theme::for_pictures())?;
    write_lines(out, &title(sizes), budget, |sink| sink(&text))
}

fn title(sizes: &Sizes) -> String {
    let mut parts = Vec::new();
    if sizes.messages > 0 || sizes.stored_batches == 0 {
        parts.push(counted(sizes.messages, "message", "messages"));
    }
    if sizes.stored_batches > 0 {
        parts.push(counted(sizes.stored_batches, "stored batch", "stored batches"));
    }
    parts.push(counted(sizes.wire.total(), "byte", "bytes"));
    parts.push(counted(sizes.wire.records, "record", "records"));
    parts.join(", ")
}

fn tables(text: &mut Text, sizes: &Sizes, theme: &Theme) -> io::Result<()> {
    let Sizes { wire, uncompressed, .. } = sizes;
    if wire.total() == 0 {
        return Ok(());
    }
    // The usual rows are always there, so that two tables can be compared line by line.
    let is_rare =
        |purpose| matches!(purpose, Purpose::Compressed | Purpose::OtherTopics | Purpose::NotDecoded);
    let mut purposes = Purpose::ALL.to_vec();
    purposes.retain(|purpose| !is_rare(*purpose) || wire.bytes(*purpose) > 0);
    let columns = Columns {
        label: purposes.iter().map(|purpose| style_of(*purpose).label.len()).max().unwrap_or(0),
        bytes: wire.total().max(uncompressed.total()).to_string().len(),
    };
    table(text, wire, &purposes, columns, theme)?;
    if uncompressed.total() == 0 {
        return Ok(());
    }
    let ratio = uncompressed.total() as f64 / wire.bytes(Purpose::Compressed) as f64;
    let heading = format!(
        "{}, {} uncompressed, ratio {ratio:.1}",
        counted(uncompressed.records, "compressed record", "compressed records"),
        counted(uncompressed.total(), "byte", "bytes"),
    );
    text.push(b'\n');
    theme.paint(text, Role::Heading, &heading);
    text.push(b'\n');
    let is_rare = |purpose| matches!(purpose, Purpose::BatchHeaders | Purpose::NotDecoded);
    let mut purposes = UNCOMPRESSED.to_vec();
    purposes.retain(|purpose| !is_rare(*purpose) || uncompressed.bytes(*purpose) > 0);
    table(text, uncompressed, &purposes, columns, theme)
}

/// The widths that both tables have.
#[derive(Clone, Copy)]
struct Columns {
    label: usize,
    bytes: usize,
}

fn table(
    text: &mut Text,
    division: &Division,
    purposes: &[Purpose],
    columns: Columns,
    theme: &Theme,
) -> io::Result<()> {
    let Columns { label: label_width, bytes: bytes_width } = columns;
    for purpose in purposes {
        let RowStyle { label, role, .. } = style_of(*purpose);
        let bytes = division.bytes(*purpose);
        let share = share(bytes, division.total());
        write!(text, "{label:label_width$}  {bytes:bytes_width$} {:>5}", percent(share))?;
        let halves = (share / HALF_COLUMN).round() as usize;
        if halves > 0 {
            text.extend_from_slice(b"  ");
            theme.paint(text, role, &("█".repeat(halves / 2) + &"▌".repeat(halves % 2)));
        }
        text.push(b'\n');
    }
    conclusion(text, division)
}

/// Writes the share of the payload, and the overhead for each record.
fn conclusion(text: &mut Text, division: &Division) -> io::Result<()> {
    let Some(overhead) = division.overhead_per_record() else { return Ok(()) };
    let has = |purpose| division.bytes(purpose) > 0;
    let payload = if has(Purpose::Compressed) {
        "Keys, values, record headers and compressed records"
    } else {
        "Keys, values and record headers"
    };
    let whole = match (has(Purpose::OtherTopics), has(Purpose::NotDecoded)) {
        (false, false) => "",
        (false, true) => " of the decoded bytes",
        (true, false) => " of the bytes without other topics",
        (true, true) => " of the decoded bytes without other topics",
    };
    let share = percent(share(division.payload(), division.payload() + division.overhead()));
    let separator = if whole.is_empty() && !has(Purpose::Compressed) { ' ' } else { '\n' };
    // A large batch leaves little for each record.
    let digits = usize::from(overhead < 10.0);
    writeln!(
        text,
        "{payload} are {share}{whole}.{separator}The rest is {overhead:.digits$} bytes for each record."
    )
}

fn share(part: u64, whole: u64) -> f64 {
    part as f64 / whole.max(1) as f64
}

/// A share that is rounded, but not to nothing or to everything.
fn percent(share: f64) -> String {
    let rounded = (100.0 * share).round();
    if rounded == 0.0 && share > 0.0 {
        "<1 %".to_owned()
    } else if rounded == 100.0 && share < 1.0 {
        ">99 %".to_owned()
    } else {
        format!("{rounded} %")
    }
}

fn counted(number: u64, one: &str, several: &str) -> String {
    format!("{number} {}", if number == 1 { one } else { several })
}

/// Writes one object, which has all purposes.
pub(crate) fn write_json(out: &mut dyn Write, sizes: &Sizes) -> io::Result<()> {
    let mut json = JsonText::new(out);
    json.open(b'{')?;
    json.key("messages")?;
    json.unsigned(sizes.messages)?;
    json.key("storedBatches")?;
    json.unsigned(sizes.stored_batches)?;
    members(&mut json, &sizes.wire, &Purpose::ALL)?;
    json.key("uncompressed")?;
    json.open(b'{')?;
    members(&mut json, &sizes.uncompressed, &UNCOMPRESSED)?;
    json.close(b'}')?;
    json.close(b'}')?;
    json.end_line()
}

fn members(json: &mut JsonText<impl Write>, division: &Division, purposes: &[Purpose]) -> io::Result<()> {
    json.key("bytes")?;
    json.unsigned(division.total())?;
    json.key("records")?;
    json.unsigned(division.records)?;
    json.key("overheadPerRecord")?;
    match division.overhead_per_record() {
        Some(overhead) => json.float(overhead)?,
        None => json.null()?,
    }
    json.key("parts")?;
    json.open(b'{')?;
    for purpose in purposes {
        json.key(style_of(*purpose).json_key)?;
        json.open(b'{')?;
        json.key("bytes")?;
        json.unsigned(division.bytes(*purpose))?;
        json.key("share")?;
        json.float(share(division.bytes(*purpose), division.total()))?;
        json.close(b'}')?;
    }
    json.close(b'}')
}
