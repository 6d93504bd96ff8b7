//! Attempts to make a frame with given values, which takes two commands.

use super::files::{has, values};
use super::operands::exists;
use super::{Guess, shown};
use crate::cli::arguments::api_versions;
use kdissect::protocol::layout::Catalogue;

impl Guess<'_> {
    /// `sample API NAME=VALUE`, or `encode API`. The values are not repeated, since they can be secret.
    pub(super) fn as_making(&self) -> Option<String> {
        let operands = self.line.words.iter().filter(|word| word.is_operand());
        let operands = Vec::from_iter(operands.map(|word| word.text.as_str()));
        let (first, others) = operands.split_first()?;
        let is_making = match self.line.name {
            "sample" => others.iter().any(|word| word.contains('=')),
            "encode" => !exists(first),
            _ => false,
        };
        if !is_making {
            return None;
        }
        let catalogue = Catalogue::embedded();
        let (name, version) = api_versions::split(first);
        let api = catalogue.find_api(name)?;
        let mut words = values(&self.line, "api_version").chain(others.iter().copied());
        let version = version.or_else(|| words.find_map(api_versions::version));
        let version = version.filter(|version| api.versions.contains(*version));
        let version = version.unwrap_or_else(|| catalogue.newest_stable(api));
        let mut sample = shown("sample", &[&api.name, &format!("v{version}"), "--realistic"]);
        let mut as_json = shown("", &["--format", "json"]);
        if catalogue.is_sensitive_api(Some(api.key)) {
            // A hidden value cannot be encoded, and those of a sample are made up.
            as_json += " --show-secrets";
        }
        let names_response = |word: &&str| !word.contains('=') && api_versions::names_response(word);
        if has(&self.line, &["--response"]) || [name].iter().chain(others).any(names_response) {
            sample += " --response";
            // A response does not name its API, and a guess could be another one.
            as_json += &format!(" --response --api {} --api-version {version}", api.name);
        }
        Some(format!(
            "to make a frame with your own values, run `{sample} | {as_json} - > frame.json`, edit that file, and \
             run `kdissect encode frame.json -o frame.bin`"
        ))
    }
}
