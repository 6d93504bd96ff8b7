use std::sync::LazyLock;

use super::*;
use crate::inspect::topic_names::TopicNames;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::encode::frame::{HeaderValues, assemble};
use crate::protocol::encode::sample::random;
use crate::protocol::layout::{Catalogue, Layout};
use crate::protocol::schema::{Direction, MessageKind};
use crate::support::testing::seed;

static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(Catalogue::embedded);

/// A mark, the offset of its node, and everything that is known about it.
type Line = (Marks, u32, String);

fn decode(decoder: &mut Decoder<'_>, layout: &Layout, frame: Frame<'_>, tree: &mut Tree) {
    match layout.kind {
        MessageKind::Request => decoder.request(frame, tree),
        _ => decoder.response(frame, layout.api_key.unwrap(), layout.version, tree),
    };
}

fn lines(tree: &Tree, frame: &[u8], wanted: Marks) -> Vec<Line> {
    let (data, names) = (tree.data(frame), TopicNames::default());
    let mut places = Places::new(tree, data, &names);
    let line = |found| {
        let place = places.of(&found);
        let explanation = places.explanation(&found, &place).filter(|_| found.mark == Marks::ERROR_CODE);
        let Place { topic, partition, group, .. } = place;
        let path = places.path(&found);
        let text = format!("{} {topic:?} {partition:?} {group:?} {explanation:?}", path.as_str());
        (found.mark, tree.nodes[found.index].start(), text)
    };
    Walk::new(tree, data, wanted).map(line).collect()
}

/// A random message of each layout.
fn messages() -> impl Iterator<Item = (&'static Layout, Vec<u8>)> {
    let mut rng = fastrand::Rng::with_seed(seed());
    let apis = (0..100).flat_map(|key| (0..20).map(move |version| (key, version)));
    let layouts = apis.flat_map(|(key, version)| {
        [Direction::Request, Direction::Response].map(|way| CATALOGUE.message_layout(way, key, version))
    });
    layouts.flatten().map(move |(header, layout)| {
        (&**layout, assemble(header, layout, &HeaderValues::default(), &random(layout, &mut rng)).unwrap())
    })
}

#[test]
fn skipping_loses_nothing_and_adds_nothing() {
    let mut seen = Marks::empty();
    for (layout, bytes) in messages() {
        let (mut decoder, mut tree) = (Decoder::new(&CATALOGUE), Tree::new());
        let frame = Frame { bytes: &bytes, sized: true };
        decode(&mut decoder, layout, frame, &mut tree);
        let all = lines(&tree, &bytes, Marks::all());
        seen |= all.iter().map(|line| line.0).collect();
        for wanted in Marks::all().difference(Marks::HIDDEN).iter().chain([Marks::SUMMARIZED]) {
            let expected: Vec<_> = all.iter().filter(|line| wanted.contains(line.0)).cloned().collect();
            assert_eq!(lines(&tree, &bytes, wanted), expected, "{} v{}", layout.name, layout.version);
        }
    }
    assert!(seen.contains(Marks::all().difference(Marks::BATCH | Marks::HIDDEN)), "{seen:?}");
}

/// This would fail for a definition in which a name follows the array that it applies to.
#[test]
fn sections_change_nothing() {
    let wanted = Marks::all().difference(Marks::RECORDS | Marks::BATCH | Marks::HIDDEN);
    let mut sections = 0;
    for (layout, bytes) in messages() {
        let (mut decoder, mut tree) = (Decoder::new(&CATALOGUE), Tree::new());
        let frame = Frame { bytes: &bytes, sized: true };
        decode(&mut decoder, layout, frame, &mut tree);
        // Where a message is malformed, each section hides what could be secret in it.
        if !tree.diagnostics.is_empty() && tree.holds_secret(0) {
            continue;
        }
        let whole = lines(&tree, &bytes, wanted);
        decoder.limits.nodes = 11;
        decode(&mut decoder, layout, frame, &mut tree);
        let mut found = lines(&tree, &bytes, wanted);
        while decoder.next_section(frame, &mut tree) {
            found.extend(lines(&tree, &bytes, wanted));
            sections += 1;
        }
        assert_eq!(found, whole, "{} v{}", layout.name, layout.version);
    }
    assert!(sections > 500, "{sections}");
}

/// The errors of a response, given its body.
fn errors(api_key: i16, version: i16, body: &[&[u8]]) -> Vec<String> {
    let content = [&[0, 0, 0, 1][..], &body.concat()].concat();
    let (bytes, mut tree) = ([&(content.len() as u32).to_be_bytes()[..], &content].concat(), Tree::new());
    Decoder::new(&CATALOGUE).response(Frame { bytes: &bytes, sized: true }, api_key, version, &mut tree);
    assert!(tree.is_sound());
    lines(&tree, &bytes, Marks::ERROR_CODE).into_iter().map(|line| line.2).collect()
}

#[test]
fn an_error_is_about_the_names_after_it_and_not_those_of_its_neighbors() {
    let topic = |code, name| [0, code, 0, 1, name];
    let partition = |code, index| [&[0, code, 0, 0, 0, index][..], &[0; 12]].concat();
    let (none, two) = ([0; 4], [0, 0, 0, 2]);
    let body =
        [&none[..], &two, &topic(0, b'a'), &two, &partition(0, 0), &partition(5, 1), &topic(3, b'b'), &none];
    assert_eq!(
        errors(3, 0, &body),
        [
            r#"Topics[0].Partitions[1].ErrorCode Some("a") Some(1) None None"#,
            r#"Topics[1].ErrorCode Some("b") None None None"#
        ]
    );
}

#[test]
fn the_type_of_a_resource_determines_what_its_name_is() {
    let resource = |kind| [0, 40, 0, 2, b'n', b'o', kind, 0, 1, b'x'];
    assert_eq!(
        errors(33, 0, &[&[0, 0, 0, 0, 0, 0, 0, 3], &resource(2), &resource(32), &resource(4)]),
        [
            r#"Responses[0].ErrorCode Some("x") None None Some("no")"#,
            r#"Responses[1].ErrorCode None None Some("x") Some("no")"#,
            r#"Responses[2].ErrorCode None None None Some("no")"#
        ]
    );
}

#[test]
fn a_message_explains_only_the_code_before_it() {
    // CreateTopics v5 has a second code in a tagged field.
    let topic = [&[2, b'a', 0, 36, 3, b'n', b'o'][..], &[0; 7], &[1, 0, 2, 0, 29]];
    assert_eq!(
        errors(19, 5, &[&[0, 0, 0, 0, 0, 2], &topic.concat(), &[0]]),
        [
            r#"Topics[0].ErrorCode Some("a") None None Some("no")"#,
            r#"Topics[0].TopicConfigErrorCode Some("a") None None None"#
        ]
    );
}
