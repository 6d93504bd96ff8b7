//! What the name of a config says about its value.

use std::sync::LazyLock;

use super::Bindings;

/// The configs of brokers, topics, groups and client metrics. `tests/kafka/ConfigNames.java` prints
/// those of the newest release; the others are from earlier releases.
static DEFINED: LazyLock<foldhash::HashSet<&str>> =
    LazyLock::new(|| include_str!("config_names.txt").lines().collect());

const LISTENER_PREFIX: &str = "listener.name.";
const LOG_LEVELS: [&str; 8] = ["ALL", "TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL", "OFF"];

/// What is known about the value of a config.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ConfigValue {
    /// Its config is named as a secret, or it has the format of one.
    Secret,
    /// It is a text, and Kafka does not define its config. Kafka's request log hides these too.
    Undefined,
    Harmless,
}

impl ConfigValue {
    pub fn of(name: &[u8], value: &[u8]) -> ConfigValue {
        let bindings = Bindings::get();
        if bindings.is_secret_config(name) {
            ConfigValue::Secret
        } else if is_scalar(value) {
            ConfigValue::Harmless
        } else if bindings.shapes().has_secret(value) {
            ConfigValue::Secret
        } else if is_defined(name) {
            ConfigValue::Harmless
        } else {
            ConfigValue::Undefined
        }
    }
}

/// Whether a value is a number, a boolean or a log level.
fn is_scalar(value: &[u8]) -> bool {
    let Ok(text) = str::from_utf8(value) else { return false };
    let is_word = |word: &&str| word.eq_ignore_ascii_case(text);
    text.parse::<f64>().is_ok() || ["true", "false"].iter().chain(&LOG_LEVELS).any(is_word)
}

/// Whether Kafka defines a config. Its name may have the prefix of a listener and a mechanism.
pub(crate) fn is_defined(name: &[u8]) -> bool {
    let Ok(name) = str::from_utf8(name) else { return false };
    let is_listed = |name: &str| DEFINED.contains(name);
    match name.strip_prefix(LISTENER_PREFIX) {
        Some(rest) => rest.match_indices('.').take(2).any(|(dot, _)| is_listed(&rest[dot + 1..])),
        None => is_listed(name),
    }
}

/// Whether a character occurs in the names of topics, groups, hosts and configs.
pub(crate) fn is_in_names(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || b"._-:/@".contains(byte)
}

/// Whether a text has the form of a config's name. Otherwise it can be a value in the place of its name.
pub(crate) fn looks_like_name(text: &[u8]) -> bool {
    if text.contains(&b'.') {
        // Loggers are named after classes, and those of Scala's objects have a dollar sign.
        text.iter().all(|byte| is_in_names(byte) || *byte == b'$')
    } else {
        text.iter().all(|byte| byte.is_ascii_lowercase() || *byte == b'_')
    }
}

#[cfg(test)]
mod tests {
    use super::ConfigValue::*;
    use super::*;

    #[test]
    fn the_names_are_sorted() {
        assert!(include_str!("config_names.txt").lines().is_sorted() && DEFINED.len() > 400);
    }

    #[test]
    fn only_a_defined_config_or_a_scalar_is_harmless() {
        for (name, value, expected) in [
            ("cleanup.policy", "compact", Harmless),
            ("listener.name.inner.ssl.keystore.type", "PEM", Harmless),
            ("listener.name.inner.plain.sasl.login.class", "org.example.Login", Harmless),
            ("shop.cache.size", "1.5e3", Harmless),
            ("shop.cache.enable", "TRUE", Harmless),
            ("kafka.log.LogCleaner", "DEBUG", Harmless),
            ("cleanup.polcy", "compact", Undefined),
            ("shop.cleanup.policy", "compact", Undefined),
            ("listener.name.inner.account.key", "Zq7x", Undefined),
            ("", "Zq7x", Undefined),
            ("ssl.key.password", "1234", Secret),
            ("listeners", "https://ann:Zq7x@shop.example", Secret),
        ] {
            assert_eq!(ConfigValue::of(name.as_bytes(), value.as_bytes()), expected, "{name}");
        }
    }

    #[test]
    fn a_password_does_not_look_like_a_name() {
        for name in ["listeners", "root", "retention.ms", "kafka.server.KafkaApis$", "producer_byte_rate"] {
            assert!(looks_like_name(name.as_bytes()), "{name}");
        }
        for text in ["Zq7xWv9K", "qzx-jkv", "a.b c", "a.b!"] {
            assert!(!looks_like_name(text.as_bytes()), "{text}");
        }
    }
}
