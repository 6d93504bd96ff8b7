//! Advice that fits the capture and the client.
//!
//! A rule gives a cause and its remedy only if the views show that cause ([`Finding::because`]), and otherwise says that
//! the cause is unknown ([`Finding::lacks_cause`]). It writes `name`, `name=value` and `call()` as the Java client has
//! them, and they are translated for the client's library and release.

use super::Report;
use crate::analysis::cluster::{ClientKey, Cluster, GroupKey};
use crate::analysis::findings::diagnosis::Key;
use crate::analysis::findings::diagnosis::Link;
use crate::analysis::findings::tools::breaches::REACTIONS;
use crate::analysis::findings::{Finding, Id, Subject};
use crate::analysis::settings::{ClientLibrary, Config, Library, Release, Setting};

impl Finding {
    /// States the likely cause, and its remedy. The evidence for it belongs to the observations.
    pub(in crate::analysis) fn because(
        &mut self,
        cause: impl Into<String>,
        remedy: impl Into<String>,
    ) -> &mut Finding {
        self.infer(cause).advise(remedy)
    }

    /// States that the rule sees no cause, and where to look for one. If another finding turns out to be the cause,
    /// the action refers to that instead.
    pub(in crate::analysis) fn lacks_cause(&mut self, hint: &str) -> &mut Finding {
        self.advise(hint);
        self.is_unexplained = true;
        self.unless_explained()
    }

    /// The text that reports show as the likely cause, which can also say that it is unknown.
    pub(in crate::analysis) fn cause_text(&self) -> Option<&str> {
        match &self.likely_cause {
            None if self.is_unexplained => Some("The capture does not show the cause."),
            cause => cause.as_deref(),
        }
    }

    /// States that the action only holds if no other finding turns out to be the cause.
    pub(in crate::analysis) fn unless_explained(&mut self) -> &mut Finding {
        self.yields_to_cause = true;
        self
    }
}

/// Replaces the hints of the findings whose cause the diagnosis has found, or whose consequences show it.
pub fn refer_to_causes(findings: &mut [Finding]) {
    let mut clues = foldhash::HashMap::default();
    for index in 0..findings.len() {
        let Some(cause) = findings[index].cause else { continue };
        let Finding { clue, likely_cause, action, .. } = &findings[index];
        if let Some(clue) = clue
            && findings[cause].kind.is_among(&[Id::ConsumerStuck, Id::RestartLoop, Id::RebalanceLoop])
        {
            // A consequence is linked to only one of the findings about the partitions of a consumer.
            let key = (findings[cause].kind.id, findings[cause].subject.clone());
            clues.entry(key).or_insert((clue.clone(), likely_cause.clone(), action.clone()));
        }
        // A client needs no advice on its reaction to a broker that breaks the protocol.
        let is_reaction = findings[cause].kind.explains.contains(&(Link::Client, REACTIONS));
        let yields = findings[index].yields_to_cause && !findings[index].outlives(&findings[cause]);
        // The usual causes of an error code do not apply if a mistake in the request explains it.
        let is_provoked =
            findings[cause].kind.is_among(&[Id::InvalidMessage]) && findings[index].span.refusal.is_some();
        if is_provoked {
            findings[index].likely_cause = None;
        }
        if yields || is_reaction || is_provoked {
            let id = findings[cause].kind.id;
            findings[index].advise(format!("Fix the cause first: see {id}."));
        }
    }
    for finding in findings.iter_mut().filter(|finding| finding.is_unexplained) {
        if let Some((clue, cause, action)) = clues.get(&(finding.kind.id, finding.subject.clone())) {
            finding.and(clue).advise(action).likely_cause.clone_from(cause);
        }
    }
}

