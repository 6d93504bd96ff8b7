//! Generated traffic through a generated relay with one fault or none. The figures of `diff` add up to what `list`
//! shows, a healthy relay has only routine lines, and `diff` and `check` name each fault wherever it occurs.

use fastrand::Rng;
use kdissect::Dissector;
use serde_json::{Value, json};

use super::{CHAINED, Ends, FIRST, Script};
use crate::common::packets::TcpSegment;
use crate::common::sweep::{Sweep, sweep_tests};

const TOPICS: [&str; 3] = ["orders", "bills", "parcels"];
/// Each client sends ApiVersions and Metadata requests, a write for each topic, and Fetch and Metadata requests.
const ROUNDS: usize = 7;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Fault {
    DropsRequest,
    DropsResponse,
    Answers,
    Repeats,
    HidesRejection,
    LowersIsolation,
    LeaksAddress,
    ForgetsPrefix,
    KeepsOwnId,
}

/// Each fault, with what `diff` and `check` must say about it.
const FAULTS: [(Fault, &str, &str); 9] = [
    (Fault::DropsResponse, "drops 1 Produce response", "(relay-drop)"),
    (Fault::DropsRequest, "drops 1 Produce request", "(relay-drop)"),
    (Fault::Answers, "answers 1 Produce request", "answers 1 message"),
    (Fault::Repeats, "repeats 1 Produce request", "(relay-duplicate)"),
    // The changed field is ErrorCode, or the whole topic if that is renamed too.
    (Fault::HidesRejection, "in 1 Produce response (below)", "the relay acknowledged it"),
    (Fault::LowersIsolation, "changes IsolationLevel in 1 Fetch request", "forwarded read_uncommitted"),
    (Fault::LeaksAddress, "except 10.0.1.1:9092 in 1 Metadata response", "has 1 exception"),
    (Fault::ForgetsPrefix, "is unchanged, but the usual prefix is acme-", "has 1 exception"),
    (Fault::KeepsOwnId, "except the correlation id in 1 Produce response", "(wrong-correlation-id)"),
];

#[derive(Clone, Copy, Debug)]
struct Scene {
    clients: usize,
    fault: Option<Fault>,
    /// The client and the round with the fault.
    place: (usize, usize),
    renumbers: bool,
    prefixes: bool,
    has_one_client_id: bool,
}

/// A frame, or the end of a connection by the relay.
struct Step {
    milliseconds: i64,
    ends: Ends,
    is_request: bool,
    frame: Option<Vec<u8>>,
}

impl Scene {
    fn new(clients: usize, fault: Option<Fault>, random: &mut Rng) -> Scene {
        let round = match fault {
            Some(Fault::LowersIsolation) => 5,
            Some(Fault::LeaksAddress) => [1, 6][random.usize(..2)],
            _ => random.usize(2..5),
        };
        Scene {
            clients,
            fault,
            place: (random.usize(..clients), round),
            renumbers: fault == Some(Fault::KeepsOwnId) || random.bool(),
            prefixes: fault == Some(Fault::ForgetsPrefix) || random.bool(),
            has_one_client_id: random.bool(),
        }
    }

    /// The capture, and its number of messages.
    fn script(self, random: &mut Rng) -> (Script, usize) {
        let (mut script, mut steps) = (Script::default(), Vec::new());
        let dissector = Dissector::default();
        for client in 0..self.clients {
            let end = |host: &str| &*format!("{host}:{}", 30_000 + client).leak();
            let legs = [[end("10.0.3.1"), FIRST[1]], [end("10.0.2.1"), CHAINED[1]]];
            legs.into_iter().for_each(|ends| script.connect(ends));
            for round in 0..ROUNDS {
                if !self.exchange((client, round), legs, &dissector, random, &mut steps) {
                    break;
                }
            }
        }
        steps.sort_by_key(|step| step.milliseconds);
        let start = script.milliseconds;
        for Step { milliseconds, ends, is_request, frame } in &steps {
            script.milliseconds = start + milliseconds;
            match frame {
                Some(frame) => script.packet(*ends, *is_request, TcpSegment::v4(frame)),
                None => script.close(*ends),
            }
        }
        (script, steps.iter().filter(|step| step.frame.is_some()).count())
    }

    /// Adds the steps of an exchange. Returns whether the connection goes on.
    fn exchange(
        self,
        (client, round): (usize, usize),
        [first, second]: [Ends; 2],
        dissector: &Dissector,
        random: &mut Rng,
        steps: &mut Vec<Step>,
    ) -> bool {
        let fault = if self.place == (client, round) { self.fault } else { None };
        let has = |wanted| fault == Some(wanted);
        let prefix = if self.prefixes && !has(Fault::ForgetsPrefix) { "acme-" } else { "" };
        let of_client =
            Bodies::new(client, round, "", if has(Fault::LeaksAddress) { CHAINED } else { FIRST });
        let mut of_broker = Bodies::new(client, round, prefix, CHAINED);
        if has(Fault::HidesRejection) {
            of_broker.response["responses"][0]["partitionResponses"][0]["errorCode"] = 19.into();
        }
        if has(Fault::LowersIsolation) {
            of_broker.request["isolationLevel"] = 0.into();
        }
        let own_id = round + if self.renumbers { 100 } else { 0 };
        let name = if self.has_one_client_id { "shop".to_owned() } else { format!("shop-{client}") };
        // All clients are inside the relay at about the same time.
        let mut milliseconds = 200 * round as i64 + random.i64(0..20);
        let mut add = |ends, is_request, message: Option<(usize, &Value)>| {
            let frame = message.map(|(id, body)| {
                let (api, version) = of_client.api;
                let mut message =
                    json!({"apiName": api, "apiVersion": version, "correlationId": id, "body": body});
                message["direction"] = if is_request { "request" } else { "response" }.into();
                if is_request {
                    message["clientId"] = name.as_str().into();
                }
                dissector.encode(&message.to_string()).unwrap()
            });
            milliseconds += random.i64(1..15);
            steps.push(Step { milliseconds, ends, is_request, frame });
        };
        add(first, true, Some((round, &of_client.request)));
        let copies = match fault {
            Some(Fault::DropsRequest | Fault::Answers) => 0,
            Some(Fault::Repeats) => 2,
            _ => 1,
        };
        for _ in 0..copies {
            add(second, true, Some((own_id, &of_broker.request)));
            add(second, false, Some((own_id, &of_broker.response)));
        }
        if has(Fault::DropsRequest) || has(Fault::DropsResponse) {
            add(first, false, None);
            return false;
        }
        add(first, false, Some((if has(Fault::KeepsOwnId) { own_id } else { round }, &of_client.response)));
        !has(Fault::KeepsOwnId)
    }
}

