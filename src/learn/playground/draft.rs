//! A frame that is being changed.

use std::collections::HashMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::catalogue;
use super::secrets::{
    Byte, Mark, conceal_decompressed, is_valid, mark, mark_malformed, mark_valid, note_typed_values,
    ranges_where, show_scram_syntax,
};
use crate::inspect::explain::Explainer;
use crate::inspect::mask::conceal;
use crate::protocol::decode::{Decoder, Frame, FrameKind, Heading};
use crate::protocol::layout::Kind;
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Data, Limits, Tree};

/// The maximum size of a frame in bytes. Each keystroke decodes and draws all of it.
pub const MAX_FRAME: usize = 256 << 10;
/// The maximum number of decompressed bytes of a frame.
const MAX_DECOMPRESSED: usize = 2 << 20;
/// The maximum number of nodes of a frame.
const MAX_NODES: usize = 100_000;

/// A frame, well-formed or not, with what must be known to decode it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Draft {
    /// Its bytes, including the size field.
    pub bytes: Vec<u8>,
    /// What it is decoded as.
    pub reading: Reading,
    /// The hidden bytes, which [move with the edits](super::secrets).
    pub(super) secrets: Vec<Range<usize>>,
    /// Those of them that a valid frame can show again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) provisional: Vec<Range<usize>>,
    /// What was typed as the value of a config. It is hidden whenever the frame is malformed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    typed_values: Vec<Range<usize>>,
}

/// What a frame is decoded as.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Reading {
    /// A request, which has its API and version in its header.
    Request,
    /// The response to a request.
    Response {
        /// The API key of the request.
        api: i16,
        /// The version of the request.
        version: i16,
        /// The API key and version of the request in it, if it was an envelope.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        enveloped: Option<(i16, i16)>,
    },
    /// A SASL token without a header.
    Token {
        /// Whether it takes the place of a request or of a response.
        sender: Direction,
    },
    /// Bytes that match no request or response.
    Unknown {
        /// Whether they begin with a size field.
        sized: bool,
    },
}

impl Reading {
    fn frame(self, bytes: &[u8]) -> Frame<'_> {
        Frame { bytes, sized: self != Reading::Unknown { sized: false } }
    }
}

/// A draft with its tree.
pub struct Decoded<'d> {
    /// The draft.
    pub draft: &'d Draft,
    /// Its nodes. All secrets of the draft are concealed.
    pub tree: Tree,
    /// Its API and version.
    pub heading: Heading,
    /// The path of each node.
    pub paths: Vec<String>,
}

impl Draft {
    /// The draft of a frame that was decoded into `tree`.
    pub fn of(frame: Frame<'_>, heading: &Heading, tree: &Tree) -> Draft {
        let reading = match FrameKind::of(heading, tree) {
            FrameKind::Request | FrameKind::Body(..) => Reading::Request,
            FrameKind::Response((api, version), enveloped) => Reading::Response { api, version, enveloped },
            FrameKind::Token { sender, .. } => Reading::Token { sender },
            FrameKind::Unrecognized => Reading::Unknown { sized: frame.sized },
        };
        Draft::opened(frame.bytes, reading, tree)
    }

    /// The draft of public bytes, as those of a sample. Only the secret fields of a valid frame are hidden.
    ///
    /// # Errors
    /// If they exceed the limits of the playground. This applies to all functions that decode a draft.
    pub fn new(bytes: Vec<u8>, reading: Reading) -> Result<Draft, String> {
        let (tree, _) = decode(&bytes, reading, Doubt::Shows)?;
        if tree.is_sound() {
            return Ok(Draft::opened(&bytes, reading, &tree));
        }
        Ok(Draft::of_marked(&Byte::all(&bytes, Mark::Shown), reading))
    }

