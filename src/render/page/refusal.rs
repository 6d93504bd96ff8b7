//! Whether Kafka would refuse the smallest request of a page. That has the right layout, but its
//! values are zero or empty.

use super::Sample;
use crate::protocol::decode::Decoder;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::{DiagnosticKind, Tree};

/// Returns a paragraph with the first rule that a request breaks, or `None` if it breaks none.
pub fn refusal(catalogue: &Catalogue, request: &Sample<'_>) -> Option<String> {
    // The tree on the page has no notes about rules, so the request is decoded again.
    let (mut decoder, mut tree) = (Decoder::new(catalogue), Tree::new());
    decoder.limits.rules = true;
    decoder.request(request.owned.frame(), &mut tree);
    let violation = tree.diagnostics.iter().find_map(|diagnostic| match &diagnostic.kind {
        DiagnosticKind::Violation(violation) if !violation.rule.is_tolerated => Some(violation),
        _ => None,
    })?;
    let requirement = &violation.rule.requires;
    Some(format!(
        "The smallest request is well-formed, but Kafka would reject it: {requirement}. To try this API, start from \
         the realistic request."
    ))
}
