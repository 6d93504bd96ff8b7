//! The clients that use a topic, a partition or a producer id.

use std::hash::Hash;

use super::cluster::{ClientKey, Cluster};
use super::rows::{Rows, account};
use crate::support::budget::{Budget, HeapSize, Table};

/// The number of clients, by client id and address. It is not known for the sum of several rows.
#[derive(Clone, Default, Debug)]
pub struct Users {
    /// The number of different clients.
    pub count: u64,
    /// The client id of the first one, or its address if it has none.
    pub first: Option<String>,
    last: ClientKey,
}

/// The clients of each row of a table, and whether their requests were captured.
pub(super) struct UserSets<K>(Table<(K, ClientKey), bool>);

impl<K: Copy + Hash + Eq + HeapSize> UserSets<K> {
    pub fn new(budget: &Budget) -> Self {
        UserSets(Table::new(account(budget)))
    }

    pub fn add(&mut self, users: &mut Users, row: K, client: ClientKey, has_request: bool) {
        if std::mem::replace(&mut users.last, client) != client {
            self.0.insert((row, client), has_request);
        }
    }

    /// Counts the clients of each row. `rename` is as for [`Rows::rename`].
    pub fn count<C>(
        &self,
        rows: &mut Rows<K, C>,
        users: impl Fn(&mut C) -> &mut Users,
        rename: impl Fn(&K) -> K,
        cluster: &Cluster,
    ) {
        // A client that is only known by its address can be any of the others.
        for named in [true, false] {
            for ((row, key), has_request) in self.0.iter() {
                let (renamed, client) = (rename(row), cluster.client(*key));
                if named == (*has_request || client.id.is_some())
                    && (renamed == *row || self.0.get(&(renamed, *key)).is_none())
                    && let Some(users) = rows.table.get_mut(&renamed).map(&users)
                    && (named || users.count == 0)
                {
                    users.count += 1;
                    users.first.get_or_insert_with(|| cluster.client_name(*key));
                }
            }
        }
    }
}
