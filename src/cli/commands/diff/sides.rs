//! Opens the inputs, and decides what is compared.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::slice;

use super::conversation::Conversation;
use super::frames::FrameSide;
use super::message::Compared;
use super::{DiffArgs, FrameNumbers, captures, frames, search};
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::FilterArgs;
use crate::cli::arguments::options::{InputArg, InputArgs};
use crate::cli::exit::Error;
use crate::cli::inputs::capture_reader::reader;
use crate::cli::inputs::dumps::{Origin, read_dumps};
use crate::cli::inputs::sources::{self, is_capture_file};
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::{CaptureInput, Reader};

/// What is compared.
pub enum Sides {
    Pair(Box<[Compared; 2]>),
    Conversations(Box<[Conversation; 2]>),
    /// A capture that may have both legs of a relay.
    Relay(CaptureInput),
}

/// What reading a side takes.
#[derive(Clone, Copy)]
pub struct Reading<'r> {
    pub args: &'r DiffArgs,
    pub decoder: &'r Decoder<'r>,
    pub account: &'r RunAccount,
}

pub fn read(args: &DiffArgs, decoder: &Decoder<'_>, account: &RunAccount) -> Result<Sides, Error> {
    let reading = Reading { args, decoder, account };
    let messages = args.frame.or(two_numbers("--message", &args.filter.message)?);
    let connections = Vec::from_iter(args.filter.connection.iter().map(|number| *number..=*number));
    let connections = two_numbers("--connection", &connections)?;
    if messages.is_some() && connections.is_some() {
        return Err(Error("--connection cannot be used with --message or --frame".to_owned()));
    }
    let mut origins = open(args, decoder.catalogue(), account)?.into_iter();
    match (origins.next(), origins.next()) {
        (Some(Origin::Capture(both)), None) => one_capture(reading, both, messages, connections),
        (Some(Origin::Dumps(both)), None) if connections.is_none() => {
            frames::one_input(reading, both, messages)
        }
        (Some(a), Some(b))
            if connections.is_none() || [&a, &b].iter().any(|one| matches!(one, Origin::Capture(_))) =>
        {
            two_inputs(reading, [a, b], messages, connections)
        }
        _ => Err(Error("--connection only applies to packet captures".to_owned())),
    }
}

fn two_numbers(option: &str, ranges: &[RangeInclusive<u64>]) -> Result<Option<FrameNumbers>, Error> {
    let number = |range: &RangeInclusive<u64>| {
        (range.start() == range.end() && *range.start() > 0).then_some(*range.start() as usize)
    };
    match Vec::from_iter(ranges.iter().map(number))[..] {
        [] => Ok(None),
        [Some(both)] => Ok(Some(FrameNumbers { a: both, b: both })),
        [Some(a), Some(b)] => Ok(Some(FrameNumbers { a, b })),
        _ => {
            Err(Error(format!("{option}: expected a number of 1 or more, or one for each side, such as 2,4")))
        }
    }
}

fn open(args: &DiffArgs, catalogue: &Catalogue, account: &RunAccount) -> Result<Vec<Origin>, Error> {
    let (input, filter) = (&args.input, &args.filter);
    let texts = input.hex.len() + input.base64.len();
    if args.files.iter().filter(|file| file.as_os_str() == "-").count() == 2 {
        return Err(Error("standard input can only be used for one of the two inputs".to_owned()));
    }
    if !(1..=2).contains(&(args.files.len() + texts)) {
        return Err(frames::miscounted(args.files.len() + texts));
    }
    let describes_frames =
        args.part.is_some() || input.no_size || !matches!(input.input, InputArg::Auto | InputArg::Capture);
    // A pipe that can be either is read whole, which a large capture need not be.
    let describes_capture = input.input == InputArg::Capture
        || texts == 0
            && args.files.len() == 1
            && !(filter.connection.is_empty() && filter.port.is_empty() && filter.keylog.is_empty());
    let is_capture = |file: &PathBuf| !describes_frames && (describes_capture || is_capture_file(file));
    let of_file = InputArgs::default().with_part(args.part.part(input, catalogue)?.as_ref(), catalogue);
    let mut origins = Vec::new();
    for file in &args.files {
        if is_capture(file) {
            origins
                .extend(sources::captures(slice::from_ref(file), account)?.into_iter().map(Origin::Capture));
        } else {
            origins.extend(read_dumps(slice::from_ref(file), &of_file, account)?);
        }
    }
    if texts > 0 {
        origins.extend(read_dumps(&[], input, account)?);
    }
    if origins.len() > 2 { Err(frames::miscounted(origins.len())) } else { Ok(origins) }
}

