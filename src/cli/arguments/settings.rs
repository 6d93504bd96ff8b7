//! Converts command line arguments to settings of the library.

use std::io;
use std::path::Path;

use super::options::{
    ColorArg, ColorArgs, DocsArg, InputArgs, OutputArgs, RecordSchemaArgs, RecordsArg, SchemaArgs, ViewArg,
};
use super::similar_names::did_you_mean;
use crate::cli::account::RunAccount;
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::inputs::topic_names;
use crate::cli::terminal::background;
use crate::cli::terminal::colors::has_colors;
use crate::cli::terminal::streams::{say, stated_columns, terminal};
use kdissect::input::conversation::Wanted;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Api;
use kdissect::protocol::tree::Limits;
use kdissect::render::message::outline::{Outline, Selection};
use kdissect::render::printer::{Form, Printer};
use kdissect::render::theme::Background;
use kdissect::render::{Docs, MessageView, Options, RecordsDepth, Theme};
use kdissect::support::escape;
use kdissect::{Definitions, DefinitionsBuilder};

/// Arrays of up to this many elements are decoded in full even if fewer elements are shown.
const WHOLE_ARRAY: usize = 1024;

/// The built-in definitions, overridden by the user's.
///
/// The catalogue is leaked: it is needed until the process exits.
pub fn catalogue(schemas: &SchemaArgs) -> Result<&'static Catalogue, Error> {
    Ok(finish(definitions(schemas)?))
}

/// The same as [`catalogue`], with schemas for the keys and values of records.
pub fn catalogue_with_records(
    schemas: &SchemaArgs,
    records: &RecordSchemaArgs,
    account: &RunAccount,
) -> Result<&'static Catalogue, Error> {
    let mut builder = definitions(schemas)?;
    for (option, texts) in [("--key-schema", &records.key_schema), ("--value-schema", &records.value_schema)]
    {
        if texts.iter().any(|text| is_url(text)) {
            return Err(url_refused(option));
        }
    }
    for path in &records.schema_registry {
        if let Some(address) = path.to_str().filter(|text| is_url(text) || is_host_and_port(text)) {
            return Err(registry_refused(address));
        }
        builder = builder.schema_registry(path).map_err(about("--schema-registry"))?;
    }
    for (topic, file, message) in records.key_schema.iter().map(|text| given_schema(text)) {
        builder = builder.key_schema(topic, file, message).map_err(about("--key-schema"))?;
    }
    for (topic, file, message) in records.value_schema.iter().map(|text| given_schema(text)) {
        builder = builder.value_schema(topic, file, message).map_err(about("--value-schema"))?;
    }
    if !records.topic_names.is_empty() {
        builder = builder.topic_names(topic_names::read(&records.topic_names)?);
    }
    let catalogue = finish(builder);
    if let Some(schemas) = catalogue.record_schemas() {
        account.add_schemas(schemas);
    }
    Ok(catalogue)
}

/// Splits `[TOPIC=]FILE[#MESSAGE]`.
fn given_schema(text: &str) -> (Option<&str>, &str, Option<&str>) {
    let exists = |file: &str| Path::new(file).exists();
    let (topic, text) = match text.split_once('=') {
        Some((topic, file)) if !exists(text) => (Some(topic), file),
        _ => (None, text),
    };
    let (file, message) = match text.rsplit_once('#') {
        Some((file, message)) if !exists(text) => (file, Some(message)),
        _ => (text, None),
    };
    (topic, file, message)
}

/// Whether a text in the place of a file is a URL.
pub fn is_url(text: &str) -> bool {
    text.contains("://") && !Path::new(text).exists()
}

fn is_host_and_port(text: &str) -> bool {
    text.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok()) && !Path::new(text).exists()
}

fn url_refused(option: &str) -> Error {
    Error(format!("{option} takes a file, and does not read URLs; download it first, for example with curl"))
}

