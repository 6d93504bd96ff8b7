//! Client metrics in PushTelemetry requests (KIP-714): `MetricsData` of the OpenTelemetry protocol (OTLP).
//! The schema of its messages is in `otlp.json`.

use std::sync::LazyLock;

use super::protobuf::message;
use crate::protocol::decode::cursor::Cursor;
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::record_schemas::protobuf::ProtobufSchema;

/// The schema of `MetricsData`.
fn schema() -> &'static ProtobufSchema {
    static SCHEMA: LazyLock<ProtobufSchema> = LazyLock::new(|| {
        ProtobufSchema::read(include_str!("otlp.json")).expect("otlp.json is a schema; a test reads it")
    });
    &SCHEMA
}

/// Decodes all remaining bytes as metrics. Returns `false` and consumes nothing if there are no bytes, or if
/// payloads are not decoded.
pub(crate) fn metrics<R: Receiver>(cursor: &mut Cursor<'_, R>) -> bool {
    if cursor.left() == 0 {
        return false;
    }
    let Some(layout) = cursor.add_layout(&schema().layout) else { return false };
    message(cursor, schema(), layout, 0);
    true
}
