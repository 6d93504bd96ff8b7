//! A sender repeats its bug in every message. Its block is shown once, and later messages refer back to that.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::mem::discriminant;

use super::Diagnosis;
use crate::input::conversation::Framing;
use crate::inspect::matching::repair::{Explanation, Suspect};
use crate::protocol::decode::Frame;
use crate::protocol::tree::Severity;

/// The number of different flaws that are remembered. Further ones are shown in full each time.
const MAX_REMEMBERED: usize = 1000;

/// Identifies a flaw by its kind and its field, whatever the values and the offsets are.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Signature(u64);

impl Signature {
    /// That of the size field of a message, together with its other mistakes if it has any.
    pub fn of_mistakes(suspect: &Suspect<'_>, found: Option<&Explanation<'_>>) -> Signature {
        let mut hasher = DefaultHasher::new();
        (suspect.heading.direction, Framing::of(Frame { bytes: suspect.input, ..suspect.frame }))
            .hash(&mut hasher);
        if let Some(other) = found.and_then(|found| found.version.as_ref()) {
            (suspect.heading.api_key, &other.versions).hash(&mut hasher);
        }
        for mistake in found.iter().flat_map(|found| &found.mistakes) {
            (discriminant(&mistake.edit.change), mistake.edit.site.id()).hash(&mut hasher);
        }
        Signature(hasher.finish())
    }

    /// That of the first error of the decoder in a known message.
    fn of_symptom(Suspect { tree, heading, .. }: &Suspect<'_>) -> Option<Signature> {
        let first = tree.diagnostics.iter().find(|found| found.severity() == Severity::Malformed)?;
        let mut hasher = DefaultHasher::new();
        (heading.direction, heading.api_key?, heading.api_version).hash(&mut hasher);
        (&tree.field(first.layout, first.field).name, discriminant(&first.kind)).hash(&mut hasher);
        Some(Signature(hasher.finish()))
    }
}

/// The flaws that an output has shown, each with the name of its first message.
#[derive(Default)]
pub struct Repeats(HashMap<Signature, String>);

impl Repeats {
    /// Lets the diagnosis of a message refer to an earlier one, or remembers it under this `name`.
    pub fn link(&mut self, suspect: &Suspect<'_>, diagnosis: &mut Diagnosis, name: &str) {
        let mistakes = diagnosis.repair.as_ref().ok().and_then(|repair| repair.signature);
        let symptom = Signature::of_symptom(suspect);
        let (own, what) =
            if diagnosis.is_explanation() { (mistakes, "mistake") } else { (symptom, "symptom") };
        if let Some(first) = own.and_then(|own| self.0.get(&own)) {
            diagnosis.reference = Some(format!("the same {what} as in {first}"));
        }
        for signature in mistakes.into_iter().chain(symptom) {
            if self.0.len() < MAX_REMEMBERED {
                self.0.entry(signature).or_insert_with(|| name.to_owned());
            }
        }
    }
}
