//! The edits that are possible at a site.

use super::costs::*;
use super::edit::{Change, Edit, Kinship, Reach, Reaches, TextUnit};
use super::formats::Duty;
use super::site::{Code, Encoding, Site, SiteKind};
use super::values::{size_of_text, stray_text, text_run};
use super::versions::Differences;
use super::walk::Walk;
use crate::inspect::matching::evidence::length_bits;
use crate::protocol::compression::Packing;
use crate::protocol::decode::fragment::whole_entries;
use crate::protocol::layout::compiled::Op;
use crate::protocol::schema::Role;

/// The numbers of stray bytes that are tried, and the maximum for other bytes than zeros after a message.
const STRAY_SIZES: [usize; 10] = [1, 2, 3, 4, 5, 6, 7, 8, 12, 16];
const MAX_STRAY: usize = 16;
/// A stated length from here on is not a miscalculation, but other bytes, perhaps those of a secret.
const ABSURD_LENGTH: i64 = 1 << 24;

/// The number of bytes in which a text is looked for.
const MAX_TEXT: usize = 1 << 10;
/// What senders write for null: -1 as an integer or as a varint without zigzag, and the null of each varint.
const NULLS: [&[u8]; 6] = [&[0xff], &[0xff; 2], &[0xff; 4], &[0xff, 0xff, 0xff, 0xff, 0x0f], &[0], &[1]];
/// What they write for a null structure: the null of compact lengths, the marker of one that is there, and -1.
const NULL_MARKERS: [&[u8]; 5] = [&[0], &[1], &[0xff], &[0xff; 2], &[0xff; 4]];
/// The maximum size of a header before a second size field.
const MAX_HEADER: usize = 128;

/// Returns the edits up to some cost that can begin at the next site of a walk.
pub fn edits<'l>(
    walk: &Walk<'l, '_>,
    site: Site<'l>,
    others: &Differences<'l>,
    max_cost: i32,
) -> Vec<Edit<'l>> {
    if walk.lacks(&site) {
        return Vec::new();
    }
    let mut changes = Changes { walk, site, bytes: walk.rest(), found: Vec::new() };
    changes.extra_bytes(others);
    changes.of_value(others);
    changes.of_duty();
    changes.moves();
    let is_stored = walk.subject.memo.is_stored;
    // A reach can make a change one bit cheaper.
    let max_base = max_cost.saturating_add(bits(1)) - surcharge(walk);
    let mut edits = Vec::new();
    for (change, cost) in changes.found {
        let is_discounted = matches!(change, Change::Missing)
            || walk.edits().iter().any(|earlier| earlier.is_repeated_by(&change, &site));
        if (cost <= max_base || is_discounted) && (!is_stored || can_undo_damage(walk, &site, &change)) {
            edits.extend(edit(walk, site, change, cost));
        }
    }
    if walk.is_at_start() && !is_stored {
        edits.extend(with_reaches(
            walk,
            site,
            Change::LittleEndian,
            FAMILIAR,
            Reaches::only(Reach::Everything),
        ));
    }
    // Before a batch is entered, its reversed length can pass for that of one which the broker has cut off.
    if (site.begins_layout() || site.is_entry())
        && site.code != Code::Record
        && walk.is_new(&site)
        && !is_stored
    {
        let reaches = Reaches::only(Reach::Numbers);
        edits.extend(with_reaches(walk, site, Change::LittleEndian, FAMILIAR + bits(1), reaches));
    }
    edits.retain(|edit| edit.cost <= max_cost);
    edits
}

/// The least that an edit at the next site of a walk can cost.
pub fn least_cost(walk: &Walk<'_, '_>, site: &Site<'_>) -> i32 {
    if walk.is_in_gap() {
        WIDER_GAP_AT_END
    } else if walk.edits().iter().any(|earlier| earlier.is_repeated_by(&earlier.change, site)) {
        REPEATED
    } else if site.is_in_entry() || matches!(site.op(), Some(Op::String | Op::Bytes)) {
        TELLTALE + surcharge(walk)
    } else {
        TAGS_MISSING.min(WITHOUT_ONE) + surcharge(walk)
    }
}

