//! What proxies put before the first message: a header of the PROXY protocol (versions 1 and 2, by HAProxy), a
//! negotiation of SOCKS4, SOCKS4a or SOCKS5 (RFC 1928, RFC 1929), or HTTP CONNECT (RFC 9110, section 9.3.6). Their
//! credentials are never kept.

mod http;

use std::borrow::Cow;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use nom::branch::alt;
use nom::bytes::streaming::{tag, take, take_until, take_while1};
use nom::combinator::{fail, rest, verify};
use nom::multi::length_data;
use nom::number::streaming::{be_u8, be_u16, be_u32, be_u128};
use nom::sequence::{delimited, preceded, terminated};
use nom::{IResult, Parser};

use self::http::{HttpPart, HttpStep};
use super::tcp::Flow;
use super::{Endpoint, ProxyRefusal};
use crate::support::escape;

/// The beginning of a connection that passes through a proxy.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Preamble {
    /// A header of the PROXY protocol.
    Proxy {
        /// 1 or 2.
        version: u8,
        /// The real client. `None` for the proxy's own connections, and if it is unknown.
        client: Option<Endpoint>,
    },
    /// A request of SOCKS4 or SOCKS4a, with the host and port of the real server.
    Socks4(String),
    /// A SOCKS5 negotiation, with the host and port of the real server.
    Socks(String),
    /// HTTP CONNECT, with the host and port of the real server.
    Connect(String),
}

impl Preamble {
    /// The host and port of the real server, if it is a tunnel.
    pub fn server(&self) -> Option<&str> {
        match self {
            Preamble::Socks4(server) | Preamble::Socks(server) | Preamble::Connect(server) => Some(server),
            Preamble::Proxy { .. } => None,
        }
    }
}

impl fmt::Display for Preamble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Preamble::Proxy { version, client: Some(client) } => {
                write!(f, "PROXY v{version} header: the client is {client}")
            }
            Preamble::Proxy { version, client: None } => {
                write!(f, "PROXY v{version} header without a client")
            }
            Preamble::Socks4(server) => write!(f, "SOCKS4 tunnel to {}", escape::line(server)),
            Preamble::Socks(server) => write!(f, "SOCKS5 tunnel to {}", escape::line(server)),
            Preamble::Connect(server) => write!(f, "HTTP CONNECT tunnel to {}", escape::line(server)),
        }
    }
}

const PROXY_V1: &[u8] = b"PROXY ";
const PROXY_V2: &[u8] = b"\r\n\r\n\0\r\nQUIT\n";
const CONNECT: &[u8] = b"CONNECT ";
const END_OF_HEADER: &[u8] = b"\r\n\r\n";
/// Version 4, and the command to connect.
const SOCKS4: &[u8] = b"\x04\x01";
/// The length in bytes from which on a request or a line of a response is not part of a preamble. HTTP servers refuse
/// longer headers, too.
const MAX_LEN: usize = 64 << 10;

/// What a side sends next.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    Opening,
    SocksRequest,
    /// Another CONNECT if the proxy asks for credentials, or else data.
    Retry,
    SocksMethod,
    SocksReply,
    Socks4Reply,
    HttpResponse(HttpPart),
    Data,
}

/// Removes the preamble from both directions of a connection. The client sends forward.
pub(super) struct PreambleReader {
    next: [Next; 2],
    buffers: [Vec<u8>; 2],
    /// The last reply of the proxy, if it was negative.
    pub refusal: Option<ProxyRefusal>,
}

impl PreambleReader {
    /// A reader, if the first bytes of a connection can begin a preamble. As a size, they would be 67 MB or more.
    pub fn of(first: &[u8]) -> Option<PreambleReader> {
        let begins = |signature: &&[u8]| first.starts_with(signature) || signature.starts_with(first);
        let reply = match socks_greeting(first) {
            Ok(([] | [5, 1, 0, ..], _)) => Next::SocksMethod,
            _ if begins(&SOCKS4) && !matches!(socks4_request(first), Err(nom::Err::Error(_))) => {
                Next::Socks4Reply
            }
            _ if begins(&CONNECT) => Next::HttpResponse(HttpPart::StatusLine),
            _ if [PROXY_V1, PROXY_V2].iter().any(begins) => Next::Data,
            _ => return None,
        };
        Some(PreambleReader { next: [Next::Opening, reply], buffers: Default::default(), refusal: None })
    }

    pub fn is_done(&self) -> bool {
        self.next == [Next::Data; 2] && self.refusal.is_none()
    }

