//! A real broker on loopback.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::program::Run;

pub const CERTIFICATES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/network/certificates");

/// A broker, which is stopped when it is dropped.
pub struct RealBroker(tempfile::TempDir);

impl RealBroker {
    /// Starts it with variables that `tests/kafka/broker.sh` describes.
    pub fn start(variables: &[(&str, &str)]) -> RealBroker {
        let broker = RealBroker(tempfile::tempdir().unwrap());
        // The certificate of the tests has this name.
        broker.script("start").env("BROKER_HOST", "localhost").envs(variables.iter().copied()).run().ok();
        broker
    }

    /// Starts it with TLS listeners and further properties.
    pub fn with_tls(properties: &str) -> RealBroker {
        let mut settings = properties.to_owned();
        for listener in ["listener.name.ssl.ssl", "listener.name.sasl_ssl.ssl"] {
            settings += &format!("\n{listener}.keystore.location={CERTIFICATES}/keystore.p12");
            settings += &format!("\n{listener}.keystore.password=store-secret");
            settings += &format!("\n{listener}.truststore.location={CERTIFICATES}/truststore.p12");
            settings += &format!("\n{listener}.truststore.password=trust-secret");
        }
        RealBroker::start(&[("TLS_KEYSTORE", "replaced for each listener"), ("EXTRA_PROPERTIES", &settings)])
    }

    fn script(&self, action: &str) -> Command {
        let mut command = Command::new("tests/kafka/broker.sh");
        command.arg(action).arg(self.folder()).env("SHORT_LIVED", "1");
        command
    }

    /// The folder of its files, which goes with it.
    pub fn folder(&self) -> &Path {
        self.0.path()
    }

    pub fn address(&self, listener: &str) -> String {
        let ports = fs::read_to_string(self.folder().join("ports")).unwrap();
        let port = ports.lines().find_map(|line| line.strip_prefix(&format!("{listener}_PORT=")));
        format!("localhost:{}", port.unwrap())
    }
}

impl Drop for RealBroker {
    fn drop(&mut self) {
        _ = self.script("stop").output();
    }
}
