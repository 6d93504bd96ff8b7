//! Creates messages and records with secrets in all fields that can contain them. These fields are listed
//! here independently of the program.

use kdissect::protocol::encode::sample::EMPTY_BATCH;
use kdissect::protocol::layout::Layout;
use kdissect::protocol::layout::compiled::{Body, Op, Step};
use kdissect::protocol::layout::value::{Struct, TaggedValue, Value};

/// The messages that can contain secrets, and the fields.
const HOLDERS: [(&str, &[&str]); 17] = [
    ("SaslAuthenticateRequest", &["AuthBytes"]),
    ("SaslAuthenticateResponse", &["AuthBytes"]),
    ("AlterUserScramCredentialsRequest", &["SaltedPassword"]),
    ("CreateDelegationTokenResponse", &["Hmac"]),
    ("RenewDelegationTokenRequest", &["Hmac"]),
    ("ExpireDelegationTokenRequest", &["Hmac"]),
    ("DescribeDelegationTokenResponse", &["Hmac"]),
    ("AlterConfigsRequest", &["Value"]),
    ("IncrementalAlterConfigsRequest", &["Value"]),
    ("CreateTopicsRequest", &["Value"]),
    ("CreateTopicsResponse", &["Value"]),
    ("DescribeConfigsResponse", &["Value"]),
    ("EnvelopeRequest", &["RequestData"]),
    ("EnvelopeResponse", &["ResponseData"]),
    ("FetchSnapshotResponse", &["UnalignedRecords"]),
    ("UserScramCredentialRecord", &["StoredKey", "ServerKey"]),
    ("ConfigRecord", &["Value"]),
];

/// Whether messages or records with this name can contain secrets.
pub fn is_holder(message: &str) -> bool {
    HOLDERS.iter().any(|(name, _)| *name == message)
}

/// Returns a different secret for each number. Two of them hardly ever share four consecutive letters; the
/// seed is chosen so that none do.
pub fn secret(number: usize) -> String {
    let mut random = fastrand::Rng::with_seed(number as u64 + 77);
    (0..16).map(|_| random.alphanumeric()).collect()
}

/// A config with a secret.
#[derive(Clone)]
struct Config {
    name: &'static str,
    value: String,
    /// Whether only a field after the value marks it as secret.
    is_flagged: bool,
}

pub struct Planter<'p> {
    layout: &'p Layout,
    pub secrets: Vec<String>,
    /// Texts next to the secrets, which must not be hidden.
    pub shown: Vec<String>,
    config: Option<Config>,
    /// Whether an unknown tagged field contains a secret too.
    with_tag: bool,
    /// The content of records fields, and its topic, for messages without secrets of their own.
    carried: Option<(&'p str, &'p [u8])>,
}

