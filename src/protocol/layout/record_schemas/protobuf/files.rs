//! Schemas from `.proto` files, and from the files that `protoc --descriptor_set_out` writes.

use std::collections::{BTreeSet, HashMap};

use prost::Message;
use prost_reflect::{EnumDescriptor, Kind, MessageDescriptor};
use prost_types::field_descriptor_proto::Label;
use prost_types::{FieldDescriptorProto, FileDescriptorSet};

use super::imports::{Facts, Resolved, last, parse, resolve};
use super::{Builder, Definition, ProtobufSchema, Shape};
use crate::protocol::codec::scalar::Scalar;
use crate::protocol::layout::record_schemas::field::{Detail, Logical, Symbols, Unit, WellKnown};
use crate::support::escape;

/// The name of the main file, which the caller knows.
const MAIN: &str = "<main>";

/// Compiles a `.proto` file. `find` returns the text of an imported file. Imports that do not exist are not an
/// error: they may only define options.
///
/// # Errors
/// Returns a description of the first error in the files.
pub(crate) fn from_text(text: &str, find: &dyn Fn(&str) -> Option<String>) -> Result<ProtobufSchema, String> {
    let main = parse(MAIN, text).map_err(|error| error.replacen(&format!("{MAIN}:"), "", 1))?;
    compile(&resolve(vec![main], find)?)
}

/// Compiles a descriptor set. Its last file is the main one, as `protoc` writes imported files before it.
///
/// # Errors
/// Returns a description of the first error.
pub(crate) fn from_descriptors(bytes: &[u8]) -> Result<ProtobufSchema, String> {
    let set = FileDescriptorSet::decode(bytes);
    let mut set = set.map_err(|_| "neither an Avro schema, a .proto file nor a descriptor set".to_owned())?;
    set.file.reverse();
    compile(&resolve(set.file, &|_| None)?)
}

struct Compiler<'r> {
    facts: &'r Facts,
    /// The comments of messages and fields, by file and path.
    docs: HashMap<(&'r str, &'r [i32]), &'r str>,
    builder: Builder,
    /// The messages in the schema by full name, and those whose fields are missing.
    messages: HashMap<String, usize>,
    pending: Vec<(MessageDescriptor, usize)>,
    /// The types that are used and not defined.
    undefined: BTreeSet<&'r str>,
}

fn compile(Resolved { main, missing, facts }: &Resolved) -> Result<ProtobufSchema, String> {
    let mut docs = HashMap::new();
    for file in main.parent_pool().file_descriptor_protos() {
        for location in file.source_code_info.iter().flat_map(|info| &info.location) {
            let comment = location.leading_comments.as_deref().or(location.trailing_comments.as_deref());
            docs.extend(comment.map(|comment| ((file.name(), &location.path[..]), comment)));
        }
    }
    let (messages, pending, undefined) = Default::default();
    let mut compiler = Compiler { facts, docs, builder: Builder::new(), messages, pending, undefined };
    let first = main.messages().next().ok_or("no message in the schema")?;
    let top = main.messages().map(|message| compiler.nested(&message)).collect::<Result<_, _>>()?;
    let mut sorted: Vec<_> = compiler.messages.iter().collect();
    sorted.sort_unstable();
    let sorted = sorted.into_iter().map(|(_, index)| *index).collect();
    while let Some((message, index)) = compiler.pending.pop() {
        for field in message.fields() {
            let doc = compiler.doc(field.parent_file().name(), field.path());
            compiler.field(
                (&message, index),
                [field.name(), field.full_name(), &doc],
                field.field_descriptor_proto(),
                &field.kind(),
            )?;
        }
        for field in message.extensions() {
            let doc = compiler.doc(field.parent_file().name(), field.path());
            // An extension can have the name of a field.
            let is_unique = message.get_field_by_name(field.name()).is_none()
                && message.extensions().filter(|other| other.name() == field.name()).count() == 1;
            let name = if is_unique { field.name() } else { field.json_name() };
            compiler.field(
                (&message, index),
                [name, field.full_name(), &doc],
                field.field_descriptor_proto(),
                &field.kind(),
            )?;
        }
    }
    let gap = (!compiler.undefined.is_empty()).then(|| {
        let types = Vec::from_iter(compiler.undefined).join(", ");
        let imports: String =
            missing.iter().map(|import| format!("; the import {import} is missing")).collect();
        escape::line(&format!("no definition of {types}, whose values remain bytes{imports}")).into_owned()
    });
    Ok(ProtobufSchema { top, sorted, gap, ..compiler.builder.finish(&escape::line(first.full_name())) })
}

