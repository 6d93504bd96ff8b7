//! From labels to keys, with what is known by now.

use crate::analysis::cluster::{Cluster, ClusterKey, NameOfId, Placement, TopicKey};
use crate::analysis::events::Exchange;
use crate::analysis::events::labels::{Labels, LastKey, Slot, Spelling};
use crate::capture::Endpoint;
use crate::protocol::api_keys::{
    API_VERSIONS, DESCRIBE_CLUSTER, METADATA, SASL_AUTHENTICATE, SASL_HANDSHAKE,
};
use crate::support::budget::Table;

/// The APIs by which a client finds a cluster. Nothing in it is mixed up if they are counted for another one.
const BOOTSTRAP: [i16; 5] = [API_VERSIONS, SASL_HANDSHAKE, SASL_AUTHENTICATE, METADATA, DESCRIBE_CLUSTER];

/// Gives an exchange its cluster, and replaces its labels by the keys in that cluster.
pub(super) fn give_keys(
    exchange: &mut Exchange,
    placement: Placement,
    labels: &mut Labels,
    cluster: &mut Cluster,
) {
    let scope = cluster.clusters.serve(placement, BOOTSTRAP.contains(&exchange.api));
    exchange.cluster = scope;
    let server = exchange.broker;
    exchange.visit_slots(&mut |slot| match slot {
        Slot::Topic(topic) => *topic = topic_key(*topic, scope, Some(server), labels, cluster),
        Slot::Group(group) => {
            let new = |name: &str| cluster.group_named(scope, name);
            *group = key_of_name(&mut labels.groups, group.0, scope, new);
        }
        Slot::Transaction(id) => {
            let new = |name: &str| cluster.transaction_named(scope, name);
            *id = key_of_name(&mut labels.transactions, id.0, scope, new);
        }
    });
}

/// Passes on the new name of a topic id, if that has a key already.
pub(super) fn rename(id: TopicKey, labels: &mut Labels, cluster: &mut Cluster) {
    if let Some((scope, _)) = labels.topic_mut(id).last_key.take() {
        topic_key(id, scope, None, labels, cluster);
    }
}

fn topic_key(
    label: TopicKey,
    scope: ClusterKey,
    server: Option<Endpoint>,
    labels: &mut Labels,
    cluster: &mut Cluster,
) -> TopicKey {
    let Some((spelling, topic)) = labels.topic(label) else { return TopicKey::OTHERS };
    if let Some((last_scope, key)) = topic.last_key
        && last_scope == scope
    {
        return key;
    }
    let key = match spelling {
        Spelling::Name(name) => cluster.topic_named(scope, name),
        Spelling::Id(id) => {
            let name = match topic.name.and_then(|name| labels.topic(name)) {
                Some((Spelling::Name(name), _)) => Some(NameOfId { name, is_inferred: topic.is_inferred }),
                _ => None,
            };
            cluster.topic_with_id(scope, *id, name)
        }
    };
    let topic = labels.topic_mut(label);
    topic.last_key = Some((scope, key));
    topic.first_server = topic.first_server.or(server);
    key
}

/// The key of a group or a transactional id. The default is that for all without a label.
fn key_of_name<Key: Copy + Default>(
    names: &mut Table<String, LastKey<Key>>,
    label: u32,
    scope: ClusterKey,
    look_up: impl FnOnce(&str) -> Key,
) -> Key {
    let index = label as usize;
    if index >= names.len() {
        return Key::default();
    }
    let key = match names.at(index) {
        (_, Some((last_scope, key))) if *last_scope == scope => return *key,
        (name, _) => look_up(name),
    };
    *names.at_mut(index) = Some((scope, key));
    key
}
