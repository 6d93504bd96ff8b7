//! The ends of the rows of hex that may be ends of messages.

use std::ops::Range;

/// A row of up to this many bytes is a single field.
const LONGEST_FIELD: usize = 8;

#[derive(Default, Debug)]
pub struct RowEnds {
    /// Their offsets in the bytes.
    pub offsets: Vec<usize>,
    last_row: Range<usize>,
}

impl RowEnds {
    /// Adds a row that ends at an offset. Rows of equal length were probably wrapped, and say nothing.
    pub fn add(&mut self, end: usize) {
        let row = self.last_row.end..end;
        if row.is_empty() {
            return;
        }
        if row.len() == self.last_row.len() {
            self.offsets.pop_if(|end| *end == row.start);
        } else if row.len().max(self.last_row.len()) > LONGEST_FIELD {
            self.offsets.push(end);
        }
        self.last_row = row;
    }

    /// The offsets for a text that has nothing but hex digits and white space.
    pub fn of_plain(text: &str) -> Vec<usize> {
        let mut ends = RowEnds::default();
        for line in text.lines() {
            ends.add(ends.last_row.end + line.bytes().filter(u8::is_ascii_hexdigit).count() / 2);
        }
        ends.offsets
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrapped_rows_and_fields_end_no_message() {
        let ends = |lens: &[usize]| {
            RowEnds::of_plain(&String::from_iter(lens.iter().map(|len| "0a ".repeat(*len) + "\n")))
        };
        assert_eq!(ends(&[30, 0, 12, 31]), [30, 42, 73]);
        assert_eq!(ends(&[16, 16, 16, 3]), [51]);
        assert!(ends(&[4, 2, 2, 4, 8]).is_empty());
    }
}
