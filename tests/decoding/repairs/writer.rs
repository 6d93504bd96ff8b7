//! An encoder of the fields of any message, in which bugs can be switched on. They are of the kinds that people make.

use fastrand::Rng;
use kdissect::inspect::matching::repair::Message;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::from_tree::struct_from_tree;
use kdissect::protocol::layout::compiled::{Body, Op, Step};
use kdissect::protocol::layout::value::{Struct, TaggedValue, Value};
use kdissect::protocol::layout::{Kind, Layout};
use kdissect::protocol::tree::Tree;

use super::sender::{int, uvarint};
use crate::common;

/// A bug in the code that writes a message. The numbers are those of fields of the body.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bug {
    NoHeaderTags,
    ExtraHeaderTags,
    NoElementTags,
    NoFinalTags,
    WideElementTags,
    CountsWithoutOne,
    StringsWithoutOne,
    /// Compact instead of fixed, or the reverse.
    OtherCounts,
    OtherStrings,
    NullStructAsZero,
    ThrottleTimeLast,
    TrailingZeros(usize),
    /// The field is left out wherever it has its default, so no value is lost.
    Forgotten(u16),
    Wider(u16),
    CountTooLarge(u16),
    CountTooSmall(u16),
    NoCount(u16),
    ZerosBefore(u16),
    SizeUnset,
    SizeWithItself,
    FramedTwice,
}

/// The values of a message.
pub struct Values<'l> {
    pub header_layout: &'l Layout,
    pub header: Struct,
    pub layout: &'l Layout,
    pub body: Struct,
}

impl Bug {
    /// A bug that may or may not show in a message with this layout.
    pub fn random(rng: &mut Rng, layout: &Layout) -> Bug {
        let field = rng.choice(&layout.steps).map_or(0, |step| step.field);
        match rng.u8(..20) {
            0 => Bug::NoHeaderTags,
            1 => Bug::ExtraHeaderTags,
            2 => Bug::NoElementTags,
            3 => Bug::NoFinalTags,
            4 => Bug::WideElementTags,
            5 => Bug::CountsWithoutOne,
            6 => Bug::StringsWithoutOne,
            7 => Bug::OtherCounts,
            8 => Bug::OtherStrings,
            9 => Bug::NullStructAsZero,
            10 => Bug::ThrottleTimeLast,
            11 => Bug::TrailingZeros(rng.usize(1..6)),
            12 => Bug::Forgotten(field),
            13 => Bug::Wider(field),
            14 => Bug::CountTooLarge(field),
            15 => Bug::NoCount(field),
            16 => Bug::ZerosBefore(field),
            17 => Bug::SizeUnset,
            18 => Bug::SizeWithItself,
            _ => Bug::FramedTwice,
        }
    }
}

impl Values<'_> {
    /// Those of a valid frame.
    pub fn of(message: Message, frame: &[u8]) -> Option<Values<'static>> {
        let catalogue = common::catalogue();
        let (header_layout, layout) = catalogue.message_layout(message.0, message.1, message.2)?;
        let mut tree = Tree::new();
        common::decode(&mut Decoder::new(catalogue), message, frame, &mut tree);
        let part = |kind, layout| {
            let node = tree.children(0).find(|child| tree.nodes[*child].kind() == kind)?;
            struct_from_tree(&tree, frame, node, layout, &layout.bodies[0])
        };
        Some(Values {
            header_layout,
            header: part(Kind::Header, header_layout)?,
            layout,
            body: part(Kind::Body, layout)?,
        })
    }

    /// The frame, as a sender with these bugs writes it.
    pub fn frame(&self, bugs: &[Bug]) -> Vec<u8> {
        let has = |bug| bugs.contains(&bug);
        let mut header = Writer { layout: self.header_layout, bugs: &[], bytes: Vec::new() };
        header.structure(&self.header_layout.bodies[0], &self.header, true);
        let mut header = header.bytes;
        if self.header_layout.flexible && has(Bug::NoHeaderTags) {
            header.pop();
        } else if !self.header_layout.flexible && has(Bug::ExtraHeaderTags) {
            header.push(0);
        }
        let mut body = Writer { layout: self.layout, bugs, bytes: Vec::new() };
        body.structure(&self.layout.bodies[0], &self.body, true);
        let mut content = [&header[..], &body.bytes].concat();
        for bug in bugs {
            if let Bug::TrailingZeros(count) = bug {
                content.resize(content.len() + count, 0);
            }
        }
        if has(Bug::FramedTwice) {
            content = [header, int(4, content.len() as i64), content].concat();
        }
        let size = content.len() as i64 + if has(Bug::SizeWithItself) { 4 } else { 0 };
        [int(4, if has(Bug::SizeUnset) { 0 } else { size }), content].concat()
    }
}

