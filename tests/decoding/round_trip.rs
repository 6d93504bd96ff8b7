//! Encodes every message of every version, decodes it, and encodes the result again.

use crate::common;
use crate::common::sweep::{Sweep, sweep_tests};

use common::all_messages;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::from_tree::struct_from_tree;
use kdissect::protocol::encode::message::encode_frame;
use kdissect::protocol::encode::sample;
use kdissect::protocol::layout::value::Struct;
use kdissect::protocol::layout::{Catalogue, Kind, Layout};
use kdissect::protocol::tree::{Severity, Tree};

/// Creates a frame of each message with `make`, and checks the round trip. Returns the number of messages.
fn round_trip_of_all(make: &mut dyn FnMut(&Layout) -> Struct) -> usize {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let mut count = 0;
    for message in all_messages(&catalogue) {
        let layout = decoder.catalogue().body_layout(message.0, message.1, message.2).unwrap();
        let what = format!("{} v{}", layout.name, layout.version);
        let body = make(layout);
        let frame = common::make_frame(&mut decoder, message, &body, 7, "a-client");
        let heading = common::decode(&mut decoder, message, &frame, &mut tree);
        if heading.api_version != Some(message.2) {
            // Due to a random error code, the response was identified as that of an older broker.
            assert_eq!(layout.name, "ApiVersionsResponse");
            continue;
        }
        assert_ne!(tree.severity(), Some(Severity::Malformed), "{what}: {:?}", tree.diagnostics);
        tree.check_tiling(frame.len()).unwrap_or_else(|error| panic!("{what}: {error}"));

        let (header_layout, layout) = common::layouts(&mut decoder, message);
        let values = |kind, layout: &Layout| {
            let node = tree.nodes.iter().position(|node| node.kind() == kind).unwrap();
            struct_from_tree(&tree, &frame, node, layout, &layout.bodies[0]).expect(&what)
        };
        let decoded = values(Kind::Body, layout);
        assert_eq!(decoded, body, "{what}");
        let mut again = Vec::new();
        encode_frame(header_layout, &values(Kind::Header, header_layout), layout, &decoded, &mut again)
            .unwrap();
        assert_eq!(again, frame, "{what}");
        count += 1;
    }
    count
}

#[test]
fn the_smallest_instances() {
    let count = round_trip_of_all(&mut sample::smallest);
    println!("{count} messages");
    assert!(count > 700);
}

fn twenty_random_instances_of_each(sweep: &Sweep) {
    let seed = common::seed();
    for round in sweep.of(0..20) {
        let mut random = fastrand::Rng::with_seed(seed.wrapping_add(round));
        round_trip_of_all(&mut |layout| sample::random(layout, &mut random));
    }
}
sweep_tests!(twenty_random_instances_of_each);
