//! Text files that are read piece by piece.

use std::io::{self, Cursor, Read};

use super::cleanup::is_odd_space;
use super::encoding::Encoding;

/// Reads a text in any encoding as UTF-8 with plain spaces and line feeds. After the end of a file that is still
/// growing, it can be read again.
pub struct Stream<R> {
    input: R,
    encoding: Option<Encoding>,
    /// The start of an incomplete character, or of a file whose encoding is not known yet.
    pending: Vec<u8>,
    text: Cursor<String>,
    after_return: bool,
}

impl<R: Read> Stream<R> {
    /// Wraps an input that is at the start of its text.
    pub fn new(input: R) -> Stream<R> {
        Stream { input, encoding: None, pending: Vec::new(), text: Cursor::default(), after_return: false }
    }

    fn convert(&mut self) {
        let (encoding, bytes) = match self.encoding {
            Some(encoding) => (encoding, &self.pending[..]),
            None if self.pending.len() < Encoding::HEAD => return,
            None => Encoding::detect(&self.pending),
        };
        let (whole, rest) = bytes.split_at(bytes.len() - encoding.incomplete(bytes));
        let mut text = encoding.lossy(whole).into_owned();
        (self.encoding, self.pending) = (Some(encoding), rest.to_vec());
        if self.after_return || !text.is_ascii() || text.contains('\r') {
            let plain = |c| match (std::mem::replace(&mut self.after_return, c == '\r'), c) {
                // Concatenated files have byte order marks in the middle.
                (true, '\n') | (_, '\u{feff}') => None,
                (_, '\r') => Some('\n'),
                _ => Some(if is_odd_space(c) { ' ' } else { c }),
            };
            text = text.chars().filter_map(plain).collect();
        }
        self.text = Cursor::new(text);
    }
}

impl<R: Read> Read for Stream<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            if let len @ 1.. = self.text.read(buffer)? {
                return Ok(len);
            }
            match self.input.read(buffer)? {
                0 => return Ok(0),
                len => self.pending.extend_from_slice(&buffer[..len]),
            }
            self.convert();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    #[test]
    fn a_file_can_grow_by_any_number_of_bytes() {
        let text = "\u{feff}a\u{a0}b\r\n\u{1f980}\rc\n\n";
        let utf16 = |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<_>>();
        for bytes in [text.into(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            for step in 1..=bytes.len() {
                let (mut stream, mut found) = (Stream::new(VecDeque::new()), String::new());
                for piece in bytes.chunks(step) {
                    stream.input.extend(piece);
                    stream.read_to_string(&mut found).unwrap();
                }
                assert_eq!(found, "a b\n\u{1f980}\nc\n\n", "{step}");
            }
        }
    }
}
