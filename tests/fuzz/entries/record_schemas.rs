//! Interprets the bytes before the first zero as a schema, and those after it as a record with a value of that
//! schema. The leaves must cover the record, and its JSON must be written.

use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::layout::record_schemas::{GivenSchema, RecordSchema, RecordSchemas};
use kdissect::protocol::schema::Payload;
use kdissect::protocol::tree::Tree;
use kdissect::render::View;
use kdissect::render::message::json::write_json;
use kdissect::support::text_file;

pub fn check(input: &[u8]) {
    let mut parts = input.splitn(2, |byte| *byte == 0);
    let text = text_file::decode_lossy(parts.next().unwrap_or_default()).unwrap_or_default();
    assert_eq!(text_file::json(&text).chars().count(), text.chars().count());
    let (Ok(schema), Some(record)) = (RecordSchema::parse(&text), parts.next()) else { return };
    let mut catalogue = Catalogue::embedded();
    let given = GivenSchema { topic: None, is_key: false, schema };
    catalogue.set_record_schemas(RecordSchemas::default().with_given(vec![given]));
    let (mut tree, mut decoder) = (Tree::new(), Decoder::new(&catalogue));
    decoder.limits.decompressed = super::MAX_DECOMPRESSED;
    let heading = decoder.payload(record, &Payload::named("record", &catalogue).unwrap(), &mut tree);
    tree.check_tiling(record.len()).unwrap();
    let view = View::new(&tree, Frame::unsized_bytes(record), &heading, &catalogue);
    write_json(&mut Vec::new(), view, &[]).unwrap();
}
