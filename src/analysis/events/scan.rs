//! The values of a message in the order of their bytes, even if it is decoded in sections.

use std::ops::Range;
use std::sync::Arc;

use foldhash::HashMap;

use super::Challenge;
use super::fields::{self, Fact};
use crate::capture::{Identity, Message};
use crate::protocol::api_keys::METADATA;
use crate::protocol::codec::{primitive, text};
use crate::protocol::decode::Decoder;
use crate::protocol::decode::payload::sasl::{self, Part};
use crate::protocol::layout::{Catalogue, Kind, Layout, LayoutId, Node};
use crate::protocol::tree::{Data, DiagnosticKind, Severity, Tree};

/// A field or an element that is not null. A user's definitions can give it any type, so reading it as
/// another one returns nothing.
#[derive(Clone, Copy)]
pub(in crate::analysis) struct Value<'m> {
    tree: &'m Tree,
    pub node: &'m Node,
    frame: &'m [u8],
}

impl<'m> Value<'m> {
    fn data(&self) -> Data<'m> {
        self.tree.data(self.frame)
    }

    #[inline]
    pub fn int(&self) -> i64 {
        match self.node.kind() {
            Kind::Int | Kind::Uint | Kind::Bool => self.node.int(self.data()),
            _ => -1,
        }
    }

    /// An int64 for which negative values mean "none".
    pub fn offset(&self) -> Option<i64> {
        Some(self.int()).filter(|offset| *offset >= 0)
    }

    /// An int32 for which negative values mean "none".
    pub fn natural(&self) -> Option<i32> {
        self.offset().map(|number| number as i32)
    }

    /// The content of a string or of undecoded bytes.
    pub fn content(&self) -> Option<&'m [u8]> {
        let has_content = matches!(self.node.kind(), Kind::String | Kind::Bytes);
        has_content.then(|| self.data().slice(self.node.content(self.data())))
    }

    pub fn text(&self) -> std::borrow::Cow<'m, str> {
        text::utf8_lossy(self.content().unwrap_or_default())
    }

    /// A uuid other than zero.
    pub fn uuid(&self) -> Option<[u8; 16]> {
        self.node.bytes(self.data()).try_into().ok().filter(|id| *id != [0; 16])
    }

    /// The place and the bytes of record batches as far as they were captured, and their stated length.
    pub fn records(&self) -> Option<(Range<usize>, &'m [u8], usize)> {
        // The node of the length can be in the next section.
        let field = self.frame.get(self.node.start() as usize..)?;
        let (rest, length) = match self.tree.layout(self.node.layout())?.flexible {
            true => primitive::uvarint(field).map(|(rest, length)| (rest, i64::from(length) - 1)).ok()?,
            false => primitive::int32(field).map(|(rest, length)| (rest, i64::from(length))).ok()?,
        };
        let (start, length) = (self.frame.len() - rest.len(), usize::try_from(length).ok()?);
        let captured = length.min(rest.len());
        Some((start..start + captured, &rest[..captured], length))
    }
}

/// The meanings of the fields of a layout. It is kept, so that its address stays its own.
type Resolved = (Arc<Layout>, Box<[Option<Fact>]>);

/// Whether the rest of the array that began last can add anything to a fact.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::analysis) enum Elements {
    Wanted,
    Enough,
}

/// Finds the facts in messages.
pub(in crate::analysis) struct Scanner<'c> {
    pub catalogue: &'c Catalogue,
    /// By the address of the layout.
    resolved: HashMap<usize, Resolved>,
}

impl<'c> Scanner<'c> {
    pub fn new(catalogue: &'c Catalogue) -> Scanner<'c> {
        Scanner { catalogue, resolved: HashMap::default() }
    }

    /// Passes on the values that events are made of, unless they are secret or in records.
    pub fn facts(&mut self, message: &Message<'_>, mut receive: impl FnMut(Fact, Value<'_>) -> Elements) {
        sections(self.catalogue, message, |tree| self.section(tree, message.frame.bytes, &mut receive));
    }

