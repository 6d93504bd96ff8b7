//! A diagnosis as text: each cause with its evidence, its consequences and the advice.

use std::io::{self, Write};

use super::blocks::{Block, blocks, distinct, subjects};
use super::wrapped::Text;
use super::{NO_SUMMARY, OUTSIDE_PERIOD, Origin, checked, overview, scope_note, selection_note};
use crate::analysis::findings::{Evidence, Finding, Findings, Subject};
use crate::render::theme::{Role, Theme};
use crate::support::escape;

/// The maximum number of blocks of a kind to show. The others are counted, and JSON has them all.
const MAX_SHOWN: usize = 5;
/// The number of blocks that need no overview.
const FEW: usize = 2;
const AS_ABOVE: &str = "Same as above.";

/// Writes findings as text. A healthy report opens with its verdict and the summary. `width` is the width of text in columns.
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
    let mut text = Text::new(width, theme);
    let (asides, blocks): (Vec<_>, Vec<_>) = blocks(findings).into_iter().partition(Block::is_aside);
    let heading =
        |block: &Block<'_>| (block.worst().kind.id, block.worst().kind.title, block.worst().severity);
    let sections = || blocks.chunk_by(|a, b| heading(a) == heading(b));
    let write_asides = |text: &mut Text<'_>| {
        asides.chunk_by(|a, b| heading(a) == heading(b)).for_each(|same| write_aside(text, same));
    };
    let is_healthy = findings.is_healthy();
    if let Some(filter) = &origin.filter {
        text.paragraph(&format!("filter: {filter}{}", selection_note(findings)), "");
    }
    if is_healthy {
        text.line(&verdict(findings));
        write_asides(&mut text);
        write_remarks(&mut text, findings);
        write_summary(&mut text.out, findings, origin, width, theme)?;
    } else if blocks.len() > FEW {
        let shown = Vec::from_iter(sections().flat_map(|section| section.iter().take(MAX_SHOWN)));
        overview::write(&mut text, &shown, findings, origin);
    }
    for section in sections() {
        write_section(&mut text, section, findings, origin);
    }
    if !is_healthy {
        write_asides(&mut text);
    }
    if !is_healthy && findings.unexplained.len() + findings.not_judged.len() > 0 {
        text.line("");
        write_remarks(&mut text, findings);
    }
    out.write_all(&text.out)
}

fn verdict(findings: &Findings) -> String {
    if findings.list.is_empty() && findings.is_of_nothing() {
        return "nothing was checked: 0 messages".to_owned();
    }
    let doubt = if findings.is_complete() { "" } else { ", but the check is incomplete" };
    let checked = checked(findings) + scope_note(findings);
    // Records that nobody reads here can be the very thing that the reader is looking for.
    if findings.list.iter().any(|finding| finding.is_aside) {
        return format!("no proven harm in {checked}{doubt}");
    }
    let info = if findings.list.is_empty() { "" } else { " apart from the info below" };
    format!("no findings in {checked}{info}{doubt}")
}

fn write_remarks(text: &mut Text<'_>, findings: &Findings) {
    for phrase in &findings.unexplained {
        text.paragraph(&format!("unexplained: {}", escape::line(phrase)), "");
    }
    for part in &findings.not_judged {
        text.paragraph(&format!("not checked: {part}"), "");
    }
}

/// Writes one line for some blocks of one kind and severity.
fn write_aside(text: &mut Text<'_>, blocks: &[Block<'_>]) {
    let first = blocks[0].worst();
    let brief = first.brief.as_deref().unwrap_or(first.kind.title);
    let more = match blocks.iter().map(|block| block.findings.len()).sum::<usize>() - 1 {
        0 => String::new(),
        count => format!(", and {count} more"),
    };
    let words = format!("{brief}: {}{more}", subjects(&[first]));
    text.heading_in_words(first.severity, &escape::line(&words), first.kind);
}

