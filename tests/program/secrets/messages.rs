//! Messages with secrets, and the search for secrets in their output.

use kdissect::input::conversation::Wanted;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::sample;
use kdissect::protocol::layout::Kind;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

use super::needles::Needles;
use super::plant::{Planter, is_holder};
use super::views;
use crate::common;

/// A message with secrets.
pub struct Planted {
    pub name: String,
    pub message: (Direction, i16, i16),
    /// The earlier frames of the connection.
    pub before: Vec<u8>,
    pub frame: Vec<u8>,
    pub secrets: Vec<String>,
    pub shown: Vec<String>,
}

impl Planted {
    /// Returns the output of all views of the message, which may be truncated, with the given option.
    pub fn views(&self, decoder: &mut Decoder<'_>, wanted: Wanted, frame: &[u8]) -> Vec<u8> {
        let catalogue = decoder.catalogue();
        match wanted {
            Wanted::Any => views::all(catalogue, decoder, wanted, &[&self.before, frame].concat()),
            _ => views::all(catalogue, decoder, wanted, frame),
        }
    }

    pub fn needles(&self) -> Needles {
        Needles::new(self.secrets.iter().map(String::as_bytes))
    }

    /// Returns the options with which a user can decode the message.
    pub fn wanted(&self) -> [Wanted; 2] {
        match self.message {
            (Direction::Request, ..) => [Wanted::Any, Wanted::Requests],
            (Direction::Response, key, version) => [Wanted::Any, Wanted::Responses(Some((key, version)))],
        }
    }
}

/// Returns each version of each message that can contain secrets. With `with_tag`, there is one in an unknown
/// tagged field too.
pub fn planted(decoder: &mut Decoder<'_>, with_tag: bool) -> Vec<Planted> {
    let mut all = Vec::new();
    for message in common::all_messages(decoder.catalogue()) {
        let layout = decoder.catalogue().body_layout(message.0, message.1, message.2).unwrap();
        if !is_holder(&layout.name) {
            continue;
        }
        let mut planter = Planter::new(layout, with_tag);
        let body = planter.message();
        let frame = common::make_frame(decoder, message, &body, 7, "the-client");
        let Planter { secrets, shown, .. } = planter;
        let mut before = Vec::new();
        if message.0 == Direction::Response {
            // The response is identified by its request.
            let request = (Direction::Request, message.1, message.2);
            let body =
                sample::smallest(decoder.catalogue().body_layout(request.0, request.1, request.2).unwrap());
            before = common::make_frame(decoder, request, &body, 7, "the-client");
        }
        all.push(Planted {
            before,
            name: format!("{} v{}", layout.name, layout.version),
            message,
            frame,
            secrets,
            shown,
        });
    }
    assert!(all.len() > 35, "{}", all.len());
    all
}

/// Returns the two oldest and the two newest versions of each message. Those in between do not differ in
/// relevant ways.
pub fn oldest_and_newest(all: Vec<Planted>) -> Vec<Planted> {
    let number = |planted: &Planted, by: i16| {
        let (direction, key, version) = planted.message;
        all.iter().any(|other| other.message == (direction, key, version + by))
    };
    let wanted: Vec<bool> = all.iter().map(|planted| !(number(planted, -2) && number(planted, 2))).collect();
    all.into_iter().zip(wanted).filter(|(_, wanted)| *wanted).map(|(planted, _)| planted).collect()
}

/// The secrets found in the output. Panics at the end of the test, with the first ones.
#[derive(Default)]
pub struct Leaks {
    found: Vec<String>,
    looked_at: usize,
}

impl Leaks {
    pub fn look(&mut self, needles: &Needles, output: &[u8], what: impl FnOnce() -> String) {
        self.looked_at += 1;
        if let Some((form, around)) = needles.find(output) {
            let leak = format!("{}: as {form}: …{around}…", what());
            // A whole sweep takes an hour.
            common::report(format!("leak: {leak}"));
            self.found.push(leak);
        }
    }

    pub fn none(self) {
        println!("{} outputs", self.looked_at);
        let count = self.found.len();
        assert!(count == 0, "{count} leaks\n{}", self.found[..count.min(40)].join("\n\n"));
    }
}

/// Returns lengths to which a frame can be cut: at the ends of each field, within a byte of them, and in its middle.
pub fn cuts(decoder: &mut Decoder<'_>, planted: &Planted) -> Vec<usize> {
    let mut tree = Tree::new();
    common::decode(decoder, planted.message, &planted.frame, &mut tree);
    let mut cuts = Vec::new();
    for (index, node) in tree.nodes.iter().enumerate().filter(|(_, node)| node.is_in_frame()) {
        if tree.is_leaf(index) {
            let (start, stop) = (node.start() as usize, node.stop() as usize);
            cuts.extend([start, start + 1, (start + stop) / 2, stop.saturating_sub(1)]);
        }
    }
    cuts.retain(|cut| (1..planted.frame.len()).contains(cut));
    cuts.sort_unstable();
    cuts.dedup();
    cuts
}

/// Returns the offsets of the bytes of a frame that determine a type or a length.
pub fn framing(decoder: &mut Decoder<'_>, planted: &Planted) -> Vec<usize> {
    let mut tree = Tree::new();
    common::decode(decoder, planted.message, &planted.frame, &mut tree);
    let frame = &planted.frame[..];
    let mut places = Vec::new();
    for node in tree.nodes.iter().filter(|node| node.is_in_frame()) {
        places.extend(match node.kind() {
            Kind::String | Kind::Bytes => node.start() as usize..node.content(frame).start,
            Kind::Length => node.start() as usize..node.stop() as usize,
            Kind::TaggedFields => node.start() as usize..node.start() as usize + 1,
            _ => 0..0,
        });
    }
    places.extend(0..12);
    places.sort_unstable();
    places.dedup();
    places
}
