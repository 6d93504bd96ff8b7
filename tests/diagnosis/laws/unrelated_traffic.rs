//! Unrelated traffic never excuses. With another cluster, a healthy client, more healthy partitions or ten healthy
//! minutes before it, a recording has warnings and errors with exactly the same ids, subjects and severities.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use kdissect::findings::Finding;
use kdissect::{Capture, CapturedMessage, Definitions, Value};

use super::bystanders::{Application, Bystander};
use super::recording::{Packet, Recording, SECOND, describe, file};
use super::{Verdicts, Violation};

#[test]
#[ignore = "takes seconds"]
fn holds_for_a_sample() {
    super::hold(law, super::SAMPLE);
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("unrelated traffic", law, 8);
}

#[test]
fn the_added_traffic_is_well_formed_and_healthy() {
    let recording = Recording::selected("java_classic_group").next().unwrap();
    for (name, packets) in additions(&recording) {
        let alarms: Vec<_> = recording.alarms(&packets).iter().map(describe).collect();
        assert!(alarms.is_empty(), "{name}: {alarms:?}");
        let bytes = file(&packets);
        let messages = Capture::new(&bytes[..], Definitions::embedded());
        let sound = messages.filter(|found| !found.as_ref().unwrap().message.is_malformed()).count();
        assert!(sound > 0 && sound == packets.iter().filter(|packet| packet.has_data).count(), "{name}");
    }
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let truth = recording.alarms(&recording.packets);
    for (name, added) in additions(recording).into_iter().filter(|(_, added)| !added.is_empty()) {
        let packets = merge(&recording.packets, added);
        let found = recording.alarms(&packets);
        verdicts(
            name,
            &packets,
            only_in(&truth, &found, "lost").chain(only_in(&found, &truth, "new")).collect(),
        );
    }
}

fn only_in(these: &[Finding], others: &[Finding], word: &str) -> impl Iterator<Item = Violation> {
    let is_same =
        |a: &Finding, b: &Finding| (a.kind.id, &a.subject, a.severity) == (b.kind.id, &b.subject, b.severity);
    let own = these.iter().filter(move |one| !others.iter().any(|other| is_same(one, other)));
    own.map(move |one| Violation { id: one.kind.id.to_owned(), text: format!("{word} {}", describe(one)) })
}

/// Merges by time, and keeps the order of the recording.
fn merge(recorded: &[Packet], mut added: Vec<Packet>) -> Vec<Packet> {
    added.sort_by_key(|packet| packet.captured.time);
    let (mut added, mut all) = (added.into_iter().peekable(), Vec::new());
    for packet in recorded {
        all.extend(std::iter::from_fn(|| added.next_if(|next| next.captured.time < packet.captured.time)));
        all.push(packet.clone());
    }
    all
}

