//! The sentences of hints: what was written, where, and what follows if it is corrected.

use super::suggestion::Fault;
use crate::inspect::diagnostics::checksum::cause_text;
use crate::inspect::matching::missing_start::MissingStart;
use crate::inspect::matching::names::names;
use crate::inspect::matching::repair::{
    Cause, Change, Code, Consequence, ContentKind, Duty, Encoding, Explanation, Kinship, Message, Miscount,
    Mistake, OtherContent, OtherVersion, Place, Reach, Shown, Site, SiteKind, WrongSize, size_hint,
};
use crate::protocol::codec::hex;
use crate::protocol::compression::{Compression, Packing};
use crate::protocol::decode::Rival;
use crate::protocol::layout::Catalogue;
use crate::protocol::layout::compiled::Op;
use crate::protocol::schema::Direction;
use crate::support::clauses::{Clauses, clauses};
use crate::support::escape;

/// The number of explanations with several mistakes that a hint has: the best, and its rivals.
const MAX_COMBINATIONS: usize = 3;

pub const NO_SIZE: &str = "the size field is missing";

/// What the sentences say about the message itself.
pub struct Setting<'s> {
    /// The word for all of the bytes.
    pub whole: &'s str,
    /// The clause that says which version they should have.
    pub expected: &'s str,
    /// Whether the value of the size field may be quoted.
    pub may_quote_size: bool,
}

/// Describes explanations that fit about equally well, in their order. Only the first can be sure.
pub fn explanations(all: &[&Explanation<'_>], is_sure: bool, setting: &Setting<'_>) -> Clauses {
    let Some(best) = all.first() else { return Clauses::default() };
    if let (None, [], Some(WrongSize { says, should })) = (&best.version, &best.mistakes[..], best.size) {
        return size_hint(says, should);
    }
    let is_version = |found: &Explanation<'_>| found.version.is_some() && found.mistakes.is_empty();
    let is_one_place = |found: &Explanation<'_>| found.version.is_none() && found.is_single();
    let worded = |found: &Explanation<'_>| {
        let is_fact = is_sure && std::ptr::addr_eq(found, *best);
        Vec::from_iter(sentences(&found.mistakes).map(|Sentence { subject, predicate }| Sentence {
            subject,
            predicate: with_certainty(&predicate, is_fact),
        }))
    };
    let mut texts = Vec::new();
    let mut combinations = 0;
    for (index, found) in all.iter().enumerate() {
        if is_version(found) {
            if !all[..index].iter().any(|other| is_version(other)) {
                let versions = all.iter().filter(|other| is_version(other)).flat_map(|other| &other.version);
                texts.push(other_version(&Vec::from_iter(versions), "is valid as", setting));
            }
        } else if is_one_place(found) {
            if !all[..index].iter().any(|other| is_one_place(other)) {
                let alike = all.iter().filter(|other| is_one_place(other));
                texts.push(any_of(alike.flat_map(|other| worded(other))).into());
            }
        } else if combinations < MAX_COMBINATIONS {
            combinations += 1;
            let version =
                found.version.iter().map(|version| other_version(&[version], "is written as", setting));
            let mistakes = worded(found).into_iter().map(|sentence| any_of([sentence].into_iter()).into());
            texts.push(Clauses::linked(version.chain(mistakes), "also, "));
        }
    }
    let mut text = Clauses::linked(texts, "or ");
    let consequences = Vec::from_iter(all.iter().map(|found| found.consequence.as_ref().map(consequence)));
    match &consequences[0] {
        Some(first) if consequences.iter().all(|other| other.as_ref() == Some(first)) => {
            text.push(format!("then {first} after the correction"));
        }
        _ if all.iter().all(|found| found.version.is_some()) => {}
        // A wrong checksum keeps no byte from being decoded.
        _ if best.mistakes.iter().all(|one| one.checksum.is_some()) => {}
        _ => text.push("then all bytes can be decoded after the correction"),
    }
    let versions = || all.iter().flat_map(|found| &found.version);
    if let Some(relabeled) = versions().find(|version| version.in_header.is_some()) {
        let fixes = versions().filter(|version| version.versions == relabeled.versions).map(version_fix);
        text.push(Vec::from_iter(fixes).join(", or "));
    }
    if let Some(WrongSize { says, should }) = best.size.filter(|_| setting.may_quote_size) {
        text.push(format!("the size field is {says}, but {should} bytes follow it"));
    }
    text
}

