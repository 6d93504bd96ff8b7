//! The default values of fields that a message does not have.

use super::Layout;
use super::compiled::{Body, Op, Step};
use super::value::{Struct, Value};
use crate::protocol::schema::default::{integer, uuid};
use crate::protocol::schema::{FieldDefinition, FieldType};

/// Returns the default that a definition gives a field, or `None` if it gives none or one that does not fit
/// the field's type.
pub(crate) fn of_definition(field: &FieldDefinition) -> Option<Value> {
    let text = field.default.as_ref()?.text();
    if text == "null" && field.field_type.may_be_null() {
        return Some(Value::Null);
    }
    match field.field_type {
        FieldType::Bool => text.parse().ok().map(Value::Bool),
        FieldType::Float64 => text.parse().ok().map(Value::Float),
        FieldType::String => Some(Value::Bytes(text.as_bytes().to_vec())),
        FieldType::Uuid => uuid(text).map(Value::Uuid),
        FieldType::Int8
        | FieldType::Int16
        | FieldType::Uint16
        | FieldType::Int32
        | FieldType::Uint32
        | FieldType::Int64 => integer(text).map(Value::Int),
        FieldType::Bytes | FieldType::Records | FieldType::Struct(_) | FieldType::Array(_) => None,
    }
}

/// Returns the default of a field: that of the definition, otherwise zero, empty, or a structure of defaults.
pub fn value(layout: &Layout, step: &Step) -> Value {
    if let Some(default) = &layout.fields[usize::from(step.field)].default {
        return default.clone();
    }
    match step.op {
        Op::Bool => Value::Bool(false),
        Op::Int8 | Op::Int16 | Op::Uint16 | Op::Int32 | Op::Uint32 | Op::Int64 => Value::Int(0),
        Op::Float64 => Value::Float(0.0),
        Op::Uuid => Value::Uuid([0; 16]),
        Op::String | Op::Bytes => Value::Bytes(Vec::new()),
        // As in Kafka's code, the default is null rather than empty.
        Op::Records if step.nullable => Value::Null,
        Op::Records => Value::Bytes(Vec::new()),
        Op::Struct => Value::Struct(structure(layout, &layout.bodies[usize::from(step.target)])),
        Op::Array => Value::Array(Vec::new()),
    }
}

/// Returns a structure whose fields all have their defaults. It has no tagged fields.
pub fn structure(layout: &Layout, body: &Body) -> Struct {
    let fields = layout.steps_of(body).iter().map(|step| value(layout, step)).collect();
    Struct { fields, tagged: Vec::new() }
}

/// The default of a field, or its empty value if the default is null and this version does not allow that.
pub(crate) fn allowed(layout: &Layout, step: &Step) -> Value {
    match value(layout, step) {
        Value::Null if step.nullable => Value::Null,
        Value::Null | Value::Struct(_) => empty(layout, step),
        value => value,
    }
}

/// The value that is closest to null.
pub(crate) fn empty(layout: &Layout, step: &Step) -> Value {
    match step.op {
        Op::String | Op::Bytes | Op::Records => Value::Bytes(Vec::new()),
        Op::Array => Value::Array(Vec::new()),
        Op::Struct => {
            let steps = layout.steps_of(&layout.bodies[usize::from(step.target)]);
            Value::Struct(Struct::from(Vec::from_iter(steps.iter().map(|step| allowed(layout, step)))))
        }
        _ => value(layout, step),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::layout::Catalogue;
    use crate::protocol::layout::compile::compile;
    use crate::protocol::schema::Direction;

    fn body(api: &str, direction: Direction, version: i16) -> Vec<Value> {
        let catalogue = Catalogue::embedded();
        let definition = catalogue.message(catalogue.find_api(api).unwrap(), direction, version).unwrap();
        let layout = compile(definition.message(), version).unwrap();
        structure(&layout, &layout.bodies[0]).fields
    }

    #[test]
    fn defaults_are_those_of_the_definition_or_the_type() {
        let text = |text: &str| Value::Bytes(text.as_bytes().to_vec());
        assert_eq!(
            body("Fetch", Direction::Request, 12),
            [
                Value::Int(-1),
                Value::Int(0),
                Value::Int(0),
                Value::Int(0x7fff_ffff),
                Value::Int(0),
                Value::Int(0),
                Value::Int(-1),
                Value::Array(vec![]),
                Value::Array(vec![]),
                text(""),
            ]
        );
        assert_eq!(
            body("Metadata", Direction::Request, 4),
            [Value::Array(vec![]), Value::Bool(true)],
            "the definition gives no default to topics, which may be null"
        );
        assert_eq!(body("Produce", Direction::Request, 9)[0], Value::Null);
    }

    #[test]
    fn integers_are_decimal_or_hex() {
        assert_eq!(integer("-2147483648"), Some(-2_147_483_648));
        assert_eq!(integer("0x7fffffff"), Some(i64::from(i32::MAX)));
        assert_eq!(integer("many"), None);
    }
}
