use crate::analysis::findings::testing::*;

#[test]
fn the_trend_counts_and_not_the_size() {
    let talk = |end: fn(i64) -> i64| {
        checked().repeat(20, 998, |talk, second| {
            let offset = 10 * i64::from(second);
            talk.fetch(offset, 10, end(second.into()), &[]);
            talk.commit(offset + 10);
        })
    };
    talk(|second| 10 + 30 * second).assert_cause(
        "growing-lag",
        Warning,
        "30 records per second arrived in topic orders, but 10",
    );
    // Catching up, keeping pace, and working off one burst.
    assert_eq!(talk(|second| 90_000 + 5 * second).found(), []);
    assert_eq!(talk(|second| 90_000 + 10 * second).found(), []);
    assert_eq!(talk(|second| if second < 3 { 30 } else { 5000 }).found(), []);
}

/// Ten records per second arrive in each partition. `committed` has the offset by partition and second, if any.
fn group(partitions: i64, seconds: u16, committed: impl Fn(i64, i64) -> Option<i64>) -> Talk {
    checked().repeat(seconds / 2, 2000 - 2 * partitions, |talk, step| {
        let second = 2 * i64::from(step);
        for index in 0..partitions {
            let with = |path, value| {
                [
                    text("Topics.Name", "orders"),
                    int("Topics.Partitions.PartitionIndex", index),
                    int(path, value),
                ]
            };
            let (latest, end) = (
                with("Topics.Partitions.Timestamp", -1),
                with("Topics.Partitions.Offset", 10_000 + 10 * second),
            );
            talk.exchange(50100, ("ListOffsets", 5), 1, &latest, &end);
            if let Some(offset) = committed(index, second) {
                let request = with("Topics.Partitions.CommittedOffset", 10_000 + offset);
                talk.group(50000, ("OffsetCommit", 7), &request, &request[..2]);
            }
        }
    })
}

#[test]
#[ignore = "takes seconds"]
fn healthy_partitions_and_minutes_do_not_hide_a_stall() {
    for (partitions, healthy, backlog) in [(2, 4, 0), (8, 4, 0), (2, 600, 0), (2, 600, 5000)] {
        for repeats_offsets in [true, false] {
            let talk = group(partitions, healthy + 30, |index, second| {
                let done = if index == 0 { second.min(healthy.into()) } else { second };
                (repeats_offsets || done == second).then_some(10 * done - backlog)
            });
            talk.assert_cause("growing-lag", Warning, "10 records per second arrived in orders-0, but 0");
        }
    }
    assert_eq!(group(8, 30, |_, second| Some(10 * second)).found(), []);
}

#[test]
fn the_outcome_decides_the_severity() {
    let after_a_stall =
        |lag: i64| group(1, 200, |_, second| Some(if second < 20 { 0 } else { 10 * second - lag }));
    after_a_stall(0).assert_cause("growing-lag", Info, "The lag shrank later.");
    after_a_stall(180).assert_cause("growing-lag", Warning, "about 180");
}

#[test]
fn a_backlog_is_worked_off_one_partition_after_the_other() {
    group(2, 30, |index, second| Some(100 * index * second - 5000)).assert_cause(
        "growing-lag",
        Info,
        "catching up",
    );
}

#[test]
fn more_consumers_need_more_partitions() {
    let action = |partitions| group(partitions, 30, |_, second| Some(3 * second)).findings().remove(0).action;
    assert!(action(2).contains("add consumers") && action(1).contains("cannot help"));
}

#[test]
fn a_slow_link_is_not_slow_processing() {
    let action = |transfer: i64| {
        let talk = checked().repeat(8, 3000 - transfer, |talk, round| {
            let offset = 30 * i64::from(round);
            let request = [int("ReplicaId", -1), int("Topics.Partitions.FetchOffset", offset)];
            let id = talk.request(50100, "Fetch", 11, &request);
            let response = [
                int("Responses.Partitions.HighWatermark", 100 + 3 * offset),
                ("Responses.Partitions.Records", records(30, 100, |batch| batch.base_offset = offset)),
            ];
            talk.response_transfer = transfer;
            talk.response(50100, "Fetch", 11, &response, id);
        });
        talk.action("growing-lag")
    };
    assert!(action(2900).starts_with("Check the bandwidth"));
    assert!(action(100).starts_with("Make processing faster"));
}

