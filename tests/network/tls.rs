//! TLS to brokers.

use std::io::{Read, Write};
use std::sync::mpsc;
use std::thread;

use serde_json::json;

use super::peer::{LONG, address, answering, ask, broker, connect, read_frame, request, serve};
use super::running::Proxy;
use super::tls_peer::{
    BROKER, CA, CLIENT, SELF_SIGNED, describe, fixture, inline, properties, read, send, send_with, tls_broker,
};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

#[test]
fn each_broker_is_dialed_and_verified_by_its_own_name() {
    let (sender, names) = mpsc::channel();
    let second = tls_broker(BROKER, true, move |mut stream, _| {
        if read_frame(&mut stream).is_some() {
            sender.send(stream.conn.server_name().map(str::to_owned)).unwrap();
        }
    });
    let first = tls_broker(BROKER, true, move |stream, _| {
        let nodes = [(1, "localhost"), (2, "127.0.0.1")]
            .map(|(id, host)| json!({"nodeId": id, "host": host, "port": second}));
        serve(stream, |_| Some(json!({"brokers": nodes})));
    });
    let mut proxy = Proxy::start(&[&format!("localhost:{first}"), "--ca-file", CA, "--cert", CLIENT]);
    for broker in ask(&mut connect(proxy.port), "Metadata", 12, json!({}))["brokers"].as_array().unwrap() {
        let mut client = connect(broker["port"].as_u64().unwrap() as u16);
        _ = client.write_all(&request("Heartbeat", 0, 1, json!({})));
        assert!(read_frame(&mut client).is_none());
    }
    assert_eq!(names.recv_timeout(LONG).unwrap().as_deref(), Some("localhost"));
    assert!(
        proxy.says(&format!("TLS handshake with {} failed", address(second))).contains("not valid for name")
    );
    assert!(names.try_recv().is_err());
}

#[test]
fn both_directions_flow_at_once() {
    let port = tls_broker(BROKER, false, |mut stream, _| {
        while let Some(frame) = read_frame(&mut stream) {
            stream.write_all(&frame).and_then(|()| stream.flush()).unwrap();
        }
    });
    let proxy = Proxy::start(&[&format!("localhost:{port}"), "--ca-file", CA, "--quiet"]);
    let mut random = fastrand::Rng::with_seed(1);
    let sent = Vec::from_iter((0..200).flat_map(|_| {
        let size = random.u32(8..100_000);
        [size.to_be_bytes().to_vec(), vec![random.u8(9..); size as usize]].concat()
    }));
    let (client, mut received) = (connect(proxy.port), Vec::new());
    thread::scope(|scope| {
        scope.spawn(|| {
            (&client).write_all(&sent).and_then(|()| client.shutdown(std::net::Shutdown::Write)).unwrap()
        });
        (&client).read_to_end(&mut received).unwrap();
    });
    assert!(received == sent);
}

#[test]
fn a_certificate_must_be_trusted_and_each_failure_says_what_helps() {
    let [signed, mutual] =
        [false, true].map(|wants_certificate| tls_broker(BROKER, wants_certificate, describe));
    let (own, plain) =
        (tls_broker(SELF_SIGNED, false, describe), broker(|mut stream, _| _ = stream.read(&mut [0; 4])));
    for (port, options, error) in [
        (signed, &["--ca-file", CA][..], None),
        (signed, &["--insecure"], None),
        (own, &["--ca-file", SELF_SIGNED], None),
        (mutual, &["--ca-file", CA, "--cert", CLIENT], None),
        (signed, &["--ca-file", SELF_SIGNED], Some("not signed by a trusted CA")),
        (own, &["--ca-file", CA], Some("not signed by a trusted CA")),
        (mutual, &["--ca-file", CA], Some("the broker wants a client certificate")),
        (
            mutual,
            &["--ca-file", CA, "--cert", CLIENT, "--key", BROKER],
            Some("cannot be used with this private key"),
        ),
        (plain, &["--ca-file", CA], Some("the listener may not use TLS")),
        (signed, &[], Some("has answered with a TLS alert; add --tls")),
    ] {
        let ran = kdissect(["send", &format!("localhost:{port}"), "--api", "Metadata", "--api-version", "9"])
            .args(options)
            .run();
        match error {
            None => assert!(ran.ok().contains("orchard")),
            Some(error) => assert!(ran.status == 2 && ran.errors.contains(error), "{error}: {}", ran.errors),
        }
    }
}

