//! Names of the candidates for a frame.

use super::Candidate;
use crate::protocol::layout::Catalogue;

/// An alternative interpretation of a message or a part of one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Alternative {
    /// The API key; `None` for a part of a message.
    pub api_key: Option<i16>,
    /// The name of the API, or of the definition.
    pub name: String,
    /// The versions, in ascending order.
    pub versions: Vec<i16>,
}

/// Formats candidates as text, grouped by API: `Heartbeat v0-3, LeaveGroup v0`.
pub fn names(catalogue: &Catalogue, candidates: &[Candidate]) -> String {
    name_list(catalogue, candidates).join(", ")
}

/// Groups candidates by API, with all matching versions of each.
pub fn alternatives(catalogue: &Catalogue, candidates: &[Candidate]) -> Vec<Alternative> {
    let mut groups: Vec<Alternative> = Vec::new();
    for candidate in candidates {
        match groups.iter_mut().find(|group| group.api_key == Some(candidate.api_key)) {
            Some(group) => group.versions.push(candidate.version),
            None => groups.push(Alternative {
                api_key: Some(candidate.api_key),
                name: catalogue.api_name(candidate.api_key).into_owned(),
                versions: vec![candidate.version],
            }),
        }
    }
    groups.iter_mut().for_each(|group| group.versions.sort_unstable());
    groups
}

/// Formats each API with its versions: `Heartbeat v0-3`.
fn name_list(catalogue: &Catalogue, candidates: &[Candidate]) -> Vec<String> {
    let name = |Alternative { name, versions, .. }: Alternative| {
        let mut ranges: Vec<(i16, i16)> = Vec::new();
        for version in versions {
            match ranges.last_mut() {
                Some((_, high)) if *high + 1 == version => *high = version,
                _ => ranges.push((version, version)),
            }
        }
        let ranges = ranges.iter().map(|(low, high)| match high - low {
            0 => format!("v{low}"),
            _ => format!("v{low}-{high}"),
        });
        format!("{name} {}", ranges.collect::<Vec<_>>().join(" "))
    };
    alternatives(catalogue, candidates).into_iter().map(name).collect()
}
