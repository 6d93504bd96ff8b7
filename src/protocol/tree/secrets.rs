//! The positions of secrets, such as passwords and tokens.

use std::ops::Range;

use super::{BUFFERS_FROM, Data, Diagnostic, DiagnosticKind, Tree};
use crate::protocol::compression::Codec;
use crate::protocol::layout::{Field, Flags, Kind, LayoutId, Node, builtin};
use crate::protocol::schema::{Bindings, MessageKind, Secrecy, Slot};

/// Whether bytes are a row of small integers. No password, token or key has 0x00 or 0xff in every three bytes.
pub(crate) fn is_small_integers(bytes: &[u8]) -> bool {
    bytes.windows(3).all(|three| three.contains(&0) || three.contains(&0xff))
}

/// The first of some ascending ranges that overlaps `bytes`.
pub(crate) fn first_overlap(ranges: &[Range<usize>], bytes: Range<usize>) -> Option<&Range<usize>> {
    ranges
        .get(ranges.partition_point(|range| range.end <= bytes.start))
        .filter(|range| range.start < bytes.end)
}

/// Whether a node is a string with bytes that not even a text of several lines has.
fn is_binary_string(node: &Node, data: Data<'_>) -> bool {
    let is_text =
        |text: &str| text.chars().all(|letter| !letter.is_control() || letter.is_ascii_whitespace());
    node.kind() == Kind::String && !str::from_utf8(data.slice(node.content(data))).is_ok_and(is_text)
}

/// Whether a size counts a field that a complete body lacks. The first bytes of the next frame can have completed it.
fn may_lack_field(diagnostic: &Diagnostic) -> bool {
    // Many sizes count their own four bytes.
    matches!(diagnostic.kind, DiagnosticKind::Cut { size, found } if u64::from(size) > found + 4)
}

/// The first error in a message that can carry secrets.
struct Damage {
    at: u32,
    /// Whether the input only ends early. Each field is then what it seems to be.
    is_cut: bool,
    /// Whether anything suggests that a secret was misread.
    expects_secret: bool,
}

impl Node {
    /// Whether its value is secret.
    pub fn is_secret(&self) -> bool {
        self.flags().contains(Flags::SECRET)
    }

    /// The range of a secret's bytes without the length prefix.
    pub fn secret_content<'d>(&self, data: impl Into<Data<'d>>) -> Range<usize> {
        match self.kind() {
            Kind::String | Kind::Bytes | Kind::VarintBytes => self.content(data),
            _ => self.start() as usize..self.stop() as usize,
        }
    }
}

impl Tree {
    /// Whether the value of the frame's size field is concealed.
    pub fn hides_size(&self) -> bool {
        let mut beginning = self.nodes.iter().take(3);
        beginning.any(|node| node.is_builtin(builtin::SIZE) && node.is_secret()) || self.is_masked()
    }

    /// Whether the whole frame is one hidden run of bytes.
    pub(crate) fn is_masked(&self) -> bool {
        self.diagnostics.first().is_some_and(|first| matches!(first.kind, DiagnosticKind::Masked))
    }

    /// Whether bytes are concealed that only may be secret, because the message is malformed or its layout is in doubt.
    pub fn hides_on_suspicion(&self) -> bool {
        (self.has_suspected_secret || !self.is_sound()) && self.nodes.iter().any(Node::is_secret)
    }

    /// The node with the number of the tagged field at `index`, if that is concealed since it may be a byte of a secret.
    pub(crate) fn secret_tag(&self, index: usize) -> Option<usize> {
        self.children(index).next().filter(|number| self.nodes[*number].is_secret())
    }

    /// Whether the subtree at `index` contains a secret.
    pub fn holds_secret(&self, index: usize) -> bool {
        self.nodes[index..self.end(index)].iter().any(Node::is_secret)
    }

    /// Returns the ranges of the frame that are secret, in ascending order.
    ///
    /// Compressed bytes are secret as a whole if anything decompressed from them is. Records that were not
    /// decoded are secret if they appear to contain a secret.
    pub fn secret_ranges(&self, frame: &[u8]) -> Vec<Range<usize>> {
        let mut ranges = self.all_secret_ranges(frame);
        ranges.truncate(ranges.partition_point(|range| range.start < BUFFERS_FROM as usize));
        ranges
    }

