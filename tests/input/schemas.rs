//! A user's definitions must apply wherever built-in ones do: to messages, and to payloads within them.

use crate::common::{self, program};

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use kdissect::protocol::schema::read_message;
use serde_json::{Value as Json, json};

#[test]
fn definitions_of_payloads_may_be_a_users_too() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let name = "ConsumerProtocolAssignment.json";
    let definition = fs::read_to_string(root.join("src/protocol/schema/messages/data").join(name)).unwrap();
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("schemas");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join(name), definition.replace("AssignedPartitions", "GivenPartitions")).unwrap();
    let show = |options: &[&str]| {
        // Only our own docs have summaries.
        let mut command = program::kdissect(["--view", "tree", "--docs", "full"]);
        command.args(options);
        let output =
            command.arg(common::samples().join("clients/java_sync_group_range.bin")).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    let (ours, theirs) = (show(&[]), show(&["--schemas", folder.to_str().unwrap()]));
    assert!(ours.contains("AssignedPartitions []TopicPartition = "), "{ours}");
    assert_eq!(ours.replace("AssignedPartitions", "GivenPartitions"), theirs);
}

/// Returns the definition of a request with these fields and shared structures.
fn definition(fields: Json, structs: Json) -> Json {
    json!({ "apiKey": 900, "type": "request", "name": "ThingRequest", "validVersions": "0-1", "flexibleVersions": "none",
            "fields": fields, "commonStructs": structs })
}

fn field(name: &str, field_type: &str) -> Json {
    json!({ "name": name, "type": field_type, "versions": "0+" })
}

/// Runs `kdissect apis` with definitions, in a limited address space. Returns the exit status and standard
/// error.
fn apis(schemas: &Path) -> (i32, String) {
    let mut command = Command::new("sh");
    // 256 MiB.
    command.args(["-c", "ulimit -v 262144 && exec \"$0\" apis 900 --schemas \"$1\"", program::PATH]);
    let output = command.arg(schemas).output().unwrap();
    (output.status.code().unwrap_or(-1), String::from_utf8(output.stderr).unwrap())
}

fn folder(name: &str, text: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("schemas_refused").join(name);
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("Thing.json"), text).unwrap();
    folder
}

#[cfg(unix)]
#[test]
fn definitions_that_are_too_large_are_refused() {
    let many: Vec<Json> = (0..5000).map(|number| field(&format!("A{number}"), "int8")).collect();
    // Each structure uses the next one twice, which would give 2^25 fields.
    let mut doubling: Vec<Json> = (0..25)
        .map(|level| {
            let next = format!("S{}", level + 1);
            json!({ "name": format!("S{level}"), "versions": "0+", "fields": [field("A", &next), field("B", &next)] })
        })
        .collect();
    doubling.push(json!({ "name": "S25", "versions": "0+", "fields": [field("A", "int8")] }));
    let itself = json!([{ "name": "S", "versions": "0+", "fields": [field("Inner", "[]S")] }]);
    let mut deep = field("A", "int8");
    for _ in 0..50 {
        deep = json!({ "name": "A", "type": "S", "versions": "0+", "fields": [deep] });
    }
    let mut versions = definition(json!([field("A", "int8")]), json!([]));
    versions["validVersions"] = json!("0-32767");
    let mut long = definition(json!([field("A", "int8")]), json!([]));
    long["about"] = json!("a".repeat(2 << 20));
    for (name, text, expected) in [
        (
            "fields",
            definition(json!(many), json!([])).to_string(),
            "A2048: the message has more than 2048 fields",
        ),
        (
            "doubling",
            definition(json!([field("Z", "S0")]), json!(doubling)).to_string(),
            "the message has more than 2048 fields",
        ),
        (
            "itself",
            definition(json!([field("Z", "S")]), itself).to_string(),
            "structure S is nested deeper than 32 levels",
        ),
        (
            "deep",
            definition(json!([deep]), json!([])).to_string(),
            "structures are nested deeper than 32 levels",
        ),
        ("brackets", "[".repeat(500_000), "not JSON: recursion limit exceeded"),
        ("versions", versions.to_string(), "\"validVersions\" has 32768 versions; the maximum is 128"),
        ("bytes", long.to_string(), "it exceeds the maximum size of such a file (1 MiB)"),
    ] {
        let folder = folder(name, &text);
        let (status, errors) = apis(&folder);
        assert_eq!(status, 2, "{name}: {errors}");
        let file = folder.join("Thing.json");
        assert!(
            errors.starts_with(&format!("kdissect: --schemas: {}: ", file.display())),
            "{name}: {errors}"
        );
        assert!(errors.contains(expected) && errors.len() < 1000, "{name}: {errors}");
    }
}

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn files_in_a_jar_are_read_up_to_a_limit() {
    let folder = folder("jars", "{}");
    let jar = |name: &str, files: usize, size: usize| {
        let path = folder.join(name);
        let mut jar = zip::ZipWriter::new(fs::File::create(&path).unwrap());
        for number in 0..files {
            let name = format!("common/message/A{number}.json");
            jar.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
            jar.write_all(&vec![b' '; size]).unwrap();
        }
        jar.finish().unwrap();
        path
    };
    let (status, errors) = apis(&jar("bomb.jar", 1, 16 << 20));
    assert!(
        status == 2 && errors.contains("A0.json: it exceeds the maximum size of such a file (1 MiB)"),
        "{errors}"
    );
    let (status, errors) = apis(&jar("many.jar", 17, 1 << 20));
    assert!(
        status == 2 && errors.contains("the definitions up to this one have more than 16777216 bytes"),
        "{errors}"
    );
}

#[test]
fn a_default_is_of_the_type_of_its_field() {
    let read = |field_type: &str, nullable: &str, default: Json| {
        let mut field = field("Field", field_type);
        field["default"] = default;
        field["nullableVersions"] = json!(nullable);
        read_message("Thing.json", &definition(json!([field]), json!([])).to_string())
            .map_err(|error| error.to_string())
    };
    for (field_type, nullable, default) in [
        ("bool", "none", json!(true)),
        ("int8", "none", json!("-128")),
        ("uint16", "none", json!("0xffff")),
        ("int64", "none", json!("9223372036854775807")),
        ("float64", "none", json!("1.5")),
        ("uuid", "none", json!("bZlUgAAAQACAAAAAAAAAAA")),
        ("string", "none", json!("any")),
        ("string", "1+", json!("null")),
        ("[]int8", "0+", json!(null)),
        ("bytes", "none", json!("")),
    ] {
        assert!(read(field_type, nullable, default.clone()).is_ok(), "{field_type} {default}");
    }
    for (field_type, nullable, default, expected) in [
        ("bool", "none", json!(1), "true or false, not \"1\""),
        ("int8", "none", json!(128), "an int8, not \"128\""),
        ("uint16", "none", json!(-1), "a uint16, not \"-1\""),
        ("uint32", "none", json!("many"), "a uint32, not \"many\""),
        ("int64", "none", json!("9223372036854775808"), "an int64, not \"9223372036854775808\""),
        ("float64", "none", json!("half"), "a float64, not \"half\""),
        ("uuid", "none", json!("0"), "a uuid in base64 (22 characters), not \"0\""),
        ("string", "none", json!("null"), "something other than null (no version is nullable), not \"null\""),
        ("[]int8", "none", json!("1"), "null or empty, not \"1\""),
        ("bytes", "none", json!("AA=="), "null or empty, not \"AA==\""),
    ] {
        let error = read(field_type, nullable, default).unwrap_err();
        assert_eq!(error, format!("Thing.json: Field: \"default\" should be {expected}"));
    }
}
