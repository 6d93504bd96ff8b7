//! The messages of captures, and the violations of the rules of their conversations.

use super::Conformance;
use super::faults::{FaultDetail, FaultPlace, FaultSender};
use super::kinds;
use super::trees::is_plain;
use crate::analysis::cluster::ClientKey;
use crate::analysis::pipeline::Counting;
use crate::capture::{CaptureNote, Identity, Message, Side};
use crate::input::frames::Identified;
use crate::protocol::schema::Direction;

impl Conformance<'_> {
    /// Adds a message. Unless it matches the filter, its faults can explain findings, but do not make the input malformed.
    pub(in crate::analysis::findings) fn message(
        &mut self,
        message: &Message<'_>,
        client: ClientKey,
        counting: Counting,
    ) {
        self.answers.add(message);
        if counting.is_selected {
            self.last = (message.number, client);
        } else if message.first_leg.is_none() {
            self.add_to_audit(message, client, false, message.is_malformed());
            return;
        }
        let Conformance { is_malformed, padded, has_harm, .. } = *self;
        self.add_faults(message, client, counting.is_selected);
        if counting.matches_filter {
            self.has_harm |= counting.is_selected && message.is_malformed() && self.padded == padded;
        } else {
            self.is_malformed = is_malformed;
            self.padded = padded;
            self.has_harm = has_harm;
        }
    }

    fn add_faults(&mut self, message: &Message<'_>, client: ClientKey, is_selected: bool) {
        // A guess about a response, or a message with gaps, says nothing about its sender.
        let is_certain = matches!(message.identity, Identity::Request | Identity::Response(_))
            && message.shows_own_faults()
            && (message.is_malformed() || message.tree.is_sound());
        // A filter for malformed messages has looked into the records already.
        let has_bad_records = is_certain
            && (message.is_malformed() && !message.is_malformed_in(message.tree)
                || self.has_bad_records(message.tree, message.frame, message.heading, client));
        let is_of_relay =
            self.add_to_audit(message, client, is_selected, has_bad_records || message.is_malformed());
        if is_selected && is_certain && !is_of_relay && (has_bad_records || !is_plain(message.tree)) {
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

    pub(in crate::analysis::findings) fn note(&mut self, note: &CaptureNote) {
        self.has_harm |= note.is_error();
        self.relays.note(note);
        self.zeros.note(note);
        let (CaptureNote::Connection { to, .. }, Some(violation)) = (note, note.violation()) else { return };
        let kind = kinds::of_violation(violation.rule);
        // A violation follows its message.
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
