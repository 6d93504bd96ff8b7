//! Connections to brokers, for `kdissect proxy` and `kdissect send`. No other module opens a socket.
//!
//! [`proxy`] relays and records the connections of a live client, and [`client`] sends single requests. Both
//! reach a broker at an [`Address`], with or without [`Tls`].

mod address;
pub mod client;
mod link;
pub mod proxy;
mod tls;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use address::Address;
pub use tls::{Tls, TlsSettings, TlsVersion, accepts_certificate, stores};

/// The variable of the environment that overrides a setting: `KDISSECT_SASL_USERNAME` for `sasl.username`.
fn variable_for(setting: &str) -> String {
    format!("KDISSECT_{}", setting.to_ascii_uppercase().replace('.', "_"))
}

/// Locks a mutex. A panic in one connection must not end the others.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
