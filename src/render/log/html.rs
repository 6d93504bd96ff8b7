//! Parts of log files in the list of an HTML file.

use crate::input::log::{EntryFacts, Part};
use crate::protocol::compression::Codec;
use crate::protocol::layout::Kind;
use crate::render::View;
use crate::render::message::html::ListedMessage;
use crate::render::message::tree::Piece;
use crate::render::message::tree::parts::Lines;
use crate::render::{Options, text::bytes_counted};

/// The entry of a part of a segment or an index. `piece` says where it is in the file.
pub fn entry(part: Part, view: View<'_>, piece: Piece) -> ListedMessage {
    let tree = view.tree;
    let structures = tree.children(0).filter(|child| tree.nodes[*child].kind() == Kind::Struct).count();
    let name = if structures > 1 {
        format!("entries {} to {}", piece.elements, piece.elements + structures - 1)
    } else {
        let first = Lines::new(view, &Options::default(), Some(piece)).find(|line| !line.is_sentence());
        first.map(|line| line.title()).unwrap_or_default()
    };
    let is_batch = tree.nodes.iter().any(|node| node.kind() == Kind::Batch);
    let facts = if is_batch { EntryFacts::of(view.frame.bytes) } else { None };
    let mut about = facts.map(|facts| about(&facts)).unwrap_or_default();
    let is_malformed = !tree.is_sound();
    about.extend(is_malformed.then(|| "malformed".to_owned()));
    ListedMessage {
        title: format!("{name} at {:#06x}, {}", part.start, bytes_counted(part.len)),
        name,
        size: part.len,
        about: about.join(", "),
        error: is_malformed,
        ..ListedMessage::default()
    }
}

fn about(facts: &EntryFacts) -> Vec<String> {
    let mut about = vec![match facts.last_offset == facts.base_offset {
        true => format!("offset {}", facts.base_offset),
        false => format!("offsets {} to {}", facts.base_offset, facts.last_offset),
    }];
    about.extend(facts.records.map(|records| match records {
        1 => "1 record".to_owned(),
        records => format!("{records} records"),
    }));
    about.extend(Codec::numbered(facts.codec()).map(|codec| codec.name().to_owned()));
    about.extend(facts.is_transactional().then(|| "transactional".to_owned()));
    about.extend(facts.is_control().then(|| "control".to_owned()));
    about
}
