//! The values of a tagged struct that was omitted to state its defaults.

use super::FieldPath;
use crate::inspect::paths::Search;
use crate::inspect::values::{Datum, Type, Value};
use crate::protocol::layout::compiled::{Op, Step};
use crate::protocol::layout::value::Value as Stated;
use crate::protocol::schema::Role;
use crate::query::expression::row::Row;

impl FieldPath {
    /// The default of its field, if that is in a struct with [`Role::DefaultIfOmitted`] which a row's message omits.
    pub(super) fn default_in(&self, row: &Row<'_>) -> Option<Value<'static>> {
        let [outer, inner] = &self.parts[..] else { return None };
        let message = row.message?;
        let layout = message.tree.root_layout()?;
        let field = |step: &Step| &layout.fields[usize::from(step.field)];
        let structure = layout.all_steps_of(layout.bodies.first()?).find(|step| {
            step.op == Op::Struct
                && field(step).role == Some(Role::DefaultIfOmitted)
                && outer.is(&field(step).name)
        })?;
        let mut members = layout.all_steps_of(&layout.bodies[usize::from(structure.target)]);
        let member = members.find(|step| inner.is(&field(step).name))?;
        let Some(Stated::Int(default)) = field(member).default else { return None };
        let is_sent =
            row.any_section(false, &mut |tree, _| Search::new(tree).top(&self.parts[..1], &mut |_| true));
        // Tagged fields come last, so a truncated request of a follower lacks them too.
        if is_sent || !message.is_intact() {
            return None;
        }
        Some(Value { datum: Datum::Integer(default), value_type: Type::of(field(member), member.op) })
    }
}
