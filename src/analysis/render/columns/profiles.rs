//! The profiles of clients, with a row for each fact.

use super::{key, short};
use crate::analysis::render::address_text;
use crate::analysis::{Client, ClientProfile, ClientSetting, KeySpread, Row, TimeShares};
use crate::capture::duration;
use crate::render::table::{Cell, Table};

pub(super) fn profiles(rows: &[Row<Client, ClientProfile>]) -> Table<3> {
    let mut table = Table::new(["client", "aspect", "value"]);
    for Row { key: client, counts: profile } in rows {
        let name = |client: &Client| client.id.as_deref().map_or_else(|| address_text(client.address), short);
        let facts =
            client.as_ref().map_or_else(|| vec![("did", work(profile))], |client| facts(client, profile));
        for (aspect, value) in facts {
            table.rows.push([key(client.as_ref(), name), Cell::plain(aspect.to_owned()), Cell::plain(value)]);
        }
    }
    table
}

fn facts(client: &Client, profile: &ClientProfile) -> Vec<(&'static str, String)> {
    let library = profile.library.unwrap_or("unknown library");
    let bound = if profile.is_round_trip_upper_bound { "<=" } else { "" };
    let mut facts =
        vec![("role", format!("{} at {}, {library}", profile.role.name(), address_text(client.address)))];
    facts.extend(profile.settings.iter().map(|one| ("setting", setting(one))));
    facts.extend(profile.set_up.iter().map(|step| ("set up", step.clone())));
    facts.push(("did", work(profile)));
    for spread in &profile.keys {
        facts.push(("wrote", partitions(spread)));
        facts.extend((spread.sampled_records > 0).then(|| ("keys", keys(spread))));
        facts.extend(Some(("content", content(spread))).filter(|(_, text)| !text.is_empty()));
    }
    facts.extend(profile.round_trip.map(|time| ("round trip", format!("{bound}{}", duration(time)))));
    facts.extend(profile.time.filter(|time| time.total() > 0).map(|time| ("waits for", shares(time))));
    facts.push(("end", profile.end.name().to_owned()));
    facts.extend(profile.new_at_end.iter().map(|new| ("new at end", new.clone())));
    facts
}

fn setting(ClientSetting { name, value, default, is_default }: &ClientSetting) -> String {
    match (default, is_default) {
        (Some(default), Some(false)) => format!("{name}={value} (default {default})"),
        _ => format!("{name}={value}"),
    }
}

fn work(profile: &ClientProfile) -> String {
    let counts = [
        ("requests", profile.requests),
        ("records sent", profile.sent_records),
        ("records fetched", profile.fetched_records),
        ("commits", profile.commits),
        ("transactions", profile.transactions),
    ];
    joined(counts.map(|(name, count)| (count > 0).then(|| format!("{name} {count}"))))
}

fn partitions(KeySpread { topic, partitions, .. }: &KeySpread) -> String {
    let records = partitions.iter().map(|(_, records)| *records);
    let largest = percent(records.clone().max().unwrap_or(0), records.sum());
    match partitions[..] {
        [(index, _)] => format!("{}: only partition {index}", short(topic)),
        _ => format!("{}: {} partitions, up to {largest}% in one", short(topic), partitions.len()),
    }
}

fn keys(spread: &KeySpread) -> String {
    let share = |records| percent(records, spread.sampled_records);
    let more = if spread.has_more_keys { ">" } else { "" };
    joined([
        (spread.keys > 0)
            .then(|| format!("{more}{}, top key {}%", spread.keys, share(spread.records_with_top_key))),
        (spread.records_without_key > 0).then(|| format!("no key {}%", share(spread.records_without_key))),
        (spread.spread_keys > 0).then(|| format!("{} in several partitions", spread.spread_keys)),
        spread.partitioner.map(|hash| format!("by {hash}")),
    ])
}

fn content(spread: &KeySpread) -> String {
    let counts = [
        ("null value", spread.records_without_value),
        ("equal to an earlier record", spread.equal_records),
        ("older than the last of its key", spread.backdated_records),
    ];
    joined(counts.map(|(name, records)| {
        let share = percent(records, spread.sampled_records);
        (share > 0).then(|| format!("{name} {share}%"))
    }))
}

fn shares(time: TimeShares) -> String {
    joined(time.parts().map(|(name, part)| {
        let share = percent(part.unsigned_abs(), time.total().unsigned_abs());
        (share > 0).then(|| format!("{name} {share}%"))
    }))
}

fn percent(part: u64, all: u64) -> u64 {
    (100.0 * part as f64 / all.max(1) as f64).round() as u64
}

fn joined(parts: impl IntoIterator<Item = Option<String>>) -> String {
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}
