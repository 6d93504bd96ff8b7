//! The user behind a local connection, according to the tables of sockets that Linux has in `/proc/net`.

use std::fs;
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream};

const ROOT: u32 = 0;
/// A table can skip a socket if others are closed while it is read.
const ATTEMPTS: usize = 3;

/// The user who runs the proxy.
#[derive(Clone, Copy, Debug)]
pub struct ProxyUser(u32);

impl ProxyUser {
    /// Finds the user of a connection that this process makes to itself. `None` if the system does not name it, and so
    /// would not name those of clients.
    pub fn find(listen: IpAddr) -> Option<ProxyUser> {
        let listener = TcpListener::bind((listen, 0)).ok()?;
        let to = listener.local_addr().ok()?;
        let client = TcpStream::connect(to).ok()?;
        user_of(client.local_addr().ok()?, to).map(ProxyUser)
    }

    /// Checks that a connection is one of this user or of root.
    pub(super) fn check(self, from: SocketAddr, to: SocketAddr) -> Result<(), Stranger> {
        match user_of(from, to) {
            Some(user) if user == self.0 || user == ROOT => Ok(()),
            Some(user) => Err(Stranger::OtherUser(user)),
            None => Err(Stranger::Unknown),
        }
    }
}

/// The reason why a connection is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(super) enum Stranger {
    #[error("it belongs to user {0}")]
    OtherUser(u32),
    #[error("its user is unknown, since it is already closed or not local")]
    Unknown,
}

fn user_of(from: SocketAddr, to: SocketAddr) -> Option<u32> {
    // Java connects to IPv4 addresses with IPv6 sockets.
    let mut tables = ["/proc/net/tcp", "/proc/net/tcp6"].into_iter().cycle().take(2 * ATTEMPTS);
    tables.find_map(|table| user_in(&fs::read_to_string(table).ok()?, from, to))
}

fn user_in(table: &str, from: SocketAddr, to: SocketAddr) -> Option<u32> {
    table.lines().find_map(|line| match Vec::from_iter(line.split_whitespace())[..] {
        // A socket that its process has closed has no inode, and can show as root's.
        [_, local, remote, _, _, _, _, user, _, inode, ..]
            if inode != "0" && endpoint(local)? == from && endpoint(remote)? == to =>
        {
            user.parse().ok()
        }
        _ => None,
    })
}

/// Parses `ADDRESS:PORT` in hex. The address consists of 32-bit words in the byte order of the machine.
fn endpoint(text: &str) -> Option<SocketAddr> {
    let (words, port) = text.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..words.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(words.get(start..start + 8)?, 16).ok()?.to_ne_bytes());
    }
    let address = match <[u8; 4]>::try_from(&bytes[..]) {
        Ok(bytes) => IpAddr::from(bytes),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?).to_canonical(),
    };
    Some(SocketAddr::new(address, u16::from_str_radix(port, 16).ok()?))
}

#[cfg(all(test, target_os = "linux", target_endian = "little"))]
mod tests {
    use super::*;

    #[test]
    fn only_the_open_socket_of_the_client_names_its_user() {
        let [from, to] = ["127.0.0.1:4096", "127.0.0.1:8192"].map(|end| end.parse().unwrap());
        let line =
            |local, remote, user, inode| format!("0: {local} {remote} 01 0:0 00:0 0 {user} 0 {inode} 1\n");
        let (client, proxy) = ("0100007F:1000", "0100007F:2000");
        let accepted = line(proxy, client, 500, 7);
        assert_eq!(user_in(&(accepted.clone() + &line(client, proxy, 1001, 8)), from, to), Some(1001));
        assert_eq!(user_in(&(accepted + &line(client, proxy, 0, 0)), from, to), None);
        let mapped = ["0000000000000000FFFF00000100007F:1000", "0000000000000000FFFF00000100007F:2000"];
        assert_eq!(user_in(&line(mapped[0], mapped[1], 1002, 9), from, to), Some(1002));
    }

    #[test]
    fn a_connection_is_accepted_until_it_is_closed() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let to = listener.local_addr().unwrap();
        let client = TcpStream::connect(to).unwrap();
        let (_accepted, from) = listener.accept().unwrap();
        let user = ProxyUser::find(to.ip()).unwrap();
        assert_eq!(user.check(from, to), Ok(()));
        drop(client);
        assert_eq!(user.check(from, to), Err(Stranger::Unknown));
    }
}
