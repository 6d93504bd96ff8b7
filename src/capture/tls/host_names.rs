//! The hosts that a certificate is for (RFC 6125).

/// Compares a name with a host by the rules for alternative names: `*` is only special as the whole first of
/// at least three labels, and stands for one label.
pub fn is_name_of(name: &str, host: &str) -> bool {
    match name.strip_prefix("*.") {
        Some(domain) => {
            domain.trim_end_matches('.').contains('.')
                && host.split_once('.').is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(domain))
        }
        None => name.eq_ignore_ascii_case(host),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_stands_for_one_whole_label() {
        for name in ["b1.kafka.example", "B1.Kafka.EXAMPLE", "*.kafka.example"] {
            assert!(is_name_of(name, "b1.kafka.example"), "{name}");
        }
        for (name, host) in [
            ("", "b1"),
            ("*", "b1"),
            ("*.", "b1."),
            ("*.example", "kafka.example"),
            ("*.example.", "kafka.example."),
            ("*.kafka.example", "kafka.example"),
            ("*.kafka.example", "a.b1.kafka.example"),
            ("b*.kafka.example", "b1.kafka.example"),
            ("*.*.example", "b1.kafka.example"),
            ("kafka.example", "b1.kafka.example"),
            ("kafka.example\0.other.example", "kafka.example"),
            ("\u{212a}afka.example", "kafka.example"),
        ] {
            assert!(!is_name_of(name, host), "{name} {host}");
        }
    }
}
