//! The licenses of the code in the WebAssembly module, which must be published with it.
//!
//! `web/build.sh` appends them to the module as a custom section, so they also reach a site through `--wasm`.

use crate::protocol::codec::primitive::uvarint;

/// The file of the site.
pub const FILE: &str = "licenses.txt";

/// The magic number and the version, before the first section.
const HEADER: &[u8] = b"\0asm\x01\0\0\0";
const CUSTOM_SECTION: u8 = 0;
/// The name of the section, after its length.
const NAME: &[u8] = b"\x08licenses";

/// Removes the licenses from a module and returns them, so that a browser does not load them with the playground.
pub fn take(module: &mut Vec<u8>) -> Option<String> {
    let mut sections = module.strip_prefix(HEADER)?;
    loop {
        let (id, rest) = sections.split_first()?;
        // WebAssembly encodes sizes as Kafka does.
        let (rest, size) = uvarint(rest).ok()?;
        let (content, rest) = rest.split_at_checked(size as usize)?;
        if *id == CUSTOM_SECTION
            && let Some(text) = content.strip_prefix(NAME)
        {
            let text = String::from_utf8_lossy(text).into_owned();
            let section = module.len() - sections.len()..module.len() - rest.len();
            module.drain(section);
            return Some(text);
        }
        sections = rest;
    }
}
