//! Records are delayed between producer and consumer, although every request succeeds.

use super::prelude::*;
use crate::analysis::ledger::Write;
use crate::analysis::settings::Library;

pub(super) static KIND: Kind = Kind {
    id: "records-late",
    severity: Info,
    title: "Records are delayed between producer and consumer",
    when: when! {
        any_of: [
            "At least half of a producer's batches for a partition are sent 0.8 s to 5 minutes after \
             their timestamps. Applications that also consume are excluded, because they may copy \
             timestamps from their input.",
            "The broker holds records for at least 0.8 s to reach fetch.min.bytes. This affects 30 % of \
             non-empty responses.",
            "A read_committed consumer waits at least 0.8 s for transactions to commit. This affects half \
             of the non-empty responses.",
            "Records regularly wait at least 0.8 s because the consumer pauses between fetches.",
            "Records wait 20 s between their Produce response and the Fetch response of a running consumer.",
            "A librdkafka consumer regularly pauses for a second although records are available.",
        ],
        severity: "Always info.",
    },
    why: "End-to-end latency rises, and no error shows where the records wait.",
    action: "See where the time goes with `kdissect stats --by flow`.",
    reference: "Kafka documentation, linger.ms and fetch.min.bytes",
    explains: &[(Link::Partition, &[Id::GrowingLag])],
    harm: Harm::Own,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Flow]).and_fields("MinBytes,baseTimestamp"),
};

/// Above the defaults of linger.ms and fetch.max.wait.ms of most libraries, and just below a setting of a second.
const LATE: Duration = Duration::from_millis(800);
/// Older records have timestamps that the application has set.
const BACKDATED: Duration = Duration::from_secs(300);
/// The default of fetch.queue.backoff.ms in librdkafka.
const QUEUE_BACKOFF: std::ops::Range<Duration> = Duration::from_millis(980)..Duration::from_millis(1030);
const OFTEN: Threshold = Threshold::times(3).lasting(Duration::from_secs(2)).percent(50);
/// A timer, or the next request after a response, is late by less than this.
const JITTER: Duration = Duration::from_millis(30);
/// The request itself shows the cause, and a capture has few of them.
const HELD: Threshold = Threshold::times(2).percent(30);

/// A consumer that is this far behind fetches so rarely that a capture can have only one such wait.
const VERY_LATE: Duration = Duration::from_secs(20);
const ONCE: Threshold = Threshold::times(1);

pub(super) struct State {
    sent: Rows<(ClientKey, PartitionKey), Episodes<Sending>>,
    delivered: Rows<(AccountKey, Stage), Episodes<Waiting>>,
    /// The time since which the responses to a read_committed consumer show records that it may not get yet.
    unstable_since: Rows<AccountKey, Option<Time>, 0>,
}

#[derive(Default)]
struct Sending {
    first_age: Option<Duration>,
    longest: Duration,
    /// The batches that were begun after the one before was done, so that they waited to fill and not for their turn.
    lingered: u64,
    /// The time at which the last batch had its response, and a quota allowed the next.
    done: Option<Time>,
    /// Whether a batch also had a young record, which rules out the clock.
    has_young: bool,
    /// The batches whose oldest record had the same age as that of the one before, as a timer in the producer does it.
    timed: u64,
    last_age: Duration,
    /// The batches that were sent as soon as the one before was done, and those of them that were about as large.
    queued: u64,
    full: u64,
    last_size: u64,
}

/// What the packets of a producer show about the age of its records.
enum Holdup {
    /// A timer begins with the first record of each batch.
    Linger,
    /// Each request waits for the one before, and takes as much as it can.
    FullBatches,
    /// The timestamps say that the records wait, but nothing shows where.
    Unknown,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Stage {
    /// The broker waits for the minimum of bytes that the request asks for.
    Held,
    /// A read_committed consumer waits for the commit.
    Transaction,
    /// The consumer pauses between its fetches.
    Consumer,
    /// The consumer pauses since its queue is full.
    Prefetch,
    /// The consumer is far behind. This is reported only if no other stage is.
    Backlog,
}

#[derive(Default)]
struct Waiting {
    longest: Duration,
    /// Whether only a timestamp shows that time, which then includes the way to the broker.
    is_age: bool,
    min_bytes: i32,
    max_wait_ms: i32,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { sent: Rows::new(budget), delivered: Rows::new(budget), unstable_since: Rows::new(budget) }
    }

