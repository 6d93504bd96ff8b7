//! The certificate that the client shows.

use std::sync::Arc;

use pkcs5::der::asn1::BitStringRef;
use pkcs5::der::{AnyRef, Decode, Encode, Tag, TagNumber};
use rustls::SignatureScheme;
use rustls::client::ResolvesClientCert;
use rustls::crypto::KeyProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::sign::{CertifiedKey, SigningKey};

use super::TlsSettings;
use super::certificate::CertificateFields;
use super::failures::explain_dates;
use super::stores::{Chain, Store, StoreRole, der_element};
use super::verifier::Intermediate;
use crate::support::escape;

const SUPPORTED_KEYS: &str = "RSA with 2048 to 4096 bits, P-256, P-384 or Ed25519";

/// The client's keys with their certificates. Most clients have none or one.
#[derive(Default, Debug)]
pub(super) struct Identities {
    /// Those that are valid now come first.
    usable: Vec<Arc<CertifiedKey>>,
    /// The reasons why the broker may not get the certificate that the user expects.
    pub warnings: Vec<String>,
}

impl Identities {
    /// Reads the certificates and keys. `trusted` completes their chains.
    pub fn new(
        settings: &TlsSettings,
        trusted: &[Intermediate],
        provider: &dyn KeyProvider,
    ) -> Result<Identities, String> {
        let open = |location| Store::open(location, StoreRole::Keystore, &settings.keystore_password);
        let store = match (&settings.certificate, &settings.key) {
            (Some(location), _) => open(location)?,
            (None, Some(_)) => {
                return Err("there is a private key, but no certificate for it (see --cert)".to_owned());
            }
            (None, None) => return Ok(Identities::default()),
        };
        let chains = store.chains()?;
        let name = store.name();
        let key_store = match (&settings.key, &settings.fallback_key) {
            (Some(location), _) => open(location)?,
            (None, _) if chains.is_empty() => {
                let warning = "the keystore has no private key, so the broker gets no client certificate";
                return Ok(Identities { usable: Vec::new(), warnings: vec![warning.to_owned()] });
            }
            (None, Some(location)) if !store.has_key() => open(location)?,
            (None, _) => store,
        };
        let keys = key_store.private_keys(settings.password_of_key())?;
        if keys.len() != chains.len() {
            return Err(format!(
                "{name}: expected as many client certificates as there are keys in {} ({}), found {}",
                key_store.name(),
                keys.len(),
                chains.len()
            ));
        }
        let mut all = Identities::default();
        let mut weakness = String::new();
        for (chain, key) in chains.into_iter().zip(keys) {
            let fields = CertificateFields::of(&chain[0]);
            let Some(signer) = signer(key, &chain[0], provider) else {
                let subject = subject(&chain[0]);
                let reason = match fields.and_then(|fields| fields.weak_key_bits) {
                    Some(bits) => {
                        weakness = format!("; {subject} has a weak key, RSA with {bits} bits");
                        format!("it is weak, RSA with {bits} bits")
                    }
                    None => format!("it is not for {SUPPORTED_KEYS}"),
                };
                all.warnings.push(format!("the key of {subject} is skipped: {reason}"));
                continue;
            };
            // rustls can compare them too, but not for X.509 version 1.
            if let (Some(fields), Some(key)) = (fields, signer.public_key())
                && !fields.has_key(key.as_ref())
            {
                return Err(format!(
                    "{name}: its first certificate cannot be used with this private key, which belongs to another \
                     certificate: {}",
                    key_store.name()
                ));
            }
            all.usable.push(Arc::new(CertifiedKey::new(with_intermediates(chain, trusted), signer)));
        }
        if all.usable.is_empty() {
            return Err(format!(
                "{}: expected the key of the certificate, for {SUPPORTED_KEYS}{weakness}. If the broker asks for no \
                 certificate, remove it from the options or from a copy of the file",
                key_store.name()
            ));
        }
        all.rank();
        // The alert of a broker does not say why it refuses a certificate.
        for certificate in &all.usable[0].cert {
            if let Some(dates) = wrong_dates(certificate) {
                all.warnings.push(format!("the client's certificate {} {dates}", subject(certificate)));
            }
        }
        Ok(all)
    }

