//! Unified diffs of texts, as `diff -u` and failing tests print them.

/// The old or the new text of a diff.
#[derive(Default)]
pub struct Side {
    /// Its lines, with spaces in place of everything else, so that positions remain the same.
    pub text: String,
    /// The position of its first change.
    pub changed_at: usize,
}

/// Returns the old and the new text of a diff, or `None` if the text is not one.
pub fn sides(text: &str) -> Option<[Side; 2]> {
    // Tests indent the diff.
    let first = text.lines().find(|line| is_hunk(line.trim_start()))?;
    let indent = &first[..first.len() - first.trim_start().len()];
    let (mut sides, mut has_begun, mut has_changes) = ([Side::default(), Side::default()], false, [false; 2]);
    for line in text.split_inclusive('\n') {
        let content = line.strip_prefix(indent).unwrap_or_default();
        has_begun |= is_hunk(content);
        for (side, mark) in ['-', '+'].into_iter().enumerate() {
            let is_changed = has_begun && content.starts_with(mark);
            let text = &mut sides[side].text;
            if is_changed && !std::mem::replace(&mut has_changes[side], true) {
                sides[side].changed_at = text.len();
            }
            let hidden = match is_changed || has_begun && content.starts_with(' ') {
                true => indent.len() + 1,
                false => line.trim_end_matches(['\r', '\n']).len(),
            };
            text.extend(std::iter::repeat_n(' ', hidden));
            text.push_str(&line[hidden..]);
        }
    }
    (has_changes[0] && has_changes[1]).then_some(sides)
}

/// The position of the first heading of a diff, if more than a title is omitted before it.
pub fn late_start(text: &str) -> Option<usize> {
    let (before, rest) = text.split_once("@@ -")?;
    let line: usize = rest.split([',', ' ']).next()?.parse().ok()?;
    (line > 2).then_some(before.len())
}

/// Whether a line is the heading of changed lines, as `@@ -1,5 +1,5 @@`.
fn is_hunk(line: &str) -> bool {
    // PHPUnit leaves out the numbers.
    line.trim_end() == "@@ @@"
        || line.strip_prefix("@@ -").is_some_and(|rest| rest.contains(" +") && rest.contains(" @@"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_sides_of_a_diff_keep_their_positions() {
        let diff = "log\n  --- a\n  +++ b\n  @@ -1,3 +1,3 @@\n   00 01\n  -02\n  +0203\n   04\n";
        let [old, new] = sides(diff).unwrap().map(|side| side.text);
        assert_eq!((old.len(), new.len()), (diff.len(), diff.len()));
        assert_eq!(old.split_whitespace().collect::<String>(), "00010204");
        assert_eq!(new.split_whitespace().collect::<String>(), "0001020304");
        assert_eq!([old.find("02"), new.find("0203")], [diff.find("02"), diff.find("0203")]);
    }

    #[test]
    fn other_texts_are_no_diff() {
        let texts =
            ["-1 +2", "- 00\n+ 01\n", "@@ -1 @@\n-00\n", "@@ -1,2 +1,2 @@\n 00 01\n", "@@ -1 +1 @@\n-00\n"];
        assert!(texts.iter().all(|text| sides(text).is_none()));
    }
}
