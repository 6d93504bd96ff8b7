//! `kdissect sample`: generates sample messages.

use crate::cli::arguments::options::SchemaArgs;
use crate::cli::arguments::{api_versions, settings};
use crate::cli::exit::{Error, Outcome};
use crate::cli::output::frame_bytes::FrameOutputArgs;
use crate::cli::terminal::streams::say;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::frame::{HeaderValues, assemble};
use kdissect::protocol::encode::{realistic, sample};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::{Api, Direction};
use kdissect::protocol::tree::Tree;

const EXAMPLES: &str = "\
Examples:
  kdissect sample Fetch --hex
  kdissect sample Fetch --api-version 4 --random 7 | kdissect -
  kdissect sample Metadata --response -o metadata.bin
  kdissect sample Produce --realistic --pair | kdissect -";

/// Arguments of `kdissect sample`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct SampleArgs {
    /// Name or key of the API; a version can follow, as in Heartbeat v4
    #[arg(value_name = "API")]
    pub api: String,

    /// Generate a response instead of a request
    #[arg(long)]
    pub response: bool,

    /// API version; by default the newest stable one
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub api_version: Option<i16>,

    /// Use random values with this seed instead of the smallest valid message
    #[arg(long, value_name = "SEED")]
    pub random: Option<u64>,

    /// Use realistic values from a fictional shop: its topics, brokers, groups and records
    #[arg(long, conflicts_with = "random")]
    pub realistic: bool,

    /// With --realistic, choose other topics, offsets and times by this seed
    #[arg(long, value_name = "N", requires = "realistic", default_value_t = 0, hide_default_value = true)]
    pub seed: u64,

    /// Generate the request and its response, one after the other
    #[arg(long, conflicts_with = "response")]
    pub pair: bool,

    #[command(flatten)]
    pub output: FrameOutputArgs,

    #[command(flatten)]
    pub schemas: SchemaArgs,
}

/// Runs `kdissect sample`.
///
/// # Errors
/// If the API or version is unknown, or the output cannot be written.
pub fn run(args: &SampleArgs) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue(&args.schemas)?;
    let (api, version) = api_and_version(catalogue, &args.api, args.api_version)?;
    let is_response = args.response || api_versions::names_response(&args.api);
    let directions = match (args.pair, is_response) {
        (true, _) => &[Direction::Request, Direction::Response][..],
        (false, true) => &[Direction::Response],
        (false, false) => &[Direction::Request],
    };
    let mut frames = Vec::new();
    for direction in directions {
        frames.extend(frame(args, catalogue, api, *direction, version)?);
    }
    args.output.write(&frames)?;
    if directions[0] == Direction::Request && !args.realistic {
        note_rejection(catalogue, Frame::split(&frames).0);
    }
    Ok(Outcome::Fine)
}

/// The API with a name or key, and the wanted version or else its newest stable one.
pub(super) fn api_and_version<'c>(
    catalogue: &'c Catalogue,
    name: &str,
    version: Option<i16>,
) -> Result<(&'c Api, i16), Error> {
    let api = settings::api(catalogue, name)?;
    let Some(version) = version else { return Ok((api, catalogue.newest_stable(api))) };
    settings::known_version(api, version)?;
    Ok((api, version))
}

/// Says so if a request breaks one of Kafka's rules, as empty and random values often do.
fn note_rejection(catalogue: &Catalogue, request: Frame<'_>) {
    let mut decoder = Decoder::new(catalogue);
    decoder.limits.rules = true;
    let mut tree = Tree::new();
    decoder.request(request, &mut tree);
    if let Some((node, violation)) = tree.violations().find(|(_, found)| !found.rule.is_tolerated) {
        say(format!(
            "note: Kafka would reject this request because of {}: {}; try --realistic",
            tree.path_of(node).as_str(),
            violation.rule.requires
        ));
    }
}

fn frame(
    args: &SampleArgs,
    catalogue: &Catalogue,
    api: &Api,
    direction: Direction,
    version: i16,
) -> Result<Vec<u8>, Error> {
    let missing = || Error(format!("{} v{version} has no {}", api.name, direction.word()));
    let frame = if args.realistic {
        realistic::frame(catalogue, direction, api.key, version, args.seed).ok_or_else(missing)?
    } else {
        let (header_layout, layout) =
            catalogue.message_layout(direction, api.key, version).ok_or_else(missing)?;
        let body = match args.random {
            Some(seed) => sample::random(layout, &mut fastrand::Rng::with_seed(seed)),
            None => sample::smallest(layout),
        };
        assemble(header_layout, layout, &HeaderValues::default(), &body)
    };
    frame.map_err(|error| Error(error.to_string()))
}
