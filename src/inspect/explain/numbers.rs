//! Numbers: from bytes to their value.

use super::text::hex;
use crate::protocol::codec::primitive;

/// Explains an integer of fixed size. Returns its value.
pub(super) fn fixed(steps: &mut Vec<String>, bytes: &[u8], is_signed: bool) -> i128 {
    let whole = bytes.iter().fold(0, |whole, byte| whole << 8 | u128::from(*byte));
    let digits = hex(bytes);
    match whole {
        0..10 => steps.push(format!("{digits} = {whole}")),
        10..256 => steps.push(format!("{digits} = {whole:#x} = {whole}")),
        256..0x1_0000 if !(is_signed && bytes[0] >> 7 == 1) => {
            let (high, low) = (whole >> 8, whole & 0xff);
            steps.push(format!("{digits} = {whole:#x}, most significant byte first (big-endian)"));
            steps.push(format!("{high} × 256 + {low} = {whole}"));
        }
        _ => steps.push(format!("{digits} = {whole:#x} = {whole}, most significant byte first (big-endian)")),
    }
    if is_signed { signed(steps, whole, bytes.len()) } else { whole as i128 }
}

/// Explains a little-endian integer of fixed size. Returns its value.
pub(super) fn little(steps: &mut Vec<String>, bytes: &[u8], is_signed: bool) -> i128 {
    let whole = bytes.iter().rev().fold(0, |whole, byte| whole << 8 | u128::from(*byte));
    let digits = hex(bytes);
    steps.push(format!("{digits} = {whole:#x} = {whole}, least significant byte first (little-endian)"));
    if is_signed { signed(steps, whole, bytes.len()) } else { whole as i128 }
}

/// Explains the sign of an integer of `len` bytes. Returns its value.
fn signed(steps: &mut Vec<String>, whole: u128, len: usize) -> i128 {
    let modulus = 1u128 << (8 * len.min(8));
    if whole < modulus / 2 {
        return whole as i128;
    }
    let value = whole as i128 - modulus as i128;
    steps.push(format!(
        "the first bit is 1, so the value is negative (two's complement): {whole} - {modulus} = {value}"
    ));
    value
}

/// Explains an unsigned varint. Returns its value, and 0 if it is invalid.
pub(super) fn uvarint(steps: &mut Vec<String>, bytes: &[u8]) -> u64 {
    let Ok((rest, value)) = primitive::uvarlong(bytes) else { return 0 };
    let bytes = &bytes[..bytes.len() - rest.len()];
    let (mut parts, last) = (Vec::new(), bytes.len() - 1);
    for (index, byte) in bytes.iter().enumerate() {
        let (first, bits) = (byte >> 7, byte & 0x7f);
        let role = if index == last { "last byte of the varint" } else { "more bytes follow" };
        // At most ten bytes, so at most 63 bits before the last byte.
        let (factor, part) = (1u128 << (7 * index), u128::from(bits) << (7 * index));
        let product = if index == 0 { part.to_string() } else { format!("{bits} × {factor} = {part}") };
        steps.push(format!("{byte:02x} = {first} {bits:07b}, {role}: {product}"));
        parts.push(part.to_string());
    }
    if parts.len() > 1 {
        steps.push(format!("{} = {value}", parts.join(" + ")));
    }
    value
}

/// Explains a zigzag varint or varlong. Returns its value.
pub(super) fn varint(steps: &mut Vec<String>, bytes: &[u8]) -> i64 {
    let bits = uvarint(steps, bytes);
    zigzag(steps, bits)
}

/// Explains the zigzag encoding of a sign. Returns the value.
pub(super) fn zigzag(steps: &mut Vec<String>, bits: u64) -> i64 {
    let value = primitive::zigzag(bits);
    steps.push(match bits & 1 {
        0 => format!("zigzag: {bits} is even, so the value is {bits} / 2 = {value}"),
        _ => format!("zigzag: {bits} is odd, so the value is -({bits} + 1) / 2 = {value}"),
    });
    value
}

