//! Filter options for the messages of a capture.

use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Once;

use unicode_width::UnicodeWidthStr;

use super::given::GivenArguments;
use super::name_tips::suggestion;
use super::options::{ColorArgs, InputArgs, RecordSchemaArgs, SchemaArgs, TimeArg};
use super::{api_versions, settings};
use crate::cli::exit::Error;
use crate::cli::terminal::streams::{say, say_lines};
use kdissect::protocol::schema::Direction;
use kdissect::query::expression::{Moment, Names, Query, QueryError, Search, TypedTime};
use kdissect::query::{Filter, Host};
use kdissect::render::capture::clock::TimeForm;
use kdissect::support::escape;

const TOO_LONG: &str = "--grep: the search is too long; search for a part of the text";

/// The arguments of all commands that read the messages of captures.
#[derive(clap::Args, Debug)]
pub struct CaptureArgs {
    /// Captures (pcap or pcapng, optionally compressed), merged chronologically, or frames; - for standard input
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,

    #[command(flatten)]
    pub messages: MessageArgs,

    #[command(flatten)]
    pub filter: FilterArgs,

    #[command(flatten)]
    pub color: ColorArgs,

    #[command(flatten)]
    pub schemas: SchemaArgs,

    #[command(flatten)]
    pub values: RecordSchemaArgs,

    // Only for `check` and `stats`, which repeat their options.
    #[arg(skip)]
    pub given: Option<GivenArguments>,
}

/// Options that select messages of a capture.
#[derive(clap::Args, Clone, Debug, Default)]
#[command(next_help_heading = "Captures")]
pub struct FilterArgs {
    /// Only the messages with these numbers, such as 362, 10-20 or 1,5,100-
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', value_parser = numbers)]
    pub message: Vec<RangeInclusive<u64>>,

    /// Only messages with these client ids, and their responses
    #[arg(long, value_name = "ID")]
    pub client_id: Vec<String>,

    /// Only messages that name one of these groups, and their responses
    #[arg(long, value_name = "NAME")]
    pub group: Vec<String>,

    /// Only messages with these correlation ids
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_delimiter = ',')]
    pub correlation_id: Vec<i32>,

    /// Only messages of the connections with these numbers
    #[arg(long, value_name = "N", value_delimiter = ',')]
    pub connection: Vec<u64>,

    /// Only messages from or to these hosts: ADDRESS, ADDRESS:PORT or :PORT
    #[arg(long, value_name = "ADDRESS", value_parser = host, value_delimiter = ',')]
    pub host: Vec<Host>,

    /// Only malformed messages and messages with an error code
    #[arg(long, overrides_with = "errors")]
    pub errors: bool,

    /// Only responses that took longer than this to complete, such as 100ms or 1.5s
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub slower_than: Vec<i64>,

    /// Only messages at or after this time, such as 2026-12-01T10:00:00Z, or 3.5s after the first message
    ///
    /// Other forms are a timestamp from Kafka's logs (2026-12-01 10:00:00,123), a date, a time of day, and seconds or
    /// milliseconds since 1970. A time without a zone is in UTC.
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub from: Vec<TypedTime>,

    /// Only messages at or before this time
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub to: Vec<TypedTime>,

    /// Only messages for which this expression is true, such as 'api == Produce && error'
    ///
    /// An expression compares fields of messages, and properties such as api, size and latency,
    /// with values:
    ///
    ///   --where 'latency > 100ms && !(client_id ~ "^admin")'
    ///   --where 'topics.partitions.errorCode == NOT_LEADER_OR_FOLLOWER'
    ///   --where 'api == Produce && request && (acks == 0 || size > 1MB)'
    ///   --where 'record.key == "customer-7" || record.value ~ "timeout"'
    ///
    /// In a log segment, it selects records. If it tests the records of a message, only the
    /// matching records are shown.
    ///
    /// Operators: == != < <= > >= ~ (regular expression), contains, like, in, not in, ! && ||
    #[arg(long = "where", value_name = "EXPR", verbatim_doc_comment)]
    pub expression: Vec<String>,

    /// Only messages or records with this text in any field, key, value or header, ignoring case
    ///
    /// It also searches compressed batches, but never secrets. On a terminal, the match is highlighted. It is short
    /// for --where 'text matches "TEXT"', with TEXT taken literally.
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub grep: Vec<String>,

    /// Stop after this number of messages
    #[arg(long, value_name = "N", overrides_with = "first")]
    pub first: Option<u64>,

    /// Treat connections to this port as Kafka, whatever their content
    #[arg(long, value_name = "PORT", value_delimiter = ',')]
    pub port: Vec<u16>,

    /// Decrypt TLS with the secrets in this key log (NSS format), in addition to those in the capture and in the
    /// file that SSLKEYLOGFILE names
    #[arg(long, value_name = "FILE")]
    pub keylog: Vec<PathBuf>,

    /// Whether `SSLKEYLOGFILE` is ignored, because the secrets would end up in an output.
    #[arg(skip)]
    pub ignores_key_variable: bool,

    /// Format of the times of messages, and of the timestamps in a list of records
    #[arg(long, value_enum, default_value_t = TimeArg::Absolute, value_name = "FORM")]
    pub time: TimeArg,
}

