//! Logs of strace: the system calls on each TCP socket.

mod call;
mod dump;
mod prefix;

use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;

use self::call::{Call, calls, number};
use self::dump::DumpLine;
use super::traffic::{CUT, Event, Kind, Moment, Socket, Traffic};
use crate::input::text::unwrap::Line;

/// The time in microseconds after which a program that closes a connecting socket has given up on it.
const PATIENCE: u64 = 1_000_000;

/// Calls at the start of a process or a thread, which identify a log without sockets.
const FIRST_CALLS: [&str; 4] = ["execve", "set_robust_list", "rseq", "futex"];

/// The message of the error for a log of strace without connections.
pub const NO_SOCKETS: &str = "this strace log has no TCP socket data; use strace -f -yy -xx -s 10000000";

const OMITTED: &str = "strace omitted bytes, starting here; use a larger -s (it never shows sendfile data)";

pub(super) fn is_possible(text: &str) -> bool {
    text.contains('=') && text.contains('(')
}

/// Reads a log. Returns `None` for other text.
pub(super) fn read(lines: &[Line<'_>]) -> Option<Traffic> {
    let (calls, orphans) = calls(lines);
    // A child can run before the call that creates it returns.
    let mut processes = HashMap::new();
    for call in calls.iter().filter(|call| matches!(call.name, "clone" | "clone3" | "fork" | "vfork")) {
        if let Some((child, _)) = number(call.result) {
            let parent = processes.get(&call.thread).copied().unwrap_or(0);
            processes.insert(child, if call.has("CLONE_FILES") { parent } else { child });
        }
    }
    let mut trace = Trace::default();
    for call in &calls {
        trace.call(call, processes.get(&call.thread).copied().unwrap_or(0));
    }
    let is_trace = !trace.files.is_empty() || calls.iter().any(|call| FIRST_CALLS.contains(&call.name));
    let dump_lines = lines.iter().filter(|line| DumpLine::of(&line.text).is_some()).map(|line| line.at);
    // The whole log of a thread is no excerpt, even if it only writes to one pipe.
    let is_excerpt = trace.files.len() == 1
        && (trace.files[0].has_size || calls.first().is_none_or(|first| !FIRST_CALLS.contains(&first.name)));
    is_trace.then(|| Traffic { dump_lines: dump_lines.collect(), ..trace.into_traffic(&orphans, is_excerpt) })
}

/// What a traced program did with its file descriptors.
#[derive(Default)]
struct Trace {
    files: Vec<File>,
    events: Vec<Event>,
    /// The lines of events that are cut or damaged.
    damaged: HashSet<usize>,
    /// The open files by process and descriptor.
    open: HashMap<(u32, u32), usize>,
    /// The sockets by their local and remote addresses, which `-yy` prints.
    named: HashMap<[SocketAddr; 2], usize>,
}

/// A descriptor from its creation until it is closed.
#[derive(Clone, Copy, Default)]
struct File {
    /// Whether it is a TCP socket, as far as the log says.
    is_tcp: Option<bool>,
    /// Whether any data begins like a frame.
    has_size: bool,
    local: Option<SocketAddr>,
    remote: Option<SocketAddr>,
    state: State,
    /// Whether the program has closed it, or shut it down for writing.
    is_closed: bool,
}

/// The result of connecting.
#[derive(Clone, Copy, Default, PartialEq)]
enum State {
    #[default]
    Unknown,
    /// In progress since this time.
    Connecting(Option<u64>),
    /// Established, but not used so far.
    Connected,
    /// Established and used: it has data, or the peer has ended it.
    Used,
    Failed,
}

impl Trace {
    fn call(&mut self, call: &Call<'_>, process: u32) -> Option<()> {
        if call.is_cut() && call.name != "close" {
            return self.transfer(call, process);
        }
        match call.name {
            "open" | "openat" | "eventfd2" | "socket" => {
                let is_tcp = Some(call.has("AF_INET") && call.has("SOCK_STREAM"));
                self.create((process, number(call.result)?.0), File { is_tcp, ..File::default() });
            }
            "accept" | "accept4" => {
                let remote = call.address();
                let file = File { is_tcp: remote.map(|_| true), remote, ..File::default() };
                let file = self.create((process, number(call.result)?.0), file);
                self.push(call, file, false, Kind::Open);
            }
            "connect" => self.connect(call, process)?,
            "getsockopt" if call.has("SO_ERROR") => {
                let file = self.file(call, process)?;
                self.outcome(call, file, call.socket_error()?);
            }
            "shutdown" if call.result.starts_with('0') => {
                let file =
                    self.file(call, process).filter(|_| call.has("SHUT_WR") || call.has("SHUT_RDWR"))?;
                self.close(call, file);
            }
            "close" => {
                let file = self.file(call, process)?;
                self.open.remove(&(process, call.descriptor()?.0));
                self.close(call, file);
            }
            _ => self.transfer(call, process)?,
        }
        Some(())
    }

    fn push(&mut self, call: &Call<'_>, socket: usize, is_local: bool, kind: Kind) {
        self.events.push(Event {
            moment: Moment { line: call.line, time: call.time },
            socket,
            is_local,
            kind,
        });
    }

    fn connect(&mut self, call: &Call<'_>, process: u32) -> Option<()> {
        let (key, remote) = ((process, call.descriptor()?.0), call.address());
        let known = self.open.get(&key).copied();
        // Programs call it again to learn the result.
        let is_repeated = |file: &usize| {
            let File { state, remote: earlier, .. } = self.files[*file];
            matches!(state, State::Connecting(_)) && earlier == remote && call.error() != "EINPROGRESS"
        };
        let file = match known.filter(is_repeated) {
            Some(file) => file,
            None if matches!(call.error(), "EALREADY" | "EISCONN") => return None,
            None => {
                // Resolvers connect UDP sockets.
                let is_other = call.descriptor()?.1.starts_with("<UDP")
                    || known.is_some_and(|file| self.files[file].is_tcp == Some(false));
                let (is_tcp, state) = (remote.map(|_| !is_other), State::Connecting(call.time));
                let file = self.create(key, File { is_tcp, remote, state, ..File::default() });
                self.push(call, file, true, Kind::Open);
                file
            }
        };
        self.outcome(call, file, call.error());
        Some(())
    }

    /// Handles the error of a call on a socket, which is empty for success.
    fn outcome(&mut self, call: &Call<'_>, file: usize, error: &str) {
        let before = self.files[file].state;
        let is_connecting = matches!(before, State::Connecting(_));
        self.files[file].state = match error {
            _ if before == State::Failed => return,
            "" | "EISCONN" if is_connecting => State::Connected,
            "ETIMEDOUT" | "EHOSTUNREACH" | "ENETUNREACH" if is_connecting => State::Failed,
            "ECONNREFUSED" if is_connecting => {
                self.push(call, file, false, Kind::Reset);
                State::Failed
            }
            // A broken pipe is also the result of writing after the program's own shutdown.
            "ECONNRESET" | "EPIPE" if error == "ECONNRESET" || !self.files[file].is_closed => {
                self.push(call, file, false, Kind::Reset);
                State::Used
            }
            _ => return,
        };
    }

    fn close(&mut self, call: &Call<'_>, file: usize) {
        let File { state, is_closed, .. } = &mut self.files[file];
        *is_closed = true;
        if let (State::Connecting(Some(since)), Some(now)) = (*state, call.time)
            && now.saturating_sub(since) >= PATIENCE
        {
            *state = State::Failed;
        }
        if *state != State::Failed {
            self.push(call, file, true, Kind::Close);
        }
    }

    /// Handles a call that sends or receives.
    fn transfer(&mut self, call: &Call<'_>, process: u32) -> Option<()> {
        let is_sending = call.is_sending().filter(|_| !matches!(call.error(), "EAGAIN" | "EINTR"))?;
        let len = number(call.result).map(|(len, _)| len as usize);
        let is_end = len == Some(0) && !is_sending && !call.is_without_buffer();
        let may_have_data = len.is_some_and(|len| len > 0) || (call.is_cut() && call.has_string());
        let has_data = may_have_data && !call.has("MSG_PEEK");
        if !is_end && !has_data && call.error().is_empty() {
            return None;
        }
        let file = self.file(call, process).filter(|file| self.files[*file].is_tcp != Some(false))?;
        if !call.error().is_empty() {
            self.outcome(call, file, call.error());
            return None;
        }
        // A socket whose attempt has failed also reads as ended.
        if is_end && self.files[file].state == State::Failed {
            return None;
        }
        let (data, is_damaged) = call.data(len);
        if is_damaged {
            self.damaged.insert(call.line);
        }
        self.files[file].has_size |= matches!(data.bytes[..], [0, _, _, _, ..]);
        self.files[file].state = State::Used;
        let kind = if is_end { Kind::Close } else { Kind::Data(data) };
        self.push(call, file, is_sending, kind);
        Some(())
    }

    fn create(&mut self, key: (u32, u32), file: File) -> usize {
        self.open.insert(key, self.files.len());
        self.files.push(file);
        self.files.len() - 1
    }

    /// The file in the first argument: `14`, or `14<TCP:[10.0.0.2:40000->10.0.0.1:9092]>`.
    fn file(&mut self, call: &Call<'_>, process: u32) -> Option<usize> {
        let (descriptor, rest) = call.descriptor()?;
        let key = (process, descriptor);
        let known = self.open.get(&key).copied();
        let Some([local, remote]) = addresses(rest) else {
            let is_other = ["</", "<\\x2f", "<UDP"].iter().any(|start| rest.starts_with(start));
            let known = known.filter(|file| !is_other || self.files[*file].is_tcp == Some(false));
            let file = File { is_tcp: is_other.then_some(false), ..File::default() };
            return Some(known.unwrap_or_else(|| self.create(key, file)));
        };
        let is_new =
            |file: &usize| self.files[*file].local.is_none() && self.files[*file].remote == Some(remote);
        let known = known.filter(is_new).or_else(|| self.named.get(&[local, remote]).copied());
        let file = known.unwrap_or_else(|| self.create(key, File::default()));
        if self.files[file].local.is_none() {
            // If both ends are traced, the data counts once.
            let is_tcp = Some(!self.named.contains_key(&[remote, local]));
            self.files[file] = File {
                is_tcp,
                has_size: false,
                local: Some(local),
                remote: Some(remote),
                ..self.files[file]
            };
            self.named.insert([local, remote], file);
        }
        Some(file)
    }

    fn into_traffic(self, orphans: &[usize], is_excerpt: bool) -> Traffic {
        let Trace { files, events, damaged, .. } = self;
        let mut traffic = Traffic {
            sockets: files.iter().map(|file| Socket { local: file.local, remote: file.remote }).collect(),
            events,
            if_empty: NO_SOCKETS,
            ..Traffic::default()
        };
        orphans.iter().for_each(|line| traffic.skip_line(*line));
        if is_excerpt {
            traffic.set_excerpt();
        }
        traffic.events.retain_mut(|event| {
            let file = &files[event.socket];
            if file.state == State::Failed && matches!(event.kind, Kind::Open) {
                event.kind = Kind::Attempt;
            }
            file.is_tcp.unwrap_or(file.has_size) && matches!(file.state, State::Used | State::Failed)
        });
        let is_partial = |event: &&Event| matches!(&event.kind, Kind::Data(data) if !data.is_whole());
        let partial: Vec<usize> =
            traffic.events.iter().filter(is_partial).map(|event| event.moment.line).collect();
        for line in partial {
            traffic.note_loss(line, if damaged.contains(&line) { CUT } else { OMITTED });
        }
        traffic
    }
}

/// The local and the remote address after a descriptor.
fn addresses(text: &str) -> Option<[SocketAddr; 2]> {
    let (_, text) = text.strip_prefix("<TCP")?.split_once(":[")?;
    let (local, remote) = text.split_once("]>")?.0.split_once("->")?;
    Some([local.parse().ok()?, remote.parse().ok()?])
}