/// Explains a float64, given its bits.
pub(super) fn float(steps: &mut Vec<String>, bits: u64) {
    const FRACTION_BITS: u32 = 52;
    const BIAS: i64 = 1023;
    let value = f64::from_bits(bits);
    let (negative, exponent) = (bits >> 63 == 1, (bits >> FRACTION_BITS & 0x7ff) as i64);
    let fraction = bits & ((1 << FRACTION_BITS) - 1);
    let sign = if negative { "-" } else { "" };
    steps.push(format!("{bits:#018x} has 1 bit for the sign, 11 for the exponent and 52 for the fraction"));
    steps.push(format!("sign: {}, {}", u8::from(negative), if negative { "negative" } else { "positive" }));
    let part = fraction as f64 / (1u64 << FRACTION_BITS) as f64;
    match (exponent, fraction) {
        (0x7ff, 0) => steps.push(format!("an exponent of 2047 with fraction 0 stands for {value:?}")),
        (0x7ff, _) => steps.push("an exponent of 2047 with any other fraction stands for NaN".to_owned()),
        (0, 0) => steps.push(format!("exponent 0 and fraction 0 stand for {value:?}")),
        (0, _) => {
            steps.push(format!("fraction: {fraction} / 2^52 = {part:?}"));
            steps.push(format!("with exponent 0, the value is {sign}{part:?} × 2^-1022 = {value:?}"));
        }
        _ => {
            let power = exponent - BIAS;
            steps.push(format!("exponent: {exponent} - {BIAS} = {power}"));
            steps.push(format!("fraction: {fraction} / 2^52 = {part:?}"));
            steps.push(format!("{sign}(1 + {part:?}) × 2^{power} = {value:?}"));
        }
    }
}

/// Explains a little-endian float32.
pub(super) fn float32(bytes: &[u8]) -> Option<String> {
    let value = f32::from_le_bytes(bytes.try_into().ok()?);
    Some(format!("{} = {value:?}, IEEE 754 with 32 bits, least significant byte first", hex(bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn steps(explain: impl FnOnce(&mut Vec<String>)) -> Vec<String> {
        let mut steps = Vec::new();
        explain(&mut steps);
        steps
    }

    #[test]
    fn integers_of_both_byte_orders() {
        assert_eq!(steps(|steps| assert_eq!(fixed(steps, &[0, 7], true), 7)), ["00 07 = 7"]);
        assert_eq!(
            steps(|steps| assert_eq!(fixed(steps, &[0xff, 0xfe], true), -2)),
            [
                "ff fe = 0xfffe = 65534, most significant byte first (big-endian)",
                "the first bit is 1, so the value is negative (two's complement): 65534 - 65536 = -2"
            ]
        );
        assert_eq!(
            steps(|steps| assert_eq!(fixed(steps, &[0xff, 0xfe], false), 65534)),
            ["ff fe = 0xfffe, most significant byte first (big-endian)", "255 × 256 + 254 = 65534"]
        );
        let bytes = (-3i64).to_le_bytes();
        assert_eq!(steps(|steps| assert_eq!(little(steps, &bytes, true), -3)).len(), 2);
    }

    #[test]
    fn varints_of_any_length() {
        assert_eq!(
            steps(|steps| assert_eq!(varint(steps, &[0x78]), 60)),
            [
                "78 = 0 1111000, last byte of the varint: 120",
                "zigzag: 120 is even, so the value is 120 / 2 = 60"
            ]
        );
        let longest = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01];
        let steps = steps(|steps| assert_eq!(varint(steps, &longest), i64::MIN));
        assert_eq!(
            steps.last().map(String::as_str),
            Some(
                "zigzag: 18446744073709551615 is odd, so the value is -(18446744073709551615 + 1) / 2 = \
                 -9223372036854775808"
            )
        );
    }

    #[test]
    fn floats_have_sign_exponent_and_fraction() {
        let last = |value: f64| steps(|steps| float(steps, value.to_bits())).pop().unwrap();
        assert_eq!(last(-6.5), "-(1 + 0.625) × 2^2 = -6.5");
        assert_eq!(last(0.1), "(1 + 0.6000000000000001) × 2^-4 = 0.1");
        assert_eq!(last(-0.0), "exponent 0 and fraction 0 stand for -0.0");
        assert_eq!(last(f64::INFINITY), "an exponent of 2047 with fraction 0 stands for inf");
        assert!(last(f64::NAN).ends_with("stands for NaN"));
        assert!(last(5e-324).ends_with("× 2^-1022 = 5e-324"));
    }
}
