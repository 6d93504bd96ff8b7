//! A relay whose tenants have their own ports and prefixes, and use the same names.

use fastrand::Rng;
use serde_json::{Value, json};

use super::routine::{METADATA, PRODUCE, write_of};
use super::{CHAINED, Ends, Script};
use crate::common::sweep::Sweep;

/// A connection of a client. Without a second leg, it leads to the broker itself.
#[derive(Clone, Copy)]
struct Tenant {
    first: Ends,
    second: Option<Ends>,
    prefix: &'static str,
}

impl Tenant {
    fn at(port: u16, prefix: &'static str) -> Tenant {
        let end = |host: &str, port: u16| &*format!("{host}:{port}").leak();
        let first = [end("10.0.3.1", port + 20_000), end("10.0.2.1", port)];
        Tenant { first, second: Some([end("10.0.2.1", port + 30_000), CHAINED[1]]), prefix }
    }

    /// Another connection to the same listener.
    fn reconnected(self) -> Tenant {
        Tenant { first: ["10.0.3.1:50001", self.first[1]], second: Some(CHAINED), ..self }
    }

    fn direct() -> Tenant {
        Tenant { first: ["10.0.3.9:50000", CHAINED[1]], second: None, prefix: "" }
    }

    /// An exchange. `bodies` makes its messages from the prefix and the endpoint of a leg.
    fn exchange(self, script: &mut Script, api: (&str, i16), bodies: impl Fn(&str, &str) -> [Value; 2]) {
        let legs =
            Vec::from_iter([(self.first, "")].into_iter().chain(self.second.map(|ends| (ends, self.prefix))));
        let id = script.packets.len() as i32;
        for (ends, prefix) in &legs {
            if !script.sequences.contains_key(ends) {
                script.connect(*ends);
            }
            script.say(*ends, Some("shop"), api, id, &bodies(prefix, ends[1])[0]);
        }
        for (ends, prefix) in legs.iter().rev() {
            script.say(*ends, None, api, id, &bodies(prefix, ends[1])[1]);
        }
    }

    /// Asks for the brokers, and gets the address `advertised`.
    fn bootstrap(self, script: &mut Script, advertised: &str) {
        self.exchange(script, METADATA, |_, server| {
            let (host, port) =
                if server == CHAINED[1] { server } else { advertised }.split_once(':').unwrap();
            let broker = json!({"nodeId": 1, "host": host, "port": port.parse::<u16>().unwrap()});
            [json!({"topics": []}), json!({"brokers": [broker], "clusterId": "one"})]
        });
    }

    fn write(self, script: &mut Script, topic: &str, offset: i64) {
        let value = format!("order {}", script.packets.len());
        self.exchange(script, PRODUCE, |prefix, _| {
            let name = format!("{prefix}{topic}");
            let stored = json!({"name": name, "partitionResponses": [{"baseOffset": offset}]});
            [write_of(&name, &value), json!({"responses": [stored]})]
        });
    }

    fn commit(self, script: &mut Script, offset: i64) {
        self.exchange(script, ("OffsetCommit", 8), |prefix, _| {
            let topics = |partition: Value| json!([{"name": format!("{prefix}orders"), "partitions": [partition]}]);
            let request =
                json!({"groupId": format!("{prefix}readers"), "topics": topics(json!({"committedOffset": offset}))});
            [request, json!({"topics": topics(json!({}))})]
        });
    }
}

/// Each tenant writes six records to `orders`, in a random order.
fn writes(tenants: &[Tenant], has_bootstrap: bool, random: &mut Rng) -> Script {
    let mut script = Script::default();
    let mut turns = Vec::from_iter((0..tenants.len()).flat_map(|index| [index; 6]));
    random.shuffle(&mut turns);
    let mut offsets = vec![0; tenants.len()];
    for index in turns {
        let tenant = tenants[index];
        if has_bootstrap && offsets[index] == 0 {
            tenant.bootstrap(&mut script, tenant.first[1]);
        }
        tenant.write(&mut script, "orders", offsets[index]);
        offsets[index] += 1;
    }
    script
}

