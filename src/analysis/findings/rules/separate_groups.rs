//! Instances of one application read in groups of their own.

use std::collections::BTreeMap;

use super::prelude::*;
use crate::analysis::names::stem;

pub(super) static KIND: Kind = Kind {
    id: "separate-groups",
    severity: Info,
    title: "Similarly named groups consume the same records",
    when: when! {
        any_of: [
            "Two groups fetch the same records (10 or more). Their names differ only in a number or a \
             random part.",
        ],
        severity: "Always info.",
    },
    why: "Every group receives all records, so instances in separate groups duplicate the work.",
    action: "Use one fixed group.id per application. Changing the id skips or repeats records. Different \
             applications that share an id lose records to each other.",
    reference: "Kafka documentation, group.id",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger]).and_fields("BaseOffset,HighWatermark,FetchOffset"),
};

const RECORDS: u64 = 10;

pub(super) fn report(report: &mut Report<'_>) {
    let cluster = report.cluster;
    let mut families: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for found in report.readings() {
        if let Some(name) = found.reader.group().map(|group| cluster.group_name(group)) {
            families.entry((found.topic, stem(name))).or_default().push((name, found));
        }
    }
    for family in families.values() {
        let [(_, first), (_, second), ..] = &family[..] else { continue };
        let both = second.sum(|account, ()| {
            let other = first.parts.binary_search_by_key(&account.partition, |(other, ())| other.partition);
            other.map_or(0, |index| {
                account
                    .passed
                    .ranges()
                    .iter()
                    .map(|range| first.parts[index].0.passed.count_within(range.clone()))
                    .sum()
            })
        });
        if let Some(start) = second.parts[0].0.start
            && both >= RECORDS
        {
            let names = listed(family.iter().map(|(name, _)| name));
            let detail = format!(
                "Fetched {both} offsets of {} that another group also fetched.",
                second.place(cluster)
            );
            let last_fetch = second.parts.iter().filter_map(|(account, ())| account.last.time).max();
            report
                .add_imbalance(&KIND, second, &Evidence::of_move(&start), detail)
                .confirmed_at(last_fetch)
                .and(format!("The groups have similar names: {names}."))
                .infer("Each instance or run of one application generates its own group id.");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn different_applications_have_different_groups() {
        let found = |groups: [&str; 2]| {
            let talk = checked().repeat(2, 0, |talk, run| {
                talk.group(
                    50000 + run,
                    ("OffsetFetch", 5),
                    &[text("GroupId", groups[usize::from(run)]), text("Topics.Name", "orders")],
                    &[text("Topics.Name", "orders")],
                );
                talk.fetch(0, 30, 30, &[]);
                talk.close(50100, true);
                talk.client_host += 1;
            });
            talk.found()
        };
        assert_eq!(found(["mail-7f3a", "mail-c012"]), [("separate-groups", 1)]);
        assert_eq!(found(["mail", "billing"]), []);
    }
}
