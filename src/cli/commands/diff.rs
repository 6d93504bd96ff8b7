//! `kdissect diff`: compares two frames.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::io::{self, BufWriter, Write as _};
use std::path::PathBuf;

use crate::cli::account::RunAccount;
use crate::cli::arguments::options::{
    ColorArgs, InputArg, InputArgs, PartArgs, RecordSchemaArgs, SchemaArgs, format,
};
use crate::cli::arguments::settings;
use crate::cli::arguments::similar_names::did_you_mean;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::capture_reader::{read, reader_with};
use crate::cli::inputs::dumps::{Dumps, NamedDump, read_dumps};
use crate::cli::inputs::key_log::key_log;
use crate::cli::inputs::sources::{captures, make_segment};
use crate::cli::terminal::streams::{Output, say, write_error, written};
use kdissect::capture::{self, Identity, NeededNames, SessionSink, TopicNames};
use kdissect::input::conversation::Reason;
use kdissect::input::frames::{LOST, NO_SIZE, Stated};
use kdissect::input::same_api::of_same_api;
use kdissect::inspect::diff::{Comparison, NotComparable, Side, compare_labeled};
use kdissect::inspect::matching::repair::Suspect;
use kdissect::inspect::paths::Path;
use kdissect::protocol::decode::{Decoder, Frame, Heading, Interpretation};
use kdissect::protocol::layout::{Catalogue, Flags, Kind};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::schema::spelling::bare;
use kdissect::protocol::tree::Tree;
use kdissect::query::frames::{FrameReader, InputEnd, Next};
use kdissect::render::diff::text::{Side as Shown, label};
use kdissect::render::message::diagnostics::malformed_texts;
use kdissect::render::message::page::title;
use kdissect::render::message::repair::{Block, Diagnosis, Hints};
use kdissect::render::printer::{FORMATS, Form, Printer};
use kdissect::render::{Options, View};
use kdissect::support::budget::Budget;
use kdissect::support::escape;
use kdissect::{CaptureInput, Note, Sink};

const EXAMPLES: &str = "\
Fields are compared by name and value, so the API versions may differ. Differences in their encoding are summarized separately.
Array elements are paired by their key, such as the name of a topic, or else by similarity. In the output, \
Topics[1/2] is element 1 in a and element 2 in b.

Examples:
  kdissect diff before.bin after.bin
  kdissect diff --ignore correlation_id before.bin after.bin
  kdissect diff --frame 2,4 frames.bin
  kdissect diff --message 12,362 capture.pcap
  kdissect diff failure.txt    the output of a test, with an expected and an actual frame

Exit status: 0 if the frames are equal, 1 if they differ or are malformed, 2 on wrong usage or if they cannot be compared.";

/// Arguments of `kdissect diff`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
// The shared options also describe log files and filter captures, which `diff` does not do.
#[command(mut_arg("input", |input| input.hide(true)), mut_arg("topic", |topic| topic.hide(true)))]
#[command(mut_arg("topic_names", |names| names.hide(true)))]
#[command(mut_arg("request", |request| request.help("Treat both frames as requests")))]
#[command(mut_arg("response", |response| response.help("Treat both frames as responses")))]
#[command(mut_arg("api", |api| api.help("API of the responses, by name or key")))]
#[command(mut_arg("api_version", |version| version.help("API version of the responses")))]
pub struct DiffArgs {
    /// Two files, a and b, with one frame each (binary or hex dump), or one file with both; - for standard input
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,

    #[command(flatten)]
    pub input: InputArgs,

    #[command(flatten)]
    pub part: PartArgs,

    /// API version of b, if it differs from that of a
    #[arg(long, value_name = "N", requires = "api_version", help_heading = "Input")]
    pub api_version_b: Option<i16>,

    /// Number of the frame to compare in inputs with several; N,M for frame N of a and frame M of b
    #[arg(long, value_name = "N[,M]", value_parser = frame_numbers, default_value = "1", help_heading = "Input")]
    pub frame: FrameNumbers,

    /// Compare messages N and M, as numbered by list; with two captures, N is in the first and M in the second
    #[arg(long, value_name = "N[,M]", value_parser = frame_numbers, help_heading = "Captures")]
    #[arg(conflicts_with_all = ["frame", "hex", "base64", "body", "payload", "api", "no_size"])]
    pub message: Option<FrameNumbers>,