#[test]
fn processing_is_not_blamed_while_commits_wait_for_the_network() {
    let action = |acknowledgment: i64| {
        let talk = checked().repeat(8, 0, |talk, round| {
            talk.list_offset(-1, 30 * i64::from(round));
            let topic = text("Topics.Name", "orders");
            let offset = int("Topics.Partitions.CommittedOffset", round.into());
            let id =
                talk.request(50000, "OffsetCommit", 7, &[text("GroupId", "billing"), topic.clone(), offset]);
            talk.wait(acknowledgment);
            talk.acknowledge(50000, false, 512);
            talk.response(50000, "OffsetCommit", 7, &[topic], id);
            talk.wait(2000 - acknowledgment);
        });
        let lag = talk.findings().into_iter().find(|found| found.kind.id == "growing-lag").unwrap();
        lag.detail.contains("on the network")
    };
    assert_eq!([1900, 10].map(action), [true, false]);
}

#[test]
fn commits_alone_are_not_judged() {
    let is_named = |talk: Talk| {
        talk.finish().findings().not_judged.iter().any(|part| part.contains("lag of group billing"))
    };
    assert!(is_named(checked().repeat(12, 1000, |talk, second| talk.commit(second.into()))));
    assert!(!is_named(group(1, 12, |_, second| Some(10 * second))));
}

#[test]
fn a_group_with_a_finding_is_not_also_unchecked() {
    let talk = checked().repeat(15, 1000, |talk, second| {
        let second = i64::from(second);
        talk.fetch(second, 1, 1 + 20 * second, &[]);
        talk.commit(second + 1);
        let stock = [text("Topics.Name", "stock"), int("Topics.Partitions.CommittedOffset", second)];
        talk.group(50000, ("OffsetCommit", 7), &stock, &stock[..1]);
    });
    let findings = talk.finish().findings();
    assert!(findings.list.iter().any(|found| found.kind.id == "growing-lag"));
    assert!(!findings.not_judged.concat().contains("lag of group"), "{:?}", findings.not_judged);
}

/// Three of ten records per second are committed in orders-0, and all in partition 1 of a topic.
fn beside(topic: &str, client_id: &'static str, port: u16) -> Talk {
    checked().repeat(15, 1996, |talk, step| {
        for (topic, index, client_id, port, rate) in
            [("orders", 0, "slow", 50000, 3), (topic, 1, client_id, port, 10)]
        {
            let with = |path, value| {
                [text("Topics.Name", topic), int("Topics.Partitions.PartitionIndex", index), int(path, value)]
            };
            let second = 2 * i64::from(step);
            talk.client_id = "monitor";
            talk.exchange(
                50100,
                ("ListOffsets", 5),
                1,
                &with("Topics.Partitions.Timestamp", -1),
                &with("Topics.Partitions.Offset", 10 * second),
            );
            talk.client_id = client_id;
            let request = with("Topics.Partitions.CommittedOffset", rate * second);
            talk.group(port, ("OffsetCommit", 7), &request, &request[..2]);
        }
    })
}

#[test]
fn other_members_can_take_over_other_topics() {
    let action = |talk: Talk| talk.findings().remove(0).action;
    assert!(action(beside("refunds", "slow", 50000)).contains("spread the topics"));
    assert!(action(beside("refunds", "fast", 50001)).contains("cannot help"));
}

#[test]
fn the_slow_member_is_named() {
    beside("orders", "fast", 50001).assert_cause("growing-lag", Warning, "Member slow fell behind.");
    assert!(!beside("orders", "slow", 50000).details()[0].1.contains("member that fell behind"));
}

#[test]
fn the_lag_peaks_before_the_commit_that_ends_a_stall() {
    let has_peak = |resumed_at: i64| {
        let mut talk = checked().repeat(3, 1000, |talk, second| {
            let second = i64::from(second);
            talk.fetch(second, 1, 10 + 10 * second, &[]);
            talk.commit(second + 1);
        });
        talk.wait(37_000);
        talk.fetch(resumed_at, (200 - resumed_at) as usize, 403, &[]);
        talk.commit(200);
        talk.details()
            .iter()
            .any(|(_, detail)| detail.contains("The lag reached about 400 records during this period."))
    };
    assert_eq!([3, 190].map(has_peak), [true, false]);
}

