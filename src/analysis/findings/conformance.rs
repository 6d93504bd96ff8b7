//! Findings about the bytes themselves: malformed messages, and violations of the rules of messages, of
//! conversations and of log files. Other modules detect them; this one groups them by their sender.

use std::collections::HashMap;
use std::io::{self, Read};
use std::sync::LazyLock;

use super::diagnosis::{Key, Link};
use super::failures::{Meaning, described};
use super::fetched_records::FetchedRecords;
use super::frame_pairs::FramePairs;
use super::report::Report;
use super::rows::Rows;
use super::{Evidence, Kind, Severity, Subject, log_repair};
use crate::analysis::api_versions::is_removed;
use crate::analysis::cluster::ClientKey;
use crate::capture::reader::Identified;
use crate::capture::{
    CaptureNote, ConversationRule, Endpoint, Identity, Message, Side, Summary, Time, TopicNames,
};
use crate::input::conversation::Reason;
use crate::input::log::{self, Found, LogFile, LogFileKind};
use crate::inspect::matching::repair;
use crate::protocol::api_keys::{FETCH, SHARE_FETCH, SYNC_GROUP};
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::{self, Catalogue};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{self, Limits, Tree};
use crate::support::budget::Budget;

/// What a receiver does with bytes that it cannot read.
const DISCONNECTS: &[&str] = &[
    "no-response",
    "reconnect-loop",
    "connection-churn",
    "sasl-expected",
    "request-timeout",
    "slow-responses",
    "broker-frozen",
];

static MALFORMED: Kind = Kind {
    id: "malformed-message",
    severity: Severity::Error,
    title: "Malformed message",
    when: "A message that was captured completely does not have the layout of its API and version. Extra bytes \
           after a request are info, since Kafka ignores them, unless the body is that of another version. It is \
           also reported if a subscription, an assignment or a record of an internal topic lacks a field.",
    why: "The receiver gets wrong values, or cannot read it and usually closes the connection. Its values are not used \
          for other findings, unless only the content of a fetched batch is wrong.",
    action: "Correct the sender. If it has newer or private messages, pass their definitions with --schemas.",
    reference: "Kafka protocol guide",
    explains: &[(Link::Broker, DISCONNECTS), (Link::Client, &["request-refused", "keeps-failing"])],
};

/// A malformed request that does no harm.
static PADDED: Kind = Kind {
    severity: Severity::Info,
    why: "Kafka answers as if the extra bytes were not there. Other brokers and proxies may be stricter.",
    action: "If the fields have the values that the sender meant, nothing needs to change.",
    explains: &[],
    ..MALFORMED
};

/// A message with extra bytes that may be a sign of another layout.
static OVERLONG: Kind = Kind {
    why: "Kafka and its Java client ignore the extra bytes. If the sender meant another layout, they get wrong values or \
          miss some. Other receivers may be stricter. Its values are not used for other findings.",
    ..MALFORMED
};

/// A sound message with a payload that is not.
static MALFORMED_PAYLOAD: Kind = Kind {
    why: "The broker passes such bytes on without reading them. Other members, and tools such as \
          kafka-consumer-groups.sh, fail when they do.",
    action: "Correct the client that wrote them. In a response, that is a member of the group, not the broker.",
    explains: &[],
    ..MALFORMED
};

static INVALID: Kind = Kind {
    id: "invalid-message",
    severity: Severity::Error,
    title: "Message violates a rule of Kafka",
    when: "A well-formed message breaks a rule that does not depend on the state of the broker. It is a warning if \
           Kafka tolerates that.",
    why: "Sending it again gives the same result.",
    action: "Correct the field in the sender.",
    reference: "Kafka protocol guide",
    explains: &[(Link::Client, &["request-refused", "keeps-failing", "no-response", "sasl-expected"])],
};

static DAMAGED: Kind = Kind {
    id: "damaged-log",
    severity: Severity::Error,
    title: "Damaged file in a log directory",
    when: "A segment, an index or another file of a broker is malformed, or contradicts the others.",
    why: "Consumers fail at a damaged batch, and a broker that recovers the log truncates it there.",
    action: "Stop the broker and copy the directory. The finding has the repair for its kind of file; deleting \
             the wrong one loses records, or shows aborted ones to consumers.",
    reference: "Kafka documentation, log",
    explains: &[],
};

