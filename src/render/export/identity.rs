//! Ids of messages that are the same in each export.

use sha2::{Digest, Sha256};

use crate::capture::{Endpoint, Message};
use crate::input::log::LogFile;
use crate::protocol::codec::hex::digits;

/// The maximum number of bytes of a message that its id depends on.
const PREFIX: usize = 4 << 10;

/// An id for a message: 16 hexadecimal digits. It depends on what the message is, not on its place in the capture,
/// and on `options`, which determine the messages that are exported.
pub(crate) fn id_of(message: &Message<'_>, options: &str) -> String {
    let mut hash = Sha256::new();
    hash.update(message.first.time.map_or(i64::MIN, |time| time.0).to_be_bytes());
    for Endpoint { address, port } in [message.from, message.to] {
        hash.update(address.to_string());
        hash.update([0]);
        hash.update(port.to_be_bytes());
    }
    hash.update(message.size.to_be_bytes());
    hash.update(identifying_bytes(message));
    hash.update(options);
    digits(&hash.finalize()[..8])
}

/// The bytes that the id of a message depends on. A memory limit can leave out later ones.
pub(crate) fn identifying_bytes<'m>(message: &Message<'m>) -> &'m [u8] {
    let bytes = message.frame.bytes;
    &bytes[..bytes.len().min(PREFIX)]
}

/// An id for a log segment, from its first batch.
pub(crate) fn id_of_segment(file: &LogFile, batch: &[u8], options: &str) -> String {
    let place =
        format!("{}-{} {options}", file.topic.as_deref().unwrap_or_default(), file.partition.unwrap_or(-1));
    digits(&Sha256::new().chain_update(place).chain_update(&batch[..batch.len().min(PREFIX)]).finalize()[..8])
}

/// An id for the options of an export.
pub(crate) fn id_of_options(options: &str) -> String {
    digits(&Sha256::digest(options)[..8])
}
