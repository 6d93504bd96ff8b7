//! Resolves the files and options of a run into one value, before its command starts.

use std::path::PathBuf;

use super::message_reader::MessageOptions;
use super::rows::find_segments;
use super::selectors::{Detection, InputKind, Mixture, Selectors, Task};
use super::sources::{
    CaptureInput, Input, SHORT, Source, Unusable, captures_or_others, refuse_pipe_among, sources,
    sources_by_origin,
};
use super::stated_frames::settle;
use super::tcpflow;
use crate::cli::account::RunAccount;
use crate::cli::arguments::byte_range::{NO_RANGE, RangeArgs};
use crate::cli::arguments::filter::{CaptureArgs, MessageArgs};
use crate::cli::arguments::message_parts::ExtentArgs;
use crate::cli::arguments::options::{InputArg, InputArgs};
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::exit::Error;
use kdissect::input::frames::Stated;
use kdissect::protocol::decode::frame::{other_format, other_kind_of_file};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::frames::FrameInput;
use kdissect::query::reader::previews;
use kdissect::support::escape;

const NEITHER: &str = "not a packet capture (expected pcap or pcapng), and not Kafka frames";

/// The open inputs of a run, and what its options mean for them.
#[derive(Default)]
pub struct Inputs {
    /// They are read as one, after the others.
    pub captures: Vec<CaptureInput>,
    /// Frames and log files, in the order of the arguments.
    pub others: Vec<Input>,
    pub frame_options: FrameOptions,
    pub message_options: MessageOptions,
}

/// What the frames are, and which of them are wanted.
#[derive(Default)]
pub struct FrameOptions {
    pub stated: Stated,
    pub filter: Filter,
    /// The maximum number of frames.
    pub first: Option<u64>,
}

impl Inputs {
    /// Opens the files, and the texts of `--hex` and `--base64`.
    ///
    /// # Errors
    /// If one cannot be read, or the task does not accept it.
    pub fn open(
        task: Task,
        files: &[PathBuf],
        args: &InputArgs,
        account: &RunAccount,
    ) -> Result<Inputs, Error> {
        let files = &tcpflow::without_report(files)[..];
        let are_plain_files = !args.no_size && args.hex.is_empty() && args.base64.is_empty();
        let found = match task.opening_rules().detection {
            Detection::ByContent => sources(files, args, account)?,
            Detection::SegmentsFirst if are_plain_files => match find_segments(files)? {
                (segments, _) if segments.is_empty() => captures_or_others(files, args, account)?,
                (segments, others) => {
                    let mut found = Vec::from_iter(segments.into_iter().map(Input::Log).map(Source::Other));
                    if !others.is_empty() {
                        found.extend(captures_or_others(&others, args, account)?);
                    }
                    found
                }
            },
            Detection::SegmentsFirst | Detection::PacketsFirst => captures_or_others(files, args, account)?,
        };
        if let Some(topic) = args.only_topic() {
            refuse_relabeling(&found, topic)?;
        }
        // Only a text gives several inputs, and a piece of a message in a log can look like anything.
        let is_whole = found.len() <= files.len().max(1);
        let is_detected = !args.no_size && !args.has_range && args.input != InputArg::Frames;
        let inputs = Inputs::accept(task, found, is_whole && is_detected, account)?;
        Ok(Inputs { others: tcpflow::in_order(inputs.others), ..inputs })
    }

    /// Opens each file and text by itself, and returns it with its name.
    ///
    /// # Errors
    /// If one cannot be read, or the task does not accept it.
    pub fn open_each(
        task: Task,
        files: &[PathBuf],
        args: &InputArgs,
        account: &RunAccount,
    ) -> Result<Vec<(String, Inputs)>, Error> {
        let origins = sources_by_origin(files, args, account)?.into_iter();
        let accept = |sources: Vec<Source>| {
            let is_whole = sources.len() == 1;
            Inputs::accept(task, sources, is_whole, account)
        };
        origins.map(|origin| Ok((origin.name, accept(origin.sources)?))).collect()
    }

