//! The manual's `keylog.c` logs the keys of librdkafka, with the commands as they are printed.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

const MANUAL: &str = include_str!("../../docs/recording.md");

/// Loads the system's librdkafka as Python loads confluent-kafka: without making the symbols of OpenSSL global.
const PYTHON_CLIENT: &str = r#"
import ctypes, sys
kafka = ctypes.CDLL("librdkafka.so.1", ctypes.RTLD_LOCAL)
kafka.rd_kafka_conf_new.restype = kafka.rd_kafka_new.restype = ctypes.c_void_p
config, error = ctypes.c_void_p(kafka.rd_kafka_conf_new()), ctypes.create_string_buffer(512)
for name, value in [("bootstrap.servers", sys.argv[1]), ("security.protocol", "ssl")]:
    assert kafka.rd_kafka_conf_set(config, name.encode(), value.encode(), error, 512) == 0
client = ctypes.c_void_p(kafka.rd_kafka_new(0, config, error, 512))
kafka.rd_kafka_metadata(client, 1, None, ctypes.byref(ctypes.c_void_p()), 5000)
kafka.rd_kafka_destroy(client)
"#;

struct TlsServer(Child);

impl Drop for TlsServer {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

/// Returns whether a command succeeds.
fn shell(command: &str, folder: &Path) -> bool {
    Command::new("sh").args(["-c", command]).current_dir(folder).output().unwrap().status.success()
}

#[test]
#[ignore = "needs C++, OpenSSL, kcat and Python"]
fn the_recipe_logs_the_keys_of_kcat_and_python() {
    let recipe = MANUAL.split_once("## Log the keys of librdkafka").unwrap().1;
    let mut commands = recipe.lines().filter_map(|line| line.strip_prefix("    "));
    let compile = commands.next().unwrap();
    let kcat = commands.next().unwrap();
    let source = recipe.split_once("```c").unwrap().1.split_once("```").unwrap().0;

    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    fs::write(folder.join("keylog.c"), source).unwrap();
    fs::write(folder.join("client.py"), PYTHON_CLIENT).unwrap();
    assert!(shell(compile, folder));

    // The clients reject this certificate, but have logged the secrets of the handshake by then.
    assert!(shell(
        "openssl req -x509 -newkey ed25519 -nodes -subj /CN=broker -keyout key.pem -out cert.pem",
        folder
    ));
    let mut server = Command::new("openssl");
    server.args(["s_server", "-accept", "127.0.0.1:0", "-www", "-key", "key.pem", "-cert", "cert.pem"]);
    let mut server =
        TlsServer(server.current_dir(folder).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap());
    let mut lines = BufReader::new(server.0.stdout.as_mut().unwrap()).lines();
    let address = lines.find_map(|line| Some(line.ok()?.strip_prefix("ACCEPT ")?.to_owned())).unwrap();

    let take_keys = || {
        let keys = fs::read_to_string(folder.join("keys.txt")).unwrap();
        fs::remove_file(folder.join("keys.txt")).unwrap();
        keys
    };
    shell(&kcat.replace("broker.example:9093", &address), folder);
    assert!(take_keys().contains("SERVER_HANDSHAKE_TRAFFIC_SECRET"));
    let variables = kcat.split_once("kcat").unwrap().0;
    assert!(shell(&format!("{variables} python3 client.py {address}"), folder));
    assert!(take_keys().contains("SERVER_HANDSHAKE_TRAFFIC_SECRET"));
}