static UNFINISHED: Kind = Kind {
    id: "log-transaction-open",
    severity: Severity::Info,
    title: "Transaction without a marker in the log",
    when: "A partition has transactional records that no commit or abort marker follows.",
    why: "That is normal while a producer is working. If it stays so, read_committed consumers wait at its first offset.",
    action: "If the records are older than transaction.max.timeout.ms, run kafka-transactions.sh find-hanging. \
             Abort only what it lists, since read_committed consumers never get the records of an aborted transaction.",
    reference: "KIP-664",
    explains: &[],
};

/// The kinds of the rules of a conversation, in their order.
static CONVERSATION: LazyLock<Vec<Kind>> = LazyLock::new(|| {
    let kind = |rule: ConversationRule| {
        let (title, when) = match rule {
            ConversationRule::ResponseOutOfOrder => {
                ("Responses out of order", "A response overtakes an earlier one.")
            }
            ConversationRule::WrongCorrelationId => (
                "Response with a wrong correlation id",
                "A response has a correlation id that no unanswered request of its connection has.",
            ),
            ConversationRule::ResponseToAcks0 => {
                ("Response to acks=0", "A broker answers a request with acks=0.")
            }
            ConversationRule::PartitionsDiffer => (
                "Response about other partitions",
                "A response leaves out a topic or partition of its request, or has one that was not requested.",
            ),
            ConversationRule::VersionNotOffered => {
                ("Version that the broker did not offer", "A request ignores ApiVersions.")
            }
            ConversationRule::RequestAbandoned => {
                ("Request inside an unfinished one", "A request begins before the last has ended.")
            }
            ConversationRule::WrongSize => (
                "Wrong size field",
                "A size field is missing, little-endian, smaller than its message, or larger than a message of which \
                 nothing is missing. Among frames, a missing one counts only for a response whose request has one.",
            ),
        };
        let explains: &[(Link, &[&str])] = match rule {
            ConversationRule::RequestAbandoned | ConversationRule::WrongSize => {
                &[(Link::Broker, DISCONNECTS), (Link::Broker, &["malformed-message"])]
            }
            ConversationRule::ResponseToAcks0 | ConversationRule::PartitionsDiffer => &[],
            _ => &[(Link::Broker, DISCONNECTS)],
        };
        Kind {
            id: rule.id(),
            title,
            when,
            why: rule.consequence(),
            action: rule.requirement(),
            explains,
            ..MALFORMED
        }
    };
    ConversationRule::ALL.map(kind).into()
});

pub(super) fn kinds() -> impl Iterator<Item = &'static Kind> {
    CONVERSATION.iter().chain([&MALFORMED, &INVALID, &DAMAGED, &UNFINISHED])
}

/// The number of findings with a hint. The search for one decodes a message many times, and `kdissect --message`
/// shows that of any other.
const HINTS: usize = 20;

/// The number of kinds of requests with extra bytes that are tried as other versions.
const PADDINGS: usize = 200;

/// The texts of diagnostics, which are a matter of rendering.
#[derive(Clone, Copy)]
pub struct Wording {
    /// The diagnostic at a node, with its field and offset.
    pub diagnostic: fn(&Tree, usize) -> Option<String>,
    /// The change that would make a malformed message valid.
    pub hint: fn(&Catalogue, &Identified<'_>, &Tree) -> Option<String>,
}

/// Collects the faults of messages and files.
pub struct Conformance<'c> {
    catalogue: &'c Catalogue,
    budget: Budget,
    wording: Wording,
    faults: Rows<FaultKey, Fault, 512>,
    fetched: FetchedRecords<ClientKey>,
    pairs: FramePairs<'c>,
    /// The inputs that are not captures, as far as they have faults.
    inputs: Vec<Input>,
    /// The number of the last selected message of a capture, and its client.
    last: (u64, ClientKey),
    hints: usize,
    /// Whether extra bytes come from another version, by their sender, API key, version and number.
    paddings: HashMap<(Sender, i16, i16, u64), bool>,
    is_malformed: bool,
    /// Whether the last request outside of a capture had its size field.
    has_sized_request: bool,
    pub(super) frames: u64,
    pub(super) files: u64,
}

