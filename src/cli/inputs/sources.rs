//! Reads inputs from files, standard input and arguments, as bytes or as text. Detects captures and log
//! files.

use std::fs::{self, File};
use std::io::{self, Cursor, IsTerminal, Read};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use super::error_messages::explain_later;
use super::pasted_text::{TEXT_HEAD, TextContent, packets_of_text, read_text, shows_packets, text_sources};
use super::redirected::Redirected;
use super::rows::{has_records, log_file};
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::{InputArg, InputArgs};
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::terminal::streams::say;
pub use kdissect::CaptureInput;
use kdissect::capture::file::recognize;
use kdissect::input::conversation::has_frames;
use kdissect::input::log::content::{HEAD, cut_entry, has_redpanda_segment, is_segment};
use kdissect::input::log::{Listing, LogBytes, LogFile, LogFileKind, LogInput};
use kdissect::input::packed_files::{MAX_POINTER_LEN, PackedFile};
use kdissect::input::saved_files::{Mishap, has_only_cr_lf};
use kdissect::input::text::{self, Content, Decoded, Dump};
use kdissect::input::titles::{Extent, Title, titles};
use kdissect::inspect::matching::Grade;
use kdissect::inspect::matching::evidence::body_fit;
use kdissect::inspect::matching::ranking::{Segment, as_segment};
use kdissect::protocol::decode::fragment::whole_entries;
use kdissect::protocol::decode::{Frame, payload};
use kdissect::protocol::layout::{Catalogue, Layout};
use kdissect::query::frames::FrameInput;
pub use kdissect::query::reader::Input;
use kdissect::support::escape;

/// What a file, an argument or a part of a text has turned out to be.
pub(super) enum Source {
    /// A capture. It is read later, since it may be large or still growing.
    Capture(CaptureInput),
    Other(Input),
    /// It has no bytes, or is another kind of file.
    Unusable(Unusable),
}

/// An input from which no bytes of Kafka can be taken.
pub(super) struct Unusable {
    /// The name for messages.
    pub name: String,
    pub reason: String,
    /// Whether it is a text that cannot be parsed.
    pub is_text: bool,
}

const EMPTY: &str = "empty input";
/// The advice for an excerpt.
pub(super) const WHOLE_FILE: &str = "pass the whole file to check it";

/// The definitions by which the type of an input is detected.
pub(super) static EMBEDDED: LazyLock<Catalogue> = LazyLock::new(Catalogue::embedded);

impl Source {
    fn unusable(name: String, reason: impl ToString) -> Source {
        Source::Unusable(Unusable { name, reason: reason.to_string(), is_text: false })
    }

    /// Frames, unless there are no bytes.
    fn of_frames(frames: FrameInput) -> Source {
        if frames.begun.is_empty() {
            Source::unusable(frames.name, EMPTY)
        } else {
            Source::Other(Input::Frames(frames))
        }
    }
}

/// All inputs in this order: files as specified, `--hex`, `--base64`.
///
/// # Errors
/// If there is none, or one cannot be read.
pub(super) fn sources(
    files: &[PathBuf],
    args: &InputArgs,
    account: &RunAccount,
) -> Result<Vec<Source>, Error> {
    Ok(sources_by_origin(files, args, account)?.into_iter().flat_map(|origin| origin.sources).collect())
}

/// A file, a directory or an argument, with the inputs in it.
pub(super) struct InputOrigin {
    /// The name for messages.
    pub name: String,
    pub sources: Vec<Source>,
}

/// Like [`sources`], but keeps the inputs of each file and argument together.
pub(super) fn sources_by_origin(
    files: &[PathBuf],
    args: &InputArgs,
    account: &RunAccount,
) -> Result<Vec<InputOrigin>, Error> {
    let of_path = |path: &Path| {
        source(path, args, TextContent::of(args), account)
            .map(|sources| InputOrigin { name: name(path), sources })
    };
    let mut origins = Vec::new();
    for path in files {
        origins.push(of_path(path)?);
    }
    for (name, decoded) in texts(args, account) {
        origins.push(InputOrigin {
            sources: text_sources(name.clone(), decoded, Path::new(""), args, account),
            name,
        });
    }
    if origins.iter().all(|origin| origin.sources.is_empty()) {
        origins.push(of_path(standard_input()?)?);
    }
    Ok(origins)
}

