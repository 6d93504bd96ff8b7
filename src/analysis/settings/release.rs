//! The release of a client's library, as far as the client tells it.

use std::fmt;

use serde::Deserialize;

use super::{Library, TABLE};

/// The number of a release. Its order is that of the releases.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, Debug)]
#[serde(try_from = "String")]
pub struct Release {
    major: u16,
    minor: u16,
    patch: u16,
}

impl Release {
    /// The first release of librdkafka that writes record batches without an offer of Produce v3 and Fetch v4.
    pub const LIBRDKAFKA_ACCEPTS_LATER_VERSIONS: Release = Release { major: 2, minor: 11, patch: 1 };
    /// The first release of franz-go that ignores its reset policy if it falls below the log start offset while it
    /// consumes. Before 1.22, it finds that offset by the timestamp of its last record.
    pub const FRANZ_GO_RESUMES_AT_LOG_START: Release = Release { major: 1, minor: 15, patch: 3 };

    /// Reads `3.0`, `v1.62.0` or `4.4.0-SNAPSHOT` at the start of a text.
    pub fn parse(text: &str) -> Option<Release> {
        let text = text.strip_prefix('v').unwrap_or(text);
        let digits = text.split(|letter: char| !letter.is_ascii_digit() && letter != '.').next()?;
        let mut numbers = digits.split('.').map(|number| number.parse().ok());
        Some(Release {
            major: numbers.next()??,
            minor: numbers.next()??,
            patch: numbers.next().flatten().unwrap_or(0),
        })
    }
}

impl Library {
    /// Its release in a default client id, or in a software name and version that are joined by a space.
    pub fn release_in(self, text: &str) -> Option<Release> {
        let description = TABLE.libraries.get(&self)?;
        let mut rests =
            description.release_after.iter().filter_map(|mark| Some(text.rsplit_once(mark.as_str())?.1));
        let release = rests.find_map(Release::parse)?;
        // Vendors number their builds differently: 7.6 of one is Kafka 3.6. And Go calls an untagged commit 0.0.0.
        let is_plausible =
            release.major <= description.version.major && (release.major, release.minor) != (0, 0);
        is_plausible.then_some(release)
    }
}

impl TryFrom<String> for Release {
    type Error = String;

    fn try_from(text: String) -> Result<Release, String> {
        Release::parse(&text).ok_or_else(|| format!("expected a release such as 3.1, found {text}"))
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

#[cfg(test)]
mod tests {
    use super::Library::*;

    #[test]
    fn the_release_is_that_of_the_library_and_not_of_its_wrapper() {
        for (library, text, expected) in [
            (Java, "apache-kafka-java 2.8.1", Some("2.8.1")),
            (Java, "apache-kafka-java 7.6.0-ccs", None),
            (Librdkafka, "librdkafka 1.9.2", Some("1.9.2")),
            (Librdkafka, "confluent-kafka-javascript 1.3.0-librdkafka-2.10.0", Some("2.10.0")),
            (Librdkafka, "rust-rdkafka 0.38.0", None),
            (KafkaPython, "kafka-python-2.0.2", Some("2.0.2")),
            (KafkaPython, "kafka-python-producer-1", None),
            (Sarama, "sarama v1.43.3", Some("1.43.3")),
            (Sarama, "sarama dev", None),
            (FranzGo, "kgo v0.0.0-20260101", None),
            (Other, "shop 1.2.3", None),
        ] {
            assert_eq!(library.release_in(text).map(|one| one.to_string()).as_deref(), expected, "{text}");
        }
    }
}
