//! The diagnosis with which a malformed message opens: the cause, its bytes, the corrected bytes and the symptom.
//!
//! ```text
//! error: the length of GroupId at 0x0010 is 16, but should be 6
//!     --> bad.bin: HeartbeatRequest v0, GroupId
//!      |
//! 0010 | 00 10 6f 72 64 65 72 73 00 00 00 07 00 03 6d 2d  ..orders......m-
//!      | ^^^^^ 16
//!      |
//! help: write 6
//!      |
//! 0010 | 00 06 6f 72 64 65 72 73 00 00 00 07 00 03 6d 2d  ..orders......m-
//!      | ~~~~~ then GroupId is "orders"
//!      |
//!      = note: as written, GroupId at 0x0010: length 16 exceeds the 15 bytes left
//!      = help: --repair applies this correction
//! ```
//!
//! It has the look of rustc's errors. Their renderer, `annotate-snippets`, can only put line numbers in the gutter.

mod excerpt;

use std::io::{self, Write};
use std::ops::Range;

pub use excerpt::wrapped;
use excerpt::{Excerpt, Sheet};

use crate::capture::diagnosis::{Diagnosis, Fault, Hints, MAX_RIVALS, NoRepair, Repair, Symptom};
use crate::inspect::matching::repair::{Cause, Circumstances, Difference, Extent, Suspect};
use crate::protocol::layout::builtin;
use crate::protocol::schema::Direction;
use crate::render::View;
use crate::render::printer::Form;
use crate::render::theme::{Role, Text, Theme};

/// The width of the block where there is no terminal.
const WIDTH: usize = 100;
/// The rows of a small terminal that are left below the heading of a captured message.
const SCREEN: usize = 20;
/// The maximum number of mistakes that are shown with their bytes.
const MAX_FAULTS: usize = 6;

/// The diagnosis of a message, with what it takes to show it.
#[derive(Clone, Copy)]
pub struct Block<'b> {
    view: View<'b>,
    diagnosis: &'b Diagnosis,
    /// Where the message is from, if the reader is a user of the program, who can ask for the repair.
    source: Option<&'b str>,
    /// Whether it does without spacing, and shows only the first place at which another version differs.
    is_compact: bool,
}

impl<'b> Block<'b> {
    /// The block of a view, if it has a diagnosis. A well-formed message has one only if the cause of its flaw is known.
    pub fn of(view: View<'b>) -> Option<Block<'b>> {
        let diagnosis = view.diagnosis?;
        let is_stopped = diagnosis.symptom.is_some() && !view.tree.is_sound();
        (diagnosis.is_explanation() || is_stopped).then_some(Block {
            view,
            diagnosis,
            source: None,
            is_compact: false,
        })
    }

    /// The block for a rule that a well-formed message breaks.
    pub fn of_violation(view: View<'b>, diagnosis: &'b Diagnosis) -> Block<'b> {
        Block { view, diagnosis, source: None, is_compact: false }
    }

    /// The block for a user of the program, with the name of the input.
    pub fn in_input(self, source: &'b str) -> Block<'b> {
        Block { source: Some(source), ..self }
    }

    /// The first cause in one line, with its severity.
    pub fn summary(&self) -> String {
        let severity = self.severity().1;
        match self.diagnosis.repair.as_ref().map(|repair| &repair.faults[..]) {
            Ok([first, others @ ..]) if !others.is_empty() => {
                format!("{severity} {} (first of {} mistakes)", first.sentence, 1 + others.len())
            }
            _ => format!("{severity} {}", self.diagnosis.cause()),
        }
    }

    /// Its first line, for standard error. If the output lacks the block, the other mistakes follow.
    pub fn headline(&self, is_shown: bool) -> String {
        let severity = self.severity().1;
        let doubt = if self.diagnosis.is_confident() { "" } else { " (a guess)" };
        match (&self.diagnosis.repair, &self.diagnosis.symptom) {
            (Err(_), Some(Symptom { place, text, .. })) => format!("{place}: {severity} {text}"),
            _ if is_shown => format!("{}{doubt}", self.summary()),
            _ => format!("{severity} {}{doubt}", self.diagnosis.cause()),
        }
    }

    /// Writes the block and an empty line.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn write(&self, out: &mut dyn Write, theme: &Theme) -> io::Result<()> {
        let mut sheet = Sheet { text: Text::new(), theme, width: theme.width().unwrap_or(WIDTH), gutter: 4 };
        match (&self.diagnosis.repair, &self.diagnosis.symptom) {
            _ if self.diagnosis.reference.is_some() => self.reference(&mut sheet),
            (Ok(repair), _) => self.mistakes(&mut sheet, repair),
            (Err(_), Some(symptom)) => self.stop(&mut sheet, symptom),
            (Err(_), None) => return Ok(()),
        }
        if !self.is_compact && sheet.text.rows().count() > SCREEN {
            return Block { is_compact: true, ..*self }.write(out, theme);
        }
        sheet.text.push(b'\n');
        theme.write(out, &sheet.text)
    }