    /// A draft that has not been shown yet, with another reading. All that is in doubt stays hidden.
    pub(super) fn opened_as(&self, reading: Reading) -> Result<Draft, String> {
        let (tree, _) = decode(&self.bytes, reading, Doubt::Hides)?;
        let mut marked = self.marked();
        mark(&mut marked, &tree.secret_ranges(&self.bytes), Mark::Lasting);
        Draft::edited(marked, reading)
    }

    /// The draft that hides what `tree` does.
    fn opened(bytes: &[u8], reading: Reading, tree: &Tree) -> Draft {
        let mut marked = Byte::all(bytes, Mark::Shown);
        mark(&mut marked, &tree.secret_ranges(bytes), Mark::Lasting);
        show_scram_syntax(&mut marked, tree);
        Draft::of_marked(&marked, reading)
    }

    fn of_marked(marked: &[Byte], reading: Reading) -> Draft {
        Draft {
            bytes: Byte::values(marked),
            reading,
            secrets: ranges_where(marked, Byte::is_secret),
            provisional: ranges_where(marked, |byte| byte.mark == Mark::Provisional),
            typed_values: ranges_where(marked, |byte| byte.is_typed_value),
        }
    }

    /// The draft that an edit has made.
    pub(super) fn edited(mut marked: Vec<Byte>, reading: Reading) -> Result<Draft, String> {
        let bytes = Byte::values(&marked);
        let (tree, heading) = decode(&bytes, reading, Doubt::Shows)?;
        if is_valid(&tree) {
            let (concealed, _) = decode(&bytes, reading, Doubt::Hides)?;
            mark_valid(&mut marked, &tree, &concealed.secret_ranges(&bytes));
        } else {
            mark_malformed(&mut marked, &tree, &heading);
        }
        show_scram_syntax(&mut marked, &tree);
        Ok(Draft::of_marked(&marked, reading))
    }

    /// The draft with a size field before its bytes.
    pub(super) fn with_size(&self) -> Result<Draft, String> {
        let size = Byte::all(&(self.bytes.len() as u32).to_be_bytes(), Mark::Shown);
        Draft::edited([size, self.marked()].concat(), self.reading)
    }

    pub(super) fn marked(&self) -> Vec<Byte> {
        let mut marked = Byte::all(&self.bytes, Mark::Shown);
        mark(&mut marked, &self.secrets, Mark::Lasting);
        for range in &self.provisional {
            for byte in marked.iter_mut().take(range.end).skip(range.start) {
                byte.mark = byte.mark.min(Mark::Provisional);
            }
        }
        note_typed_values(&mut marked, &self.typed_values);
        marked
    }

    /// Decodes it.
    pub fn decode(&self) -> Result<Decoded<'_>, String> {
        let (mut tree, mut heading) = decode(&self.bytes, self.reading, Doubt::Shows)?;
        let is_within = |range: &Range<usize>| range.start < range.end && range.end <= self.bytes.len();
        if !self.secrets.iter().all(is_within) || !self.secrets.is_sorted_by(|a, b| a.end <= b.start) {
            return Err("The secrets of the draft are not ranges of its bytes.".to_owned());
        }
        tree.hide_only(&self.bytes, self.secrets.clone());
        heading.forget_hidden(self.reading.frame(&self.bytes), &tree);
        conceal_decompressed(&mut tree, &self.secrets);
        let mut explainer = Explainer::new(&tree, tree.data(&self.bytes), &heading, catalogue());
        let paths = (0..tree.nodes.len()).map(|index| explainer.path(index)).collect();
        Ok(Decoded { draft: self, tree, heading, paths })
    }
}

/// A decoder with the limits of the playground.
pub(super) fn decoder() -> Decoder<'static> {
    let mut decoder = Decoder::new(catalogue());
    decoder.limits = Limits {
        nodes: MAX_NODES,
        decompressed: MAX_DECOMPRESSED,
        held: MAX_DECOMPRESSED,
        rules: true,
        ..Limits::default()
    };
    decoder
}

