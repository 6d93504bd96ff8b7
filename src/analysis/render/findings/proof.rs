//! What proves a finding: fields of its messages, or rows of a table. Its kind says which.

use std::net::SocketAddr;

use crate::analysis::TableKind;
use crate::analysis::findings::{Fact, Finding, Related, Subject};
use crate::support::escape;

/// The maximum number of partitions that a command names. They are examples, like the messages.
const PARTITIONS: usize = 3;

/// The part of the input that proves a finding.
#[derive(PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Shown<'f> {
    /// Some [`fields`] of the file that is its subject.
    File { fields: String },
    /// Some [`fields`] of at least one message, and of related ones.
    Messages { numbers: &'f [u64], related: &'static [Related], fields: String },
    /// Rows of the statistics. Without filters, all rows.
    Rows { tables: &'static [TableKind], filters: Vec<RowFilter<'f>> },
}

/// Selects the traffic that rows count.
#[derive(PartialEq, Eq, Debug)]
pub enum RowFilter<'f> {
    /// That of a topic.
    Topic(&'f str),
    /// That of the clients with an id.
    ClientId(&'f str),
    /// That of an address, which can have a port.
    Host(String),
    /// That of a group.
    Group(&'f str),
}

/// What to show as the proof of a finding.
pub fn shown(finding: &Finding) -> Shown<'_> {
    let proof = finding.proof;
    let messages = &finding.evidence.messages;
    if matches!(finding.subject, Subject::File(_)) {
        return Shown::File { fields: fields(finding) };
    }
    if proof.tables.is_some() || messages.is_empty() {
        let tables = proof.tables.unwrap_or_else(|| default_tables(finding));
        return Shown::Rows { tables, filters: row_filters(finding, tables) };
    }
    let numbers = &messages[..proof.examples.min(messages.len())];
    Shown::Messages { numbers, related: proof.related, fields: fields(finding) }
}

/// The fields that prove a finding in its messages, as the text of a selection in an outline.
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

fn default_tables(finding: &Finding) -> &'static [TableKind] {
    match finding.subject {
        _ if topic(finding).is_some() => &[TableKind::Ledger],
        Subject::Client { .. } | Subject::Clients => &[TableKind::Client],
        Subject::Group(_) => &[TableKind::Group],
        Subject::TransactionalId(_) => &[TableKind::TransactionalId],
        _ => &[TableKind::FailedConnection, TableKind::Connection],
    }
}

/// The filters for the rows of a finding's topic, or else of its subject.
fn row_filters<'f>(finding: &'f Finding, tables: &[TableKind]) -> Vec<RowFilter<'f>> {
    use TableKind::{Flow, Leader, Ledger, Partition, Topic};
    let is_by_topic = tables.iter().any(|table| matches!(table, Ledger | Flow | Topic | Partition | Leader));
    if is_by_topic && let Some(name) = topic(finding) {
        let mut names = vec![name];
        if let Some(Fact::Text(other)) = fact(finding, "writtenTopic") {
            names.push(other);
        }
        return names.into_iter().filter(|name| is_typable(name)).map(RowFilter::Topic).collect();
    }
    let filter = match &finding.subject {
        Subject::Client { id: Some(id), .. } if is_typable(id) => RowFilter::ClientId(id),
        Subject::Client { address, .. } => RowFilter::Host(address.to_string()),
        Subject::Broker(address) if address.parse::<SocketAddr>().is_ok() => RowFilter::Host(address.clone()),
        Subject::Connections(_, broker) => RowFilter::Host(broker.to_string()),
        // Fetch requests do not name their group.
        Subject::Group(name) if !is_by_topic && is_typable(name) => RowFilter::Group(name),
        _ => return Vec::new(),
    };
    vec![filter]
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
    use crate::analysis::findings::Kind;
    use crate::render::message::outline::Selection;

    #[test]
    fn the_fields_of_all_kinds_are_valid() {
        for fields in Kind::all().map(|kind| kind.proof.fields) {
            assert!(fields.parse::<Selection>().is_ok(), "{fields}");
        }
    }
}
