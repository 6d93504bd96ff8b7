//! The readings of a frame as a request or a response.

use super::reading::{Flaw, Reading, SizeField, Subject};
use super::valid::with_payloads;
use super::{Clues, Wanted};
use crate::inspect::matching::evidence::{BIT, End, Fit, Grade, fit};
use crate::inspect::matching::judge::{rarity, start_of_client_id};
use crate::inspect::matching::layouts::{PROMISING, filling, nearest, possible};
use crate::inspect::matching::repair::repaired_evidence;
use crate::inspect::matching::{Candidate, names_client, request, response};
use crate::protocol::api_keys::{API_VERSIONS, METADATA, PRODUCE};
use crate::protocol::codec::frame::{client_id, request_header, response_header};
use crate::protocol::codec::primitive::parsed;
use crate::protocol::decode::Frame;
use crate::protocol::decode::frame::MIN_REQUEST_SIZE;
use crate::protocol::layout::Catalogue;
use crate::protocol::layout::compiled::Op;
use crate::protocol::layout::responses::Responses;
use crate::protocol::schema::{Direction, Rules};
use crate::protocol::tree::ReadAs;

/// The APIs with which clients begin. Their correlation id is often 0.
const FIRST_APIS: [i16; 2] = [METADATA, API_VERSIONS];
/// The evidence against the correlation id 0 in other responses. Most bodies begin with a throttle time of 0.
const ID_ZERO: i32 = 12 * BIT;
/// The evidence from a correlation id that a request is waiting for.
pub(super) const AWAITED: i32 = 24 * BIT;
/// The evidence from a request that has nothing but its API key and version, or ends within its client id.
const ONLY_HEADER: i32 = 64 * BIT;
/// The evidence without zeros with which a body agrees with its header. It is that of a topic name.
const AGREEING_BODY: i32 = 20 * BIT;
/// The maximum cost of a flaw in a message that was not found by trying all layouts.
const MAX_COST_IF_NAMED: i32 = 22 * BIT;

/// Longer frames have enough evidence before their mistake, so they are not repaired.
pub(super) const MAX_REPAIRED_LEN: usize = 16 << 10;
/// The number of responses with the most evidence that are repaired if their API is frequent.
const PROMISING_IF_FREQUENT: usize = 40;

/// Bytes that are taken for a message, with or without a size field.
#[derive(Clone, Copy)]
pub(super) struct Extent<'f> {
    pub frame: Frame<'f>,
    pub size: SizeField,
    /// The evidence from the frames after it.
    pub following: i32,
}

/// The responses that are tried.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Search {
    /// Those that end with the last byte. Finding them takes a fraction of the time.
    Filling,
    All,
}