/// An exchange as one leg has it.
struct Bodies {
    api: (&'static str, i16),
    request: Value,
    response: Value,
}

impl Bodies {
    fn new(client: usize, round: usize, prefix: &str, [_, advertised]: Ends) -> Bodies {
        let topic = format!("{prefix}{}", TOPICS[round % TOPICS.len()]);
        let (api, request, response) = match round {
            0 => (
                ("ApiVersions", 2),
                json!({}),
                json!({"apiKeys": [{"apiKey": 0, "minVersion": 3, "maxVersion": 9}]}),
            ),
            1 | 6 => {
                let (host, port) = advertised.split_once(':').unwrap();
                let broker = json!({"nodeId": 1, "host": host, "port": port.parse::<u16>().unwrap()});
                (("Metadata", 9), json!({"topics": []}), json!({"brokers": [broker]}))
            }
            5 => {
                let asked = json!({"topic": topic, "partitions": [{"partition": client}]});
                let answer = json!({"topic": topic, "partitions": [{"partitionIndex": client}]});
                (
                    ("Fetch", 11),
                    json!({"isolationLevel": 1, "topics": [asked]}),
                    json!({"responses": [answer]}),
                )
            }
            _ => {
                let record =
                    json!({"timestamp": 1_700_000_000_000_i64, "value": format!("{round} of {client}")});
                let data = json!({"name": topic, "partitionData": [{"index": 0, "records": [{"records": [record]}]}]});
                let answer =
                    json!({"name": topic, "partitionResponses": [{"index": 0, "baseOffset": client}]});
                (("Produce", 9), json!({"acks": -1, "topicData": [data]}), json!({"responses": [answer]}))
            }
        };
        Bodies { api, request, response }
    }
}

/// The sum of the figures in the line `messages`, which a summary has unless all messages are paired.
fn accounted(summary: &str) -> usize {
    let words = Vec::from_iter(summary.split([' ', ',']).filter(|word| !word.is_empty()));
    let figure =
        |pair: &[&str], nouns: &[&str]| pair[0].parse::<usize>().ok().filter(|_| nouns.contains(&pair[1]));
    let sum = |nouns: &[&str]| words.windows(2).filter_map(|pair| figure(pair, nouns)).sum::<usize>();
    if sum(&["paired"]) == 0 {
        2 * sum(&["pairs"])
    } else {
        sum(&["paired", "dropped", "added", "answered", "not"])
    }
}

sweep_tests!(each_message_of_a_few_clients_is_accounted_for, one_in = 32);
fn each_message_of_a_few_clients_is_accounted_for(sweep: &Sweep) {
    assert_accounted(sweep.of(cases(&[12, 1, 2, 3, 7])), sweep.generator());
}

#[test]
#[ignore = "slow"]
fn each_message_of_many_clients_is_accounted_for() {
    let sweep = Sweep::whole();
    assert_accounted(sweep.thinned(3, cases(&[40, 300])), sweep.generator());
}

/// A number of clients, and a row of [`FAULTS`].
type Case = (usize, Option<(Fault, &'static str, &'static str)>);

fn cases(sizes: &[usize]) -> Vec<Case> {
    let faults = FAULTS.map(Some).into_iter().chain([None; 3]);
    sizes.iter().flat_map(|clients| faults.clone().map(|fault| (*clients, fault))).collect()
}

fn assert_accounted(cases: Vec<Case>, mut random: Rng) {
    let mut failures = Vec::new();
    for (clients, fault) in cases {
        let scene = Scene::new(clients, fault.map(|(fault, ..)| fault), &mut random);
        let (script, messages) = scene.script(&mut random);
        let [compared, checked] = ["diff", "check"].map(|command| script.output(&[command]));
        let adds_up =
            compared.contains(&format!("({messages} on both legs)")) && accounted(&compared) == messages;
        let is_named = match fault {
            Some((_, in_diff, in_check)) => compared.contains(in_diff) && checked.contains(in_check),
            None => {
                let others =
                    ["except", "different", "only in", "not compared", "(relay-", "unexplained: the relay"];
                !others.iter().any(|words| compared.contains(words) || checked.contains(words))
            }
        };
        if !adds_up || !is_named {
            failures.push(format!("{scene:?}, {messages} messages\n{compared}\n{checked:.600}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}
