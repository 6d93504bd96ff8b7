//! Keeps secrets on the command line out of messages, which end up in logs and bug reports.
//!
//! An error quotes the argument that it is about. That can be a pasted frame without `--hex`, or a URL with a
//! password, in place of a file.

use std::env;
use std::path::Path;
use std::sync::LazyLock;

use super::api_versions;
use kdissect::input::frames::Stated;
use kdissect::input::text::{self, Content};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::text_has_secret;
use kdissect::protocol::tree::Limits;
use kdissect::query::frames::{FrameReader, Next, Preview};
use kdissect::support::budget::Budget;
use kdissect::support::escape;

/// Shorter arguments are not looked at: they can be words of a message by chance.
const MIN_LEN: usize = 12;

/// The values on the command line that are neither files nor expressions, in which `token == 1` is no secret.
static VALUES: LazyLock<Vec<String>> = LazyLock::new(|| {
    let words = Vec::from_iter(env::args_os().map(|word| word.to_string_lossy().into_owned()));
    if words.iter().any(|word| word == "--show-secrets") {
        return Vec::new();
    }
    let value = |pair: &[String]| {
        let joined = pair[1].split_once('=').filter(|(option, _)| option.starts_with("--"));
        let (option, value) = joined.unwrap_or((&pair[0], &pair[1]));
        (!matches!(option, "--where" | "-Y")).then(|| parts(value))
    };
    let values = words.windows(2).filter_map(value).flatten();
    values.filter(|value| value.len() >= MIN_LEN && !Path::new(value).exists()).collect()
});

/// A value, and what an error quotes of it if it has the form `[TOPIC=]FILE[#MESSAGE]` or `API VERSION`.
fn parts(value: &str) -> [String; 4] {
    let rest = value.split_once('=').map_or(value, |(_, rest)| rest);
    let file = rest.rsplit_once('#').map_or(rest, |(file, _)| file);
    [value, rest, file, api_versions::split(value).0].map(str::to_owned)
}

/// Replaces the arguments that have a secret in an escaped message.
pub fn hide(message: &str) -> String {
    let mut message = message.to_owned();
    for value in VALUES.iter() {
        for shown in [escape::quoted(value).into(), escape::line(value), escape::lines(value)] {
            if message.contains(&*shown) && has_secret(value) {
                message = message.replace(&*shown, &format!("(hidden argument, {} bytes)", value.len()));
            }
        }
    }
    message
}

fn has_secret(value: &str) -> bool {
    if is_encoded(value) {
        return true;
    }
    let bytes = match text::read_argument(value).map(|decoded| decoded.content) {
        Ok(Content::Capture(_)) => return true,
        Ok(Content::Dumps(dumps)) => dumps.into_iter().flat_map(|dump| dump.bytes).collect(),
        Err(_) => text::decode_base64(value).unwrap_or_default(),
    };
    // Many names are valid base64, but a size, an API key and a PLAIN token begin with zero.
    if bytes.first() != Some(&0) {
        return text_has_secret(value);
    }
    let catalogue = Catalogue::embedded();
    let mut reader = FrameReader::new(&catalogue, Limits::default(), Stated::FRAMES, &Budget::default());
    let mut is_secret = false;
    reader.preview([Preview::in_memory(&bytes)], |frame| {
        is_secret = frame.decoder.may_have_secret(frame.found.frame, &frame.found.heading, frame.tree);
        if is_secret { Next::Stop } else { Next::Rest }
    });
    is_secret
}

/// Whether it is mostly hex, or base64 of binary data, and longer than a topic id. Such an argument is hidden
/// without being decoded, since it can be damaged, a part of a frame, or a line of a key log.
fn is_encoded(value: &str) -> bool {
    let count = |is_it: fn(&u8) -> bool| value.bytes().filter(is_it).count();
    let (digits, letters) = (count(u8::is_ascii_hexdigit), count(u8::is_ascii_alphanumeric));
    let is_hex = digits > 32 && 5 * digits > 4 * letters && !value.contains('/');
    let is_base64 = letters > 22 && value.starts_with("AA");
    (is_hex || is_base64) && Path::new(value).extension().is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damaged_hex_is_not_repeated() {
        let login = "0000001a00240001000000020001630000000b00616e6e00687573683432";
        assert!([login, &login[1..], &login[10..]].into_iter().all(has_secret));
        assert!(!has_secret("0000000b0012000000000002000163") && !has_secret("captures/monday.pcap"));
    }

    #[test]
    fn encoded_bytes_are_hidden_and_names_are_not() {
        let (hash, pairs) = ("5e".repeat(32), "68 75 73 68 ".repeat(5));
        let key = format!("CLIENT_RANDOM {hash} {hash}");
        for value in [
            &pairs,
            &format!("--hex{hash}"),
            &format!("{hash}zz"),
            &key,
            "AAAAGgAkAAEAAAACAAFjAAAACwBhbm4AaHVza",
        ] {
            assert!(has_secret(value), "{value}");
        }
        let uuid = "7d059227-33c2-d9f2-63eb-a745754859c1";
        for value in [&format!("{hash}.pcap"), &format!("volumes/{hash}"), uuid, "AAAAAAAAAAAAAAAAAAAAAQ"] {
            assert!(!is_encoded(value), "{value}");
        }
    }
}
