//! Client sets up its work and does not finish it.

use super::prelude::*;
use crate::analysis::profiles::{ClientEnd, Life};

pub(super) static KIND: Kind = Kind {
    id: "unfinished-work",
    severity: Info,
    title: "Client sets up its work and does not finish it",
    when: when! {
        any_of: [
            "Without any error, a producer closes its connections in an open transaction, or without \
             waiting for the response to its last records.",
            "Without any error, a producer asks for a producer id or looks up a topic, and ends without \
             sending a record. With both a producer id and a topic, 10 s without a record count too.",
            "Without any error, a consumer is assigned partitions and never fetches, until it ends or for \
             10 s.",
            "Without any error, a consumer looks for its coordinator or asks to join, and ends before it \
             has partitions.",
        ],
        severity: "It is always info, and each run of a client is judged by itself.",
    },
    why: "Clients send and join in the background. An application that does not wait for them loses records or \
          gets none, without an error.",
    action: "Wait for flush() before the application closes a producer or exits, and check the result of each send.",
    reference: "Kafka documentation, flush() of KafkaProducer and poll() of KafkaConsumer",
    explains: &[],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::tables("profile"),
};

const IDLE: Duration = Duration::from_secs(10);
const KEEP_POLLING: &str = "Give poll() more time before the application gives up: no records come \
    while the consumer joins. A new group waits for group.initial.rebalance.delay.ms of the broker.";

struct Unfinished {
    detail: String,
    action: &'static str,
}

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cluster, profiles, .. } = *report;
    if profiles.lacks_clients() {
        report.not_judged("the start and the end of some clients, since there are more than 1024".to_owned());
    }
    for (client, profile) in profiles.iter() {
        if profile.life.is_partial || !cluster.coverage().is_whole(client) {
            continue;
        }
        let mut found = judge(client, &profile.life, report).map(|unfinished| (&profile.life, unfinished));
        // A run that works hides one that does not.
        let is_run = found.is_none();
        if is_run && let Some(runs) = &profile.runs {
            found = runs.iter().find_map(|run| Some((run, judge(client, run, report)?)));
        }
        let Some((life, Unfinished { detail, action })) = found else { continue };
        let finding = report
            .add(&KIND, client, &Evidence::of(life.last), detail)
            .may_begin_at(life.first.time)
            .advise(action)
            .involves(life.group.map(Key::Group))
            .known("topic", life.topic.map(|topic| cluster.topic_name(topic)));
        if is_run {
            finding.and("this was one of several runs with that client id");
        }
    }
}

fn judge(client: ClientKey, life: &Life, report: &Report<'_>) -> Option<Unfinished> {
    if life.is_partial || life.was_refused || life.end() == ClientEnd::ClosedByBroker {
        None
    } else if life.has_worked() {
        unconfirmed(life)
    } else if !report.cluster.coverage().has_beginning(client) {
        None
    } else if life.has_asked_to_join || life.has_coordinator {
        unfetched(life, report)
    } else {
        unsent(life, report)
    }
}

/// A producer that ends in the middle of sending.
fn unconfirmed(life: &Life) -> Option<Unfinished> {
    life.ended_at()?;
    if life.records_in_transaction > 0 {
        return Some(Unfinished {
            detail: format!(
                "closed its connections without committing a transaction with {}",
                counted(life.records_in_transaction, "record")
            ),
            action: "Commit or abort the transaction before the application exits. Otherwise its records are aborted \
                     after transaction.timeout.ms, and read_committed consumers wait until then.",
        });
    }
    let records = counted(life.abandoned()?.records, "record");
    let detail = format!(
        "closed its connections without waiting for the response to {records}; any that it had not sent yet are lost"
    );
    Some(Unfinished { detail, action: KIND.action })
}

/// A clause on the end of a client that has ended, or has had enough time since a step.
fn ending(life: &Life, since: Stamp, report: &Report<'_>) -> Option<String> {
    let Some(end) = life.ended_at() else {
        let idle = elapsed(since.time, report.end())?;
        return (idle >= IDLE).then(|| format!("stayed connected for {idle}"));
    };
    Some(format!(
        "closed its last connection {} after its first request",
        elapsed(life.first.time, end).unwrap_or_default()
    ))
}

fn unsent(life: &Life, report: &Report<'_>) -> Option<Unfinished> {
    if life.has_other_requests || life.group.is_some() || life.transactions > 0 {
        return None;
    }
    let has_ended = life.ended_at().is_some();
    let step = match life.topic {
        Some(topic) if report.shows_leaders(topic) && (has_ended || life.has_producer_id) => {
            format!("looked up {}", report.cluster.topic_name(topic))
        }
        None if has_ended && life.has_producer_id => "asked for a producer id".to_owned(),
        _ => return None,
    };
    let action = match (has_ended, life.has_producer_id) {
        (true, true) => KIND.action,
        (true, false) => {
            "If it is a producer, wait for flush() before the application exits, or the records \
             that it has not sent yet are lost. For a tool or a probe this is normal."
        }
        (false, _) => {
            "If the application has sent records, they wait in its buffer: compare that time with linger.ms, and wait for flush() before it exits."
        }
    };
    let detail = format!("{step} and {}, without sending any record", ending(life, life.first, report)?);
    Some(Unfinished { detail, action })
}