#[test]
fn tenants_with_one_topic_name_have_their_own_logs_in_any_order() {
    let mut random = Sweep::whole().generator();
    let [acme, globex] = [Tenant::at(9192, "acme-"), Tenant::at(9292, "globex-")];
    for other in [globex, Tenant::at(9392, ""), Tenant::direct()] {
        for has_bootstrap in [true, false] {
            let script = writes(&[acme, other], has_bootstrap, &mut random);
            let report = script.output(&["check"]);
            assert!(!report.contains("error:") && !report.contains("unexplained"), "{report}");
            for prefix in [acme.prefix, other.prefix] {
                assert!(report.contains(&format!(" {prefix}orders: shop wrote 6 records")), "{report}");
            }
        }
    }
}

#[test]
fn a_truncation_is_found_in_the_log_of_its_tenant_by_either_name() {
    let [acme, globex] = [Tenant::at(9192, "acme-"), Tenant::at(9292, "globex-")];
    let mut script = writes(&[acme, globex], true, &mut Sweep::whole().generator());
    globex.reconnected().bootstrap(&mut script, globex.first[1]);
    globex.reconnected().write(&mut script, "orders", 2);
    for filter in [&[][..], &["--topic", "orders"], &["--topic", "globex-orders"]] {
        let report = script.output(&[&["check"], filter].concat());
        assert!(report.contains("truncated in globex-orders-0 from offset 6 to 2"), "{filter:?}: {report}");
        assert!(!report.contains("acme-orders-0"), "{report}");
    }
}

#[test]
fn a_client_of_the_broker_shares_the_log_of_a_tenant() {
    for (offset, is_truncated) in [(6, false), (2, true)] {
        let mut script = writes(&[Tenant::at(9192, "acme-")], true, &mut Sweep::whole().generator());
        Tenant::direct().bootstrap(&mut script, CHAINED[1]);
        Tenant::direct().write(&mut script, "acme-orders", offset);
        let report = script.output(&["check"]);
        assert_eq!(report.contains("(log-truncated)"), is_truncated, "{report}");
    }
}

#[test]
fn tenants_with_one_group_id_have_their_own_groups() {
    let tenants = [Tenant::at(9192, "acme-"), Tenant::at(9292, "globex-")];
    let mut script = writes(&tenants, true, &mut Sweep::whole().generator());
    for (tenant, offset) in tenants.into_iter().zip([5, 2]) {
        tenant.commit(&mut script, offset);
    }
    for filter in [&[][..], &["--group", "readers"]] {
        let table = script.output(&[&["stats", "--by", "group"], filter].concat());
        assert!(table.contains("acme-readers") && table.contains("globex-readers"), "{table}");
    }
}

#[test]
fn only_listeners_that_advertise_each_other_share_a_mapping() {
    let tenants = [Tenant::at(9192, "acme-"), Tenant::at(9292, "globex-")];
    for (advertised, is_shared) in [
        (["10.0.2.1:9192", "10.0.2.1:9292"], false),
        (["relay.example:9193", "relay.example:9293"], false),
        ([CHAINED[1]; 2], false),
        (["10.0.2.1:9292"; 2], true),
        (["relay.example:9193"; 2], true),
    ] {
        let mut script = Script::default();
        for (tenant, advertised) in tenants.into_iter().zip(advertised) {
            tenant.bootstrap(&mut script, advertised);
            for (offset, topic) in [(0, "orders"), (0, "bills"), (1, "orders")] {
                tenant.write(&mut script, topic, offset);
            }
        }
        let text = script.output(&["diff"]);
        assert_eq!(text.contains("except"), is_shared, "{advertised:?}: {text}");
        assert_eq!(
            text.matches("and 1 more with this prefix").count(),
            if is_shared { 1 } else { 2 },
            "{text}"
        );
    }
}
