//! Realistic samples: messages of the cluster of a made-up shop.
//!
//! No message has code of its own. `values.json` has the topics, brokers and groups of the shop, and rules
//! that give a field its value by its name, its type and the field around it. A request and its response are
//! about the same topics because both take them from there. `failures.json` has the rules that turn a response into a
//! typical error response, and `variants.json` those that change its names and numbers.

mod batches;
mod failures;
mod values;
mod variants;
mod world;

use std::sync::Arc;

use serde::Deserialize;
use serde_json::Value as Json;

use super::frame::{HeaderValues, assemble};
use super::message::{EncodeError, encode};
use crate::protocol::codec::hex;
use crate::protocol::layout::compiled::{Body, Op, Step};
use crate::protocol::layout::value::{Struct, TaggedValue, Value};
use crate::protocol::layout::{Catalogue, Layout, default};
use crate::protocol::schema::default::uuid;
use crate::protocol::schema::{Direction, Format, MessageKind, Rules};
use batches::{RecordsValue, records};
use failures::Failure;
use values::{Place, Values};
use variants::Variant;
use world::World;

/// Returns the frame of a realistic request or response. Another seed gives other topics, offsets and times.
/// A request and a response with the same seed belong together. Returns `None` if there is no such message.
///
/// # Errors
/// If a user's definitions have a default that does not fit its field.
pub fn frame(
    catalogue: &Catalogue,
    direction: Direction,
    api_key: i16,
    version: i16,
    seed: u64,
) -> Option<Result<Vec<u8>, EncodeError>> {
    frame_of(catalogue, (direction, api_key, version), seed, None)
}

/// Like [`frame`], but the seed also changes names, their lengths, ids and other numbers.
///
/// # Errors
/// As for [`frame`].
pub fn varied_frame(
    catalogue: &Catalogue,
    direction: Direction,
    api_key: i16,
    version: i16,
    seed: u64,
) -> Option<Result<Vec<u8>, EncodeError>> {
    frame_of(catalogue, (direction, api_key, version), seed, Some(Variant { seed }))
}

fn frame_of(
    catalogue: &Catalogue,
    (direction, api_key, version): (Direction, i16, i16),
    seed: u64,
    variant: Option<Variant>,
) -> Option<Result<Vec<u8>, EncodeError>> {
    let (header_layout, layout) = catalogue.message_layout(direction, api_key, version)?;
    let mut maker = Maker { variant, ..Maker::new(catalogue, layout, seed) };
    let header = HeaderValues {
        correlation_id: maker.world.correlation_id(),
        client_id: maker.client_id(),
        tagged: Vec::new(),
    };
    let body = maker.structure(&layout.bodies[0], "");
    Some(assemble(header_layout, layout, &header, &body))
}

/// A typical error response to the realistic request with seed 0.
pub struct ErrorResponse {
    /// Its frame.
    pub frame: Vec<u8>,
    /// What has happened, as a paragraph.
    pub about: &'static str,
}

/// Returns the typical error response of an API. Only those that a simple producer or consumer uses have one.
pub fn error_response(catalogue: &Catalogue, api_key: i16, version: i16) -> Option<ErrorResponse> {
    let name = &catalogue.body_layout(Direction::Response, api_key, version)?.name;
    let failure = Failure::find(name, version)?;
    // The typical failure of ApiVersions is an unsupported version, which is answered in another one.
    let encoded_version = Rules::get().downgrade(api_key).map_or(version, |rule| rule.version);
    let (header_layout, layout) = catalogue.message_layout(Direction::Response, api_key, encoded_version)?;
    let mut maker = Maker { failure: Some(failure), ..Maker::new(catalogue, layout, 0) };
    let header = HeaderValues::new(maker.world.correlation_id(), "");
    let body = maker.structure(&layout.bodies[0], "");
    Some(ErrorResponse {
        frame: assemble(header_layout, layout, &header, &body).ok()?,
        about: &failure.about,
    })
}

/// Returns the bytes of a realistic structure that is not a message, without a version before it.
pub(crate) fn structure(catalogue: &Catalogue, layout: &Layout) -> Option<Vec<u8>> {
    let value = Maker::new(catalogue, layout, 0).structure(&layout.bodies[0], "");
    let mut bytes = Vec::new();
    encode(layout, &value, &mut bytes).ok().map(|()| bytes)
}

/// Makes the values of a message.
struct Maker<'m> {
    catalogue: &'m Catalogue,
    layout: &'m Layout,
    world: World,
    seed: u64,
    /// What has gone wrong, if the message is an error response.
    failure: Option<&'static Failure>,
    variant: Option<Variant>,
}

