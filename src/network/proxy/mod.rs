//! A proxy that keeps clients on its own ports, and records what they exchange with the brokers.
//!
//! ```text
//! client --> requests ---------------------> broker
//!               | pending        | recording --> file, feed
//! client <-- responses, rewrite <----------- broker
//! ```
//!
//! Each connection has a thread for each direction. A direction reads only after it has written, so a slow reader
//! slows down only its own connection, unless others need the memory of the large response that it is sent.

mod connection;
mod feed;
mod notices;
mod pool;
mod recording;
mod requests;
mod responses;
mod rewrite;
mod routes;
mod users;

use std::collections::HashMap;
use std::io::{self, Read, Write};
use std::net::{IpAddr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

pub use pool::Pool;
pub use requests::{Pending, Requests, Seen};
pub use responses::Responses;
pub use rewrite::Router;
pub use users::ProxyUser;

use super::{Address, Tls, lock};
use crate::protocol::layout::Catalogue;
use crate::support::budget::{Account, Budget, Share};
use feed::Feed;
use notices::Notices;
use recording::Recorder;
use routes::Routes;
use users::Stranger;

/// The maximum number of connections, whatever the memory.
const MAX_CONNECTIONS: usize = 4096;
/// The memory for a connection with its threads, buffers and TLS, in bytes.
const CONNECTION_MEMORY: usize = 128 << 10;
/// The file descriptors that are left for listeners and files.
const SPARE_FILES: u64 = 64;
const STACK: usize = 512 << 10;
/// The time in which brokers can answer the last requests when the proxy stops.
const GRACE: Duration = Duration::from_secs(2);
/// The pause after `accept` has failed, which it would otherwise do again at once.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// What a proxy needs.
pub struct Settings {
    /// The brokers that clients start with.
    pub brokers: Vec<Address>,
    /// The address to listen on.
    pub listen: IpAddr,
    /// The only user besides root whose connections are accepted; `None` for anyone.
    pub user: Option<ProxyUser>,
    /// The host that clients are sent to.
    pub advertise: String,
    /// The port for the first broker. Others get the next free ones. With 0, the system chooses each.
    pub first_port: u16,
    /// Whether it is an error if the first port is taken.
    pub needs_first_port: bool,
    /// `None` if the brokers do not use TLS.
    pub tls: Option<Tls>,
    /// Receives messages for the user. It must not block.
    pub say: fn(&str),
}

/// A proxy whose ports are open.
pub struct Proxy {
    shared: Arc<Shared>,
    /// The listeners of the first brokers, until it starts.
    listeners: Vec<(TcpListener, Address)>,
    bootstrap: Vec<Address>,
}

/// The state of all connections.
struct Shared {
    catalogue: &'static Catalogue,
    budget: Budget,
    settings: Settings,
    routes: Mutex<Routes>,
    recorder: Recorder,
    notices: Notices,
    /// One unit for each connection.
    slots: Pool,
    /// The bytes of large responses that wait to be rewritten.
    held: Pool,
    /// The bytes of the buffers of busy connections.
    buffers: Pool,
    /// What the reader of the feed must leave for `slots` and `held`.
    _reserve: Account,
    /// The sockets of the clients, by both of their ends.
    clients: Mutex<HashMap<[SocketAddr; 2], Arc<TcpStream>>>,
    /// The number of connections that were refused although they may have been those of the proxy's user.
    unknown_users: AtomicU64,
    is_stopping: AtomicBool,
}

impl Proxy {
    /// Opens a port for each broker of the settings. Clients are served after [`Proxy::start`].
    ///
    /// # Errors
    /// If a port cannot be opened.
    pub fn bind(catalogue: &'static Catalogue, budget: &Budget, settings: Settings) -> Result<Proxy, String> {
        let (mut routes, mut listeners, mut bootstrap) = (Routes::new(&settings), Vec::new(), Vec::new());
        routes.avoid(&settings.brokers);
        for broker in &settings.brokers {
            if routes.port_of(broker).is_none() {
                let (listener, port) = routes.open(broker)?;
                listeners.push((listener, broker.clone()));
                bootstrap.push(Address { host: settings.advertise.clone(), port });
            }
        }
        let wanted = MAX_CONNECTIONS.min(budget.bytes() / 4 / CONNECTION_MEMORY);
        let files =
            rlimit::increase_nofile_limit(2 * wanted as u64 + routes::MAX_BROKERS as u64 + SPARE_FILES);
        let allowed = files.map_or(u64::MAX, |files| files.saturating_sub(SPARE_FILES) / 2);
        // The proxy can use half of the budget: this, and the share for tables, which a live view hardly has.
        let mut reserve = budget.account(Share::Connections, "the proxy is out of memory");
        _ = reserve.try_take(budget.limit(Share::Connections) / 2);
        let shared = Shared {
            catalogue,
            budget: budget.clone(),
            routes: Mutex::new(routes),
            recorder: Recorder::new(settings.tls.is_some(), settings.say),
            notices: Notices::new(settings.say),
            settings,
            slots: Pool::new(allowed.min(wanted as u64) as usize),
            held: Pool::new(budget.bytes() / 4),
            buffers: Pool::new(budget.limit(Share::Buffers) / 2),
            _reserve: reserve,
            clients: Mutex::default(),
            unknown_users: AtomicU64::new(0),
            is_stopping: AtomicBool::new(false),
        };
        Ok(Proxy { shared: Arc::new(shared), listeners, bootstrap })
    }

    /// The value of `bootstrap.servers` for clients.
    pub fn bootstrap(&self) -> &[Address] {
        &self.bootstrap
    }

    /// Writes the traffic to a file as it flows, in the pcapng format.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn record(&self, file: Box<dyn Write + Send>) -> io::Result<()> {
        self.shared.recorder.set_file(file)
    }

    /// The same bytes as a stream. Traffic and [`Proxy::stop`] wait until it is read or dropped.
    pub fn feed(&self) -> impl Read + Send + use<> {
        let feed = Feed::new(self.shared.budget.limit(Share::Buffers) / 8);
        self.shared.recorder.set_feed(feed.clone());
        feed.reader()
    }

    /// Begins to serve clients, in other threads.
    ///
    /// # Errors
    /// If a thread cannot be started.
    pub fn start(&mut self) -> io::Result<()> {
        self.listeners.drain(..).try_for_each(|(listener, broker)| self.shared.listen(listener, broker))
    }

    /// Waits briefly until the connections of clients that have ended are served and closed, so that the recording has
    /// their last requests and their ends.
    pub fn wait_for_clients(&self) {
        // A client that waits for no response can end before its connection is accepted.
        thread::sleep(ACCEPT_PAUSE);
        self.shared.slots.wait_until_unused(GRACE);
    }

    /// Passes on what clients have sent, waits briefly for the responses, and ends the recording.
    ///
    /// # Errors
    /// Returns the error that has cut the recording short.
    pub fn stop(self) -> io::Result<()> {
        let Shared { recorder, clients, slots, is_stopping, .. } = &*self.shared;
        is_stopping.store(true, Relaxed);
        recorder.wind_down();
        lock(clients).values().for_each(|client| _ = client.shutdown(Shutdown::Read));
        slots.wait_until_unused(GRACE);
        if let count @ 1.. = self.shared.unknown_users.load(Relaxed) {
            let connections = if count == 1 { "connection" } else { "connections" };
            (self.shared.settings.say)(&format!(
                "refused {count} {connections} whose user could not be found out"
            ));
            self.shared.budget.report_limit(
                "requests of clients that closed their connection at once were not passed on",
                "pass --listen 127.0.0.1 to accept all local users",
            );
        }
        recorder.finish()
    }
}