impl<'f> Extent<'f> {
    /// The bytes to weigh. A size that cannot be true says nothing about where they end.
    fn weighed(&self) -> Frame<'f> {
        match self.size {
            SizeField::Miswritten | SizeField::Absurd => Frame::unsized_bytes(self.frame.content()),
            _ => self.frame,
        }
    }

    fn reading(&self, subject: Subject, flaw: Flaw, fit: Fit) -> Reading {
        Reading::new(subject, self.size, flaw, fit.with_truncated_name()).plus(self.following)
    }

    /// A reading whose layout is named by a header, by a request or by the user.
    fn named_reading(&self, subject: Subject, fit: Fit) -> Reading {
        let flaw = Flaw::of(fit, self.size);
        self.reading(subject, flaw, fit).plus((flaw.cost() - MAX_COST_IF_NAMED).max(0))
    }

    /// Whether the header alone shows that this is a message.
    pub fn has_plain_header(&self, catalogue: &Catalogue, clues: &Clues<'_>) -> bool {
        // The key of Produce is no evidence for a request, since any small int32 begins with it.
        let is_request = || {
            request(catalogue, self.weighed()).is_some_and(|found| {
                found.is_known && (found.api_key != PRODUCE || found.fit.grade >= Grade::Cut)
            })
        };
        self.size != SizeField::Absurd
            && ((clues.request_of)(self.frame).is_some() || names_client(self.frame) && is_request())
    }

    /// Whether it begins with the API key, the version and the client id of a request, as other data does not.
    pub fn names_request(&self, catalogue: &Catalogue) -> bool {
        names_client(self.frame) && self.has_distinct_key(catalogue)
    }

    /// Whether it begins with the header of a request other than Produce, however short its client id is.
    pub fn has_distinct_header(&self, catalogue: &Catalogue) -> bool {
        let is_letter = matches!(parsed(client_id(self.frame.content())), Some(Some([byte])) if byte.is_ascii_alphanumeric());
        (is_letter || names_client(self.frame)) && self.has_distinct_key(catalogue)
    }

    fn has_distinct_key(&self, catalogue: &Catalogue) -> bool {
        request(catalogue, self.frame).is_some_and(|found| found.is_known && found.api_key != PRODUCE)
    }

    /// Whether it begins with the intact header of a request. That of Produce is also the first broker of a Metadata
    /// response, or a throttle time, a count and a name, so the start of its body must agree.
    pub fn has_request_header(&self, catalogue: &Catalogue) -> bool {
        if !names_client(self.frame) {
            return false;
        }
        let Some(found) = request(catalogue, self.frame).filter(|found| found.is_known) else { return false };
        if found.api_key != PRODUCE {
            return true;
        }
        let Some((header, _)) = catalogue.message_layout(Direction::Request, PRODUCE, found.version) else {
            return false;
        };
        found.version > 0 && found.fit.structure >= fit(self.frame, header, None).structure + AGREEING_BODY
    }

    /// Whether the bytes before an offset are enough for one of its readings.
    pub fn is_identified_before(&self, catalogue: &Catalogue, reading: &Reading, end: usize) -> bool {
        let Subject::Message { direction, api_key, ref versions } = reading.subject else { return false };
        let Some((header, body)) = catalogue.message_layout(direction, api_key, *versions.end()) else {
            // The next version of Produce has no layout, but a header and batches.
            let is_next = catalogue.api(api_key).is_some_and(|api| *versions.end() > api.versions.high());
            return is_next && self.size == SizeField::Exact && names_client(self.frame);
        };
        // Many responses are a few numbers, which the start of any frame matches.
        if direction == Direction::Response && !body.steps.iter().any(|step| step.op == Op::Records) {
            return false;
        }
        let head = Frame { bytes: self.frame.bytes.get(..end).unwrap_or(self.frame.bytes), ..self.frame };
        // In a Produce request of version 0, the client id would be the first name of a body or an array.
        let has_header = direction == Direction::Request && *versions.end() > 0 && names_client(head);
        has_header || self.size == SizeField::Exact && fit(head, header, Some(body)).is_significant()
    }

    /// Returns its readings as a message.
    pub fn readings(&self, catalogue: &Catalogue, clues: &Clues<'_>, search: Search) -> Vec<Reading> {
        let mut request = None;
        if !clues.wanted.is_responses() {
            request = self.request(catalogue);
        }
        let mut found = match (clues.wanted, (clues.request_of)(self.frame)) {
            (Wanted::Requests, _) => Vec::new(),
            (Wanted::Responses(Some(api)), _) => {
                self.specified_response(catalogue, api).into_iter().collect()
            }
            (_, Some(api)) => {
                // It is no coincidence that a request has this correlation id, unless these bytes are clearly
                // a request too.
                request = request.filter(|request| {
                    names_client(self.frame) || request.flaw == Flaw::None && request.fit.is_significant()
                });
                self.answer(catalogue, api).into_iter().collect()
            }
            // Finding the responses compiles all their layouts, which takes longer than all else for one request.
            (_, None)
                if search == Search::Filling
                    && request.as_ref().is_some_and(|request| self.is_sure(request)) =>
            {
                Vec::new()
            }
            (_, None) => self.responses(catalogue, search, clues.wanted),
        };
        if let Some(request) = request.as_ref().filter(|request| request.is_credible) {
            // Only one in 16,000 correlation ids looks like the API key and version of a request. Small ones look like
            // Produce, and then the first name of a response looks like a client id.
            found.retain(|response| match response.flaw {
                _ if response.subject == Subject::Answer => true,
                _ if request.fit.is_verified && names_client(self.frame) => response.fit.is_verified,
                Flaw::Broken => is_produce(request) && !names_client(self.frame),
                flaw => flaw.keeps_layout() || is_produce(request),
            });
        }
        found.extend(request);
        if clues.wanted != Wanted::Any && !matches!(self.size, SizeField::Missing | SizeField::Absurd) {
            found.iter_mut().for_each(|reading| reading.is_credible = true);
        }
        found
    }

    fn is_sure(&self, request: &Reading) -> bool {
        request.flaw == Flaw::None
            && names_client(self.frame)
            && (!is_produce(request) || request.fit.is_verified)
    }

    fn request(&self, catalogue: &Catalogue) -> Option<Reading> {
        let frame = self.weighed();
        let found = request(catalogue, frame)?;
        let (api_key, version) = (found.api_key, found.version);
        let subject =
            Subject::Message { direction: Direction::Request, api_key, versions: version..=version };
        let mut reading = self.named_reading(subject, found.fit);
        let is_known_api = catalogue.api(api_key).is_some();
        if !found.is_known && !self.size.delimits() {
            // Without a layout, nothing but the header could confirm the extent.
            reading.is_credible = false;
        }
        if !is_known_api || self.size == SizeField::Absurd {
            return Some(reading);
        }
        if self.ends_within_header(&found) {
            // Its few values weigh little, and some response fits the same bytes as numbers.
            let has_length = self.frame.content().len() > MIN_REQUEST_SIZE as usize;
            return Some(Reading {
                is_credible: true,
                ..reading.plus(if has_length { ONLY_HEADER } else { 0 })
            });
        }
        if api_key == PRODUCE {
            let has_values = found.is_known && found.fit.is_significant();
            reading.is_credible |= names_client(frame) && (self.size.delimits() || has_values);
            // Version 0 begins with the same four zeros as a response with the id 0, and they count against both.
            if version == 0 && !names_client(frame) {
                return Some(reading.plus(-ID_ZERO));
            }
            return Some(reading);
        }
        let has_header = found.is_known || client_id(frame.content()).is_ok();
        reading.is_credible |= names_client(frame) || self.size.delimits() && has_header;
        if reading.flaw == Flaw::None && self.size.delimits() && has_only_defaults(frame) {
            return Some(reading.plus(ONLY_HEADER));
        }
        Some(reading)
    }

    /// Whether a frame is a request that is truncated after its correlation id, and before the end of its client id.
    fn ends_within_header(&self, request: &Candidate) -> bool {
        let (SizeField::Larger(size), Some(letters)) = (self.size, start_of_client_id(self.frame)) else {
            return false;
        };
        if request.api_key == PRODUCE {
            // A response with a small correlation id, one topic and the start of its name has the same bytes.
            let has_one_topic = self.frame.content()[4..].starts_with(&[0, 0, 0, 1]);
            // So has a Metadata response that ends within the host name of its first broker.
            let is_host = letters.iter().filter(|letter| **letter == b'.').count() > 1;
            return request.is_known && !letters.is_empty() && !has_one_topic && !is_host;
        }
        // Clients probe with any version of ApiVersions.
        let has_version = request.is_known || request.api_key == API_VERSIONS;
        !letters.is_empty() || has_version && size < 0x1_0000
    }

    fn specified_response(&self, catalogue: &Catalogue, (api_key, version): (i16, i16)) -> Option<Reading> {
        let fit = response(catalogue, self.weighed(), api_key, version)?.fit;
        let subject =
            Subject::Message { direction: Direction::Response, api_key, versions: version..=version };
        let reading = self.named_reading(subject, fit);
        // A single layout hardly matches by chance.
        let is_credible = reading.flaw == Flaw::None || fit.is_significant();
        Some(Reading { is_credible: is_credible && self.size != SizeField::Absurd, ..reading })
    }

    fn answer(&self, catalogue: &Catalogue, (api_key, version): (i16, i16)) -> Option<Reading> {
        // The request may be of an unknown API or version.
        let header = || Some(fit(self.weighed(), catalogue.header_layout(Direction::Response, 0)?, None));
        let known = response(catalogue, self.weighed(), api_key, version);
        let fit = known.map(|found| found.fit).or_else(header)?;
        let reading = self.named_reading(Subject::Answer, fit).plus(AWAITED);
        Some(Reading { is_credible: self.size != SizeField::Absurd || reading.is_credible, ..reading })
    }

    fn responses(&self, catalogue: &Catalogue, search: Search, wanted: Wanted) -> Vec<Reading> {
        let frame = self.weighed();
        let layouts = match search {
            Search::Filling => filling(catalogue, frame),
            Search::All => possible(catalogue, frame).collect(),
        };
        let mut found = Vec::new();
        for responses in layouts.into_iter().filter(|responses| wanted.allows(responses.api_key)) {
            let read_as =
                ReadAs::Response { asked: (responses.api_key, *responses.versions.end()), enveloped: None };
            let as_it_is = fit(frame, &responses.header, Some(&responses.body));
            let as_it_is = with_payloads(catalogue, frame.content(), &read_as, as_it_is);
            found.push(self.response(responses, Flaw::of(as_it_is, self.size), as_it_is));
            // Many brokers confuse the two versions of the header.
            if as_it_is.end != End::Exact
                && let Some(other) =
                    catalogue.header_layout(Direction::Response, 1 - responses.header.version)
            {
                let fit = fit(frame, other, Some(&responses.body));
                if fit.grade == Grade::Sound {
                    let fit = Fit { grade: Grade::Partial, ..fit };
                    let mut reading = self.response(responses, Flaw::OtherHeader, fit);
                    reading.is_credible |= self.size.delimits() && self.bears_correction(&reading);
                    found.push(reading);
                }
            }
        }
        found
    }

    fn response(&self, responses: &Responses, flaw: Flaw, fit: Fit) -> Reading {
        let Responses { api_key, .. } = *responses;
        let fit = Fit { evidence: fit.evidence.saturating_sub(rarity(api_key)), ..fit };
        let versions = responses.versions.clone();
        let reading =
            self.reading(Subject::Message { direction: Direction::Response, api_key, versions }, flaw, fit);
        if self.has_doubtful_id(api_key) { reading.plus(-ID_ZERO) } else { reading }
    }

    /// Whether the correlation id of a response is more likely the first field of a body.
    pub fn has_doubtful_id(&self, api_key: i16) -> bool {
        parsed(response_header(self.frame.content())) == Some(0) && !FIRST_APIS.contains(&api_key)
    }

    /// Whether a response has enough evidence after a correction. Other data matches some layout in a few of its
    /// bytes, but not in most.
    fn bears_correction(&self, reading: &Reading) -> bool {
        reading.fit.evidence >= (14 + self.frame.content().len().clamp(40, 256) as i32) * BIT
    }

    /// Returns the request that it would be after one correction, if that can have batches. The caller has found
    /// valid ones among its bytes, which count for it.
    pub fn repaired_request(&self, catalogue: &Catalogue) -> Option<Reading> {
        let (_, stated) = request_header(self.frame.content()).ok()?;
        let (api_key, version) = (stated.api_key, stated.api_version);
        let (header, body) = catalogue.message_layout(Direction::Request, api_key, version)?;
        if !body.has_records {
            return None;
        }
        let evidence = repaired_evidence(catalogue, self.frame, (Direction::Request, api_key, version))?;
        let fit = Fit { evidence, is_verified: true, ..fit(self.frame, header, Some(body)) };
        let subject =
            Subject::Message { direction: Direction::Request, api_key, versions: version..=version };
        Some(Reading { is_credible: true, ..self.reading(subject, Flaw::Repairable, fit) })
    }

    /// Returns the responses that it would be after one correction. Many layouts can be decoded as far as the right
    /// one, but few match all bytes after that.
    pub fn repaired(&self, catalogue: &Catalogue, wanted: Wanted) -> Vec<Reading> {
        let len = self.frame.content().len();
        if len > MAX_REPAIRED_LEN {
            return Vec::new();
        }
        let mut all = nearest(catalogue, self.frame);
        all.retain(|(responses, _)| wanted.allows(responses.api_key));
        let mut found = Vec::new();
        // A mistake often makes a message look like another version, while its own stops early.
        let mut promising =
            Vec::from_iter(all.iter().take(PROMISING).map(|(responses, _)| responses.api_key));
        // It is the first response that anyone writes, and a wrong count leaves it no evidence at all.
        promising.push(API_VERSIONS);
        for (place, (responses, fit)) in all.into_iter().enumerate() {
            let is_frequent = Rules::get().frequency(responses.api_key) > 0;
            if !(promising.contains(&responses.api_key) || is_frequent && place < PROMISING_IF_FREQUENT) {
                continue;
            }
            let message = (Direction::Response, responses.api_key, *responses.versions.end());
            if let Some(evidence) = repaired_evidence(catalogue, self.frame, message) {
                let mut reading = self.response(responses, Flaw::Repairable, Fit { evidence, ..fit });
                reading.is_credible =
                    self.bears_correction(&reading) && (self.size.delimits() || reading.is_credible);
                found.push(reading);
            }
        }
        found
    }
}

fn is_produce(reading: &Reading) -> bool {
    matches!(reading.subject, Subject::Message { api_key: PRODUCE, .. })
}

/// Whether all bytes after the API key and version of a request are those of zeros, nulls, empty strings, and
/// arrays with one element. Many responses match these too.
fn has_only_defaults(frame: Frame<'_>) -> bool {
    frame.content().iter().skip(4).all(|byte| matches!(byte, 0..=2 | 0xff))
}