    /// Returns the ranges that are secret in the frame and in everything decompressed from it, in ascending
    /// order.
    pub fn all_secret_ranges(&self, frame: &[u8]) -> Vec<Range<usize>> {
        let data = self.data(frame);
        let mut ranges: Vec<Range<usize>> = Vec::new();
        let mut add = |range: Range<usize>| match ranges.last_mut() {
            _ if range.is_empty() => {}
            Some(last) if last.start <= range.start && range.start <= last.end => {
                last.end = last.end.max(range.end);
            }
            _ => ranges.push(range),
        };
        for (index, node) in self.nodes.iter().enumerate() {
            if !node.is_secret() && !self.may_hide_secret(index, data, usize::MAX) {
                continue;
            }
            let mut range = node.secret_content(data);
            add(range.clone());
            while let Some(buffer) = self.buffer_at(range.start as u32) {
                let compressed = &self.nodes[buffer.node as usize];
                range = compressed.start() as usize..compressed.stop() as usize;
                add(range.clone());
            }
        }
        ranges.sort_unstable_by_key(|range| range.start);
        ranges.dedup_by(|next, last| {
            let is_one = next.start <= last.end;
            if is_one {
                last.end = last.end.max(next.end);
            }
            is_one
        });
        ranges
    }

    /// Whether a node represents records that were not decoded, and their first `max_len` bytes show signs of
    /// a secret.
    pub fn may_hide_secret(&self, index: usize, data: Data<'_>, max_len: usize) -> bool {
        let node = &self.nodes[index];
        let is_unread = node.kind() == Kind::Raw
            && (node.is_builtin(builtin::SKIPPED_RECORDS)
                || Codec::ALL.iter().any(|codec| node.is_builtin(builtin::compressed_by(*codec)))
                    && self.buffer_of(index).is_none());
        let has_sign = |bytes: &[u8]| {
            Bindings::get().shapes().may_have_secret_in_records(&bytes[..bytes.len().min(max_len)])
        };
        is_unread && has_sign(node.bytes(data))
    }

    /// Conceals secrets in the nodes from `first` on. They were decoded from `bytes` at an offset, and can
    /// carry secrets.
    ///
    /// This applies to values that a later field marks as secret, and to everything after the first byte
    /// whose interpretation is in doubt.
    pub(crate) fn conceal_from(&mut self, first: usize, bytes: &[u8], start: usize) {
        // Nodes may have been folded in the meantime.
        let first = first.min(self.nodes.len());
        let data = Data::of_part(bytes, start);
        self.conceal_flagged(first, data);
        let Some(Damage { at, is_cut, expects_secret }) = self.damage(first, bytes, data) else { return };
        // If the size counts a name that is missing, the message looks truncated.
        let mut doubt = self.first_nameless_value(first, data).map_or(at, |value| value.min(at));
        if !is_cut {
            let nodes = &self.nodes[first..];
            let odd = nodes.iter().filter(|node| self.is_odd(node, data)).map(Node::start);
            // The length of a secret may be the mistake, and then the fields after it have its bytes.
            let secret = nodes.iter().find_map(|node| self.secret_at(node, data));
            doubt = odd.chain(secret).fold(doubt, u32::min);
        }
        for node in &mut self.nodes[first..] {
            // A bytes field accepts any content, so it may have swallowed other fields.
            if node.start() >= doubt || !is_cut && node.kind() == Kind::Bytes {
                *node = node.hidden();
            }
        }
        if !is_cut {
            self.conceal_unflagged(first);
        }
        if expects_secret && !self.limits.shows_secrets {
            self.conceal_misread_numbers(first, doubt);
        }
        self.conceal_diagnostics(first, doubt);
    }

    /// What shows that the nodes from `first` on may have been misread, if anything does.
    fn damage(&self, first: usize, bytes: &[u8], data: Data<'_>) -> Option<Damage> {
        let start = self.diagnostics.partition_point(|diagnostic| (diagnostic.node as usize) < first);
        let diagnostics = &self.diagnostics[start..];
        let misfits = diagnostics.iter().filter(|diagnostic| diagnostic.kind.is_misfit());
        let nulls = diagnostics
            .iter()
            .filter(|diagnostic| matches!(diagnostic.kind, DiagnosticKind::NullNotAllowed { .. }));
        let early_end = diagnostics.iter().any(may_lack_field).then_some(bytes.len() as u32);
        let misfit = misfits.clone().map(|diagnostic| diagnostic.offset).min().or(early_end);
        // A size that counts a missing field makes a message end early too. The fields after that are then misread.
        if let Some(at) = misfit
            && misfits.clone().all(|diagnostic| diagnostic.kind.is_end())
            && nulls.clone().next().is_none()
            && !self.nodes[first..].iter().any(|node| is_binary_string(node, data))
        {
            return Some(Damage { at, is_cut: true, expects_secret: false });
        }
        // A null can be the first byte of a wider length.
        let misfit_or_null = nulls.clone().map(|diagnostic| diagnostic.offset).chain(misfit).min()?;
        let lacks_name =
            nulls.clone().any(|null| self.field(null.layout, null.field).slot == Some(Slot::ConfigName));
        let expects_secret = lacks_name || self.suggests_secret(first, bytes);
        let at = if expects_secret { misfit_or_null } else { misfit? };
        Some(Damage { at, is_cut: false, expects_secret })
    }

