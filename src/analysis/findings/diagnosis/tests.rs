use super::*;
use crate::analysis::cluster::{ClientKey, ClusterKey, NodeKey, PartitionKey};
use crate::analysis::findings::{Evidence, Subject};
use crate::capture::{Duration, Endpoint, Period, Time};

fn finding(id: &str, port: u16, seconds: [i64; 2]) -> Finding {
    let [start, end] = seconds.map(|second| Time(0) + Duration::from_secs(second));
    let evidence = Evidence { times: Some(Period { start, end }), ..Evidence::default() };
    let mut finding = Finding::new(Kind::find(id).unwrap(), Subject::Clients, evidence, String::new());
    finding.involves([Key::Broker(Endpoint { address: [10, 0, 0, 2].into(), port })]);
    if ["broker-down", "broker-frozen"].contains(&id) {
        finding.outage_of(finding.keys.clone(), Reach::Cluster);
    }
    finding
}

fn diagnosed(
    port: u16,
    seconds: [i64; 2],
    ignored: &[String],
) -> Vec<(&'static str, Severity, Option<usize>)> {
    let restart = Finding { severity: Severity::Info, ..finding("broker-down", 9092, [0, 5]) };
    let list = diagnose(vec![finding("no-response", port, seconds), restart], ignored);
    list.iter().map(|found| (found.kind.id, found.severity, found.cause)).collect()
}

#[test]
fn a_restart_explains_only_its_broker_and_its_time() {
    let restart = ("broker-down", Severity::Info, None);
    assert_eq!(diagnosed(9092, [0, 0], &[]), [restart, ("no-response", Severity::Info, Some(0))]);
    for (port, seconds) in [(9093, [0, 0]), (9092, [0, 60])] {
        assert_eq!(diagnosed(port, seconds, &[]), [("no-response", Severity::Error, None), restart]);
    }
}

#[test]
fn harm_to_records_comes_before_waiting_of_the_same_severity() {
    let first = |severity| {
        let lost = Finding { severity, ..finding("log-truncated", 9093, [9, 9]) };
        diagnose(vec![finding("broker-down", 9092, [0, 5]), lost], &[])[0].kind.id
    };
    assert_eq!([Severity::Error, Severity::Warning].map(first), ["log-truncated", "broker-down"]);
}

#[test]
fn consequences_of_an_ignored_cause_stand_alone() {
    let ignored = ["broker-down".to_owned()];
    assert_eq!(diagnosed(9092, [0, 0], &ignored), [("no-response", Severity::Info, None)]);
}

#[test]
fn a_cause_has_begun_when_its_effect_does() {
    for start in -20..=20 {
        let list = diagnose(
            vec![finding("no-response", 9092, [start, 30]), finding("broker-down", 9092, [0, 5])],
            &[],
        );
        assert_eq!(list[1].cause.is_some(), (0..=5).contains(&start), "{start}");
    }
}

#[test]
fn a_listener_explains_only_the_hosts_that_it_refuses() {
    let is_linked = |host: u8| {
        let mut list = vec![finding("tls-expected", 9092, [9, 9]), finding("reconnect-loop", 9092, [0, 5])];
        list[0].standing().involves([Key::Host([10, 0, 0, 1].into())]);
        list[1].involves([Key::Host([10, 0, 0, host].into())]);
        diagnose(list, &[])[1].cause.is_some()
    };
    assert_eq!([1, 7].map(is_linked), [true, false]);
}

#[test]
fn a_frozen_follower_does_not_explain_another_one() {
    let node = |id| Key::Node(NodeKey { cluster: ClusterKey::default(), id });
    let is_linked = |frozen: Option<i32>, has_inferred_nodes: bool| {
        let mut list = vec![finding("broker-frozen", 9093, [0, 5]), finding("slow-follower", 9092, [3, 4])];
        list[0].involves([Key::Partition(PartitionKey::default())]).involves(frozen.map(node));
        list[1].involves([Key::Partition(PartitionKey::default()), node(2)]);
        list[0].span.names_nodes = frozen.is_some();
        list[1].span.names_nodes = !has_inferred_nodes;
        diagnose(list, &[])[1].cause.is_some()
    };
    assert_eq!([Some(2), None, Some(3)].map(|frozen| is_linked(frozen, false)), [true, true, false]);
    assert!(is_linked(Some(3), true));
}

