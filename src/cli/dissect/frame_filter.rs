//! The options that select messages, applied to frames in the default command.

use crate::cli::arguments::filter::FilterArgs;
use crate::cli::arguments::options::Args;
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::inputs::capture_reader::say_notes;
use crate::cli::inputs::sources::Source;
use crate::cli::terminal::streams::say;
use kdissect::capture::Identity;
use kdissect::capture::reader::{FrameMessages, Identified, Sieve};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Tree;

/// Selects frames by `--message`, `--errors` and the like.
pub struct FrameFilter {
    sieve: Sieve,
    messages: FrameMessages,
    first: Option<u64>,
    /// The number of frames that the sieve has passed, and of those that also match the expression.
    passed: u64,
    matched: u64,
}

impl FrameFilter {
    /// Returns `None` if there is no such option. With a capture among the inputs, the options are for its messages.
    ///
    /// # Errors
    /// If an option does not apply to the inputs.
    pub fn new(
        args: &Args,
        inputs: &[Source],
        catalogue: &'static Catalogue,
    ) -> Result<Option<FrameFilter>, Error> {
        let has_captures = inputs.iter().any(|input| matches!(input, Source::Capture(_)));
        // A single API describes the frames.
        let (apis, versions) = if args.input.lists_apis() {
            (&args.input.api[..], &args.input.api_version[..])
        } else {
            (&[][..], &[][..])
        };
        let with = (!args.output.with.is_empty()).then_some("--with");
        let any = args.filter.for_captures().or(with).or(args.input.lists_apis().then_some("--api"));
        let Some(any) = any.filter(|_| !has_captures) else { return Ok(None) };
        if inputs.iter().any(|input| matches!(input, Source::Log(_))) {
            return Err(Error(format!(
                "{any} selects messages, and log files have none; select records with --where"
            )));
        }
        if let Some(option) = args.filter.for_packets().or(with) {
            return Err(Error(format!("{option} is for packet captures, and the input has none")));
        }
        let filter = FilterArgs { expression: Vec::new(), grep: Vec::new(), ..args.filter.clone() };
        let filter = filter.filter(apis, versions, &[], None, catalogue)?;
        let (sieve, messages) = (Sieve::new(filter), FrameMessages::new(budget::get()));
        Ok(Some(FrameFilter { sieve, messages, first: args.filter.first, passed: 0, matched: 0 }))
    }

    /// Whether the next frame is to be shown. `is_match` is whether it matches the expression.
    pub fn wants(
        &mut self,
        catalogue: &Catalogue,
        found: &Identified<'_>,
        tree: &mut Tree,
        is_match: bool,
    ) -> bool {
        if self.has_enough() {
            return false;
        }
        let (message, _) = self.messages.message(catalogue, found, tree);
        let request = match message.identity {
            Identity::Response(request) => request.info.summary.as_deref(),
            _ => None,
        };
        let passes = self.sieve.wants(&message, request);
        self.passed += u64::from(passes);
        self.matched += u64::from(passes && is_match);
        passes && is_match
    }

    /// Whether as many frames have matched as are wanted.
    pub fn has_enough(&self) -> bool {
        self.first == Some(self.matched)
    }

    /// Says why nothing was shown, or less than was asked for, after this number of frames.
    pub fn explain(&self, frames: u64) {
        if self.has_enough() {
            return;
        }
        if self.passed == 0 {
            say("no message matches");
        }
        say_notes(self.sieve.notes().into_iter().chain(self.sieve.beyond(frames)));
    }
}