/// Writes the blocks of one kind and severity. The first is explained in full before any other, so that the action is
/// on the first screen.
fn write_section(text: &mut Text<'_>, blocks: &[Block<'_>], findings: &Findings, origin: &Origin) {
    let (shown, others) = blocks.split_at(blocks.len().min(MAX_SHOWN));
    let first = shown[0].worst();
    text.heading(first.severity, first.kind);
    for (place, block) in shown.iter().enumerate() {
        if place > 0 {
            text.line("");
        }
        let subject = block.worst().marked_subject();
        let evidence = &block.worst().evidence;
        let frequency = origin.frequency(evidence, findings.start);
        text.paragraph(&format!("{subject}, {frequency}{}", messages(evidence)), "  ");
        write_block(text, block, &shown[..place], findings.is_lower_bound);
        if place == 0
            && let Some(commands) = &origin.commands
            && let Some(command) = commands.shortest(first, findings)
        {
            // A wrapped command could not be pasted.
            text.label("show");
            text.line(&format!(" {command}"));
        }
    }
    if !others.is_empty() {
        let count: usize = others.iter().map(|block| block.findings.len()).sum();
        text.line("");
        text.paragraph(&format!("and {count} more (--format json lists all)"), "  ");
        text.column("led to", &consequences_of(others));
    }
}

