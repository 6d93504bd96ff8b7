//! The functions to fuzz. They accept any bytes, and panic if the library breaks one of its guarantees. The
//! libFuzzer target and the `fuzz` example both run them, each within a [`budget`].

mod analysis;
mod budget;
mod captures;
mod conversations;
mod conversions;
mod definitions;
mod diff;
mod error_texts;
#[cfg(feature = "export")]
pub mod exports;
mod frames;
mod json;
mod log_files;
mod logs;
#[cfg(feature = "network")]
pub mod network;
mod output;
mod packed_files;
mod parts;
mod playground;
mod queries;
mod record_schemas;
mod repairs;
mod secrets;
mod structures;
pub mod system;
mod text;
mod tls;
mod topic_lists;

use std::sync::LazyLock;

use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;

/// A function to fuzz.
pub type FuzzedFunction = fn(&[u8]);

/// All functions by name.
pub const ENTRIES: &[(&str, FuzzedFunction)] = &[
    ("analysis", analysis::check),
    ("captures", captures::check),
    #[cfg(feature = "network")]
    ("certificates", network::check_certificate),
    ("conversations", conversations::check),
    ("conversions", conversions::check),
    ("definitions", definitions::check),
    ("diff", diff::check),
    ("error_texts", error_texts::check),
    #[cfg(feature = "export")]
    ("format_strings", exports::check_format),
    ("frames", frames::check),
    ("json", json::check),
    ("log_files", log_files::check),
    ("logs", logs::check),
    #[cfg(feature = "network")]
    ("logins", network::check_login),
    ("modules", playground::check_module),
    ("packed_files", packed_files::check),
    ("parts", parts::check),
    ("playground", playground::check),
    #[cfg(feature = "network")]
    ("proxy", network::check_proxy),
    ("queries", queries::check),
    ("record_schemas", record_schemas::check),
    ("repairs", repairs::check),
    ("secrets", secrets::check),
    #[cfg(feature = "export")]
    ("stored_data_set", exports::check_data_set),
    #[cfg(feature = "network")]
    ("stores", network::check_store),
    ("structures", structures::check),
    ("text", text::check),
    ("tls", tls::check),
    ("topic_lists", topic_lists::check),
];

static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(Catalogue::embedded);

/// The maximum number of bytes that may be decompressed for one input.
const MAX_DECOMPRESSED: usize = 1 << 16;

/// Creates a decoder with a low limit for decompression, so that the budget need not allow for it.
fn decoder() -> Decoder<'static> {
    let mut decoder = Decoder::new(&CATALOGUE);
    decoder.limits.decompressed = MAX_DECOMPRESSED;
    decoder.limits.rules = true;
    decoder
}

/// Runs an entry on an input within its budget.
pub fn run(name: &str, input: &[u8]) {
    let (_, entry) = ENTRIES.iter().find(|(known, _)| *known == name).expect("the entry is in the list");
    budget::check(*entry, input);
}
