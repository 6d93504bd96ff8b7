//! Real messages from all available captures.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::io::Cursor;
use std::path::PathBuf;
use std::sync::OnceLock;

use kdissect::capture::{Identity, Message, PacketReader, Session, Settings, Sink, TopicNames};

/// A response from a capture, with the API key and version of its request.
#[derive(Clone)]
pub struct Response {
    /// The capture.
    pub file: String,
    pub bytes: Vec<u8>,
    pub api_key: i16,
    pub version: i16,
}

#[derive(Default)]
struct Collected {
    file: String,
    responses: Vec<Response>,
    requests: Vec<Vec<u8>>,
    /// The number of responses of each API, version and error code in a file. Further ones would only take
    /// time.
    alike: HashMap<(i16, i16, usize), usize>,
}

/// The maximum number of responses of one API and version and about the same size that are taken from a
/// capture.
const MAX_SIMILAR: usize = 2;

impl Sink for Collected {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> std::io::Result<()> {
        if let (Identity::Request, 0, true) = (message.identity, message.missing, message.tree.is_sound()) {
            let heading = message.heading;
            let alike =
                self.alike.entry((heading.api_key.unwrap(), heading.api_version.unwrap(), 99)).or_default();
            *alike += 1;
            if *alike <= MAX_SIMILAR {
                self.requests.push(message.frame.bytes.to_vec());
            }
        }
        let (Identity::Response(request), 0, true) =
            (message.identity, message.missing, message.tree.is_sound())
        else {
            return Ok(());
        };
        let api = (request.api_key, message.heading.api_version.unwrap());
        let size = message.frame.bytes.len();
        let alike = self.alike.entry((api.0, api.1, size.ilog2() as usize)).or_default();
        *alike += 1;
        if *alike <= MAX_SIMILAR && size < 1 << 16 {
            let (file, bytes) = (self.file.clone(), message.frame.bytes.to_vec());
            self.responses.push(Response { file, bytes, api_key: api.0, version: api.1 });
        }
        Ok(())
    }
}

type RequestsAndResponses = (Vec<Vec<u8>>, Vec<Response>);

/// Returns requests and responses from the sample captures, and optionally from those of the corpus.
pub fn real_messages(corpus: bool) -> RequestsAndResponses {
    // Dozens of tests need them.
    static OF_SAMPLES: OnceLock<RequestsAndResponses> = OnceLock::new();
    static WITH_CORPUS: OnceLock<RequestsAndResponses> = OnceLock::new();
    let messages = if corpus { &WITH_CORPUS } else { &OF_SAMPLES };
    messages.get_or_init(|| collect(corpus)).clone()
}

/// Returns short responses from the sample captures, each after a request of its API and version. Their correlation ids
/// differ. SASL is left out, since it changes the meaning of the following frames.
pub fn real_exchanges() -> Vec<[Vec<u8>; 2]> {
    const SASL: [i16; 2] = [17, 36];
    let (requests, responses) = real_messages(false);
    let requests = HashMap::<_, _>::from_iter(requests.iter().map(|request| (&request[4..8], request)));
    let mut exchanges = Vec::new();
    for Response { bytes, api_key, version, .. } in responses {
        let api = [api_key.to_be_bytes(), version.to_be_bytes()].concat();
        if let Some(request) = requests.get(&api[..])
            && request.len() + bytes.len() < 4000
            && !SASL.contains(&api_key)
        {
            exchanges.push([request.to_vec(), bytes]);
        }
    }
    exchanges
}

/// A request, and a response with its correlation id.
pub struct Exchange {
    pub key: i16,
    pub version: i16,
    pub request: Vec<u8>,
    pub response: Vec<u8>,
}

/// Returns the first of the [`real_exchanges`] for each API key and version.
pub fn exchange_of_each_version() -> Vec<Exchange> {
    let mut seen = HashSet::new();
    let mut exchanges = Vec::new();
    for [request, mut response] in real_exchanges() {
        let [key, version] = [4, 6].map(|at| i16::from_be_bytes([request[at], request[at + 1]]));
        if seen.insert((key, version)) {
            response[4..8].copy_from_slice(&request[8..12]);
            exchanges.push(Exchange { key, version, request, response });
        }
    }
    exchanges
}

fn collect(corpus: bool) -> RequestsAndResponses {
    let mut folders: Vec<PathBuf> = corpus.then(|| super::shared("corpus/captures")).into_iter().collect();
    folders.push(super::samples().join("captures"));
    let (mut requests, mut found) = (Vec::new(), Vec::new());
    for folder in folders {
        for path in [super::files(&folder, "pcap"), super::files(&folder, "pcapng")].concat() {
            let file = path.file_name().unwrap().to_string_lossy().into_owned();
            let mut collected = Collected { file, ..Collected::default() };
            let mut session = Session::new(super::catalogue(), Settings::default());
            let mut reader = PacketReader::new(Cursor::new(fs::read(path).unwrap()));
            while let Some(packet) = reader.next_packet() {
                session.packet(&packet.unwrap(), &mut collected);
            }
            session.finish(&mut collected);
            found.append(&mut collected.responses);
            requests.append(&mut collected.requests);
        }
    }
    (requests, found)
}
