//! The positions of secrets, such as passwords and tokens.

use std::ops::Range;

use super::{BUFFERS_FROM, Data, DiagnosticKind, Tree};
use crate::protocol::compression::Codec;
use crate::protocol::layout::{Field, Flags, Kind, LayoutId, Node, builtin};
use crate::protocol::schema::{Bindings, Secrecy, Slot};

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

/// Whether a character occurs in the names of configs.
pub(crate) fn is_in_config_names(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-')
}

/// Whether a text has the form of a config's name. Those without a dot, such as `listeners`, are lowercase words.
fn may_be_config_name(text: &[u8]) -> bool {
    if text.contains(&b'.') {
        text.iter().all(is_in_config_names)
    } else {
        text.iter().all(|byte| byte.is_ascii_lowercase() || *byte == b'_')
    }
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
        let Some(Damage { at, is_cut, expects_secret }) = self.damage(first, bytes) else { return };
        let mut doubt = at;
        if !is_cut {
            let nodes = &self.nodes[first..];
            let odd = nodes.iter().filter(|node| self.is_odd(node, data)).map(Node::start);
            // The length of a secret may be the mistake, and then the fields after it have its bytes.
            let secret = nodes.iter().find_map(|node| self.secret_at(node, data));
            let nameless = self.first_nameless_config(first, data);
            doubt = odd.chain(secret).chain(nameless).fold(at, u32::min);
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
    fn damage(&self, first: usize, bytes: &[u8]) -> Option<Damage> {
        let start = self.diagnostics.partition_point(|diagnostic| (diagnostic.node as usize) < first);
        let diagnostics = &self.diagnostics[start..];
        let misfits = diagnostics.iter().filter(|diagnostic| diagnostic.kind.is_misfit());
        let nulls = diagnostics
            .iter()
            .filter(|diagnostic| matches!(diagnostic.kind, DiagnosticKind::NullNotAllowed { .. }));
        let misfit = misfits.clone().map(|diagnostic| diagnostic.offset).min();
        if let Some(at) = misfit
            && misfits.clone().all(|diagnostic| diagnostic.kind.is_end())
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

    /// The offset from which a secret may begin, to judge by one node of a malformed message.
    fn secret_at(&self, node: &Node, data: Data<'_>) -> Option<u32> {
        if node.is_secret() {
            return Some(node.start());
        }
        let is_name = self.is_config_name(node);
        // After a missing string, names are read as values and values as names.
        if node.kind() != Kind::String || !is_name && self.field_of(node).secrecy != Secrecy::IfConfigIs {
            return None;
        }
        let text = data.slice(node.content(data));
        if is_name && !may_be_config_name(text) {
            Some(node.start())
        } else {
            Bindings::get().is_secret_config(text).then_some(node.stop())
        }
    }

    /// Whether a node is the name of a config. In CreateTopics, the name of a topic has the same slot.
    pub(crate) fn is_config_name(&self, node: &Node) -> bool {
        let is_string = matches!(node.kind(), Kind::String | Kind::NullString);
        if !is_string || self.field_of(node).slot != Some(Slot::ConfigName) {
            return false;
        }
        let Some(layout) = self.layout(node.layout()) else { return false };
        let later = layout.fields.iter().skip(usize::from(node.field()) + 1);
        let mut before_next_name = later.take_while(|field| field.slot != Some(Slot::ConfigName));
        before_next_name.any(|field| field.secrecy == Secrecy::IfConfigIs)
    }

    /// The offset of the first config from the node `first` on whose name may be missing. Its value is then read as the
    /// name, and a password can have the form of one.
    pub(crate) fn first_nameless_config<'d>(&self, first: usize, data: impl Into<Data<'d>>) -> Option<u32> {
        let (bindings, data) = (Bindings::get(), data.into());
        // Where the value of a harmless config begins. A missing string or a wide length puts it in the place of a name.
        let mut harmless_at = None;
        for node in &self.nodes[first..] {
            let text = match node.kind() {
                Kind::String => data.slice(node.content(data)),
                Kind::NullString if self.is_config_name(node) => return Some(node.start()),
                _ => continue,
            };
            let is_harmless = harmless_at == Some(node.start());
            if bindings.begins_like_kafka_config(text) {
                harmless_at = (!bindings.is_secret_config(text)).then_some(node.stop());
            } else if self.is_config_name(node) && !is_harmless {
                return Some(node.start());
            } else if is_harmless && text.is_empty() {
                harmless_at = Some(node.stop());
            }
        }
        None
    }

    /// Conceals numbers that directly follow a secret and begin with text. They have the end of the secret if its
    /// length is too small.
    pub(crate) fn conceal_overflow(&mut self, frame: &[u8]) {
        let mut secret_end = None;
        for node in &mut self.nodes[..] {
            if node.kind() == Kind::Int
                && node.len() >= 4
                && secret_end == Some(node.start())
                && let Some(text) = frame.get(node.start() as usize..).and_then(|rest| rest.get(..4))
                && text.iter().all(|byte| matches!(byte, b' '..=b'~'))
            {
                *node = node.hidden();
            }
            if node.is_secret() {
                secret_end = Some(node.stop());
            }
        }
    }

    /// Conceals the values of a guessed message that may be configs of another: a text that has a secret, and the
    /// value after the name of a secret config.
    pub(crate) fn conceal_named(&mut self, frame: &[u8]) {
        let (bindings, mut ranges, mut follows_name) = (Bindings::get(), Vec::new(), false);
        let is_value = |node: &&Node| node.is_in_frame() && matches!(node.kind(), Kind::String | Kind::Bytes);
        for node in self.nodes.iter().filter(is_value) {
            // Messages with configs have concealed theirs.
            let fields = self.layout(node.layout()).map(|layout| &layout.fields);
            let is_open =
                fields.is_some_and(|all| all.iter().all(|field| field.secrecy != Secrecy::IfConfigIs));
            let range = node.content(self.data(frame));
            if !is_open || node.layout() == LayoutId::BUILTIN || range.is_empty() {
                continue;
            }
            let bytes = self.data(frame).slice(range.clone());
            let is_text = bytes.iter().all(|byte| *byte >= b' ');
            let has_secret = match is_text {
                true => bindings.shapes().has_secret(bytes),
                false => bindings.shapes().may_have_secret_in_records(bytes),
            };
            if has_secret || follows_name && !node.flags().contains(Flags::ELEMENT) {
                ranges.push(range);
            }
            follows_name = is_text && bytes.contains(&b'.') && bindings.is_secret_config(bytes);
        }
        if !ranges.is_empty() {
            self.conceal_ranges(&ranges);
        }
    }

    /// Conceals all config values that have a field to mark them as secret. The field that was read may
    /// belong to a different config.
    pub(crate) fn conceal_unflagged(&mut self, first: usize) {
        for index in first..self.nodes.len() {
            let node = self.nodes[index];
            if node.kind() == Kind::String
                && self.field_of(&node).secrecy == Secrecy::IfConfigIs
                && self.layout(node.layout()).is_some_and(|layout| layout.flags_secrets)
            {
                self.has_suspected_secret |= !node.is_secret();
                self.nodes[index] = node.hidden();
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
    fn is_odd(&self, node: &Node, data: Data<'_>) -> bool {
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

    /// Conceals config values that a later field marks as secret, and those that are truncated before such a
    /// field.
    fn conceal_flagged(&mut self, first: usize, data: Data<'_>) {
        let flags_secrets =
            |node: &Node| self.layout(node.layout()).is_some_and(|layout| layout.flags_secrets);
        if !self.nodes[first..].iter().any(flags_secrets) {
            return;
        }
        /// A structure, its parent, and whether it marks its values as secret.
        struct Structure {
            end: usize,
            outer: Option<usize>,
            is_secret: Option<bool>,
        }
        let (mut structures, mut values): (Vec<Structure>, Vec<(usize, usize)>) = (Vec::new(), Vec::new());
        let mut current = None;
        for (index, node) in self.nodes.iter().enumerate().skip(first) {
            while let Some(left) = current.filter(|current: &usize| structures[*current].end <= index) {
                current = structures[left].outer;
            }
            match (node.kind(), current) {
                (Kind::Struct, outer) => {
                    structures.push(Structure { end: self.end(index), outer, is_secret: None });
                    current = Some(structures.len() - 1);
                }
                // The value has spilled into the fields after it, so the flag is misread too.
                (Kind::Bool, Some(current)) if self.is_odd(node, data) => {
                    structures[current].is_secret = Some(true);
                }
                (Kind::Bool, Some(current)) if self.field_of(node).flags_secrets => {
                    structures[current].is_secret.get_or_insert(node.int(data) != 0);
                }
                (Kind::String, Some(current)) if self.field_of(node).secrecy == Secrecy::IfConfigIs => {
                    values.push((index, current));
                }
                _ => {}
            }
        }
        for (index, structure) in values {
            // A synonym has no such field of its own; that of its config applies.
            let mut around = std::iter::successors(Some(structure), |inner| structures[*inner].outer);
            if around.find_map(|around| structures[around].is_secret) != Some(false) {
                self.nodes[index] = self.nodes[index].hidden();
            }
        }
    }
}
