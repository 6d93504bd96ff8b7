//! Inputs that are a part of a message: a body, or a payload embedded in other bytes.

use std::io::{BufWriter, Write};

use super::args::{Args, InputArgs, PartArgs};
use super::exit::{Error, Outcome};
use super::settings;
use super::streams::{Output, written};
use super::suggestions::did_you_mean;
pub use kdissect::inspect::matching::Part;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::{Direction, Payload, Topic, payload_names};
use kdissect::support::escape;

impl PartArgs {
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
            let topic = input.topic.as_ref().filter(|_| payload.has_topic());
            return Ok(Some(Part::Payload(payload, topic.and_then(|topic| Topic::named(topic.as_bytes())))));
        }
        let (true, Some(name), Some(version)) = (self.body, &input.api, input.api_version) else {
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
    Error(format!("--payload: unknown payload {quoted}{hint} (see --payload list)"))
}

/// Lists the names of payloads.
///
/// # Errors
/// If standard output cannot be written to, or the user's definitions cannot be read.
pub fn list(args: &Args) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values)?;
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
