//! How commands differ in what they accept, and what each option that selects messages means for each kind of input.
//! The opening of inputs asks here, and so does the advice for a mistyped command line.

use super::rows::has_records;
use crate::cli::arguments::filter::{CaptureArgs, FilterArgs, MessageArgs};
use crate::cli::arguments::name_tips::GROUP_IN_KEY;
use crate::cli::exit::Error;
use crate::cli::terminal::streams::say;
use kdissect::input::log::LogFile;
use kdissect::query::Filter;
use kdissect::query::expression::{Column, Query};

/// What an input has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum InputKind {
    Capture,
    Frames,
    /// A body or a payload, as the user says.
    Part,
    /// A log segment or a snapshot of the metadata log.
    Records,
    /// Another log file, such as an index.
    OtherLog,
}

/// What a command does with its inputs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Task {
    /// Shows trees, as the default command does.
    Show,
    /// Makes rows or tables, of messages or of the records of log segments.
    List,
    /// Goes through messages only, as for a timeline.
    Follow,
    Check,
    Explore,
    Compare,
}

/// How a task opens its inputs.
#[derive(Clone, Copy)]
pub struct OpeningRules {
    pub detection: Detection,
    pub mixture: Mixture,
}

/// What an input is taken for if it can be read in several ways.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Detection {
    /// A few lines of a client's log are frames.
    ByContent,
    /// Text is a capture wherever that is possible.
    PacketsFirst,
    /// Files and directories are searched for log segments. Without any, packets come first.
    SegmentsFirst,
}

/// The kinds of input that a run can have together.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mixture {
    Any,
    /// Either captures, or frames and log files.
    CapturesApart,
    OneKind,
}

/// What an option is about.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    /// The direction, or one API or version.
    Identity,
    Topic,
    /// Another property of messages.
    Message,
    Connection,
    /// Addresses, times and related messages.
    Packets,
    /// An expression that a log segment can answer.
    Records,
    /// Any other expression.
    Expression,
}

/// What an option does with an input.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Meaning {
    Filters,
    /// It says what the input is.
    Describes,
    /// One of the two, depending on the [frames](super::stated_frames).
    FiltersOrDescribes,
    /// The run makes no sense. The text follows its name in the error.
    Inapplicable(&'static str),
}

fn meaning(subject: Subject, kind: InputKind, task: Task) -> Meaning {
    match kind {
        InputKind::Capture => Meaning::Filters,
        InputKind::Frames | InputKind::Part => match (subject, task) {
            (Subject::Identity, _) | (Subject::Topic, Task::Show) if kind == InputKind::Part => {
                Meaning::Describes
            }
            (Subject::Identity, _) => Meaning::FiltersOrDescribes,
            // Lists and timelines have all frames in connection 1.
            (Subject::Connection, Task::List | Task::Follow) => Meaning::Filters,
            (Subject::Connection | Subject::Packets, _) => {
                Meaning::Inapplicable("is for packet captures, and the input has none")
            }
            (Subject::Topic | Subject::Message | Subject::Records | Subject::Expression, _) => {
                Meaning::Filters
            }
        },
        InputKind::Records | InputKind::OtherLog => match (subject, task) {
            (Subject::Identity, Task::Show | Task::Check) => {
                Meaning::Inapplicable("does not apply to log files")
            }
            (_, Task::Check) => {
                Meaning::Inapplicable("does not apply to log files, which are checked as a whole")
            }
            (Subject::Topic, Task::Show) => Meaning::Describes,
            (Subject::Records, _) => Meaning::Filters,
            (Subject::Expression, _) => Meaning::Inapplicable(
                "compares a field of messages, and log files have no messages; use a part of their records, such as record.key",
            ),
            _ => Meaning::Inapplicable(
                "selects messages, and log files have no messages; select their records with --where, as in record.key",
            ),
        },
    }
}

/// The options of a run that can select messages.
pub struct Selectors<'s> {
    pub task: Task,
    pub messages: &'s MessageArgs,
    pub filter: &'s FilterArgs,
    /// The expression of `filter`.
    pub query: Option<&'s Query>,
    /// Whether `--with` is given.
    pub has_related: bool,
}

impl<'s> Selectors<'s> {
    /// Those of a command other than the default one, which have given this `filter`.
    pub fn of(task: Task, args: &'s CaptureArgs, filter: &'s Filter) -> Self {
        let query = filter.query.as_ref();
        Selectors { task, messages: &args.messages, filter: &args.filter, query, has_related: false }
    }

    /// Checks the options against the kinds of the inputs.
    ///
    /// # Errors
    /// If one does not apply.
    pub fn check(&self, kinds: &[InputKind]) -> Result<(), Error> {
        self.check_options(kinds)?;
        if self.task == Task::Show
            && kinds.contains(&InputKind::OtherLog)
            && self.query.is_some_and(|query| query.search().is_some())
        {
            say("note: log files without records, such as indexes and partition.metadata, are not searched");
        }
        Ok(())
    }

    /// Whether the task takes inputs of these kinds, and each option has an effect on them, whatever they contain.
    pub fn surely_work(&self, kinds: &[InputKind]) -> bool {
        let lacks_version = self.messages.api.len() == 1 && self.messages.api_version.is_empty();
        self.task.opening_rules().mixture.allows(kinds)
            && kinds.iter().all(|kind| self.task.reads(*kind))
            && !(lacks_version && self.task.may_need_version(kinds))
            && self.check_options(kinds).is_ok()
    }