impl Shared {
    fn listen(self: &Arc<Self>, listener: TcpListener, broker: Address) -> io::Result<()> {
        let shared = Arc::clone(self);
        let accept = move || {
            for client in listener.incoming().take_while(|_| !shared.is_stopping.load(Relaxed)) {
                if let Err(error) = client.and_then(|client| shared.admit(client, &broker)) {
                    // That one is the client's doing.
                    if error.kind() != io::ErrorKind::ConnectionAborted {
                        shared.dropped(&broker, &error);
                    }
                    thread::sleep(ACCEPT_PAUSE);
                }
            }
        };
        thread::Builder::new().stack_size(STACK).spawn(accept).map(drop)
    }

    /// Reports a connection for which the system has no thread, memory or file.
    fn dropped(&self, broker: &Address, error: &io::Error) {
        self.notices.say(format!("cannot serve a connection for {broker}: {error}"));
        self.budget.report_limit("some connections were dropped", "ulimit -u, -v and -n");
    }

    fn refuse(&self, stranger: Stranger) {
        if stranger == Stranger::Unknown {
            self.unknown_users.fetch_add(1, Relaxed);
        }
        self.notices.say(format!(
            "refused a connection: {stranger}; with a client certificate, the proxy accepts only its own user and root, \
             unless --listen is given"
        ));
    }

