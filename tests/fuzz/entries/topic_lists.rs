//! The output of `kafka-topics.sh --describe`.

use kdissect::input::topic_list::add_topic_names;
use kdissect::protocol::layout::GivenTopicNames;

/// Interprets any bytes as such a text. Its names have only the characters that Kafka allows.
pub fn check(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let mut names = GivenTopicNames::default();
    let Ok(unreadable) = add_topic_names(&text, &mut names) else { return };
    assert!(!names.is_empty());
    assert!(unreadable.last().is_none_or(|line| *line <= text.lines().count()));
    assert!(
        names
            .values()
            .flat_map(|name| name.bytes())
            .all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
    );
}
