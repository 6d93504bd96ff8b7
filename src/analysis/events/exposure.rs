//! Whether a message exposes a secret. Far more values are hidden, as a precaution.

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

pub(in crate::analysis) fn exposes_secret(tree: &Tree, frame: &[u8]) -> bool {
    let data = tree.data(frame);
    let shapes = Bindings::get().shapes();
    let mut config: &[u8] = &[];
    tree.nodes.iter().any(|node| {
        let field = tree.field_of(node);
        let content = || data.slice(node.secret_content(data));
        if field.slot == Some(Slot::ConfigName) {
            config = content();
        }
        match field.secrecy {
            _ if !node.is_secret() => false,
            Secrecy::IfConfigIs => shapes.has_secret(content()) || is_secret_value(config, content()),
            // A snapshot of the metadata log is hidden whatever it has.
            Secrecy::Always if &*field.name == "UnalignedRecords" => {
                shapes.may_have_secret_in_records(content())
            }
            secrecy => secrecy == Secrecy::Always,
        }
    })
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
