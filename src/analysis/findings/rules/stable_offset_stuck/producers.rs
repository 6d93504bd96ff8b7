//! What the producer of a hanging transaction did meanwhile. One that is blocked keeps trying, and one that has died
//! does not.

use std::net::IpAddr;

use super::super::prelude::*;
use crate::analysis::findings::Finding;
use crate::analysis::findings::views::outages::Outage;
use crate::analysis::intervals::Periods;

/// The causes that hold up only a producer that still tries to finish.
pub(super) const WRONG_ADDRESSES: &[Id] = &[Id::AdvertisedLoopback, Id::AdvertisedUnreachable];

/// The attempts of clients to get on with a transaction.
pub(super) struct Efforts(Rows<ClientKey, Effort, 256>);

#[derive(Default)]
struct Effort {
    /// The times of look-ups and of failed requests.
    requests: Periods,
    longest_wait: Option<Period>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Conduct {
    Running,
    Silent,
    /// It sent nothing to the only one of its brokers that is in the capture.
    Unseen,
}

impl Efforts {
    pub fn new(budget: &Budget) -> Efforts {
        Efforts(Rows::new(budget))
    }

    pub fn completed(&mut self, exchange: &Exchange, turn: &Turn) {
        let is_look_up = matches!(exchange.api, METADATA | FIND_COORDINATOR);
        if !is_look_up && exchange.transactional_id.is_none() {
            return;
        }
        self.0.update(exchange.client, |effort| {
            if is_look_up || !exchange.succeeded() {
                effort.requests.add(exchange.request.time);
            }
            effort.longest_wait =
                effort.longest_wait.into_iter().chain(turn.times).max_by_key(|wait| wait.duration());
        });
    }

    /// What a producer did while consumers were blocked.
    pub fn conduct(
        &self,
        producer: ClientKey,
        scope: ClusterKey,
        blocked: Period,
        report: &Report<'_>,
    ) -> Conduct {
        let host = report.cluster.client(producer).address;
        let half = blocked.duration() / 2;
        let is_running = self.0.get(producer).is_some_and(|effort| {
            effort.requests.longest_pause(blocked).duration() < half
                || effort.longest_wait.is_some_and(|wait| wait.intersection(blocked).duration() >= half)
        });
        if is_running {
            return Conduct::Running;
        }
        let has_ended = report.profiles.of(producer).is_some_and(|profile| profile.life.ended_at().is_some());
        let has_unseen_brokers = report.cluster.listed_count(scope) > Some(1)
            && report.availability.reached_by(host).nth(1).is_none();
        if has_unseen_brokers && !has_ended { Conduct::Unseen } else { Conduct::Silent }
    }
}

/// A host and the listeners that it could not reach during a period, if there are any.
pub(super) fn obstacles(host: IpAddr, period: Period, report: &Report<'_>) -> Vec<Key> {
    let affects_host = |outage: &&Outage| {
        outage.period().is_some_and(|own| own.overlaps(period)) && outage.hosts().contains(&host)
    };
    let of_outages = report.outages.iter().filter(affects_host).flat_map(|outage| &outage.listeners);
    let cut_offs =
        report.cut_offs.iter().filter(|cut_off| cut_off.host == host && cut_off.period.overlaps(period));
    let listeners = of_outages.chain(cut_offs.flat_map(|cut_off| &cut_off.listeners));
    listeners.flat_map(|at| [Key::Host(host), Key::Broker(*at)]).collect()
}

impl Conduct {
    /// Adds the cause of a hanging transaction, and its remedy.
    pub fn explain(self, finding: &mut Finding) {
        const RESTART: &str = "Find out why the producer has not committed. If it has stopped, restart it with the \
                               same transactional.id, which aborts the transaction. Otherwise, the \
                               coordinator aborts it after transaction.timeout.ms. Abort it by hand only if \
                               `kafka-transactions.sh --bootstrap-server HOST:PORT find-hanging --topic NAME` \
                               lists it: aborting discards its records.";
        match self {
            Conduct::Running => finding.and("The producer kept sending requests or waiting for responses.").because(
                "The producer is running. It probably cannot use a broker that the transaction needs.",
                "Check the producer's log for the broker or the partition that it is waiting for.",
            ),
            Conduct::Silent => finding.refutes(WRONG_ADDRESSES).because(
                "A hanging transaction. The producer stalled or died before it could commit.",
                RESTART,
            ),
            Conduct::Unseen => finding.because(
                "A hanging transaction. The producer has stopped, or is waiting for a broker that is not in the capture.",
                RESTART,
            ),
        };
    }
}
