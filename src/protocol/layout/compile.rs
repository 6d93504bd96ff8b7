//! Compiles one version of a definition to a layout.

use std::borrow::Cow;
use std::sync::{Arc, OnceLock};

use crate::protocol::schema::{
    Bindings, FieldDefinition, FieldType, Format, Meanings, Message, MessageKind, NameRule, Named, Secrecy,
    Slot,
};

use super::compiled::{ArrayLayout, Body, Entity, Foreign, Op, Segment, SegmentKind, Step, Tagged};
use super::value::Value;
use super::{Field, Flags, Kind, Layout, LayoutId, MAX_FIELDS, Node, NodeType, default};

/// Compiles `version` of `message`.
///
/// Returns `None` if the message does not have that version, or if it has more fields than a layout can
/// number (16383). No real definition comes close to that.
pub fn compile(message: &Message, version: i16) -> Option<Layout> {
    if !message.valid_versions.contains(version) {
        return None;
    }
    let layout = Layout {
        name: message.name.clone(),
        kind: message.kind,
        api_key: message.api_key,
        version,
        flexible: message.flexible_versions.contains(version),
        fields: vec![Field::new(message.name.as_str().into(), Cow::Borrowed(""), "".into())],
        steps: Vec::new(),
        segments: Vec::new(),
        templates: Vec::new(),
        tagged: Vec::new(),
        foreign: Vec::new(),
        bodies: Vec::new(),
        arrays: Vec::new(),
        marks: Vec::new(),
        line: OnceLock::new(),
        names_topics: false,
        may_name_groups: false,
        has_records: false,
        is_sensitive: Bindings::get().is_sensitive(&message.name),
        flags_secrets: false,
    };
    let mut compiler = Compiler { message, layout, meanings: Meanings::get() };
    compiler.body(&message.fields)?;
    compiler.layout.marks = super::marks::of_fields(&compiler.layout);
    super::other_names::add(&mut compiler.layout);
    let names = |wanted| compiler.layout.fields.iter().any(|field| field.entity == Some(wanted));
    compiler.layout.names_topics = names(Entity::Topic) && names(Entity::TopicId);
    compiler.layout.may_name_groups = compiler.layout.fields.iter().any(|field| {
        matches!(field.entity, Some(Entity::Group | Entity::Other(_)))
            || field.format == Some(&Format::Request)
    });
    compiler.layout.has_records = compiler.layout.steps.iter().any(|step| step.op == Op::Records);
    compiler.layout.flags_secrets = compiler.layout.fields.iter().any(|field| field.flags_secrets);
    Some(compiler.layout)
}

struct Compiler<'m> {
    message: &'m Message,
    layout: Layout,
    meanings: &'static Meanings,
}

