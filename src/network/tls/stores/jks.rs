//! JKS, the format of Java's stores before Java 9: a header, entries, and a digest of these with the
//! password.
//!
//! It is read without a library. The only one that decrypts keys, `jks` 0.3, builds a second set of macro and
//! hash crates, allocates whatever a damaged count claims, and lacks passwords beyond Latin-1.

use nom::bytes::complete::tag;
use nom::combinator::{consumed, fail};
use nom::multi::{length_count, length_data};
use nom::number::complete::{be_u16, be_u32, be_u64};
use nom::sequence::preceded;
use nom::{IResult, Parser};
use pkcs5::der::{AnyRef, Decode};
use rustls::pki_types::CertificateDer;
use sha1::{Digest, Sha1};

use super::{Fault, Key, StoreEntry};

pub(super) const MAGIC: &[u8] = b"\xfe\xed\xfe\xed";
/// The first bytes of a related format, whose keys have another cipher.
pub(super) const JCEKS_MAGIC: &[u8] = b"\xce\xce\xce\xce";
const VERSION: &[u8] = &2_u32.to_be_bytes();
const PRIVATE_KEY: u32 = 1;
const TRUSTED_CERTIFICATE: u32 = 2;
/// The bytes between the password and the content in the digest of a store.
const DIGEST_PHRASE: &[u8] = b"Mighty Aphrodite";
/// The length of a SHA-1 digest, and of the salt of a key.
const DIGEST_LENGTH: usize = 20;

/// Reads the entries. Certificates are not encrypted, so without a password they are read unchecked, as in
/// Java.
pub(super) fn entries(bytes: &[u8], password: Option<&str>) -> Result<Vec<StoreEntry>, Fault> {
    let damaged = |rest: &[u8], expected: &str| {
        let offset = bytes.len() - rest.len();
        Fault::Invalid(format!("this JKS store is damaged: expected {expected} at byte {offset}"))
    };
    let content = preceded((tag(MAGIC), tag(VERSION)), length_count(be_u32, entry));
    let (rest, (content, entries)) = consumed(content).parse(bytes).map_err(|error| match error {
        nom::Err::Error(error) | nom::Err::Failure(error) => damaged(error.input, "the rest of its entries"),
        // nom reports a length that exceeds the input in this way.
        nom::Err::Incomplete(_) => damaged(&[], "the rest of its entries"),
    })?;
    let stored = rest.get(..DIGEST_LENGTH).ok_or_else(|| damaged(rest, "a digest"))?;
    if password.is_some_and(|password| digest(password, &[DIGEST_PHRASE, content]) != stored) {
        return Err(Fault::StorePassword { is_given: true });
    }
    Ok(entries)
}

/// Decrypts an `EncryptedPrivateKeyInfo` whose data is a salt, the encrypted key, and a digest of the key.
pub(super) fn decrypt_key(encrypted: &[u8], password: Option<&str>) -> Result<Vec<u8>, Fault> {
    let damaged = || Fault::Invalid("the key in this JKS store is damaged".to_owned());
    let parts = Vec::<AnyRef<'_>>::from_der(encrypted).map_err(|_| damaged())?;
    let [_algorithm, data] = parts[..] else { return Err(damaged()) };
    let (salt, rest) = data.value().split_first_chunk::<DIGEST_LENGTH>().ok_or_else(damaged)?;
    let (key, stored) = rest.split_last_chunk::<DIGEST_LENGTH>().ok_or_else(damaged)?;
    let text = password.unwrap_or_default();
    let mut key = key.to_vec();
    // Each block of the key stream is the digest of the one before it.
    let mut stream = *salt;
    for block in key.chunks_mut(DIGEST_LENGTH) {
        stream = digest(text, &[&stream]);
        for (byte, mask) in block.iter_mut().zip(stream) {
            *byte ^= mask;
        }
    }
    if digest(text, &[&key]) != *stored {
        return Err(Fault::KeyPassword { is_given: password.is_some() });
    }
    Ok(key)
}

fn entry(bytes: &[u8]) -> IResult<&[u8], StoreEntry> {
    let (rest, (kind, _alias, _created)) = (be_u32, length_data(be_u16), be_u64).parse(bytes)?;
    match kind {
        PRIVATE_KEY => {
            let (rest, (key, chain)) =
                (length_data(be_u32), length_count(be_u32, certificate)).parse(rest)?;
            Ok((rest, StoreEntry { chain, key: Some(Key::Jks(key.to_vec())) }))
        }
        TRUSTED_CERTIFICATE => {
            let (rest, trusted) = certificate(rest)?;
            Ok((rest, StoreEntry { chain: vec![trusted], key: None }))
        }
        _ => fail().parse(bytes),
    }
}

fn certificate(bytes: &[u8]) -> IResult<&[u8], CertificateDer<'static>> {
    let (rest, (_type_name, encoded)) = (length_data(be_u16), length_data(be_u32)).parse(bytes)?;
    Ok((rest, encoded.to_vec().into()))
}

/// The SHA-1 of the password in UTF-16, followed by other bytes.
fn digest(password: &str, parts: &[&[u8]]) -> [u8; DIGEST_LENGTH] {
    let mut hash = Sha1::new();
    for unit in password.encode_utf16() {
        hash.update(unit.to_be_bytes());
    }
    for part in parts {
        hash.update(part);
    }
    hash.finalize().into()
}
