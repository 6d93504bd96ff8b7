//! The pages of structures that are not APIs: record batches, headers, and the data in bytes fields and records.

use std::collections::BTreeSet;

use super::{Content, Documented, Part, RecordType};
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::encode::realistic;
use crate::protocol::layout::{Catalogue, Flags, Kind, Layout};
use crate::protocol::schema::Topic;
use crate::render::View;

use crate::protocol::schema::{Definition, Direction, Form, MessageKind, Payload, Role, Versions};
use crate::protocol::tree::Tree;

/// The formats of records, which have no definitions: name, first and last version, and purpose.
const FORMATS: [(&str, [i16; 2], &str); 2] = [
    (
        "RecordBatch",
        [2, 2],
        "Records travel and are stored in batches, with the same layout in Produce, in Fetch and in a log segment. A \
         61-byte header holds the fields that the records share. Each record stores its offset and timestamp as \
         deltas from the base values in the header. Compression applies to the records together, never to the header.",
    ),
    (
        "MessageSet",
        [0, 1],
        "The format of records before Kafka 0.11: messages one after the other, each with its own offset, size and \
         checksum. Version 1 added the timestamp. A compressed set is the value of one outer message.",
    ),
];
/// The page of the topic `__cluster_metadata`, whose name leads to it as well.
const METADATA_LOG: &str = "ClusterMetadata";
const METADATA_LOG_ABOUT: &str = "The metadata log is the only partition of the topic __cluster_metadata. The controllers append a record for each \
     change of the cluster, and each broker keeps a copy in its directory __cluster_metadata-0.";
/// The further paragraphs of its page.
const METADATA_LOG_FORMAT: [&str; 2] = [
    "Its segments consist of ordinary record batches. The key of a record is null. The value begins with three uvarints: \
     the frame version, which is 1, the type of the record, and the version of that type. The fields follow in the \
     flexible encoding. Control batches hold the records of the Raft protocol instead, such as LeaderChangeMessage.",
    "To find the partitions of a topic, look for the TopicRecord with its name, and then for each PartitionRecord with \
     the same topic id. A later PartitionChangeRecord updates a partition, and a RemoveTopicRecord deletes the topic. \
     Once old segments have been deleted, the earlier state is in a snapshot, a file that ends in .checkpoint.",
];
/// The structures in every conversation. The name of one of their fields leads to their page.
const BASIC: [&str; 4] = ["RequestHeader", "ResponseHeader", "RecordBatch", "MessageSet"];

/// A structure that has a page.
#[derive(Clone, Copy)]
pub struct Structure<'c> {
    /// Its name in Kafka.
    pub name: &'c str,
    /// Its purpose.
    pub about: &'c str,
    /// The kind of data, as a heading.
    pub group: &'static str,
    /// Its versions.
    pub versions: Versions,
    definition: Option<&'c Definition>,
    catalogue: &'c Catalogue,
}

/// The page of a structure.
pub struct StructurePage<'c> {
    structure: Structure<'c>,
    version: i16,
    facts: Vec<(&'static str, String)>,
    record_types: Vec<RecordType<'c>>,
    /// The examples with their headings.
    examples: Vec<(String, Example)>,
}

struct Example {
    bytes: Vec<u8>,
    is_frame: bool,
    tree: Tree,
    heading: Heading,
    /// The message that it was taken from.
    around: Option<Box<Example>>,
}

impl Example {
    fn view<'e>(&'e self, catalogue: &'e Catalogue) -> View<'e> {
        let frame = Frame { bytes: &self.bytes, sized: self.is_frame };
        View { has_all_docs: true, ..View::new(&self.tree, frame, &self.heading, catalogue) }
    }
}

