//! Values of scalar types, whatever their encoding.

/// The value of a scalar.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Scalar<'b> {
    /// Null.
    Null,
    /// A bool.
    Bool(bool),
    /// A signed integer.
    Int(i64),
    /// An unsigned integer.
    Uint(u64),
    /// A floating-point number.
    Float(f64),
    /// Text, which should be UTF-8.
    Text(&'b [u8]),
    /// Bytes.
    Bytes(&'b [u8]),
}

/// Converts a float32 to the float64 with the same digits: 0.1 remains 0.1.
pub fn float32(value: f32) -> f64 {
    value.to_string().parse().unwrap_or(value.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_float32_keeps_its_digits() {
        assert_eq!(float32(0.1), 0.1);
        assert_eq!(float32(-1.5e-7), -1.5e-7);
        assert!(float32(f32::NAN).is_nan());
        assert_eq!(float32(f32::NEG_INFINITY), f64::NEG_INFINITY);
    }
}
