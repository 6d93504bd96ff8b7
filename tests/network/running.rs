//! A proxy in a process of its own.

use std::io::{BufRead, BufReader, Read};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;

use super::peer::LONG;
use crate::common::program::kdissect;

pub struct Proxy {
    pub child: Child,
    /// The port of the first broker.
    pub port: u16,
    errors: Receiver<String>,
    /// Standard error so far.
    pub said: String,
}

pub fn lines(stream: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, lines) = mpsc::channel();
    thread::spawn(move || {
        BufReader::new(stream).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
    });
    lines
}

impl Proxy {
    pub fn start(arguments: &[&str]) -> Proxy {
        Proxy::of(kdissect(["proxy", "--first-port", "0"].iter().chain(arguments)))
    }

    pub fn of(mut command: Command) -> Proxy {
        let mut child =
            command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let errors = lines(child.stderr.take().unwrap());
        let mut proxy = Proxy { child, port: 0, errors, said: String::new() };
        let servers = proxy.says("bootstrap.servers=");
        proxy.port = servers.split([':', ',']).nth(1).unwrap().parse().unwrap();
        proxy
    }

    /// Waits for a line on standard error.
    pub fn says(&mut self, text: &str) -> String {
        loop {
            if let Some(line) = self.said.lines().find(|line| line.contains(text)) {
                return line.to_owned();
            }
            let line =
                self.errors.recv_timeout(LONG).unwrap_or_else(|_| panic!("no {text:?} in {}", self.said));
            self.said += &(line + "\n");
        }
    }

    pub fn output(&mut self) -> Receiver<String> {
        lines(self.child.stdout.take().unwrap())
    }

    /// Does something while the proxy cannot react.
    pub fn while_stopped(&mut self, action: impl FnOnce()) {
        let id = self.child.id() as i32;
        // SAFETY: the process is our child, and `waitpid` accepts a null pointer.
        let stopped = unsafe {
            (libc::kill(id, libc::SIGSTOP), libc::waitpid(id, std::ptr::null_mut(), libc::WUNTRACED))
        };
        assert_eq!(stopped, (0, id));
        action();
        // SAFETY: it takes no pointer, and the process is our child.
        assert_eq!(unsafe { libc::kill(id, libc::SIGCONT) }, 0);
    }

    /// Presses Ctrl-C. Returns the exit status.
    pub fn interrupt(&mut self) -> i32 {
        // SAFETY: it takes no pointer, and the process is our child.
        assert_eq!(unsafe { libc::kill(self.child.id() as i32, libc::SIGINT) }, 0);
        while let Ok(line) = self.errors.recv_timeout(LONG) {
            self.said += &(line + "\n");
        }
        self.child.wait().unwrap().code().unwrap()
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}
