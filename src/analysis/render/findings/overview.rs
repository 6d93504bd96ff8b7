//! The first lines of a report with several findings: one for each block.

use super::blocks::{Block, distinct, subjects};
use super::wrapped::Text;
use super::{Origin, checked};
use crate::analysis::findings::{Findings, Severity};
use crate::analysis::names::{counted, listed_with_and};
use crate::capture::{Period, SECOND};
use crate::support::escape;

pub(super) fn write(text: &mut Text<'_>, blocks: &[&Block<'_>], findings: &Findings, origin: &Origin) {
    text.paragraph(&headline(blocks, findings), "");
    let times = Vec::from_iter(blocks.iter().map(|block| time_of(block, findings, origin)));
    let width = times.iter().map(String::len).max().unwrap_or(0);
    for (block, time) in blocks.iter().zip(times) {
        let worst = block.worst();
        let has_namesake = blocks.iter().filter(|other| other.worst().kind.id == worst.kind.id).count() > 1;
        let time = if width > 0 { format!("{time:width$}  ") } else { time };
        text.entry(
            worst.severity,
            &time,
            &format!("{} ({})", escape::line(&gist(block, has_namesake)), worst.kind.id),
        );
    }
}

/// "70 s, 12400 messages: 2 warnings and 1 info, with 96 consequences"
fn headline(blocks: &[&Block<'_>], findings: &Findings) -> String {
    let mut counts = Vec::new();
    for severity in [Severity::Error, Severity::Warning, Severity::Info] {
        match blocks.iter().filter(|block| block.worst().severity == severity).count() {
            0 => {}
            count if severity == Severity::Info => counts.push(format!("{count} info")),
            count => counts.push(counted(count, severity.name())),
        }
    }
    let duration = match findings.duration {
        Some(duration) if duration >= SECOND && !findings.is_selection => {
            format!("{:.0} s, ", duration.as_secs_f64())
        }
        _ => String::new(),
    };
    let consequences = match findings.list.iter().filter(|finding| finding.cause.is_some()).count() {
        0 => String::new(),
        count => format!(", with {}", counted(count, "consequence")),
    };
    format!("{duration}{}: {}{consequences}", checked(findings), listed_with_and(counts))
}

fn time_of(block: &Block<'_>, findings: &Findings, origin: &Origin) -> String {
    let worst = block.worst();
    // Words that name one subject get the times of that subject.
    let named =
        block.findings.iter().filter(|finding| !worst.is_subject_in_brief || finding.brief == worst.brief);
    let times = named.filter_map(|finding| finding.evidence.times).reduce(Period::hull);
    let Some((times, start)) = times.zip(findings.start) else { return String::new() };
    if findings.duration.is_some_and(|all| times.duration() > all * 9 / 10) {
        return "throughout".to_owned();
    }
    if origin.has_dates {
        return origin.clock(None).text(times.start);
    }
    let [first, last] = [times.start, times.end].map(|time| (time - start).as_secs_f64().round() as i64);
    if first == last { format!("at {first} s") } else { format!("{first} s to {last} s") }
}

fn gist(block: &Block<'_>, has_namesake: bool) -> String {
    let worst = block.worst();
    let others = distinct(block.findings.iter().map(|finding| &finding.subject)).len() - 1;
    // Several blocks can have the same title and subject.
    let title = match &worst.brief {
        Some(brief) if has_namesake => brief,
        _ => worst.kind.title,
    };
    match &worst.brief {
        Some(brief) if worst.is_subject_in_brief && others == 0 => brief.clone(),
        Some(brief) if worst.is_subject_in_brief => format!("{brief}; {others} more below"),
        _ if others == 0 => format!("{title}: {}", subjects(&[worst])),
        _ => format!("{title}: {} and {others} more", subjects(&[worst])),
    }
}
