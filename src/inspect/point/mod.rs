//! The point of a message in a few words, by the [line](crate::protocol::schema::lines) of its layout.
//!
//! It says only what the tree has. It skips secrets, whether or not they are shown elsewhere, and never looks into records.

mod select;
mod topics;
mod words;

use foldhash::HashSet;

use words::write_ranges;
pub(crate) use words::{ranges, write_name, write_names};

use super::topic_names::TopicNames;
use crate::protocol::decode::payload::{SaslPart, sasl_part};
use crate::protocol::layout::line::{Each, Fact, Line, Member, Piece, Selector, Style};
use crate::protocol::layout::value::Value;
use crate::protocol::layout::{Kind, Layout, LayoutId, Marks};
use crate::protocol::tree::{Data, Tree};
use crate::support::escape;
use crate::support::text::{CommaList, count, decimal};

/// The maximum number of names, of elements and of partitions with offsets that are spelled out.
const SPELLED: usize = 3;
/// The maximum number of partitions or ids that are written as ranges.
const IN_RANGES: usize = 12;
/// The maximum number of different names or ids that are counted, which bounds the memory for that.
const MAX_DISTINCT: usize = 8 << 10;

/// A decoded message, and what is known about it besides its nodes.
#[derive(Clone, Copy)]
pub(crate) struct Point<'t> {
    pub tree: &'t Tree,
    pub data: Data<'t>,
    pub names: &'t TopicNames,
    /// The text for `{records}`.
    pub records: &'t [u8],
    /// Whether the tree has everything that was sent. Otherwise counts are lower bounds.
    pub is_whole: bool,
    /// Whether any part has failed. The error then explains what is absent.
    pub has_error: bool,
}

/// What a line has named before a count.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Names {
    /// One topic, or a sum of them.
    #[default]
    Single,
    /// A count that follows would read as that of the last one.
    SeveralTopics,
}