/// The mistakes of an explanation one by one, each with the causes of its differences.
pub fn faults(found: &Explanation<'_>, is_sure: bool, setting: &Setting<'_>) -> Vec<(Vec<Cause>, Fault)> {
    let mut faults = Vec::new();
    if let Some(WrongSize { says, should }) = found.size {
        let size = if setting.may_quote_size {
            // Other corrections change the size again.
            let sentence = if found.count() == 0 {
                size_hint(says, should).prefixed("the ")
            } else {
                clauses!["the size field is {says}, but {should} bytes follow it"]
            };
            fault(sentence, &says.to_string(), "set the size field to the number of bytes after it")
        } else {
            fault(
                "the size field is wrong".to_owned(),
                "",
                "set the size field to the number of bytes after it",
            )
        };
        faults.push((vec![Cause::Size], size));
    }
    if let Some(version) = &found.version {
        let sentence =
            other_version(&[version], if is_sure { "is written as" } else { "may be written as" }, setting);

        faults.push((vec![Cause::Version], fault(sentence, "", &version_fix(version))));
    }
    let mut first = 0;
    for (gap, Sentence { subject, predicate }) in gaps(&found.mistakes).zip(sentences(&found.mistakes)) {
        let (label, help) = advice(gap);
        let sentence = format!("{subject} {}", with_certainty(&predicate, is_sure));
        faults
            .push(((first..first + gap.len()).map(Cause::Mistake).collect(), fault(sentence, &label, &help)));
        first += gap.len();
    }
    faults
}

/// What the repair of a message in another version does.
pub fn version_fix(version: &OtherVersion) -> String {
    match version.in_header {
        Some(written) => format!("change the version in the header to {written}"),
        None => format!("encode the body as v{}", version.stated),
    }
}

/// Says what some bytes are instead of a body or a batch. `own` is the name of their message.
pub fn other_content(catalogue: &Catalogue, found: &OtherContent, own: &str) -> Clauses {
    let bytes = format!("the {} bytes at {:#06x}", found.bytes.len(), found.bytes.start);
    match found.kind {
        ContentKind::NoBatch if found.is_text => {
            clauses!["{bytes} are text, not a record batch", "each value must be in a record within a batch"]
        }
        ContentKind::NoBatch => {
            clauses![
                "{bytes} do not begin with a record batch",
                "each value must be in a record within a batch"
            ]
        }
        ContentKind::NoBody if found.is_text => clauses!["{bytes} are text, not the body of {own}"],
        ContentKind::NoBody => clauses!["{bytes} do not look like the body of {own}"],
        ContentKind::Body((direction, key, version)) => {
            let api = catalogue.api_name(key);
            let direction = if direction == Direction::Request { "request" } else { "response" };
            format!(
                "this may not be {own}: {bytes} are valid as the {direction} body of {} v{version}",
                escape::line(&api)
            )
            .into()
        }
    }
}

/// The mistake of a frame without its size field.
pub fn no_size(is_sure: bool) -> Fault {
    let sentence = if is_sure { NO_SIZE } else { "the size field may be missing" };
    fault(sentence.to_owned(), "missing", "begin with the number of bytes that follow, as an int32")
}

/// The fault of a request that lacks its first bytes.
pub fn missing_start(catalogue: &Catalogue, found: &MissingStart) -> Fault {
    let is_response = found.candidates[0].direction == Direction::Response;
    let what = match (found.remnant(), found.start.len()) {
        _ if is_response => "the input may start after the correlation id of a response".to_owned(),
        (0, 8) => "the input may start at the correlation id of a request".to_owned(),
        (0, missing) => format!("the first {missing} bytes of a request may be missing"),
        (remnant, _) => format!("the size field of a request may have only {remnant} of its 4 bytes"),
    };
    let sentence =
        Clauses::from(what).and(format!("the rest is valid as {}", names(catalogue, &found.candidates)));
    let help = if is_response {
        "begin with the size and the correlation id (int32 each)"
    } else {
        "begin with the size (int32), the API key and the API version (int16 each)"
    };
    fault(sentence, "the start is missing", help)
}

/// The other response that a message with a guessed API may be, for the end of its hint.
pub fn rival_api(catalogue: &Catalogue, (_, key, version): Message) -> String {
    let name = catalogue.api_name(key);
    format!("without its request, it may also be a response of {name} v{version} with other mistakes")
}

