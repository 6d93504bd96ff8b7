//! The fact list of a page.

use super::Sample;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{Api, Direction, Versions};
use crate::render::text::bytes_counted;

/// Returns the facts of an API with their names, in the order of the page.
pub fn facts(
    catalogue: &Catalogue,
    api: &Api,
    request: &Sample<'_>,
    response: &Sample<'_>,
) -> Vec<(&'static str, String)> {
    let version = request.layout.version;
    let flexible = |direction| {
        let definition = catalogue.message(api, direction, version);
        definition.map_or(Versions::NONE, |definition| definition.flexible_versions)
    };
    let header = |sample: &Sample<'_>| sample.owned.heading.header_version.unwrap_or(0);
    vec![
        ("API key", api.key.to_string()),
        ("Encoded at", format!("v{version}")),
        ("Flexible versions", both(flexible(Direction::Request), flexible(Direction::Response))),
        ("Headers", format!("req v{}, resp v{}", header(request), header(response))),
        ("Request versions", versions(catalogue, api, Direction::Request).to_string()),
        ("Response versions", versions(catalogue, api, Direction::Response).to_string()),
        ("Request size", bytes(request)),
        ("Response size", bytes(response)),
    ]
}

/// Formats the versions of request and response, as one value if they are equal.
fn both(request: Versions, response: Versions) -> String {
    if request == response { request.to_string() } else { format!("req {request}, resp {response}") }
}

/// Returns the versions of a request or response in all definitions.
fn versions(catalogue: &Catalogue, api: &Api, direction: Direction) -> Versions {
    let has = |version: &i16| catalogue.message(api, direction, *version).is_some();
    match (api.versions.iter().find(has), api.versions.iter().rfind(has)) {
        (Some(low), Some(high)) => Versions::new(low, high),
        _ => Versions::NONE,
    }
}

fn bytes(sample: &Sample<'_>) -> String {
    bytes_counted(sample.owned.bytes.len() as u64)
}
