//! The repair of a message that has the layout of another version: its values are carried over by name.

use super::repaired::Repaired;
use super::rewrite::Output;
use super::walk::{Root, Subject};
use crate::protocol::decode::Decoder;
use crate::protocol::encode::convert::{Converted, Losses, convert_message};
use crate::protocol::layout::{Kind, Layout, Node};
use crate::protocol::schema::{Direction, MessageKind};
use crate::protocol::tree::{Correction, Tree};
use crate::support::budget::Budget;

fn direction_of(body: &Layout) -> Direction {
    if body.kind == MessageKind::Request { Direction::Request } else { Direction::Response }
}

/// The same bytes with the layout of another version.
pub fn in_version<'l, 'b>(subject: Subject<'l, 'b>, version: i16) -> Option<Subject<'l, 'b>> {
    let Root::Message { header: own_header, body: own, stated } = subject.root else { return None };
    let (header, body) = subject.memo.catalogue.message_layout(direction_of(own), own.api_key?, version)?;
    Some(Subject { root: Root::Message { header: own_header.and(Some(header)), body, stated }, ..subject })
}

/// All versions of the message of a subject.
pub fn all_versions(subject: Subject<'_, '_>) -> Vec<i16> {
    let api = subject.body().and_then(|body| subject.memo.catalogue.api(body.api_key?));
    api.map(|api| api.versions.iter().collect()).unwrap_or_default()
}

/// The versions that have the layout of a subject.
pub fn alike_versions(subject: Subject<'_, '_>) -> Vec<i16> {
    let mut versions = all_versions(subject);
    versions.retain(|version| {
        in_version(subject, *version).is_some_and(|other| other.root.is_like(&subject.root))
    });
    versions
}

/// Converts the message of a subject, which is sound as `written`, to the version that it should have.
pub fn converted(
    subject: Subject<'_, '_>,
    written: &Repaired,
    decoder: &mut Decoder<'_>,
) -> Option<(Repaired, Losses)> {
    let Root::Message { body: from, stated, .. } = subject.root else { return None };
    let target = in_version(subject, stated)?;
    let Root::Message { header, body, .. } = target.root else { return None };
    let limits = decoder.limits;
    decoder.limits = limits.undivided(&Budget::default());
    let mut tree = Tree::new();
    if header.is_some() && direction_of(from) == Direction::Response {
        decoder.response_as_written(written.frame(), (from.api_key?, from.version), &mut tree);
    } else {
        written.decode(decoder, &mut tree);
    }
    let is_whole = tree.is_sound() && !tree.has_next_section();
    let converted = if is_whole { convert_message(&tree, &written.bytes, header, body) } else { None };
    let Converted { content, losses } = converted?.ok()?;
    let mut output = Output::default();
    if let Some(encoding) = subject.size {
        output.bytes = encoding.bytes(content.len() as i64);
    }
    output.bytes.extend(content);
    Repaired::new(target, output.clone()).decode(decoder, &mut tree);
    decoder.limits = limits;
    mark_changes(&mut output, &tree, from.version, &losses);
    Some((Repaired::new(target, output), losses))
}

/// Marks the start of the body, and each field that has got its default. `tree` has the bytes of the output.
fn mark_changes(output: &mut Output, tree: &Tree, from: i16, losses: &Losses) {
    let Some(body) = tree.nodes.iter().find(|node| node.kind() == Kind::Body) else { return };
    let dropped = losses.dropped.iter().cloned().collect();
    output.mark(body.start() as usize, Correction::Converted { from, dropped });
    let is_added = |node: &&Node| {
        node.layout() == body.layout()
            && node.kind().covers_bytes()
            && losses.added_to_body.contains(&node.field())
    };
    let mut end = 0;
    for node in tree.nodes.iter().filter(is_added) {
        // The count of an array has the field of the array.
        if node.start() >= end {
            end = node.stop();
            let meant = output.bytes[node.start() as usize..end as usize].into();
            output.mark(node.start() as usize, Correction::Defaulted { written: Box::default(), meant });
        }
    }
}
