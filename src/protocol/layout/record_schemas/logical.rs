//! Decimals, dates and times in their usual notation.

use jiff::SignedDuration;
use jiff::civil::{DateTime, date};
use num_bigint::{BigInt, Sign};

use crate::protocol::codec::primitive;

/// The maximum number of bytes, and of zeros, in a decimal. The conversion takes quadratic time; larger ones are
/// shown as bytes, or with an exponent.
const MAX_DECIMAL: usize = 1024;

/// The decimal number with an unscaled value, which is a big-endian integer in two's complement.
pub(crate) fn decimal(unscaled: &[u8], scale: i64) -> Option<String> {
    if !(1..=MAX_DECIMAL).contains(&unscaled.len()) {
        return None;
    }
    let value = BigInt::from_signed_bytes_be(unscaled);
    Some(match usize::try_from(scale) {
        Ok(0) => value.to_string(),
        Ok(scale @ ..=MAX_DECIMAL) => {
            let mut text = value.to_str_radix(10);
            let first_digit = usize::from(value.sign() == Sign::Minus);
            let zeros = (first_digit + scale + 1).saturating_sub(text.len());
            text.insert_str(first_digit, &"0".repeat(zeros));
            text.insert(text.len() - scale, '.');
            text
        }
        _ => format!("{value}E{:+}", scale.checked_neg()?),
    })
}

/// Avro's `big-decimal`: the unscaled value as bytes, then the scale as an int.
pub(super) fn big_decimal(bytes: &[u8]) -> Option<String> {
    let (rest, unscaled) = primitive::varint_bytes(bytes).ok()?;
    let ([], scale) = primitive::varint(rest).ok()? else { return None };
    decimal(unscaled?, scale.into())
}

/// Nanoseconds since 1970 as a date and time, up to the end of the year 9999.
pub(crate) fn date_time(nanoseconds: i128) -> Option<DateTime> {
    const SECOND: i128 = 1_000_000_000;
    let since = SignedDuration::new((nanoseconds / SECOND).try_into().ok()?, (nanoseconds % SECOND) as i32);
    date(1970, 1, 1).at(0, 0, 0, 0).checked_add(since).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_have_a_sign_and_a_scale() {
        for (bytes, scale, expected) in [
            (&[0xfb, 0x2e][..], 2, "-12.34"),
            (&[5], 2, "0.05"),
            (&[0xfb], 2, "-0.05"),
            (&[0], 1, "0.0"),
            (&[0xff; 17], 0, "-1"),
            (&[5], -3, "5E+3"),
        ] {
            assert_eq!(decimal(bytes, scale).as_deref(), Some(expected));
        }
        assert_eq!([decimal(&[], 2), decimal(&[1; MAX_DECIMAL + 1], 2)], [None, None]);
        assert_eq!(big_decimal(b"\x04\x17\x66\x04").as_deref(), Some("59.90"));
        assert_eq!(big_decimal(b"\x04\x17\x66"), None);
    }
}
