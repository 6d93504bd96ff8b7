//! `kdissect send`: sends one request to a broker, and shows the response.

use std::path::{Path, PathBuf};
use std::slice;
use std::time::Duration;

use nom::Parser;
use nom::combinator::{cond, iterator};
use nom::sequence::preceded;

use crate::cli::account::RunAccount;
use crate::cli::arguments::options::{ColorArgs, InputArgs, RecordSchemaArgs, SchemaArgs, format};
use crate::cli::arguments::{filter, settings};
use crate::cli::dissect::Given;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::sources::{self, Input};
use crate::cli::network::{TlsArgs, TreeArgs, properties, tls};
use crate::cli::terminal::streams::say;
use crate::cli::{budget, dissect};
use kdissect::capture::file::recognize;
use kdissect::input::conversation::{Wanted, end_despite_unset_size};
use kdissect::input::frames::{Sender, Stated};
use kdissect::input::json_frame::convert_each;
use kdissect::inspect::matching::names_client;
use kdissect::inspect::matching::repair::size_hint;
use kdissect::network::Address;
use kdissect::network::client::properties::Properties;
use kdissect::network::client::{self, Client, ConnectError, End, Mechanism, Reply, Target};
use kdissect::protocol::codec::{frame, primitive};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Api;
use kdissect::protocol::tree::Tree;
use kdissect::query::frames::FrameInput;
use kdissect::render::message::json::encoded::EncodedFrame;
use kdissect::render::printer::{Form, MESSAGE_FORMATS};
use kdissect::support::text_file;

const EXAMPLES: &str = "\
The bytes are sent exactly as they are, malformed ones too. Credentials for PLAIN or SCRAM come from \
--command-config, or from the environment variables KDISSECT_SASL_MECHANISM, \
KDISSECT_SASL_USERNAME and KDISSECT_SASL_PASSWORD.

Examples:
  kdissect send localhost:9092 --api Metadata
  kdissect send localhost:9092 request.bin
  echo '{\"groups\": [\"billing\"]}' | kdissect send localhost:9092 --api DescribeGroups -
  kdissect send kafka.example.com:9093 --command-config client.properties --write produce.json

Exit status: 0 for a well-formed response, even with an error code, 1 for a malformed one or none, 2 on wrong usage \
or if connecting or authentication fails.";

/// The time in which a broker refuses a request that gets no response.
const REFUSAL: Duration = Duration::from_secs(1);

/// Arguments of `kdissect send`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
#[command(mut_arg("view", |view| view.default_value("tree").help("Part of the response to show")))]
pub struct SendArgs {
    /// The broker [default: the first in bootstrap.servers of --command-config that can be reached]
    #[arg(value_name = "HOST:PORT", required_unless_present = "command_config")]
    broker: Option<PathBuf>,

    /// The frame as bytes, pasted text, annotated text or JSON; - for standard input. With --api, the JSON of a body
    #[arg(value_name = "FILE", group = "request")]
    file: Option<PathBuf>,

    /// The frame as hexadecimal text
    #[arg(long, value_name = "TEXT", group = "request", conflicts_with = "api")]
    hex: Option<String>,

    /// The frame as base64
    #[arg(long, value_name = "TEXT", group = "request", conflicts_with = "api")]
    base64: Option<String>,

    /// Build a request of this API; fields that FILE does not give have their default values
    #[arg(long, value_name = "NAME-OR-KEY", required_unless_present_any = ["request", "command_config"])]
    api: Option<String>,

    /// Version of that request [default: the highest that both the broker and kdissect know]
    #[arg(long, value_name = "N", requires = "api")]
    api_version: Option<i16>,

    /// Allow a request that can change the cluster
    #[arg(long)]
    write: bool,

    /// Read bootstrap.servers and the settings for SASL and TLS from the properties file of a Java or librdkafka client
    #[arg(short = 'F', long, value_name = "FILE", alias = "config", alias = "properties")]
    command_config: Option<PathBuf>,

    /// Wait this long for the connection and for each response
    #[arg(long, value_name = "TIME", value_parser = filter::duration, default_value = "10s")]
    timeout: i64,

    #[command(flatten)]
    tls: TlsArgs,

    #[command(flatten)]
    tree: TreeArgs,

    /// Output format
    #[arg(long, value_parser = format(MESSAGE_FORMATS), default_value = "text", help_heading = "Output")]
    format: Form,

    /// Write to a file instead of standard output
    #[arg(short, long, value_name = "FILE", help_heading = "Output")]
    output: Option<PathBuf>,