    /// The memory that it takes, in bytes.
    pub fn memory(&self) -> usize {
        size_of::<PreambleReader>() + self.buffers.iter().map(Vec::capacity).sum::<usize>()
    }

    /// Returns the bytes that do not belong to the preamble, and sets `found` once that is known.
    pub fn data<'b>(
        &mut self,
        flow: Flow,
        bytes: &'b [u8],
        found: &mut Option<Box<Preamble>>,
    ) -> Cow<'b, [u8]> {
        let (next, buffer) = (&mut self.next[flow], &mut self.buffers[flow]);
        if *next == Next::Data {
            return bytes.into();
        }
        buffer.extend_from_slice(bytes);
        let mut input = &buffer[..];
        loop {
            match step(*next, input) {
                Ok((rest, (after, said))) => {
                    (input, *next) = (rest, after);
                    match said {
                        Said::Nothing => {}
                        Said::Preamble(preamble) => *found = Some(Box::new(preamble)),
                        Said::Reply(refusal) => self.refusal = refusal,
                    }
                }
                Err(nom::Err::Incomplete(_)) if input.len() < MAX_LEN => {
                    let used = buffer.len() - input.len();
                    buffer.drain(..used);
                    return Cow::Borrowed(&[]);
                }
                Err(_) => {
                    let data = input.to_vec();
                    (*next, *buffer) = (Next::Data, Vec::new());
                    return data.into();
                }
            }
        }
    }
}

/// What a part of a preamble says.
enum Said {
    Nothing,
    Preamble(Preamble),
    /// A reply of the proxy. `None` if it agrees.
    Reply(Option<ProxyRefusal>),
}

/// Parses the next part of a preamble. Fails at anything else.
fn step(next: Next, input: &[u8]) -> IResult<&[u8], (Next, Said)> {
    const SUCCEEDED: u8 = 0;
    const NO_ACCEPTABLE_METHODS: u8 = 0xff;
    let authentication =
        |has_failed: bool| Said::Reply(has_failed.then_some(ProxyRefusal::SocksAuthentication));
    let mut tunnel = connect.map(|server| (Next::Retry, Said::Preamble(Preamble::Connect(server))));
    match next {
        Next::Opening => {
            let header = alt((proxy_v1, proxy_v2)).map(|header| (Next::Data, Said::Preamble(header)));
            let socks4 = socks4_request.map(|server| (Next::Data, Said::Preamble(Preamble::Socks4(server))));
            alt((header, tunnel, socks4, socks_greeting.map(|_| (Next::SocksRequest, Said::Nothing))))
                .parse(input)
        }
        Next::Retry => tunnel.parse(input),
        Next::SocksRequest => {
            let credentials =
                (byte(1), length_data(be_u8), length_data(be_u8)).map(|_| (next, Said::Nothing));
            let request = socks_address.map(|server| (Next::Data, Said::Preamble(Preamble::Socks(server))));
            alt((credentials, request)).parse(input)
        }
        Next::SocksMethod => preceded(byte(5), be_u8)
            .map(|method| (Next::SocksReply, authentication(method == NO_ACCEPTABLE_METHODS)))
            .parse(input),
        Next::SocksReply => {
            let status = preceded(byte(1), be_u8).map(|status| (next, authentication(status != SUCCEEDED)));
            // Some proxies leave out the address if they refuse.
            let refusal = delimited(byte(5), verify(be_u8, |code| *code != SUCCEEDED), rest)
                .map(|code| (next, Said::Reply(Some(ProxyRefusal::Socks(code)))));
            alt((status, refusal, socks_address.map(|_| (Next::Data, Said::Reply(None))))).parse(input)
        }
        Next::Socks4Reply => socks4_reply.map(|refusal| (Next::Data, Said::Reply(refusal))).parse(input),
        Next::HttpResponse(part) => {
            let (rest, step) = http::step(part, input)?;
            let result = match step {
                HttpStep::Next(part) => (Next::HttpResponse(part), Said::Nothing),
                HttpStep::Refused { status, next } => {
                    (Next::HttpResponse(next), Said::Reply(Some(ProxyRefusal::Http(status))))
                }
                HttpStep::Open => (Next::Data, Said::Reply(None)),
            };
            Ok((rest, result))
        }
        Next::Data => fail().parse(input),
    }
}

fn byte(value: u8) -> impl Fn(&[u8]) -> IResult<&[u8], &[u8]> {
    move |input| tag(&[value][..]).parse(input)
}

