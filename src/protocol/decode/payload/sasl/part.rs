//! The messages of all mechanisms and their parts.

use crate::protocol::layout::Field;

macro_rules! parts {
    ($($name:ident = $label:literal, $type_name:literal, $about:literal $(, $secret:ident)?;)*) => {
        /// A message of a mechanism, or a part of one.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        #[repr(u16)]
        pub enum Part {
            $($name),*
        }

        impl Part {
            /// All parts. The fields have the same order.
            pub const ALL: &[Part] = &[$(Part::$name),*];

            /// Whether it is secret.
            pub fn is_secret(self) -> bool {
                match self {
                    $(Part::$name => !stringify!($($secret)?).is_empty()),*
                }
            }
        }

        /// The fields of all parts, in the order of [`Part`].
        pub fn fields() -> Vec<Field> {
            vec![$(Field::new($label.into(), $type_name.into(), $about.into())),*]
        }
    };
}

// Name, type and doc. The names are those of the RFCs.
parts! {
    PlainMessage = "token", "PLAIN message", "user name and password in plain text; secure only over TLS";
    ScramClientFirst = "token", "SCRAM client-first-message", "identity that the client claims";
    ScramServerFirst = "token", "SCRAM server-first-message", "what the client needs for its proof";
    ScramClientFinal = "token", "SCRAM client-final-message", "proves that the client knows the password";
    ScramServerFinal = "token", "SCRAM server-final-message", "proves that the server knows the user, or rejects the \
        client";
    OauthClientFirst = "token", "OAUTHBEARER client message", "a token issued by an authorization server";
    OauthError = "token", "OAUTHBEARER server error", "reason why the server rejects the token, as JSON";
    OauthAbort = "token", "OAUTHBEARER client answer", "client's acknowledgement of the error";
    KerberosContext = "token", "GSSAPI context token", "a Kerberos message, most of which is encrypted", secret;
    KerberosWrapped = "token", "GSSAPI wrapped token", "protected by Kerberos; negotiates a security layer", secret;
    Separator = "separator", "", "";
    BindingFlag = "gs2-cbind-flag", "string", "channel binding: n none, y none offered, p=NAME the one in use";
    AuthorizationId = "authzid", "string", "identity to act as, if different from the user";
    AuthenticationId = "authcid", "string", "name of the user";
    Password = "passwd", "string", "password of the user", secret;
    Mandatory = "reserved-mext", "string", "an extension that must be understood";
    Username = "username", "string", "name of the user, or id of a delegation token";
    Nonce = "nonce", "string", "random text of the client, followed by the server's once it has answered";
    Salt = "salt", "string", "what the password is hashed with, as base64";
    Iterations = "iteration-count", "string", "number of times that the password is hashed";
    Binding = "channel-binding", "string", "header of the first message, repeated as base64";
    Proof = "proof", "string", "derived from the hashed password and all previous messages, as base64", secret;
    Verifier = "verifier", "string", "the server's signature of all previous messages, as base64", secret;
    ServerError = "server-error", "string", "reason why the server rejects the client";
    Extension = "extension", "string", "key and value; tokenauth=true means a delegation token";
    Scheme = "auth", "string", "type of the token";
    BearerToken = "token", "string", "grants access to anyone who has it", secret;
}