    fn admit(self: &Arc<Self>, client: TcpStream, broker: &Address) -> io::Result<()> {
        let Some(slot) = self.slots.try_take(1) else {
            let limit = self.slots.size();
            self.notices.say(format!("refused a connection: {limit} are open, which is the limit"));
            self.budget.report_limit("some connections were refused", "--max-memory, and ulimit -n");
            return Ok(());
        };
        // A client that has already reset its connection has no address.
        let (Ok(from), Ok(to)) = (client.peer_addr(), client.local_addr()) else {
            if self.settings.user.is_some() {
                self.refuse(Stranger::Unknown);
            }
            return Ok(());
        };
        let (shared, broker, client) = (Arc::clone(self), broker.clone(), Arc::new(client));
        let serve = move || {
            if let Some(Err(stranger)) = shared.settings.user.map(|user| user.check(from, to)) {
                return shared.refuse(stranger);
            }
            lock(&shared.clients).insert([from, to], Arc::clone(&client));
            connection::serve(&shared, &client, from, &broker);
            lock(&shared.clients).remove(&[from, to]);
            drop(slot);
        };
        thread::Builder::new().stack_size(STACK).spawn(serve).map(drop)
    }
}

impl Router for Arc<Shared> {
    fn route(&self, brokers: &[Address]) -> Vec<Option<Address>> {
        let mut routes = lock(&self.routes);
        routes.avoid(brokers);
        let mut port_of = |broker: &Address| {
            if let Some(port) = routes.port_of(broker) {
                return Ok(port);
            }
            let (listener, port) = routes.open(broker)?;
            self.listen(listener, broker.clone()).map_err(|error| error.to_string())?;
            (self.settings.say)(&format!("port {port} leads to {broker}"));
            Ok::<_, String>(port)
        };
        let route = |broker: &Address| match port_of(broker) {
            Ok(port) => Some(Address { host: self.settings.advertise.clone(), port }),
            Err(reason) => {
                self.bypassed(&format!("{broker} has no port ({reason})"));
                None
            }
        };
        brokers.iter().map(route).collect()
    }

    fn say(&self, text: String) {
        self.notices.say(text);
    }

    fn bypassed(&self, reason: &str) {
        self.notices.say(format!("warning: {reason}, so a client may connect to a broker directly"));
        self.budget.report_limit("some addresses were not rewritten", "see the warnings");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_proxy_and_a_live_view_fit_into_the_budget_together() {
        let (budget, catalogue) = (Budget::new(256 << 20), Box::leak(Box::new(Catalogue::embedded())));
        let settings = Settings {
            user: None,
            brokers: Vec::new(),
            listen: [127, 0, 0, 1].into(),
            advertise: String::new(),
            first_port: 0,
            needs_first_port: false,
            tls: None,
            say: |_| {},
        };
        let proxy = Proxy::bind(catalogue, &budget, settings).unwrap();
        let own = proxy.shared.held.size() + proxy.shared.slots.size() * CONNECTION_MEMORY;
        let view = budget.available(Share::Connections);
        assert!(own + view + budget.limit(Share::Buffers) + budget.limit(Share::Names) <= budget.bytes());
        // The default of fetch.max.bytes in the broker.
        assert!(view.min(proxy.shared.held.size()) > 55 << 20);
    }
}
