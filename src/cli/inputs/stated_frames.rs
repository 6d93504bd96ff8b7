//! Whether `--api`, `--requests` and `--responses` filter frames, or say how to decode them.
//!
//! They filter a conversation, whose frames identify each other. They describe frames whose identity would be a guess.
//! The part of the inputs that is in memory decides.

use super::selectors::{Selectors, Task};
use super::sources::{Input, SHORT};
use super::{FrameOptions, Inputs};
use crate::cli::arguments::settings;
use crate::cli::exit::Error;
use kdissect::input::conversation::{Reason, Wanted};
use kdissect::input::frames::Stated;
use kdissect::inspect::matching::Part;
use kdissect::protocol::layout::{Catalogue, Kind};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Limits;
use kdissect::query::Filter;
use kdissect::query::frames::{FrameReader, Next, NumberedFrame, Preview};
use kdissect::query::reader::previews;
use kdissect::support::budget::Budget;

/// The number of guessed frames after which a look at an input ends. Each takes about a millisecond.
const MAX_GUESSES: usize = 50;

/// Completes what the user has `stated` about the extent of frames, and takes the options that do not filter them out of
/// `filter`.
///
/// # Errors
/// If the options must describe the frames, and cannot.
pub fn settle(
    selectors: &Selectors<'_>,
    mut stated: Stated,
    filter: &mut Filter,
    previews: &dyn Fn() -> Vec<Preview>,
    catalogue: &Catalogue,
) -> Result<Stated, Error> {
    stated.searches = true;
    let look = Look { stated: &stated, filter, previews, catalogue };
    let prefers_describing = selectors.task.describes_frames() || stated.no_size;
    match settings::wanted(&selectors.messages.description(), catalogue) {
        _ if stated.part.is_some() => {}
        Ok(Wanted::Any) => {}
        Ok(wanted) => {
            let describes =
                if prefers_describing { look.can_describe(wanted) } else { look.must_describe(wanted) };
            if describes {
                stated.wanted = wanted;
            } else if let Wanted::Responses(api) = wanted {
                stated.likely_response = api;
            }
        }
        Err(error) if prefers_describing && !look.read_as(Wanted::Any).has_certain() => return Err(error),
        Err(_) => {}
    }
    if stated.wanted != Wanted::Any || stated.part.is_some() {
        filter.direction = None;
        if !selectors.messages.lists_apis() {
            filter.apis.clear();
            filter.api_versions.clear();
        }
    }
    // The topic of a payload says how to decode it.
    if stated.part.is_some() && selectors.task == Task::Show {
        filter.topics.clear();
    }
    Ok(stated)
}

impl Inputs {
    /// Takes the only input for a body of the stated API and version, if it is valid as nothing else. Returns the line
    /// that says so.
    pub fn take_as_body(&mut self, is_response: bool, catalogue: &Catalogue) -> Option<String> {
        let FrameOptions { stated, filter, .. } = &self.frame_options;
        let Stated { wanted: Wanted::Responses(Some(api)), part: None, are_frames: false, .. } = *stated
        else {
            return None;
        };
        let [Input::Frames(input)] = &self.others[..] else { return None };
        if input.begun.len() >= SHORT || !input.titles.is_empty() {
            return None;
        }
        let body_of = |direction| Part::evident_body(catalogue, &input.begun, direction, api);
        let body = match body_of(Direction::Response) {
            None if !is_response => body_of(Direction::Request)?,
            body => body?,
        };
        let look = Look { stated, filter, previews: &|| previews(&self.others), catalogue };
        if !look.read_as(stated.wanted).has_error {
            return None;
        }
        let line = format!(
            "{}: missing size field and header; decoded as a body (use {})",
            input.name,
            body.options(catalogue)
        );
        self.frame_options.stated.part = Some(body);
        Some(line)
    }
}

/// A first look at the frames.
struct Look<'l> {
    stated: &'l Stated,
    /// The options as a filter.
    filter: &'l Filter,
    previews: &'l dyn Fn() -> Vec<Preview>,
    catalogue: &'l Catalogue,
}

/// What the frames are in one interpretation.
#[derive(Default)]
struct Seen {
    /// Whether a frame is malformed or unknown, among those with the numbers that are asked for.
    has_error: bool,
    /// Whether a frame is a valid request, and not only a few numbers that look like one.
    has_certain_request: bool,
    /// Whether a frame is taken for a request, certainly or not.
    has_request: bool,
    /// Whether a frame is a request with a client id, valid or not.
    has_client: bool,
    /// Whether a frame answers an earlier one.
    has_exchange: bool,
    /// Whether a frame has the direction, API and version of the filter.
    has_match: bool,
    /// Whether a frame has others.
    has_mismatch: bool,
    /// Whether some frames were not looked at.
    is_partial: bool,
    /// Whether bytes were skipped. They can be frames of another kind than the wanted one.
    has_skipped: bool,
}