#[test]
fn episodes_are_folded_by_their_cause() {
    let mut list = Vec::from([1, 2, 60, 70, 80].map(|start| finding("no-response", 9092, [start; 2])));
    list.iter_mut().for_each(|found| _ = found.episode((), 0));
    list.push(finding("broker-down", 9092, [0, 5]));
    let found: Vec<_> = diagnose(list, &[]).into_iter().map(|found| (found.cause, found.facts)).collect();
    let episodes = |count: i32| vec![("episodes", count.into())];
    assert_eq!(found, [(None, Vec::new()), (Some(0), episodes(2)), (None, episodes(3))]);
}

#[test]
fn a_restart_does_not_excuse_an_error_through_a_pause() {
    for (severity, expected) in [(Severity::Warning, Severity::Info), (Severity::Error, Severity::Error)] {
        let list = vec![
            Finding { severity: Severity::Info, ..finding("broker-down", 9092, [0, 5]) },
            finding("broker-frozen", 9092, [1, 4]),
            Finding { severity, ..finding("wrong-broker", 9092, [2, 4]) },
        ];
        let list = diagnose(list, &[]);
        assert_eq!(list.iter().find(|found| found.kind.id == "wrong-broker").unwrap().severity, expected);
    }
}

#[test]
fn old_harm_comes_before_a_new_risk() {
    let first = |severity| {
        let mut harm = Finding { severity, ..finding("partitioner-mismatch", 9092, [0, 9]) };
        harm.span.was_always_so = true;
        diagnose(vec![finding("acks-zero", 9092, [5, 9]), harm], &[])[0].kind.id
    };
    assert_eq!([Severity::Warning, Severity::Info].map(first), ["partitioner-mismatch", "acks-zero"]);
}

#[test]
fn an_ignored_incident_does_not_move_a_risk() {
    let first = |ignored: &[String]| {
        let mut list =
            Vec::from(["acks-zero", "unusual-records", "slow-responses"].map(|id| finding(id, 9092, [0, 9])));
        list[0].span.was_always_so = true;
        list[2].severity = Severity::Info;
        diagnose(list, ignored)[0].kind.id
    };
    assert_eq!([first(&[]), first(&["slow-responses".to_owned()])], ["unusual-records", "acks-zero"]);
}

#[test]
fn a_brief_disruption_passes_only_the_warnings_that_were_always_there() {
    let first = |severity, was_always_so, is_disruption| {
        let mut lag = Finding { severity, ..finding("growing-lag", 9092, [0, 20]) };
        lag.span.was_always_so = was_always_so;
        let mut outage = Finding { severity: Severity::Info, ..finding("broker-down", 9093, [9, 11]) };
        outage.span.is_disruption = is_disruption;
        diagnose(vec![lag, outage], &[])[0].kind.id
    };
    assert_eq!(first(Severity::Warning, true, true), "broker-down");
    assert_eq!(first(Severity::Warning, true, false), "growing-lag");
    assert_eq!(first(Severity::Warning, false, true), "growing-lag");
    assert_eq!(first(Severity::Error, true, true), "growing-lag");
}

#[test]
fn delays_with_a_known_cause_are_more_than_a_symptom() {
    let first = |cause: Option<&str>| {
        let mut delays = finding("slow-responses", 9092, [5, 9]);
        delays.disrupts().likely_cause = cause.map(str::to_owned);
        diagnose(vec![finding("growing-lag", 9093, [5, 20]), delays], &[])[0].kind.id
    };
    assert_eq!([Some("A network problem."), None].map(first), ["slow-responses", "growing-lag"]);
}

#[test]
fn an_outage_explains_only_the_retries_in_its_own_cluster_and_time() {
    for outage in ["broker-down", "broker-frozen"] {
        let is_linked = |cluster, second| {
            let mut list =
                vec![finding(outage, 9093, [0, 5]), finding("retry-duplicates", 9092, [second; 2])];
            list[0].involves([Key::Cluster(ClusterKey(1))]);
            list[1].involves([Key::Cluster(ClusterKey(cluster))]);
            diagnose(list, &[])[1].cause.is_some()
        };
        assert!(is_linked(1, 3) && is_linked(1, 15) && !is_linked(2, 3) && !is_linked(1, 16), "{outage}");
    }
}

