//! SASL tokens without a Kafka header, each after its size. They are sent like this after SaslHandshake v0,
//! and by even older clients.

use super::cursor::Cursor;
use super::decoder::{Decoder, Heading};
use super::fields::FieldDecoder;
use super::frame::{Frame, bad_size};
use super::message::{report_uncounted, size_field_with_min_size};
use super::payload;
use super::receiver::Receiver;
use crate::protocol::layout::{Flags, Kind, NodeType, builtin};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Diagnostic, DiagnosticKind, ReadAs, Tree};

impl Heading {
    /// Whether a frame that was decoded into `tree` as a request is a valid one as far as its bytes go, and so no
    /// token. The first four bytes of no mechanism's token are a known API and version.
    pub(crate) fn rules_out_token(&self, frame: Frame<'_>, tree: &Tree) -> bool {
        let is_truncated = || frame.size().is_some_and(|size| size as usize > frame.content().len());
        self.header_version.is_some() && (tree.is_sound() || is_truncated() && !tree.has_fault_before_cut())
    }
}

impl Decoder<'_> {
    /// Decodes a token into `tree`, replacing its content.
    pub fn token(&mut self, frame: Frame<'_>, direction: Direction, tree: &mut Tree) -> Heading {
        self.token_after(frame, direction, true, tree)
    }

    /// Like [`Decoder::token`], for connections on which tokens without a header may not have been
    /// negotiated.
    pub(crate) fn token_after(
        &mut self,
        frame: Frame<'_>,
        direction: Direction,
        is_agreed: bool,
        tree: &mut Tree,
    ) -> Heading {
        if frame.sized && bad_size(frame.bytes, 0).flatten().is_some() {
            return self.unrecognized(frame, tree);
        }
        tree.start(&self.limits);
        tree.read_as = ReadAs::Other;
        let root = tree.open(NodeType::new(Kind::Message, Flags::empty(), builtin::SASL_TOKEN), 0);
        let scope = self.scope();
        let mut fields = FieldDecoder::new(Cursor::new(frame.bytes, 0, &scope, tree));
        fields.cursor.is_sensitive = true;
        let result = size_field_with_min_size(&mut fields, frame, 0);
        if result.is_ok() && fields.cursor.left() > 0 {
            let cursor = &mut fields.cursor;
            if !payload::sasl_token(cursor) {
                cursor.leaf(NodeType::new(Kind::Raw, Flags::SECRET, builtin::TOKEN_BYTES), cursor.left());
            }
        }
        let stop = fields.cursor.pos();
        if let Some(size) =
            frame.size().filter(|size| *size as usize > frame.content().len() && result.is_ok())
        {
            let found = frame.content().len() as u64;
            tree.diagnostic(Diagnostic::new(
                builtin::SIZE,
                0,
                DiagnosticKind::Cut { size: size as u32, found },
            ));
        }
        report_uncounted(frame, tree);
        if !is_agreed {
            tree.diagnostic(Diagnostic::new(
                builtin::SASL_TOKEN,
                frame.header_at(),
                DiagnosticKind::StrayToken,
            ));
        }
        tree.close(root, stop);
        Heading { answered: false, ..Heading::new(direction) }
    }
}
