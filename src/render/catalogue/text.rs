//! The catalogue of APIs as text: a table of all, or of the versions of one.

use std::io::{self, Write};

use crate::protocol::schema::{Overview, VersionOverview};
use crate::render::table::{Cell, Table};
use crate::render::theme::{Role, Text, Theme};
use crate::support::escape;

/// The placeholder for empty cells.
const NOTHING: &str = "-";

/// Writes all APIs, one per line.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_apis(out: &mut dyn Write, apis: &[Overview], theme: &Theme) -> io::Result<()> {
    let mut table = Table::new(["key", "API", "versions", "flexible", "headers", "since", "listeners", ""]);
    let mut reasons: Vec<&str> = Vec::new();
    for api in apis {
        let exceptions = api.versions.iter().filter_map(|version| version.header_reason);
        let before = reasons.len();
        reasons.extend(exceptions);
        reasons.dedup();
        let exception = if reasons.len() > before { "*" } else { "" };
        let newest = api.versions.last();
        table.push([
            Cell::right(api.key.to_string()),
            Cell::of(Role::Heading, &api.name),
            Cell::plain(api.range().to_string()),
            Cell::plain(api.flexible_from.map_or(NOTHING.to_owned(), |version| format!("{version}+"))),
            Cell::plain(newest.map_or(NOTHING.to_owned(), |newest| headers(newest) + exception)),
            Cell::plain(api.first_release.unwrap_or(NOTHING).to_owned()),
            Cell::plain(if api.listeners.is_empty() { NOTHING.to_owned() } else { api.listeners.join(", ") }),
            Cell::of(Role::Note, &marks(api)),
        ]);
    }
    out.write_all(&table.text(theme))?;
    let mut text = Text::new();
    for reason in reasons {
        theme.paint(&mut text, Role::Doc, &format!("* {reason}"));
        text.push(b'\n');
    }
    theme.write(out, &text)
}

/// Writes an API: its purpose, and one line per version. `width` is the width of text in columns.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_api(out: &mut dyn Write, api: &Overview, width: usize, theme: &Theme) -> io::Result<()> {
    let mut text = Text::new();
    theme.paint(&mut text, Role::Heading, &format!("{}, API key {}", api.name, api.key));
    text.push(b'\n');
    for row in api.about.iter().flat_map(|about| textwrap::wrap(about, width.max(40))) {
        text.extend_from_slice(escape::line(&row).as_bytes());
        text.push(b'\n');
    }
    if !api.listeners.is_empty() {
        writeln!(text, "listeners: {}", escape::line(&api.listeners.join(", ")))?;
    }
    if let Some(kip) = api.kip {
        writeln!(text, "introduced by: KIP-{kip}")?;
    }
    if let Some(release) = api.removed_in {
        theme.paint(&mut text, Role::Note, &format!("removed in {release}"));
        text.push(b'\n');
    }
    text.push(b'\n');
    let mut table = Table::new(["version", "since", "dropped", "flexible", "headers", "change", ""]);
    let mut reasons: Vec<&str> = Vec::new();
    for version in &api.versions {
        reasons.extend(version.header_reason);
        reasons.dedup();
        let exception = if version.header_reason.is_some() { "*" } else { "" };
        table.push([
            Cell::right(version.version.to_string()),
            Cell::plain(version.first_release.unwrap_or(NOTHING).to_owned()),
            Cell::of(Role::Note, version.dropped_in.filter(|_| api.removed_in.is_none()).unwrap_or_default()),
            Cell::plain(if version.flexible { "yes" } else { "no" }.to_owned()),
            Cell::plain(headers(version) + exception),
            Cell::plain(version.change.unwrap_or(NOTHING).to_owned()),
            Cell::of(Role::Note, &version_marks(version)),
        ]);
    }
    theme.write(out, &text)?;
    out.write_all(&table.text(theme))?;
    text.clear();
    for reason in reasons {
        theme.paint(&mut text, Role::Doc, &format!("* {reason}"));
        text.push(b'\n');
    }
    theme.write(out, &text)
}

/// The versions of the headers of request and response.
fn headers(version: &VersionOverview) -> String {
    format!("{}/{}", version.request_header, version.response_header)
}

fn marks(api: &Overview) -> String {
    let removed = api.removed_in.map(|release| format!("removed in {release}"));
    let newest = api.versions.last().filter(|newest| newest.unstable);
    let unstable = newest.map(|newest| format!("v{} is unstable", newest.version));
    removed.into_iter().chain(unstable).collect::<Vec<_>>().join(", ")
}

fn version_marks(version: &VersionOverview) -> String {
    // A removed version need not be called deprecated.
    match version {
        VersionOverview { unstable: true, .. } => "unstable".to_owned(),
        VersionOverview { deprecated: true, dropped_in: None, .. } => "deprecated".to_owned(),
        _ => String::new(),
    }
}
