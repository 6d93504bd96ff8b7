//! The output of tools that print the fields of packets or batches instead of their bytes. Its addresses and numbers
//! would be read as malformed frames.

use super::TextError;
use super::decoded::{Content, Decoded};
use super::exports;
use super::place::{Piece, PlacedError, TextErrorKind};

const DISSECTION: &str = "this is Wireshark's dissection of packets, without a hex dump; use the capture file \
                          itself, save it with `tshark -w FILE`, or print the bytes with `tshark -x`";
const DUMP_LOG: &str = "this is the output of kafka-dump-log.sh, which has the fields of a log file but not its \
                        bytes; use the log file itself";

/// The number of lines in which a printout has to show itself.
const FIRST_LINES: usize = 100;

/// Replaces the `result` of reading a text with an error that names the text, if it is a printout without bytes.
pub(super) fn name(text: &str, result: Result<Decoded, TextError>) -> Result<Decoded, TextError> {
    let named = |line: Piece<'_>| Some((line.at, explanation(line.text.trim())?));
    let Some((at, message)) = Piece::whole(text).lines().take(FIRST_LINES).find_map(named) else {
        return result;
    };
    let has_packets =
        |decoded: &Decoded| matches!(decoded.content, Content::Capture(_)) && exports::is_json(text);
    if result.as_ref().is_ok_and(|decoded| is_clear(decoded) || has_packets(decoded))
        || text.lines().any(is_row_of_bytes)
    {
        return result;
    }
    let kind = if result.is_ok() { TextErrorKind::LikeBytes } else { TextErrorKind::Other };
    Err(TextError::new(text.as_bytes(), PlacedError { at, message: message.to_owned(), kind }))
}

/// The explanation for a text with this line, if the line is typical of a printout.
fn explanation(line: &str) -> Option<&'static str> {
    const LOG_FILES: [&str; 6] = [".log", ".index", ".timeindex", ".txnindex", ".snapshot", ".checkpoint"];
    let is_text = line.starts_with("Frame ") && line.contains(" bytes on wire");
    let is_pdml = line.starts_with("<pdml") || line.starts_with("<proto name=\"");
    let is_json = line.starts_with("\"frame.encap_type\"") || line.contains("\"frame_frame_encap_type\"");
    if is_text || is_pdml || is_json {
        return Some(DISSECTION);
    }
    let is_title = line.starts_with("Dumping ") && LOG_FILES.iter().any(|extension| line.contains(extension));
    let is_batch = line.starts_with("baseOffset: ") && line.contains(" lastOffset: ");
    let is_record = line.trim_start_matches("| ").starts_with("offset: ")
        && (line.contains(" CreateTime: ") || line.contains(" LogAppendTime: "));
    (is_title || is_batch || is_record).then_some(DUMP_LOG)
}

/// Whether all that was found in a text is packets, messages or batches.
fn is_clear(decoded: &Decoded) -> bool {
    match &decoded.content {
        _ if decoded.is_incomplete() => false,
        Content::Capture(_) => true,
        Content::Dumps(dumps) => dumps.iter().all(|dump| !dump.needs_guess()),
    }
}

/// Whether a line begins with a row of a hex dump, or with plain hex.
fn is_row_of_bytes(line: &str) -> bool {
    const MIN_DIGITS: usize = 16;
    let row = line.trim_start_matches([' ', '\t', '>']).trim_start_matches("0x");
    let start = row.bytes().take_while(|byte| byte.is_ascii_hexdigit() || matches!(byte, b' ' | b':'));
    // Wireshark prints a field of bits as `0000 0101 = Name`.
    start.filter(u8::is_ascii_hexdigit).count() >= MIN_DIGITS && !row.contains(" = ")
}