/// Opens captures in the specified order.
///
/// # Errors
/// If one cannot be read, or is not a capture.
pub fn captures(files: &[PathBuf], account: &RunAccount) -> Result<Vec<CaptureInput>, Error> {
    let only_capture = |path| {
        let other = || Error(format!("{}: not a packet capture (expected pcap or pcapng)", name(path)));
        capture(path, true, account)?.ok_or_else(other)
    };
    let captures = paths(files)?.into_iter().map(only_capture).collect::<Result<Vec<_>, _>>()?;
    refuse_pipe_among(&captures)?;
    Ok(captures)
}

/// Whether a regular file is a capture, or a text with packets. Other inputs cannot be read twice.
pub fn is_capture_file(path: &Path) -> bool {
    path.is_file() && matches!(capture(path, false, &RunAccount::default()), Ok(Some(_)))
}

/// Refuses a pipe among several captures. They are read ahead for the packets that they share, which would otherwise
/// count twice and look like retransmissions.
pub(super) fn refuse_pipe_among(captures: &[CaptureInput]) -> Result<(), Error> {
    match captures.iter().find(|capture| capture.size.is_none()) {
        Some(pipe) if captures.len() > 1 => Err(Error(format!(
            "{}: a pipe cannot be compared with other captures, which needs two passes; save it to a file first",
            pipe.name
        ))),
        _ => Ok(()),
    }
}

/// Opens inputs of any type. In contrast to [`sources`], text is read as packets wherever that is possible,
/// unless the options say what it is.
///
/// # Errors
/// If one cannot be read.
pub(super) fn captures_or_others(
    files: &[PathBuf],
    args: &InputArgs,
    account: &RunAccount,
) -> Result<Vec<Source>, Error> {
    if !matches!(specified(args), Specified::Nothing) || !args.hex.is_empty() || !args.base64.is_empty() {
        return sources(files, args, account);
    }
    let mut sources = Vec::new();
    for path in paths(files)? {
        sources.extend(source(path, args, TextContent::Packets, account)?);
    }
    Ok(sources)
}

/// The files, or else standard input.
fn paths(files: &[PathBuf]) -> Result<Vec<&Path>, Error> {
    Ok(match files {
        [] => vec![standard_input()?],
        _ => files.iter().map(PathBuf::as_path).collect(),
    })
}

/// Opens a capture, or a text with packets. Of other inputs only the start is read, since they may be
/// endless. If a capture `is_needed`, an error in a text is reported.
fn capture(path: &Path, is_needed: bool, account: &RunAccount) -> Result<Option<CaptureInput>, Error> {
    let (open, size) = open(path)?;
    let name = name(path);
    let unreadable = |error| Error(format!("{name}: {error}"));
    let (is_capture, mut bytes) = recognize(open).map_err(unreadable)?;
    if !is_capture {
        let mut text = Vec::new();
        bytes.by_ref().take(TEXT_HEAD).read_to_end(&mut text).map_err(unreadable)?;
        let packed = PackedFile::named(path, &text);
        if is_needed {
            refuse(path, packed)?;
        }
        let mishap = Mishap::of(&text);
        if is_needed && let Some(mishap) = mishap {
            return Err(Error(format!("{name}: {mishap}")));
        }
        if packed.is_none() && mishap.is_none() && shows_packets(&text) {
            read_whole(path, &mut bytes, &mut text)?;
            return Ok(packets_of_text(&name, &text, is_needed, account));
        }
        if is_needed && text.is_empty() {
            return Err(Error(format!("{name}: {EMPTY}")));
        }
        return Ok(None);
    }
    Ok(Some(recognized(path, size, Box::new(bytes))))
}