    /// A flaw in a payload, in the numbers of a batch or in a correlation id leaves the message well-formed.
    fn severity(&self) -> (Role, &'static str) {
        let is_framed = self.view.frame.sized || self.diagnosis.symptom.is_some();
        if self.view.tree.is_sound() && is_framed {
            (Role::Note, "warning:")
        } else {
            (Role::Diagnostic, "error:")
        }
    }

    /// The name and the version of the message.
    fn name(&self) -> String {
        let View { tree, heading, .. } = self.view;
        let name = &tree.field_of(&tree.nodes[0]).name;
        heading.api_version.map_or_else(|| name.to_string(), |version| format!("{name} v{version}"))
    }

    /// Writes the cause, and the place that it is about.
    fn heading(&self, sheet: &mut Sheet<'_>, cause: &str, place: &str) {
        sheet.paragraph(0, self.severity(), cause, Some(Role::Heading));
        let place = match self.source {
            Some(source) => format!("{source}: {place}"),
            None => place.to_owned(),
        };
        sheet.paragraph(sheet.gutter, (Role::Location, "-->"), &place, None);
    }

    /// Names a flaw that has been shown before.
    fn reference(&self, sheet: &mut Sheet<'_>) {
        sheet.paragraph(0, self.severity(), &self.diagnosis.cause(), Some(Role::Heading));
        remark(sheet, "= note:", self.diagnosis.reference.as_deref().unwrap_or_default());
        if let (false, Some(hint)) = (self.diagnosis.is_explanation(), self.diagnosis.words()) {
            remark(sheet, "= help:", &hint);
        }
    }

    fn mistakes(&self, sheet: &mut Sheet<'_>, repair: &Repair) {
        let count = repair.faults.len();
        for (index, fault) in repair.faults.iter().enumerate().take(MAX_FAULTS) {
            if index > 0 {
                sheet.text.push(b'\n');
            }
            self.mistake(sheet, repair, fault, index + 1 == count);
        }
        sheet.spacer();
        for fault in repair.faults.iter().skip(MAX_FAULTS) {
            remark(sheet, "= also:", &fault.sentence.to_string());
        }
        let rivals = self.diagnosis.rivals.iter().map(|rival| rival.cause_beside(repair));
        for other in repair.other_causes.iter().cloned().chain(rivals).take(MAX_RIVALS) {
            remark(sheet, "= or:", &other);
        }
        for text in &self.diagnosis.remarks {
            remark(sheet, "= note:", text);
        }
        if let Some(Symptom { place, text, .. }) = &self.diagnosis.symptom {
            let field = place.strip_prefix(&format!("{}: ", self.name())).unwrap_or(place);
            // The path of the mistake has been given.
            let outer = repair.faults.first().and_then(|fault| fault.path.rsplit_once('.'));
            let field =
                outer.and_then(|(outer, _)| field.strip_prefix(outer)?.strip_prefix('.')).unwrap_or(field);
            remark(sheet, "= note:", &format!("as written, {field}: {text}"));
        }
        if self.view.heading.direction == Direction::Request
            && !self.view.tree.is_sound()
            && self.view.tree.only_trailing(&[]).is_some()
        {
            remark(sheet, "= note:", "Kafka ignores bytes after the body of a request");
        }
        if self.source.is_some() {
            let what =
                if count > 1 { format!("these {count} corrections") } else { "this correction".to_owned() };
            let offer = if repair.is_sure { "--repair applies" } else { "a guess; --repair=guess applies" };
            remark(sheet, "= help:", &format!("{offer} {what}"));
        }
    }

    fn mistake(&self, sheet: &mut Sheet<'_>, repair: &Repair, fault: &Fault, is_last: bool) {
        let mut excerpts = self.excerpts(repair, fault);
        sheet.gutter = excerpts.iter().flatten().map(Excerpt::gutter).max().unwrap_or(sheet.gutter);
        let place =
            if fault.path.is_empty() { self.name() } else { format!("{}, {}", self.name(), fault.path) };
        self.heading(sheet, &fault.sentence.to_string(), &place);
        if let Some([wrong, right]) = &mut excerpts {
            if is_last && let Some(consequence) = &repair.consequence {
                right.label = format!("then {consequence}");
            }
            sheet.spacer();
            sheet.quote(wrong);
        }
        // Several mistakes should fit on a screen too.
        let is_spacious = repair.faults.len() == 1 && !self.is_compact;
        if is_spacious {
            sheet.spacer();
        }
        let new_size = if is_last { self.new_size(repair) } else { None };
        let help = match new_size {
            Some(size) => format!("{}, and change the size field to {size}", fault.help),
            None => fault.help.clone(),
        };
        sheet.paragraph(0, (Role::Added, "help:"), &help, None);
        if let Some([_, right]) = &excerpts {
            if is_spacious {
                sheet.spacer();
            }
            sheet.quote(right);
        }
    }