fn one_capture(
    reading: Reading<'_>,
    capture: CaptureInput,
    messages: Option<FrameNumbers>,
    connections: Option<FrameNumbers>,
) -> Result<Sides, Error> {
    let Some(FrameNumbers { a, b }) = messages.or(connections) else { return Ok(Sides::Relay(capture)) };
    if a == b {
        let option = if messages.is_some() { "--message" } else { "--connection" };
        return Err(Error(format!(
            "{option}: expected one capture and two different numbers, or two captures"
        )));
    }
    let numbers = [a as u64, b as u64];
    Ok(match messages {
        Some(_) => Sides::Pair(Box::new(captures::messages(reading, capture, numbers)?)),
        None => Sides::Conversations(Box::new(captures::conversations(reading, capture, numbers.map(Some))?)),
    })
}

fn two_inputs(
    reading: Reading<'_>,
    [a, b]: [Origin; 2],
    messages: Option<FrameNumbers>,
    connections: Option<FrameNumbers>,
) -> Result<Sides, Error> {
    let is_beside_capture = [&a, &b].iter().any(|origin| matches!(origin, Origin::Capture(_)));
    let open = |side: usize, origin: Origin| match origin {
        Origin::Capture(capture) => Ok(Input::Capture(capture)),
        Origin::Dumps(dumps) => {
            FrameSide::new(reading, side, dumps.joined(), is_beside_capture).map(Box::new).map(Input::Frames)
        }
    };
    let [a, b] = [open(0, a)?, open(1, b)?];
    if let Some(numbers) = messages {
        return Ok(Sides::Pair(Box::new([a.message(reading, numbers.a)?, b.message(reading, numbers.b)?])));
    }
    let [in_a, in_b] =
        [connections.map(|numbers| numbers.a as u64), connections.map(|numbers| numbers.b as u64)];
    let [a, b] = [a.scan(reading)?, b.scan(reading)?];
    Ok(match (a, b) {
        (Scanned::Frames(a), Scanned::Frames(b)) => frames::both(*a, *b),
        (Scanned::Frames(frames), Scanned::Capture(capture)) if frames.is_one_frame() => {
            let frame = frames.first();
            let found = search::most_similar(reading, &frame, capture, in_b)?;
            Sides::Pair(Box::new([frame, found]))
        }
        (Scanned::Capture(capture), Scanned::Frames(frames)) if frames.is_one_frame() => {
            let frame = frames.first();
            Sides::Pair(Box::new([search::most_similar(reading, &frame, capture, in_a)?, frame]))
        }
        (a, b) => {
            Sides::Conversations(Box::new([a.conversation(reading, in_a)?, b.conversation(reading, in_b)?]))
        }
    })
}

enum Input {
    Frames(Box<FrameSide>),
    Capture(CaptureInput),
}

/// An input of which it is known whether it has a single frame.
enum Scanned {
    Frames(Box<frames::AllFrames>),
    Capture(CaptureInput),
}

impl Input {
    fn message(self, reading: Reading<'_>, number: usize) -> Result<Compared, Error> {
        match self {
            Input::Frames(frames) => frames.message(reading, number),
            Input::Capture(capture) => {
                captures::messages(reading, capture, [number as u64]).map(|[only]| only)
            }
        }
    }

    fn scan(self, reading: Reading<'_>) -> Result<Scanned, Error> {
        match self {
            Input::Frames(frames) => frames.all(reading).map(Box::new).map(Scanned::Frames),
            Input::Capture(capture) => Ok(Scanned::Capture(capture)),
        }
    }
}

impl Scanned {
    fn conversation(self, reading: Reading<'_>, connection: Option<u64>) -> Result<Conversation, Error> {
        match self {
            Scanned::Frames(frames) => Ok(frames.conversation()),
            Scanned::Capture(capture) => {
                captures::conversations(reading, capture, [connection]).map(|[only]| only)
            }
        }
    }
}

impl DiffArgs {
    /// The options that select messages on both sides.
    pub(super) fn common_filter(&self) -> FilterArgs {
        FilterArgs { message: Vec::new(), connection: Vec::new(), ..self.filter.clone() }
    }

    pub(super) fn filter(&self, catalogue: &Catalogue) -> Result<Filter, Error> {
        self.input.messages().filter(&self.common_filter(), catalogue)
    }

    /// A reader of a capture, for the messages that a filter selects.
    pub(super) fn reader<'c>(
        &self,
        catalogue: &'c Catalogue,
        filter: &Filter,
        account: &RunAccount,
    ) -> Result<Reader<'c>, Error> {
        let reader = reader(catalogue, &self.filter, account)?;
        Ok(reader.shows_secrets(self.show_secrets).filter(filter).first(self.filter.first))
    }
}