impl<'p> Planter<'p> {
    pub fn new(layout: &'p Layout, with_tag: bool) -> Planter<'p> {
        Planter { layout, secrets: Vec::new(), shown: Vec::new(), config: None, with_tag, carried: None }
    }

    /// For a message that contains records of a topic.
    pub fn carrying(layout: &'p Layout, topic: &'p str, records: &'p [u8]) -> Planter<'p> {
        Planter { carried: Some((topic, records)), ..Planter::new(layout, false) }
    }

    pub fn message(&mut self) -> Struct {
        self.structure(&self.layout.bodies[0])
    }

    fn secret(&mut self) -> String {
        let secret = secret(self.secrets.len() + usize::from(self.layout.version as u16) * 16);
        self.secrets.push(secret.clone());
        secret
    }

    fn shown(&mut self) -> Vec<u8> {
        let text = format!("shown-{}", self.shown.len());
        self.shown.push(text.clone());
        text.into_bytes()
    }

    fn name(&self, step: &Step) -> &'p str {
        &self.layout.fields[usize::from(step.field)].name
    }

    fn structure(&mut self, body: &Body) -> Struct {
        let layout = self.layout;
        let fields = layout.steps_of(body).iter().map(|step| self.value(step)).collect();
        let mut value = Struct { fields, tagged: Vec::new() };
        if self.with_tag && body.flexible && std::ptr::eq(body, &layout.bodies[0]) {
            value.tagged.push((4711, TaggedValue::Unknown(self.secret().into_bytes())));
        }
        value
    }

    fn holds_secret(&self, step: &Step) -> bool {
        let holder = HOLDERS.iter().find(|(name, _)| *name == self.layout.name);
        holder.is_some_and(|(_, fields)| fields.contains(&self.name(step)))
    }

    fn value(&mut self, step: &Step) -> Value {
        let field = &self.layout.fields[usize::from(step.field)];
        let is_secret = self.holds_secret(step);
        match step.op {
            Op::Bool if &*field.name == "IsSensitive" => {
                Value::Bool(self.config.as_ref().is_some_and(|config| config.is_flagged))
            }
            Op::Bool => Value::Bool(false),
            Op::Int8 | Op::Int16 | Op::Uint16 | Op::Int32 | Op::Uint32 | Op::Int64 => Value::Int(
                (0..100)
                    .find(|number| field.meaning.is_none_or(|meaning| meaning.accepts(*number)))
                    .unwrap_or(0),
            ),
            Op::Float64 => Value::Float(1.5),
            // The id of __cluster_metadata is the same in all clusters.
            Op::Uuid => Value::Uuid((self.carried.is_some() as u128).to_be_bytes()),
            Op::String if is_secret => match &self.config {
                Some(config) => Value::Bytes(config.value.clone().into_bytes()),
                None => {
                    // A record has only one secret.
                    Value::Bytes(self.secret().into_bytes())
                }
            },
            Op::String => match (&self.config, &*field.name) {
                (_, "Topic" | "Name") if self.carried.is_some() => {
                    Value::Bytes(self.carried.map_or("", |(topic, _)| topic).into())
                }
                (Some(config), "Name") => Value::Bytes(config.name.into()),
                (None, "Name") if self.layout.name == "ConfigRecord" => {
                    Value::Bytes(b"ssl.key.Password".to_vec())
                }
                _ => Value::Bytes(self.shown()),
            },
            Op::Bytes if &*field.name == "AuthBytes" => {
                let user = String::from_utf8(self.shown()).unwrap();
                Value::Bytes(format!("\0{user}\0{}", self.secret()).into_bytes())
            }
            Op::Bytes if is_secret => Value::Bytes(self.secret().into_bytes()),
            Op::Records if is_secret => Value::Bytes(self.secret().into_bytes()),
            Op::Bytes => Value::Bytes(b"\x01\x02".to_vec()),
            Op::Records => {
                Value::Bytes(self.carried.map_or(&EMPTY_BATCH[..], |(_, records)| records).to_vec())
            }
            Op::Struct => Value::Struct(self.structure(&self.layout.bodies[usize::from(step.target)])),
            Op::Array => self.array(step),
        }
    }

    fn array(&mut self, step: &Step) -> Value {
        let element = self.layout.arrays[usize::from(step.target)].element;
        let has_configs = element.op == Op::Struct && self.config.is_none() && {
            let steps = self.layout.steps_of(&self.layout.bodies[usize::from(element.target)]);
            steps.iter().any(|step| self.holds_secret(step) && step.op == Op::String)
        };
        if !has_configs {
            return Value::Array(vec![self.value(&element)]);
        }
        let elements = self.configs().into_iter().map(|config| {
            self.config = Some(config);
            self.value(&element)
        });
        let elements = Value::Array(elements.collect());
        self.config = None;
        elements
    }

    fn configs(&mut self) -> Vec<Config> {
        let config = |name, value| Config { name, value, is_flagged: false };
        self.shown.push("604800042".to_owned());
        let mut configs = vec![
            config("retention.ms", "604800042".to_owned()),
            config("ssl.KeyStore.Password", self.secret()),
            config("basic.auth.user.info", format!("u:{}", self.secret())),
            config("x.y", format!("a.B required username=\"u\" password=\"{}\";", self.secret())),
            config("z", format!("http://u:{}@h:1/", self.secret())),
        ];
        if self.layout.fields.iter().any(|field| &*field.name == "IsSensitive") {
            configs.push(Config { name: "unsuspicious", value: self.secret(), is_flagged: true });
        }
        configs
    }
}