/// A capture that has been recognized. A file is closed until it is read, since there may be thousands.
fn recognized(path: &Path, size: Option<u64>, bytes: Box<dyn Read + Send>) -> CaptureInput {
    if let Some(file) = Redirected::at(path) {
        return CaptureInput::repeatable(name(path), file.size, || file.open());
    }
    match size {
        Some(size) => CaptureInput::file(path, size),
        None => CaptureInput::stream(&name(path), bytes),
    }
}

/// The bytes of the first `--hex` or `--base64` argument, if there is one.
#[cfg(feature = "network")]
pub fn first_argument(args: &InputArgs, account: &RunAccount) -> Option<Result<FrameInput, Error>> {
    texts(args, account)
        .into_iter()
        .next()
        .map(|(name, decoded)| super::pasted_text::joined(name, decoded, account))
}

/// The content of `--hex` and `--base64` arguments, with names for messages.
fn texts(args: &InputArgs, account: &RunAccount) -> Vec<(String, Result<Decoded, text::TextError>)> {
    let hex = args.hex.iter().zip(1..).map(|(hex, number)| {
        let name = format!("--hex argument {number}");
        let decoded =
            text::read_argument(hex).map_err(|error| explain_later(&name, hex.as_bytes(), error, account));
        ("--hex".to_owned(), decoded)
    });
    let base64 = args.base64.iter().map(|base64| {
        let dump = |bytes| Dump { line: 1, bytes, ..Dump::default() };
        let content =
            |bytes| Decoded { content: Content::Dumps(vec![dump(bytes)]), notes: Vec::new(), is_log: false };
        ("--base64".to_owned(), text::decode_base64(base64).map(content))
    });
    hex.chain(base64).collect()
}

/// Standard input, unless it is a terminal.
pub fn standard_input() -> Result<&'static Path, Error> {
    if io::stdin().is_terminal() {
        return Err(Error("no input: specify a file, or - for standard input (see --help)".to_owned()));
    }
    Ok(Path::new("-"))
}

/// The bytes that the content of a file is, or stands for as text.
///
/// # Errors
/// If it is a text that cannot be parsed.
#[cfg(feature = "network")]
pub fn bytes_of_file(name: String, content: Vec<u8>, account: &RunAccount) -> Result<FrameInput, Error> {
    match read_text(&name, &content, TextContent::Anything, account) {
        Some(decoded) => super::pasted_text::joined(name, decoded, account),
        None => Ok(FrameInput::new(name, content)),
    }
}

/// Reads a file, or standard input for `-`. Returns its name for messages and its content.
///
/// # Errors
/// If it cannot be read.
pub fn read(path: &Path) -> Result<(String, Vec<u8>), Error> {
    let mut bytes = Vec::new();
    read_whole(path, &mut open(path)?.0, &mut bytes)?;
    Ok((name(path), bytes))
}

/// Larger binary inputs are read frame by frame.
pub const SHORT: usize = 1 << 20;

/// Reads until `bytes` has `most` bytes. Returns whether the input ended before that.
fn read_up_to(read: &mut dyn Read, most: usize, bytes: &mut Vec<u8>) -> io::Result<bool> {
    let wanted = most.saturating_sub(bytes.len());
    Ok(read.take(wanted as u64).read_to_end(bytes)? < wanted)
}

/// Reads an input to its end. All inputs that are kept in memory as a whole are read here, so that the limit holds
/// for every command.
fn read_whole(path: &Path, read: &mut dyn Read, bytes: &mut Vec<u8>) -> Result<(), Error> {
    // Parsing and decoding need the rest of the budget.
    let limit = budget::get().bytes() / 4;
    let is_whole = read_up_to(read, limit + 1, bytes);
    if is_whole.map_err(|error| Error(format!("{}: {error}", name(path))))? {
        return Ok(());
    }
    let limit =
        if limit >= 1 << 20 { format!("{} MiB", limit >> 20) } else { format!("{} KiB", limit >> 10) };
    Err(Error(format!(
        "{}: exceeds {limit}, the maximum for text, logs of clients, JSON and frames without a size field (a quarter \
         of --max-memory); a packet capture can have any size",
        name(path)
    )))
}

/// The name of a file for messages.
fn name(path: &Path) -> String {
    if path == Path::new("-") { "standard input".to_owned() } else { escape::file_name(path) }
}

