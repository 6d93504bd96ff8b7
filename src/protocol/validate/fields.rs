//! Applies the rules that are data to the fields of a message.

use super::values::Fields;
use crate::protocol::codec::primitive::LONGEST_STRING;
use crate::protocol::layout::compiled::{Body, Op, Step};
use crate::protocol::layout::{Flags, Kind, Layout};
use crate::protocol::schema::MessageKind;
use crate::protocol::schema::conformance::{Check, Rule};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Tree, Violation};

/// The checks for a layout.
pub(super) struct Checks {
    /// By the index of the field. Empty if there are none.
    of_fields: Vec<Vec<FieldCheck>>,
    /// By the index of the field, whether it or one within it has a check.
    is_checked: Vec<bool>,
    /// Whether a check searches all nodes of a structure, including its tagged fields.
    searches_tags: bool,
    is_response: bool,
}

#[derive(Clone)]
struct FieldCheck {
    rule: &'static Rule,
    check: &'static Check,
    is_of_elements: bool,
}

impl Checks {
    pub fn new(layout: &Layout) -> Checks {
        let mut of_fields = Vec::new();
        let all = Rule::all().iter().flat_map(|rule| rule.checks.iter().map(move |check| (rule, check)));
        for (rule, check) in all.filter(|(_, check)| check.versions.contains(layout.version)) {
            for path in &check.fields {
                let Some(field) = resolve(layout, path) else { continue };
                of_fields.resize(layout.fields.len(), Vec::new());
                of_fields[usize::from(field)].push(FieldCheck {
                    rule,
                    check,
                    is_of_elements: path.ends_with("[]"),
                });
            }
        }
        let mut is_checked: Vec<bool> = of_fields.iter().map(|checks| !checks.is_empty()).collect();
        is_checked.resize(layout.fields.len(), false);
        mark_enclosing(layout, &layout.bodies[0], &mut is_checked);
        let searches_tags = of_fields.iter().flatten().any(|field| !field.check.per.is_empty());
        Checks { of_fields, is_checked, searches_tags, is_response: layout.kind == MessageKind::Response }
    }

    /// The bytes of a body on which the result of [`Checks::apply`] depends. Rules name no tagged fields.
    pub fn checked_bytes<'f>(&self, tree: &Tree, body: usize, frame: &'f [u8]) -> &'f [u8] {
        let mut end = tree.nodes[body].stop();
        if !self.searches_tags
            && frame.len() <= LONGEST_STRING
            && let Some(last) = tree.children(body).last()
            && tree.nodes[last].kind() == Kind::TaggedFields
        {
            end = tree.nodes[last].start();
        }
        frame.get(tree.nodes[body].start() as usize..end as usize).unwrap_or_default()
    }

    pub fn apply(&self, tree: &Tree, body: usize, frame: &[u8], notes: &mut Vec<Diagnostic>) {
        if !self.of_fields.is_empty() || frame.len() > LONGEST_STRING {
            self.children(&Fields { tree, frame, structure: body, outer: None }, body, notes);
        }
    }

    /// Checks the nodes below `parent`. The definition limits the depth.
    fn children(&self, fields: &Fields<'_>, parent: usize, notes: &mut Vec<Diagnostic>) {
        let (tree, mut elements) = (fields.tree, 0);
        let layout = tree.nodes[fields.structure].layout();
        let may_have_long_strings = fields.frame.len() > LONGEST_STRING;
        for index in tree.children(parent) {
            let node = &tree.nodes[index];
            if node.layout() == layout
                && !may_have_long_strings
                && !self.is_checked[usize::from(node.field())]
            {
                continue;
            }
            if node.layout() == layout && !matches!(node.kind(), Kind::Diagnostic | Kind::Tag) {
                let element = node.flags().contains(Flags::ELEMENT).then_some(elements as u32);
                self.field(fields, index, |violation| {
                    notes.push(Diagnostic {
                        element,
                        ..tree.about(index, DiagnosticKind::Violation(violation))
                    });
                });
            }
            elements += tree.elements_at(index);
            match node.kind() {
                _ if node.span() == 1 => {}
                Kind::Struct => {
                    self.children(&Fields { structure: index, outer: Some(fields), ..*fields }, index, notes)
                }
                Kind::Array | Kind::TaggedFields | Kind::Tag => self.children(fields, index, notes),
                _ => {}
            }
        }
    }

    #[inline]
    fn field(&self, fields: &Fields<'_>, index: usize, mut report: impl FnMut(Violation)) {
        let node = &fields.tree.nodes[index];
        if node.kind() == Kind::String && node.content(fields.frame).len() > LONGEST_STRING {
            let mut violation =
                Violation::of("string-length", format!("{} bytes", node.content(fields.frame).len()));
            if self.is_response {
                violation.outcome = "the Java client fails with an exception".into();
            }
            return report(violation);
        }
        let Some(checks) = self.of_fields.get(usize::from(node.field())) else { return };
        for FieldCheck { rule, check, is_of_elements } in checks {
            if *is_of_elements == node.flags().contains(Flags::ELEMENT)
                && fields.passes(index, &check.must) == Some(false)
                && check.when.iter().all(|(name, test)| fields.named_passes(name, test))
                && (check.per.is_empty() || fields.has_element(&check.per))
            {
                let outcome = check.outcome.as_ref().unwrap_or(&rule.outcome).to_string().into();
                report(Violation { rule, found: fields.describe(index, &check.must).into(), outcome });
            }
        }
    }
}