    /// Whether the nodes from `first` on, their layouts or their bytes have a sign of a secret. Most configs have none.
    fn suggests_secret(&self, first: usize, bytes: &[u8]) -> bool {
        let is_for_secret = |field: &Field| matches!(field.secrecy, Secrecy::Always | Secrecy::IfUndecoded);
        // Undecoded bytes are hidden without any sign.
        let mut fields = self.nodes[first..].iter().filter(|node| node.layout() != LayoutId::BUILTIN);
        let mut ids = Vec::from_iter(fields.clone().map(Node::layout));
        ids.dedup();
        let mut layouts = ids.into_iter().filter_map(|id| self.layout(id));
        fields.any(Node::is_secret)
            || layouts.any(|layout| layout.fields.iter().any(is_for_secret))
            || Bindings::get().may_have_secret_config(bytes)
    }

    /// Conceals numbers that directly follow a secret and begin like one. They have the end of the secret if its
    /// length is too small.
    pub(crate) fn conceal_overflow(&mut self, frame: &[u8]) {
        let is_response = self.root_layout().is_some_and(|layout| layout.kind == MessageKind::Response);
        let mut secret_end = None;
        for node in &mut self.nodes[..] {
            if node.kind() == Kind::Int
                && node.len() >= 4
                && secret_end == Some(node.start())
                && let Some(start) = frame.get(node.start() as usize..).and_then(|rest| rest.get(..4))
            {
                let is_text = start.iter().all(|byte| matches!(byte, b' '..=b'~'));
                // A response can pass for SaslAuthenticate. No real session lifetime is as large as random bytes are.
                let is_random = is_response && node.len() == 8 && !is_small_integers(start);
                if is_text || is_random {
                    *node = node.hidden();
                }
            }
            if node.is_secret() {
                secret_end = Some(node.stop());
            }
        }
    }

    /// Returns the offset of the first secret in a frame that was decoded with a layout. Returns `None` if
    /// decoding did not get that far, or if no plausible text comes before the secret.
    pub(crate) fn first_secret(&self, frame: &[u8]) -> Option<usize> {
        /// Shorter text can occur by chance.
        const MIN_TEXT: usize = 4;
        let data = self.data(frame);
        let mut text = 0;
        for (index, node) in self.nodes.iter().enumerate() {
            let (field, start) = match self.diagnostic(index) {
                Some(diagnostic) => (self.field(diagnostic.layout, diagnostic.field), diagnostic.offset),
                None => (self.field_of(node), node.start()),
            };
            if matches!(field.secrecy, Secrecy::Always | Secrecy::IfConfigIs) {
                return (text >= MIN_TEXT).then_some(start as usize);
            }
            if node.kind() == Kind::Diagnostic || self.is_odd(node, data) {
                return None;
            }
            if node.kind() == Kind::String {
                text += node.content(data).len();
            }
        }
        None
    }

    /// Conceals the parts of the compressed bytes at the node `mark` if anything decompressed from them is
    /// secret.
    pub(crate) fn conceal_parts_of(&mut self, mark: usize) {
        let mark = mark.min(self.nodes.len());
        if !self.nodes[mark..].iter().any(Node::is_secret) {
            return;
        }
        let is_part =
            |node: &&mut Node| node.is_builtin(builtin::XERIAL_CHUNK) || node.is_builtin(builtin::BATCH_REST);
        for node in self.nodes[mark..].iter_mut().filter(is_part) {
            *node = node.hidden();
        }
    }