impl Compiler<'_> {
    fn doc(&self, file: &str, path: &[i32]) -> String {
        self.docs.get(&(file, path)).unwrap_or(&"").split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Adds a message of the main file, and those in it.
    fn nested(&mut self, message: &MessageDescriptor) -> Result<usize, String> {
        let index = self.message(message)?;
        for inner in message.child_messages() {
            let added = self.nested(&inner)?;
            self.builder.messages[index].described.push((!inner.is_map_entry()).then_some(added));
            // The indexes of Confluent's Java serializer count the messages in the text.
            if !inner.is_map_entry() || self.facts.written_entries.contains(inner.full_name()) {
                self.builder.messages[index].nested.push(added);
            }
        }
        Ok(index)
    }

    /// Returns the index of a message. Its fields are added later.
    fn message(&mut self, message: &MessageDescriptor) -> Result<usize, String> {
        if let Some(index) = self.messages.get(message.full_name()) {
            return Ok(*index);
        }
        let doc = self.doc(message.parent_file().name(), message.path());
        let index = self.builder.message(&escape::line(message.full_name()), &doc)?;
        self.messages.insert(message.full_name().to_owned(), index);
        self.pending.push((message.clone(), index));
        Ok(index)
    }

    fn field(
        &mut self,
        (message, index): (&MessageDescriptor, usize),
        [name, full_name, doc]: [&str; 3],
        field: &FieldDescriptorProto,
        kind: &Kind,
    ) -> Result<(), String> {
        let (mut type_name, zero) = name_and_zero(kind);
        let repeated = field.label() == Label::Repeated;
        let has_default =
            !repeated && !field.proto3_optional() && (zero != Scalar::Null || message.is_map_entry());
        let mut detail = Detail {
            repeated,
            oneof: field.oneof_index,
            default: has_default.then_some(zero),
            ..Detail::default()
        };
        let shape = match kind {
            Kind::Enum(defined) => {
                detail.symbols = symbols(defined);
                Shape::ENUM
            }
            Kind::Message(inner) => {
                (detail.is_map, detail.well_known) = (inner.is_map_entry(), well_known(inner));
                Shape::Message(self.message(inner)?)
            }
            _ => Shape::scalar(type_name).ok_or("an unknown type")?,
        };
        if let Some(undefined) = self.facts.undefined.get(full_name) {
            self.undefined.insert(undefined);
            type_name = last(undefined);
        }
        if full_name == "google.protobuf.Timestamp.seconds" {
            detail.logical = Some(Logical::Timestamp(Unit::Seconds));
        }
        let map_type = kind.as_message().filter(|_| detail.is_map).map(map_type);
        let (name, type_name) =
            (&*escape::line(name), &*escape::line(map_type.as_deref().unwrap_or(type_name)));
        let (number, meaning) = (field.number().cast_unsigned(), None);
        self.builder.field(index, Definition { number, name, type_name, doc, shape, meaning, detail })
    }
}

fn well_known(message: &MessageDescriptor) -> Option<WellKnown> {
    match (message.package_name(), message.name()) {
        ("google.protobuf", "Timestamp") => Some(WellKnown::Timestamp),
        ("google.protobuf", name) if name.ends_with("Value") => {
            message.get_field_by_name("value").map(|_| WellKnown::Wrapper)
        }
        ("google.type", "Date") => Some(WellKnown::Date),
        ("confluent.type", "Decimal") => Some(WellKnown::Decimal),
        _ => None,
    }
}

fn symbols(defined: &EnumDescriptor) -> Symbols {
    let values = defined.enum_descriptor_proto().value.iter();
    let mut symbols: Vec<(i64, Box<str>)> =
        values.map(|value| (value.number().into(), escape::line(value.name()).into())).collect();
    // Of several names for a number, the first one counts.
    symbols.sort_by_key(|(number, _)| *number);
    symbols.dedup_by_key(|(number, _)| *number);
    symbols.into()
}

/// The type of a map, given that of its entries.
fn map_type(entry: &MessageDescriptor) -> String {
    let types: Vec<_> = entry.fields().map(|field| name_and_zero(&field.kind()).0.to_owned()).collect();
    format!("map<{}>", types.join(", "))
}

