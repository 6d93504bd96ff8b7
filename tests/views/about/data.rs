//! `lines.json` against the definition files.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::common::files_below;

const SCHEMA: &str = "src/protocol/schema";

pub(super) fn read(path: &Path) -> Value {
    serde_json::from_str(&fs::read_to_string(path).unwrap()).unwrap()
}

pub(super) fn entries() -> BTreeMap<String, Value> {
    serde_json::from_value(read(&Path::new(SCHEMA).join("lines.json"))).unwrap()
}

/// The fields of a structure in all versions.
#[derive(Clone, Copy)]
struct Scope<'d> {
    definition: &'d Value,
    fields: &'d Value,
}

impl<'d> Scope<'d> {
    /// The structure at the end of each alternative of a path, which has no fields if it is a plain value.
    fn follow(self, paths: &str, wrong: &mut Vec<String>) -> Vec<Scope<'d>> {
        let mut ends = Vec::new();
        for path in paths.split('|') {
            match path.split('.').try_fold(self, Scope::child) {
                Some(end) => ends.push(end),
                None => wrong.push(format!("no field {path}")),
            }
        }
        ends
    }

    fn child(self, name: &str) -> Option<Scope<'d>> {
        let field = self.fields.as_array()?.iter().find(|field| field["name"] == name)?;
        let mut common = self.definition["commonStructs"].as_array().into_iter().flatten();
        let shared =
            common.find(|shared| shared["name"] == field["type"].as_str().unwrap().trim_start_matches("[]"));
        Some(Scope { fields: &shared.unwrap_or(field)["fields"], ..self })
    }

    fn check_text(self, text: &str, wrong: &mut Vec<String>) {
        for placeholder in text.split(['{', '}']).skip(1).step_by(2) {
            match Vec::from_iter(placeholder.split(' '))[..] {
                ["s" | "records" | "place"] => {}
                ["topics", path, ref options @ ..] if !options.is_empty() => {
                    for topic in self.follow(path, wrong) {
                        for option in options.chunks(2) {
                            let ["at" | "if" | "unless", word] = option else {
                                wrong.push(format!("no option {}", option.join(" ")));
                                continue;
                            };
                            let field = word.split('=').next().unwrap();
                            let fields = topic.fields.as_array().unwrap().iter();
                            let partitions = fields.filter_map(|field| topic.child(field["name"].as_str()?));
                            let has_it = |partition: Scope<'_>| {
                                partition.follow(field, &mut Vec::new()).len() == field.split('|').count()
                            };
                            if !partitions.chain([topic]).any(has_it) {
                                wrong.push(format!("no field {field}"));
                            }
                        }
                    }
                }
                ["payload", path] => _ = self.follow(path, wrong),
                [path]
                | ["label" | "word" | "host" | "topics" | "absent", path]
                | ["count" | "ids", path, _, ..] => {
                    self.follow(path, wrong);
                    // The values of configs, tokens and keys.
                    let secret = ["Value", "Hmac", "AuthBytes", "Salt", "SaltedPassword"];
                    if path.split(['.', '|']).any(|name| secret.contains(&name)) {
                        wrong.push(format!("secret field {path}"));
                    }
                }
                _ => wrong.push(format!("no placeholder {placeholder}")),
            }
        }
    }

    fn check(self, facts: &Value, wrong: &mut Vec<String>) {
        for fact in facts.as_array().unwrap() {
            if let Some(text) = fact.as_str().or(fact["say"].as_str()) {
                self.check_text(text, wrong);
                for conditions in [&fact["if"], &fact["unless"]].into_iter().filter_map(Value::as_object) {
                    conditions.keys().for_each(|path| _ = self.follow(path, wrong));
                }
                continue;
            }
            if let Some(error) = fact["error"].as_str() {
                self.follow(error, wrong);
                for element in self.follow(error.rsplit_once('.').unwrap().0, wrong) {
                    element.check(&fact["for"], wrong);
                }
                continue;
            }
            for element in self.follow(fact["each"].as_str().or(fact["only"].as_str()).unwrap(), wrong) {
                element.check(&fact["say"], wrong);
                element.check_text(fact["key"].as_str().unwrap_or_default(), wrong);
                fact["having"].as_str().iter().for_each(|path| _ = element.follow(path, wrong));
            }
        }
    }
}

fn faults(definition: &Value, facts: &Value) -> Vec<String> {
    let mut wrong = Vec::new();
    Scope { definition, fields: &definition["fields"] }.check(facts, &mut wrong);
    wrong
}

#[test]
fn each_message_has_an_entry_that_names_its_fields() {
    let mut entries = entries();
    let files = files_below(&Path::new(SCHEMA).join("messages"));
    for definition in
        files.iter().filter(|file| file.extension().is_some_and(|end| end == "json")).map(|file| read(file))
    {
        let name = definition["name"].as_str().unwrap();
        match entries.remove(name) {
            Some(facts) => assert_eq!(faults(&definition, &facts), [""; 0], "{name}"),
            None => assert!(
                definition["type"] != "request" && definition["type"] != "response",
                "{name} has no line"
            ),
        }
    }
    assert!(entries.is_empty(), "no such definitions: {:?}", entries.keys());
}

/// The paths of the error codes that an error could only name by their path, or that are about a detail.
fn unnamed_errors(scope: Scope<'_>, path: &str, is_named: bool, found: &mut Vec<String>) {
    let fields = || scope.fields.as_array().into_iter().flatten();
    let names_it = |field: &Value| {
        let name = field["name"].as_str().unwrap();
        let is_entity = field["entityType"] == "topicName" || field["entityType"] == "groupId";
        !field["type"].as_str().unwrap().starts_with("[]") && (is_entity || name == "TopicId")
    };
    let is_named = is_named || fields().any(names_it);
    for name in fields().map(|field| field["name"].as_str().unwrap()) {
        if !name.ends_with("ErrorCode") {
            unnamed_errors(scope.child(name).unwrap(), &format!("{path}{name}."), is_named, found);
        } else if !path.is_empty() && (!is_named || !["ErrorCode", "PartitionErrorCode"].contains(&name)) {
            found.push(format!("{path}{name}"));
        }
    }
}

#[test]
fn each_error_in_an_array_says_what_it_is_for() {
    let (entries, mut count) = (entries(), 0);
    for definition in files_below(&Path::new(SCHEMA).join("messages/api")).iter().map(|file| read(file)) {
        let (name, mut paths) = (definition["name"].as_str().unwrap(), Vec::new());
        unnamed_errors(
            Scope { definition: &definition, fields: &definition["fields"] },
            "",
            false,
            &mut paths,
        );
        for path in paths {
            count += 1;
            assert!(
                entries[name].as_array().unwrap().iter().any(|fact| fact["error"] == path),
                "{name} {path}"
            );
        }
    }
    assert!(count > 10, "{count}");
}

#[test]
fn planted_faults_are_found() {
    let definition = read(&Path::new(SCHEMA).join("messages/api/CreateTopicsRequest.json"));
    let facts = json!([
        "{Topics.Nam}", "{sum Topics}", {"if": {"Validate": [1]}, "say": "x"},
        {"each": "Topics", "say": ["{Name}", "{Configs.Value}"]},
    ]);
    assert_eq!(
        faults(&definition, &facts),
        [
            "no field Topics.Nam",
            "no placeholder sum Topics",
            "no field Validate",
            "secret field Configs.Value"
        ]
    );
}
