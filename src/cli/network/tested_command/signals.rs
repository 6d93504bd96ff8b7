//! Passes signals on to the command, unless it has received them too: a second Ctrl-C makes test runners skip
//! their cleanup.
//!
//! The command stays in the process group of the proxy, so that it can read the terminal, and so that Ctrl-Z and
//! a SIGKILL for the group reach it. A signal does not say whether it was sent to a process or to its group, so
//! an idle shell in the same group serves as a witness.

use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader};
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};
use std::thread;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process, test_kill_process_group};
use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
use signal_hook::iterator::Signals;

const FORWARDED: [i32; 6] = [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2];
/// The time in which repeats of a signal count as one. `timeout` signals its child, and then the group.
const SETTLING: Duration = Duration::from_millis(20);

/// Prints the number of each signal that it receives, until its input ends. First it sends itself each signal,
/// and prints an empty line. In some shells, a signal makes `read` fail.
const WITNESS: &str = r#"
for signal in "$@"; do trap "echo $signal; again=1" "$signal"; kill "-$signal" $$; done
echo
while again=; read -r line || [ "$again" ]; do :; done"#;

/// Catches the signals that would end this process.
pub struct Forwarder {
    signals: Signals,
    /// `None` on a system without a shell, where every signal is passed on.
    witness: Option<Witness>,
}

impl Forwarder {
    /// Leaves ignored signals alone, so that the command inherits them as ignored.
    pub fn new() -> io::Result<Forwarder> {
        let witness = Witness::start();
        let signals = match &witness {
            Some(witness) => Signals::new(&witness.trapped)?,
            None => Signals::new(FORWARDED)?,
        };
        Ok(Forwarder { signals, witness })
    }

    /// Sends the child the signals that only this process has received since the last call.
    pub fn pass_on(&mut self, child: &Child) {
        let mut received = BTreeSet::from_iter(self.signals.pending());
        if received.is_empty() {
            return;
        }
        thread::sleep(SETTLING);
        let sent_to_group = self.witness.take().map(Witness::finish).unwrap_or_default();
        received.extend(self.signals.pending());
        self.witness = Witness::start();

        let child = Pid::from_child(child);
        let has_own_group = test_kill_process_group(child).is_ok();
        if !has_own_group {
            received.retain(|signal| !sent_to_group.contains(signal));
        }
        for signal in received.into_iter().filter_map(Signal::from_named_raw) {
            // It may have ended.
            _ = kill_process(child, signal);
        }
    }
}

/// The signal that has ended a process.
pub fn fatal(status: ExitStatus) -> Option<i32> {
    status.signal()
}

/// A shell that runs [`WITNESS`]. Its input is a pipe, so it ends even if this process is killed.
struct Witness {
    shell: Child,
    output: BufReader<ChildStdout>,
    /// The signals that this process does not ignore: a shell cannot trap the others. Asking the system for them
    /// would need unsafe code.
    trapped: Vec<i32>,
}

impl Witness {
    /// Starts the shell, and waits until its traps are set.
    fn start() -> Option<Witness> {
        let mut shell = Command::new("/bin/sh")
            .args(["-c", WITNESS, "sh"])
            .args(FORWARDED.map(|signal| signal.to_string()))
            .env_clear()
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .ok()?;
        let mut output = BufReader::new(shell.stdout.take()?);
        let trapped = read_numbers(&mut output);
        Some(Witness { shell, output, trapped })
    }

    /// Ends the shell, and returns the signals that it has received.
    fn finish(mut self) -> Vec<i32> {
        self.shell.stdin = None;
        read_numbers(&mut self.output)
    }
}

impl Drop for Witness {
    fn drop(&mut self) {
        // Waiting closes its input first.
        _ = self.shell.wait();
    }
}

/// Reads one number from each line, up to an empty line or the end.
fn read_numbers(output: impl BufRead) -> Vec<i32> {
    output.lines().map_while(|line| line.ok()?.parse().ok()).collect()
}