#[test]
fn only_a_lag_that_was_always_growing_follows_a_brief_delay() {
    let first = |healthy_seconds: i64| {
        let mut talk = checked();
        talk.exchange(50001, ("FindCoordinator", 2), 1, &[], &[]);
        talk.wait(5000);
        talk = talk.repeat(40, 998, |talk, second| {
            let second = i64::from(second);
            talk.fetch(10 * second, 10, 10 + 10 * second + 20 * (second - healthy_seconds).max(0), &[]);
            talk.commit(10 * second + 10);
        });
        talk.exchange(50001, ("FindCoordinator", 2), 2200, &[], &[]);
        talk.causes()[0].1
    };
    assert_eq!([0, 10].map(first), [Info, Warning]);
}

#[test]
fn processing_is_not_blamed_while_commits_wait_for_the_coordinator() {
    let has_slow_commits = |latency: i64| {
        let talk = checked().repeat(8, 2000 - latency, |talk, round| {
            talk.list_offset(-1, 30 * i64::from(round));
            let offset = int("Topics.Partitions.CommittedOffset", round.into());
            let request = [text("Topics.Name", "orders"), text("GroupId", "billing"), offset];
            talk.exchange(50000, ("OffsetCommit", 7), latency, &request, &request[..1]);
        });
        let lag = talk.findings().into_iter().find(|found| found.kind.id == "growing-lag").unwrap();
        lag.detail.contains("Slow commits")
    };
    assert_eq!([1000, 300].map(has_slow_commits), [true, false]);
}

#[test]
fn a_rate_names_the_time_in_which_it_was_measured() {
    let detail = |later: i64| {
        let talk = group(2, 40, |index, second| Some(10 * second.min(4 + index * later)));
        talk.findings().remove(0).detail
    };
    assert!(detail(20).starts_with("For 12.00 s, 20 records per second"), "{}", detail(20));
    assert!(!detail(0).starts_with("For 1"), "{}", detail(0));
}

#[test]
fn a_consumer_is_not_blamed_for_records_above_the_high_watermark() {
    let has_lag = |is_replicated: bool| {
        let talk = checked().repeat(20, 997, |talk, second| {
            let written = 10 + 10 * i64::from(second);
            talk.fetch(5, 0, if is_replicated { written } else { 5 }, &[]);
            let id = talk.send_records(50200, &[int("Acks", 1), (RECORDS, records(10, 1, |_| {}))]);
            talk.confirm(50200, id, &[int("Responses.PartitionResponses.BaseOffset", written)]);
            talk.commit(5);
        });
        talk.details().iter().any(|(id, _)| *id == "growing-lag")
    };
    assert_eq!([true, false].map(has_lag), [true, false]);
}

#[test]
fn a_commit_also_waits_behind_a_slow_heartbeat() {
    let has_slow_commits = |latency: i64| {
        let talk = checked().repeat(8, 2000 - latency, |talk, round| {
            talk.list_offset(-1, 30 * i64::from(round));
            let offset = int("Topics.Partitions.CommittedOffset", round.into());
            let request = [text("Topics.Name", "orders"), text("GroupId", "billing"), offset];
            let heartbeat = talk.request(50000, "Heartbeat", 3, &request[1..2]);
            let commit = talk.request(50000, "OffsetCommit", 7, &request);
            talk.wait(latency);
            talk.response(50000, "Heartbeat", 3, &[], heartbeat);
            talk.response(50000, "OffsetCommit", 7, &request[..1], commit);
        });
        talk.details().iter().any(|(_, detail)| detail.contains("Slow commits"))
    };
    assert_eq!([1000, 300].map(has_slow_commits), [true, false]);
}

#[test]
fn rates_of_different_times_are_not_added() {
    let detail = |later: i64| {
        let talk = group(2, 120, |index, second| {
            let stall = if index == 0 { 4..34 } else { later..later + 20 };
            Some(10 * if stall.contains(&second) { stall.start } else { second })
        });
        talk.findings().remove(0).detail
    };
    let (apart, together) = (detail(60), detail(10));
    assert!(apart.contains("10 records per second arrived in orders-0, but 0"), "{apart}");
    assert!(apart.contains("At other times, the lag grew in orders-1."), "{apart}");
    assert!(apart.contains("about 300 records"), "{apart}");
    assert!(detail(36).contains("about 300 records"), "{}", detail(36));
    assert!(together.contains("20 records per second") && !together.contains("other times"), "{together}");
}

