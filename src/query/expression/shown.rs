//! Which records of a matching message are shown, and which of a log segment are selected.

use super::Query;
use super::condition::{Check, Condition};
use super::row::{Aborts, Context, Row, RowPlace};
use super::text::any_in_header;
use crate::inspect::walk::Place;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

/// What is known about a batch of a log segment besides its fields.
#[derive(Clone, Copy)]
pub struct LoggedBatch<'b> {
    /// Its bytes.
    pub bytes: &'b [u8],
    /// The topic and the partition of its segment, if its folder has their names.
    pub topic: Option<&'b str>,
    /// See `topic`.
    pub partition: Option<i32>,
    /// Whether it has data of an aborted transaction, if that is known.
    pub is_aborted: Option<bool>,
}

impl<'b> LoggedBatch<'b> {
    /// The place of its rows.
    pub(crate) fn place(&self, tree: &'b Tree) -> RowPlace<'b> {
        let mut at = RowPlace::of_all(tree, tree.data(self.bytes), Direction::Response);
        at.place = Place {
            topic: self.topic.map(Into::into),
            partition: self.partition.map(i64::from),
            ..Place::default()
        };
        at.aborts = Aborts::Searched(self.is_aborted);
        at
    }
}

impl Query {
    /// Whether only some records of a message or a batch are shown.
    pub fn selects_records(&self) -> bool {
        self.shown.is_some() || self.selects_each_record() && self.is_about_records()
    }

    /// Whether a record of a matching message is shown.
    pub(crate) fn shows(&self, record: &Row<'_>) -> bool {
        self.shown.as_ref().is_none_or(|shown| shown.is_true(record))
    }

    /// Folds the records in the tree of a matching message that the expression does not look for.
    ///
    /// All records stay if it has conditions that do not look for records, such as `all(…)`, or if they were not
    /// decoded. `bytes` are those of the message. The next section cannot be decoded afterwards.
    pub fn keep_shown_records(
        &self,
        context: Context<'_>,
        tree: &mut Tree,
        bytes: &[u8],
        direction: Direction,
    ) {
        if self.shown.is_none() || !tree.limits().records {
            return;
        }
        let mut shown = Vec::new();
        Row::without_message(context).any_field_of_batches_in(tree, bytes, direction, &mut |row| {
            shown.append(&mut records_where(row, &|record| self.shows(record)));
            false
        });
        tree.keep_records(shown);
    }

    /// Whether a batch of a log segment matches. `tree` must have its records. Padding has an empty tree, and never
    /// matches.
    pub fn matches_batch(&self, context: Context<'_>, tree: &Tree, batch: &LoggedBatch<'_>) -> bool {
        if tree.nodes.is_empty() {
            return false;
        }
        let place = batch.place(tree);
        self.batch_matches(&Row::without_message(context).at(&place))
    }

    /// The same for a batch at a row.
    pub(crate) fn batch_matches(&self, batch: &Row<'_>) -> bool {
        if let Some(place) = batch.place {
            place.tree.report_limits(batch.context.budget);
        }
        if !self.selects_each_record() {
            return self.noted(self.condition.is_true(batch));
        }
        // A text can also be in the header of the batch.
        let checks = self.condition.checks();
        let in_header = Vec::from_iter(
            checks.into_iter().filter(|check| check.column.is_text() && any_in_header(check, batch)),
        );
        let is_in_header = |check: &Check| in_header.iter().any(|found| std::ptr::eq(*found, check));
        let holds = |row: &Row<'_>| {
            self.condition.holds(row, &|check, row| is_in_header(check) || check.is_true(row))
        };
        let mut has_records = false;
        let has_match = batch.any_record(&mut |record| {
            has_records = true;
            holds(record)
        });
        // A negation alone does not select a batch without records.
        let has_reason = || self.condition.checks().into_iter().any(|check| check.is_true(batch));
        self.noted(has_match || !has_records && has_reason() && holds(batch))
    }

    /// The nodes of the records to show of a matching batch; `None` for all. All stay if only its header has the text.
    pub(crate) fn records_of_batch(&self, batch: &Row<'_>) -> Option<Vec<usize>> {
        let shown = if self.selects_each_record() { Some(&self.condition) } else { self.shown.as_ref() }?;
        let records = records_where(batch, &|record| shown.is_true(record));
        let has_text = self.condition.checks().into_iter().any(|check| check.column.is_text());
        if records.is_empty() && has_text && self.batch_matches(batch) { None } else { Some(records) }
    }

    /// Folds the other records in the tree of a matching batch.
    pub fn keep_records_of_batch(&self, context: Context<'_>, tree: &mut Tree, batch: &LoggedBatch<'_>) {
        if tree.nodes.is_empty() {
            return;
        }
        let shown = self.records_of_batch(&Row::without_message(context).at(&batch.place(tree)));
        if let (Some(shown), true) = (shown, tree.limits().records) {
            tree.keep_records(shown);
        }
    }

