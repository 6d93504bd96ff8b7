//! `kdissect diff`: compares two messages, two conversations, or the two legs of a relay.

mod captures;
mod comparer;
mod conversation;
mod frames;
mod meant;
mod message;
mod output;
mod pair;
mod relay;
mod search;
mod sides;

use std::path::PathBuf;

use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::FilterArgs;
use crate::cli::arguments::options::{ColorArgs, InputArgs, PartArgs, RecordSchemaArgs, SchemaArgs, TimeArg};
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use kdissect::protocol::decode::Decoder;
use kdissect::support::budget::Budget;
use kdissect::support::escape;
use output::{DiffForm, DiffOutputArgs, DiffView};
use sides::Sides;

const EXAMPLES: &str = "\
Fields are compared by name and value, so the API versions may differ. Differences in their encoding are summarized separately.
Array elements are paired by their key, such as the name of a topic, or else by similarity. In the output, \
Topics[1/2] is element 1 in a and element 2 in b.
Captures and inputs with several frames are conversations, whose messages are aligned. One frame is compared with the \
most similar message of a capture, and a Produce request with the records of a Fetch response. For a single capture, \
diff shows what a relay in it changes.

Examples:
  kdissect diff before.bin after.bin
  kdissect diff mine.bin kcat.pcap
  kdissect diff --api Produce --ignore per-run mine.pcap kcat.pcap
  kdissect diff --view annotated v3.bin v4.bin
  kdissect diff --message 12,362 capture.pcap
  kdissect diff relay.pcap
  kdissect diff failure.txt    the output of a test, with an expected and an actual frame

Exit status: 0 if all messages are equal, 1 if they differ, are malformed or incomplete, 2 on wrong usage or if two \
messages cannot be compared.";

/// Arguments of `kdissect diff`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
// The shared options also describe log files, and select any number of messages, which `diff` does not do.
#[command(mut_arg("input", |input| input.hide(true)), mut_arg("time", |time| time.hide(true)))]
#[command(mut_arg("topic_names", |names| names.hide(true)))]
#[command(mut_arg("topic", |topic| topic.help("Only messages that name one of these topics, and their responses")))]
#[command(mut_arg("request", |request| request.help("Only requests, or treat both frames as requests")))]
#[command(mut_arg("response", |response| response.help("Only responses, or treat both frames as responses")))]
#[command(mut_arg("api", |api| api.help("Only messages of these APIs, or the API of responses without their requests")))]
#[command(mut_arg("api_version", |version| version.help("Only messages of these versions, or the version of such responses")))]
#[command(mut_arg("message", |message| message.value_name("N[,M]").help("Compare message N of a with message M of b, as numbered by list")))]
#[command(mut_arg("connection", |connection| connection.value_name("N[,M]").help("Compare connection N of a with connection M of b, as numbered by list")))]
pub struct DiffArgs {
    /// Two files, a and b, each with frames (binary or hex dump) or a capture, or one file with both; - for standard input
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,

    #[command(flatten)]
    pub input: InputArgs,

    #[command(flatten)]
    pub part: PartArgs,

    /// API version of b, if it differs from that of a
    #[arg(long, value_name = "N", requires = "api_version", help_heading = "Input")]
    pub api_version_b: Option<i16>,

    /// Compare only this frame of inputs with several; N,M for frame N of a and frame M of b
    #[arg(long, value_name = "N[,M]", value_parser = frame_numbers, conflicts_with = "message", help_heading = "Input")]
    pub frame: Option<FrameNumbers>,

    #[command(flatten)]
    pub filter: FilterArgs,

    /// Ignore fields with these names or paths, as in --where, including their content; per-run stands for ids and
    /// timestamps that differ between any two runs
    #[arg(long, value_name = "NAME", value_delimiter = ',', help_heading = "Output")]
    pub ignore: Vec<String>,

    /// Show long strings and bytes in full
    #[arg(long, help_heading = "Output")]
    pub full_values: bool,

    /// Show secrets (passwords, tokens), which are hidden by default
    #[arg(long, help_heading = "Output")]
    pub show_secrets: bool,

    #[command(flatten)]
    pub out: DiffOutputArgs,

    #[command(flatten)]
    pub color: ColorArgs,

    #[command(flatten)]
    pub schemas: SchemaArgs,

    #[command(flatten)]
    pub values: RecordSchemaArgs,
}

/// The number of the frame, the message or the connection in each input, counted from 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FrameNumbers {
    a: usize,
    b: usize,
}

fn frame_numbers(text: &str) -> Result<FrameNumbers, String> {
    let number = |text: &str| {
        let number = text.parse().ok().filter(|number| *number > 0);
        number.ok_or_else(|| format!("expected a number of 1 or more, not {}", escape::quoted(text)))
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
    if args.filter.time != TimeArg::Absolute {
        return Err(Error("--time: diff shows no times of messages".to_owned()));
    }
    if args.out.view == DiffView::Annotated && args.form() == DiffForm::Json {
        return Err(Error("--view annotated: can be written as text or as SVG, but not as JSON".to_owned()));
    }
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    let mut decoder = Decoder::new(catalogue);
    decoder.limits.shows_secrets = args.show_secrets;
    decoder.limits.decompressed = budget::decompressed();
    // Both messages are in memory as a whole. They share what the limits reserve for an input.
    decoder.limits = decoder.limits.undivided(&Budget::new(budget::get().bytes() / 8 * 5));
    let sides = sides::read(args, &decoder, account)?;
    // The other messages of a capture do not change the status.
    account.flaws_are_shown();
    match sides {
        Sides::Pair(messages) => pair::run(args, *messages, &mut decoder),
        Sides::Conversations(sides) => conversation::run(args, *sides, &mut decoder, account),
        Sides::Relay(capture) => relay::run(args, capture, decoder, account),
    }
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