struct Input {
    name: String,
    log_file: Option<LogFile>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Sender {
    Client(ClientKey, Endpoint),
    Broker(Endpoint),
    File(usize),
}

/// What the faults of one finding have in common.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct FaultKey {
    sender: Sender,
    /// The id of the kind.
    id: &'static str,
    severity: Severity,
    detail: Detail,
    api: Option<i16>,
    /// A file has both requests and responses, which are from different senders.
    direction: Option<Direction>,
}

/// What sets faults of one kind apart.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Detail {
    None,
    /// The id of the rule that was violated.
    Rule(&'static str),
    /// It is in a payload.
    Payload,
    /// The error code of a response.
    ErrorCode(i16),
}

/// Faults of one kind, with the text of the first.
struct Fault {
    kind: &'static Kind,
    text: String,
    /// Whether it is in a fetched batch, which the broker only passes on.
    is_in_batch: bool,
    evidence: Evidence,
}

/// Where a fault is.
#[derive(Clone, Copy)]
struct Place {
    sender: Sender,
    message: Option<u64>,
    time: Option<Time>,
    api: Option<i16>,
    direction: Option<Direction>,
    is_in_batch: bool,
}

/// Whether there is certainly nothing to say about a message.
fn is_plain(tree: &Tree) -> bool {
    tree.diagnostics.is_empty() && !tree.has_next_section()
}

/// Whether a misfit is only about bytes after the last field. Readers ignore them, since a newer version may have more.
fn is_surplus(misfit: &tree::Diagnostic) -> bool {
    matches!(misfit.kind, tree::DiagnosticKind::Rest { .. })
}

/// Whether a misfit is in the fields that later versions have added to a subscription. The coordinator reads only those
/// of version 0, so a group works as long as its members agree. kafka-go states version 1, but writes version 0.
fn is_between_members(tree: &Tree, misfit: &tree::Diagnostic) -> bool {
    tree.layout(misfit.layout).is_some_and(|layout| &*layout.name == "ConsumerProtocolSubscription")
        && matches!(
            &*tree.field(misfit.layout, misfit.field).name,
            "OwnedPartitions" | "GenerationId" | "RackId"
        )
}

fn is_in_batch(tree: &Tree, node: usize) -> bool {
    let batch = tree.nodes.iter().take(node).rposition(|one| one.kind() == layout::Kind::Batch);
    batch.is_some_and(|batch| node < tree.end(batch))
}

/// Decodes a message, and passes on the tree of each section.
pub(super) fn each_section(
    catalogue: &Catalogue,
    frame: Frame<'_>,
    heading: &Heading,
    limits: Limits,
    mut receive: impl FnMut(&Tree),
) {
    let Some((api, version)) = heading.api_key.zip(heading.api_version) else { return };
    let (mut decoder, mut tree) = (Decoder::new(catalogue), Tree::new());
    decoder.limits = limits;
    match heading.direction {
        Direction::Request => decoder.request(frame, &mut tree),
        Direction::Response => decoder.response(frame, api, version, &mut tree),
    };
    receive(&tree);
    while decoder.next_section(frame, &mut tree) {
        receive(&tree);
    }
}

impl<'c> Conformance<'c> {
    pub(super) fn new(catalogue: &'c Catalogue, budget: &Budget, wording: Wording) -> Self {
        let (faults, last) = (Rows::new(budget), (0, ClientKey::OTHERS));
        Conformance {
            catalogue,
            budget: budget.clone(),
            wording,
            faults,
            fetched: FetchedRecords::new(),
            pairs: FramePairs::new(catalogue, budget),
            inputs: Vec::new(),
            last,
            hints: 0,
            paddings: HashMap::new(),
            is_malformed: false,
            has_sized_request: false,
            frames: 0,
            files: 0,
        }
    }