    fn check_options(&self, kinds: &[InputKind]) -> Result<(), Error> {
        for (option, subject) in self.given() {
            for kind in kinds {
                match meaning(subject, *kind, self.task) {
                    Meaning::Inapplicable(reason) => {
                        let has_groups_in_keys =
                            kinds.contains(&InputKind::Records) && self.task != Task::Check;
                        let tip = if has_groups_in_keys && self.names_groups() { GROUP_IN_KEY } else { "" };
                        if kinds.contains(&InputKind::Capture) {
                            return Err(Error(format!(
                                "{option} applies only to the captures; read the other inputs separately"
                            )));
                        }
                        return Err(Error(format!("{option} {reason}{tip}")));
                    }
                    Meaning::Describes if subject == Subject::Topic && self.has_several_topics() => {
                        let reason = "log files and payloads have a single topic, but several are given";
                        return Err(Error(format!("{option}: {reason}")));
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }

    fn names_groups(&self) -> bool {
        !self.filter.group.is_empty()
            || self.query.is_some_and(|query| query.columns().iter().any(Column::names_groups))
    }

    fn has_several_topics(&self) -> bool {
        self.messages.topic.join(",").contains(',')
    }

    /// The options that are given, each with its subject.
    fn given(&self) -> impl Iterator<Item = (&'static str, Subject)> {
        let Selectors { messages, filter, .. } = self;
        let apis = if messages.lists_apis() { Subject::Message } else { Subject::Identity };
        let expression =
            if self.query.is_none_or(Query::fits_segments) { Subject::Records } else { Subject::Expression };
        let options = [
            ("--message", Subject::Message, !filter.message.is_empty()),
            ("--client-id", Subject::Message, !filter.client_id.is_empty()),
            ("--group", Subject::Message, !filter.group.is_empty()),
            ("--correlation-id", Subject::Message, !filter.correlation_id.is_empty()),
            ("--errors", Subject::Message, filter.errors),
            ("--first", Subject::Message, filter.first.is_some()),
            ("--connection", Subject::Connection, !filter.connection.is_empty()),
            ("--host", Subject::Packets, !filter.host.is_empty()),
            ("--slower-than", Subject::Packets, !filter.slower_than.is_empty()),
            ("--from", Subject::Packets, !filter.from.is_empty()),
            ("--to", Subject::Packets, !filter.to.is_empty()),
            ("--with", Subject::Packets, self.has_related),
            ("--api", apis, !messages.api.is_empty()),
            ("--api-version", apis, !messages.api_version.is_empty()),
            ("--requests", Subject::Identity, messages.requests),
            ("--responses", Subject::Identity, messages.responses),
            ("--topic", Subject::Topic, !messages.topic.is_empty()),
            ("--where", expression, !filter.expression.is_empty()),
            ("--grep", expression, !filter.grep.is_empty()),
        ];
        options.into_iter().filter(|(.., is_given)| *is_given).map(|(option, subject, _)| (option, subject))
    }
}

impl Task {
    /// That of a command; the empty name is kdissect itself. `None` if it copies captures, or reads no messages.
    pub fn of_command(name: &str) -> Option<Task> {
        match name {
            "" => Some(Task::Show),
            "list" | "stats" | "export" => Some(Task::List),
            "follow" => Some(Task::Follow),
            "check" => Some(Task::Check),
            "explore" => Some(Task::Explore),
            "diff" => Some(Task::Compare),
            _ => None,
        }
    }

    /// Whether it finds anything in an input of a kind.
    pub fn reads(self, kind: InputKind) -> bool {
        match (self, kind) {
            (Task::Show | Task::Check | Task::Explore, _) => true,
            (Task::List, kind) => kind != InputKind::OtherLog,
            (Task::Follow | Task::Compare, kind) => !kind.is_log(),
        }
    }

    pub fn opening_rules(self) -> OpeningRules {
        use Detection::{ByContent, PacketsFirst, SegmentsFirst};
        use Mixture::{Any, CapturesApart, OneKind};
        let (detection, mixture) = match self {
            Task::Show | Task::Explore | Task::Compare => (ByContent, Any),
            Task::Check => (ByContent, CapturesApart),
            Task::List => (SegmentsFirst, OneKind),
            Task::Follow => (PacketsFirst, OneKind),
        };
        OpeningRules { detection, mixture }
    }

    /// Whether `--api` and the direction describe frames if these allow both meanings. A list of mixed responses is
    /// worth filtering, but a tree or a check must not leave out a faulty response because it resembles another one.
    pub fn describes_frames(self) -> bool {
        !matches!(self, Task::List | Task::Follow | Task::Explore)
    }

    /// Whether a single `--api` can fail for lack of a version.
    pub fn may_need_version(self, kinds: &[InputKind]) -> bool {
        self.describes_frames() && kinds.contains(&InputKind::Frames)
    }
}

impl Mixture {
    /// Whether a run can have inputs of these kinds together. All log files are of one kind here.
    pub fn allows(self, kinds: &[InputKind]) -> bool {
        let divides = |is_it: fn(&InputKind) -> bool| kinds.iter().any(is_it) && !kinds.iter().all(is_it);
        let mixes_captures = divides(|kind| *kind == InputKind::Capture);
        match self {
            Mixture::Any => true,
            Mixture::CapturesApart => !mixes_captures,
            Mixture::OneKind => !mixes_captures && !divides(|kind| kind.is_log()),
        }
    }
}

impl InputKind {
    pub fn is_log(self) -> bool {
        matches!(self, InputKind::Records | InputKind::OtherLog)
    }

    pub fn of_log(file: &LogFile) -> InputKind {
        if has_records(file) { InputKind::Records } else { InputKind::OtherLog }
    }
}