    fn section(&mut self, tree: &Tree, frame: &[u8], receive: &mut impl FnMut(Fact, Value<'_>) -> Elements) {
        let Range { start: mut next, end } = tree.section();
        let nodes = &tree.nodes[..end];
        let (mut layout, mut facts, mut array_end) = (LayoutId::BUILTIN, &[][..], 0);
        while let Some(node) = nodes.get(next) {
            let (index, kind) = (next, node.kind());
            next += 1;
            match kind {
                Kind::Int
                | Kind::Uint
                | Kind::Bool
                | Kind::Uuid
                | Kind::String
                | Kind::Bytes
                | Kind::Struct => {}
                Kind::Array => array_end = tree.end(index),
                Kind::Records => next = tree.end(index).max(next),
                Kind::Payload if has_broken_core(tree, index) => {
                    next = tree.end(index).max(next);
                    continue;
                }
                Kind::Header | Kind::Batch | Kind::Record => {
                    next = tree.end(index).max(next);
                    continue;
                }
                _ => continue,
            }
            if node.layout() != layout {
                let Some(own) = node.layout().index().and_then(|index| tree.layouts().get(index)) else {
                    continue;
                };
                (layout, facts) = (node.layout(), self.resolve(own));
            }
            if let Some(Some(fact)) = facts.get(usize::from(node.field()))
                && !node.is_secret()
                && receive(*fact, Value { tree, node, frame }) == Elements::Enough
            {
                next = next.max(array_end);
            }
        }
    }

    fn resolve(&mut self, layout: &Arc<Layout>) -> &[Option<Fact>] {
        let new = || (Arc::clone(layout), fields::resolve(layout));
        &self.resolved.entry(Arc::as_ptr(layout).addr()).or_insert_with(new).1
    }
}

/// Whether a subscription or an assignment cannot be decoded as far as its version 0 goes. Its list of topics is then
/// incomplete or arbitrary. A mistake in later fields or in the user data leaves that list intact.
fn has_broken_core(tree: &Tree, payload: usize) -> bool {
    let end = tree.end(payload);
    let start = tree.diagnostics.partition_point(|found| (found.node as usize) < payload);
    tree.diagnostics[start..].iter().take_while(|found| (found.node as usize) < end).any(|found| {
        found.kind.severity() == Severity::Malformed
            && !matches!(found.kind, DiagnosticKind::Rest { .. })
            && tree
                .layout(found.layout)
                .is_some_and(|layout| fields::MEMBER_PAYLOADS.contains(&&*layout.name))
            && tree.field(found.layout, found.field).versions.contains(0)
    })
}

/// Passes on the tree of each section of a message.
#[inline]
pub(in crate::analysis) fn sections(
    catalogue: &Catalogue,
    message: &Message<'_>,
    mut receive: impl FnMut(&Tree),
) {
    match message.tree.section() == (0..message.tree.nodes.len()) {
        true => receive(message.tree),
        false => decode_again(catalogue, message, &mut receive),
    }
}

/// Others still need the first section in the tree of the message.
#[cold]
fn decode_again(catalogue: &Catalogue, message: &Message<'_>, receive: &mut dyn FnMut(&Tree)) {
    let frame = message.frame;
    let (mut decoder, mut tree) = (Decoder::new(catalogue), Tree::new());
    decoder.limits = *message.tree.limits();
    match (message.identity, message.heading.api_key.zip(message.heading.api_version)) {
        (Identity::Request, _) => decoder.request(frame, &mut tree),
        (Identity::Response(request), _) => {
            decoder.response_with(frame, (request.api_key, request.api_version), request.enveloped, &mut tree)
        }
        (_, Some((api, version))) => decoder.response(frame, api, version, &mut tree),
        (_, None) => return,
    };
    receive(&tree);
    while decoder.next_section(frame, &mut tree) {
        receive(&tree);
    }
}

/// Whether the values of a message are those that its sender meant. After a wrong length or header they are
/// arbitrary bytes. Those before a gap are right, and so are those around malformed records or payloads.
#[inline]
pub(in crate::analysis) fn is_reliable(message: &Message<'_>) -> bool {
    if message.missing > 0 {
        return !message.has_fault_before_cut();
    }
    !message.is_malformed() || are_faults_contained(message)
}

#[cold]
fn are_faults_contained(message: &Message<'_>) -> bool {
    let tree = &*message.tree;
    // librdkafka pads its request for all topics, and brokers ignore that.
    let may_be_padded =
        matches!(message.identity, Identity::Request) && message.heading.api_key == Some(METADATA);
    tree.section() == (0..tree.nodes.len())
        && tree.only_trailing(&[Kind::Batch, Kind::Payload]).is_some_and(|bytes| bytes == 0 || may_be_padded)
}

/// The user name in a SASL message of a client. Passwords and tokens are secrets, and are not read.
pub(in crate::analysis) fn user_name(message: &Message<'_>) -> Option<String> {
    let name = text::utf8(token_part(message, &fields::USER_NAMES)?)?;
    // SCRAM has an attribute, in which two characters are replaced.
    Some(match name.strip_prefix("n=") {
        Some(name) => name.replace("=2C", ",").replace("=3D", "="),
        None => name.to_owned(),
    })
}

/// The nonce in a SCRAM message.
pub(in crate::analysis) fn nonce<'m>(message: &'m Message<'_>) -> Option<&'m [u8]> {
    token_part(message, &[fields::NONCE])?.strip_prefix(b"r=")
}

/// The token in a SaslAuthenticate response.
pub(in crate::analysis) fn challenge(message: &Message<'_>) -> Challenge {
    /// The size of an empty field in the versions with the longer length.
    const EMPTY: u32 = 4;
    let tree = &*message.tree;
    let part = |node: &Node| sasl::part(tree.layout(node.layout())?, node.field());
    let is_token = |node: &Node| &*tree.field_of(node).name == fields::TOKEN && node.len() > EMPTY;
    if tree.nodes.iter().any(|node| matches!(part(node), Some(Part::OauthError | Part::ServerError))) {
        Challenge::Error
    } else if tree.nodes.iter().any(is_token) {
        Challenge::Data
    } else {
        Challenge::Empty
    }
}

/// The first part of a SASL token with one of these names, unless it is secret.
fn token_part<'m>(message: &'m Message<'_>, names: &[&str]) -> Option<&'m [u8]> {
    let tree = &*message.tree;
    let node = tree.nodes.iter().find(|node| names.contains(&&*tree.field_of(node).name))?;
    if node.kind() != Kind::Text || node.is_secret() {
        return None;
    }
    Some(node.bytes(tree.data(message.frame.bytes)))
}