    fn read(&mut self, exchange: &Exchange, fetch: &Fetch, row: &Fetched, account: &ReaderAccount) {
        if !fetch.is_read_committed || row.status != Status::Succeeded {
            return;
        }
        let is_unstable = row.last_stable_offset.is_some() && row.last_stable_offset < row.high_watermark;
        if !is_unstable {
            self.unstable_since.remove(account.key);
        } else if row.delivered > 0 || self.unstable_since.get(account.key).is_none() {
            self.unstable_since.set(account.key, exchange.last().time);
        }
    }

    fn booked(&mut self, entry: &LedgerEntry, exchange: &Exchange, _: &Ledger) {
        match (entry, &exchange.details) {
            (LedgerEntry::Written(write), _) => self.written(write, exchange),
            (LedgerEntry::Delivered(key, delivery), Details::Fetch(fetch)) if delivery.records > 0 => {
                let since = self.unstable_since.get(*key).copied().flatten();
                let unstable_for = elapsed(since, exchange.last().time);
                let found = stage(delivery, fetch, exchange.latency().unwrap_or_default(), unstable_for);
                if let Some(waited) = delivery.waited.filter(|waited| *waited >= VERY_LATE)
                    && unstable_for.is_none()
                {
                    self.delivered.update((*key, Stage::Backlog), |episodes| {
                        let facts = episodes.add(exchange.last(), &ONCE);
                        facts.longest = facts.longest.max(waited);
                    });
                }
                for stage in [Stage::Held, Stage::Transaction, Stage::Consumer, Stage::Prefetch] {
                    if let Some((_, waited)) = found.filter(|(found, _)| *found == stage) {
                        self.delivered.update((*key, stage), |episodes| {
                            let facts = episodes
                                .add(exchange.request, if stage == Stage::Held { &HELD } else { &OFTEN });
                            *facts = Waiting {
                                longest: facts.longest.max(waited),
                                is_age: if waited > facts.longest {
                                    delivery.waited.is_none()
                                } else {
                                    facts.is_age
                                },
                                min_bytes: fetch.min_bytes,
                                max_wait_ms: fetch.max_wait_ms,
                            };
                        });
                    } else if let Some(episodes) = self.delivered.get_mut((*key, stage)) {
                        episodes.healthy(exchange.request.time, 1);
                    }
                }
            }
            _ => {}
        }
    }
}

impl State {
    fn written(&mut self, write: &Write, exchange: &Exchange) {
        let key = (exchange.client, write.partition);
        let (age, newest) = write.ages.unwrap_or_default();
        let request = exchange.request;
        let done = exchange.last().time.map(|time| time + Duration::from_millis(exchange.throttle_ms.into()));
        if (LATE..BACKDATED).contains(&age) {
            self.sent.update(key, |episodes| {
                let facts = episodes.add(request, &OFTEN);
                let pause = elapsed(std::mem::replace(&mut facts.done, done), request.time);
                facts.first_age.get_or_insert(age);
                facts.longest = facts.longest.max(age);
                facts.has_young |= newest < age / 2;
                facts.lingered += u64::from(pause.is_some_and(|pause| pause >= age - age / 5));
                facts.timed += u64::from((age - facts.last_age).abs() <= JITTER);
                if pause.is_some_and(|pause| pause <= JITTER) {
                    facts.queued += 1;
                    facts.full += u64::from(
                        write.records > 1 && write.bytes.abs_diff(facts.last_size) <= write.bytes / 10,
                    );
                }
                facts.last_age = age;
                facts.last_size = write.bytes;
            });
        } else if let Some(episodes) = self.sent.get_mut(key) {
            episodes.healthy(request.time, 1);
        }
    }
}

