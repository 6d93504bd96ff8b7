//! Brokers with TLS, and properties files for them. `certificates/make.sh` makes the certificates.

use std::io::Read;
use std::sync::Arc;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::sign::{CertifiedKey, Signer, SigningKey, SingleCertAndKey};
use rustls::{
    RootCertStore, ServerConfig, ServerConnection, SignatureAlgorithm, SignatureScheme, StreamOwned,
};

use super::peer::{broker, cluster, serve};
use crate::common::program::{Ran, Run, kdissect};

pub const FOLDER: &str = "tests/network/certificates";
pub const CA: &str = "tests/network/certificates/ca.pem";
pub const BROKER: &str = "tests/network/certificates/broker.pem";
pub const CLIENT: &str = "tests/network/certificates/client.pem";
pub const SELF_SIGNED: &str = "tests/network/certificates/self_signed.pem";

pub type Stream = StreamOwned<ServerConnection, std::net::TcpStream>;

pub fn fixture(name: &str) -> String {
    format!("{FOLDER}/{name}")
}

/// Stands in for a key on the curve P-521, with which ring cannot sign. Its signatures are invalid.
#[derive(Debug)]
struct P521;

impl SigningKey for P521 {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        if offered.contains(&self.scheme()) { Some(Box::new(P521)) } else { None }
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for P521 {
    fn sign(&self, _: &[u8]) -> Result<Vec<u8>, rustls::Error> {
        Ok(vec![1; 139])
    }

    fn scheme(&self) -> SignatureScheme {
        SignatureScheme::ECDSA_NISTP521_SHA512
    }
}

/// Starts a broker with the key and the certificates in a file. Returns its port.
pub fn tls_broker(
    file: &str,
    wants_certificate: bool,
    script: impl Fn(Stream, u16) + Send + Sync + 'static,
) -> u16 {
    #[allow(deprecated, reason = "the program uses it too")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(CA).unwrap()).unwrap();
    let verifier = if wants_certificate {
        WebPkiClientVerifier::builder_with_provider(roots.into(), Arc::clone(&provider)).build().unwrap()
    } else {
        WebPkiClientVerifier::no_client_auth()
    };
    let chain = CertificateDer::pem_file_iter(file).unwrap().map(Result::unwrap).collect();
    let key = if file.ends_with("p521.pem") {
        Arc::new(P521)
    } else {
        provider.key_provider.load_private_key(PrivateKeyDer::from_pem_file(file).unwrap()).unwrap()
    };
    let own = Arc::new(SingleCertAndKey::from(CertifiedKey::new(chain, key)));
    let builder =
        ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let config = Arc::new(builder.with_client_cert_verifier(verifier).with_cert_resolver(own));
    broker(move |stream, port| {
        script(StreamOwned::new(ServerConnection::new(Arc::clone(&config)).unwrap(), stream), port)
    })
}

/// The script of a broker that answers Metadata.
pub fn describe(mut stream: Stream, port: u16) {
    serve(&mut stream, |_| Some(cluster("localhost", &[port])));
    // A close with unread bytes would be a reset, which can overtake an alert.
    _ = stream.sock.read_to_end(&mut Vec::new());
}

/// Writes a properties file for a broker with TLS.
pub fn properties(broker: &str, settings: &str) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, format!("bootstrap.servers={broker}\nsecurity.protocol=SSL\n{settings}")).unwrap();
    file
}

/// The command that asks for Metadata with a properties file.
pub fn send_with(file: &tempfile::NamedTempFile) -> std::process::Command {
    let mut command = kdissect(["send", "--api", "Metadata", "--api-version", "9", "-F"]);
    command.arg(file.path());
    command
}

/// Asks a broker for Metadata with some settings.
pub fn send(broker: &str, settings: &str) -> Ran {
    send_with(&properties(broker, settings)).run()
}

/// Text in the PEM format as the value of a setting, in the way of Kafka's documentation.
pub fn inline(text: &str) -> String {
    text.trim().replace('\n', " \\\n  ")
}

pub fn read(file: &str) -> String {
    std::fs::read_to_string(file).unwrap()
}

/// The certificates of a PEM file that begins with a key.
pub fn certificates_of(file: &str) -> String {
    let text = read(file);
    text[text.find("-----BEGIN CERTIFICATE").unwrap()..].to_owned()
}