impl Compiler<'_> {
    /// Compiles a structure's fields and returns its index.
    fn body(&mut self, fields: &[FieldDefinition]) -> Option<u16> {
        let version = self.layout.version;
        // The index is assigned before those of nested structures, so that the message itself comes first.
        let index = u16::try_from(self.layout.bodies.len()).ok()?;
        self.layout.bodies.push(Body {
            first_step: 0,
            end_step: 0,
            first_segment: 0,
            end_segment: 0,
            first_tagged: 0,
            end_tagged: 0,
            first_foreign: 0,
            end_foreign: 0,
            flexible: self.layout.flexible,
            bound: false,
            min_size: 0,
        });
        let (mut steps, mut tagged, mut foreign) = (Vec::new(), Vec::new(), Vec::new());
        for definition in fields {
            let there = definition.versions.contains(version);
            match definition.tag {
                Some(tag) if there && definition.tagged_versions.contains(version) => {
                    tagged.push(Tagged { tag, step: self.step(definition)? });
                }
                _ if there => steps.push(self.step(definition)?),
                Some(tag) => {
                    let field = self.field(definition, definition.tagged_versions)?;
                    foreign.push(Foreign { tag, field });
                }
                None => {}
            }
        }
        self.name_topic_id(fields, &steps);
        self.mark_config_name(&steps);
        tagged.sort_by_key(|definition| definition.tag);
        let size: u32 = steps.iter().map(|step| self.min_size(step)).fold(0, u32::saturating_add);
        let layout = &mut self.layout;
        let place =
            |list_len: usize, added: usize| Some((list_len as u32, u32::try_from(list_len + added).ok()?));
        let (first_step, end_step) = place(layout.steps.len(), steps.len())?;
        let (first_tagged, end_tagged) = place(layout.tagged.len(), tagged.len())?;
        let (first_foreign, end_foreign) = place(layout.foreign.len(), foreign.len())?;
        layout.steps.append(&mut steps);
        layout.tagged.append(&mut tagged);
        layout.foreign.append(&mut foreign);
        let flexible = layout.flexible;
        let bound = self.is_bound(first_step, end_step);
        let layout = &mut self.layout;
        let first_segment = layout.segments.len() as u32;
        self.segments(first_step, end_step);
        let layout = &mut self.layout;
        let end_segment = layout.segments.len() as u32;
        layout.bodies[usize::from(index)] = Body {
            first_step,
            end_step,
            first_segment,
            end_segment,
            first_tagged,
            end_tagged,
            first_foreign,
            end_foreign,
            flexible,
            bound,
            min_size: size.saturating_add(u32::from(flexible)),
        };
        Some(index)
    }

    /// Gives a topic id the name of the field that it has replaced in this version.
    fn name_topic_id(&mut self, fields: &[FieldDefinition], steps: &[Step]) {
        let is_replaced = |definition: &&FieldDefinition| {
            entity(definition) == Some(Entity::Topic) && !definition.versions.contains(self.layout.version)
        };
        let Some(replaced) = fields.iter().find(is_replaced) else { return };
        for step in steps {
            let field = &mut self.layout.fields[usize::from(step.field)];
            if field.entity == Some(Entity::TopicId) {
                field.other_names.push(replaced.name.to_string().into());
            }
        }
    }

    /// Finds the name beside the value of a config. In CreateTopics, the name of a topic has the same slot.
    fn mark_config_name(&mut self, steps: &[Step]) {
        let fields = &mut self.layout.fields;
        if steps.iter().any(|step| fields[usize::from(step.field)].secrecy == Secrecy::IfConfigIs)
            && let Some(name) =
                steps.iter().find(|step| fields[usize::from(step.field)].slot == Some(Slot::ConfigName))
        {
            fields[usize::from(name.field)].secrecy = Secrecy::IfNoConfigName;
        }
    }

    /// Whether any of these steps reads a field that carries an embedded format or determines how one is
    /// read.
    fn is_bound(&self, first: u32, end: u32) -> bool {
        let layout = &self.layout;
        layout.steps[first as usize..end as usize].iter().any(|step| {
            let inner = match step.op {
                Op::Array => layout.arrays[usize::from(step.target)].element,
                _ => *step,
            };
            let within = inner.op == Op::Struct && layout.bodies[usize::from(inner.target)].bound;
            within || layout.fields[usize::from(step.field)].is_bound()
        })
    }

    /// Divides steps into segments.
    fn segments(&mut self, first: u32, end: u32) {
        let flags = Flags::HEADER.only_if(self.message.kind == MessageKind::Header);
        // Whether the next field of fixed size extends the last segment.
        let mut running = false;
        for index in first..end {
            let layout = &mut self.layout;
            let step = layout.steps[index as usize];
            // A bool may need a diagnostic, so it is checked individually.
            let is_bound = layout.fields[usize::from(step.field)].is_bound();
            let fixed = step.template(flags).filter(|_| step.op != Op::Bool && !is_bound);
            let Some(template) = fixed else {
                running = false;
                let segment = self.other_segment(index, step, flags);
                self.layout.segments.push(segment);
                continue;
            };
            if !running {
                let kind = SegmentKind::Run;
                layout.segments.push(segment(
                    kind,
                    index,
                    &step,
                    template.node_type(),
                    layout.templates.len(),
                ));
            }
            running = true;
            let Some(run) = layout.segments.last_mut() else { continue };
            layout.templates.push(template.moved(run.size as usize, LayoutId::BUILTIN));
            run.size += template.len();
            run.end_step = index + 1;
        }
    }

    /// Returns the segment of a field that is not part of a run.
    fn other_segment(&mut self, index: u32, step: Step, flags: Flags) -> Segment {
        let layout = &mut self.layout;
        let text = flags.union(Flags::COMPACT.only_if(step.compact));
        let node_type = |kind, flags| NodeType::new(kind, flags, step.field);
        let first_template = layout.templates.len();
        let new = |kind, node_type| segment(kind, index, &step, node_type, first_template);
        match step.op {
            _ if layout.fields[usize::from(step.field)].is_bound() => {
                new(SegmentKind::Field, node_type(Kind::Raw, Flags::empty()))
            }
            Op::Bool => new(SegmentKind::Bool, node_type(Kind::Bool, flags)),
            Op::String if layout.fields[usize::from(step.field)].is_error_text => {
                new(SegmentKind::ErrorText, node_type(Kind::String, text))
            }
            Op::String => new(SegmentKind::String, node_type(Kind::String, text)),
            Op::Bytes => new(SegmentKind::Bytes, node_type(Kind::Bytes, text)),
            Op::Array => {
                let ArrayLayout { element, min_size, template } = layout.arrays[usize::from(step.target)];
                let array = node_type(Kind::Array, Flags::empty());
                match (template, element.op) {
                    (Some(template), _) => {
                        layout.templates.push(template);
                        Segment { size: min_size, ..new(SegmentKind::FixedArray, array) }
                    }
                    // Structures without bytes would not bound the count.
                    (None, Op::Struct) if layout.bodies[usize::from(element.target)].min_size > 0 => {
                        let node_type = NodeType::new(Kind::Struct, Flags::ELEMENT, element.field);
                        layout.templates.push(Node::new(0, 0, 1, node_type));
                        let body = element.target;
                        Segment { size: min_size, body, ..new(SegmentKind::StructArray, array) }
                    }
                    _ => new(SegmentKind::Field, array),
                }
            }
            _ => new(SegmentKind::Field, node_type(Kind::Raw, Flags::empty())),
        }
    }

    fn step(&mut self, definition: &FieldDefinition) -> Option<Step> {
        let version = self.layout.version;
        let compact = match definition.flexible_versions {
            Some(versions) => versions.contains(version),
            None => self.layout.flexible,
        };
        let field = self.field(definition, definition.versions)?;
        let nullable = definition.nullable_versions.contains(version);
        let (op, target) = match &definition.field_type {
            FieldType::Array(element) => (Op::Array, self.array(definition, element, field, compact)?),
            FieldType::Struct(_) => (Op::Struct, self.body(self.message.struct_fields(definition)?)?),
            scalar => (scalar_op(scalar), 0),
        };
        // The presence marker of a nullable structure is an int8, but a uvarint in a tagged field.
        let compact = if op == Op::Struct { definition.tagged_versions.contains(version) } else { compact };
        Some(Step { op, compact, nullable, field, target })
    }

    fn array(
        &mut self,
        definition: &FieldDefinition,
        element: &FieldType,
        field_item: u16,
        compact: bool,
    ) -> Option<u16> {
        let type_name = type_word(element);
        let meaning = self.layout.fields[usize::from(field_item)].meaning;
        let mut field = Field::new(type_name.as_ref().into(), type_name, "".into()).with_meaning(meaning);
        field.entity = self.layout.fields[usize::from(field_item)].entity;
        let field = self.add_field(field)?;
        let (op, target) = match element {
            FieldType::Struct(_) => (Op::Struct, self.body(self.message.struct_fields(definition)?)?),
            scalar => (scalar_op(scalar), 0),
        };
        let element = Step { op, compact, nullable: false, field, target };
        let min_size = self.min_size(&element).max(1);
        let index = u16::try_from(self.layout.arrays.len()).ok()?;
        // As in runs, bools are checked individually.
        let template = element.template(Flags::ELEMENT).filter(|_| op != Op::Bool);
        self.layout.arrays.push(ArrayLayout { element, min_size, template });
        Some(index)
    }

    fn field(
        &mut self,
        definition: &FieldDefinition,
        versions: crate::protocol::schema::Versions,
    ) -> Option<u16> {
        let nullable = definition.nullable_versions.contains(self.layout.version);
        let type_name = match &definition.field_type {
            FieldType::String if nullable => Cow::Borrowed("nullable_string"),
            FieldType::Bytes if nullable => Cow::Borrowed("nullable_bytes"),
            other => type_word(other),
        };
        // Header fields are named in snake case, as in the protocol guide.
        let name = match self.message.kind {
            MessageKind::Header => snake_case(&definition.name).into(),
            _ => Arc::clone(&definition.name),
        };
        let message = &self.message.name;
        let mut field = Field::new(name, type_name, Arc::clone(&definition.about))
            .with_meaning(self.meanings.of_field(message, &definition.name, &definition.field_type));
        field.entity =
            entity(definition).or_else(|| match self.meanings.name_rule(message, &definition.name)? {
                NameRule { is: Some(Named::Group), .. } => Some(Entity::Group),
                NameRule { is: Some(Named::Topic), .. } => Some(Entity::Topic),
                rule => Some(Entity::Other(rule)),
            });
        let bindings = Bindings::get();
        field.role = bindings.role(message, &definition.name);
        field.other_names.extend(bindings.plain_names(&definition.name).iter().map(Into::into));
        field.slot = bindings.slot(message, &definition.name);
        field.format = bindings.format(message, &definition.name);
        field.secrecy = bindings.secrecy(message, &definition.name);
        field.is_error_text = bindings.is_error_text(&definition.name);
        field.flags_secrets = bindings.is_sensitive_flag(message, &definition.name);
        field.absence = self.meanings.absence(message, &definition.name, self.layout.version);
        field.versions = versions;
        field.map_key = definition.map_key;
        field.is_broker_id = definition.entity_type.as_deref() == Some("brokerId");
        field.is_transactional_id = definition.entity_type.as_deref() == Some("transactionalId");
        field.has_summary = self.message.has_own_docs;
        // In versions in which the field cannot be null, the default is that of its type.
        field.default = default::of_definition(definition).filter(|value| nullable || *value != Value::Null);
        self.add_field(field)
    }

    fn add_field(&mut self, field: Field) -> Option<u16> {
        let index =
            u16::try_from(self.layout.fields.len()).ok().filter(|index| usize::from(*index) < MAX_FIELDS)?;
        self.layout.fields.push(field);
        Some(index)
    }

    /// The minimum number of bytes that `step` reads.
    fn min_size(&self, step: &Step) -> u32 {
        match step.op {
            Op::String => {
                if step.compact {
                    1
                } else {
                    2
                }
            }
            Op::Bytes | Op::Records | Op::Array => {
                if step.compact {
                    1
                } else {
                    4
                }
            }
            Op::Struct if step.nullable => 1,
            Op::Struct => self.layout.bodies[usize::from(step.target)].min_size,
            other => other.fixed_size().map_or(0, |size| size as u32),
        }
    }
}

