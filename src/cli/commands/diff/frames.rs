//! Reads a side from an input with frames, bodies or payloads.

use std::collections::HashSet;
use std::io;

use super::FrameNumbers;
use super::captures::side;
use super::conversation::Conversation;
use super::message::Compared;
use super::sides::{Reading, Sides};
use crate::cli::arguments::filter::MessageArgs;
use crate::cli::arguments::options::{InputArg, InputArgs};
use crate::cli::exit::{Error, input_first};
use crate::cli::inputs::capture_reader::{read_files, read_frames};
use crate::cli::inputs::dumps::{Dumps, NamedDump};
use crate::cli::inputs::selectors::{Selectors, Task};
use crate::cli::inputs::sources::{Input, make_segment};
use crate::cli::inputs::{FrameOptions, Inputs};
use crate::cli::terminal::streams::{say, written};
use kdissect::Sink;
use kdissect::capture::diagnosis::Diagnosis;
use kdissect::capture::{DiagnosisUse, FrameNeeds, FrameOrigin, Message, Needs, Note, TopicNames};
use kdissect::input::conversation::Reason;
use kdissect::input::frames::{NO_SIZE, Stated};
use kdissect::inspect::diff::Turn;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;

/// An input, and what the options mean for it.
pub struct FrameSide {
    dump: NamedDump,
    options: FrameOptions,
}

/// The first frame of an input, and the selected ones after it.
pub struct AllFrames {
    first: Compared,
    rest: Conversation,
    /// The numbers of the frames that a filter selects, if there is one.
    selected: Option<HashSet<u64>>,
}

pub fn miscounted(given: usize) -> Error {
    Error(format!(
        "expected two inputs to compare, found {given}; a single one must have two frames (see --help)"
    ))
}

/// Reads both sides from one input. Two dumps in it are a and b, unless `numbers` selects two of its frames.
pub fn one_input(
    reading: Reading<'_>,
    mut dumps: Dumps,
    numbers: Option<FrameNumbers>,
) -> Result<Sides, Error> {
    let FrameNumbers { a: first, b: second } = numbers.unwrap_or(FrameNumbers { a: 1, b: 1 });
    if dumps.parts.len() == 2 && first == second {
        let [a, b] =
            [0, 1].map(|side| FrameSide::new(reading, side, std::mem::take(&mut dumps.parts[side]), false));
        return match numbers {
            Some(_) => Ok(Sides::Pair(Box::new([a?.message(reading, first)?, b?.message(reading, second)?]))),
            None => Ok(both(a?.all(reading)?, b?.all(reading)?)),
        };
    }
    let both = dumps.joined();
    let a = FrameSide::new(reading, 0, both.clone(), false)?.message(reading, first)?;
    if first == second && (first, a.frames) != (1, 2) {
        return Err(match a.frames {
            ..=2 => miscounted(1),
            frames => Error(format!("{}: has {frames} frames; select two with --frame N,M", both.name)),
        });
    }
    let b = FrameSide::new(reading, 1, both, false)?
        .message(reading, if first == second { 2 } else { second })?;
    // The bytes after a may be b, and any others are reported once.
    let is_told = b.number == a.number + 1 && a.has_tail || a.stray_bytes == b.stray_bytes;
    let a = if is_told { Compared { stray_bytes: None, ..a } } else { a };
    Ok(Sides::Pair(Box::new([a, b].map(|one| Compared {
        name: format!("{}, frame {}", one.name, one.number),
        frames: 1,
        has_tail: false,
        ..one
    }))))
}

/// Two frames are a pair, and more are conversations.
pub fn both(a: AllFrames, b: AllFrames) -> Sides {
    if a.is_one_frame() && b.is_one_frame() {
        return Sides::Pair(Box::new([a.first, b.first]));
    }
    Sides::Conversations(Box::new([a.conversation(), b.conversation()]))
}

