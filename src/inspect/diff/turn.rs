//! What the pairing of two conversations knows about a message.

use std::hash::{BuildHasher, Hash, Hasher};

use foldhash::quality::FixedState;

use super::Side;
use super::content::plain;
use super::per_run::has_per_run_value;
use crate::protocol::layout::{Kind, LayoutId, builtin};
use crate::protocol::schema::{Direction, Role};

/// A message of a conversation. Its digests leave out what differs between any two runs.
#[derive(Clone, Copy, Debug)]
pub struct Turn {
    pub(super) connection: u64,
    /// A digest of the client id.
    pub(super) client: u64,
    pub(super) direction: Direction,
    pub(super) api: Option<i16>,
    pub(super) version: Option<i16>,
    pub(super) correlation_id: Option<i32>,
    /// A digest of the values of the body.
    pub(super) content: u64,
    /// A digest of the keys and values of its records, if it has any.
    pub(super) records: Option<u64>,
    /// A digest of the topics, partitions and groups that it names.
    pub(super) subject: u64,
    pub(super) has_error: bool,
}

impl Turn {
    /// Describes a message. All frames of a file have the same connection and no client.
    pub fn of(side: Side<'_>, connection: u64, client_id: Option<&str>) -> Turn {
        let tree = side.tree;
        let [mut content, mut records, mut subject] = [(); 3].map(|()| FixedState::default().build_hasher());
        let (mut has_records, mut has_error) = (false, false);
        let body = tree.children(0).find(|child| tree.nodes[*child].kind() == Kind::Body).unwrap_or(0);
        for index in body..tree.end(body) {
            let node = &tree.nodes[index];
            let is_of_record = node.is_builtin(builtin::KEY) || node.is_builtin(builtin::VALUE);
            // Lengths and checksums follow from the rest, and an alignment must say nothing about a secret.
            let is_value = tree.is_leaf(index) && node.layout() != LayoutId::BUILTIN;
            if !(is_of_record || is_value) || node.is_secret() || has_per_run_value(side, index) {
                continue;
            }
            let (field, value) = (tree.field_of(node), plain(side, index));
            value.hash(&mut content);
            if is_of_record {
                has_records = true;
                value.hash(&mut records);
            } else if field.entity.is_some() || field.role == Some(Role::Partition) {
                value.hash(&mut subject);
            } else if field.is_error_code() && node.kind() == Kind::Int {
                has_error |= node.int(side.data) != 0;
            }
        }
        Turn {
            connection,
            client: FixedState::default().hash_one(client_id),
            direction: side.heading.direction,
            api: side.heading.api_key,
            version: side.heading.api_version,
            correlation_id: side.heading.correlation_id,
            content: content.finish(),
            records: has_records.then(|| records.finish()),
            subject: subject.finish(),
            has_error,
        }
    }
}
