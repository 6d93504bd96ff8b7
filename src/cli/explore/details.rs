//! Everything about the selected field: its value, where it is, its bytes and its documentation.

use super::opened::{Opened, Opener};
use kdissect::capture::diagnosis::Diagnosis;
use kdissect::inspect::explain::Explanation;
use kdissect::protocol::codec::hex;
use kdissect::protocol::layout::Kind;
use kdissect::render::message::tree::parts::line_of;
use kdissect::render::theme::Role;
use kdissect::support::escape;

/// Longer values are shortened.
const LONG_VALUE: u32 = 16 << 10;
/// The maximum number of bytes to show; the bytes pane has all of them.
const BYTES: usize = 16;

/// The indentation below headings.
pub const INDENT: &str = "  ";

/// A paragraph of the details.
pub type Paragraph = (Option<Role>, String);

/// The details of the selected field. `heading` describes the message, and is shown with its root and body.
pub fn details(opener: &Opener, opened: &Opened, heading: &str) -> Vec<Paragraph> {
    let Some(node) = opened.node() else { return Vec::new() };
    let is_short =
        opened.owned.tree.end(node) > node + 1 || opened.owned.tree.nodes[node].len() <= LONG_VALUE;
    let mut paragraphs = Vec::new();
    let is_about_flaw =
        opened.mistake() == Some(node) || opened.owned.tree.nodes[node].kind() == Kind::Diagnostic;
    if is_about_flaw && let Some(hint) = opened.diagnosis.as_ref().and_then(Diagnosis::words) {
        paragraphs.push((Some(Role::Diagnostic), format!("hint: {}", escape::line(&hint))));
    }
    if let Some(line) = line_of(opener.view(opened), node, is_short) {
        let details = line.details();
        paragraphs.push((Some(Role::Region(line.region)), line.title()));
        let value = if line.value.is_empty() { String::new() } else { format!("= {}", line.value) };
        paragraphs.push((Some(Role::Value), value));
        paragraphs.push((Some(Role::Location), bytes(opened)));
        paragraphs.extend(details.into_iter().map(|paragraph| (None, paragraph)));
    }
    if opened.selected == 0 || opened.body() == Some(node) {
        paragraphs.push((None, heading.to_owned()));
    }
    let mut explainer = opener.view(opened).explainer();
    let Explanation { steps, reasons } = explainer.explain(node);
    for (name, lines) in [("from bytes to value", steps), ("reasons for the encoding", reasons)] {
        if !lines.is_empty() {
            paragraphs.push((Some(Role::Heading), name.to_owned()));
            paragraphs.extend(lines.iter().map(|line| (None, format!("{INDENT}{}", escape::line(line)))));
        }
    }
    let path = explainer.path(node);
    if !path.is_empty() {
        paragraphs.push((Some(Role::Location), format!("path {}", escape::line(&path))));
    }
    paragraphs.retain(|(_, text)| !text.is_empty());
    paragraphs
}

/// Where the bytes of the selected field are, and the first of them.
fn bytes(opened: &Opened) -> String {
    let range = opened.selected_range();
    if range.is_empty() {
        return String::new();
    }
    let space = opened.space(range.start);
    let shown = |offset: u32| space.origin + u64::from(offset - space.start);
    let codec =
        space.codec.map_or_else(String::new, |codec| format!(" of the bytes decompressed with {codec}"));
    let place = match range.len() {
        1 => format!("byte {:#06x}{codec}", shown(range.start)),
        len => {
            format!("bytes {:#06x} to {:#06x}{codec}, {len} bytes", shown(range.start), shown(range.end - 1))
        }
    };
    if opened.is_secret(&range) {
        return format!("{place}: hidden (--show-secrets)");
    }
    let start = (range.start - space.start) as usize;
    let bytes = space.bytes.get(start..start + range.len()).unwrap_or_default();
    let more = if bytes.len() > BYTES { " …" } else { "" };
    format!("{place}: {}{more}", hex::pairs(&bytes[..bytes.len().min(BYTES)]))
}
