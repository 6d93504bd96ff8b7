//! A message of one side, and its comparison with a message of the other.

use super::DiffArgs;
use crate::cli::budget;
use kdissect::capture::diagnosis::{Diagnosis, Hints};
use kdissect::capture::{OwnedMessage, TopicNames};
use kdissect::input::conversation::Reason;
use kdissect::input::same_api::of_same_api;
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::inspect::diff::{Comparison, Mistakes, NotComparable, Rules, Side, compare_with};
use kdissect::inspect::matching::repair::Suspect;
use kdissect::protocol::decode::{Decoder, Frame, Heading, Interpretation};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use kdissect::render::View;
use kdissect::render::diff::text::{Side as Shown, label};
use kdissect::render::message::repair::Block;
use kdissect::support::escape;

pub const GUESS: &str = "the API of a response is a guess, and others match too; specify it with --response --api NAME --api-version N";

/// A message with what a comparison says about it.
pub struct Compared {
    pub name: String,
    pub owned: OwnedMessage,
    /// Its number in its input, from 1.
    pub number: u64,
    pub frames: usize,
    /// How to decode it, if its tree is still empty. The trees of a conversation would take far more memory than its bytes.
    pub interpretation: Option<Interpretation>,
    /// Whether it is known to be well-formed without being decoded again.
    pub was_sound: bool,
    /// The names that a capture has for its topic ids.
    pub names: TopicNames,
    pub reason: Reason,
    /// Says what the input was taken for, if that is not a frame.
    pub note: Option<String>,
    /// The cause of its flaw, if it has one.
    pub diagnosis: Option<Box<Diagnosis>>,
    /// The mistake that it had, if it has been replaced with its correction.
    pub corrected_mistake: Option<String>,
    /// Whether it has no size field although nothing said so.
    pub is_unsized: bool,
    /// Whether only bytes follow it that are not a complete frame. `frames` counts them, since `--frame` can select them.
    pub has_tail: bool,
    /// Says which bytes of its input belong to no message.
    pub stray_bytes: Option<String>,
}

impl Compared {
    pub fn new(name: String, number: u64, frame: Frame<'_>, heading: Heading) -> Compared {
        Compared {
            name,
            owned: OwnedMessage::of_frame(frame, heading, Tree::new()),
            number,
            frames: 1,
            interpretation: None,
            was_sound: false,
            names: TopicNames::default(),
            reason: Reason::Certain,
            note: None,
            diagnosis: None,
            corrected_mistake: None,
            is_unsized: false,
            has_tail: false,
            stray_bytes: None,
        }
    }

    pub fn with_tree(mut self, tree: Tree) -> Compared {
        self.owned.tree = tree;
        self
    }

    /// The message with what it takes to decode it like `tree`.
    pub fn undecoded(self, tree: &Tree) -> Compared {
        let was_sound = tree.is_sound() && !tree.has_next_section() && !self.lacks_size();
        Compared { interpretation: Some(Interpretation::of(&self.owned.heading, tree)), was_sound, ..self }
    }

    /// Its size in memory, in bytes.
    pub fn memory(&self) -> usize {
        size_of::<Compared>() + self.name.len() + self.owned.memory()
    }

    /// Whether it has the bytes of another one, apart from the correlation id if that is skipped.
    pub fn has_bytes_of(&self, other: &Compared, skips_correlation_ids: bool) -> bool {
        let id = match self.owned.heading.direction {
            _ if !skips_correlation_ids
                || self.owned.heading.correlation_id.is_none()
                || !self.owned.is_sized =>
            {
                0..0
            }
            Direction::Request => 8..12,
            Direction::Response => 4..8,
        };
        let [own, others] =
            [self, other].map(|one| (one.owned.bytes.get(..id.start), one.owned.bytes.get(id.end..)));
        // The version of a response is that of its request, and not in its bytes.
        own == others && self.owned.heading.api_version == other.owned.heading.api_version
    }

    pub fn decode(&mut self, decoder: &mut Decoder<'_>) {
        if let Some(interpretation) = self.interpretation.take() {
            let frame = Frame { bytes: &self.owned.bytes, sized: self.owned.is_sized };
            let heading = decoder.interpreted(frame, &interpretation, &mut self.owned.tree);
            let lacks_size = self.owned.heading.placement.lacks_size;
            self.owned.heading = heading;
            self.owned.heading.placement.lacks_size = lacks_size;
        }
        self.owned.tree.report_limits(budget::get());
    }