    /// The size of the corrected frame, if the corrections of its fields change it.
    fn new_size(&self, repair: &Repair) -> Option<i32> {
        let View { frame, tree, .. } = self.view;
        let is_resized = repair.repaired.bytes.len() != repair.written.len();
        let size = repair.repaired.frame().size().filter(|size| Some(*size) != frame.size())?;
        (frame.sized && is_resized && !tree.hides_size()).then_some(size)
    }

    /// The bytes of a mistake as they are, and as they should be. A habit is shown where it begins.
    fn excerpts<'r>(&self, repair: &'r Repair, fault: &Fault) -> Option<[Excerpt<'r>; 2]> {
        let first = fault.occurrences.first()?;
        let near =
            fault.occurrences.iter().filter(|other| other.written.packed_at == first.written.packed_at);
        let unpacked = first
            .written
            .packed_at
            .map(|at| repair.repaired.unpacked.iter().find(|data| data.written_at == at));
        let [in_written, in_meant] = repair.hidden(self.view.show_secrets);
        let excerpt = |bytes: &'r [u8], codec: Option<&'static str>, hidden: &[Range<usize>], role| {
            // Nothing says where a secret is in the bytes that only the search has decompressed.
            let all = 0..bytes.len();
            let hidden = if codec.is_some() && !hidden.is_empty() { vec![all] } else { hidden.to_vec() };
            let wanted = if first.cause == Cause::Version && !self.is_compact { usize::MAX } else { 1 };
            Excerpt { bytes, codec, hidden, marked: Vec::new(), wanted, role, label: String::new() }
        };
        let mut wrong = excerpt(&repair.written, None, in_written, self.severity().0);
        let mut right = excerpt(&repair.repaired.bytes, None, in_meant, Role::Added);
        if let Some(data) = unpacked {
            let data = data?;
            wrong = excerpt(&data.written, Some(data.codec), in_written, wrong.role);
            if first.meant.packed_at.is_some() {
                right = excerpt(&data.meant, Some(data.codec), in_meant, right.role);
            }
        }
        wrong.label.clone_from(&fault.label);
        wrong.marked = near.clone().map(|next| (next.written.range(), b'^')).collect();
        right.marked = near.map(|next| (next.meant.range(), sign_of(next))).collect();
        Some([wrong, right])
    }

    /// Shows where the decoder has found a fault whose cause is not known.
    fn stop(&self, sheet: &mut Sheet<'_>, symptom: &Symptom) {
        let View { tree, frame, show_secrets, .. } = self.view;
        let at = symptom.offsets.start;
        let buffer = tree.buffer_at(at);
        let origin = buffer.map_or(0, |buffer| buffer.start as usize);
        let secrets = if show_secrets { Vec::new() } else { tree.all_secret_ranges(frame.bytes) };
        let hidden =
            secrets.iter().map(|range| range.start.saturating_sub(origin)..range.end.saturating_sub(origin));
        let is_end = tree.nodes.iter().any(|node| node.is_builtin(builtin::UNDECODED) && node.start() == at);
        let excerpt = Excerpt {
            bytes: buffer.map_or(frame.bytes, |buffer| &buffer.bytes),
            codec: buffer.map(|buffer| buffer.codec),
            hidden: hidden.collect(),
            marked: vec![(Extent::in_tree(tree, symptom.offsets.clone()).range(), b'^')],
            wanted: 1,
            role: Role::Diagnostic,
            label: match self.diagnosis.repair {
                Err(NoRepair::Skipped) => "skipped".to_owned(),
                _ if is_end => "decoding stops here".to_owned(),
                _ => String::new(),
            },
        };
        sheet.gutter = excerpt.gutter();
        self.heading(sheet, &symptom.text, &symptom.place);
        sheet.spacer();
        sheet.quote(&excerpt);
        if let Some(hint) = self.diagnosis.words() {
            sheet.spacer();
            remark(sheet, "= help:", &hint);
        }
    }
}

fn remark(sheet: &mut Sheet<'_>, lead: &str, text: &str) {
    sheet.paragraph(sheet.gutter + 1, (Role::Heading, lead), text, None);
}

/// The sign under corrected bytes: whether they are added, removed or changed.
fn sign_of(difference: &Difference) -> u8 {
    if difference.written.range().is_empty() {
        b'+'
    } else if difference.meant.range().is_empty() {
        b'-'
    } else {
        b'~'
    }
}

impl View<'_> {
    /// Searches the mistake in a message that was kept with its circumstances.
    pub fn diagnose(&self, circumstances: &Circumstances) -> Option<Diagnosis> {
        circumstances.restore(Suspect::certain(self.frame, self.heading, self.tree), |suspect, lacks_size| {
            Hints::default().diagnose_frame(self.catalogue, suspect, lacks_size)
        })
    }
}

impl Form {
    /// The hint of a diagnosis. The reader of an HTML page has no command line to which an option could be added.
    pub fn hint(self, diagnosis: &Diagnosis) -> Option<String> {
        if self.is_document() { diagnosis.words() } else { diagnosis.advice() }
    }
}