/// The other interpretation of a message, for the end of its hint.
pub fn rival(rival: Rival) -> &'static str {
    match rival {
        Rival::Truncation => "or the size field is right, and the input is truncated",
        Rival::Boundary => "the message may also begin or end at another byte",
        Rival::Direction => "it is uncertain whether this is a request or a response",
        Rival::Api => "the bytes may also belong to another API",
    }
}

fn fault(sentence: impl Into<Clauses>, label: &str, help: &str) -> Fault {
    Fault {
        sentence: sentence.into(),
        label: label.to_owned(),
        help: help.to_owned(),
        path: String::new(),
        occurrences: Vec::new(),
    }
}

/// A predicate of a hint as a fact, or as a possibility.
fn with_certainty(predicate: &str, is_sure: bool) -> String {
    const VERBS: [(&str, &str, &str); 5] = [
        ("should probably be", "should be", "should perhaps be"),
        ("seems to be", "is", "may be"),
        ("seem to be", "are", "may be"),
        ("seems to have", "has", "may have"),
        ("seems to count", "counts", "may count"),
    ];
    match VERBS.iter().find(|(verb, ..)| predicate.contains(verb)) {
        Some((verb, fact, possibility)) => {
            predicate.replacen(verb, if is_sure { fact } else { possibility }, 1)
        }
        None => predicate.to_owned(),
    }
}

/// Says what to insert into a gap. Only constants are quoted, since the input may contain a secret.
fn insertion(gap: &[Mistake<'_>]) -> String {
    let parts = gap.iter().map(|mistake| {
        let site = &mistake.edit.site;
        let what = match mistake.edit.change {
            Change::Missing if matches!(site.kind, SiteKind::TagCount) => {
                return "00 (no tagged fields)".to_owned();
            }
            Change::Null(_) if site.is_nullable() => return format!("{} (null)", null_bytes(site)),
            Change::Missing if site.code == Code::Record && site.op() == Some(Op::Array) => number_name(site),
            // The encoding of such a field is that of its length.
            Change::Missing if site.has_length() || site.op() == Some(Op::Bool) => return name(site),
            Change::Missing => name(site),
            _ => number_name(site),
        };
        match site.encoding() {
            Some(right) if gap.len() == 1 => format!("{what} as {}", encoding(right)),
            _ => what,
        }
    });
    format!("insert {}", Vec::from_iter(parts).join(", "))
}

/// The encoding of null at a site, in hex.
fn null_bytes(site: &Site<'_>) -> String {
    hex::pairs(&site.encoding().map_or_else(|| vec![site.null_marker()], |encoding| encoding.bytes(-1)))
}

/// A label for the bytes of a mistake, or of fields that are missing in a row, and what to do about it.
fn advice(gap: &[Mistake<'_>]) -> (String, String) {
    let mistake = &gap[0];
    let Mistake { edit, .. } = mistake;
    let site = &edit.site;
    let (label, help) = match edit.change {
        Change::Missing | Change::NoLength(_) | Change::NoCount | Change::Uncounted | Change::Null([]) => {
            return ("missing".to_owned(), insertion(gap));
        }
        Change::Twice | Change::FramedTwice(_) => ("written twice", "remove the duplicate"),
        Change::Stray(1) => ("extra", "remove the extra byte"),
        Change::Stray(size) => return ("extra".to_owned(), format!("remove the {size} extra bytes")),
        Change::StrayText(_) => ("extra", "remove the extra string"),
        Change::ExtraTags => ("extra", "remove the extra tagged_fields byte"),
        Change::Foreign(foreign) => return ("extra".to_owned(), format!("remove {}", name(&foreign))),
        Change::Early(_) | Change::Late(_) => ("out of order", "write the fields in schema order"),
        Change::Text(_) | Change::BareText(_) => ("text", "write the value in binary"),
        Change::Miscalculated if site.duty == Some(Duty::Checksum) && site.code == Code::Batch => {
            ("wrong checksum", "compute the CRC-32C from attributes to the end of the batch")
        }
        Change::Miscalculated if site.duty == Some(Duty::Checksum) => {
            ("wrong checksum", "compute the CRC-32 from magic to the end of the message")
        }
        Change::Off(_) | Change::Miscalculated if mistake.is_recompressed => {
            return (stated_number(mistake), "recompute the length after compressing".to_owned());
        }
        Change::Off(_)
        | Change::AnyCount
        | Change::Miscalculated
        | Change::Meant(_)
        | Change::OtherApi(_) => {
            let mut help = format!("write {}", number(site, mistake.meant));
            // The bytes of these have another number.
            if let Some(right @ (Encoding::Compact | Encoding::Zigzag)) = site.encoding() {
                help += &format!(", as {}", encoding(right));
            }
            return (stated_number(mistake), help);
        }
        Change::CountInBytes => ("counts bytes", "write the number of elements"),
        Change::Characters(_) => ("counts characters", "write the length in UTF-8 bytes"),
        Change::Null(_) if site.is_nullable() => {
            return ("meant as null".to_owned(), format!("write {} for null", null_bytes(site)));
        }
        Change::Null(_) => ("null", "write an empty value"),
        Change::Absolute => ("absolute", "subtract the base value of the batch"),
        Change::Packed(_) => {
            ("", "use the codec from the batch attributes, with the framing that Kafka expects")
        }
        Change::Compressed => ("missing here", "compress only the records"),
        Change::Encoded(_) | Change::NotCompact | Change::LittleEndian => {
            return match (edit.change.encoding(site), site.encoding()) {
                (Some(Encoding::Little(_)), _) => {
                    ("little-endian".to_owned(), "write the most significant byte first".to_owned())
                }
                (Some(Encoding::Uvarint), Some(Encoding::Compact)) => {
                    ("n instead of n+1".to_owned(), "add 1, since 0 stands for null".to_owned())
                }
                (Some(written), Some(right)) => {
                    (encoding(written), format!("write it as {}", encoding(right)))
                }
                _ => (String::new(), "use the encoding of the field's type".to_owned()),
            };
        }
    };
    (label.to_owned(), help.to_owned())
}

/// The mistakes, with those of fields that are missing in a row taken together.
fn gaps<'m, 'l>(mistakes: &'m [Mistake<'l>]) -> impl Iterator<Item = &'m [Mistake<'l>]> {
    mistakes.chunk_by(|_, next| next.edit.kinship == Kinship::WidensGap)
}

