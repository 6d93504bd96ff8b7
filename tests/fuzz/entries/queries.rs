//! Parses text as an expression for `--where`, as a column, and as `--fields`. The place of an error must be in it.

use kdissect::questions::query::{Names, Query};
use kdissect::render::message::outline::Selection;

use super::CATALOGUE;

pub fn check(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(input) else { return };
    if let Ok(selection) = text.parse::<Selection>() {
        assert!(selection.topics.iter().all(|topic| text.contains(topic)), "{text}");
    }
    let column = Names::new(&CATALOGUE).column(text, &mut Vec::new());
    for error in [Query::parse(text, &CATALOGUE).err(), column.err()].into_iter().flatten() {
        assert!(text.get(error.place.clone()).is_some(), "{text}: {error:?}");
    }
}
