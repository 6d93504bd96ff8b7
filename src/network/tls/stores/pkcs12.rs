//! PKCS #12 stores (RFC 7292), and encrypted keys, which are what such a store has inside.

use p12_keystore::error::Error;
use p12_keystore::{KeyStore, KeyStoreEntry, Pkcs12Archive, Pkcs12ImportPolicy};
use pkcs5::der::{self, AnyRef, Decode, Encode, Tag, TagNumber};
use pkcs5::{EncryptionScheme, ObjectIdentifier};

use super::{Conversion, Fault, Key, StoreEntry, der_element};

const VERSION: u8 = 3;
const DATA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.7.1");
const SHROUDED_KEY_BAG: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.12.10.1.2");

/// Whether the bytes begin with a sequence, and that with the version.
pub(super) fn is_pfx(bytes: &[u8]) -> bool {
    let [0x30, length, rest @ ..] = bytes else { return false };
    let more_digits = usize::from(length.saturating_sub(0x80));
    matches!(rest.get(more_digits..), Some([0x02, 1, VERSION, ..]))
}

/// The keys with their chains, and the certificates that Java has marked as trusted.
pub(super) fn entries(bytes: &[u8], password: Option<&str>) -> Result<Vec<StoreEntry>, Fault> {
    let read = |bytes: &[u8]| {
        KeyStore::from_pkcs12(bytes, password.unwrap_or_default(), Pkcs12ImportPolicy::Relaxed)
    };
    let store = match read(bytes) {
        // Without a password, Java reads a store unchecked if it is not encrypted.
        Err(error @ Error::MacError(_)) if password.is_none() => {
            without_mac(bytes).ok().and_then(|bytes| read(&bytes).ok()).ok_or(error)
        }
        store => store,
    };
    let store = store.map_err(|error| match error {
        Error::MacError(_) => Fault::StorePassword { is_given: password.is_some() },
        _ if is_undecryptable(&error) && password.is_none() => Fault::StorePassword { is_given: false },
        _ if is_undecryptable(&error) => Fault::Invalid(
            "the password does not decrypt all of it; in PKCS #12, a key must have the password of its store"
                .to_owned(),
        ),
        // Its text is the debug output of a parser.
        Error::X509Error(_) => Fault::Invalid("a certificate in it is malformed".to_owned()),
        _ => Fault::Convertible(
            format!("cannot read this PKCS #12 store ({error})"),
            Conversion::OpensslPkcs12,
        ),
    })?;
    let mut entries = Vec::new();
    for (_alias, entry) in store.entries() {
        let (certificates, key) = match entry {
            KeyStoreEntry::PrivateKeyChain(own) => {
                (own.certs(), Some(Key::Plain(own.key().as_der().to_vec())))
            }
            KeyStoreEntry::Certificate(trusted) => (std::slice::from_ref(trusted), None),
            KeyStoreEntry::Secret(_) => continue,
        };
        let chain = certificates.iter().map(|certificate| certificate.as_der().to_vec().into()).collect();
        entries.push(StoreEntry { chain, key });
    }
    Ok(entries)
}

/// Decrypts an `EncryptedPrivateKeyInfo`. It is read as a store with one key, since only the library for
/// stores has PBE-SHA1-3DES, which is common in Kafka's PEM files, and limits the work of deriving a key.
pub(super) fn decrypt_key(encrypted: &[u8], password: Option<&str>) -> Result<Vec<u8>, Fault> {
    if has_zero_cost(encrypted).unwrap_or(false) {
        return Err(Fault::Invalid("the key is damaged: its cost for scrypt is 0".to_owned()));
    }
    let store = store_with(encrypted).map_err(Error::from);
    let archive = store.and_then(|store| Pkcs12Archive::from_pkcs12(&store, password.unwrap_or_default()));
    match archive.and_then(|mut archive| archive.keys.pop().ok_or(Error::InvalidData)) {
        Ok(bag) => Ok(bag.key.as_der().to_vec()),
        Err(error) if is_undecryptable(&error) => Err(Fault::KeyPassword { is_given: password.is_some() }),
        Err(error) => {
            Err(Fault::Convertible(format!("cannot decrypt the key ({error})"), Conversion::OpensslKey))
        }
    }
}

/// Whether an error is what a wrong password leads to: wrong padding, or else bytes that are no key.
fn is_undecryptable(error: &Error) -> bool {
    match error {
        Error::UnpadError | Error::InvalidPrivateKey => true,
        Error::Pkcs5Error(text) => *text == pkcs5::Error::DecryptFailed.to_string(),
        _ => false,
    }
}

/// Whether a key is derived with scrypt and N=0, for which `pkcs5` 0.8 panics.
fn has_zero_cost(encrypted_key: &[u8]) -> Option<bool> {
    let parts = Vec::<AnyRef<'_>>::from_der(encrypted_key).ok()?;
    let scheme = parts.first()?.decode_as::<EncryptionScheme>().ok()?;
    Some(scheme.pbes2()?.kdf.scrypt()?.cost_parameter == 0)
}

/// The same PFX without its last field, the MAC.
fn without_mac(pfx: &[u8]) -> der::Result<Vec<u8>> {
    let mut fields = Vec::<AnyRef<'_>>::from_der(pfx)?;
    fields.pop();
    fields.to_der()
}

/// A PFX without a MAC, whose only bag has this key.
fn store_with(encrypted_key: &[u8]) -> der::Result<Vec<u8>> {
    let bag = typed(SHROUDED_KEY_BAG, encrypted_key)?;
    let safe = data_with_sequence(&bag)?;
    let authenticated_safe = data_with_sequence(&safe)?;
    der_element(Tag::Sequence, &[VERSION.to_der()?, authenticated_safe].concat())
}

/// A `ContentInfo` of the type `data`, whose bytes are a sequence with one item.
fn data_with_sequence(item: &[u8]) -> der::Result<Vec<u8>> {
    typed(DATA, &der_element(Tag::OctetString, &der_element(Tag::Sequence, item)?)?)
}

/// A `ContentInfo` or a `SafeBag`, which have the same form.
fn typed(kind: ObjectIdentifier, value: &[u8]) -> der::Result<Vec<u8>> {
    let explicit = Tag::ContextSpecific { constructed: true, number: TagNumber(0) };
    der_element(Tag::Sequence, &[kind.to_der()?, der_element(explicit, value)?].concat())
}
