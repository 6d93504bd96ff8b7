//! The messages that sheets are made from: one of an input, or realistic ones.

use std::collections::HashSet;
use std::io;

use super::{ExerciseArgs, NoSheet};
use crate::cli::account::RunAccount;
use crate::cli::arguments::api_versions;
use crate::cli::arguments::filter::FilterArgs;
use crate::cli::arguments::options::InputArgs;
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::commands::sample::api_and_version;
use crate::cli::exit::Error;
use crate::cli::inputs::Inputs;
use crate::cli::inputs::capture_reader::{read, read_frames, reader};
use crate::cli::inputs::selectors::Task as InputTask;
use crate::cli::terminal::streams::written;
use kdissect::capture::{Identity, Message, OwnedMessage, TopicNames};
use kdissect::input::frames::Stated;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::realistic;
use kdissect::protocol::layout::{Catalogue, Kind};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use kdissect::query::Filter;
use kdissect::{Note, Sink};

/// The number of realistic messages for each sheet, among which enough have about the same length.
const CHOICE: u64 = 12;

/// Some different messages, with the name of their origin.
pub struct Messages {
    pub name: String,
    pub(super) found: Result<Vec<OwnedMessage>, NoSheet>,
}

/// Makes realistic messages of an API for `count` sheets. Their bodies differ, if the API has enough to vary.
pub fn realistic(
    args: &ExerciseArgs,
    catalogue: &Catalogue,
    api: &str,
    seed: u64,
) -> Result<Messages, Error> {
    let is_response = args.response || api_versions::names_response(api);
    let direction = if is_response { Direction::Response } else { Direction::Request };
    let (api, version) = api_and_version(catalogue, api, args.api_version)?;
    let name = format!("{} v{version}", api.name);
    let (mut random, mut decoder) = (fastrand::Rng::with_seed(seed), Decoder::new(catalogue));
    let count = args.count.unwrap_or(1);
    let (mut seen, mut bodies) = (HashSet::new(), HashSet::new());
    let (mut messages, mut with_same_body) = (Vec::new(), Vec::new());
    for _ in 0..CHOICE * count {
        let bytes = realistic::varied_frame(catalogue, direction, api.key, version, random.u64(..))
            .ok_or_else(|| Error(format!("{name} has no {}", direction.word())))?
            .map_err(|error| Error(error.to_string()))?;
        if seen.insert(bytes.clone()) {
            let (frame, mut tree) = (Frame::split(&bytes).0, Tree::new());
            let heading = match direction {
                Direction::Request => decoder.request(frame, &mut tree),
                Direction::Response => decoder.response(frame, api.key, version, &mut tree),
            };
            let body = tree.nodes.iter().find(|node| node.kind() == Kind::Body);
            let is_new = bodies.insert(bytes[body.map_or(0, |body| body.start() as usize)..].to_vec());
            let list = if is_new { &mut messages } else { &mut with_same_body };
            list.push(OwnedMessage::of_frame(frame, heading, tree));
        }
    }
    if messages.len() < count as usize {
        messages.append(&mut with_same_body);
    }
    Ok(Messages { name, found: Ok(messages) })
}

/// Reads the one message of the input, or the selected one.
pub fn of_input(
    args: &ExerciseArgs,
    catalogue: &'static Catalogue,
    account: &RunAccount,
) -> Result<Messages, Error> {
    let mut picker = Picker { args, catalogue, account, messages: 0, first: None };
    let name = read_input(&mut picker)?;
    match (picker.first, args.message) {
        _ if picker.messages > 1 => Err(Error(format!(
            "{name}: there are several messages; select one with --message N (see `kdissect list`)"
        ))),
        (Some(first), _) => Ok(Messages { name, found: first.map(|message| vec![message]) }),
        (None, Some(number)) => Err(Error(format!("{name}: there is no message {number}"))),
        (None, None) => Err(Error(format!("{name}: there is no message"))),
    }
}

/// Passes the wanted message to `picker`. Returns the name of the input.
fn read_input(picker: &mut Picker<'_>) -> Result<String, Error> {
    let Picker { args, catalogue, account, .. } = *picker;
    let stated = InputArgs {
        response: args.response,
        api: Vec::from_iter(args.api.clone()),
        api_version: Vec::from_iter(args.api_version),
        ..InputArgs::default()
    };
    let inputs = Inputs::open(InputTask::Compare, args.file.as_slice(), &stated, account)?;
    let name = inputs.names().next().unwrap_or_default().to_owned();
    if inputs.has_logs() {
        return Err(Error(format!(
            "{name}: log files have records but no messages; a sheet needs a message"
        )));
    }
    let filter =
        Filter { numbers: Vec::from_iter(args.message.map(|number| number..=number)), ..Filter::default() };
    // A second message is only read to know that there is one.
    let first = if args.message.is_some() { 1 } else { 2 };
    let reader = reader(catalogue, &FilterArgs::default(), account)?.filter(&filter).first(Some(first));
    let (_, result) = if inputs.has_packets() {
        if args.response || args.api.is_some() || args.api_version.is_some() {
            return Err(Error(format!(
                "{name}: --response, --api and --api-version describe frames, but this is a capture"
            )));
        }
        read(reader, inputs.captures, picker, account)
    } else {
        let stated = Stated { wanted: settings::wanted(&stated, catalogue)?, ..Stated::FRAMES };
        read_frames(reader, inputs.others, stated, picker, account)
    };
    written(result)?;
    Ok(name)
}

/// Keeps the first message that it gets, and counts all.
struct Picker<'a> {
    args: &'a ExerciseArgs,
    catalogue: &'static Catalogue,
    account: &'a RunAccount,
    messages: u64,
    first: Option<Result<OwnedMessage, NoSheet>>,
}

impl Picker<'_> {
    fn keep(&self, message: &mut Message<'_>) -> Result<OwnedMessage, NoSheet> {
        if message.lacks_size() || !message.tree.is_sound() {
            return Err(NoSheet::Malformed);
        }
        let is_stated = self.args.api.is_some() && self.args.api_version.is_some();
        if matches!(message.identity, Identity::Unmatched(_)) && !is_stated {
            return Err(self.refuse_guess(message).into());
        }
        message.tree.report_limits(budget::get());
        Ok(OwnedMessage::of(message))
    }

    fn refuse_guess(&self, message: &Message<'_>) -> Error {
        let guess = match message.heading.api_key.zip(message.heading.api_version) {
            Some((key, version)) => format!(" (it may be {} v{version})", self.catalogue.api_name(key)),
            None => String::new(),
        };
        Error(format!(
            "without its request, the API or version of this response is a guess{guess}; specify them with --api NAME \
             --api-version N"
        ))
    }
}

impl Sink for Picker<'_> {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        self.messages += 1;
        if self.messages == 1 {
            self.first = Some(self.keep(message));
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.account.note(note);
        Ok(())
    }
}
