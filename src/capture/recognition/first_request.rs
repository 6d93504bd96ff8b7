//! The last chance of a connection: its first bytes get the diagnosis that they would get in a file. If that is a
//! high-confidence repair of a request, they are from a Kafka client with a bug.

use crate::capture::diagnosis::Hints;
use crate::input::conversation::Wanted;
use crate::input::frame_stream::FrameStream;
use crate::input::frames::Frames;
use crate::protocol::decode::Decoder;
use crate::protocol::decode::frame::other_format;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;

/// The maximum number of tries in a capture.
const MAX_TRIES: usize = 200;
/// The maximum number of failed tries where no broker is expected, in all and for one port. A database can have
/// thousands of connections that begin like a request, and must not use up the tries of a broker's clients.
const MAX_FAILURES: usize = 40;
const MAX_FAILURES_PER_PORT: usize = 8;

/// The receiver of the bytes.
#[derive(Clone, Copy)]
pub struct Server {
    pub port: u16,
    /// Whether the rest of the capture or its port suggests a broker.
    pub is_expected_broker: bool,
}

/// Diagnoses the first bytes of connections, within the limits for one capture.
pub struct FirstRequests {
    hints: Hints,
    tries: usize,
    /// The port of each failed try where no broker was expected.
    failed_ports: Vec<u16>,
    /// The checksums of the bytes that have failed. The connections of a pool often begin alike.
    failed_bytes: Vec<u32>,
    /// Whether a connection was not tried, or not to the end.
    pub is_limited: bool,
}

impl FirstRequests {
    pub fn new() -> FirstRequests {
        FirstRequests {
            hints: Hints::for_all(),
            tries: 0,
            failed_ports: Vec::new(),
            failed_bytes: Vec::new(),
            is_limited: false,
        }
    }

    /// Whether bytes begin with a request whose mistake is clear.
    pub fn is_request(
        &mut self,
        catalogue: &Catalogue,
        bytes: &[u8],
        server: Server,
        budget: &Budget,
    ) -> bool {
        let checksum = crc32fast::hash(bytes);
        if self.failed_bytes.contains(&checksum) {
            return false;
        }
        if !server.is_expected_broker && self.has_failed_too_often(server.port) {
            self.is_limited = true;
            return false;
        }
        if self.tries == MAX_TRIES {
            budget.report_limit(
                "the search for malformed first requests reached its limit, so some connections were not read as Kafka",
                "name the port of the broker with --port N",
            );
            return false;
        }
        self.tries += 1;
        // Most bytes fail as a request, and need not be compared with all responses.
        if self.is_confident(catalogue, bytes, Wanted::Requests)
            && self.is_confident(catalogue, bytes, Wanted::Any)
        {
            return true;
        }
        self.failed_bytes.push(checksum);
        if !server.is_expected_broker {
            self.failed_ports.push(server.port);
        }
        false
    }

    fn has_failed_too_often(&self, port: u16) -> bool {
        self.failed_ports.len() >= MAX_FAILURES
            || self.failed_ports.iter().filter(|failed| **failed == port).count() >= MAX_FAILURES_PER_PORT
    }

    /// Whether the first message of a file with these bytes is a request with a high-confidence repair.
    fn is_confident(&mut self, catalogue: &Catalogue, bytes: &[u8], wanted: Wanted) -> bool {
        let mut decoder = Decoder::for_judging(catalogue);
        // Nothing is shown, and a mask would take a search of its own.
        decoder.limits.shows_secrets = true;
        let mut stream = FrameStream::in_memory(bytes);
        let mut tree = Tree::new();
        let Ok(Some((found, _))) = Frames::new(wanted).read(&mut stream, &mut decoder, &mut tree) else {
            return false;
        };
        if found.is_rest || found.heading.direction != Direction::Request {
            return false;
        }
        let Some(diagnosis) = self.hints.diagnose_frame(catalogue, &found.suspect(&tree), found.is_unsized)
        else {
            return false;
        };
        self.is_limited |= diagnosis.is_limited();
        diagnosis.is_confident()
    }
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
