//! The ways in which a true line could still mislead.

use serde_json::{Value, json};

use crate::common::conversation::Conversation;
use crate::common::program::{Run, kdissect};

/// An API with its version, the body of a message, and its line.
type Example = (&'static str, i16, Value, &'static str);

/// Lists the examples as the requests or the responses of one capture.
fn check(direction: &str, examples: &[Example]) {
    let mut talk = Conversation::default();
    for (api, version, body, _) in examples {
        let [request, response] =
            if direction == "--requests" { [body.clone(), json!({})] } else { [json!({}), body.clone()] };
        talk.exchange((50000, "admin"), (api, *version), request, response);
    }
    let rows = kdissect(["list", direction, "--format", "json", "-"]).run_with(&talk.file()).json_lines();
    let lines = Vec::from_iter(rows.iter().map(|row| row["about"].as_str().unwrap()));
    assert_eq!(lines, Vec::from_iter(examples.iter().map(|(.., line)| *line)));
}

#[test]
fn a_count_or_a_detail_follows_its_name() {
    let written =
        |name: &str| json!({"name": name, "partitionData": [{"records": [{"records": [{"value": "v"}]}]}]});
    let configs = json!([{"name": "a", "configOperation": 0}, {"name": "b", "configOperation": 1}]);
    let resources =
        ["t", "u"].map(|name| json!({"resourceType": 2, "resourceName": name, "configs": configs}));
    let entity =
        json!([{"entityType": "user", "entityName": "ann"}, {"entityType": "client-id", "entityName": null}]);
    check(
        "--requests",
        &[
            ("Produce", 9, json!({"acks": -1, "topicData": [written("t")]}), "t-0, 1 record in 69 bytes"),
            (
                "Produce",
                9,
                json!({"acks": -1, "topicData": [written("t"), written("u")]}),
                "t-0, u-0, a total of 2 records in 138 bytes",
            ),
            (
                "IncrementalAlterConfigs",
                1,
                json!({"resources": resources, "validateOnly": true}),
                "validate only, t, set a, delete b; u, set a, delete b",
            ),
            (
                "AlterClientQuotas",
                1,
                json!({"entries": [{"entity": entity, "ops": [{"key": "rate"}]}]}),
                "user ann with default client-id, set rate",
            ),
        ],
    );
    let acls = |name: &str, count| json!({"resourceType": 2, "resourceName": name, "patternType": 3, "acls": vec![json!({"operation": 3, "permissionType": 3}); count]});
    check(
        "--responses",
        &[
            ("DescribeAcls", 2, json!({"resources": [acls("t", 1), acls("u", 2)]}), "t, 1 ACL; u, 2 ACLs"),
            ("DescribeAcls", 2, json!({}), "no ACLs"),
            (
                "AlterClientQuotas",
                1,
                json!({"entries": [{"entity": entity}]}),
                "ok for user ann with default client-id",
            ),
        ],
    );
}

#[test]
fn an_error_names_what_it_is_for() {
    let resource = |kind: i8, name: &str| json!({"responses": [{"errorCode": 40, "resourceType": kind, "resourceName": name}]});
    let acl = json!({"errorCode": 31, "resourceType": 2, "resourceName": "t", "patternType": 3, "principal": "User:ann", "operation": 3, "permissionType": 3});
    check(
        "--responses",
        &[
            (
                "AlterUserScramCredentials",
                0,
                json!({"results": [{"user": "ann"}, {"user": "b b", "errorCode": 91}]}),
                "ok for user ann, RESOURCE_NOT_FOUND for user \"b b\"",
            ),
            (
                "DescribeTransactions",
                0,
                json!({"transactionStates": [{"errorCode": 105, "transactionalId": "pay"}]}),
                "TRANSACTIONAL_ID_NOT_FOUND for transactional id pay",
            ),
            ("IncrementalAlterConfigs", 1, resource(2, "t"), "INVALID_CONFIG for t"),
            ("IncrementalAlterConfigs", 1, resource(4, "1"), "INVALID_CONFIG for broker 1"),
            ("IncrementalAlterConfigs", 1, resource(4, ""), "INVALID_CONFIG for default broker"),
            (
                "LeaveGroup",
                4,
                json!({"members": [{"memberId": "m", "groupInstanceId": null, "errorCode": 25}]}),
                "UNKNOWN_MEMBER_ID for member m",
            ),
            (
                "DescribeLogDirs",
                2,
                json!({"results": [{"errorCode": 56, "logDir": "/data"}]}),
                "KAFKA_STORAGE_ERROR for /data",
            ),
            (
                "DeleteAcls",
                2,
                json!({"filterResults": [{"errorCode": 31}, {}]}),
                "CLUSTER_AUTHORIZATION_FAILED for filter 1 of 2",
            ),
            (
                "DeleteAcls",
                2,
                json!({"filterResults": [{"matchingAcls": [acl]}]}),
                "CLUSTER_AUTHORIZATION_FAILED for an ACL of User:ann on t",
            ),
            (
                "CreateTopics",
                5,
                json!({"topics": [{"name": "t", "errorCode": 29}]}),
                "TOPIC_AUTHORIZATION_FAILED for t",
            ),
            (
                "CreateTopics",
                5,
                json!({"topics": [{"name": "t", "topicConfigErrorCode": 29}]}),
                "ok for t, TOPIC_AUTHORIZATION_FAILED for reading the configs of t",
            ),
        ],
    );
}

