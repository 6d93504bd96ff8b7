//! The reasons for the encoding of a node: the version of the message and its header, and the format of
//! records.

use super::Explainer;
use crate::protocol::layout::{Flags, Kind, Layout, LayoutId, Node, builtin};
use crate::protocol::schema::{Direction, History, MessageKind, Rules};

/// The name of the layout of client metrics.
const METRICS: &str = "MetricsData";

impl Explainer<'_> {
    /// The reasons for the encoding of the current node.
    pub(super) fn reasons(&self, index: usize) -> Vec<String> {
        let node = &self.tree.nodes[index];
        let mut reasons = Vec::new();
        if node.kind() == Kind::Diagnostic {
            return reasons;
        }
        if node.kind() == Kind::Frame || node.is_builtin(builtin::SIZE) {
            reasons.push(
                "a TCP connection has no message boundaries, so each message starts with its size".to_owned(),
            );
        }
        let header = self.header_version(index);
        let is_in_header = header.is_some();
        reasons.extend(header);
        reasons.extend(self.type_of(node));
        reasons.extend(self.lengths(node, is_in_header));
        reasons.extend(self.record_format(node));
        reasons.extend(self.first_version(node));
        if node.kind() == Kind::Body {
            reasons.extend(self.tree.layout(node.layout()).map(|layout| self.flexibility(layout)));
        }
        reasons
    }

    /// The layout of the fields around the current node.
    fn layout(&self, node: &Node) -> Option<&Layout> {
        let around = self.paths.ancestors().iter().rev().map(|ancestor| self.tree.nodes[ancestor.index]);
        let mut layouts =
            std::iter::once(*node).chain(around).filter_map(|node| self.tree.layout(node.layout()));
        // Others have no definition.
        layouts.find(|layout| !layout.bodies.is_empty())
    }

    /// Whether the current node is in a record batch or message, and not in a payload there.
    fn is_of_records(&self, node: &Node) -> bool {
        let mut around = self.paths.ancestors().iter().rev().map(|ancestor| self.tree.nodes[ancestor.index]);
        node.kind() == Kind::Batch
            || node.layout() == LayoutId::BUILTIN
                && around
                    .find(|node| {
                        matches!(node.kind(), Kind::Batch | Kind::Body) || node.layout() != LayoutId::BUILTIN
                    })
                    .is_some_and(|node| node.kind() == Kind::Batch)
    }

    /// The reason for the version of the header, for the header and its fields.
    fn header_version(&self, index: usize) -> Option<String> {
        let ancestors = self.paths.ancestors();
        let is_header = |index: usize| self.tree.nodes[index].kind() == Kind::Header;
        let depth = ancestors.iter().position(|ancestor| is_header(ancestor.index));
        let depth = depth.or_else(|| is_header(index).then_some(ancestors.len()))?;
        // The header of a request that is contained in another one is further down.
        let (key, version) = match depth {
            1 => self.heading.api_key.zip(self.heading.api_version)?,
            _ => self.heading.enveloped?,
        };
        let direction = self.heading.direction;
        let body = self.catalogue.body_layout(direction, key, version)?;
        let header = self.catalogue.header_version(direction, key, version, body.flexible);
        let implied = Rules::get().header_version(direction, key, version, body.flexible);
        let (name, word, number) = (self.catalogue.api_name(key), direction.word(), header.version);
        Some(match header.reason {
            Some(reason) => format!("{name} v{version} has {word} header v{number}: {reason}"),
            None if header != implied => {
                format!("the definition of {name} v{version} declares {word} header v{number}")
            }
            None if body.flexible => format!(
                "{name} v{version} is a flexible version, so it has {word} header v{number}, which ends in \
                 tagged fields (KIP-482)"
            ),
            None => format!("{name} v{version} is not a flexible version, so it has {word} header v{number}"),
        })
    }

    /// The reason for the size of a value of fixed size.
    fn type_of(&self, node: &Node) -> Option<String> {
        let is_fixed = matches!(node.kind(), Kind::Bool | Kind::Int | Kind::Uint | Kind::Float | Kind::Uuid);
        let layout =
            self.tree.layout(node.layout()).filter(|layout| is_fixed && !layout.bodies.is_empty())?;
        let type_name = &self.tree.field_of(node).type_name;
        let bytes = super::text::counted(node.len(), "byte");
        Some(format!(
            "the definition of {} gives the type {type_name}, which always has {bytes}",
            layout.name
        ))
    }

    /// The reason for the encoding of lengths and for tagged fields.
    fn lengths(&self, node: &Node, is_in_header: bool) -> Option<String> {
        use Kind::{
            Array, Bytes, Length, NullArray, NullBytes, NullRecords, NullString, Payload, Records, String,
        };
        let kind = node.kind();
        if node.is_presence() || kind == Kind::NullStruct {
            return Some(
                "a struct that may be null starts with a byte that says whether it is (KIP-893)".to_owned(),
            );
        }
        if let Some(layout) =
            self.tree.layout(node.layout()).filter(|_| self.tree.field_of(node).detail.is_some())
            && layout.name != METRICS
        {
            return Some(format!("the schema {} describes the value", layout.name));
        }
        if matches!(
            kind,
            Kind::Protobuf | Kind::ProtobufTag | Kind::LittleInt | Kind::LittleUint | Kind::LittleFloat
        ) {
            return Some(
                "clients send their metrics as OpenTelemetry does, in Protocol Buffers (KIP-714)".to_owned(),
            );
        }
        let is_tag = matches!(kind, Kind::TaggedFields | Kind::Tag | Kind::UnknownTag)
            || [builtin::TAG_COUNT, builtin::TAG_NUMBER, builtin::TAG_SIZE]
                .iter()
                .any(|tag| node.is_builtin(*tag));
        let has_length = matches!(
            kind,
            Array
                | Bytes
                | Length
                | NullArray
                | NullBytes
                | NullRecords
                | NullString
                | Payload
                | Records
                | String
        );
        // The version of the header is a reason for its tagged fields.
        let has_reason = if is_tag { is_in_header } else { !has_length };
        if has_reason || self.is_of_records(node) {
            return None;
        }
        let layout = self.layout(node)?;
        if is_tag {
            return Some(format!(
                "{} v{} is a flexible version: each struct ends in tagged fields, which receivers can skip if \
                 they do not know them (KIP-482)",
                layout.name, layout.version
            ));
        }
        let is_single = matches!(kind, String | Bytes | NullString | NullBytes);
        if is_single && layout.flexible && !node.flags().contains(Flags::COMPACT) {
            let name = &self.tree.field_of(node).name;
            let reason = Rules::get().fixed_length(&layout.name, name);
            return Some(reason.map_or_else(
                || format!("{name} has no compact length in any version of {}", layout.name),
                str::to_owned,
            ));
        }
        Some(self.flexibility(layout))
    }

    /// Whether a version has compact lengths, and since when others have.
    fn flexibility(&self, layout: &Layout) -> String {
        let (name, version) = (&layout.name, layout.version);
        let definition = self.catalogue.named(name, version);
        let since =
            definition.map(|definition| definition.flexible_versions).filter(|since| !since.is_empty());
        let Some(since) = since.map(|since| since.low()) else {
            return format!("{name} has no flexible versions, so its lengths are int16 or int32");
        };
        let release = match layout.kind {
            MessageKind::Request | MessageKind::Response => release(layout.api_key, since),
            _ => None,
        };
        let release = release.map_or_else(String::new, |release| format!(", Kafka {release}"));
        match layout.flexible {
            true => format!(
                "{name} v{version} is a flexible version (v{since} and later{release}), so its lengths are \
                 compact (KIP-482)"
            ),
            false => format!(
                "{name} v{version} is not a flexible version (v{since} and later{release}), so its lengths are \
                 int16 or int32 instead of compact"
            ),
        }
    }

    /// The reason for the encoding of a part of a record batch or message.
    fn record_format(&self, node: &Node) -> Option<String> {
        if !self.is_of_records(node) {
            return None;
        }
        let is = |field| node.is_builtin(field);
        let ancestors = self.paths.ancestors().iter().rev();
        let entry = std::iter::once(*node)
            .chain(ancestors.map(|ancestor| self.tree.nodes[ancestor.index]))
            .find(|node| node.kind() == Kind::Batch)?;
        if entry.is_builtin(builtin::MESSAGE) {
            let magic = entry.bytes(self.data).get(crate::protocol::codec::record_batch::MAGIC_OFFSET)?;
            return Some(match magic {
                0 => "message format 0 (magic 0, Kafka 0.8) has no timestamps".to_owned(),
                _ => "message format 1 (magic 1, Kafka 0.10) has timestamps and relative offsets (KIP-31, KIP-32)"
                    .to_owned(),
            });
        }
        Some(
            if is(builtin::PARTITION_LEADER_EPOCH) || is(builtin::CRC_32C) {
                "the crc starts after partitionLeaderEpoch, so that a broker can set the epoch without computing \
                 the crc again"
            } else if is(builtin::OFFSET_DELTA) || is(builtin::TIMESTAMP_DELTA) {
                "records store deltas from the first record, since small numbers are short as varints (KIP-98)"
            } else if matches!(node.kind(), Kind::Varint | Kind::VarintBytes | Kind::NullVarintBytes) {
                "records in message format 2 have varints, since most of their numbers are small (KIP-98)"
            } else {
                "record batches are message format 2 (magic 2), since Kafka 0.11 (KIP-98)"
            }
            .to_owned(),
        )
    }

    /// The version that added a field, if it is not the first one.
    fn first_version(&self, node: &Node) -> Option<String> {
        let layout = self.tree.layout(node.layout())?;
        let direction = match layout.kind {
            MessageKind::Request => Direction::Request,
            MessageKind::Response => Direction::Response,
            _ => return None,
        };
        let api = self.catalogue.api(layout.api_key?)?;
        let field = self.tree.field_of(node);
        let since = field.versions.low();
        if field.versions.is_empty() || since <= api.versions.low() || since > layout.version {
            return None;
        }
        let version = History::get().of_key(api.key)?.version(since)?;
        let release =
            version.release.as_ref().map_or_else(String::new, |release| format!(" (Kafka {release})"));
        let (name, word) = (&field.name, direction.word());
        Some(format!("{name} was added to the {word} in v{since}{release}: {}", version.change))
    }
}

/// The first release that supports a version of an API.
fn release(api_key: Option<i16>, version: i16) -> Option<&'static str> {
    History::get().of_key(api_key?)?.version(version)?.release.as_deref()
}
