//! The names of the types that an Avro schema defines.

use serde_json::Value as Json;

use crate::support::text_file;

/// The full name of a type: a name with a dot has its own namespace.
pub(crate) fn full_name(name: &str, namespace: &str) -> String {
    if name.contains('.') || namespace.is_empty() { name.to_owned() } else { format!("{namespace}.{name}") }
}

/// The full names of all types in a schema, the outermost first.
pub(super) fn defined_in(schema: &str) -> Vec<String> {
    let mut names = Vec::new();
    collect(&serde_json::from_str(&text_file::json(schema)).unwrap_or_default(), "", &mut names);
    names
}

/// The JSON parser limits the depth.
fn collect(schema: &Json, namespace: &str, names: &mut Vec<String>) {
    let is_named = matches!(schema["type"].as_str(), Some("record" | "error" | "enum" | "fixed"));
    let name = schema["name"].as_str().filter(|_| is_named);
    let name = name.map(|name| full_name(name, schema["namespace"].as_str().unwrap_or(namespace)));
    names.extend(name.clone());
    let namespace = name.as_ref().map_or(namespace, |name| name.rsplit_once('.').unwrap_or_default().0);
    let members = ["type", "fields", "items", "values"].into_iter().filter_map(|key| schema.get(key));
    for inner in members.chain(schema.as_array().into_iter().flatten()) {
        collect(inner, namespace, names);
    }
}
