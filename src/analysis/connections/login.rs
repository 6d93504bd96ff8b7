//! The SASL login of a connection, and its renewals (KIP-368).

use crate::analysis::events::{Details, Exchange, Outcome, Sent, Stamp};
use crate::analysis::names::{listed, short};
use crate::capture::{Duration, Time, elapsed};
use crate::protocol::schema::Direction;

#[derive(Clone, Default, Debug)]
pub(in crate::analysis) struct Login {
    /// The mechanism that the client asks for, and those that the broker offers. Empty without a SaslHandshake.
    pub mechanism: String,
    pub offered: String,
    /// The first request and the last response of the first login, and the time that the broker took of it.
    pub(super) start: Option<Time>,
    pub(super) end: Option<Time>,
    pub(super) at_broker: Duration,
    /// Whether the broker has answered other requests since, so that further tokens are a renewal.
    pub(super) is_over: bool,
    pub refusal: Option<i16>,
    /// The time for which the last login holds, in milliseconds, and the response that says so.
    pub lifetime: Option<(i64, Stamp)>,
    /// A token without a header, until another message follows.
    pub last_raw_token: Option<Stamp>,
}

impl Login {
    /// Adds SaslHandshake or SaslAuthenticate.
    pub(super) fn add(&mut self, exchange: &Exchange) {
        if let Details::Handshake(handshake) = &exchange.details {
            self.mechanism = short(&handshake.mechanism);
            self.offered = listed(&handshake.offered);
        }
        self.start = self.start.or(exchange.request.time);
        self.refusal = self.refusal.or(exchange.status().code());
        if let Some(lifetime) = exchange.session_lifetime_ms {
            self.lifetime = Some((lifetime, exchange.last()));
        }
        if !self.is_over && exchange.outcome == Outcome::Answered {
            self.add_round(exchange.request.time, exchange.last().time);
        }
    }

    pub(super) fn add_raw_token(&mut self, sent: &Sent) {
        if sent.direction == Direction::Request {
            self.last_raw_token = Some(sent.stamp);
        } else if let Some(request) = self.last_raw_token.take() {
            self.add_round(request.time, sent.stamp.time);
        }
    }

    fn add_round(&mut self, request: Option<Time>, response: Option<Time>) {
        self.end = response;
        if let Some(wait) = elapsed(request, response) {
            self.at_broker += wait.max(Duration::ZERO);
        }
    }
}
