//! Records of internal topics whose topic is not known: from log files outside their directory, or from
//! Connect's config topic under a different name. They are recognized only if they can carry secrets.

use super::inside::{Prefix, bytes_or, secret, user_bytes};
use crate::protocol::decode::cursor::{Cursor, Stopped};
use crate::protocol::decode::payload::{self, connect};
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::builtin;
use crate::protocol::schema::Topic;

/// Whether the first bytes of a record indicate that it may be one of these. This is rarely the case.
#[inline]
pub(super) fn may_be<R>(cursor: &Cursor<'_, R>, key: Option<&[u8]>, value: Option<&[u8]>) -> bool {
    let is_sensitive = |number: u8| {
        cursor.scope.catalogue.is_some_and(|catalogue| catalogue.record_types().is_sensitive(number.into()))
    };
    match key {
        Some([b's' | b'c' | b't', ..]) => key.is_some_and(connect::is_key),
        // Records of the metadata log have no key. They start with the version of their frame and their type.
        None => matches!(value, Some([1, number, ..]) if is_sensitive(*number)),
        _ => false,
    }
}

/// Decodes the value of such a record.
#[cold]
pub(super) fn value<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    prefix: Prefix,
    key: Option<&[u8]>,
    value: Option<&[u8]>,
) -> Result<(), Stopped> {
    let field = builtin::VALUE;
    let Some(content) = value else {
        // The value is truncated.
        cursor.is_sensitive = true;
        return user_bytes(cursor, field, prefix, value);
    };
    if let Some(key) = key {
        return match connect::is_secret(key, content) {
            true => secret(cursor, field, prefix, content),
            false => user_bytes(cursor, field, prefix, value),
        };
    }
    if cursor.scope.catalogue.is_some_and(|catalogue| payload::is_metadata_record(content, catalogue)) {
        let reading = payload::value(Topic::ClusterMetadata, None, content, cursor);
        return bytes_or(cursor, field, prefix, reading);
    }
    match payload::may_have_secret(content) {
        true => secret(cursor, field, prefix, content),
        false => user_bytes(cursor, field, prefix, value),
    }
}
