//! The layouts of all bodies with a secret field, for finding those that doubtful bytes match.

use std::ops::RangeInclusive;
use std::sync::Arc;

use super::responses::have_same_fields;
use super::{Catalogue, Layout};
use crate::protocol::schema::Direction;

/// Consecutive versions of a body that have the same fields.
pub(crate) struct SecretBodies {
    pub direction: Direction,
    pub api_key: i16,
    pub versions: RangeInclusive<i16>,
    /// The layout of the first version.
    pub layout: Arc<Layout>,
}

/// Compiles all bodies that have a secret field.
pub(super) fn all(catalogue: &Catalogue) -> Vec<SecretBodies> {
    let mut all: Vec<SecretBodies> = Vec::new();
    for api in catalogue.sensitive_apis().iter().filter_map(|key| catalogue.api(*key)) {
        for direction in [Direction::Request, Direction::Response] {
            for version in api.versions.iter() {
                let layout = catalogue.body_layout(direction, api.key, version);
                let Some(layout) = layout.filter(|layout| layout.has_secret_field()) else { continue };
                if let Some(last) = all.last_mut()
                    && (last.direction, last.api_key, *last.versions.end())
                        == (direction, api.key, version - 1)
                    && have_same_fields(&last.layout, layout)
                {
                    last.versions = *last.versions.start()..=version;
                    continue;
                }
                let layout = Arc::clone(layout);
                all.push(SecretBodies { direction, api_key: api.key, versions: version..=version, layout });
            }
        }
    }
    all
}
