//! Copies the path or the bytes of a field.

use super::state::Explorer;
use kdissect::protocol::codec::hex;

/// The maximum number of bytes to copy. Terminals limit the length of the control sequence.
const MOST_BYTES: usize = 32 << 10;

impl Explorer {
    /// Copies the path of the selected field.
    pub(super) fn copy_path(&mut self) {
        self.open();
        let path = self.opened.as_ref().map_or_else(String::new, |opened| self.opener.path(opened));
        if path.is_empty() {
            self.status = "this line has no path".to_owned();
            return;
        }
        self.status = format!("copied {path}");
        self.clipboard = Some(path);
    }

    /// Copies the bytes of the selected field as hex.
    pub(super) fn copy_bytes(&mut self) {
        self.open();
        let Some(opened) = &self.opened else { return };
        let range = opened.selected_range();
        let space = opened.space(range.start);
        let start = (range.start - space.start) as usize;
        let bytes = space.bytes.get(start..start + range.len()).unwrap_or_default();
        self.status = match bytes.len() {
            _ if opened.is_secret(&range) => "not copied: the bytes are secret (--show-secrets)".to_owned(),
            0 => "this line has no bytes".to_owned(),
            len if len > MOST_BYTES => format!("not copied: {len} bytes exceed the maximum of {MOST_BYTES}"),
            len => {
                self.clipboard = Some(hex::digits(bytes));
                format!("copied {len} byte{} as hex", if len == 1 { "" } else { "s" })
            }
        };
    }
}
