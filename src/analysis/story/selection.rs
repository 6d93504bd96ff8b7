//! Messages of a transactional id or a producer id.

use super::subjects::TRANSACTION_KEY;
use crate::analysis::cluster::{Cluster, GroupKey, TransactionKey};
use crate::analysis::events::{Details, Exchange, Producer, TransactionStep};

/// Selects messages by producer. Without any ids, all are selected.
#[derive(Clone, Default, Debug)]
pub struct Selection {
    /// Transactional ids.
    pub transactional_ids: Vec<String>,
    /// Producer ids.
    pub producer_ids: Vec<i64>,
    /// Whether the beginning and the end of connections are part of the story.
    pub connections: bool,
    /// The groups of the filter. If there is only one, sentences need not name it.
    pub groups: Vec<String>,
    /// The topics of the filter. Others in the same messages are left out.
    pub topics: Vec<String>,
    /// Whether failed connections of any host are told, and not only those of the clients in the story.
    pub all_failures: bool,
}

impl Selection {
    /// Whether the filter names a group.
    pub(super) fn has_group(&self, group: GroupKey, cluster: &Cluster) -> bool {
        cluster.is_group_among(&self.groups, group)
    }

    /// Whether the filter names a group, or none at all.
    pub(super) fn wants_group(&self, group: GroupKey, cluster: &Cluster) -> bool {
        self.groups.is_empty() || self.has_group(group, cluster)
    }

    /// Whether only the messages of some producers are selected.
    pub(super) fn is_by_producer(&self) -> bool {
        !(self.transactional_ids.is_empty() && self.producer_ids.is_empty())
    }

    pub(super) fn wants(&self, exchange: &Exchange, cluster: &Cluster) -> bool {
        let is_own =
            self.wants_producer(exchange, exchange.transactional_id, exchange.details.producer(), cluster);
        let is_named = match &exchange.details {
            Details::Transaction(steps) => steps.iter().any(|step| self.wants_step(exchange, step, cluster)),
            Details::Coordinators(all) => all
                .iter()
                .any(|one| one.key_type == TRANSACTION_KEY && self.transactional_ids.contains(&one.key)),
            _ => false,
        };
        exchange.is_selected() && (is_own || is_named)
    }

    pub(super) fn wants_step(&self, exchange: &Exchange, step: &TransactionStep, cluster: &Cluster) -> bool {
        self.wants_producer(exchange, step.on_behalf_of, step.producer, cluster)
    }

    fn wants_producer(
        &self,
        exchange: &Exchange,
        id: Option<TransactionKey>,
        producer: Option<Producer>,
        cluster: &Cluster,
    ) -> bool {
        let ids = [id, producer.and_then(|producer| cluster.transaction_of(exchange.cluster, producer.id))];
        let is_wanted = |key| cluster.is_transaction_among(&self.transactional_ids, key);
        !self.is_by_producer()
            || producer.is_some_and(|producer| self.producer_ids.contains(&producer.id))
            || ids.into_iter().flatten().any(is_wanted)
    }
}
