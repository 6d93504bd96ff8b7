//! The edits that are possible at a site, and their costs.
//!
//! A cost is the evidence in bits against a mistake: a familiar one is cheap, and one that could explain almost
//! anything is expensive. The values that an edit leads to are weighed separately.

use super::edit::{Change, Edit, Encoding, Reach, Site, SiteKind};
use super::values::text_run;
use super::versions::Differences;
use super::walk::Walk;
use crate::inspect::matching::evidence::{BIT, length_bits};
use crate::protocol::decode::fragment::whole_entries;
use crate::protocol::layout::compiled::Op;
use crate::protocol::schema::Role;

/// A mistake that many new clients make, such as one about flexible versions.
pub const FAMILIAR: i32 = 8;
/// Another mistake about one field.
const SLIP: i32 = 11;
/// A mistake that is seldom made, or that has many variants.
const RARE: i32 = 14;
/// The additional cost if other elements of the array do not have the mistake.
const ONE_ELEMENT: i32 = 2;
/// The additional cost of a second mistake. There are so many pairs that one of them often improves a value.
const SECOND_MISTAKE: i32 = 10;

/// The numbers of stray bytes that are tried.
const STRAY_SIZES: [usize; 10] = [1, 2, 3, 4, 5, 6, 7, 8, 12, 16];
/// Lengths and counts up to this one are tried whatever the message states.
const SMALL_LENGTH: i64 = 16;
/// A stated length from here on is not a miscalculation, but other bytes, perhaps those of a secret.
const ABSURD_LENGTH: i64 = 1 << 24;

/// Whether a site is the first of its kind in a walk. Only there can an edit begin that is repeated.
#[derive(Clone, Copy, Default)]
pub struct Firsts {
    pub of_field: bool,
    pub of_type: bool,
    pub of_lengths: bool,
    pub of_all: bool,
}

/// Returns the edits that can begin at the next site of a walk.
pub fn edits<'l>(
    walk: &Walk<'l, '_>,
    site: Site<'l>,
    firsts: Firsts,
    others: &Differences<'l>,
) -> Vec<Edit<'l>> {
    let mut changes = Changes { site, bytes: walk.rest(), found: Vec::new() };
    changes.extra_bytes(others);
    changes.of_value(others);
    changes.moves(&walk.later_sites());
    let mut edits = Vec::new();
    let mut add = |change, reach, bits: i32| {
        let bits = if walk.edit_count() == 0 { bits } else { bits + SECOND_MISTAKE };
        edits.push(Edit { change, reach, site, at: walk.at, cost: bits * BIT });
    };
    let is_in_array = walk.is_in_array();
    for (change, bits) in changes.found {
        // Strings without a length differ in it.
        if firsts.of_field && !(is_in_array && matches!(change, Change::NoLength(2..))) {
            add(change, Reach::Field, bits);
        }
        if is_in_array {
            add(change, Reach::Once, bits + ONE_ELEMENT);
        }
        let is_of_type = match change {
            Change::Missing => matches!(site.kind, SiteKind::TagCount),
            Change::Encoded(_) | Change::NotCompact | Change::Text(_) | Change::Off(-1 | 1) => true,
            _ => false,
        };
        if firsts.of_type && is_of_type && !matches!(site.kind, SiteKind::Tag) {
            add(change, Reach::Type, bits + 1);
        }
        let is_of_lengths = matches!(
            change,
            Change::Encoded(Encoding::Uvarint | Encoding::Compact | Encoding::Zigzag | Encoding::Fixed(4))
                | Change::NotCompact
                | Change::LittleEndian
        );
        if firsts.of_lengths && is_of_lengths {
            add(change, Reach::Lengths, bits + 2);
        }
    }
    if firsts.of_all {
        add(Change::LittleEndian, Reach::Numbers, FAMILIAR);
    }
    edits
}

/// Collects the changes at a site, each with its cost in bits.
struct Changes<'l, 'b> {
    site: Site<'l>,
    /// The bytes from the site on.
    bytes: &'b [u8],
    found: Vec<(Change<'l>, i32)>,
}

impl<'l> Changes<'l, '_> {
    fn add(&mut self, change: Change<'l>, bits: i32) {
        self.found.push((change, bits));
    }

    fn extra_bytes(&mut self, others: &Differences<'l>) {
        let site = self.site;
        for foreign in others.before(&site) {
            self.add(Change::Foreign(foreign), FAMILIAR + 1);
        }
        if matches!(site.kind, SiteKind::End) {
            self.add(Change::ExtraTags, if site.is_in_header() { FAMILIAR } else { SLIP });
        }
        for size in STRAY_SIZES {
            self.add(Change::Stray(size), if size.is_power_of_two() { SLIP + 1 } else { RARE });
        }
        self.add(Change::StrayText(Encoding::Fixed(2)), RARE);
        self.add(Change::StrayText(Encoding::Compact), RARE);
        if site.step().is_some() {
            self.add(Change::Twice, RARE);
        }
    }