/// Opens a file, or standard input for `-`. Also returns the size of regular files.
fn open(path: &Path) -> Result<(Box<dyn Read + Send>, Option<u64>), Error> {
    if let Some(file) = Redirected::at(path) {
        return Ok((file.open(), Some(file.size)));
    }
    if path == Path::new("-") {
        return Ok((Box::new(io::stdin()), None));
    }
    let name = name(path);
    if path.is_dir() {
        return Err(Error(format!("{name}: is a directory; specify a file in it")));
    }
    let file = File::open(path).map_err(|error| Error(format!("{name}: {error}")))?;
    let size = file.metadata().ok().filter(fs::Metadata::is_file).map(|found| found.len());
    Ok((Box::new(file), size))
}

/// The length of the SASL token, if the input is one. A token that is text may be followed by a line break.
fn token_len(bytes: &[u8]) -> Option<usize> {
    let is_token = |bytes: &&[u8]| payload::token_sender(bytes).is_some();
    [bytes.strip_suffix(b"\n").unwrap_or(bytes), bytes]
        .iter()
        .find(|bytes| is_token(bytes))
        .map(|bytes| bytes.len())
}

/// The type of inputs that the user specified.
enum Specified {
    Nothing,
    Frames,
    Capture,
    Log(LogFileKind),
}

/// Whether the options leave it to the bytes what an input is.
pub(super) fn is_unspecified(args: &InputArgs) -> bool {
    matches!(specified(args), Specified::Nothing) && !args.has_range
}

fn specified(args: &InputArgs) -> Specified {
    let log = match args.input {
        InputArg::Auto if args.no_size || args.request || args.response => return Specified::Frames,
        InputArg::Auto if !args.api.is_empty() && !args.messages().lists_apis() => return Specified::Frames,
        InputArg::Auto => return Specified::Nothing,
        InputArg::Frames => return Specified::Frames,
        InputArg::Capture => return Specified::Capture,
        InputArg::Segment => LogFileKind::Segment,
        InputArg::Index => LogFileKind::OffsetIndex,
        InputArg::Timeindex => LogFileKind::TimeIndex,
        InputArg::Txnindex => LogFileKind::TransactionIndex,
        InputArg::Snapshot => LogFileKind::ProducerSnapshot,
    };
    Specified::Log(log)
}