/// Says in which versions a message fits, and what a conversion from the first of them adds and drops.
fn other_version(all: &[&OtherVersion], verb: &str, setting: &Setting<'_>) -> Clauses {
    let mut versions = Vec::from_iter(all.iter().flat_map(|other| &other.versions));
    versions.sort_unstable();
    versions.dedup();
    let names = Vec::from_iter(versions.iter().map(|version| format!("v{version}"))).join(" or ");
    let losses = &all[0].losses;
    let mut differences = Vec::new();
    for (names, what) in [(&losses.added, "missing"), (&losses.dropped, "extra"), (&losses.emptied, "null")] {
        if !names.is_empty() {
            let names = Vec::from_iter(names.iter().map(|name| escape::line(name)));
            differences.push(format!("{what}: {}", names.join(", ")));
        }
    }
    let mut text = format!("the {} {verb} {names}, {}", setting.whole, setting.expected);
    if !differences.is_empty() {
        text += &format!(" ({})", differences.join("; "));
    }
    let stated = all[0].stated;
    match all[0].is_stated_flexible {
        Some(true) => clauses!["{text}", "v{stated} is flexible, with compact lengths and tagged fields"],
        Some(false) => {
            clauses!["{text}", "v{stated} is not flexible, so it has no compact lengths or tagged fields"]
        }
        None => text.into(),
    }
}

