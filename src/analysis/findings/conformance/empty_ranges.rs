//! The APIs that are offered with an empty range of versions. Relays switch off the APIs that they lack in this way.

use std::collections::BTreeSet;

use crate::analysis::findings::views::failures::Failure;
use crate::analysis::names::listed;
use crate::protocol::api_keys::METADATA;
use crate::protocol::layout::{Catalogue, Kind};
use crate::protocol::tree::Tree;

/// The id of the rule that such a range violates.
pub const VERSION_RANGE: &str = "version-range";

#[derive(Default)]
pub struct EmptyRanges(BTreeSet<i16>);

impl EmptyRanges {
    /// Adds those of an ApiVersions response.
    pub fn add(&mut self, tree: &Tree, frame: &[u8]) {
        let mut api = None;
        let mut lowest = 0;
        for node in tree.nodes.iter().filter(|node| node.kind() == Kind::Int) {
            match &*tree.field_of(node).name {
                "ApiKey" => api = Some(node.int(frame) as i16),
                "MinVersion" => lowest = node.int(frame),
                "MaxVersion" if node.int(frame) < lowest => self.0.extend(api),
                _ => {}
            }
        }
    }

    /// Whether a client fails on one of them. Without Metadata, every client gives up before its first request.
    pub(in crate::analysis::findings) fn is_needed(&self, failures: &[Failure]) -> bool {
        self.0.contains(&METADATA) || failures.iter().any(|failure| self.0.contains(&failure.api))
    }

    pub fn sentence(&self, catalogue: &Catalogue) -> String {
        format!("No version is offered of {}.", listed(self.0.iter().map(|api| catalogue.api_name(*api))))
    }
}
