//! Zstandard with any number of frames. The frames of Kafka's own client do not state their decompressed
//! size.

use std::cell::RefCell;

use zstd::zstd_safe::zstd_sys::ZSTD_ErrorCode;
use zstd::zstd_safe::{self, DCtx, DParameter, InBuffer, OutBuffer, ResetDirective, get_error_name};

use super::DecompressError;

/// The growth of the output buffer: the maximum size of a block.
const STEP: usize = 128 << 10;
/// The window size that every decoder must support (8 MiB; RFC 8878, section 3.1.1.1.2), as a power of two.
const MIN_WINDOW: u32 = 23;
/// The maximum window size that this decoder supports (128 MiB), as a power of two.
const MAX_WINDOW: u32 = 27;
/// The default level of Kafka's client.
const LEVEL: i32 = 3;

thread_local! {
    /// Creating a context takes longer than decompressing most batches.
    static CONTEXT: RefCell<DCtx<'static>> = RefCell::new(DCtx::create());
}

pub(super) fn decompress(
    input: &[u8],
    step: usize,
    limit: usize,
    out: &mut Vec<u8>,
) -> Result<(), DecompressError> {
    CONTEXT.with_borrow_mut(|context| {
        let window = limit.max(1).ilog2().clamp(MIN_WINDOW, MAX_WINDOW);
        // Resetting does not fail here. Even if it did, the context would remain usable.
        let _ = context.reset(ResetDirective::SessionAndParameters);
        let _ = context.set_parameter(DParameter::WindowLogMax(window));
        frames(context, input, step, out.len() + limit, out)
    })
}

fn frames(
    context: &mut DCtx<'_>,
    input: &[u8],
    step: usize,
    max_len: usize,
    out: &mut Vec<u8>,
) -> Result<(), DecompressError> {
    let mut source = InBuffer::around(input);
    let mut start = 0;
    let mut short = [0; super::SHORT_STEP];
    loop {
        let before = (source.pos(), out.len());
        let result = if step <= short.len() {
            let mut target = OutBuffer::around(&mut short[..]);
            let result = context.decompress_stream(&mut target, &mut source);
            out.extend_from_slice(target.as_slice());
            result
        } else {
            // One byte beyond the limit shows that it is exceeded.
            let room = (max_len + 1 - out.len()).min(STEP);
            out.reserve_exact(room.max(out.len().min(max_len + 1 - out.len())));
            let end = out.len();
            let mut target = OutBuffer::around_pos(out, end);
            context.decompress_stream(&mut target, &mut source)
        };
        if out.len() > max_len {
            out.truncate(max_len);
            return Err(DecompressError::TooLarge);
        }
        match result {
            // The frame is complete, and another one follows.
            Ok(0) if source.pos() == input.len() => return Ok(()),
            Ok(0) => start = source.pos(),
            Ok(_) if (source.pos(), out.len()) == before => return Err(DecompressError::Ends),
            Ok(_) => {}
            Err(code) => return Err(error(code, start)),
        }
    }
}

/// Converts an error in the frame that starts at offset `at` of the input.
fn error(code: zstd_safe::ErrorCode, at: usize) -> DecompressError {
    // The function returns error codes as negative numbers.
    let is = |known: ZSTD_ErrorCode| code == (known as usize).wrapping_neg();
    if is(ZSTD_ErrorCode::ZSTD_error_dictionary_wrong) {
        return DecompressError::Unsupported("an external dictionary");
    }
    if is(ZSTD_ErrorCode::ZSTD_error_frameParameter_windowTooLarge) {
        return DecompressError::TooLarge;
    }
    let reason = if is(ZSTD_ErrorCode::ZSTD_error_prefix_unknown) {
        "not a zstd frame"
    } else if is(ZSTD_ErrorCode::ZSTD_error_checksum_wrong) {
        "content checksum mismatch"
    } else {
        get_error_name(code)
    };
    DecompressError::Corrupt { at, reason }
}

pub(super) fn compress(input: &[u8]) -> Vec<u8> {
    // Writing to memory does not fail.
    zstd::stream::encode_all(input, LEVEL).unwrap_or_default()
}
