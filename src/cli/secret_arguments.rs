//! Keeps secrets on the command line out of messages, which end up in logs and bug reports.
//!
//! An error quotes the argument that it is about. That can be a pasted frame without `--hex`, or a URL with a
//! password, in place of a file.

use std::env;
use std::path::Path;
use std::sync::LazyLock;

use kdissect::decode::{Decoder, text_has_secret};
use kdissect::escape;
use kdissect::input::conversation::Wanted;
use kdissect::input::text::{self, Content};
use kdissect::layout::Catalogue;
use kdissect::reader::Frames;
use kdissect::tree::Tree;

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
        (option != "--where" && value.len() >= MIN_LEN && !Path::new(value).exists())
            .then(|| value.to_owned())
    };
    words.windows(2).filter_map(value).collect()
});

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
    // A part of a frame, or one that lacks a digit, cannot be judged. A topic id has 32 digits.
    if value.len() > 32
        && value.bytes().all(|byte| byte.is_ascii_hexdigit())
        && (!value.len().is_multiple_of(2) || !value.starts_with("00"))
    {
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
    let (mut decoder, mut tree) = (Decoder::new(&catalogue), Tree::new());
    let (mut frames, mut rest) = (Frames::new(Wanted::Any), &bytes[..]);
    while let Some(found) = frames.split(&mut rest, &mut decoder, &mut tree) {
        if decoder.may_have_secret(found.frame, &found.heading, &tree) {
            return true;
        }
    }
    false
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
}
