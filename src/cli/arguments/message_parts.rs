//! Inputs that are a part of a message: a frame without its size field, a body, or a payload embedded in other bytes.

use std::io::{BufWriter, Write};

use super::byte_range::RangeArgs;
use super::filter::MessageArgs;
use super::options::{Args, InputArgs, PartArgs};
use super::settings;
use super::similar_names::did_you_mean;
use crate::cli::account::RunAccount;
use crate::cli::exit::{Error, Outcome};
use crate::cli::terminal::streams::{Output, written};
use kdissect::input::conversation::Wanted;
use kdissect::input::frames::Stated;
use kdissect::inspect::matching::Part;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::{Direction, Payload, Topic, payload_names};
use kdissect::support::escape;

/// Options that say what the inputs are, for commands whose `--api` and `--response` otherwise select messages.
#[derive(clap::Args, Clone, Default, Debug)]
#[command(next_help_heading = "Input")]
pub struct ExtentArgs {
    /// Input bytes as text: hex, a hex dump, a string with \x escapes, or a list of numbers
    #[arg(long, value_name = "TEXT")]
    pub hex: Vec<String>,

    /// Input bytes as base64
    #[arg(long, value_name = "TEXT")]
    pub base64: Vec<String>,

    /// Treat each input as one frame without its size field
    #[arg(long)]
    pub no_size: bool,

    /// Treat each input as a request body without size field and header; with --response, as a response body
    #[arg(long, requires = "api", requires = "api_version", conflicts_with = "payload")]
    pub body: bool,

    /// Treat each input as a payload of this format, such as subscription or records
    #[arg(long, value_name = "NAME", conflicts_with_all = ["api", "api_version", "requests", "responses"])]
    pub payload: Option<String>,

    #[command(flatten)]
    pub range: RangeArgs,
}

impl ExtentArgs {
    /// The options with which the inputs are opened.
    pub fn input(&self) -> InputArgs {
        InputArgs {
            hex: self.hex.clone(),
            base64: self.base64.clone(),
            no_size: self.no_size || self.body || self.payload.is_some(),
            takes_tokens: self.payload.is_some(),
            has_range: self.range.range().is_some(),
            ..InputArgs::default()
        }
    }

    /// The extent of the inputs. The options for `messages` say what a body is.
    ///
    /// # Errors
    /// If the options name several messages, or an API, version or payload is unknown.
    pub fn stated(&self, messages: &MessageArgs, catalogue: &Catalogue) -> Result<Stated, Error> {
        let input = InputArgs {
            request: messages.requests,
            response: messages.responses,
            api: messages.api.clone(),
            api_version: messages.api_version.clone(),
            ..self.input()
        };
        let part = PartArgs { body: self.body, payload: self.payload.clone() }.part(&input, catalogue)?;
        Ok(Stated { part, no_size: input.no_size, ..Stated::default() })
    }
}

impl PartArgs {
    /// What the frames of the inputs are.
    ///
    /// # Errors
    /// If the API, version or payload is unknown.
    pub fn stated(&self, input: &InputArgs, catalogue: &Catalogue) -> Result<Stated, Error> {
        let part = self.part(input, catalogue)?;
        let wanted = if part.is_some() { Wanted::Any } else { settings::wanted(input, catalogue)? };
        Ok(Stated { wanted, part, no_size: input.no_size, ..Stated::default() })
    }

    /// Whether inputs are parts of messages.
    pub fn is_some(&self) -> bool {
        self.body || self.payload.is_some()
    }

    /// The part that the user specified.
    ///
    /// # Errors
    /// If the API, version or payload is unknown.
    pub fn part(&self, input: &InputArgs, catalogue: &Catalogue) -> Result<Option<Part>, Error> {
        if let Some(name) = &self.payload {
            let payload = Payload::named(name, catalogue).ok_or_else(|| unknown(name, catalogue))?;
            let topic = input.only_topic().filter(|_| payload.has_topic());
            return Ok(Some(Part::Payload(payload, topic.and_then(|topic| Topic::named(topic.as_bytes())))));
        }
        if !self.body {
            return Ok(None);
        }
        let (Some(name), Some(version)) = input.only_api()? else {
            return Ok(None);
        };
        let api = settings::api(catalogue, name)?;
        settings::known_version(api, version)?;
        let direction = if input.response { Direction::Response } else { Direction::Request };
        Ok(Some(Part::Body(direction, api.key, version)))
    }
}

fn unknown(name: &str, catalogue: &Catalogue) -> Error {
    let quoted = escape::quoted(name);
    if let Some(api) = catalogue.find_api(name) {
        return Error(format!(
            "--payload: {quoted} is a message; use --body --api {} --api-version N for its body",
            api.name
        ));
    }
    let names = payload_names().iter().map(|known| known.name.as_str());
    let definitions = Payload::definitions(catalogue).map(|definition| definition.name.as_str());
    let hint = did_you_mean(name, names.chain(definitions));
    Error(format!("--payload: unknown payload {quoted}{hint} (see `kdissect --payload list`)"))
}

/// Lists the names of payloads.
///
/// # Errors
/// If standard output cannot be written to, or the user's definitions cannot be read.
pub fn list(args: &Args, account: &RunAccount) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    let names = payload_names();
    let width = names.iter().map(|known| known.name.len()).max().unwrap_or(0);
    let mut text = String::new();
    for known in names {
        text.push_str(&format!("{:width$}  {}\n", known.name, known.about));
    }
    text.push_str(
        "\nThe name of any other definition is accepted too, such as those of values in internal topics:\n",
    );
    let listed = |name: &str| names.iter().any(|known| known.definition.as_deref() == Some(name));
    let mut others: Vec<&str> =
        Payload::definitions(catalogue).map(|definition| definition.name.as_str()).collect();
    others.retain(|name| !listed(name));
    others.sort_unstable();
    others.dedup();
    let others: Vec<_> = others.iter().map(|name| escape::line(name)).collect();
    for row in textwrap::wrap(&others.join(", "), settings::width()) {
        text.push_str(&row);
        text.push('\n');
    }
    let mut out = BufWriter::new(Output::show(!args.color.no_pager));
    written(out.write_all(text.as_bytes()).and_then(|()| out.flush()))?;
    Ok(Outcome::Fine)
}
