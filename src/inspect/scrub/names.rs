//! Replacing names and addresses by others of the same length.
//!
//! A key determines the replacement, which is a permutation: different names stay different. Letters become
//! letters and digits become digits, so that the result is valid wherever the name was.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use foldhash::HashMap;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

use crate::support::budget::{Budget, Share};

/// The number of rounds of the permutation. Each changes half of the symbols depending on the others.
const ROUNDS: u8 = 10;
/// The maximum length of a name that is cached. Without the caches, the replacements are the same.
const MAX_KNOWN_LEN: usize = 256;
/// The length of a topic id as text.
const TOPIC_ID_LEN: usize = 22;

/// Replaces names and addresses.
pub(super) struct Names {
    mac: Hmac<Sha256>,
    /// Recent names and their replacements.
    known: HashMap<Box<[u8]>, Box<[u8]>>,
    addresses: HashMap<IpAddr, IpAddr>,
    uuids: HashMap<Box<[u8]>, Box<[u8]>>,
    /// The maximum number of entries of each cache.
    max_known: usize,
    pub keeps_loopback: bool,
}

/// A digit, letter or other part of a name: its value, and the number of possible values.
type Symbol = (u16, u16);

impl Names {
    pub fn new(key: &[u8], budget: &Budget) -> Names {
        // Keys can have any length.
        let mac = Hmac::new_from_slice(key).unwrap_or_else(|_| unreachable!("HMAC accepts any key"));
        let (known, addresses, uuids) = Default::default();
        Names {
            mac,
            known,
            addresses,
            uuids,
            keeps_loopback: false,
            max_known: budget.limit(Share::Tables) / (8 * MAX_KNOWN_LEN),
        }
    }

    /// Replaces the characters of a name.
    pub fn name(&mut self, name: &mut [u8]) {
        if let Some(known) = self.known.get(&*name) {
            return name.copy_from_slice(known);
        }
        let original: Box<[u8]> = (&*name).into();
        if !self.address_text(name) && !self.share_partition(name) {
            self.characters(name);
        }
        if name.len() <= MAX_KNOWN_LEN {
            if self.known.len() >= self.max_known {
                self.known.clear();
            }
            self.known.insert(original, (&*name).into());
        }
    }

    /// Replaces an address that is the whole text, as in [`Names::address`]. Returns whether it is one.
    fn address_text(&mut self, text: &mut [u8]) -> bool {
        // Kafka writes the hosts of group members as in Java, after a slash.
        let start = usize::from(text.first() == Some(&b'/'));
        let address = std::str::from_utf8(&text[start..]).ok().and_then(|text| text.parse().ok());
        let Some(replaced) = address.map(|address| self.address(address).to_string()) else { return false };
        // There are several ways to write an IPv6 address.
        let fits = replaced.len() == text.len() - start;
        if fits {
            text[start..].copy_from_slice(replaced.as_bytes());
        }
        fits
    }

    /// Replaces the parts of a key for the share coordinator, as in `billing:fITeKcdzRhmTfwAgoEZNZw:1`: the group and
    /// the topic id, but not the partition. Returns whether it is one.
    fn share_partition(&mut self, key: &mut [u8]) -> bool {
        let mut parts = key.rsplitn_mut(3, |byte| *byte == b':');
        let [Some(partition), Some(text), Some(group)] = [parts.next(), parts.next(), parts.next()] else {
            return false;
        };
        let mut id = [0; 16];
        let is_key = !partition.is_empty()
            && partition.iter().all(u8::is_ascii_digit)
            && text.len() == TOPIC_ID_LEN
            && URL_SAFE_NO_PAD.decode_slice(&*text, &mut id) == Ok(id.len());
        if is_key {
            self.uuid(&mut id);
            text.copy_from_slice(URL_SAFE_NO_PAD.encode(id).as_bytes());
            self.name(group);
        }
        is_key
    }

    fn characters(&self, text: &mut [u8]) {
        if text.is_ascii() {
            return self.ascii(text);
        }
        if let Ok(name) = std::str::from_utf8(text) {
            let replaced = self.permuted_codes(name.chars().map(u32::from), unicode_range);
            let replaced = String::from_iter(replaced.into_iter().filter_map(char::from_u32));
            return text.copy_from_slice(replaced.as_bytes());
        }
        // Since this is a permutation, the steps lead to bytes that no other name becomes.
        loop {
            let range = |code| if code < 0x80 { unicode_range(code) } else { 0x80..0x100 };
            let replaced = self.permuted_codes(text.iter().map(|byte| u32::from(*byte)), range);
            for (byte, code) in text.iter_mut().zip(replaced) {
                *byte = code as u8;
            }
            if std::str::from_utf8(text).is_err() {
                return;
            }
        }
    }

