//! The explanations of rules, for `kdissect check --explain` and as the reference in the manual.

use std::collections::HashSet;
use std::io::{self, Write};

use super::text::Text;
use crate::analysis::findings::Kind;
use crate::render::theme::Theme;

/// Writes the explanations of kinds as text.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_explanation<'k>(
    out: &mut dyn Write,
    kinds: impl Iterator<Item = &'k Kind>,
    width: usize,
    theme: &Theme,
) -> io::Result<()> {
    let mut text = Text::new(width);
    for kind in kinds {
        text.heading(kind.severity, kind, theme);
        parts(kind).for_each(|(name, part)| text.paragraph(&format!("{name}: {part}"), "  "));
    }
    out.write_all(&text.out)
}

/// Writes the explanations of all kinds as Markdown.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_reference(out: &mut dyn Write) -> io::Result<()> {
    writeln!(
        out,
        "# Findings\n\n\
         All findings of [`kdissect check`](check.md), with their usual severity. `kdissect check --explain ID` prints one\n\
         of them. This page is generated from the rules: `TRYCMD=overwrite cargo test the_documentation_lists_all_kinds`.\n\n\
         | severity | finding | meaning |\n|---|---|---|"
    )?;
    for Kind { id, severity, title, .. } in Kind::all() {
        writeln!(out, "| {} | `{id}` | {title} |", severity.name())?;
    }
    for kind in Kind::all() {
        writeln!(out, "\n## {}\n", kind.id)?;
        let mut text = Text::new(110);
        parts(kind).for_each(|(name, part)| text.paragraph(&format!("- **{name}:** {part}"), ""));
        out.write_all(&text.out)?;
    }
    Ok(())
}

fn parts(kind: &Kind) -> impl Iterator<Item = (&'static str, String)> {
    let mut seen = HashSet::new();
    let consequences = Vec::from_iter(kind.explains().filter(|id| seen.insert(*id)));
    let parts = [
        ("when", kind.when.to_owned()),
        ("why", kind.why.to_owned()),
        ("action", kind.action.to_owned()),
        ("can lead to", consequences.join(", ")),
        ("see", kind.reference.to_owned()),
    ];
    parts.into_iter().filter(|(_, part)| !part.is_empty())
}