/// The name of a type, and the value that serializers leave out.
fn name_and_zero(kind: &Kind) -> (&str, Scalar<'static>) {
    match kind {
        Kind::Double => ("double", Scalar::Float(0.0)),
        Kind::Float => ("float", Scalar::Float(0.0)),
        Kind::Int32 => ("int32", Scalar::Int(0)),
        Kind::Int64 => ("int64", Scalar::Int(0)),
        Kind::Sint32 => ("sint32", Scalar::Int(0)),
        Kind::Sint64 => ("sint64", Scalar::Int(0)),
        Kind::Sfixed32 => ("sfixed32", Scalar::Int(0)),
        Kind::Sfixed64 => ("sfixed64", Scalar::Int(0)),
        Kind::Uint32 => ("uint32", Scalar::Uint(0)),
        Kind::Uint64 => ("uint64", Scalar::Uint(0)),
        Kind::Fixed32 => ("fixed32", Scalar::Uint(0)),
        Kind::Fixed64 => ("fixed64", Scalar::Uint(0)),
        Kind::Bool => ("bool", Scalar::Bool(false)),
        Kind::String => ("string", Scalar::Text(&[])),
        Kind::Bytes => ("bytes", Scalar::Bytes(&[])),
        Kind::Enum(defined) => (defined.name(), Scalar::Int(0)),
        Kind::Message(message) => (message.name(), Scalar::Null),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::layout::Field;

    const SCHEMA: &str = r#"
        syntax = "proto3";
        package a.b;
        import "other.proto";
        // A  pair
        // of values.
        message Pair {
          Inner inner = 1;  // nested
          b.Top top = 2;
          .a.b.Top full = 3;
          Kind kind = 4;
          missing.Type missing = 5;
          repeated Other others = 6;
          map<string, Top> map = 7;
          message Inner { message Deep {} }
        }
        message Top {}
        enum Kind { option allow_alias = true; ZERO = 0; NULL = 0; ONE = 1; }
    "#;

    fn find(import: &str) -> Option<String> {
        (import == "other.proto").then(|| "package a; message Other {}".to_owned())
    }

    fn field(schema: &ProtobufSchema, number: u32) -> &Field {
        &schema.layout.fields[usize::from(schema.messages[0].fields[&number].field)]
    }

    #[test]
    fn names_are_resolved_from_the_innermost_scope_outwards() {
        let schema = from_text(SCHEMA, &find).unwrap();
        let types = [1, 2, 3, 4, 5, 6, 7].map(|number| &*field(&schema, number).type_name);
        assert_eq!(types, ["Inner", "Top", "Top", "Kind", "Type", "Other", "map<string, Top>"]);
        assert_eq!(&*field(&schema, 1).doc, "nested");
        assert_eq!(field(&schema, 4).detail.as_ref().unwrap().symbol(0), Some("ZERO"));
        let root = |message: usize| &schema.layout.fields[usize::from(schema.messages[message].root)];
        assert_eq!((&*root(0).type_name, &*root(0).doc), ("a.b.Pair", "A pair of values."));
        // The entries of a map do not count as messages.
        let paths = [&[0][..], &[0, 0, 0], &[1], &[0, 1], &[2], &[]];
        let names = paths.map(|path| schema.message(path).map(|message| &*root(message).type_name));
        assert_eq!(names, [Some("a.b.Pair"), Some("a.b.Pair.Inner.Deep"), Some("a.b.Top"), None, None, None]);
        assert_eq!(schema.named("Top"), schema.named("a.b.Top"));
        assert_eq!((schema.named("op").ok(), schema.named("Other").is_ok()), (None, true));
    }

    #[test]
    fn a_descriptor_set_has_the_main_file_last() {
        let file = |name: &str, text: &str| protox_parse::parse(name, text).unwrap();
        let other = file("other.proto", "package a; message Other {}");
        let set = FileDescriptorSet { file: vec![other, file("main.proto", SCHEMA)] };
        let schema = from_descriptors(&set.encode_to_vec()).unwrap();
        assert_eq!((&*schema.layout.name, &*field(&schema, 6).type_name), ("a.b.Pair", "Other"));
        assert!(from_descriptors(b"\x0a\x05abc").is_err());
    }

    #[test]
    fn errors_have_no_text_for_the_terminal() {
        let error = from_text("message \u{1b}[31m {", &find).map(|_| ()).unwrap_err();
        assert!(!error.contains('\u{1b}') && error.starts_with("1:"), "{error:?}");
        assert_eq!(from_text("package a;", &find).map(|_| ()).unwrap_err(), "no message in the schema");
    }
}
