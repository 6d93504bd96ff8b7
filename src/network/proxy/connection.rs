//! One client with its connection to a broker, from the dial to the end of both directions.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use super::recording::Recording;
use super::requests::{Pending, Requests, Seen};
use super::responses::Responses;
use super::{Address, Pool, STACK, Shared};
use crate::capture::Side;
use crate::network::link::{DialError, Link};
use crate::network::{lock, tls};

/// The time for the TCP handshake, and for each step of that of TLS. Clients give up after about as long.
const DIAL_TIMEOUT: Duration = Duration::from_secs(10);
/// The time for which one direction can outlast the other. It is the default of `connections.max.idle.ms`, and
/// twice what a JoinGroup request takes at most by default.
const HALF_OPEN: Duration = Duration::from_secs(600);
/// The sizes of the buffer of a direction, in bytes. It is large while reads fill it.
const SMALL_BUFFER: usize = 16 << 10;
const LARGE_BUFFER: usize = 256 << 10;
/// The number of short reads in a row after which a large buffer is returned.
const SHORT_READS: u32 = 16;

/// The SASL mechanisms that depend on the host that the client dials, and how.
const BOUND_MECHANISMS: [(&str, &str); 3] = [
    ("GSSAPI", "its ticket is for the host that the client dials, so authentication will fail"),
    ("AWS_MSK_IAM", "it signs the host that the client dials, so authentication will fail"),
    ("OAUTHBEARER", "authentication will fail if the scope of its token is derived from bootstrap.servers"),
];

struct Connection<'c> {
    shared: &'c Arc<Shared>,
    client: &'c TcpStream,
    broker: &'c Address,
    link: Link,
    recording: Recording<'c>,
    pending: Pending,
}

/// Serves a client until both directions have ended.
pub(super) fn serve(shared: &Arc<Shared>, client: &TcpStream, from: SocketAddr, broker: &Address) {
    let (link, recording) = match dial(shared, from, broker) {
        Ok(dialed) => dialed,
        Err(reason) => return shared.notices.say(reason),
    };
    _ = client.set_nodelay(true);
    let connection = Connection { shared, client, broker, link, recording, pending: Pending::default() };
    let directions = Pool::new(2);
    let [requests, responses] = [(); 2].map(|()| directions.try_take(1));
    let ended = |direction| {
        drop(direction);
        directions.wait_until_unused(HALF_OPEN);
        connection.close();
    };
    thread::scope(|scope| {
        let pass_responses = || {
            connection.pass_responses();
            ended(responses);
        };
        match thread::Builder::new().stack_size(STACK).spawn_scoped(scope, pass_responses) {
            Ok(_) => connection.pass_requests(),
            Err(error) => shared.dropped(broker, &error),
        }
        ended(requests);
    });
}

/// Connects to a broker. A failure is recorded as the client would have seen it.
fn dial<'s>(
    shared: &'s Shared,
    client: SocketAddr,
    broker: &Address,
) -> Result<(Link, Recording<'s>), String> {
    // A connection to itself would be accepted and make the next one, without end.
    let mut is_own = false;
    let link = Link::dial(broker, DIAL_TIMEOUT, |endpoint| {
        let is_allowed = !lock(&shared.routes).is_own(*endpoint);
        is_own |= !is_allowed;
        is_allowed
    });
    let mut link = link.map_err(|failure| {
        if is_own {
            return format!("{broker} is a port of this proxy; choose another --first-port");
        }
        if let DialError { attempt: Some((endpoint, dialed)), error } = &failure {
            let recording = shared.recorder.connection(ends(client, client.port(), *endpoint), *dialed);
            if error.kind() == ErrorKind::ConnectionRefused {
                recording.end(Side::Broker, true);
            }
        }
        failure.text(broker)
    })?;
    let addresses = link.socket.local_addr().and_then(|local| Ok((local, link.socket.peer_addr()?)));
    let (local, peer) = addresses.map_err(|error| format!("cannot connect to {broker}: {error}"))?;
    // A client can use one port for several ports of the proxy. This one is unique, and is in the broker's log.
    let recording = shared.recorder.connection(ends(client, local.port(), peer), link.dialed);
    recording.established();
    if let Some(tls) = &shared.settings.tls {
        link.secure(tls, broker, DIAL_TIMEOUT).inspect_err(|_| recording.end(Side::Client, true))?;
    }
    Ok((link, recording))
}

