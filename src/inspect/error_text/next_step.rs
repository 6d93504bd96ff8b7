//! The command that records the bytes behind an error message.

use std::fmt::Display;
use std::sync::LazyLock;

use regex::bytes::Regex;
use serde::Serialize;

use crate::support::escape;

/// How to get the bytes.
#[derive(Serialize, Debug)]
pub struct NextStep {
    /// What to do with the command.
    pub about: &'static str,
    /// The command, quoted for a shell.
    pub command: String,
}

pub(crate) const DEFAULT_PORT: u16 = 9092;

/// The command that records the traffic of a port.
pub(crate) fn tcpdump(port: impl Display) -> String {
    format!("tcpdump -i any -w kafka.pcap tcp port {port}")
}

pub(super) struct BrokerAddress {
    host: String,
    port: u16,
    has_tls: bool,
}

impl BrokerAddress {
    /// Finds an address that is marked as a broker's, or has a port like 9092. Other pairs may be the address of a
    /// client, a line in a source file, or a user and a password.
    pub fn find(text: &str) -> Option<BrokerAddress> {
        static ADDRESS: LazyLock<Regex> = LazyLock::new(|| {
            let host = r"[a-z0-9][a-z0-9._-]*|\[[0-9a-f:]+\]";
            let pattern = format!(
                r#"(?i-u)(^|ssl://|[\s/="'(\[,:@])({host}):(\d+)(/bootstrap|/\d+[:\]]| \(id:|\S*@|\b)"#
            );
            Regex::new(&pattern).expect("the pattern is valid; a test uses it")
        });
        const MAX_HOST: usize = 253;
        ADDRESS.captures_iter(text.as_bytes()).find_map(|found| {
            let [before, host, port, after] = found.extract().1.map(String::from_utf8_lossy);
            let port: u16 = port.parse().ok()?;
            let is_of_broker = !after.is_empty() || matches!(port % 10_000, 9091..=9099);
            if !is_of_broker || after.ends_with('@') || host.len() > MAX_HOST {
                return None;
            }
            if after.is_empty() && ends_with_credential_name(&text.as_bytes()[..found.get(2)?.start()]) {
                return None;
            }
            Some(BrokerAddress {
                host: host.into_owned(),
                port,
                has_tls: before.eq_ignore_ascii_case("ssl://"),
            })
        })
    }
}

/// Whether the last name in a text announces a credential, which may look like an address.
fn ends_with_credential_name(text: &[u8]) -> bool {
    const LONGEST: usize = 64;
    const STEMS: [&str; 8] = ["pass", "pwd", "secret", "token", "key", "user", "auth", "credential"];
    let end = String::from_utf8_lossy(&text[text.len().saturating_sub(LONGEST)..]).to_lowercase();
    let name = end.split_whitespace().rfind(|word| word.contains(char::is_alphabetic)).unwrap_or_default();
    let name = name.rsplit(',').next().unwrap_or_default();
    STEMS.iter().any(|stem| name.contains(stem))
}

impl NextStep {
    pub(super) fn for_any_protocol() -> NextStep {
        NextStep {
            about: "The text does not show that this connection is Kafka's. Record its bytes while the error recurs. \
                    Replace PORT with the server's port:",
            command: format!("sudo {}", tcpdump("PORT")),
        }
    }

    pub(super) fn new(address: Option<BrokerAddress>, needs_packets: bool) -> NextStep {
        let as_root = |port: u16| format!("sudo {}", tcpdump(port));
        let Some(BrokerAddress { host, port, has_tls }) = address else {
            let about = "Record the bytes while the error recurs, then run `kdissect check kafka.pcap`. Replace 9092 \
                         with your broker's port:";
            return NextStep { about, command: as_root(DEFAULT_PORT) };
        };
        match escape::shell_word(&format!("{host}:{port}")) {
            Some(address) if cfg!(feature = "network") && !needs_packets => NextStep {
                about: "Record the bytes: start the proxy, point the client at the address that it prints, and \
                        reproduce the error. An encrypted listener may need more options (`kdissect proxy -h`):",
                command: format!(
                    "kdissect proxy {}-w kafka.pcapng {address}",
                    if has_tls { "--tls " } else { "" }
                ),
            },
            _ => NextStep {
                about: "Record the bytes while the error recurs, then run `kdissect check kafka.pcap`:",
                command: as_root(port),
            },
        }
    }
}