    /// Treat this TCP port as a broker port
    #[arg(long, value_name = "PORT", value_delimiter = ',', requires = "message", help_heading = "Captures")]
    pub port: Vec<u16>,

    /// Decrypt TLS with this key log
    #[arg(long, value_name = "FILE", requires = "message", help_heading = "Captures")]
    pub keylog: Vec<PathBuf>,

    /// Ignore fields with these names or paths, as in --where, including their content
    #[arg(long, value_name = "NAME", value_delimiter = ',', help_heading = "Output")]
    pub ignore: Vec<String>,

    /// Show long strings and bytes in full
    #[arg(long, help_heading = "Output")]
    pub full_values: bool,

    /// Show secrets (passwords, tokens), which are hidden by default
    #[arg(long, help_heading = "Output")]
    pub show_secrets: bool,

    /// Output format: text, or a single JSON object
    #[arg(long, value_parser = format(FORMATS), default_value = "text", help_heading = "Output")]
    pub format: Form,

    #[command(flatten)]
    pub color: ColorArgs,

    #[command(flatten)]
    pub schemas: SchemaArgs,

    #[command(flatten)]
    pub values: RecordSchemaArgs,
}

/// The number of the frame in each input, counted from 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FrameNumbers {
    a: usize,
    b: usize,
}

fn frame_numbers(text: &str) -> Result<FrameNumbers, String> {
    let number = |text: &str| {
        let number = text.parse().ok().filter(|number| *number > 0);
        number.ok_or_else(|| format!("expected a frame number of 1 or more, not {}", escape::quoted(text)))
    };
    match text.split_once(',') {
        Some((a, b)) => Ok(FrameNumbers { a: number(a)?, b: number(b)? }),
        None => number(text).map(|both| FrameNumbers { a: both, b: both }),
    }
}

/// Runs `kdissect diff`.
///
/// # Errors
/// If there are not two inputs, one cannot be read, or they cannot be compared.
pub fn run(args: &DiffArgs, account: &RunAccount) -> Result<Outcome, Error> {
    if !args.input.topic.is_empty() && args.part.payload.is_none() {
        return Err(Error(
            "--topic: diff has no filters; select messages with --frame or --message".to_owned(),
        ));
    }
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    let mut decoder = Decoder::new(catalogue);
    decoder.limits.shows_secrets = args.show_secrets;
    decoder.limits.decompressed = budget::decompressed();
    // Both messages are in memory as a whole.
    decoder.limits = decoder.limits.undivided(&Budget::new(budget::get().bytes() / 2));
    let [mut a, mut b] = match args.message {
        Some(numbers) => of_captures(args, numbers, &mut decoder, account)?,
        None => of_frames(args, &decoder, account)?,
    };
    let pair = of_same_api((&a.heading, &a.reason), (&b.heading, &b.reason));
    if let Some([a_is, b_is]) = pair.filter(|_| !args.part.is_some()) {
        a.decode_again(&mut decoder, a_is);
        b.decode_again(&mut decoder, b_is);
    }
    let [a_view, b_view] = [&a, &b].map(|message| message.named(catalogue, args.show_secrets));
    let label = |change| label(change, a_view, b_view);
    let mut comparison = match compare_labeled(a.side(), b.side(), &args.ignore, &label) {
        Ok(comparison) => comparison,
        Err(error) => {
            refuse(&a, &b, catalogue, error);
            // A mistake can make a message look like another one.
            a.report_cause(catalogue);
            b.report_cause(catalogue);
            a.report_stray_bytes();
            b.report_stray_bytes();
            return Ok(Outcome::Refused);
        }
    };
    comparison.has_stray_bytes = a.stray_bytes.is_some() || b.stray_bytes.is_some();
    let mut notes: Vec<String> = [&a, &b].iter().filter_map(|message| message.frames_note()).collect();
    for message in [&a, &b] {
        notes.extend(message.note.iter().map(|note| format!("{}: {note}", message.name)));
    }
    if a.is_guess() || b.is_guess() {
        notes.push(
            "the API of a response is a guess, and others match too; specify it with --response --api NAME \
             --api-version N"
                .to_owned(),
        );
    }
    written(write(args, catalogue, &a, &b, &comparison, &notes))?;
    note_unmatched(&comparison, [&a.tree, &b.tree]);
    // The other messages of a capture do not change the status.
    account.flaws_are_shown();
    let sound = [&a, &b].iter().filter(|message| message.report(catalogue)).count() == 2;
    Ok(if sound && comparison.is_equal() { Outcome::Fine } else { Outcome::Malformed })
}

