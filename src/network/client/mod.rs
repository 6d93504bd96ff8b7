//! A client for one request: it connects, logs in, sends bytes as they are, and reads a frame.

mod causes;
mod effects;
mod login;
pub mod properties;
pub mod scram;

use std::collections::BTreeMap;
use std::io::{ErrorKind, Read, Write};
use std::time::{Duration, Instant};

pub use causes::{cause_of_close, cause_of_silence};
pub use effects::effect;
pub use login::{Login, Mechanism};

use super::link::Link;
use super::{Address, Tls, tls};
use crate::inspect::matching::repair::{Asked, Suspect};
use crate::protocol::api_keys::API_VERSIONS;
use crate::protocol::codec::{frame, primitive};
use crate::protocol::decode::frame::bad_size;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::encode::frame::{HeaderValues, assemble};
use crate::protocol::layout::compiled::Op;
use crate::protocol::layout::value::Value;
use crate::protocol::layout::{Catalogue, Kind, default};
use crate::protocol::schema::{Direction, ErrorCode, Versions};
use crate::protocol::tree::Tree;
use crate::render::message::repair::Hints;
use crate::support::escape;

const NAME: &str = "kdissect";

/// The time for the rest of a response whose size field is wrong or missing, since nothing says where it ends.
const UNSIZED_WAIT: Duration = Duration::from_millis(300);

/// The maximum length of a response whose enormous size is taken for a mistake.
const MAX_MISSIZED: usize = 64 << 10;

/// A broker, and how to connect to it.
pub struct Target<'t> {
    /// The definitions for the requests that the client makes itself.
    pub catalogue: &'t Catalogue,
    /// Where it listens.
    pub address: &'t Address,
    /// `None` for plain text.
    pub tls: Option<Tls>,
    /// `None` for a listener without SASL.
    pub login: Option<Login>,
    /// The time for connecting, and for each response.
    pub timeout: Duration,
    /// The maximum size of a response, in bytes.
    pub max_response: usize,
}

/// Why there is no connection, with a sentence that says which step has failed.
#[derive(Debug)]
pub enum ConnectError {
    /// TCP or TLS has failed. Another broker of the cluster may work.
    Unreachable(String),
    /// The login has failed. Other brokers are likely to refuse it too, and to count that.
    Refused(String),
}

/// A connection to a broker.
pub struct Client<'t> {
    target: &'t Target<'t>,
    link: Link,
}

/// What a broker did after a request.
pub struct Reply {
    /// The bytes of its frame, which is whole only if the end is [`End::Frame`].
    pub bytes: Vec<u8>,
    /// Why there are no more.
    pub end: End,
}

/// The end of a reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum End {
    /// The frame is whole, or its size is invalid.
    Frame,
    /// The response begins with its correlation id instead of a size field.
    Unsized,
    /// The broker has closed the connection.
    Closed,
    /// The time is up.
    Silence,
}

/// A well-formed response to a request that the client has made itself.
struct Answer {
    bytes: Vec<u8>,
    tree: Tree,
}

impl Target<'_> {
    /// Connects and logs in.
    ///
    /// # Errors
    /// If a step fails.
    pub fn connect(&self) -> Result<Client<'_>, ConnectError> {
        let mut client = self.dial().map_err(ConnectError::Unreachable)?;
        if let Some(login) = &self.login {
            login.perform(&mut client).map_err(|reason| {
                ConnectError::Refused(format!("login at {} failed: {reason}", self.address))
            })?;
        }
        Ok(client)
    }

    fn dial(&self) -> Result<Client<'_>, String> {
        let mut link =
            Link::dial(self.address, self.timeout, |_| true).map_err(|error| error.text(self.address))?;
        if let Some(tls) = &self.tls {
            link.secure(tls, self.address, self.timeout)?;
        }
        link.socket.set_write_timeout(Some(self.timeout)).map_err(|error| error.to_string())?;
        Ok(Client { target: self, link })
    }
}

