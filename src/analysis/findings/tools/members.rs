//! What the rules on members of groups have in common.

use crate::analysis::Protocol;
use crate::analysis::cluster::{Cluster, Presence};
use crate::analysis::events::Exchange;
use crate::analysis::findings::views::failures::view_since;
use crate::capture::{Duration, Period};

/// The lowest session timeout that brokers accept by default, for members whose own is not in the capture.
const SHORTEST_TIMEOUT_MS: i32 = 6000;

impl Presence {
    /// Whether a silence can have ended its session.
    pub(in crate::analysis) fn outlasts_session(&self, silence: Duration) -> bool {
        silence > Duration::from_millis(self.session_timeout_ms.unwrap_or(SHORTEST_TIMEOUT_MS).into())
    }

    /// The longest time before a request in which the member certainly sent no heartbeat.
    pub(in crate::analysis) fn silence_before(&self, exchange: &Exchange, cluster: &Cluster) -> Duration {
        let Some(Period { start, end }) = self.longest_silence(exchange.request.time) else {
            return Duration::ZERO;
        };
        let view = view_since(self.connection, exchange);
        cluster.coverage().longest_observed(view.requests(), start, end)
    }
}

/// The config for the session timeout. Since KIP-848 it belongs to the broker, and clients refuse their own.
pub fn session_timeout_config(protocol: Protocol) -> &'static str {
    match protocol {
        Protocol::Classic => "session.timeout.ms",
        Protocol::Consumer => "the broker's group.consumer.session.timeout.ms",
        Protocol::Share => "the broker's group.share.session.timeout.ms",
        Protocol::Streams => "the broker's group.streams.session.timeout.ms",
    }
}
