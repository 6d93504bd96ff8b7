//! Compares our definitions with Kafka's own: all properties of every field in every version.
//!
//! The reference is the definitions in the jars of Kafka 3.9 to 4.4, which Maven downloads if necessary. Only
//! 3.9 has the versions that 4.0 removed.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::source::definition_files;
use kdissect::protocol::schema::summary::split_summary;
use kdissect::protocol::schema::{
    ErrorCode, FieldDefinition, FieldType, Meanings, Message, MessageKind, Versions, read_message,
};

use crate::common::kafka_jars::jars;

/// The jars that contain definitions.
const JARS: [&str; 8] = [
    "kafka-clients",
    "kafka-metadata",
    "kafka-group-coordinator",
    "kafka-transaction-coordinator",
    "kafka-share-coordinator",
    "kafka-raft",
    "kafka-storage",
    "kafka-streams",
];

/// Formats that Kafka implements without a definition, so that there is nothing to compare with.
const WITHOUT_DEFINITION: [&str; 8] = [
    "ConnectProtocolAssignment",
    "ConnectProtocolMetadata",
    "CooperativeStickyUserData",
    "OffsetIndexEntry",
    "StickyAssignorUserData",
    "StreamsAssignmentInfo",
    "StreamsCommitMetadata",
    "TimeIndexEntry",
];

/// The releases whose jars are compared, the newest first.
const RELEASES: [&str; 6] = ["4.4.0", "4.3.0", "4.2.0", "4.1.0", "4.0.0", "3.9.0"];

/// The identity of a definition across releases. Names of APIs change (ListClientMetricsResources became
/// ListConfigResources), their keys do not.
type Identity = (&'static str, i16, String);

fn identity(message: &Message) -> Identity {
    match (message.kind, message.api_key) {
        (MessageKind::Request | MessageKind::Response, Some(key)) => {
            (message.kind.word(), key, String::new())
        }
        _ => ("", 0, message.name.clone()),
    }
}

type Definitions = BTreeMap<Identity, Message>;

/// The definitions of a release.
struct Release {
    name: &'static str,
    definitions: Definitions,
}

fn definitions(source: &Path) -> Definitions {
    let files = definition_files(source).unwrap_or_else(|error| panic!("{error}"));
    let messages = files.iter().map(|(file, text)| read_message(file, text).unwrap());
    messages.map(|message| (identity(&message), message)).collect()
}

fn ours() -> Definitions {
    definitions(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src/protocol/schema/messages"))
}

/// Returns the definitions in the jars of a release.
fn from_jars(release: &'static str) -> Release {
    let mut names = JARS.to_vec();
    if release.starts_with("3.") {
        // The share coordinator came with 4.0.
        names.retain(|name| *name != "kafka-share-coordinator");
    }
    Release {
        name: release,
        definitions: jars(&names, release).iter().flat_map(|jar| definitions(jar)).collect(),
    }
}

/// Whether a release's definition has an older notation whose versions cannot be compared.
///
/// Before 4.0, keys and values of coordinator records were of type `data`, and the current record type was
/// the version of the key. The definitions of 4.0 describe the same bytes and supersede them.
fn is_superseded(theirs: &Message, ours: &Message) -> bool {
    let is_coordinator = matches!(ours.kind, MessageKind::CoordinatorKey | MessageKind::CoordinatorValue);
    theirs.kind == MessageKind::Data && is_coordinator
}

/// Returns the release that determines the fields of a version: the newest one in which it is stable, or else
/// the newest one that has it.
fn decisive<'r>(
    releases: &'r [Release],
    identity: &Identity,
    ours: &Message,
    version: i16,
) -> Option<(&'r Release, &'r Message)> {
    let candidates = || {
        releases.iter().filter_map(|release| {
            let theirs = release.definitions.get(identity)?;
            (theirs.valid_versions.contains(version) && !is_superseded(theirs, ours))
                .then_some((release, theirs))
        })
    };
    let is_stable =
        |theirs: &Message| !theirs.latest_version_unstable || version != theirs.valid_versions.high();
    candidates().find(|(_, theirs)| is_stable(theirs)).or_else(|| candidates().next())
}

/// Returns the properties of a version: a line for the message and one for each field, in wire order. `newer`
/// has the definitions of newer releases, the newest first.
fn facts(message: &Message, version: i16, newer: &[&Message]) -> Vec<String> {
    let kind = message.kind.word();
    let flexible = message.flexible_versions.contains(version);
    let deprecated = message.deprecated_versions.contains(version);
    let key = message.api_key;
    let mut lines = vec![format!("{kind}, key {key:?}, flexible {flexible}, deprecated {deprecated}")];
    let mut collector = Collector { message, version, newer, lines: &mut lines, path: Vec::new() };
    collector.fields(&message.fields);
    lines
}

struct Collector<'c> {
    message: &'c Message,
    version: i16,
    newer: &'c [&'c Message],
    lines: &'c mut Vec<String>,
    path: Vec<&'c str>,
}

