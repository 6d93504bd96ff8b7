//! Command line arguments, as clap parses them.

use std::path::PathBuf;
use std::sync::Arc;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Parser, ValueEnum};

use super::byte_range::RangeArgs;
use super::filter::{FilterArgs, MessageArgs};
use super::given::GivenArguments;
use crate::cli::budget::LimitArgs;
use crate::cli::commands::Command;
use crate::cli::exit::Error;
use crate::cli::inputs::related_messages::{Relation, relation};
use kdissect::input::text::language::{LANGUAGES, Language};
use kdissect::inspect::matching::Part;
use kdissect::protocol::layout::{Catalogue, Layout};
use kdissect::render::message::outline::Selection;
use kdissect::render::printer::{Form, Format, MESSAGE_FORMATS};
use kdissect::support::escape;

const EXAMPLES: &str = "\
Examples:
  kdissect frame.bin                       one frame, or several in a row
  kdissect request.bin response.bin        responses are matched to their requests
  kdissect --response --api Metadata --api-version 9 response.bin
  kdissect --hex '0000000e 0041 0000 00000000 0000 00 0201 00'
  xxd frame.bin | kdissect -               also hexdump -C, od and other hex dumps
  kdissect --docs full --view tree frame.bin | less
  kdissect --view compact frame.bin        one line for each structure
  kdissect --view sizes capture.pcap       where the bytes go: headers, keys, values
  kdissect --at 0x2b frame.bin             the field at this offset, bit by bit
  kdissect capture.pcap                    every message of a packet capture
  kdissect list capture.pcap               one line per message
  kdissect orders-0/*.log                  log segments of a broker; also indexes, checkpoints
  kdissect --format html -o a.html a.pcap  a page for the browser

In all commands, -r FILE is FILE, -Y is --where, -T is --format, and --json is --format json.

Exit status: 0 on success, 1 if the input is malformed or the result incomplete, 2 on wrong usage or unreadable input.";

/// Explain every byte of Kafka protocol messages: its field, type, value and documentation.
#[derive(Parser, Debug)]
#[command(name = "kdissect", bin_name = "kdissect", version, after_help = EXAMPLES, max_term_width = 100)]
#[command(args_conflicts_with_subcommands = true, subcommand_precedence_over_arg = true)]
#[command(mut_subcommands = LimitArgs::add_to)]
pub struct Args {
    #[command(subcommand)]
    pub command: Option<Command>,

    /// Frames (binary or hex dumps), packet captures or broker log segments; - for standard input
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,

    #[command(flatten)]
    pub input: InputArgs,

    #[command(flatten)]
    pub part: PartArgs,

    #[command(flatten)]
    pub range: RangeArgs,

    #[command(flatten)]
    pub output: OutputArgs,

    #[command(flatten)]
    pub filter: FilterArgs,

    #[command(flatten)]
    pub color: ColorArgs,

    #[command(flatten)]
    pub schemas: SchemaArgs,

    #[command(flatten)]
    pub values: RecordSchemaArgs,

    #[command(flatten)]
    pub limits: LimitArgs,

    // `None` if another command has made these arguments.
    #[arg(skip)]
    pub given: Option<GivenArguments>,
}

/// Options for message definitions.
#[derive(clap::Args, Clone, Debug)]
pub struct SchemaArgs {
    /// Override built-in message definitions with Kafka's JSON files, from a directory or a jar
    #[arg(long, value_name = "DIR-OR-JAR", help_heading = "Definitions")]
    pub schemas: Vec<PathBuf>,
}

/// Options for what an input does not say about its records: their schemas, and the names of their topics.
#[derive(clap::Args, Clone, Debug)]
#[command(next_help_heading = "Keys and values")]
pub struct RecordSchemaArgs {
    /// Name the topic ids that the input does not name, from the output of kafka-topics.sh --describe
    #[arg(long, value_name = "FILE", help_heading = "Definitions")]
    pub topic_names: Vec<PathBuf>,

    /// Decode keys and values that have a schema id with these schemas: a directory with files such as 7.avsc and
    /// 8.proto, or a file with the registry's response to GET /schemas. Repeat the option for each page of the response
    #[arg(long, value_name = "DIR-OR-FILE")]
    pub schema_registry: Vec<PathBuf>,

    /// Decode values with this schema: Avro (.avsc) or Protocol Buffers (.proto, or a descriptor set). MESSAGE names
    /// the Protocol Buffers message, by default the first. Without TOPIC, it applies to topics without their own schema
    #[arg(long, value_name = "[TOPIC=]FILE[#MESSAGE]")]
    pub value_schema: Vec<String>,

    /// Decode keys with this schema, which is given as for --value-schema
    #[arg(long, value_name = "[TOPIC=]FILE[#MESSAGE]")]
    pub key_schema: Vec<String>,
}

impl RecordSchemaArgs {
    /// Whether there is any schema.
    pub fn has_schemas(&self) -> bool {
        !self.schema_registry.is_empty() || !self.key_schema.is_empty() || !self.value_schema.is_empty()
    }
}

/// Options for the terminal.
#[derive(clap::Args, Clone, Debug)]
pub struct ColorArgs {
    /// When to use colors; NO_COLOR is respected
    #[arg(long, value_enum, default_value_t = ColorArg::Auto, value_name = "WHEN", help_heading = "Output")]
    pub color: ColorArg,

    /// Do not use a pager (PAGER, by default less) for output that is longer than the terminal
    #[arg(long, help_heading = "Output")]
    pub no_pager: bool,
}

/// Options that describe the input.
#[derive(clap::Args, Clone, Default, Debug)]
#[command(next_help_heading = "Input")]
pub struct InputArgs {
    /// Input bytes as text: hex, a hex dump, a string with \x escapes, or a list of numbers
    #[arg(long, value_name = "TEXT")]
    pub hex: Vec<String>,

    /// Input bytes as base64
    #[arg(long, value_name = "TEXT")]
    pub base64: Vec<String>,

    /// Format of the inputs; by default it is detected from their names and content
    #[arg(long, value_enum, default_value_t = InputArg::Auto, value_name = "KIND")]
    pub input: InputArg,

    /// Topic of log files, instead of the one in the name of their directory; for captures, only show messages
    /// that name one of these topics (orders,payments)
    #[arg(long, value_name = "NAME")]
    pub topic: Vec<String>,

    /// Treat each input as one frame without its size field
    #[arg(long)]
    pub no_size: bool,

    /// Whether text that is not a notation for bytes is taken as the input itself.
    #[arg(skip)]
    pub takes_tokens: bool,

    /// The layout that `--body` states. An input that is valid as that can look like text.
    #[arg(skip)]
    pub stated_body: Option<Arc<Layout>>,

    /// Whether a records field is shown with its length. Otherwise its batches are read as a log segment.
    #[arg(skip)]
    pub shows_parts: bool,

    /// Whether the titles of annotated text are read even though the type of the input is specified.
    #[arg(skip)]
    pub reads_titles: bool,

    /// Whether only a part of each input is wanted, so that its first bytes say nothing about it.
    #[arg(skip)]
    pub has_range: bool,

    /// Treat frames as requests; in a conversation, only show requests
    #[arg(long, alias = "requests", conflicts_with = "response", overrides_with = "request")]
    pub request: bool,

    /// Treat frames as responses; in a conversation, only show responses
    #[arg(long, alias = "responses", overrides_with = "response")]
    pub response: bool,

    /// API of the responses, by name or key; in a conversation, only show these APIs
    #[arg(long, value_name = "NAME-OR-KEY", value_delimiter = ',')]
    pub api: Vec<String>,

    /// API version of the responses, by default the best match; in a conversation, only show these versions
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_delimiter = ',')]
    pub api_version: Vec<i16>,
}

impl InputArgs {
    /// Those of the options that can select messages.
    pub fn messages(&self) -> MessageArgs {
        MessageArgs {
            api: self.api.clone(),
            api_version: self.api_version.clone(),
            topic: self.topic.clone(),
            requests: self.request,
            responses: self.response,
        }
    }

    /// The API and the version that describe the input.
    ///
    /// # Errors
    /// If there are several.
    pub fn only_api(&self) -> Result<(Option<&str>, Option<i16>), Error> {
        if self.messages().lists_apis() {
            return Err(Error(
                "more than one --api or --api-version only applies to packet captures".to_owned(),
            ));
        }
        Ok((self.api.first().map(String::as_str), self.api_version.first().copied()))
    }

    /// Adds what the user says that each input is.
    pub fn with_part(self, part: Option<&Part>, catalogue: &Catalogue) -> InputArgs {
        let Some(&Part::Body(direction, key, version)) = part else { return self };
        InputArgs { stated_body: catalogue.body_layout(direction, key, version).cloned(), ..self }
    }

    /// The topic, unless there are several.
    pub fn only_topic(&self) -> Option<&str> {
        match &self.topic[..] {
            [topic] if !topic.contains(',') => Some(topic),
            _ => None,
        }
    }
}

/// Options for inputs that are a part of a message, not a frame.
#[derive(clap::Args, Default, Debug)]
#[command(next_help_heading = "Input")]
pub struct PartArgs {
    /// Treat each input as a request body without size field and header; with --response, as a response body
    #[arg(long, requires = "api", requires = "api_version", conflicts_with_all = ["payload", "input"])]
    pub body: bool,

    /// Treat each input as a payload of this format, such as subscription, sasl-token or records; "list"
    /// prints all names
    #[arg(long, value_name = "NAME", conflicts_with_all = ["api", "api_version", "request", "response", "input"])]
    pub payload: Option<String>,
}

/// Options for the output.
#[derive(clap::Args, Debug)]
#[command(next_help_heading = "Output")]
pub struct OutputArgs {
    /// Whether a finding chose the fields. It names those of all APIs that it can be about.
    #[arg(skip)]
    pub has_fields_of_finding: bool,

    /// Parts of each message to show
    #[arg(long, value_enum, default_value_t = ViewArg::Page)]
    #[arg(default_value_if("literal", clap::builder::ArgPredicate::IsPresent, "annotated"))]
    pub view: ViewArg,

    /// Write the annotated view as source code: an array of bytes with a comment for each field
    #[arg(long, value_name = "LANGUAGE", value_parser = language())]
    #[arg(conflicts_with_all = ["view", "format", "at", "fields", "max_depth", "max_elements", "records"])]
    pub literal: Option<&'static Language>,

    /// Show the corrected form of a malformed message, with a note at each changed field
    ///
    /// With --format raw or --literal, the result is the corrected bytes. Valid messages are unchanged. If there is no
    /// high-confidence repair, the exit status is 1; --repair=guess then applies the likeliest.
    #[arg(long, value_enum, value_name = "WHICH", hide_possible_values = true)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "sure")]
    pub repair: Option<RepairArg>,

    /// Amount of field documentation to show
    #[arg(long, value_enum, default_value_t = DocsArg::Short)]
    pub docs: DocsArg,

    /// Show long strings and bytes in full
    #[arg(long)]
    pub full_values: bool,

    /// Maximum depth of the tree below the message
    #[arg(long, value_name = "N")]
    pub max_depth: Option<usize>,

    /// Maximum number of elements to show of each array, batch, segment and index
    #[arg(long, value_name = "N")]
    pub max_elements: Option<usize>,

    /// Level of detail for record batches; by default full
    #[arg(long, value_enum)]
    pub records: Option<RecordsArg>,

    /// Maximum number of tree nodes in memory (16 bytes each), such as 500k, 2M or 1G. Text output still shows larger
    /// messages in full; JSON and HTML leave the rest undecoded, so for them the default grows with --max-memory
    #[arg(long, value_name = "N", value_parser = size, default_value = "2M")]
    pub max_nodes: usize,

    /// Show secrets (passwords, tokens), which are hidden by default
    #[arg(long)]
    pub show_secrets: bool,

    /// Output format; without this option, the extension of -o chooses it
    #[arg(long, value_parser = format(MESSAGE_FORMATS), default_value = "text")]
    pub format: Form,

    /// Write to a file instead of standard output
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,

    /// Explain a single field, bit by bit: the one at an offset (0x6f, 006f, or lz4+0x10 in decompressed bytes) or
    /// with a path (Topics[0].Name). With --format svg, draw only that part of the message
    #[arg(long, value_name = "PLACE")]
    pub at: Option<String>,

    /// Show only these fields and all errors, with one line for each structure: FetchOffset,HighWatermark
    ///
    /// "body" selects all fields outside of records, and "error" only the errors. topic=NAME, partition=N and
    /// offset=N leave out other topics, partitions and records. Only the last part of a path counts, so
    /// Topics[0].Name selects every field called Name.
    #[arg(long, value_name = "NAMES")]
    #[arg(conflicts_with_all = ["view", "format", "at", "max_depth", "max_elements", "records"])]
    pub fields: Option<Selection>,

    /// Maximum number of lines that --fields shows of each message
    #[arg(long, value_name = "N", requires = "fields")]
    pub max_lines: Option<usize>,

    /// Also show messages that are related to the selected ones: pair, previous:API or next:API
    ///
    /// "pair" adds the request or response of each selected message. previous:API and next:API start from the first
    /// selected message, and add its client's previous or next request of that API, with the response. The capture
    /// must be a file, not a pipe.
    #[arg(long, value_name = "RELATED", value_delimiter = ',', value_parser = relation)]
    #[arg(help_heading = "Captures")]
    pub with: Vec<Relation>,
}

impl OutputArgs {
    /// The level of detail for record batches.
    pub fn records(&self) -> RecordsArg {
        self.records.unwrap_or(RecordsArg::Full)
    }
}

/// Parses the name of an output format.
pub fn format(formats: &'static [Format]) -> impl TypedValueParser<Value = Form> {
    let names = formats.iter().map(|format| PossibleValue::new(format.name).help(format.about));
    PossibleValuesParser::new(names).map(|name| {
        let format = formats.iter().find(|format| format.name == name);
        format.expect("clap accepts only these names").form
    })
}

/// Parses the name of a language in which bytes can be written.
fn language() -> impl TypedValueParser<Value = &'static Language> {
    let names = LANGUAGES.iter().filter(|language| language.literal.is_some()).map(|language| language.name);
    PossibleValuesParser::new(names)
        .map(|name| Language::named(&name).expect("clap accepts only these names"))
}

/// Parses a size such as 500k or 64M. The units are powers of 1024.
pub fn size(text: &str) -> Result<usize, String> {
    let size = parse_size::Config::new().with_binary().parse_size(text).ok();
    size.and_then(|size| usize::try_from(size).ok()).ok_or_else(|| {
        format!("expected a number such as 1000, 500k, 64M or 1G, not {}", escape::quoted(text))
    })
}

/// Format of an input.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum InputArg {
    /// Detect the format from name and content
    #[default]
    Auto,
    /// Frames, as sent over the wire
    Frames,
    /// Record batches: a log segment or a KRaft metadata snapshot
    Segment,
    /// Offset index of a segment
    Index,
    /// Time index of a segment
    Timeindex,
    /// Index of aborted transactions
    Txnindex,
    /// Snapshot of producer state
    Snapshot,
    /// Packet capture: pcap or pcapng, optionally compressed
    Capture,
}

/// Parts of a message to show.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum ViewArg {
    /// Title line, byte layout and object tree
    Page,
    /// Object tree only
    Tree,
    /// One line for each structure and each record batch, for large messages
    Compact,
    /// Byte layout only, with all rows; with --format svg, a figure with a labeled box around each field
    Bytes,
    /// The bytes of each field beside its name and value; a table on a terminal, and otherwise a dump that can be read back
    Annotated,
    /// That table, also in a pipe, a file or a picture
    Table,
    /// Where the bytes go: one table for all selected messages, with the overhead for each record
    Sizes,
}

/// The repairs that are applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum RepairArg {
    /// Those that are clearly ahead of all others
    Sure,
    /// Also the likeliest of several
    Guess,
}

/// Amount of field documentation.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum DocsArg {
    /// The first sentence, at the end of the line
    Short,
    /// In full, wrapped below the line if long
    Full,
    /// No documentation
    None,
}

/// Level of detail for record batches.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecordsArg {
    /// Number of batches
    None,
    /// Each batch with its number of records
    Batches,
    /// Every record
    Full,
}

/// Format of message times.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum TimeArg {
    /// Date and time in UTC
    #[default]
    Absolute,
    /// Seconds since the first message of the capture
    Relative,
    /// Seconds since the previous message shown
    Delta,
}

/// When to use colors.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum ColorArg {
    /// If standard output is a terminal that supports them
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn sizes_have_units() {
        let sizes =
            ["0", "1000", "500k", "500K", "64M", "64m", "1G", "64MiB"].map(|text| size(text).unwrap());
        assert_eq!(sizes, [0, 1000, 512_000, 512_000, 64 << 20, 64 << 20, 1 << 30, 64 << 20]);
        for text in ["", "k", "-1", "M64", "99999999999999999999", "99999999999999G"] {
            assert!(size(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_arguments_are_consistent() {
        Args::command().debug_assert();
    }
}
