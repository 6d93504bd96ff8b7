//! `kdissect proxy` and `kdissect send`, against scripted brokers and a real one on loopback.

mod extensions;
#[cfg(unix)]
mod gate;
mod one_diagnosis;
mod peer;
mod properties;
mod proxy;
mod rewriting;
mod running;
mod send;
mod stores;
mod tls;
mod tls_peer;
mod tutorials;
mod vendors;