    /// Show secrets (passwords, tokens), which are hidden by default
    #[arg(long, help_heading = "Output")]
    show_secrets: bool,

    #[command(flatten)]
    color: ColorArgs,

    #[command(flatten)]
    schemas: SchemaArgs,

    #[command(flatten)]
    values: RecordSchemaArgs,
}

/// What is to be sent.
enum Request<'c> {
    Bytes(Vec<u8>),
    /// A request whose version depends on the broker, with the JSON of its body.
    Made {
        api: &'c Api,
        body: Option<String>,
    },
}

/// Runs `kdissect send`.
///
/// # Errors
/// If the request cannot be read or is not allowed, or if connecting or logging in fails.
pub fn run(args: &SendArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    let (broker, file) = positionals(args)?;
    let request = request(args, file, catalogue, account)?;
    let allow = |bytes: &[u8]| match client::effect(catalogue, bytes).filter(|_| !args.write) {
        Some(effect) => Err(Error(format!("{effect}; add --write to send it"))),
        None => Ok(()),
    };
    // As far as possible, a request is refused before anything is sent.
    match &request {
        Request::Bytes(bytes) => allow(bytes)?,
        Request::Made { api, .. } => allow(&make(catalogue, api, catalogue.newest_stable(api), None)?)?,
    }
    let properties = properties(args.command_config.as_deref())?;
    let brokers = match broker {
        Some(broker) => vec![broker],
        None => properties.brokers().map_err(Error)?,
    };
    let targets = targets(args, &brokers, &properties, catalogue)?;
    let (target, mut client) = connect(&targets)?;
    let bytes = match request {
        Request::Bytes(bytes) => bytes,
        Request::Made { api, body } => {
            let bytes = make(catalogue, api, common_version(&mut client, catalogue, api)?, body.as_deref())?;
            allow(&bytes)?;
            // Before a login, a listener with SASL answers only one ApiVersions request on each connection.
            if api.name == "ApiVersions" && target.login.is_none() {
                (_, client) = connect(slice::from_ref(target))?;
            }
            bytes
        }
    };
    exchange(args, catalogue, target, client, &bytes, account)
}

/// The broker and the file. With a properties file, a single argument can be either.
fn positionals(args: &SendArgs) -> Result<(Option<Address>, Option<&Path>), Error> {
    let Some(first) = args.broker.as_deref() else { return Ok((None, None)) };
    let has_request = args.file.is_some() || args.hex.is_some() || args.base64.is_some();
    match first.to_string_lossy().parse() {
        Ok(broker) => Ok((Some(broker), args.file.as_deref())),
        Err(_)
            if args.command_config.is_some()
                && !has_request
                && (first == Path::new("-") || first.exists()) =>
        {
            Ok((None, Some(first)))
        }
        // The argument can have a password in it.
        Err(expected) => Err(Error(format!("the first argument is not a broker address: {expected}"))),
    }
}

fn request<'c>(
    args: &SendArgs,
    file: Option<&Path>,
    catalogue: &'c Catalogue,
    account: &RunAccount,
) -> Result<Request<'c>, Error> {
    let file = file.map(sources::read).transpose()?;
    if let Some(name) = &args.api {
        let api = settings::api(catalogue, name)?;
        let body = file.map(|(name, bytes)| {
            json(&bytes).ok_or_else(|| {
                Error(format!("{name}: with --api, expected the JSON of a body, such as {{}}"))
            })
        });
        let body = body.transpose()?;
        let Some(version) = args.api_version else { return Ok(Request::Made { api, body }) };
        settings::known_version(api, version)?;
        return make(catalogue, api, version, body.as_deref()).map(Request::Bytes);
    }
    let FrameInput { name, begun: bytes, .. } = match file {
        Some((name, bytes)) if json(&bytes).is_some() => {
            let frame = encode(catalogue, &name, &bytes)?;
            FrameInput::new(name, frame)
        }
        Some((name, bytes)) => sources::bytes_of_file(name, bytes, account)?,
        None => {
            let (hex, base64) = (Vec::from_iter(args.hex.clone()), Vec::from_iter(args.base64.clone()));
            sources::first_argument(&InputArgs { hex, base64, ..InputArgs::default() }, account)
                .ok_or_else(|| Error("expected a request: a FILE, --hex, --base64 or --api".to_owned()))??
        }
    };
    if recognize(&bytes[..]).is_ok_and(|(is_capture, _)| is_capture) {
        return Err(Error(format!(
            "{name}: captures and logs are not replayed; kdissect --message N --format raw -o FILE extracts one request"
        )));
    }
    // Bytes after a size that is too small are sent too, unless the broker would act on them.
    if let Some(hint) = unset_size(catalogue, &bytes) {
        say(format!("{name}: warning: {hint}"));
    } else if is_followed_by_request(&bytes) {
        return Err(Error(format!("{name}: expected one frame, found several")));
    }
    if bytes.is_empty() { Err(Error(format!("{name}: empty input"))) } else { Ok(Request::Bytes(bytes)) }
}

