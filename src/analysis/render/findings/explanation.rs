//! The explanations of rules, for `kdissect check --explain` and as the reference in the manual.

use std::collections::HashSet;
use std::io::{self, Write};

use super::wrapped::Text;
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
    let mut text = Text::new(width, theme);
    for kind in kinds {
        text.heading(kind.severity, kind);
        for Part { name, sentences, items } in parts(kind) {
            text.labeled(name, &sentences);
            items.iter().for_each(|item| text.paragraph(&format!("- {item}"), "    "));
        }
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
         All findings of [`kdissect check`](../finding-a-cause.md), with their usual severity. `kdissect check --explain ID` prints one\n\
         of them. This page is generated from the rules: `TRYCMD=overwrite cargo test the_documentation_lists_all_kinds`.\n\n\
         | severity | finding | meaning |\n|---|---|---|"
    )?;
    for Kind { id, severity, title, .. } in Kind::all() {
        writeln!(out, "| {} | `{id}` | {title} |", severity.name())?;
    }
    let theme = Theme::plain();
    for kind in Kind::all() {
        writeln!(out, "\n## {}\n", kind.id)?;
        let mut text = Text::new(110, &theme);
        for Part { name, sentences, items } in parts(kind) {
            text.paragraph(&format!("- **{name}:** {sentences}"), "");
            items.iter().for_each(|item| text.paragraph(&format!("- {item}"), "  "));
        }
        out.write_all(&text.out)?;
    }
    Ok(())
}

/// A named part of an explanation, which can end in a list.
struct Part {
    name: &'static str,
    sentences: String,
    items: Vec<&'static str>,
}

fn parts(kind: &Kind) -> impl Iterator<Item = Part> {
    let mut seen = HashSet::new();
    let consequences = Vec::from_iter(kind.explains().filter(|id| seen.insert(*id)));
    let part = |name, sentences: &str| Part { name, sentences: sentences.to_owned(), items: Vec::new() };
    let (triggers, severity) = kind.triggers_and_severity();
    let when = match triggers[..] {
        [only] => part("when", only),
        _ => Part { items: triggers, ..part("when", "Any of these:") },
    };
    let parts = [
        when,
        part("severity", severity),
        part("why", kind.why),
        part("action", kind.action),
        part("can lead to", &consequences.join(", ")),
        part("see", kind.reference),
    ];
    parts.into_iter().filter(|part| !part.sentences.is_empty())
}
