//! The layouts of all responses, for finding those that a frame matches.

use std::ops::RangeInclusive;
use std::sync::Arc;

use super::compiled::{Body, Step};
use super::{Catalogue, Field, Layout};
use crate::protocol::schema::{Direction, Rules};

/// Consecutive versions of a response that have the same fields. Many versions differ only in their requests.
pub(crate) struct Responses {
    pub api_key: i16,
    pub versions: RangeInclusive<i16>,
    pub header: Arc<Layout>,
    pub body: Arc<Layout>,
    /// The minimum size of the header and the body in bytes.
    pub min_size: usize,
    /// The error code with which the response would be in an older version.
    pub downgrade: Option<i16>,
}

/// Compiles all responses.
pub(super) fn all(catalogue: &Catalogue) -> Vec<Responses> {
    let mut all: Vec<Responses> = Vec::new();
    for (api_key, version) in
        catalogue.apis().flat_map(|api| api.versions.iter().map(|version| (api.key, version)))
    {
        let Some((header, body)) = catalogue.message_layout(Direction::Response, api_key, version) else {
            continue;
        };
        let downgrade = Rules::get()
            .downgrade(api_key)
            .filter(|rule| rule.version != version)
            .map(|rule| rule.error_code);
        if let Some(last) = all.last_mut()
            && (last.api_key, *last.versions.end(), last.downgrade) == (api_key, version - 1, downgrade)
            && Arc::ptr_eq(&last.header, header)
            && have_same_fields(&last.body, body)
        {
            last.versions = *last.versions.start()..=version;
            continue;
        }
        let min_size = header.bodies[0].min_size.saturating_add(body.bodies[0].min_size) as usize;
        let (header, body) = (Arc::clone(header), Arc::clone(body));
        all.push(Responses { api_key, versions: version..=version, header, body, min_size, downgrade });
    }
    all
}

pub(super) fn have_same_fields(one: &Layout, other: &Layout) -> bool {
    let field =
        |field: &Field| (Arc::clone(&field.name), field.versions, field.meaning.map(std::ptr::from_ref));
    let step = |step: &Step| (step.op, step.compact, step.nullable, step.field, step.target);
    let body = |body: &Body| (body.flexible, body.end_step, body.end_tagged, body.end_foreign);
    let steps = |layout: &Layout| {
        let tagged = layout.tagged.iter().map(|tagged| &tagged.step);
        let elements = layout.arrays.iter().map(|array| &array.element);
        Vec::from_iter(layout.steps.iter().chain(tagged).chain(elements).map(step))
    };
    one.fields.iter().map(field).eq(other.fields.iter().map(field))
        && one.bodies.iter().map(body).eq(other.bodies.iter().map(body))
        && steps(one) == steps(other)
}
