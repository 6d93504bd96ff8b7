//! Copies of captures with new packets, for `scrub`, `cut --messages` and `decrypt --plain`.
//!
//! [`SyntheticPackets`] writes streams or messages as TCP packets. [`Replica`] adds what happened around the messages.

mod in_flight;
mod original_tcp;
mod replica;
mod stand_ins;
mod synthetic;
mod waiting_comments;

pub use replica::Replica;
pub use synthetic::SyntheticPackets;
