//! Puts the first problem of a short input on the first screen, even if it is in a later frame.

use std::io::{self, Write};

use super::Presenter;
use crate::cli::exit::Outcome;
use crate::cli::inputs::sources::{Input, SHORT};
use crate::cli::inputs::{FrameOptions, Inputs};
use kdissect::capture::diagnosis::{Diagnosis, Hints};
use kdissect::input::frames::Identified;
use kdissect::protocol::decode::Frame;
use kdissect::protocol::tree::Tree;
use kdissect::query::Filter;
use kdissect::query::frames::{FrameReader, Next, NumberedFrame};
use kdissect::support::budget::Budget;

/// What a first pass over the frames has found.
#[derive(Default)]
struct Survey {
    frames: u64,
    malformed: u64,
    /// The number of frames that lack their size field, and nothing else.
    only_unsized: u64,
    first: Option<FirstProblem>,
}

struct FirstProblem {
    /// The number of its frame among those of all inputs.
    number: u64,
    /// Its diagnosis. Empty for the first frame, which opens with that anyway.
    block: Vec<u8>,
}

impl Presenter<'_> {
    /// Writes the number of malformed frames and the first diagnosis. Returns the number of the frame with that diagnosis.
    pub(super) fn open_with_problem(&mut self, inputs: &Inputs) -> io::Result<Option<u64>> {
        let FrameOptions { filter, first, .. } = &inputs.frame_options;
        let shows_all = *filter == Filter::default() && first.is_none() && self.at.is_none();
        if !shows_all || !self.printer.has_blocks() || self.args.output.repair.is_some() || !are_short(inputs)
        {
            return Ok(None);
        }
        let Survey { frames: frames @ 2.., malformed, only_unsized, first: Some(first) } =
            self.survey(inputs)?
        else {
            return Ok(None);
        };
        let summary = match malformed {
            _ if only_unsized == frames => {
                format!("all {frames} frames lack their size field, and are otherwise valid")
            }
            1 => format!("1 of {frames} frames is malformed: frame {}", first.number),
            _ => format!("{malformed} of {frames} frames are malformed; the first is frame {}", first.number),
        };
        // The reader may leave the pager before that frame.
        self.outcome = Outcome::Malformed;
        self.printer.caption(&mut self.out, &summary)?;
        self.out.write_all(&first.block)?;
        Ok(if first.block.is_empty() { None } else { Some(first.number) })
    }

    fn survey(&self, inputs: &Inputs) -> io::Result<Survey> {
        let stated = inputs.frame_options.stated.clone();
        let mut reader = FrameReader::new(self.printer.catalogue, self.limits(), stated, &Budget::default());
        let mut survey = Survey::default();
        for input in inputs.others.iter().filter_map(Input::frames) {
            // The run reports how the input ends.
            _ = reader.read(input.preview(), |NumberedFrame { number, found, tree, .. }| {
                if !found.is_rest && (!tree.is_sound() || found.is_unsized) {
                    survey.malformed += 1;
                    survey.only_unsized += u64::from(tree.is_sound());
                    if survey.first.is_none() {
                        let block =
                            if number > 1 { self.block_of(&input.name, &found, tree)? } else { Vec::new() };
                        survey.first = Some(FirstProblem { number, block });
                    }
                }
                io::Result::Ok(Next::Message)
            })?;
        }
        Ok(Survey { frames: reader.count(), ..survey })
    }

    /// The diagnosis of a frame, after the notes that say what it rests on.
    fn block_of(&self, name: &str, found: &Identified<'_>, tree: &Tree) -> io::Result<Vec<u8>> {
        let diagnosis =
            Hints::default().diagnose_frame(self.printer.catalogue, &found.suspect(tree), found.is_unsized);
        let is_confirmed = diagnosis.as_ref().is_some_and(Diagnosis::is_confident);
        let view = self.printer.view(tree, found.frame, &found.heading).with_diagnosis(diagnosis.as_ref());
        let mut block = Vec::new();
        for note in found.notes(self.printer.catalogue, is_confirmed) {
            self.printer.note(&mut block, &note)?;
        }
        self.printer.diagnosis(&mut block, view, name)?;
        Ok(block)
    }
}

/// Whether all inputs are short and in memory, and may have more than one frame.
fn are_short(all: &Inputs) -> bool {
    let mut inputs = Vec::new();
    for input in &all.others {
        match input {
            Input::Frames(frames) if frames.titles.is_empty() => inputs.push(&frames.begun[..]),
            Input::Frames(_) | Input::Log(_) => return false,
        }
    }
    let is_one_frame = matches!(inputs[..], [bytes] if Frame { bytes, sized: true }.is_whole());
    let len: usize = inputs.iter().map(|bytes| bytes.len()).sum();
    len < SHORT && !all.has_packets() && !is_one_frame
}