/// Reads the two messages from inputs with frames, bodies or payloads.
fn of_frames(args: &DiffArgs, decoder: &Decoder<'_>, account: &RunAccount) -> Result<[Message; 2], Error> {
    let catalogue = decoder.catalogue();
    let given = args.files.len() + args.input.hex.len() + args.input.base64.len();
    let miscounted = || {
        Error(format!(
            "expected two inputs to compare, found {given}; a single one must have two frames (see --help)"
        ))
    };
    if args.files.iter().filter(|file| file.as_os_str() == "-").count() == 2 {
        return Err(Error("standard input can only be used for one of the two inputs".to_owned()));
    }
    if !(1..=2).contains(&given) {
        return Err(miscounted());
    }
    let mut inputs = sides(read_dumps(&args.files, &args.input, account)?, args.frame);
    if args.input.input == InputArg::Auto && !args.part.is_some() {
        for input in &mut inputs {
            make_segment(&input.name, &mut input.bytes, true);
        }
    }
    let stated = args.part.stated(&args.input, catalogue)?;
    let mut stated_b = stated.clone();
    if let Some(version) = args.api_version_b {
        let (api, response) = (args.input.api.clone(), args.input.response);
        let of_b = InputArgs { api, api_version: vec![version], response, ..InputArgs::default() };
        stated_b = Stated { no_size: stated.no_size, ..args.part.stated(&of_b, catalogue)? };
    }
    let FrameNumbers { a: first, b: second } = args.frame;
    match &inputs[..] {
        [a, b] => Ok([message(decoder, a, stated, first)?, message(decoder, b, stated_b, second)?]),
        [both] => {
            let a = message(decoder, both, stated, first)?;
            if first == second && (first, a.frames) != (1, 2) {
                return Err(match a.frames {
                    ..=2 => miscounted(),
                    frames => {
                        Error(format!("{}: has {frames} frames; select two with --frame N,M", both.name))
                    }
                });
            }
            let b = message(decoder, both, stated_b, if first == second { 2 } else { second })?;
            // The bytes after a may be b, and any others are reported once.
            let is_told = b.number == a.number + 1 && a.has_tail || a.stray_bytes == b.stray_bytes;
            let a = Message { stray_bytes: a.stray_bytes.filter(|_| !is_told), ..a };
            Ok([a, b].map(|one| Message {
                name: format!("{}, frame {}", one.name, one.number),
                frames: 1,
                has_tail: false,
                ..one
            }))
        }
        _ => Err(miscounted()),
    }
}

/// The bytes of a and b, or those that contain both. Two dumps in the only input are a and b, unless `--frame`
/// selects two of its frames.
fn sides(mut inputs: Vec<Dumps>, frame: FrameNumbers) -> Vec<NamedDump> {
    match &inputs[..] {
        [only] if only.parts.len() == 2 && frame.a == frame.b => inputs.remove(0).parts,
        _ => inputs.into_iter().map(Dumps::joined).collect(),
    }
}

