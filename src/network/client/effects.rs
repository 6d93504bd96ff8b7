//! Whether a request can change a cluster. Any can, unless it is known not to.

use super::is_malformed;
use crate::protocol::api_keys::{FETCH, METADATA};
use crate::protocol::codec::{frame, primitive};
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::{Catalogue, Kind};
use crate::protocol::schema::Effect;
use crate::protocol::schema::definitions::embedded_api_name;
use crate::protocol::tree::{DiagnosticKind, Tree};

/// Says how the frame at the start of `bytes` can change a cluster; `None` if it cannot.
pub fn effect(catalogue: &Catalogue, bytes: &[u8]) -> Option<String> {
    // No broker acts on less than a header.
    let header = primitive::parsed(frame::request_header(bytes.get(4..)?))?;
    let Some(api) = catalogue.api(header.api_key) else {
        return Some(format!("API key {} is unknown, so the request may change the cluster", header.api_key));
    };
    let name = &*api.name;
    // A user's definitions can add an API, or give the key of a built-in one another meaning.
    if embedded_api_name(api.key) != Some(name) {
        return Some(format!("{name} is not a built-in API, so it may change the cluster"));
    }
    if Effect::of_key(api.key) != Effect::Reads {
        return Some(format!("{name} can change the cluster"));
    }
    if !matches!(api.key, METADATA | FETCH) {
        return None;
    }
    // A newer broker may know the version, whose fields are then probably those of the newest known one.
    let (mut known, mut tree) = (Frame::split(bytes).0.bytes.to_vec(), Tree::new());
    known.get_mut(6..8)?.copy_from_slice(&header.api_version.min(api.versions.high()).to_be_bytes());
    let (frame, mut decoder) = (Frame { bytes: &known, sized: true }, Decoder::new(catalogue));
    decoder.request(frame, &mut tree);
    // Kafka reads on after some faults, such as a length of -2, and then finds fields that the tree lacks.
    if is_malformed(&tree) || decoder.next_section(frame, &mut tree) {
        return Some(format!("this {name} request cannot be fully decoded, so it may change the cluster"));
    }
    // Kafka takes the last of two equal tags. Tags that are out of order can hide such a pair.
    if tree.diagnostics.iter().any(|found| matches!(found.kind, DiagnosticKind::TagOrder { .. })) {
        return Some(format!(
            "this {name} request has duplicate or out-of-order tags, so it may change the cluster"
        ));
    }
    let field = |path| tree.find(path).map(|index| tree.nodes[index]);
    let number = |path| {
        let node = field(path).filter(|node| matches!(node.kind(), Kind::Int | Kind::Bool));
        node.map(|node| node.int(&known[..]))
    };
    if api.key == FETCH {
        let replica =
            number("ReplicaId").or_else(|| number("ReplicaState.ReplicaId")).filter(|id| *id >= 0)?;
        return Some(format!(
            "a Fetch request with ReplicaId {replica} acts as a follower, and can move the high watermark"
        ));
    }
    let may_create = field("Topics[0]").is_some() && number("AllowAutoTopicCreation") != Some(0);
    may_create.then(|| {
        "Metadata can create the topics that it names, unless AllowAutoTopicCreation is false".to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::schema::Definitions;

    /// A request of version 0 with an empty body.
    fn request(key: i16) -> Vec<u8> {
        [&[0, 0, 0, 10][..], &key.to_be_bytes(), &[0, 0, 0, 0, 0, 7, 0xff, 0xff]].concat()
    }

    /// `docs/frames.md` lists these APIs for users.
    #[test]
    fn only_the_documented_apis_count_as_reading() {
        let others = [
            "ApiVersions",
            "Fetch",
            "FetchSnapshot",
            "FindCoordinator",
            "Metadata",
            "OffsetFetch",
            "OffsetForLeaderEpoch",
            "ReadShareGroupStateSummary",
            "SaslHandshake",
        ];
        for api in Definitions::embedded().apis() {
            let name = api.name.as_str();
            let is_documented =
                name.contains("Describe") || name.starts_with("List") || others.contains(&name);
            assert_eq!(Effect::of_key(api.key) == Effect::Reads, is_documented, "{name}");
        }
    }

    #[test]
    fn an_api_of_a_users_definitions_may_change_the_cluster() {
        let effect_of = |key: i16, name: &str| {
            let text = format!(
                r#"{{ "apiKey": {key}, "type": "request", "name": "{name}Request", "validVersions": "0",
                "flexibleVersions": "none", "fields": [] }}"#
            );
            let mut definitions = Definitions::embedded();
            definitions.overlay(&[(format!("{name}Request.json"), text)]).unwrap();
            effect(&Catalogue::from(definitions), &request(key))
        };
        // A new key, the key of DeleteTopics, and that of ListGroups.
        for (key, name) in
            [(1000, "DescribeWidgets"), (1000, "ListGroups"), (20, "ListGroups"), (16, "Pulse")]
        {
            let expected = format!("{name} is not a built-in API, so it may change the cluster");
            assert_eq!(effect_of(key, name), Some(expected));
        }
        // The definitions of another release repeat the built-in APIs.
        assert_eq!(effect_of(16, "ListGroups"), None);
        assert_eq!(effect_of(20, "DeleteTopics").as_deref(), Some("DeleteTopics can change the cluster"));
    }
}