/// The value of a bytes field that contains another message.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Enclosed {
    /// The name of its API.
    message: String,
}

impl<'m> Maker<'m> {
    fn new(catalogue: &'m Catalogue, layout: &'m Layout, seed: u64) -> Maker<'m> {
        Maker { catalogue, layout, world: World::new(&layout.name, seed), seed, failure: None, variant: None }
    }

    fn client_id(&self) -> Option<Vec<u8>> {
        let (message, version) = (self.layout.name.as_str(), self.layout.version);
        let place = Place { message, version, parent: "", field: "client_id", type_name: "string" };
        self.text(Values::get().of(&place)?)
    }

    /// Returns the bytes of a text; `None` for null.
    fn text(&self, rule: &Json) -> Option<Vec<u8>> {
        self.world.text(&self.varied("", self.world.resolve(rule)))
    }

    fn varied(&self, field: &str, usual: Json) -> Json {
        self.variant.and_then(|variant| variant.of(field, &usual)).unwrap_or(usual)
    }

    fn rule(&self, step: &Step, parent: &str) -> Option<&'static Json> {
        let layout = self.layout;
        let field = &layout.fields[usize::from(step.field)];
        let (message, version) = (layout.name.as_str(), layout.version);
        let place = Place { message, version, parent, field: &field.name, type_name: &field.type_name };
        let special = match (self.failure, self.variant) {
            (Some(failure), _) => failure.of(&place),
            (None, Some(_)) => Variant::rule(&place),
            (None, None) => None,
        };
        special.or_else(|| Values::get().of(&place))
    }

    /// Makes a structure. `parent` is the name of its field.
    fn structure(&mut self, body: &Body, parent: &str) -> Struct {
        let layout = self.layout;
        let fields = layout.steps_of(body).iter().map(|step| self.value(step, parent)).collect();
        let mut tagged = Vec::new();
        for field in layout.tagged_of(body) {
            let value = self.value(&field.step, parent);
            // Kafka does not write a tagged field that has its default.
            if value != default::value(layout, &field.step) {
                tagged.push((field.tag, TaggedValue::Known(value)));
            }
        }
        Struct { fields, tagged }
    }

    fn value(&mut self, step: &Step, parent: &str) -> Value {
        let layout = self.layout;
        let field = &layout.fields[usize::from(step.field)];
        let rule = self.rule(step, parent);
        let is_empty = rule.is_some_and(|rule| rule.as_array().is_some_and(Vec::is_empty));
        match step.op {
            Op::Struct if rule.is_some_and(Json::is_null) && step.nullable => Value::Null,
            Op::Struct => {
                Value::Struct(self.structure(&layout.bodies[usize::from(step.target)], &field.name))
            }
            Op::Array => {
                let element = layout.arrays[usize::from(step.target)].element;
                // Of an array of structures, a rule can only say that it is null or empty.
                match rule {
                    Some(Json::Null) if step.nullable => Value::Null,
                    Some(rule) if element.op != Op::Struct => self.scalars(rule, &element, &field.name),
                    _ if element.op == Op::Struct && !is_empty => self.structures(&element, &field.name),
                    _ => Value::Array(Vec::new()),
                }
            }
            Op::Records | Op::Bytes if is_empty => Value::Bytes(Vec::new()),
            Op::Records => match rule.and_then(|rule| RecordsValue::deserialize(rule).ok()) {
                Some(value) => Value::Bytes(records(self, &value)),
                None => default::value(layout, step),
            },
            Op::Bytes => self.bytes(rule, field.format, step),
            _ => {
                let value = rule.map(|rule| self.varied(&field.name, self.world.resolve(rule)));
                value.and_then(|value| scalar(&value, step)).unwrap_or_else(|| default::value(layout, step))
            }
        }
    }

    /// Makes an array of numbers, strings or uuids: the elements of the rule's value, or one for each row of
    /// the table that it refers to.
    fn scalars(&mut self, rule: &Json, element: &Step, name: &str) -> Value {
        let tables: Vec<&'static str> = self.world.new_table(rule).into_iter().collect();
        let first = self.world.resolve(rule);
        let elements = match first {
            Json::Array(elements) => elements,
            Json::Null => Vec::new(),
            _ => {
                let indices = 0..self.world.count(&tables);
                indices.map(|index| self.world.at(&tables, index, |world| world.resolve(rule))).collect()
            }
        };
        Value::Array(
            elements.into_iter().filter_map(|value| scalar(&self.varied(name, value), element)).collect(),
        )
    }

    /// Makes an array of structures: one for each row of the tables that its fields refer to.
    fn structures(&mut self, element: &Step, name: &str) -> Value {
        let layout = self.layout;
        let body = &layout.bodies[usize::from(element.target)];
        let own = layout.steps_of(body).iter().filter(|step| step.op != Op::Array);
        let mut tables: Vec<&'static str> =
            own.filter_map(|step| self.world.new_table(self.rule(step, name)?)).collect();
        tables.sort_unstable();
        tables.dedup();
        let mut elements = Vec::new();
        for index in 0..self.world.count(&tables) {
            let outer = self.world.enter(&tables, index);
            elements.push(Value::Struct(self.structure(body, name)));
            self.world.leave(outer);
        }
        Value::Array(elements)
    }

    fn bytes(&mut self, rule: Option<&Json>, format: Option<&Format>, step: &Step) -> Value {
        let embedded = match format {
            Some(Format::Versioned(name)) => Some(name.as_str()),
            Some(Format::GroupMetadata) => Some("ConsumerProtocolSubscription"),
            Some(Format::GroupAssignment) => Some("ConsumerProtocolAssignment"),
            _ => None,
        };
        if let Some((layout, bytes)) = embedded.and_then(|name| self.newest(name)) {
            return Value::Bytes([&layout.version.to_be_bytes()[..], &bytes].concat());
        }
        let Some(rule) = rule else { return default::value(self.layout, step) };
        if let Ok(enclosed) = Enclosed::deserialize(rule) {
            return Value::Bytes(self.enclosed(&enclosed).unwrap_or_default());
        }
        match self.text(rule) {
            Some(text) => Value::Bytes(hex_value(&text).unwrap_or(text)),
            None if step.nullable => Value::Null,
            None => Value::Bytes(Vec::new()),
        }
    }

    /// Returns a message of the same direction without its size, as in an Envelope.
    fn enclosed(&self, enclosed: &Enclosed) -> Option<Vec<u8>> {
        let api = self.catalogue.find_api(&enclosed.message)?;
        let direction = match self.layout.kind {
            MessageKind::Request => Direction::Request,
            _ => Direction::Response,
        };
        let version = self.catalogue.newest_stable(api);
        let frame = frame_of(self.catalogue, (direction, api.key, version), self.seed, self.variant)?.ok()?;
        frame.get(4..).map(<[u8]>::to_vec)
    }

    /// Returns the newest version of a structure that other data contains, with its bytes.
    fn newest(&mut self, name: &str) -> Option<(&'m Arc<Layout>, Vec<u8>)> {
        let definition = self.catalogue.definitions().iter().find(|definition| definition.name == name)?;
        let layout = self.catalogue.layout_of(definition, definition.valid_versions.high())?;
        let outer = std::mem::replace(&mut self.layout, layout);
        let value = self.structure(&layout.bodies[0], "");
        self.layout = outer;
        let mut bytes = Vec::new();
        encode(layout, &value, &mut bytes).ok()?;
        Some((layout, bytes))
    }
}