    /// Opens the inputs of a command with filters, and applies its options.
    ///
    /// # Errors
    /// If an input or a key log cannot be read, or the task does not accept the inputs or an option.
    pub fn resolve(
        task: Task,
        args: &CaptureArgs,
        extent: &ExtentArgs,
        (catalogue, filter): (&Catalogue, &Filter),
        account: &RunAccount,
    ) -> Result<Inputs, Error> {
        let rules = task.opening_rules();
        let stated = extent.stated(&args.messages, catalogue)?;
        let mut input = extent.input().with_part(stated.part.as_ref(), catalogue);
        if rules.detection == Detection::SegmentsFirst && extent.payload.as_deref() == Some("records") {
            input.input = InputArg::Segment;
        }
        let mut inputs = Inputs::open(task, &args.files, &input, account)?;
        inputs.keep_parts(extent.range, &args.messages, catalogue)?;
        if rules.detection != Detection::ByContent && !stated.no_size {
            inputs.refuse_without_messages(args.files.len(), catalogue)?;
        }
        inputs.check_mixture(rules.mixture)?;
        inputs.keep_usable_logs(task)?;
        if !inputs.others.is_empty() {
            let selectors = Selectors::of(task, args, filter);
            selectors.check(&inputs.kinds(stated.part.is_some()))?;
            let given = FrameOptions { stated, filter: filter.clone(), first: args.filter.first };
            inputs.settle_frames(&selectors, given, catalogue)?;
        }
        let lists_frames = task != Task::Check && !inputs.has_logs();
        if inputs.has_packets() || lists_frames {
            inputs.message_options = MessageOptions::of(args, account)?;
        }
        Ok(inputs)
    }

    /// The traffic of the proxy.
    ///
    /// # Errors
    /// If a key log cannot be read.
    #[cfg(feature = "network")]
    pub fn of_traffic(
        traffic: CaptureInput,
        args: &CaptureArgs,
        account: &RunAccount,
    ) -> Result<Inputs, Error> {
        Ok(Inputs {
            captures: vec![traffic],
            message_options: MessageOptions::of(args, account)?,
            ..Inputs::default()
        })
    }

    /// Applies `--skip` and `--length` to each input. The options for `messages` may say what its frames are.
    ///
    /// # Errors
    /// If an input is a capture or a log, cannot be read, or lacks the part.
    pub fn keep_parts(
        &mut self,
        args: RangeArgs,
        messages: &MessageArgs,
        catalogue: &Catalogue,
    ) -> Result<(), Error> {
        let Some(range) = args.range() else { return Ok(()) };
        if let Some(capture) = self.captures.first() {
            return Err(Error(format!("{}: {NO_RANGE}", capture.name)));
        }
        let wanted = settings::wanted(&messages.description(), catalogue).unwrap_or_default();
        for input in &mut self.others {
            let Input::Frames(frames) = input else {
                return Err(Error(format!("{}: {NO_RANGE}", input.name())));
            };
            let result = frames.keep_part(range.clone(), wanted, catalogue, budget::get());
            result.map_err(|error| Error(format!("{}: {error}", frames.name)))?;
        }
        Ok(())
    }

    /// Decides which of the `given` options describe the frames, and which filter them.
    ///
    /// # Errors
    /// If the options must describe the frames, and cannot.
    pub fn settle_frames(
        &mut self,
        selectors: &Selectors<'_>,
        given: FrameOptions,
        catalogue: &Catalogue,
    ) -> Result<(), Error> {
        let FrameOptions { stated, mut filter, first } = given;
        let stated = settle(selectors, stated, &mut filter, &|| previews(&self.others), catalogue)?;
        self.frame_options = FrameOptions { stated, filter, first };
        Ok(())
    }

    /// The kind of each input. `are_parts` is whether the user says that bytes are not frames.
    pub fn kinds(&self, are_parts: bool) -> Vec<InputKind> {
        let kind = |input: &Input| match input.log() {
            Some(log) => InputKind::of_log(&log.file),
            None if are_parts => InputKind::Part,
            None => InputKind::Frames,
        };
        self.others.iter().map(kind).chain(self.captures.iter().map(|_| InputKind::Capture)).collect()
    }

