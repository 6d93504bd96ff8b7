//! The edits that are possible at a site, and their costs.
//!
//! A cost is the evidence in bits against a mistake: a familiar one is cheap, and one that could explain almost
//! anything is expensive. The values that an edit leads to are weighed separately.

use super::edit::{Change, Edit, Reach, TextUnit};
use super::formats::Duty;
use super::site::{Code, Encoding, Site, SiteKind};
use super::values::{size_of_text, text_run};
use super::versions::Differences;
use super::walk::Walk;
use crate::inspect::matching::evidence::{BIT, length_bits};
use crate::protocol::compression::Packing;
use crate::protocol::decode::fragment::whole_entries;
use crate::protocol::layout::compiled::Op;
use crate::protocol::schema::Role;

/// A mistake that fits only by a coincidence if it was not made: letters outside ASCII make up exactly the difference.
const TELLTALE: i32 = 5;
/// A mistake that many new clients make, such as one about flexible versions.
pub const FAMILIAR: i32 = 8;
/// Another mistake about one field.
pub const SLIP: i32 = 11;
/// A mistake that is seldom made, or that has many variants.
const RARE: i32 = 14;
/// The additional cost if other elements of the array do not have the mistake.
const ONE_ELEMENT: i32 = 2;
/// The additional cost of a second mistake. There are so many pairs that one of them often improves a value.
const SECOND_MISTAKE: i32 = 10;
/// The whole cost of the first mistake at a further field.
const SAME_HABIT: i32 = 4;

/// The numbers of stray bytes that are tried.
const STRAY_SIZES: [usize; 10] = [1, 2, 3, 4, 5, 6, 7, 8, 12, 16];
/// Lengths and counts up to this one are tried whatever the message states.
const SMALL_LENGTH: i64 = 16;
/// A stated length from here on is not a miscalculation, but other bytes, perhaps those of a secret.
const ABSURD_LENGTH: i64 = 1 << 24;

/// The number of bytes in which a text is looked for.
const MAX_TEXT: usize = 1 << 10;
/// What senders write for null: -1 as an integer or as a varint without zigzag, and the null of each varint.
const NULLS: [&[u8]; 6] = [&[0xff], &[0xff; 2], &[0xff; 4], &[0xff, 0xff, 0xff, 0xff, 0x0f], &[0], &[1]];
/// The maximum number of fields after a missing one that are missing with it.
const MAX_ALSO_MISSING: usize = 2;

/// Returns the edits that can begin at the next site of a walk. `firsts` are the reaches within which no earlier
/// site lies. Only there can an edit begin that is repeated.
pub fn edits<'l>(
    walk: &Walk<'l, '_>,
    site: Site<'l>,
    firsts: &[Reach],
    others: &Differences<'l>,
) -> Vec<Edit<'l>> {
    if walk.lacks(&site) {
        return Vec::new();
    }
    let later = walk.later_sites();
    let mut changes = Changes { walk, site, bytes: walk.rest(), found: Vec::new() };
    changes.extra_bytes(others);
    changes.of_value(others);
    changes.of_duty();
    changes.moves(&later);
    let mut edits = Vec::new();
    let mut add = |change, reach, bits: i32| {
        let mut edit = Edit { change, reach, site, place: walk.place(), cost: bits * BIT };
        match walk.edits[0] {
            Some(first) if edit.repeats(&first.edit) => edit.cost = SAME_HABIT * BIT,
            Some(_) => edit.cost += SECOND_MISTAKE * BIT,
            None => {}
        }
        edits.push(edit);
    };
    let is_in_array = walk.is_in_array();
    for (change, bits) in changes.found {
        // These have no effect on most values, so they begin where they first have one.
        let is_conditional = matches!(change, Change::Null(_) | Change::Characters(_));
        // Strings without a length differ in it.
        let is_repeatable = !(is_in_array && site.has_length() && matches!(change, Change::NoLength(2..)));
        if is_conditional || is_repeatable && firsts.contains(&Reach::Field) {
            add(change, Reach::Field, bits);
        }
        // A miscalculation is allowed to be right in places, so that the habit includes the single case.
        if is_in_array && !is_conditional && !matches!(change, Change::Miscalculated) {
            add(change, Reach::Once, bits + ONE_ELEMENT);
        }
        for reach in Reach::WIDE.into_iter().filter(|reach| is_conditional || firsts.contains(reach)) {
            if let Some(more) = cost_of_reach(change, &site, reach) {
                add(change, reach, bits + more);
            }
        }
        // Features were added to batches and payloads in groups of fields.
        let has_groups = matches!(site.code, Code::Batch | Code::Payload) && site.duty.is_none();
        if matches!(change, Change::Missing) && has_groups && firsts.contains(&Reach::Field) {
            let plain = later.iter().take_while(|next| next.step().is_some() && next.duty.is_none());
            for (index, last) in plain.take(MAX_ALSO_MISSING).enumerate() {
                add(change, Reach::Through(last.field), bits + 2 + index as i32);
            }
        }
    }
    if firsts.contains(&Reach::Everything) {
        add(Change::LittleEndian, Reach::Everything, FAMILIAR);
    }
    if firsts.contains(&Reach::Numbers) && site.code != Code::Record {
        add(Change::LittleEndian, Reach::Numbers, FAMILIAR + 1);
    }
    edits
}