/// The additional cost of a new mistake after those that a walk has.
fn surcharge(walk: &Walk<'_, '_>) -> i32 {
    if walk.subject.is_other_version() {
        FURTHER_MISTAKE + IN_OTHER_VERSION
    } else if walk.has_mistakes() {
        FURTHER_MISTAKE
    } else {
        0
    }
}

/// The cost of a length that is off by more than one. The further off it is, the more of it is left unexplained.
pub fn cost_of_excess(by: i64) -> i32 {
    bits(-length_bits(by.abs(), 0) - 1)
}

/// Whether the stored checksum would confirm a change in a broker's file. It does not cover the first fields of an
/// entry, so there a lost byte could belong to any of them, and an offset would move.
fn can_undo_damage(walk: &Walk<'_, '_>, site: &Site<'_>, change: &Change<'_>) -> bool {
    match (site.duty, change) {
        _ if change.precedes() => false,
        (Some(Duty::Length), Change::Miscalculated) | (Some(Duty::Magic), Change::Meant(_)) => true,
        (Some(Duty::Attributes), _) => true,
        _ => walk.is_under_checksum(),
    }
}

/// The edit of a change, with all the reaches that it can have.
fn edit<'l>(walk: &Walk<'l, '_>, site: Site<'l>, change: Change<'l>, cost: i32) -> Option<Edit<'l>> {
    let is_in_array = walk.is_in_array();
    // These have no effect on most values, so the earlier elements may have had them too.
    let is_conditional = matches!(change, Change::Null(_) | Change::Characters(_) | Change::Miscalculated);
    // Strings without a length differ in it.
    let is_repeatable = !(site.has_length() && matches!(change, Change::NoLength(2..)));
    let is_new = is_conditional || walk.is_new(&site);
    let is_exception = !is_conditional && site.step().is_some() && walk.has_right_one_like(&site);
    let exception = if is_exception { NOT_EVERYWHERE } else { 0 };
    let reaches = Reaches::of(|reach| match reach {
        Reach::Once if !is_in_array => Some(0),
        Reach::Once if is_conditional => None,
        Reach::Once => Some(ONE_ELEMENT),
        Reach::Field if !is_in_array || !is_repeatable => None,
        Reach::Field => Some(if is_new { 0 } else { ONE_ELEMENT }),
        _ if is_new => cost_of_reach(change, &site, reach).map(|cost| bits(cost) + exception),
        _ => None,
    });
    with_reaches(walk, site, change, cost, reaches)
}

/// The edit of a change that has a `cost` as the first mistake of a walk.
fn with_reaches<'l>(
    walk: &Walk<'l, '_>,
    site: Site<'l>,
    change: Change<'l>,
    cost: i32,
    reaches: Reaches,
) -> Option<Edit<'l>> {
    let (reach, cost_of_reach) = reaches.cheapest()?;
    let repeated = walk.edits().iter().position(|earlier| earlier.is_repeated_by(&change, &site));
    let (kinship, cost) = match (change, repeated) {
        (Change::Missing, _) if walk.is_in_gap() && walk.is_at_limit() => {
            (Kinship::WidensGap, WIDER_GAP_AT_END)
        }
        (_, Some(earlier)) if walk.edits()[earlier].visits == walk.visits => return None,
        (_, Some(earlier)) => (Kinship::Repeats(earlier), REPEATED),
        (Change::Missing, _) if walk.is_in_gap() => (Kinship::WidensGap, WIDER_GAP),
        _ => (Kinship::New, cost + surcharge(walk)),
    };
    let cost = cost + cost_of_reach;
    Some(Edit { change, reach, reaches, site, place: walk.place(), visits: walk.visits, cost, kinship })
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

/// Collects the changes at a site, each with its cost.
struct Changes<'w, 'l, 'b> {
    walk: &'w Walk<'l, 'b>,
    site: Site<'l>,
    /// The bytes from the site on.
    bytes: &'b [u8],
    found: Vec<(Change<'l>, i32)>,
}

impl<'l> Changes<'_, 'l, '_> {
    fn add(&mut self, change: Change<'l>, cost: i32) {
        self.found.push((change, cost));
    }