fn each_way_of_giving_trust_checks_the_authority_the_name_and_the_date(sweep: &Sweep) {
    let [signed, own, expired] =
        [BROKER, SELF_SIGNED, &fixture("expired.pem")].map(|file| tls_broker(file, false, describe));
    let folder = tempfile::tempdir().unwrap();
    std::fs::copy(CA, folder.path().join("0a1b2c3d.0")).unwrap();
    std::fs::copy(SELF_SIGNED, folder.path().join("other.pem")).unwrap();
    let [jks, pkcs12] = ["truststore.jks", "truststore.p12"].map(fixture);
    let password = "ssl.truststore.password=trust-secret";
    // The authorities of the system are those of the test only where they should count.
    for (trust, options, system) in [
        (String::new(), &[][..], CA),
        ("ssl.ca.location=probe".to_owned(), &[], CA),
        (format!("ssl.ca.location={SELF_SIGNED}"), &["--ca-file", CA], SELF_SIGNED),
        (password.to_owned(), &["--ca-file", &pkcs12], SELF_SIGNED),
        (format!("ssl.ca.location={CA}"), &[], SELF_SIGNED),
        (format!("ssl.ca.location={}", folder.path().display()), &[], SELF_SIGNED),
        (format!("ssl.ca.pem={}", inline(&read(CA))), &[], SELF_SIGNED),
        (format!("ssl.truststore.type=PEM\nssl.truststore.location={CA}"), &[], SELF_SIGNED),
        (
            format!("ssl.truststore.type=PEM\nssl.truststore.certificates={}", inline(&read(CA))),
            &[],
            SELF_SIGNED,
        ),
        (format!("ssl.truststore.location={jks}"), &[], SELF_SIGNED),
        (format!("ssl.truststore.location={jks}\n{password}"), &[], SELF_SIGNED),
        (format!("ssl.truststore.location={pkcs12}\n{password}"), &[], SELF_SIGNED),
    ] {
        let any_name = "ssl.endpoint.identification.algorithm=";
        for (host, port, more, status, said) in sweep.of([
            ("localhost", signed, "", 0, ""),
            ("127.0.0.1", signed, "", 2, "subject alternative names"),
            ("localhost", own, "", 2, "not signed by a trusted CA"),
            ("localhost", expired, "", 2, "expired at 2020-01-02T00:00:00Z"),
            ("127.0.0.1", signed, any_name, 0, "disables hostname verification"),
            ("127.0.0.1", own, any_name, 2, "not signed by a trusted CA"),
            ("127.0.0.1", expired, any_name, 2, "expired at"),
        ]) {
            let file = properties(&format!("{host}:{port}"), &format!("{trust}\n{more}"));
            let ran =
                send_with(&file).args(options).env("SSL_CERT_FILE", system).env_remove("SSL_CERT_DIR").run();
            assert!(
                ran.status == status && ran.errors.contains(said),
                "{trust} {host} {more}: {}",
                ran.errors
            );
        }
    }
}
sweep_tests!(each_way_of_giving_trust_checks_the_authority_the_name_and_the_date);

#[test]
fn a_trusted_certificate_that_is_no_ca_vouches_only_for_itself() {
    let [expired, by_client, marked] = ["expired.pem", "by_client.pem", "marked_as_ca.pem"].map(fixture);
    for (shown, trusted, host, status, said) in [
        (BROKER, BROKER, "localhost", 0, ""),
        (BROKER, BROKER, "127.0.0.1", 2, "subject alternative names"),
        (BROKER, CLIENT, "localhost", 2, "not signed by a trusted CA"),
        (&by_client, CLIENT, "localhost", 2, "not signed by a trusted CA"),
        (&by_client, &by_client, "localhost", 0, ""),
        (&by_client, CA, "localhost", 2, "not signed by a trusted CA"),
        (&marked, CA, "localhost", 2, "specify that certificate itself"),
        (&marked, &marked, "localhost", 0, ""),
        (&expired, &expired, "localhost", 2, "expired at"),
    ] {
        let port = tls_broker(shown, false, describe);
        let ran = send(&format!("{host}:{port}"), &format!("ssl.truststore.location={trusted}"));
        assert!(ran.status == status && ran.errors.contains(said), "{shown} {trusted}: {}", ran.errors);
    }
}

