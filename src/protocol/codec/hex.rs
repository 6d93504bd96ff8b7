//! Bytes as hexadecimal digits.

/// Formats bytes as digits without spaces: `0a14`.
pub fn digits(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Formats bytes as pairs of digits with spaces between them: `0a 14`.
pub fn pairs(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(" ")
}

/// Parses digits without spaces. Returns `None` if there is anything else, or an odd number of them.
pub fn parse(digits: &[u8]) -> Option<Vec<u8>> {
    let digit = |byte: u8| char::from(byte).to_digit(16);
    let pair = |pair: &[u8; 2]| Some((digit(pair[0])? << 4 | digit(pair[1])?) as u8);
    let (pairs, []) = digits.as_chunks::<2>() else { return None };
    pairs.iter().map(pair).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_are_parsed_as_the_same_bytes() {
        let bytes: Vec<u8> = (0..=255).collect();
        assert_eq!(parse(digits(&bytes).as_bytes()), Some(bytes));
        assert_eq!([digits(&[10, 20]), pairs(&[10, 20])], ["0a14", "0a 14"]);
        assert_eq!(
            [&b"0A14"[..], b"0a1", b"0a 14", b"+1", b""].map(parse),
            [Some(vec![10, 20]), None, None, None, Some(vec![])]
        );
    }
}
