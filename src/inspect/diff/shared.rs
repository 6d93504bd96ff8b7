//! Determines which fields exist in both of two layouts.

use crate::protocol::layout::compiled::{Body, Op, Step};
use crate::protocol::layout::{Layout, LayoutId, Node};
use crate::protocol::tree::Tree;

/// For each layout of a message, the fields that also exist in the layouts of the other message.
#[derive(Default)]
pub struct Shared {
    layouts: Vec<(LayoutId, Vec<bool>)>,
}

impl Shared {
    /// Adds the layout of a header or body. `other` is `None` if the other message has no such part.
    pub fn add(&mut self, tree: &Tree, id: LayoutId, other: Option<&Layout>) {
        let Some(layout) = tree.layout(id) else { return };
        let mut fields = vec![false; layout.fields.len()];
        if let (Some(other), Some(body)) = (other, layout.bodies.first())
            && let Some(other_body) = other.bodies.first()
        {
            mark(&mut fields, layout, body, other, other_body);
        }
        self.layouts.push((id, fields));
    }

    /// Whether the field of a node exists in the version of the other message.
    pub fn has(&self, node: &Node) -> bool {
        let layout = self.layouts.iter().find(|(id, _)| *id == node.layout());
        layout.is_none_or(|(_, fields)| fields[usize::from(node.field())])
    }
}

fn mark(fields: &mut [bool], layout: &Layout, body: &Body, other: &Layout, other_body: &Body) {
    for step in layout.all_steps_of(body) {
        let name = &layout.fields[usize::from(step.field)].name;
        let partner = other
            .all_steps_of(other_body)
            .find(|partner| other.fields[usize::from(partner.field)].name == *name);
        if let Some(partner) = partner {
            mark_step(fields, layout, step, other, partner);
        }
    }
}

fn mark_step(fields: &mut [bool], layout: &Layout, step: &Step, other: &Layout, partner: &Step) {
    fields[usize::from(step.field)] = true;
    let (target, other_target) = (usize::from(step.target), usize::from(partner.target));
    match (step.op, partner.op) {
        (Op::Struct, Op::Struct) => {
            mark(fields, layout, &layout.bodies[target], other, &other.bodies[other_target]);
        }
        (Op::Array, Op::Array) => {
            let (element, partner) = (&layout.arrays[target].element, &other.arrays[other_target].element);
            mark_step(fields, layout, element, other, partner);
        }
        _ => {}
    }
}
