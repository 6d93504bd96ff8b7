//! Looks up the API, version and field of an error message in the definitions.

use foldhash::HashSet;

use super::ClueExplanation;
use super::mention::Mention;
use crate::protocol::schema::spelling::bare;
use crate::protocol::schema::{
    Api, Definition, Definitions, FieldDefinition, FieldType, History, Message, MessageKind,
};

/// The names that Java printed before its messages were generated from definitions: the old name, the start of the
/// names of its messages, and today's name.
const FORMER_FIELDS: [(&str, &str, &str); 12] = [
    ("groupassignment", "SyncGroupRequest", "Assignments"),
    ("memberassignment", "SyncGroup", "Assignment"),
    ("groupprotocols", "JoinGroupRequest", "Protocols"),
    ("topicmetadata", "MetadataResponse", "Topics"),
    ("partitionmetadata", "MetadataResponse", "Partitions"),
    ("partitionresponses", "FetchResponse", "Partitions"),
    ("recordset", "", "Records"),
    ("data", "ProduceRequest", "PartitionData"),
    ("apiversions", "ApiVersionsResponse", "ApiKeys"),
    ("apikey", "RequestHeader", "RequestApiKey"),
    ("apiversion", "RequestHeader", "RequestApiVersion"),
    ("topicpartitions", "ConsumerProtocolAssignment", "AssignedPartitions"),
];

/// If more messages have a field, showing one of them would be arbitrary.
const MAX_CANDIDATES: usize = 4;

struct FieldPath<'d> {
    message: &'d Message,
    /// From the outside in.
    fields: Vec<&'d FieldDefinition>,
}

pub(super) fn field_names(definitions: &Definitions) -> HashSet<String> {
    let paths = on_the_wire(definitions).flat_map(|definition| paths(definition.message()));
    let names = paths.filter_map(|path| path.fields.last().map(|field| bare(&field.name)));
    names.chain(FORMER_FIELDS.map(|(former, ..)| former.to_owned())).collect()
}

pub(super) fn explain(definitions: &Definitions, mention: &Mention) -> ClueExplanation {
    let api = mention.api_key.and_then(|key| definitions.api(key));
    let version = mention.version.filter(|version| api.is_some_and(|api| api.versions.contains(*version)));
    let mut explanation = ClueExplanation::default();
    if let Some(api) = api {
        let message = mention.direction.and_then(|direction| {
            definitions
                .message(api, direction, version.unwrap_or(api.versions.high()))
                .map(Definition::message)
        });
        let name = message.map_or(&api.name, |message| &message.name);
        explanation.title =
            mention.version.map_or_else(|| name.clone(), |version| format!("{name} v{version}"));
        explanation.about.push(history(api, mention.version));
        explanation.page = Some(page(&api.name, version));
        if let (Some(message), Some(_)) = (message, version) {
            explanation.tree = FieldPath { message, fields: Vec::new() }.tree(version);
        }
    }
    let candidates = candidates(definitions, mention);
    let Some(first) = candidates.first() else { return explanation };
    if api.is_none() {
        explanation.title = format!("Field {}", first.text());
        explanation.about.push("The text does not name the message.".to_owned());
    }
    let mut names = Vec::from_iter(candidates.iter().take(MAX_CANDIDATES).map(FieldPath::text_with_message));
    if candidates.len() > MAX_CANDIDATES {
        names.push(format!("one of {} others", candidates.len() - MAX_CANDIDATES));
    } else {
        let owner = first.message.api_key.and_then(|key| definitions.api(key));
        // Headers and payloads have their own versions.
        let version = owner.and(version);
        explanation.tree = first.tree(version);
        explanation.page = Some(page(owner.map_or(&first.message.name, |api| &api.name), version));
    }
    explanation.about.push(format!("The field matches {}.", names.join(", or ")));
    if let [only] = &candidates[..] {
        explanation.about.extend(only.introduction());
    }
    explanation
}

fn page(name: &str, version: Option<i16>) -> String {
    let option = version.map(|version| format!(" --api-version {version}")).unwrap_or_default();
    format!("kdissect page {name}{option}")
}

fn history(api: &Api, version: Option<i16>) -> String {
    let Api { name, key, versions, .. } = api;
    let mut sentences = vec![format!("{name} is API key {key}.")];
    let history = History::get().of_key(*key);
    match version {
        None => {
            let release = history.and_then(|history| history.first_release());
            sentences.extend(release.map(|release| format!("Kafka {release} introduced it.")));
        }
        Some(version) if !versions.contains(version) => {
            sentences.push(format!("Version {version} is unknown; kdissect knows versions {versions}."));
        }
        Some(version) => {
            sentences.extend(
                release(*key, version).map(|release| format!("Kafka {release} introduced v{version}.")),
            );
            if let Some(release) = history.and_then(|history| history.dropped_in(version)) {
                sentences.push(format!("This version was removed in Kafka {release}."));
            }
            if api.flexible_versions.contains(version) {
                sentences
                    .push("It is a flexible version, with compact lengths and tagged fields.".to_owned());
            }
        }
    }
    sentences.join(" ")
}

