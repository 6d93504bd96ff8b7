//! `kdissect types`: the types of the protocol, the bytes of a value, and the glossary.

use std::io::{BufWriter, Write};

use crate::cli::arguments::options::{ColorArgs, format};
use crate::cli::arguments::settings;
use crate::cli::arguments::similar_names::did_you_mean;
use crate::cli::exit::{Error, Outcome};
use crate::cli::terminal::streams::{Output, written};
use kdissect::learn::conversion::{Conversion, Inconvertible, TakenFor, convert};
use kdissect::learn::encodings::{encodings, is_literal};
use kdissect::learn::glossary::Term;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::WireType;
use kdissect::render::Options;
use kdissect::render::printer::{FORMATS, Form, Printer};
use kdissect::support::escape;

const EXAMPLES: &str = "\
Examples:
  kdissect types compact_string    explain a type
  kdissect types 300               show the bytes of a number in each type
  kdissect types varint 300        show them in one type
  kdissect types ac 02             show the value of some bytes
  kdissect types varint 01         show both: the bytes of 1, and the value of 01
  kdissect types --value orders    show the bytes of a text
  kdissect types tombstone         explain a term
  kdissect types glossary          explain all terms";

/// The name for all terms.
const GLOSSARY: &str = "glossary";

/// Arguments of `kdissect types`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct TypesArgs {
    /// A type or term to explain, a value to encode, or hex bytes; a type can precede the last two
    #[arg(value_name = "NAME", allow_negative_numbers = true)]
    pub name: Vec<String>,

    /// Show the bytes of a text, a number or null; to have a number read as text, quote it: '"300"'
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true, conflicts_with = "name")]
    pub value: Option<String>,

    /// Output format: text, or JSON (an object for one type or term, else an array)
    #[arg(long, value_parser = format(FORMATS), default_value = "text", help_heading = "Output")]
    pub format: Form,

    #[command(flatten)]
    pub color: ColorArgs,
}

/// Runs `kdissect types`.
///
/// # Errors
/// If the name is unknown, or no type can hold the value.
pub fn run(args: &TypesArgs) -> Result<Outcome, Error> {
    let catalogue = Catalogue::embedded();
    let options = Options { width: settings::width(), ..Options::default() };
    let printer = Printer::new(&catalogue, args.format, options, settings::theme(&args.color));
    let mut out = BufWriter::new(Output::show(!args.color.no_pager));
    // A term can have several words.
    let name = (!args.name.is_empty()).then(|| args.name.join(" "));
    let result = match (args.value.as_deref(), name.as_deref()) {
        (Some(value), _) => printer.conversions(&mut out, &[encoded(value)?]),
        (None, None) => printer.types(&mut out, WireType::all()),
        (None, Some(GLOSSARY)) => printer.glossary(&mut out),
        (None, Some(name)) if is_literal(name) => printer.conversions(&mut out, &converted(name)?),
        (None, Some(name)) => match (WireType::find(name), Term::find(name)) {
            (Some(found), _) => printer.wire_type(&mut out, found),
            (None, Some(term)) => printer.term(&mut out, term),
            (None, None) => printer.conversions(&mut out, &converted(name)?),
        },
    };
    written(result.and_then(|()| out.flush()))?;
    Ok(Outcome::Fine)
}

fn encoded(value: &str) -> Result<Conversion, Error> {
    let encodings = encodings(value);
    if encodings.is_empty() {
        return Err(too_large(value));
    }
    Ok(Conversion { input: TakenFor::Value, heading: None, encodings })
}

fn converted(words: &str) -> Result<Vec<Conversion>, Error> {
    convert(words).map_err(|reason| match reason {
        Inconvertible::Unknown => unknown(words),
        Inconvertible::TooLarge => too_large(words),
        Inconvertible::NoType => {
            Error("these bytes are not one integer, string or uuid; for a message, use `kdissect --hex`".to_owned())
        }
        Inconvertible::OtherType(WireType { name, .. }) => Error(format!(
            "this is neither a value nor the bytes of one {name} (see `kdissect types {name}`); leave out the type to \
             see all that fit"
        )),
    })
}

fn too_large(value: &str) -> Error {
    Error(format!("no type can hold {value}; int64 has the range {} to {}", i64::MIN, i64::MAX))
}

fn unknown(name: &str) -> Error {
    let types = WireType::all().iter().flat_map(WireType::all_names);
    let terms = Term::all().iter().flat_map(Term::all_names);
    let suggestion = did_you_mean(name, types.chain(terms).chain([GLOSSARY]));
    Error(format!(
        "unknown type or term {}{suggestion} (see `kdissect types --help`; --value encodes a text)",
        escape::quoted(name)
    ))
}