fn ipv4(input: &[u8]) -> IResult<&[u8], IpAddr> {
    be_u32.map(|bits| Ipv4Addr::from_bits(bits).into()).parse(input)
}

fn ipv6(input: &[u8]) -> IResult<&[u8], IpAddr> {
    be_u128.map(|bits| Ipv6Addr::from_bits(bits).into()).parse(input)
}

/// The text between two markers.
fn text<'i>(input: &'i [u8], start: &[u8], end: &[u8]) -> IResult<&'i [u8], Cow<'i, str>> {
    delimited(tag(start), take_until(end), tag(end)).map(String::from_utf8_lossy).parse(input)
}

/// `PROXY TCP4 client server client_port server_port`
fn proxy_v1(input: &[u8]) -> IResult<&[u8], Preamble> {
    let (input, line) = text(input, PROXY_V1, b"\r\n")?;
    let client = match line.split(' ').collect::<Vec<_>>()[..] {
        ["TCP4" | "TCP6", address, _, port, _] => address.parse().ok().zip(port.parse().ok()),
        _ => None,
    };
    Ok((
        input,
        Preamble::Proxy { version: 1, client: client.map(|(address, port)| Endpoint { address, port }) },
    ))
}

/// The signature, version and command, family and transport, and the addresses with optional extensions.
fn proxy_v2(input: &[u8]) -> IResult<&[u8], Preamble> {
    let (input, (command, family, addresses)) =
        preceded(tag(PROXY_V2), (be_u8, be_u8, length_data(be_u16))).parse(input)?;
    let client = match (command, family) {
        (0x21, 0x11) => (ipv4, ipv4, be_u16).parse(addresses).ok(),
        (0x21, 0x21) => (ipv6, ipv6, be_u16).parse(addresses).ok(),
        _ => None,
    };
    let client = client.map(|(_, (address, _, port))| Endpoint { address, port });
    Ok((input, Preamble::Proxy { version: 2, client }))
}

/// The port, the address and a user id. In SOCKS4a, the address is 0.0.0.x, and the name of the host follows. The
/// header of a request of 67 MB has a zero where an address or a name begins.
fn socks4_request(input: &[u8]) -> IResult<&[u8], String> {
    let user = (take_until(&[0][..]), byte(0));
    let (input, (port, address, _)) =
        preceded(tag(SOCKS4), (verify(be_u16, |port| *port != 0), be_u32, user)).parse(input)?;
    match address.to_be_bytes() {
        [0, 0, 0, 1..=255] => terminated(take_while1(|byte: u8| byte.is_ascii_graphic()), byte(0))
            .map(|name| format!("{}:{port}", String::from_utf8_lossy(name)))
            .parse(input),
        [0, ..] => fail().parse(input),
        _ => Ok((input, format!("{}:{port}", Ipv4Addr::from_bits(address)))),
    }
}

/// A zero, a status, a port and an address. Returns `None` if the tunnel is open.
fn socks4_reply(input: &[u8]) -> IResult<&[u8], Option<ProxyRefusal>> {
    const GRANTED: u8 = 90;
    delimited(byte(0), verify(be_u8, |status| (GRANTED..=93).contains(status)), take(6_usize))
        .map(|status| (status != GRANTED).then_some(ProxyRefusal::Socks4(status)))
        .parse(input)
}

/// The version, and the methods of authentication.
fn socks_greeting(input: &[u8]) -> IResult<&[u8], &[u8]> {
    preceded(byte(5), length_data(be_u8)).parse(input)
}

/// A request or a reply: the version, a command or a status, a reserved byte, a host and a port.
fn socks_address(input: &[u8]) -> IResult<&[u8], String> {
    let host = alt((
        preceded(byte(1), ipv4).map(|address| address.to_string()),
        preceded(byte(3), length_data(be_u8)).map(|name| String::from_utf8_lossy(name).into_owned()),
        preceded(byte(4), ipv6).map(|address| format!("[{address}]")),
    ));
    preceded((byte(5), be_u8, byte(0)), (host, be_u16))
        .map(|(host, port)| format!("{host}:{port}"))
        .parse(input)
}

/// A CONNECT request. Returns its target without any `user:password@`.
fn connect(input: &[u8]) -> IResult<&[u8], String> {
    let (input, header) = text(input, CONNECT, END_OF_HEADER)?;
    let target = header.split_whitespace().next().and_then(|target| target.rsplit('@').next());
    Ok((input, target.unwrap_or_default().to_owned()))
}
