//! Why a broker has not answered. It never says so itself.

use super::{Target, is_malformed, login};
use crate::inspect::diagnostics::malformed_texts;
use crate::protocol::api_keys::{API_VERSIONS, SASL_HANDSHAKE};
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::tree::Tree;

/// The default of `socket.request.max.bytes`.
const MAX_REQUEST: i32 = 100 << 20;

/// The reason why a broker has closed the connection after a request; `None` if it is unknown. The broker is asked
/// on another connection for its versions, and whether it needs a login.
pub fn cause_of_close(target: &Target<'_>, request: &[u8]) -> Option<String> {
    let (frame, mut tree, mut decoder) =
        (Frame::split(request).0, Tree::new(), Decoder::new(target.catalogue));
    decoder.limits.rules = true;
    let heading = decoder.request(frame, &mut tree);
    if let Some(size) = frame.size().filter(|size| *size > MAX_REQUEST) {
        return Some(format!("the size {size} exceeds the default of socket.request.max.bytes"));
    }
    let mut probe = target.dial().ok();
    let versions = probe.as_mut().and_then(|probe| probe.versions().ok());
    if let (Some(versions), Some(key), Some(version)) = (&versions, heading.api_key, heading.api_version) {
        let api = target.catalogue.api_name(key);
        match versions.get(&key) {
            None => return Some(format!("this listener does not offer {api}")),
            Some(offered) if !offered.contains(version) && key != API_VERSIONS => {
                let (low, high) = (offered.low(), offered.high());
                return Some(format!("it supports {api} v{low} to v{high}, not v{version}"));
            }
            Some(_) => {}
        }
    }
    // Without a response, a close is the only way to refuse records, whatever is wrong with them.
    let mut violations = tree.violations().map(|(_, violation)| violation);
    if let Some(found) = violations.find(|found| !heading.answered || found.outcome.contains("closes")) {
        return Some(format!("{}, but it has {} [{}]", found.rule.requires, found.found, found.rule.id));
    }
    if let Some(text) = malformed_texts(&tree).first().filter(|_| is_malformed(&tree)) {
        return Some(format!("the request is malformed: {text}"));
    }
    let is_before_login =
        target.login.is_none() && !matches!(heading.api_key, Some(API_VERSIONS | SASL_HANDSHAKE));
    if let Some(mechanisms) =
        probe.as_mut().filter(|_| is_before_login && versions.is_some()).and_then(login::required)
    {
        return Some(format!(
            "the listener requires SASL authentication with {mechanisms} (see --command-config)"
        ));
    }
    match versions {
        None => Some("it does not answer ApiVersions either".to_owned()),
        Some(_) => {
            (!heading.answered).then(|| "with acks=0, that is how a broker rejects records".to_owned())
        }
    }
}

/// The reason why a broker still waits, if the request shows one.
pub fn cause_of_silence(request: &[u8]) -> Option<String> {
    let Some(size) = Frame::split(request).0.size() else {
        return Some("it is waiting for the four bytes of the size field".to_owned());
    };
    let sent = request.len() - 4;
    (i64::from(size) > sent as i64).then(|| {
        format!("the size field says {size}, but only {sent} bytes follow, so it is waiting for more")
    })
}
