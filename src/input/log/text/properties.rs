//! Files with a name and a value on each line: `partition.metadata`, and `meta.properties` in the format of
//! Java properties.

use super::{Leaf, Lines, Value, lines, shown};

/// A known name, whether its value is a number, and its documentation.
type Known = (&'static str, bool, &'static str);

/// The notation of the lines.
pub(super) struct Format {
    separators: &'static [char],
    known: &'static [Known],
    expected: &'static str,
}

/// `partition.metadata`.
pub(super) const PARTITION: Format = Format {
    separators: &[':'],
    known: &[
        ("version", true, "version of the file's format"),
        ("topic_id", false, "id of the topic; changes if the topic is deleted and recreated"),
    ],
    expected: "expected a name and a value, as in \"version: 0\"",
};

/// `meta.properties`.
pub(super) const META: Format = Format {
    separators: &['=', ':'],
    known: &[
        ("version", true, "version of the file's format: 1 with KRaft, 0 with ZooKeeper"),
        ("cluster.id", false, "id of the cluster that the folder belongs to"),
        ("node.id", true, "id of the node that the folder belongs to"),
        ("broker.id", true, "id of the broker that the folder belongs to, in version 0"),
        ("directory.id", false, "id of the folder among those of the node"),
    ],
    expected: "expected a name and a value, as in \"node.id=1\"",
};

pub(super) fn read(out: &mut Lines, bytes: &[u8], format: &Format) {
    for (place, text) in lines(bytes) {
        if let Some(comment) = text.filter(|text| text.starts_with(['#', '!']) || text.trim().is_empty()) {
            let value = Value::Comment(comment.to_owned());
            out.leaf(Leaf { place, name: String::new(), value, doc: "" });
            continue;
        }
        let Some((name, value)) = text.and_then(|text| text.split_once(format.separators)) else {
            out.wrong(place.start, format!("{}; found {}", format.expected, shown(text)));
            out.undecoded(place);
            continue;
        };
        let (name, value) = (name.trim(), value.trim());
        let known = format.known.iter().find(|(known, ..)| *known == name);
        let number = value.parse().ok().filter(|_| known.is_none_or(|(_, is_number, _)| *is_number));
        if let (Some((name, true, _)), None) = (known, number) {
            out.wrong(place.start, format!("expected a number for {name}, found {}", shown(Some(value))));
        }
        let value = number.map_or_else(|| Value::Text(value.to_owned()), Value::Int);
        let doc = known.map_or("", |(.., doc)| doc);
        out.leaf(Leaf { place, name: name.to_owned(), value, doc });
    }
    if out.leaves().all(|leaf| leaf.name != "version") {
        out.wrong(bytes.len(), "missing line with the version");
    }
}
