//! Finds the values that a line can mention: those that are decoded, not secret, and not part of a failure.

use super::Point;
use crate::protocol::layout::line::{Condition, Hop, Member, Selector};
use crate::protocol::layout::{Flags, Kind, LayoutId, Node};
use crate::protocol::schema::lines::Accepted;

impl Point<'_> {
    /// Calls `see` for each value at the end of some hops, until it returns `false`. Returns whether it never did.
    pub(super) fn visit(&self, structure: usize, hops: &[Hop], see: &mut impl FnMut(usize) -> bool) -> bool {
        let Some((hop, rest)) = hops.split_first() else { return see(structure) };
        let Some(field) = self.field(structure, hop.field) else { return true };
        let is_array = self.tree.nodes[field].kind() == Kind::Array;
        let end = self.tree.end(field).clamp(field + 1, self.tree.nodes.len());
        let mut value = field + usize::from(is_array);
        while value < end {
            let node = &self.tree.nodes[value];
            if (!is_array || node.flags().contains(Flags::ELEMENT))
                && self.is_present(node)
                && self.has_succeeded(value, hop.error) == Some(true)
            {
                let goes_on = if rest.is_empty() { see(value) } else { self.visit(value, rest, see) };
                if !goes_on {
                    return false;
                }
            }
            value += node.span().max(1) as usize;
        }
        true
    }

    /// Whether all conditions are known to be as they must be.
    #[inline]
    pub(super) fn fulfills(&self, structure: usize, conditions: &[Condition]) -> bool {
        conditions.iter().all(|condition| self.holds(structure, condition) == Some(condition.is_required))
    }

    /// Whether a condition holds. `None` if that is unknown.
    fn holds(&self, structure: usize, condition: &Condition) -> Option<bool> {
        let Condition { selector, accepted, is_required } = condition;
        let (mut values, mut is_accepted) = (0, false);
        self.visit(structure, &selector.hops, &mut |index| {
            values += 1;
            let node = &self.tree.nodes[index];
            if !selector.is_counted {
                is_accepted = accepts(accepted, node.int(self.data));
                return !is_accepted;
            }
            // There is no need to count beyond the accepted numbers.
            let mut can_match_later = false;
            for one in accepted {
                match one {
                    Accepted::Number(limit) | Accepted::Below { below: limit } => {
                        can_match_later |= values <= *limit
                    }
                    Accepted::Text(text) => {
                        is_accepted |= node.kind() == Kind::String
                            && self.data.slice(node.content(self.data)) == text.as_bytes();
                        can_match_later = true;
                    }
                }
            }
            can_match_later
        });
        // Damage or an error can be the reason why something is absent.
        if values == 0 && (!self.is_whole || *is_required && self.has_error) {
            return None;
        }
        if !selector.is_counted || is_accepted {
            return Some(is_accepted);
        }
        Some(accepts(accepted, if values == 0 && self.is_null(structure, selector) { -1 } else { values }))
    }

    /// Whether a selector is a single field, and that is null.
    fn is_null(&self, structure: usize, selector: &Selector) -> bool {
        let [hop] = selector.hops[..] else { return false };
        self.field(structure, hop.field).is_some_and(|index| {
            let kind = self.tree.nodes[index].kind();
            matches!(
                kind,
                Kind::NullArray | Kind::NullString | Kind::NullStruct | Kind::NullBytes | Kind::NullRecords
            )
        })
    }

    pub(super) fn all(&self, structure: usize, selector: &Selector) -> Vec<usize> {
        let mut all = Vec::new();
        self.visit(structure, &selector.hops, &mut |index| {
            all.push(index);
            true
        });
        all
    }

    pub(super) fn first(&self, structure: usize, selector: &Selector) -> Option<usize> {
        let mut first = None;
        self.visit(structure, &selector.hops, &mut |index| {
            first = Some(index);
            false
        });
        first
    }

    /// The node of a field in a structure.
    #[inline]
    pub(super) fn field(&self, structure: usize, member: Member) -> Option<usize> {
        // Most fields are at a fixed place. A search for each took a tenth of the time of `list`.
        let usual = structure + 1 + usize::from(member.after);
        let own = self.tree.nodes[structure].layout();
        if usual < self.tree.end(structure)
            && let Some(node) = self.tree.nodes.get(usual)
            && node.layout() == own
            && is_field(node, member)
        {
            return Some(usual);
        }
        self.search(structure, member)
    }

    fn search(&self, structure: usize, member: Member) -> Option<usize> {
        self.tree.members(structure).find(|(_, node)| is_field(node, member)).map(|(index, _)| index)
    }

    /// The same if it [has a value](Point::is_present).
    #[inline]
    pub(super) fn value(&self, structure: usize, field: Option<Member>) -> Option<usize> {
        self.field(structure, field?).filter(|index| self.is_present(&self.tree.nodes[*index]))
    }

    /// Whether the error code of a structure is 0, or it can have none. `None` if its code is missing or hidden.
    #[inline]
    pub(super) fn has_succeeded(&self, structure: usize, error: Option<Member>) -> Option<bool> {
        if error.is_none() {
            return Some(true);
        }
        Some(self.tree.nodes[self.value(structure, error)?].int(self.data) == 0)
    }

    /// Whether a node is a value that is neither null, empty nor secret. An empty string counts in an array.
    #[inline]
    fn is_present(&self, node: &Node) -> bool {
        match node.kind() {
            // Only its parts are read, and each says whether it is secret.
            Kind::Payload => true,
            // Secret bytes are not written either, but a condition must not take them for absent.
            Kind::Bytes => !node.content(self.data).is_empty(),
            _ if node.is_secret() => false,
            Kind::Int | Kind::Uint | Kind::Bool => true,
            // A truncated message can end in an element without bytes.
            Kind::Struct => !node.is_empty(),
            Kind::String => node.flags().contains(Flags::ELEMENT) || !node.content(self.data).is_empty(),
            Kind::Uuid => node.bytes(self.data).iter().any(|byte| *byte != 0),
            // The first child is the length.
            Kind::Records => node.span() > 2,
            _ => false,
        }
    }
}

#[inline]
fn is_field(node: &Node, member: Member) -> bool {
    node.field() == member.field && node.layout() != LayoutId::BUILTIN && node.kind() != Kind::Diagnostic
}

fn accepts(accepted: &[Accepted], number: i64) -> bool {
    accepted.iter().any(|one| match one {
        Accepted::Number(own) => number == *own,
        Accepted::Below { below } => number < *below,
        Accepted::Text(_) => false,
    })
}