/// Converts a value to the type of its field. Returns `None` if it has another type.
fn scalar(value: &Json, step: &Step) -> Option<Value> {
    match (step.op, value) {
        (Op::String | Op::Uuid, Json::Null) if step.nullable => Some(Value::Null),
        (Op::Bool, value) => value.as_bool().map(Value::Bool),
        (Op::Float64, value) => value.as_f64().map(Value::Float),
        (Op::Uuid, value) => value.as_str().and_then(uuid).map(Value::Uuid),
        (Op::String, value) => value.as_str().map(Value::from),
        (op, value) => value.as_i64().filter(|number| fits(*number, op)).map(Value::Int),
    }
}

/// Whether an integer type has a number. A user's definitions can have fields of the same name with another
/// type.
fn fits(number: i64, op: Op) -> bool {
    match op {
        Op::Int8 => i8::try_from(number).is_ok(),
        Op::Int16 => i16::try_from(number).is_ok(),
        Op::Uint16 => u16::try_from(number).is_ok(),
        Op::Int32 => i32::try_from(number).is_ok(),
        Op::Uint32 => u32::try_from(number).is_ok(),
        _ => op == Op::Int64,
    }
}

/// Converts `hex:0a14` to bytes.
fn hex_value(text: &[u8]) -> Option<Vec<u8>> {
    hex::parse(text.strip_prefix(b"hex:")?)
}