    fn extra_bytes(&mut self, others: &Differences<'l>) {
        let site = self.site;
        if self.bytes.is_empty() {
            return;
        }
        for foreign in others.before(&site) {
            // Nearby versions are confused more often.
            let distance = foreign.layout.version.abs_diff(site.layout.version).clamp(1, 5);
            self.add(Change::Foreign(foreign), FOREIGN_FIELD + bits(i32::from(distance) - 1));
        }
        if matches!(site.kind, SiteKind::End) && self.bytes[0] == 0 {
            self.add(Change::ExtraTags, if site.is_in_header() { TAGS_EXTRA } else { SLIP });
        }
        self.strays();
        for encoding in [Encoding::Fixed(2), Encoding::Compact] {
            if stray_text(site.definition(), self.bytes, encoding).is_ok() {
                self.add(Change::StrayText(encoding), STRAY_TEXT);
            }
        }
        if site.step().is_some()
            && site.duty.is_none()
            && !site.is_in_entry()
            && !self.follows_missing_field()
        {
            self.add(Change::Twice, SLIP);
        }
        if site.begins_layout() && site.code == Code::Fields && self.walk.subject.size.is_some() {
            self.second_size();
        }
    }

    /// Whether the walk has just left out a field. A value that seems to be written twice is then the value of both.
    fn follows_missing_field(&self) -> bool {
        /// The tagged fields and the end of a header lie between its last field and the body.
        const NEAR: usize = 3;
        self.walk.edits().iter().any(|edit| {
            matches!((edit.change, edit.site.kind), (Change::Missing, SiteKind::Field(_)))
                && self.walk.visits <= edit.visits + NEAR
        })
    }

    fn strays(&mut self) {
        let is_stray = |edit: &Edit<'_>| matches!(edit.change, Change::Stray(_));
        if self.walk.edits().last().is_some_and(|last| is_stray(last) && last.visits == self.walk.visits) {
            return;
        }
        let len = self.bytes.len();
        if !self.walk.is_at_last_site() {
            for size in STRAY_SIZES.into_iter().filter(|size| *size <= len) {
                let unusual = if size.is_power_of_two() { 0 } else { bits(2) };
                self.add(Change::Stray(size), ZEROS_WITHIN + unusual);
            }
        } else if len <= MAX_STRAY || self.bytes.iter().take(MAX_TEXT).all(|byte| *byte == 0) {
            // A buffer can be too long by any amount.
            self.add(Change::Stray(len), ZEROS_AT_END);
        }
    }

    /// Adds a size field that counts the remaining bytes. Before the header, it can follow a copy of that.
    fn second_size(&mut self) {
        let bytes = self.bytes;
        let last = if self.site.is_in_header() { MAX_HEADER } else { 0 };
        for at in 0..=last.min(bytes.len()) {
            let Some((size, _)) = Encoding::Fixed(4).read(&bytes[at..]) else { return };
            let rest = &bytes[at + 4..];
            if size == rest.len() as i64 && size > 0 && (at == 0 || at >= 4 && rest.starts_with(&bytes[..at]))
            {
                self.add(Change::FramedTwice(at + 4), FRAMED_TWICE);
            }
        }
    }