    /// Adds a frame of a file or of pasted text, decoded with the rules. Frames are numbered across inputs.
    pub fn frame(&mut self, input: &str, frame: &Identified<'_>, tree: &Tree) {
        self.frames += 1;
        self.error_code(input, frame, tree);
        self.other_partitions(input, frame, tree);
        self.missing_size(input, frame);

        let is_unknown = matches!(frame.reason, Reason::Nothing);
        let has_bad_records = self.has_bad_records(tree, frame.frame, &frame.heading, ClientKey::OTHERS);
        // In captures, the rule of this finding also knows what the broker did.
        let removed = (frame.heading.api_key.zip(frame.heading.api_version))
            .filter(|(api, version)| {
                frame.heading.direction == Direction::Request && is_removed(*api, *version)
            })
            .filter(|_| tree.is_sound() && !is_unknown);
        if is_plain(tree) && !has_bad_records && frame.unmatched.is_none() && !is_unknown && removed.is_none()
        {
            return;
        }
        let place = self.place_of_frame(input, frame);
        self.sections(place, tree, frame, has_bad_records);
        if let Some(((api, version), kind)) = removed.zip(Kind::find("removed-version")) {
            let name = self.catalogue.api_name(api);
            self.add(place, kind, kind.severity, Detail::None, || {
                format!("{name} v{version}, at which Kafka 4 closes the connection")
            });
        }
        if is_unknown && tree.is_sound() {
            self.is_malformed = true;
            self.add(place, &MALFORMED, Severity::Error, Detail::None, || {
                "no known request or response has this layout".to_owned()
            });
        }
        // Its request may just not have been pasted.
        if let Some((text, kind)) =
            frame.unmatched.as_ref().zip(Kind::find(ConversationRule::WrongCorrelationId.id()))
        {
            self.add(place, kind, Severity::Warning, Detail::None, || text.clone());
        }
    }

    /// Adds a response outside of a capture whose topics or partitions are not those of its request.
    fn other_partitions(&mut self, input: &str, frame: &Identified<'_>, tree: &Tree) {
        let Some(text) = self.pairs.add(self.frames, frame, tree) else { return };
        let Some(kind) = Kind::find(ConversationRule::PartitionsDiffer.id()) else { return };
        let place = self.place_of_frame(input, frame);
        self.add(place, kind, kind.severity, Detail::None, || text);
    }

    /// Adds a response that lacks the size field which its request has. Logs often leave out that of both.
    fn missing_size(&mut self, input: &str, frame: &Identified<'_>) {
        if frame.heading.direction == Direction::Request {
            self.has_sized_request = frame.frame.sized;
        } else if frame.lacks_size
            && self.has_sized_request
            && frame.response_to.is_some()
            && let Some(kind) = Kind::find(ConversationRule::WrongSize.id())
        {
            let (place, number) = (self.place_of_frame(input, frame), self.frames);
            self.is_malformed = true;
            self.add(place, kind, kind.severity, Detail::None, || {
                format!("response #{number} lacks its size field, and begins with the correlation id")
            });
        }
    }

    /// Adds the first error code of a response outside of a capture. Whether the client got past it is not known.
    fn error_code(&mut self, input: &str, frame: &Identified<'_>, tree: &Tree) {
        let is_certain = tree.is_sound() && !frame.suspect(tree).is_guess;
        let (Some(api), Direction::Response, true) =
            (frame.heading.api_key, frame.heading.direction, is_certain)
        else {
            return;
        };
        let mut summary = Summary::default();
        summary.take(tree, tree.data(frame.frame.bytes), &TopicNames::default());
        let (Some(error), Some(kind)) = (summary.error, Kind::find("request-refused")) else { return };
        let code = error.code as i16;
        let severity = match Meaning::of_response(api, code) {
            Meaning::Answer | Meaning::Step => return,
            Meaning::Retriable => Severity::Info,
            Meaning::Final => Severity::Warning,
        };
        let place = self.place_of_frame(input, frame);
        let api = self.catalogue.api_name(api);
        self.add(place, kind, severity, Detail::ErrorCode(code), || {
            let name = error.name.unwrap_or_else(|| format!("error {code}"));
            format!("the {api} response has {name} at {}", error.path)
        });
    }

