//! Text within HTML.

use std::fmt::{self, Write};

use crate::support::escape;

/// Text that is displayed unchanged, in content and in quoted attributes.
pub struct Escaped<'t>(pub &'t str);

/// Templates escape markup by themselves, but not control characters.
impl maud::Render for Escaped<'_> {
    fn render_to(&self, buffer: &mut String) {
        // Writing to a string does not fail.
        _ = write!(buffer, "{self}");
    }
}

impl fmt::Display for Escaped<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // HTML cannot represent control characters, so they are escaped as in a terminal.
        for letter in escape::lines(self.0).chars() {
            match letter {
                '&' => f.write_str("&amp;")?,
                '<' => f.write_str("&lt;")?,
                '>' => f.write_str("&gt;")?,
                '"' => f.write_str("&quot;")?,
                '\'' => f.write_str("&#39;")?,
                letter => f.write_char(letter)?,
            }
        }
        Ok(())
    }
}
