//! Our own docs begin with a summary, as in rustdoc: one sentence that fits the end of a line of the tree.

/// The maximum number of characters that the tree shows of a doc.
pub const MAX_SUMMARY: usize = 78;

/// Splits one of our docs into its first sentence and the details, which can be empty.
pub fn split_summary(doc: &str) -> (&str, &str) {
    match doc.find(". ") {
        Some(period) => (&doc[..=period], &doc[period + ". ".len()..]),
        None => (doc, ""),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_period_before_a_space_ends_the_summary() {
        assert_eq!(
            split_summary("Set by linger.ms. Since 3.9. Rare."),
            ("Set by linger.ms.", "Since 3.9. Rare.")
        );
        assert_eq!(split_summary("Added in 3.9."), ("Added in 3.9.", ""));
    }
}
