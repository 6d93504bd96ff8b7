//! Shows the bytes that were skipped before a valid frame.

use std::io;

use super::Presenter;
use kdissect::capture::diagnosis::Diagnosis;
use kdissect::capture::{FrameOrigin, Message};
use kdissect::render::printer::{AboutFrame, Form, SKIPPED_BYTES};

impl Presenter<'_> {
    /// Shows skipped bytes if `is_wanted`, and reports them in any case. `headline` says where they are.
    pub(super) fn skipped(
        &mut self,
        bytes: &Message<'_>,
        origin: &FrameOrigin<'_>,
        headline: &str,
        is_wanted: bool,
    ) -> io::Result<()> {
        self.set_malformed();
        let printer = self.printer;
        if self.args.output.repair.is_some() {
            return self.remark(origin.input, &format!("{headline}; --repair leaves the skipped bytes out"));
        }
        // These formats have nothing but messages.
        let has_no_place =
            matches!(printer.form, Form::Json | Form::Nodes | Form::Svg) || printer.is_outline();
        let is_one_line = origin.found.is_padding() && !self.gives_bytes() && !printer.is_dump();
        if !is_wanted || has_no_place || is_one_line || self.at.is_some() {
            return self.remark(origin.input, headline);
        }
        let view = printer.view(bytes.tree, bytes.frame, bytes.heading).with_number(bytes.number);
        if !printer.has_blocks() {
            let about = AboutFrame {
                is_first: self.is_first(),
                title: Some(SKIPPED_BYTES.to_owned()),
                doubts: vec![headline.to_owned()],
                is_leftover: true,
                ..AboutFrame::default()
            };
            self.remark(origin.input, headline)?;
            return printer.frame(&mut self.out, view, &about);
        }
        let diagnosis =
            Diagnosis::of_skipped(headline, origin.place.offset, bytes.frame.bytes.len(), origin.number == 0);
        let view = view.with_diagnosis(Some(&diagnosis));
        if self.shown > 0 {
            printer.begin_input(&mut self.out, false)?;
        }
        if let Some(note) = printer.note_on_secrets(bytes.tree) {
            printer.note(&mut self.out, note)?;
        }
        printer.diagnosis(&mut self.out, view, origin.input)?;
        let is_on_screen = self.headline(view, origin.input).is_none();
        if is_on_screen { Ok(()) } else { self.remark(origin.input, headline) }
    }
}