/// The stage at which the records of a response have waited, and for how long.
fn stage(
    delivery: &Delivery,
    fetch: &Fetch,
    latency: Duration,
    unstable_for: Option<Duration>,
) -> Option<(Stage, Duration)> {
    if !delivery.reaches_end && QUEUE_BACKOFF.contains(&delivery.pause) {
        return Some((Stage::Prefetch, delivery.pause));
    }
    // Without the producer, a timestamp tells the time, unless it is from before the reader last had all.
    let waited = delivery
        .waited
        .or(delivery.age.filter(|age| Some(*age - LATE / 2) <= delivery.since_end))
        .filter(|waited| *waited >= LATE)?;
    if fetch.min_bytes > 1 && latency >= LATE && Duration::from_millis(fetch.max_wait_ms.into()) >= LATE {
        Some((Stage::Held, waited.min(latency)))
    } else if delivery.is_transactional && fetch.is_read_committed && delivery.pause < LATE {
        // The output of a transaction often has the timestamps of its input, so only packets count here.
        let seen = delivery.waited.or(unstable_for).filter(|seen| *seen >= LATE)?;
        delivery.since_end.map(|_| (Stage::Transaction, seen))
    } else {
        (delivery.pause >= LATE && delivery.reaches_end && waited - latency >= LATE)
            .then_some((Stage::Consumer, waited))
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    report_late_sending(state, report);
    report_late_delivery(state, report);
}

impl Sending {
    /// An age that stays the same can be the difference of two clocks, and one that keeps pace with the clock is that
    /// of a fixed timestamp. `None` if the packets do not even suggest that the records wait.
    fn holdup(&self, evidence: &Evidence) -> Option<Holdup> {
        let is_most = |count: u64| 2 * count >= evidence.count;
        if is_most(self.lingered) {
            // The first batch has none before it.
            let is_timed = 2 * self.timed >= evidence.count.saturating_sub(1);
            return Some(if self.has_young && is_timed { Holdup::Linger } else { Holdup::Unknown });
        }
        let growth = self.longest - self.first_age?;
        if !(LATE * 2..evidence.duration() / 10 * 9).contains(&growth) || !is_most(self.queued) {
            return None;
        }
        Some(if is_most(self.full) { Holdup::FullBatches } else { Holdup::Unknown })
    }
}

/// Records that are old when their producer sends them.
fn report_late_sending(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let mut reported = foldhash::HashSet::default();
    for ((client, partition), episodes) in state.sent.iter() {
        let Some(Episode { evidence, facts, .. }) = episodes.worst() else { continue };
        let Some(holdup) = facts.holdup(evidence) else { continue };
        if report.applications.may_pass_on_timestamps(client, cluster)
            || !reported.insert((client, partition.topic))
        {
            continue;
        }
        let topic = cluster.topic_name(partition.topic);
        let detail = format!(
            "Records for topic {topic} were up to {} old when sent, according to their timestamps.",
            facts.longest
        );
        let written = report.profiles.written_by(client, partition.topic);
        let finding = report
            .add(&KIND, client, evidence, detail)
            .recurred(episodes.total())
            .in_brief(format!("Records up to {} old when sent", facts.longest))
            .with_figure(facts.longest.as_nanos())
            .involves([Key::Topic(partition.topic)])
            .fact("topic", topic)
            .fact("delayMs", facts.longest.as_millis());
        match holdup {
            Holdup::Linger => finding
                .and("Most batches were sent a fixed time after their first record.")
                .refutes(&[Id::LinkSaturated])
                .with_role(Role::Independent)
                .because("The producer lingers, waiting for each batch to fill.", "Reduce linger.ms."),
            Holdup::FullBatches => finding
                .and("The delay grew while batches of similar size were sent back to back.")
                .because(
                    "The batches are full, and records queue in the producer faster than it can send them.",
                    if written.is_some_and(|written| written.is_compressed) {
                        "Check whether slow responses hold the producer back. If not, increase batch.size."
                    } else {
                        "Check whether slow responses hold the producer back. If not, increase batch.size, \
                         and set compression.type."
                    },
                )
                .unless_explained(),
            Holdup::Unknown => finding.lacks_cause(
                "Compare the age of the records with linger.ms. Also check whether the timestamps come from \
                 upstream data or from a clock that is behind.",
            ),
        };
    }
}

/// Whether the capture has the start of a client, later than a time. Records from before have not waited for it.
fn has_started_after(client: ClientKey, time: Option<Time>, report: &Report<'_>) -> bool {
    report.cluster.coverage().has_beginning(client)
        && report.profiles.of(client).is_some_and(|profile| profile.life.first.time > time)
}

/// Records that wait at the broker, at one [`Stage`].
fn report_late_delivery(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let episodes =
        state.delivered.iter().filter_map(|((key, stage), episodes)| Some((key, stage, episodes.worst()?)));
    let explained = foldhash::HashSet::from_iter(
        episodes.clone().filter(|(_, stage, _)| *stage != Stage::Backlog).map(|(key, ..)| key),
    );
    let episodes = episodes.filter(|(key, stage, _)| *stage != Stage::Backlog || !explained.contains(key));
    for (stage, found) in report.imbalances(episodes) {
        let Some((account, Episode { evidence, facts, .. })) =
            found.parts.iter().max_by_key(|(_, episode)| episode.facts.longest)
        else {
            continue;
        };
        let Waiting { longest, is_age, min_bytes, max_wait_ms } = *facts;
        let place = found.place(cluster);
        let client = cluster.client_name(account.client);
        let written = evidence.last().map(|fetched| fetched - longest);
        let detail = match stage {
            Stage::Backlog if has_started_after(account.client, written, report) => continue,
            Stage::Prefetch if report.library(account.client) != Library::Librdkafka => {
                continue;
            }
            Stage::Prefetch => {
                let left = found.sum(|account, _| report.ledger.left(account).unwrap_or(0));
                let backlog =
                    if left > 0 { format!(" ({left} not fetched yet at the end)") } else { String::new() };
                format!(
                    "Client {client} paused for 1 s between fetches, although {place} had more \
                     records{backlog}."
                )
            }
            Stage::Consumer if is_age => format!(
                "Records in {place} were up to {longest} old when client {client} received them, according \
                 to their timestamps."
            ),
            _ => {
                format!(
                    "Records in {place} waited on the broker for up to {longest} before client {client} \
                     received them."
                )
            }
        };
        let all =
            found.parts.iter().filter_map(|(account, _)| state.delivered.get((account.key, stage))?.total());
        let finding = report
            .add_imbalance(&KIND, &found, evidence, detail)
            .recurred(all)
            .in_brief(format!("Records delayed by up to {longest}"))
            .with_figure(longest.as_nanos())
            .fact("delayMs", longest.as_millis())
            .fact("clientId", client);
        // A consumer that pauses between fetches may just be too slow for its records.
        if stage != Stage::Held {
            finding.explains_nothing();
        }
        match stage {
            Stage::Held => finding.with_role(Role::Independent)
                .and(format!(
                    "The Fetch requests asked the broker to wait up to {max_wait_ms} ms for {min_bytes} bytes."
                ))
                .fact("minBytes", min_bytes)
                .fact("maxWaitMs", max_wait_ms)
                .because(
                    "Too little data arrives to reach the minimum fetch size quickly.",
                    "Reduce fetch.min.bytes or fetch.max.wait.ms.",
                ),
            Stage::Transaction => finding
                .standing()
                .and("The records are transactional, and the consumer uses read_committed.")
                .infer("The broker withholds the records until their transaction commits.")
                .advise("If the delay matters, commit the producer's transactions more often."),
            Stage::Prefetch => finding.with_role(Role::Independent).because(
                "The prefetch queue is full, so librdkafka backs off before fetching again.",
                "If the application runs out of records during these pauses, reduce fetch.queue.backoff.ms \
                 or increase queued.min.messages and queued.max.messages.kbytes.",
            ),
            Stage::Backlog => finding.may_begin_at(written).advise(
                "Check whether the lag grows with `kafka-consumer-groups.sh --describe`, and measure the \
                 consumer's processing time.",
            ),
            Stage::Consumer => finding
                .and("The consumer paused between fetches, then received all available records.")
                .advise("Check what the application does between polls, such as processing, sleeping, or \
                         waiting for a commit or a write."),
        };
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_batch_lingers_but_a_clock_does_not() {
        let talk = |interval: i64, age: i64| {
            checked().repeat(30, interval, |talk, round| {
                talk.produce_to(
                    50001,
                    0,
                    records(2, 1, |batch| {
                        batch.base_timestamp += i64::from(round) * interval - age;
                        batch.max_timestamp = batch.base_timestamp;
                    }),
                );
            })
        };
        let action = talk(3000, 3000).action("records-late");
        assert!(action.starts_with("The capture does not show the cause. Compare"), "{action}");
        assert_eq!([talk(3000, 5).found(), talk(100, 3000).found()], [[], []]);
    }

    #[test]
    fn only_a_steady_age_of_records_that_were_not_passed_on_is_linger() {
        let actions = |client_id: &'static str, spread: i64| {
            let mut talk = checked();
            talk.client_id = client_id;
            let talk = talk.repeat(8, 3000, |talk, round| {
                let now = crate::analysis::testing::START / 1_000_000 + 3000 * i64::from(round);
                let batch = records(2, 10, |batch| {
                    batch.base_timestamp = now - 2000 - spread * i64::from(round % 2);
                    batch.max_timestamp = now;
                });
                talk.produce_to(50000, 0, batch);
            });
            Vec::from_iter(talk.findings().iter().map(advice_of))
        };
        assert_eq!(actions("shop", 0), ["Reduce linger.ms."]);
        assert!(actions("shop", 500)[0].starts_with("The capture does not show the cause"));
        assert!(actions("shop-StreamThread-1-producer", 0).is_empty());
    }

    #[test]
    fn only_held_fetches_explain_a_lag() {
        let causes = |min_bytes: i64, pause: i64, latency: i64| {
            let talk = checked().repeat(6, 0, |talk, round| {
                let offset = 30 * i64::from(round);
                let id = talk.send_records(50001, &[(RECORDS, records(30, 1, |_| {}))]);
                talk.confirm(50001, id, &[int("Responses.PartitionResponses.BaseOffset", offset)]);
                talk.wait(pause);
                let request = [
                    int("ReplicaId", -1),
                    int("MinBytes", min_bytes),
                    int("MaxWaitMs", 3000),
                    text("Topics.Topic", "orders"),
                    int("Topics.Partitions.FetchOffset", offset),
                ];
                let response = [
                    text("Responses.Topic", "orders"),
                    int("Responses.Partitions.HighWatermark", offset + 30),
                    ("Responses.Partitions.Records", records(30, 1, |batch| batch.base_offset = offset)),
                ];
                talk.exchange(50100, ("Fetch", 11), latency, &request, &response);
                talk.commit(offset / 2);
            });
            let lag = talk.findings().into_iter().find(|found| found.kind.id == "growing-lag");
            lag.map(|found| found.cause.is_some())
        };
        assert_eq!([causes(9000, 0, 3000), causes(1, 3000, 1)], [Some(true), Some(false)]);
    }

    #[test]
    fn the_stage_follows_from_the_request() {
        let talk = |min_bytes: i64, pause: i64, latency: i64| {
            checked().repeat(5, 0, |talk, round| {
                let (offset, id) = (i64::from(round), talk.send_records(50001, &[]));
                talk.confirm(50001, id, &[int("Responses.PartitionResponses.BaseOffset", offset)]);
                talk.wait(pause);
                let request = [
                    int("ReplicaId", -1),
                    int("MinBytes", min_bytes),
                    int("MaxWaitMs", 3000),
                    text("Topics.Topic", "orders"),
                    int("Topics.Partitions.FetchOffset", offset),
                ];
                let response = [
                    text("Responses.Topic", "orders"),
                    int("Responses.Partitions.HighWatermark", offset + 1),
                    ("Responses.Partitions.Records", records(1, 1, |batch| batch.base_offset = offset)),
                ];
                talk.exchange(50100, ("Fetch", 11), latency, &request, &response);
            })
        };
        talk(9000, 0, 3000).assert_cause("records-late", Info, "3000 ms for 9000 bytes");
        talk(1, 3000, 1).assert_cause("records-late", Info, "paused between fetches");
        assert_eq!(talk(9000, 100, 100).found(), []);
    }

    #[test]
    fn a_batch_that_waits_for_the_response_before_it_does_not_linger() {
        let lingers = |latency: i64| {
            let mut talk = checked();
            talk.wait(1500);
            let talk = talk.repeat(6, 1500 - latency, |talk, round| {
                let begun = crate::analysis::testing::START / 1_000_000 + 1500 * i64::from(round);
                let batch = records(2, 10, |batch| {
                    (batch.base_timestamp, batch.max_timestamp) = (begun, begun + 1400)
                });
                talk.exchange(50000, ("Produce", 9), latency, &[int("Acks", -1), (RECORDS, batch)], &[]);
            });
            talk.findings().iter().any(|found| found.action.contains("Reduce linger.ms"))
        };
        assert_eq!([5, 1490].map(lingers), [true, false]);
    }

    #[test]
    fn a_timestamp_does_not_show_where_records_waited() {
        let talk = |has_producer: bool| {
            checked().repeat(6, 0, |talk, round| {
                let offset = i64::from(round);
                if has_producer {
                    let id = talk.send_records(50001, &[]);
                    talk.confirm(50001, id, &[int("Responses.PartitionResponses.BaseOffset", offset)]);
                }
                talk.wait(3000);
                let batch = records(1, 1, |batch| {
                    batch.base_offset = offset;
                    batch.base_timestamp = crate::analysis::testing::START / 1_000_000 + 3000 * offset;
                    batch.max_timestamp = batch.base_timestamp;
                });
                talk.fetch(offset, 1, offset + 1, &[("Responses.Partitions.Records", batch)]);
            })
        };
        talk(true).assert_cause("records-late", Info, "waited on the broker");
        talk(false).assert_cause("records-late", Info, "according to their timestamps");
    }

    #[test]
    fn one_long_wait_counts_if_the_consumer_was_running() {
        let is_late = |seconds: i64, was_running: bool| {
            let mut talk = checked();
            if was_running {
                talk.join_midway(50100);
            }
            talk.client_id = "shop";
            talk.produce_to(50001, 0, records(1, 1, |_| {}));
            talk.wait(seconds * 1000);
            talk.client_id = "billing";
            talk.fetch(0, 1, 1, &[]);
            talk.causes().contains(&("records-late", Info))
        };
        assert!(is_late(21, true) && !is_late(19, true) && !is_late(21, false));
    }
}
