//! The catalogue of APIs as text: a table of all, or of the versions of one.

use std::io::{self, Write};

use crate::protocol::schema::{Overview, VersionOverview};
use crate::render::Options;
use crate::render::message::repair::wrapped;
use crate::render::table::{Cell, Table};
use crate::render::theme::{Role, Text, Theme};
use crate::support::escape;

/// The placeholder for empty cells.
const NOTHING: &str = "-";

/// The lines below the list of APIs. They say what it has no room for.
const LEGEND: [&str; 2] = [
    "flex: the first flexible version. both: on brokers and on controllers.",
    "Request and response headers are v2 and v1 if flexible, otherwise v1 and v0.",
];

/// The maximum width of the columns before the change of a version.
const BEFORE_CHANGE: usize = 45;

/// Writes all APIs, one per line of at most 80 columns.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_apis(out: &mut dyn Write, apis: &[Overview], theme: &Theme) -> io::Result<()> {
    let mut table = Table::new(["key", "API", "versions", "flex", "since", "listeners"]);
    let mut unstable = Vec::new();
    let mut reasons: Vec<&str> = Vec::new();
    for api in apis {
        let exceptions = api.versions.iter().filter_map(|version| version.header_reason);
        let before = reasons.len();
        reasons.extend(exceptions);
        reasons.dedup();
        let exception = if reasons.len() > before { "*" } else { "" };
        if let Some(newest) = api.versions.last().filter(|newest| newest.unstable) {
            unstable.push(format!("{} v{} is unstable.", escape::line(&api.name), newest.version));
        }
        table.push([
            Cell::right(api.key.to_string()),
            Cell::of(Role::Heading, &api.name),
            Cell::plain(api.range().to_string()),
            Cell::plain(
                api.flexible_from.map_or(NOTHING.to_owned(), |version| format!("{version}+")) + exception,
            ),
            Cell::plain(api.first_release.unwrap_or(NOTHING).to_owned()),
            listeners(api),
        ]);
    }
    out.write_all(&table.text(theme))?;
    let mut text = Text::new();
    let exceptions = reasons.iter().map(|reason| format!("* {reason}"));
    for line in LEGEND.map(str::to_owned).into_iter().chain(exceptions).chain(unstable) {
        theme.paint(&mut text, Role::Doc, &line);
        text.push(b'\n');
    }
    theme.write(out, &text)
}

/// Writes an API: its purpose, and one line per version. On a terminal, a long change takes several.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_api(
    out: &mut dyn Write,
    api: &Overview,
    options: &Options,
    theme: &Theme,
) -> io::Result<()> {
    let width = options.width;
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
        let mut change = vec![version.change.unwrap_or(NOTHING).to_owned()];
        let mut marks = version_marks(version);
        if options.fit {
            if !marks.is_empty() {
                change.push(format!("({})", std::mem::take(&mut marks)));
            }
            change = wrapped(&change.join(" "), width.saturating_sub(BEFORE_CHANGE));
        }
        let mut change = change.into_iter();
        table.push([
            Cell::right(version.version.to_string()),
            Cell::plain(version.first_release.unwrap_or(NOTHING).to_owned()),
            Cell::of(Role::Note, version.dropped_in.filter(|_| api.removed_in.is_none()).unwrap_or_default()),
            Cell::plain(if version.flexible { "yes" } else { "no" }.to_owned()),
            Cell::plain(headers(version) + exception),
            Cell::plain(change.next().unwrap_or_default()),
            Cell::of(Role::Note, &marks),
        ]);
        table.extend(
            change.map(|line| ["", "", "", "", "", &line, ""].map(|text| Cell::plain(text.to_owned()))),
        );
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

fn listeners(api: &Overview) -> Cell {
    let has = |name: &str| api.listeners.iter().any(|listener| *listener == name);
    match api.removed_in {
        Some(release) => Cell::of(Role::Note, &format!("removed {release}")),
        None if api.listeners.is_empty() => Cell::plain(NOTHING.to_owned()),
        None if has("broker") && has("controller") => Cell::plain("both".to_owned()),
        None => Cell::plain(api.listeners.join(", ")),
    }
}

fn version_marks(version: &VersionOverview) -> String {
    // A removed version need not be called deprecated.
    match version {
        VersionOverview { unstable: true, .. } => "unstable".to_owned(),
        VersionOverview { deprecated: true, dropped_in: None, .. } => "deprecated".to_owned(),
        _ => String::new(),
    }
}