impl<'c> Structure<'c> {
    /// All structures, group by group.
    pub fn all(catalogue: &'c Catalogue) -> Vec<Structure<'c>> {
        let formats = FORMATS.map(|(name, [low, high], about)| {
            let versions = Versions::new(low, high);
            Structure { name, about, group: "Records", versions, definition: None, catalogue }
        });
        let mut all = Vec::from(formats);
        let is_remote = |name: &str| Topic::of_typed_value(name) == Topic::RemoteLogMetadata;
        for (kind, group) in [
            (MessageKind::Header, "Headers"),
            (MessageKind::Data, "Data in fields and files"),
            (MessageKind::Metadata, "Records of the metadata log"),
            (MessageKind::CoordinatorKey, "Keys in internal topics"),
            (MessageKind::CoordinatorValue, "Values in internal topics"),
        ] {
            if kind == MessageKind::Metadata {
                // Its version is that of the three numbers before each record.
                let versions = Versions::new(1, 1);
                let (name, about) = (METADATA_LOG, METADATA_LOG_ABOUT);
                all.push(Structure { name, about, group, versions, definition: None, catalogue });
            }
            let mut definitions =
                Vec::from_iter(catalogue.definitions().iter().filter(|definition| definition.kind == kind));
            definitions.sort_by_key(|definition| is_remote(&definition.name));
            for definition in definitions {
                let (name, about, versions) =
                    (&*definition.name, &*definition.message().about, definition.valid_versions);
                let group = if is_remote(name) { "Records of tiered storage" } else { group };
                // A user's definition replaces ours.
                all.retain(|known| known.name != name);
                all.push(Structure { name, about, group, versions, definition: Some(definition), catalogue });
            }
        }
        all
    }

    /// Finds a structure by its name, by its name as a payload, or by a field of a header or batch.
    pub fn find(catalogue: &'c Catalogue, name: &str) -> Option<Structure<'c>> {
        let all = Structure::all(catalogue);
        let bare = |name: &str| name.replace(['-', '_', ' '], "").to_ascii_lowercase();
        let named = |name: &str| all.iter().find(|known| bare(known.name) == bare(name)).copied();
        let has_field =
            |known: &Structure<'_>| known.page(None).fields().iter().any(|field| bare(field) == bare(name));
        named(name)
            .or_else(|| {
                let payload = Payload::named(name, catalogue)?;
                if matches!(payload.form, Form::MetadataRecord) && payload.definition().is_none() {
                    let first = payload.topic.and_then(|topic| topic.values().first());
                    return named(first.map_or(METADATA_LOG, String::as_str));
                }
                named(if payload.has_topic() { "RecordBatch" } else { payload.definition()? })
            })
            .or_else(|| BASIC.into_iter().filter_map(named).find(has_field))
    }

    /// The page of a version. Without one, it shows the newest, and all versions of headers and records.
    pub fn page(self, wanted: Option<i16>) -> StructurePage<'c> {
        if self.is_metadata_log() {
            return self.metadata_log_page();
        }
        let version = wanted.unwrap_or(self.versions.high());
        let is_shown = |other: &i16| *other == version || wanted.is_none() && BASIC.contains(&self.name);
        let shown = self.versions.iter().rev().filter(is_shown);
        let examples =
            shown.filter_map(|version| Some((format!("Example of v{version}"), self.example(version)?)));
        let mut facts = vec![("Kind", self.group.to_owned()), ("Versions", self.versions.to_string())];
        if let Some(message) = self.definition.map(Definition::message) {
            facts.push(("Flexible versions", message.flexible_versions.to_string()));
            facts.extend(message.api_key.map(|key| ("Record type", key.to_string())));
        }
        StructurePage {
            structure: self,
            version,
            facts,
            record_types: Vec::new(),
            examples: examples.collect(),
        }
    }

    fn is_metadata_log(self) -> bool {
        self.name == METADATA_LOG && self.definition.is_none()
    }

    fn metadata_log_page(self) -> StructurePage<'c> {
        let all = Structure::all(self.catalogue);
        let records = all.iter().filter(|known| known.group == self.group);
        let mut record_types = Vec::from_iter(records.filter_map(|known| {
            let number = known.definition?.message().api_key?;
            Some(RecordType { number, name: known.name, about: known.about })
        }));
        record_types.sort_by_key(|record| record.number);
        let topic = all.iter().find(|known| known.name == "TopicRecord");
        let example = topic.and_then(|topic| topic.example(topic.versions.high()));
        StructurePage {
            structure: self,
            version: self.versions.high(),
            facts: vec![
                ("Topic", "__cluster_metadata".to_owned()),
                ("Frame version", self.versions.to_string()),
            ],
            record_types,
            examples: Vec::from_iter(example.map(|example| ("Example of a value".to_owned(), example))),
        }
    }

    /// A valid example, if one can be made from the definition alone.
    fn example(self, version: i16) -> Option<Example> {
        let Some(definition) = self.definition else {
            let (records, request) = self.messages("Produce", Direction::Request).find_map(|request| {
                let batch = request
                    .tree
                    .nodes
                    .iter()
                    .find(|node| node.kind() == Kind::Batch)?
                    .bytes(&request.bytes)
                    .to_vec();
                (i16::from(*batch.get(crate::protocol::codec::record_batch::MAGIC_OFFSET)?) == version)
                    .then_some((batch, request))
            })?;
            let example = self.payload(records, &Payload::named("records", self.catalogue)?)?;
            return Some(Example { around: Some(Box::new(request)), ..example });
        };
        if definition.kind == MessageKind::Header {
            let direction =
                if self.name == "RequestHeader" { Direction::Request } else { Direction::Response };
            // These have short bodies, and between them all versions of both headers.
            let mut messages =
                ["Heartbeat", "ControlledShutdown"].into_iter().flat_map(|api| self.messages(api, direction));
            return messages.find(|message| message.heading.header_version == Some(version));
        }
        let (layout, payload) =
            (self.catalogue.layout_of(definition, version)?, Payload::named(self.name, self.catalogue)?);
        if layout.fields.iter().any(|field| field.role == Some(Role::Checksum)) {
            return None;
        }
        self.payload(framed(&realistic::structure(self.catalogue, layout)?, layout, payload.form)?, &payload)
    }

