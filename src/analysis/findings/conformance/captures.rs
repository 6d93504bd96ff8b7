//! The messages of captures, and the violations of the rules of their conversations.

use super::Conformance;
use super::faults::{FaultDetail, FaultPlace, FaultSender};
use super::kinds;
use super::trees::is_plain;
use crate::analysis::cluster::ClientKey;
use crate::capture::{CaptureNote, Identity, Message, Side};
use crate::input::frames::Identified;
use crate::protocol::schema::Direction;

impl Conformance<'_> {
    /// Adds a message. Unless it `matches_filter`, its faults can explain findings, but do not make the input malformed.
    pub(in crate::analysis::findings) fn message(
        &mut self,
        message: &Message<'_>,
        client: ClientKey,
        matches_filter: bool,
    ) {
        self.last = (message.number, client);
        let Conformance { is_malformed, padded, has_harm, .. } = *self;
        self.add_faults(message, client);
        if matches_filter {
            self.has_harm |= message.is_malformed() && self.padded == padded;
        } else {
            self.is_malformed = is_malformed;
            self.padded = padded;
            self.has_harm = has_harm;
        }
    }

    fn add_faults(&mut self, message: &Message<'_>, client: ClientKey) {
        // A guess about a response, or a message with gaps, says nothing about its sender.
        let is_certain = matches!(message.identity, Identity::Request | Identity::Response(_))
            && message.shows_own_faults();
        if !is_certain || !message.is_malformed() && !message.tree.is_sound() {
            return;
        }
        // A filter for malformed messages has looked into the records already.
        let has_bad_records = message.is_malformed() && !message.is_malformed_in(message.tree)
            || self.has_bad_records(message.tree, message.frame, message.heading, client);
        if has_bad_records || !is_plain(message.tree) {
            let sender = match message.direction {
                Direction::Request => FaultSender::Client(client, message.to),
                Direction::Response => FaultSender::Broker(message.from),
            };
            let place = FaultPlace {
                message: Some(message.number),
                time: message.last.time,
                api: message.heading.api_key,
                ..FaultPlace::of(sender)
            };
            let asked = message.asked().cloned();
            let frame = Identified {
                asked,
                following: message.input,
                ..Identified::certain(message.frame, message.heading.clone())
            };
            self.sections(place, message.tree, &frame, has_bad_records);
        }
    }

    pub(in crate::analysis::findings) fn note(&mut self, note: &CaptureNote, is_filtered: bool) {
        self.has_harm |= note.is_error();
        let (CaptureNote::Connection { to, .. }, Some(violation)) = (note, note.violation()) else { return };
        let kind = kinds::of_violation(violation.rule);
        // A violation follows its message.
        if !is_filtered || violation.message == self.last.0 {
            let sender = if violation.by == Side::Client {
                FaultSender::Client(self.last.1, *to)
            } else {
                FaultSender::Broker(*to)
            };
            let place = FaultPlace {
                message: Some(violation.message),
                time: violation.time,
                receiver: (violation.by == Side::Broker && violation.message == self.last.0)
                    .then_some(self.last.1),
                ..FaultPlace::of(sender)
            };
            self.add(place, kind, kind.severity, FaultDetail::None, || violation.text.clone());
        }
    }
}