impl<'c> Collector<'c> {
    fn fields(&mut self, fields: &'c [FieldDefinition]) {
        let version = self.version;
        for field in fields.iter().filter(|field| field.versions.contains(version)) {
            self.path.push(&field.name);
            let mut line = format!("{} {}", self.path.join("."), shape(&field.field_type));
            if field.nullable_versions.contains(version) {
                line.push_str(", nullable");
            }
            if let Some(tag) = field.tag.filter(|_| field.tagged_versions.contains(version)) {
                write!(line, ", tag {tag}").unwrap();
            }
            if field.flexible_versions.unwrap_or(self.message.flexible_versions).contains(version) {
                line.push_str(", compact");
            }
            // The other properties have no versions in the notation, so those of the newest release with the
            // field apply.
            let newest = self.newer.iter().find_map(|newer| find(newer, &newer.fields, &self.path, field));
            line.push_str(&timeless(newest.unwrap_or(field)));
            self.lines.push(line);
            if field.field_type.struct_name().is_some() {
                self.fields(self.message.struct_fields(field).unwrap_or_default());
            }
            self.path.pop();
        }
    }
}

/// Returns the properties of a field that apply to all its versions.
fn timeless(field: &FieldDefinition) -> String {
    let mut text = String::new();
    if let Some(default) = &field.default {
        write!(text, ", default {:?}", default.text()).unwrap();
    }
    for (is_so, word) in
        [(field.map_key, "map key"), (field.ignorable, "ignorable"), (field.zero_copy, "zero copy")]
    {
        if is_so {
            write!(text, ", {word}").unwrap();
        }
    }
    if let Some(entity) = &field.entity_type {
        write!(text, ", entity {entity}").unwrap();
    }
    text
}

/// Returns the field with this path and the type of `like`, in any version.
fn find<'m>(
    message: &'m Message,
    fields: &'m [FieldDefinition],
    path: &[&str],
    like: &FieldDefinition,
) -> Option<&'m FieldDefinition> {
    let (name, rest) = path.split_first()?;
    let named = || fields.iter().filter(|field| *field.name == **name);
    if rest.is_empty() {
        return named().find(|field| shape(&field.field_type) == shape(&like.field_type));
    }
    named().find_map(|field| find(message, message.struct_fields(field)?, rest, like))
}

/// Returns a field's type without the name of its structure, which does not affect the wire format.
fn shape(field_type: &FieldType) -> String {
    match field_type {
        FieldType::Struct(_) => "struct".to_owned(),
        FieldType::Array(element) => format!("[]{}", shape(element)),
        scalar => scalar.to_string(),
    }
}

/// Returns the lines that are only in one of two lists.
fn differences(title: &str, ours: &[String], theirs: &[String]) -> Vec<String> {
    if ours == theirs {
        return Vec::new();
    }
    let mut found: Vec<String> = Vec::new();
    found.extend(
        ours.iter().filter(|line| !theirs.contains(line)).map(|line| format!("{title}: ours   {line}")),
    );
    found.extend(
        theirs.iter().filter(|line| !ours.contains(line)).map(|line| format!("{title}: theirs {line}")),
    );
    if found.is_empty() {
        found.push(format!("{title}: the order of the fields"));
    }
    found
}

