//! Text files that are read piece by piece.

use std::io::{self, Cursor, Read};

use encoding_rs::{Decoder, UTF_8};

use super::cleanup::is_odd_space;

/// Reads a text as UTF-8 with plain spaces and line feeds. After the end of a file that is still growing, it can be
/// read again, which the reader of `encoding_rs_io` does not allow.
pub struct Stream<R> {
    input: R,
    decoder: Decoder,
    text: Cursor<String>,
    after_return: bool,
}

impl<R: Read> Stream<R> {
    /// Wraps an input that is at the start of its text.
    pub fn new(input: R) -> Stream<R> {
        Stream { input, decoder: UTF_8.new_decoder(), text: Cursor::default(), after_return: false }
    }

    fn convert(&mut self, bytes: &[u8]) {
        let mut text = String::with_capacity(self.decoder.max_utf8_buffer_length(bytes.len()).unwrap_or(0));
        _ = self.decoder.decode_to_string(bytes, &mut text, false);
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
                len => self.convert(&buffer[..len]),
            }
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
