//! `kdissect errors`: the error codes, and what to do about one.

use std::io::{BufWriter, Write};

use crate::cli::arguments::options::{ColorArgs, format};
use crate::cli::arguments::settings;
use crate::cli::arguments::similar_names::did_you_mean;
use crate::cli::exit::{Error, Outcome};
use crate::cli::terminal::streams::{Output, written};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::ErrorCode;
use kdissect::render::Options;
use kdissect::render::printer::{FORMATS, Form, Printer};
use kdissect::support::escape;

const LEGEND: &str = "\
retriable  whether Kafka's clients retry the request
APIs       the APIs that document the error; others can return it too";

/// Arguments of `kdissect errors`.
#[derive(clap::Args, Debug)]
#[command(after_help = LEGEND)]
pub struct ErrorsArgs {
    /// Explain this error
    #[arg(value_name = "CODE-OR-NAME", allow_negative_numbers = true)]
    pub error: Option<String>,

    /// Output format: text, or JSON (an array of all errors, or an object for one)
    #[arg(long, value_parser = format(FORMATS), default_value = "text", help_heading = "Output")]
    pub format: Form,

    #[command(flatten)]
    pub color: ColorArgs,
}

/// Runs `kdissect errors`.
///
/// # Errors
/// If the error code is unknown.
pub fn run(args: &ErrorsArgs) -> Result<Outcome, Error> {
    let catalogue = Catalogue::embedded();
    let options = Options { width: settings::width(), ..Options::default() };
    let printer = Printer::new(&catalogue, args.format, options, settings::theme(&args.color));
    let mut out = BufWriter::new(Output::plain());
    let result = match args.error.as_deref() {
        None => printer.errors(&mut out, ErrorCode::all()),
        Some("0" | "NONE" | "none") => {
            return Err(Error("0 (NONE) means that there was no error".to_owned()));
        }
        Some(name) => {
            let error = ErrorCode::find(name).ok_or_else(|| {
                let names = ErrorCode::all().iter().map(|error| error.name);
                let (quoted, suggestion) = (escape::quoted(name), did_you_mean(name, names));
                Error(format!("unknown error {quoted}{suggestion} (see `kdissect errors`)"))
            })?;
            printer.error(&mut out, error)
        }
    };
    written(result.and_then(|()| out.flush()))?;
    Ok(Outcome::Fine)
}