/// Marks the fields of a structure that contain a marked one. Returns whether any of its fields is marked.
fn mark_enclosing(layout: &Layout, body: &Body, is_marked: &mut [bool]) -> bool {
    layout.all_steps_of(body).fold(false, |any, step| any | mark(layout, step, is_marked))
}

fn mark(layout: &Layout, step: &Step, is_marked: &mut [bool]) -> bool {
    let encloses = match step.op {
        Op::Struct => mark_enclosing(layout, &layout.bodies[usize::from(step.target)], is_marked),
        Op::Array => mark(layout, &layout.arrays[usize::from(step.target)].element, is_marked),
        _ => false,
    };
    is_marked[usize::from(step.field)] |= encloses;
    is_marked[usize::from(step.field)]
}

/// The index of the field with a path, if the layout has it.
fn resolve(layout: &Layout, path: &str) -> Option<u16> {
    let names = path.strip_prefix(&layout.name)?.strip_prefix('.')?.trim_end_matches("[]");
    let element = |step: Step| {
        if step.op == Op::Array { layout.arrays[usize::from(step.target)].element } else { step }
    };
    let (mut body, mut found) = (layout.bodies.first(), None);
    for name in names.split('.') {
        let step = *layout
            .steps_of(body?)
            .iter()
            .find(|step| &*layout.fields[usize::from(step.field)].name == name)?;
        let inner = element(step);
        body = (inner.op == Op::Struct).then(|| &layout.bodies[usize::from(inner.target)]);
        found = Some(if path.ends_with("[]") { inner.field } else { step.field });
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::layout::Catalogue;

    #[test]
    fn the_rules_name_fields_that_exist() {
        let catalogue = Catalogue::embedded();
        for check in Rule::all().iter().flat_map(|rule| &rule.checks) {
            for path in &check.fields {
                let versions = check.versions.iter().take(32);
                let mut layouts =
                    versions.filter_map(|version| catalogue.layout(path.split('.').next()?, version));
                let has_conditions = |layout: &Layout| {
                    check.when.keys().all(|name| layout.fields.iter().any(|field| *field.name == **name))
                };
                assert!(
                    layouts.any(|layout| resolve(layout, path).is_some() && has_conditions(layout)),
                    "{path}"
                );
            }
        }
    }
}
