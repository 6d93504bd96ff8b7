//! `kdissect proxy`: shows and records the traffic of a live client.

mod gate;

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use clap::builder::ArgPredicate;

use super::list::{self, LineArgs, Question};
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::{CaptureArgs, FilterArgs, MessageArgs};
use crate::cli::arguments::options::{ColorArgs, RecordSchemaArgs, SchemaArgs};
use crate::cli::dissect::Given;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::network::{TlsArgs, TreeArgs, properties, recording, spool, tls};
use crate::cli::output::html_report::ReportArgs;
use crate::cli::terminal::streams::{say, say_lines};
use crate::cli::{budget, dissect, signals};
use gate::GateArgs;
use kdissect::CaptureInput;
use kdissect::network::proxy::{Proxy, ProxyUser, Settings};
use kdissect::network::{Address, TlsSettings};
use kdissect::render::lists::RowKind;
use kdissect::support::escape;

const EXAMPLES: &str = "\
Each broker gets its own port. The client connects to the proxy without TLS, and keeps its SASL settings. \
Filters apply to what is shown; the recording has everything, including passwords that the client sends.

Examples:
  kdissect proxy localhost:9092
  kdissect proxy --tls -w traffic.pcapng kafka-1.example.com:9093,kafka-2.example.com:9093
  kdissect proxy localhost:9092 --fail-on error -- pytest
  kdissect proxy -F client.properties
  kdissect proxy --errors --view tree localhost:9092
  kdissect proxy --listen 0.0.0.0 --advertise localhost --first-port 19092 kafka:9092

Exit status: 0 after Ctrl-C, 1 if the result is incomplete, or if the live view saw a malformed message or no \
message at all, 2 on wrong usage or if the recording failed. With a COMMAND, the command's status if it failed, \
otherwise the status of `kdissect check`.";

const WITHOUT_TLS: &str = "security.protocol=PLAINTEXT, or SASL_PLAINTEXT if it was SASL_SSL";

const FIRST_PORT: u16 = 19092;
/// The time between two looks at whether a signal has come.
const INTERVAL: Duration = Duration::from_millis(50);

/// Arguments of `kdissect proxy`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
#[command(mut_arg("port", |port| port.hide(true)), mut_arg("keylog", |keylog| keylog.hide(true)))]
#[command(mut_arg("time", |time| time.default_value_if("tested", ArgPredicate::IsPresent, "relative")))]
#[command(mut_arg("no_pager", |pager| pager.hide(true)))]
#[command(mut_arg("view", |view| view.help("Show messages in full instead of one per line")))]
pub struct ProxyArgs {
    /// The client's bootstrap.servers
    #[arg(value_name = "HOST:PORT", required_unless_present = "command_config", value_delimiter = ',')]
    brokers: Vec<Address>,

    /// Read bootstrap.servers and the settings for TLS from the properties file of a Java or librdkafka client
    #[arg(short = 'F', long, value_name = "FILE", alias = "config", alias = "properties")]
    command_config: Option<PathBuf>,

    /// Record the traffic in this pcapng file, which only you can read; - for standard output
    #[arg(short = 'w', long = "write", value_name = "FILE")]
    save_capture: Option<PathBuf>,

    /// Do not show the traffic
    #[arg(short, long)]
    quiet: bool,

    /// Listen on this address. Anyone who can reach it gets the proxy's access to the brokers [default: 127.0.0.1, and
    /// with a client certificate only for you and root]
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<IpAddr>,

    /// Host name at which clients reach the proxy [default: the address of --listen]
    #[arg(long, value_name = "HOST", value_parser = host)]
    advertise: Option<String>,

    /// The port for the first broker; the others get the next free ones. With 0, the system chooses [default: 19092]
    #[arg(long, value_name = "PORT")]
    first_port: Option<u16>,

    #[command(flatten)]
    gate: GateArgs,

    #[command(flatten)]
    tls: TlsArgs,

    #[command(flatten)]
    messages: MessageArgs,

    #[command(flatten)]
    filter: FilterArgs,

    #[command(flatten)]
    tree: TreeArgs,

    #[command(flatten)]
    lines: LineArgs,

    #[command(flatten)]
    color: ColorArgs,

    #[command(flatten)]
    schemas: SchemaArgs,

    #[command(flatten)]
    values: RecordSchemaArgs,
}

fn host(text: &str) -> Result<String, &'static str> {
    Address::host(text).ok_or("expected a name or an IP address, without a port")
}