    /// Replaces each code by one of its range.
    fn permuted_codes(&self, codes: impl Iterator<Item = u32>, range: fn(u32) -> Range<u32>) -> Vec<u32> {
        let codes = Vec::from_iter(codes.map(|code| (code, range(code))));
        let symbol = |(code, range): &(u32, Range<u32>)| ((code - range.start) as u16, range.len() as u16);
        let mut symbols = Vec::from_iter(codes.iter().map(symbol));
        self.permute(&mut symbols, b"unicode");
        codes.iter().zip(symbols).map(|((_, range), symbol)| range.start + u32::from(symbol.0)).collect()
    }

    fn ascii(&self, text: &mut [u8]) {
        /// What control characters become.
        const OTHER: u8 = b'x';
        let class = |byte: u8| match byte {
            b'a'..=b'z' => Some((b'a', 26)),
            b'A'..=b'Z' => Some((b'A', 26)),
            b'0'..=b'9' => Some((b'0', 10)),
            _ => None,
        };
        let mut symbols: Vec<Symbol> = Vec::with_capacity(text.len());
        for byte in text.iter_mut() {
            if !matches!(byte, b' '..=b'~') {
                *byte = OTHER;
            }
            symbols.extend(class(*byte).map(|(first, count)| (u16::from(*byte - first), count)));
        }
        self.permute(&mut symbols, b"name");
        let mut symbols = symbols.into_iter();
        for byte in text {
            if let Some((first, _)) = class(*byte) {
                *byte = first + symbols.next().map_or(0, |symbol| symbol.0 as u8);
            }
        }
    }

    /// Replaces an id, except for those that are the same in every cluster.
    pub fn uuid(&mut self, id: &mut [u8]) {
        if id.iter().rev().skip(1).all(|byte| *byte == 0) {
            return;
        }
        if let Some(known) = self.uuids.get(&*id) {
            return id.copy_from_slice(known);
        }
        if self.uuids.len() >= self.max_known {
            self.uuids.clear();
        }
        let original = Box::from(&*id);
        let mut symbols: Vec<Symbol> = id.iter().map(|byte| (u16::from(*byte), 256)).collect();
        self.permute(&mut symbols, b"uuid");
        for (byte, symbol) in id.iter_mut().zip(symbols) {
            *byte = symbol.0 as u8;
        }
        self.uuids.insert(original, Box::from(&*id));
    }

    /// Replaces an address. Addresses of the same network stay in the same network, and the text of the
    /// result has the same length.
    pub fn address(&mut self, address: IpAddr) -> IpAddr {
        if self.keeps_loopback && address.is_loopback() {
            return address;
        }
        if let Some(known) = self.addresses.get(&address) {
            return *known;
        }
        let mut replaced = self.permuted_address(address);
        // Since this is a permutation, the steps lead to an address that no other becomes.
        while self.keeps_loopback && replaced.is_loopback() {
            replaced = self.permuted_address(replaced);
        }
        if self.addresses.len() >= self.max_known {
            self.addresses.clear();
        }
        self.addresses.insert(address, replaced);
        replaced
    }

    fn permuted_address(&self, address: IpAddr) -> IpAddr {
        match address {
            IpAddr::V4(address) => {
                let mut octets = address.octets().map(u16::from);
                for (at, octet) in octets.iter_mut().enumerate() {
                    // The first octet of multicast addresses and others with a special meaning is kept.
                    let end = if at == 0 { 224 } else { 256 };
                    *octet = self.number(*octet, 10, end, &address.octets()[..at]);
                }
                Ipv4Addr::from(octets.map(|octet| octet as u8)).into()
            }
            IpAddr::V6(address) => {
                let mut parts = address.segments();
                for (at, part) in parts.iter_mut().enumerate() {
                    *part = self.number(*part, 16, 0x1_0000, &address.octets()[..2 * at]);
                }
                Ipv6Addr::from(parts).into()
            }
        }
    }

    /// Replaces a number less than `end` by one with the same number of digits. Zero and numbers from `end`
    /// on are kept. `before` is the part of the address before it.
    fn number(&self, number: u16, radix: u16, end: u32, before: &[u8]) -> u16 {
        if number == 0 || u32::from(number) >= end {
            return number;
        }
        let mut digits: Vec<Symbol> = Vec::new();
        let mut rest = number;
        while rest > 0 {
            let is_first = rest < radix;
            digits.push(if is_first { (rest - 1, radix - 1) } else { (rest % radix, radix) });
            rest /= radix;
        }
        let tweak = [b"address", before].concat();
        loop {
            self.permute(&mut digits, &tweak);
            let last = digits.len() - 1;
            let value = digits.iter().enumerate().rev().fold(0, |value, (at, digit)| {
                value * u32::from(radix) + u32::from(digit.0) + u32::from(at == last)
            });
            // Numbers beyond the end lead back to one before it, since this is a permutation.
            if value < end {
                return value as u16;
            }
        }
    }

