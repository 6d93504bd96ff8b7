//! The facts of a message, apart from all that it borrows.

use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};

use super::tcp::PacketRef;
use super::{Endpoint, Identity, Latency, Message, RequestInfo, Side, Summary};
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

/// The fields of a [`Message`] that borrow nothing. Whoever keeps a message, or passes it to another thread, copies them
/// as a whole. They are not nested in `Message`, since the library documents some of them there.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[expect(missing_docs, reason = "`Message` documents the fields")]
pub struct MessageFacts {
    pub number: u64,
    pub connection: u64,
    pub from: Endpoint,
    pub to: Endpoint,
    pub proxied_client: Option<Endpoint>,
    pub direction: Direction,
    pub first: PacketRef,
    pub last: PacketRef,
    pub size: u64,
    pub missing: u64,
    pub not_kept: u64,
    pub interrupted_by: Option<Side>,
    pub is_unfinished: bool,
    pub response_to: Option<u64>,
    pub is_unsolicited: bool,
    pub is_encrypted: bool,
    pub may_be_encrypted: bool,
    pub latency: Option<Latency>,
}

impl MessageFacts {
    /// Copies the facts of a message.
    #[inline]
    pub fn of(message: &Message<'_>) -> MessageFacts {
        MessageFacts {
            number: message.number,
            connection: message.connection,
            from: message.from,
            to: message.to,
            proxied_client: message.proxied_client,
            direction: message.direction,
            first: message.first,
            last: message.last,
            size: message.size,
            missing: message.missing,
            not_kept: message.not_kept,
            interrupted_by: message.interrupted_by,
            is_unfinished: message.is_unfinished,
            response_to: message.response_to,
            is_unsolicited: message.is_unsolicited,
            is_encrypted: message.is_encrypted,
            may_be_encrypted: message.may_be_encrypted,
            latency: message.latency,
        }
    }

    /// The facts of complete bytes that no connection has carried. Their number and their connection are 0.
    pub fn without_connection(direction: Direction, size: u64) -> MessageFacts {
        let nowhere = Endpoint { address: Ipv4Addr::UNSPECIFIED.into(), port: 0 };
        let no_packet = PacketRef::new(0, None);
        MessageFacts {
            number: 0,
            connection: 0,
            from: nowhere,
            to: nowhere,
            proxied_client: None,
            direction,
            first: no_packet,
            last: no_packet,
            size,
            missing: 0,
            not_kept: 0,
            interrupted_by: None,
            is_unfinished: false,
            response_to: None,
            is_unsolicited: false,
            is_encrypted: false,
            may_be_encrypted: false,
            latency: None,
        }
    }

    /// Makes a message of the facts and of what every message borrows. The optional parts are empty.
    #[inline]
    pub(crate) fn message<'m>(
        &self,
        heading: &'m Heading,
        identity: &'m Identity<RequestInfo>,
        summary: &'m Summary,
        frame: Frame<'m>,
        tree: &'m mut Tree,
    ) -> Message<'m> {
        Message {
            number: self.number,
            connection: self.connection,
            from: self.from,
            to: self.to,
            proxied_client: self.proxied_client,
            direction: self.direction,
            first: self.first,
            last: self.last,
            size: self.size,
            missing: self.missing,
            not_kept: self.not_kept,
            interrupted_by: self.interrupted_by,
            is_unfinished: self.is_unfinished,
            response_to: self.response_to,
            is_unsolicited: self.is_unsolicited,
            is_encrypted: self.is_encrypted,
            may_be_encrypted: self.may_be_encrypted,
            latency: self.latency,
            heading,
            identity,
            summary,
            frame,
            input: frame.bytes,
            tree,
            client_id: None,
            other_packets: &[],
            files: &[],
            was_malformed: None,
            other_half: None,
            first_leg: None,
            origin: None,
            diagnosis: None,
        }
    }
}
