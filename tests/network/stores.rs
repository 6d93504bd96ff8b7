//! PKCS #12 and JKS stores, and encrypted keys.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use kdissect::network::client::properties::Properties;
use kdissect::network::stores::{Password, Store, StoreLocation, StoreRole};

use super::peer::hex;
use super::tls_peer::{
    BROKER, CA, CLIENT, FOLDER, certificates_of, describe, fixture, inline, properties, read, send,
    send_with, tls_broker,
};
use crate::common;
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::input::kafka_json::class_path;

const STORES: usize = 300;
const STORE_PASSWORD: &str = "ssl.keystore.password=store-secret";
const KEY_PASSWORD: &str = "ssl.key.password=key-secret";

/// The address of a broker that wants a client certificate.
fn mutual_broker() -> String {
    format!("localhost:{}", tls_broker(BROKER, true, describe))
}

#[track_caller]
fn assert_refused(ran: &Ran, reason: &str) {
    assert!(ran.status == 2 && ran.errors.contains(reason), "{reason}: {}", ran.errors);
    assert!(!ran.errors.contains("-secret"), "{}", ran.errors);
}

/// The trusted certificates, the chain and the key of a properties file, as `WriteStores.java` prints them.
fn contents(text: &str) -> Result<String, String> {
    let settings = Properties::parse(text).tls(None)?.unwrap();
    let truststore = Store::open(&settings.trusted[0], StoreRole::Truststore, &settings.truststore_password)?;
    let keystore = Store::open(
        &settings.certificate.clone().unwrap(),
        StoreRole::Keystore,
        &settings.keystore_password,
    )?;
    let trusted = BTreeSet::from_iter(truststore.trusted()?.iter().map(|certificate| hex(certificate)));
    let mut words = vec![String::from_iter(trusted)];
    if keystore.has_key() {
        words.extend(keystore.chains()?.concat().iter().map(|certificate| hex(certificate)));
        words.extend(
            keystore.private_keys(settings.password_of_key())?.iter().map(|key| hex(key.secret_der())),
        );
    }
    Ok(words.join(" "))
}

#[test]
#[ignore = "needs Java and Maven"]
fn a_store_has_what_kafka_reads_from_it() {
    let folder = tempfile::tempdir().unwrap();
    let mut java = Command::new("java");
    java.args(["-cp", &class_path().unwrap(), "tests/kafka/WriteStores.java"]);
    java.args([common::seed().to_string(), STORES.to_string()]).arg(folder.path());
    let answers =
        java.args(["client.pem", "chained.pem", "version_1.pem", "self_signed.pem"].map(fixture)).run().ok();
    assert_eq!(answers.lines().count(), STORES);
    for (number, theirs) in answers.lines().enumerate() {
        let text = fs::read_to_string(folder.path().join(format!("{number}.properties"))).unwrap();
        let ours = contents(&text);
        assert_eq!(ours.as_deref().unwrap_or("refused"), theirs, "{:?}\n{text}", ours.as_ref().err());
    }
    let refused = answers.lines().filter(|answer| *answer == "refused").count();
    assert!((STORES / 20..STORES / 2).contains(&refused), "{refused}");
}

fn each_form_of_a_key_logs_in_with_its_password_and_with_no_other(sweep: &Sweep) {
    let broker = mutual_broker();
    let chain = format!("ssl.keystore.certificate.chain={}", inline(&certificates_of(CLIENT)));
    let mut forms = Vec::new();
    for name in ["aes.key", "des3.key", "pbes1.key"].map(fixture) {
        forms.push((format!("{chain}\nssl.key.location={name}"), KEY_PASSWORD));
        forms.push((format!("{chain}\nssl.keystore.key={}", inline(&read(&name))), KEY_PASSWORD));
    }
    for name in ["keystore.p12", "legacy.p12", "keytool.p12"] {
        forms.push((format!("ssl.keystore.location={FOLDER}/{name}"), STORE_PASSWORD));
    }
    forms.push((format!("ssl.keystore.location={FOLDER}/keystore.jks\n{STORE_PASSWORD}"), KEY_PASSWORD));
    for (form, password) in sweep.of(forms) {
        let settings = format!("ssl.ca.location={CA}\n{form}");
        let (setting, secret) = password.split_once('=').unwrap();
        let variable = format!("KDISSECT_{}", setting.to_uppercase().replace('.', "_"));
        assert!(send(&broker, &format!("{settings}\n{password}")).ok().contains("orchard"));
        assert_refused(
            &send(&broker, &settings),
            &format!("set {setting} in the -F file, or the variable {variable}"),
        );
        let wrong = properties(&broker, &format!("{settings}\n{password}s"));
        assert_refused(&send_with(&wrong).run(), "is wrong");
        assert!(send_with(&wrong).env(variable, secret).run().ok().contains("orchard"));
    }
}
sweep_tests!(each_form_of_a_key_logs_in_with_its_password_and_with_no_other);

