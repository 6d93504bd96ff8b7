//! Detects missing and extra fields that result from using the previous or next version of a message.

use std::sync::Arc;

use super::change::{Change, ChangeKind, Spot};
use crate::protocol::layout::compiled::{Body, Op, Step};
use crate::protocol::layout::{Catalogue, Layout};
use crate::protocol::schema::Direction;

/// A change, and the layout that the extra field comes from if there is one.
type Found = (Change, Option<Arc<Layout>>);

/// Returns each difference between a layout and those of the adjacent versions as a separate change.
pub fn changes(
    catalogue: &Catalogue,
    (direction, api_key, version): (Direction, i16, i16),
    (header, body): (&Arc<Layout>, &Arc<Layout>),
) -> Vec<Found> {
    let mut found = Vec::new();
    for other in [version.checked_sub(1), version.checked_add(1)].into_iter().flatten() {
        if let Some(layout) = catalogue.body_layout(direction, api_key, other) {
            structures(&mut found, false, (body, &body.bodies[0]), (layout, &layout.bodies[0]));
        }
    }
    if direction == Direction::Request {
        // A header with an extra or a missing client id.
        for other in [0, 1].into_iter().filter(|other| *other != header.version) {
            if let Some(layout) = catalogue.header_layout(direction, other) {
                structures(&mut found, true, (header, &header.bodies[0]), (layout, &layout.bodies[0]));
            }
        }
    }
    found
}

fn name<'p>(layout: &'p Layout, step: &Step) -> &'p str {
    &layout.fields[usize::from(step.field)].name
}

/// Returns the structure of a field or of its elements.
fn inner<'p>(layout: &'p Layout, step: &Step) -> Option<&'p Body> {
    match step.op {
        Op::Struct => layout.bodies.get(usize::from(step.target)),
        Op::Array => {
            let element = &layout.arrays.get(usize::from(step.target))?.element;
            (element.op == Op::Struct).then(|| &layout.bodies[usize::from(element.target)])
        }
        _ => None,
    }
}

/// Compares a structure with the same one in another version.
fn structures(
    found: &mut Vec<Found>,
    in_header: bool,
    (layout, body): (&Arc<Layout>, &Body),
    (other_layout, other): (&Arc<Layout>, &Body),
) {
    let (steps, other_steps) = (layout.steps_of(body), other_layout.steps_of(other));
    let mut change = |spot, kind, from| found.push((Change { in_header, spot, kind, only_at: None }, from));
    for step in steps {
        if !other_steps.iter().any(|other| name(other_layout, other) == name(layout, step)) {
            change(Spot::Field(step.field), ChangeKind::Missing, None);
        }
    }
    for (index, extra) in other_steps.iter().enumerate() {
        let position =
            |other: &Step| steps.iter().position(|step| name(layout, step) == name(other_layout, other));
        if position(extra).is_some() {
            continue;
        }
        // The extra field comes before the next field that both versions have.
        let next = other_steps[index..].iter().find_map(position);
        let spot = next.map_or(Spot::of_end(body), |next| Spot::Field(steps[next].field));
        let kind = ChangeKind::ExtraField { field: extra.field, op: extra.op, compact: extra.compact };
        change(spot, kind, Some(Arc::clone(other_layout)));
    }
    for step in steps {
        let same = other_steps.iter().find(|other| name(other_layout, other) == name(layout, step));
        if let Some(inner_body) = inner(layout, step)
            && let Some(other_body) = same.and_then(|other| inner(other_layout, other))
        {
            structures(found, in_header, (layout, inner_body), (other_layout, other_body));
        }
    }
}