/// A sentence for each mistake. Fields that are missing in a row share one.
fn sentences(mistakes: &[Mistake<'_>]) -> impl Iterator<Item = Sentence> {
    gaps(mistakes).map(|gap| {
        let Some((last, [first, between @ ..])) = gap.split_last() else { return sentence(&gap[0]) };
        let mut subject = format!("{} at {}", name(&first.edit.site), place(first.edit.place));
        for mistake in between {
            subject += &format!(", {}", name(&mistake.edit.site));
        }
        subject += &format!(" and {}", name(&last.edit.site));
        Sentence { subject, predicate: format!("seem to be missing{}", likewise(first)) }
    })
}

/// A statement about a place.
struct Sentence {
    subject: String,
    predicate: String,
}

/// Joins alternatives, and says only once what they have in common.
fn any_of(sentences: impl Iterator<Item = Sentence>) -> String {
    let mut groups: Vec<(Vec<String>, String)> = Vec::new();
    for Sentence { subject, predicate } in sentences {
        match groups.iter_mut().find(|(_, known)| *known == predicate) {
            Some((subjects, _)) if subjects.contains(&subject) => {}
            Some((subjects, _)) if !subject.contains(" and ") => subjects.push(subject),
            // "A and B or C and D" could not be read.
            _ => groups.push((vec![subject], predicate)),
        }
    }
    let texts = groups.iter().map(|(subjects, predicate)| format!("{} {predicate}", subjects.join(" or ")));
    Vec::from_iter(texts).join(", or ")
}

fn sentence(mistake: &Mistake<'_>) -> Sentence {
    let edit = &mistake.edit;
    let site = &edit.site;
    let at = format!("at {}", place(edit.place));
    let value = format!("{} {at}", name(site));
    let number = format!("{} {at}", number_name(site));
    let (subject, predicate) = match edit.change {
        Change::LittleEndian if matches!(edit.reach, Reach::Numbers | Reach::Everything) => {
            let is_all = edit.reach == Reach::Everything || site.is_in_header();
            let subject =
                if is_all { "the integers".to_owned() } else { format!("the integers from {value} on") };
            return Sentence { subject, predicate: "are little-endian, but must be big-endian".to_owned() };
        }
        Change::Missing if site.code == Code::Record && site.op() == Some(Op::Array) => {
            (number, "seems to be missing".to_owned())
        }
        Change::Missing => (value, "seems to be missing".to_owned()),
        Change::Twice => (value, "seems to be written twice".to_owned()),
        Change::Stray(1) => (format!("the byte {at} ({})", before(site)), "seems to be extra".to_owned()),
        Change::Stray(size) => {
            (format!("the {size} bytes {at} ({})", before(site)), "seem to be extra".to_owned())
        }
        Change::FramedTwice(4) => (format!("the size field {at}"), "seems to be written twice".to_owned()),
        Change::FramedTwice(_) => {
            (format!("the size field and the header {at}"), "seem to be written twice".to_owned())
        }
        Change::StrayText(_) => {
            (format!("the string {at} ({})", before(site)), "seems to be extra".to_owned())
        }
        Change::ExtraTags if site.is_in_header() && !site.layout.flexible => (
            format!("the tagged_fields byte {at}"),
            format!("seems to be extra: {} has none", structure(site)),
        ),
        Change::ExtraTags => {
            (format!("the tagged_fields byte {at} ({})", before(site)), "seems to be extra".to_owned())
        }
        Change::Foreign(foreign) => (
            format!("{} {at}", name(&foreign)),
            format!(
                "seems to be extra: it is a field of v{}, not of v{}",
                foreign.layout.version, site.layout.version
            ),
        ),
        Change::Early(other) => (
            format!("{} {at}", name(&other)),
            format!("seems to be written too early, before {}", name(site)),
        ),
        Change::Late(other) => (value, format!("seems to be written too late, after {}", name(&other))),
        Change::Text(_) | Change::BareText(_) => {
            let right = if site.op() == Some(Op::Uuid) { "the 16 bytes of a uuid" } else { "an integer" };
            (value, format!("seems to be text instead of {right}"))
        }
        Change::NoLength(_) | Change::NoCount | Change::Uncounted | Change::Null([]) => {
            (number, "seems to be missing".to_owned())
        }
        Change::Miscalculated if site.duty == Some(Duty::Checksum) => {
            let cause = mistake.checksum.map(|cause| format!(": {}", cause_text(Some(cause))));
            (value, format!("seems to be miscalculated{}", cause.unwrap_or_default()))
        }
        Change::Off(_) | Change::AnyCount | Change::Miscalculated | Change::Meant(_) => {
            (number, other_number(mistake))
        }
        Change::OtherApi(body) => {
            (number, format!("{}: the body is valid as {}", other_number(mistake), escape::line(&body.name)))
        }
        Change::CountInBytes => (number, "seems to count bytes instead of elements".to_owned()),
        Change::Characters(_) => (number, "seems to count characters instead of bytes".to_owned()),
        Change::Null(written) if site.is_nullable() => {
            (number, format!("seems to be {} for null instead of {}", hex::pairs(written), null_bytes(site)))
        }
        Change::Null(_) => (number, "seems to be null instead of 0".to_owned()),
        Change::Absolute => {
            let base = if site.duty == Some(Duty::OffsetDelta) { "baseOffset" } else { "baseTimestamp" };
            (value, format!("seems to be absolute instead of relative to {base}"))
        }
        Change::Packed(packing) => (value, other_packing(mistake, packing)),
        Change::Compressed => (value, "seems to be compressed along with the records".to_owned()),
        Change::Encoded(_) | Change::NotCompact | Change::LittleEndian => (number, other_encoding(mistake)),
    };
    Sentence { subject, predicate: predicate + &likewise(mistake) }
}

/// Says how often a mistake recurs.
fn likewise(mistake: &Mistake<'_>) -> String {
    let site = &mistake.edit.site;
    let others = match mistake.edit.reach {
        _ if mistake.is_in_other_fields && mistake.edit.reach != Reach::Encoding => "place",
        Reach::Once | Reach::Field if site.code == Code::Fields => "element",
        Reach::Once | Reach::Field if matches!(site.kind, SiteKind::Element(_)) && !site.is_in_entry() => {
            "element"
        }
        Reach::Encoding => "varint",
        _ => "place",
    };
    match mistake.places {
        0 | 1 => String::new(),
        2 => format!(" (same mistake in 1 more {others})"),
        places => format!(" (same mistake in {} more {others}s)", places - 1),
    }
}

fn place(place: Place) -> String {
    match place.unpacked {
        Some((offset, codec)) => format!("{codec}+{offset:#06x}"),
        None => format!("{:#06x}", place.at),
    }
}

/// A number as it is read at a site.
fn number(site: &Site<'_>, value: Option<i64>) -> String {
    let can_be_null =
        site.has_length() && site.duty.is_none_or(|duty| matches!(duty, Duty::Key | Duty::Value));
    match value.unwrap_or(-1) {
        -1 if can_be_null => "null".to_owned(),
        value => value.to_string(),
    }
}

fn stated_number(mistake: &Mistake<'_>) -> String {
    if mistake.is_hidden { "a hidden number".to_owned() } else { number(&mistake.edit.site, mistake.stated) }
}

/// Says which number was written and which is right, and how they came to differ.
fn other_number(mistake: &Mistake<'_>) -> String {
    let site = &mistake.edit.site;
    let text =
        format!("is {}, but should probably be {}", stated_number(mistake), number(site, mistake.meant));
    let reason = match mistake.miscount {
        None => return text,
        Some(Miscount::Unset) => "perhaps it was never filled in".to_owned(),
        // That is also what a compact length or any slip by one looks like.
        Some(Miscount::Itself) if mistake.stated == mistake.meant.map(|meant| meant + 1) => {
            "perhaps it includes itself".to_owned()
        }
        Some(Miscount::Itself) => "it includes itself".to_owned(),
        Some(Miscount::WholeEntry) => format!("it includes {} and itself", site.layout.fields[1].name),
        Some(Miscount::Without(last)) if last == site.field + 1 => {
            format!("it leaves out {}", field_name(site, last))
        }
        Some(Miscount::Without(last)) => {
            format!("it leaves out {} to {}", field_name(site, site.field + 1), field_name(site, last))
        }
        Some(Miscount::Elements) if site.is_in_entry() => "it counts the records, not the bytes".to_owned(),
        Some(Miscount::Elements) => "it counts the batches, not the bytes".to_owned(),
    };
    format!("{text}: {reason}")
}

fn other_packing(mistake: &Mistake<'_>, packing: Option<Packing>) -> String {
    let stated = match Compression::of(mistake.stated.unwrap_or_default() as i16) {
        Compression::None => "no compression".to_owned(),
        Compression::With(codec) => codec.name().to_owned(),
        Compression::Unknown(number) => format!("codec {number}"),
    };
    format!("says {stated}, but the records are {}", packing.map_or("not compressed", Packing::name))
}

fn other_encoding(mistake: &Mistake<'_>) -> String {
    let site = &mistake.edit.site;
    let is_integer = site.step().is_some() && !site.has_length();
    match (mistake.edit.change.encoding(site), site.encoding()) {
        (Some(Encoding::Little(_)), _) => "seems to be little-endian instead of big-endian".to_owned(),
        (Some(Encoding::Uvarint), Some(Encoding::Compact)) => {
            "seems to be too small by 1: the compact encoding stores the number plus one (n+1)".to_owned()
        }
        (Some(Encoding::Fixed(1)), Some(Encoding::Fixed(right))) if is_integer => {
            format!("seems to have 1 byte instead of {right}")
        }
        (Some(Encoding::Fixed(written)), Some(Encoding::Fixed(right))) if is_integer => {
            format!("seems to have {written} bytes instead of {right}")
        }
        (Some(written), Some(right)) => {
            format!("seems to be {} instead of {}", encoding(written), encoding(right))
        }
        _ => "seems to have another encoding".to_owned(),
    }
}

fn encoding(encoding: Encoding) -> String {
    match encoding {
        Encoding::Fixed(size) | Encoding::Little(size) => format!("an int{}", size * 8),
        Encoding::PlusOne(size) => format!("an int{} of n+1", size * 8),
        Encoding::Uvarint => "an unsigned varint".to_owned(),
        Encoding::Compact => "compact (n+1)".to_owned(),
        Encoding::Zigzag => "a zigzag varint".to_owned(),
        Encoding::CompactZigzag => "a zigzag varint of n+1".to_owned(),
    }
}

pub fn consequence(Consequence { site, value }: &Consequence<'_>) -> String {
    match value {
        Shown::Number(number) => format!("{} is {number}", name(site)),
        Shown::Count(1) => format!("{} has 1 element", name(site)),
        Shown::Count(count) => format!("{} has {count} elements", name(site)),
        Shown::Text(text) => format!("{} is {}", name(site), escape::quoted(text)),
    }
}

/// The name of what is read at a site.
fn name(site: &Site<'_>) -> String {
    match site.kind {
        _ if site.duty == Some(Duty::Version) => format!("the version of {}", structure(site)),
        SiteKind::Field(_) => field_name(site, site.field),
        SiteKind::Element(_) if site.field == 0 => structure(site),
        SiteKind::Element(_) => format!("an element of {}", array(site).unwrap_or_default()),
        SiteKind::TagCount => format!("the tagged_fields byte of {}", structure(site)),
        SiteKind::Tag => format!("a tagged field of {}", structure(site)),
        SiteKind::End => format!("the end of {}", structure(site)),
    }
}

/// The name of a field in the layout of a site.
fn field_name(site: &Site<'_>, field: u16) -> String {
    let field = &site.layout.fields[usize::from(field)];
    // Batches, messages, records and headers have fields of the same names.
    let name = if site.is_in_entry() && !field.doc.is_empty() { &field.doc } else { &field.name };
    escape::line(name).into_owned()
}

/// The name of the number that a site begins with.
fn number_name(site: &Site<'_>) -> String {
    match (site.kind, site.op()) {
        (SiteKind::TagCount, _) => format!("the count of the tagged fields of {}", structure(site)),
        (SiteKind::Tag, _) => format!("the size of {}", name(site)),
        _ if matches!(site.duty, Some(Duty::Length | Duty::RecordCount)) => name(site),
        (_, Some(Op::Array)) => format!("the count of {}", name(site)),
        (_, Some(Op::Struct)) => format!("the presence byte of {}", name(site)),
        _ if site.has_length() => format!("the length of {}", name(site)),
        _ => name(site),
    }
}

/// The place of bytes that precede a site.
fn before(site: &Site<'_>) -> String {
    match site.kind {
        SiteKind::End => format!("after {}", structure(site)),
        _ => format!("before {}", name(site)),
    }
}

/// The name of the structure that tagged fields or an end belong to.
fn structure(site: &Site<'_>) -> String {
    if site.is_in_header() {
        let direction = if site.layout.name.starts_with("Request") { "request" } else { "response" };
        return format!("{direction} header v{}", site.layout.version);
    }
    field_name(site, site.field)
}

/// The name of the array that has a site as its element.
fn array(site: &Site<'_>) -> Option<String> {
    let layout = site.layout;
    let index = layout.arrays.iter().position(|array| array.element.field == site.field)?;
    let mut steps = layout.steps.iter().chain(layout.tagged.iter().map(|tagged| &tagged.step));
    let step = steps.find(|step| step.op == Op::Array && usize::from(step.target) == index)?;
    Some(field_name(site, step.field))
}
