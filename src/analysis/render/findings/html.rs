//! What all pages show of a finding.

use maud::{Markup, html};

use crate::analysis::findings::Finding;
use crate::render::message::html::escape::Escaped;

/// The observations as a list, and the likely cause.
pub(crate) fn evidence_and_cause(finding: &Finding) -> Markup {
    html! {
        ul aria-label="evidence" { @for observation in &finding.observations { li { (Escaped(observation)) } } }
        @if let Some(cause) = finding.cause_text() { p { strong { "Likely cause:" } " " (Escaped(cause)) } }
    }
}
