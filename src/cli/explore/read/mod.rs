//! Reads the inputs and fills the [index](super::index) with their messages.

mod captures;
mod frames;
pub mod logs;

use std::io;
use std::path::PathBuf;

use super::entry::IndexedMessage;
use super::index::{InputFile, Shared};
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::InputArgs;
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::inputs::Inputs;
use crate::cli::inputs::capture_reader::{NODES, reader_with};
use crate::cli::inputs::key_log::key_log;
use crate::cli::inputs::selectors::Task;
use crate::cli::inputs::sources::Input;
use kdissect::capture::Message;
use kdissect::capture::tls::KeyLog;
use kdissect::input::frames::Stated;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::{Limits, Tree};
use kdissect::query::frames::FrameReader;

/// The inputs to read. They are opened in the background, since a pipe can keep the screen waiting.
pub struct InputOptions {
    /// The files; none for standard input.
    pub files: Vec<PathBuf>,
    /// What they are.
    pub input: InputArgs,
    /// Ports whose connections are always treated as Kafka.
    pub ports: Vec<u16>,
    /// Key logs with the secrets of TLS sessions.
    pub keylogs: Vec<PathBuf>,
    /// Whether secrets are shown.
    pub show_secrets: bool,
    /// The account of the run.
    pub account: RunAccount,
}

/// Reads all inputs in order; captures last, since they are merged.
///
/// # Errors
/// If an input cannot be read, or there is not enough room for its messages.
pub fn read(inputs: &InputOptions, catalogue: &'static Catalogue, shared: &Shared) -> Result<(), Error> {
    let Inputs { captures, others, .. } =
        Inputs::open(Task::Explore, &inputs.files, &inputs.input, &inputs.account)?;
    shared.lock().is_opened = true;
    let mut decoder = Decoder::new(catalogue);
    decoder.limits =
        Limits { records: false, nodes: NODES, decompressed: budget::decompressed(), ..Limits::default() };
    shared.lock().names.use_given(catalogue);
    let mut reader = Reader {
        shared,
        decoder,
        tree: Tree::new(),
        frames: reader_with(catalogue, &[], KeyLog::new(budget::get()))
            .without_records()
            .shows_secrets(inputs.show_secrets)
            .frame_reader(Stated::FRAMES),
        frame_indexes: Vec::new(),
    };
    for input in others {
        match input {
            Input::Frames(input) => reader.frames(input)?,
            Input::Log(input) => reader.log(input)?,
        }
    }
    if !captures.is_empty() {
        // Filters apply to the list, so that they can be changed.
        let packets = reader_with(catalogue, &inputs.ports, key_log(&inputs.keylogs, &inputs.account)?);
        reader.captures(
            captures,
            packets.without_records().shows_secrets(inputs.show_secrets),
            &inputs.account,
        )?;
    }
    Ok(())
}

/// Adds the messages of inputs to the index.
struct Reader<'r> {
    shared: &'r Shared,
    /// For the parts of log files.
    decoder: Decoder<'static>,
    tree: Tree,
    frames: FrameReader<'static>,
    /// The index of each frame among the messages of all inputs.
    frame_indexes: Vec<usize>,
}

impl Reader<'_> {
    /// Adds a file, and returns its index. Its messages refer to it if their bytes are not copied.
    fn file(&self, file: InputFile) -> usize {
        let files = &mut self.shared.lock().files;
        files.push(file);
        files.len() - 1
    }

    fn note(&self, name: &str, text: &str) {
        self.shared.lock().notes.push(format!("{name}: {text}"));
    }
}

/// Adds the entry of a message. `request` is the index of the message that it answers.
fn add(
    shared: &Shared,
    message: &Message<'_>,
    mut entry: IndexedMessage,
    request: Option<usize>,
) -> io::Result<()> {
    let (mut index, bytes) = (shared.lock(), message.frame.bytes);
    index.names.learn_from_message(message.tree, message.tree.data(bytes));
    index.add(&mut entry, bytes, request)
}

/// The error of an input.
fn failed(name: &str, error: &io::Error) -> Error {
    Error(format!("{name}: {error}"))
}