fn segment(
    kind: SegmentKind,
    index: u32,
    step: &Step,
    node_type: NodeType,
    first_template: usize,
) -> Segment {
    let (compact, nullable) = (step.compact, step.nullable);
    let (first_step, end_step, first_template) = (index, index + 1, first_template as u32);
    Segment { kind, compact, nullable, node_type, first_step, end_step, first_template, body: 0, size: 0 }
}

/// Returns the entity that a field names. Definitions have an entity type for names, but not for topic ids.
fn entity(definition: &FieldDefinition) -> Option<Entity> {
    match definition.entity_type.as_deref() {
        Some("topicName") => Some(Entity::Topic),
        Some("groupId") => Some(Entity::Group),
        _ if definition.field_type == FieldType::Uuid && definition.name.eq_ignore_ascii_case("TopicId") => {
            Some(Entity::TopicId)
        }
        _ => None,
    }
}

fn scalar_op(scalar: &FieldType) -> Op {
    match scalar {
        FieldType::Bool => Op::Bool,
        FieldType::Int8 => Op::Int8,
        FieldType::Int16 => Op::Int16,
        FieldType::Uint16 => Op::Uint16,
        FieldType::Int32 => Op::Int32,
        FieldType::Uint32 => Op::Uint32,
        FieldType::Int64 => Op::Int64,
        FieldType::Float64 => Op::Float64,
        FieldType::Uuid => Op::Uuid,
        FieldType::String => Op::String,
        FieldType::Bytes => Op::Bytes,
        FieldType::Records => Op::Records,
        FieldType::Struct(_) => Op::Struct,
        FieldType::Array(_) => Op::Array,
    }
}

