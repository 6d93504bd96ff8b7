//! The search for characters that can be markup, for Markdown and AsciiDoc.

/// A set of ASCII characters. Most of a text has none of them, and is copied in runs.
pub struct MarkupSigns([bool; 256]);

impl MarkupSigns {
    pub const fn of(signs: &str) -> MarkupSigns {
        let mut table = [false; 256];
        let mut at = 0;
        while at < signs.len() {
            table[signs.as_bytes()[at] as usize] = true;
            at += 1;
        }
        MarkupSigns(table)
    }

    /// Appends a text. `write` appends each sign, and gets the text before and after it.
    #[inline]
    pub fn escape(&self, out: &mut Vec<u8>, text: &str, mut write: impl FnMut(&mut Vec<u8>, &str, u8, &str)) {
        let bytes = text.as_bytes();
        let mut start = 0;
        while let Some(run) = bytes[start..].iter().position(|byte| self.0[usize::from(*byte)]) {
            let at = start + run;
            out.extend_from_slice(&bytes[start..at]);
            write(out, &text[..at], bytes[at], &text[at + 1..]);
            start = at + 1;
        }
        out.extend_from_slice(&bytes[start..]);
    }
}
