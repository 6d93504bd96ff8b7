//! Config values that are secret because of their name or a flag after them, or may be because their name is missing.

use super::{Data, Tree};
use crate::protocol::layout::{Flags, Kind, LayoutId, Node};
use crate::protocol::schema::{Bindings, Secrecy, Slot};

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

impl Tree {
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

    /// The offset from which a secret may begin, to judge by one node of a malformed message.
    pub(super) fn secret_at(&self, node: &Node, data: Data<'_>) -> Option<u32> {
        // An empty value is no secret, but the real one may follow its length.
        if node.is_secret() || self.field_of(node).secrecy == Secrecy::Always {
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

    /// The offset of the first text from the node `first` on that may be the value of a config whose name is missing. It
    /// follows an empty name, or is read as a name, and a password can have the form of one.
    pub(crate) fn first_nameless_value<'d>(&self, first: usize, data: impl Into<Data<'d>>) -> Option<u32> {
        let (bindings, data) = (Bindings::get(), data.into());
        // Where the value of a harmless config begins. A missing string or a wide length puts it in the place of a name.
        let mut harmless_at = None;
        let mut follows_empty_name = false;
        for node in &self.nodes[first..] {
            let text = match node.kind() {
                Kind::String => data.slice(node.content(data)),
                Kind::NullString => &[],
                _ => continue,
            };
            let (is_name, is_harmless) = (self.is_config_name(node), harmless_at == Some(node.start()));
            if text.is_empty() {
                harmless_at = (is_harmless && node.kind() == Kind::String).then_some(node.stop());
            } else if bindings.begins_like_known_config(text) {
                harmless_at = (!bindings.is_secret_config(text)).then_some(node.stop());
            } else if (is_name || follows_empty_name) && !is_harmless {
                return Some(node.start());
            }
            follows_empty_name = is_name && text.is_empty();
        }
        None
    }

    /// Conceals config values that a later field marks as secret, and those that are truncated before such a
    /// field.
    pub(super) fn conceal_flagged(&mut self, first: usize, data: Data<'_>) {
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
}
