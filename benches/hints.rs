//! How often and how fast the search finds one mistake or habit in messages of several sizes, and how long it takes for
//! an input with many messages that have no repair.
//!
//!     cargo bench --bench hints [-- SIZE...]

#[path = "../tests/decoding/repairs/bugs.rs"]
#[allow(dead_code, reason = "only the tests judge the hints")]
mod bugs;
#[path = "../tests/decoding/repairs/grown.rs"]
mod grown;
#[path = "../tests/decoding/repairs/sender.rs"]
#[allow(dead_code, reason = "only the tests judge the hints")]
mod sender;
#[path = "../tests/decoding/repairs/writer.rs"]
mod writer;

use std::time::{Duration, Instant};

use bugs::{Bug, Stage};
use common::catalogue;
use fastrand::Rng;
use grown::Grown;
use kdissect::capture::diagnosis::Hints;
use kdissect::inspect::matching::repair::Suspect;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::tree::Tree;
use sender::Plan;

/// The first stands for the smallest messages, of a few hundred bytes.
const SIZES: [usize; 4] = [0, 16_000, 100_000, 1_000_000];

/// What the generators use of the helpers of the tests.
mod common {
    use std::sync::LazyLock;

    use kdissect::inspect::matching::repair::Message;
    use kdissect::protocol::decode::{Decoder, Frame, Heading};
    use kdissect::protocol::layout::Catalogue;
    use kdissect::protocol::schema::Direction;
    use kdissect::protocol::tree::Tree;

    pub fn catalogue() -> &'static Catalogue {
        static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(Catalogue::embedded);
        &CATALOGUE
    }

    pub fn decode(decoder: &mut Decoder<'_>, message: Message, bytes: &[u8], tree: &mut Tree) -> Heading {
        let frame = Frame { bytes, sized: true };
        match message {
            (Direction::Request, ..) => decoder.request(frame, tree),
            (Direction::Response, key, version) => decoder.response(frame, key, version, tree),
        }
    }
}

/// Returns the time of the diagnosis of a message, and its result in a word.
fn diagnose(hints: &mut Hints, case: &Grown) -> (Duration, String) {
    let mut decoder = Decoder::new(catalogue());
    decoder.limits.rules = true;
    let mut tree = Tree::new();
    let frame = Frame::split(&case.faulty).0;
    let heading = common::decode(&mut decoder, case.message, frame.bytes, &mut tree);
    let start = Instant::now();
    let found = hints
        .diagnose(catalogue(), &Suspect { input: &case.faulty, ..Suspect::certain(frame, &heading, &tree) });
    let result = match found.map(|found| found.repair) {
        None => "no flaw".to_owned(),
        Some(Ok(repair)) if repair.repaired.bytes != case.valid => "other bytes".to_owned(),
        Some(Ok(repair)) if repair.is_sure => "exact".to_owned(),
        Some(Ok(_)) => "exact guess".to_owned(),
        Some(Err(reason)) => format!("{reason:?}"),
    };
    (start.elapsed(), result)
}

fn compare(sizes: &[usize]) {
    let mut results = vec![Vec::new(); sizes.len()];
    for recipe in grown::recipes(1) {
        print!("{:<44}", recipe(0).name);
        for (size, results) in sizes.iter().zip(&mut results) {
            let (time, result) = diagnose(&mut Hints::default(), &recipe(*size));
            print!(" {:>5} ms {result:<12}", time.as_millis());
            results.push((time, result));
        }
        println!();
    }
    for (size, mut results) in sizes.iter().zip(results) {
        results.sort();
        let exact = results.iter().filter(|(_, result)| result.starts_with("exact")).count();
        let count = results.len();
        println!(
            "{size} bytes: {exact} of {count} exact, median {:.0?}, longest {:.0?}",
            results[count / 2].0,
            results[count - 1].0
        );
    }
}

fn main() {
    let sizes = Vec::from_iter(std::env::args().filter_map(|size| size.parse().ok()));
    if !sizes.is_empty() {
        return compare(&sizes);
    }
    compare(&SIZES);
    let mut rng = Rng::with_seed(1);
    let plan = Plan { codec: None, ..grown::with_records(&mut rng, Stage::Batch, 64_000) };
    let mut faulty = plan.frame(Some(Bug::NoZigzag));
    rng.fill(&mut faulty[58_000..][..100]);
    let case = Grown { name: String::new(), message: plan.message(), faulty, valid: Vec::new() };
    let mut hints = Hints::for_all();
    let time: Duration = (0..1000).map(|_| diagnose(&mut hints, &case).0).sum();
    println!("1000 messages without a repair: {time:.1?}");
}
