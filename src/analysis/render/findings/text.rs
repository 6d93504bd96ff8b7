//! A diagnosis as text: each cause with its evidence, its consequences and the advice.

use std::io::{self, Write};

use super::{Origin, actions, checked};
use crate::analysis::findings::{Evidence, Finding, Findings, Kind, Severity};
use crate::render::theme::{Role, Theme};
use crate::support::escape;

/// The maximum number of findings of a kind to show. The others are counted, and JSON has them all.
const MAX_SHOWN: usize = 5;
/// The minimum width of text.
const MIN_WIDTH: usize = 40;

/// Writes findings as text. `width` is the width of text in columns.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write(
    out: &mut dyn Write,
    findings: &Findings,
    origin: &Origin,
    width: usize,
    theme: &Theme,
) -> io::Result<()> {
    let mut text = Text::new(width);
    for (causes, consequences) in findings.diagnoses() {
        let (first, shown) = (&causes[0], &causes[..causes.len().min(MAX_SHOWN)]);
        text.heading(first.severity, first.kind, theme);
        for Finding { subject, detail, evidence, .. } in shown {
            text.paragraph(&format!("{subject}: {}", escape::line(detail)), "  ");
            text.paragraph(&(origin.frequency(evidence, findings.start) + &messages(evidence)), "    ");
        }
        if causes.len() > MAX_SHOWN {
            text.paragraph(&format!("and {} more", causes.len() - MAX_SHOWN), "  ");
        }
        for same in consequences.chunk_by(|a, b| a.kind.id == b.kind.id) {
            let Finding { kind, subject, detail, evidence, .. } = &same[0];
            text.paragraph(&format!("led to: {} ({})", kind.title, kind.id), "  ");
            let more = if same.len() > 1 { format!("; and {} more", same.len() - 1) } else { String::new() };
            let count = origin.frequency(evidence, None);
            text.paragraph(&format!("{subject}: {} ({count}){more}", escape::line(detail)), "    ");
        }
        // Findings with the same id can matter for different reasons.
        for (place, Finding { kind, .. }) in shown.iter().enumerate() {
            if shown[..place].iter().all(|earlier| earlier.kind.why != kind.why) {
                text.paragraph(&format!("why: {}", kind.why), "  ");
            }
        }
        for action in actions(shown) {
            text.paragraph(&format!("action: {}", escape::line(action)), "  ");
        }
        text.paragraph(&format!("see: {}", first.kind.reference), "  ");
        // A wrapped command could not be pasted.
        if let Some(command) = origin.shortest_command(first, findings) {
            writeln!(text.out, "  show: {command}")?;
        }
    }
    if findings.list.is_empty() && findings.is_of_nothing() {
        writeln!(text.out, "nothing was checked: 0 messages")?;
    } else if findings.list.is_empty() {
        let doubt = if findings.is_complete() { "" } else { ", but the check is incomplete" };
        writeln!(text.out, "no findings in {}{doubt}", checked(findings))?;
    } else if !findings.not_judged.is_empty() {
        text.out.push(b'\n');
    }
    for part in &findings.not_judged {
        text.paragraph(&format!("not judged: {part}"), "");
    }
    out.write_all(&text.out)
}

/// Writes what happened to the records, in at most 15 lines of `width` columns.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_summary(
    out: &mut dyn Write,
    findings: &Findings,
    width: usize,
    theme: &Theme,
) -> io::Result<()> {
    const MAX_LINES: usize = 14;
    let mut text = Text::new(width);
    if !findings.is_complete() && !findings.summary.is_empty() {
        text.paragraph("a limit was reached, so this can leave out much of the capture", "  ");
    }
    for line in &findings.summary {
        text.paragraph(&escape::line(line.trim_start()), if line.starts_with(' ') { "    " } else { "  " });
    }
    let text = String::from_utf8_lossy(&text.out);
    let mut lines = Vec::from_iter(text.lines());
    if lines.is_empty() {
        return Ok(());
    } else if lines.len() > MAX_LINES {
        lines.truncate(MAX_LINES - 1);
        lines.push("  ...");
    }
    let mut heading = vec![b'\n'];
    theme.paint(&mut heading, Role::Heading, "What happened");
    theme.paint(&mut heading, Role::Doc, " (more with stats --by ledger,flow,profile)");
    out.write_all(&heading)?;
    writeln!(out, "\n{}", lines.join("\n"))
}

/// Wrapped text.
pub(super) struct Text {
    pub out: Vec<u8>,
    width: usize,
}

impl Text {
    pub fn new(width: usize) -> Text {
        Text { out: Vec::new(), width: width.max(MIN_WIDTH) }
    }

    pub fn heading(&mut self, severity: Severity, kind: &Kind, theme: &Theme) {
        if !self.out.is_empty() {
            self.out.push(b'\n');
        }
        let role = match severity {
            Severity::Error => Role::Diagnostic,
            Severity::Warning => Role::Note,
            Severity::Info => Role::Doc,
        };
        theme.paint(&mut self.out, role, severity.name());
        self.out.extend_from_slice(b": ");
        theme.paint(&mut self.out, Role::Heading, kind.title);
        theme.paint(&mut self.out, Role::Doc, &format!(" ({})", kind.id));
        self.out.push(b'\n');
    }

    /// Appends a paragraph. Further lines are indented by two more columns.
    pub(crate) fn paragraph(&mut self, text: &str, indent: &str) {
        let further = format!("{indent}  ");
        let options = textwrap::Options::new(self.width)
            .initial_indent(indent)
            .subsequent_indent(&further)
            .word_splitter(textwrap::WordSplitter::NoHyphenation)
            .word_separator(textwrap::WordSeparator::AsciiSpace);
        self.out.extend_from_slice(textwrap::fill(text, options).as_bytes());
        self.out.push(b'\n');
    }
}

fn messages(Evidence { count, messages, .. }: &Evidence) -> String {
    let numbers: Vec<String> = messages.iter().map(u64::to_string).collect();
    let more = if *count > messages.len() as u64 { " and others" } else { "" };
    match &numbers[..] {
        [] => String::new(),
        [only] if more.is_empty() => format!(", message {only}"),
        _ => format!(", messages {}{more}", numbers.join(", ")),
    }
}
