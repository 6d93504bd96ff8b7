//! The first messages of a TLS handshake (RFC 8446, RFC 5246, RFC 6066, RFC 7301): versions, server name,
//! application protocols, and what is needed to derive keys.

use std::fmt;

use nom::bytes::complete::take;
use nom::combinator::{map, map_parser, rest};
use nom::multi::{length_data, many0};
use nom::number::complete::{be_u8, be_u16, be_u24};
use nom::sequence::{pair, preceded};
use nom::{IResult, Parser};

use super::content_type::HANDSHAKE;
use super::handshake::{CLIENT_HELLO, SERVER_HELLO};
use super::record;

/// A ClientHello or ServerHello.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Hello {
    /// Whether it is a ClientHello.
    pub is_client: bool,
    /// The versions offered by the client, or the one selected by the server.
    pub versions: Vec<u16>,
    /// The requested server name (SNI).
    pub server_name: Option<String>,
    /// The offered or selected application protocols (ALPN).
    pub protocols: Vec<String>,
    /// The random value.
    pub random: [u8; 32],
    /// The session id.
    pub session_id: Vec<u8>,
    /// The ticket of the session that the client wants to resume, before TLS 1.3.
    pub ticket: Vec<u8>,
    /// The cipher suite that the server selected.
    pub suite: u16,
    /// The compression method that the server selected.
    pub compression: u8,
    /// Whether the server selected that records are encrypted first and then authenticated (RFC 7366).
    pub encrypt_then_mac: bool,
    /// Whether early data follows (RFC 8446, section 4.2.10).
    pub early_data: bool,
    /// Whether the client offers, or the server selected, a pre-shared key: that of an earlier session, or an
    /// external one.
    pub pre_shared_key: bool,
}

/// The random value of a ServerHello that is a HelloRetryRequest (RFC 8446, section 4.1.3).
const RETRY: [u8; 32] = [
    0xcf, 0x21, 0xad, 0x74, 0xe5, 0x9a, 0x61, 0x11, 0xbe, 0x1d, 0x8c, 0x02, 0x1e, 0x65, 0xb8, 0x91, 0xc2,
    0xa2, 0x11, 0x16, 0x7a, 0xbb, 0x8c, 0x5e, 0x07, 0x9e, 0x09, 0xe2, 0xc8, 0xa8, 0x33, 0x9c,
];

const SERVER_NAME: u16 = 0;
const ALPN: u16 = 16;
const ENCRYPT_THEN_MAC: u16 = 22;
const SESSION_TICKET: u16 = 35;
const PRE_SHARED_KEY: u16 = 41;
const EARLY_DATA: u16 = 42;
const SUPPORTED_VERSIONS: u16 = 43;

impl Hello {
    /// The highest of its versions. Clients also offer made-up ones (RFC 8701).
    pub fn highest_version(&self) -> Option<u16> {
        self.versions.iter().copied().filter(|version| version >> 8 == 3).max()
    }

    /// Parses the first record of a stream, which can be truncated. Returns `None` if it is not a hello.
    pub fn read(stream: &[u8]) -> Option<Hello> {
        let (body, header) =
            record::header(stream).ok().filter(|(_, header)| header.content_type == HANDSHAKE)?;
        Hello::parse(&body[..body.len().min(header.length)])
    }

    /// Parses a handshake message with its header, which can be truncated. Returns `None` if it is not a hello.
    pub fn parse(message: &[u8]) -> Option<Hello> {
        hello(message).ok().map(|(_, hello)| hello)
    }

    /// Whether a version of HTTP is among its application protocols.
    pub(crate) fn names_http(&self) -> bool {
        self.protocols.iter().any(|name| name == "h2" || name.starts_with("http/"))
    }

    /// Whether it is a HelloRetryRequest.
    pub fn is_retry(&self) -> bool {
        !self.is_client && self.random == RETRY
    }
}

/// Takes a vector with a 16-bit length, or the available part of it.
fn up_to_u16(input: &[u8]) -> IResult<&[u8], &[u8]> {
    let (input, length) = be_u16(input)?;
    take(input.len().min(length.into())).parse(input)
}

fn hello(input: &[u8]) -> IResult<&[u8], Hello> {
    let (input, (kind, _)) = pair(be_u8, be_u24).parse(input)?;
    let is_client = kind == CLIENT_HELLO;
    if !is_client && kind != SERVER_HELLO {
        return Err(nom::Err::Error(nom::error::Error::new(input, nom::error::ErrorKind::Tag)));
    }
    // This field is always TLS 1.2 or lower. TLS 1.3 uses the extension supported_versions.
    let (input, version) = be_u16(input)?;
    let (input, (random, session_id)) = pair(take(32usize), length_data(be_u8)).parse(input)?;
    let mut hello = Hello {
        is_client,
        versions: vec![version],
        random: random.try_into().unwrap_or_default(),
        session_id: session_id.to_vec(),
        ..Hello::default()
    };
    let input = if is_client {
        // Cipher suites and compression methods.
        let (input, _) = pair(length_data(be_u16), length_data(be_u8)).parse(input)?;
        input
    } else {
        let (input, (suite, compression)) = pair(be_u16, be_u8).parse(input)?;
        (hello.suite, hello.compression) = (suite, compression);
        input
    };
    let (input, extensions) = match up_to_u16(input) {
        Ok(found) => found,
        // Extensions are optional in old versions.
        Err(_) => return Ok((input, hello)),
    };
    for (kind, content) in all_extensions(extensions)?.1 {
        match kind {
            ENCRYPT_THEN_MAC => hello.encrypt_then_mac = true,
            SESSION_TICKET => hello.ticket = content.to_vec(),
            PRE_SHARED_KEY => hello.pre_shared_key = true,
            EARLY_DATA => hello.early_data = true,
            SERVER_NAME => hello.server_name = server_name(content),
            ALPN => hello.protocols = protocols(content).unwrap_or_default(),
            SUPPORTED_VERSIONS => hello.versions = versions(content, is_client).unwrap_or(hello.versions),
            _ => {}
        }
    }
    Ok((input, hello))
}