impl FrameSide {
    /// Decides which options describe the frames of side 0 or 1. Beside a capture, those that only it has are its own.
    pub fn new(
        reading: Reading<'_>,
        side: usize,
        mut dump: NamedDump,
        is_beside_capture: bool,
    ) -> Result<FrameSide, Error> {
        let (args, catalogue) = (reading.args, reading.decoder.catalogue());
        if args.input.input == InputArg::Auto && !args.part.is_some() {
            make_segment(&dump.name, &mut dump.bytes, true);
        }
        let mut messages: MessageArgs = args.input.messages();
        if let Some(version) = args.api_version_b.filter(|_| side == 1) {
            messages.api_version = vec![version];
        }
        if args.part.is_some() {
            let input = InputArgs { api_version: messages.api_version, ..args.input.clone() };
            let stated = args.part.stated(&input, catalogue)?;
            return Ok(FrameSide { dump, options: FrameOptions { stated, ..FrameOptions::default() } });
        }
        let mut others = args.common_filter();
        if is_beside_capture {
            (others.host, others.slower_than, others.from, others.to) = Default::default();
        }
        let filter = messages.filter(&others, catalogue)?;
        let selectors = Selectors {
            task: Task::Compare,
            messages: &messages,
            filter: &others,
            query: filter.query.as_ref(),
            has_related: false,
        };
        let mut inputs =
            Inputs { others: vec![Input::Frames(dump.clone().into_frames())], ..Inputs::default() };
        selectors.check(&inputs.kinds(false))?;
        let stated = Stated { no_size: args.input.no_size, ..Stated::default() };
        inputs.settle_frames(
            &selectors,
            FrameOptions { stated, filter: filter.clone(), first: others.first },
            catalogue,
        )?;
        Ok(FrameSide { dump, options: inputs.frame_options })
    }

    pub fn message(self, reading: Reading<'_>, number: usize) -> Result<Compared, Error> {
        let message = read(reading.decoder, &self.dump, self.options.stated.clone(), number, None)?;
        if self.selected(reading)?.is_some_and(|selected| !selected.contains(&message.number)) {
            return Err(Error(format!("{}: frame {number} does not match the filters", message.name)));
        }
        Ok(message)
    }

    pub fn all(self, reading: Reading<'_>) -> Result<AllFrames, Error> {
        let mut rest = Conversation::of_frames(self.dump.name.clone());
        let selected = self.selected(reading)?;
        let others = Some(Others { conversation: &mut rest, selected: selected.as_ref() });
        let first = read(reading.decoder, &self.dump, self.options.stated, 1, others)?;
        Ok(AllFrames { first, rest, selected })
    }

    fn selected(
        &self,
        Reading { args, decoder, account }: Reading<'_>,
    ) -> Result<Option<HashSet<u64>>, Error> {
        let FrameOptions { stated, filter, first } = &self.options;
        if *filter == Filter::default() && first.is_none() {
            return Ok(None);
        }
        let (reader, mut numbers) = (args.reader(decoder.catalogue(), filter, account)?, Numbers::default());
        written(
            read_frames(
                reader,
                vec![Input::Frames(self.dump.clone().into_frames())],
                stated.clone(),
                &mut numbers,
                account,
            )
            .1,
        )?;
        Ok(Some(numbers.0))
    }
}

impl AllFrames {
    fn has_first(&self) -> bool {
        self.selected.as_ref().is_none_or(|selected| selected.contains(&1))
    }

    pub fn is_one_frame(&self) -> bool {
        !self.first.is_one_of_several() && self.has_first()
    }

    pub fn first(self) -> Compared {
        self.first
    }

    pub fn conversation(self) -> Conversation {
        let has_first = self.has_first();
        self.rest.after(self.first, has_first)
    }
}

/// Collects the numbers of messages.
#[derive(Default)]
struct Numbers(HashSet<u64>);

impl Sink for Numbers {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        self.0.insert(message.number);
        Ok(())
    }
}