/// Options that select messages by their content, for commands that show nothing but messages.
#[derive(clap::Args, Clone, Debug, Default)]
#[command(next_help_heading = "Captures")]
pub struct MessageArgs {
    /// Only messages of these APIs, by name or key; a version can follow, as in Heartbeat v4
    #[arg(long, value_name = "NAME-OR-KEY", value_delimiter = ',')]
    pub api: Vec<String>,

    /// Only messages of these API versions
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_delimiter = ',')]
    pub api_version: Vec<i16>,

    /// Only messages that name one of these topics (orders,payments), and their responses
    #[arg(long, value_name = "NAME")]
    pub topic: Vec<String>,

    /// Only requests
    #[arg(long, visible_alias = "request", conflicts_with = "responses", overrides_with = "requests")]
    pub requests: bool,

    /// Only responses
    #[arg(long, visible_alias = "response", overrides_with = "responses")]
    pub responses: bool,
}

impl CaptureArgs {
    /// The options that select messages, as a text; empty if there are none. The ids of stored data sets derive from
    /// it, so it must not change.
    pub fn selection(&self) -> String {
        let given = selection(&self.messages, &self.filter);
        if given == selection(&MessageArgs::default(), &FilterArgs::default()) {
            String::new()
        } else {
            given
        }
    }
}

fn selection(messages: &MessageArgs, filter: &FilterArgs) -> String {
    let FilterArgs { client_id, group, correlation_id, connection, host, errors, slower_than, .. } = filter;
    let FilterArgs { message, from, to, first, port, keylog, time, .. } = filter;
    let slower_than = slower_than.last();
    let expression = filter.whole_expression();
    let [from, to] =
        [from.last().map(|time| time.first), to.last().map(|time| time.last)].map(|moment| match moment {
            Some(Moment::At(time)) => format!("Some(Time({time}))"),
            other => format!("{other:?}"),
        });
    let numbers = if message.is_empty() { String::new() } else { format!(" {message:?}") };
    format!(
        "{messages:?} FilterArgs {{ client_id: {client_id:?}, group: {group:?}, \
         correlation_id: {correlation_id:?}, connection: {connection:?}, host: {host:?}, errors: {errors}, \
         slower_than: {slower_than:?}, from: {from}, to: {to}, expression: {expression:?}, first: {first:?}, \
         port: {port:?}, keylog: {keylog:?}, time: {time:?} }}{numbers}"
    )
}

impl MessageArgs {
    /// Whether there are several APIs or versions. These can only select messages, not describe them.
    pub fn lists_apis(&self) -> bool {
        self.api.len() > 1 || self.api_version.len() > 1
    }

    /// Those of the options that can say what frames are.
    pub fn description(&self) -> InputArgs {
        let direction =
            InputArgs { request: self.requests, response: self.responses, ..InputArgs::default() };
        if self.lists_apis() {
            return direction;
        }
        InputArgs { api: self.api.clone(), api_version: self.api_version.clone(), ..direction }
    }

    /// Builds the filter from these and all other options.
    ///
    /// # Errors
    /// If an API is unknown, or the expression is invalid.
    pub fn filter<'c>(&self, others: &FilterArgs, names: impl Into<Names<'c>>) -> Result<Filter, Error> {
        let direction = match (self.requests, self.responses) {
            (true, _) => Some(Direction::Request),
            (_, true) => Some(Direction::Response),
            _ => None,
        };
        others.filter(&self.api, &self.api_version, &self.topic, direction, names)
    }
}

