//! Compares two messages.

use std::collections::BTreeSet;
use std::io::{self, Write};

use super::message::{Compared, GUESS};
use super::output::DiffForm;
use super::{DiffArgs, meant};
use crate::cli::arguments::similar_names::did_you_mean;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::capture_reader::say_notes;
use crate::cli::terminal::streams::{say, write_error, written};
use kdissect::inspect::diff::{Comparison, NotComparable, Which};
use kdissect::inspect::paths::Path;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::{Catalogue, Flags};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::schema::spelling::bare;
use kdissect::protocol::tree::Tree;
use kdissect::render::diff::text::write_causes;
use kdissect::render::message::page::title;
use kdissect::render::printer::Printer;
use kdissect::support::escape;

pub fn run(
    args: &DiffArgs,
    [mut a, mut b]: [Compared; 2],
    decoder: &mut Decoder<'_>,
) -> Result<Outcome, Error> {
    let catalogue = decoder.catalogue();
    a.decode(decoder);
    b.decode(decoder);
    if !args.part.is_some() {
        a.agree_on_api(&mut b, decoder);
    }
    let mut compared = a.compare(&b, args, catalogue, false);
    let are_different_kinds = compared.as_ref().is_err_and(|error| !is_too_much(error));
    let mut corrected = None;
    if are_different_kinds && meant::correct(&mut b, &a, decoder) {
        corrected = Some(Which::B);
    } else if are_different_kinds && meant::correct(&mut a, &b, decoder) {
        corrected = Some(Which::A);
    }
    if corrected.is_some() {
        compared = a.compare(&b, args, catalogue, false);
    }
    let stray_bytes = Vec::from_iter(a.stray_bytes.iter().chain(&b.stray_bytes));
    let mut comparison = match compared {
        Ok(comparison) => comparison,
        Err(error) => {
            refuse(&a, &b, catalogue, error);
            // A mistake can make a message look like another one.
            named_lines([&a, &b], |message| message.causes(catalogue)).iter().for_each(say);
            stray_bytes.iter().for_each(say);
            return Ok(Outcome::Refused);
        }
    };
    args.check_size([&a, &b]).map_err(Error)?;
    if comparison.is_of_fetched_records && matches!(args.form(), DiffForm::Annotated | DiffForm::Picture) {
        return Err(Error(
            "a Produce request and a Fetch response cannot be shown side by side; use --view changes"
                .to_owned(),
        ));
    }
    comparison.has_stray_bytes = !stray_bytes.is_empty();
    comparison.corrected = corrected;
    let mut out = args.output()?;
    written(write(&mut out, args, catalogue, [&a, &b], &comparison).and_then(|()| out.flush()))?;
    note_unmatched(&comparison.unmatched, &field_names([&a.owned.tree, &b.owned.tree]));
    stray_bytes.iter().for_each(say);
    let has_compared = !comparison.is_of_fetched_records || !comparison.equal_records.is_empty();
    let is_fine =
        a.is_sound() && b.is_sound() && stray_bytes.is_empty() && comparison.is_equal() && has_compared;
    Ok(if is_fine { Outcome::Fine } else { Outcome::Malformed })
}

fn write(
    out: &mut dyn Write,
    args: &DiffArgs,
    catalogue: &Catalogue,
    messages: [&Compared; 2],
    comparison: &Comparison,
) -> io::Result<()> {
    let theme = args.theme();
    let causes = named_lines(messages, |message| args.causes_beside(message, catalogue));
    match args.form() {
        DiffForm::Changes | DiffForm::Annotated => write_causes(out, &causes, &theme)?,
        DiffForm::Json | DiffForm::Picture => causes.iter().for_each(say),
    }
    let notes = notes(messages);
    match args.form() {
        DiffForm::Changes | DiffForm::Json => {
            let [a, b] = messages.map(|message| message.shown(catalogue, args.show_secrets));
            Printer::new(catalogue, args.out.format, args.options(), theme)
                .comparison(out, a, b, comparison, &notes)
        }
        DiffForm::Annotated | DiffForm::Picture => {
            say_notes(notes);
            args.write_side_by_side(out, messages, comparison, catalogue, &theme)
        }
    }
}

/// Puts the name of each message before its lines.
fn named_lines(messages: [&Compared; 2], lines: impl Fn(&Compared) -> Vec<String>) -> Vec<String> {
    let mut named = Vec::new();
    for message in messages {
        named.extend(lines(message).iter().map(|line| format!("{}: {line}", message.name)));
    }
    named
}

/// Says how the messages were selected and identified.
fn notes(messages: [&Compared; 2]) -> Vec<String> {
    let mut notes = Vec::new();
    for message in messages.iter().filter(|message| message.is_one_of_several()) {
        let Compared { name, number, .. } = message;
        let frames = message.frames - usize::from(message.has_tail);
        notes.push(format!("{name} has {frames} frames; comparing frame {number} (see --frame)"));
    }
    for message in messages {
        notes.extend(message.note.iter().map(|note| format!("{}: {note}", message.name)));
    }
    if messages.iter().any(|message| message.is_guess()) {
        notes.push(GUESS.to_owned());
    }
    notes
}

/// The names that a path can have.
pub fn field_names(trees: [&Tree; 2]) -> BTreeSet<String> {
    let names = trees.into_iter().flat_map(|tree| {
        // An element has the name of its type, which is not part of a path.
        let named = tree.nodes.iter().filter(|node| !node.flags().contains(Flags::ELEMENT));
        named.map(|node| &*tree.field_of(node).name)
    });
    BTreeSet::from_iter(names).into_iter().map(str::to_owned).collect()
}

/// Says which values of `--ignore` have had no effect.
pub fn note_unmatched(unmatched: &[String], names: &BTreeSet<String>) {
    for text in unmatched {
        let path = Path::parse(text);
        let last = path.last_name();
        let is_known = names.iter().any(|name| bare(name) == bare(last));
        let advice =
            if is_known { String::new() } else { did_you_mean(last, names.iter().map(String::as_str)) };
        say(format!("note: --ignore: no compared field matches {}{advice}", escape::quoted(text)));
    }
}

/// The reason why two messages cannot be compared, with the option that helps if there is one.
pub fn with_remedy(error: NotComparable) -> String {
    match error {
        NotComparable::TooLarge(_) => format!("{error}; raise --max-memory"),
        NotComparable::TooDifferent(_) => {
            format!("{error}; raise --max-memory, or leave out fields with --ignore")
        }
        _ => error.to_string(),
    }
}

fn is_too_much(error: &NotComparable) -> bool {
    matches!(error, NotComparable::TooLarge(_) | NotComparable::TooDifferent(_))
}

/// Reports why two messages cannot be compared.
fn refuse(a: &Compared, b: &Compared, catalogue: &Catalogue, error: NotComparable) {
    let title_of = |message: &Compared| title(message.view(catalogue, false));
    if is_too_much(&error) {
        return say(with_remedy(error));
    }
    say(&error);
    let side =
        |letter: char, message: &Compared| format!("  {letter}: {}, {}", message.name, title_of(message));
    let mut lines = vec![side('a', a), side('b', b)];
    let response = [a, b].iter().any(|message| message.owned.heading.direction == Direction::Response);
    if response && !matches!(error, NotComparable::Directions { .. }) {
        lines.push("  (specify the API of responses with --response --api NAME --api-version N)".to_owned());
    }
    for line in lines {
        write_error(&format!("{}\n", escape::line(&line)));
    }
}