/// The types and contents of extensions.
type Extensions<'i> = Vec<(u16, &'i [u8])>;

fn all_extensions(input: &[u8]) -> IResult<&[u8], Extensions<'_>> {
    many0(pair(be_u16, length_data(be_u16))).parse(input)
}

/// The selected application protocol, and whether early data is accepted, from the body of EncryptedExtensions
/// (RFC 8446, section 4.3.1).
pub fn encrypted_extensions(body: &[u8]) -> (Option<String>, bool) {
    let list = up_to_u16(body).ok().and_then(|(_, list)| all_extensions(list).ok());
    let list = list.map(|(_, extensions)| extensions).unwrap_or_default();
    let of = |wanted| list.iter().find(|(kind, _)| *kind == wanted).map(|(_, content)| *content);
    (of(ALPN).and_then(protocols).and_then(|names| names.into_iter().next()), of(EARLY_DATA).is_some())
}

fn server_name(content: &[u8]) -> Option<String> {
    let one = preceded(be_u8::<_, nom::error::Error<&[u8]>>, length_data(be_u16));
    let (_, names) = map_parser(length_data(be_u16), many0(one)).parse(content).ok()?;
    names.first().map(|name| String::from_utf8_lossy(name).into_owned())
}

fn protocols(content: &[u8]) -> Option<Vec<String>> {
    let one = map(length_data(be_u8::<_, nom::error::Error<&[u8]>>), |name| {
        String::from_utf8_lossy(name).into_owned()
    });
    let (_, names) = map_parser(length_data(be_u16), many0(one)).parse(content).ok()?;
    Some(names)
}

fn versions(content: &[u8], is_client: bool) -> Option<Vec<u16>> {
    let list = many0(be_u16::<_, nom::error::Error<&[u8]>>);
    let (_, versions) = match is_client {
        true => map_parser(length_data(be_u8), list).parse(content).ok()?,
        false => map_parser(rest, list).parse(content).ok()?,
    };
    // Reserved values are ignored (GREASE, RFC 8701).
    let known: Vec<u16> = versions.into_iter().filter(|version| version & 0x0f0f != 0x0a0a).collect();
    (!known.is_empty()).then_some(known)
}

impl fmt::Display for Hello {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = |version: &u16| match version {
            0x0300 => "SSL 3.0".to_owned(),
            0x0301..=0x0304 => format!("1.{}", version - 0x0301),
            other => format!("{other:#06x}"),
        };
        let versions: Vec<String> = self.versions.iter().map(name).collect();
        write!(f, "TLS {}", versions.join(" or "))?;
        if let Some(name) = &self.server_name {
            write!(f, ", server name {}", name.escape_debug())?;
        }
        if !self.protocols.is_empty() {
            write!(f, ", ALPN {}", self.protocols.join(" ").escape_debug())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::capture::tls::is_tls;

    fn sized<const N: usize>(content: &[u8]) -> Vec<u8> {
        [&(content.len() as u32).to_be_bytes()[4 - N..], content].concat()
    }

    fn extension(kind: u16, content: &[u8]) -> Vec<u8> {
        [kind.to_be_bytes().to_vec(), sized::<2>(content)].concat()
    }

    /// Creates a record with a hello.
    fn record(kind: u8, after_session_id: &[u8], extensions: &[Vec<u8>]) -> Vec<u8> {
        let hello =
            [&[3, 3][..], &[7; 32], &[0], after_session_id, &sized::<2>(&extensions.concat())].concat();
        let handshake = [vec![kind], sized::<3>(&hello)].concat();
        [vec![22, 3, 1], sized::<2>(&handshake)].concat()
    }

    fn client_hello() -> Vec<u8> {
        let name = sized::<2>(&[vec![0], sized::<2>(b"broker.example")].concat());
        let versions = sized::<1>(&[0x0a, 0x0a, 3, 4, 3, 3]);
        let protocols = sized::<2>(&[sized::<1>(b"h2"), sized::<1>(b"kafka")].concat());
        let extensions =
            [extension(0, &name), extension(43, &versions), extension(16, &protocols), extension(99, b"x")];
        record(1, &[0, 2, 0x13, 1, 1, 0], &extensions)
    }

    #[test]
    fn hellos_have_versions_server_name_and_protocols() {
        let client = Hello::read(&client_hello()).unwrap();
        assert_eq!(client.to_string(), "TLS 1.3 or 1.2, server name broker.example, ALPN h2 kafka");
        let server = Hello::read(&record(2, &[0x13, 1, 0], &[extension(43, &[3, 4])])).unwrap();
        assert_eq!((server.is_client, server.to_string().as_str()), (false, "TLS 1.3"));
        let old = Hello::read(&record(2, &[0x13, 1, 0], &[])).unwrap();
        assert_eq!(old.to_string(), "TLS 1.2");
    }

    #[test]
    fn truncated_and_other_records_do_not_panic() {
        let hello = client_hello();
        for cut in 0..hello.len() {
            let _ = Hello::read(&hello[..cut]);
        }
        assert_eq!(Hello::read(b"\x17\x03\x03\0\x05abcde"), None);
        assert!(is_tls(&hello) && is_tls(b"\x17\x03\x03\0") && !is_tls(b"GET ") && !is_tls(&[0, 0, 0, 14]));
    }
}
