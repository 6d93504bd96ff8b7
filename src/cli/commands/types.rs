//! `kdissect types`: the types of the protocol, and the bytes of examples.

use std::io::{BufWriter, Write};

use crate::cli::args::{ColorArgs, format};
use crate::cli::exit::{Error, Outcome};
use crate::cli::settings;
use crate::cli::streams::{Output, written};
use crate::cli::suggestions::did_you_mean;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::WireType;
use kdissect::render::Options;
use kdissect::render::printer::{FORMATS, Form, Printer};
use kdissect::support::escape;

/// Arguments of `kdissect types`.
#[derive(clap::Args, Debug)]
pub struct TypesArgs {
    /// Explain this type
    #[arg(value_name = "NAME")]
    pub name: Option<String>,

    /// Output format: text, or JSON (an array of all types, or an object for one)
    #[arg(long, value_parser = format(FORMATS), default_value = "text", help_heading = "Output")]
    pub format: Form,

    #[command(flatten)]
    pub color: ColorArgs,
}

/// Runs `kdissect types`.
///
/// # Errors
/// If the type is unknown.
pub fn run(args: &TypesArgs) -> Result<Outcome, Error> {
    let catalogue = Catalogue::embedded();
    let options = Options { width: settings::width(), ..Options::default() };
    let printer = Printer::new(&catalogue, args.format, options, settings::theme(&args.color));
    let mut out = BufWriter::new(Output::plain());
    let result = match args.name.as_deref() {
        None => printer.types(&mut out, WireType::all()),
        Some(name) => {
            let found = WireType::find(name).ok_or_else(|| {
                let names = WireType::all().iter().flat_map(WireType::all_names);
                let (quoted, suggestion) = (escape::quoted(name), did_you_mean(name, names));
                Error(format!("unknown type {quoted}{suggestion} (see `kdissect types`)"))
            })?;
            printer.wire_type(&mut out, found)
        }
    };
    written(result.and_then(|()| out.flush()))?;
    Ok(Outcome::Fine)
}
