//! A client for one request: it connects, logs in, sends bytes as they are, and reads a frame.

mod causes;
mod effects;
mod login;
pub mod properties;
mod reply;
pub mod scram;

use std::collections::BTreeMap;
use std::io::{ErrorKind, Read, Write};
use std::time::{Duration, Instant};

pub use causes::{cause_of_close, cause_of_silence};
pub use effects::effect;
pub use login::{Login, Mechanism};

use super::link::Link;
use super::{Address, Tls, tls};
use crate::capture::diagnosis::Hints;
use crate::input::conversation::split::{Window, WindowEnd};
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
use crate::support::escape;

const NAME: &str = "kdissect";

/// The silence after which a doubtful response may be over, whatever its size field says.
const PAUSE: Duration = Duration::from_millis(300);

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
    /// The response is whole, although its size field may be wrong.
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
                ConnectError::Refused(format!("authentication with {} failed: {reason}", self.address))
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
        let Target { address, catalogue, max_response, .. } = *self.target;
        let deadline = Instant::now() + timeout;
        let mut bytes = Vec::new();
        let end = self.fill(&mut bytes, 4, deadline)?;
        if end != End::Frame {
            return Ok(Reply { bytes, end });
        }
        let sent = primitive::parsed(frame::request_header(request.get(4..).unwrap_or_default()));
        if let Some(protocol) = bad_size(&bytes, 0).flatten()
            && sent.is_none_or(|sent| bytes != sent.correlation_id.to_be_bytes())
        {
            let advice = if protocol.contains("TLS") { "; add --tls" } else { "" };
            return Err(format!("{address} has answered with {protocol}{advice}"));
        }
        let stated = (primitive::parsed(frame::size(&bytes)).unwrap_or(0) as usize).saturating_add(4);
        loop {
            let wanted = if bytes.len() < stated { stated.min(max_response) } else { max_response };
            let had = bytes.len();
            let stop = self.fill(&mut bytes, wanted, deadline.min(Instant::now() + PAUSE))?;
            let is_last = stop == End::Closed || bytes.len() >= max_response || Instant::now() >= deadline;
            let window_end = if is_last {
                WindowEnd::Input
            } else if bytes.len() == had {
                WindowEnd::Turn
            } else {
                WindowEnd::Packet
            };
            if let Some(end) = reply::end_of(catalogue, sent, Window::new(&bytes, window_end)) {
                return Ok(Reply { bytes, end });
            }
            if stated > max_response && window_end != WindowEnd::Packet {
                return Err(format!("{address} announces a response of {stated} bytes (raise --max-memory)"));
            }
            if is_last {
                return Ok(Reply {
                    bytes,
                    end: if stop == End::Closed { End::Closed } else { End::Silence },
                });
            }
        }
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
        let Reply { bytes, end } = self.exchange(&request, timeout)?;
        let mut tree = Tree::new();
        let frame = Frame::split(&bytes).0;
        let heading = Decoder::new(catalogue).response(frame, key, version, &mut tree);
        let reason = match end {
            End::Frame if tree.is_sound() => return Ok(Answer { bytes, tree }),
            End::Frame => {
                format!("the {api} response from {address} is malformed")
            }
            End::Unsized => return Err(format!("the {api} response from {address} lacks its size field")),
            End::Closed if bytes.is_empty() => {
                format!("{address} closed the connection after the {api} request")
            }
            End::Silence if bytes.is_empty() => {
                format!("{address} did not answer the {api} request within {timeout:?}")
            }
            End::Closed | End::Silence => format!("the {api} response from {address} is incomplete"),
        };
        let asked = asked(catalogue, &request);
        let suspect =
            Suspect { input: &bytes, asked: asked.as_ref(), ..Suspect::certain(frame, &heading, &tree) };
        match Hints::default().diagnose(catalogue, &suspect).and_then(|found| found.words()) {
            Some(cause) => Err(format!("{reason}: {cause}")),
            None => Err(reason),
        }
    }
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
