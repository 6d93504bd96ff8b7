//! Captures to read.

use std::fs::File;
use std::io::{self, Cursor, Read};
use std::path::Path;
use std::sync::Arc;

use crate::capture::file::{MaxWindow, Merge, MergeSource, PacketReader};
use crate::capture::points::Survey;
use crate::support::escape;

type Bytes = Box<dyn Read + Send>;

/// A packet capture to read: pcap or pcapng, optionally compressed.
pub struct CaptureInput {
    /// The name in notes.
    #[doc(hidden)]
    pub name: String,
    /// The size in bytes; `None` for a stream.
    #[doc(hidden)]
    pub size: Option<u64>,
    /// Whether its packets are made up from a log that has lost nothing.
    pub(crate) is_complete_log: bool,
    source: Source,
}

enum Source {
    Once(Bytes),
    Repeatable(Arc<dyn Fn(Pass) -> io::Result<Bytes> + Send + Sync>),
}

/// What a capture is opened for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pass {
    /// To read its messages.
    Main,
    /// To look for something beforehand, in some or all of it.
    Extra,
}

/// A capture in memory that several cursors can read.
struct Shared(Arc<Vec<u8>>);

impl AsRef<[u8]> for Shared {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl CaptureInput {
    /// Says whether its packets are made up from a log that has lost nothing.
    #[doc(hidden)]
    #[must_use]
    pub fn of_complete_log(self, is_complete_log: bool) -> CaptureInput {
        CaptureInput { is_complete_log, ..self }
    }

    /// A file or a named pipe. A file is only open while its packets are read, so there can be thousands.
    ///
    /// # Errors
    /// Returns an error if it cannot be opened.
    pub fn open(path: impl AsRef<Path>) -> io::Result<CaptureInput> {
        let file = File::open(&path)?;
        let metadata = file.metadata()?;
        Ok(match metadata.is_file() {
            true => CaptureInput::file(path.as_ref(), metadata.len()),
            false => CaptureInput::stream(&escape::file_name(path.as_ref()), file),
        })
    }

    /// A capture in memory. `name` is its name in notes.
    pub fn from_bytes(name: &str, bytes: Vec<u8>) -> CaptureInput {
        let (size, bytes) = (Some(bytes.len() as u64), Arc::new(bytes));
        let open = move |_| Ok(Box::new(Cursor::new(Shared(Arc::clone(&bytes)))) as Bytes);
        CaptureInput {
            name: name.to_owned(),
            size,
            is_complete_log: false,
            source: Source::Repeatable(Arc::new(open)),
        }
    }

    /// A capture that may still be growing. Its messages are passed on as soon as they are complete.
    pub fn stream(name: &str, bytes: impl Read + Send + 'static) -> CaptureInput {
        CaptureInput {
            name: name.to_owned(),
            size: None,
            is_complete_log: false,
            source: Source::Once(Box::new(bytes)),
        }
    }

    /// The names of captures, for notes.
    pub(crate) fn names(inputs: &[CaptureInput]) -> Vec<String> {
        inputs.iter().map(|input| input.name.clone()).collect()
    }

    /// Reads several files to find the traffic that they have in common. Returns `None` for a single file, or if one
    /// can be read only once.
    pub(super) fn survey(inputs: &[CaptureInput], max_window: MaxWindow) -> Option<Survey> {
        if inputs.len() < 2 {
            return None;
        }
        let mut files = Vec::new();
        for (index, input) in inputs.iter().enumerate() {
            let Source::Repeatable(open) = &input.source else { return None };
            files.push((index, open));
        }
        files.sort_by_key(|(index, _)| inputs[*index].size);
        let mut survey = Survey::new(CaptureInput::names(inputs));
        for (index, open) in files {
            // The main reading reports a file that cannot be opened.
            if let Ok(bytes) = open(Pass::Extra) {
                survey.read(index, PacketReader::with_max_window(bytes, max_window));
            }
        }
        Some(survey)
    }

    /// The packets of captures for another reading, unless one can be read only once.
    pub(crate) fn merge_again<'r>(
        inputs: &[CaptureInput],
        max_window: MaxWindow,
    ) -> Option<Merge<Box<dyn Read + Send + 'r>>> {
        let mut sources = Vec::new();
        for input in inputs {
            let Source::Repeatable(open) = &input.source else { return None };
            let open = Arc::clone(open);
            sources.push(MergeSource::Closed(Box::new(move || open(Pass::Extra).map(|file| file as _))));
        }
        Some(Merge::from_sources(sources, max_window))
    }
}

#[doc(hidden)]
impl CaptureInput {
    /// A regular file of this size.
    pub fn file(path: &Path, size: u64) -> CaptureInput {
        let (name, path) = (escape::file_name(path), path.to_owned());
        let open = move |_| File::open(&path).map(|file| Box::new(file) as Bytes);
        CaptureInput {
            name,
            size: Some(size),
            is_complete_log: false,
            source: Source::Repeatable(Arc::new(open)),
        }
    }

    /// A capture of this size, which `open` reads from its start each time.
    pub fn repeatable(
        name: String,
        size: u64,
        open: impl Fn() -> Bytes + Send + Sync + 'static,
    ) -> CaptureInput {
        let source = Source::Repeatable(Arc::new(move |_| Ok(open())));
        CaptureInput { name, size: Some(size), is_complete_log: false, source }
    }

    /// The same capture for another reading, unless it can be read only once.
    pub fn again(&self) -> Option<CaptureInput> {
        let Source::Repeatable(open) = &self.source else { return None };
        Some(CaptureInput {
            name: self.name.clone(),
            size: self.size,
            is_complete_log: self.is_complete_log,
            source: Source::Repeatable(Arc::clone(open)),
        })
    }

    /// Reads the bytes through an adapter.
    pub fn wrap(self, adapter: fn(Bytes, Pass) -> Bytes) -> CaptureInput {
        let source = match self.source {
            Source::Once(bytes) => Source::Once(adapter(bytes, Pass::Main)),
            Source::Repeatable(open) => {
                Source::Repeatable(Arc::new(move |pass| open(pass).map(|bytes| adapter(bytes, pass))))
            }
        };
        CaptureInput { source, ..self }
    }

    /// The packets of captures in the order of time. Streams are read through `stream`.
    pub(crate) fn merge<'r>(
        inputs: Vec<CaptureInput>,
        max_window: MaxWindow,
        stream: &dyn Fn(Bytes) -> Box<dyn Read + 'r>,
    ) -> Merge<Box<dyn Read + 'r>> {
        let source = |input: CaptureInput| match input.source {
            Source::Once(bytes) => MergeSource::Open(stream(bytes)),
            Source::Repeatable(open) => {
                MergeSource::Closed(Box::new(move || open(Pass::Main).map(|file| file as _)))
            }
        };

        Merge::from_sources(inputs.into_iter().map(source).collect(), max_window)
    }
}
