//! Whether a message exposes a secret. Far more values are hidden, as a precaution.

use crate::protocol::schema::configs::ConfigValue;
use crate::protocol::schema::{Bindings, Secrecy, Slot};
use crate::protocol::tree::Tree;

/// The endings of configs whose value is the secret itself, unlike that of `password.encoder.iterations`.
const SECRET_ENDINGS: [&str; 11] = [
    "password",
    "passwd",
    "passphrase",
    "secret",
    "secrets",
    "credential",
    "credentials",
    "jaas.config",
    "token",
    "info",
    "key",
];

/// What the hidden values of a message are, from the most harmless on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::analysis) enum Exposure {
    /// Nothing suggests a secret, although configs that Kafka does not define may be hidden.
    None,
    /// They may be secrets.
    Possible,
    Certain,
}

impl Exposure {
    pub fn of(tree: &Tree, frame: &[u8]) -> Exposure {
        let data = tree.data(frame);
        let shapes = Bindings::get().shapes();
        let certain_if = |is_certain| if is_certain { Exposure::Certain } else { Exposure::Possible };
        let mut config: &[u8] = &[];
        let mut worst = Exposure::None;
        for node in &tree.nodes {
            let field = tree.field_of(node);
            let content = || data.slice(node.secret_content(data));
            if field.slot == Some(Slot::ConfigName) {
                config = content();
            }
            if !node.is_secret() {
                continue;
            }
            let is_flagged = tree.layout(node.layout()).is_some_and(|layout| layout.flags_secrets);
            worst = worst.max(match field.secrecy {
                Secrecy::IfNoConfigName => Exposure::None,
                Secrecy::IfConfigIs
                    if !is_flagged && ConfigValue::of(config, content()) != ConfigValue::Secret =>
                {
                    Exposure::None
                }
                Secrecy::IfConfigIs => {
                    certain_if(shapes.has_secret(content()) || is_secret_value(config, content()))
                }
                // A snapshot of the metadata log is hidden whatever it has.
                Secrecy::Always if &*field.name == "UnalignedRecords" => {
                    certain_if(shapes.may_have_secret_in_records(content()))
                }
                secrecy => certain_if(secrecy == Secrecy::Always),
            });
        }
        worst
    }
}

/// Whether the hidden value of a config is a secret.
fn is_secret_value(config: &[u8], value: &[u8]) -> bool {
    // Then it is hidden because the broker marks it as sensitive.
    if !Bindings::get().is_secret_config(config) {
        return !value.is_empty();
    }
    let name = config.to_ascii_lowercase();
    // A config provider resolves `${file:path:key}` on the broker.
    let is_reference = value.starts_with(b"${") && value.ends_with(b"}");
    SECRET_ENDINGS.iter().any(|ending| name.ends_with(ending.as_bytes()))
        && !is_reference
        && !matches!(value, b"" | b"true" | b"false")
}
