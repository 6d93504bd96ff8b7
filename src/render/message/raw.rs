//! The exact bytes of a message or of one field.

use std::io::{self, Write};

use crate::render::View;

/// Writes the bytes of a message, or those of the node at an index.
///
/// # Errors
/// If `out` cannot be written to, or the bytes have a secret that is not to be shown. To replace it would make
/// them other bytes.
pub fn write_raw(out: &mut dyn Write, view: View<'_>, node: Option<usize>) -> io::Result<()> {
    let node = node.map(|index| view.tree.nodes[index]);
    let range = node.map_or(0..view.frame.bytes.len(), |node| node.start() as usize..node.stop() as usize);
    let secrets = if view.show_secrets { Vec::new() } else { view.tree.all_secret_ranges(view.frame.bytes) };
    if secrets.iter().any(|secret| secret.start < range.end && range.start < secret.end) {
        let example = if view.tree.hides_on_suspicion() { ", such as text behind its body" } else { "" };
        let reason = format!(
            "--format raw: message {} may contain a secret{example}; --show-secrets writes it",
            view.number
        );
        return Err(io::Error::new(io::ErrorKind::Unsupported, reason));
    }
    out.write_all(view.data().slice(range))
}
