//! Links within text: to KIPs, error codes and APIs that it names.

use std::collections::{BTreeMap, HashMap};

use maud::{Markup, html};

use super::{ApiEntry, kips};
use crate::protocol::schema::ErrorCode;
use crate::render::message::html::escape::Escaped;

/// What texts can refer to.
pub struct Links {
    /// The files of APIs by name.
    apis: HashMap<String, String>,
    /// The KIPs, each with the APIs it introduced or changed.
    pub kips: BTreeMap<u32, Vec<KipEntry>>,
}

/// What a KIP did to an API.
pub struct KipEntry {
    /// The index of the API.
    pub api: usize,
    /// Whether it introduced the API.
    pub is_new: bool,
    /// The indices of the versions that it brought.
    pub versions: Vec<usize>,
}

impl Links {
    pub fn new(apis: &[ApiEntry<'_>]) -> Links {
        let mut kips: BTreeMap<u32, Vec<KipEntry>> = BTreeMap::new();
        for (index, entry) in apis.iter().enumerate() {
            let mut add = |kip: u32, version: Option<usize>| {
                let entries = kips.entry(kip).or_default();
                if entries.last().is_none_or(|last| last.api != index) {
                    entries.push(KipEntry { api: index, is_new: false, versions: Vec::new() });
                }
                let Some(last) = entries.last_mut() else { return };
                match version {
                    Some(version) => last.versions.push(version),
                    None => last.is_new |= entry.overview.kip.map(u32::from) == Some(kip),
                }
            };
            entry.overview.kip.into_iter().for_each(|kip| add(kip.into(), None));
            entry.overview.about.into_iter().flat_map(numbers).for_each(|kip| add(kip, None));
            for (number, version) in entry.overview.versions.iter().enumerate() {
                version.change.into_iter().flat_map(numbers).for_each(|kip| add(kip, Some(number)));
            }
        }
        let apis = apis.iter().map(|entry| (entry.api.name.clone(), entry.file.clone())).collect();
        Links { apis, kips }
    }

    /// A text with its links. `root` is the way to the first directory, and `own` the API of the page.
    pub fn text(&self, text: &str, root: &str, own: &str) -> Markup {
        let is_part = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '_' | '-');
        html! {
            @for piece in text.split_inclusive(|letter| !is_part(letter)) {
                @let word = piece.trim_end_matches(|letter| !is_part(letter));
                @if let Some(target) = self.target(word, own) {
                    // The number is not moved to the next line.
                    a class=[word.starts_with("KIP-").then_some("kip")] href={ (root) (target) } { (word) }
                } @else { (word) }
                (Escaped(&piece[word.len()..]))
            }
        }
    }

    fn target(&self, word: &str, own: &str) -> Option<String> {
        if let Some(number) = word.strip_prefix("KIP-").and_then(|number| number.parse().ok()) {
            return kips::summaries().contains_key(&number).then(|| format!("kips.html#kip-{number}"));
        }
        if word.contains('_') {
            let error = ErrorCode::all().iter().find(|error| error.name == word)?;
            return Some(format!("errors.html#{}", error.name));
        }
        // Names such as Fetch are words, too.
        let is_name = word.bytes().filter(u8::is_ascii_uppercase).count() > 1 && word != own;
        let file = self.apis.get(word).filter(|_| is_name)?;
        Some(format!("api/{file}.html"))
    }
}

/// Returns the numbers of the KIPs that a text names.
fn numbers(text: &str) -> impl Iterator<Item = u32> {
    text.split("KIP-").skip(1).filter_map(|rest| {
        let end = rest.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(rest.len());
        rest[..end].parse().ok()
    })
}
