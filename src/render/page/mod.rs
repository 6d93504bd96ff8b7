//! The documentation page of an API: the format of its request and response in one version, with the smallest
//! valid messages and realistic ones as examples. A page is created once, and written as text here, or in
//! another format by a module below.

mod facts;
pub mod html;
mod introduction;
pub(crate) mod markdown;
mod refusal;
pub mod structure;

use std::io::{self, Write};
use std::sync::Arc;

use super::message::page::write_message;
use super::message::region::Region;
use super::theme::{Role, Text, Theme};
use super::{Options, View};
use crate::capture::OwnedMessage;
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::encode::frame::{HeaderValues, assemble};
use crate::protocol::encode::realistic;
use crate::protocol::encode::sample::smallest;
use crate::protocol::layout::{Catalogue, Layout};
use crate::protocol::schema::{Api, Direction, History, Message};
use crate::protocol::tree::Tree;
use crate::support::escape;

/// The heading of a message's definition.
pub const DEFINITION_HEADING: &str = "kafka message schema (.json)";
/// Says whose words a page has, since its definitions look like Kafka's own files.
const OWN_DOCS: &str =
    "The field docs are kdissect's own, not Kafka's, and versions that Kafka 4 removed are kept.";
/// The heading of the list of record types.
pub const RECORD_TYPES_HEADING: &str = "Record types";

/// An API or a structure with a page.
pub trait Documented {
    /// The content of its page.
    fn content(&self) -> Content<'_>;
}

/// The content of a page, in any format.
pub struct Content<'p> {
    /// The name of the API or structure.
    pub title: &'p str,
    /// The version that is shown.
    pub version: i16,
    /// The introduction.
    pub paragraphs: Vec<&'p str>,
    /// Names and values.
    pub facts: &'p [(&'static str, String)],
    /// The types of record, on the page of the metadata log.
    pub record_types: &'p [RecordType<'p>],
    /// The sections.
    pub parts: Vec<Part<'p>>,
    /// The last line, which says whose docs these are, if they are ours.
    pub origin: Option<&'static str>,
}

/// A type of record in the metadata log.
pub struct RecordType<'p> {
    /// The number that stands for it in a record.
    pub number: i16,
    /// The name of its structure.
    pub name: &'p str,
    /// Its purpose.
    pub about: &'p str,
}

/// A section of a page.
pub struct Part<'p> {
    /// Its heading.
    pub heading: &'p str,
    /// A paragraph below the heading.
    pub remark: Option<&'p str>,
    /// The bytes and fields of an example.
    pub view: Option<View<'p>>,
    /// The message that the example is a part of, if it was taken from one.
    pub around: Option<View<'p>>,
    /// The name and text of a definition.
    pub definition: Option<(&'p str, &'p str)>,
}

impl Part<'_> {
    /// Its id in HTML.
    pub fn id(&self) -> String {
        self.heading.to_ascii_lowercase().replace(' ', "-")
    }
}

impl Documented for ApiPage<'_> {
    fn content(&self) -> Content<'_> {
        let parts = self.samples().map(|sample| Part {
            heading: sample.part(),
            remark: match (sample.kind, sample.owned.heading.direction) {
                // The parts before it have a documented layout.
                (SampleKind::Realistic, Direction::Request) => self.refusal.as_deref(),
                (SampleKind::Error { about }, _) => Some(about),
                _ => None,
            },
            view: Some(self.view(sample)),
            around: None,
            definition: (sample.kind == SampleKind::Smallest)
                .then_some((&*sample.layout.name, sample.definition)),
        });
        let paragraphs = [&*self.introduction].into_iter().chain(self.about).collect();
        Content {
            title: self.title,
            version: self.version,
            paragraphs,
            facts: &self.facts,
            record_types: &[],
            parts: parts.collect(),
            origin: self.origin,
        }
    }
}

