//! The names of topic ids in the output of `kafka-topics.sh --describe`, which has a line like this for each topic:
//!
//! ```text
//! Topic: orders    TopicId: q1Sh-9_ISia_zwGINzRvyQ    PartitionCount: 3    ReplicationFactor: 1    Configs:
//! ```
//!
//! Everything else is skipped: the lines of partitions, prompts, and what a log puts before each line.

use std::sync::LazyLock;

use regex::bytes::{Regex, RegexBuilder};

use crate::inspect::topic_names::parse_topic_id;
use crate::protocol::layout::GivenTopicNames;

/// The label of an id, with the name before it and the id after it if they can be read. A terminal can wrap a line after
/// any character.
static ENTRY: LazyLock<Regex> = LazyLock::new(|| {
    let label = Vec::from_iter("TopicId:".chars().map(String::from)).join(r"\n?");
    pattern(&format!(
        r"(?:Topic:\s*([\w.-](?:\n?[\w.-])*)\s+)?{label}(?:\s*((?:\n?[\w-]){{22}})(?:[^\w:-]|$))?"
    ))
});
/// The colors that `grep` adds.
static COLORS: LazyLock<Regex> = LazyLock::new(|| pattern(r"\x1b\[[0-9;]*[mK]"));

fn pattern(text: &str) -> Regex {
    RegexBuilder::new(text).unicode(false).build().expect("the patterns are constants, and are tested")
}

/// Why a text is of no use.
#[derive(thiserror::Error, PartialEq, Eq, Debug)]
pub enum TopicListError {
    /// It has no id at all.
    #[error(
        "expected the output of kafka-topics.sh --describe, with lines such as \"Topic: NAME TopicId: ID\", but found no topic id"
    )]
    NoIds,
    /// It contradicts itself, or an earlier text.
    #[error("line {line}: topic {name} has the same id as topic {earlier}")]
    TwoNames {
        /// The number of the line, from 1.
        line: usize,
        /// The name there.
        name: String,
        /// The other name.
        earlier: String,
    },
}

/// Adds the names in a text. Returns the numbers of the lines that mention an id, but cannot be read.
///
/// # Errors
/// If it has no id, or an id has two names.
pub fn add_topic_names(text: &str, names: &mut GivenTopicNames) -> Result<Vec<usize>, TopicListError> {
    let lines = text.lines().map(|line| line.trim_end().replace(char::is_whitespace, " "));
    let text = Vec::from_iter(lines).join("\n");
    let text = COLORS.replace_all(text.as_bytes(), b"");
    let mut unreadable = Vec::new();
    let mut has_id = false;
    let mut line = 1;
    let mut counted = 0;
    for entry in ENTRY.captures_iter(&text) {
        let start = entry.get(0).map_or(counted, |whole| whole.start());
        line += text[counted..start].iter().filter(|byte| **byte == b'\n').count();
        counted = start;
        let word = |group| Some(String::from_utf8_lossy(entry.get(group)?.as_bytes()).replace('\n', ""));
        match (word(1), word(2).as_deref().and_then(parse_topic_id)) {
            // A broker without topic ids has zeros for all topics.
            (_, Some(id)) if id == [0; 16] => {}
            (Some(name), Some(id)) => {
                has_id = true;
                if let Some(earlier) = names.insert(id, name.clone())
                    && earlier != name
                {
                    return Err(TopicListError::TwoNames { line, name, earlier });
                }
            }
            _ => unreadable.push(line),
        }
    }
    if has_id { Ok(unreadable) } else { Err(TopicListError::NoIds) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DESCRIBED: &str = "\
Topic: orders.eu-west_1\tTopicId: AQEBAQEBAQEBAQEBAQEBAQ\tPartitionCount: 1\tReplicationFactor: 1\tConfigs:
\tTopic: orders.eu-west_1\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1
Topic: stock\tTopicId: AgICAgICAgICAgICAgICAg\tPartitionCount: 1\tReplicationFactor: 1\tConfigs:
";

    fn read(text: &str) -> (Result<Vec<usize>, TopicListError>, GivenTopicNames) {
        let mut names = GivenTopicNames::default();
        (add_topic_names(text, &mut names), names)
    }

    #[test]
    fn a_terminal_does_not_change_the_names() {
        let each_line =
            |change: &dyn Fn(&str) -> String| Vec::from_iter(DESCRIBED.lines().map(change)).join("\r\n");
        let mut texts = vec![
            DESCRIBED.to_owned(),
            format!("$ kafka-topics.sh --describe\n{}$ ", DESCRIBED.replace('\t', "\u{a0}  ")),
            DESCRIBED.replace("TopicId", "\x1b[01;31m\x1b[KTopicId\x1b[m\x1b[K"),
            each_line(&|line| format!("kafka-1  | {line}")),
            each_line(&|line| Vec::from_iter(line.split('\t').take(2)).join(" ")),
        ];
        for width in 8..80 {
            texts.push(each_line(&|line| {
                Vec::from_iter(line.as_bytes().chunks(width).map(String::from_utf8_lossy)).join("\n")
            }));
        }
        let expected = GivenTopicNames::from_iter([
            ([1; 16], "orders.eu-west_1".to_owned()),
            ([2; 16], "stock".to_owned()),
        ]);
        for text in texts {
            assert_eq!(read(&text), (Ok(Vec::new()), expected.clone()), "{text}");
        }
    }

    #[test]
    fn damaged_ids_are_reported() {
        for id in ["AgICAgIC", "AgICAgICAgICAgICAgICAgAg", ""] {
            let (unreadable, names) = read(&DESCRIBED.replace("AgICAgICAgICAgICAgICAg", id));
            assert_eq!((unreadable, names.len()), (Ok(vec![3]), 1));
        }
        for text in ["", "orders\nstock\n", "Topic: orders\tTopicId: AAAAAAAAAAAAAAAAAAAAAA"] {
            assert_eq!(read(text).0, Err(TopicListError::NoIds));
        }
        let twice = read(&DESCRIBED.replace("AgICAgICAgICAgICAgICAg", "AQEBAQEBAQEBAQEBAQEBAQ")).0;
        assert_eq!(
            twice.unwrap_err().to_string(),
            "line 3: topic stock has the same id as topic orders.eu-west_1"
        );
    }
}
