//! What proves a finding: fields of its messages, or rows of a table. Its kind says which.

use std::net::SocketAddr;

use crate::analysis::findings::{Fact, Finding, Subject};
use crate::support::escape;

/// The number of lines of a screen.
const SCREEN: usize = 40;
/// The lines of a message besides its fields: the heading, the count of omitted lines, and an empty one.
const AROUND: usize = 3;
/// The maximum number of partitions that a command names. They are examples, like the messages.
const PARTITIONS: usize = 3;

/// The arguments that show the proof of a finding, without the inputs.
pub(super) fn arguments(finding: &Finding, has_dates: bool) -> Vec<String> {
    let proof = finding.proof;
    let messages = &finding.evidence.messages;
    if matches!(finding.subject, Subject::File(_)) {
        return option("--fields", fields(finding));
    }
    if proof.tables.is_some() || messages.is_empty() {
        return rows(finding, proof.tables.unwrap_or_else(|| default_tables(finding)));
    }
    let numbers: Vec<String> = messages.iter().take(proof.examples).map(u64::to_string).collect();
    let relations = proof.with.iter().flat_map(|list| list.split(','));
    let related: usize = relations.map(|relation| if relation == "pair" { numbers.len() } else { 2 }).sum();
    let mut words = option("--message", numbers.join(","));
    words.extend(proof.with.iter().flat_map(|list| option("--with", list)));
    words.extend(option("--fields", fields(finding)));
    words.extend(option("--max-lines", SCREEN / (numbers.len() + related) - AROUND));
    if !has_dates {
        words.extend(option("--time", "relative"));
    }
    words
}

/// The fields that prove a finding in its messages, as `--fields` takes them.
pub fn fields(finding: &Finding) -> String {
    let mut items = Vec::new();
    if let Some(offset) = finding.record {
        items.push(format!("offset={offset},value,key,offsetDelta"));
    }
    items.push(finding.proof.fields.to_owned());
    if let Some(topic) = topic(finding).filter(|name| is_typable(name) && !name.contains([',', ' '])) {
        items.push(format!("topic={topic}"));
        items.extend(partitions(finding).iter().take(PARTITIONS).map(|index| format!("partition={index}")));
    }
    items.join(",")
}

fn default_tables(finding: &Finding) -> &'static str {
    match finding.subject {
        _ if topic(finding).is_some() => "ledger",
        Subject::Client { .. } | Subject::Clients => "client",
        Subject::Group(_) => "group",
        Subject::TransactionalId(_) => "transactional-id",
        _ => "failed-connection,connection",
    }
}

/// The arguments for the rows of a finding's topic, or else of its subject.
fn rows(finding: &Finding, tables: &str) -> Vec<String> {
    let is_by_topic =
        tables.split(',').any(|table| matches!(table, "ledger" | "flow" | "topic" | "partition" | "leader"));
    let filter = match &finding.subject {
        _ if is_by_topic && topic(finding).is_some() => {
            topic(finding).map(|name| ("--topic", name.to_owned()))
        }
        Subject::Client { id: Some(id), .. } if is_typable(id) => Some(("--client-id", id.clone())),
        Subject::Client { address, .. } => Some(("--host", address.to_string())),
        Subject::Broker(address) if address.parse::<SocketAddr>().is_ok() => {
            Some(("--host", address.clone()))
        }
        Subject::Connections(_, broker) => Some(("--host", broker.to_string())),
        // Fetch requests do not name their group.
        Subject::Group(name) if !is_by_topic => Some(("--group", name.clone())),
        _ => None,
    };
    let mut words = vec!["stats".to_owned()];
    words.extend(option("--by", tables));
    words.extend(
        filter.iter().filter(|(_, value)| is_typable(value)).flat_map(|(name, value)| option(name, value)),
    );
    if let (Some(("--topic", _)), Some(Fact::Text(other))) = (&filter, fact(finding, "writtenTopic"))
        && is_typable(other)
    {
        words.extend(option("--topic", other));
    }
    if tables.contains(',') {
        words.extend(option("--top", SCREEN / tables.split(',').count() - 2 * AROUND));
    }
    words
}

fn option(name: &str, value: impl ToString) -> Vec<String> {
    match value.to_string() {
        value if value.starts_with('-') => vec![format!("{name}={value}")],
        value => vec![name.to_owned(), value],
    }
}

/// Whether a name is whole and can be part of a command. Otherwise the command selects more.
fn is_typable(name: &str) -> bool {
    !name.is_empty() && !name.ends_with("...") && name.chars().all(escape::is_printed)
}

fn fact<'f>(finding: &'f Finding, wanted: &str) -> Option<&'f Fact> {
    finding.facts.iter().find(|(name, _)| *name == wanted).map(|(_, fact)| fact)
}

/// The topic that a finding is about.
pub(in crate::analysis::render) fn topic(finding: &Finding) -> Option<&str> {
    match (fact(finding, "topic"), &finding.subject) {
        (Some(Fact::Text(name)), _) | (_, Subject::Topic(name)) => Some(name),
        _ => None,
    }
}

/// The group that a finding is about.
pub(in crate::analysis::render) fn group(finding: &Finding) -> Option<&str> {
    match (fact(finding, "group"), &finding.subject) {
        (Some(Fact::Text(name)), _) | (_, Subject::Group(name)) => Some(name),
        _ => None,
    }
}

/// The partitions of its topic that a finding names.
pub(in crate::analysis::render) fn partitions(finding: &Finding) -> Vec<i64> {
    let facts = match (fact(finding, "partition"), fact(finding, "partitions")) {
        (Some(one), _) => std::slice::from_ref(one),
        (_, Some(Fact::List(all))) => all.as_slice(),
        _ => &[],
    };
    facts.iter().filter_map(|fact| if let Fact::Number(index) = fact { Some(*index) } else { None }).collect()
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::analysis::findings::Kind;
    use crate::render::message::outline::Selection;

    #[test]
    fn the_fields_of_all_kinds_are_valid() {
        for fields in Kind::all().map(|kind| kind.proof.fields) {
            assert!(fields.parse::<Selection>().is_ok(), "{fields}");
        }
    }

    #[test]
    fn names_do_not_become_options() {
        assert_eq!(option("--group", "-o"), ["--group=-o"]);
        assert_eq!(option("--group", "o"), ["--group", "o"]);
    }
}