/// Says how to save the schemas of a registry.
fn registry_refused(address: &str) -> Error {
    // Anything else can be a password or a token, or mean something to a shell.
    let is_plain = address.chars().all(|letter| letter.is_ascii_alphanumeric() || ":/.-_".contains(letter));
    let resource = ["/subjects", "/schemas"].iter().filter_map(|path| {
        // The name of the host can begin with the same word.
        address.match_indices(path).map(|(start, _)| start).find(|start| !address[..*start].ends_with('/'))
    });
    let base = if is_plain {
        address[..resource.min().unwrap_or(address.len())].trim_end_matches('/')
    } else {
        "URL"
    };
    let url = escape::shell_word(&format!("{base}/schemas?deleted=true")).unwrap_or_default();
    // In Windows PowerShell, `curl` is an alias for another command.
    let curl = if cfg!(windows) { "curl.exe" } else { "curl" };
    Error(format!(
        "--schema-registry takes a file or a directory, and does not read URLs; save the schemas with \
         `{curl} {url} > schemas.json`, and use --schema-registry schemas.json"
    ))
}

fn definitions(schemas: &SchemaArgs) -> Result<DefinitionsBuilder, Error> {
    if schemas.schemas.iter().any(|path| path.to_str().is_some_and(is_url)) {
        return Err(url_refused("--schemas"));
    }
    schemas
        .schemas
        .iter()
        .try_fold(Definitions::builder(), DefinitionsBuilder::files)
        .map_err(about("--schemas"))
}

/// Builds the catalogue, and reports what was ignored in the user's definitions.
fn finish(builder: DefinitionsBuilder) -> &'static Catalogue {
    let definitions = Box::leak(Box::new(builder.build()));
    for warning in definitions.warnings() {
        say(format!("--schemas: warning: {warning}"));
    }
    definitions.catalogue()
}

fn about(option: &str) -> impl Fn(kdissect::Error) -> Error {
    move |error| Error(format!("{option}: {error}"))
}

/// The kind of frames that the user specified.
pub fn wanted(input: &InputArgs, catalogue: &Catalogue) -> Result<Wanted, Error> {
    let (name, version) = input.only_api()?;
    if let (Some(name), Some(version), false) = (name, version, input.request) {
        let api = api(catalogue, name)?;
        known_version(api, version)?;
        return Ok(Wanted::Responses(Some((api.key, version))));
    }
    match (name, version) {
        (Some(_), _) if input.request => {
            return Err(Error(
                "--api cannot be used with --request; requests contain their API key, and a body needs --body".to_owned(),
            ));
        }
        (Some(name), None) => return Ok(Wanted::ResponsesOf(api(catalogue, name)?.key)),
        (None, Some(_)) => {
            return Err(Error("--api-version requires --api, unless the input has the requests".to_owned()));
        }
        _ => {}
    }
    Ok(match (input.request, input.response) {
        (true, _) => Wanted::Requests,
        (_, true) => Wanted::Responses(None),
        _ => Wanted::Any,
    })
}

/// Finds an API by name or key.
pub fn api<'c>(catalogue: &'c Catalogue, name_or_key: &str) -> Result<&'c Api, Error> {
    let api = catalogue.find_api(name_or_key);
    api.ok_or_else(|| {
        let names = catalogue.apis().map(|api| &*api.name);
        Error(format!(
            "unknown API {}{} (see `kdissect apis`)",
            escape::quoted(name_or_key),
            did_you_mean(name_or_key, names)
        ))
    })
}

/// Checks that an API has a version.
pub fn known_version(api: &Api, version: i16) -> Result<(), Error> {
    if api.versions.contains(version) {
        return Ok(());
    }
    Err(Error(format!(
        "--api-version: unknown version {version}; {} has versions {}",
        api.name, api.versions
    )))
}

