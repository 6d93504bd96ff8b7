//! Certificates and keys in the PEM format (RFC 7468).

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::Regex;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::support::{escape, text_file};

/// The maximum size of a file of certificates, in bytes.
const MAX_PEM: u64 = 16 << 20;

/// Where certificates or a key are. It has no `Debug`, so that a key cannot end up in a message.
#[derive(Clone)]
pub enum Pem {
    /// A file. Certificates can also be in the files of a directory.
    File(PathBuf),
    /// The value of a setting.
    Inline {
        /// The name of the setting.
        setting: &'static str,
        /// The text, whose line breaks can be missing.
        text: String,
    },
}

impl Pem {
    pub(super) fn name(&self) -> String {
        match self {
            Pem::File(path) => escape::file_name(path),
            Pem::Inline { setting, .. } => (*setting).to_owned(),
        }
    }

    /// Whether it can be read, and is in this format.
    pub(crate) fn is_text(&self) -> bool {
        self.text().is_ok_and(|text| text.contains("-----BEGIN"))
    }

    fn text(&self) -> Result<String, String> {
        static BOUNDARY: LazyLock<Regex> =
            LazyLock::new(|| Regex::new("-----(BEGIN|END) [A-Z0-9 ]+-----").expect("the tests use it"));
        match self {
            Pem::File(path) => {
                text_file::read(path, MAX_PEM).map_err(|error| format!("{}: {error}", self.name()))
            }
            Pem::Inline { text, .. } => Ok(BOUNDARY.replace_all(text, "\n$0\n").into_owned()),
        }
    }

    pub(super) fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        let all = match self {
            Pem::File(path) if path.is_dir() => {
                in_directory(path).map_err(|error| format!("{}: {error}", self.name()))?
            }
            _ => {
                let all: Result<_, _> = CertificateDer::pem_slice_iter(self.text()?.as_bytes()).collect();
                all.unwrap_or_default()
            }
        };
        if all.is_empty() {
            let hint = match self {
                Pem::File(path) if path.is_dir() => ", under the names that openssl rehash gives them",
                Pem::File(_) => "; keytool -list -rfc prints those of a Java store",
                Pem::Inline { .. } => "",
            };
            return Err(format!("{}: expected certificates in the PEM format{hint}", self.name()));
        }
        Ok(all)
    }

    pub(super) fn private_key(&self) -> Result<PrivateKeyDer<'static>, String> {
        let (name, text) = (self.name(), self.text()?);
        if text.contains("BEGIN ENCRYPTED") || text.contains("4,ENCRYPTED") {
            let file = if let Pem::File(path) = self { argument(path) } else { "FILE".into() };
            return Err(format!(
                "{name}: an encrypted key cannot be read; run `openssl pkey -in {file} -out kdissect.key`, which writes it \
                 unencrypted, and add --key kdissect.key with --cert and the file of the certificate"
            ));
        }
        // The error of the parser can quote a line of the key.
        PrivateKeyDer::from_pem_slice(text.as_bytes())
            .map_err(|_| format!("{name}: expected an unencrypted private key in the PEM format (see --key)"))
    }
}

/// As in OpenSSL, only files with a name such as `0a1b2c3d.0` count. Others can be certificates of clients.
fn in_directory(path: &Path) -> std::io::Result<Vec<CertificateDer<'static>>> {
    let mut all = Vec::new();
    for entry in fs::read_dir(path)? {
        let path = entry?.path();
        let name = path.file_name().and_then(|name| name.to_str()).and_then(|name| name.split_once('.'));
        let is_hashed = name.is_some_and(|(hash, number)| {
            hash.len() == 8 && u32::from_str_radix(hash, 16).is_ok() && number.parse::<u32>().is_ok()
        });
        if is_hashed {
            all.extend(Pem::File(path).certificates().unwrap_or_default());
        }
    }
    Ok(all)
}

/// A path for a suggested command, or `FILE` if a shell or the program would interpret it.
pub fn argument(path: &Path) -> String {
    let is_plain = |text: &&str| {
        !text.starts_with('-')
            && text.chars().all(|letter| letter.is_alphanumeric() || "/._-".contains(letter))
    };
    path.to_str().filter(is_plain).unwrap_or("FILE").to_owned()
}