    fn of_value(&mut self, others: &Differences<'l>) {
        let site = self.site;
        let role = site.step().and_then(|_| site.definition().role);
        match site.kind {
            // Without them, nothing says what the message is.
            SiteKind::Field(_) if matches!(role, Some(Role::ApiKey | Role::ApiVersion)) => {}
            SiteKind::Field(_) if matches!(site.duty, Some(Duty::Records | Duty::Version)) => {}
            SiteKind::Field(_) if others.lacks(&site) => self.add(Change::Missing, NEWER_FIELD_MISSING),
            SiteKind::Field(_) if self.walk.is_at_limit() && !site.is_in_entry() => {
                self.add(Change::Missing, ENDS_EARLY);
            }
            SiteKind::Field(_) => self.add(Change::Missing, FIELD_MISSING),
            SiteKind::TagCount => self.add(Change::Missing, TAGS_MISSING),
            // Without an element, it is the count that is wrong.
            SiteKind::Element(_) | SiteKind::Tag | SiteKind::End => {}
        }
        if let Some(id) = self.walk.awaited_id(&site) {
            self.add(Change::Meant(id), OTHER_ID);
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
            Some(Duty::Length) => self.add(Change::Miscalculated, FAMILIAR + bits(2)),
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
                self.add(Change::Packed(None), FAMILIAR + bits(1));
                for packing in Packing::ALL {
                    self.add(Change::Packed(Some(packing)), FAMILIAR + bits(1));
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
        for null in NULL_MARKERS.into_iter().filter(|null| self.bytes.starts_with(null)) {
            if null != [self.site.null_marker()] {
                self.add(Change::Null(null), NULL_MARKER);
            }
        }
    }

    fn of_varint(&mut self) {
        self.add(Change::Encoded(Encoding::Uvarint), FAMILIAR);
        let usual_size = if self.site.op() == Some(Op::Int64) { 8 } else { 4 };
        for size in [1, 2, 4, 8] {
            self.add(
                Change::Encoded(Encoding::Fixed(size)),
                if size == usual_size { FAMILIAR + bits(1) } else { SLIP + bits(1) },
            );
        }
        if self.site.has_length() {
            self.add(Change::Encoded(Encoding::Compact), FAMILIAR + bits(1));
        }
        // The length of a record cannot be null, so nobody adds 1 to it on purpose.
        if self.site.has_length() && self.site.duty != Some(Duty::Length) {
            self.add(Change::Encoded(Encoding::CompactZigzag), SLIP + bits(1));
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
            self.add(Change::Encoded(Encoding::Fixed(other)), if is_next { INTEGER_WIDTH } else { RARE });
        }
        if size > 1 {
            self.add(Change::Encoded(Encoding::Uvarint), SLIP + bits(1));
            self.add(Change::Encoded(Encoding::Zigzag), SLIP + bits(1));
            self.add(Change::Text(Encoding::Compact), RARE);
            self.add(Change::Text(Encoding::Fixed(2)), RARE);
        }
    }

    fn of_length_encoding(&mut self, usual: Encoding) {
        let not_compact = Change::NotCompact.encoding(&self.site);
        match usual {
            Encoding::Compact => {
                self.add(Change::Encoded(Encoding::Uvarint), WITHOUT_ONE);
                self.add(Change::NotCompact, NOT_COMPACT);
                // The sender has added the one, but knows no varints. One byte is enough for those below 128.
                if let Some(Encoding::Fixed(size)) = not_compact {
                    self.add(Change::Encoded(Encoding::PlusOne(size)), LENGTH_WIDTH);
                }
                if self.bytes.first().is_some_and(|byte| *byte >= 0x80) {
                    self.add(Change::Encoded(Encoding::PlusOne(1)), FAMILIAR);
                }
                self.add(Change::Encoded(Encoding::CompactZigzag), SLIP);
            }
            Encoding::Uvarint => self.add(Change::Encoded(Encoding::Compact), SLIP),
            _ => {
                // Nothing in a batch is compact, but its records are full of zigzag varints.
                self.add(
                    Change::Encoded(Encoding::Compact),
                    if self.site.is_in_entry() { RARE } else { NOT_COMPACT },
                );
                self.add(Change::LittleEndian, FAMILIAR + bits(1));
                self.add(Change::Encoded(Encoding::Uvarint), RARE);
            }
        }
        self.add(Change::Encoded(Encoding::Zigzag), if self.site.is_in_entry() { SLIP } else { RARE });
        for size in [1, 2, 4, 8] {
            let other = Encoding::Fixed(size);
            if other != usual && Some(other) != not_compact {
                let cost = match (self.site.kind, size) {
                    (SiteKind::TagCount, 2 | 4) => TAGS_WIDER,
                    (_, 2 | 4) if self.site.has_length() => LENGTH_WIDTH,
                    _ => LENGTH_WIDTH + bits(2),
                };
                self.add(Change::Encoded(other), cost);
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
        let is_array = self.site.op() == Some(Op::Array);
        if self.site.has_length() {
            self.of_content(usual);
            for length in self.lengths_of(self.bytes).into_iter().filter(|length| *length > 0) {
                self.add(Change::NoLength(length), RARE + bits(2));
            }
        }
        if is_array {
            let cost = match self.site.code {
                Code::Fields if self.walk.has_right_one_like(&self.site) => COUNT_MISSING + NOT_EVERYWHERE,
                Code::Fields => COUNT_MISSING,
                _ => RARE,
            };
            self.add(Change::NoCount, cost);
        }
        let Some((stated, prefix)) = usual.read(self.bytes) else { return };
        if !(-1..ABSURD_LENGTH).contains(&stated) {
            return;
        }
        if matches!(self.site.kind, SiteKind::TagCount) {
            // Senders that have tagged fields know how many.
            if stated > 0 {
                self.add(Change::Off(stated), TAGS_MISCOUNTED + cost_of_excess(stated));
            }
            return;
        }
        // Senders do not count elements of a payload that they do not have.
        let is_invented = self.site.code == Code::Payload && is_array && stated > 0;
        let mut lengths = self.lengths_of(&self.bytes[prefix..]);
        if is_array {
            self.add(Change::AnyCount, OTHER_LENGTH);
            lengths.extend([stated - 1, stated + 1]);
        } else {
            lengths.extend(stated - 8..=stated + 8);
        }
        lengths.sort_unstable();
        lengths.dedup();
        for length in lengths.into_iter().filter(|length| *length >= 0 && *length != stated) {
            let by = stated - length;
            let cost = match by {
                // That is n instead of n+1.
                -1 if usual == Encoding::Compact => continue,
                -1 | 1 if self.site.is_in_entry() => SLIP,
                -1 | 1 => OFF_BY_ONE,
                _ => OTHER_LENGTH + cost_of_excess(by),
            };
            self.add(Change::Off(by), if is_invented && length == 0 { cost + bits(8) } else { cost });
        }
    }

    /// Adds the changes in which the length of a string, of bytes or of an array counts the wrong thing.
    fn of_content(&mut self, usual: Encoding) {
        let site = self.site;
        for null in NULLS.into_iter().filter(|null| self.bytes.starts_with(null)) {
            let is_usual = usual.read(null) == Some((-1, null.len()));
            let is_wrong = if is_usual { !site.is_nullable() } else { null[0] == 0xff };
            if is_wrong {
                let cost = match site.code {
                    Code::Record => FAMILIAR,
                    _ if is_usual => NULL_FOR_EMPTY,
                    _ => SLIP + bits(1),
                };
                self.add(Change::Null(null), cost);
            }
        }
        if site.op() == Some(Op::Array) {
            // librdkafka writes the null for all topics like this. A broker reads it as null, so no repair may make it empty.
            let has_special_null = site.definition().absence.is_some_and(|absence| absence.null.is_some());
            if usual == Encoding::Compact && has_special_null && self.bytes.starts_with(&[0; 4]) {
                self.add(Change::Null(&[0; 4]), WITHOUT_ONE);
            }
            self.add(Change::CountInBytes, SLIP + bits(1));
            if self.walk.is_enclosed() {
                self.add(Change::Uncounted, if site.code == Code::Payload { RARE } else { SLIP + bits(1) });
            }
            if self.walk.is_enclosed() && self.walk.is_at_limit() {
                self.add(Change::Null(&[]), SLIP + bits(1));
            }
            return;
        }
        if site.op() == Some(Op::Bytes) && site.definition().format.is_some() {
            self.add(Change::Uncounted, SLIP + bits(1));
        }
        if site.op() != Some(Op::String) {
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
            _ => Vec::new(),
        }
    }

    fn moves(&mut self) {
        // A length counts what follows it, and the records can only come last.
        if matches!(self.site.duty, Some(Duty::BaseOffset | Duty::Length)) || self.bytes.is_empty() {
            return;
        }
        let later = self.walk.later_sites();
        let last_field = later.iter().rposition(|other| other.step().is_some());
        // Some messages begin with the throttle time, and others end with it.
        let cost_of = |moved: &Site<'_>, index: usize| {
            let is_throttle_time = moved.definition().role == Some(Role::ThrottleTime);
            if is_throttle_time && Some(index) == last_field { MOVED_LAST } else { RARE }
        };
        for (index, other) in later.iter().take_while(|other| other.duty != Some(Duty::Records)).enumerate() {
            let (early, late) = (cost_of(other, index), cost_of(&self.site, index));
            // For the next field, both are the same.
            if index > 0 || early <= late {
                self.add(Change::Early(*other), early);
            }
            if index > 0 || early > late {
                self.add(Change::Late(*other), late);
            }
        }
    }
}
