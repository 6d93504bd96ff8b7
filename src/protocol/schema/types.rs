//! The types of the protocol, each with its encoding and examples. The data is in `types.json`.

use std::sync::OnceLock;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

/// A type of the protocol.
#[derive(Deserialize, Serialize, Debug)]
#[serde(deny_unknown_fields)]
pub struct WireType {
    /// The name, such as `compact_string`.
    pub name: String,
    /// Other names, such as the one for fields that may be null.
    #[serde(default)]
    pub names: Vec<String>,
    /// The number of bytes, in words.
    pub size: String,
    /// The encoding.
    #[serde(skip_serializing)]
    pub rule: String,
    /// What else there is to know, such as where it is used.
    #[serde(default, skip_serializing)]
    remarks: Option<String>,
    /// The rule and the remarks.
    #[serde(skip_deserializing)]
    pub about: String,
    /// Values with their bytes.
    pub examples: Vec<Example>,
    /// The type of a field that is encoded like this, if it has another name.
    #[serde(default, skip_serializing)]
    pub field: Option<String>,
    /// Whether only flexible versions have it.
    #[serde(default, skip_serializing)]
    pub flexible: bool,
    /// The name of the encoding, for a type that fields cannot have.
    #[serde(default, skip_serializing)]
    pub codec: Option<String>,
}

/// A value with its bytes.
#[derive(Deserialize, Serialize, Debug)]
#[serde(deny_unknown_fields)]
pub struct Example {
    /// The value, as in the JSON of messages.
    pub value: Json,
    /// The bytes as hex, in parts, each with its meaning.
    pub bytes: Vec<(String, String)>,
}

impl Example {
    /// All bytes as hex, separated by spaces.
    pub fn hex(&self) -> String {
        let parts: Vec<&str> = self.bytes.iter().map(|(hex, _)| hex.as_str()).collect();
        parts.join(" ")
    }
}

impl WireType {
    /// Returns all types, the simplest first.
    pub fn all() -> &'static [WireType] {
        static TYPES: OnceLock<Vec<WireType>> = OnceLock::new();
        TYPES.get_or_init(|| {
            let mut types: Vec<WireType> = serde_json::from_str(include_str!("types.json"))
                .expect("types.json is valid; a test reads it");
            for one in &mut types {
                one.about = match &one.remarks {
                    Some(remarks) => format!("{} {remarks}", one.rule),
                    None => one.rule.clone(),
                };
            }
            types
        })
    }

    /// Returns the type with this name. Case, hyphens and underscores do not matter. `[]int32` is an array.
    pub fn find(name: &str) -> Option<&'static WireType> {
        let bare = |name: &str| name.replace(['_', '-', ' '], "").to_ascii_lowercase();
        let wanted =
            if name.starts_with("[]") && !name.contains(' ') { "array".to_owned() } else { bare(name) };
        WireType::all().iter().find(|known| known.all_names().any(|name| bare(name) == wanted))
    }

    /// Returns its name and its other names.
    pub fn all_names(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.name).chain(&self.names).map(String::as_str)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_are_found_by_each_of_their_names() {
        for (name, found) in [
            ("int32", "int32"),
            ("COMPACT_NULLABLE_STRING", "compact_string"),
            ("[]int32", "array"),
            ("unsigned-varint", "uvarint"),
        ] {
            assert_eq!(WireType::find(name).map(|found| found.name.as_str()), Some(found), "{name}");
        }
        assert!(WireType::find("int24").is_none());
    }
}
