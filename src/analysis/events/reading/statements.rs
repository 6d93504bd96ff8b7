//! From facts to the [`Statement`]s of an exchange.

use super::Reading;
use crate::analysis::events::fields::Fact;
use crate::analysis::events::scan::Value;
use crate::analysis::events::{Election, Replicas, Statement};

impl Reading<'_> {
    pub(super) fn statements(&mut self, all: &mut Vec<Statement>, fact: Fact, value: Value<'_>) {
        match fact {
            // Only this request has rows that its response continues.
            Fact::Partition if self.is_response && all.first().is_some_and(is_question) => {
                self.find(all, value, |row| row.partition);
                self.statement = self.row;
            }
            Fact::Partition => {}
            Fact::ElectionType if value.int() == 1 => self.election = Election::Unclean,
            Fact::ElectionType => {}
            Fact::ElectedPartition => {
                let partition = self.partition(value);
                self.push(
                    all,
                    Statement { partition, election: Some(self.election), ..Statement::default() },
                );
            }
            Fact::ReassignedPartition => {
                let partition = self.partition(value);
                let statement = Statement { partition, target: Some(Vec::new()), ..Statement::default() };
                self.statement = Some(self.push(all, statement));
            }
            Fact::AskedPartition => {
                let partition = self.partition(value);
                self.push(all, Statement { partition, is_asked_about: true, ..Statement::default() });
            }
            // Brokers send -1 for what they do not state.
            _ if value.int() < 0 && fact != Fact::EligibleReplicas => {}
            _ => {
                let place = match self.statement {
                    Some(place) => place,
                    None => self.push(all, Statement { partition: self.stated, ..Statement::default() }),
                };
                self.statement = Some(place);
                self.state(&mut all[place], fact, value);
            }
        }
    }

    pub(super) fn replicas(&mut self, replicas: &mut Replicas, fact: Fact, value: Value<'_>) {
        match fact {
            Fact::Leader => replicas.leader = value.natural(),
            Fact::LeaderEpoch => replicas.leader_epoch = value.natural(),
            Fact::AssignedReplica => _ = self.push(&mut replicas.all, value.int() as i32),
            Fact::InSyncReplica => _ = self.push(&mut replicas.in_sync, value.int() as i32),
            Fact::OfflineReplica => _ = self.push(&mut replicas.offline, value.int() as i32),
            _ => {}
        }
    }

    fn state(&mut self, statement: &mut Statement, fact: Fact, value: Value<'_>) {
        match fact {
            Fact::EligibleReplicas => statement.eligible = Some(Vec::new()),
            Fact::EligibleReplica => {
                _ = self.push(statement.eligible.get_or_insert_default(), value.int() as i32)
            }
            Fact::AddingReplica => _ = self.push(&mut statement.adding, value.int() as i32),
            Fact::RemovingReplica => _ = self.push(&mut statement.removing, value.int() as i32),
            Fact::TargetReplica => {
                _ = self.push(statement.target.get_or_insert_default(), value.int() as i32)
            }
            Fact::Recovery if value.int() == 1 => statement.election = Some(Election::Unclean),
            Fact::CurrentEpoch => statement.current_epoch = value.natural(),
            Fact::AskedEpoch => statement.asked_epoch = value.natural(),
            Fact::EndEpoch => statement.end_epoch = value.natural(),
            Fact::EndOffset => statement.end_offset = value.offset(),
            _ => self.replicas(&mut statement.replicas, fact, value),
        }
    }
}

fn is_question(statement: &Statement) -> bool {
    statement.asked_epoch.is_some()
}