/// Reads the two messages from one capture or from two.
fn of_captures(
    args: &DiffArgs,
    FrameNumbers { a, b }: FrameNumbers,
    decoder: &mut Decoder<'_>,
    account: &RunAccount,
) -> Result<[Message; 2], Error> {
    let inputs: Vec<CaptureInput> = captures(&args.files, account)?;
    let wanted = match inputs.len() {
        1 if a != b => vec![vec![a, b]],
        2 => vec![vec![a], vec![b]],
        _ => {
            return Err(Error(
                "--message: expected one capture and two different numbers, or two captures".to_owned(),
            ));
        }
    };
    let mut messages = Vec::new();
    for (input, numbers) in inputs.into_iter().zip(wanted) {
        let (name, last) = (input.name.clone(), numbers.iter().max().map(|last| *last as u64));
        let reader = reader_with(decoder.catalogue(), &args.port, key_log(&args.keylog, account)?);
        let mut picker = Picker {
            picked: numbers.iter().map(|number| (*number as u64, None)).collect(),
            seen: 0,
            catalogue: decoder.catalogue(),
            account,
        };
        written(
            read(reader.shows_secrets(args.show_secrets).first(last), vec![input], &mut picker, account).1,
        )?;
        for (number, picked) in picker.picked {
            let absent = || Error(format!("{name}: no message {number}: the capture has {}", picker.seen));
            let (mut message, interpretation) = picked.ok_or_else(absent)?;
            let frame = Frame { bytes: &message.bytes, sized: message.is_sized };
            message.heading = decoder.interpreted(frame, &interpretation, &mut message.tree);
            message.name = format!("{name}, {}", message.name);
            messages.push(message);
        }
    }
    Ok([messages.remove(0), messages.remove(0)])
}

/// Takes messages out of a capture by their numbers.
struct Picker<'a> {
    picked: Vec<(u64, Option<(Message, Interpretation)>)>,
    seen: u64,
    catalogue: &'a Catalogue,
    account: &'a RunAccount,
}

impl Sink for Picker<'_> {
    fn message(&mut self, message: &mut capture::Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.seen += 1;
        if let Some((number, picked)) = self.picked.iter_mut().find(|(number, _)| *number == message.number) {
            let guess =
                if matches!(message.identity, Identity::Unmatched(_)) { " (its API is a guess)" } else { "" };
            let own = Message::new(
                format!("message {number}{guess}"),
                message.frame,
                Tree::new(),
                message.heading.clone(),
            );
            let names = names.of_message(message.tree, message.tree.data(message.frame.bytes));
            let diagnosis = message.suspect().and_then(|suspect| {
                Hints::default().diagnose_frame(self.catalogue, &suspect, message.lacks_size())
            });
            let own = Message { names, diagnosis, ..own };
            *picked = Some((own, Interpretation::of(message.heading, message.tree)));
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.account.note(note);
        Ok(())
    }

    fn session_sink(&mut self) -> Option<&mut dyn SessionSink> {
        Some(self)
    }
}

impl SessionSink for Picker<'_> {
    fn needs_names(&self) -> Option<NeededNames> {
        Some(NeededNames::OF_MESSAGES)
    }
}

/// One of the two messages.
struct Message {
    name: String,
    bytes: Vec<u8>,
    is_sized: bool,
    /// The number of the frame in its input, from 1.
    number: usize,
    frames: usize,
    tree: Tree,
    heading: Heading,
    /// The names that a capture has for its topic ids.
    names: TopicNames,
    reason: Reason,
    /// Says what the input was taken for, if that is not a frame.
    note: Option<String>,
    /// The cause of its flaw, if it has one.
    diagnosis: Option<Diagnosis>,
    /// Whether only bytes follow it that are not a complete frame. `frames` counts them, since `--frame` can select them.
    has_tail: bool,
    /// Says which bytes of its input belong to no message.
    stray_bytes: Option<String>,
}

