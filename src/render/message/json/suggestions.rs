//! The corrections of a diagnosis, as edits of the bytes on the wire.

use std::io::{self, Write};

use super::JsonText;
use crate::capture::diagnosis::Diagnosis;

/// Writes the member `suggestions` of an object.
pub(crate) fn write_suggestions(
    json: &mut JsonText<impl Write>,
    diagnosis: &Diagnosis,
    shows_secrets: bool,
) -> io::Result<()> {
    json.key("suggestions")?;
    json.open(b'[')?;
    for repair in diagnosis.suggestions() {
        json.open(b'{')?;
        json.key("sure")?;
        json.bool(repair.is_sure)?;
        json.key("edits")?;
        json.open(b'[')?;
        for edit in &repair.edits {
            json.open(b'{')?;
            json.key("offset")?;
            json.unsigned(edit.written.start as u64)?;
            json.key("length")?;
            json.unsigned(edit.written.len() as u64)?;
            json.key("replacement")?;
            match repair.replacement(edit, shows_secrets) {
                Some(bytes) => json.base64(bytes)?,
                None => json.hidden(edit.meant.len())?,
            }
            json.key("sentence")?;
            json.string(&edit.sentence)?;
            json.close(b'}')?;
        }
        json.close(b']')?;
        json.close(b'}')?;
    }
    json.close(b']')
}
