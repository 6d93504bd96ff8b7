//! `kdissect encode`: converts JSON to the bytes of frames.

use std::path::PathBuf;

use crate::cli::account::RunAccount;
use crate::cli::arguments::options::SchemaArgs;
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::sources::{read, standard_input};
use crate::cli::output::frame_bytes::FrameOutputArgs;
use crate::cli::output::output_files;
use crate::cli::terminal::streams::say;
use kdissect::input::json_frame::convert_each;
use kdissect::input::packed_files::PackedFile;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::decode::frame::other_kind_of_file;
use kdissect::render::message::json::encoded::EncodedFrame;

const EXAMPLES: &str = "\
Missing fields get their default values; direction, apiKey or apiName, apiVersion and body are required. \
An error code can be given by its name. Lengths, counts and checksums of record batches are computed, and their records are compressed. \
If any message is invalid, nothing is written and the exit status is 1.

Examples:
  kdissect --format json frame.bin > frame.json
  kdissect sample Metadata v12 --realistic | kdissect --format json - > frame.json
  kdissect encode frame.json -o frame.bin
  kdissect --format json frame.bin | kdissect encode --hex";

/// Arguments of `kdissect encode`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct EncodeArgs {
    /// JSON files with one object per message; by default standard input
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,

    #[command(flatten)]
    pub output: FrameOutputArgs,

    #[command(flatten)]
    pub schemas: SchemaArgs,
}

/// Runs `kdissect encode`.
///
/// # Errors
/// If a file cannot be read, or the output cannot be written.
pub fn run(args: &EncodeArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue(&args.schemas)?;
    let mut decoder = Decoder::new(catalogue);
    let (mut bytes, mut outcome) = (Vec::new(), Outcome::Fine);
    let mut report = |place: &str, reason: &dyn std::fmt::Display| {
        outcome = Outcome::Malformed;
        say(format!("{place}: {reason}"));
    };
    let files = if args.files.is_empty() { vec![standard_input()?.to_owned()] } else { args.files.clone() };
    for path in &files {
        let (name, json) = read(path)?;
        if let Some(kind) = other_kind_of_file(&json).or(PackedFile::of(&json).map(|file| file.name)) {
            return Err(Error(format!("{name}: expected JSON, found {kind}")));
        }
        let frames = convert_each(&json, budget::get(), |object| EncodedFrame::new(&mut decoder, object));
        if frames.is_empty() {
            return Err(Error(format!("{name}: expected JSON, found none")));
        }
        for frame in frames {
            match frame {
                Ok(frame) => {
                    if frame.may_have_secret {
                        output_files::keep_private();
                    }
                    frame.notes.iter().for_each(|note| account.say_once(format!("{name}: note: {note}")));
                    bytes.extend(frame.bytes);
                }
                Err(failed) => report(&format!("{name}: line {}", failed.line), &failed.error),
            }
        }
    }
    // Partial output could be mistaken for the whole.
    if outcome == Outcome::Fine {
        args.output.write(&bytes)?;
    }
    Ok(outcome)
}