#[test]
fn a_certificate_that_cannot_be_verified_is_explained_and_the_way_out_works() {
    let broker = format!("localhost:{}", tls_broker(&fixture("p521.pem"), false, describe));
    let file = properties(&broker, &format!("ssl.ca.location={CA}"));
    let refused = send_with(&file).run();
    assert_eq!(refused.status, 2);
    assert!(refused.errors.contains("P-521") && refused.errors.contains("--insecure"), "{}", refused.errors);
    assert!(send_with(&file).arg("--insecure").run().ok().contains("orchard"));
}

#[test]
fn the_proxy_needs_only_a_properties_file() {
    let port = tls_broker(BROKER, true, describe);
    let client = inline(&read(CLIENT));
    let settings =
        format!("ssl.ca.location={CA}\nssl.keystore.certificate.chain={client}\nssl.keystore.key={client}");
    let file = properties(&format!("localhost:{port}"), &settings);
    let mut proxy = Proxy::start(&["--quiet", "-F", file.path().to_str().unwrap()]);
    assert_eq!(ask(&mut connect(proxy.port), "Metadata", 9, json!({}))["brokers"][0]["port"], proxy.port);
    assert_eq!(proxy.interrupt(), 0);
}

#[test]
#[cfg(target_os = "linux")]
fn connections_of_unknown_users_are_counted_and_give_status_1() {
    let port = tls_broker(BROKER, true, describe);
    let mut proxy =
        Proxy::start(&["--quiet", "--ca-file", CA, "--cert", CLIENT, &format!("localhost:{port}")]);
    let own_port = proxy.port;
    proxy.while_stopped(|| (0..2).for_each(|_| drop(connect(own_port))));
    // Connections are accepted in order, so the closed ones have been seen after this.
    ask(&mut connect(own_port), "Metadata", 9, json!({}));
    assert_eq!(proxy.interrupt(), 1);
    proxy.says("refused 2 connections whose user could not be found out");
}

#[test]
fn tls_on_a_port_of_the_proxy_is_named_and_closed() {
    let mut proxy = Proxy::start(&[&address(answering(|_, _| None))]);
    let mut client = connect(proxy.port);
    client.write_all(b"\x16\x03\x01\x02\x00\x01").unwrap();
    assert_eq!(client.read(&mut [0]).unwrap(), 0);
    proxy.says("set its security.protocol to PLAINTEXT or SASL_PLAINTEXT");
}

#[test]
fn a_recorded_password_counts_as_unencrypted_only_without_tls() {
    let (plain, secure) = (
        answering(|_, _| Some(json!({}))),
        tls_broker(BROKER, false, |stream, _| serve(stream, |_| Some(json!({})))),
    );
    for (port, options) in [(plain, &[][..]), (secure, &["--ca-file", CA])] {
        let (file, broker) = (tempfile::NamedTempFile::new().unwrap(), format!("localhost:{port}"));
        let mut proxy = Proxy::start(&[&[&broker, "-w", file.path().to_str().unwrap()], options].concat());
        ask(&mut connect(proxy.port), "SaslHandshake", 1, json!({"mechanism": "PLAIN"}));
        proxy.interrupt();
        let report = kdissect(["check"]).arg(file.path()).run();
        assert_eq!(report.text().contains("password-unencrypted"), port == plain, "{}", report.text());
        assert_eq!(report.text().contains("no findings in 2 messages"), port == secure, "{}", report.text());
        let scrubbed = kdissect(["scrub"]).arg(file.path()).run().bytes;
        let report = kdissect(["check", "-"]).run_with(&scrubbed);
        assert_eq!(report.text().contains("password-unencrypted"), port == plain, "{}", report.text());
    }
}
