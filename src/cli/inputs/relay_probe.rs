//! Looks for a relay before the first message is shown.

use std::io::{self, Read};

use crate::cli::budget;
use kdissect::capture::{LegUse, Message, Needs, Sink, TopicNames};
use kdissect::protocol::layout::Catalogue;
use kdissect::support::budget::Budget;
use kdissect::{CaptureInput, Reader};

/// The number of bytes that are read of the first file, and the number of messages. A list must start at once.
const MAX_BYTES: u64 = 4 << 20;
const MAX_MESSAGES: u64 = 2000;

/// Whether the beginning of captures has both legs of a relay. A pipe cannot be read ahead.
pub fn begins_with_relay(inputs: &[CaptureInput], catalogue: &Catalogue, ports: &[u16]) -> bool {
    let Some(input) = inputs.first().and_then(CaptureInput::again) else { return false };
    let beginning = input.wrap(|bytes, _| Box::new(bytes.take(MAX_BYTES)));
    // The run reports the limits of its own reading.
    let reader = Reader::with_catalogue(catalogue).budget(&Budget::new(budget::get().bytes())).ports(ports);
    let mut probe = Probe { has_second_leg: false };
    reader.without_records().first(Some(MAX_MESSAGES)).read(vec![beginning], &mut probe).is_ok()
        && probe.has_second_leg
}

struct Probe {
    has_second_leg: bool,
}

impl Sink for Probe {
    fn needs(&self) -> Needs {
        Needs { legs: Some(LegUse::CountOnce), ..Needs::default() }
    }

    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        self.has_second_leg |= message.first_leg.is_some();
        Ok(())
    }
}
