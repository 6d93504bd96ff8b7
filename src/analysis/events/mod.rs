//! From messages and connections to events: typed, independent of API versions, and with an outcome for each
//! partition.

mod details;
mod event;
pub(super) mod exposure;
mod fields;
pub(super) mod flows;
mod greeting;
mod handling;
pub(super) mod labels;
mod loss_episodes;
mod offer;
pub(super) mod reading;
pub(super) mod refusals;
mod round_trip;
pub(super) mod scan;
mod statements;
#[cfg(test)]
mod tests;
mod timing;
mod truncated;
pub(super) mod undecrypted;
#[cfg(test)]
mod unread;
pub(super) mod wakeup;

pub use crate::protocol::batches::{Batch, Batches, CutRecords, Marker, Producer, batches, keys};
pub use details::*;
pub use event::*;
pub(crate) use flows::Occurrences;
pub use flows::{SegmentCounts, SlowAck};

pub use greeting::{ClientCertificate, ForeignAnswer, Greeting, WrongNonce};
pub use handling::Handling;
pub use offer::BrokerOffer;
pub use round_trip::RoundTrip;
pub use statements::{Election, Statement};
pub use timing::Transfer;
pub use undecrypted::{Undecrypted, UndecryptedWait};
