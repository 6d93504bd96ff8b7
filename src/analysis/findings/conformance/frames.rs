//! Frames outside of a capture. No rule sees them, so their error codes and versions are judged here too.

use super::Conformance;
use super::faults::{FaultDetail, FaultPlace};
use super::kinds::{MALFORMED, PARTITIONS_DIFFER, WRONG_CORRELATION_ID, WRONG_SIZE};
use super::trees::is_plain;
use crate::analysis::api_versions::is_removed;
use crate::analysis::cluster::ClientKey;
use crate::analysis::findings::views::failures::Meaning;
use crate::analysis::findings::{Id, Severity};
use crate::analysis::names::capitalized;
use crate::capture::{Summary, TopicNames};
use crate::input::conversation::Reason;
use crate::input::flaw::StrayBytes;
use crate::input::frames::Identified;
use crate::protocol::decode::Heading;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

impl Conformance<'_> {
    /// Adds a frame of a file or of pasted text, decoded with the rules. Frames are numbered across inputs.
    pub fn frame(&mut self, input: &str, number: u64, frame: &Identified<'_>, tree: &Tree) {
        if frame.is_excerpt && (frame.reason == Reason::Nothing || !tree.is_sound()) {
            return self.excerpt();
        }
        self.frames += 1;
        self.last_frame = number;
        self.error_code(input, frame, tree);
        self.other_partitions(input, frame, tree);
        self.missing_size(input, frame);

        if let (Some(guess), true) = (frame.reason.candidates().first(), tree.is_sound()) {
            self.guesses.add(number, guess);
        }

        let is_unknown = matches!(frame.reason, Reason::Nothing);
        let has_bad_records = self.has_bad_records(tree, frame.frame, &frame.heading, ClientKey::OTHERS);
        // In captures, the rule of this finding also knows what the broker did.
        let removed = (frame.heading.api_key.zip(frame.heading.api_version))
            .filter(|(api, version)| {
                frame.heading.direction == Direction::Request && is_removed(*api, *version)
            })
            .filter(|_| tree.is_sound() && !is_unknown);
        if is_plain(tree) && !has_bad_records && frame.unmatched.is_none() && !is_unknown && removed.is_none()
        {
            return;
        }
        let place = self.place_of_frame(input, frame);
        self.sections(place, tree, frame, has_bad_records);
        if let Some((api, version)) = removed {
            let kind = Id::RemovedVersion.kind();
            let name = self.catalogue.api_name(api);
            self.add(place, kind, kind.severity, FaultDetail::None, || {
                format!("The request uses {name} v{version}, which Kafka 4 no longer supports.")
            });
        }
        if is_unknown && tree.is_sound() {
            self.is_malformed = true;
            self.add(place, &MALFORMED, Severity::Error, FaultDetail::None, || {
                "The bytes match no known request or response.".to_owned()
            });
        }
        // Its request may just not have been pasted.
        if let Some(text) = &frame.unmatched {
            self.add(place, &WRONG_CORRELATION_ID, Severity::Warning, FaultDetail::None, || text.clone());
        }
    }

    /// Reports bytes of an input that belong to no message.
    pub fn stray_bytes(&mut self, input: &str, stray: StrayBytes) {
        let place = FaultPlace { message: Some(stray.frame), ..self.file(input, None) };
        self.is_malformed = true;
        self.add(place, &MALFORMED, Severity::Error, FaultDetail::None, || capitalized(format!("{stray}.")));
    }

    /// Sees a frame that the filter has not selected. A selected response is still compared with it.
    pub fn skip_frame(&mut self, number: u64, frame: &Identified<'_>, tree: &Tree) {
        self.pairs.add(number, frame, tree);
    }

    /// Adds a response outside of a capture whose topics or partitions are not those of its request.
    fn other_partitions(&mut self, input: &str, frame: &Identified<'_>, tree: &Tree) {
        let Some(text) = self.pairs.add(self.last_frame, frame, tree) else { return };
        let place = self.place_of_frame(input, frame);
        self.add(place, &PARTITIONS_DIFFER, PARTITIONS_DIFFER.severity, FaultDetail::None, || text);
    }

    /// Adds a response that lacks the size field which its request has.
    fn missing_size(&mut self, input: &str, frame: &Identified<'_>) {
        if frame.heading.placement.lacks_size {
            let (place, number) = (self.place_of_frame(input, frame), self.last_frame);
            self.is_malformed = true;
            self.add(place, &WRONG_SIZE, WRONG_SIZE.severity, FaultDetail::None, || {
                format!("Response #{number} lacks its size field and starts with the correlation id.")
            });
        }
    }

    /// Adds the first error code of a response outside of a capture. Whether the client got past it is not known.
    fn error_code(&mut self, input: &str, frame: &Identified<'_>, tree: &Tree) {
        let is_certain = tree.is_sound() && !frame.suspect(tree).is_guess;
        let (Some(api), Direction::Response, true) =
            (frame.heading.api_key, frame.heading.direction, is_certain)
        else {
            return;
        };
        let mut summary = Summary::default();
        summary.take(tree, tree.data(frame.frame.bytes), &TopicNames::default());
        let Some(error) = summary.error else { return };
        let code = error.code as i16;
        let severity = match Meaning::of_response(api, code) {
            Meaning::Answer | Meaning::Step => return,
            Meaning::Retriable => Severity::Info,
            Meaning::Final => Severity::Warning,
        };
        let place = self.place_of_frame(input, frame);
        let api = self.catalogue.api_name(api);
        self.add(place, Id::RequestRefused.kind(), severity, FaultDetail::ErrorCode(code), || {
            let name = error.name.unwrap_or_else(|| format!("error {code}"));
            format!("The {api} response has {name} at {}.", error.path)
        });
    }

    /// The place of the frame that was added last.
    fn place_of_frame(&mut self, input: &str, frame: &Identified<'_>) -> FaultPlace {
        let Heading { api_key, direction, .. } = frame.heading;
        FaultPlace {
            message: Some(self.last_frame),
            api: api_key,
            direction: Some(direction),
            ..self.file(input, None)
        }
    }
}