#[test]
fn a_truststore_checks_its_password_if_it_needs_or_has_one() {
    let broker = format!("localhost:{}", tls_broker(BROKER, false, describe));
    let with = |name: &str, password: &str| {
        send(&broker, &format!("ssl.truststore.location={FOLDER}/{name}\nssl.truststore.password={password}"))
    };
    assert_refused(&with("truststore.p12", ""), "the store needs a password; set ssl.truststore.password");
    assert_refused(&with("truststore.jks", "other-secret"), "the password of the store is wrong");
    assert_refused(&with("truststore.jks", "${vault:a:b}"), "placeholder");
    assert!(with("ca.pem", "${vault:a:b}").ok().contains("orchard"));
    assert!(with("unencrypted.p12", "").ok().contains("orchard"));
    assert_refused(&with("unencrypted.p12", "other-secret"), "the password of the store is wrong");
    // The CA of a key's chain is not trusted, and the key is not decrypted.
    assert_refused(&with("keystore.jks", "store-secret"), "not signed by a trusted CA");
}

#[test]
fn an_option_replaces_only_its_part_of_the_identity() {
    let broker = mutual_broker();
    let certificate = tempfile::NamedTempFile::new().unwrap();
    fs::write(&certificate, certificates_of(CLIENT)).unwrap();
    let certificate = certificate.path().to_str().unwrap();
    let with = |settings: &str, options: &[&str]| {
        send_with(&properties(&broker, &format!("ssl.ca.location={CA}\n{settings}"))).args(options).run()
    };
    let other = format!("ssl.certificate.location={BROKER}\nssl.key.location");
    with(&format!("{other}={CLIENT}"), &["--cert", certificate]).ok();
    with(&format!("{other}=absent.key"), &["--cert", CLIENT]).ok();
    with(&format!("ssl.certificate.location={certificate}\nssl.key.location={BROKER}"), &["--key", CLIENT])
        .ok();
    assert_refused(
        &with(&format!("{other}={BROKER}"), &["--cert", certificate]),
        "belongs to another certificate",
    );
    assert_refused(&with("", &["--cert", certificate]), "expected a private key");
    assert_refused(&with(&format!("ssl.key.location={CLIENT}"), &[]), "no certificate for it");
    let truststore = fixture("truststore.jks");
    assert_refused(&with("", &["--cert", &truststore, "--key", CLIENT]), "(1), found 0");
    let keyless = with(&format!("ssl.keystore.location={FOLDER}/truststore.jks"), &[]);
    assert_refused(&keyless, "the keystore has no private key");
    assert_refused(&keyless, "the broker wants a client certificate");
}

