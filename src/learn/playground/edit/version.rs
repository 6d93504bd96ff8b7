//! Converts a draft to another version.

use std::collections::HashSet;

use super::Edited;
use crate::learn::playground::secrets::{Byte, Mark, mark, note_typed_values};
use crate::learn::playground::{Decoded, Draft, Reading, catalogue};
use crate::protocol::encode::convert::{Converted, Losses, convert_message};
use crate::protocol::layout::Kind;

const MALFORMED: &str = "Only a well-formed request or response can be converted to another version.";

pub fn convert(old: &Decoded<'_>, version: i16) -> Result<Edited, String> {
    let api = old.heading.api_key.filter(|_| old.tree.is_sound()).ok_or(MALFORMED)?;
    if old.heading.api_version == Some(version) {
        return Ok(Edited { draft: old.draft.clone(), notes: Vec::new() });
    }
    let layouts = catalogue().message_layout(old.heading.direction, api, version);
    let (header_layout, layout) =
        layouts.ok_or_else(|| format!("{} has no version {version}.", catalogue().api_name(api)))?;
    let converted =
        convert_message(&old.tree, &old.draft.bytes, Some(header_layout), layout).ok_or(MALFORMED)?;
    let Converted { content, losses } = converted.map_err(|error| error.to_string())?;
    let bytes = [&(content.len() as u32).to_be_bytes(), &content[..]].concat();
    let reading = match old.draft.reading {
        Reading::Response { api, enveloped, .. } => Reading::Response { api, version, enveloped },
        other => other,
    };
    Ok(Edited { draft: with_secrets_of(old, &bytes, reading)?, notes: notes(losses, version) })
}

/// The draft of converted bytes, in which the same fields are secret as before.
fn with_secrets_of(old: &Decoded<'_>, bytes: &[u8], reading: Reading) -> Result<Draft, String> {
    let mut marked = Byte::all(bytes, Mark::Shown);
    let draft = Draft::edited(marked.clone(), reading)?;
    let new = draft.decode()?;
    if !new.tree.is_sound() {
        return Err("These values would be malformed in that version.".to_owned());
    }
    let paths_where = |is_wanted: &dyn Fn(usize) -> bool| -> HashSet<&String> {
        (0..old.paths.len()).filter(|index| is_wanted(*index)).map(|index| &old.paths[index]).collect()
    };
    let secret = paths_where(&|index| old.tree.nodes[index].is_secret());
    let with_secret = paths_where(&|index| old.tree.holds_secret(index));
    let old_bytes = old.draft.marked();
    let lasting = paths_where(&|index| {
        old_bytes.get(old.range(index)).is_some_and(|bytes| Byte::mark_of(bytes) == Mark::Lasting)
    });
    let typed = paths_where(&|index| {
        old_bytes.get(old.range(index)).is_some_and(|bytes| bytes.iter().any(|byte| byte.is_typed_value))
    });
    for (node, path) in new.tree.nodes.iter().zip(&new.paths) {
        // Compressed or undecoded data stands for the secrets in it.
        let hidden = if node.kind().is_container() { &secret } else { &with_secret };
        if node.kind() != Kind::Diagnostic && hidden.contains(path) {
            let kept = if lasting.contains(path) { Mark::Lasting } else { Mark::Provisional };
            mark(&mut marked, &[node.secret_content(new.data())], kept);
        }
        if node.kind() == Kind::String && typed.contains(path) {
            note_typed_values(&mut marked, &[node.content(new.data())]);
        }
    }
    Draft::edited(marked, reading)
}

fn notes(losses: Losses, version: i16) -> Vec<String> {
    let lists = [
        (losses.dropped, format!("Not in v{version}, and left out")),
        (losses.added, "Added with the default value".to_owned()),
        (losses.emptied, format!("Not nullable in v{version}, and now empty")),
    ];
    let lists = lists.into_iter().filter(|(names, _)| !names.is_empty());
    lists.map(|(names, what)| format!("{what}: {}.", Vec::from_iter(names).join(", "))).collect()
}
