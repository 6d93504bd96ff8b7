//! The dissector and the playground as a WebAssembly module without imports. `docs/installing.md` describes
//! how to build it. The JSON that [`play`] exchanges can change in any release.

use std::cell::RefCell;
use std::{mem, slice};

use kdissect::learn::playground::Samples;

const SAMPLES: Samples<'static> = include!(concat!(env!("OUT_DIR"), "/samples.rs"));

thread_local! {
    /// The last result of [`play`].
    static ANSWER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Reserves memory for an input of `len` bytes, and returns its address.
#[unsafe(no_mangle)]
pub extern "C" fn allocate(len: usize) -> *mut u8 {
    Box::into_raw(vec![0u8; len].into_boxed_slice()).cast()
}

/// Converts an input to an HTML page, and returns the address of the result: the length as a little-endian
/// uint32, a byte that is 1 if the text after it is an error message, and the text in UTF-8. `name` is
/// the file name of the input, in UTF-8.
///
/// Neither the input nor the result is released, so a caller creates an instance for each input.
///
/// # Safety
/// `input` and `name` must be the results of [`allocate`] for `len` and `name_len`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn dissect(
    input: *const u8,
    len: usize,
    name: *const u8,
    name_len: usize,
) -> *const u8 {
    // SAFETY: the memory was initialized by `allocate`, and only `play` releases it.
    let (input, name) = unsafe { (slice::from_raw_parts(input, len), slice::from_raw_parts(name, name_len)) };
    let name = String::from_utf8_lossy(name);
    let page = kdissect::to_html_with_findings(input, &name).map_err(|error| error.to_string());
    mem::ManuallyDrop::new(encoded(page)).as_ptr()
}

/// Answers a request of the playground, in the format of [`dissect`]. It releases the input, and the result of
/// the call before.
///
/// # Safety
/// `input` must be the result of [`allocate`] for the same `len`, and must not be used again.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn play(input: *mut u8, len: usize) -> *const u8 {
    // SAFETY: `allocate` has made this box, and the caller gives it up.
    let input = unsafe { Box::from_raw(std::ptr::slice_from_raw_parts_mut(input, len)) };
    ANSWER.set(encoded(kdissect::learn::render::playground::answer(&input, SAMPLES)));
    ANSWER.with_borrow(Vec::as_ptr)
}

fn encoded(result: Result<String, String>) -> Vec<u8> {
    let is_error = u8::from(result.is_err());
    let (Ok(text) | Err(text)) = result;
    [&(text.len() as u32).to_le_bytes()[..], &[is_error], text.as_bytes()].concat()
}