    /// The name of each input.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.others.iter().map(Input::name).chain(self.captures.iter().map(|input| &*input.name))
    }

    /// Whether there are messages with connections and times.
    pub fn has_packets(&self) -> bool {
        !self.captures.is_empty()
    }

    pub fn has_logs(&self) -> bool {
        self.others.iter().any(|input| input.log().is_some())
    }

    fn frames(&self) -> impl Iterator<Item = &FrameInput> {
        self.others.iter().filter_map(Input::frames)
    }

    /// Takes the usable inputs. Any other makes the run fail, once these are shown. `has_signatures` is whether the first
    /// bytes of an input can say that it is not Kafka's.
    fn accept(
        task: Task,
        found: Vec<Source>,
        has_signatures: bool,
        account: &RunAccount,
    ) -> Result<Inputs, Error> {
        let mut inputs = Inputs::default();
        let mut refusals = Vec::new();
        for source in found {
            match source {
                Source::Capture(capture) => inputs.captures.push(capture),
                Source::Unusable(Unusable { name, reason, is_text: true })
                    if task.opening_rules().detection != Detection::ByContent =>
                {
                    refusals.push(format!("{name}: {NEITHER}: {reason}"));
                }
                Source::Unusable(Unusable { name, reason, .. }) => refusals.push(format!("{name}: {reason}")),
                Source::Other(input) => {
                    match input.frames().and_then(|frames| other_kind_of_file(&frames.begun)) {
                        Some(kind) if has_signatures => {
                            refusals.push(format!("{}: {NEITHER}: it looks like {kind}", input.name()));
                        }
                        _ => inputs.others.push(input),
                    }
                }
            }
        }
        let failure = if inputs.names().count() == 0 { refusals.pop() } else { None };
        refusals.into_iter().for_each(|line| account.refuse(line));
        if let Some(line) = failure {
            return Err(Error(line));
        }
        refuse_pipe_among(&inputs.captures)?;
        Ok(inputs)
    }

    /// Refuses bytes of which only a tree can say more.
    fn refuse_without_messages(&mut self, files: usize, catalogue: &Catalogue) -> Result<(), Error> {
        // Only a text gives several inputs, and a piece of a message in a log can look like anything.
        let has_pieces = self.frames().count() > files.max(1);
        for input in &mut self.others {
            let Input::Frames(input) = input else { continue };
            let reason = match other_format(&input.begun) {
                Some(other) if !has_pieces => format!("it looks like {other}"),
                // Any bytes can be split into malformed frames, and a pipe of them may never end.
                _ if input.begun.len() >= SHORT => "it does not begin with Kafka messages".to_owned(),
                _ => continue,
            };
            let name = input.name.clone();
            if !input
                .has_messages(catalogue, budget::get())
                .map_err(|error| Error(format!("{name}: {error}")))?
            {
                return Err(Error(format!("{name}: {NEITHER}: {reason}")));
            }
        }
        Ok(())
    }

    fn check_mixture(&self, mixture: Mixture) -> Result<(), Error> {
        let first_of_each_kind = [
            self.captures.first().map(|input| &input.name),
            self.frames().next().map(|input| &input.name),
            self.others.iter().find_map(Input::log).map(|input| &input.name),
        ];
        let [one, other, ..] = Vec::from_iter(first_of_each_kind.into_iter().flatten())[..] else {
            return Ok(());
        };
        if mixture.allows(&self.kinds(false)) {
            Ok(())
        } else if mixture == Mixture::OneKind {
            Err(Error(format!("{one} and {other} are inputs of different kinds; read them separately")))
        } else {
            Err(Error("some inputs are packet captures and some are not; check them separately".to_owned()))
        }
    }

    /// Leaves out the log files in which a task would find nothing.
    fn keep_usable_logs(&mut self, task: Task) -> Result<(), Error> {
        let Some(first) = self.others.iter().find_map(Input::log).map(|log| log.name.clone()) else {
            return Ok(());
        };
        if !task.reads(InputKind::Records) {
            return Err(Error(format!(
                "{first}: log files have records but no messages; use kdissect list, export or check"
            )));
        }
        self.others.retain(|input| input.log().is_none_or(|log| task.reads(InputKind::of_log(&log.file))));
        if self.others.is_empty() {
            return Err(Error(format!("{first}: this log file has no records; `kdissect FILE` shows it")));
        }
        Ok(())
    }
}

/// Refuses `--topic` for the directories of several topics. It says what a log file is, and would give them all one name.
fn refuse_relabeling(sources: &[Source], topic: &str) -> Result<(), Error> {
    let mut topics = sources.iter().filter_map(|source| match source {
        Source::Other(Input::Log(log)) => log.file.topic_of_directory(),
        _ => None,
    });
    let Some(first) = topics.next() else { return Ok(()) };
    let Some(second) = topics.find(|other| *other != first) else { return Ok(()) };
    let [topic, first, second] = [topic, &first, &second].map(escape::quoted);
    Err(Error(format!(
        "--topic says which topic log files belong to, but these belong to {first} and {second}; pass only the \
         directories of {topic}"
    )))
}
