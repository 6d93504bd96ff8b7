//! Consumer stops fetching one of its partitions.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "partition-paused",
    severity: Warning,
    title: "Consumer stops fetching a partition",
    when: when! {
        any_of: [
            "A member stops fetching one of its partitions for 10 s while at least 10 records wait there. \
             It has committed everything it received, and keeps fetching other partitions.",
        ],
        severity: "Always a warning.",
    },
    why: "The partition's records are not processed, and no other member takes over.",
    action: "Check whether the application pauses the partition and never resumes it, or drops it from a \
             manual assignment.",
    reference: "Kafka documentation, consumption flow control",
    explains: &[(Link::Partition, &[Id::GrowingLag])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger]).and_fields("BaseOffset,HighWatermark,FetchOffset"),
};

const RECORDS: u64 = 10;
const PAUSED: Duration = Duration::from_secs(10);

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cluster, ledger, .. } = *report;
    let mut paused = Vec::new();
    for found in report.readings() {
        let Some(group) = found.reader.group().and_then(|key| cluster.group(key)) else { continue };
        let mut latest = foldhash::HashMap::default();
        for (account, ()) in &found.parts {
            let time = latest.entry(account.connection).or_insert(None);
            *time = account.last.time.max(*time);
        }

        for (account, ()) in found.parts {
            let since = ledger.neglected_since(account);
            let until = latest[&account.connection];
            if elapsed(since, until).is_some_and(|pause| pause >= PAUSED)
                && account.committed == account.position
                && ledger.left(account) >= Some(RECORDS)
                && cluster.coverage().is_complete(account.client, account.last.time, until)
                && group.may_assign(account.partition, account.client)
            {
                let mut evidence = Evidence::of(account.last);
                evidence.extend_to(until);
                paused.push((account.key, (), evidence));
            }
        }
    }
    for ((), found) in report.imbalances(paused) {
        let left = found.sum(|account, _| ledger.left(account).unwrap_or(0));
        let names = listed(found.parts.iter().map(|(account, _)| cluster.partition_name(account.partition)));
        let detail = format!("Stopped fetching {names}, with {left} offsets not fetched yet.");
        report
            .add_imbalance(&KIND, &found, &found.evidence(Evidence::clone), detail)
            .and("The consumer kept receiving other partitions on the same connection.")
            .fact("offsets", left as i64)
            .standing();
    }
}