/// The page of an API in one version.
pub struct ApiPage<'c> {
    catalogue: &'c Catalogue,
    /// The name of the API.
    pub title: &'c str,
    /// The version of its messages.
    pub version: i16,
    /// A description of the sample messages and of this version's encoding.
    pub introduction: String,
    /// The purpose of the API, as a paragraph after the introduction, if the page has one.
    pub about: Option<&'c str>,
    /// A line that says whose docs these are, if they are ours.
    pub origin: Option<&'static str>,
    /// Facts about the API and its messages, as names and values.
    pub facts: Vec<(&'static str, String)>,
    /// Why Kafka would refuse the smallest request, if it would.
    pub refusal: Option<String>,
    /// The request.
    pub request: Sample<'c>,
    /// The response.
    pub response: Sample<'c>,
    /// A realistic request and the response to it.
    pub realistic: [Sample<'c>; 2],
    /// A typical error response to the realistic request, if the API has one.
    pub error: Option<Sample<'c>>,
}

/// The values that an example has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SampleKind {
    /// Those of the smallest valid message.
    Smallest,
    /// Those of a successful exchange.
    Realistic,
    /// Those of an error response.
    Error {
        /// What has happened.
        about: &'static str,
    },
}

/// An example of a message.
pub struct Sample<'c> {
    /// The bytes and the nodes.
    pub owned: OwnedMessage,
    /// The text of its definition file.
    pub definition: &'c str,
    /// The values that it has.
    pub kind: SampleKind,
    layout: Arc<Layout>,
}

impl<'c> ApiPage<'c> {
    /// Creates the page of a version of an API. Returns `None` if the API does not have the version.
    pub fn new(catalogue: &'c Catalogue, api: &'c Api, version: i16) -> Option<ApiPage<'c>> {
        let mut decoder = Decoder::new(catalogue);
        let mut sample =
            |direction, kind, bytes| Sample::new(&mut decoder, api, direction, version, kind, bytes);
        // Both kinds can always be encoded, unless a user's header definition is invalid.
        let smallest_frame = |direction| {
            let (header_layout, layout) = catalogue.message_layout(direction, api.key, version)?;
            assemble(header_layout, layout, &HeaderValues::default(), &smallest(layout)).ok()
        };
        let realistic_frame = |direction| realistic::frame(catalogue, direction, api.key, version, 0)?.ok();
        let request = sample(Direction::Request, SampleKind::Smallest, smallest_frame(Direction::Request)?)?;
        let response =
            sample(Direction::Response, SampleKind::Smallest, smallest_frame(Direction::Response)?)?;
        let realistic = [
            sample(Direction::Request, SampleKind::Realistic, realistic_frame(Direction::Request)?)?,
            sample(Direction::Response, SampleKind::Realistic, realistic_frame(Direction::Response)?)?,
        ];
        let error = realistic::error_response(catalogue, api.key, version).and_then(|error| {
            sample(Direction::Response, SampleKind::Error { about: error.about }, error.frame)
        });
        let has_own_docs = [Direction::Request, Direction::Response].into_iter().all(|direction| {
            catalogue.message(api, direction, version).is_some_and(|found| found.message().has_own_docs)
        });
        Some(ApiPage {
            catalogue,
            title: &api.name,
            version,
            introduction: introduction::introduction(catalogue, api, &request, &response),
            about: about(&api.name),
            origin: has_own_docs.then_some(OWN_DOCS),
            facts: facts::facts(catalogue, api, &request, &response),
            refusal: refusal::refusal(catalogue, &request),
            request,
            response,
            realistic,
            error,
        })
    }

    /// All messages: the smallest ones, the realistic ones, and the error response.
    pub fn samples(&self) -> impl Iterator<Item = &Sample<'c>> {
        [&self.request, &self.response].into_iter().chain(&self.realistic).chain(&self.error)
    }

    /// Creates the view of a message for renderers.
    pub fn view<'v>(&'v self, sample: &'v Sample<'_>) -> View<'v> {
        let has_labels = sample.kind != SampleKind::Smallest;
        View { has_all_docs: true, has_labels, ..View::of(&sample.owned, self.catalogue) }
    }
}

impl<'c> Sample<'c> {
    fn new(
        decoder: &mut Decoder<'c>,
        api: &'c Api,
        direction: Direction,
        version: i16,
        kind: SampleKind,
        bytes: Vec<u8>,
    ) -> Option<Sample<'c>> {
        let definition = decoder.catalogue().message(api, direction, version)?.text();
        let layout = Arc::clone(decoder.catalogue().body_layout(direction, api.key, version)?);
        let (tree, heading) = decode(decoder, &bytes, direction, (api.key, version));
        Some(Sample { owned: OwnedMessage::new(bytes, true, heading, tree), definition, kind, layout })
    }

    /// The heading of its part of the page.
    pub fn part(&self) -> &'static str {
        match (self.kind, self.owned.heading.direction) {
            (SampleKind::Smallest, Direction::Request) => "Request",
            (SampleKind::Smallest, Direction::Response) => "Response",
            (SampleKind::Realistic, Direction::Request) => "Realistic request",
            (SampleKind::Realistic, Direction::Response) => "Realistic response",
            (SampleKind::Error { .. }, _) => "Error response",
        }
    }
}