    fn of_value(&mut self, others: &Differences<'l>) {
        let site = self.site;
        match site.kind {
            // Without them, nothing says what the message is.
            SiteKind::Field(_) if matches!(site.definition().role, Some(Role::ApiKey | Role::ApiVersion)) => {
            }
            SiteKind::Field(_) if others.lacks(&site) => self.add(Change::Missing, FAMILIAR + 1),
            SiteKind::Field(_) => self.add(Change::Missing, SLIP),
            SiteKind::TagCount => self.add(Change::Missing, FAMILIAR),
            // Without an element, it is the count that is wrong.
            SiteKind::Element(_) | SiteKind::Tag | SiteKind::End => {}
        }
        match (site.op(), site.encoding()) {
            (Some(Op::Struct), _) if site.step().is_some_and(|step| step.nullable) => {
                self.add(Change::NoLength(1), SLIP);
            }
            (Some(Op::Uuid), _) => self.of_uuid(),
            (Some(_), Some(Encoding::Fixed(size))) if !site.has_length() => self.of_integer(size),
            (_, Some(encoding)) => {
                self.of_length_encoding(encoding);
                self.of_length_value(encoding);
            }
            (_, None) => {}
        }
    }

    fn of_uuid(&mut self) {
        self.add(Change::Text(Encoding::Compact), FAMILIAR);
        self.add(Change::Text(Encoding::Fixed(2)), FAMILIAR);
        // Kafka's base64, hex digits, and hex digits with hyphens.
        for size in [22, 32, 36] {
            self.add(Change::BareText(size), SLIP);
        }
    }

    fn of_integer(&mut self, size: usize) {
        for other in [1, 2, 4, 8].into_iter().filter(|other| *other != size) {
            let is_next = other == size * 2 || other * 2 == size || size == 1;
            self.add(Change::Encoded(Encoding::Fixed(other)), if is_next { SLIP } else { RARE });
        }
        if size > 1 {
            self.add(Change::Encoded(Encoding::Uvarint), SLIP + 1);
            self.add(Change::Encoded(Encoding::Zigzag), SLIP + 1);
            self.add(Change::Text(Encoding::Compact), RARE);
            self.add(Change::Text(Encoding::Fixed(2)), RARE);
        }
    }

    fn of_length_encoding(&mut self, usual: Encoding) {
        let not_compact = Change::NotCompact.encoding(&self.site);
        match usual {
            Encoding::Compact => {
                self.add(Change::Encoded(Encoding::Uvarint), FAMILIAR);
                self.add(Change::NotCompact, FAMILIAR);
            }
            Encoding::Uvarint => self.add(Change::Encoded(Encoding::Compact), SLIP),
            _ => {
                self.add(Change::Encoded(Encoding::Compact), FAMILIAR);
                self.add(Change::LittleEndian, FAMILIAR + 1);
                self.add(Change::Encoded(Encoding::Uvarint), RARE);
            }
        }
        self.add(Change::Encoded(Encoding::Zigzag), RARE);
        for size in [1, 2, 4, 8] {
            let other = Encoding::Fixed(size);
            if other != usual && Some(other) != not_compact {
                let is_usual_size = matches!(size, 2 | 4) && self.site.has_length();
                self.add(Change::Encoded(other), if is_usual_size { SLIP } else { SLIP + 2 });
            }
        }
    }

    fn of_length_value(&mut self, usual: Encoding) {
        if matches!(self.site.kind, SiteKind::Tag) {
            for by in [-4, -3, -2, -1, 1, 2, 3, 4] {
                self.add(Change::Off(by), RARE);
            }
            return;
        }
        if self.site.has_length() {
            for length in self.lengths_of(self.bytes) {
                if length > 0 {
                    self.add(Change::NoLength(length), RARE + 2);
                }
            }
        }
        let Some((stated, prefix)) = usual.read(self.bytes) else { return };
        if !(-1..ABSURD_LENGTH).contains(&stated) {
            return;
        }
        let mut lengths = self.lengths_of(&self.bytes[prefix..]);
        lengths.extend(stated - 8..=stated + 8);
        lengths.sort_unstable();
        lengths.dedup();
        for length in lengths.into_iter().filter(|length| *length >= 0 && *length != stated) {
            let by = stated - length;
            // The further off a length is, the more of the stated one is left unexplained.
            let bits = if by.abs() == 1 { SLIP } else { SLIP - 3 - length_bits(by.abs(), 0) };
            // Senders that have no tagged fields do not count them.
            let is_tag_count = matches!(self.site.kind, SiteKind::TagCount);
            self.add(Change::Off(by), if is_tag_count { bits + 4 } else { bits });
        }
    }

    /// The lengths that a value at the start of `content` may have, to judge by its bytes.
    fn lengths_of(&self, content: &[u8]) -> Vec<i64> {
        match self.site.op() {
            Some(Op::String) => {
                // The length of the next field may look like a letter.
                let run = text_run(&content[..content.len().min(1 << 10)]) as i64;
                vec![run, run - 1]
            }
            Some(Op::Records) => vec![whole_entries(content) as i64],
            // Any length fits bytes, so there is no telling.
            Some(Op::Bytes) => Vec::new(),
            Some(Op::Array) => (0..=SMALL_LENGTH).collect(),
            _ => vec![0],
        }
    }

    fn moves(&mut self, later: &[Site<'l>]) {
        for (index, other) in later.iter().enumerate() {
            self.add(Change::Early(*other), RARE);
            // For the next field, both are the same.
            if index > 0 {
                self.add(Change::Late(*other), RARE);
            }
        }
    }
}