impl Report<'_> {
    /// The library of a client.
    pub fn library(&self, client: ClientKey) -> Library {
        library_of(self.cluster, client).library
    }

    /// The library of a group's member. KafkaJS does not name itself, but its assignor has a name of its own.
    pub fn library_in(&self, group: GroupKey, client: ClientKey) -> Library {
        let assignor = self.cluster.group(group).map(|group| &*group.assignor);
        match self.library(client) {
            Library::Unknown if assignor == Some("RoundRobinAssigner") => Library::Kafkajs,
            library => library,
        }
    }

    /// The release of a client's library, if the client tells it.
    pub fn release(&self, client: ClientKey) -> Option<Release> {
        library_of(self.cluster, client).release
    }

    /// Whether a client is known to work with a broker whose versions begin after Produce v3 and Fetch v4.
    pub fn accepts_later_versions(&self, client: ClientKey) -> bool {
        self.library(client) == Library::Librdkafka
            && self
                .release(client)
                .is_some_and(|release| release >= Release::LIBRDKAFKA_ACCEPTS_LATER_VERSIONS)
    }

    /// The library that several clients have in common.
    pub fn common_library(&self, clients: &[ClientKey]) -> Library {
        let mut libraries = clients.iter().map(|client| self.library(*client));
        libraries.next().filter(|first| libraries.all(|other| other == *first)).unwrap_or(Library::Unknown)
    }
}

/// Rewrites the action for the client that a finding is about, or else for the library that its clients share.
pub fn adapt(finding: &mut Finding, cluster: &Cluster) {
    let mut clients = finding.keys.iter().filter_map(|key| match key {
        Key::Client(client) => Some(library_of(cluster, *client)),
        _ => None,
    });
    let mut common = clients.next().unwrap_or(Library::Unknown.into());
    if !matches!(finding.subject, Subject::Client { .. }) {
        for other in clients {
            if other.library != common.library {
                common = Library::Unknown.into();
            } else if other.release != common.release {
                common.release = None;
            }
        }
    }
    finding.action = translate(&finding.action, common);
}

fn library_of(cluster: &Cluster, client: ClientKey) -> ClientLibrary {
    ClientLibrary::of(cluster.software(client), cluster.client(client).id.as_deref())
}

/// Replaces the settings of clients, and appends what their user must know.
fn translate(advice: &str, client: impl Into<ClientLibrary>) -> String {
    let client = client.into();
    let (mut text, mut notes, mut rest) = (String::new(), Vec::new(), advice);
    let mut keys_by_name = foldhash::HashMap::default();
    while let Some(start) = rest.find(|letter: char| letter.is_ascii_alphanumeric()) {
        text.push_str(&rest[..start]);
        rest = &rest[start..];
        let mention = Mention::at(rest).filter(|one| is_of_client(&text, &rest[one.text.len()..]));
        let original = mention.as_ref().map_or_else(|| word(rest), |mention| mention.text);
        match mention {
            Some(mention) => {
                let mut name = mention.in_library(client.library);
                // A library can have one name for several settings of Java.
                if *keys_by_name.entry(name.clone()).or_insert(mention.key) != mention.key {
                    notes.push(format!("{name} also sets {}.", mention.setting.words));
                    name = mention.in_words();
                }
                let bare = name.strip_prefix("the ").filter(|_| has_determiner(&text));
                text.push_str(bare.unwrap_or(&name));
                for note in mention.notes(client) {
                    if !notes.contains(&note) {
                        notes.push(note);
                    }
                }
            }
            None => text.push_str(original),
        }
        rest = &rest[original.len()..];
    }
    notes.iter().fold(text + rest, |text, note| text + " " + note)
}

/// The name or value at the start of a text, without the period of its sentence.
fn word(text: &str) -> &str {
    let end = text.find(|letter: char| !letter.is_ascii_alphanumeric() && !"._-".contains(letter));
    text[..end.unwrap_or(text.len())].trim_end_matches('.')
}

/// Whether a text ends in the middle of a noun phrase, such as "a longer", where no article can follow.
fn has_determiner(before: &str) -> bool {
    let last = before.strip_suffix(' ').and_then(|text| text.rsplit(' ').next()).unwrap_or_default();
    // "lower" is also a verb.
    before.to_lowercase().ends_with("a lower ")
        || "a an the its own same common another longer shorter higher larger smaller"
            .split(' ')
            .any(|word| word.eq_ignore_ascii_case(last))
}

/// Whether the setting between two texts is that of a client. Brokers and topics have some of the same names, and
/// a command must stay as it is.
fn is_of_client(before: &str, after: &str) -> bool {
    let is_in_command = before.matches('`').count() % 2 == 1;
    !is_in_command
        && !["broker's ", "topic's "].iter().any(|owner| before.ends_with(owner))
        && ![" of the broker", " of the topic"].iter().any(|owner| after.starts_with(owner))
}