impl Client<'_> {
    /// Sends bytes, and reads the first frame that comes within `timeout`.
    ///
    /// # Errors
    /// If TLS fails, or the broker speaks another protocol, or the response is too large.
    pub fn exchange(&mut self, request: &[u8], timeout: Duration) -> Result<Reply, String> {
        // A broker that refuses the first bytes closes before the last, and can have said why.
        _ = (&self.link).write_all(request);
        let (address, deadline) = (self.target.address, Instant::now() + timeout);
        let mut bytes = Vec::new();
        let end = self.fill(&mut bytes, 4, deadline)?;
        if end != End::Frame {
            return Ok(Reply { bytes, end });
        }
        // A size can equal the correlation id by chance, but the id then follows it.
        if let Some(id) = correlation_id(request).map(i32::to_be_bytes).filter(|id| bytes == id) {
            let end = self.fill(&mut bytes, 8, deadline)?;
            if !id.starts_with(&bytes[4..]) {
                self.read_rest(&mut bytes)?;
                return Ok(Reply { bytes, end: End::Unsized });
            }
            if end != End::Frame {
                return Ok(Reply { bytes, end });
            }
        }
        let length = 4 + primitive::parsed(frame::size(&bytes)).unwrap_or(0) as u64;
        let end = match bad_size(&bytes, 0) {
            Some(Some(protocol)) if protocol.contains("TLS") => {
                return Err(format!("{address} has answered with {protocol}; add --tls"));
            }
            Some(Some(protocol)) => return Err(format!("{address} has answered with {protocol}")),
            Some(None) => End::Frame,
            None if length > self.target.max_response as u64 => {
                // A response that is so large would still be arriving.
                let end = self.fill(&mut bytes, MAX_MISSIZED, Instant::now() + UNSIZED_WAIT)?;
                if end == End::Frame || bytes.len() < 8 {
                    return Err(format!(
                        "{address} announces a response of {length} bytes (raise --max-memory)"
                    ));
                }
                End::Frame
            }
            None => self.fill(&mut bytes, length as usize, deadline)?,
        };
        Ok(Reply { bytes, end })
    }

    /// Adds the bytes that arrive shortly, which a wrong size field may leave out.
    ///
    /// # Errors
    /// If TLS fails.
    pub fn read_rest(&self, bytes: &mut Vec<u8>) -> Result<(), String> {
        self.fill(bytes, self.target.max_response, Instant::now() + UNSIZED_WAIT).map(|_| ())
    }

    /// Reads until there are `length` bytes, for which it returns [`End::Frame`].
    fn fill(&self, bytes: &mut Vec<u8>, length: usize, deadline: Instant) -> Result<End, String> {
        let mut buffer = vec![0; length.min(64 << 10)];
        while bytes.len() < length {
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Ok(End::Silence);
            }
            if self.link.socket.set_read_timeout(Some(left)).is_err() {
                return Ok(End::Closed);
            }
            let wanted = buffer.len().min(length - bytes.len());
            match (&self.link).read(&mut buffer[..wanted]) {
                Ok(0) => return Ok(End::Closed),
                Ok(read) => bytes.extend_from_slice(&buffer[..read]),
                Err(error) => match (tls::explain(&error), error.kind()) {
                    (Some(reason), _) => {
                        return Err(format!("TLS with {} failed: {reason}", self.target.address));
                    }
                    (None, ErrorKind::Interrupted | ErrorKind::WouldBlock | ErrorKind::TimedOut) => {}
                    (None, _) => return Ok(End::Closed),
                },
            }
        }
        Ok(End::Frame)
    }

    /// The versions that the broker supports, by API key.
    ///
    /// # Errors
    /// If it does not say.
    pub fn versions(&mut self) -> Result<BTreeMap<i16, Versions>, String> {
        // Every broker can answer in version 0.
        let answer = self.ask(API_VERSIONS, 0, &[])?;
        answer.check()?;
        let [keys, lowest, highest] = ["ApiKey", "MinVersion", "MaxVersion"]
            .map(|name| answer.named(name, Kind::Int).map(|index| answer.int(index) as i16));
        Ok(keys.zip(lowest.zip(highest).map(|(low, high)| Versions::new(low, high))).collect())
    }

    fn ask(&mut self, key: i16, version: i16, fields: &[(&str, Value)]) -> Result<Answer, String> {
        let Target { catalogue, address, timeout, .. } = *self.target;
        let api = catalogue.api_name(key);
        let request = request(catalogue, key, version, fields)?;
        let Reply { mut bytes, end } = self.exchange(&request, timeout)?;
        let mut tree = Tree::new();
        Decoder::new(catalogue).response(Frame { bytes: &bytes, sized: true }, key, version, &mut tree);
        let reason = match end {
            End::Frame if tree.is_sound() => return Ok(Answer { bytes, tree }),
            End::Frame => {
                self.read_rest(&mut bytes)?;
                format!("the {api} response of {address} is malformed")
            }
            End::Unsized => return Err(format!("the {api} response of {address} lacks its size field")),
            End::Closed if bytes.is_empty() => {
                format!("{address} closed the connection after the {api} request")
            }
            End::Silence if bytes.is_empty() => {
                format!("{address} did not answer the {api} request within {timeout:?}")
            }
            End::Closed | End::Silence => format!("the {api} response of {address} is incomplete"),
        };
        match mistake_in(catalogue, &request, &bytes) {
            Some(cause) => Err(format!("{reason}: {cause}")),
            None => Err(reason),
        }
    }
}