impl FilterArgs {
    /// Builds the filter from these options and from those that other argument groups hold.
    ///
    /// # Errors
    /// If an API is unknown, or the expression is invalid.
    pub fn filter<'c>(
        &self,
        apis: &[String],
        api_versions: &[i16],
        topics: &[String],
        direction: Option<Direction>,
        names: impl Into<Names<'c>>,
    ) -> Result<Filter, Error> {
        let names = names.into();
        let apis = apis.iter().map(|text| {
            let (name, version) = api_versions::split(text);
            settings::api(names.catalogue(), name).map(|api| (api.key, version))
        });
        let apis = apis.collect::<Result<Vec<_>, Error>>()?;
        for (name, count) in
            [("--from", self.from.len()), ("--to", self.to.len()), ("--slower-than", self.slower_than.len())]
        {
            if count > 1 {
                note(&format!(
                    "{name} is repeated, but only its last value applies; --where can select several ranges"
                ));
            }
        }
        if self.from.iter().chain(&self.to).any(|time| time.assumes_utc) {
            note(
                "assuming UTC for --from and --to; for another time zone, add it to a date and time (+01:00)",
            );
        }
        let keys = Vec::from_iter(apis.iter().map(|(key, _)| *key));
        Ok(Filter {
            apis: keys.clone(),
            api_versions: api_versions.to_vec(),
            topics: listed(topics),
            numbers: self.message.clone(),
            client_ids: listed(&self.client_id),
            groups: listed(&self.group),
            correlation_ids: self.correlation_id.clone(),
            connections: self.connection.clone(),
            hosts: self.host.clone(),
            errors: self.errors,
            slower_than: self.slower_than.last().copied(),
            direction,
            from: self.from.last().map(|time| time.first),
            to: self.to.last().map(|time| time.last),
            query: self.query_with_versions(&apis, names.in_apis(&keys))?,
            origin: Default::default(),
        })
    }

    /// The expression, and the versions that follow the names of APIs: a filter has none for each API.
    fn query_with_versions(
        &self,
        apis: &[(i16, Option<i16>)],
        names: Names<'_>,
    ) -> Result<Option<Query>, Error> {
        let query = self.query(names)?;
        if apis.iter().all(|(_, version)| version.is_none()) {
            return Ok(query);
        }
        let conditions = apis.iter().map(|(key, version)| match version {
            Some(version) => format!("api == {key} && version == {version}"),
            None => format!("api == {key}"),
        });
        let mut text = Vec::from_iter(conditions).join(" || ");
        if let Some(expression) = self.whole_expression() {
            text = format!("({text}) && ({expression})");
        }
        FilterArgs { expression: vec![text], ..FilterArgs::default() }.query(names)
    }

    /// The expressions and the texts as one expression. One of each must match.
    fn whole_expression(&self) -> Option<String> {
        let texts = Vec::from_iter(self.grep.iter().map(|text| Search::expression(text)));
        let alternatives = [joined(&self.expression, "||"), joined(&texts, "||")];
        joined(&Vec::from_iter(alternatives.into_iter().flatten()), "&&")
    }

    /// Parses the expression.
    ///
    /// # Errors
    /// If it is invalid. The reason is printed here, since other errors have a single line.
    pub fn query(&self, names: Names<'_>) -> Result<Option<Query>, Error> {
        // It is parsed once for each kind of input.
        static NOTED: Once = Once::new();
        let query = self.parsed_expression(names).map_err(|lines| {
            say_lines(lines.join("\n"));
            Error(String::new())
        })?;
        NOTED.call_once(|| {
            if self.expression.len() > 1 {
                note(
                    "--where is repeated, so any of the expressions may match; join them with && to require all",
                );
            }
            query.iter().flat_map(Query::notes).for_each(|text| note(&format!("--where: {text}")))
        });
        Ok(query)
    }

    /// Parses the expression. The lines of the error are the reason, the part of the expression around the
    /// place, and a mark below the place.
    pub fn parsed_expression(&self, names: Names<'_>) -> Result<Option<Query>, [String; 3]> {
        let Some(text) = self.whole_expression() else { return Ok(None) };
        let parse = |text: &str| names.query(text).map_err(|error| invalid_expression(text, &error));
        if self.expression.len() + self.grep.len() > 1 {
            // An error is shown in the text that was typed.
            self.expression.iter().try_for_each(|one| parse(one).map(drop))?;
        }
        let query = parse(&text).map_err(|[reason, part, mark]| {
            // The expressions are sound on their own, so only the length of the whole can be wrong.
            let reason = if self.grep.is_empty() { reason } else { TOO_LONG.to_owned() };
            [reason, part, mark]
        })?;
        Ok(Some(query))
    }

    /// The format of message times.
    pub fn time_form(&self) -> TimeForm {
        match self.time {
            TimeArg::Absolute => TimeForm::Absolute,
            TimeArg::Relative => TimeForm::Relative,
            TimeArg::Delta => TimeForm::Delta,
        }
    }
}

