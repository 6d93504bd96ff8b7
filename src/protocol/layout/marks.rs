//! The fields that say what a message is about: its topics, partitions, groups, errors and records.

use bitflags::bitflags;

use super::compiled::{Entity, Op, Step};
use super::{Field, Layout};
use crate::protocol::schema::Role;

bitflags! {
    /// What a value stands for. An array or a structure has the marks of everything that can be in it.
    #[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
    pub(crate) struct Marks: u16 {
        /// The name of a topic.
        const TOPIC = 1;
        const TOPIC_ID = 1 << 1;
        const GROUP = 1 << 2;
        /// The index of the partition that its structure is about.
        const PARTITION = 1 << 3;
        /// The index of a partition in an array of numbers.
        const LISTED_PARTITION = 1 << 4;
        const ERROR_CODE = 1 << 5;
        const ERROR_MESSAGE = 1 << 6;
        /// A field with record batches.
        const RECORDS = 1 << 7;
        /// A record batch, or a message in the older formats.
        const BATCH = 1 << 8;
        /// A secret value, or folded elements. No field has this mark.
        const HIDDEN = 1 << 9;
        const THROTTLE_TIME = 1 << 10;
        /// A field with [`Role::Transaction`].
        const TRANSACTION = 1 << 11;
    }
}

impl Marks {
    /// A name whose kind another field determines.
    pub const RESOURCE: Marks = Marks::TOPIC.union(Marks::GROUP);
    /// What the summary of a message is made of.
    pub const SUMMARIZED: Marks = Marks::RESOURCE
        .union(Marks::TOPIC_ID)
        .union(Marks::ERROR_CODE)
        .union(Marks::BATCH)
        .union(Marks::THROTTLE_TIME);
}

/// The marks of each field of a layout, by its index.
pub(super) fn of_fields(layout: &Layout) -> Vec<Marks> {
    let mut marks = vec![Marks::empty(); layout.fields.len()];
    mark_structure(layout, 0, &mut marks);
    marks
}

/// Marks the fields of a structure, and returns all that can be in it. The definition limits the depth.
fn mark_structure(layout: &Layout, body: u16, marks: &mut [Marks]) -> Marks {
    let body = &layout.bodies[usize::from(body)];
    layout.all_steps_of(body).map(|step| mark_step(layout, step, None, marks)).collect()
}

/// Marks the field of a step, and returns all that can be in it. `array` is the field that it is an element of.
fn mark_step(layout: &Layout, step: &Step, array: Option<&Field>, marks: &mut [Marks]) -> Marks {
    let field = &layout.fields[usize::from(step.field)];
    let is_int = matches!(step.op, Op::Int8 | Op::Int16 | Op::Int32 | Op::Int64);
    let own = match (step.op, field.entity, field.role) {
        (Op::Struct, ..) => mark_structure(layout, step.target, marks),
        (Op::Array, ..) => {
            mark_step(layout, &layout.arrays[usize::from(step.target)].element, Some(field), marks)
        }
        (Op::Records, ..) => Marks::RECORDS | Marks::BATCH,
        (Op::String, Some(Entity::Topic), _) => Marks::TOPIC,
        (Op::String, Some(Entity::Group), _) => Marks::GROUP,
        (Op::String, Some(Entity::Other(_)), _) => Marks::RESOURCE,
        (Op::String, _, Some(Role::ErrorMessage)) => Marks::ERROR_MESSAGE,
        (Op::Uuid, Some(Entity::TopicId), _) => Marks::TOPIC_ID,
        (_, _, Some(Role::Transaction)) => Marks::TRANSACTION,
        _ if !is_int => Marks::empty(),
        (_, _, Some(Role::Partition)) => Marks::PARTITION,
        (_, _, Some(Role::ThrottleTime)) => Marks::THROTTLE_TIME,
        _ if array.is_some_and(|array| array.role == Some(Role::Partitions)) => Marks::LISTED_PARTITION,
        _ if field.is_error_code() => Marks::ERROR_CODE,
        _ => Marks::empty(),
    };
    marks[usize::from(step.field)] = own;
    // An embedded format has a layout of its own, which is only known when it is decoded.
    if field.format.is_some() { Marks::all() } else { own }
}
