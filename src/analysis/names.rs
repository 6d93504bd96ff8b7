//! Names from the input, in bounded memory.

/// The maximum length of a name that is kept, in bytes. Topic names have up to 249 characters; group ids,
/// transactional ids and client ids can be longer. Only names that are shown are cut, never those that tell
/// things apart.
pub(super) const MAX_NAME: usize = 250;

/// Copies a name. The end of a long one is replaced by dots.
pub(super) fn short(name: &str) -> String {
    shortened(name, MAX_NAME)
}

/// Copies a text up to a length in bytes, with dots for the rest.
pub(super) fn shortened(name: &str, limit: usize) -> String {
    if name.len() <= limit {
        return name.to_owned();
    }
    let end = (0..=limit).rev().find(|end| name.is_char_boundary(*end)).unwrap_or(0);
    format!("{}...", &name[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_are_cut_between_characters() {
        assert_eq!(short("orders"), "orders");
        assert_eq!(short(&"é".repeat(125)), "é".repeat(125));
        assert_eq!(short(&format!("x{}", "é".repeat(125))), format!("x{}...", "é".repeat(124)));
    }
}
