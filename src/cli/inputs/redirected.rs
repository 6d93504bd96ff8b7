//! Standard input that is redirected from a file. Like a named file, it can be read several times.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::{LazyLock, Mutex, PoisonError};

use same_file::Handle;

static REDIRECTED: LazyLock<Option<Redirected>> = LazyLock::new(Redirected::find);

pub struct Redirected {
    file: Mutex<File>,
    /// The position that the file had when the program started.
    start: u64,
    /// The number of bytes from there on.
    pub size: u64,
}

/// Whether a path, which can be `-`, is a regular file.
pub fn is_file(path: &Path) -> bool {
    if path == Path::new("-") { REDIRECTED.is_some() } else { path.is_file() }
}

impl Redirected {
    /// Standard input, if a path stands for it and it is a file.
    pub fn at(path: &Path) -> Option<&'static Redirected> {
        if path == Path::new("-") { REDIRECTED.as_ref() } else { None }
    }

    /// Reads it from its start, whatever other readers do.
    pub fn open(&'static self) -> Box<dyn Read + Send> {
        Box::new(RedirectedReader { file: &self.file, position: self.start })
    }

    fn find() -> Option<Redirected> {
        let mut file = Handle::stdin().ok()?.as_file().try_clone().ok()?;
        let len = file.metadata().ok().filter(|found| found.is_file())?.len();
        let start = file.stream_position().ok()?;
        Some(Redirected { file: Mutex::new(file), start, size: len.saturating_sub(start) })
    }
}

struct RedirectedReader {
    file: &'static Mutex<File>,
    position: u64,
}

impl Read for RedirectedReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        file.seek(SeekFrom::Start(self.position))?;
        let len = file.read(buffer)?;
        self.position += len as u64;
        Ok(len)
    }
}
