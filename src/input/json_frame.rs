//! Converts JSON in the format of [`render::json`](crate::render::message::json) to the bytes of a frame.
//!
//! The result has the original bytes if these used Kafka's own encoding of lengths, tags and bools.
//! Compressed records are compressed again: their values are the same, but their bytes and the size of the
//! frame may differ.

use serde_json::{Map, Value as Json};

use super::json_unique::Unique;
use super::json_value::{
    JsonError, RAW_TAGGED, base64, merged, only_keys, raw_tagged, respelled, struct_from_json, text,
};
use crate::protocol::decode::Decoder;
use crate::protocol::encode::frame::{HeaderValues, header_struct};
use crate::protocol::encode::message::{EncodeError, encode};
use crate::protocol::layout::Layout;
use crate::protocol::layout::compiled::lower_first;
use crate::protocol::schema::Direction;
use crate::protocol::tree::OMITTED_RECORDS;
use crate::support::budget::Budget;
use crate::support::text_file;

/// An error in one of the frames of a JSON text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FrameError {
    /// The number of the frame, from 1.
    pub number: usize,
    /// The number of its first line, from 1. For a syntax error, the line of the error.
    pub line: usize,
    /// The error.
    pub error: JsonError,
}

/// Converts a text with any number of consecutive JSON objects to frames. Objects may share a line. Reading
/// stops at the first syntax error.
pub fn frames_from_json(decoder: &mut Decoder<'_>, json: &[u8]) -> Vec<Result<Vec<u8>, FrameError>> {
    convert_each(json, &Budget::default(), |object| frame_from_json(decoder, object))
}

/// Converts each object of such a text, within a memory budget.
pub fn convert_each<T>(
    json: &[u8],
    budget: &Budget,
    mut convert: impl FnMut(&Json) -> Result<T, JsonError>,
) -> Vec<Result<T, FrameError>> {
    // The text and the frames need the rest.
    let limit = budget.bytes() / 8 * 5;
    let text = match text_file::decode(json) {
        Ok(text) => text,
        Err(invalid) => {
            let error = JsonError::new("", format!("not JSON: {invalid}"));
            return vec![Err(FrameError { number: 1, line: invalid.line, error })];
        }
    };
    let text = text_file::json(&text);
    let json = text.as_bytes();
    let mut objects = serde_json::Deserializer::from_slice(json).into_iter::<Unique>();
    let (mut frames, mut line, mut counted) = (Vec::new(), 1, 0);
    loop {
        let between = json[objects.byte_offset()..].iter().take_while(|byte| byte.is_ascii_whitespace());
        let start = objects.byte_offset() + between.count();
        line += json[counted..start].iter().filter(|byte| **byte == b'\n').count();
        counted = start;
        if let Err(error) = check_memory(&json[start..], limit) {
            frames.push(Err(FrameError { number: frames.len() + 1, line, error }));
            break;
        }
        let Some(object) = objects.next() else { break };
        let number = frames.len() + 1;
        frames.push(match object {
            Ok(Unique(object)) => convert(&object).map_err(|error| FrameError { number, line, error }),
            Err(error) => Err(syntax_error(number, &error)),
        });
    }
    frames
}

fn syntax_error(number: usize, error: &serde_json::Error) -> FrameError {
    let (line, column) = (error.line(), error.column());
    let text = error.to_string();
    let reason = text.strip_suffix(&format!(" at line {line} column {column}")).unwrap_or(&text);
    FrameError { number, line, error: JsonError::new("", format!("not JSON: {reason} at column {column}")) }
}

/// The approximate memory for each comma and each object, in bytes.
const COMMA: usize = 160;
const OBJECT: usize = 720;

/// Checks that the first value of a text fits in memory: an object of seven bytes takes a hundred times as
/// much.
fn check_memory(json: &[u8], limit: usize) -> Result<(), JsonError> {
    if json.len().saturating_mul(OBJECT / 7) <= limit {
        return Ok(());
    }
    let mut values = serde_json::Deserializer::from_slice(json).into_iter::<serde::de::IgnoredAny>();
    // The parser reports syntax errors.
    let Some(Ok(_)) = values.next() else { return Ok(()) };
    let weight = |(_, byte): (usize, u8)| match byte {
        b',' => COMMA,
        b'{' => OBJECT,
        _ => 0,
    };
    let memory: usize = text_file::outside_strings(&json[..values.byte_offset()]).map(weight).sum();
    if memory > limit {
        let most = limit >> 20;
        return Err(JsonError::new(
            "",
            format!("the values of this message exceed {most} MiB of memory (raise --max-memory)"),
        ));
    }
    Ok(())
}