#[test]
fn empty_is_not_null() {
    let beat = |list: Value| json!({"groupId": "g", "memberEpoch": 3, "subscribedTopicNames": list, "topicPartitions": list});
    check(
        "--requests",
        &[
            ("ConsumerGroupHeartbeat", 0, beat(Value::Null), "group g, member epoch 3"),
            (
                "ConsumerGroupHeartbeat",
                0,
                beat(json!([])),
                "group g, no topic names, owns no partitions, member epoch 3",
            ),
            (
                "OffsetFetch",
                5,
                json!({"groupId": "g", "topics": null}),
                "group g, all topics with committed offsets",
            ),
            ("OffsetFetch", 5, json!({"groupId": "g", "topics": []}), "group g, no topics"),
            ("DescribeGroups", 0, json!({"groups": [""]}), "group \"\""),
        ],
    );
    let tasks = |list: Value| json!({"memberEpoch": 3, "activeTasks": list, "standbyTasks": list, "warmupTasks": list});
    let metrics = |list: Value| json!({"pushIntervalMs": 9, "requestedMetrics": list});
    check(
        "--responses",
        &[
            ("StreamsGroupHeartbeat", 0, tasks(Value::Null), "member epoch 3"),
            ("StreamsGroupHeartbeat", 0, tasks(json!([])), "assigned no active tasks, member epoch 3"),
            ("GetTelemetrySubscriptions", 0, metrics(json!([])), "no metrics wanted"),
            ("GetTelemetrySubscriptions", 0, metrics(json!(["a", "b", ""])), "all metrics, every 9 ms"),
            ("GetTelemetrySubscriptions", 0, metrics(json!(["a", "b"])), "2 metric patterns, every 9 ms"),
        ],
    );
}

#[test]
fn special_values_keep_their_meaning() {
    let both = |field: &str, values: [Value; 2]| {
        Value::from_iter(
            values
                .into_iter()
                .enumerate()
                .map(|(index, value)| json!({"partitionIndex": index, field: value})),
        )
    };
    let topic = |partitions: Value| json!({"topics": [{"name": "t", "partitions": partitions}]});
    let deleted = |offsets: [i64; 2]| topic(both("offset", offsets.map(Value::from)));
    let stopped = |flags: [bool; 2]| {
        let partitions = both("deletePartition", flags.map(Value::from));
        json!({"controllerId": 1, "topicStates": [{"topicName": "t", "partitionStates": partitions}]})
    };
    let fetch = |id: i32| json!({"replicaState": {"replicaId": id}, "sessionId": 1, "sessionEpoch": 2});
    let level = |level: i16| json!({"featureUpdates": [{"feature": "f", "maxVersionLevel": level}]});
    check(
        "--requests",
        &[
            ("DeleteRecords", 1, deleted([7, 8]), "t-0@7 t-1@8"),
            ("DeleteRecords", 1, deleted([-1, -1]), "all records of t 0-1"),
            ("DeleteRecords", 1, deleted([-1, 8]), "t-1@8, all records of t-0"),
            ("StopReplica", 3, stopped([true, true]), "delete t 0-1, controller 1 epoch 0"),
            ("StopReplica", 3, stopped([true, false]), "t-1, delete t-0, controller 1 epoch 0"),
            (
                "AlterPartitionReassignments",
                0,
                topic(both("replicas", [json!([1]), Value::Null])),
                "t-0, cancels the reassignment of t-1",
            ),
            ("Fetch", 15, fetch(2), "unchanged, replica 2, session epoch 2"),
            ("Fetch", 15, fetch(-2), "unchanged, session epoch 2"),
            ("RenewDelegationToken", 1, json!({"renewPeriodMs": -5}), "for the default period"),
            ("CreateDelegationToken", 1, json!({"maxLifetimeMs": 0}), ""),
            ("CreateDelegationToken", 1, json!({"maxLifetimeMs": 1}), "lifetime 1 ms"),
            ("UpdateFeatures", 1, level(2), "f to level 2"),
            ("UpdateFeatures", 1, level(-1), "disable f"),
        ],
    );
}

#[test]
fn a_filter_says_all_that_narrows_it() {
    let filter = |field: &str, value: Value| {
        let mut filter = json!({"resourceTypeFilter": 1, "resourceNameFilter": null, "patternTypeFilter": 1,
            "principalFilter": null, "hostFilter": null, "operation": 1, "permissionType": 1});
        filter[field] = value;
        filter
    };
    let filters = [
        (filter("operation", json!(1)), "any resource"),
        (filter("operation", json!(2)), "operation all, any resource"),
        (filter("hostFilter", json!("192.0.2.9")), "host 192.0.2.9, any resource"),
        (filter("principalFilter", json!("")), "principal \"\", any resource"),
        (filter("resourceTypeFilter", json!(2)), "any topic"),
        (filter("resourceNameFilter", json!("")), "resource \"\""),
        (filter("resourceNameFilter", json!("t")), "any resource named t, literal or prefixed"),
        (filter("patternTypeFilter", json!(3)), "any resource, literal"),
    ];
    let mut examples = Vec::new();
    for (filter, line) in filters {
        examples.push(("DeleteAcls", 1, json!({"filters": [filter]}), line));
        examples.push(("DescribeAcls", 1, filter, line));
    }
    check("--requests", &examples);
}