fn additions(recording: &Recording) -> [(&'static str, Vec<Packet>); 4] {
    let (Scene { own, service }, [start, end]) = (Scene::of(recording), recording.times());
    let stranger = Application::default();
    let namesake = Application { topic: own.topic.clone(), group: own.group.clone(), ..stranger.clone() };
    let elsewhere = |times: Vec<i64>| {
        let application = Application { first_partition: 0, ..namesake.clone() };
        let mut bystander =
            Bystander::connect(application, SocketAddr::from(([127, 0, 77, 1], 9092)), times[0]);
        bystander.describe_cluster();
        times.into_iter().for_each(|time| bystander.work(time, Some(1)));
        bystander.close()
    };
    // Each broker has its own partitions.
    let at_brokers = |application: &Application, moments: &dyn Fn(&[Moment]) -> Vec<Moment>| {
        let mut packets = Vec::new();
        for (index, (broker, served)) in (1..).zip(&service) {
            let (application, moments) =
                (Application { first_partition: 100 * index, ..application.clone() }, moments(served));
            let mut bystander = Bystander::connect(application, *broker, moments[0].time);
            moments.iter().for_each(|moment| bystander.work(moment.time, moment.generation));
            packets.extend(bystander.close());
        }
        packets
    };
    let earlier = || (1..=30).rev().map(|step| start - step * 20 * SECOND);
    let before = match service.is_empty() {
        true => elsewhere(earlier().collect()),
        false => at_brokers(&own, &|served| {
            let generation = served.iter().find_map(|moment| moment.generation);
            earlier().map(|time| Moment { time, generation }).collect()
        }),
    };
    [
        (
            "other-cluster",
            elsewhere((0..20).map(|step| start + step * ((end - start) / 20).max(SECOND)).collect()),
        ),
        ("healthy-client", at_brokers(&stranger, &<[Moment]>::to_vec)),
        ("healthy-partitions", at_brokers(&namesake, &<[Moment]>::to_vec)),
        ("healthy-minutes", before),
    ]
}

/// What works in a recording. Traffic is only added where a broker could have served it.
struct Scene {
    own: Application,
    /// For each broker, at most one moment in a second at which it served a request.
    service: BTreeMap<SocketAddr, Vec<Moment>>,
}

#[derive(Clone, Copy)]
struct Moment {
    time: i64,
    /// The generation of the last commit of the application's group that the broker has accepted.
    generation: Option<i32>,
}

impl Scene {
    fn of(recording: &Recording) -> Scene {
        let bytes = file(&recording.packets);
        let messages: Vec<_> =
            Capture::new(&bytes[..], Definitions::embedded()).map(Result::unwrap).collect();
        let successes = successes(&messages);
        let mut scene = Scene { own: own_application(&successes), service: BTreeMap::new() };
        let mut generations = BTreeMap::new();
        for success in &successes {
            let broker = success.response.from;
            if let Some(commit) = success.commit()
                && commit.group == scene.own.group
            {
                generations.insert(broker, commit.generation);
            }
            // The added exchanges end before the response, after which the broker can fail.
            let time = success.response.time.unwrap().as_nanos() as i64 - SECOND / 1000;
            let moments = scene.service.entry(broker).or_default();
            if moments.last().is_none_or(|last| time - last.time >= SECOND) {
                moments.push(Moment { time, generation: generations.get(&broker).copied() });
            }
        }
        scene
    }
}

/// A Produce, Fetch or OffsetCommit exchange without an error in its first partition.
struct Success<'m> {
    request: &'m CapturedMessage,
    response: &'m CapturedMessage,
}

struct Commit<'m> {
    group: &'m str,
    generation: i32,
}

impl Success<'_> {
    fn commit(&self) -> Option<Commit<'_>> {
        let asked = |name| self.request.message.field(name).map(|field| field.value());
        match (asked("GroupId")?, asked("GenerationIdOrMemberEpoch")?) {
            (Value::Text(group), Value::Int(generation)) => {
                Some(Commit { group, generation: generation as i32 })
            }
            _ => None,
        }
    }
}

fn successes(messages: &[CapturedMessage]) -> Vec<Success<'_>> {
    let mut all = Vec::new();
    for response in messages {
        let Some(request) = response.answers.map(|number| &messages[number as usize - 1]) else { continue };
        let error = match response.message.name() {
            "ProduceResponse" => "Responses[0].PartitionResponses[0].ErrorCode",
            "FetchResponse" => "Responses[0].Partitions[0].ErrorCode",
            "OffsetCommitResponse" => "Topics[0].Partitions[0].ErrorCode",
            _ => continue,
        };
        if response.message.field(error).is_some_and(|code| code.value() == Value::Int(0)) {
            all.push(Success { request, response });
        }
    }
    all
}

/// Returns the last client and topic with a Produce or Fetch, and the group that reads this topic. If another
/// group read the added partitions, this one would really leave their records unread.
fn own_application(successes: &[Success<'_>]) -> Application {
    let mut own = Application::default();
    let mut groups_by_topic = BTreeMap::new();
    for success in successes {
        let Success { request, response } = success;
        if let Some(commit) = success.commit() {
            own.group = commit.group.to_owned();
            groups_by_topic.extend(response.topics.iter().map(|topic| (topic, commit.group)));
        } else if let Some((id, topic)) = request.message.client_id().zip(response.topics.first()) {
            own.client_id = id.to_owned();
            own.host = request.from.ip();
            own.topic = topic.clone();
        }
    }
    if let Some(group) = groups_by_topic.get(&own.topic) {
        own.group = (*group).to_owned();
    }
    own
}
