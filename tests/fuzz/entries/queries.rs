//! Parses text as an expression for `--where`, as a column, as `--fields`, and as the path of a field.
//! The place of an error must be in it.

use std::sync::LazyLock;

use kdissect::Message;
use kdissect::inspect::paths::Path;
use kdissect::query::expression::{Names, Query};
use kdissect::render::message::outline::Selection;

use super::CATALOGUE;

static MESSAGE: LazyLock<Message> =
    LazyLock::new(|| kdissect::dissect(include_bytes!("../../../samples/metadata_request_v12.bin")).unwrap());

pub fn check(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(input) else { return };
    if let Ok(selection) = text.parse::<Selection>() {
        assert!(selection.topics.iter().all(|topic| text.contains(topic)), "{text}");
    }
    assert!(text.contains(Path::parse(text).last_name()), "{text}");
    if let Some(field) = MESSAGE.field(text) {
        assert!(field.range().end <= MESSAGE.bytes().len(), "{text}");
    }
    let column = Names::new(&CATALOGUE).column(text, &mut Vec::new());
    for error in [Query::parse(text, &CATALOGUE).err(), column.err()].into_iter().flatten() {
        assert!(text.get(error.place.clone()).is_some(), "{text}: {error:?}");
    }
}
