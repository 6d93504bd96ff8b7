//! The laws of `diff`, on real messages: a changed leaf is the only difference, and status 0 means equal values.

use kdissect::Dissector;
use kdissect::inspect::diff::{Change, Comparison, Side, compare};
use kdissect::protocol::decode::{Decoder, Heading};
use kdissect::protocol::layout::{Catalogue, Kind};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::schema::spelling::bare;
use kdissect::protocol::tree::Tree;
use serde_json::Value;

use super::run;
use crate::common::messages::{real_exchanges, real_messages};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{decode, seed};

type MessageType = (Direction, i16, i16);

struct Decoded {
    bytes: Vec<u8>,
    tree: Tree,
    heading: Heading,
}

impl Decoded {
    fn new(decoder: &mut Decoder<'_>, of_type: MessageType, bytes: Vec<u8>) -> Decoded {
        let mut tree = Tree::new();
        let heading = decode(decoder, of_type, &bytes, &mut tree);
        Decoded { bytes, tree, heading }
    }

    fn side(&self) -> Side<'_> {
        Side { tree: &self.tree, data: self.tree.data(&self.bytes), heading: &self.heading }
    }

    fn compare(&self, other: &Decoded) -> Comparison {
        compare(self.side(), other.side(), &[]).unwrap()
    }
}

fn messages() -> Vec<(MessageType, Vec<u8>)> {
    let (requests, responses) = real_messages(false);
    let requests = requests.into_iter().map(|bytes| ((Direction::Request, 0, 0), bytes));
    let responses =
        responses.into_iter().map(|one| ((Direction::Response, one.api_key, one.version), one.bytes));
    requests.chain(responses).filter(|(_, bytes)| bytes.len() < 5000).collect()
}

/// The message as `encode` takes it, without the values that only repeat others. `None` if it has a secret.
fn json(decoded: &Decoded, (direction, key, version): MessageType) -> Option<Value> {
    let mut dissector = Dissector::default();
    let message = match direction {
        Direction::Request => dissector.dissect(&decoded.bytes),
        Direction::Response => dissector.response(&decoded.bytes, &key.to_string(), version),
    };
    let mut json: Value = serde_json::from_str(&message.ok()?.to_json()).unwrap();
    json.as_object_mut()?.remove("size");
    remove_repeated(&mut json);
    (!decoded.tree.holds_secret(0)).then_some(json)
}

fn remove_repeated(json: &mut Value) {
    match json {
        Value::Object(fields) => {
            if fields.contains_key("offsetDelta") {
                let repeated = ["offset", "timestamp", "decodedKey", "decodedValue", "controlType"];
                fields.retain(|name, _| !repeated.contains(&name.as_str()));
            }
            fields.values_mut().for_each(remove_repeated);
        }
        Value::Array(elements) => elements.iter_mut().for_each(remove_repeated),
        _ => {}
    }
}

/// Adds the JSON pointers of all numbers, strings and bools.
fn leaves(json: &Value, pointer: &str, found: &mut Vec<String>) {
    match json {
        Value::Object(fields) => {
            fields.iter().for_each(|(name, value)| leaves(value, &format!("{pointer}/{name}"), found));
        }
        Value::Array(elements) => {
            elements
                .iter()
                .enumerate()
                .for_each(|(at, value)| leaves(value, &format!("{pointer}/{at}"), found));
        }
        Value::Null => {}
        _ => found.push(pointer.to_owned()),
    }
}