    /// Adds a file of a log directory.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn log_file(
        &mut self,
        name: &str,
        file: &LogFile,
        read: &mut dyn Read,
        check: &mut log::Check<'_>,
    ) -> io::Result<()> {
        self.files += 1;
        check.file(file, read, &mut |found| {
            let place = self.file(name, Some(file));
            match found {
                Found::Tree(tree) => self.tree(place, [&DAMAGED; 2], tree, None),
                Found::Text(text) => {
                    self.is_malformed = true;
                    self.add(place, &DAMAGED, Severity::Error, Detail::None, || text);
                }
                Found::Open(open) => self.add(place, &UNFINISHED, Severity::Info, Detail::None, || {
                    format!(
                        "producer {} has an open transaction from offset {}",
                        open.producer_id, open.first_offset
                    )
                }),
            }
        })
    }

    /// Whether anything was malformed, as opposed to only violating a rule.
    pub fn is_malformed(&self) -> bool {
        self.is_malformed
    }

    pub(super) fn message(&mut self, message: &Message<'_>, client: ClientKey) {
        self.last = (message.number, client);

        // A guess about a response, or a message with gaps, says nothing about its sender.
        let is_certain = matches!(message.identity, Identity::Request | Identity::Response(_))
            && message.shows_own_faults();
        if !is_certain || !message.is_malformed() && !message.tree.is_sound() {
            return;
        }
        let has_bad_records = self.has_bad_records(message.tree, message.frame, message.heading, client);
        if has_bad_records || !is_plain(message.tree) {
            let sender = match message.direction {
                Direction::Request => Sender::Client(client, message.to),
                Direction::Response => Sender::Broker(message.from),
            };
            let place = Place {
                sender,
                message: Some(message.number),
                time: message.last.time,
                api: message.heading.api_key,
                direction: None,
                is_in_batch: false,
            };
            let asked = message.asked().cloned();
            let frame = Identified {
                asked,
                following: message.input,
                ..Identified::certain(message.frame, message.heading.clone())
            };
            self.sections(place, message.tree, &frame, has_bad_records);
        }
    }

    pub(super) fn note(&mut self, note: &CaptureNote, is_filtered: bool) {
        let (CaptureNote::Connection { to, .. }, Some(violation)) = (note, note.violation()) else { return };
        let Some(kind) = CONVERSATION.iter().find(|kind| kind.id == violation.rule.id()) else { return };
        // A violation follows its message.
        if !is_filtered || violation.message == self.last.0 {
            let sender = if violation.by == Side::Client {
                Sender::Client(self.last.1, *to)
            } else {
                Sender::Broker(*to)
            };
            let place = Place {
                sender,
                message: Some(violation.message),
                time: violation.time,
                api: None,
                direction: None,
                is_in_batch: false,
            };
            self.add(place, kind, kind.severity, Detail::None, || violation.text.clone());
        }
    }

    /// The place of the frame that was added last.
    fn place_of_frame(&mut self, input: &str, frame: &Identified<'_>) -> Place {
        let Heading { api_key, direction, .. } = frame.heading;
        Place {
            message: Some(self.frames),
            api: api_key,
            direction: Some(direction),
            ..self.file(input, None)
        }
    }

    fn file(&mut self, name: &str, log_file: Option<&LogFile>) -> Place {
        if self.inputs.last().is_none_or(|last| last.name != name) {
            self.inputs.push(Input { name: name.to_owned(), log_file: log_file.cloned() });
        }
        Place {
            sender: Sender::File(self.inputs.len() - 1),
            message: None,
            time: None,
            api: None,
            direction: None,
            is_in_batch: false,
        }
    }

    /// Whether a response that seems well-formed has malformed records, which its tree leaves out.
    fn has_bad_records(
        &mut self,
        first: &Tree,
        frame: Frame<'_>,
        heading: &Heading,
        client: ClientKey,
    ) -> bool {
        let is_fetched =
            heading.direction == Direction::Response && matches!(heading.api_key, Some(FETCH | SHARE_FETCH));
        if !is_fetched || !first.is_sound() {
            return false;
        }
        if !first.has_next_section() {
            return self.fetched.has_malformed(first, frame.bytes, client);
        }
        let mut is_bad = false;
        each_section(self.catalogue, frame, heading, *first.limits(), |tree| {
            is_bad = is_bad || self.fetched.has_malformed(tree, frame.bytes, client);
        });
        is_bad
    }

    /// Adds a message. It is decoded again if `first` lacks its further sections or its bad records.
    fn sections(&mut self, place: Place, first: &Tree, found: &Identified<'_>, has_bad_records: bool) {
        if !has_bad_records && !first.has_next_section() {
            return self.tree(place, [&MALFORMED, &INVALID], first, Some(found));
        }
        let limits = Limits { records: has_bad_records || first.limits().records, ..*first.limits() };
        let mut for_hint = Some(found);
        each_section(self.catalogue, found.frame, &found.heading, limits, |tree| {
            self.tree(place, [&MALFORMED, &INVALID], tree, for_hint.take());
        });
    }

    fn tree(
        &mut self,
        place: Place,
        [malformed, invalid]: [&'static Kind; 2],
        tree: &Tree,
        frame: Option<&Identified<'_>>,
    ) {
        let Conformance { catalogue, wording, mut hints, .. } = *self;
        let text = |node: usize| (wording.diagnostic)(tree, node).unwrap_or_default();
        tree.report_limits(&self.budget);
        let is_captured = !matches!(place.sender, Sender::File(_));
        let is_lone_frame = frame.is_some() && !is_captured;
        let is_reported = |misfit: &&tree::Diagnostic| {
            !is_surplus(misfit) && (is_lone_frame || !is_between_members(tree, misfit))
        };
        // The first flaw gets the hint, which is about the whole message.
        let mut unhinted = frame;
        let mut with_hint = |node: usize| {
            hints += usize::from(unhinted.is_some());
            match unhinted.take() {
                Some(frame) if hints <= HINTS => {
                    text(node)
                        + &(wording.hint)(catalogue, frame, tree)
                            .map(|hint| format!("; {hint}"))
                            .unwrap_or_default()
                }
                _ => text(node),
            }
        };
        if let Some(first) = tree.diagnostics.iter().find(|one| one.severity() == tree::Severity::Malformed) {
            let is_request = frame.is_some_and(|frame| frame.heading.direction == Direction::Request);
            let malformed = match (frame, &first.kind) {
                (Some(frame), tree::DiagnosticKind::Trailing { bytes })
                    if is_request && !self.is_of_other_version(place.sender, frame, *bytes) =>
                {
                    &PADDED
                }
                (Some(_), tree::DiagnosticKind::Trailing { .. }) if tree.only_trailing(&[]).is_some() => {
                    &OVERLONG
                }
                _ => malformed,
            };
            let is_in_batch = !is_request
                && matches!(place.api, Some(FETCH | SHARE_FETCH))
                && is_in_batch(tree, first.node as usize);
            self.add(Place { is_in_batch, ..place }, malformed, malformed.severity, Detail::None, || {
                with_hint(first.node as usize)
            });
            self.is_malformed = true;
        } else if let Some(first) = tree.payload_misfits().into_iter().find(is_reported) {
            let kind = &MALFORMED_PAYLOAD;
            // These versions do not state the protocol type, so the group may have another one.
            let is_guess =
                place.api == Some(SYNC_GROUP) && tree.root_layout().is_some_and(|body| body.version < 5);
            let severity = if is_guess { Severity::Warning } else { kind.severity };
            self.add(place, kind, severity, Detail::Payload, || with_hint(first.node as usize));
        }
        // A capture shows the refusal, and why the client lost its membership.
        for (node, violation) in
            tree.violations().filter(|(_, found)| !(is_captured && found.rule.is_transient))
        {
            let severity = if violation.rule.is_tolerated { Severity::Warning } else { Severity::Error };
            let is_flaw = repair::is_of_encoding(violation.rule);
            let text = || if is_flaw { with_hint(node) } else { text(node) };
            self.add(place, invalid, severity, Detail::Rule(&violation.rule.id), text);
        }
        self.hints = hints;
    }

    /// Whether a request has `extra` bytes because its body, or a field in it, is that of another version.
    fn is_of_other_version(&mut self, sender: Sender, request: &Identified<'_>, extra: u64) -> bool {
        let Some((api, version)) = request.heading.api_key.zip(request.heading.api_version) else {
            return false;
        };
        let key = (sender, api, version, extra);
        if self.paddings.len() >= PADDINGS {
            return self.paddings.get(&key) == Some(&true);
        }
        *self.paddings.entry(key).or_insert_with(|| {
            repair::is_of_other_version(self.catalogue, request.frame, (Direction::Request, api, version))
        })
    }

    fn add(
        &mut self,
        place: Place,
        kind: &'static Kind,
        severity: Severity,
        detail: Detail,
        text: impl FnOnce() -> String,
    ) {
        let new =
            || Fault { kind, text: text(), is_in_batch: place.is_in_batch, evidence: Evidence::default() };
        let Place { sender, api, direction, .. } = place;
        let key = FaultKey { sender, id: kind.id, severity, detail, api, direction };
        if let Some(Fault { evidence, .. }) = self.faults.at_or(key, new) {
            evidence.add_time(place.time);
            place.message.into_iter().for_each(|number| evidence.cite(number));
        }
    }

    /// The segments with a fault, besides those that the broker is about to delete or replace.
    fn damaged_segments(&self) -> Vec<&LogFile> {
        let files =
            self.faults.iter().filter_map(|(FaultKey { sender, severity, .. }, fault)| match sender {
                Sender::File(index) if *fault.kind == DAMAGED && severity == Severity::Error => {
                    self.inputs[index].log_file.as_ref()
                }
                _ => None,
            });
        files.filter(|file| file.kind == LogFileKind::Segment && file.fate.is_none()).collect()
    }

    pub(super) fn report(&self, report: &mut Report<'_>, ignored: &[String]) {
        if self.fetched.skipped > 0 {
            report.not_judged(format!(
                "the content of {} of the fetched batches, which were not decompressed",
                self.fetched.skipped
            ));
        }
        let segments = self.damaged_segments();
        for (FaultKey { sender, severity, detail, api, .. }, Fault { kind, text, is_in_batch, evidence }) in
            self.faults.iter()
        {
            let rule = if let Detail::Rule(id) = detail { Some(id) } else { None };
            let finding = match sender {
                _ if ignored.iter().any(|id| Some(&**id) == rule) => continue,
                Sender::Client(client, broker) => {
                    report.add(kind, client, evidence, text).involves([Key::Broker(broker)])
                }
                Sender::Broker(broker) => report.add(kind, broker, evidence, text),
                Sender::File(index) => {
                    let Input { name, log_file } = &self.inputs[index];
                    let finding = report.add(kind, Subject::File(name.clone()), evidence, text);
                    match log_file {
                        Some(_) if **kind == DAMAGED && severity < Severity::Error => finding.advise(
                            "The broker can read this file, so delete nothing. Compare it with that of another replica.",
                        ),
                        Some(file) if **kind == DAMAGED => {
                            finding.advise(log_repair::action(file, &segments))
                        }
                        _ => finding,
                    }
                }
            };
            finding
                .known("rule", rule)
                .known("api", api.map(|api| self.catalogue.api_name(api).into_owned()));
            if let Detail::ErrorCode(code) = detail
                && let Some(known) = described(code)
            {
                finding.advise(format!("{} {}", known.about, known.action));
            }
            if *is_in_batch {
                finding.advise(
                    "Brokers send batches as they are stored. Run `kdissect check` on the directory of the partition; if \
                     that is intact, look at proxies on the way. A consumer that skips the batch loses its records.",
                );
            }
            // What Kafka tolerates is not the cause of a refusal.
            if severity < kind.severity || **kind == PADDED {
                finding.rate(severity, true).keys.clear();
            }
            if **kind == PADDED {
                finding.and("Kafka ignores extra bytes after a request");
            }
        }
    }
}