/// The additional cost in bits if a change extends to other fields, unless no sender has such a habit.
fn cost_of_reach(change: Change<'_>, site: &Site<'_>, reach: Reach) -> Option<i32> {
    use Encoding::{Compact, CompactZigzag, Fixed, Uvarint, Zigzag};
    let own_size = if let Some(Fixed(size)) = site.encoding() { size as i64 } else { 1 };
    match (change, reach) {
        _ if matches!(site.kind, SiteKind::Tag) => None,
        (Change::Missing, Reach::Nested | Reach::Type) if matches!(site.kind, SiteKind::TagCount) => Some(1),
        (Change::ExtraTags, Reach::Nested | Reach::Type) => Some(1),
        (Change::Encoded(_) | Change::NotCompact | Change::Text(_) | Change::Characters(_), Reach::Type) => {
            Some(1)
        }
        (Change::Null(_), Reach::Type) => Some(1),
        (Change::Off(by), Reach::Type) if by.abs() == 1 || by == own_size => Some(1),
        (
            Change::Encoded(Uvarint | Compact | Zigzag | CompactZigzag | Fixed(4))
            | Change::NotCompact
            | Change::LittleEndian,
            Reach::Lengths,
        ) => Some(2),
        // One function writes all varints, so the mistake is more likely there than at one of its calls.
        (Change::Encoded(Uvarint), Reach::Encoding) if site.encoding() == Some(Zigzag) => Some(-1),
        _ => None,
    }
}

/// Collects the changes at a site, each with its cost in bits.
struct Changes<'w, 'l, 'b> {
    walk: &'w Walk<'l, 'b>,
    site: Site<'l>,
    /// The bytes from the site on.
    bytes: &'b [u8],
    found: Vec<(Change<'l>, i32)>,
}