    /// Whether the records of a log segment, which have no message around them, are selected one by one.
    fn selects_each_record(&self) -> bool {
        let checks = self.condition.checks();
        checks.iter().all(|check| !check.all) && checks.into_iter().any(Check::is_for_records)
    }
}

/// The nodes of the records in a row that meet a condition.
fn records_where(row: &Row<'_>, is_wanted: &dyn Fn(&Row<'_>) -> bool) -> Vec<usize> {
    let mut nodes = Vec::new();
    row.any_record(&mut |row| {
        if let Some(record) = row.record
            && is_wanted(row)
        {
            nodes.push(record.decoded.index);
        }
        false
    });
    nodes
}

/// The condition for the records to show: those that make an expression true. `None` if it can be true without any.
///
/// Record conditions that `&&` combines are a single one already. Others beside it can be true for other records,
/// which are shown too.
pub(super) fn records(condition: &Condition) -> Option<Condition> {
    match condition {
        Condition::And(parts) => {
            let parts: Vec<_> = parts.iter().filter_map(records).collect();
            (!parts.is_empty()).then_some(Condition::Or(parts))
        }
        Condition::Or(parts) => parts.iter().map(records).collect::<Option<_>>().map(Condition::Or),
        Condition::SameRecord(_) => Some(condition.clone()),
        Condition::SameRow(part) => records(part),
        Condition::Check(check) if check.is_for_records() => Some(condition.clone()),
        Condition::Not(_) | Condition::Check(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::sync::LazyLock;

    use super::*;
    use crate::capture::TopicNames;
    use crate::protocol::compression::Codec;
    use crate::protocol::decode::records::{DecodedRecord, Ending};
    use crate::protocol::decode::{Decoder, Frame};
    use crate::protocol::encode::record_values::{self, Message, MessageValue};
    use crate::protocol::encode::records::encode;
    use crate::protocol::layout::{Catalogue, Kind, Node};
    use crate::protocol::tree::Limits;
    use crate::support::budget::Budget;

    static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(Catalogue::embedded);

    fn context() -> Context<'static> {
        static REST: LazyLock<(Budget, TopicNames)> = LazyLock::new(Default::default);
        Context { catalogue: &CATALOGUE, budget: &REST.0, names: &REST.1 }
    }

    /// The offsets of the records that stay in a tree, which must still cover all bytes.
    fn shown(expression: &str, mut tree: Tree, bytes: &[u8]) -> Vec<i64> {
        let query = Query::parse(expression, &CATALOGUE).unwrap();
        query.keep_shown_records(context(), &mut tree, bytes, Direction::Response);
        tree.check_tiling(bytes.len()).unwrap();
        assert!(
            tree.diagnostics.iter().all(|diagnostic| tree.diagnostic(diagnostic.node as usize).is_some())
        );
        let records = DecodedRecord::within(&tree, tree.data(bytes), 0..tree.nodes.len());
        records.map(|record| record.offset().unwrap()).collect()
    }

    #[test]
    fn only_records_that_make_an_expression_true_are_shown() {
        let response = fs::read("samples/fetch_response_v11_records.bin").unwrap();
        let decode = |limits| {
            let (mut decoder, mut tree) = (Decoder::new(&CATALOGUE), Tree::new());
            decoder.limits = limits;
            decoder.response(Frame { bytes: &response, sized: true }, 1, 11, &mut tree);
            tree
        };
        let all = [41, 43, 44, 45, 7, 8, 46];
        for (expression, expected) in [
            ("record.key == 'order-2'", &[43][..]),
            ("record.key == 'order-2' && api == Fetch", &[43]),
            ("record.key == 'order-2' && !(record.value == 'paid')", &[43]),
            ("record.key == 'order-2' || record.offset in (7, 46)", &[43, 7, 46]),
            ("record.key ~ 'order' && (record.key == 'order-2' || !(record.key ~ 'order'))", &[43]),
            // The parentheses separate the conditions, which are true for different records.
            ("record.key == 'order-2' && (api == Fetch && record.offset == 7)", &[43, 7]),
            ("record.offset == 1", &[]),
            // The message can match without any of its records.
            ("record.key == 'order-2' || api == Fetch", &all),
            ("!(record.key == 'order-3')", &all),
            ("all(record.offset > 6)", &all),
            ("api == Fetch", &all),
        ] {
            assert_eq!(shown(expression, decode(Limits::default()), &response), expected, "{expression}");
        }
        // Batches without their records stay.
        let headers = decode(Limits { records: false, ..Limits::default() });
        let nodes = headers.nodes.len();
        let query = Query::parse("record.offset == 43", &CATALOGUE).unwrap();
        let mut tree = headers;
        query.keep_shown_records(context(), &mut tree, &response, Direction::Response);
        assert_eq!((tree.nodes.len(), tree.folds()), (nodes, &[][..]));
    }

    #[test]
    fn records_of_a_segment_are_selected_one_by_one() {
        let batch = fs::read("samples/orders-0/00000000000000000000.log").unwrap();
        // The keys are customer-7 to customer-12.
        for (expression, expected) in [
            ("record.key == 'customer-9'", &[2][..]),
            ("!(record.key == 'customer-7')", &[1, 2, 3, 4, 5]),
            ("!(record.key == 'customer-7') && !(record.key == 'customer-8')", &[2, 3, 4, 5]),
            ("!(record.key ~ 'customer-1') || record.offset == 5", &[0, 1, 2, 5]),
            ("!(record.key ~ 'customer')", &[]),
            ("all(record.key ~ 'customer')", &[0, 1, 2, 3, 4, 5]),
        ] {
            let mut tree = Tree::new();
            Decoder::new(&CATALOGUE).records(&batch, Ending::Whole, &mut tree);
            let query = Query::parse(expression, &CATALOGUE).unwrap();
            let logged = LoggedBatch { bytes: &batch, topic: None, partition: None, is_aborted: None };
            assert_eq!(query.matches_batch(context(), &tree, &logged), !expected.is_empty(), "{expression}");
            query.keep_records_of_batch(context(), &mut tree, &logged);
            let records = DecodedRecord::within(&tree, tree.data(&batch), 0..tree.nodes.len());
            let offsets: Vec<i64> = records.map(|record| record.offset().unwrap()).collect();
            assert_eq!(offsets, expected, "{expression}");
        }
    }

    #[test]
    fn the_padding_of_a_segment_matches_nothing() {
        let padding = LoggedBatch { bytes: &[], topic: None, partition: None, is_aborted: None };
        for expression in ["record.offset == 1", "!(record.key == 'a')", "batch.compression == none"] {
            let query = Query::parse(expression, &CATALOGUE).unwrap();
            let mut tree = Tree::new();
            assert!(!query.matches_batch(context(), &tree, &padding), "{expression}");
            query.keep_records_of_batch(context(), &mut tree, &padding);
            assert!(tree.nodes.is_empty());
        }
    }

    #[test]
    fn offsets_in_message_sets_stay_the_same() {
        let message = |offset, attributes, value| {
            let (timestamp, key) = (Some(0), None);
            record_values::RecordsEntry::Message(Message {
                offset,
                crc: None,
                attributes,
                timestamp,
                key,
                value,
            })
        };
        let inner = (0..5).map(|offset| message(offset, 0, MessageValue::Bytes(None))).collect();
        let mut bytes = Vec::new();
        encode(&message(104, Codec::Gzip.number() as i8, MessageValue::Set(inner)), &mut bytes).unwrap();
        for (expression, expected) in
            [("record.offset in (101, 102)", &[101, 102][..]), ("record.offset == 104", &[104])]
        {
            let mut tree = Tree::new();
            Decoder::new(&CATALOGUE).records(&bytes, Ending::Whole, &mut tree);
            assert_eq!(shown(expression, tree, &bytes), expected);
        }
    }

    #[test]
    fn records_beyond_the_limit_stay() {
        let bytes = fs::read("samples/orders-0/00000000000000000000.log").unwrap();
        let decode = |nodes| {
            let (mut decoder, mut tree) = (Decoder::new(&CATALOGUE), Tree::new());
            decoder.limits.nodes = nodes;
            decoder.records(&bytes, Ending::Whole, &mut tree);
            tree
        };
        assert_eq!(shown("record.offset == 2", decode(1000), &bytes), [2]);
        for nodes in 1..100 {
            let mut tree = decode(nodes);
            let beyond = tree.folds().iter().map(|fold| fold.elements).sum::<u64>();
            let query = Query::parse("record.offset == 2", &CATALOGUE).unwrap();
            query.keep_shown_records(context(), &mut tree, &bytes, Direction::Response);
            tree.check_tiling(bytes.len()).unwrap();
            let folds = tree.folds().iter().filter(|fold| !fold.is_filtered);
            assert_eq!(folds.map(|fold| fold.elements).sum::<u64>(), beyond, "{nodes} nodes");
            assert!(tree.section().end <= tree.nodes.len());
        }
    }

    #[test]
    fn damaged_batches_stay() {
        // The second batch has a wrong checksum, and the third is truncated.
        let mut bytes = fs::read("samples/payments-0/00000000000000000004.log").unwrap()[..200].to_vec();
        bytes[100] ^= 1;
        let mut tree = Tree::new();
        Decoder::new(&CATALOGUE).records(&bytes, Ending::Whole, &mut tree);
        let diagnostics = tree.diagnostics.len();
        let query = Query::parse("record.offset == 1", &CATALOGUE).unwrap();
        query.keep_shown_records(context(), &mut tree, &bytes, Direction::Response);
        let batches = tree.nodes.iter().filter(|node| node.kind() == Kind::Batch);
        assert_eq!(batches.map(Node::start).collect::<Vec<_>>(), [78, 168]);
        assert_eq!(tree.diagnostics.len(), diagnostics);
    }
}
