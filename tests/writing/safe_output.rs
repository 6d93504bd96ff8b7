//! No command destroys a file: neither an input, nor the output of an earlier run.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::Write;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use tempfile::TempDir;

use super::data_sets::files;
use crate::common;
use crate::common::program::{PATH, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

/// Each way to write a file, up to the name of the output. Arguments with a dot are inputs.
const COMMANDS: [&str; 17] = [
    "tls.pcap --first 2 --keylog tls.keys --value-schema orders=value.avsc -o",
    "plain.pcap --first 1 --show-secrets -o",
    "list plain.pcap -o",
    "list tls.pcap --records --keylog tls.keys -o",
    "stats plain.pcap -o",
    "check tls.pcap --keylog tls.keys -o",
    "cut plain.pcap -o",
    "cut tls.pcap --messages --keylog tls.keys -o",
    "scrub plain.pcap --key names.key -o",
    "decrypt tls.pcap --keylog tls.keys -o",
    "decrypt tls.pcap --plain --keylog tls.keys -o",
    "export tls.pcap --keylog tls.keys -o",
    "encode frame.json -o",
    "sample Heartbeat -o",
    "page Heartbeat -o",
    "tour -o",
    "tour transaction --save-capture",
];

/// A folder with the inputs.
struct Folder(TempDir);

impl Folder {
    fn new() -> Folder {
        let folder = Folder(tempfile::tempdir().unwrap());
        let sample = |name| fs::read(common::samples().join("captures").join(name)).unwrap();
        for (name, content) in [
            ("plain.pcap", sample("java_0_9_unsupported_version.pcap")),
            ("tls.pcap", sample("kafkajs_tls.pcap")),
            ("tls.keys", sample("kafkajs_tls.keys")),
            ("names.key", vec![7; 32]),
            ("value.avsc", br#""string""#.into()),
            (
                "frame.json",
                br#"{"direction":"request","apiName":"Heartbeat","apiVersion":0,"body":{}}"#.into(),
            ),
        ] {
            fs::write(folder.path(name), content).unwrap();
        }
        folder
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn command(&self, line: &str, output: &str) -> Command {
        let mut command = kdissect(line.split(' ').chain([output]));
        command.current_dir(&self.0);
        command
    }

    /// Runs a command after some of the shell.
    fn shell(&self, before: &str, line: &str) -> Option<i32> {
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("{before}; exec \"$0\" {line} out"), PATH]).env_remove("SSLKEYLOGFILE");
        shell.current_dir(&self.0).output().unwrap().status.code()
    }

    fn contents(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        files(self.0.path()).into_iter().map(|path| (path.clone(), fs::read(path).unwrap())).collect()
    }

    #[track_caller]
    fn refuses(&self, command: &mut Command) {
        let (before, ran) = (self.contents(), command.run());
        assert!(
            ran.status == 2 && ran.errors.contains("both input and output"),
            "{command:?}: {}",
            ran.errors
        );
        assert!(self.contents() == before, "{command:?}");
    }
}

fn mode(path: &Path) -> u32 {
    path.metadata().unwrap().permissions().mode() & 0o777
}

fn inputs_are_refused(folder: &Folder, line: &str) {
    for input in line.split([' ', '=']).filter(|word| word.contains('.')) {
        let (hard, soft) = (format!("hard-{input}"), format!("soft-{input}"));
        fs::hard_link(folder.path(input), folder.path(&hard)).unwrap();
        symlink(input, folder.path(&soft)).unwrap();
        for output in [input, &hard, &soft] {
            folder.refuses(&mut folder.command(line, output));
        }
        let redirected = File::open(folder.path(input)).unwrap();
        folder.refuses(folder.command(&line.replace(input, "-"), &hard).stdin(redirected));
    }
    folder.refuses(folder.command(line, "names.key").env("SSLKEYLOGFILE", folder.path("names.key")));
}

/// The disk is full, and then the program is killed at its first write.
fn failures_change_nothing(folder: &Folder, line: &str) {
    let before = folder.contents();
    assert_eq!(folder.shell("trap '' XFSZ; ulimit -f 0", line), Some(2), "{line}");
    assert!(folder.contents() == before, "{line}");
    assert_eq!(folder.shell("ulimit -c 0; ulimit -f 0", line), None, "{line}");
    for path in folder.contents().keys().filter(|path| !before.contains_key(*path)) {
        assert!(path.extension().unwrap() == "tmp" && mode(path) == 0o600, "{line}: {path:?}");
        fs::remove_file(path).unwrap();
    }
    assert!(folder.contents() == before, "{line}");
}

fn every_command_writes_safely(sweep: &Sweep) {
    for line in sweep.of(COMMANDS) {
        let folder = Folder::new();
        inputs_are_refused(&folder, line);
        assert!(matches!(folder.shell("umask 027", line), Some(0 | 1)), "{line}");
        failures_change_nothing(&folder, line);
        let (out, is_private) =
            (folder.path("out"), line.contains("--keylog") || line.contains("--show-secrets"));
        let mut all = if out.is_dir() { files(&out) } else { vec![out.clone()] };
        assert!(all.iter().all(|file| mode(file) == if is_private { 0o600 } else { 0o640 }), "{line}");
        let written = all.pop().unwrap();
        // A link stays a link, and a file keeps its permissions unless it gets secrets.
        let expected = fs::read(&written).unwrap();
        symlink("out", folder.path("link")).unwrap();
        fs::set_permissions(&written, Permissions::from_mode(0o664)).unwrap();
        if !out.is_dir() {
            fs::write(&out, "old").unwrap();
            assert!(folder.command(line, "/dev/stdout").run().bytes == expected, "{line}");
        }
        folder.command(line, "link").run();
        assert!(folder.path("link").is_symlink() && fs::read(&written).unwrap() == expected, "{line}");
        // A repeated export does not touch its files.
        assert_eq!(mode(&written), if is_private && !out.is_dir() { 0o600 } else { 0o664 }, "{line}");
    }
    // A whole site takes long to write.
    let (folder, line) = (Folder::new(), "site --wasm names.key -o");
    inputs_are_refused(&folder, line);
    fs::create_dir(folder.path("out")).unwrap();
    fs::write(folder.path("out/index.html"), "old").unwrap();
    failures_change_nothing(&folder, line);
}
sweep_tests!(every_command_writes_safely);

#[test]
fn new_keys_definitions_and_redirections_are_inputs_too() {
    let folder = Folder::new();
    folder.refuses(&mut folder.command("scrub plain.pcap --key new.key -o", "./new.key"));
    folder.refuses(&mut folder.command("sample Heartbeat --schemas . -o", "frame.json"));
    let appended = File::options().append(true).open(folder.path("plain.pcap")).unwrap();
    folder.refuses(folder.command("cut", "plain.pcap").stdout(appended));
    folder.command("scrub plain.pcap --key new.key -o", "out").run().ok();
    assert_eq!(mode(&folder.path("new.key")), 0o600);
    File::create(folder.path("new.key")).unwrap().set_len(1 << 30).unwrap();
    let ran = folder.command("scrub plain.pcap --key new.key -o", "out").run();
    assert!(ran.status == 2 && ran.errors.contains("16 MiB"), "{ran:?}");
}

#[test]
fn secrets_within_a_capture_make_the_output_private() {
    let folder = Folder::new();
    folder.command("decrypt tls.pcap --keylog tls.keys -o", "both.pcapng").run().ok();
    fs::copy(common::samples().join("captures/librdkafka_sasl_plain.pcap"), folder.path("sasl.pcap"))
        .unwrap();
    for line in [
        "both.pcapng --first 1 -o",
        "cut both.pcapng --messages -o",
        "stats both.pcapng -o",
        "cut sasl.pcap --api Metadata -o",
    ] {
        assert_eq!(
            (folder.shell("rm -f out; umask 022", line), mode(&folder.path("out"))),
            (Some(0), 0o600),
            "{line}"
        );
    }
}

#[test]
fn an_interrupted_run_leaves_nothing_behind() {
    for line in ["scrub - -o", "decrypt --plain --keylog tls.keys - -o"] {
        let folder = Folder::new();
        fs::write(folder.path("out"), "old").unwrap();
        let before = folder.contents();
        let mut child =
            folder.command(line, "out").stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let mut pipe = child.stdin.take().unwrap();
        pipe.write_all(&before[&folder.path("tls.pcap")]).unwrap();
        while files(folder.0.path()).len() == before.len() {
            assert_eq!(child.try_wait().unwrap(), None);
            std::thread::sleep(Duration::from_millis(10));
        }
        Command::new("sh").args(["-c", &format!("kill {}", child.id())]).run().ok();
        assert!(!child.wait().unwrap().success() && folder.contents() == before, "{line}");
    }
}

#[test]
fn a_view_replaces_the_same_view_but_no_dump() {
    use crate::common::conversation::produce;
    let folder = tempfile::tempdir().unwrap();
    let hex = |id| String::from_iter(produce(id, 1, &["v"]).iter().map(|byte| format!("{byte:02x}"))) + "\n";
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    let read = || std::fs::read_to_string(folder.path().join("out.txt")).unwrap();
    let run = |id, command: &[&str]| {
        write("paste.txt", &hex(id));
        kdissect(command).args(["paste.txt", "-o", "out.txt"]).current_dir(&folder).run().status
    };
    for view in ["annotated", "bytes", "page"] {
        write("out.txt", "");
        assert_eq!(run(1, &["--view", view]), 0);
        let first = read();
        assert!(run(2, &["--view", view]) == 0 && read() != first, "{view}");
    }
    assert_eq!(run(3, &["list"]), 2);
    for dump in [hex(7), read() + &hex(7)] {
        write("out.txt", &dump);
        assert_eq!((run(3, &["--view", "page"]), read()), (2, dump));
    }
}
