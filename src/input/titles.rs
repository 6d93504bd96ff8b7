//! The titles in annotated text. They say what its bytes are, which those of a response do not.

use crate::inspect::matching::Part;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{Direction, Payload};

/// The title of a message or a part of one: `# EndTxnResponse v5, response header v1, 26 bytes on the wire`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Title {
    name: String,
    /// `None` if there is none, or if the message was a guess itself.
    version: Option<i16>,
    /// The bytes that follow the title.
    pub extent: Extent,
}

/// How much of a message there is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Extent {
    /// A frame.
    Frame,
    /// A frame without its size field.
    Unsized,
    /// A body.
    Body,
    /// A payload.
    Payload,
    /// Some bytes from its middle.
    Excerpt,
}

/// Returns the titles in a text, in order.
pub fn titles(text: &[u8]) -> Vec<Title> {
    let (mut titles, mut is_guess) = (Vec::new(), false);
    let lines = text.split(|byte| *byte == b'\n').filter_map(|line| str::from_utf8(line).ok());
    for comment in lines.filter_map(comment) {
        is_guess |= [
            "note: the request is unknown",
            "note: no response matches",
            "note: no version matches",
            "note: weak guess",
            "note: not a frame",
            "note: the header may be missing",
        ]
        .iter()
        .any(|note| comment.starts_with(note));
        if let Some(title) = Title::parse(comment.trim_end()) {
            titles.push(if std::mem::take(&mut is_guess) { Title { version: None, ..title } } else { title });
        }
    }
    titles
}

/// The text of a line that is a comment, in annotated text or in a literal of a programming language.
fn comment(line: &str) -> Option<&str> {
    let line = line.trim_start_matches(['\u{feff}', ' ', '\t']);
    line.strip_prefix("# ").or_else(|| line.strip_prefix("// "))
}

impl Title {
    /// The title of bytes from the middle of an unknown message.
    pub fn of_excerpt() -> Title {
        Title { name: String::new(), version: None, extent: Extent::Excerpt }
    }

    /// The title of a payload that states its own version, given its name for `--payload`.
    pub fn of_payload(name: &str) -> Title {
        Title { name: name.to_owned(), version: Some(0), extent: Extent::Payload }
    }

    fn parse(text: &str) -> Option<Title> {
        let (subject, rest) = text.split_once(", ")?;
        let (name, version) = match subject.split_once(" v") {
            Some((name, version)) => (name, Some(version.parse().ok()?)),
            None => (subject, None),
        };
        let is_name = name.starts_with(|first: char| first.is_ascii_uppercase())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric());
        let is_size =
            |text: &str| text.strip_suffix(" bytes").is_some_and(|size| size.parse::<u32>().is_ok());
        let extent = match rest {
            _ if rest.ends_with(" on the wire") => Extent::Frame,
            _ if rest.ends_with(" without the size field") => Extent::Unsized,
            _ if rest.starts_with("body alone, ") => Extent::Body,
            _ if is_size(rest) => Extent::Payload,
            _ => return None,
        };
        is_name.then(|| Title { name: name.to_owned(), version, extent })
    }

    /// The direction, API key and version of the message that it names.
    pub fn message(&self, catalogue: &Catalogue) -> Option<(Direction, i16, i16)> {
        let (direction, api) = match self.name.strip_suffix("Request") {
            Some(api) => (Direction::Request, api),
            None => (Direction::Response, self.name.strip_suffix("Response")?),
        };
        let (key, version) = (catalogue.find_api(api)?.key, self.version?);
        catalogue.body_layout(direction, key, version).map(|_| (direction, key, version))
    }

    /// The part of a message that it names.
    pub fn part(&self, catalogue: &Catalogue) -> Option<Part> {
        match self.extent {
            Extent::Body => {
                self.message(catalogue).map(|(direction, key, version)| Part::Body(direction, key, version))
            }
            Extent::Payload => {
                Some(Part::Payload(self.version.and(Payload::named(&self.name, catalogue))?, None))
            }
            Extent::Frame | Extent::Unsized | Extent::Excerpt => None,
        }
    }
}
