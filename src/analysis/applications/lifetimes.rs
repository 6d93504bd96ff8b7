//! Clients on one host that start and end together, and so are probably one process.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::analysis::cluster::{ClientKey, Cluster};
use crate::analysis::processes::ONE_BY_ONE;
use crate::analysis::profiles::{ClientRole, Profile, Profiles, RunOutline};
use crate::capture::{Time, elapsed};

/// On a host with more clients than this, some start and end together by chance.
const CROWD: usize = 64;

pub(super) struct Pair {
    pub consumer: ClientKey,
    pub producer: ClientKey,
}

struct Candidate {
    client: ClientKey,
    role: ClientRole,
    runs: Vec<RunOutline>,
}

/// The consumers and producers that have their lifetime in common with each other, and with no third client. Scripts
/// and containers start and stop many processes at once.
pub(super) fn pairs(profiles: &Profiles, cluster: &Cluster) -> Vec<Pair> {
    let mut hosts: BTreeMap<IpAddr, Vec<Candidate>> = BTreeMap::new();
    for (client, profile) in profiles.iter() {
        let role = profile.life.role();
        if matches!(role, ClientRole::Consumer | ClientRole::Producer) {
            let candidate = Candidate { client, role, runs: profile.outlines() };
            hosts.entry(cluster.client(client).address).or_default().push(candidate);
        }
    }
    let mut pairs = Vec::new();
    for candidates in hosts.values().filter(|candidates| candidates.len() <= CROWD) {
        for consumer in candidates.iter().filter(|one| one.role == ClientRole::Consumer) {
            let mut others = candidates
                .iter()
                .filter(|other| other.client != consumer.client && consumer.lives_with(other));
            if let (Some(other), None) = (others.next(), others.next())
                && other.role == ClientRole::Producer
                && profiles.can_write_for(other.client, consumer.client, cluster)
            {
                pairs.push(Pair { consumer: consumer.client, producer: other.client });
            }
        }
    }
    pairs
}

/// Whether a client has read and written, has closed all its connections, and has then done both again.
pub(super) fn restarts_as_one(profile: &Profile) -> bool {
    profile.outlines().iter().filter(|run| run.role == ClientRole::ProducerAndConsumer).count() >= 2
}

impl Candidate {
    /// Whether the capture shows a common start and a common end. After a restart, the end comes first.
    fn lives_with(&self, other: &Candidate) -> bool {
        let coincide = |time_of: fn(&RunOutline) -> Option<Time>| {
            let is_near = |own, others| {
                elapsed(time_of(own), time_of(others)).is_some_and(|apart| apart.abs() <= ONE_BY_ONE)
            };
            self.runs.iter().any(|own| other.runs.iter().any(|others| is_near(own, others)))
        };
        coincide(RunOutline::started_at) && coincide(|run| run.ended_at)
    }
}
