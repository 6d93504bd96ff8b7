//! The last filter before a terminal, for bytes of any format.

use super::push;

/// The maximum length of a control sequence for a style, in bytes.
const MAX_STYLE: usize = 32;

/// Escapes everything in a stream that could control a terminal, whoever wrote it. Line breaks and tabs pass.
///
/// Renderers still escape their values, since only they know which line breaks are their own.
#[derive(Debug)]
pub struct TerminalFilter {
    has_styles: bool,
    /// The end of the stream so far, if its meaning depends on the next bytes.
    held: Vec<u8>,
}

impl TerminalFilter {
    /// If `has_styles`, the control sequences for colors, bold and underlined text pass too.
    pub fn new(has_styles: bool) -> TerminalFilter {
        TerminalFilter { has_styles, held: Vec::new() }
    }

    /// Filters the next bytes. The result does not depend on how the stream is split.
    pub fn feed(&mut self, bytes: &[u8]) -> String {
        self.held.extend_from_slice(bytes);
        self.drain(false)
    }

    /// Ends the stream, and returns what was held back.
    pub fn finish(&mut self) -> String {
        self.drain(true)
    }

    fn drain(&mut self, is_end: bool) -> String {
        let (mut out, mut rest) = (String::with_capacity(self.held.len()), &self.held[..]);
        while !rest.is_empty() && (is_end || !is_unfinished(rest)) {
            let passing = match rest {
                [first, ..] if is_text(first) => Some(rest.iter().take_while(|byte| is_text(byte)).count()),
                [b'\r', b'\n', ..] => Some(1),
                _ => style_len(rest).filter(|_| self.has_styles),
            };
            let len = if let Some(len) = passing {
                out.push_str(str::from_utf8(&rest[..len]).expect("only ASCII passes"));
                len
            } else if let Some(letter) = first_letter(rest) {
                push(&mut out, letter);
                letter.len_utf8()
            } else {
                out.extend(rest[0].escape_ascii().map(char::from));
                1
            };
            rest = &rest[len..];
        }
        self.held = rest.to_vec();
        out
    }
}

/// Whether a byte passes whatever follows it.
fn is_text(byte: &u8) -> bool {
    matches!(byte, b' '..=b'~' | b'\n' | b'\t')
}

fn first_letter(bytes: &[u8]) -> Option<char> {
    bytes[..bytes.len().min(4)].utf8_chunks().next()?.valid().chars().next()
}

/// Whether the bytes are only the beginning of a character, a line break or a style.
fn is_unfinished(bytes: &[u8]) -> bool {
    match bytes {
        [b'\r' | 0x1b] => true,
        [0x1b, b'[', codes @ ..] => {
            bytes.len() < MAX_STYLE && codes.iter().all(|byte| matches!(byte, b'0'..=b'9' | b';'))
        }
        [0xc0..=0xff, rest @ ..] if rest.len() < 3 => {
            str::from_utf8(bytes).is_err_and(|error| error.valid_up_to() == 0 && error.error_len().is_none())
        }
        _ => false,
    }
}

/// The length of the style that the bytes begin with: an SGR sequence of ECMA-48 that neither blinks nor conceals.
fn style_len(bytes: &[u8]) -> Option<usize> {
    let rest = bytes[..bytes.len().min(MAX_STYLE)].strip_prefix(b"\x1b[")?;
    let end =
        rest.iter().position(|byte| !matches!(byte, b'0'..=b'9' | b';')).filter(|end| rest[*end] == b'm')?;
    let mut codes = str::from_utf8(&rest[..end]).ok()?.split(';').map(|code| code.parse::<u8>().ok());
    while let Some(code) = codes.next() {
        match code? {
            // Reset, bold, faint, italic, underlined, and the basic colors.
            0..=4 | 30..=37 => {}
            // One of 256 colors for the text or behind it.
            38 | 48 if codes.next()?? == 5 => _ = codes.next()??,
            _ => return None,
        }
    }
    Some(end + b"\x1b[m".len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filtered(bytes: &[u8], has_styles: bool, step: usize) -> String {
        let mut filter = TerminalFilter::new(has_styles);
        String::from_iter(bytes.chunks(step).map(|chunk| filter.feed(chunk))) + &filter.finish()
    }

    #[test]
    fn text_and_styles_pass_and_nothing_else() {
        let styled = "\x1b[38;5;231;48;5;124;1mGröße\t日本 🎉\x1b[0m\r\n";
        assert_eq!(filtered(styled.as_bytes(), true, 1), styled);
        assert_eq!(filtered(b"\x1b[31ma", false, 1), r"\u{1b}[31ma");
        assert_eq!(
            filtered(b"\x1b[8m\x1b[2J\x1b]0;a\x07\rb\xc2\x9b\x9b\xe6\x97", true, 1),
            r"\u{1b}[8m\u{1b}[2J\u{1b}]0;a\u{7}\rb\u{9b}\x9b\xe6\x97"
        );
    }

    #[test]
    fn any_stream_is_safe_however_it_is_split() {
        let pieces = Vec::from_iter(
            b"\x1b[ \x1b 1 ; m 5 \r \n \xe2\x80 \xae \xc2 \x9b \xf0\x9f \0 a".split(|byte| *byte == b' '),
        );
        let mut random = fastrand::Rng::with_seed(3);
        for _ in 0..2000 {
            let bytes = Vec::from_iter((0..12).map(|_| pieces[random.usize(..pieces.len())])).concat();
            assert_eq!(filtered(&bytes, true, random.usize(1..5)), filtered(&bytes, true, bytes.len()));
            let plain = filtered(&bytes, false, 2);
            assert!(plain.lines().flat_map(str::chars).all(crate::support::escape::is_printed), "{plain:?}");
        }
    }
}