/// The keys of a message.
const KEYS: [&str; 19] = [
    "part",
    "direction",
    "apiKey",
    "apiName",
    "apiVersion",
    "headerVersion",
    "correlationId",
    "clientId",
    RAW_TAGGED,
    "size",
    "body",
    "undecoded",
    "trailing",
    "alternatives",
    "problems",
    "topicNames",
    "notes",
    "hints",
    "suggestions",
];

/// Converts a JSON object to a frame.
///
/// `direction`, `apiVersion` and `apiKey` or `apiName` are required, unless `undecoded` is the only content.
/// `correlationId` defaults to 0 and `clientId` to null; keys whose values follow from others are optional,
/// and checked if present. If `size` is null, the frame has no size field.
///
/// # Errors
/// If a required key is missing, a value is invalid or contradicts another one, or the body was decoded only
/// in part.
pub fn frame_from_json(decoder: &mut Decoder<'_>, json: &Json) -> Result<Vec<u8>, JsonError> {
    let Json::Object(members) = json else { return Err(JsonError::expected("", "an object", json)) };
    // A message of a capture is within an object with its time and connection.
    if let Some(message @ Json::Object(_)) = members.get("message").filter(|_| !members.contains_key("body"))
    {
        let lacks = |key: &&str| members.get(*key).and_then(Json::as_u64).is_some_and(|bytes| bytes > 0);
        return match ["missing", "notKept"].into_iter().find(lacks) {
            Some(key) => Err(JsonError::new(key, "the capture has only a part of this message")),
            None => frame_from_json(decoder, message),
        };
    }
    let members = &*respelled(members, KEYS.into_iter());
    let mut keys = KEYS.to_vec();
    if let Some(header) = (Message { members }).header_layout(decoder) {
        keys.extend(tagged_names(header));
    }
    let members = &*respelled(members, keys.iter().copied());
    only_keys(members, &keys, "")?;
    let message = Message { members };
    let notes = message.get("notes").and_then(Json::as_array);
    if notes.is_some_and(|notes| notes.iter().any(|note| note == OMITTED_RECORDS)) {
        return Err(JsonError::new("notes", format!("{OMITTED_RECORDS}, so the message is incomplete")));
    }
    // A frame without an API, such as a SASL token, only has its bytes.
    if ["apiKey", "apiName", "body"].iter().all(|key| message.get(key).is_none())
        && let Some(bytes) = message.bytes("undecoded")?
    {
        return message.sized(Content { bytes, compressed: false });
    }
    let direction = message.direction()?;
    let api_key = message.api_key(decoder)?;
    let version = message.int16("apiVersion")?.ok_or_else(|| JsonError::new("", "missing \"apiVersion\""))?;
    let mut content = match decoder.catalogue().message_layout(direction, api_key, version) {
        Some((header_layout, layout)) => message.known(header_layout, layout)?,
        None => Content { bytes: message.unknown(decoder, direction, api_key, version)?, compressed: false },
    };
    content.bytes.extend(message.bytes("trailing")?.unwrap_or_default());
    message.sized(content)
}

/// The direction, API key and version that a JSON object states.
pub(crate) fn stated_identity(
    decoder: &Decoder<'_>,
    members: &Map<String, Json>,
) -> Option<(Direction, i16, i16)> {
    let members = &*respelled(members, KEYS.into_iter());
    let message = Message { members };
    Some((message.direction().ok()?, message.api_key(decoder).ok()?, message.int16("apiVersion").ok()??))
}

/// The keys of the tagged fields that a header defines. They are members of the message, like `clientId`.
fn tagged_names(header: &Layout) -> impl Iterator<Item = &str> {
    let fields = header.tagged_of(&header.bodies[0]).iter();
    fields.map(|tagged| header.fields[usize::from(tagged.step.field)].json_name())
}

/// The content after the size field.
struct Content {
    bytes: Vec<u8>,
    /// Whether records were compressed again. The size of the result depends on the encoder.
    compressed: bool,
}

struct Message<'m> {
    members: &'m Map<String, Json>,
}

