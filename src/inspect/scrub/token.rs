//! Replacing the parts of SASL tokens, so that the mechanism can still be recognized.

use super::names::Names;
use crate::protocol::decode::payload::SaslPart;

/// What secrets become. It is valid base64 at any position.
const FILLER: u8 = b'A';

/// Writes a part of a token to `out`, which has the same length and consists of zeros.
pub(super) fn part(part: SaslPart, bytes: &[u8], out: &mut [u8], names: &mut Names) {
    // The attributes of SCRAM begin with a letter.
    let letter = if matches!(bytes, [b'a'..=b'z', b'=', ..]) { 2 } else { 0 };
    match part {
        SaslPart::Separator | SaslPart::Scheme | SaslPart::Iterations | SaslPart::OauthAbort => {
            out.copy_from_slice(bytes);
        }
        SaslPart::BindingFlag if bytes.len() == 1 => out.copy_from_slice(bytes),
        SaslPart::AuthorizationId | SaslPart::AuthenticationId | SaslPart::Username => {
            out.copy_from_slice(bytes);
            names.name(&mut out[letter..]);
        }
        SaslPart::Extension if bytes == b"tokenauth=true" => out.copy_from_slice(bytes),
        SaslPart::Extension => {
            out.fill(FILLER);
            if let Some(separator) = bytes.iter().position(|byte| *byte == b'=') {
                out[separator] = b'=';
            }
        }
        SaslPart::OauthError => {
            let (start, end) = (br#"{"status":""#, br#""}"#);
            out.fill(FILLER);
            if out.len() >= start.len() + end.len() {
                out[..start.len()].copy_from_slice(start);
                let last = out.len() - end.len();
                out[last..].copy_from_slice(end);
            }
        }
        // The beginning is the same in all tokens of the mechanism, apart from the length.
        SaslPart::KerberosContext | SaslPart::KerberosWrapped => {
            let constant = SaslPart::kerberos_head(bytes);
            out[..constant].copy_from_slice(&bytes[..constant]);
        }
        SaslPart::Nonce
        | SaslPart::Salt
        | SaslPart::Binding
        | SaslPart::BindingFlag
        | SaslPart::Proof
        | SaslPart::Verifier
        | SaslPart::Mandatory
        | SaslPart::ServerError => {
            out.fill(FILLER);
            out[..letter].copy_from_slice(&bytes[..letter]);
            // The padding of base64 depends on the length only.
            let padding = bytes.iter().rev().take(2).take_while(|byte| **byte == b'=').count();
            let end = out.len() - padding.min(out.len() - letter);
            out[end..].fill(b'=');
        }
        SaslPart::Password
        | SaslPart::BearerToken
        | SaslPart::PlainMessage
        | SaslPart::ScramClientFirst
        | SaslPart::ScramServerFirst
        | SaslPart::ScramClientFinal
        | SaslPart::ScramServerFinal
        | SaslPart::OauthClientFirst => out.fill(FILLER),
    }
}

#[cfg(test)]
mod tests {
    use crate::inspect::scrub::Scrubber;
    use crate::protocol::decode::{Decoder, Frame};
    use crate::protocol::layout::Catalogue;
    use crate::protocol::schema::Direction;
    use crate::protocol::tree::Tree;

    #[test]
    fn tokens_are_recognized_without_their_contents() {
        let kerberos = b"\x60\x0f\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02secr";
        let wrapped = b"\x05\x04\x00\xff\0\0\0\0\0\0\0\x01secretsecret";
        let catalogue = Catalogue::embedded();
        let mut decoder = Decoder::new(&catalogue);
        for token in [
            &b"\0secretuser\0secretword"[..],
            b"n,,n=secretuser,r=c2VjcmV0,tokenauth=true",
            b"r=c2VjcmV0c2VjcmV0,s=c2VjcmV0cw==,i=4096",
            b"c=biws,r=c2VjcmV0,p=c2VjcmV0cw==",
            b"v=c2VjcmV0cw==",
            b"e=secret-error",
            b"n,,\x01auth=Bearer secretjwt\x01secret=secretvalue\x01\x01",
            br#"{"status":"secret","scope":"secret"}"#,
            kerberos,
            wrapped,
        ] {
            let frame = [&(token.len() as u32).to_be_bytes(), token].concat();
            let (mut before, mut after, mut out) = (Tree::new(), Tree::new(), Vec::new());
            decoder.token(Frame { bytes: &frame, sized: true }, Direction::Request, &mut before);
            assert!(
                Scrubber::new(b"key", &Default::default()).message(&frame, &before, &mut out),
                "{token:?}"
            );
            decoder.token(Frame { bytes: &out, sized: true }, Direction::Request, &mut after);
            assert_eq!(before.nodes, after.nodes, "{}", String::from_utf8_lossy(&out));
            let is_left = |part: &[u8]| out.windows(part.len()).any(|window| window == part);
            assert!(!is_left(b"secr") && !is_left(b"c2Vj"), "{}", String::from_utf8_lossy(&out));
        }
    }
}
