//! `--skip` and `--length`, which choose a part of each input.

use std::ops::Range;

use super::options::size;

/// The reason why the options are refused.
pub const NO_RANGE: &str = "--skip and --length are for raw or pasted bytes, not for captures and logs";

/// Options that choose bytes by their offsets.
#[derive(clap::Args, Clone, Copy, Default, Debug)]
#[command(next_help_heading = "Input")]
pub struct RangeArgs {
    /// Leave out the first N bytes of each input, such as 14 or 0x2a; not for captures and logs
    #[arg(short, long, value_name = "N", value_parser = offset)]
    pub skip: Option<usize>,

    /// Read only N bytes of each input, after those of --skip
    #[arg(short, long, value_name = "N", value_parser = length)]
    pub length: Option<usize>,
}

impl RangeArgs {
    /// The offsets of the chosen bytes, if an option is given.
    pub fn range(self) -> Option<Range<usize>> {
        self.skip.or(self.length)?;
        let start = self.skip.unwrap_or(0);
        Some(start..start.saturating_add(self.length.unwrap_or(usize::MAX)))
    }
}

fn offset(text: &str) -> Result<usize, String> {
    match text.strip_prefix("0x").or(text.strip_prefix("0X")) {
        Some(digits) => {
            usize::from_str_radix(digits, 16).map_err(|_| "expected hex digits after 0x".to_owned())
        }
        // An offset from a dump is hex, and xxd would take it for octal.
        None if text.len() > 1 && text.starts_with('0') => {
            Err("write a hex number with 0x, and a decimal one without leading zeros".to_owned())
        }
        // As a size, 2b would be 2 bytes, and 1e3 a thousand.
        None if text.bytes().all(|byte| byte.is_ascii_hexdigit()) && text.contains(char::is_alphabetic) => {
            Err(format!("write a hex number with 0x: 0x{text}"))
        }
        None if has_decimal_unit(text) => {
            Err("programs differ in what this unit means; write the number of bytes, or use KiB, MiB or GiB"
                .to_owned())
        }
        None => size(text),
    }
}

/// Whether a size ends in a unit such as kB, which is 1,000 bytes to other programs, or in a hex digit.
fn has_decimal_unit(text: &str) -> bool {
    let text = text.trim_end().to_ascii_lowercase();
    text.starts_with(char::is_numeric) && text.ends_with(['b', 'e']) && !text.ends_with("ib")
}

fn length(text: &str) -> Result<usize, String> {
    match offset(text)? {
        0 => Err("expected at least 1 byte".to_owned()),
        length => Ok(length),
    }
}
