//! The profile of a client as JSON. `docs/ledger.md` describes the members.

use std::io;

use serde_json::{Value, json};

use super::Json;
use crate::analysis::{Client, ClientProfile, ClientSetting, KeySpread};

impl Json<'_> {
    pub(super) fn profile(&mut self, client: Option<&Client>, profile: &ClientProfile) -> io::Result<()> {
        if let Some(client) = client {
            self.text("clientId", client.id.as_deref())?;
            self.text("address", Some(&client.address.to_string()))?;
            self.text("library", profile.library)?;
            self.text("role", Some(profile.role.name()))?;
            self.text("end", Some(profile.end.name()))?;
            self.int("roundTripNanoseconds", profile.round_trip)?;
            self.mark("isRoundTripUpperBound", profile.is_round_trip_upper_bound)?;
            for (name, value) in [
                ("timeNanoseconds", profile.time.map_or(Value::Null, |time| Value::from_iter(time.parts()))),
                ("settings", profile.settings.iter().map(setting).collect()),
                ("setUp", json!(profile.set_up)),
                ("keys", profile.keys.iter().map(keys).collect()),
                ("newAtEnd", json!(profile.new_at_end)),
            ] {
                self.0.key(name)?;
                crate::support::escape::write_json(self.0.value()?, &value)?;
            }
        }
        self.numbers([
            ("requests", profile.requests),
            ("sentRecords", profile.sent_records),
            ("fetchedRecords", profile.fetched_records),
            ("commits", profile.commits),
            ("transactions", profile.transactions),
        ])
    }
}

fn setting(ClientSetting { name, value, default, is_default }: &ClientSetting) -> Value {
    json!({"name": name, "value": value, "default": default, "isDefault": is_default})
}

fn keys(spread: &KeySpread) -> Value {
    let partitions =
        spread.partitions.iter().map(|(index, records)| json!({"partition": index, "records": records}));
    json!({
        "topic": spread.topic,
        "partitions": partitions.collect::<Value>(),
        "sampledRecords": spread.sampled_records,
        "recordsWithoutKey": spread.records_without_key,
        "recordsWithTopKey": spread.records_with_top_key,
        "keys": spread.keys,
        "hasMoreKeys": spread.has_more_keys,
        "spreadKeys": spread.spread_keys,
        "recordsWithoutValue": spread.records_without_value,
        "equalRecords": spread.equal_records,
        "backdatedRecords": spread.backdated_records,
        "partitioner": spread.partitioner,
    })
}
