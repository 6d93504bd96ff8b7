//! The findings of a capture, above its messages in a page.

use maud::{Markup, html};

use crate::analysis::findings::{Finding, Findings};
use crate::analysis::render::findings::html::evidence_and_cause;
use crate::render::message::html::escape::Escaped;
use crate::render::message::html::without_options;

/// The maximum number of findings of a kind to show. `kdissect check` has all.
const SHOWN: usize = 5;

/// A line for each cause, which opens to its findings. Their messages are links into the list below.
pub(super) fn section(findings: &Findings) -> Markup {
    html! {
        section.findings aria-label="findings" tabindex="0" {
            @if findings.list.is_empty() { p { "No findings." } }
            @for (place, (causes, consequences)) in findings.diagnoses().enumerate() {
                @let kind = causes[0].kind;
                @let severity = causes[0].severity.name();
                details id={ "finding-" (place) } open[place == 0] {
                    summary { b.(severity) { (severity) } " " (kind.title) " (" (kind.id) ")" }
                    (list(causes, findings))
                    @if !consequences.is_empty() { p { "It led to:" } (list(consequences, findings)) }
                    p { (kind.why) }
                }
            }
            @for phrase in &findings.unexplained { p { "Unexplained: " (Escaped(phrase)) "." } }
            @for part in &findings.not_judged { p.remark { "Not checked: " (Escaped(&without_options(&part.to_string()))) "." } }
        }
    }
}

fn list(findings: &[Finding], all: &Findings) -> Markup {
    html! {
        ul {
            @for (place, finding) in findings.iter().take(SHOWN).enumerate() {
                li {
                    @if finding.cause.is_some() { (finding.kind.title) ", " }
                    (Escaped(&finding.marked_subject()))
                    @for number in &finding.evidence.messages { " " a href={ "#" (number) } { "#" (number) } }
                    (evidence_and_cause(finding))
                    @let is_new = findings[..place].iter().all(|other| other.action != finding.action);
                    @if all.has_own_action(finding) && is_new { p { strong { "Action:" } " " (Escaped(&finding.action)) } }
                }
            }
            @if findings.len() > SHOWN { li { "and " (findings.len() - SHOWN) " more" } }
        }
    }
}
