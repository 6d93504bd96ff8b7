//! Secrets sent without encryption.

use super::prelude::*;
use crate::analysis::Api;

pub(super) static KIND: Kind = Kind {
    id: "secrets-unencrypted",
    severity: Warning,
    title: "Secrets sent without encryption",
    when: when! {
        any_of: [
            "A secret, such as a config password or delegation token, is sent without TLS. Authentication \
             messages do not count, nor do values that are only hidden as a precaution.",
        ],
        severity: "Always a warning.",
    },
    why: "Anyone who can capture the traffic can read these secrets.",
    action: "Use a TLS listener for admin traffic, then rotate the exposed secrets.",
    reference: "Kafka documentation, security.protocol",
    explains: &[],
    harm: Harm::Risk,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

pub(super) struct State {
    /// The messages of each client, and the API key of the first.
    messages: Rows<ClientKey, (Evidence, i16)>,
    /// Whether others are in a log that does not show TLS.
    has_unjudged: bool,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { messages: Rows::new(budget), has_unjudged: false }
    }

    fn sent(&mut self, sent: &Sent) {
        self.has_unjudged |= sent.stamp.exposes_secret && sent.may_be_encrypted;
        if sent.stamp.exposes_secret
            && !sent.may_be_encrypted
            && !sent.is_encrypted
            && let Api::Known { key, .. } = sent.api
            && let Some((evidence, _)) = self.messages.at_or(sent.client, || (Evidence::default(), key))
        {
            evidence.add(sent.stamp);
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    if state.has_unjudged {
        report
            .not_judged("whether secrets were encrypted, because the log does not show whether TLS was used");
    }
    for (client, (evidence, api)) in state.messages.iter() {
        let detail = format!("{} carried secrets without TLS.", counted(evidence.count, "message"));
        let api = format!("The first secret was exposed by the {} API.", report.catalogue.api_name(*api));
        report.add(&KIND, client, evidence, detail).and(api);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn passwords_in_configs() {
        let found = |name: &str, snap_length: usize| {
            let mut talk = checked();
            talk.snap_length = snap_length;
            let request = [
                ("Resources.ResourceType", Value::Int(4)),
                ("Resources.Configs.Name", Value::from(name)),
                ("Resources.Configs.Value", Value::from("changeit")),
            ];
            talk.exchange(50000, ("IncrementalAlterConfigs", 1), 1, &request, &[]);
            talk.found()
        };
        assert_eq!(found("ssl.keystore.password", usize::MAX), [("secrets-unencrypted", 1)]);
        assert_eq!(found("retention.ms", usize::MAX), []);
        // The value is hidden, since its name is unknown.
        assert_eq!(found("retention.ms", 80), []);
    }

    #[test]
    fn a_value_that_is_hidden_as_a_precaution_is_no_exposure() {
        let is_found = |name: &str, value: &str, is_sensitive: bool| {
            let mut talk = checked();
            let response = [
                text("Results.Configs.Name", name),
                text("Results.Configs.Value", value),
                ("Results.Configs.IsSensitive", Value::Bool(is_sensitive)),
                ("Results.Configs.Synonyms", Value::Array(Vec::new())),
            ];
            talk.exchange(50000, ("DescribeConfigs", 4), 1, &[], &response);
            talk.found().iter().any(|(id, _)| *id == "secrets-unencrypted")
        };
        assert!(!is_found("password.encoder.iterations", "4096", false));
        assert!(!is_found("password.encoder.cipher.algorithm", "AES/CBC/PKCS5Padding", false));
        assert!(!is_found("ssl.key.password", "${file:/etc/kafka/tls:key}", false));
        assert!(is_found("plugin.password", "changeit", false));
        assert!(is_found("plugin.url", "https://app:changeit@registry.example", false));
        assert!(is_found("plugin.pin", "4096", true));
    }
}
