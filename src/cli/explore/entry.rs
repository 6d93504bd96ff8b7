//! What is kept about each message, apart from its bytes: enough for its line in the list, for filters, and to
//! decode it again.

use kdissect::capture::{DetachedMessage, Identity, Message, PendingRequest, RequestInfo, Time, TopicNames};
use kdissect::inspect::matching::repair::Circumstances;
use kdissect::protocol::decode::{Decoder, Frame, Interpretation};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Tree;
use kdissect::query::about::AboutLine;
use kdissect::query::expression::{Context, Row};
use serde::{Deserialize, Serialize};

/// A message, or a part of a log file.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct IndexedMessage {
    /// Its facts. The numbers count the messages of all inputs, and the connection is 0 outside of captures.
    pub message: DetachedMessage,
    /// Its line, since the list is drawn without fields.
    pub about: AboutLine,
    /// What it was identified as.
    pub identified: Identified,
    /// What its diagnosis needs, if it is flawed.
    pub circumstances: Option<Box<Circumstances>>,
    /// How it is decoded.
    pub form: Form,
    /// Where its bytes are.
    pub place: BytesPlace,
}

/// An [`Identity`] without the request or the candidates, which would make the index larger.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Identified {
    /// A request, or a part of a log file.
    Request,
    /// A response to a known request.
    Response,
    /// A response without a known request.
    Guess,
    /// A SASL token without a header.
    Token,
    /// Anything else.
    Nothing,
}

/// How the bytes of an entry are decoded.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Form {
    /// As a frame.
    Frame {
        /// The interpretation, which can depend on other frames.
        interpretation: Interpretation,
        /// Whether it has a size field.
        is_sized: bool,
    },
    /// As a part of a log file.
    Part {
        /// The index of the file.
        file: usize,
        /// The offset of the part in the file.
        start: u64,
        /// The last offset of the records before it.
        before: Option<i64>,
        /// Its type and its content, for the list.
        texts: [String; 2],
    },
}

/// Where the bytes of an entry are.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct BytesPlace {
    /// The index of the input file, or `None` if they were copied.
    pub file: Option<usize>,
    /// The offset of the first byte.
    pub at: u64,
    /// The number of bytes.
    pub len: usize,
}

impl IndexedMessage {
    /// Creates the entry of a message.
    pub fn of_message(message: &Message<'_>, catalogue: &Catalogue, names: &TopicNames) -> IndexedMessage {
        let identified = match message.identity {
            Identity::Request => Identified::Request,
            Identity::Response(_) => Identified::Response,
            Identity::Unmatched(_) => Identified::Guess,
            Identity::Token => Identified::Token,
            Identity::Unidentified => Identified::Nothing,
        };
        let context = Context { catalogue, budget: crate::cli::budget::get(), names };
        let interpretation = Interpretation::of(message.heading, message.tree);
        IndexedMessage {
            message: DetachedMessage::of(message),
            about: AboutLine::of(&Row::of(message, context)),
            identified,
            circumstances: message
                .suspect()
                .and_then(|suspect| Circumstances::of(&suspect, message.lacks_size())),
            form: Form::Frame { interpretation, is_sized: message.frame.sized },
            place: BytesPlace::default(),
        }
    }

    /// Creates the entry of a part of a log file.
    pub fn of_part(message: DetachedMessage, form: Form) -> IndexedMessage {
        IndexedMessage {
            message,
            about: AboutLine::default(),
            identified: Identified::Request,
            circumstances: None,
            form,
            place: BytesPlace::default(),
        }
    }

    /// The time of the first byte.
    pub fn time(&self) -> Option<Time> {
        self.message.facts.first.time
    }

    /// Passes the message to `work` without its bytes and fields.
    pub fn with_message<T>(&self, work: impl FnOnce(Message<'_>) -> T) -> T {
        work(self.message.attach(&self.identity(), Frame { bytes: &[], sized: true }, &mut Tree::new()))
    }

    fn identity(&self) -> Identity<RequestInfo> {
        let heading = &self.message.heading;
        match self.identified {
            Identified::Request => Identity::Request,
            Identified::Response => Identity::Response(PendingRequest {
                number: self.message.facts.response_to.unwrap_or(0),
                api_key: heading.api_key.unwrap_or(0),
                api_version: heading.api_version.unwrap_or(0),
                correlation_id: heading.correlation_id.unwrap_or(0),
                enveloped: heading.enveloped,
                end: None,
                info: RequestInfo::default(),
            }),
            Identified::Guess => Identity::Unmatched(Vec::new()),
            Identified::Token => Identity::Token,
            Identified::Nothing => Identity::Unidentified,
        }
    }
}

/// Decodes entries again, for filters that need their fields.
pub struct EntryDecoder {
    decoder: Decoder<'static>,
    tree: Tree,
}

impl EntryDecoder {
    /// Creates a decoder with the limits of the program.
    pub fn new(catalogue: &'static Catalogue) -> EntryDecoder {
        let mut decoder = Decoder::new(catalogue);
        decoder.limits.decompressed = crate::cli::budget::decompressed();
        EntryDecoder { decoder, tree: Tree::new() }
    }

    /// The definitions.
    pub fn catalogue(&self) -> &'static Catalogue {
        self.decoder.catalogue()
    }

    /// Passes the message of an entry to `work` with its bytes and fields. Parts of log files have none.
    pub fn with_fields<T>(
        &mut self,
        entry: &IndexedMessage,
        bytes: &[u8],
        work: impl FnOnce(Message<'_>) -> T,
    ) -> T {
        let Form::Frame { interpretation, is_sized } = &entry.form else { return entry.with_message(work) };
        let frame = Frame { bytes, sized: *is_sized };
        self.decoder.interpreted(frame, interpretation, &mut self.tree);
        self.tree.report_limits(crate::cli::budget::get());
        work(entry.message.attach(&entry.identity(), frame, &mut self.tree))
    }
}