#[test]
#[ignore = "needs Maven"]
fn every_fact_is_that_of_kafka() {
    let releases = RELEASES.map(from_jars);
    let ours = ours();
    let mut wrong = Vec::new();
    let mut compared: BTreeMap<&str, usize> = BTreeMap::new();
    for (identity, message) in &ours {
        if WITHOUT_DEFINITION.contains(&&*message.name) {
            continue;
        }
        for version in message.valid_versions.iter() {
            let Some((release, theirs)) = decisive(&releases, identity, message, version) else {
                wrong.push(format!("{} v{version}: no release has it", message.name));
                continue;
            };
            let title = format!("{} v{version}, Kafka {}", message.name, release.name);
            let newer = releases.iter().take_while(|newer| newer.name != release.name);
            let newer: Vec<&Message> = newer.filter_map(|newer| newer.definitions.get(identity)).collect();
            let theirs = facts(theirs, version, &newer);
            wrong.extend(differences(&title, &facts(message, version, &[]), &theirs));
            *compared.entry(release.name).or_default() += 1;
        }
    }
    for release in &releases {
        for (identity, theirs) in &release.definitions {
            let Some(message) = ours.get(identity) else {
                wrong.push(format!("Kafka {} has {}, we have not", release.name, theirs.name));
                continue;
            };
            let missing = theirs.valid_versions.iter().find(|v| !message.valid_versions.contains(*v));
            if let Some(version) = missing.filter(|_| !is_superseded(theirs, message)) {
                wrong.push(format!("Kafka {} has {} v{version}, we have not", release.name, theirs.name));
            }
        }
    }
    println!("versions compared, by release: {compared:?}");
    assert!(wrong.is_empty(), "{} differences\n{}", wrong.len(), wrong.join("\n"));
}

/// Properties of a message as a whole are those of the newest release.
#[test]
#[ignore = "needs Maven"]
fn names_and_listeners_are_those_of_the_newest_release() {
    let newest = from_jars(RELEASES[0]);
    let ours = ours();
    for (identity, theirs) in &newest.definitions {
        let message = &ours[identity];
        assert_eq!((&message.name, message.kind), (&theirs.name, theirs.kind));
        assert_eq!(message.listeners, theirs.listeners, "{}", theirs.name);
        assert_eq!(message.latest_version_unstable, theirs.latest_version_unstable, "{}", theirs.name);
        let high = |versions: Versions| (!versions.is_empty()).then(|| versions.high());
        if let Some(version) = high(theirs.valid_versions) {
            assert_eq!(Some(version), high(message.valid_versions), "{}", theirs.name);
        }
    }
}

/// Returns every field of a message with its path, including those of common structures.
fn all_fields(message: &Message) -> Vec<(String, &FieldDefinition)> {
    fn collect<'m>(list: &'m [FieldDefinition], path: &str, all: &mut Vec<(String, &'m FieldDefinition)>) {
        for field in list {
            let path = format!("{path}.{}", field.name);
            all.push((path.clone(), field));
            collect(&field.fields, &path, all);
        }
    }
    let mut all = Vec::new();
    collect(&message.fields, &message.name, &mut all);
    for common in &message.common_structs {
        collect(&common.fields, &format!("{}.{}", message.name, common.name), &mut all);
    }
    all
}

/// Every message and field must have documentation. The numbers are printed with `--nocapture`.
#[test]
fn every_message_and_field_has_a_doc() {
    let catalogue = Catalogue::embedded();
    let (mut fields, mut without) = (0, Vec::new());
    for definition in catalogue.definitions() {
        let message = definition.message();
        // The purpose of an API is documented once for request and response, in its history.
        let api = matches!(message.kind, MessageKind::Request | MessageKind::Response);
        if message.about.is_empty() != api {
            without.push(message.name.clone());
        }
        for (path, field) in all_fields(message) {
            fields += 1;
            if field.about.trim().is_empty() {
                without.push(path);
            }
        }
    }
    let versions: usize = catalogue.apis().map(|api| api.versions.iter().count()).sum();
    println!(
        "{} definitions, {fields} fields, {} without a doc; {} APIs, {} triples of API, version and direction",
        catalogue.definitions().len(),
        without.len(),
        catalogue.apis().count(),
        2 * versions
    );
    assert!(fields > 2000, "{fields}");
    assert!(without.is_empty(), "no doc:\n{}", without.join("\n"));
}

/// The definitions whose documentation comes from the documentation page.
const FROM_THE_PAGE: [&str; 4] =
    ["DescribeTransactionsRequest", "DescribeTransactionsResponse", "RequestHeader", "ResponseHeader"];

