//! Proxy refuses the tunnel to a broker.

use super::prelude::*;
use crate::capture::{ConnectionNote, ProxyRefusal};
use crate::support::budget::{HeapSize, Table};

pub(super) static KIND: Kind = Kind {
    id: "tunnel-refused",
    severity: Error,
    title: "Proxy refuses the tunnel to a broker",
    when: when! {
        any_of: [
            "A SOCKS or HTTP proxy refuses a tunnel to a broker.",
        ],
        severity: "Error. Info if a later tunnel to that address opens, or if the capture may have missed such a \
                   tunnel.",
    },
    why: "The client reaches the proxy, but not the broker behind it.",
    action: "Check that the broker is running, and that the proxy can resolve and reach this address.",
    reference: "RFC 1928, section 6; RFC 9110, section 9.3.6",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

/// The tunnels of a host through a proxy to a server.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Tunnel {
    route: Route,
    server: Option<String>,
}

impl HeapSize for Tunnel {
    fn heap_size(&self) -> usize {
        self.server.heap_size()
    }
}

/// Connections are numbered in the order of their starts, but reported in another.
#[derive(Default)]
struct Attempts {
    refused: Evidence,
    reply: Option<ProxyRefusal>,
    last_refused: u64,
    last_opened: u64,
    is_for_broker: bool,
}

pub(super) struct State(Table<Tunnel, Attempts>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(budget.table("some tunnels were not checked"))
    }

    fn note(&mut self, note: &CaptureNote) {
        let CaptureNote::Connection { connection, from, to, note } = note else { return };
        let tunnel = |server: Option<&str>| Tunnel { route: (from.address, *to), server: server.map(short) };
        match &**note {
            ConnectionNote::TunnelRefused(refused) => {
                let Some(attempts) = self.0.get_or_default(&tunnel(refused.server.as_deref())) else {
                    return;
                };
                attempts.refused.add_time(refused.time);
                attempts.refused.lasted(refused.time, refused.time);
                attempts.is_for_broker |= refused.is_for_broker;
                if *connection > attempts.last_refused {
                    attempts.last_refused = *connection;
                    attempts.reply = Some(refused.reply);
                }
            }
            ConnectionNote::Preamble(preamble) if preamble.server().is_some() => {
                // Any tunnel shows that the authentication has succeeded.
                for server in [preamble.server(), None] {
                    if let Some(attempts) = self.0.get_or_default(&tunnel(server)) {
                        attempts.last_opened = attempts.last_opened.max(*connection);
                    }
                }
            }
            _ => {}
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (Tunnel { route, server }, attempts) in state.0.iter() {
        let has_recovered = attempts.last_opened > attempts.last_refused;
        // Many clients send their credentials only when they are asked for them.
        let Some(reply) = attempts.reply.filter(|reply| !(has_recovered && reply.wants_credentials())) else {
            continue;
        };
        let (_, proxy) = *route;
        let target = server.as_ref().map_or(String::new(), |server| format!(" to {server}"));
        if !attempts.is_for_broker {
            report.not_judged(format!(
                "tunnels{target} that {proxy} refused ({reply}), unless you name the broker's port with \
                 --port"
            ));
            continue;
        }
        let last = attempts.refused.last();
        let is_observed =
            report.cluster.coverage().blackouts().iter().all(|blackout| Some(blackout.end) <= last);
        let finding = report.add(
            &KIND,
            *route,
            &attempts.refused,
            format!("The proxy refused to open a tunnel{target} ({reply})."),
        );
        finding
            .known("server", server.clone())
            .fact("reply", reply.to_string())
            .rate(Info, has_recovered || !is_observed);
        if has_recovered {
            finding.and("A later attempt succeeded.");
        }
        if reply.wants_credentials() {
            finding.advise("Check the client's proxy credentials.");
        } else if reply.is_forbidden() {
            finding.advise("Allow this address and port in the proxy's access rules.");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn the_last_reply_of_an_http_proxy_decides() {
        let talk = |port: u16, statuses: [u16; 2]| {
            checked().repeat(2, 100, |talk, number| {
                let status = statuses[usize::from(number)];
                talk.send(50000 + number, true, format!("CONNECT kafka:{port} HTTP/1.1\r\n\r\n").as_bytes());
                talk.send(50000 + number, false, format!("HTTP/1.1 {status} \r\n\r\n").as_bytes());
                if status == 200 {
                    talk.ping(50000 + number);
                }
                talk.close(50000 + number, true);
            })
        };
        talk(9093, [200, 502]).assert_cause("tunnel-refused", Error, "kafka:9093");
        talk(9093, [502, 200]).assert_cause("tunnel-refused", Info, "502");
        assert_eq!(talk(9093, [407, 200]).found(), []);
        assert_eq!(talk(443, [403, 403]).found(), []);
    }

    #[test]
    fn replies_of_a_socks_proxy() {
        let talk = |method: u8, reply: u8| {
            let mut talk = checked();
            talk.send(50000, true, &[5, 1, 0]);
            talk.send(50000, false, &[5, method]);
            if method == 0 {
                talk.send(50000, true, b"\x05\x01\0\x03\x05kafka\x23\x84");
                talk.send(50000, false, &[5, reply, 0, 1, 0, 0, 0, 0, 0, 0]);
            }
            talk
        };
        talk(0, 4).assert_cause("tunnel-refused", Error, "host unreachable");
        talk(0xff, 0).assert_cause("tunnel-refused", Error, "authentication failed");
        assert_eq!(talk(0, 0).found(), []);
    }
}
