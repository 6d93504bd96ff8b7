//! The time of the search for a mistake: in one message of 64 KiB, and in an input with many faulty messages.
//!
//!     cargo bench --bench hints

#[path = "../tests/decoding/repairs/bugs.rs"]
#[allow(dead_code, reason = "only the tests judge the hints")]
mod bugs;
#[path = "../tests/decoding/repairs/sender.rs"]
#[allow(dead_code, reason = "only the tests judge the hints")]
mod sender;

use std::time::{Duration, Instant};

use bugs::{BUGS, Bug, Stage};
use fastrand::Rng;
use kdissect::inspect::matching::repair::Suspect;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use kdissect::render::message::repair::Hints;
use sender::{Batch, Plan};

const SIZE: usize = 64 << 10;
const ROUNDS: usize = 3;

/// A message whose first batch has grown until its records have about `SIZE` bytes.
fn large(rng: &mut Rng, stage: Stage) -> Plan {
    let mut plan = Plan::random(rng, stage);
    let codec = plan.codec.take();
    while plan.frame(None).len() < SIZE - 2048 {
        for _ in 0..5 {
            plan.partitions[0][0].records.extend(Batch::random(rng, 0).records);
        }
    }
    Plan { codec, ..plan }
}

/// Returns the time of the diagnosis of a frame, and its result in a word.
fn diagnose(catalogue: &Catalogue, hints: &mut Hints, plan: &Plan, bytes: &[u8]) -> (Duration, String) {
    let mut decoder = Decoder::new(catalogue);
    decoder.limits.rules = true;
    let mut tree = Tree::new();
    let frame = Frame { bytes, sized: true };
    let heading = match plan.message() {
        (Direction::Request, ..) => decoder.request(frame, &mut tree),
        (Direction::Response, key, version) => decoder.response(frame, key, version, &mut tree),
    };
    let start = Instant::now();
    let found = hints.diagnose(catalogue, &Suspect::certain(frame, &heading, &tree));
    let result = match found.map(|found| found.repair) {
        None => "no flaw".to_owned(),
        Some(Ok(repair)) if repair.is_sure => "repaired".to_owned(),
        Some(Ok(_)) => "guessed".to_owned(),
        Some(Err(reason)) => format!("{reason:?}"),
    };
    (start.elapsed(), result)
}

fn main() {
    let catalogue = Catalogue::embedded();
    let mut rng = Rng::with_seed(1);
    let mut cases = Vec::new();
    for known in BUGS.iter().filter(|known| !matches!(known.stage, Stage::Subscription | Stage::Assignment)) {
        let plan = large(&mut rng, known.stage);
        cases.push((format!("{:?}", known.bug), plan.frame(Some(known.bug)), plan));
    }
    for tenth in [1, 5, 9] {
        let plan = Plan { codec: None, ..large(&mut rng, Stage::Batch) };
        for (name, bug) in [("garbage", None), ("a bug and garbage", Some(Bug::NoZigzag))] {
            let mut frame = plan.frame(bug);
            rng.fill(&mut frame[SIZE * tenth / 10..][..100]);
            cases.push((format!("{name} at {tenth}/10"), frame, plan.clone()));
        }
    }
    for stage in [Stage::Batch, Stage::Message] {
        let plan = Plan { codec: None, ..large(&mut rng, stage) };
        let mut frame = plan.frame(None);
        frame.pop();
        cases.insert(0, (format!("{stage:?}, cut off"), frame, plan));
    }
    let mut medians = Vec::new();
    for (name, frame, plan) in &cases {
        let mut runs =
            Vec::from_iter((0..ROUNDS).map(|_| diagnose(&catalogue, &mut Hints::default(), plan, frame)));
        runs.sort();
        let (time, result) = &runs[ROUNDS / 2];
        println!("{name:<28} {:>4} ms  {result}", time.as_millis());
        medians.push(*time);
    }
    medians.sort();
    println!("64 KiB: median {:.0?}, longest {:.0?}", medians[medians.len() / 2], medians[medians.len() - 1]);

    let (_, frame, plan) = &cases[cases.len() - 1];
    for count in [100, 1000] {
        let mut hints = Hints::for_all();
        let time: Duration = (0..count).map(|_| diagnose(&catalogue, &mut hints, plan, frame).0).sum();
        println!("{count} messages without a repair: {time:.1?}");
    }
}