/// Returns the fields with our own documentation.
fn documented(catalogue: &Catalogue) -> Vec<(&Message, String, &FieldDefinition)> {
    let messages = catalogue.definitions().iter().map(|definition| definition.message());
    let ours = messages.filter(|message| !FROM_THE_PAGE.contains(&&*message.name));
    ours.flat_map(|message| all_fields(message).into_iter().map(move |(path, field)| (message, path, field)))
        .collect()
}

/// Returns the words of a text in capitals and underscores, such as the names of errors.
fn constants(text: &str) -> impl Iterator<Item = &str> {
    let is_part = |c: char| c.is_ascii_uppercase() || c == '_';
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_')
        .filter(move |word| word.contains('_') && word.chars().all(is_part))
}

/// The explanations of single codes are in `errors.json`. Streams and Connect have theirs in the details of a doc.
#[test]
fn the_doc_of_an_error_code_names_no_error() {
    let (catalogue, meanings) = (Catalogue::embedded(), Meanings::get());
    let kinds = ["error", "assignorError", "connectError"].map(|name| meanings.named(name).unwrap());
    let (mut codes, mut wrong) = (0, Vec::new());
    for (message, path, field) in documented(&catalogue) {
        let meaning = meanings.of_field(&message.name, &field.name, &field.field_type);
        let Some(meaning) = meaning.filter(|meaning| kinds.iter().any(|kind| std::ptr::eq(*kind, *meaning)))
        else {
            continue;
        };
        codes += 1;
        let named = Vec::from_iter(constants(&field.about));
        let fits = if meaning.is_error_code() {
            named.is_empty()
        } else {
            !named.is_empty() && named.iter().all(|word| meaning.names().any(|(_, name)| name == *word))
        };
        if !fits {
            wrong.push(format!("{path}: {}", field.about));
        }
    }
    assert!(codes > 120, "{codes}");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Whether a doc begins with a whole sentence that fits the tree.
fn has_summary(doc: &str) -> bool {
    let summary = split_summary(doc).0;
    (10..=78).contains(&summary.len())
        && summary.ends_with('.')
        && !["e.g.", "i.e.", ".."].iter().any(|end| summary.ends_with(end))
        && summary.matches('(').count() == summary.matches(')').count()
}

#[test]
fn every_doc_of_ours_begins_with_a_summary() {
    for doc in ["", "No period at its end", "A listener, e.g. CONTROLLER.", &format!("{}.", "x".repeat(78))] {
        assert!(!has_summary(doc), "{doc}");
    }
    let catalogue = Catalogue::embedded();
    let mut docs = Vec::from_iter(documented(&catalogue).into_iter().map(|(_, _, field)| &*field.about));
    for error in ErrorCode::all() {
        for about in error.special.iter().map(|special| &*special.about).chain([error.about]) {
            assert_eq!(constants(split_summary(about).0).find(|word| ErrorCode::find(word).is_some()), None);
            docs.push(about);
        }
    }
    docs.retain(|doc| !has_summary(doc));
    assert!(docs.is_empty(), "{}", docs.join("\n"));
    for field in kdissect::protocol::layout::builtin::fields() {
        assert!(field.doc.len() <= 78, "{}", field.doc);
    }
}

/// For example, "The topic name." adds nothing to `TopicName`.
#[test]
fn no_doc_only_repeats_the_name() {
    fn words(text: &str) -> Vec<String> {
        let words = text.split(|c: char| !c.is_ascii_alphanumeric()).map(str::to_lowercase);
        let mut words: Vec<String> =
            words.filter(|word| !["", "a", "an", "its", "of", "the"].contains(&&**word)).collect();
        words.sort_unstable();
        words
    }
    fn split(name: &str) -> String {
        name.chars().flat_map(|c| c.is_ascii_uppercase().then_some(' ').into_iter().chain([c])).collect()
    }
    assert_eq!(words("The name of the topic."), words(&split("TopicName")));
    let repeats = |field: &FieldDefinition| words(&field.about) == words(&split(&field.name));
    let found: Vec<String> = documented(&Catalogue::embedded())
        .into_iter()
        .filter(|(_, _, field)| repeats(field))
        .map(|(_, path, field)| format!("{path}: {}", field.about))
        .collect();
    assert!(found.is_empty(), "{}", found.join("\n"));
}