fn decode(
    decoder: &mut Decoder<'_>,
    bytes: &[u8],
    direction: Direction,
    (key, version): (i16, i16),
) -> (Tree, Heading) {
    let (frame, mut tree) = (Frame { bytes, sized: true }, Tree::new());
    let heading = match direction {
        Direction::Request => decoder.request(frame, &mut tree),
        Direction::Response => decoder.response(frame, key, version, &mut tree),
    };
    (tree, heading)
}

/// Returns the purpose of an API, if its page shows it.
fn about(api: &str) -> Option<&'static str> {
    let history = History::get().api(api).filter(|history| history.about_on_page)?;
    Some(&history.about)
}

/// Returns the default version of a page: the newest stable one, or the newest if none is stable. `None` if
/// the API has no version with both a request and a response.
pub fn default_version(catalogue: &Catalogue, api: &Api) -> Option<i16> {
    let messages = |version| {
        let request = catalogue.message(api, Direction::Request, version)?;
        Some([request, catalogue.message(api, Direction::Response, version)?])
    };
    let stable = catalogue.newest_stable(api);
    let newest = || api.versions.iter().rfind(|version| messages(*version).is_some());
    messages(stable).map(|_| stable).or_else(newest)
}

/// Whether a version of a message may still change.
fn is_unstable(message: &Message, version: i16) -> bool {
    message.latest_version_unstable && version == message.valid_versions.high()
}

/// Writes a page as text.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_text(
    out: &mut dyn Write,
    page: &dyn Documented,
    options: &Options,
    theme: &Theme,
) -> io::Result<()> {
    let (page, mut text) = (page.content(), Text::new());
    heading(&mut text, theme, page.title);
    for words in page.paragraphs {
        paragraph(&mut text, words, options.width);
    }
    let widest = page.facts.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    for (name, value) in page.facts {
        writeln!(text, "- {name:widest$}  - {value}")?;
    }
    text.push(b'\n');
    if !page.record_types.is_empty() {
        heading(&mut text, theme, RECORD_TYPES_HEADING);
        for RecordType { number, name, about } in page.record_types {
            let line = format!("{number:>3} {name}: {about}");
            let wrapping = wrapping(options.width).subsequent_indent("      ");
            writeln!(text, "{}", textwrap::fill(&escape::line(&line), wrapping))?;
        }
        text.push(b'\n');
    }
    for (index, region) in Region::ALL.into_iter().enumerate() {
        text.extend_from_slice(if index > 0 { b"  " } else { b"" });
        theme.paint(&mut text, Role::Bytes(region), region.name());
    }
    text.push(b'\n');
    theme.write(out, &text)?;
    for part in page.parts {
        text.clear();
        text.push(b'\n');
        heading(&mut text, theme, part.heading);
        if let Some(remark) = part.remark {
            paragraph(&mut text, remark, options.width);
        }
        theme.write(out, &text)?;
        text.clear();
        if let Some(view) = part.view {
            write_message(out, view, options, theme)?;
            text.push(b'\n');
        }
        let Some((_, definition)) = part.definition else { continue };
        theme.paint(&mut text, Role::Heading, DEFINITION_HEADING);
        text.push(b'\n');
        text.extend_from_slice(escape::lines(definition.trim_end()).as_bytes());
        text.push(b'\n');
        theme.write(out, &text)?;
    }
    if let Some(origin) = page.origin {
        writeln!(out, "\n{}", textwrap::fill(origin, wrapping(options.width)))?;
    }
    Ok(())
}

fn wrapping(width: usize) -> textwrap::Options<'static> {
    // Words with hyphens are not split, so that they can be searched for.
    textwrap::Options::new(width)
        .word_splitter(textwrap::WordSplitter::NoHyphenation)
        .word_separator(textwrap::WordSeparator::AsciiSpace)
}

fn paragraph(text: &mut Text, words: &str, width: usize) {
    text.extend_from_slice(textwrap::fill(&escape::line(words), wrapping(width)).as_bytes());
    text.extend_from_slice(b"\n\n");
}

fn heading(text: &mut Text, theme: &Theme, words: &str) {
    theme.paint(text, Role::Heading, words);
    text.extend_from_slice(b"\n\n");
}