/// A setting in advice: `name`, `name=value`, `name=value or value` or `call()`.
struct Mention<'a> {
    text: &'a str,
    key: &'a str,
    values: Vec<&'a str>,
    setting: &'static Setting,
}

impl<'a> Mention<'a> {
    fn at(text: &'a str) -> Option<Mention<'a>> {
        let name = word(text);
        let is_call = text[name.len()..].starts_with("()");
        let key = if is_call { &text[..name.len() + "()".len()] } else { name };
        let setting = Setting::find(key)?;
        let is_value = |value: &str| {
            Library::all().filter_map(|one| setting.of(one)).any(|config| config.values.contains_key(value))
        };
        let (mut values, mut end, mut separator) = (Vec::new(), key.len(), "=");
        while let Some(value) = text[end..].strip_prefix(separator).map(word)
            && (values.is_empty() || is_value(value))
        {
            values.push(value);
            end += separator.len() + value.len();
            separator = " or ";
        }
        // Without a value, "acks" and "retries" are ordinary words.
        (is_call || key.contains('.') || !values.is_empty()).then(|| Mention {
            text: &text[..end],
            key,
            values,
            setting,
        })
    }

    fn in_library(&self, library: Library) -> String {
        let Mention { text, key, setting, .. } = *self;
        match setting.of(library) {
            Some(config) => self.spelled(config).unwrap_or_else(|| self.in_words()),
            None if library == Library::Other => {
                let origin = if Library::Java.has(key) { "Java" } else { "librdkafka" };
                format!("{} ({text} in {origin})", setting.words)
            }
            None if setting.needs_known_library => self.in_words(),
            // Most clients are one of these two.
            None => match setting.of(Library::Librdkafka).and_then(|config| self.spelled(config)) {
                Some(other) if other != text => format!("{text} (librdkafka: {other})"),
                _ => text.to_owned(),
            },
        }
    }

    /// `None` if the library has no such setting.
    fn spelled(&self, config: &Config) -> Option<String> {
        let name = config.name.as_ref()?;
        if !self.values.iter().any(|value| config.values.contains_key(*value)) {
            return Some(format!("{name}{}", &self.text[self.key.len()..]));
        }
        let spell =
            |value: &&str| config.values.get(*value).cloned().unwrap_or_else(|| format!("{name}={value}"));
        Some(self.values.iter().map(spell).collect::<Vec<_>>().join(" or "))
    }

    fn in_words(&self) -> String {
        let words = &self.setting.words;
        match self.values[..] {
            [] | ["true"] => words.clone(),
            ["-1"] => format!("{words} to automatic"),
            _ => format!("{words} to {}", self.values.join(" or ")),
        }
    }

    fn notes(&self, ClientLibrary { library, release }: ClientLibrary) -> Vec<String> {
        let Some((config, name)) = self.setting.of(library).zip(library.name()) else { return Vec::new() };
        let mut notes = Vec::new();
        if config.name.is_none() {
            notes.push(format!("{name} has no setting for {}.", self.setting.words));
        }
        notes.extend(config.upgrade_note(library, release, self.values.first().copied()));
        notes.extend(config.note.clone());
        notes
    }
}

/// The settings of clients in a text that no setting of a library is called.
#[cfg(test)]
pub(in crate::analysis::findings) fn foreign_settings(text: &str, library: Library) -> Vec<&str> {
    let own =
        |name: &str| Setting::all().filter_map(|one| one.of(library)?.name.as_ref()).any(|own| own == name);
    let starts = text.match_indices(' ').map(|(place, _)| place + 1).chain([0]);
    let names = starts.map(|start| (start, word(&text[start..])));
    let settings = names.filter(|(start, name)| {
        name.contains('.')
            && Setting::find(name).is_some()
            && is_of_client(&text[..*start], &text[start + name.len()..])
    });
    settings.map(|(_, name)| name).filter(|name| !own(name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::settings::Library::*;

    #[test]
    fn config_names_follow_the_library() {
        for (library, name) in [
            (Java, "fetch.max.wait.ms"),
            (Librdkafka, "fetch.wait.max.ms"),
            (Aiokafka, "fetch_max_wait_ms"),
            (Sarama, "Consumer.MaxWaitTime"),
            (Other, "the maximum fetch wait (fetch.max.wait.ms in Java)"),
            (Unknown, "fetch.max.wait.ms (librdkafka: fetch.wait.max.ms)"),
        ] {
            assert_eq!(translate("Set fetch.max.wait.ms.", library), format!("Set {name}."));
        }
    }

    #[test]
    fn an_unknown_client_gets_no_name_that_most_libraries_lack() {
        let advice = "Check sasl.jaas.config. A lower max.poll.records helps.";
        assert_eq!(translate(advice, Java), advice);
        assert_eq!(
            translate(advice, Unknown),
            "Check the SASL configuration. A lower number of records per poll helps."
        );
    }

    #[test]
    fn no_kind_names_a_setting_that_a_library_lacks() {
        assert_eq!(
            foreign_settings("Reduce linger.ms, max.poll.records or retention.ms.", Librdkafka),
            ["max.poll.records"]
        );
        for kind in crate::analysis::findings::Kind::all() {
            for library in Library::all() {
                let text = format!("{} {}", kind.why, translate(kind.action, library));
                assert_eq!(foreign_settings(&text, library), [""; 0], "{} for {library:?}", kind.id);
            }
        }
    }

    #[test]
    fn values_follow_the_library() {
        for (library, java, expected) in [
            (FranzGo, "acks=all or wait", "RequiredAcks(AllISRAcks()) or wait"),
            (Librdkafka, "receive.buffer.bytes=-1.", "socket.receive.buffer.bytes=0."),
            (KafkaPython, "compression.type=lz4 or zstd", "compression_type=lz4 or zstd"),
            (Kafkajs, "security.protocol=SSL or SASL_SSL", "ssl without sasl or sasl with ssl"),
        ] {
            assert_eq!(translate(java, library), expected);
        }
    }

    #[test]
    fn automatic_commits_of_librdkafka_need_stored_offsets() {
        let warns = |library| translate("enable.auto.commit=true", library).contains("offset.store=false");
        assert_eq!([Librdkafka, Unknown, Java].map(warns), [true, true, false]);
    }

    #[test]
    fn a_missing_setting_is_described_and_noted_once() {
        assert_eq!(
            translate("Use group.instance.id, or keep group.instance.id.", Kafkajs),
            "Use static membership, or keep static membership. kafkajs has no setting for static membership."
        );
    }

    #[test]
    fn a_setting_in_words_has_one_article() {
        for (before, article) in [("Try a", ""), ("Use its own", ""), ("A lower", ""), ("Or lower", "the ")] {
            assert_eq!(
                translate(&format!("{before} group.id."), Other),
                format!("{before} {article}group id (group.id in Java).")
            );
        }
    }

    #[test]
    fn other_names_stay() {
        let advice = "Größe: group.consumer.session.timeout.ms, socket.receive.buffer.bytes, retries, the broker's \
                      connections.max.idle.ms, compression.type of the topic, `tool --config acks=all`.";
        for library in Library::all().chain([Other, Unknown]) {
            assert_eq!(translate(advice, library), advice);
        }
    }

    #[test]
    fn a_setting_that_the_release_lacks_needs_an_upgrade() {
        let advice = |client_id| {
            translate("Set isolation.level=read_committed.", ClientLibrary::of(None, Some(client_id)))
        };
        assert!(
            advice("kafka-python-2.0.2")
                .ends_with("kafka-python 2.0.2 lacks isolation_level: upgrade to 2.2.0 or later first.")
        );
        for client_id in ["kafka-python-2.2.0", "kafka-python-producer-1"] {
            assert_eq!(advice(client_id), "Set isolation_level=read_committed.");
        }
    }

    #[test]
    fn settings_with_one_name_are_named_once() {
        let advice = "Increase max.partition.fetch.bytes and fetch.max.bytes.";
        assert_eq!(translate(advice, Java), advice);
        assert_eq!(
            translate(advice, KafkaGo),
            "Increase ReaderConfig.MaxBytes and the maximum fetch size. ReaderConfig.MaxBytes also sets the maximum \
             fetch size."
        );
    }

    #[test]
    fn calls_follow_the_library() {
        for (library, expected) in [
            (Java, "Wait for flush(), or flush."),
            (Unknown, "Wait for flush(), or flush."),
            (Sarama, "Wait for Close() of the producer, or flush."),
            (
                FranzGo,
                "Wait for Flush(), or flush. Close() does not flush: it fails the records in the buffer.",
            ),
        ] {
            assert_eq!(translate("Wait for flush(), or flush.", library), expected);
        }
    }
}