    /// Decides between several keys that a broker can accept. Java's order is undefined, so the user is told
    /// ours.
    fn rank(&mut self) {
        // A store often keeps an expired certificate beside the renewed one.
        self.usable.sort_by_key(|identity| wrong_dates(&identity.cert[0]).is_some());
        if self.usable.len() > 1 {
            let subjects = Vec::from_iter(self.usable.iter().map(|identity| subject(&identity.cert[0])));
            self.warnings.push(format!(
                "the keystore has several keys; the first one whose CA the broker accepts is used: {}",
                subjects.join(", ")
            ));
        }
    }
}

impl ResolvesClientCert for Identities {
    /// As in Java, a certificate is chosen by the CAs that the broker names. If none fits, the first is shown
    /// anyway, so that the broker refuses it instead of treating the client as anonymous.
    fn resolve(&self, authorities: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        let has_named_issuer = |certificate: &CertificateDer<'_>| {
            CertificateFields::of(certificate).is_some_and(|fields| authorities.contains(&&fields.issuer[..]))
        };
        let fitting = self.usable.iter().find(|identity| identity.cert.iter().any(has_named_issuer));
        fitting.or(self.usable.first()).cloned()
    }

    fn has_certs(&self) -> bool {
        !self.usable.is_empty()
    }
}

/// Says when a certificate was or will be valid, unless it is valid now.
fn wrong_dates(certificate: &CertificateDer<'_>) -> Option<String> {
    explain_dates(&CertificateFields::of(certificate)?.verify_dates(UnixTime::now()).err()?)
}

fn subject(certificate: &CertificateDer<'_>) -> String {
    escape::quoted(&CertificateFields::of(certificate).map(|fields| fields.name).unwrap_or_default())
}

/// Returns `None` if the key is not supported.
fn signer(
    key: PrivateKeyDer<'static>,
    certificate: &CertificateDer<'_>,
    provider: &dyn KeyProvider,
) -> Option<Arc<dyn SigningKey>> {
    match provider.load_private_key(key.clone_key()) {
        Ok(signer) => Some(signer),
        Err(_) => provider.load_private_key(with_public_key(&key, certificate)?).ok(),
    }
}

/// Adds the certificate's public key to an `ECPrivateKey` (RFC 5915). Java leaves that out, but ring needs
/// it, and checks that it fits. The result is not a valid key if this one is of another kind, or is already
/// complete.
fn with_public_key(
    key: &PrivateKeyDer<'_>,
    certificate: &CertificateDer<'_>,
) -> Option<PrivateKeyDer<'static>> {
    let private = match key {
        PrivateKeyDer::Pkcs8(info) => {
            let parts = Vec::<AnyRef<'_>>::from_der(info.secret_pkcs8_der()).ok()?;
            let [_version, _algorithm, private, ..] = parts[..] else { return None };
            private.value()
        }
        other => other.secret_der(),
    };
    let public = CertificateFields::of(certificate)?.public_key;
    let public = BitStringRef::from_bytes(&public).ok()?.to_der().ok()?;
    let public =
        der_element(Tag::ContextSpecific { constructed: true, number: TagNumber(1) }, &public).ok()?;
    let fields = [AnyRef::from_der(private).ok()?.value(), &public].concat();
    Some(PrivateKeyDer::Sec1(der_element(Tag::Sequence, &fields).ok()?.into()))
}

/// Continues a chain with intermediate CAs from among the trusted certificates, as OpenSSL does for
/// librdkafka.
fn with_intermediates(mut chain: Chain, trusted: &[Intermediate]) -> Chain {
    while let Some(last) = chain.last().and_then(CertificateFields::of) {
        let is_next = |one: &&Intermediate| one.subject == last.issuer && !chain.contains(&one.certificate);
        match trusted.iter().find(is_next) {
            Some(next) => chain.push(next.certificate.clone()),
            None => break,
        }
    }
    chain
}
