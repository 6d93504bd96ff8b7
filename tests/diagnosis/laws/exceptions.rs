//! The variants of recordings for which a law cannot hold.

struct Exception {
    recording: &'static str,
    variant: &'static str,
    id: &'static str,
}

/// Each has its reason in a comment.
const EXCEPTIONS: &[Exception] = &[];

pub fn has(recording: &str, variant: &str, id: &str) -> bool {
    EXCEPTIONS.iter().any(|known| (known.recording, known.variant, known.id) == (recording, variant, id))
}
