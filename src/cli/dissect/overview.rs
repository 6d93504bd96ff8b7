//! Reads the beginning of a capture beforehand, for the overview above its trees.

use std::io::Read;

use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::FilterArgs;
use crate::cli::arguments::options::{Args, RecordSchemaArgs, SchemaArgs};
use crate::cli::budget;
use crate::cli::inputs::capture_reader::reader;
use kdissect::CaptureInput;
use kdissect::analysis::render::overview::{Overview, TABLES};
use kdissect::analysis::{Statistics, TableChoice};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::support::budget::Budget;

/// A capture with at most this number of messages can be read as it is.
const FEW_MESSAGES: u64 = 20;
/// The overview covers at most this number of messages, and of bytes of a file. Either takes about half a second.
const MAX_MESSAGES: u64 = 50_000;
const MAX_BYTES: u64 = 16 << 20;

const NEXT: [(&str, &str); 3] = [
    ("list", "one line for each message"),
    ("check", "the cause of an incident"),
    ("explore", "browse messages and bytes"),
];
const NEXT_FOR_RELAY: (&str, &str) = ("diff", "what the relay changes");

/// The overview of captures. `None` if they are small and have no trouble, if they can be read only once, or if the user
/// has chosen a view.
pub(super) fn overview(
    args: &Args,
    inputs: &[CaptureInput],
    catalogue: &Catalogue,
    account: &RunAccount,
) -> Option<Overview<'static>> {
    let given = args.given.as_ref()?;
    let has_view = given.has("view") || given.has("format");
    let are_files =
        !args.files.is_empty() && args.files.iter().chain(&args.filter.keylog).all(|path| path.is_file());
    if has_view || !are_files {
        return None;
    }
    let (mut beginning, mut bytes) = (Vec::new(), 0);
    for input in inputs {
        if bytes < MAX_BYTES {
            beginning.push(input.again()?.wrap(|bytes, _| Box::new(bytes.take(MAX_BYTES))));
        }
        bytes += input.size?;
    }
    let is_cut = beginning.len() < inputs.len() || inputs.iter().any(|input| input.size > Some(MAX_BYTES));

    // The run reports the faults and the limits of its own reading, so this one has a budget of its own.
    let budget = Budget::new(budget::get().bytes());
    let mut statistics = Statistics::with_catalogue(
        catalogue,
        &Filter::default(),
        &TableChoice::new(&TABLES, usize::MAX),
        &budget,
    )
    .with_trouble(&budget);
    let reader = reader(catalogue, &args.filter, account).ok()?.budget(&budget);
    let outcome = reader.without_records().first(Some(MAX_MESSAGES)).read(beginning, &mut statistics).ok()?;

    let name = match inputs {
        [input] => input.name.clone(),
        _ => format!("{} files", inputs.len()),
    };
    let is_beginning = is_cut || outcome.matched == MAX_MESSAGES;
    let report = statistics.report();
    let incomplete = Vec::from_iter(budget.incomplete().iter().map(ToString::to_string));
    let mut overview = Overview { name, report, is_beginning, incomplete, next: Vec::new() };
    let mut commands = NEXT.to_vec();
    // With two files, `diff` would compare them with each other.
    if overview.has_relay() && inputs.len() == 1 {
        commands.push(NEXT_FOR_RELAY);
    }
    for (command, purpose) in commands {
        let mut options = given.options::<FilterArgs>();
        options.retain(|option| matches!(&*option.long, "port" | "keylog"));
        options.extend(given.options::<SchemaArgs>());
        options.extend(given.options::<RecordSchemaArgs>());
        overview.next.extend(given.command_line(&[command], options).map(|line| (line, purpose)));
    }
    (overview.messages() > FEW_MESSAGES || overview.has_trouble()).then_some(overview)
}
