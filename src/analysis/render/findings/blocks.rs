//! Groups the findings of a report, so that each is explained once.

use foldhash::{HashMap, HashSet};

use crate::analysis::findings::{Fact, Finding, Findings, Subject};
use crate::analysis::names::{counted, listed_with_and};

/// Findings of one kind with the same cause and action.
pub(super) struct Block<'f> {
    /// The worst comes first.
    pub findings: Vec<&'f Finding>,
    pub consequences: Vec<&'f Finding>,
    /// The outage, if these are consequences that need an action of their own.
    pub outage: Option<&'f Finding>,
}

/// What the findings of a block have in common.
#[derive(PartialEq, Eq, Hash)]
struct Likeness<'f> {
    id: &'f str,
    outage: Option<usize>,
    cause: Option<&'f str>,
    error_code: Option<i16>,
    is_outside_period: bool,
    action: &'f str,
}

/// The blocks, in the order of the report.
pub(super) fn blocks(findings: &Findings) -> Vec<Block<'_>> {
    let mut blocks: Vec<Block<'_>> = Vec::new();
    let mut by_likeness = HashMap::default();
    let mut by_index: HashMap<usize, usize> = HashMap::default();
    for (index, finding) in findings.list.iter().enumerate() {
        let outage = finding.cause.map(|cause| &findings.list[cause]);
        let block_of_cause = finding.cause.and_then(|cause| by_index.get(&cause).copied());
        if let Some(block) = block_of_cause {
            blocks[block].consequences.push(finding);
        }
        if !findings.has_own_action(finding) {
            continue;
        }
        let likeness = Likeness {
            id: finding.kind.id,
            outage: block_of_cause,
            cause: if finding.kind.is_about_conformance() {
                Some(&finding.detail)
            } else {
                finding.cause_text()
            },
            error_code: finding.span.refusal.map(|(_, code)| code),
            is_outside_period: finding.is_outside_period,
            action: &finding.action,
        };
        let block = *by_likeness.entry(likeness).or_insert_with(|| {
            blocks.push(Block { findings: Vec::new(), consequences: Vec::new(), outage });
            blocks.len() - 1
        });
        blocks[block].findings.push(finding);
        by_index.insert(index, block);
    }
    blocks
}

impl<'f> Block<'f> {
    pub fn worst(&self) -> &'f Finding {
        self.findings[0]
    }

    /// Whether one line is enough for it.
    pub fn is_aside(&self) -> bool {
        self.consequences.is_empty() && self.findings.iter().all(|finding| finding.is_aside)
    }

    /// Names all findings but the worst: "2 more, for clients a and b".
    pub fn others(&self) -> Option<String> {
        let others = self.findings.get(1..).filter(|others| !others.is_empty())?;
        let mut text = format!("{} more, for {}", others.len(), subjects_among(others, &self.findings));
        // The subject alone does not tell the findings of one client or broker apart.
        for (name, noun) in [
            ("follower", "follower"),
            ("transactionalId", "transactional id"),
            ("topic", "topic"),
            ("group", "group"),
            ("api", "API"),
        ] {
            let differs = others.iter().any(|other| fact(other, name) != fact(self.worst(), name));
            let values = distinct(others.iter().filter_map(|other| fact(other, name)));
            if differs
                && others.iter().all(|other| fact(other, name).is_some())
                && subject_name(&others[0].subject).0 != noun
            {
                text = format!("{text} ({})", named(noun, &values));
                break;
            }
        }
        Some(text)
    }

    /// The harm of all findings together: "763 records rejected". `None` if the evidence already says that.
    pub fn toll(&self) -> Option<String> {
        let tolls = || self.findings.iter().filter_map(|finding| finding.toll);
        let fate = tolls().next()?.fate;
        if self.findings.len() == 1 && self.worst().span.refusal.is_none() {
            return None;
        }
        let records = tolls().map(|toll| toll.records).fold(0, u64::saturating_add);
        Some(format!("{} {fate}", counted(records, "record")))
    }
}

/// The subjects of findings: "clients a and b".
pub(super) fn subjects(findings: &[&Finding]) -> String {
    subjects_among(findings, findings)
}

/// Names the host of a client too if one of the `context` has the same client id on another host.
fn subjects_among(findings: &[&Finding], context: &[&Finding]) -> String {
    let mut namesakes: HashMap<_, HashSet<&Subject>> = HashMap::default();
    for finding in context {
        namesakes.entry(subject_name(&finding.subject)).or_default().insert(&finding.subject);
    }
    let all = Vec::from_iter(findings.iter().map(|finding| {
        let name = subject_name(&finding.subject);
        match &finding.subject {
            Subject::Client { address, .. } if name.0 == "client" && namesakes[&name].len() > 1 => {
                (name.0, format!("{} at {address}", name.1))
            }
            _ => name,
        }
    }));
    let lists = distinct(all.iter().map(|(noun, _)| *noun)).into_iter().map(|noun| {
        let names = all.iter().filter(|(own, _)| *own == noun).map(|(_, name)| name.clone());
        named(noun, &distinct(names))
    });
    Vec::from_iter(lists).join(", and ")
}

/// The noun and the name of a subject.
fn subject_name(subject: &Subject) -> (&'static str, String) {
    match subject {
        Subject::Client { id: Some(id), .. } if !id.is_empty() => ("client", id.clone()),
        Subject::Client { address, .. } => ("host", address.to_string()),
        Subject::Clients => ("client", "others".to_owned()),
        Subject::Broker(address) => ("broker", address.clone()),
        Subject::Relay(address) => ("relay", address.to_string()),
        Subject::Group(group) => ("group", group.clone()),
        Subject::Topic(topic) => ("topic", topic.clone()),
        Subject::TransactionalId(id) => ("transactional id", id.clone()),
        Subject::Connections(host, broker) => ("route", format!("{host} -> {broker}")),
        Subject::File(name) => ("file", name.clone()),
    }
}

fn named(noun: &str, names: &[String]) -> String {
    format!("{noun}{} {}", if names.len() == 1 { "" } else { "s" }, listed_with_and(names))
}

fn fact(finding: &Finding, name: &str) -> Option<String> {
    match &finding.facts.iter().find(|(own, _)| *own == name)?.1 {
        Fact::Text(text) => Some(text.clone()),
        Fact::Number(number) => Some(number.to_string()),
        Fact::List(_) => None,
    }
}

/// The items in their order, without repetitions.
pub(super) fn distinct<T: Clone + Eq + std::hash::Hash>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut seen = HashSet::default();
    items.filter(|item| seen.insert(item.clone())).collect()
}