fn release(api_key: i16, version: i16) -> Option<&'static str> {
    History::get().of_key(api_key)?.version(version)?.release.as_deref()
}

fn on_the_wire(definitions: &Definitions) -> impl Iterator<Item = &Definition> {
    definitions.definitions().iter().filter(|definition| {
        matches!(definition.kind, MessageKind::Request | MessageKind::Response | MessageKind::Header)
            || definition.name.starts_with("ConsumerProtocol")
    })
}

/// The fields that fit a mention best, by API key.
fn candidates<'d>(definitions: &'d Definitions, mention: &Mention) -> Vec<FieldPath<'d>> {
    // An inner field may have been renamed since.
    for length in (1..=mention.fields.len()).rev() {
        let is_possible = |definition: &&Definition| match (mention.api_key, definition.api_key) {
            (Some(named), Some(own)) => named == own,
            _ => true,
        };
        let all =
            on_the_wire(definitions).filter(is_possible).flat_map(|definition| paths(definition.message()));
        let mut found = Vec::from_iter(all.filter(|path| path.ends_with(&mention.fields[..length])));
        prefer(&mut found, |path| mention.api_key.is_some() && path.message.api_key.is_some());
        prefer(&mut found, |path| {
            mention.direction.is_some_and(|named| named.word() == path.message.kind.word())
        });
        prefer(&mut found, |path| mention.is_whole_path && path.fields.len() == length);
        prefer(&mut found, |path| mention.structure.is_some() && path.structure() == mention.structure);
        found.sort_by_key(|path| path.message.api_key);
        found.dedup_by_key(|path| path.text_with_message());
        if !found.is_empty() {
            return found;
        }
    }
    Vec::new()
}

fn prefer(paths: &mut Vec<FieldPath<'_>>, is_better: impl Fn(&FieldPath<'_>) -> bool) {
    if paths.iter().any(&is_better) {
        paths.retain(is_better);
    }
}

/// The paths of all fields of a message.
fn paths(message: &Message) -> Vec<FieldPath<'_>> {
    let mut all =
        Vec::from_iter(message.fields.iter().map(|field| FieldPath { message, fields: vec![field] }));
    let mut next = 0;
    while let Some(outer) = all.get(next).map(|path| path.fields.clone()) {
        for field in outer.last().and_then(|last| message.struct_fields(last)).unwrap_or_default() {
            all.push(FieldPath { message, fields: [&outer[..], &[field]].concat() });
        }
        next += 1;
    }
    all
}

impl FieldPath<'_> {
    fn ends_with(&self, names: &[String]) -> bool {
        let is_named = |(field, name): (&&FieldDefinition, &String)| {
            let was_named = |(former, message, now): &(&str, &str, &str)| {
                former == name && self.message.name.starts_with(message) && **now == *field.name
            };
            field.name.eq_ignore_ascii_case(name) || FORMER_FIELDS.iter().any(was_named)
        };
        names.len() <= self.fields.len() && self.fields.iter().rev().zip(names.iter().rev()).all(is_named)
    }

    /// The bare name of the structure that has the field, unless it is at the top level.
    fn structure(&self) -> Option<String> {
        self.fields.iter().rev().nth(1)?.field_type.struct_name().map(bare)
    }

    /// `Brokers[].Host`
    fn text(&self) -> String {
        let step = |field: &&FieldDefinition| match field.field_type {
            FieldType::Array(_) => format!("{}[]", field.name),
            _ => field.name.to_string(),
        };
        Vec::from_iter(self.fields.iter().map(step)).join(".")
    }

    fn text_with_message(&self) -> String {
        format!("{} in {}", self.text(), self.message.name)
    }

    /// Says when the field was added, unless the API always had it.
    fn introduction(&self) -> Option<String> {
        let version = self.fields.last()?.versions.low();
        let release = release(self.message.api_key?, version)?;
        (version > 0).then(|| format!("It was added in v{version} (Kafka {release})."))
    }

    /// The lines of the object tree up to the field, since the mistake is there or before. An empty path gives the
    /// top level.
    fn tree(&self, version: Option<i16>) -> Vec<String> {
        let mut lines = vec![self.message.name.clone()];
        let mut siblings = &self.message.fields[..];
        for depth in 0..self.fields.len().max(1) {
            for field in siblings {
                let is_on_path = self.fields.get(depth).is_some_and(|own| own.name == field.name);
                if !is_on_path && version.is_some_and(|version| !field.versions.contains(version)) {
                    continue;
                }
                let is_in_all = field.versions.low() == 0 && field.versions.is_open();
                let versions = if is_in_all { String::new() } else { format!(" (v{})", field.versions) };
                lines.push(format!(
                    "{}+-- {} {}{versions}",
                    "    ".repeat(depth),
                    field.name,
                    field.field_type
                ));
                if is_on_path {
                    siblings = self.message.struct_fields(field).unwrap_or_default();
                    break;
                }
            }
        }
        lines
    }
}