impl Message<'_> {
    /// Returns a member if it is present and not null.
    fn get(&self, key: &str) -> Option<&Json> {
        self.members.get(key).filter(|value| !value.is_null())
    }

    fn direction(&self) -> Result<Direction, JsonError> {
        let word = self.members.get("direction").unwrap_or(&Json::Null);
        let known = [Direction::Request, Direction::Response];
        let found = known.into_iter().find(|direction| word.as_str() == Some(direction.word()));
        found.ok_or_else(|| JsonError::expected("direction", "\"request\" or \"response\"", word))
    }

    fn api_key(&self, decoder: &Decoder<'_>) -> Result<i16, JsonError> {
        let named = match self.get("apiName") {
            Some(name) => {
                Some(name.as_str().ok_or_else(|| JsonError::expected("apiName", "a string", name))?)
            }
            None => None,
        };
        let find = |name: &str| {
            let api = decoder.catalogue().find_api(name).filter(|_| name.parse::<i16>().is_err());
            api.ok_or_else(|| JsonError::new("apiName", format!("unknown API {name:?}")))
        };
        let api = named.map(find).transpose()?;
        match (self.int16("apiKey")?, api) {
            (Some(key), Some(api)) if api.key != key => {
                Err(JsonError::new("apiName", format!("the key of {} is {}, not {key}", api.name, api.key)))
            }
            (Some(key), _) => Ok(key),
            (None, Some(api)) => Ok(api.key),
            (None, None) => Err(JsonError::new("", "missing \"apiKey\"")),
        }
    }

    fn int16(&self, key: &str) -> Result<Option<i16>, JsonError> {
        let read = |value: &Json| {
            let number = value.as_i64().and_then(|number| i16::try_from(number).ok());
            number.ok_or_else(|| JsonError::expected(key, "int16", value))
        };
        self.get(key).map(read).transpose()
    }

    fn bytes(&self, key: &str) -> Result<Option<Vec<u8>>, JsonError> {
        let read = |value| base64(value).ok_or_else(|| JsonError::expected(key, "bytes in base64", value));
        self.get(key).map(read).transpose()
    }

    /// The layout of the header, if the members name a known message.
    fn header_layout<'c>(&self, decoder: &Decoder<'c>) -> Option<&'c Layout> {
        let direction = self.direction().ok()?;
        let api_key = self.api_key(decoder).ok()?;
        let version = self.int16("apiVersion").ok()??;
        Some(decoder.catalogue().message_layout(direction, api_key, version)?.0)
    }

    fn header(&self, layout: &Layout) -> Result<HeaderValues, JsonError> {
        self.check_header_version(layout)?;
        let has = |name: &str| {
            let steps = layout.steps_of(&layout.bodies[0]);
            steps.iter().any(|step| &*layout.fields[usize::from(step.field)].name == name)
        };
        let correlation_id = match self.get("correlationId") {
            Some(value) => value.as_i64().and_then(|id| i32::try_from(id).ok()).ok_or(value),
            None => Ok(0),
        };
        let correlation_id =
            correlation_id.map_err(|value| JsonError::expected("correlationId", "int32", value))?;
        let client_id = match self.get("clientId") {
            Some(_) if !has("client_id") => {
                return Err(JsonError::new(
                    "clientId",
                    format!("{} v{} has no client id", layout.name, layout.version),
                ));
            }
            Some(value) => {
                Some(text(value).ok_or_else(|| JsonError::expected("clientId", "a string or null", value))?)
            }
            None => None,
        };
        let tagged = match self.get(RAW_TAGGED) {
            Some(value) => raw_tagged(value, RAW_TAGGED)?,
            None => Vec::new(),
        };
        if !tagged.is_empty() && !layout.flexible {
            let reason = format!("{} v{} has no tagged fields", layout.name, layout.version);
            return Err(JsonError::new(RAW_TAGGED, reason));
        }
        let named =
            tagged_names(layout).filter_map(|name| Some((name.to_owned(), self.members.get(name)?.clone())));
        let (named, _) = struct_from_json(layout, &Json::Object(named.collect()), "header")?;
        Ok(HeaderValues { correlation_id, client_id, tagged: merged(named.tagged, tagged) })
    }

    fn check_header_version(&self, layout: &Layout) -> Result<(), JsonError> {
        match self.int16("headerVersion")? {
            Some(version) if version != layout.version => Err(JsonError::new(
                "headerVersion",
                format!("this message has {} v{}, not v{version}", layout.name, layout.version),
            )),
            _ => Ok(()),
        }
    }

    /// Whether this is a body without size field and header.
    fn is_body(&self) -> Result<bool, JsonError> {
        match self.get("part") {
            None => Ok(false),
            Some(part) if part == "body" => Ok(true),
            Some(part) => Err(JsonError::expected("part", "\"body\"", part)),
        }
    }

    /// Encodes the header and body of a message with a known layout.
    fn known(&self, header_layout: &Layout, layout: &Layout) -> Result<Content, JsonError> {
        let api_key = layout.api_key.unwrap_or(0);
        let header = header_struct(header_layout, (api_key, layout.version), &self.header(header_layout)?);
        if self.get("undecoded").is_some() {
            return Err(JsonError::new("undecoded", self.incomplete()));
        }
        let Some(body) = self.get("body") else {
            return Err(JsonError::new("", "missing \"body\""));
        };
        let (body, compressed) = struct_from_json(layout, body, "body")?;
        let mut bytes = Vec::new();
        if !self.is_body()? {
            encode(header_layout, &header, &mut bytes).map_err(|error| renamed(error, ""))?;
        }
        encode(layout, &body, &mut bytes).map_err(|error| renamed(error, "body"))?;
        Ok(Content { bytes, compressed })
    }

    /// Returns the reason for rejecting a partly decoded message.
    fn incomplete(&self) -> String {
        let first = self.get("problems").and_then(|reasons| reasons.get(0)?.as_str());
        let why = first.map_or(String::new(), |reason| format!(" ({reason})"));
        format!("the body was only partially decoded{why}; complete it and remove this key")
    }

    /// Encodes the header and body of a message without a known layout, whose body is given as bytes.
    fn unknown(
        &self,
        decoder: &mut Decoder<'_>,
        direction: Direction,
        api_key: i16,
        version: i16,
    ) -> Result<Vec<u8>, JsonError> {
        let unknown = match decoder.catalogue().api(api_key) {
            Some(api) => format!("unknown version {version}; {} has versions {}", api.name, api.versions),
            None => format!("unknown API key {api_key}"),
        };
        let path = if decoder.catalogue().api(api_key).is_some() { "apiVersion" } else { "apiKey" };
        if self.get("body").is_some() {
            return Err(JsonError::new(path, format!("cannot encode the body: {unknown}")));
        }
        let Some(undecoded) = self.bytes("undecoded")? else { return Err(JsonError::new(path, unknown)) };
        let common = match direction {
            Direction::Request => 1,
            Direction::Response => 0,
        };
        let header_version = self.int16("headerVersion")?.unwrap_or(common);
        let Some(header_layout) = decoder.catalogue().header_layout(direction, header_version) else {
            let reason = format!("unknown header v{header_version} of a {}", direction.word());
            return Err(JsonError::new("headerVersion", reason));
        };
        let header = header_struct(header_layout, (api_key, version), &self.header(header_layout)?);
        let mut content = Vec::new();
        encode(header_layout, &header, &mut content).map_err(|error| renamed(error, ""))?;
        content.extend(undecoded);
        Ok(content)
    }

    /// Prepends the size field, unless `size` is null.
    fn sized(&self, Content { bytes, compressed }: Content) -> Result<Vec<u8>, JsonError> {
        let too_long = |_| JsonError::new("", "the frame exceeds 2147483647 bytes");
        let size = i32::try_from(bytes.len()).map_err(too_long)?;
        match self.members.get("size") {
            _ if self.is_body()? => return Ok(bytes),
            Some(Json::Null) => return Ok(bytes),
            Some(stated) if !compressed && stated.as_i64() != Some(size.into()) => {
                let reason = format!(
                    "expected {size}, the number of bytes after the size field, found {stated}; after an edit, remove \"size\" to have it calculated"
                );
                return Err(JsonError::new("size", reason));
            }
            _ => {}
        }
        let mut frame = size.to_be_bytes().to_vec();
        frame.extend(bytes);
        Ok(frame)
    }
}

/// Converts the path in an encoder's error to the path in JSON.
fn renamed(error: EncodeError, root: &str) -> JsonError {
    let mut path = root.to_owned();
    for name in error.path.split('.').skip(1) {
        if !path.is_empty() {
            path.push('.');
        }
        path.push_str(&lower_first(name));
    }
    JsonError { path, reason: error.reason }
}
