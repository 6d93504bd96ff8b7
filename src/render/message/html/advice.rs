//! Texts for the pages of the site, whose readers have no command line to which they could add an option.

/// A note or a hint without the parentheses and the clauses that name an option.
pub fn without_options(text: &str) -> String {
    let mut kept = String::new();
    let mut separator = "";
    for piece in clauses(text) {
        let clause = piece.strip_suffix("; ").or(piece.strip_suffix(": ")).unwrap_or(piece);
        let shorter = without_parentheses(clause);
        if !names_option(&shorter) {
            kept.push_str(separator);
            kept.push_str(&shorter);
            separator = &piece[clause.len()..];
        }
    }
    kept
}

/// The clauses of a text, each with the semicolon or colon after it. Parentheses and quotes are not divided.
fn clauses(text: &str) -> Vec<&str> {
    let mut clauses = Vec::new();
    let mut start = 0;
    for (at, _) in text.match_indices([';', ':']) {
        let clause = &text[start.min(at)..at];
        let is_nested = clause.rfind('(') > clause.rfind(')') || ends_in_quotes(clause);
        if text[at + 1..].starts_with(' ') && !is_nested {
            clauses.push(&text[start..at + 2]);
            start = at + 2;
        }
    }
    clauses.push(&text[start..]);
    clauses
}

fn without_parentheses(clause: &str) -> String {
    for (start, _) in clause.match_indices(" (") {
        let Some(length) = clause[start..].find(')') else { break };
        let end = start + length + 1;
        if names_option(&clause[start..end]) && !ends_in_quotes(&clause[..start]) {
            return clause[..start].to_owned() + &without_parentheses(&clause[end..]);
        }
    }
    clause.to_owned()
}

/// Quoted text is from the input, and can look like anything.
fn names_option(text: &str) -> bool {
    text.match_indices("--").any(|(at, _)| {
        let (before, name) = (&text[..at], &text[at + 2..]);
        (before.is_empty() || before.ends_with([' ', '(']))
            && name.starts_with(|letter: char| letter.is_ascii_lowercase())
            && !ends_in_quotes(before)
    })
}

fn ends_in_quotes(text: &str) -> bool {
    text.matches('"').count() % 2 == 1
}
