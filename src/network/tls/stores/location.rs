//! Where certificates and keys come from.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use crate::support::{escape, text_file};

/// The maximum size of a file of certificates, in bytes.
const MAX_STORE: u64 = 16 << 20;

/// The place of certificates or a key. It has no `Debug`, so that a key cannot end up in a message.
#[derive(Clone)]
pub enum StoreLocation {
    /// A file, or a directory of certificates.
    File(PathBuf),
    /// The value of a setting.
    Inline {
        /// The name of the setting.
        setting: &'static str,
        /// Text in the PEM format.
        text: String,
    },
}

impl StoreLocation {
    /// The file, if it is one.
    pub fn path(&self) -> Option<&Path> {
        match self {
            StoreLocation::File(path) => Some(path),
            StoreLocation::Inline { .. } => None,
        }
    }

    pub(super) fn name(&self) -> String {
        match self {
            StoreLocation::File(path) => escape::file_name(path),
            StoreLocation::Inline { setting, .. } => (*setting).to_owned(),
        }
    }

    pub(super) fn read(&self) -> Result<Vec<u8>, String> {
        let bytes = match self {
            StoreLocation::File(path) if path.is_dir() => read_directory(path),
            StoreLocation::File(path) => text_file::read_bytes(path, MAX_STORE),
            StoreLocation::Inline { text, .. } => Ok(text.clone().into_bytes()),
        };
        bytes.map_err(|error| format!("{}: {error}", self.name()))
    }
}

/// Joins the files with a name such as `0a1b2c3d.0`. OpenSSL ignores the others too, which can be
/// certificates of clients.
fn read_directory(directory: &Path) -> io::Result<Vec<u8>> {
    let mut joined = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        let name = path.file_name().and_then(|name| name.to_str()).and_then(|name| name.split_once('.'));
        let is_hashed = name.is_some_and(|(hash, number)| {
            hash.len() == 8 && u32::from_str_radix(hash, 16).is_ok() && number.parse::<u32>().is_ok()
        });
        // A link stays behind when its certificate is removed.
        if is_hashed && path.is_file() {
            joined.extend(text_file::read_bytes(&path, MAX_STORE)?);
        }
    }
    if joined.is_empty() {
        return Err(io::Error::other("expected certificates under the names that openssl rehash gives them"));
    }
    Ok(joined)
}