/// Detects the type of a file by its name, or else by its first bytes.
fn source(
    path: &Path,
    args: &InputArgs,
    content: TextContent,
    account: &RunAccount,
) -> Result<Vec<Source>, Error> {
    if path.is_dir() {
        return folder(path, args, account);
    }
    let (mut open, size) = open(path)?;
    let log = |kind, bytes| {
        let file = LogFile { kind, ..named(path, kind) };
        Ok(vec![Source::Other(Input::Log(LogInput {
            name: name(path),
            file: with_topic(file, args),
            size,
            bytes,
        }))])
    };
    let specified = specified(args);
    if let (Some(file), Specified::Nothing | Specified::Log(_)) = (LogFile::named(path), &specified) {
        refuse_pointer(path)?;
        refuse_damaged_copy(path, &file)?;
        let kind = if let Specified::Log(kind) = specified { kind } else { file.kind };
        return log(
            kind,
            if size.is_some() { LogBytes::File(path.to_owned()) } else { LogBytes::Open(open) },
        );
    }
    let unreadable = |error| Error(format!("{}: {error}", name(path)));
    let mut is_capture = matches!(specified, Specified::Capture);
    let is_detected = args.input == InputArg::Auto && !args.no_size;
    if is_detected {
        // A capture may still be growing, so only as much is read as is needed to recognize it.
        let (is_one, bytes) = recognize(open).map_err(unreadable)?;
        (is_capture, open) = (is_one, Box::new(bytes));
    }
    if is_capture && size != Some(0) {
        return Ok(vec![Source::Capture(recognized(path, size, open))]);
    }
    let mut bytes = Vec::new();
    open.by_ref().take(HEAD as u64).read_to_end(&mut bytes).map_err(unreadable)?;
    if let Some(packed) =
        if is_detected { PackedFile::named(path, &bytes) } else { PackedFile::pointer(&bytes) }
    {
        return Ok(vec![Source::unusable(name(path), packed)]);
    }
    if matches!(specified, Specified::Nothing) && is_segment(&bytes) || has_only_cr_lf(&bytes) {
        read_up_to(&mut open, SHORT, &mut bytes).map_err(unreadable)?;
    }
    let mishap = match specified {
        Specified::Log(_) if !text::is_text(&bytes) => Mishap::of_log(&bytes),
        _ if is_detected => Mishap::of(&bytes),
        _ => None,
    };
    if let Some(mishap) = mishap {
        return Ok(vec![Source::unusable(name(path), mishap)]);
    }
    let kind = match specified {
        Specified::Nothing if are_batches(&bytes) => Some(LogFileKind::Segment),
        Specified::Log(kind) if !text::is_text(&bytes) => Some(kind),
        _ => None,
    };
    if let Some(kind) = kind {
        return log(kind, LogBytes::Open(Box::new(Cursor::new(bytes).chain(open))));
    }
    let is_whole = read_up_to(&mut open, SHORT, &mut bytes).map_err(unreadable)?;
    // Frames are looked for first, since ruling out text can take far longer for bytes that begin like it.
    let is_binary = || !is_whole && !text::is_text(&bytes);
    // Whoever reads titles takes an input whole, and finds out later whether it has size fields.
    let may_be_midstream = !args.no_size || args.reads_titles && is_whole;
    if may_be_midstream && is_midstream(&bytes) || !args.no_size && is_binary() {
        let file = (!is_whole && size.is_some() && path != Path::new("-")).then(|| path.to_owned());
        let frames = FrameInput { rest: open, file, ..FrameInput::new(name(path), bytes) };
        return Ok(vec![Source::Other(Input::Frames(frames))]);
    }
    read_whole(path, &mut open, &mut bytes)?;
    if args.takes_tokens
        && let Some(len) = token_len(&bytes)
    {
        bytes.truncate(len);
        return Ok(vec![Source::of_frames(FrameInput::new(name(path), bytes))]);
    }
    if args.stated_body.as_ref().is_some_and(|body| is_raw_body(&bytes, body)) {
        return Ok(vec![Source::of_frames(FrameInput::new(name(path), bytes))]);
    }
    Ok(match read_text(&name(path), &bytes, content, account) {
        Some(decoded) if matches!(specified, Specified::Nothing) || args.reads_titles => {
            with_titles(text_sources(name(path), decoded, path, args, account), titles(&bytes))
        }
        Some(decoded) => text_sources(name(path), decoded, path, args, account),
        None => vec![by_content(FrameInput::new(name(path), bytes), path, args, false)],
    })
}

/// Whether an input is a body as it is, and no notation for one. A body of names has few bytes that text lacks, but
/// any four hex digits are also a valid int32.
fn is_raw_body(bytes: &[u8], body: &Layout) -> bool {
    let is_notation = || {
        bytes.iter().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace())
            && text::read_unsized(bytes, budget::get()).is_ok()
    };
    body_fit(bytes, body).grade == Grade::Sound && !is_notation()
}

/// Whether an input is a log segment. A consumer's stream can begin with batches too, but goes on with frames.
fn are_batches(bytes: &[u8]) -> bool {
    if !is_segment(&bytes[..bytes.len().min(HEAD)]) {
        return false;
    }
    let rest = &bytes[whole_entries(bytes)..];
    is_segment(rest) || !has_frames(&EMBEDDED, rest)
}

/// Whether an input has frames after other bytes. It may begin within the records of a message, which look like text or
/// like a log segment.
fn is_midstream(bytes: &[u8]) -> bool {
    !Frame::split(bytes).0.is_whole() && bytes.contains(&0) && has_frames(&EMBEDDED, bytes)
}

/// The number of these titles that bytes of an annotated text take. Only frames with a size field can be several.
fn titles_needed(bytes: &[u8], titles: &[Title]) -> usize {
    if titles.iter().any(|title| title.extent != Extent::Frame) {
        return usize::from(titles.len() == 1);
    }
    let rests = std::iter::successors(Some(bytes), |rest| Some(Frame::split(rest).1));
    rests.take_while(|rest| !rest.is_empty()).count()
}