/// Returns the notation of a type. Only those of structures and arrays are allocated.
fn type_word(field_type: &FieldType) -> Cow<'static, str> {
    match field_type.scalar_word() {
        Some(word) => Cow::Borrowed(word),
        None => Cow::Owned(field_type.to_string()),
    }
}

/// Converts `RequestApiKey` to `request_api_key`, as in Kafka's protocol guide.
pub(crate) fn snake_case(name: &str) -> String {
    let mut snake = String::with_capacity(name.len() + 4);
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::layout::Catalogue;
    use crate::protocol::schema::Direction;

    fn layout(api: &str, direction: Direction, version: i16) -> Layout {
        let catalogue = Catalogue::embedded();
        let definition = catalogue.message(catalogue.find_api(api).unwrap(), direction, version).unwrap();
        compile(definition.message(), version).unwrap()
    }

    #[test]
    fn a_layout_has_only_the_fields_of_its_version() {
        let names = |version| {
            let layout = layout("Metadata", Direction::Request, version);
            let steps = layout.steps_of(&layout.bodies[0]);
            steps
                .iter()
                .map(|step| layout.fields[usize::from(step.field)].name.to_string())
                .collect::<Vec<_>>()
        };
        assert_eq!(names(0), ["Topics"]);
        assert_eq!(names(4), ["Topics", "AllowAutoTopicCreation"]);
        assert_eq!(names(13), ["Topics", "AllowAutoTopicCreation", "IncludeTopicAuthorizedOperations"]);
    }

    #[test]
    fn nullability_and_compactness_are_those_of_the_version() {
        let topics = |version| {
            let layout = layout("Metadata", Direction::Request, version);
            layout.steps_of(&layout.bodies[0])[0]
        };
        assert_eq!((topics(0).nullable, topics(0).compact), (false, false));
        assert_eq!((topics(1).nullable, topics(9).compact), (true, true));
    }

    #[test]
    fn tags_of_other_versions_are_recognized() {
        let old = layout("Fetch", Direction::Request, 12);
        assert_eq!(
            old.tagged_of(&old.bodies[0]).iter().map(|definition| definition.tag).collect::<Vec<_>>(),
            [0]
        );
        let foreign = old.foreign_of(&old.bodies[0]);
        assert_eq!(foreign.len(), 1);
        let field = &old.fields[usize::from(foreign[0].field)];
        assert_eq!(
            (foreign[0].tag, &*field.name, field.versions.to_string().as_str()),
            (1, "ReplicaState", "15+")
        );
    }

    #[test]
    fn minimum_sizes_are_computed() {
        let layout = layout("DescribeTransactions", Direction::Response, 0);
        // ThrottleTimeMs, an empty array, no tagged fields.
        assert_eq!(layout.bodies[0].min_size, 4 + 1 + 1);
    }

    #[test]
    fn header_fields_are_in_snake_case() {
        assert_eq!(snake_case("RequestApiKey"), "request_api_key");
        assert_eq!(snake_case("ClientId"), "client_id");
    }
}
