//! Logging in with SASL: a handshake, then the tokens of PLAIN (RFC 4616) or SCRAM.

use super::scram::{Hash, Scram};
use super::{Answer, Client};
use crate::protocol::api_keys::{SASL_AUTHENTICATE, SASL_HANDSHAKE};
use crate::support::escape;

const UNSUPPORTED_SASL_MECHANISM: i64 = 33;
const ILLEGAL_SASL_STATE: i64 = 34;

/// Credentials. It has no `Debug`, so that the password cannot end up in a message.
#[derive(Clone)]
pub struct Login {
    /// How they are presented.
    pub mechanism: Mechanism,
    /// The name of the user.
    pub user: String,
    /// The password.
    pub password: String,
    /// Whether they are the id and the HMAC of a delegation token.
    pub is_token: bool,
}

/// A SASL mechanism.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mechanism {
    /// The password itself is sent.
    Plain,
    /// Both sides prove that they know it.
    Scram(Hash),
}

impl Mechanism {
    const ALL: [Mechanism; 3] =
        [Mechanism::Plain, Mechanism::Scram(Hash::Sha256), Mechanism::Scram(Hash::Sha512)];

    /// The mechanism with a name, in any case.
    pub fn named(name: &str) -> Option<Mechanism> {
        Mechanism::ALL.into_iter().find(|mechanism| mechanism.name().eq_ignore_ascii_case(name))
    }

    fn name(self) -> &'static str {
        match self {
            Mechanism::Plain => "PLAIN",
            Mechanism::Scram(Hash::Sha256) => "SCRAM-SHA-256",
            Mechanism::Scram(Hash::Sha512) => "SCRAM-SHA-512",
        }
    }
}

impl Login {
    pub(super) fn perform(&self, client: &mut Client<'_>) -> Result<(), String> {
        let name = self.mechanism.name();
        let answer = handshake(client, name)?;
        match answer.code() {
            UNSUPPORTED_SASL_MECHANISM => {
                return Err(format!("the broker offers {}, not {name}", offered(&answer)));
            }
            ILLEGAL_SASL_STATE => return Err("the listener does not use SASL".to_owned()),
            _ => answer.check()?,
        }
        let mut authenticate = |token: String| {
            let answer = client.ask(SASL_AUTHENTICATE, 0, &[("AuthBytes", token.into())])?;
            // A broker can quote the token.
            answer.check().map_err(|reason| self.without_password(&reason))?;
            Ok::<_, String>(
                String::from_utf8_lossy(answer.content("AuthBytes").unwrap_or_default()).into_owned(),
            )
        };
        let Mechanism::Scram(hash) = self.mechanism else {
            return authenticate(format!("\0{}\0{}", self.user, self.password)).map(drop);
        };
        let mut scram = Scram::new(hash, &self.user, Scram::nonce()?);
        if self.is_token {
            scram.mark_as_token();
        }
        let proof = scram.prove(&self.password, &authenticate(scram.client_first())?)?;
        proof.verify(&authenticate(proof.client_final.clone())?)
    }

    fn without_password(&self, text: &str) -> String {
        match &*escape::line(&self.password) {
            "" => text.to_owned(),
            password => text.replace(password, "(hidden)"),
        }
    }
}

/// The mechanisms of a listener that needs a login. It names them when it is asked for one that does not exist.
pub(super) fn required(client: &mut Client<'_>) -> Option<String> {
    handshake(client, "")
        .ok()
        .filter(|answer| answer.code() == UNSUPPORTED_SASL_MECHANISM)
        .map(|answer| offered(&answer))
}

fn handshake(client: &mut Client<'_>, mechanism: &str) -> Result<Answer, String> {
    client.ask(SASL_HANDSHAKE, 1, &[("Mechanism", mechanism.into())])
}

fn offered(answer: &Answer) -> String {
    /// Brokers have a handful.
    const MAX: usize = 20;
    let names = (0..MAX).map_while(|place| answer.content(&format!("Mechanisms[{place}]")));
    let names = Vec::from_iter(names.map(String::from_utf8_lossy)).join(", ");
    if names.is_empty() { "no mechanism".to_owned() } else { escape::line(&names).into_owned() }
}