#[test]
#[ignore = "slow"]
fn periodic_commits_of_random_arrivals_are_no_growth() {
    // `delay` is the age of the last committed record, by the second of the commit.
    let has_lag = |seconds: u16, delay: fn(usize) -> usize| {
        let mut random = fastrand::Rng::with_seed(seconds.into());
        let mut ends = vec![vec![0]; 24];
        let talk = checked().repeat(seconds, 1000, |talk, second| {
            let second = usize::from(second);
            for (index, ends) in (0..).zip(&mut ends) {
                ends.push(ends[second] + random.i64(0..3) * random.i64(0..4));
                let with = |path, value| {
                    [
                        text("Topics.Name", "orders"),
                        int("Topics.Partitions.PartitionIndex", index),
                        int(path, value),
                    ]
                };
                let end = with("Topics.Partitions.Offset", ends[second]);
                talk.exchange(50100, ("ListOffsets", 5), 0, &with("Topics.Partitions.Timestamp", -1), &end);
                if second % 5 == 4 {
                    let request = with("Topics.Partitions.CommittedOffset", ends[second - delay(second)]);
                    talk.group(50000, ("OffsetCommit", 7), &request, &request[..2]);
                }
            }
        });
        talk.found().iter().any(|(id, _)| *id == "growing-lag")
    };
    for seconds in [21, 33, 60, 300] {
        assert!(!has_lag(seconds, |_| 2) && !has_lag(seconds, |_| 4), "{seconds}");
        assert!(has_lag(seconds, |second| second / 2), "{seconds}");
    }
}

#[test]
fn a_lag_says_so_if_the_input_rose() {
    let detail = |before: i64, after: i64| {
        let talk = checked().repeat(30, 998, |talk, second| {
            let (early, late) = (i64::from(second.min(10)), i64::from(second.saturating_sub(10)));
            talk.list_offset(-1, before * early + 30 * late);
            talk.commit(before * early + after * late);
        });
        talk.details().remove(0).1
    };
    let surge = detail(3, 10);
    assert!(
        surge.contains("before that, 3.0 records per second") && surge.contains("now write more"),
        "{surge}"
    );
    assert!(!detail(30, 10).contains("rose"));
    // This consumer has also become slower than the earlier input.
    assert!(detail(10, 5).contains("rose") && !detail(10, 5).contains("now write more"));
}

#[test]
fn a_long_poll_is_no_stall() {
    // For 12 s the member commits only another partition, and then a fetch returns the records of that time.
    let has_lag = |min_bytes: i64| {
        let mut talk = checked();
        talk.heartbeat(0);
        talk.fetch(0, 1, 1, &[]);
        talk.commit(1);
        let request = [
            int("ReplicaId", -1),
            int("MinBytes", min_bytes),
            int("MaxWaitMs", 12_000),
            text("Topics.Topic", "orders"),
            int("Topics.Partitions.FetchOffset", 1),
        ];
        let fetch = talk.request(50100, "Fetch", 11, &request);
        let mut talk = talk.repeat(12, 1000, |talk, second| {
            let id = talk.send_records(50300, &[(RECORDS, records(10, 1, |_| {}))]);
            talk.confirm(
                50300,
                id,
                &[int("Responses.PartitionResponses.BaseOffset", 1 + 10 * i64::from(second))],
            );
        });
        let response = [
            text("Responses.Topic", "orders"),
            int("Responses.Partitions.HighWatermark", 121),
            ("Responses.Partitions.Records", records(120, 1, |batch| batch.base_offset = 1)),
        ];
        talk.response(50100, "Fetch", 11, &response, fetch);
        let other = [text("Topics.Name", "orders"), int("Topics.Partitions.PartitionIndex", 1)];
        talk.group(50000, ("OffsetCommit", 7), &other, &other);
        talk.found().iter().any(|(id, _)| *id == "growing-lag")
    };
    assert_eq!([100_000, 1].map(has_lag), [false, true]);
}
