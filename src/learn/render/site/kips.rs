//! The page of the KIPs: what each of them changed, and the APIs and versions that it brought.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use maud::html;

use super::Site;
use super::frame::Frame;
use crate::render::message::html::escape::Escaped;

/// The address of a KIP has its title, which is not known here, so links lead to the list of all.
const INDEX: &str = "https://cwiki.apache.org/confluence/display/KAFKA/Kafka+Improvement+Proposals";

/// One sentence for each KIP that the site names, by number.
pub fn summaries() -> &'static BTreeMap<u32, String> {
    static SUMMARIES: LazyLock<BTreeMap<u32, String>> =
        LazyLock::new(|| serde_json::from_str(include_str!("kips.json")).expect("a test reads the file"));
    &SUMMARIES
}

pub fn page(site: &Site<'_>) -> String {
    let html = html! {
        h1 { "KIPs" }
        p.prose {
            "Changes of the protocol are proposed and decided in Kafka Improvement Proposals. These are the ones "
            "that this site names, with the APIs and versions that they brought. "
            a href=(INDEX) { "Kafka's index of KIPs" } " has their texts."
        }
        @for (number, summary) in summaries() {
            h2 id={ "kip-" (number) } { a href=(INDEX) title="Find it in Kafka's index of KIPs" { "KIP-" (number) } }
            p.prose { (site.links.text(summary, "", "")) }
            @if let Some(changes) = site.links.kips.get(number) { ul { @for change in changes { li {
                @let entry = &site.apis[change.api];
                a href={ "api/" (entry.file) ".html" } { (Escaped(&entry.api.name)) }
                @if change.is_new { ", a new API" }
                @if !change.versions.is_empty() {
                    ul { @for version in change.versions.iter().map(|index| &entry.overview.versions[*index]) { li {
                        (entry.link("api/", version.version)) ": "
                        (version.change.unwrap_or_default().replace(&format!(" (KIP-{number})"), ""))
                    } } }
                }
            } } } }
        }
    };
    let about = "The KIPs that changed the Kafka protocol, with the APIs and versions that they brought";
    Frame { title: "KIPs", about, root: "" }.around(site, &html)
}