/// The diagnosis of one request whose size field is 0. The key and version of Produce would pass for the next size field.
fn unset_size(catalogue: &Catalogue, bytes: &[u8]) -> Option<String> {
    let frame = Some(Frame { bytes, sized: true }).filter(|frame| frame.size() == Some(0))?;
    let end =
        end_despite_unset_size(catalogue, bytes).filter(|end| bytes[*end..].iter().all(|byte| *byte == 0));
    let end = end.or(names_client(frame).then_some(bytes.len()))?;
    Some(format!("the {}", size_hint(0, i32::try_from(end - 4).ok()?)))
}

/// Whether a frame after the first one has at least a header.
fn is_followed_by_request(bytes: &[u8]) -> bool {
    iterator(bytes, frame::frame).skip(1).any(|content| frame::request_header(content).is_ok())
}

/// The text of a file if it is a JSON object, and not bytes between braces.
fn json(bytes: &[u8]) -> Option<String> {
    let text = text_file::decode(bytes).ok()?;
    let text = text_file::json(&text);
    let is_object = text.trim_start().strip_prefix('{')?.trim_start().starts_with(['"', '}']);
    (is_object && !text.contains("\"Buffer\"")).then(|| text.into_owned())
}

fn encode(catalogue: &Catalogue, name: &str, json: &[u8]) -> Result<Vec<u8>, Error> {
    let mut decoder = Decoder::new(catalogue);
    let mut bytes = Vec::new();
    for frame in convert_each(json, budget::get(), |object| EncodedFrame::new(&mut decoder, object)) {
        let frame =
            frame.map_err(|failed| Error(format!("{name}: line {}: {}", failed.line, failed.error)))?;
        frame.notes.iter().for_each(|note| say(format!("{name}: note: {note}")));
        bytes.extend(frame.bytes);
    }
    Ok(bytes)
}

fn make(catalogue: &Catalogue, api: &Api, version: i16, body: Option<&str>) -> Result<Vec<u8>, Error> {
    let Some(body) = body else { return client::request(catalogue, api.key, version, &[]).map_err(Error) };
    let header =
        format!(r#""direction":"request","apiKey":{},"apiVersion":{version},"correlationId":1"#, api.key);
    let json = format!(r#"{{{header},"clientId":"kdissect","body":{body}}}"#);
    let bytes = encode(catalogue, &format!("the body of {} v{version}", api.name), json.as_bytes())?;
    match Frame::split(&bytes).1 {
        [] => Ok(bytes),
        _ => Err(Error("expected the JSON of one body, found more".to_owned())),
    }
}

fn common_version(client: &mut Client<'_>, catalogue: &Catalogue, api: &Api) -> Result<i16, Error> {
    let name = &api.name;
    let versions = client.versions().map_err(|reason| {
        Error(format!(
            "{reason}; kdissect itself sent ApiVersions v0 to choose a version of {name}. To skip that \
             request, pass --api-version N"
        ))
    })?;
    let offered =
        versions.get(&api.key).ok_or_else(|| Error(format!("this listener does not offer {name}")))?;
    let version = offered.high().min(catalogue.newest_stable(api).max(offered.low()));
    if api.versions.contains(version) {
        return Ok(version);
    }
    let (low, high) = (offered.low(), offered.high());
    Err(Error(format!(
        "the broker supports {name} v{low} to v{high}, of which none is known (see --schemas)"
    )))
}

fn targets<'t>(
    args: &SendArgs,
    brokers: &'t [Address],
    properties: &Properties,
    catalogue: &'t Catalogue,
) -> Result<Vec<Target<'t>>, Error> {
    let tls = tls(properties.tls(args.tls.settings()).map_err(Error)?.as_ref())?;
    let login = properties.login().map_err(Error)?;
    if tls.is_none()
        && !brokers.iter().all(Address::is_local)
        && login.as_ref().is_some_and(|login| login.mechanism == Mechanism::Plain)
    {
        say("warning: without TLS, PLAIN sends the password unencrypted");
    }
    let timeout = Duration::from_nanos(args.timeout.unsigned_abs()).max(Duration::from_millis(1));
    let max_response = budget::get().bytes() / 4;
    let target = |address| Target {
        catalogue,
        address,
        tls: tls.clone(),
        login: login.clone(),
        timeout,
        max_response,
    };
    Ok(brokers.iter().map(target).collect())
}