#[test]
fn of_several_keys_a_supported_and_current_one_is_used_and_named() {
    let with = |name: &str| {
        send(
            &mutual_broker(),
            &format!("ssl.ca.location={CA}\nssl.keystore.location={FOLDER}/{name}\n{STORE_PASSWORD}"),
        )
    };
    let ran = with("renewed.p12");
    assert!(ran.errors.contains(r#"the key of "CN=p521" is skipped"#), "{}", ran.errors);
    assert!(
        ran.errors.contains(r#"whose CA the broker accepts is used: "CN=renewed", "CN=expired""#),
        "{}",
        ran.errors
    );
    assert!(ran.ok().contains("orchard"));
    assert_eq!(with("legacy.p12").errors, "");
    assert_refused(&with("p521.pem"), "P-256, P-384 or Ed25519");
}

#[test]
fn a_chain_is_continued_from_the_trusted_certificates() {
    let broker = mutual_broker();
    let chained = read(&fixture("chained.pem"));
    let (own, intermediate) = chained.split_at(chained.rfind("-----BEGIN").unwrap());
    let with = |more: &str| {
        send(
            &broker,
            &format!("ssl.certificate.pem={}\nssl.ca.pem={}", inline(own), inline(&(read(CA) + more))),
        )
    };
    assert!(with(intermediate).ok().contains("orchard"));
    assert_refused(&with(""), "followed by any intermediate CAs");
}

#[test]
fn neither_command_writes_over_a_store() {
    let store = tempfile::NamedTempFile::new().unwrap();
    fs::copy(CA, &store).unwrap();
    let file = properties(&mutual_broker(), &format!("ssl.ca.location={}", store.path().display()));
    assert_refused(&send_with(&file).arg("-o").arg(store.path()).run(), "is both input and output");
    let proxy = kdissect(["proxy", "-F"]).arg(file.path()).arg("-w").arg(store.path()).run();
    assert_refused(&proxy, "is both input and output");
    assert_eq!(fs::read(store).unwrap(), fs::read(CA).unwrap());
}

#[test]
fn a_key_whose_cost_for_scrypt_is_zero_causes_no_panic() {
    // PBES2 with scrypt (N=0, r=8, p=1) and AES-256-CBC, whose salt, IV and data are zeros.
    let key = "MGIwTgYJKoZIhvcNAQUNMEEwIAYJKwYBBAHaRwQLMBMECAAAAAAAAAAAAgEAAgEIAgEB\
               MB0GCWCGSAFlAwQBKgQQAAAAAAAAAAAAAAAAAAAAAAQQAAAAAAAAAAAAAAAAAAAAAA==";
    let text = format!("-----BEGIN ENCRYPTED PRIVATE KEY-----{key}-----END ENCRYPTED PRIVATE KEY-----");
    let settings = format!("ssl.ca.location={CA}\nssl.certificate.location={CLIENT}\nssl.key.pem={text}");
    assert_refused(&send(&mutual_broker(), &settings), "its cost for scrypt is 0");
}

#[test]
fn a_store_that_is_cut_or_changed_is_refused() {
    let location = StoreLocation::File("store".into());
    let password = Password::Given("store-secret".to_owned());
    let opens = |bytes: &[u8]| Store::parse(bytes, &location, StoreRole::Keystore, &password).is_ok();
    let whole = fs::read(fixture("keystore.jks")).unwrap();
    assert!(opens(&whole));
    for at in 0..whole.len() {
        let mut changed = whole.clone();
        changed[at] ^= 0x80;
        assert!(!opens(&whole[..at]) && !opens(&changed), "{at}");
    }
}

/// Runs a command of a shell in a folder, and answers its prompts.
fn shell(folder: &Path, command: &str, answers: &str) {
    let mut shell = Command::new("sh");
    shell.args(["-c", command]).current_dir(folder).env("FIXTURES", fs::canonicalize(FOLDER).unwrap());
    // SAFETY: `setsid` may be called after a fork. Without a terminal, passwords are read from standard
    // input.
    unsafe {
        shell.pre_exec(|| {
            libc::setsid();
            Ok(())
        });
    }
    let ran = shell.run_with(answers.as_bytes());
    assert_eq!(ran.status, 0, "{command}: {}{}", ran.text(), ran.errors);
}

#[test]
#[ignore = "needs Java and OpenSSL"]
fn the_command_in_an_error_makes_the_file_work() {
    let broker = mutual_broker();
    let fixtures = fs::canonicalize(FOLDER).unwrap().display().to_string();
    let copy = "keytool -importkeystore -srcstorepass store-secret -deststorepass store-secret -srcalias client \
                -destkeystore \"$FILE\" -srckeystore $FIXTURES/keystore.p12";
    let export = "openssl pkcs12 -export -passout pass:store-secret -out \"$FILE\"";
    let trust = format!("ssl.ca.location={fixtures}/ca.pem");
    let keystore = format!("{trust}\n{STORE_PASSWORD}\nssl.keystore.location");
    let truststore = format!(
        "ssl.certificate.location={fixtures}/client.pem\nssl.truststore.password=store-secret\nssl.truststore.location"
    );
    let key =
        format!("{trust}\nssl.certificate.location={fixtures}/client.pem\n{KEY_PASSWORD}\nssl.key.location");
    let thrice = "store-secret\nstore-secret\nstore-secret\n";
    for (make, settings, answers) in [
        ("cp $FIXTURES/traditional.key \"$FILE\"".to_owned(), key.clone(), "key-secret\n"),
        (
            "openssl pkcs8 -topk8 -provider default -provider legacy -v1 PBE-MD5-DES -in $FIXTURES/client.pem \
             -passout pass:key-secret -out \"$FILE\""
                .to_owned(),
            key.clone(),
            "key-secret\n",
        ),
        (format!("{export} -legacy -keypbe PBE-SHA1-RC4-128 -in $FIXTURES/chained.pem"), keystore.clone(), "store-secret\n"),
        (format!("{export} -nokeys -in $FIXTURES/ca.pem"), truststore.clone(), "store-secret\n"),
        (
            format!("{copy} -deststoretype JCEKS -destkeypass key-secret"),
            format!("{KEY_PASSWORD}\n{keystore}"),
            &format!("{thrice}key-secret\n"),
        ),
        (
            "keytool -importcert -noprompt -file $FIXTURES/ca.pem -storetype JCEKS -storepass store-secret \
             -keystore \"$FILE\""
                .to_owned(),
            truststore.clone(),
            thrice,
        ),
        ("openssl x509 -in $FIXTURES/ca.pem -outform DER -out \"$FILE\"".to_owned(), truststore.clone(), ""),
        ("openssl x509 -in $FIXTURES/ca.pem -addtrust serverAuth -out \"$FILE\"".to_owned(), truststore.clone(), ""),
        ("openssl pkey -in $FIXTURES/client.pem -outform DER -out \"$FILE\"".to_owned(), key.clone(), ""),
    ] {
        let folder = tempfile::tempdir().unwrap();
        shell(folder.path(), &format!("FILE=\"it's \\$(mine)\"; {make}"), "");
        let file = properties(&broker, &format!("{settings}=it's $(mine)"));
        let refused = send_with(&file).current_dir(&folder).run();
        assert_refused(&refused, "run `");
        shell(folder.path(), refused.errors.split('`').nth(1).unwrap(), answers);
        let options = refused.errors.rsplit_once(" add ").unwrap().1.split_whitespace();
        let ran = send_with(&file).args(options).current_dir(&folder).run();
        assert!(ran.text().contains("orchard"), "{make}: {}", ran.errors);
    }
}
