//! The file that the proxy records into.

use std::fs::File;
use std::io::{self, IsTerminal, Write};
use std::path::Path;

use crate::cli::streams::Guarded;
use kdissect::support::output_file::{self, Access};

/// Unlike other outputs, the recording has its name from the start: it is read while it grows, and after a crash.
///
/// # Errors
/// If the file cannot be created.
pub fn create(path: &Path) -> io::Result<Box<dyn Write + Send>> {
    // With a handler, a write beyond `ulimit -f` fails instead of ending the proxy and all its connections.
    #[cfg(unix)]
    signal_hook::flag::register(signal_hook::consts::SIGXFSZ, std::sync::Arc::default())?;
    if path == Path::new("-") {
        return match io::stdout().is_terminal() {
            true => Err(io::Error::other("refusing to write binary data to a terminal")),
            false => Ok(Box::new(io::stdout())),
        };
    }
    let (file, pending) = output_file::create(path)?;
    pending.commit(Access::Private)?;
    Ok(match file.metadata()? {
        found if found.is_file() => Box::new(WholeWrites { length: found.len(), file }),
        _ => Box::new(Guarded::from(file)),
    })
}

/// A file from which a write that fails is removed, so that it ends with a whole packet when the disk is full.
struct WholeWrites {
    file: File,
    length: u64,
}

impl Write for WholeWrites {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write_all(bytes).inspect_err(|_| _ = self.file.set_len(self.length))?;
        self.length += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
