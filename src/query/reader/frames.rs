//! Takes frames outside of captures through the filter to a sink.

use std::io;

use super::name_search::NameSource;
use super::selected::{Selected, Selection};
use super::{Outcome, Reader};
use crate::capture::{Note, Sink};
use crate::input::conversation::Reason;
use crate::input::frame_stream::FrameStream;
use crate::input::frames::{LOST, NO_SIZE, Stated};
use crate::query::expression::Basis;
use crate::query::frames::{FrameInput, FrameReader, InputEnd, Next};

#[doc(hidden)]
impl<'d> Reader<'d> {
    /// Reads inputs with frames as one conversation. If the sink fails, the outcome is that of the part before.
    pub fn read_frames(
        mut self,
        inputs: Vec<FrameInput>,
        stated: Stated,
        sink: &mut (dyn Sink + Send),
    ) -> (Outcome, io::Result<()>) {
        let mut reader = self.frame_reader(stated);
        let search = self.needed_names(sink).map(|needed| {
            let previews = inputs.iter().map(FrameInput::preview).collect();
            self.name_search(NameSource::Frames(Box::new(reader.for_preview()), previews), needed)
        });
        *reader.topic_names() = self.settings.topic_names(self.catalogue);
        let Reader { catalogue, settings, filter, columns, first, .. } = self;
        let mut selection = Selection::new(filter, &columns, first, Basis::new(catalogue, &settings.budget));
        selection.prepare_for(sink.needs());
        selection.search_names(search);
        let mut selected = selection.before(sink);
        let mut messages = 0;
        let mut failed_inputs = 0;
        // Each line of a text can be an input of its own.
        let mut has_told_of_size = false;
        for input in inputs {
            if selected.is_done() {
                break;
            }
            let (name, stream) = input.open(&settings.budget);
            if let Err(reason) =
                pass_on(&mut reader, &name, stream, &mut selected, &mut messages, &mut has_told_of_size)
            {
                failed_inputs += 1;
                selected.tell(&Note::failure(&name, reason));
            }
        }
        let result = selected.finish();
        (Outcome { failed_inputs, ..selection.outcome(messages) }, result)
    }

    /// Begins a conversation whose inputs the caller passes one by one. The filter is not applied.
    pub fn frame_reader(&self, stated: Stated) -> FrameReader<'d> {
        FrameReader::new(self.catalogue, self.settings.limits, stated, &self.settings.budget)
    }
}

/// Passes on the messages of an input, and adds them to `count`. The error says why it was not read to its end.
fn pass_on(
    reader: &mut FrameReader<'_>,
    name: &str,
    stream: FrameStream<impl io::Read>,
    selected: &mut Selected<'_, '_>,
    count: &mut u64,
    has_told_of_size: &mut bool,
) -> Result<(), String> {
    let end = reader.read(stream, |mut frame| {
        let found = &frame.found;
        let about_parts = found.about_parts(frame.decoder.catalogue());
        if found.reason == Reason::Part && found.heading.api_key.is_none() {
            let what = about_parts.unwrap_or_else(|| "a payload".to_owned());
            return Err(format!("{what}; it has no message, but `kdissect FILE` shows it"));
        }
        let tells_of_size = found.is_unsized && !*has_told_of_size;
        *has_told_of_size |= found.is_unsized;
        if let Some(text) = about_parts.or(tells_of_size.then(|| NO_SIZE.to_owned())) {
            selected.tell(&Note::new(format!("{name}: {text}")));
        }
        *count += 1;
        let (mut message, names) = frame.message();
        // The selection keeps the first error.
        _ = selected.message(&mut message, names);
        Ok(if selected.is_done() { Next::Stop } else { Next::Message })
    })?;
    match end {
        InputEnd::Done => Ok(()),
        InputEnd::Lost => Err(LOST.to_owned()),
        InputEnd::Stray(stray) => Err(stray.to_string()),
        InputEnd::Unreadable(error) => Err(error.to_string()),
    }
}