    pub fn view<'s>(&'s self, catalogue: &'s Catalogue, show_secrets: bool) -> View<'s> {
        View::of(&self.owned, catalogue).with_secrets(show_secrets).with_number(self.number)
    }

    pub fn shown<'s>(&'s self, catalogue: &'s Catalogue, show_secrets: bool) -> Shown<'s> {
        Shown { name: &self.name, view: self.view(catalogue, show_secrets) }
    }

    /// Compares it with a message of the second side.
    pub fn compare(
        &self,
        other: &Compared,
        args: &DiffArgs,
        catalogue: &Catalogue,
        skips_correlation_ids: bool,
    ) -> Result<Comparison, NotComparable> {
        // Labels have the names of topics. Values are shown as the message has them.
        let [a, b] = [self, other].map(|one| one.view(catalogue, args.show_secrets).with_names(&one.names));
        let rules = Rules {
            ignored: &args.ignore,
            label: &|change| label(change, a, b),
            mistakes: [self.mistakes(), other.mistakes()],
            skips_correlation_ids,
        };
        compare_with(self.side(), other.side(), rules)
    }

    pub fn side(&self) -> Side<'_> {
        Side {
            tree: &self.owned.tree,
            data: self.owned.tree.data(&self.owned.bytes),
            heading: &self.owned.heading,
        }
    }

    fn mistakes(&self) -> Mistakes<'_> {
        match &self.diagnosis {
            Some(diagnosis) => Mistakes { wrong: &diagnosis.marks.wrong, misread: &diagnosis.marks.misread },
            None => Mistakes::default(),
        }
    }

    /// Decodes two responses without their requests again, as the API that fits both.
    pub fn agree_on_api(&mut self, other: &mut Compared, decoder: &mut Decoder<'_>) {
        if let Some([mine, theirs]) =
            of_same_api((&self.owned.heading, &self.reason), (&other.owned.heading, &other.reason))
        {
            self.decode_again(decoder, mine);
            other.decode_again(decoder, theirs);
        }
    }

    fn decode_again(&mut self, decoder: &mut Decoder<'_>, (key, version): (i16, i16)) {
        let OwnedMessage { bytes, is_sized, heading, tree, .. } = &mut self.owned;
        if (heading.api_key, heading.api_version) != (Some(key), Some(version)) {
            let secrets = tree.secret_ranges(bytes);
            let frame = Frame { bytes, sized: *is_sized };
            *heading = decoder.response(frame, key, version, tree);
            kdissect::inspect::mask::conceal(decoder, frame, heading, tree);
            tree.hide(bytes, &secrets);
            let suspect = Suspect::certain(frame, heading, tree);
            self.diagnosis = Hints::default().diagnose(decoder.catalogue(), &suspect).map(Box::new);
        }
    }

    /// `Produce request`.
    pub fn kind(&self, catalogue: &Catalogue) -> String {
        let Heading { api_key, direction, .. } = self.owned.heading;
        let api = api_key.map_or("unknown".into(), |key| catalogue.api_name(key));
        format!("{} {}", escape::line(&api), direction.word())
    }

    pub fn is_guess(&self) -> bool {
        self.reason.candidates().len() > 1
    }

    pub fn is_one_of_several(&self) -> bool {
        self.frames - usize::from(self.has_tail) > 1
    }

    pub fn is_sound(&self) -> bool {
        self.owned.tree.is_sound() && !self.lacks_size() && self.corrected_mistake.is_none()
    }

    fn lacks_size(&self) -> bool {
        self.is_unsized || self.owned.heading.placement.lacks_size
    }

    /// Its diagnosis, if that has found the mistake.
    pub fn explanation(&self) -> Option<&Diagnosis> {
        self.diagnosis.as_deref().filter(|diagnosis| diagnosis.is_explanation())
    }

    /// What is wrong with it. A mistake that explains the errors of the decoder stands for them.
    pub fn causes(&self, catalogue: &Catalogue) -> Vec<String> {
        if let Some(mistake) = &self.corrected_mistake {
            return vec![format!("error: {mistake}")];
        }
        if let Some(block) = Block::of(self.view(catalogue, false).with_diagnosis(self.explanation())) {
            return vec![block.summary()];
        }
        let mut causes = malformed_texts(&self.owned.tree);
        causes
            .extend(self.diagnosis.as_deref().and_then(Diagnosis::words).map(|hint| format!("hint: {hint}")));
        causes
    }
}