    /// Applies a permutation to sequences of symbols with the same numbers of possible values (a Feistel
    /// network, as in format-preserving encryption).
    fn permute(&self, symbols: &mut [Symbol], tweak: &[u8]) {
        let mut input = Vec::with_capacity(tweak.len() + 2 + 3 * symbols.len());
        for round in 0..ROUNDS {
            let own = usize::from(round % 2);
            input.clear();
            input.extend([round, tweak.len() as u8]);
            input.extend(tweak);
            for (at, (value, count)) in symbols.iter().enumerate() {
                input.extend(count.to_be_bytes());
                if at % 2 != own {
                    input.extend(value.to_be_bytes());
                }
            }
            let seed = self.mac.clone().chain_update(&input).finalize().into_bytes();
            for (block, symbols) in symbols.chunks_mut(16).enumerate() {
                let numbers = self.mac.clone().chain_update(seed).chain_update((block as u64).to_be_bytes());
                let numbers = numbers.finalize().into_bytes();
                // Blocks have an even length, so positions keep their parity.
                for (at, (value, count)) in symbols.iter_mut().enumerate().skip(own).step_by(2) {
                    let number = u32::from(numbers[2 * at]) << 8 | u32::from(numbers[2 * at + 1]);
                    *value = ((u32::from(*value) + number) % u32::from(*count)) as u16;
                }
            }
        }
    }
}

/// The characters that one can become in a name that is not ASCII. They have the same length in UTF-8.
fn unicode_range(code: u32) -> Range<u32> {
    /// The number of values of a symbol is limited.
    const BLOCK: u32 = 0x8000;
    let ranges = [
        0..0x20,
        0x30..0x3a,
        0x41..0x5b,
        0x61..0x7b,
        0x80..0xa0,
        0xa0..0x800,
        0x800..0xd800,
        0xe000..0x1_0000,
    ];
    match ranges.into_iter().find(|range| range.contains(&code)) {
        Some(range) => range,
        // Punctuation stays.
        None if code < 0x80 => code..code + 1,
        None => code / BLOCK * BLOCK..(code / BLOCK + 1) * BLOCK,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    fn name(names: &mut Names, text: &str) -> String {
        let mut bytes = text.as_bytes().to_vec();
        names.name(&mut bytes);
        String::from_utf8(bytes).unwrap()
    }

    #[test]
    fn different_names_stay_different_and_keep_their_form() {
        let mut names = Names::new(b"key", &Budget::default());
        let all: HashSet<String> =
            (0..1000).map(|number| name(&mut names, &format!("{number:03}"))).collect();
        assert_eq!(all.len(), 1000);
        let replaced = name(&mut names, "Orders-eu.7");
        assert_eq!(replaced.len(), 11);
        assert!(replaced != "Orders-eu.7" && replaced.as_bytes()[0].is_ascii_uppercase(), "{replaced}");
        assert!(replaced.as_bytes()[6] == b'-' && replaced.as_bytes()[10].is_ascii_digit(), "{replaced}");
        assert_eq!(
            replaced,
            name(&mut Names::new(b"key", &Budget::default()), "Orders-eu.7"),
            "the key determines the result"
        );
        assert_ne!(replaced, name(&mut Names::new(b"other", &Budget::default()), "Orders-eu.7"));
        assert_eq!(name(&mut names, "ü").len(), 2);
        assert_eq!(name(&mut names, ""), "");
    }

    #[test]
    fn keys_of_share_partitions_have_the_same_groups_and_topic_ids() {
        let mut names = Names::new(b"key", &Budget::default());
        let replaced = name(&mut names, "billing:fITeKcdzRhmTfwAgoEZNZw:1");
        let mut id = URL_SAFE_NO_PAD.decode("fITeKcdzRhmTfwAgoEZNZw").unwrap();
        names.uuid(&mut id);
        let group = name(&mut names, "billing");
        assert_eq!(replaced, format!("{group}:{}:1", URL_SAFE_NO_PAD.encode(id)));
        assert!(!name(&mut names, "billing:orders:1").ends_with(":1"));
    }

    #[test]
    fn addresses_keep_their_networks_and_the_length_of_their_text() {
        let mut names = Names::new(b"key", &Budget::default());
        let mut found = HashSet::new();
        for last in 0..=255 {
            let address: IpAddr = [10, 0, 12, last].into();
            let replaced = names.address(address);
            assert_eq!(replaced.to_string().len(), address.to_string().len());
            let IpAddr::V4(replaced) = replaced else { panic!("{replaced}") };
            found.insert(replaced);
        }
        assert_eq!(found.len(), 256);
        let networks: HashSet<[u8; 3]> =
            found.iter().map(|address| address.octets()[..3].try_into().unwrap()).collect();
        assert_eq!(networks.len(), 1);
        let address: IpAddr = "2001:db8::12:ff01".parse().unwrap();
        let replaced = names.address(address);
        assert_eq!(replaced.to_string().len(), address.to_string().len());
        assert_eq!(name(&mut names, "/2001:db8::12:ff01"), format!("/{replaced}"));
        let host = names.address([10, 0, 12, 7].into()).to_string();
        assert_eq!(name(&mut names, "10.0.12.7"), host);
        assert_eq!(names.address([224, 0, 0, 0].into()), IpAddr::from([224, 0, 0, 0]));
    }
}