struct Writer<'w> {
    layout: &'w Layout,
    bugs: &'w [Bug],
    bytes: Vec<u8>,
}

impl Writer<'_> {
    fn has(&self, bug: Bug) -> bool {
        self.bugs.contains(&bug)
    }

    fn structure(&mut self, body: &Body, values: &Struct, is_root: bool) {
        let layout = self.layout;
        let mut fields = Vec::from_iter(layout.steps_of(body).iter().zip(&values.fields));
        let is_throttle_time =
            |step: &Step| &*layout.fields[usize::from(step.field)].name == "ThrottleTimeMs";
        if self.has(Bug::ThrottleTimeLast) && fields.first().is_some_and(|(step, _)| is_throttle_time(step)) {
            fields.rotate_left(1);
        }
        for (step, value) in fields {
            if self.has(Bug::ZerosBefore(step.field)) {
                self.bytes.extend([0, 0]);
            }
            let is_default = *value == kdissect::protocol::layout::default::value(layout, step);
            if !(is_default && self.has(Bug::Forgotten(step.field))) {
                self.value(step, value);
            }
        }
        if !body.flexible {
            return;
        }
        if values.tagged.is_empty() {
            let size = match is_root {
                true if self.has(Bug::NoFinalTags) => 0,
                false if self.has(Bug::NoElementTags) => 0,
                false if self.has(Bug::WideElementTags) => 2,
                _ => 1,
            };
            return self.bytes.extend(vec![0; size]);
        }
        self.bytes.extend(uvarint(values.tagged.len() as u64));
        for (tag, value) in &values.tagged {
            let mut inner = Writer { bytes: Vec::new(), ..*self };
            match (value, layout.tagged_of(body).iter().find(|known| known.tag == *tag)) {
                (TaggedValue::Known(value), Some(known)) => inner.value(&known.step, value),
                _ => panic!("realistic messages have no unknown tags"),
            }
            self.bytes
                .extend([uvarint((*tag).into()), uvarint(inner.bytes.len() as u64), inner.bytes].concat());
        }
    }

    fn value(&mut self, step: &Step, value: &Value) {
        match value {
            Value::Null if step.op == Op::Struct => {
                self.bytes.push(if step.compact || self.has(Bug::NullStructAsZero) { 0 } else { 0xff });
            }
            Value::Null => self.length(step, -1),
            Value::Bool(flag) => self.bytes.push((*flag).into()),
            Value::Int(number) => {
                let size = match step.op {
                    Op::Int8 => 1,
                    Op::Int16 | Op::Uint16 => 2,
                    Op::Int32 | Op::Uint32 => 4,
                    _ => 8,
                };
                self.bytes.extend(int(
                    if self.has(Bug::Wider(step.field)) { 8.min(size * 2) } else { size },
                    *number,
                ));
            }
            Value::Float(number) => self.bytes.extend(number.to_be_bytes()),
            Value::Uuid(uuid) => self.bytes.extend(uuid),
            Value::Bytes(content) => {
                self.length(step, content.len() as i64);
                self.bytes.extend(content);
            }
            Value::Array(elements) => {
                if !self.has(Bug::NoCount(step.field)) {
                    self.length(
                        step,
                        elements.len() as i64 + i64::from(self.has(Bug::CountTooLarge(step.field)))
                            - i64::from(self.has(Bug::CountTooSmall(step.field))),
                    );
                }
                let element = self.layout.arrays[usize::from(step.target)].element;
                elements.iter().for_each(|value| self.value(&element, value));
            }
            Value::Struct(values) => {
                if step.nullable {
                    self.bytes.push(1);
                }
                self.structure(&self.layout.bodies[usize::from(step.target)], values, false);
            }
        }
    }

    fn length(&mut self, step: &Step, length: i64) {
        let (size, is_other, is_without_one) = match step.op {
            Op::String => (2, self.has(Bug::OtherStrings), self.has(Bug::StringsWithoutOne)),
            Op::Array => (4, self.has(Bug::OtherCounts), self.has(Bug::CountsWithoutOne)),
            _ => (4, false, false),
        };
        if step.compact == is_other {
            return self.bytes.extend(int(size, length));
        }
        let stated = if is_without_one && step.compact { length.max(0) } else { length + 1 };
        self.bytes.extend(uvarint(stated as u64));
    }
}
