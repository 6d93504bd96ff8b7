//! The purposes, formats and secrecy of fields, read from `bindings.json`.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use serde::Deserialize;

use super::secret_text::{ShapeTexts, Shapes, matches};

/// The content of `bindings.json`.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct Bindings {
    /// Fields with a known purpose. A binding without messages applies to all messages.
    roles: Vec<Binding<Role>>,
    /// The names that fields had before Kafka renamed them, or that other messages use for the same value.
    plain_names: BTreeMap<String, Vec<String>>,
    context: Vec<Binding<Slot>>,
    payloads: Vec<Binding<Format>>,
    secrets: Vec<Secret>,
    /// Fields that state whether the value of a preceding config is secret.
    sensitive_flags: Vec<Fields>,
    /// Fields that are secret if they quote a password.
    error_texts: Vec<String>,
    /// Lowercase names of configs whose values are secret. `*` at either end matches any text.
    secret_configs: Vec<String>,
    /// Patterns for secrets in bytes of unknown type.
    secret_texts: ShapeTexts,
    pub(crate) topics: Vec<TopicRecords>,
    /// Names that are part of Kafka and its clients. They say nothing about the user.
    public_names: Vec<String>,
}

/// Fields of messages, and what they are bound to.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
struct Binding<T> {
    messages: Vec<String>,
    fields: Vec<String>,
    #[serde(alias = "as", alias = "format")]
    is: T,
}

/// Fields of messages.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
struct Fields {
    messages: Vec<String>,
    fields: Vec<String>,
}

#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
struct Secret {
    messages: Vec<String>,
    fields: Vec<String>,
    /// The condition under which they are secret. If it is missing, they always are.
    #[serde(default, rename = "if")]
    condition: Option<Secrecy>,
}

/// An internal topic.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
pub(crate) struct TopicRecords {
    pub name: String,
    /// The base names of its records. Each has one definition for the key and one for the value.
    pub records: Vec<String>,
    /// The definitions of its records that have no keys, if they share their numbers with those of the metadata log.
    #[serde(default)]
    pub values: Vec<String>,
}

/// The purpose of a field, independent of its name.
#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "camelCase")]
pub enum Role {
    /// The API key in a request header.
    ApiKey,
    /// The version in a request header.
    ApiVersion,
    /// The correlation id in a header.
    CorrelationId,
    /// The client id in a request header.
    ClientId,
    /// The time for which a client was throttled, in milliseconds.
    ThrottleTime,
    /// The version of the client software.
    SoftwareVersion,
    /// The message that belongs to an error code.
    ErrorMessage,
    /// The index of a partition. The other fields of its structure are about this partition.
    Partition,
    /// An array whose elements, if they are integers, are the indices of partitions.
    Partitions,
    /// The transactional id or producer id of a structure, in a message whose transactions can share a partition.
    Transaction,
    /// The id of a member of a group.
    MemberId,
    /// The offset that a message states for a partition: the one to fetch, a committed one, or that of the first
    /// appended record.
    Offset,
    /// The offset up to which a partition is replicated.
    HighWatermark,
    /// The offset up to which all transactions are complete.
    LastStableOffset,
    /// The first offset of a partition.
    LogStartOffset,
    /// An offset in an index, relative to the offset in the file's name.
    RelativeOffset,
    /// The checksum of the following bytes.
    Checksum,
    /// A tagged struct at the top level that a sender omits to state its defaults. Most are omitted to state nothing.
    DefaultIfOmitted,
}

/// A field that determines how a later payload is decoded.
#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Slot {
    /// The protocol type of the group: `consumer` or `connect`.
    ProtocolType,
    /// The name of the protocol, such as the assignor.
    ProtocolName,
    /// The name of the topic of the following records.
    Topic,
    /// The id of the topic of the following records.
    TopicId,
    /// The codec of telemetry data.
    Compression,
    /// The name of the config whose value follows.
    ConfigName,
}

/// The embedded format of a field.
#[derive(Deserialize, Clone, PartialEq, Eq, Debug)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Format {
    /// An int16 with the version, then the fields of the definition with this name.
    Versioned(String),
    /// Metadata that a member sends to the leader of its group (KIP-134).
    GroupMetadata,
    /// The assignment that the leader sends to a member.
    GroupAssignment,
    /// User data that the consumer's assignor adds to a subscription.
    SubscriptionUserData,
    /// User data that the assignor adds to an assignment.
    AssignmentUserData,
    /// A SASL token.
    SaslToken,
    /// A request with its header, forwarded by a broker (KIP-590).
    Request,
    /// The response to a forwarded request.
    Response,
    /// Client metrics (KIP-714).
    Metrics,
}