    fn payload(self, bytes: Vec<u8>, payload: &Payload) -> Option<Example> {
        let mut tree = Tree::new();
        let heading = Decoder::new(self.catalogue).payload(&bytes, payload, &mut tree);
        tree.is_sound().then_some(Example { bytes, is_frame: false, tree, heading, around: None })
    }

    /// A realistic message in each version of an API.
    fn messages(self, api: &'static str, direction: Direction) -> impl Iterator<Item = Example> {
        let api = self.catalogue.find_api(api);
        api.into_iter().flat_map(|api| api.versions.iter()).filter_map(move |version| {
            let bytes = realistic::frame(self.catalogue, direction, api?.key, version, 0)?.ok()?;
            let (tree, heading) =
                super::decode(&mut Decoder::new(self.catalogue), &bytes, direction, (api?.key, version));
            Some(Example { bytes, is_frame: true, tree, heading, around: None })
        })
    }
}

/// The bytes of a structure with the type or version by which a reader recognizes it.
fn framed(bytes: &[u8], layout: &Layout, form: Form) -> Option<Vec<u8>> {
    let version = layout.version.to_be_bytes();
    Some(match form {
        Form::Versioned => [&version, bytes].concat(),
        Form::SelfVersioned => [&version, bytes.get(2..)?].concat(),
        Form::LongVersioned => [&[0, 0], &version, bytes.get(4..)?].concat(),
        Form::Key => [&layout.api_key?.to_be_bytes(), bytes].concat(),
        // The version of the framing, the type and the version are varints of one byte.
        Form::MetadataRecord => [&[1, u8::try_from(layout.api_key?).ok()?, version[1]], bytes].concat(),
        _ => bytes.to_vec(),
    })
}

impl StructurePage<'_> {
    /// The layout, if the structure has a definition.
    pub(crate) fn layout(&self) -> Option<&Layout> {
        let Structure { definition, catalogue, .. } = self.structure;
        Some(catalogue.layout_of(definition?, self.version)?)
    }

    /// The names of the fields.
    pub fn fields(&self) -> BTreeSet<&str> {
        if let Some(layout) = self.layout() {
            // The elements of arrays have their type for a name.
            let fields = layout.fields.iter().skip(1).filter(|field| *field.name != *field.type_name);
            return fields.map(|field| &*field.name).filter(|name| !name.is_empty()).collect();
        }
        let trees = self.examples.iter().map(|(_, example)| &example.tree);
        let nodes =
            trees.flat_map(|tree| tree.nodes.iter().skip(2).map(move |node| (node, tree.field_of(node))));
        nodes
            .map(
                |(node, field)| {
                    if node.flags().contains(Flags::ELEMENT) { &*field.type_name } else { &*field.name }
                },
            )
            .collect()
    }
}

impl Documented for StructurePage<'_> {
    fn content(&self) -> Content<'_> {
        let Structure { name, about, definition, catalogue, .. } = self.structure;
        let examples = self.examples.iter().map(|(heading, example)| {
            let around = example.around.as_ref().map(|around| around.view(catalogue));
            Part { heading, remark: None, view: Some(example.view(catalogue)), around, definition: None }
        });
        let text = definition.map(|definition| Part {
            remark: None,
            heading: "Definition",
            view: None,
            around: None,
            definition: Some((name, definition.text())),
        });
        let mut paragraphs = Vec::from_iter(Some(about).filter(|about| !about.is_empty()));
        if self.structure.is_metadata_log() {
            paragraphs.extend(METADATA_LOG_FORMAT);
        }
        let has_own_docs = definition.is_none_or(|definition| definition.message().has_own_docs);
        Content {
            title: name,
            version: self.version,
            paragraphs,
            facts: &self.facts,
            record_types: &self.record_types,
            parts: examples.chain(text).collect(),
            origin: has_own_docs.then_some(super::OWN_DOCS),
        }
    }
}
