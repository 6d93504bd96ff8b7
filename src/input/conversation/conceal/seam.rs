//! PLAIN tokens that a wrong size divides between two frames. Neither frame has the whole token, and a capture may not
//! have the second one yet when the first is shown.

use super::{Basis, Exposed};
use crate::protocol::decode::Heading;
use crate::protocol::decode::conceal::displaced::passwords_from;

/// The four parts of a token. It stands in for the real bytes, which need not be kept.
const TOKEN: &[u8] = b"\0u\0p";
/// The number of bytes on either side of a seam that are searched. RFC 4616 reckons with parts of up to 255 bytes.
const SEARCHED: usize = 1024;
/// The same at the end of a valid message, where only its last numbers can be the start of a token.
const SEARCHED_IN_VALID: usize = 8;

/// What is known about the place where a message begins.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct Seam {
    /// Whether the previous message may have a wrong size.
    is_doubtful: bool,
    /// The number of parts of [`TOKEN`] that it ends with.
    parts: u8,
}

impl Seam {
    /// The seam at the end of a message.
    #[inline]
    pub(super) fn after(message: &Exposed<'_>, heading: &Heading, is_valid: bool) -> Seam {
        let Exposed { frame, following, len, sender, .. } = *message;
        // A snap length cuts off the end of a message, but moves no boundary.
        if sender.is_some() && frame.sized && !frame.is_whole() && !heading.placement.is_delimited {
            return Seam::default();
        }
        let searched = if is_valid { SEARCHED_IN_VALID } else { SEARCHED };
        Seam { is_doubtful: !is_valid, parts: parts_at_end(&following[len.saturating_sub(searched)..len]) }
    }

    /// Whether a malformed message after this seam may begin within a token. Its size and its header would then be
    /// characters of the password.
    pub(super) fn divides_token(self, message: &Exposed<'_>, heading: &Heading) -> bool {
        let has_header = match message.basis {
            Basis::Paired | Basis::Token => true,
            Basis::Stated => heading.header_version.is_some() || matches!(heading.api_version, Some(0..32)),
            Basis::InTurn | Basis::Guess(_) | Basis::Unknown(_) => false,
        };
        if has_header && !self.is_doubtful {
            return false;
        }
        let (frame, before) = (message.frame, &TOKEN[..usize::from(self.parts)]);
        let joined = [before, &frame.bytes[..frame.bytes.len().min(SEARCHED)]].concat();
        // A small size and an API key from 32 on look like a token too, so they count only if nothing confirms them.
        let is_confirmed = !self.is_doubtful
            || has_header && (heading.placement.is_delimited || message.is_delimited(heading));
        let in_size = if is_confirmed { 0 } else { frame.header_at().saturating_sub(1) };
        passwords_from(&joined, 0..before.len() + in_size).any(|password| password.end > before.len())
    }
}

/// The number of parts of a token that bytes end with.
fn parts_at_end(bytes: &[u8]) -> u8 {
    let is_text = |run: &[u8]| !run.iter().any(u8::is_ascii_control);
    let mut runs = bytes.rsplitn(3, |byte| *byte == 0);
    let (Some(last), Some(previous)) = (runs.next().filter(|run| is_text(run)), runs.next()) else {
        return 0;
    };
    let has_user = !previous.is_empty() && is_text(previous) && runs.next().is_some();
    match (has_user, last.is_empty()) {
        (false, true) => 1,
        (false, false) => 2,
        (true, true) => 3,
        (true, false) => 4,
    }
}