    /// Conceals ranges, in ascending order, that are secret in another reading of the input. They may extend beyond the
    /// frame, which has `len` bytes.
    pub(crate) fn conceal_other_reading(&mut self, ranges: &[Range<usize>], len: usize) {
        if ranges.is_empty() {
            return;
        }
        self.conceal_ranges(ranges);
        // A repair can take in the following bytes. It hides them only if it finds a secret in this tree.
        if ranges.first().is_some_and(|first| first.start >= len) {
            self.conceal_ranges(std::slice::from_ref(&(len.saturating_sub(1)..len)));
        }
        self.sensitive_records += 1;
    }

    /// Takes back the concealing if all hidden bytes are small integers, and none of them is even a character.
    pub(crate) fn reveal_if_only_numbers(&mut self, frame: &[u8]) {
        let is_numbers = |bytes: &[u8]| {
            is_small_integers(bytes)
                && bytes.utf8_chunks().all(|chunk| chunk.valid().chars().all(char::is_control))
        };
        let mut ranges = self.secret_ranges(frame).into_iter();
        if !self.has_next_section() && ranges.all(|range| frame.get(range).is_some_and(is_numbers)) {
            for node in &mut self.nodes[..] {
                *node = node.revealed();
            }
        }
    }

    /// Conceals all nodes.
    pub(crate) fn conceal_all(&mut self) {
        self.conceal_nodes(0);
    }

    /// Conceals the nodes from `first` on if a length or count in them does not fit.
    pub(crate) fn conceal_misfit_from(&mut self, first: usize) {
        let diagnostics =
            self.diagnostics.iter().rev().take_while(|diagnostic| diagnostic.node as usize >= first);
        if diagnostics.into_iter().any(|diagnostic| diagnostic.kind.is_misfit()) {
            self.conceal_nodes(first);
        }
    }

    fn conceal_nodes(&mut self, first: usize) {
        let first = first.min(self.nodes.len());
        for node in &mut self.nodes[first..] {
            *node = node.hidden();
        }
        self.conceal_diagnostics(first, 0);
    }

    /// Conceals all leaves that overlap one of the given ranges of the frame. The ranges must be in ascending
    /// order.
    pub fn conceal_ranges(&mut self, ranges: &[Range<usize>]) {
        let mut starts = Vec::new();
        for index in 0..self.nodes.len() {
            let node = self.nodes[index];
            let is_hit = first_overlap(ranges, node.start() as usize..node.stop() as usize).is_some();
            if is_hit && node.is_in_frame() && (!node.kind().covers_bytes() || self.is_leaf(index)) {
                self.has_suspected_secret |= !node.is_secret();
                self.nodes[index] = node.hidden();
                starts.push(node.start());
            }
        }
        // The rules were checked while these values were visible.
        starts.sort_unstable();
        for diagnostic in &mut self.diagnostics[..] {
            if let DiagnosticKind::Violation(violation) = &mut diagnostic.kind
                && starts.binary_search(&diagnostic.offset).is_ok()
            {
                violation.found = "a hidden value".into();
            }
        }
        // The length prefix of an array gives only the number of elements. Tagged fields show their count too.
        for index in 1..self.nodes.len() {
            let node = self.nodes[index];
            let is_tag_count = node.kind() == Kind::Uvarint && node.is_builtin(builtin::TAG_COUNT);
            if node.is_secret() && (node.kind() == Kind::Length || is_tag_count) {
                self.nodes[index - 1] = self.nodes[index - 1].hidden();
            }
        }
        if let Some(first) = ranges.first() {
            // A length prefix may extend into the range.
            self.conceal_diagnostics(0, first.start.saturating_sub(8) as u32);
        }
    }

    /// Whether a value is implausible, and is probably the result of misinterpreted bytes.
    pub(super) fn is_odd(&self, node: &Node, data: Data<'_>) -> bool {
        let is_text = |bytes: &[u8]| bytes.iter().all(|byte| matches!(byte, b' '..=b'~'));
        match node.kind() {
            Kind::String => {
                let bytes = data.slice(node.content(data));
                let text = std::str::from_utf8(bytes);
                let is_name = text.is_ok_and(|text| !text.chars().any(char::is_control));
                !is_name || !node.is_secret() && Bindings::get().shapes().has_secret(bytes)
            }
            Kind::Bool => node.bytes(data) > &[1][..],
            Kind::Int | Kind::Uint | Kind::Float | Kind::Uuid if node.len() >= 4 => is_text(node.bytes(data)),
            Kind::Int => {
                let meaning = self.field_of(node).meaning.filter(|meaning| meaning.strict);
                meaning.is_some_and(|meaning| !meaning.accepts(node.int(data)))
            }
            _ => false,
        }
    }
}
