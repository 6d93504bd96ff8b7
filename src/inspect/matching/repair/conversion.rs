//! The repair of a message that has the layout of another version: its values are carried over by name.

use std::hash::BuildHasher;
use std::ops::Range;

use foldhash::HashMap;
use foldhash::fast::FixedState;

use super::difference::{Cause, Difference, Shifts};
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
    let old_values = values(&tree);
    let mut output = Output::size_of(subject, content.len());
    output.marks.clear();
    output.bytes.extend(content);
    Repaired::new(target, output.clone()).decode(decoder, &mut tree);
    decoder.limits = limits;
    mark_changes(&mut output, &tree, from.version, &losses);
    let changes = changes(old_values, &written.bytes, values(&tree), &output.bytes);
    add_differences(&mut output, subject, written, &changes);
    Some((Repaired::new(target, output), losses))
}

/// The bytes of each leaf of a message on the wire, with a hash of its path that is the same in all versions.
fn values(tree: &Tree) -> Vec<(u64, Range<usize>)> {
    let mut values = Vec::new();
    let mut open = vec![(0, 0)];
    while let Some((index, path)) = open.pop() {
        let node = &tree.nodes[index];
        if tree.is_leaf(index) {
            values.push((path, node.start() as usize..node.stop() as usize));
            continue;
        }
        let mut previous = ("", 0);
        for part in tree.parts(index) {
            let name = &*tree.field_of(&tree.nodes[part]).name;
            previous = (name, if name == previous.0 { previous.1 + 1 } else { 0 });
            open.push((part, FixedState::default().hash_one((path, previous))));
        }
    }
    values.sort_by_key(|(_, bytes)| bytes.start);
    values
}

/// The differences between two versions of a message: values that only one has, or that each encodes in its own way.
fn changes(
    old_values: Vec<(u64, Range<usize>)>,
    old: &[u8],
    new_values: Vec<(u64, Range<usize>)>,
    new: &[u8],
) -> Vec<Difference> {
    let old_values = HashMap::from_iter(old_values);
    let common =
        new_values.into_iter().filter_map(|(path, meant)| Some((old_values.get(&path)?.clone(), meant)));
    let mut changes = Vec::new();
    let mut old_end = 0;
    let mut new_end = 0;
    for (written, meant) in common.chain([(old.len()..old.len(), new.len()..new.len())]) {
        if written.start < old_end || meant.start < new_end {
            continue;
        }
        let between = Difference::on_wire(old_end..written.start, new_end..meant.start, Cause::Version);
        if old.get(between.written.range()) != new.get(between.meant.range()) {
            changes.push(between);
        }
        (old_end, new_end) = (written.end, meant.end);
        changes.extend(Difference::on_wire(written, meant, Cause::Version).without_common_end(old, new));
    }
    changes
}

/// Adds the differences from the subject to a converted message: those to `written`, and the `changes` from there.
fn add_differences(
    output: &mut Output,
    subject: Subject<'_, '_>,
    written: &Repaired,
    changes: &[Difference],
) {
    let backward = Shifts::backward(&written.differences);
    let forward = Shifts::forward(changes);
    let corrections =
        written.differences.iter().map(|next| Difference { meant: forward.apply(next.meant), ..*next });
    let changes = changes.iter().map(|next| Difference { written: backward.apply(next.written), ..*next });
    // The version in the header has changed to and fro, and the output has its size already.
    let is_left = |next: &Difference| {
        let is_same = subject.bytes.get(next.written.range()) == output.bytes.get(next.meant.range());
        let is_size = next.written.start < subject.start;
        next.written.packed_at.is_some() || !is_same && !is_size
    };
    let left = Vec::from_iter(corrections.chain(changes).filter(is_left));
    output.differences.extend(left);
    output.unpacked.clone_from(&written.unpacked);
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
