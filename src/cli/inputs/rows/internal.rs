//! The keys and values of Kafka's internal topics, by their fields.

use std::io;

use kdissect::inspect::matching::Part;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::{Payload, Topic};
use kdissect::protocol::tree::Tree;
use kdissect::query::rows::Table;
use kdissect::render::export::{Cell, CellReceiver, Origin};
use kdissect::render::message::json::payload::write_payload;

/// Passes on rows of records. Keys and values with a definition get its name and their fields as their JSON.
pub struct InternalTopics<'c, R> {
    out: R,
    decoder: Decoder<'c>,
    tree: Tree,
    show_secrets: bool,
    /// The indexes of the columns that are read, and of those that are replaced.
    columns: [usize; 6],
}

impl<'c, R> InternalTopics<'c, R> {
    pub fn new(out: R, catalogue: &'c Catalogue, show_secrets: bool) -> Self {
        let column = |name| Table::Records.columns(true).take_while(|column| column.name != name).count();
        let columns = ["topic", "is_control", "key", "value", "key_json", "value_json"].map(column);
        InternalTopics { out, decoder: Decoder::new(catalogue), tree: Tree::new(), show_secrets, columns }
    }

    /// Decodes a cell as the payload with this name. Returns the name of its definition, and its text.
    fn decode(&mut self, payload: &str, cell: Cell<'_>) -> Option<(String, String)> {
        let Cell::Bytes(bytes) = cell else { return None };
        let part = Part::Payload(Payload::named(payload, self.decoder.catalogue())?, None);
        part.decode(&mut self.decoder, Frame::unsized_bytes(bytes), &mut self.tree);
        let tree = &self.tree;
        let mut json = Vec::new();
        let is_whole = write_payload(&mut json, tree, tree.data(bytes), 0, self.show_secrets).ok()?;
        let name = tree.field_of(tree.nodes.first()?).name.to_string();
        let text = format!("{name}{}", String::from_utf8(json).ok()?);
        (is_whole && tree.is_sound() && tree.length_of_payload().is_none()).then_some((name, text))
    }

    /// The key and the value of a record as text.
    fn texts(&mut self, topic: Topic, [key, value]: [Cell<'_>; 2]) -> [Option<String>; 2] {
        let keys = match topic {
            Topic::ConsumerOffsets => "consumer-offsets-key",
            Topic::TransactionState => "transaction-state-key",
            Topic::ShareGroupState => "share-group-state-key",
            Topic::ClusterMetadata => {
                return [None, self.decode("metadata-record", value).map(|found| found.1)];
            }
            Topic::RemoteLogMetadata => {
                return [None, self.decode("remote-log-record", value).map(|found| found.1)];
            }
            Topic::ConnectConfigs => return [None, None],
        };
        let key = self.decode(keys, key);
        let record = key.as_ref().and_then(|(name, _)| name.strip_suffix("Key"));
        let value = record.and_then(|record| self.decode(&format!("{record}Value"), value));
        [key, value].map(|found| found.map(|(_, text)| text))
    }

    /// The same for a record whose topic is unknown, if both its key and its value match those of an internal topic.
    fn texts_of_any_topic(&mut self, cells: [Cell<'_>; 2]) -> Option<[Option<String>; 2]> {
        // Keys begin with a small int16, and the records of the metadata log with their frame version.
        let topics: &[Topic] = match cells {
            [Cell::Null, Cell::Bytes([1, ..])] => &[Topic::ClusterMetadata, Topic::RemoteLogMetadata],
            [Cell::Bytes([0, ..]), Cell::Bytes([0, ..])] => {
                &[Topic::ConsumerOffsets, Topic::TransactionState, Topic::ShareGroupState]
            }
            _ => &[],
        };
        topics.iter().map(|topic| self.texts(*topic, cells)).find(|[_, value]| value.is_some())
    }
}

impl<R: CellReceiver> CellReceiver for InternalTopics<'_, R> {
    fn row(
        &mut self,
        origin: &Origin<'_>,
        table: Table,
        common: &[Cell<'_>],
        own: &[Cell<'_>],
    ) -> io::Result<()> {
        let [topic, is_control, key, value, key_json, value_json] =
            self.columns.map(|index| index - common.len());
        let cells = [own[key], own[value]];
        let texts = match (own[topic], own[is_control]) {
            (Cell::Text(name), Cell::Bool(false)) => {
                Topic::named(name.as_bytes()).map(|topic| self.texts(topic, cells))
            }
            (Cell::Null, Cell::Bool(false)) => self.texts_of_any_topic(cells),
            _ => None,
        };
        let Some(texts) = texts else { return self.out.row(origin, table, common, own) };
        let mut own = own.to_vec();
        for (index, text) in [key_json, value_json].into_iter().zip(&texts) {
            if let Some(text) = text {
                own[index] = Cell::Text(text);
            }
        }
        self.out.row(origin, table, common, &own)
    }

    fn pause(&mut self) -> io::Result<()> {
        self.out.pause()
    }
}
