//! One value with the differences of the other, in lines that are marked with `-` and `+`, as go-cmp, Jest and
//! Node print them.

use super::{Operand, PRINT, depth, shortened, value};
use crate::input::text::decoded::Found;
use crate::input::text::place::{Piece, PlacedError};

/// The headings, with the roles of the values that have the lines with `-` and with `+`.
const HEADINGS: [(&str, [Operand; 2]); 6] = [
    ("-want +got", [Operand::Expected, Operand::Actual]),
    ("-want, +got", [Operand::Expected, Operand::Actual]),
    ("-got +want", [Operand::Actual, Operand::Expected]),
    ("-expected +actual", [Operand::Expected, Operand::Actual]),
    ("+ Received  +", [Operand::Expected, Operand::Actual]),
    ("+ actual - expected", [Operand::Expected, Operand::Actual]),
];

/// Returns the values of the first such diff.
pub(super) fn pair(text: &str) -> Result<Option<[Found; 2]>, PlacedError> {
    let Some((at, roles)) = HEADINGS.iter().find_map(|(heading, roles)| Some((text.find(heading)?, roles)))
    else {
        return Ok(None);
    };
    let (mut lines, mut open) = (Vec::new(), 0);
    for line in
        Piece::whole(text).skip(at).lines().skip(1).map(Piece::trim).filter(|line| !line.text.is_empty())
    {
        if line.text.starts_with("@@ -") {
            return Err(shortened(line.at, "Jest", "run it with --expand"));
        }
        if line.text.starts_with("... // ") {
            return Err(shortened(line.at, "go-cmp", PRINT));
        }
        if line.text == "..." {
            return Err(shortened(line.at, "Node", PRINT));
        }
        // Comments have the bytes as characters.
        let code = line.text.split("//").next().unwrap_or_default();
        open += depth(code);
        if !code.starts_with("\"type\"") {
            lines.push(code);
        }
        // Two strings are two marked lines without brackets.
        if open <= 0 && !(lines.len() == 1 && code.starts_with(['+', '-'])) {
            break;
        }
    }
    let [old, new] = sides(&lines);
    Ok(value(&old, at, roles[0]).zip(value(&new, at, roles[1])).map(Into::into))
}

/// Returns the text without the lines with `+`, and the text without those with `-`.
pub(super) fn sides(lines: &[&str]) -> [String; 2] {
    [('-', '+'), ('+', '-')].map(|(own, other)| {
        let lines = lines.iter().filter(|line| !line.starts_with([other, '?']));
        lines.map(|line| line.strip_prefix(own).unwrap_or(line).trim()).collect::<Vec<_>>().join("\n")
    })
}
