//! Both directions of a connection, as Wireshark's and tshark's "follow stream" print them.
//!
//! The text has the bytes in the order of transmission, so a message of one side may be interrupted by the
//! other side. The bytes of each side are therefore joined first, and messages are returned as soon as they
//! are complete.

use super::lex::{base64, hex};
use super::place::{Piece, PlacedError};
use super::wholeness::frames;

/// The messages of all sides.
#[derive(Default)]
pub(super) struct Directions {
    /// Complete frames, ordered by their ends.
    pub(super) frames: Vec<u8>,
    sides: Vec<Side>,
}

#[derive(Default)]
struct Side {
    key: usize,
    bytes: Vec<u8>,
    /// The number of bytes that have been returned.
    done: usize,
}

impl Directions {
    /// Appends bytes sent by a side.
    pub(super) fn push(&mut self, key: usize, bytes: &[u8]) {
        let known = self.sides.iter().position(|side| side.key == key);
        let index = known.unwrap_or_else(|| {
            self.sides.push(Side { key, ..Side::default() });
            self.sides.len() - 1
        });
        let side = &mut self.sides[index];
        side.bytes.extend_from_slice(bytes);
        let whole = frames(&side.bytes[side.done..]).whole;
        self.frames.extend_from_slice(&side.bytes[side.done..side.done + whole]);
        side.done += whole;
    }

    /// The bytes of each side after its last complete frame.
    pub(super) fn rests(&self) -> impl Iterator<Item = &[u8]> {
        self.sides.iter().map(|side| &side.bytes[side.done..]).filter(|rest| !rest.is_empty())
    }

    fn are_two_and_whole(&self) -> bool {
        self.sides.len() == 2 && self.rests().next().is_none()
    }
}

/// Reads hex in which the lines of one side are indented, or YAML. Returns `None` for other text, and for hex
/// whose indentation has another meaning, in which case the sides do not consist of complete frames.
pub(super) fn read(text: &str) -> Result<Option<Directions>, PlacedError> {
    if text.contains("!!binary") {
        return yaml(text);
    }
    // The lines of one side are indented; those of the other are not.
    let indented = text.contains("\n\t") || text.contains("\n  ");
    if indented { raw(text) } else { Ok(None) }
}

/// Reads hex in which the lines of one side are indented.
fn raw(text: &str) -> Result<Option<Directions>, PlacedError> {
    let (mut directions, mut has_title) = (Directions::default(), false);
    for line in Piece::whole(text).lines() {
        let start = line.trim();
        let is_hex = start.text.bytes().all(|byte| byte.is_ascii_hexdigit());
        if start.text.is_empty() || start.text.bytes().all(|byte| byte == b'=') {
            continue;
        }
        if !is_hex || start.text.len() % 2 == 1 {
            if !["Follow: ", "Filter: ", "Node "].iter().any(|head| start.text.starts_with(head)) {
                return Ok(None);
            }
            has_title |= start.text.starts_with("Follow: ") && start.text.ends_with("raw");
            continue;
        }
        directions.push(usize::from(start.at > line.at), &hex::decode(start)?);
    }
    Ok((has_title || directions.are_two_and_whole()).then_some(directions))
}

/// Reads `data: !!binary |` and `peer1_0: !!binary |`, with the lines of base64 that follow.
fn yaml(text: &str) -> Result<Option<Directions>, PlacedError> {
    let (mut directions, mut peer) = (Directions::default(), 0);
    let mut lines = Piece::whole(text).lines().peekable();
    while let Some(line) = lines.next() {
        let content = line.trim();
        let content = content.text.strip_prefix("- ").unwrap_or(content.text);
        let digits = content.strip_prefix("peer").map(|rest| rest.trim_start_matches([':', ' ']));
        if let Some(digits) = digits {
            let width = digits.bytes().take_while(u8::is_ascii_digit).count();
            peer = digits[..width].parse().unwrap_or(peer);
        }
        let Some((_, inline)) = content.split_once("!!binary") else {
            continue;
        };
        let mut encoded = inline.trim_matches([' ', '|', '"', '>', '-']).to_owned();
        let start = lines.peek().map_or(text.len(), |line| line.at);
        while let Some(next) = lines.next_if(|next| is_base64(next.text.trim())) {
            encoded.push_str(next.text.trim());
        }
        let bytes = base64::decode(&encoded).map_err(|error| PlacedError::new(start, error.message))?;
        directions.push(peer, &bytes);
    }
    Ok((!directions.sides.is_empty()).then_some(directions))
}

fn is_base64(line: &str) -> bool {
    !line.is_empty() && line.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_whole_before_the_other_side_goes_on() {
        let text = "0000000401\n\t0000000811111111\n020304\n\t22222222\n";
        let directions = read(text).unwrap().unwrap();
        assert_eq!(
            directions.frames,
            hex::decode(Piece::whole("0000000401020304000000081111111122222222")).unwrap()
        );
        // Without a title, and with incomplete frames, the indentation does not prove two sides.
        assert!(read("0000000401\n\t020304").unwrap().is_none());
        assert!(read("0000000401020304").unwrap().is_none());
    }

    #[test]
    fn yaml_of_both_kinds() {
        for text in [
            "peers:\n  - peer: 0\n    host: 127.0.0.1\npackets:\n  - packet: 4\n    peer: 0\n    data: !!binary |\n      \
             AAAABAEC\n      AwQ=\n  - packet: 5\n    peer: 1\n    data: !!binary |\n      AAAABAECAwQ=\n",
            "# Packet 4\npeer0_0: !!binary |\n  AAAABAECAwQ=\n# Packet 5\npeer1_0: !!binary |\n  AAAABAECAwQ=\n",
        ] {
            let directions = read(text).unwrap().unwrap();
            assert_eq!(
                directions.frames,
                hex::decode(Piece::whole("00000004010203040000000401020304")).unwrap()
            );
            assert_eq!((directions.sides.len(), directions.rests().count()), (2, 0));
        }
    }
}
