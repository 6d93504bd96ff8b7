//! An overview of an API without its fields, combined from the definitions, the rules and the history.

use serde::Serialize;

use super::definitions::{Api, Definition, Definitions, Direction};
use super::history::History;
use super::rules::HeaderVersion;
use super::versions::Versions;

/// An overview of an API. This is also the JSON format of `kdissect apis --format json`, with field names in
/// lowerCamelCase.
#[derive(Serialize, Clone, Debug)]
#[serde(rename_all = "camelCase")]
pub struct Overview {
    /// The API key.
    pub key: i16,
    /// The name, such as `Fetch`.
    pub name: String,
    /// Its purpose; null if it is not one of Kafka's APIs.
    pub about: Option<&'static str>,
    /// The number of the KIP that introduced it; null if there is none or it is unknown.
    pub kip: Option<u16>,
    /// The lowest known version.
    pub lowest_version: i16,
    /// The highest known version.
    pub highest_version: i16,
    /// The first flexible version; null if there is none.
    pub flexible_from: Option<i16>,
    /// The first release that supported any version; null if it is unknown or if no version is stable.
    pub first_release: Option<&'static str>,
    /// The first release without the API; null if Kafka still has it.
    pub removed_in: Option<&'static str>,
    /// The listeners that serve it: `broker`, `controller`, and before 4.0 `zkBroker`. Empty for an API that
    /// Kafka removed.
    pub listeners: Vec<String>,
    /// Its versions, lowest first.
    pub versions: Vec<VersionOverview>,
}

/// An overview of a version of an API.
#[derive(Serialize, Clone, Debug)]
#[serde(rename_all = "camelCase")]
pub struct VersionOverview {
    /// The version.
    pub version: i16,
    /// The first release that supported it; null if it is unknown or if the version is not stable yet.
    pub first_release: Option<&'static str>,
    /// The first release that no longer supports it; null if Kafka still does.
    pub dropped_in: Option<&'static str>,
    /// Whether it is flexible.
    pub flexible: bool,
    /// The version of the request header.
    pub request_header: i16,
    /// The version of the response header.
    pub response_header: i16,
    /// The reason if a header version does not follow from `flexible`; otherwise null.
    pub header_reason: Option<&'static str>,
    /// Whether the version may still change.
    pub unstable: bool,
    /// Whether the version is deprecated.
    pub deprecated: bool,
    /// A short description of the changes; null if they are unknown.
    pub change: Option<&'static str>,
}

impl Overview {
    /// Creates the overview of an API. Returns `None` if it has no versions.
    pub fn of(catalogue: &Definitions, api: &Api) -> Option<Overview> {
        let history = History::get().of_key(api.key);
        if api.versions.is_empty() {
            return None;
        }
        // There may be a gap between the versions of a user's definitions and the embedded ones.
        let known = api.versions.iter().filter_map(|version| {
            let request = catalogue.message(api, Direction::Request, version);
            Some((version, request.or_else(|| catalogue.message(api, Direction::Response, version))?))
        });
        let versions: Vec<VersionOverview> = known
            .map(|(version, definition)| version_overview(catalogue, api, version, definition))
            .collect();
        let newest = catalogue.message(api, Direction::Request, api.versions.high());
        Some(Overview {
            key: api.key,
            name: api.name.clone(),
            about: history.map(|history| history.about.as_str()),
            kip: history.and_then(|history| history.kip),
            lowest_version: api.versions.low(),
            highest_version: api.versions.high(),
            flexible_from: versions.iter().find(|version| version.flexible).map(|version| version.version),
            first_release: history.and_then(|history| history.first_release()),
            removed_in: history.and_then(|history| history.removed.as_deref()),
            listeners: newest.map(|newest| newest.message().listeners.clone()).unwrap_or_default(),
            versions,
        })
    }

    /// The range from its lowest to its highest version.
    pub fn range(&self) -> Versions {
        Versions::new(self.lowest_version, self.highest_version)
    }
}

fn version_overview(
    catalogue: &Definitions,
    api: &Api,
    version: i16,
    definition: &Definition,
) -> VersionOverview {
    let history = History::get().of_key(api.key);
    let past = history.and_then(|history| history.version(version));
    let flexible = definition.flexible_versions.contains(version);
    let header = |direction| catalogue.header_version(direction, api.key, version, flexible);
    let (request, response) = (header(Direction::Request), header(Direction::Response));
    let message = definition.message();
    VersionOverview {
        version,
        first_release: past.and_then(|past| past.release.as_deref()),
        dropped_in: past.and(history).and_then(|history| history.dropped_in(version)),
        flexible,
        request_header: request.version,
        response_header: response.version,
        header_reason: [request, response].into_iter().find_map(|HeaderVersion { reason, .. }| reason),
        unstable: message.latest_version_unstable && version == message.valid_versions.high(),
        deprecated: message.deprecated_versions.contains(version),
        change: past.map(|past| past.change.as_str()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn overview(name: &str) -> Overview {
        let catalogue = Definitions::embedded();
        Overview::of(&catalogue, catalogue.find_api(name).unwrap()).unwrap()
    }

    #[test]
    fn it_combines_definition_rules_and_history() {
        let fetch = overview("Fetch");
        assert_eq!((fetch.key, fetch.flexible_from, fetch.removed_in), (1, Some(12), None));
        assert_eq!(fetch.listeners, ["broker", "controller"]);
        let v3 = &fetch.versions[3];
        assert_eq!((v3.first_release, v3.dropped_in, v3.flexible), (Some("0.10.1"), Some("4.0"), false));
        assert_eq!((v3.request_header, v3.response_header, v3.header_reason), (1, 0, None));
        let api_versions = overview("ApiVersions");
        let newest = api_versions.versions.last().unwrap();
        assert_eq!((newest.request_header, newest.response_header), (2, 0));
        assert!(newest.header_reason.is_some());
        let init = overview("InitProducerId");
        assert!(init.versions.iter().all(|version| version.unstable == (version.version == 6)));
        assert_eq!(overview("StopReplica").removed_in, Some("4.0"));
    }

    #[test]
    fn an_api_from_an_overlay_has_no_history() {
        let mut catalogue = Definitions::embedded();
        let text = r#"{ "apiKey": 1000, "type": "request", "name": "PulseRequest", "listeners": ["broker"],
            "validVersions": "0-1", "deprecatedVersions": "0", "flexibleVersions": "1+", "fields": [] }"#;
        catalogue.overlay(&[("Pulse.json".to_owned(), text.to_owned())]).unwrap();
        let pulse = Overview::of(&catalogue, catalogue.api(1000).unwrap()).unwrap();
        assert_eq!((pulse.name.as_str(), pulse.about, pulse.first_release), ("Pulse", None, None));
        let v0 = &pulse.versions[0];
        assert_eq!((v0.change, v0.dropped_in, v0.deprecated, v0.flexible), (None, None, true, false));
    }
}