/// The titles of each dump of an annotated text. There are none unless each frame has one.
fn divide_titles(mut titles: Vec<Title>, dumps: &[Option<&[u8]>]) -> Vec<Vec<Title>> {
    let needed = |dump: &Option<&[u8]>| {
        dump.filter(|_| !titles.is_empty()).map_or(0, |bytes| titles_needed(bytes, &titles))
    };
    let counts = Vec::from_iter(dumps.iter().map(needed));
    if counts.iter().sum::<usize>() != titles.len() {
        return vec![Vec::new(); dumps.len()];
    }
    counts.into_iter().map(|count| titles.drain(..count).collect()).collect()
}

/// Gives the frames of an annotated text their titles.
fn with_titles(sources: Vec<Source>, titles: Vec<Title>) -> Vec<Source> {
    let dumps = Vec::from_iter(sources.iter().map(|source| match source {
        Source::Other(Input::Frames(input)) => Some(&input.begun[..]),
        _ => None,
    }));
    let titled = |(titles, source): (Vec<Title>, Source)| match source {
        Source::Other(Input::Frames(input)) if !titles.is_empty() => {
            Source::Other(Input::Frames(FrameInput { titles, ..FrameInput::new(input.name, input.begun) }))
        }
        other => other,
    };
    divide_titles(titles, &dumps).into_iter().zip(sources).map(titled).collect()
}

/// The log files in a directory; only those of the specified kind, if any.
fn folder(path: &Path, args: &InputArgs, account: &RunAccount) -> Result<Vec<Source>, Error> {
    let named = |text: &dyn std::fmt::Display| Error(format!("{}: {text}", name(path)));
    let wanted = match specified(args) {
        Specified::Nothing => None,
        Specified::Log(kind) => Some(kind),
        Specified::Frames | Specified::Capture => return Err(named(&"is a directory; specify a file in it")),
    };
    let mut files = log_files_in(path).map_err(|error| named(&error))?;
    files.retain(|file| wanted.is_none_or(|kind| LogFile::named(file).is_some_and(|file| file.kind == kind)));
    if files.is_empty() && has_redpanda_segment(path) {
        return Err(named(&"this is a data directory of Redpanda, whose disk format kdissect does not read"));
    }
    if files.is_empty() {
        let Some(partition) = first_partition_in(path) else {
            return Err(named(&"directory without log files; specify a file"));
        };
        let example = name(&partition);
        return Err(named(&format!(
            "no log files here; specify its partition directories, such as {example}"
        )));
    }
    let mut sources = Vec::with_capacity(files.len());
    for file in files {
        sources.extend(source(&file, args, TextContent::of(args), account)?);
    }
    Ok(sources)
}

/// The first directory in a directory that has log files.
fn first_partition_in(folder: &Path) -> Option<PathBuf> {
    let paths = fs::read_dir(folder).ok()?.flatten().map(|entry| entry.path());
    paths.filter(|path| Listing::of(path).is_ok_and(|listing| !listing.files.is_empty())).min()
}

/// The log files in a directory. Other files are skipped, with a note if they have records.
pub(super) fn log_files_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let Listing { files, others } = Listing::of(folder)?;
    for path in others.iter().filter(|path| log_file(path).is_some()) {
        say(format!(
            "{}: note: skipped, although it has record batches, since brokers do not use this name; specify it \
             separately",
            name(path)
        ));
    }
    Ok(files)
}

/// Refuses a file that another program has to unpack, convert or download first.
fn refuse(path: &Path, packed: Option<PackedFile>) -> Result<(), Error> {
    match packed {
        Some(packed) => Err(Error(format!("{}: {packed}", name(path)))),
        None => Ok(()),
    }
}

/// Refuses a file that has the name of a log file, but only stands in for one.
pub(super) fn refuse_pointer(path: &Path) -> Result<(), Error> {
    if !fs::metadata(path).is_ok_and(|found| found.is_file() && found.len() <= MAX_POINTER_LEN) {
        return Ok(());
    }
    // An error is reported when the file is read.
    refuse(path, PackedFile::pointer(&fs::read(path).unwrap_or_default()))
}