impl<'l> Changes<'_, 'l, '_> {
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
        if site.step().is_some() && site.duty.is_none() && !site.is_in_entry() {
            self.add(Change::Twice, RARE);
        }
    }

    fn of_value(&mut self, others: &Differences<'l>) {
        let site = self.site;
        let is_payload_over = site.code == Code::Payload && self.walk.is_at_limit();
        match site.kind {
            // Without them, nothing says what the message is.
            SiteKind::Field(_) if matches!(site.definition().role, Some(Role::ApiKey | Role::ApiVersion)) => {
            }
            SiteKind::Field(_) if matches!(site.duty, Some(Duty::Records | Duty::Version)) => {}
            SiteKind::Field(_) if others.lacks(&site) => self.add(Change::Missing, FAMILIAR + 1),
            // Brokers do not read payloads, so nobody notices at once if one ends early.
            SiteKind::Field(_) if is_payload_over => self.add(Change::Missing, FAMILIAR),
            SiteKind::Field(_) => self.add(Change::Missing, SLIP),
            SiteKind::TagCount => self.add(Change::Missing, FAMILIAR),
            // Without an element, it is the count that is wrong.
            SiteKind::Element(_) | SiteKind::Tag | SiteKind::End => {}
        }
        match (site.op(), site.encoding()) {
            (Some(Op::Struct), _) if site.is_nullable() => self.of_nullable_struct(),
            (Some(Op::Uuid), _) => self.of_uuid(),
            (Some(_), Some(Encoding::Fixed(size))) if !site.has_length() => self.of_integer(size),
            (_, Some(Encoding::Zigzag)) => {
                self.of_varint();
                self.of_length_value(Encoding::Zigzag);
            }
            (_, Some(encoding)) => {
                self.of_length_encoding(encoding);
                self.of_length_value(encoding);
            }
            (_, None) => {}
        }
    }

    /// Adds the changes of what a field says about others.
    fn of_duty(&mut self) {
        let site = self.site;
        let stated = site.encoding().and_then(|usual| usual.read(self.bytes)).map(|(number, _)| number);
        match site.duty {
            Some(Duty::Length) => self.add(Change::Miscalculated, FAMILIAR + 2),
            Some(Duty::RecordCount) => {
                self.add(Change::Miscalculated, SLIP);
                self.add(Change::Compressed, FAMILIAR);
            }
            Some(Duty::Magic) => {
                let magics = if site.code == Code::Batch { 2..=2 } else { 0..=1 };
                for magic in magics.filter(|magic| Some(*magic) != stated) {
                    self.add(Change::Meant(magic), SLIP);
                }
            }
            Some(Duty::Attributes) => {
                self.add(Change::Packed(None), FAMILIAR + 1);
                for packing in Packing::ALL {
                    self.add(Change::Packed(Some(packing)), FAMILIAR + 1);
                }
            }
            Some(Duty::TimestampDelta | Duty::OffsetDelta) => self.add(Change::Absolute, FAMILIAR),
            Some(Duty::Version) => {
                for version in self.distinct_versions() {
                    self.add(Change::NoLength(version), SLIP);
                    if Some(version) != stated {
                        self.add(Change::Meant(version), SLIP);
                    }
                }
            }
            _ => {}
        }
    }

    /// The versions of a payload that have more or other fields than the one before.
    fn distinct_versions(&self) -> Vec<i64> {
        let catalogue = self.walk.subject.memo.catalogue;
        let name = &self.site.layout.name;
        let shape = |version: i16| {
            catalogue.layout(name, version).map(|layout| (layout.steps.len(), layout.flexible))
        };
        let versions = catalogue.versions(name).iter();
        versions.filter(|version| shape(*version) != shape(version.wrapping_sub(1))).map(i64::from).collect()
    }

    fn of_nullable_struct(&mut self) {
        self.add(Change::NoLength(1), SLIP);
        // Compact lengths and tagged structures have one null, and other structures the other.
        let other: &[u8] = if self.site.null_marker() == 0 { &[0xff] } else { &[0] };
        if self.bytes.starts_with(other) {
            self.add(Change::Null(other), FAMILIAR);
        }
    }

    fn of_varint(&mut self) {
        self.add(Change::Encoded(Encoding::Uvarint), FAMILIAR);
        let usual_size = if self.site.op() == Some(Op::Int64) { 8 } else { 4 };
        for size in [1, 2, 4, 8] {
            self.add(
                Change::Encoded(Encoding::Fixed(size)),
                if size == usual_size { FAMILIAR + 1 } else { SLIP + 1 },
            );
        }
        if self.site.has_length() {
            self.add(Change::Encoded(Encoding::Compact), FAMILIAR + 1);
        }
        // The length of a record cannot be null, so nobody adds 1 to it on purpose.
        if self.site.has_length() && self.site.duty != Some(Duty::Length) {
            self.add(Change::Encoded(Encoding::CompactZigzag), SLIP + 1);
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
                self.add(Change::Encoded(Encoding::CompactZigzag), SLIP);
            }
            Encoding::Uvarint => self.add(Change::Encoded(Encoding::Compact), SLIP),
            _ => {
                // Nothing in a batch is compact, but its records are full of zigzag varints.
                self.add(
                    Change::Encoded(Encoding::Compact),
                    if self.site.is_in_entry() { RARE } else { FAMILIAR },
                );
                self.add(Change::LittleEndian, FAMILIAR + 1);
                self.add(Change::Encoded(Encoding::Uvarint), RARE);
            }
        }
        self.add(Change::Encoded(Encoding::Zigzag), if self.site.is_in_entry() { SLIP } else { RARE });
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
        // The other numbers of entries follow from their content, and need no list of candidates.
        if !matches!(self.site.duty, None | Some(Duty::Key | Duty::Value)) {
            return;
        }
        if self.site.has_length() {
            self.of_content(usual);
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
            // Nor do others count elements that they do not have.
            let is_invented = self.site.code == Code::Payload
                && self.site.op() == Some(Op::Array)
                && length == 0
                && stated > 0;
            self.add(Change::Off(by), if is_tag_count || is_invented { bits + 4 } else { bits });
        }
    }

    /// Adds the changes in which the length of a string, of bytes or of an array counts the wrong thing.
    fn of_content(&mut self, usual: Encoding) {
        let site = self.site;
        for null in NULLS.into_iter().filter(|null| self.bytes.starts_with(null)) {
            let is_usual = usual.read(null) == Some((-1, null.len()));
            let is_wrong = if is_usual { !site.is_nullable() } else { null[0] == 0xff };
            if is_wrong {
                self.add(Change::Null(null), if site.code == Code::Record { FAMILIAR } else { SLIP + 1 });
            }
        }
        if site.op() == Some(Op::Array) {
            self.add(Change::CountInBytes, SLIP + 1);
            if self.walk.is_enclosed() {
                self.add(Change::Uncounted, SLIP + 1);
            }
            if self.walk.is_enclosed() && self.walk.is_at_limit() {
                self.add(Change::Null(&[]), SLIP + 1);
            }
            return;
        }
        // The hint would quote the number.
        let may_be_secret = site.layout.is_sensitive
            && usual.read(self.bytes).is_some_and(|(stated, _)| !(-1..ABSURD_LENGTH).contains(&stated));
        if site.op() != Some(Op::String) && !may_be_secret {
            self.add(Change::Miscalculated, SLIP);
        }
        let Some((Ok(count), prefix)) =
            usual.read(self.bytes).map(|(count, size)| (usize::try_from(count), size))
        else {
            return;
        };
        // A longer text would take too long to check at every site.
        let text = &self.bytes[prefix..self.bytes.len().min(prefix + MAX_TEXT)];
        let sizes = [TextUnit::CodePoint, TextUnit::Utf16].map(|unit| size_of_text(text, count, unit));
        if sizes[0] != count || count > MAX_TEXT / 4 {
            self.add(Change::Characters(TextUnit::CodePoint), TELLTALE);
        }
        if sizes[1] != sizes[0] || count > MAX_TEXT / 4 {
            self.add(Change::Characters(TextUnit::Utf16), TELLTALE);
        }
    }

    /// The lengths that a value at the start of `content` may have, to judge by its bytes.
    fn lengths_of(&self, content: &[u8]) -> Vec<i64> {
        match self.site.op() {
            Some(Op::String) => {
                // The length of the next field may look like a letter.
                let run = text_run(&content[..content.len().min(MAX_TEXT)]) as i64;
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
        // A length counts what follows it, and the records can only come last.
        if matches!(self.site.duty, Some(Duty::BaseOffset | Duty::Length)) {
            return;
        }
        for (index, other) in later.iter().take_while(|other| other.duty != Some(Duty::Records)).enumerate() {
            self.add(Change::Early(*other), RARE);
            // For the next field, both are the same.
            if index > 0 {
                self.add(Change::Late(*other), RARE);
            }
        }
    }
}
