//! The key of a connection, independent of direction.

use std::hash::{Hash, Hasher};
use std::net::IpAddr;

use crate::capture::{Endpoint, Segment};

/// Both endpoints, the smaller one first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::capture) struct Key {
    addresses: [u128; 2],
    /// Both ports, and whether the addresses are IPv6.
    ports: u64,
}

impl Key {
    pub fn of(segment: &Segment<'_>) -> Key {
        Key::between(&segment.source, &segment.destination)
    }

    pub fn between(one: &Endpoint, other: &Endpoint) -> Key {
        let (a, b) = (number(one), number(other));
        let (low, high) = if a <= b { (a, b) } else { (b, a) };
        let v6 = u64::from(one.address.is_ipv6());
        Key { addresses: [low.0, high.0], ports: v6 << 32 | u64::from(low.1) << 16 | u64::from(high.1) }
    }
}

fn number(endpoint: &Endpoint) -> (u128, u16) {
    let address = match endpoint.address {
        IpAddr::V4(address) => u128::from(address.to_bits()),
        IpAddr::V6(address) => address.to_bits(),
    };
    (address, endpoint.port)
}

impl Hash for Key {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let [low, high] = self.addresses;
        if self.ports >> 32 == 0 {
            state.write_u64((low as u64) << 32 | high as u64);
        } else {
            for half in [low as u64, (low >> 64) as u64, high as u64, (high >> 64) as u64] {
                state.write_u64(half);
            }
        }
        state.write_u64(self.ports);
    }
}
