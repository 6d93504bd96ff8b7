//! The last chance of a connection: its first bytes get the diagnosis that they would get in a file. If that is a
//! high-confidence repair of a request, they are from a Kafka client with a bug.

use crate::capture::diagnosis::Hints;
use crate::input::conversation::Wanted;
use crate::input::frame_stream::FrameStream;
use crate::input::frames::Frames;
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::decode::Decoder;
use crate::protocol::decode::frame::other_format;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;

/// The maximum number of tries in a capture.
const MAX_TRIES: usize = 200;
/// The steps that searches without a result may take in a capture, where a broker is expected and elsewhere. Bytes
/// without a repair take the most, and other protocols must not use up the steps of a broker's clients.
const STEPS_FOR_BROKERS: usize = 1 << 21;
const STEPS_FOR_OTHERS: usize = 1 << 19;
/// The steps that a try is worth apart from its search.
const MIN_STEPS: usize = 1 << 12;

/// Diagnoses the first bytes of connections, within the limits for one capture.
pub struct FirstRequests {
    tries: usize,
    steps_for_brokers: usize,
    steps_for_others: usize,
    /// The checksums of the bytes that have failed. The connections of one client often begin alike.
    failed: Vec<u32>,
    /// Whether a limit has prevented or ended a try.
    pub is_limited: bool,
}

impl FirstRequests {
    pub fn new() -> FirstRequests {
        FirstRequests {
            tries: 0,
            steps_for_brokers: STEPS_FOR_BROKERS,
            steps_for_others: STEPS_FOR_OTHERS,
            failed: Vec::new(),
            is_limited: false,
        }
    }

    /// Whether bytes begin with a request whose mistake is clear. If they are `for_broker` and cannot be tried, the
    /// result of the run is incomplete.
    pub fn is_request(
        &mut self,
        catalogue: &Catalogue,
        bytes: &[u8],
        for_broker: bool,
        budget: &Budget,
    ) -> bool {
        let checksum = crc32fast::hash(bytes);
        if self.failed.contains(&checksum) {
            return false;
        }
        let steps_left = if for_broker { &mut self.steps_for_brokers } else { &mut self.steps_for_others };
        // Each try leaves some steps for the next one.
        let steps = *steps_left / 4 * 3;
        if self.tries == MAX_TRIES || steps < MIN_STEPS {
            self.is_limited = true;
            if for_broker {
                budget.report_limit(
                    "some connections to a broker were not searched for a malformed first request",
                    "name its port with --port N",
                );
            }
            return false;
        }
        self.tries += 1;
        // Most bytes fail as a request, and need not be compared with all responses. A broker gets no responses, but
        // the small numbers of other protocols pass for the header of a Produce request.
        let is_request_only = for_broker && bytes.get(4..6) != Some(&PRODUCE.to_be_bytes());
        let passes = if is_request_only { &[Wanted::Requests][..] } else { &[Wanted::Requests, Wanted::Any] };
        for wanted in passes {
            let mut hints = Hints::within(steps);
            if !begins_with_request(&mut hints, catalogue, bytes, *wanted) {
                self.is_limited |= hints.steps_left() == 0;
                *steps_left -= (steps - hints.steps_left()).max(MIN_STEPS);
                self.failed.push(checksum);
                return false;
            }
        }
        true
    }
}

/// Whether a file with these bytes begins with a request that has a high-confidence repair.
fn begins_with_request(hints: &mut Hints, catalogue: &Catalogue, bytes: &[u8], wanted: Wanted) -> bool {
    let mut decoder = Decoder::for_judging(catalogue);
    // Nothing is shown, and a mask would take a search of its own.
    decoder.limits.shows_secrets = true;
    let mut stream = FrameStream::in_memory(bytes);
    let mut tree = Tree::new();
    let frames = Frames::new(wanted);
    let mut frames = if wanted == Wanted::Any { frames.with_parts() } else { frames };
    let Ok(Some((found, _))) = frames.read(&mut stream, &mut decoder, &mut tree) else { return false };
    if found.is_rest || found.heading.direction != Direction::Request {
        return false;
    }
    let diagnosis = hints.diagnose_frame(catalogue, &found.suspect(&tree), found.is_unsized);
    diagnosis.is_some_and(|diagnosis| diagnosis.is_confident())
}

/// Whether a server's first bytes can be those of a broker. That closes the connection after a malformed request, or
/// answers with the correlation id. Both messages may lack their size fields.
pub(super) fn may_answer(request: &[u8], reply: &[u8]) -> bool {
    let has_id = request.get(8..12) == reply.get(4..8) || request.get(4..8) == reply.get(..4);
    // Both sides of ZooKeeper begin with zeros.
    reply.len() < 8 || has_id && request.get(4..12) != Some(&[0; 8])
}

/// Whether a try is worth its time, or may be after more bytes. A repair needs the layout that an API key names. That
/// follows the size field in either byte order, or begins a request without a size field.
pub(super) fn may_name_api(catalogue: &Catalogue, bytes: &[u8]) -> bool {
    if other_format(bytes).is_some() {
        return false;
    }
    let Some(&[a, b, c, d, e, f]) = bytes.first_chunk() else { return true };
    let is_key = |key: i16| catalogue.api(key).is_some();
    let first = catalogue.api(i16::from_be_bytes([a, b]));
    is_key(i16::from_be_bytes([e, f]))
        || is_key(i16::from_le_bytes([e, f]))
        || first.is_some_and(|api| api.versions.contains(i16::from_be_bytes([c, d])))
}
