//! Produce, Fetch and Metadata messages of any size, each with one mistake or one habit.

use fastrand::Rng;
use kdissect::inspect::matching::repair::Message;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::layout::value::Value;
use kdissect::protocol::schema::Direction::{Request, Response};

use super::bugs::{BUGS, Stage};
use super::sender::{Batch, Plan};
use super::writer::{Bug, Values};
use crate::common::catalogue;

/// The messages whose fields get bugs, each with the array that grows.
const MESSAGES: [(Message, &str); 5] = [
    ((Response, 3, 12), "Topics"),
    ((Response, 3, 5), "Topics"),
    ((Request, 1, 12), "Topics"),
    ((Response, 1, 12), "Responses"),
    ((Request, 0, 9), "TopicData"),
];
const BUGS_PER_MESSAGE: usize = 8;

pub struct Grown {
    pub name: String,
    pub message: Message,
    pub faulty: Vec<u8>,
    pub valid: Vec<u8>,
}

/// Makes a message of at least this size, before compression. Its bug does not depend on the size.
pub type Recipe = Box<dyn Fn(usize) -> Grown>;

pub fn recipes(seed: u64) -> Vec<Recipe> {
    let mut all: Vec<Recipe> = Vec::new();
    let mut rng = Rng::with_seed(seed);
    for (message, array) in MESSAGES {
        let small = with_topics(message, array, 0);
        let field = small.layout.fields.iter().position(|field| &*field.name == array).unwrap();
        let mut bugs = vec![Bug::CountTooLarge(field as u16), Bug::CountTooSmall(field as u16)];
        while bugs.len() < BUGS_PER_MESSAGE {
            let bug = Bug::random(&mut rng, small.layout);
            if !bugs.contains(&bug) && small.frame(&[bug]) != small.frame(&[]) {
                bugs.push(bug);
            }
        }
        for bug in bugs {
            all.push(Box::new(move |size| {
                let values = with_topics(message, array, size);
                let name = format!("{} v{}, {bug:?}", values.layout.name, message.2);
                Grown { name, message, faulty: values.frame(&[bug]), valid: values.frame(&[]) }
            }));
        }
    }
    for known in
        BUGS.iter().filter(|known| matches!(known.stage, Stage::Batch | Stage::Compressed | Stage::Message))
    {
        let seed = rng.u64(..);
        all.push(Box::new(move |size| {
            let plan = with_records(&mut Rng::with_seed(seed), known.stage, size);
            let name = format!("{:?}, {:?}", plan.carrier, known.bug);
            Grown {
                name,
                message: plan.message(),
                faulty: plan.frame(Some(known.bug)),
                valid: plan.frame(None),
            }
        }));
    }
    all
}

fn with_topics(message: Message, array: &str, size: usize) -> Values<'static> {
    let frame = realistic::frame(catalogue(), message.0, message.1, message.2, 0).unwrap().unwrap();
    let mut values = Values::of(message, &frame).unwrap();
    let layout = values.layout;
    let steps = layout.steps_of(&layout.bodies[0]);
    let index = steps.iter().position(|step| &*layout.fields[usize::from(step.field)].name == array).unwrap();
    let Value::Array(topics) = std::mem::replace(&mut values.body.fields[index], Value::Array(Vec::new()))
    else {
        panic!("{array}")
    };
    let copies = 1 + size / (frame.len() - values.frame(&[]).len());
    let mut grown = Vec::new();
    for (number, mut topic) in topics.iter().cloned().cycle().take(copies * topics.len()).enumerate() {
        let Value::Struct(inner) = &mut topic else { panic!("{array}") };
        if let Some(Value::Bytes(name)) =
            inner.fields.iter_mut().find(|value| matches!(value, Value::Bytes(_)))
        {
            name.extend(format!("-{number}").bytes());
        }
        grown.push(topic);
    }
    values.body.fields[index] = Value::Array(grown);
    values
}

/// A message whose first partition has one batch, with records of about this size.
pub fn with_records(rng: &mut Rng, stage: Stage, size: usize) -> Plan {
    /// More than the average size of the records of a random batch.
    const STEP: usize = 400;
    let mut plan = Plan::random(rng, stage);
    let codec = plan.codec.take();
    plan.partitions[0].truncate(1);
    while let Some(lacking @ 1..) = size.checked_sub(plan.frame(None).len()) {
        for _ in 0..lacking.div_ceil(STEP) {
            plan.partitions[0][0].records.extend(Batch::random(rng, 0).records);
        }
    }
    Plan { codec, ..plan }
}