fn a_leaf_that_is_encoded_with_another_value_is_the_only_difference(sweep: &Sweep) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut rng = sweep.generator();
    let dissector = Dissector::default();
    let (mut checked, mut in_compressed) = (0, 0);
    for (of_type, bytes) in messages() {
        let real = Decoded::new(&mut decoder, of_type, bytes);
        let is_compressed = !real.tree.buffers.is_empty();
        if !real.tree.is_sound() || !(is_compressed || sweep.takes_next()) {
            continue;
        }
        let Some(json) = json(&real, of_type) else { continue };
        // Our compressor need not write the bytes of the sender's.
        let Ok(bytes) = dissector.encode(&json.to_string()) else { continue };
        let a = Decoded::new(&mut decoder, of_type, bytes);
        let mut pointers = Vec::new();
        leaves(&json["body"], "/body", &mut pointers);
        // These change how the records are read.
        pointers.retain(|pointer| !pointer.ends_with("/magic") && !pointer.ends_with("/isControl"));
        rng.shuffle(&mut pointers);
        for pointer in pointers.iter().take(4) {
            let mut changed = json.clone();
            let leaf = changed.pointer_mut(pointer).unwrap();
            *leaf = match &*leaf {
                Value::Bool(truth) => (!truth).into(),
                Value::String(text) => format!("{text}x").into(),
                number => number.as_i64().map_or(1, |number| number.wrapping_add(1)).into(),
            };
            // A name, a UUID or base64 cannot be extended.
            let Ok(bytes) = dissector.encode(&changed.to_string()) else { continue };
            let b = Decoded::new(&mut decoder, of_type, bytes);
            let found = a.compare(&b).differences;
            let name = pointer.rsplit('/').find(|part| part.parse::<usize>().is_err()).unwrap();
            let [only] = &found[..] else { panic!("{pointer} of {json}: {found:?}") };
            let last = only.path.rsplit('.').next().unwrap().split('[').next().unwrap();
            assert_eq!(bare(last), bare(name), "{pointer} of {json}: {only:?}");
            let Change::Value(node, _) = only.change else { panic!("{pointer} of {json}: {only:?}") };
            checked += 1;
            in_compressed += usize::from(!a.tree.nodes[node].is_in_frame());
        }
    }
    assert!(checked > 50 && in_compressed > 10, "{checked}, {in_compressed}");
}
sweep_tests!(a_leaf_that_is_encoded_with_another_value_is_the_only_difference);

/// JSON has payloads as bytes, so their leaves are changed in place.
#[test]
fn a_leaf_that_is_changed_in_place_is_the_only_difference() {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut rng = fastrand::Rng::with_seed(seed());
    let mut in_payloads = 0;
    for (of_type, bytes) in messages() {
        let a = Decoded::new(&mut decoder, of_type, bytes);
        let payload = a.tree.nodes.iter().position(|node| node.kind() == Kind::Payload && node.is_in_frame());
        let start = payload.unwrap_or(0);
        let index = rng.usize(start..a.tree.end(start));
        let node = a.tree.nodes[index];
        let is_value = matches!(node.kind(), Kind::Int | Kind::Bool | Kind::Uuid | Kind::String | Kind::Text);
        // The API and the version determine all other fields.
        if !is_value || node.is_framing() || !node.is_in_frame() || node.is_empty() || node.start() < 8 {
            continue;
        }
        let mut bytes = a.bytes.clone();
        bytes[node.stop() as usize - 1] ^= 1;
        let b = Decoded::new(&mut decoder, of_type, bytes);
        if b.tree.is_sound() && a.tree.nodes == b.tree.nodes {
            let changes = Vec::from_iter(a.compare(&b).differences.iter().map(|found| found.change));
            assert_eq!(changes, [Change::Value(index, index)], "{}", a.tree.path_of(index).as_str());
            in_payloads += usize::from(payload.is_some());
        }
    }
    assert!(in_payloads > 5, "{in_payloads}");
}

#[test]
fn no_changed_byte_passes_as_equal_unless_it_is_only_encoding() {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut rng = fastrand::Rng::with_seed(seed());
    for (of_type, bytes) in messages() {
        let a = Decoded::new(&mut decoder, of_type, bytes.clone());
        assert!(a.compare(&a).is_equal());
        let mut bytes = bytes;
        let at = rng.usize(6..bytes.len());
        bytes[at] ^= 1 << rng.u8(..8);
        let b = Decoded::new(&mut decoder, of_type, bytes);
        if a.compare(&b).is_equal() && a.tree.is_sound() && b.tree.is_sound() {
            assert_eq!(json(&a, of_type), json(&b, of_type), "byte {at}");
        }
    }
}

fn status_0_means_that_all_frames_are_equal(sweep: &Sweep) {
    let exchanges = real_exchanges();
    let mut rng = sweep.generator();
    let values = |bytes: &[u8]| kdissect(["--format", "json", "--show-secrets", "-"]).run_with(bytes).bytes;
    for _ in sweep.of(0..24) {
        let start = rng.usize(..exchanges.len() - 4);
        let frames = exchanges[start..start + 4].concat();
        let a = frames.concat();
        let mut changed = frames.clone();
        let frame = &mut changed[rng.usize(1..frames.len())];
        let at = rng.usize(..frame.len());
        frame[at] ^= 1 << rng.u8(..8);
        let b = changed.concat();
        // Some of the real messages have versions that are not known.
        assert_eq!(run(&a, &a, &[]).status, kdissect(["list", "-"]).run_with(&a).status);
        assert!(run(&a, &b, &[]).status != 0 || values(&a) == values(&b), "exchange {start}, byte {at}");
        assert_eq!(run(&a, &frames[..frames.len() - 1].concat(), &[]).status, 1);
    }
}
sweep_tests!(status_0_means_that_all_frames_are_equal);
