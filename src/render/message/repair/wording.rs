//! The sentences of hints: what was written, where, and what follows if it is corrected.

use crate::inspect::matching::repair::{
    Change, Consequence, Encoding, Explanation, Mistake, Reach, Shown, Site, SiteKind,
};
use crate::protocol::layout::compiled::Op;
use crate::support::escape;

/// Describes explanations that fit equally well. The values of the message are only quoted if `may_quote`.
pub fn explanations(all: &[&Explanation<'_>], may_quote: bool) -> String {
    let mut texts = Vec::new();
    for count in [1, 2] {
        let alike: Vec<_> = all.iter().filter(|found| found.mistakes.len() == count).collect();
        if !alike.is_empty() {
            let nth = |index: usize| any_of(alike.iter().map(|found| sentence(&found.mistakes[index])));
            texts.push(Vec::from_iter((0..count).map(nth)).join("; also, "));
        }
    }
    let mut text = texts.join("; or ");
    let consequences: Vec<_> = all.iter().map(|found| found.consequence.as_ref().map(consequence)).collect();
    match consequences.first() {
        Some(Some(first)) if may_quote && consequences.iter().all(|other| other.as_ref() == Some(first)) => {
            text += &format!("; then {first}");
        }
        _ => text += "; then all bytes fit",
    }
    text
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
            Some((subjects, _)) => subjects.push(subject),
            None => groups.push((vec![subject], predicate)),
        }
    }
    let texts = groups.iter().map(|(subjects, predicate)| format!("{} {predicate}", subjects.join(" or ")));
    Vec::from_iter(texts).join(", or ")
}

fn sentence(mistake: &Mistake<'_>) -> Sentence {
    let edit = &mistake.edit;
    let site = &edit.site;
    let at = format!("at {:#06x}", edit.at);
    let value = format!("{} {at}", name(site));
    let number = format!("{} {at}", number_name(site));
    let (subject, mut predicate) = match edit.change {
        Change::LittleEndian if edit.reach == Reach::Numbers => {
            let predicate = "are little-endian, but must be big-endian".to_owned();
            return Sentence { subject: "the integers".to_owned(), predicate };
        }
        Change::Missing => (value, "seems to be missing".to_owned()),
        Change::Twice => (value, "seems to be written twice".to_owned()),
        Change::Stray(1) => (format!("the byte {at} ({})", before(site)), "seems to be extra".to_owned()),
        Change::Stray(size) => {
            (format!("the {size} bytes {at} ({})", before(site)), "seem to be extra".to_owned())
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
        Change::NoLength(_) => (number, "seems to be missing".to_owned()),
        Change::Off(by) => {
            let stated = mistake.stated.unwrap_or_default();
            let shown = if stated == -1 { "null".to_owned() } else { stated.to_string() };
            (number, format!("is {shown}, but seems to be meant as {}", stated - by))
        }
        Change::Encoded(_) | Change::NotCompact | Change::LittleEndian => (number, other_encoding(mistake)),
    };
    let others = match edit.reach {
        Reach::Once | Reach::Field => "element",
        Reach::Type | Reach::Lengths | Reach::Numbers => "place",
    };
    match mistake.places {
        0 | 1 => {}
        2 => predicate += &format!(" (likewise in 1 more {others})"),
        places => predicate += &format!(" (likewise in {} more {others}s)", places - 1),
    }
    Sentence { subject, predicate }
}

fn other_encoding(mistake: &Mistake<'_>) -> String {
    let site = &mistake.edit.site;
    let is_integer = site.step().is_some() && !site.has_length();
    match (mistake.edit.change.encoding(site), site.encoding()) {
        (Some(Encoding::Little(_)), _) => "seems to be little-endian instead of big-endian".to_owned(),
        (Some(Encoding::Uvarint), Some(Encoding::Compact)) => {
            "seems to be n instead of compact (n+1)".to_owned()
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
        Encoding::Uvarint => "an unsigned varint".to_owned(),
        Encoding::Compact => "compact (n+1)".to_owned(),
        Encoding::Zigzag => "a zigzag varint".to_owned(),
    }
}

fn consequence(Consequence { site, value }: &Consequence<'_>) -> String {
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
        SiteKind::Field(_) => escape::line(&site.definition().name).into_owned(),
        SiteKind::Element(_) => format!("an element of {}", array(site).unwrap_or_default()),
        SiteKind::TagCount => format!("the tagged_fields byte of {}", structure(site)),
        SiteKind::Tag => format!("a tagged field of {}", structure(site)),
        SiteKind::End => format!("the end of {}", structure(site)),
    }
}

/// The name of the number that a site begins with.
fn number_name(site: &Site<'_>) -> String {
    match (site.kind, site.op()) {
        (SiteKind::TagCount, _) => format!("the count of the tagged fields of {}", structure(site)),
        (SiteKind::Tag, _) => format!("the size of {}", name(site)),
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
    escape::line(&site.definition().name).into_owned()
}

/// The name of the array that has a site as its element.
fn array(site: &Site<'_>) -> Option<String> {
    let layout = site.layout;
    let index = layout.arrays.iter().position(|array| array.element.field == site.field)?;
    let mut steps = layout.steps.iter().chain(layout.tagged.iter().map(|tagged| &tagged.step));
    let step = steps.find(|step| step.op == Op::Array && usize::from(step.target) == index)?;
    Some(escape::line(&layout.fields[usize::from(step.field)].name).into_owned())
}
