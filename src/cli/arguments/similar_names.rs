//! Suggestions for unknown names.

/// The maximum edit distance between a name of this length and a suggestion.
fn max_distance(letters: usize) -> usize {
    match letters {
        0..3 => 0,
        3..6 => 1,
        6..12 => 2,
        _ => 3,
    }
}

/// The minimum length of a part of a name. Shorter ones are in too many.
const MIN_PART: usize = 3;
/// The maximum number of names to suggest.
const MAX_NAMES: usize = 4;

/// The letters and digits of a name, in lower case.
fn plain(name: &str) -> String {
    let letters = name.chars().filter(|letter| letter.is_ascii_alphanumeric());
    letters.map(|letter| letter.to_ascii_lowercase()).collect()
}

/// Finds the most similar name, if any is close. Ignores case and hyphens.
pub fn nearest<'n>(name: &str, known: impl IntoIterator<Item = &'n str>) -> Option<&'n str> {
    let wanted = plain(name);
    // Longer inputs are not names, and comparing them is slow.
    if wanted.is_empty() || name.len() > 100 {
        return None;
    }
    let distance = |known: &'n str| (strsim::damerau_levenshtein(&wanted, &plain(known)), known);
    let best = known.into_iter().map(distance).min();
    best.filter(|(distance, _)| *distance <= max_distance(wanted.len())).map(|(_, known)| known)
}

/// Finds the names that contain a text, or to which it adds a number, as `crc32c` does to `CRC`. Those that
/// begin with it come first, and shorter ones before longer ones.
fn with_part<'n>(text: &str, known: &[&'n str]) -> Vec<&'n str> {
    let wanted = plain(text);
    let is_related = |name: &&str| {
        let name = plain(name);
        let has_number = wanted.strip_prefix(&name).is_some_and(|rest| rest.starts_with(char::is_numeric));
        name.len().min(wanted.len()) >= MIN_PART && (name.contains(&wanted) || has_number)
    };
    let mut names = Vec::from_iter(known.iter().copied().filter(is_related));
    names.sort_by_cached_key(|name| (!plain(name).starts_with(&wanted), name.len(), *name));
    names.dedup();
    names
}

/// Finds the names that begin with a text, shorter ones first.
pub fn beginning_with<'n>(text: &str, known: &[&'n str]) -> Vec<&'n str> {
    let wanted = plain(text);
    let mut names = with_part(text, known);
    names.retain(|name| plain(name).starts_with(&wanted));
    names
}

/// `; did you mean Fetch?` for a typo or a part of a name, or else an empty string.
pub fn did_you_mean<'n>(name: &str, known: impl IntoIterator<Item = &'n str>) -> String {
    let known = Vec::from_iter(known);
    let begun = beginning_with(name, &known);
    let names = match nearest(name, known.iter().copied()) {
        // UNKNOWN_TOPIC_OR is the start of one name, and by chance close to another.
        Some(meant) if !begun.is_empty() && strsim::damerau_levenshtein(&plain(name), &plain(meant)) > 1 => {
            begun
        }
        Some(meant) => vec![meant],
        None => with_part(name, &known),
    };
    suggestion(&names)
}

/// `; did you mean A or B?`, or an empty string without names.
pub fn suggestion(names: &[&str]) -> String {
    match names {
        [] => String::new(),
        [only] => format!("; did you mean {only}?"),
        _ if names.len() > MAX_NAMES + 1 => {
            let others = names.len() - MAX_NAMES;
            format!("; did you mean {} or one of {others} others?", names[..MAX_NAMES].join(", "))
        }
        [first @ .., last] => format!("; did you mean {} or {last}?", first.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typos_get_a_suggestion_and_other_words_do_not() {
        let known = ["Fetch", "FetchSnapshot", "Metadata", "Heartbeat"];
        for (typed, meant) in [
            ("Fetc", Some("Fetch")),
            ("fecth", Some("Fetch")),
            ("fetch-snapshots", Some("FetchSnapshot")),
            ("Metdata", Some("Metadata")),
            ("Produce", None),
            ("", None),
            ("x", None),
        ] {
            assert_eq!(nearest(typed, known), meant, "{typed}");
        }
        assert_eq!(did_you_mean("Metdata", known), "; did you mean Metadata?");
    }

    #[test]
    fn parts_of_names_get_the_names_that_have_them() {
        let known =
            ["OffsetFetch", "FetchSnapshot", "CRC", "Tag1", "Tag2x", "Tag3x", "Tag4x", "Tag5x", "Tag6x"];
        for (typed, expected) in [
            ("snap", "; did you mean FetchSnapshot?"),
            ("fetch", "; did you mean FetchSnapshot or OffsetFetch?"),
            ("crc32c", "; did you mean CRC?"),
            ("crc-of-the-batch", ""),
            ("et", ""),
        ] {
            assert_eq!(did_you_mean(typed, known), expected, "{typed}");
        }
        let many = "; did you mean Tag2x, Tag3x, Tag4x, Tag5x or one of 2 others?";
        assert_eq!(did_you_mean("tag", known[4..].iter().copied().chain(["Vintage"])), many);
    }
}