/// Whether a field's value is secret.
#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Secrecy {
    /// Not secret.
    #[serde(skip)]
    None,
    /// Always secret.
    #[serde(skip)]
    Always,
    /// The name of a config. Secret if it does not look like one.
    #[serde(skip)]
    IfNoConfigName,
    /// The value of a config. Secret unless its name, a flag or the value itself shows that it is harmless.
    #[serde(rename = "config")]
    IfConfigIs,
    /// Secret if its content could not be decoded. Otherwise, the fields in it have their own secrecy.
    #[serde(rename = "undecoded")]
    IfUndecoded,
}

impl Secrecy {
    /// Whether the field is meant for secrets. A name has one only by mistake.
    pub fn is_for_secrets(self) -> bool {
        !matches!(self, Secrecy::None | Secrecy::IfNoConfigName)
    }
}

impl Bindings {
    /// Returns the embedded bindings.
    pub fn get() -> &'static Bindings {
        static BINDINGS: OnceLock<Bindings> = OnceLock::new();
        BINDINGS.get_or_init(|| {
            serde_json::from_str(include_str!("bindings.json"))
                .expect("bindings.json is valid; a test reads it")
        })
    }

    /// Returns the purpose of a field.
    pub fn role(&self, message: &str, field: &str) -> Option<Role> {
        let is_it = |role: &&Binding<Role>| {
            has(&role.fields, field) && (role.messages.is_empty() || has(&role.messages, message))
        };
        self.roles.iter().find(is_it).map(|role| role.is)
    }

    /// Returns the names that a renamed field also answers to.
    pub fn plain_names(&self, field: &str) -> &[String] {
        self.plain_names.get(field).map_or(&[], Vec::as_slice)
    }

    /// Returns which information for later payloads a field provides.
    pub fn slot(&self, message: &str, field: &str) -> Option<Slot> {
        find(&self.context, message, field).copied()
    }

    /// Returns the embedded format of a field.
    pub fn format(&'static self, message: &str, field: &str) -> Option<&'static Format> {
        find(&self.payloads, message, field)
    }

    /// Returns whether a field's value is secret.
    pub fn secrecy(&self, message: &str, field: &str) -> Secrecy {
        let is_it = |secret: &&Secret| has(&secret.messages, message) && has(&secret.fields, field);
        match self.secrets.iter().find(is_it) {
            None => Secrecy::None,
            Some(secret) => secret.condition.unwrap_or(Secrecy::Always),
        }
    }

    /// Whether messages of the same API, in either direction, or records of the same type can carry secrets.
    /// `message` is the name of a definition.
    pub fn is_sensitive(&self, message: &str) -> bool {
        fn api(name: &str) -> Option<&str> {
            name.strip_suffix("Request").or(name.strip_suffix("Response"))
        }
        let is_it =
            |name: &String| name == message || api(message).is_some_and(|wanted| api(name) == Some(wanted));
        self.secrets.iter().any(|secret| secret.messages.iter().any(is_it))
    }

    /// Whether a field of any message has a text in which a broker can quote a request.
    pub fn is_error_text(&self, field: &str) -> bool {
        has(&self.error_texts, field)
    }

    /// Whether a field states that the value of its config is secret.
    pub fn is_sensitive_flag(&self, message: &str, field: &str) -> bool {
        self.sensitive_flags.iter().any(|flags| has(&flags.messages, message) && has(&flags.fields, field))
    }

    /// Whether the name of a config indicates that its value is secret.
    pub fn is_secret_config(&self, name: &[u8]) -> bool {
        let name = String::from_utf8_lossy(name).to_ascii_lowercase();
        self.secret_configs.iter().any(|pattern| matches(pattern, &name))
    }

    /// Whether a name is part of Kafka or its clients.
    pub fn is_public_name(&self, name: &[u8]) -> bool {
        self.public_names.iter().any(|known| known.as_bytes() == name)
    }

    /// The compiled patterns for secrets.
    pub fn shapes(&self) -> &'static Shapes {
        static SHAPES: OnceLock<Shapes> = OnceLock::new();
        SHAPES.get_or_init(|| Shapes::new(&Bindings::get().secret_texts))
    }
}

fn has(names: &[String], name: &str) -> bool {
    names.iter().any(|known| known == name)
}