/// What decoding does with the bytes of a malformed frame that may be secret.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Doubt {
    Hides,
    Shows,
}

fn decode(bytes: &[u8], reading: Reading, doubt: Doubt) -> Result<(Tree, Heading), String> {
    if bytes.len() > MAX_FRAME {
        return Err(format!("The frame has {} bytes; the playground takes up to {MAX_FRAME}.", bytes.len()));
    }
    let (frame, mut tree, mut decoder) = (reading.frame(bytes), Tree::new(), decoder());
    let mut heading = match reading {
        Reading::Request => decoder.request(frame, &mut tree),
        Reading::Response { api, version, enveloped } => {
            decoder.response_with(frame, (api, version), enveloped, &mut tree)
        }
        Reading::Token { sender } => decoder.token(frame, sender, &mut tree),
        Reading::Unknown { .. } => decoder.unrecognized(frame, &mut tree),
    };
    decoder.limits.shows_secrets = doubt == Doubt::Shows;
    conceal(&mut decoder, frame, &mut heading, &mut tree);
    if tree.is_limited() || tree.has_next_section() {
        return Err(format!(
            "The frame has more than {MAX_NODES} fields or {MAX_DECOMPRESSED} decompressed bytes, which is too \
             much for the playground."
        ));
    }
    Ok((tree, heading))
}

impl Decoded<'_> {
    /// Its frame.
    pub fn frame(&self) -> Frame<'_> {
        self.draft.reading.frame(&self.draft.bytes)
    }

    pub(super) fn data(&self) -> Data<'_> {
        self.tree.data(&self.draft.bytes)
    }

    /// The node with a path.
    ///
    /// # Errors
    /// If there is none.
    pub fn find(&self, path: &str) -> Result<usize, String> {
        // A diagnostic has the path of its container, which comes before it.
        self.paths
            .iter()
            .position(|known| known == path)
            .ok_or_else(|| "The frame has no such field.".to_owned())
    }

    /// The versions that it can be converted to.
    pub fn versions(&self) -> Vec<i16> {
        let Some(api) = self.heading.api_key.and_then(|key| catalogue().api(key)) else { return Vec::new() };
        api.versions
            .iter()
            .filter(|version| catalogue().message(api, self.heading.direction, *version).is_some())
            .collect()
    }

    /// The nodes that divide the frame into fields, in the order of their bytes.
    pub(crate) fn fields(&self) -> impl Iterator<Item = usize> {
        (0..self.tree.nodes.len()).filter(|index| {
            let node = &self.tree.nodes[*index];
            node.is_in_frame() && !node.is_empty() && node.kind().covers_bytes() && self.tree.is_leaf(*index)
        })
    }

    /// The offsets of the bytes of a node.
    pub(crate) fn range(&self, index: usize) -> Range<usize> {
        let node = &self.tree.nodes[index];
        node.start() as usize..node.stop() as usize
    }

    /// The nodes that have a value of their own, each with its bytes. A bit field has its number instead.
    pub(super) fn leaves(&self) -> impl Iterator<Item = (usize, Vec<u8>)> {
        self.tree.nodes.iter().enumerate().filter_map(|(index, node)| match node.kind() {
            Kind::Bits => Some((index, node.int(self.data()).to_be_bytes().to_vec())),
            _ => self.tree.is_leaf(index).then(|| (index, node.bytes(self.data()).to_vec())),
        })
    }

    /// The leaves that an earlier draft lacks, or has with other bytes.
    pub fn changed_since(&self, before: &Decoded<'_>) -> Vec<usize> {
        let old: HashMap<&str, Vec<u8>> =
            before.leaves().map(|(index, bytes)| (before.paths[index].as_str(), bytes)).collect();
        let changed =
            self.leaves().filter(|(index, bytes)| old.get(self.paths[*index].as_str()) != Some(bytes));
        changed.map(|(index, _)| index).collect()
    }
}
