//! UTF-8. Names in messages are short and mostly ASCII, for which the standard library's validation takes several
//! times as long.

use std::borrow::Cow;

use ascii::AsAsciiStr;

/// The text, if the bytes are valid UTF-8.
#[inline]
pub fn utf8(bytes: &[u8]) -> Option<&str> {
    match bytes.as_ascii_str() {
        Ok(text) => Some(text.as_str()),
        Err(_) => std::str::from_utf8(bytes).ok(),
    }
}

/// The text, with replacement characters for bytes that are not valid UTF-8.
#[inline]
pub(crate) fn utf8_lossy(bytes: &[u8]) -> Cow<'_, str> {
    match bytes.as_ascii_str() {
        Ok(text) => Cow::Borrowed(text.as_str()),
        Err(_) => String::from_utf8_lossy(bytes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_those_of_the_standard_library() {
        let texts =
            [&b""[..], b"orders", b"\0\x7f", "größe".as_bytes(), b"a\xffb", b"\xc3", b"order\xe2\x82"];
        for bytes in texts {
            assert_eq!(utf8(bytes), std::str::from_utf8(bytes).ok());
            assert_eq!(utf8_lossy(bytes), String::from_utf8_lossy(bytes));
        }
    }
}
