//! The key and the value of a record as JSON, for the columns that tables have if there are schemas.

use crate::protocol::decode::Decoder;
use crate::protocol::decode::records::{DecodedRecord, Ending};
use crate::protocol::layout::{Catalogue, Kind, Node, builtin};
use crate::protocol::schema::Payload;
use crate::protocol::tree::{Data, Tree};
use crate::query::expression::Context;
use crate::query::rows::NOT_DECODED;
use crate::render::message::json::value_as_json;
use crate::support::budget::{Budget, Share};

/// The key and the value of a record as JSON, if there are schemas.
pub fn record_as_json(
    context: Context<'_>,
    record: &DecodedRecord<'_>,
    topic: Option<&str>,
    show_secrets: bool,
) -> [Option<String>; 2] {
    let json = RecordJson { catalogue: context.catalogue, show_secrets, budget: context.budget };
    json.of(record.tree, record.data, record.index, topic)
}

/// Converts keys and values.
#[derive(Clone, Copy)]
struct RecordJson<'c> {
    catalogue: &'c Catalogue,
    show_secrets: bool,
    budget: &'c Budget,
}

impl RecordJson<'_> {
    /// The key and the value of the record or message at a node, if there are schemas.
    fn of(self, tree: &Tree, data: Data<'_>, entry: usize, topic: Option<&str>) -> [Option<String>; 2] {
        if self.catalogue.record_schemas().is_none() {
            return [None, None];
        }
        // The section can end within the entry.
        let is_folded = |node: &Node| node.kind() == Kind::Folded || node.is_builtin(builtin::FOLDED);
        if tree.nodes[entry..tree.end(entry)].iter().any(is_folded) {
            return self.of_bytes(tree.nodes[entry].bytes(data), tree.nodes[entry].kind(), topic);
        }
        [builtin::KEY, builtin::VALUE].map(|field| {
            let part = tree.parts(entry).find(|part| tree.nodes[*part].is_builtin(field));
            let part = part.filter(|part| self.show_secrets || !tree.holds_secret(*part));
            part.and_then(|part| value_as_json(tree, data, part))
        })
    }

    /// The same for an entry that is not in memory as a whole. It is decoded again.
    fn of_bytes(self, bytes: &[u8], kind: Kind, topic: Option<&str>) -> [Option<String>; 2] {
        let mut decoder = Decoder::new(self.catalogue);
        let mut tree = Tree::new();
        decoder.limits.nodes = self.budget.limit(Share::Buffers) / size_of::<Node>();
        decoder.use_schemas_of(topic);
        match Payload::named("record", self.catalogue) {
            Some(record) if kind == Kind::Record => _ = decoder.payload(bytes, &record, &mut tree),
            _ => decoder.records(bytes, Ending::Whole, &mut tree),
        }
        let Some(entry) = tree.nodes.iter().position(|node| node.kind() == kind) else { return [None, None] };
        let is_folded = tree.nodes.iter().any(|node| node.kind() == Kind::Folded);
        if is_folded {
            self.budget.report(NOT_DECODED);
            return [None, None];
        }
        self.of(&tree, tree.data(bytes), entry, topic)
    }
}