/// Decodes a frame of an input and those before it, which may include the request of a response.
fn message(
    decoder: &Decoder<'_>,
    input: &NamedDump,
    stated: Stated,
    number: usize,
) -> Result<Message, Error> {
    let catalogue = decoder.catalogue();
    let mut reader = FrameReader::new(catalogue, decoder.limits, stated, budget::get());
    let (name, stream) = input.clone().into_frames().open(budget::get());
    let mut message = None;
    let mut tail_len = None;
    let Ok(end) = reader.read(stream, |frame| {
        let is_incomplete = frame.found.reason == Reason::Nothing || !frame.found.frame.is_whole();
        if frame.number == number as u64 + 1 && frame.place.is_last && is_incomplete && !frame.tree.is_sound()
        {
            tail_len = Some(frame.found.len);
        }
        if frame.number == number as u64 {
            let found = frame.found;
            let note = found.about_parts(catalogue).or(found.is_unsized.then(|| NO_SIZE.to_owned()));
            let suspect = Suspect { topic: frame.decoder.topic, ..found.suspect(frame.tree) };
            let diagnosis = Hints::default().diagnose_frame(catalogue, &suspect, found.is_unsized);
            let decoded = Message::new(name.clone(), found.frame, std::mem::take(frame.tree), found.heading);
            message = Some(Message { reason: found.reason, note, diagnosis, ..decoded });
        }
        Ok::<_, Infallible>(Next::Message)
    });
    let stray_bytes = match end {
        InputEnd::Done => tail_len.map(|len| match len {
            1 => format!("frame {number} is followed by 1 stray byte, which is not a frame"),
            _ => format!("frame {number} is followed by {len} stray bytes, which are not a complete frame"),
        }),
        InputEnd::Lost => Some(LOST.to_owned()),
        InputEnd::Stray(stray) => Some(stray.to_string()),
        InputEnd::Unreadable(error) => return Err(Error(format!("{name}: {error}"))),
    };
    let stray_bytes = stray_bytes.map(|text| format!("{name}: {text}"));
    let frames = reader.count() as usize;
    let Some(message) = message else {
        stray_bytes.iter().for_each(say);
        let holds = if frames == 1 { "1 frame".to_owned() } else { format!("{frames} frames") };
        return Err(Error(format!("{name}: no frame {number}: the input has {holds}")));
    };
    Ok(Message { number, frames, has_tail: tail_len.is_some(), stray_bytes, ..message })
}

impl Message {
    fn new(name: String, frame: Frame<'_>, tree: Tree, heading: Heading) -> Message {
        let (bytes, is_sized) = (frame.bytes.to_vec(), frame.sized);
        Message {
            name,
            bytes,
            is_sized,
            number: 1,
            frames: 1,
            tree,
            heading,
            names: TopicNames::default(),
            reason: Reason::Certain,
            note: None,
            diagnosis: None,
            has_tail: false,
            stray_bytes: None,
        }
    }

    fn side(&self) -> Side<'_> {
        Side { tree: &self.tree, data: self.tree.data(&self.bytes), heading: &self.heading }
    }

    fn shown<'s>(&'s self, catalogue: &'s Catalogue, show_secrets: bool) -> Shown<'s> {
        let (tree, frame, heading) =
            (&self.tree, Frame { bytes: &self.bytes, sized: self.is_sized }, &self.heading);
        let view = View::new(tree, frame, heading, catalogue).with_secrets(show_secrets);
        Shown { name: &self.name, view }
    }

    /// The message with the names of its topics, for labels. Values are shown as the message has them.
    fn named<'s>(&'s self, catalogue: &'s Catalogue, show_secrets: bool) -> View<'s> {
        self.shown(catalogue, show_secrets).view.with_names(&self.names)
    }

    /// Decodes a response again, as the API and version that the other message suggests.
    fn decode_again(&mut self, decoder: &mut Decoder<'_>, (key, version): (i16, i16)) {
        if (self.heading.api_key, self.heading.api_version) != (Some(key), Some(version)) {
            let secrets = self.tree.secret_ranges(&self.bytes);
            self.heading = decoder.response(
                Frame { bytes: &self.bytes, sized: self.is_sized },
                key,
                version,
                &mut self.tree,
            );
            let frame = Frame { bytes: &self.bytes, sized: self.is_sized };
            kdissect::inspect::mask::conceal(decoder, frame, &mut self.heading, &mut self.tree);
            self.tree.hide(&self.bytes, &secrets);
            let suspect = Suspect::certain(frame, &self.heading, &self.tree);
            self.diagnosis = Hints::default().diagnose(decoder.catalogue(), &suspect);
        }
    }

    fn is_guess(&self) -> bool {
        self.reason.candidates().len() > 1
    }

    fn frames_note(&self) -> Option<String> {
        let Message { name, number, .. } = self;
        let frames = self.frames - usize::from(self.has_tail);
        (frames > 1).then(|| format!("{name} has {frames} frames; comparing frame {number} (see --frame)"))
    }

    /// Reports the mistake in it on standard error, if that is known.
    fn report_cause(&self, catalogue: &Catalogue) {
        let Some(diagnosis) = &self.diagnosis else { return };
        let view = self.shown(catalogue, false).view.with_diagnosis(Some(diagnosis));
        if let Some(block) = Block::of(view).filter(|_| diagnosis.is_explanation()) {
            say(format!("{}: {}", self.name, block.summary()));
        }
        if let Some(hint) = diagnosis.words() {
            say(format!("{}: hint: {hint}", self.name));
        }
    }

    fn report_stray_bytes(&self) {
        self.stray_bytes.iter().for_each(say);
    }

    /// Reports malformed fields and stray bytes on standard error. Returns whether it is well-formed without any.
    fn report(&self, catalogue: &Catalogue) -> bool {
        self.tree.report_limits(budget::get());
        self.tree.report_sections(budget::get());
        self.report_cause(catalogue);
        let mut texts = malformed_texts(&self.tree);
        // The other errors only follow from the mistake.
        if self.diagnosis.as_ref().is_some_and(Diagnosis::is_explanation) {
            texts.truncate(1);
        }
        for text in &texts {
            say(format!("{}: {text}", self.name));
        }
        self.report_stray_bytes();
        texts.is_empty() && self.stray_bytes.is_none() && !self.heading.placement.lacks_size
    }
}

