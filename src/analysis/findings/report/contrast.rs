//! How failing connections differ from those that work at the same listener.

use std::collections::BTreeSet;

use foldhash::{HashMap, HashSet};

use crate::analysis::cluster::{Cluster, ClusterKey};
use crate::analysis::connections::{ConnectionIdentity, Fate};
use crate::analysis::events::ClientCertificate;
use crate::analysis::findings::Finding;
use crate::analysis::findings::diagnosis::Key;
use crate::analysis::findings::views::cohorts::{Cohorts, Traits};
use crate::analysis::names::listed;
use crate::capture::Endpoint;
use crate::capture::tls::version_name;

impl Finding {
    /// States that it is about connections which fail, so that it gets their differences from those that work.
    pub(in crate::analysis) fn contrasted(&mut self) -> &mut Finding {
        self.is_contrasted = true;
        self
    }
}

/// Something that a connection shows. It is `None` if the capture does not show it.
struct Aspect {
    name: &'static str,
    of: fn(&ConnectionIdentity) -> Option<String>,
}

/// In the order of the phases. Software differs between most clients, so it comes last and only counts by itself.
const ASPECTS: [Aspect; 8] = [
    Aspect { name: "PROXY header", of: |identity| Some(yes_or_no(identity.has_proxy_header)) },
    Aspect { name: "TLS", of: |identity| identity.has_tls.map(yes_or_no) },
    Aspect { name: "highest version", of: |identity| identity.offered_tls_version.map(version_name) },
    Aspect { name: "server name", of: |identity| identity.server_name.as_deref().map(name_or_none) },
    Aspect {
        name: "client certificate",
        of: |identity| match identity.certificate.as_ref()? {
            ClientCertificate::Shown(subject) => Some(subject.clone()),
            ClientCertificate::Expired(subject) => Some(format!("{subject}, expired")),
            _ => Some(name_or_none("")),
        },
    },
    Aspect { name: "SASL mechanism", of: |identity| identity.mechanism.as_deref().map(name_or_none) },
    Aspect { name: "user", of: |identity| identity.user.clone() },
    Aspect { name: "software", of: |identity| identity.software.clone() },
];

/// One port of the brokers of a cluster, or of a single address if its cluster is unknown.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Listener {
    OfCluster(ClusterKey, u16),
    Single(Endpoint),
}

impl Listener {
    pub fn at(endpoint: Endpoint, cluster: &Cluster) -> Listener {
        match cluster.node_key_at(endpoint) {
            Some(node) => Listener::OfCluster(node.cluster, endpoint.port),
            None => Listener::Single(endpoint),
        }
    }
}

/// The values that connections have shown for each aspect.
#[derive(Default)]
struct Shown([BTreeSet<String>; ASPECTS.len()]);

impl Shown {
    fn add(&mut self, identity: &ConnectionIdentity) {
        for (values, aspect) in self.0.iter_mut().zip(&ASPECTS) {
            values.extend((aspect.of)(identity));
        }
    }
}

/// Adds the differences to each finding about failing connections.
pub fn add(findings: &mut [Finding], cohorts: &Cohorts, cluster: &Cluster) {
    if !findings.iter().any(|finding| finding.is_contrasted) {
        return;
    }
    let mut working: HashMap<Listener, Shown> = HashMap::default();
    let mut failing: HashMap<Key, Vec<&Traits>> = HashMap::default();
    // A client that lacks an ACL is only refused on the connections on which it needs that one.
    let denied = cohorts.iter().filter(|(traits, _)| traits.fate == Fate::Denied);
    let denied: HashSet<_> = denied.map(|(traits, _)| traits.client).collect();
    for (traits, cohort) in cohorts.iter() {
        // Without keys, a handshake that is followed by data is all that shows of success.
        let works = traits.fate == Fate::Worked && !denied.contains(&traits.client)
            || traits.fate == Fate::Unknown && traits.client.is_none() && cohort.answered.last().is_some();
        if works {
            working.entry(Listener::at(traits.route.1, cluster)).or_default().add(&traits.identity);
        } else if !matches!(traits.fate, Fate::Worked | Fate::Unknown) {
            failing
                .entry(traits.client.map_or(Key::Host(traits.route.0), Key::Client))
                .or_default()
                .push(traits);
        }
    }
    for finding in findings.iter_mut().filter(|finding| finding.is_contrasted) {
        let has_client = finding.keys.iter().any(|key| matches!(key, Key::Client(_)));
        let keys = finding.keys.iter().filter(|key| matches!(key, Key::Client(_)) == has_client);
        let own = keys.filter_map(|key| failing.get(key)).flatten();
        let own: Vec<_> = own.filter(|traits| finding.keys.contains(&Key::Broker(traits.route.1))).collect();
        let Some(others) = own.first().and_then(|traits| working.get(&Listener::at(traits.route.1, cluster)))
        else {
            continue;
        };
        let mut shown = Shown::default();
        own.iter().for_each(|traits| shown.add(&traits.identity));
        let differences = differences(&shown, others);
        if !differences.is_empty() {
            finding.and(format!(
                "Compared with the failing connections, working connections to this listener differ in {}.",
                differences.join(" and in ")
            ));
            finding.fact("differences", differences);
        }
    }
}

/// The aspects in which no failing connection is like any that works.
fn differences(failing: &Shown, working: &Shown) -> Vec<String> {
    let mut found = Vec::new();
    for ((aspect, own), others) in ASPECTS.iter().zip(&failing.0).zip(&working.0) {
        let differs = !own.is_empty() && !others.is_empty() && own.is_disjoint(others);
        if differs && (aspect.name != "software" || found.is_empty()) {
            found.push(format!("{} ({} instead of {})", aspect.name, listed(others), listed(own)));
        }
    }
    found
}

fn yes_or_no(is_so: bool) -> String {
    if is_so { "yes" } else { "no" }.to_owned()
}

fn name_or_none(name: &str) -> String {
    if name.is_empty() { "none" } else { name }.to_owned()
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn only_what_sets_the_failing_apart_is_named() {
        let detail = |other: &str, port: u16| {
            let mut talk = checked();
            talk.log_in(50000, "PLAIN", &[int("ErrorCode", 58)]);
            (talk.client_id, talk.broker) = ("mailer", (2, port));
            talk.log_in(50001, other, &[]);
            talk.produce(50001, 1, 0);
            talk.findings().remove(0).detail
        };
        assert!(detail("GSSAPI", 9092).contains("differ in SASL mechanism (GSSAPI instead of PLAIN)."));
        assert!(!detail("PLAIN", 9092).contains("differ") && !detail("GSSAPI", 9093).contains("differ"));
    }
}
