//! What commit 401eedb6 added to the documented API of the library. The compiler checks it.
#![expect(dead_code, reason = "it only has to compile")]

use kdissect::{Diagnosis, Edit, Message, MessageRef, Suggestion};

fn functions(message: &MessageRef<'_>) {
    let _: fn(&Message) -> Option<Diagnosis> = Message::diagnosis;
    let _: fn(&Message) = Message::assert_sound;
    let _: fn(&Diagnosis) -> &str = Diagnosis::cause;
    let _: fn(&Diagnosis) -> &[Suggestion] = Diagnosis::suggestions;
    let _: fn(&Diagnosis) -> Option<&[u8]> = Diagnosis::repaired;
    let _: fn(&Diagnosis) -> String = Diagnosis::to_string;
    let _: bool = message.lacks_size();
}

fn structs() {
    fields! {
        Suggestion { is_sure: bool, sentence: String, bytes: Vec<u8>, edits: Vec<Edit> }
        Edit { offset: usize, length: usize, replacement: Vec<u8>, sentence: String }
    }
}
