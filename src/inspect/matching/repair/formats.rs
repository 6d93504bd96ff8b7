//! The formats of records as layouts, so that their fields get the same edits as those of a message.
//!
//! The decoder reads these formats with parsers of its own, and the definitions in `formats/` serve only the search.
//! Their `about` is what a hint calls a field, if not its name. What a definition cannot say is in [`Duty`], and in
//! [`Site::encoding`]: the numbers of a record are zigzag varints.

use std::sync::LazyLock;

use super::site::{Code, Site, SiteKind};
use crate::protocol::layout::compile::compile;
use crate::protocol::layout::compiled::{Op, Step};
use crate::protocol::layout::{Layout, builtin};
use crate::protocol::schema::read_message;

/// What a field says about other bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Duty {
    /// The number of bytes of the later fields of its structure.
    Length,
    BaseOffset,
    Magic,
    Checksum,
    /// The attributes of a batch or message, with the codec.
    Attributes,
    LastOffsetDelta,
    BaseTimestamp,
    MaxTimestamp,
    RecordCount,
    /// The place where the records begin. It has no bytes of its own.
    Records,
    /// The timestamp of a message, which only magic 1 has.
    Timestamp,
    /// The attributes of a record, which are always 0.
    Unused,
    TimestampDelta,
    OffsetDelta,
    Key,
    Value,
    /// The version before the fields of a payload.
    Version,
}

struct Format {
    layout: Layout,
    /// The duty of each field of the layout.
    duties: Vec<Option<Duty>>,
}

static BATCH: LazyLock<Format> = LazyLock::new(|| Format::new(include_str!("formats/RecordBatch.json")));
static MESSAGE: LazyLock<Format> = LazyLock::new(|| Format::new(include_str!("formats/Message.json")));
static RECORD: LazyLock<Format> = LazyLock::new(|| Format::new(include_str!("formats/Record.json")));

impl Format {
    fn new(text: &str) -> Format {
        let definition =
            read_message("format", text).expect("the formats are valid; every test of them reads them");
        let mut layout = compile(&definition, 0).expect("each format has version 0");
        layout.fields[0].doc = definition.about.clone();
        let mut duties = Vec::new();
        for field in &mut layout.fields {
            let duty = duty_of(&layout.name, &field.name);
            let is_time = matches!(duty, Some(Duty::BaseTimestamp | Duty::MaxTimestamp | Duty::Timestamp));
            field.meaning =
                if is_time { builtin::fields()[usize::from(builtin::BASE_TIMESTAMP)].meaning } else { None };
            duties.push(duty);
        }
        Format { layout, duties }
    }

    fn of(code: Code) -> Option<&'static Format> {
        match code {
            Code::Batch => Some(&BATCH),
            Code::Message => Some(&MESSAGE),
            Code::Record => Some(&RECORD),
            Code::Fields | Code::Payload => None,
        }
    }
}

fn duty_of(format: &str, field: &str) -> Option<Duty> {
    Some(match field {
        "batchLength" | "messageSize" | "length" => Duty::Length,
        "baseOffset" | "offset" => Duty::BaseOffset,
        "magic" => Duty::Magic,
        "crc" => Duty::Checksum,
        "attributes" if format == "Record" => Duty::Unused,
        "attributes" => Duty::Attributes,
        "lastOffsetDelta" => Duty::LastOffsetDelta,
        "baseTimestamp" => Duty::BaseTimestamp,
        "maxTimestamp" => Duty::MaxTimestamp,
        "recordCount" => Duty::RecordCount,
        "records" => Duty::Records,
        "timestamp" => Duty::Timestamp,
        "timestampDelta" => Duty::TimestampDelta,
        "offsetDelta" => Duty::OffsetDelta,
        "key" => Duty::Key,
        "value" => Duty::Value,
        _ => return None,
    })
}

/// The duty of a field in the layout of a format.
pub fn duty(code: Code, field: u16) -> Option<Duty> {
    Format::of(code)?.duties[usize::from(field)]
}

/// The site of a batch, a message or a record as an element of a sequence.
pub fn element(code: Code, depth: u16) -> Site<'static> {
    let layout = &Format::of(code).unwrap_or(&BATCH).layout;
    let step = Step { op: Op::Struct, compact: false, nullable: false, field: 0, target: 0 };
    Site { layout, field: 0, kind: SiteKind::Element(step), code, duty: None, depth }
}

/// The site of the version before the fields of a payload.
pub fn version(layout: &Layout, depth: u16) -> Site<'_> {
    let step = Step { op: Op::Int16, compact: false, nullable: false, field: 0, target: 0 };
    Site {
        layout,
        field: 0,
        kind: SiteKind::Field(step),
        code: Code::Payload,
        duty: Some(Duty::Version),
        depth,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::decode::fast::batch_header::NODES;
    use crate::protocol::layout::Kind;

    #[test]
    fn a_batch_has_the_fields_that_the_decoder_reads() {
        let layout = &BATCH.layout;
        let described = layout.steps_of(&layout.bodies[0]).iter().filter_map(|step| {
            Some((layout.fields[usize::from(step.field)].name.clone(), step.op.fixed_size()? as u32))
        });
        let decoded = NODES.iter().filter(|node| node.kind() != Kind::Bits);
        let decoded =
            decoded.map(|node| (builtin::fields()[usize::from(node.field())].name.clone(), node.len()));
        assert_eq!(Vec::from_iter(described), Vec::from_iter(decoded));
    }
}
