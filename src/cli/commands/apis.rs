//! `kdissect apis`: the list of APIs, and the history of one.

use std::io::{BufWriter, Write};

use crate::cli::arguments::options::{ColorArgs, SchemaArgs, format};
use crate::cli::arguments::settings;
use crate::cli::exit::{Error, Outcome};
use crate::cli::terminal::streams::{Output, terminal, written};
use kdissect::protocol::schema::Overview;
use kdissect::render::Options;
use kdissect::render::printer::{FORMATS, Form, Printer};

const LEGEND: &str = "\
versions   all versions supported by any release since 0.8
flex       first flexible version, with compact lengths and tagged fields
headers    header versions of request and response
since      first release that enables a version by default
listeners  listeners that serve the API";

/// Arguments of `kdissect apis`.
#[derive(clap::Args, Debug)]
#[command(after_help = LEGEND)]
pub struct ApisArgs {
    /// Show the changes in each version of this API
    #[arg(value_name = "NAME-OR-KEY")]
    pub api: Option<String>,

    /// Output format: text, or JSON (an array of all APIs, or an object for one)
    #[arg(long, value_parser = format(FORMATS), default_value = "text", help_heading = "Output")]
    pub format: Form,

    #[command(flatten)]
    pub color: ColorArgs,

    #[command(flatten)]
    pub schemas: SchemaArgs,
}

/// Runs `kdissect apis`.
///
/// # Errors
/// If the API is unknown, or the user's definitions cannot be read.
pub fn run(args: &ApisArgs) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue(&args.schemas)?;
    let options = Options { width: settings::width(), fit: terminal().is_some(), ..Options::default() };
    let printer = Printer::new(catalogue, args.format, options, settings::theme(&args.color));
    let mut out = BufWriter::new(Output::show(!args.color.no_pager));
    let result = match &args.api {
        None => {
            let apis: Vec<Overview> =
                catalogue.apis().filter_map(|api| Overview::of(catalogue, api)).collect();
            printer.apis(&mut out, &apis)
        }
        Some(name_or_key) => {
            let api = settings::api(catalogue, name_or_key)?;
            let overview = Overview::of(catalogue, api)
                .ok_or_else(|| Error(format!("no version of {} is known", api.name)))?;
            printer.api(&mut out, &overview)
        }
    };
    written(result.and_then(|()| out.flush()))?;
    Ok(Outcome::Fine)
}
