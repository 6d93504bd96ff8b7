//! Assembles frames from header values and a body.

use super::message::{EncodeError, encode_frame};
use crate::protocol::layout::Layout;
use crate::protocol::layout::value::{Struct, TaggedValue, Value};
use crate::protocol::schema::{MessageKind, Role};

/// The values of a header that do not follow from the message.
#[derive(Clone, PartialEq, Debug)]
pub struct HeaderValues {
    /// The correlation id.
    pub correlation_id: i32,
    /// The client id of a request; `None` for null. Ignored for headers without a client id.
    pub client_id: Option<Vec<u8>>,
    /// The tagged fields of the header, in wire order.
    pub tagged: Vec<(u32, TaggedValue)>,
}

impl HeaderValues {
    /// Creates a header with a correlation id and a client id.
    pub fn new(correlation_id: i32, client_id: &str) -> HeaderValues {
        HeaderValues { correlation_id, client_id: Some(client_id.as_bytes().to_vec()), tagged: Vec::new() }
    }
}

impl Default for HeaderValues {
    /// Correlation id 0 and an empty client id.
    fn default() -> HeaderValues {
        HeaderValues::new(0, "")
    }
}

/// Assembles a frame: size, header and body. The layouts are those of
/// [`Catalogue::message_layout`](crate::protocol::layout::Catalogue::message_layout).
///
/// # Errors
/// Returns an error if a value does not fit its field, or if the frame exceeds the maximum size of an int32.
pub fn assemble(
    header_layout: &Layout,
    layout: &Layout,
    header: &HeaderValues,
    body: &Struct,
) -> Result<Vec<u8>, EncodeError> {
    let mut frame = Vec::new();
    let message = (layout.api_key.unwrap_or(0), layout.version);
    debug_assert!(matches!(layout.kind, MessageKind::Request | MessageKind::Response));
    encode_frame(header_layout, &header_struct(header_layout, message, header), layout, body, &mut frame)?;
    Ok(frame)
}

/// Returns the fields of the header for a message with the given API key and version.
pub(crate) fn header_struct(header_layout: &Layout, message: (i16, i16), header: &HeaderValues) -> Struct {
    let fields = header_layout.steps_of(&header_layout.bodies[0]).iter().map(|step| {
        match header_layout.fields[usize::from(step.field)].role {
            Some(Role::ApiKey) => Value::Int(message.0.into()),
            Some(Role::ApiVersion) => Value::Int(message.1.into()),
            Some(Role::CorrelationId) => Value::Int(header.correlation_id.into()),
            Some(Role::ClientId) => header.client_id.clone().map_or(Value::Null, Value::Bytes),
            // A user's definitions may add fields to the header.
            _ => crate::protocol::layout::default::value(header_layout, step),
        }
    });
    Struct { fields: fields.collect(), tagged: header.tagged.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::encode::sample::smallest;
    use crate::protocol::layout::Catalogue;
    use crate::protocol::schema::Direction;

    #[test]
    fn headers_have_the_fields_of_their_version() {
        let catalogue = Catalogue::embedded();
        let frame = |direction, key, version| {
            let (header_layout, layout) = catalogue.message_layout(direction, key, version).unwrap();
            let header = HeaderValues::new(7, "me");
            assemble(header_layout, layout, &header, &smallest(layout)).unwrap()
        };
        assert_eq!(frame(Direction::Request, 65, 0), b"\0\0\0\x10\0\x41\0\0\0\0\0\x07\0\x02me\0\x02\x01\0");
        // The header of ControlledShutdown v0 has no client id.
        assert_eq!(frame(Direction::Request, 7, 0), b"\0\0\0\x0c\0\x07\0\0\0\0\0\x07\0\0\0\0");
        assert_eq!(frame(Direction::Response, 12, 0), b"\0\0\0\x06\0\0\0\x07\0\0");
    }
}