/// Returns the frame of an input with a number.
fn read(
    decoder: &Decoder<'_>,
    input: &NamedDump,
    stated: Stated,
    number: usize,
    others: Option<Others<'_>>,
) -> Result<Compared, Error> {
    let name = &input.name;
    let number = number as u64;
    // Only the frames that are compared are searched for mistakes.
    let numbers = if others.is_some() { Vec::new() } else { vec![number..=number] };
    let options = FrameOptions { stated, filter: Filter { numbers, ..Filter::default() }, first: None };
    let catalogue = decoder.catalogue();
    let mut picker = FramePicker { catalogue, number, picked: None, others, tail_len: None, flaw: None };
    let inputs = vec![Input::Frames(input.clone().into_frames())];
    let (outcome, result) = read_files((catalogue, decoder.limits), inputs, options, &mut picker);
    written(input_first(result)?)?;
    let FramePicker { picked, tail_len, flaw, .. } = picker;
    let stray_bytes = flaw.or(tail_len.map(|len| match len {
        1 => format!("{name}: frame {number} is followed by 1 stray byte, which is not a frame"),
        _ => {
            format!("{name}: frame {number} is followed by {len} stray bytes, which are not a complete frame")
        }
    }));
    let frames = outcome.messages as usize;
    let Some(message) = picked else {
        stray_bytes.iter().for_each(say);
        let holds = if frames == 1 { "1 frame".to_owned() } else { format!("{frames} frames") };
        return Err(Error(format!("{name}: no frame {number}: the input has {holds}")));
    };
    Ok(Compared { frames, has_tail: tail_len.is_some(), stray_bytes, ..message })
}

/// Takes the frame with a number out of an input.
struct FramePicker<'p> {
    catalogue: &'p Catalogue,
    number: u64,
    picked: Option<Compared>,
    others: Option<Others<'p>>,
    /// The length of the bytes after that frame, if they end the input and are not a frame.
    tail_len: Option<usize>,
    /// The note on bytes that are in no frame.
    flaw: Option<String>,
}

/// Where the other frames go.
struct Others<'o> {
    conversation: &'o mut Conversation,
    /// The numbers of the frames that a filter selects, if there is one.
    selected: Option<&'o HashSet<u64>>,
}

impl Sink for FramePicker<'_> {
    fn needs(&self) -> Needs {
        let frames = FrameNeeds { skips_summaries: true, ..FrameNeeds::default() };
        Needs { frames: Some(frames), diagnosis: Some(DiagnosisUse::Hint), ..Needs::default() }
    }

    fn see(&mut self, message: &Message<'_>, _: &TopicNames) {
        let Some(FrameOrigin { found, place, .. }) = message.origin else { return };
        let is_incomplete = found.reason == Reason::Nothing || !found.frame.is_whole();
        if message.number == self.number + 1 && place.is_last && is_incomplete && !message.tree.is_sound() {
            self.tail_len = Some(found.len);
        }
    }

    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        let Some(&FrameOrigin { input, found, number, .. }) = message.origin else { return Ok(()) };
        let is_size_unmentioned =
            found.is_unsized && !message.diagnosis.is_some_and(Diagnosis::is_explanation);
        let without_tree = |name| Compared {
            reason: found.reason.clone(),
            note: found.about_parts(self.catalogue).or(is_size_unmentioned.then(|| NO_SIZE.to_owned())),
            is_unsized: found.is_unsized,
            diagnosis: message.diagnosis.cloned().map(Box::new),
            ..Compared::new(name, number, found.frame, found.heading.clone())
        };
        if number == self.number {
            self.picked = Some(without_tree(input.to_owned()).with_tree(std::mem::take(message.tree)));
        } else if let Some(Others { conversation, selected }) = &mut self.others
            && self.tail_len.is_none()
            && selected.is_none_or(|selected| selected.contains(&number))
        {
            let own = without_tree(format!("{input}, frame {number}"));
            let turn = Turn::of(side(message), 0, None);
            // What is wrong with a frame can depend on the bytes around it, which are not kept.
            if message.tree.is_sound() && message.tree.payload().is_none() {
                conversation.add(own.undecoded(message.tree), turn);
            } else {
                conversation.add(own.with_tree(std::mem::take(message.tree)), turn);
            }
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.flaw = Some(note.to_string());
        Ok(())
    }
}
