//! Records of Kafka Connect's config topic. They contain the configs of connectors and tasks, and the key
//! that the workers sign requests with (KIP-507). Keys are text, values are JSON.

use serde_json::Value as Json;

use crate::protocol::schema::Bindings;

/// The key of the record that contains the session key.
const SESSION_KEY: &[u8] = b"session-key";

/// Whether a record with this key may have a value with secrets.
pub(crate) fn is_key(key: &[u8]) -> bool {
    key == SESSION_KEY || key.starts_with(b"connector-") || key.starts_with(b"task-")
}

/// Whether the value of a record with such a key contains a secret.
pub(crate) fn is_secret(key: &[u8], value: &[u8]) -> bool {
    let shapes = Bindings::get().shapes();
    key == SESSION_KEY
        || shapes.has_secret(value)
        || match serde_json::from_slice(value) {
            Ok(json) => has_secret(&json),
            // Damaged, or from another topic.
            Err(_) => shapes.may_have_secret(value),
        }
}

/// Whether JSON contains a config whose name or value indicates a secret. The recursion is bounded by the
/// parser's limit of 128 levels.
fn has_secret(json: &Json) -> bool {
    match json {
        Json::Object(members) => members.iter().any(|(name, value)| {
            let is_value = matches!(value, Json::String(text) if !text.is_empty());
            is_value && Bindings::get().is_secret_config(name.as_bytes()) || has_secret(value)
        }),
        Json::Array(elements) => elements.iter().any(has_secret),
        Json::String(text) => Bindings::get().shapes().has_secret(text.as_bytes()),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_configs_with_a_password_are_secret() {
        for (key, value, expected) in [
            ("session-key", r#"{"key":"c2VjcmV0","algorithm":"HmacSHA256","creation-timestamp":1}"#, true),
            ("connector-a", r#"{"properties":{"topics":"orders","Database.Password":"x"}}"#, true),
            ("task-a-0", r#"{"properties":{"basic.auth.user.info":"a:b"}}"#, true),
            ("task-a-0", r#"{"properties":{"connection.url":"jdbc:x://u:p@h/db"}}"#, true),
            ("task-a-0", r#"{"properties":{"sasl.x":"a required username=\"u\" password=\"p\";"}}"#, true),
            ("connector-a", r#"{"properties":{"database.password":"#, true),
            ("connector-a", r#"{"properties":{"topics":"orders","database.password":""}}"#, false),
            ("connector-a", r#"{"properties":{"topics":"orders","tasks.max":"1"}}"#, false),
        ] {
            assert_eq!(is_secret(key.as_bytes(), value.as_bytes()), expected, "{value}");
        }
        assert!(
            is_key(b"session-key") && is_key(b"task-a-0") && !is_key(b"target-state-a") && !is_key(b"tasks")
        );
    }
}