/// What the `earlier` blocks under the same heading have said is not repeated.
fn write_block(text: &mut Text<'_>, block: &Block<'_>, earlier: &[Block<'_>], is_lower_bound: bool) {
    let finding = block.worst();
    let previous = earlier.last().map(Block::worst);
    if finding.is_outside_period {
        text.labeled("note", OUTSIDE_PERIOD);
    }
    text.label("evidence");
    text.line("");
    for observation in &finding.observations {
        text.paragraph(&escape::line(observation), "    ");
    }
    if let Some(others) = block.others() {
        text.labeled("also", &escape::line(&others));
    }
    if let Some(toll) = block.toll() {
        text.labeled("in total", &format!("{}{toll}", if is_lower_bound { "at least " } else { "" }));
    }
    if let Some(outage) = block.outage {
        text.labeled("follows from", &format!("The outage above ({}).", outage.kind.id));
    }
    let cause = if block.outage.is_some() { finding.likely_cause.as_deref() } else { finding.cause_text() };
    if let Some(cause) = cause {
        if previous.and_then(Finding::cause_text) == Some(cause) {
            text.labeled("likely cause", AS_ABOVE);
        } else {
            text.labeled("likely cause", &escape::line(cause));
        }
    }
    // Findings with the same id can matter for different reasons.
    if let Some(why) = why_it_matters(finding)
        && earlier.iter().all(|other| why_it_matters(other.worst()) != Some(why))
    {
        text.labeled("why it matters", why);
    }
    text.column("led to", &consequences_of(std::slice::from_ref(block)));
    if previous.is_some_and(|other| other.action == finding.action) {
        text.labeled("action", AS_ABOVE);
    } else {
        text.labeled("action", &escape::line(&finding.action));
    }
}

/// A line for each kind of consequence that some blocks have.
fn consequences_of(blocks: &[Block<'_>]) -> Vec<String> {
    let causes = Vec::from_iter(blocks.iter().flat_map(|block| &block.findings).copied());
    let all = || blocks.iter().flat_map(|block| &block.consequences).copied();
    let line = |id| consequence(&Vec::from_iter(all().filter(|one| one.kind.id == id)), &causes);
    distinct(all().map(|one| one.kind.id)).into_iter().map(line).collect()
}

/// The general explanation, for a finding that has no likely cause to explain it.
fn why_it_matters(finding: &Finding) -> Option<&'static str> {
    finding.likely_cause.is_none().then_some(finding.kind.why)
}

/// The worst of some consequences of one kind. Its subject is named unless that is obvious.
fn consequence(same: &[&Finding], causes: &[&Finding]) -> String {
    let worst = same.iter().fold(same[0], |worst, one| if one.figure > worst.figure { one } else { worst });
    let Finding { kind, subject, brief, .. } = worst;
    let name = match subject {
        _ if brief.is_none() && same.len() > 1 => String::new(),
        _ if causes.iter().all(|cause| worst.has_subject_of(cause)) => String::new(),
        _ if worst.is_subject_in_brief => String::new(),
        Subject::Client { id: Some(id), .. } if !id.is_empty() => format!("{}: ", escape::line(id)),
        Subject::Connections(host, _) => format!("{host}: "),
        _ => format!("{subject}: "),
    };
    let brief = escape::line(brief.as_deref().unwrap_or(kind.title));
    match same.len() {
        1 => format!("{name}{brief} ({})", kind.id),
        count => format!("{name}{brief} ({}, {count} findings)", kind.id),
    }
}

/// Writes what happened to the records, in at most 15 lines of `width` columns. If a filter has removed messages, it
/// names the command that counts them instead.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_summary(
    out: &mut dyn Write,
    findings: &Findings,
    origin: &Origin,
    width: usize,
    theme: &Theme,
) -> io::Result<()> {
    const MAX_LINES: usize = 14;
    if findings.is_filtered && !findings.summary.is_empty() {
        return match origin.commands.as_ref().and_then(|commands| commands.ledger()) {
            Some(command) => writeln!(out, "\n{NO_SUMMARY} For that, run:\n  {command}"),
            None => writeln!(
                out,
                "\n{NO_SUMMARY} For that, run:\n  kdissect stats --by ledger, with the same filter"
            ),
        };
    }
    let mut text = Text::new(width, theme);
    if !findings.is_complete() && !findings.summary.is_empty() {
        text.paragraph("A limit was reached, so this summary may omit much of the capture.", "  ");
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

fn messages(Evidence { count, messages, .. }: &Evidence) -> String {
    let numbers: Vec<String> = messages.iter().map(u64::to_string).collect();
    let more = if *count > messages.len() as u64 { ", ..." } else { "" };
    match &numbers[..] {
        [] => String::new(),
        [only] if more.is_empty() => format!(" (message {only})"),
        _ => format!(" (messages {}{more})", numbers.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::findings::Kind;
    use crate::capture::{SECOND, Time};

    fn finding(topic: &str, cause: Option<&str>) -> Finding {
        let kind = Kind::find("hot-partition").unwrap();
        let mut finding = Finding::new(
            kind,
            Subject::Topic(topic.into()),
            Evidence::default(),
            format!("Topic {topic} is hot."),
        );
        match cause {
            Some(cause) => finding.infer(cause),
            None => finding.lacks_cause("Review the keys."),
        };
        finding.complete();
        finding
    }

    fn report(list: Vec<Finding>) -> String {
        text_of(&findings(list))
    }

    fn findings(list: Vec<Finding>) -> Findings {
        Findings {
            list,
            messages: 1,
            not_judged: Vec::new(),
            unexplained: Vec::new(),
            summary: Vec::new(),
            is_lower_bound: false,
            capture_points: Vec::new(),
            incomplete: Vec::new(),
            is_selection: false,
            is_filtered: false,
            omits_connections: false,
            files: 0,
            is_only_padded: false,
            start: None,
            duration: None,
        }
    }

    fn text_of(findings: &Findings) -> String {
        let mut out = Vec::new();
        write(&mut out, findings, &Origin::default(), 100, &Theme::plain()).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn an_unknown_cause_is_no_action() {
        let text = report(vec![finding("a", None)]);
        assert!(text.contains("likely cause: The capture does not show the cause."), "{text}");
        assert!(text.contains("action: Review the keys."), "{text}");
        assert!(!report(vec![finding("a", Some("One key."))]).contains("does not show"));
    }

    #[test]
    fn a_consequence_has_the_worst_figure() {
        let effect = |figure: i64| {
            let mut effect = Finding { cause: Some(0), ..finding("a", None) };
            effect.in_brief(format!("{figure} records")).with_figure(figure);
            effect
        };
        let text = report(vec![finding("a", None), effect(3), effect(9), effect(5)]);
        assert!(text.contains("led to: 9 records (hot-partition, 3 findings)"), "{text}");
    }

    #[test]
    fn why_it_matters_is_said_once_if_any_subject_lacks_a_cause() {
        let count = |list| report(list).matches("why it matters:").count();
        let explained = || finding("a", Some("One key."));
        assert_eq!(count(vec![explained()]), 0);
        assert_eq!(count(vec![explained(), finding("b", None)]), 1);
        assert_eq!(count(vec![finding("b", None), explained(), finding("c", None)]), 1);
    }

    #[test]
    fn findings_with_the_same_cause_and_action_are_one_block() {
        let lost = |topic, cause| {
            let mut found = finding(topic, Some(cause));
            found.with_toll(4, "lost");
            found
        };
        let text = report(vec![
            lost("a", "One key."),
            lost("b", "Two keys."),
            lost("c", "One key."),
            lost("d", "One key."),
        ]);
        assert!(text.contains("  also: 2 more, for topics c and d\n  in total: 12 records lost\n"), "{text}");
        assert!(text.contains("Topic b is hot.") && !text.contains("Topic c is hot."), "{text}");
        assert!(text.starts_with("info: "), "{text}");
    }

    #[test]
    fn more_than_two_blocks_get_an_overview() {
        let text = report(Vec::from(["a", "b", "c"].map(|topic| finding(topic, Some(topic)))));
        let lines = Vec::from_iter(text.lines());
        assert_eq!((lines[0], lines[4]), ("1 message: 3 info", ""));
        assert!(lines[2].starts_with("  info  ") && lines[2].ends_with("topic b (hot-partition)"), "{text}");
    }

    #[test]
    fn a_headline_that_names_one_subject_has_its_times() {
        let at = |topic, second| {
            let mut found = finding(topic, Some("Gone."));
            found.in_brief_with_subject(format!("Topic {topic} was gone"));
            found.evidence.times = Some(crate::capture::Period::at(Time(0) + SECOND * second));
            found
        };
        let list = vec![at("a", 46), at("b", 16), finding("c", Some("One key.")), finding("d", None)];
        let text = text_of(&Findings { start: Some(Time(0)), ..findings(list) });
        assert!(
            text.contains("at 46 s  Topic a was gone; 1 more below") && !text.contains("16 s to"),
            "{text}"
        );
    }

    #[test]
    fn what_is_unexplained_follows_the_findings_or_the_verdict() {
        for list in [Vec::new(), vec![finding("a", None)]] {
            let text = text_of(&Findings { unexplained: vec!["a\nwait".to_owned()], ..findings(list) });
            assert!(text.lines().last().unwrap().starts_with("unexplained: a"), "{text}");
        }
        assert!(!report(Vec::new()).contains("unexplained"));
    }

    #[test]
    fn asides_take_one_line_and_are_not_in_the_overview() {
        let aside = |topic| Finding { is_aside: true, ..finding(topic, Some(topic)) };
        let text = report(Vec::from(["a", "b", "c"].map(aside)));
        assert!(text.starts_with("no proven harm in 1 message\n\ninfo: "), "{text}");
        assert!(text.ends_with(": topic a, and 2 more (hot-partition)\n"), "{text}");
        assert_eq!(text.lines().count(), 3);
        assert!(!report(vec![finding("a", None), aside("b")]).contains("no findings"));
    }

    #[test]
    fn clients_with_one_id_are_named_by_their_hosts() {
        let of = |id: &str, host: u8| {
            let subject = Subject::Client { id: Some(id.to_owned()), address: [10, 0, 0, host].into() };
            Finding { subject, ..finding("a", None) }
        };
        let text = report(vec![of("ledger", 1), of("ledger", 2), of("audit", 3)]);
        assert!(text.contains("2 more, for clients ledger at 10.0.0.2 and audit\n"), "{text}");
    }
}
