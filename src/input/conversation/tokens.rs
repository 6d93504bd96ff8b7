//! SASL tokens without a header, which only their place in a conversation or their format identifies.

use super::identify::Identity;
use crate::inspect::matching::names_client;
use crate::protocol::decode::frame::MIN_RESPONSE_SIZE;
use crate::protocol::decode::{Frame, Heading, payload};
use crate::protocol::schema::{Direction, Rules};
use crate::protocol::tree::Tree;

/// How far the authentication of a conversation has come.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) enum Authentication {
    /// There has been no frame yet.
    #[default]
    Start,
    /// Frames are messages.
    Messages,
    /// The last request was a SaslHandshake.
    Handshake {
        /// Whether its version calls for tokens without a header.
        tokens_follow: bool,
    },
    /// The next frame is a token from this side.
    Tokens(Direction),
}

/// A frame that is a token.
pub(super) struct Token {
    pub sender: Direction,
    /// Whether tokens without a header were negotiated.
    pub is_agreed: bool,
}

impl Authentication {
    pub fn expects_token(self) -> bool {
        matches!(self, Authentication::Tokens(_))
    }

    /// The minimum size of the next frame. A token may be empty.
    pub fn min_size(self) -> u32 {
        if self.expects_token() { 0 } else { MIN_RESPONSE_SIZE }
    }

    /// The state after a message that was decoded into `tree`.
    pub fn after(self, identity: &Identity, heading: &Heading, tree: &Tree) -> Authentication {
        match (identity, heading.api_key.zip(heading.api_version)) {
            (Identity::Token, _) => Authentication::Tokens(heading.direction.other()),
            (Identity::Answer(request), _) if request.tokens_follow() && tree.is_sound() => {
                Authentication::Tokens(Direction::Request)
            }
            (Identity::Request, Some((key, version))) if Rules::get().is_handshake(key) => {
                Authentication::Handshake { tokens_follow: Rules::get().tokens_follow(key, version) }
            }
            (Identity::Request, _) => Authentication::Messages,
            _ if self == Authentication::Start => Authentication::Messages,
            _ => self,
        }
    }

    /// Whether a frame that was decoded into `tree` as a request is a token instead.
    pub fn token(self, frame: Frame<'_>, heading: &Heading, tree: &Tree) -> Option<Token> {
        let content = frame.content();
        let agreed = |sender| Token { sender, is_agreed: true };
        match self {
            Authentication::Tokens(sender) => {
                let is_request = heading.rules_out_token(frame, tree) && names_client(frame);
                if is_request { None } else { Some(agreed(sender)) }
            }
            _ if tree.is_sound() => None,
            // Clients older than the SASL handshake begin with a token.
            Authentication::Start if payload::is_gssapi_token(content) => Some(agreed(Direction::Request)),
            // The broker's side may be missing, including the response to the handshake.
            Authentication::Handshake { tokens_follow } if payload::is_sasl_token(content) => {
                Some(Token { sender: Direction::Request, is_agreed: tokens_follow })
            }
            // The handshake precedes the start of the input.
            _ => payload::token_sender(content).map(agreed),
        }
    }
}