/// Combines expressions with an operator. `None` if there are none.
pub fn joined(expressions: &[String], operator: &str) -> Option<String> {
    match expressions {
        [] => None,
        [only] => Some(only.clone()),
        several => Some(format!("({})", several.join(&format!(") {operator} (")))),
    }
}

/// The names in lists such as `orders,payments`. A name can have a comma, so each list is also a name.
pub fn listed(lists: &[String]) -> Vec<String> {
    let names =
        lists.iter().filter(|list| list.contains(',')).flat_map(|list| list.split(',')).map(str::trim);
    names.filter(|name| !name.is_empty()).map(str::to_owned).chain(lists.iter().cloned()).collect()
}

/// Prints a note, unless the explorer has the screen.
fn note(text: &str) {
    if !crossterm::terminal::is_raw_mode_enabled().unwrap_or(false) {
        say(format!("note: {text}"));
    }
}

/// The error for a name that an option has been given.
pub fn invalid_name(option: &str, name: &str, error: &QueryError) -> Error {
    Error(escape::line(&format!("{option} {name}: {}{}", error.message, suggestion(error))).into_owned())
}

/// The lines of the error for an invalid expression.
fn invalid_expression(text: &str, error: &QueryError) -> [String; 3] {
    // A longer part would not fit in a line.
    const BEFORE: usize = 50;
    const AFTER: usize = 30;
    let reason = format!("--where, column {}: {}{}", error.column(text), error.message, suggestion(error));
    let shown =
        |letters: &mut dyn Iterator<Item = char>| escape::line(&letters.collect::<String>()).into_owned();
    let before = &text[..error.place.start];
    let before = shown(&mut before.chars().skip(before.chars().count().saturating_sub(BEFORE)));
    let marked = shown(&mut text[error.place.clone()].chars().take(AFTER));
    let after = shown(&mut text[error.place.end..].chars().take(AFTER));
    let (indent, mark) = (" ".repeat(before.width()), "^".repeat(marked.width().max(1)));
    [escape::line(&reason).into_owned(), format!("  {before}{marked}{after}"), format!("  {indent}{mark}")]
}

fn host(text: &str) -> Result<Host, String> {
    let invalid = || {
        format!(
            "expected an address such as 10.0.0.1, 10.0.0.1:9092, [::1]:9092 or :9092, not {}",
            escape::quoted(text)
        )
    };
    if let Ok(address) = text.parse::<IpAddr>() {
        return Ok(Host { address: Some(address), port: None });
    }
    let (address, port) = text.rsplit_once(':').ok_or_else(invalid)?;
    let port = port.parse().map_err(|_| invalid())?;
    let address = address.trim_start_matches('[').trim_end_matches(']');
    let address = if address.is_empty() { None } else { Some(address.parse().map_err(|_| invalid())?) };
    Ok(Host { address, port: Some(port) })
}

/// Parses a duration such as 500us or 1.5s. Returns nanoseconds.
pub fn duration(text: &str) -> Result<i64, String> {
    let duration = text.parse::<jiff::SignedDuration>().ok().filter(|duration| !duration.is_negative());
    duration.and_then(|duration| i64::try_from(duration.as_nanos()).ok()).ok_or_else(|| {
        format!("expected a duration such as 500us, 100ms or 1.5s, not {}", escape::quoted(text))
    })
}

/// Parses a point in time.
fn time(text: &str) -> Result<TypedTime, String> {
    TypedTime::parse(text).ok_or_else(|| {
        let examples = "2026-12-01T10:00:00Z, \"2026-12-01 11:00 +01:00\", 10:00:03, 1796119200 or 3.5s";
        format!("expected a time such as {examples}, not {}", escape::quoted(text))
    })
}

/// Parses the number of a message, or a range such as 10-20 or 100-.
pub fn numbers(text: &str) -> Result<RangeInclusive<u64>, String> {
    let number =
        |text: &str| text.trim().trim_start_matches('#').parse::<u64>().ok().filter(|number| *number > 0);
    let (first, last) = text.split_once("..").or_else(|| text.split_once(['-', '–'])).unwrap_or((text, text));
    match (number(first), if last.is_empty() { Some(u64::MAX) } else { number(last) }) {
        (Some(first), Some(last)) if first <= last => Ok(first..=last),
        _ => Err(format!("expected a number from 1 or a range such as 10-20, not {}", escape::quoted(text))),
    }
}

