//! Whether a stream gets colors, by the conventions for environment variables.

use std::env;
use std::io::IsTerminal;

/// Whether to use colors on a stream, unless an option says so.
pub fn has_colors(stream: &impl IsTerminal) -> bool {
    if is_forced() {
        return true;
    }
    let is_off = anstyle_query::no_color() || anstyle_query::clicolor() == Some(false);
    !is_off && stream.is_terminal() && anstyle_query::term_supports_color() && enable_escape_sequences()
}

/// `anstyle_query` lacks `FORCE_COLOR`, and takes `CLICOLOR_FORCE=0` for on.
fn is_forced() -> bool {
    let mut values = ["FORCE_COLOR", "CLICOLOR_FORCE"].into_iter().filter_map(env::var_os);
    values.find(|value| !value.is_empty()).is_some_and(|value| value != "0" && value != "false")
}

/// Turns on virtual terminal processing, without which the classic console prints escape sequences as text. Returns
/// whether the console interprets them.
#[cfg(windows)]
pub fn enable_escape_sequences() -> bool {
    crossterm::ansi_support::supports_ansi()
}

/// Returns `true`: only the consoles of Windows have to be told to interpret escape sequences.
#[cfg(not(windows))]
pub fn enable_escape_sequences() -> bool {
    true
}
