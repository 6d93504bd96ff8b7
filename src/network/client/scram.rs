//! The client's side of SCRAM (RFC 5802), without channel binding. As in Kafka, passwords are not normalized.

use std::num::NonZeroU32;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::rand::{SecureRandom, SystemRandom};
use ring::{digest, hmac, pbkdf2};

use crate::support::escape;

/// Fewer iterations would make it easy for a false broker to guess the password (RFC 7677). Kafka allows up to
/// 16,384, and many more would take minutes.
const ITERATIONS: std::ops::RangeInclusive<u32> = 4096..=100_000;
/// The GS2 header, and the same in base64.
const HEADER: &str = "n,,";
const ENCODED_HEADER: &str = "biws";

/// The hash function of a mechanism.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Hash {
    /// SCRAM-SHA-256.
    Sha256,
    /// SCRAM-SHA-512.
    Sha512,
}

/// A login before the broker's first message.
pub struct Scram {
    hash: Hash,
    nonce: String,
    client_first_bare: String,
}

/// A login before the broker's last message.
pub struct Proof {
    /// The last message of the client.
    pub client_final: String,
    server_key: hmac::Key,
    auth_message: String,
}

impl Scram {
    /// A random nonce.
    ///
    /// # Errors
    /// If the system has no random numbers.
    pub fn nonce() -> Result<String, String> {
        let mut bytes = [0; 18];
        SystemRandom::new().fill(&mut bytes).map_err(|_| "the system could not provide random numbers")?;
        Ok(STANDARD.encode(bytes))
    }

    /// Begins a login.
    pub fn new(hash: Hash, user: &str, nonce: String) -> Scram {
        let client_first_bare = format!("n={},r={nonce}", user.replace('=', "=3D").replace(',', "=2C"));
        Scram { hash, nonce, client_first_bare }
    }

    /// States that the credentials are those of a delegation token (KIP-48).
    pub fn mark_as_token(&mut self) {
        self.client_first_bare += ",tokenauth=true";
    }

    /// The first message.
    pub fn client_first(&self) -> String {
        format!("{HEADER}{}", self.client_first_bare)
    }

    /// Answers the broker's first message.
    ///
    /// # Errors
    /// If that is not valid.
    pub fn prove(&self, password: &str, server_first: &str) -> Result<Proof, String> {
        check_refusal(server_first)?;
        let nonce = attribute(server_first, "r=").filter(|nonce| nonce.starts_with(&self.nonce));
        let salt = attribute(server_first, "s=").and_then(|salt| STANDARD.decode(salt).ok());
        let iterations = attribute(server_first, "i=").and_then(|count| count.parse::<NonZeroU32>().ok());
        let (Some(nonce), Some(salt), Some(iterations)) = (nonce, salt, iterations) else {
            return Err(
                "the broker's first SCRAM message lacks our nonce, a salt or the iterations".to_owned()
            );
        };
        if !ITERATIONS.contains(&iterations.get()) {
            let (least, most) = ITERATIONS.into_inner();
            return Err(format!("the broker asks for {iterations} iterations; expected {least} to {most}"));
        }
        let (derivation, mac) = match self.hash {
            Hash::Sha256 => (pbkdf2::PBKDF2_HMAC_SHA256, hmac::HMAC_SHA256),
            Hash::Sha512 => (pbkdf2::PBKDF2_HMAC_SHA512, hmac::HMAC_SHA512),
        };
        let sign = |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(mac, key), text.as_bytes());
        let mut salted = vec![0; mac.digest_algorithm().output_len()];
        pbkdf2::derive(derivation, iterations, &salt, password.as_bytes(), &mut salted);
        let without_proof = format!("c={ENCODED_HEADER},r={nonce}");
        let auth_message = format!("{},{server_first},{without_proof}", self.client_first_bare);
        let client_key = sign(&salted, "Client Key");
        let signature =
            sign(digest::digest(mac.digest_algorithm(), client_key.as_ref()).as_ref(), &auth_message);
        let proof =
            Vec::from_iter(client_key.as_ref().iter().zip(signature.as_ref()).map(|(key, own)| key ^ own));
        Ok(Proof {
            client_final: format!("{without_proof},p={}", STANDARD.encode(proof)),
            server_key: hmac::Key::new(mac, sign(&salted, "Server Key").as_ref()),
            auth_message,
        })
    }
}

impl Proof {
    /// Checks the broker's last message.
    ///
    /// # Errors
    /// If it does not prove that the broker knows the password.
    pub fn verify(&self, server_final: &str) -> Result<(), String> {
        check_refusal(server_final)?;
        let signature = attribute(server_final, "v=").and_then(|text| STANDARD.decode(text).ok());
        hmac::verify(&self.server_key, self.auth_message.as_bytes(), &signature.unwrap_or_default())
            .map_err(|_| "the broker did not prove that it knows the password".to_owned())
    }
}

/// Fails for an error, and for a mandatory extension, of which RFC 5802 defines none.
fn check_refusal(message: &str) -> Result<(), String> {
    if let Some(reason) = attribute(message, "e=") {
        return Err(format!("the broker rejected the authentication: {}", escape::line(reason)));
    }
    match attribute(message, "m=") {
        Some(_) => Err("the broker requires an unknown extension of SCRAM".to_owned()),
        None => Ok(()),
    }
}

fn attribute<'m>(message: &'m str, prefix: &str) -> Option<&'m str> {
    message.split(',').find_map(|part| part.strip_prefix(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The values are those of RFC 7677, section 3.
    #[test]
    fn both_sides_prove_that_they_know_the_password() {
        const NONCE: &str = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        let scram = Scram::new(Hash::Sha256, "user", NONCE[..20].to_owned());
        assert_eq!(scram.client_first(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
        let first =
            |nonce: &str, iterations: u32| format!("r={nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i={iterations}");
        let proof = scram.prove("pencil", &first(NONCE, 4096)).unwrap();
        assert_eq!(
            proof.client_final,
            format!("c=biws,r={NONCE},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
        );
        assert!(proof.verify("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=").is_ok());
        for wrong in ["v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", "v=", "e=other-error"] {
            assert!(proof.verify(wrong).is_err());
        }
        assert!(proof.verify("e=invalid-proof\x1b").unwrap_err().contains("invalid-proof\\"));
        let extended = format!("m=more,{}", first(NONCE, 4096));
        for wrong in [first(&NONCE[1..], 4096), first(NONCE, 1), first(NONCE, u32::MAX), extended] {
            assert!(scram.prove("pencil", &wrong).is_err());
        }
        assert_eq!(Scram::new(Hash::Sha512, "a=b,c", "x".into()).client_first(), "n,,n=a=3Db=2Cc,r=x");
    }
}
