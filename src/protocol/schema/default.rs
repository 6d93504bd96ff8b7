//! Parses and validates the default values in definition files.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::definition::{FieldDefinition, FieldType};

/// Parses an integer: decimal, or hexadecimal after `0x`.
pub fn integer(text: &str) -> Option<i64> {
    match text.strip_prefix("0x") {
        Some(digits) => i64::from_str_radix(digits, 16).ok(),
        None => text.parse().ok(),
    }
}

/// Parses a uuid in Kafka's base64 notation.
pub fn uuid(text: &str) -> Option<[u8; 16]> {
    URL_SAFE_NO_PAD.decode(text).ok()?.try_into().ok()
}

/// Checks the default of a field. Returns a description of valid values if it is invalid.
pub fn expected(field: &FieldDefinition) -> Option<&'static str> {
    use FieldType::*;
    let text = field.default.as_ref()?.text();
    if text == "null" && field.field_type.may_be_null() {
        let is_never_null = field.nullable_versions.intersect(field.versions).is_empty();
        return is_never_null.then_some("something other than null (no version is nullable)");
    }
    let is_within = |low: i64, high: i64| integer(text).is_some_and(|number| (low..=high).contains(&number));
    let (is_right, expected) = match &field.field_type {
        Bool => (matches!(text, "true" | "false"), "true or false"),
        Int8 => (is_within(i8::MIN.into(), i8::MAX.into()), "an int8"),
        Int16 => (is_within(i16::MIN.into(), i16::MAX.into()), "an int16"),
        Uint16 => (is_within(0, u16::MAX.into()), "a uint16"),
        Int32 => (is_within(i32::MIN.into(), i32::MAX.into()), "an int32"),
        Uint32 => (is_within(0, u32::MAX.into()), "a uint32"),
        Int64 => (integer(text).is_some(), "an int64"),
        Float64 => (text.parse::<f64>().is_ok(), "a float64"),
        Uuid => (uuid(text).is_some(), "a uuid in base64 (22 characters)"),
        String => (true, ""),
        Bytes | Records | Struct(_) | Array(_) => (text.is_empty(), "null or empty"),
    };
    (!is_right).then_some(expected)
}