/// Options for showing messages.
pub fn options(output: &OutputArgs) -> Options {
    Options {
        docs: match output.docs {
            DocsArg::Short => Docs::Short,
            DocsArg::Full => Docs::Full,
            DocsArg::None => Docs::None,
        },
        full_values: output.full_values,
        max_depth: output.max_depth.unwrap_or(usize::MAX),
        max_elements: output.max_elements.unwrap_or(usize::MAX),
        records: match output.records() {
            RecordsArg::None => RecordsDepth::None,
            RecordsArg::Batches => RecordsDepth::Batches,
            RecordsArg::Full => RecordsDepth::Full,
        },
        width: width(),
        fit: output.output.is_none() && terminal().is_some(),
        has_bytes: output.view != ViewArg::Tree,
        has_fields: output.view != ViewArg::Bytes,
        all_rows: output.view == ViewArg::Bytes,
        // Omitted elements are counted, which requires the whole tree.
        by_section: output.max_depth.is_none()
            && selection(output).is_none()
            && output.max_elements.is_none()
            && output.literal.is_none()
            && output.records() == RecordsArg::Full,
        literal: output.literal,
    }
}

/// The printer for the chosen format and view.
pub fn printer<'a>(output: &OutputArgs, theme: Theme, catalogue: &'a Catalogue) -> Printer<'a> {
    let options = match output.format {
        // Every node is written.
        Form::Nodes => Options { by_section: true, ..Options::default() },
        // The page can fold what is not wanted.
        Form::Html => Options { full_values: output.full_values, ..Options::default() },
        _ => options(output),
    };
    let screen_rows = if options.fit { terminal().map(|(_, rows)| rows) } else { None };
    let show_secrets = output.show_secrets;
    let printer =
        Printer { screen_rows, show_secrets, ..Printer::new(catalogue, output.format, options, theme) };
    if let Some(selection) = selection(output) {
        return printer
            .with_outline(Outline { selection, max_lines: output.max_lines.unwrap_or(usize::MAX) });
    }
    printer.with_view(match output.view {
        ViewArg::Page | ViewArg::Compact => MessageView::Page,
        ViewArg::Tree => MessageView::Tree,
        ViewArg::Bytes => MessageView::Bytes,
        ViewArg::Annotated => MessageView::Annotated,
        // Markdown and AsciiDoc put both tables into a block.
        ViewArg::Table | ViewArg::Sizes => MessageView::Table,
    })
}

/// The fields to show, if messages are shown as outlines.
fn selection(output: &OutputArgs) -> Option<Selection> {
    if output.view == ViewArg::Compact && output.format.is_plain_text() && output.at.is_none() {
        return Some(Selection::compact());
    }
    output.fields.clone()
}

/// Limits for decoding: elements that are not shown need not be decoded.
pub fn limits(output: &OutputArgs) -> Limits {
    let is_tree = output.view != ViewArg::Bytes;
    Limits {
        nodes: output.max_nodes,
        // Short arrays are decoded in full, so that the byte layout can color their fields.
        elements: output
            .max_elements
            .filter(|_| is_tree)
            .map_or(usize::MAX, |elements| elements.max(WHOLE_ARRAY)),
        decompressed: budget::decompressed(),
        records: output.records() == RecordsArg::Full,
        rules: output.view != ViewArg::Sizes,
        shows_secrets: output.show_secrets,
        ..Limits::default()
    }
}

/// The number of columns for wrapped text.
pub fn width() -> usize {
    let columns = terminal_size::terminal_size().map(|(width, _)| usize::from(width.0));
    stated_columns().or(columns).unwrap_or(Options::default().width)
}

/// The theme for standard output.
pub fn theme(color: &ColorArgs) -> Theme {
    theme_on(background::from_environment, color)
}

/// The theme for views of messages on standard output. Only their many colors are worth a query to the terminal.
pub fn message_theme(color: &ColorArgs, form: Form) -> Theme {
    if form.is_plain_text() { theme_on(background::from_terminal, color) } else { theme(color) }
}

fn theme_on(background: fn() -> Background, color: &ColorArgs) -> Theme {
    let colored = match color.color {
        ColorArg::Always => true,
        ColorArg::Never => false,
        ColorArg::Auto => has_colors(&io::stdout()),
    };
    let theme = if colored { Theme::on(background()) } else { Theme::plain() };
    theme.fitted(terminal().map(|(columns, _)| columns))
}
