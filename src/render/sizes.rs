//! Numbers of bytes as text.

/// How sizes are written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Sizes {
    /// In bytes.
    Exact,
    /// In powers of 1000, with a unit.
    WithUnits,
}

/// A size with a unit that suits it.
pub fn with_unit(bytes: f64) -> String {
    // Each limit is where rounding would give 1000.
    match bytes {
        ..999.5 => format!("{bytes:.0} B"),
        ..999.95e3 => format!("{:.1} kB", bytes / 1e3),
        ..999.95e6 => format!("{:.1} MB", bytes / 1e6),
        _ => format!("{:.1} GB", bytes / 1e9),
    }
}