impl Look<'_> {
    /// Whether a description fits the frames, or at least nothing certain speaks against it.
    fn can_describe(&self, wanted: Wanted) -> bool {
        if let Wanted::ResponsesOf(_) = wanted {
            // Some version fits many a request, so only the plain interpretation can decide.
            let plain = self.read_as(Wanted::Any);
            let has_faulty_request =
                plain.has_client && self.filter.direction.is_none() && self.read_as(wanted).has_error;
            return !plain.has_certain() && !has_faulty_request;
        }
        let described = self.read_as(wanted);
        if described.has_error || described.has_skipped {
            return !self.read_as(Wanted::Any).contradicts(wanted);
        }
        // Without an API, a short request passes for some response.
        wanted != Wanted::Responses(None) || !self.read_as(Wanted::Any).has_exchange
    }

    /// Whether a filter would miss frames, or their errors, only because they can be guessed to be something else.
    fn must_describe(&self, wanted: Wanted) -> bool {
        let plain = self.read_as(Wanted::Any);
        let names_response = matches!(wanted, Wanted::Responses(Some(_)));
        let is_in_doubt = plain.has_mismatch || names_response && plain.has_match && !plain.has_request;
        if plain.contradicts(wanted) || !is_in_doubt || plain.is_partial {
            return false;
        }
        let insists = self.filter.direction.is_some() && names_response;
        insists && !plain.has_match && !self.is_valid_mixture(wanted) || !self.read_as(wanted).has_error
    }

    /// Whether some frames are valid as the wanted responses, and the others as something else.
    fn is_valid_mixture(&self, wanted: Wanted) -> bool {
        let Wanted::Responses(likely_response) = wanted else { return false };
        let seen = self.read(Stated { likely_response, ..self.stated.clone() });
        seen.has_match && !seen.has_error
    }

    fn read_as(&self, wanted: Wanted) -> Seen {
        self.read(Stated { wanted, ..self.stated.clone() })
    }

    fn read(&self, stated: Stated) -> Seen {
        let limits = Limits { records: false, ..Limits::default() };
        let wanted = stated.wanted;
        let stated = Stated { are_frames: true, ..stated };
        let mut reader = FrameReader::new(self.catalogue, limits, stated, &Budget::default());
        let mut seen = Seen::default();
        let mut guesses = 0;
        reader.preview((self.previews)(), |frame| {
            if frame.found.is_rest {
                seen.has_skipped |= !frame.found.is_padding();
                return Next::Message;
            }
            // The last frame of a long input's preview is truncated.
            let is_at_limit = frame.place.is_last && frame.place.offset as usize + frame.found.len == SHORT;
            if !is_at_limit {
                self.add(&frame, &mut seen);
            }
            guesses += usize::from(!matches!(frame.found.reason, Reason::Certain | Reason::Paired));
            seen.is_partial |= is_at_limit || guesses > MAX_GUESSES;
            let is_decided = if wanted == Wanted::Any { seen.has_exchange } else { seen.has_error };
            if is_decided || guesses > MAX_GUESSES { Next::Stop } else { Next::Message }
        });
        seen
    }

    fn add(&self, frame: &NumberedFrame<'_, '_>, seen: &mut Seen) {
        let NumberedFrame { found, tree, number, .. } = frame;
        let is_valid = tree.is_sound() && found.reason != Reason::Nothing;
        seen.has_error |= !is_valid && self.filter.wants_number(*number);
        seen.has_request |= found.heading.direction == Direction::Request;
        seen.has_client |= found.heading.client_id.as_ref().is_some_and(|id| !id.is_empty());
        // A damaged batch leaves no doubt about the message around it.
        let has_valid_fields = tree.only_trailing(&[Kind::Records]) == Some(0);
        match found.reason {
            Reason::Certain if has_valid_fields && found.heading.direction == Direction::Request => {
                seen.has_certain_request |= !found.is_bare_produce(self.catalogue);
            }
            // A malformed response counts if it has the correlation id of a valid request.
            Reason::Paired => {
                seen.has_exchange |= is_valid || seen.has_certain_request && found.unmatched.is_none()
            }
            _ => {}
        }
        if self.filter.wants_kind(found.heading.direction, &found.heading) {
            seen.has_match = true;
        } else {
            seen.has_mismatch = true;
        }
    }
}

impl Seen {
    /// Whether a frame is certainly not what a description says of all.
    fn contradicts(&self, wanted: Wanted) -> bool {
        self.has_exchange || self.has_certain_request && wanted != Wanted::Requests
    }

    fn has_certain(&self) -> bool {
        self.has_exchange || self.has_certain_request
    }
}
