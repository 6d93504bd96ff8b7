//! The histories of partitions and connections in sentences.

use super::event::{Step, counted};
use super::{Teller, sentences::plain};
use crate::analysis::cluster::{Change, Cluster, PartitionHistory};
use crate::analysis::connections::{ConnectionHistory, Login, Phase, Progress};
use crate::analysis::events::{ClientCertificate, Exchange};
use crate::analysis::names::{listed, short};
use crate::capture::{Duration, SECOND, duration};

impl Teller<'_> {
    /// Tells what an exchange has added to the histories of the partitions in the story.
    pub(super) fn tell_changes(&mut self, exchange: &Exchange, cluster: &Cluster) {
        for (partition, change) in cluster.changes() {
            let Some(history) = cluster.history(*partition) else { continue };
            let is_followed = !self.selection.topics.is_empty()
                && cluster.is_topic_selected(&self.selection.topics, partition.topic);
            // In the story of a client, its Metadata responses tell of the leaders.
            let is_own = self.selection.topics.is_empty() && self.selection.wants(exchange, cluster);
            let text = match change {
                Change::Replicas if is_followed => replicas(history),
                Change::Listed if is_followed => listing(history),
                Change::Reassignment if is_followed => reassignment(history),
                Change::Truncated(_) if is_followed || is_own => truncation(history, exchange),
                _ => None,
            };
            if let Some(text) = text {
                let name = format!("partition {}", short(&cluster.partition_name(*partition)));
                let step: Step = self.placed(plain(text), &name, exchange.api, [exchange.last(); 2]);
                self.narrator.add(step);
            }
        }
    }
}

/// How the last period differs from the one before.
fn replicas(history: &PartitionHistory) -> Option<String> {
    let [.., old, new] = history.periods() else { return listing(history) };
    let mut parts = Vec::new();
    let epoch = new.replicas.leader_epoch.map(|epoch| format!(" in epoch {epoch}")).unwrap_or_default();
    match new.replicas.leader {
        None if old.replicas.leader.is_some() => parts.push("lost its leader".to_owned()),
        None => {}
        Some(leader) if old.replicas.leader != Some(leader) => {
            let how = if history.begins_unclean(new) { ", which was not in sync" } else { "" };
            parts.push(format!("got broker {leader} as its leader{epoch}{how}"));
        }
        Some(leader) if old.replicas.leader_epoch != new.replicas.leader_epoch => {
            parts.push(format!("kept broker {leader} as its leader{epoch}"));
        }
        Some(_) => {}
    }
    parts.extend(listing(history));
    (!parts.is_empty()).then(|| parts.join(", and "))
}

/// The replicas and the ISR of the last period, if they are news.
fn listing(history: &PartitionHistory) -> Option<String> {
    let periods = history.periods();
    let new = &periods.last().filter(|period| period.is_listed)?.replicas;
    if periods.len() == 1 && new.in_sync.len() >= new.all.len() {
        return None;
    }
    let before = history.listings().nth_back(1).map(|period| &period.replicas);
    let mut parts = Vec::new();
    if before.is_none_or(|before| before.all != new.all) {
        parts.push(format!("had the replicas {}", listed(&new.all)));
    }
    // While only the leader was known, the ISR can have been any.
    let was_unknown = matches!(periods, [.., old, last] if !old.is_listed || last.late_listing.is_some());
    if was_unknown || before.is_none_or(|before| before.in_sync != new.in_sync) {
        let in_sync = if new.in_sync.is_empty() { "none".to_owned() } else { listed(&new.in_sync) };
        parts.push(format!("had {in_sync} in sync"));
    }
    (!parts.is_empty()).then(|| parts.join(", and "))
}

fn reassignment(history: &PartitionHistory) -> Option<String> {
    let reassignment = history.reassignment()?;
    if reassignment.ended.is_some() {
        return Some("was no longer being reassigned".to_owned());
    }
    let sides = [("to", &reassignment.adding), ("away from", &reassignment.removing)];
    let parts = sides.iter().filter(|(_, nodes)| !nodes.is_empty());
    let parts: Vec<_> = parts.map(|(word, nodes)| format!("{word} broker {}", listed(*nodes))).collect();
    Some(format!("was being reassigned {}", parts.join(" and ")))
}

fn truncation(history: &PartitionHistory, exchange: &Exchange) -> Option<String> {
    let truncation = history.truncations().last()?;
    let lost = match truncation.acknowledged.count() {
        0 => String::new(),
        count => format!(", and lost {}", counted(count, "acknowledged record")),
    };
    let extent = format!("from offset {} to {}{lost}", truncation.end, truncation.offset);
    if truncation.shown.number == exchange.last().number {
        Some(format!("was truncated {extent}"))
    } else {
        Some(format!("lost more in the same truncation: in total, it was truncated {extent}"))
    }
}

/// Describes a SASL token whose response has no error code. Returns `None` if the client has to send another one.
pub(super) fn token(login: &Login) -> Option<String> {
    match login.progress {
        Progress::Continues => None,
        Progress::Authenticated if login.mechanism.is_empty() => Some("authenticated".to_owned()),
        Progress::Authenticated => Some(format!("authenticated with {}", login.mechanism)),
        Progress::Rejected => Some("sent a SASL token, which the broker rejected".to_owned()),
        Progress::Unknown => Some("sent a SASL token, which the broker accepted".to_owned()),
    }
}

/// The rest of the sentence about the end of a connection.
pub(super) fn connection(history: &ConnectionHistory<'_>) -> String {
    let mut text = history.age().map(|age| format!(" after {age}")).unwrap_or_default();
    if let Some(idle) =
        history.final_silence.filter(|idle| *idle >= SECOND && history.closed.connection.end.is_some())
    {
        text += &format!(", idle for the last {idle}");
    }
    let identity = &history.identity;
    let mut parts = Vec::from_iter(phase("TCP", history.tcp));
    if let Some(tls) = phase("TLS", history.tls) {
        parts.push(match &identity.certificate {
            Some(ClientCertificate::Shown(subject)) => format!("{tls} as {subject}"),
            Some(ClientCertificate::Expired(subject)) => format!("{tls} as {subject} (expired)"),
            Some(ClientCertificate::Missing) => format!("{tls} without the requested certificate"),
            _ => tls,
        });
    }
    if let Some(mut login) = phase("authentication", history.login_phase) {
        if let Some(user) = &identity.user {
            login += &format!(" as {user}");
        }
        if let Some((lifetime, _)) = history.login.as_ref().and_then(|login| login.lifetime) {
            login += &format!(" for {}", Duration::from_millis(lifetime));
        }
        parts.push(login);
    }
    parts.push(counted(history.requests, "request"));
    if history.most_in_flight > 1 {
        parts.push(format!("up to {} in flight", history.most_in_flight));
    }
    if let Some(unanswered) = history.unanswered {
        parts.push(format!("{} without a response", unanswered.count));
    }
    format!("{text}: {}", parts.join(", "))
}

fn phase(name: &str, phase: Option<Phase>) -> Option<String> {
    let Phase { length, is_complete, has_failed, .. } = phase?;
    let outcome = match (is_complete, has_failed) {
        (true, _) => "",
        (false, true) => "failed after ",
        (false, false) => "unconfirmed after ",
    };
    Some(format!("{name} {outcome}{}", duration(length)))
}