/// The hint for a flawed response to a request, as the same bytes get it from a file.
fn mistake_in(catalogue: &Catalogue, request: &[u8], response: &[u8]) -> Option<String> {
    let mut decoder = Decoder::new(catalogue);
    let mut tree = Tree::new();
    let sent = decoder.request(Frame::split(request).0, &mut tree);
    let frame = Frame::split(response).0;
    let heading = decoder.response(frame, sent.api_key?, sent.api_version?, &mut tree);
    let asked = asked(catalogue, request);
    let suspect =
        Suspect { input: response, asked: asked.as_ref(), ..Suspect::certain(frame, &heading, &tree) };
    Hints::default().diagnose(catalogue, &suspect)?.words()
}

impl Answer {
    /// The indices of the nodes of a field.
    fn named<'a>(&'a self, name: &'a str, kind: Kind) -> impl Iterator<Item = usize> + 'a {
        let is_it = move |node: &crate::protocol::layout::Node| {
            node.kind() == kind && &*self.tree.field_of(node).name == name
        };
        self.tree.nodes.iter().enumerate().filter(move |(_, node)| is_it(node)).map(|(index, _)| index)
    }

    fn int(&self, index: usize) -> i64 {
        self.tree.nodes[index].int(&self.bytes[..])
    }

    fn content(&self, path: &str) -> Option<&[u8]> {
        self.tree.content(self.tree.find(path)?, self.tree.data(&self.bytes))
    }

    fn code(&self) -> i64 {
        self.tree.find("ErrorCode").map_or(0, |index| self.int(index))
    }

    /// Turns an error code into its name, with the broker's message.
    fn check(&self) -> Result<(), String> {
        let code = self.code().to_string();
        let name = ErrorCode::find(&code).map_or(&*code, |known| known.name);
        match self.content("ErrorMessage").filter(|message| !message.is_empty()) {
            _ if self.code() == 0 => Ok(()),
            Some(message) => Err(format!("{name}: {}", escape::line(&String::from_utf8_lossy(message)))),
            None => Err(name.to_owned()),
        }
    }
}

/// What a request says about its response.
pub fn asked(catalogue: &Catalogue, request: &[u8]) -> Option<Asked> {
    let frame = Frame::split(request).0;
    let mut tree = Tree::new();
    let heading = Decoder::new(catalogue).request(frame, &mut tree);
    Some(Asked::of_request(heading.correlation_id?, frame, &heading, &tree))
}

fn correlation_id(request: &[u8]) -> Option<i32> {
    let (_, header) = frame::request_header(request.get(4..)?).ok()?;
    Some(header.correlation_id)
}

/// Whether a request has a fault other than bytes after its body, which brokers ignore.
fn is_malformed(request: &Tree) -> bool {
    request.only_trailing(&[]).is_none()
}

/// A request whose fields have their defaults, but for those that are given. An array that may be null is, which
/// asks for everything where an empty one asks for nothing.
///
/// # Errors
/// If there is no such request, or a value does not fit.
pub fn request(
    catalogue: &Catalogue,
    key: i16,
    version: i16,
    fields: &[(&str, Value)],
) -> Result<Vec<u8>, String> {
    let (header, layout) = catalogue
        .message_layout(Direction::Request, key, version)
        .ok_or_else(|| format!("{} v{version} is unknown", catalogue.api_name(key)))?;
    // Brokers refuse ApiVersions without these.
    let software =
        [("ClientSoftwareName", NAME.into()), ("ClientSoftwareVersion", env!("CARGO_PKG_VERSION").into())];
    let values = layout.steps_of(&layout.bodies[0]).iter().map(|step| {
        let name = &*layout.fields[usize::from(step.field)].name;
        match fields.iter().chain(&software).find(|(given, _)| *given == name) {
            Some((_, value)) => value.clone(),
            None if step.op == Op::Array && step.nullable => Value::Null,
            None => default::value(layout, step),
        }
    });
    assemble(header, layout, &HeaderValues::new(1, NAME), &Vec::from_iter(values).into())
        .map_err(|error| error.to_string())
}