/// Says which values of `--ignore` have had no effect.
fn note_unmatched(comparison: &Comparison, trees: [&Tree; 2]) {
    for text in &comparison.unmatched {
        let path = Path::parse(text);
        let last = path.last_name();
        // An element has the name of its type, which is not part of a path.
        let fields = trees.iter().flat_map(|tree| {
            let named = tree.nodes.iter().filter(|node| !node.flags().contains(Flags::ELEMENT));
            named.map(|node| &*tree.field_of(node).name)
        });
        let names = BTreeSet::from_iter(fields);
        let is_known = names.iter().any(|name| bare(name) == bare(last));
        let advice = if trees.iter().any(|tree| leads_into_bytes(&path, tree)) {
            "; record batches and embedded data are compared as bytes".to_owned()
        } else if is_known {
            String::new()
        } else {
            did_you_mean(last, names)
        };
        say(format!("note: --ignore: no compared field matches {}{advice}", escape::quoted(text)));
    }
}

/// Whether a path names a field within record batches or embedded data.
fn leads_into_bytes(path: &Path, tree: &Tree) -> bool {
    let Some(&found) = path.find(tree).nodes.first() else { return false };
    (0..found).any(|outer| {
        matches!(tree.nodes[outer].kind(), Kind::Records | Kind::Payload) && found < tree.end(outer)
    })
}

/// Reports why two messages cannot be compared.
fn refuse(a: &Message, b: &Message, catalogue: &Catalogue, error: NotComparable) {
    let title_of = |message: &Message| title(message.shown(catalogue, false).view);
    say(&error);
    let side =
        |letter: char, message: &Message| format!("  {letter}: {}, {}", message.name, title_of(message));
    let mut lines = vec![side('a', a), side('b', b)];
    let response = [a, b].iter().any(|message| message.heading.direction == Direction::Response);
    if response && !matches!(error, NotComparable::Directions { .. }) {
        lines.push("  (specify the API of responses with --response --api NAME --api-version N)".to_owned());
    }
    for line in lines {
        write_error(&format!("{}\n", escape::line(&line)));
    }
}

fn write(
    args: &DiffArgs,
    catalogue: &Catalogue,
    a: &Message,
    b: &Message,
    comparison: &Comparison,
    notes: &[String],
) -> io::Result<()> {
    let options = Options { full_values: args.full_values, ..Options::default() };
    let printer = Printer::new(catalogue, args.format, options, settings::theme(&args.color));
    let mut out = BufWriter::new(Output::show(!args.color.no_pager));
    let (a, b) = (a.shown(catalogue, args.show_secrets), b.shown(catalogue, args.show_secrets));
    printer.comparison(&mut out, a, b, comparison, notes)?;
    out.flush()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_counted_from_one() {
        assert_eq!(frame_numbers("3"), Ok(FrameNumbers { a: 3, b: 3 }));
        assert_eq!(frame_numbers("2,4"), Ok(FrameNumbers { a: 2, b: 4 }));
        for text in ["0", "", "1,", ",1", "1,2,3", "-1", "x"] {
            assert!(frame_numbers(text).is_err(), "{text}");
        }
    }
}
