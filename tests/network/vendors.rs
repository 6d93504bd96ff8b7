//! Properties files in the styles of hosted and managed clusters, against a real broker. Kafka's own client
//! uses them first, which shows that they are valid.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::running::Proxy;
use super::tls_peer::{CA, CLIENT, FOLDER, SELF_SIGNED, certificates_of, fixture, inline, read};
use crate::common::broker::RealBroker;
use crate::common::program::{Run, kdissect};

const CLUSTER: &str = "kdissectTestCluster000";
const MODULES: &str = "org.apache.kafka.common.security";

/// The files by the name of their style.
fn styles(broker: &RealBroker) -> [(&'static str, String); 6] {
    let (login, mutual) = (broker.address("SASL_SSL"), broker.address("SSL"));
    let confluent = format!(
        "# Connection\nbootstrap.servers={login}\nsecurity.protocol=SASL_SSL\n\
         sasl.jaas.config={MODULES}.plain.PlainLoginModule required username='alice' password='alice-secret';\n\
         sasl.mechanism=PLAIN\nclient.dns.lookup=use_all_dns_ips\nsession.timeout.ms=45000\n\
         basic.auth.user.info={{{{ KEY }}}}:{{{{ SECRET }}}}"
    );
    let msk = format!(
        "bootstrap.servers={login},{login}\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n\
         sasl.jaas.config={MODULES}.scram.ScramLoginModule required \\\n  username=\"alice\" \\\n  \
         password=\"alice-secret\";\nssl.truststore.location={FOLDER}/truststore.jks"
    );
    let strimzi = format!(
        "bootstrap.servers={mutual}\nsecurity.protocol=SSL\nssl.truststore.location={FOLDER}/truststore.p12\n\
         ssl.truststore.password=trust-secret\nssl.truststore.type=PKCS12\n\
         ssl.keystore.location={FOLDER}/keytool.p12\nssl.keystore.password=store-secret\nssl.keystore.type=PKCS12"
    );
    let strimzi_pem = format!(
        "bootstrap.servers={mutual}\nsecurity.protocol=SSL\nconfig.providers=dir\n\
         config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n\
         ssl.truststore.type=PEM\nssl.truststore.certificates=${{dir:{FOLDER}:ca.pem}}\nssl.keystore.type=PEM\n\
         ssl.keystore.certificate.chain={}\nssl.keystore.key=${{dir:{FOLDER}:pbes1.key}}\nssl.key.password=key-secret",
        inline(&certificates_of(CLIENT))
    );
    // Since Java 9, keytool writes PKCS #12 whatever the name of the file, so the type is wrong.
    let aiven = format!(
        "bootstrap.servers={mutual}\nsecurity.protocol=SSL\nssl.protocol=TLS\nssl.keystore.type=PKCS12\n\
         ssl.keystore.location={FOLDER}/keystore.p12\nssl.keystore.password=store-secret\nssl.key.password=store-secret\n\
         ssl.truststore.location={FOLDER}/truststore.p12\nssl.truststore.password=trust-secret\nssl.truststore.type=JKS"
    );
    let version_1 = format!(
        "bootstrap.servers={mutual}\nsecurity.protocol=SSL\nssl.protocol=TLSv1.2\nssl.truststore.type=PEM\n\
         ssl.truststore.certificates={}\nssl.keystore.type=PEM\nssl.keystore.location={}",
        inline(&read(CA)),
        fixture("version_1.pem")
    );
    [
        ("confluent", confluent),
        ("msk", msk),
        ("strimzi", strimzi),
        ("strimzi_pem", strimzi_pem),
        ("aiven", aiven),
        ("version_1", version_1),
    ]
}

/// The program with a properties file. Only Confluent's style relies on the authorities of the system.
fn with_file(arguments: &[&str], file: &Path) -> Command {
    let mut command = kdissect(arguments);
    let system = if file.ends_with("confluent") { CA } else { SELF_SIGNED };
    command.arg("-F").arg(file).env("SSL_CERT_FILE", system).env_remove("SSL_CERT_DIR");
    command
}

#[test]
#[ignore = "needs Java, Maven and Kafka"]
fn a_file_that_works_in_kafkas_client_works_with_both_commands() {
    let broker = RealBroker::with_tls("listener.name.ssl.ssl.client.auth=required");
    let mut files = Vec::new();
    for (name, text) in styles(&broker) {
        files.push(broker.folder().join(name));
        fs::write(broker.folder().join(name), text).unwrap();
    }
    let class_path = Command::new("tests/kafka/classpath.sh").run().ok();
    let mut java = Command::new("java");
    java.arg(format!("-Djavax.net.ssl.trustStore={FOLDER}/truststore.jks"));
    let clusters = java.args(["-cp", class_path.trim(), "tests/kafka/Connect.java"]).args(&files).run().ok();
    assert_eq!(Vec::from_iter(clusters.lines()), vec![CLUSTER; files.len()]);

    let without_login = ["send", &broker.address("SASL_SSL"), "--api", "ApiVersions", "--ca-file", CA];
    assert!(kdissect(without_login).run().ok().contains("ApiVersionsResponse"));

    for file in &files {
        let metadata = ["send", "--api", "Metadata"];
        assert!(with_file(&metadata, file).run().ok().contains(CLUSTER));

        // The client keeps its file, but for the two settings that the proxy prints.
        let mut proxy = Proxy::of(with_file(&["proxy", "--quiet", "--first-port", "0"], file));
        let text = fs::read_to_string(file).unwrap();
        let protocol = if text.contains("SASL_SSL") { "SASL_PLAINTEXT" } else { "PLAINTEXT" };
        let changed =
            format!("{text}\nbootstrap.servers=127.0.0.1:{}\nsecurity.protocol={protocol}", proxy.port);
        fs::write(file, changed).unwrap();
        assert!(with_file(&metadata, file).run().ok().contains(CLUSTER));
        assert_eq!(proxy.interrupt(), 0, "{}", proxy.said);
    }
}
