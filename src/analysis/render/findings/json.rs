//! Findings as JSON. `docs/reference/json.md` describes the keys.

use std::io::{self, Write};

use serde::{Serialize, Serializer};

use super::Origin;
use crate::analysis::findings::{Fact, Finding, Findings, Subject};
use crate::render::capture::clock::rfc3339;
use crate::support::budget::Incomplete;
use crate::support::escape;

/// Writes findings as JSON.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write(out: &mut dyn Write, findings: &Findings, origin: &Origin) -> io::Result<()> {
    let document = Document {
        messages: findings.messages,
        findings: Entries(&findings.list, origin),
        is_lower_bound: findings.is_lower_bound,
        not_judged: &findings.not_judged,
        unexplained: &findings.unexplained,
        capture_points: &findings.capture_points,
        incomplete: &findings.incomplete,
    };
    escape::write_json(&mut *out, &document)?;
    writeln!(out)
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Document<'f> {
    messages: u64,
    findings: Entries<'f>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_lower_bound: bool,
    not_judged: &'f [String],
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    unexplained: &'f [String],
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    capture_points: &'f [String],
    incomplete: &'f [Incomplete],
}

struct Entries<'f>(&'f [Finding], &'f Origin);

impl Serialize for Entries<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.iter().map(|finding| JsonFinding {
            id: finding.kind.id,
            severity: finding.severity.name(),
            title: finding.kind.title,
            subject: subject(&finding.subject),
            detail: &finding.detail,
            evidence: &finding.observations,
            likely_cause: finding.likely_cause.as_deref(),
            count: finding.evidence.count,
            example_messages: &finding.evidence.messages,
            first_time: finding.evidence.times.and_then(|times| rfc3339(times.start)),
            last_time: finding.evidence.times.and_then(|times| rfc3339(times.end)),
            why: finding.kind.why,
            action: &finding.action,
            reference: finding.kind.reference,
            facts: &finding.facts,
            cause: finding.cause.map(|index| Cause { id: self.0[index].kind.id, index }),
            is_outside_period: finding.is_outside_period,
            command: self.1.commands.as_ref().and_then(|commands| commands.direct(finding)),
        }))
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct JsonFinding<'f> {
    id: &'f str,
    severity: &'f str,
    title: &'f str,
    #[serde(serialize_with = "object")]
    subject: Vec<(&'f str, Option<String>)>,
    detail: &'f str,
    evidence: &'f [String],
    likely_cause: Option<&'f str>,
    count: u64,
    example_messages: &'f [u64],
    first_time: Option<String>,
    last_time: Option<String>,
    why: &'f str,
    action: &'f str,
    reference: &'f str,
    #[serde(serialize_with = "object")]
    facts: &'f [(&'f str, Fact)],
    cause: Option<Cause>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_outside_period: bool,
    command: Option<String>,
}

#[derive(Serialize)]
struct Cause {
    id: &'static str,
    index: usize,
}

fn object<S: Serializer>(members: &[(&str, impl Serialize)], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(members.iter().map(|(name, value)| (name, value)))
}

fn subject(subject: &Subject) -> Vec<(&'static str, Option<String>)> {
    let named = |key, name: &String| vec![(key, Some(name.clone()))];
    match subject {
        Subject::Client { id, address } => {
            vec![("clientId", id.clone()), ("address", Some(address.to_string()))]
        }
        Subject::Clients => Vec::new(),
        Subject::Broker(address) => named("broker", address),
        Subject::Relay(address) => named("relay", &address.to_string()),
        Subject::Group(group) => named("group", group),
        Subject::Topic(topic) => named("topic", topic),
        Subject::TransactionalId(id) => named("transactionalId", id),
        Subject::File(name) => named("file", name),
        Subject::Connections(client, broker) => {
            vec![("address", Some(client.to_string())), ("broker", Some(broker.to_string()))]
        }
    }
}
