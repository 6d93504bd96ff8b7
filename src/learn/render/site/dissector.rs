//! The page that dissects bytes in the browser, with the library as a WebAssembly module.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::frame::Frame;

/// The script of the page.
pub const SCRIPT: &str = include_str!("dissector.js");
/// The functions that call the module, which the playground uses too.
const LOADER: &str = include_str!("dissector_module.js");

/// Returns the page.
pub fn page() -> String {
    let about = "Dissects Kafka messages, packet captures and log segments in the browser";
    Frame { title: "Dissect", about, root: "" }
        .around(&maud::PreEscaped(include_str!("dissector.html").to_owned()))
}

/// Returns the script with the module. Browsers do not load a module from a directory, so it is part of the
/// script.
pub fn module(module: &[u8]) -> String {
    format!("{LOADER}start(\"{}\");\n", STANDARD.encode(module))
}
