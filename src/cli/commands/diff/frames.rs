//! Reads the two sides from inputs with frames, bodies or payloads.

use std::convert::Infallible;

use super::conversation::Conversation;
use super::message::Message;
use super::{DiffArgs, FrameNumbers, Sides};
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::{InputArg, InputArgs};
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::inputs::dumps::{Dumps, NamedDump, read_dumps};
use crate::cli::inputs::sources::make_segment;
use crate::cli::terminal::streams::say;
use kdissect::input::conversation::Reason;
use kdissect::input::frames::{LOST, NO_SIZE, Stated};
use kdissect::inspect::matching::repair::Suspect;
use kdissect::protocol::decode::Decoder;
use kdissect::query::frames::{FrameReader, InputEnd, Next, NumberedFrame};
use kdissect::render::message::repair::Hints;

pub fn read_sides(args: &DiffArgs, decoder: &Decoder<'_>, account: &RunAccount) -> Result<Sides, Error> {
    let catalogue = decoder.catalogue();
    let frame = args.frame.unwrap_or(FrameNumbers { a: 1, b: 1 });
    let given = args.files.len() + args.input.hex.len() + args.input.base64.len();
    let miscounted = || {
        Error(format!(
            "expected two inputs to compare, found {given}; a single one must have two frames (see --help)"
        ))
    };
    if args.files.iter().filter(|file| file.as_os_str() == "-").count() == 2 {
        return Err(Error("standard input can only be used for one of the two inputs".to_owned()));
    }
    if !(1..=2).contains(&given) {
        return Err(miscounted());
    }
    let mut inputs = sides(read_dumps(&args.files, &args.input, account)?, frame);
    if args.input.input == InputArg::Auto && !args.part.is_some() {
        for input in &mut inputs {
            make_segment(&input.name, &mut input.bytes, true);
        }
    }
    let stated = args.part.stated(&args.input, catalogue)?;
    let mut stated_b = stated.clone();
    if let Some(version) = args.api_version_b {
        let (api, response) = (args.input.api.clone(), args.input.response);
        let of_b = InputArgs { api, api_version: vec![version], response, ..InputArgs::default() };
        stated_b = Stated { no_size: stated.no_size, ..args.part.stated(&of_b, catalogue)? };
    }
    let FrameNumbers { a: first, b: second } = frame;
    let pair = match &inputs[..] {
        [a, b] => {
            let mut a_rest = Conversation::of_frames(a.name.clone());
            let mut b_rest = Conversation::of_frames(b.name.clone());
            let wants_all = args.frame.is_none();
            let a = read(decoder, a, stated, first, wants_all.then_some(&mut a_rest))?;
            let b = read(decoder, b, stated_b, second, wants_all.then_some(&mut b_rest))?;
            if wants_all && (a.is_one_of_several() || b.is_one_of_several()) {
                return Ok(Sides::Conversations(Box::new([a_rest.after(a), b_rest.after(b)])));
            }
            [a, b]
        }
        [both] => {
            let a = read(decoder, both, stated, first, None)?;
            if first == second && (first, a.frames) != (1, 2) {
                return Err(match a.frames {
                    ..=2 => miscounted(),
                    frames => {
                        Error(format!("{}: has {frames} frames; select two with --frame N,M", both.name))
                    }
                });
            }
            let b = read(decoder, both, stated_b, if first == second { 2 } else { second }, None)?;
            // The bytes after a may be b, and any others are reported once.
            let is_told = b.number == a.number + 1 && a.has_tail || a.stray_bytes == b.stray_bytes;
            let a = if is_told { Message { stray_bytes: None, ..a } } else { a };
            [a, b].map(|one| Message {
                name: format!("{}, frame {}", one.name, one.number),
                frames: 1,
                has_tail: false,
                ..one
            })
        }
        _ => return Err(miscounted()),
    };
    Ok(Sides::Pair(Box::new(pair)))
}

/// The bytes of a and b, or those that contain both. Two dumps in the only input are a and b, unless `--frame`
/// selects two of its frames.
fn sides(mut inputs: Vec<Dumps>, frame: FrameNumbers) -> Vec<NamedDump> {
    match &inputs[..] {
        [only] if only.parts.len() == 2 && frame.a == frame.b => inputs.remove(0).parts,
        _ => inputs.into_iter().map(Dumps::joined).collect(),
    }
}

/// Returns the frame of an input with a number. Those after it are added to `rest`, if they are wanted.
fn read(
    decoder: &Decoder<'_>,
    input: &NamedDump,
    stated: Stated,
    number: usize,
    mut rest: Option<&mut Conversation>,
) -> Result<Message, Error> {
    let mut reader = FrameReader::new(decoder.catalogue(), decoder.limits, stated, budget::get());
    let (name, stream) = input.clone().into_frames().open(budget::get());
    let mut hints = Hints::default();
    let mut message = None;
    let mut tail_len = None;
    let Ok(end) = reader.read(stream, |frame| {
        let is_incomplete = frame.found.reason == Reason::Nothing || !frame.found.frame.is_whole();
        let is_tail = frame.place.is_last && is_incomplete && !frame.tree.is_sound();
        if frame.number == number as u64 {
            let own = message_of(&name, &frame, &mut hints);
            message = Some(Message { tree: std::mem::take(frame.tree), ..own });
        } else if is_tail && frame.number == number as u64 + 1 {
            tail_len = Some(frame.found.len);
        } else if let Some(rest) = &mut rest {
            let name = format!("{name}, frame {}", frame.number);
            let own = message_of(&name, &frame, &mut hints);
            // What is wrong with a frame can depend on the bytes around it, which are not kept.
            if frame.tree.is_sound() && frame.tree.payload().is_none() {
                rest.add(own.undecoded(frame.tree));
            } else {
                rest.add(Message { tree: std::mem::take(frame.tree), ..own });
            }
        }
        Ok::<_, Infallible>(Next::Message)
    });
    let stray_bytes = match end {
        InputEnd::Done => tail_len.map(|len| match len {
            1 => format!("frame {number} is followed by 1 stray byte, which is not a frame"),
            _ => format!("frame {number} is followed by {len} stray bytes, which are not a complete frame"),
        }),
        InputEnd::Lost => Some(LOST.to_owned()),
        InputEnd::Stray(stray) => Some(stray.to_string()),
        InputEnd::Unreadable(error) => return Err(Error(format!("{name}: {error}"))),
    };
    let stray_bytes = stray_bytes.map(|text| format!("{name}: {text}"));
    let frames = reader.count() as usize;
    let Some(message) = message else {
        stray_bytes.iter().for_each(say);
        let holds = if frames == 1 { "1 frame".to_owned() } else { format!("{frames} frames") };
        return Err(Error(format!("{name}: no frame {number}: the input has {holds}")));
    };
    Ok(Message { frames, has_tail: tail_len.is_some(), stray_bytes, ..message })
}

/// A frame without its tree.
fn message_of(name: &str, frame: &NumberedFrame<'_, '_>, hints: &mut Hints) -> Message {
    let catalogue = frame.decoder.catalogue();
    let found = &frame.found;
    let note = found.about_parts(catalogue).or(found.is_unsized.then(|| NO_SIZE.to_owned()));
    let suspect = Suspect { topic: frame.decoder.topic, ..found.suspect(frame.tree) };
    let diagnosis = hints.diagnose_frame(catalogue, &suspect, found.is_unsized).map(Box::new);
    let message = Message::new(name.to_owned(), frame.number, found.frame, found.heading.clone());
    Message { reason: found.reason.clone(), note, diagnosis, ..message }
}
