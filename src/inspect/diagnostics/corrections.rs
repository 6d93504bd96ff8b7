//! The notes at the fields of a repaired message: what was written, beside what should have been.

use crate::protocol::codec::hex;
use crate::protocol::tree::Correction;
use crate::support::escape;
use crate::support::text::bytes_counted;

/// The maximum number of bytes that a note shows of one value.
const MAX_SHOWN: usize = 40;

/// The text of a note.
pub(crate) fn correction_text(correction: &Correction) -> String {
    match correction {
        Correction::Replaced { written, meant } if written.is_empty() => {
            format!("repaired: was missing, should be {}", shown(meant))
        }
        Correction::Replaced { written, meant } if meant.is_empty() => {
            format!("repaired: removed {}", shown(written))
        }
        Correction::Replaced { written, meant } => {
            format!("repaired: was {}, should be {}", shown(written), shown(meant))
        }
        Correction::Recalculated { written, meant } => {
            format!("recalculated: was {}, now {}", shown(written), shown(meant))
        }
        Correction::Defaulted { written, meant } => {
            let was = if written.is_empty() { "missing".to_owned() } else { shown(written) };
            format!("repaired: was {was}; the value is unknown, so this is the default, {}", shown(meant))
        }
        Correction::Removed { extra, is_after } => {
            format!(
                "repaired: removed {} {} this field",
                shown(extra),
                if *is_after { "after" } else { "before" }
            )
        }
        Correction::Moved => "repaired: was written in another place".to_owned(),
        Correction::Compressed { was: Some(format) } => format!("repaired: was {format}"),
        Correction::Compressed { was: None } => {
            "recalculated: the corrected records are compressed again".to_owned()
        }
        Correction::Converted { from, dropped } if dropped.is_empty() => {
            format!("repaired: the message had the layout of v{from}")
        }
        Correction::Converted { from, dropped } => {
            format!(
                "repaired: the message had the layout of v{from}; dropped {}",
                escape::line(&dropped.join(", "))
            )
        }
        Correction::Concealed { is_default: true } => {
            "repaired: the value is unknown, so this is the default".to_owned()
        }
        Correction::Concealed { is_default: false } => {
            "repaired: the bytes are hidden because the message may contain a secret".to_owned()
        }
    }
}

fn shown(bytes: &[u8]) -> String {
    if bytes.len() <= MAX_SHOWN {
        return hex::pairs(bytes);
    }
    format!("{} … ({})", hex::pairs(&bytes[..MAX_SHOWN]), bytes_counted(bytes.len() as u64))
}