/// Refuses a log file that was damaged as it was copied. The other files of its directory would seem damaged beside it.
pub(super) fn refuse_damaged_copy(path: &Path, file: &LogFile) -> Result<(), Error> {
    /// Intact files have an LF without a CR in about this many bytes.
    const FIRST: usize = 4 << 10;
    /// The first batch with an LF has to end within this many.
    const MOST: usize = 4 << 20;
    if matches!(file.kind, LogFileKind::Text(_)) || !path.is_file() {
        return Ok(());
    }
    // An error is reported when the file is read.
    let Ok(mut open) = File::open(path) else { return Ok(()) };
    let mut head = Vec::new();
    _ = read_up_to(&mut open, FIRST, &mut head);
    if has_records(file) && !head.contains(&b'\n') {
        _ = read_up_to(&mut open, HEAD, &mut head);
    }
    if has_records(file) && has_only_cr_lf(&head) {
        _ = read_up_to(&mut open, MOST, &mut head);
    }
    Mishap::of_log(&head).map_or(Ok(()), |mishap| Err(Error(format!("{}: {mishap}", name(path)))))
}

/// Detects the type of an input that is in memory.
pub(super) fn by_content(mut input: FrameInput, path: &Path, args: &InputArgs, is_pasted: bool) -> Source {
    let FrameInput { name, begun: bytes, .. } = &mut input;
    let mut has_guessed_start = false;
    let kind = match specified(args) {
        Specified::Log(kind) => Some(kind),
        Specified::Nothing if are_batches(bytes) => Some(LogFileKind::Segment),
        // A guessed start would move the offsets, and take the frames for damage.
        Specified::Nothing if args.has_range || is_midstream(bytes) => None,
        Specified::Nothing => make_segment(name, bytes, args.shows_parts).map(|segment| {
            has_guessed_start = segment.has_guessed_start;
            LogFileKind::Segment
        }),
        Specified::Frames | Specified::Capture => None,
    };
    let Some(kind) = kind else { return Source::of_frames(input) };
    let cut_batch = if is_pasted && kind == LogFileKind::Segment { cut_entry(bytes) } else { None };
    if cut_batch.is_some() {
        say(format!(
            "{name}: note: the text ends within a batch, so it is taken for an excerpt; {WHOLE_FILE}"
        ));
    }
    let cut_batch = cut_batch.map(|at| at as u64);
    Source::Other(Input::Log(LogInput {
        name: input.name,
        file: LogFile { has_guessed_start, cut_batch, ..with_topic(named(path, kind), args) },
        size: Some(input.begun.len() as u64),
        bytes: LogBytes::Open(Box::new(Cursor::new(input.begun))),
    }))
}

/// Replaces an input that is batches or old messages by these alone, and says how. Returns the segment without its bytes
/// if it has done so. If the caller `keeps_field`, a records field stays as it is.
pub fn make_segment(name: &str, bytes: &mut Vec<u8>, keeps_field: bool) -> Option<Segment> {
    let mut segment = as_segment(bytes, || &EMBEDDED)?;
    if keeps_field && segment.is_field {
        return None;
    }
    if let Some(note) = &segment.note {
        say(format!("{name}: note: {note}"));
    }
    *bytes = std::mem::take(&mut segment.bytes);
    Some(segment)
}

/// Creates a log file of a kind, with the topic and partition if its name has them.
fn named(path: &Path, kind: LogFileKind) -> LogFile {
    LogFile::named(path).unwrap_or_else(|| match path.file_name() {
        Some(_) if path != Path::new("-") => LogFile::of_kind(kind, path),
        _ => LogFile::unnamed(kind),
    })
}

/// Sets the topic that the user specified, if any.
fn with_topic(file: LogFile, args: &InputArgs) -> LogFile {
    match args.only_topic() {
        Some(topic) => LogFile { topic: Some(topic.to_owned()), ..file },
        None => file,
    }
}