/// Runs `kdissect proxy` until a signal comes, its command ends, or nothing more is to be shown.
///
/// # Errors
/// If an argument is invalid, a port cannot be opened, or the recording cannot be written.
pub fn run(args: &ProxyArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let file = properties(args.command_config.as_deref())?;
    let brokers = if args.brokers.is_empty() { file.brokers().map_err(Error)? } else { args.brokers.clone() };
    let tls = file.tls(args.tls.settings()).map_err(Error)?;
    let mut capture = CaptureArgs {
        files: Vec::new(),
        messages: args.messages.clone(),
        filter: args.filter.clone(),
        color: ColorArgs { no_pager: true, ..args.color },
        schemas: args.schemas.clone(),
        values: args.values.clone(),
        given: None,
    };
    // Malformed requests are Kafka's too.
    capture.filter.port.extend(brokers.iter().map(|broker| broker.port));
    let question = args.lines.question(&capture, account)?;
    if args.tree.view.is_some()
        && (args.lines.records.rows() != RowKind::Messages || args.lines.columns.is_for_lines())
    {
        return Err(Error(
            "--view shows whole messages, so it cannot be used with options for one-line output".to_owned(),
        ));
    }
    let mut proxy = Proxy::bind(question.catalogue, budget::get(), settings(args, brokers, tls.as_ref())?)
        .map_err(Error)?;
    if let Some(command) = args.gate.tested.split_first() {
        warn_if_exposed(args, tls.as_ref());
        if tls.is_some() {
            say(format!("note: the command must connect without TLS: {WITHOUT_TLS}"));
        }
        return gate::run(args, command, proxy, capture, account);
    }
    let path = args.save_capture.as_deref();
    let failed = |error| Error(format!("{}: {error}", escape::file_name(path.unwrap_or(Path::new("")))));
    if let Some(path) = path {
        recording::create(path).and_then(|file| proxy.record(file)).map_err(failed)?;
    }
    let is_shown = !args.quiet && path != Some(Path::new("-"));
    let traffic = is_shown.then(|| CaptureInput::stream("traffic", proxy.feed()));
    signals::stop_flag();
    let no_thread = |error| Error(format!("cannot start a thread: {error}"));
    proxy.start().map_err(no_thread)?;
    introduce(args, tls.as_ref(), &proxy);

    // The view lags behind the traffic. So a signal only stops the proxy, and the view reads its feed to the end.
    let (view_sender, view_end) = mpsc::channel();
    let serving = thread::Builder::new().spawn(move || serve(proxy, &view_end)).map_err(no_thread)?;
    spool::begin().map_err(no_thread)?;
    let mut shown = Ok(Outcome::Fine);
    if let Some(traffic) = traffic {
        shown = show(args, &capture, &question, traffic, account);
        drop(view_sender);
    }
    let recorded = serving.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    let skipped = spool::end();
    if skipped > 0 {
        let rest =
            if path.is_some() { "the recording has all messages" } else { "-w FILE records all messages" };
        say(format!(
            "incomplete: skipped {skipped} lines in all, since standard output was too slow; {rest}"
        ));
    }
    recorded.map_err(failed)?;
    shown.map(|outcome| if skipped > 0 && path.is_none() { outcome.max(Outcome::Malformed) } else { outcome })
}

/// Stops the proxy once a signal has come or the view has ended.
fn serve(proxy: Proxy, view_end: &Receiver<()>) -> io::Result<()> {
    while !signals::has_stopped() && view_end.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {}
    proxy.stop()
}

fn settings(
    args: &ProxyArgs,
    brokers: Vec<Address>,
    security: Option<&TlsSettings>,
) -> Result<Settings, Error> {
    let listen = args.listen.unwrap_or(Ipv4Addr::LOCALHOST.into());
    let mut user = None;
    if args.listen.is_none() && security.is_some_and(|tls| tls.certificate.is_some()) {
        let unknown = "cannot find out which user a connection belongs to, so any local user could use the client \
                       certificate; to accept that, pass --listen 127.0.0.1";
        user = Some(ProxyUser::find(listen).ok_or_else(|| Error(unknown.to_owned()))?);
    }
    let advertise = args.advertise.clone().unwrap_or_else(|| listen.to_string());
    if advertise.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified()) {
        return Err(Error(format!(
            "clients cannot connect to {advertise}; name the host that they use with --advertise"
        )));
    }
    Ok(Settings {
        brokers,
        listen,
        user,
        advertise,
        first_port: args.first_port.unwrap_or(FIRST_PORT),
        needs_first_port: args.first_port.is_some(),
        tls: tls(security)?,
        say: |text| say(text),
    })
}

fn warn_if_exposed(args: &ProxyArgs, tls: Option<&TlsSettings>) {
    if let Some(listen) = args.listen.filter(|listen| !listen.is_loopback()) {
        let certificate = tls.is_some_and(|tls| tls.certificate.is_some());
        say(format!(
            "warning: listening on {listen} beyond loopback, without TLS; anyone who connects acts with the proxy's {}",
            if certificate {
                "certificate and address"
            } else {
                "address, and with its certificate if it has one"
            }
        ));
    }
}

/// The value of `bootstrap.servers` for clients.
fn servers(proxy: &Proxy) -> String {
    Vec::from_iter(proxy.bootstrap().iter().map(Address::to_string)).join(",")
}

/// Says how to point a client at the proxy.
fn introduce(args: &ProxyArgs, tls: Option<&TlsSettings>, proxy: &Proxy) {
    warn_if_exposed(args, tls);
    let servers = servers(proxy);
    let protocol = if tls.is_some() { format!("\n  {WITHOUT_TLS}") } else { String::new() };
    say_lines(format!(
        "start the client with these settings; Ctrl-C ends the proxy\n  bootstrap.servers={servers}{protocol}"
    ));
}

fn show(
    args: &ProxyArgs,
    capture: &CaptureArgs,
    question: &Question,
    traffic: CaptureInput,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    if args.tree.view.is_none() {
        let mut inputs = Inputs::of_traffic(traffic, capture, account)?;
        inputs.message_options.stops_on_signal = false;
        // Unlike a file, live traffic cannot be opened again for the cause.
        let report = ReportArgs { output: None };
        return list::show(inputs, capture, question, &args.lines, &report, true, account);
    }
    let mut main = args.tree.of_main_command(&capture.color, &args.schemas, &args.values);
    (main.output.format, main.output.show_secrets) =
        (args.lines.columns.form(), args.lines.records.show_secrets);
    main.filter = capture.filter.clone();
    dissect::show(
        &main,
        question.catalogue,
        Inputs { captures: vec![traffic], ..Inputs::default() },
        Given {
            query: capture.filter.query(question.catalogue.into())?,
            live: Some(question.filter.clone()),
        },
        account,
    )
}
