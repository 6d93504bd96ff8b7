//! A message as the documentation shows it: title line, byte layout, object tree.

use std::io::{self, Write};

use super::byte_layout::write_byte_layout;
use super::region::Region;
use super::tree::parts::line_of;
use super::tree::write_tree;
use crate::protocol::layout::Kind;
use crate::protocol::schema::Direction;
use crate::render::text::bytes_counted;
use crate::render::theme::{Role, Text, Theme};
use crate::render::{Options, View};

/// Writes a message: title line, byte layout, object tree.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_message(
    out: &mut dyn Write,
    view: View<'_>,
    options: &Options,
    theme: &Theme,
) -> io::Result<()> {
    write_title(out, view, theme)?;
    if let Some(summary) = view.summary {
        let mut line = summary.clone();
        line.push(b'\n');
        theme.write(out, &line)?;
    }
    out.write_all(b"\n")?;
    write_byte_layout(out, view, options, theme)?;
    out.write_all(b"\n")?;
    let mut heading = Vec::new();
    theme.paint(&mut heading, Role::Heading, "object tree");
    heading.push(b'\n');
    out.write_all(&heading)?;
    write_tree(out, view, options, theme)
}

/// Writes the title line.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_title(out: &mut dyn Write, view: View<'_>, theme: &Theme) -> io::Result<()> {
    let mut line = Text::new();
    theme.paint(&mut line, Role::Heading, &title(view));
    line.push(b'\n');
    theme.write(out, &line)
}

/// `DescribeTransactionsRequest v0`, or `RecordBatch v2 in ProduceRequest v11` for a part.
pub(crate) fn name(view: View<'_>) -> String {
    let root = &view.tree.nodes[0];
    debug_assert_eq!(root.kind(), Kind::Message);
    let name = &view.tree.field_of(root).name;
    let message = match view.heading.api_version {
        Some(version) => format!("{name} v{version}"),
        None => name.to_string(),
    };
    match view.part.and_then(|part| line_of(View { part: None, ..view }, part, false)) {
        Some(line) => format!("{} in {message}", line.full_name()),
        None => message,
    }
}

/// `DescribeTransactionsRequest v0, request header v2, 18 bytes on the wire`.
pub fn title(view: View<'_>) -> String {
    let heading = view.heading;
    let mut parts = vec![name(view)];
    if view.part.is_some() {
        return format!("{}, {}", parts[0], bytes_counted(view.extent().len() as u64));
    }
    if let Some(version) = heading.header_version {
        parts.push(format!("{} header v{version}", heading.direction.word()));
    } else if view.tree.is_body() {
        parts.push("body alone".to_owned());
    } else if let (Direction::Request, Some(key)) = (heading.direction, heading.api_key) {
        parts.push(format!("API key {key}"));
    }
    let there = view.frame.bytes.len();
    let bytes = |count: usize| bytes_counted(count as u64);
    let size = view.frame.size().filter(|_| view.show_secrets || !view.tree.hides_size());
    let whole = size.and_then(|size| usize::try_from(size).ok()).map(|size| size + 4);
    parts.push(match whole {
        Some(whole) if whole > there => format!("{there} of {} on the wire", bytes(whole)),
        _ if view.tree.is_body() || view.tree.payload().is_some() => bytes(there),
        _ if !view.frame.sized => format!("{} without the size field", bytes(there)),
        _ => format!("{} on the wire", bytes(there)),
    });
    parts.join(", ")
}

/// The legend of regions; empty without colors.
pub fn legend(theme: &Theme) -> Vec<u8> {
    let mut line = Text::new();
    if theme.is_colored() {
        let names: usize = Region::ALL.iter().map(|region| region.name().len()).sum();
        let is_narrow = theme.width().is_some_and(|width| width < names + 2 * Region::ALL.len());
        for (index, region) in Region::ALL.into_iter().enumerate() {
            if index > 0 {
                line.extend_from_slice(if is_narrow { b" " } else { b"  " });
            }
            theme.paint(&mut line, Role::Bytes(region), region.name());
        }
        line.push(b'\n');
    }
    theme.render(&line)
}