impl Point<'_> {
    /// Writes what the error code at a node in a structure is for, if the line of its message says that.
    pub fn write_subject(&self, out: &mut Vec<u8>, structure: usize, error: usize) {
        let node = &self.tree.nodes[error];
        let Some(line) = self.tree.layout(node.layout()).and_then(Layout::line) else { return };
        if let Some(subject) = line.subjects.iter().find(|subject| subject.error == node.field()) {
            self.write_facts(&mut CommaList::new(out), structure, &subject.facts, false);
        }
    }

    /// Writes the facts of the message. Returns `false` if its definition has no line.
    pub fn write(&self, list: &mut CommaList<'_>) -> bool {
        !self.tree.nodes.is_empty() && self.write_content(list, 0)
    }

    /// Writes the first numbers and flags at the top level that differ from their defaults. Strings are left out, since
    /// nothing marks the secrets of a user's own API.
    pub fn write_numbers(&self, list: &mut CommaList<'_>) {
        let Some((body, _)) = self.tree.nodes.first().and_then(|_| self.content(0)) else { return };
        let fields = self.tree.members(body).map(|(_, node)| node).filter(|node| {
            let default = match self.tree.field_of(node).default {
                Some(Value::Int(number)) => number,
                Some(Value::Bool(flag)) => flag.into(),
                _ => 0,
            };
            matches!(node.kind(), Kind::Int | Kind::Uint | Kind::Bool)
                && !node.is_secret()
                && self.tree.marks(node) == Some(Marks::empty())
                && node.int(self.data) != default
        });
        for node in fields.take(SPELLED) {
            let (name, value) = (escape::line(&self.tree.field_of(node).name), node.int(self.data));
            match node.kind() {
                Kind::Bool => list.text(&format!("{name}={}", value != 0)),
                _ => list.text(&format!("{name}={value}")),
            }
        }
    }

    /// The node that has the fields of a message or a payload, and their layout.
    fn content(&self, container: usize) -> Option<(usize, &Layout)> {
        let is_defined = |index: &usize| {
            let node = &self.tree.nodes[*index];
            node.layout() != LayoutId::BUILTIN && node.kind() != Kind::Header
        };
        let first = self.tree.children(container).find(is_defined)?;
        let node = &self.tree.nodes[first];
        Some((if node.kind() == Kind::Body { first } else { container }, self.tree.layout(node.layout())?))
    }

    fn write_content(&self, list: &mut CommaList<'_>, container: usize) -> bool {
        let Some((structure, layout)) = self.content(container) else { return false };
        if let Some(line) = layout.line() {
            // The error code of a message can be its last field, which a truncated one lacks.
            let has_failed = self.has_succeeded(structure, line.error) == Some(false);
            self.write_facts(list, structure, &line.facts, has_failed);
            return true;
        }
        layout.bodies.is_empty() && self.write_token(list, container)
    }

    /// Writes the type of a SASL token and its user. Tokens have no definition.
    fn write_token(&self, list: &mut CommaList<'_>, container: usize) -> bool {
        let nodes = self.tree.nodes[container..self.tree.end(container)].iter();
        let mut parts =
            nodes.filter_map(|node| Some((node, sasl_part(self.tree.layout(node.layout())?, node.field())?)));
        let Some((token, _)) = parts.next() else { return false };
        list.text(&self.tree.field_of(token).type_name);
        let user = parts.find(|(_, part)| matches!(part, SaslPart::Username | SaslPart::AuthenticationId));
        if let Some((user, part)) = user.filter(|(user, _)| !user.is_secret()) {
            let name = user.bytes(self.data);
            let name =
                if part == SaslPart::Username { name.strip_prefix(b"n=").unwrap_or(name) } else { name };
            let out = list.item();
            out.extend_from_slice(b"user ");
            write_name(out, name);
        }
        true
    }

    fn write_facts(&self, list: &mut CommaList<'_>, structure: usize, facts: &[Fact], has_failed: bool) {
        let mut names = Names::default();
        for fact in facts {
            match fact {
                Fact::Text { conditions, pieces, despite_error } => {
                    if (!has_failed || *despite_error) && self.fulfills(structure, conditions) {
                        list.item_if(|out| self.write_pieces(out, structure, pieces, &mut names));
                    }
                }
                _ if has_failed => {}
                Fact::Only { elements, having, line } => {
                    if let Some(element) = self.only(structure, elements, having.as_ref()) {
                        self.write_element(list, element, line);
                    }
                }
                Fact::Each(each) => list.item_if(|out| self.write_each(out, structure, each)),
            }
        }
    }

    /// Writes the facts of an element. One that has failed, or may have, has none.
    fn write_element(&self, list: &mut CommaList<'_>, element: usize, line: &Line) {
        let has_failed = self.has_succeeded(element, line.error) != Some(true);
        self.write_facts(list, element, &line.facts, has_failed);
    }

    /// The only element, or the only one that has a value.
    fn only(&self, structure: usize, elements: &Selector, having: Option<&Selector>) -> Option<usize> {
        let mut found = None;
        let is_alone = self.visit(structure, &elements.hops, &mut |element| {
            having.is_some_and(|having| self.first(element, having).is_none())
                || found.replace(element).is_none()
        });
        if is_alone { found } else { None }
    }

    /// Returns whether there is something to say. If not, what it has appended has to be discarded.
    fn write_each(&self, out: &mut Vec<u8>, structure: usize, each: &Each) -> bool {
        let elements = self.all(structure, &each.elements);
        let mut said = 0;
        for element in &elements {
            let begin = out.len();
            out.extend_from_slice(if said == 0 { each.before } else { each.between }.as_bytes());
            if let Some(key) = &each.key
                && elements.len() > 1
            {
                let before_key = out.len();
                if self.write_pieces(out, *element, key, &mut Names::default()) {
                    out.extend_from_slice(b": ");
                } else {
                    out.truncate(before_key);
                }
            }
            let before_facts = out.len();
            self.write_element(&mut CommaList::new(out), *element, &each.line);
            let has_facts = out.len() > before_facts;
            said += usize::from(has_facts);
            if !has_facts || said > SPELLED {
                out.truncate(begin);
            }
        }
        if let more @ 1.. = said.saturating_sub(SPELLED) {
            out.extend_from_slice(if each.between == "; " { b"; and " } else { b" and " });
            self.write_bound(out);
            decimal(out, more);
            out.extend_from_slice(b" more");
        }
        said > 0
    }

    /// Returns whether there is something to say. If not, what it has appended has to be discarded.
    fn write_pieces(&self, out: &mut Vec<u8>, structure: usize, pieces: &[Piece], names: &mut Names) -> bool {
        let (mut plural, mut has_several) = (None, false);
        for piece in pieces {
            let begin = out.len();
            match piece {
                Piece::Literal(text) => out.extend_from_slice(text.as_bytes()),
                Piece::Plural => {
                    plural = Some(begin);
                    continue;
                }
                Piece::Values(selector, style) => {
                    has_several |= self.write_values(out, structure, selector, *style)
                }
                Piece::Count(selector, noun) => self.write_count(out, structure, selector, noun),
                Piece::Ids(selector, noun) => self.write_ids(out, structure, selector, noun),
                Piece::Topics(topics) => *names = self.write_topics(out, structure, topics),
                Piece::Absent(field) => {
                    out.extend_from_slice(self.absence(structure, *field).unwrap_or_default().as_bytes())
                }
                Piece::Place => self.write_place(out, structure),
                Piece::Records if self.records.is_empty() => {}
                Piece::Records => {
                    if *names == Names::SeveralTopics {
                        out.extend_from_slice(b"a total of ");
                    }
                    out.extend_from_slice(self.records);
                }
                Piece::Payload(selector) => self.write_payload(out, structure, selector),
            }
            if out.len() == begin {
                return false;
            }
        }
        if let Some(at) = plural
            && has_several
        {
            out.insert(at, b's');
        }
        true
    }

    /// Returns whether there are several.
    fn write_values(&self, out: &mut Vec<u8>, structure: usize, selector: &Selector, style: Style) -> bool {
        // Most fields have one value, which needs no list.
        let mut first = None;
        if self.visit(structure, &selector.hops, &mut |index| first.replace(index).is_none()) {
            if let Some(index) = first.filter(|index| !self.is_unset(*index)) {
                self.write_value(out, index, style);
            }
            return false;
        }
        let values = self.distinct(structure, selector);
        write_names(out, &values, self.may_have_more(&values), |out, index| {
            self.write_value(out, *index, style)
        });
        values.len() > 1
    }

    fn is_unset(&self, index: usize) -> bool {
        let node = &self.tree.nodes[index];
        node.kind() == Kind::Int && node.int(self.data) == -1
    }

    /// Writes the place of an element in its array, counted from 1.
    fn write_place(&self, out: &mut Vec<u8>, element: usize) {
        let Some(array) = self.tree.ancestors(element).next() else { return };
        let Some(all) = self.tree.count(array, self.data) else { return };
        let earlier = self.tree.children(array).take_while(|child| *child < element);
        decimal(out, earlier.map(|child| self.tree.elements_at(child)).sum::<usize>() + 1);
        out.extend_from_slice(b" of ");
        decimal(out, all);
    }

    /// The values that have something to say, without duplicates.
    fn distinct(&self, structure: usize, selector: &Selector) -> Vec<usize> {
        let mut values = self.all(structure, selector);
        values.retain(|index| !self.is_unset(*index));
        self.dedup(&mut values);
        values
    }

    /// Removes the nodes whose value has occurred before, and those beyond [`MAX_DISTINCT`].
    fn dedup(&self, nodes: &mut Vec<usize>) {
        if nodes.len() > 1 {
            let mut seen =
                HashSet::with_capacity_and_hasher(nodes.len().min(MAX_DISTINCT), Default::default());
            nodes.retain(|index| {
                seen.len() < MAX_DISTINCT && seen.insert(self.tree.nodes[*index].bytes(self.data))
            });
        }
    }

    /// Whether the message can have more values than these, which are without duplicates.
    fn may_have_more(&self, distinct: &[usize]) -> bool {
        !self.is_whole || distinct.len() == MAX_DISTINCT
    }

    fn write_value(&self, out: &mut Vec<u8>, index: usize, style: Style) {
        let node = &self.tree.nodes[index];
        match node.kind() {
            Kind::String => {
                let text = self.data.slice(node.content(self.data));
                let is_ipv6 = style == Style::Host && text.contains(&b':') && !text.starts_with(b"[");
                if is_ipv6 {
                    write_name(out, &[b"[", text, b"]"].concat());
                } else {
                    write_name(out, text);
                }
            }
            Kind::Uuid => write_name(out, self.names.name_or_id(node.bytes(self.data)).as_bytes()),
            Kind::Int | Kind::Uint | Kind::Bool => {
                let number = node.int(self.data);
                match (self.tree.field_of(node).meaning.and_then(|meaning| meaning.name(number)), style) {
                    (Some(name), Style::Label) => out.extend(name.bytes()),
                    (Some(name), Style::Word) => out.extend(name.to_ascii_lowercase().bytes()),
                    _ => decimal(out, number),
                }
            }
            // A user's definition can give a field another type.
            _ => {}
        }
    }

    fn write_count(&self, out: &mut Vec<u8>, structure: usize, selector: &Selector, noun: &str) {
        if !selector.is_counted {
            let number = self.first(structure, selector).map(|index| self.tree.nodes[index].int(self.data));
            if let Some(number @ 0..) = number {
                count(out, number as u64, noun);
            }
            return;
        }
        let mut values = 0;
        self.visit(structure, &selector.hops, &mut |_| {
            values += 1;
            true
        });
        if values > 0 {
            self.write_bound(out);
            count(out, values, noun);
        } else if self.is_whole && !self.has_error {
            out.extend(format!("no {noun}s").bytes());
        }
    }

    fn write_ids(&self, out: &mut Vec<u8>, structure: usize, selector: &Selector, noun: &str) {
        let values = self.distinct(structure, selector);
        let mut ids = Vec::from_iter(values.iter().map(|index| self.tree.nodes[*index].int(self.data)));
        ids.sort_unstable();
        match ids.len() {
            0 => {}
            1..=IN_RANGES => {
                out.extend_from_slice(noun.as_bytes());
                out.extend_from_slice(if ids.len() == 1 { b" " } else { b"s " });
                write_ranges(out, &ids);
            }
            many => {
                Point { is_whole: !self.may_have_more(&values), ..*self }.write_bound(out);
                count(out, many as u64, noun);
            }
        }
    }

    /// The meaning of an array that is null or empty.
    fn absence(&self, structure: usize, field: Member) -> Option<&'static str> {
        let index = self.field(structure, field)?;
        let absence = self.tree.field_of(&self.tree.nodes[index]).absence?;
        match self.tree.count(index, self.data) {
            _ if !self.is_whole => None,
            None => absence.null.as_deref(),
            Some(0) => absence.empty.as_deref(),
            Some(_) => None,
        }
    }

    fn write_payload(&self, out: &mut Vec<u8>, structure: usize, selector: &Selector) {
        let Some(payload) = self.first(structure, selector) else { return };
        // A fault in a payload is only a note about its message.
        let nodes = &self.tree.nodes[payload..self.tree.end(payload)];
        let is_whole = self.is_whole && nodes.iter().all(|node| node.kind() != Kind::Diagnostic);
        Point { is_whole, ..*self }.write_content(&mut CommaList::new(out), payload);
    }

    /// Marks the count that follows as a lower bound, if it is one.
    fn write_bound(&self, out: &mut Vec<u8>) {
        if !self.is_whole {
            out.extend_from_slice(b"at least ");
        }
    }
}
