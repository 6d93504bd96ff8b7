//! Copies of captures with new packets, for `scrub`, `cut --messages` and `decrypt --plain`.
//!
//! [`SyntheticPackets`] writes streams or messages as TCP packets. [`Replica`] adds what happened around the messages.
//! A [`CopyPlan`] says where a copy of selected messages omits the others.

mod in_flight;
mod original_tcp;
mod plan;
mod replica;
mod stand_ins;
mod synthetic;
mod waiting_comments;

pub use plan::CopyPlan;
pub use replica::Replica;
pub use synthetic::SyntheticPackets;