/// The ends of a connection in the recording. A packet has addresses of one version of IP.
fn ends(client: SocketAddr, port: u16, broker: SocketAddr) -> [SocketAddr; 2] {
    let address = match client.ip().to_canonical() {
        address if address.is_ipv4() == broker.is_ipv4() => address,
        _ if broker.is_ipv4() => Ipv4Addr::LOCALHOST.into(),
        _ => Ipv6Addr::LOCALHOST.into(),
    };
    [SocketAddr::new(address, port), broker]
}

impl Connection<'_> {
    fn pass_requests(&self) {
        let mut requests = Requests::new(self.shared.catalogue);
        let result = self.pump(self.client, |bytes| {
            let mut is_wanted = true;
            requests.feed(bytes, &self.pending, &mut |seen| is_wanted &= self.tell(seen));
            is_wanted && {
                self.recording.data(Side::Client, bytes);
                // If the broker is gone, the other direction finds out how.
                (&self.link).write_all(bytes).is_ok()
            }
        });
        if !matches!(result, Ok(End::Stopped)) {
            self.recording.end(Side::Client, result.is_err());
        }
        // Only this direction, even after a reset: the broker must still get the last records of a producer with
        // acks=0, and closing a socket with unread responses would discard them.
        _ = self.link.socket.shutdown(Shutdown::Write);
    }

    fn pass_responses(&self) {
        let mut responses = Responses::new(self.shared.catalogue, self.shared, &self.shared.held);
        let (mut client, mut is_gone) = (self.client, false);
        let mut write = |bytes: &[u8]| is_gone = is_gone || client.write_all(bytes).is_err();
        let result = self.pump(&self.link, |bytes| {
            self.recording.data(Side::Broker, bytes);
            responses.feed(bytes, &self.pending, &mut write);
            true
        });
        self.recording.end(Side::Broker, result.is_err());
        // With TLS 1.3, a broker refuses a certificate only after the handshake.
        if let Some(reason) = result.as_ref().err().and_then(tls::explain) {
            self.shared.notices.say(format!("TLS with {} failed: {reason}", self.broker));
        }
        responses.finish(&mut write);
        _ = self.client.shutdown(if result.is_ok() { Shutdown::Write } else { Shutdown::Both });
    }

    /// Reads a direction until it ends, or `take` returns `false`.
    fn pump(&self, mut source: impl Read, mut take: impl FnMut(&[u8]) -> bool) -> io::Result<End> {
        let (mut small, mut large) = (vec![0; SMALL_BUFFER], None::<(Vec<u8>, _)>);
        let mut short_reads = 0;
        loop {
            let buffer = large.as_mut().map_or(&mut small, |(buffer, _)| buffer);
            let length = match source.read(buffer) {
                Ok(0) => return Ok(End::Closed),
                Ok(length) => length,
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            if !take(&buffer[..length]) {
                return Ok(End::Stopped);
            }
            short_reads = if length < SMALL_BUFFER { short_reads + 1 } else { 0 };
            if short_reads == 0 && large.is_none() {
                large = self.shared.buffers.try_take(LARGE_BUFFER).map(|loan| (vec![0; LARGE_BUFFER], loan));
            } else if short_reads >= SHORT_READS {
                (large, short_reads) = (None, 1);
            }
        }
    }

    /// Returns whether the connection can go on.
    fn tell(&self, seen: Seen) -> bool {
        let say = |text| self.shared.notices.say(text);
        match seen {
            Seen::Mechanism(name) => {
                if let Some((name, effect)) = BOUND_MECHANISMS.iter().find(|(bound, _)| *bound == name) {
                    say(format!("warning: a client authenticates with {name}; {effect}"));
                }
            }
            // It could not be read, and the client would learn the real addresses.
            Seen::Foreign(protocol) if protocol.contains("TLS") => {
                say(format!(
                    "a client has sent {protocol}, but the proxy's ports do not use TLS; set its \
                     security.protocol to PLAINTEXT or SASL_PLAINTEXT, and use --tls for the broker"
                ));
                self.recording.end(Side::Client, true);
                self.close();
                return false;
            }
            Seen::Foreign(protocol) => {
                say(format!("a client has sent {protocol} instead of a Kafka request"))
            }
        }
        true
    }

    fn close(&self) {
        _ = self.client.shutdown(Shutdown::Both);
        _ = self.link.socket.shutdown(Shutdown::Both);
    }
}

/// How reading a direction ended without an error.
enum End {
    Closed,
    Stopped,
}
