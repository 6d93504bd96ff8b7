//! `kdissect explore`: messages in a full-screen terminal view.

use std::path::PathBuf;

use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::{FilterArgs, MessageArgs};
use crate::cli::arguments::given::GivenArguments;
use crate::cli::arguments::options::{ColorArgs, InputArg, InputArgs, RecordSchemaArgs, SchemaArgs};
use crate::cli::arguments::settings;
use crate::cli::exit::{Error, Outcome};
use crate::cli::explore::{InputOptions, Options, explore};

const EXAMPLES: &str = "\
Press ? for the list of keys, and q to quit.

Examples:
  kdissect explore capture.pcap
  kdissect explore --errors --api Fetch capture.pcapng.gz
  kdissect explore request.bin response.bin
  kdissect explore orders-0/
  tcpdump -i any -U -w - port 9092 | kdissect explore -";
use kdissect::render::printer::Form;

/// Arguments of `kdissect explore`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
#[command(mut_arg("no_pager", |option| option.hide(true)))]
pub struct ExploreArgs {
    /// Frames (binary or hex dumps), packet captures or broker log segments; - for standard input
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,

    /// Format of the inputs; by default it is detected from their names and content
    #[arg(long, value_enum, default_value_t = InputArg::Auto, value_name = "KIND", help_heading = "Input")]
    pub input: InputArg,

    #[command(flatten)]
    pub messages: MessageArgs,

    #[command(flatten)]
    pub filter: FilterArgs,

    /// Show secrets (passwords, tokens), which are hidden by default
    #[arg(long, help_heading = "Output")]
    pub show_secrets: bool,

    #[command(flatten)]
    pub color: ColorArgs,

    #[command(flatten)]
    pub schemas: SchemaArgs,

    #[command(flatten)]
    pub values: RecordSchemaArgs,

    #[arg(skip)]
    pub given: Option<GivenArguments>,
}

/// Runs `kdissect explore`.
///
/// # Errors
/// If an input cannot be read, an argument is invalid, or there is no terminal.
pub fn run(args: &ExploreArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    let options = Options {
        filter: args.messages.filter(&args.filter, catalogue)?,
        first: args.filter.first,
        given: args.given.as_ref().map(GivenArguments::filters).unwrap_or_default(),
        time: args.filter.time_form(),
        show_secrets: args.show_secrets,
        theme: settings::message_theme(&args.color, Form::Page),
    };
    // A log file outside of its directory has the topic that is asked for.
    let topic = args.messages.topic.clone();
    let input = InputArgs { input: args.input, topic, ..InputArgs::default() };
    let inputs = InputOptions {
        show_secrets: args.show_secrets,
        files: args.files.clone(),
        input,
        ports: args.filter.port.clone(),
        keylogs: args.filter.keylog.clone(),
        account: account.clone(),
    };
    explore(inputs, options, catalogue)
}
