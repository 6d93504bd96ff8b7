//! `kdissect errors`: the error codes, what to do about one, and what an error message means.

use std::io::{BufWriter, Write};
use std::path::Path;

use crate::cli::account::RunAccount;
use crate::cli::arguments::options::{ColorArgs, format};
use crate::cli::arguments::settings;
use crate::cli::arguments::similar_names::did_you_mean;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::{error_messages, sources};
use crate::cli::terminal::streams::{Output, say, written};
use kdissect::inspect::error_text::ErrorText;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::ErrorCode;
use kdissect::render::Options;
use kdissect::render::printer::{FORMATS, Form, Printer};
use kdissect::support::escape;

const LEGEND: &str = "\
retriable  whether the Java exception is a RetriableException; clients can decide otherwise
APIs       the APIs that document the error; others can return it too

Examples:
  kdissect errors NOT_COORDINATOR
  kdissect errors 'Invalid receive (size = 369296129 larger than 104857600)'
  kdissect errors - < client.log";

/// Arguments of `kdissect errors`.
#[derive(clap::Args, Debug)]
#[command(after_help = LEGEND)]
pub struct ErrorsArgs {
    /// An error code, its name, or an error message in quotes; - reads a log from standard input
    #[arg(value_name = "TEXT", allow_negative_numbers = true)]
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
/// If the text has no known error.
pub fn run(args: &ErrorsArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let catalogue = Catalogue::embedded();
    let options = Options { width: settings::width(), ..Options::default() };
    let printer = Printer::new(&catalogue, args.format, options, settings::theme(&args.color));
    let mut out = BufWriter::new(Output::show(!args.color.no_pager));
    let mut outcome = Outcome::Fine;
    let result = match args.error.as_deref() {
        None => printer.errors(&mut out, ErrorCode::all()),
        Some("0" | "NONE" | "none") => {
            return Err(Error("0 (NONE) means that there was no error".to_owned()));
        }
        Some(text) => match ErrorCode::find(text).or_else(|| misread(text)) {
            // The last sentence of a message can look like a class after its package.
            Some(error) if !text.contains(". ") => printer.error(&mut out, error),
            _ => {
                let read = explain(text, account)?;
                if read.omitted > 0 {
                    outcome = Outcome::Malformed;
                }
                printer.error_text(&mut out, &read)
            }
        },
    };
    written(result.and_then(|()| out.flush()))?;
    Ok(outcome)
}

/// The error that a number stands for if its int16 was read as unsigned or as little-endian. Says which.
fn misread(text: &str) -> Option<&'static ErrorCode> {
    let number: i32 = text.parse().ok()?;
    let signed = i16::try_from(number).or(u16::try_from(number).map(u16::cast_signed)).ok()?;
    let ways = [(signed, "read as an unsigned number"), (signed.swap_bytes(), "with its two bytes swapped")];
    let (error, how) =
        ways.into_iter().find_map(|(code, how)| Some((ErrorCode::find(&code.to_string())?, how)))?;
    say(format!("note: {number} is not an error code, but it is {} ({}) {how}", error.code, error.name));
    Some(error)
}

fn explain(text: &str, account: &RunAccount) -> Result<ErrorText, Error> {
    let read = match text {
        "-" => error_messages::read(&sources::read(Path::new("-"))?.1),
        _ => error_messages::read(text.as_bytes()),
    };
    let read = read.map_err(|error| Error(error.to_string()))?;
    if !read.explanations.is_empty() {
        return Ok(read);
    }
    let is_name =
        text != "-" && text.chars().all(|letter| letter.is_alphanumeric() || "_-.".contains(letter));
    let quoted = escape::quoted(text);
    if Path::new(text).is_file() {
        return Err(Error(format!("unknown error {quoted} (to read a log, use `kdissect errors - < FILE`)")));
    }
    if is_name {
        let suggestion = did_you_mean(text, ErrorCode::all().iter().map(|error| error.name));
        return Err(Error(format!("unknown error {quoted}{suggestion} (see `kdissect errors`)")));
    }
    account.add_error_text("", read);
    Err(Error("unknown error: the text has no error message that kdissect recognizes".to_owned()))
}