/// Connects to the first broker that can be reached.
fn connect<'t>(targets: &'t [Target<'t>]) -> Result<(&'t Target<'t>, Client<'t>), Error> {
    for (index, target) in targets.iter().enumerate() {
        match (target.connect(), targets.get(index + 1)) {
            (Ok(client), _) => return Ok((target, client)),
            (Err(ConnectError::Unreachable(reason)), Some(next)) => {
                say(format!("warning: {reason}; trying {}", next.address));
            }
            (Err(ConnectError::Unreachable(reason) | ConnectError::Refused(reason)), _) => {
                return Err(Error(reason));
            }
        }
    }
    Err(Error("expected HOST:PORT".to_owned()))
}

/// Sends the request, and shows the response or says why there is none.
fn exchange(
    args: &SendArgs,
    catalogue: &'static Catalogue,
    target: &Target<'_>,
    mut client: Client<'_>,
    request: &[u8],
    account: &RunAccount,
) -> Result<Outcome, Error> {
    let heading = Decoder::new(catalogue).request(Frame::split(request).0, &mut Tree::new());
    let timeout = if heading.answered { target.timeout } else { target.timeout.min(REFUSAL) };
    let Reply { bytes, end } = client.exchange(request, timeout).map_err(Error)?;
    drop(client);
    let because = |cause: Option<String>| cause.map(|cause| format!(": {cause}")).unwrap_or_default();
    let (broker, received) = (target.address, bytes.len());
    let complaint = match (end, client::cause_of_silence(request)) {
        (End::Frame, _) => None,
        (End::Unsized, _) => Some(format!(
            "the response from {broker} lacks its size field: it begins with the correlation id"
        )),
        (End::Closed, _) if received > 0 => {
            Some(format!("{broker} closed the connection in the middle of its response"))
        }
        (End::Closed, _) => {
            let cause = client::cause_of_close(target, request)
                .or(Some("the cause is unknown; check the broker log".to_owned()));
            Some(format!("{broker} closed the connection without a response{}", because(cause)))
        }
        (End::Silence, _) if received > 0 => {
            Some(format!("{broker} did not finish its response within {timeout:?}"))
        }
        (End::Silence, None) if !heading.answered => {
            say("sent; with acks=0 there is no response, and the broker has not closed the connection");
            return Ok(Outcome::Fine);
        }
        (End::Silence, cause) => {
            Some(format!("{broker} did not answer within {timeout:?}{}", because(cause)))
        }
    };
    let mut outcome = if complaint.is_some() { Outcome::Malformed } else { Outcome::Fine };
    complaint.inspect(|complaint| say(complaint));
    if bytes.is_empty() {
        return Ok(outcome);
    }
    let has_size = end != End::Unsized;
    let answered =
        primitive::parsed(preceded(cond(has_size, frame::size), frame::response_header).parse(&bytes));
    if let Some((sent, answered)) =
        heading.correlation_id.zip(answered).filter(|(sent, answered)| sent != answered)
    {
        say(format!("the response has correlation id {answered}, but the request has {sent}"));
        outcome = Outcome::Malformed;
    }
    let mut main = args.tree.of_main_command(&args.color, &args.schemas, &args.values);
    (main.output.format, main.output.show_secrets) = (args.format, args.show_secrets);
    main.output.output = args.output.clone();
    main.input.no_size = !has_size;
    let response = Input::Frames(FrameInput::new("response".to_owned(), bytes));
    let wanted = Wanted::Responses(heading.api_key.zip(heading.api_version));
    let mut inputs = Inputs { others: vec![response], ..Inputs::default() };
    let sender = Sender { asked: client::asked(catalogue, request), omits_size: !has_size, is_disk: false };
    inputs.frame_options.stated = Stated { wanted, no_size: !has_size, sender, ..Stated::default() };
    Ok(dissect::show(&main, catalogue, inputs, Given::default(), account)?.max(outcome))
}
