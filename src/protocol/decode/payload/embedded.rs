//! The layouts that the decoder would use for a payload, for code that reads its fields in another way.

use super::reading::{Known, Reading, recognize};
use super::{Context, topics};
use crate::protocol::decode::cursor::{Cursor, Scope};
use crate::protocol::layout::{Catalogue, Layout, builtin};
use crate::protocol::schema::{Form, Format, Payload, Topic};
use crate::protocol::tree::Tree;

/// Where a payload is.
#[derive(Clone, Copy)]
pub(crate) enum Source<'s> {
    /// In a field with this format, after fields with these values.
    Field(&'s Format, Context<'s>),
    /// In the key of a record.
    Key(Topic),
    /// In the value of a record.
    Value { topic: Topic, key: &'s [u8] },
    /// It is given alone.
    Alone(&'s Payload),
}

/// The structure of a payload.
#[derive(Clone, Copy)]
pub(crate) enum Embedded<'c> {
    /// An int16 with the version of this layout, then its fields.
    Versioned(&'c Layout),
    /// This many bytes that select the layouts, then their fields.
    Fields { prefix: usize, header: Option<&'c Layout>, body: &'c Layout },
}

/// Returns the structure of a payload, unless it has no definition.
pub(crate) fn embedded<'c>(
    catalogue: &'c Catalogue,
    source: Source<'_>,
    content: &[u8],
) -> Option<Embedded<'c>> {
    // Recognition adds the layouts to a tree.
    let mut tree = Tree::new();
    let scope = Scope { catalogue: Some(catalogue), ..Scope::FIELDS };
    let cursor = &mut Cursor::new(content, 0, &scope, &mut tree);
    let reading = match source {
        Source::Field(format, context) => recognize(format, content, &context, cursor)?,
        Source::Key(Topic::ConnectConfigs) | Source::Value { topic: Topic::ConnectConfigs, .. } => {
            return None;
        }
        Source::Key(topic) => topics::key(topic, content, cursor)?.0,
        Source::Value { topic, key } => {
            let record = topics::key(topic, key, cursor).and_then(|(_, record)| record);
            topics::value(topic, record, content, cursor)?
        }
        Source::Alone(payload) => match payload.form {
            Form::SaslToken | Form::Metrics | Form::Records | Form::Record => return None,
            _ => payload.reading(cursor)?,
        },
    };
    let layout =
        |(layout, _): Known<'_>| catalogue.layout(&layout.name, layout.version).map(|found| &**found);
    let fields = |prefix, header, body| Some(Embedded::Fields { prefix, header, body: layout(body)? });
    match reading {
        Reading::Prefixed { field: builtin::PAYLOAD_VERSION, known }
        | Reading::Unfit { newest: known, .. } => layout(known).map(Embedded::Versioned),
        Reading::Prefixed { known, .. } => fields(2, None, known),
        Reading::Plain(known) => fields(0, None, known),
        Reading::Metadata { known, .. } => {
            let (_, _, rest) = topics::metadata_numbers(content)?;
            fields(content.len() - rest.len(), None, known?)
        }
        Reading::Message { header, body } => fields(0, Some(layout(header)?), body),
        Reading::Unknown { .. } | Reading::Sasl | Reading::Metrics(_) => None,
    }
}