fn find<'b, T>(bindings: &'b [Binding<T>], message: &str, field: &str) -> Option<&'b T> {
    bindings
        .iter()
        .find(|binding| has(&binding.messages, message) && has(&binding.fields, field))
        .map(|binding| &binding.is)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::schema::{Definitions, FieldDefinition, FieldType};

    #[test]
    fn every_binding_matches_a_field() {
        let catalogue = Definitions::embedded();
        let has_field = |message: &str, field: &str| {
            fn any(fields: &[FieldDefinition], name: &str) -> bool {
                fields.iter().any(|field| &*field.name == name || any(&field.fields, name))
            }
            let named = catalogue.definitions().iter().filter(|definition| definition.name == message);
            named.map(|definition| definition.message()).any(|message| {
                any(&message.fields, field)
                    || message.common_structs.iter().any(|common| any(&common.fields, field))
            })
        };
        let bindings = Bindings::get();
        let roles = bindings.roles.iter().map(|binding| (&binding.messages, &binding.fields));
        let context = bindings.context.iter().map(|binding| (&binding.messages, &binding.fields));
        let payloads = bindings.payloads.iter().map(|binding| (&binding.messages, &binding.fields));
        let secrets = bindings.secrets.iter().map(|secret| (&secret.messages, &secret.fields));
        for (messages, fields) in roles.chain(context).chain(payloads).chain(secrets) {
            for message in messages {
                assert!(fields.iter().any(|field| has_field(message, field)), "{message}: {fields:?}");
            }
        }
        for name in bindings.topics.iter().flat_map(|topic| &topic.records) {
            for part in ["Key", "Value"] {
                assert!(catalogue.named(&format!("{name}{part}"), 0).is_some(), "{name}{part}");
            }
        }
    }

    /// Fields whose names resemble those of secrets, but that are not secret. The first string is a part of
    /// the message name.
    const REVIEWED: [(&str, &str); 8] = [
        // Names of entities: one with a quota, a group or transaction, a tag of a client, a config of a
        // topic.
        ("ClientQuota", "Key"),
        ("FindCoordinator", "Key"),
        ("StreamsGroup", "Key"),
        ("SubscriptionInfo", "Key"),
        // The owner and the id of a token. Neither grants access without the Hmac.
        ("DelegationToken", "TokenRequesterPrincipalType"),
        ("DelegationToken", "TokenRequesterPrincipalName"),
        ("DelegationToken", "TokenId"),
        // The server sends the salt to anyone who gives the name of a user.
        ("UserScramCredential", "Salt"),
    ];

    #[test]
    fn every_field_named_like_a_secret_is_one_or_has_been_reviewed() {
        const SUSPICIOUS: [&str; 9] =
            ["password", "secret", "salt", "hmac", "token", "credential", "auth", "key", "signature"];
        fn all<'f>(fields: &'f [FieldDefinition], found: &mut Vec<&'f FieldDefinition>) {
            for field in fields {
                found.push(field);
                all(&field.fields, found);
            }
        }
        let bindings = Bindings::get();
        let mut unknown = Vec::new();
        for definition in Definitions::embedded().definitions() {
            let message = definition.message();
            let mut fields = Vec::new();
            all(&message.fields, &mut fields);
            message.common_structs.iter().for_each(|common| all(&common.fields, &mut fields));
            for field in fields {
                let name = field.name.to_ascii_lowercase();
                // Numbers and bools are not secrets.
                let holds =
                    matches!(field.field_type, FieldType::String | FieldType::Bytes | FieldType::Records);
                let is_suspicious = holds && SUSPICIOUS.iter().any(|part| name.contains(part));
                let mut reviewed = REVIEWED.iter();
                let is_reviewed = reviewed.any(|(part, known)| {
                    definition.name.contains(part) && field.name.eq_ignore_ascii_case(known)
                });
                if is_suspicious
                    && bindings.secrecy(&definition.name, &field.name) == Secrecy::None
                    && !is_reviewed
                {
                    unknown.push((definition.name.clone(), field.name.to_string()));
                }
            }
        }
        unknown.dedup();
        assert!(unknown.is_empty(), "{unknown:?}");
    }

    #[test]
    fn configs_are_secret_by_name() {
        let bindings = Bindings::get();
        for name in [
            "ssl.keystore.password",
            "Listener.Name.Internal.Plain.Sasl.Jaas.Config",
            "delegation.token.secret.key",
            "delegation.token.master.key",
            "basic.auth.user.info",
            "schema.registry.basic.auth.user.info",
            "sasl.oauthbearer.client.credentials.client.secret",
            "github.token",
            "DB.PASSWD",
            "ssl.keystore.key",
            "aws.secret.access.key",
        ] {
            assert!(bindings.is_secret_config(name.as_bytes()), "{name}");
        }
        for name in [
            "retention.ms",
            "cleanup.policy",
            "ssl.keystore.location",
            "sasl.oauthbearer.token.endpoint.url",
            "delegation.token.max.lifetime.ms",
            "key.converter",
        ] {
            assert!(!bindings.is_secret_config(name.as_bytes()), "{name}");
        }
    }
}
