//! Explains a single place of each message (`--at`).

use std::io;

use crate::cli::arguments::options::OutputArgs;
use crate::cli::arguments::similar_names::did_you_mean;
use crate::cli::exit::Error;
use kdissect::inspect::explain::place::Place;
use kdissect::inspect::paths::Named;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::tree::Tree;

/// The maximum number of paths that are compared for a suggestion.
const MAX_PATHS: usize = 20_000;

/// A place in messages, and whether any message has it.
pub struct At {
    place: Place,
    is_found: bool,
    /// The paths in the first message, for a suggestion.
    paths: Vec<String>,
    /// The size of the longest message in bytes.
    longest: usize,
}

impl At {
    /// The place that an argument describes, if there is one.
    ///
    /// # Errors
    /// If the output format has no form for it, or the argument is ambiguous.
    pub fn new(output: &OutputArgs) -> Result<Option<At>, Error> {
        let Some(argument) = &output.at else { return Ok(None) };
        if output.format.is_document() {
            return Err(Error("--at cannot be used with --format html".to_owned()));
        }
        At::parse(argument).map(Some)
    }

    /// The place that an argument describes.
    ///
    /// # Errors
    /// If an offset can be decimal or hexadecimal.
    pub fn parse(argument: &str) -> Result<At, Error> {
        let place = Place::parse(argument);
        if let Some(reason) = ambiguity(argument) {
            return Err(Error(reason));
        }
        Ok(At { place, is_found: false, paths: Vec::new(), longest: 0 })
    }

    /// Calls `show` with each node at the place, in all sections of a message. Returns whether there is one.
    pub fn find(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        tree: &mut Tree,
        mut show: impl FnMut(&Tree, usize) -> io::Result<()>,
    ) -> io::Result<bool> {
        self.longest = self.longest.max(frame.bytes.len());
        let mut is_here = false;
        loop {
            let Named { nodes, is_single } = self.place.named(tree);
            for index in nodes {
                is_here = true;
                show(tree, index)?;
            }
            if !is_here {
                self.collect_paths(tree);
            }
            if is_here && is_single || !decoder.next_section(frame, tree) {
                break;
            }
        }
        self.is_found |= is_here;
        Ok(is_here)
    }

    /// Calls `show` with each node at the place in a part of a log file.
    pub fn find_in(&mut self, tree: &Tree, mut show: impl FnMut(usize) -> io::Result<()>) -> io::Result<()> {
        let found = self.place.find(tree);
        if found.is_empty() {
            self.collect_paths(tree);
        }
        self.is_found |= !found.is_empty();
        found.into_iter().try_for_each(&mut show)
    }

    /// Keeps the paths of a tree for a suggestion, unless the place has been found.
    fn collect_paths(&mut self, tree: &Tree) {
        if !self.is_found && self.paths.len() < MAX_PATHS {
            self.paths.extend(Place::paths(tree).take(MAX_PATHS - self.paths.len()));
        }
    }

    /// Checks that a message had the place.
    ///
    /// # Errors
    /// If none had it, with the nearest path or the end of the longest message.
    pub fn check(&self) -> Result<(), Error> {
        if self.is_found {
            return Ok(());
        }
        let hint = match &self.place {
            Place::Path(path) if path.len() >= 4 && u64::from_str_radix(path, 16).is_ok() => {
                format!("; for the offset, write 0x{path}")
            }
            Place::Path(path) => {
                match did_you_mean(path, self.paths.iter().map(|known| same_depth(path, known))) {
                    hint if hint.is_empty() => "; --format nodes lists all paths".to_owned(),
                    hint => hint,
                }
            }
            Place::Offset(_) if self.longest > 0 => {
                format!("; the last offset is {:#06x}", self.longest - 1)
            }
            _ => String::new(),
        };
        Err(Error(format!("--at: no message has {}{hint}", self.place)))
    }
}

/// The error for a decimal offset with leading zeros, like the hexadecimal ones at the start of the rows of bytes.
fn ambiguity(argument: &str) -> Option<String> {
    let digits = argument.trim().rsplit('+').next()?;
    let codec = argument.trim().strip_suffix(digits)?;
    let decimal = digits.parse::<u64>().ok()?;
    let hex = u64::from_str_radix(digits, 16).ok()?;
    (digits.starts_with('0') && hex != decimal).then(|| {
        format!("--at: {digits} is ambiguous; write {codec}{hex:#x} for the offset that is printed as {digits}, or {codec}{decimal} for the decimal one")
    })
}

/// The last name of a path if that is all the user has given, or else the path.
fn same_depth<'p>(given: &str, path: &'p str) -> &'p str {
    if given.contains('.') { path } else { path.rsplit('.').next().unwrap_or(path) }
}
