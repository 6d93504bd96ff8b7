//! The file that the proxy records into.

use std::fs::File;
use std::io::{self, IsTerminal, Write};
use std::path::Path;

use crate::cli::terminal::streams::Guarded;
use kdissect::support::output_file::{self, Access, PendingFile};

/// Unlike other outputs, the recording has its name from the start: it is read while it grows, and after a
/// crash. But an earlier file of that name stays until the first packet.
///
/// # Errors
/// If the file cannot be created.
pub fn create(path: &Path) -> io::Result<Box<dyn Write + Send>> {
    // With a handler, a write beyond `ulimit -f` fails instead of ending the proxy and all its connections.
    #[cfg(unix)]
    signal_hook::flag::register(signal_hook::consts::SIGXFSZ, std::sync::Arc::default())?;
    if path == Path::new("-") {
        if io::stdout().is_terminal() {
            return Err(io::Error::other("refusing to write binary data to a terminal"));
        }
        return Ok(Box::new(io::stdout()));
    }
    let (file, new) = output_file::create(path)?;
    let has_earlier_content = path.metadata().is_ok_and(|earlier| earlier.len() > 0);
    let pending = if has_earlier_content {
        Some(new)
    } else {
        new.commit(Access::Private)?;
        None
    };
    Ok(match file.metadata()? {
        found if found.is_file() => Box::new(WholeWrites { length: found.len(), file, pending }),
        _ => Box::new(Guarded::from(file)),
    })
}

/// Writes to two outputs.
pub struct Both(pub File, pub Box<dyn Write + Send>);

impl Write for Both {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write_all(bytes)?;
        self.1.write_all(bytes)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.1.flush()
    }
}

/// A file from which a write that fails is removed, so that it ends with a whole packet when the disk is
/// full.
struct WholeWrites {
    file: File,
    length: u64,
    /// The name that it gets with the first write after its header.
    pending: Option<PendingFile>,
}

impl Write for WholeWrites {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.length > 0
            && let Some(pending) = self.pending.take()
        {
            pending.commit(Access::Private)?;
        }
        self.file.write_all(bytes).inspect_err(|_| _ = self.file.set_len(self.length))?;
        self.length += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