#[test]
fn of_several_outages_a_symptom_follows_the_one_that_it_blames() {
    let node = |id| Key::Node(NodeKey { cluster: ClusterKey::default(), id });
    let cause = |blamed: i32| {
        let mut list = vec![
            finding("broker-frozen", 9092, [0, 9]),
            finding("broker-down", 9093, [4, 20]),
            finding("not-enough-replicas", 9092, [6, 20]),
        ];
        list[0].outage_of([node(1)], Reach::Cluster);
        list[1].outage_of([node(3)], Reach::Cluster).severity = Severity::Info;
        list[2].involves([node(blamed)]).span.names_nodes = true;
        let list = diagnose(list, &[]);
        let symptom = list.iter().find(|found| found.kind.id == "not-enough-replicas").unwrap();
        assert_eq!((list[0].severity, symptom.severity), (Severity::Error, Severity::Error));
        symptom.cause.map(|cause| list[cause].kind.id)
    };
    assert_eq!([1, 2, 3].map(cause), [Some("broker-frozen"), None, Some("broker-down")]);
}

#[test]
fn a_broker_that_is_long_gone_explains_only_what_happens_at_its_address() {
    let is_linked = |port, second| {
        let list =
            vec![finding("broker-down", 9093, [0, 600]), finding("request-timeout", port, [second; 2])];
        diagnose(list, &[])[1].cause.is_some()
    };
    assert!(is_linked(9092, 30) && is_linked(9093, 300) && !is_linked(9092, 300));
}

#[test]
fn a_shared_address_alone_links_nothing() {
    let host = Key::Host([10, 0, 0, 1].into());
    let is_linked = |shares_address, port| {
        let mut list =
            vec![finding("broker-unreachable", 9092, [0, 5]), finding("metadata-storm", port, [1, 4])];
        list.iter_mut().for_each(|found| _ = found.involves([host]));
        list[1].span.shares_address = shares_address;
        diagnose(list, &[])[1].cause.is_some()
    };
    assert!(is_linked(false, 9093) && is_linked(true, 9092) && !is_linked(true, 9093));

    let is_linked = |client| {
        let mut list =
            vec![finding("sasl-expected", 9092, [0, 5]), finding("connection-churn", 9092, [1, 4])];
        list[0].involves([host, Key::Client(ClientKey(1))]);
        list[1].involves([host, Key::Client(ClientKey(client))]).span.shares_address = true;
        diagnose(list, &[])[1].cause.is_some()
    };
    assert!(is_linked(1) && !is_linked(2));
}

#[test]
fn a_cause_explains_only_the_errors_that_it_can_produce() {
    let is_linked = |api, code| {
        let mut list =
            vec![finding("invalid-message", 9092, [0, 5]), finding("request-refused", 9092, [1, 1])];
        list[0].involves([Key::Client(ClientKey(1))]).explains_errors(Some(19), Some(vec![42]));
        list[1].involves([Key::Client(ClientKey(1))]).is_refusal(api, code);
        diagnose(list, &[])[1].cause.is_some()
    };
    assert!(is_linked(19, 42) && !is_linked(19, 40) && !is_linked(20, 42));
}

#[test]
fn folding_keeps_the_worst_figure_and_a_known_cause() {
    let episode = |start: i64, weight: i64, figure: i64| {
        let mut found = finding("no-response", 9092, [start; 2]);
        found.episode((), weight).with_figure(figure);
        found
    };
    let mut list = vec![episode(1, 9, 3), episode(2, 1, 7), episode(60, 9, 0), episode(70, 1, 0)];
    list[2].lacks_cause("Look.");
    list[3].infer("A firewall.");
    list.push(finding("broker-down", 9092, [0, 5]));
    let list = diagnose(list, &[]);
    assert_eq!(list[1].figure, 7);
    assert_eq!(list[2].likely_cause.as_deref(), Some("A firewall."));
}