#[cfg(test)]
mod tests {
    use kdissect::protocol::layout::Catalogue;

    use super::*;

    #[test]
    fn hosts_durations_and_times_are_parsed() {
        let of = |address: &str, port| Host { address: address.parse().ok(), port };
        assert_eq!(host("10.0.0.1"), Ok(of("10.0.0.1", None)));
        assert_eq!(host("10.0.0.1:9092"), Ok(of("10.0.0.1", Some(9092))));
        assert_eq!(host("[::1]:9092"), Ok(of("::1", Some(9092))));
        assert_eq!(host("::1"), Ok(of("::1", None)));
        assert_eq!(host(":9092"), Ok(of("", Some(9092))));
        assert!(host("broker").is_err() && host("10.0.0.1:x").is_err() && host("").is_err());
        assert_eq!(
            ["500us", "100ms", "1.5s", "0ms"].map(|text| duration(text).unwrap()),
            [500_000, 100_000_000, 1_500_000_000, 0]
        );
        assert!(
            duration("100").is_err()
                && duration("-1ms").is_err()
                && duration("ms").is_err()
                && duration("nans").is_err()
        );
        assert_eq!(time("2023-11-14T22:13:20Z").unwrap().first, Moment::At(1_700_000_000_000_000_000));
        assert!(time("yesterday").is_err());
    }

    #[test]
    fn each_filter_of_each_command_can_be_repeated_and_takes_a_list() {
        use clap::{Args as _, Command, CommandFactory};
        let filters = MessageArgs::augment_args(FilterArgs::augment_args(Command::new("")));
        let names = filters.get_arguments().filter_map(clap::Arg::get_long);
        let names =
            Vec::from_iter(names.chain(["transactional-id", "producer-id"]).filter(|name| *name != "time"));
        let program = crate::cli::arguments::options::Args::command();
        let mut tried = 0;
        // The options of other commands describe their input.
        let has_filters =
            |command: &&Command| command.get_arguments().any(|one| one.get_id() == "expression");
        for command in program.get_subcommands().chain([&program]).filter(has_filters) {
            for name in &names {
                let name = format!("--{name}");
                let Some(option) = crate::cli::arguments::word_roles::option(command, &name) else {
                    continue;
                };
                let value = match &*name {
                    "--from" | "--to" | "--slower-than" => "=1s",
                    "--first" => "=1",
                    "--host" => "=:1,:2",
                    _ if option.get_action().takes_values() => "=1,2",
                    _ => "",
                };
                let word = format!("{name}{value}");
                let error = command.clone().try_get_matches_from(["kdissect", &word, &word]).err();
                let kind = error.as_ref().map(clap::Error::kind);
                assert!(
                    matches!(kind, None | Some(clap::error::ErrorKind::MissingRequiredArgument)),
                    "{} {word}: {kind:?}",
                    command.get_name()
                );
                tried += 1;
            }
        }
        assert!(tried > 150, "{tried}");
    }

    #[test]
    fn errors_of_expressions_show_the_place() {
        let catalogue: &Catalogue = Box::leak(Box::new(Catalogue::embedded()));
        let error = |text: &str| {
            let filter = FilterArgs { expression: vec![text.to_owned()], ..FilterArgs::default() };
            filter.parsed_expression(Names::new(catalogue)).unwrap_err().join("\n")
        };
        assert_eq!(
            error("api == Prodce"),
            "--where, column 8: api has no value Prodce; did you mean Produce?\n  api == Prodce\n         ^^^^^^"
        );
        // Wide and escaped characters.
        assert_eq!(
            error("topic == '日\u{1b}' && size"),
            "--where, column 22: expected an operator such as == after size\n  topic == '日\\u{1b}' && size\n  \
             \u{20}                          ^"
        );
        let long = error(&format!("{}lateny > 1s{}", "error || ".repeat(100), " || error".repeat(100)));
        let lines: Vec<&str> = long.lines().collect();
        assert!(lines[0].contains("column 901") && lines[1].len() < 100, "{long}");
        assert_eq!(lines[1].find("lateny"), lines[2].find('^'), "{long}");
    }
}