fn unfetched(life: &Life, report: &Report<'_>) -> Option<Unfinished> {
    let cluster = report.cluster;
    let group = life
        .group
        .map_or("a group".to_owned(), |group| format!("group {}", short(cluster.group_name(group))));
    if let Some(assigned) = life.assignment.filter(|assigned| report.shows_leader(assigned.first)) {
        let ending = ending(life, assigned.response, report)?;
        let action = "Check that the application keeps reading with poll(), and resumes paused partitions. No other member reads a partition while this one holds it.";
        return Some(Unfinished {
            detail: format!(
                "was assigned {} in {group} and {ending}, but never fetched",
                assigned.name(cluster)
            ),
            action: if life.ended_at().is_some() { KEEP_POLLING } else { action },
        });
    }
    // Tools look for coordinators too, and a member that still waits for its group is not at fault.
    let is_excused = if life.has_asked_to_join {
        life.ended_at().is_none()
    } else {
        life.has_other_requests || life.group.is_some() || life.topic.is_none()
    };
    let is_standby = life.has_joined
        && (life.ended_at().is_none()
            || elapsed(life.first.time, life.ended_at()).is_some_and(|time| time >= IDLE));
    if is_excused || is_standby || life.assignment.is_some() {
        return None;
    }
    let step = if life.has_asked_to_join { "asked to join" } else { "looked for the coordinator of" };
    let ending = ending(life, life.first, report)?;
    Some(Unfinished {
        detail: format!("{step} {group} and {ending}, before it had partitions; it never fetched"),
        action: KEEP_POLLING,
    })
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// A client looks up its topic, does something, and closes.
    fn short_lived(work: impl Fn(&mut Talk)) -> Talk {
        let mut talk = checked();
        talk.metadata(50000, "10.0.0.2", &[]);
        work(&mut talk);
        talk.close(50000, true);
        talk
    }

    #[test]
    fn producers_that_exit_without_a_flush() {
        short_lived(|_| {}).assert_cause("unfinished-work", Info, "without sending");
        short_lived(|talk| _ = talk.send_records(50000, &[])).assert_cause(
            "unfinished-work",
            Info,
            "response to 1 record",
        );
        assert_eq!(short_lived(|talk| talk.produce(50000, 1, 0)).found(), []);
        assert_eq!(short_lived(|talk| talk.lose(50000, true, 200)).found(), []);
    }

    #[test]
    fn consumers_that_never_fetch() {
        short_lived(|talk| _ = talk.request(50000, "JoinGroup", 5, &[text("GroupId", "billing")]))
            .assert_cause("unfinished-work", Info, "asked to join group billing");
        let assigned = |fetches: bool| {
            short_lived(|talk| {
                talk.assign(Some("orders"));
                if fetches {
                    talk.fetch(0, 0, 0, &[]);
                }
            })
        };
        assigned(false).assert_cause("unfinished-work", Info, "was assigned orders-0");
        assert_eq!(assigned(true).found(), []);
    }

    #[test]
    fn a_run_that_works_does_not_hide_one_that_does_not() {
        let twice = |id_of_second: &str| {
            let mut talk = short_lived(|talk| {
                talk.request(50000, "JoinGroup", 5, &[text("GroupId", "billing"), text("MemberId", "")]);
            });
            talk.group(50001, ("JoinGroup", 5), &[text("MemberId", id_of_second)], &[]);
            talk.fetch(0, 1, 1, &[]);
            talk
        };
        twice("").assert_cause("unfinished-work", Info, "never fetched; this was one of several runs");
        // The same process has connected again.
        assert_eq!(twice("member-1").found(), []);
    }

    #[test]
    fn a_producer_without_an_id_is_another_run_after_a_pause() {
        let is_found = |pause: i64| {
            let mut talk = short_lived(|talk| _ = talk.send_records(50000, &[]));
            talk.wait(pause);
            talk.produce_to(50001, 0, records(2, 5, |_| {}));
            talk.found().iter().any(|(id, _)| *id == "unfinished-work")
        };
        assert_eq!([100, 5000].map(is_found), [false, true]);
    }

    #[test]
    fn the_advice_names_the_call_that_delivers_in_the_library() {
        let action = |client_id| {
            let mut talk = checked();
            talk.client_id = client_id;
            talk.send_records(50000, &[]);
            talk.close(50000, true);
            talk.action("unfinished-work")
        };
        assert!(
            action("kgo").starts_with("Wait for Flush()") && action("kgo").contains("Close() does not flush")
        );
        assert!(action("sarama").starts_with("Wait for Close()") && !action("sarama").contains("flush"));
    }
}
