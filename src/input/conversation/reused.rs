//! A buffer that is used again has a frame, the rest of an older and longer message, and then zeros.
//!
//! Any small number in that rest is a size that leads into the zeros, and any layout can take its missing fields from
//! them. So those bytes are a message only if a header, a correlation id, the padding before them or the place where the
//! zeros begin says so.

use super::padding::{LONG_RUN, begins_with_zeros, end_before_zeros};
use super::search::CHAIN;
use super::skip::{MAX_MISCOUNT, Skipped};
use super::split::{Window, WindowEnd, sizes_agree};
use super::{Conversation, Decoded, Framing, Needed, Upcoming, response_id};
use crate::inspect::matching::judge::filling_response;
use crate::inspect::matching::ranking::Scope;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;

impl Conversation {
    /// If a window ends like such a buffer, decodes the response that it begins with, or skips the older bytes.
    pub(super) fn in_reused_buffer(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: Window<'_>,
        scope: Scope<'_>,
        tree: &mut Tree,
    ) -> Result<Option<Decoded>, Needed> {
        let (catalogue, bytes) = (decoder.catalogue(), window.bytes);
        let (stated, rest) = self.split(bytes);
        if !bytes.ends_with(&[0; LONG_RUN])
            || rest.is_empty() && stated.is_whole()
            || sizes_agree(bytes, CHAIN)
        {
            return Ok(None);
        }
        let Some(last) = bytes.iter().rposition(|byte| *byte != 0) else { return Ok(None) };
        if stated.is_whole() && filling_response(catalogue, stated).is_some_and(|fit| fit.is_significant()) {
            // Only a whole input is ranked, and the older bytes could outweigh its valid frame.
            if scope.bytes().is_none() || begins_with_zeros(rest) && stated.bytes.len() > last {
                return Ok(None);
            }
            let alone = Window { bytes: stated.bytes, end: WindowEnd::Input, ..window };
            return self.delimited(decoder, alone, Scope::Frame, tree).map(Some);
        }
        let follows_frame = self.progress.has_whole_frame && !self.progress.is_adrift && window.offset > 0;
        if !follows_frame
            || self.progress.upcoming == Upcoming::Frame
            || stated.is_whole() && self.search_in(catalogue, window).is_valid_in_turn(stated)
            || self.speaks_for_message(catalogue, bytes, last + 1)
            || self.next_frame(catalogue, window, last)?.is_some()
            || window.end != WindowEnd::Input
        {
            return Ok(None);
        }
        Ok(Some(self.skipped(decoder, bytes, bytes.len(), Skipped::Tail, tree)))
    }

    /// Whether bytes that are only zeros from the offset `len` on begin with a message.
    fn speaks_for_message(&self, catalogue: &Catalogue, bytes: &[u8], len: usize) -> bool {
        let (sized, bare) = (Frame { bytes: &bytes[..len], sized: true }, Frame::unsized_bytes(bytes));
        let is_next =
            self.pairing.last_response_id().is_some_and(|id| id.checked_add(1) == response_id(sized));
        // A message can end with zeros of its own.
        end_before_zeros(bytes).is_some_and(|end| (len..=len + MAX_MISCOUNT as usize).contains(&end))
            || Framing::of(sized) == Framing::LittleEndian
            || is_next && sized.has_plausible_size()
            || self.has_header(catalogue, self.split(bytes).0)
            || self.has_header(catalogue, sized)
            || self.has_header(catalogue, bare)
            || self.pairing.expected(catalogue, bare).is_some_and(|request| request.correlation_id != 0)
    }
}
