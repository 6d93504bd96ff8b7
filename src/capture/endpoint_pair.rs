//! Two endpoints in little memory.

use std::hash::{Hash, Hasher};
use std::net::{IpAddr, Ipv4Addr};

use super::Endpoint;

/// Two endpoints, in 16 bytes unless one of them is IPv6.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum EndpointPair {
    V4([Ipv4Addr; 2], [u16; 2]),
    Other(Box<[Endpoint; 2]>),
}

const _: () = assert!(size_of::<EndpointPair>() == 16);

impl Hash for EndpointPair {
    /// For IPv4, it takes a fraction of the time of a derived implementation.
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self {
            EndpointPair::V4([first, second], [one, other]) => {
                state.write_u64(u64::from(first.to_bits()) << 32 | u64::from(second.to_bits()));
                state.write_u32(u32::from(*one) << 16 | u32::from(*other));
            }
            EndpointPair::Other(pair) => pair.hash(state),
        }
    }
}

impl EndpointPair {
    pub fn new(pair: [Endpoint; 2]) -> EndpointPair {
        match pair.map(|end| end.address) {
            [IpAddr::V4(first), IpAddr::V4(second)] => {
                EndpointPair::V4([first, second], pair.map(|end| end.port))
            }
            _ => EndpointPair::Other(Box::new(pair)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pairs_are_equal_only_with_the_same_endpoints_in_the_same_order() {
        let end = |address: &str, port| Endpoint { address: address.parse().unwrap(), port };
        let ends = [end("10.0.0.1", 50_000), end("10.0.0.2", 9092), end("2001:db8::1", 9092)];
        let places = [[0, 1], [1, 0], [2, 0], [0, 2], [2, 2]];
        let pair = |places: [usize; 2]| EndpointPair::new(places.map(|place| ends[place]));
        for one in places {
            for other in places {
                assert_eq!(pair(one) == pair(other), one == other);
            }
        }
    }
}
