//! Compares two conversations.

use std::io::{self, Write};

use super::DiffArgs;
use super::comparer::Comparer;
use super::message::Compared;
use super::output::DiffForm;
use crate::cli::account::RunAccount;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::terminal::streams::written;
use kdissect::inspect::diff::{Aligned, Move, Partners, Turn, Which, pair_conversations};
use kdissect::protocol::decode::Decoder;
use kdissect::render::diff::conversation::{Report, write_sides};
use kdissect::support::budget::Share;

/// The memory that the pairing takes for a message, in bytes.
const PAIRING_MEMORY: usize = 256;

/// The frames of an input, or the messages of a capture or of one of its connections.
pub struct Conversation {
    name: String,
    is_captured: bool,
    messages: Vec<Compared>,
    turns: Vec<Turn>,
    /// Whether messages or parts of them are missing, or were not decrypted.
    pub has_gaps: bool,
    stray_bytes: Option<String>,
    /// The memory that is left for it, in bytes. `None` once a message has had no room.
    room: Option<usize>,
}

impl Conversation {
    pub fn of_frames(name: String) -> Conversation {
        let (messages, turns) = (Vec::new(), Vec::new());
        Conversation {
            name,
            is_captured: false,
            messages,
            turns,
            has_gaps: false,
            stray_bytes: None,
            room: Some(room()),
        }
    }

    pub fn of_capture(name: String) -> Conversation {
        Conversation { is_captured: true, ..Conversation::of_frames(name) }
    }

    pub fn has_room(&self) -> bool {
        self.room.is_some()
    }

    pub fn add(&mut self, message: Compared, turn: Turn) {
        self.room = self.room.and_then(|room| room.checked_sub(message.memory() + PAIRING_MEMORY));
        if self.has_room() {
            self.messages.push(message);
            self.turns.push(turn);
        }
    }

    /// Puts the first frame of an input before the others, if it is selected.
    pub fn after(mut self, mut first: Compared, is_selected: bool) -> Conversation {
        self.stray_bytes = first.stray_bytes.take();
        if is_selected {
            self.turns.insert(0, Turn::of(first.side(), 0, None));
            self.messages.insert(0, Compared { name: format!("{}, frame 1", first.name), ..first });
        }
        self
    }

    /// Says what the comparison cannot cover.
    fn omissions(&self) -> Vec<String> {
        let Conversation { name, messages, .. } = self;
        let mut lines = Vec::from_iter(self.stray_bytes.clone());
        if self.has_gaps {
            lines.push(format!("{name}: has gaps or undecrypted data, so the comparison is incomplete"));
        }
        if !self.has_room() {
            lines.push(format!(
                "{name}: only the first {} messages fit into the {} MiB available for each input; raise \
                 --max-memory, or select fewer with --api, --topic or --from",
                messages.len(),
                room() >> 20
            ));
        }
        lines
    }
}

/// The memory for one side, in bytes. Each has its own, so that a long one cannot crowd out the other.
fn room() -> usize {
    budget::get().limit(Share::Tables)
}

pub fn run(
    args: &DiffArgs,
    [a, b]: [Conversation; 2],
    decoder: &mut Decoder<'_>,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    let theme = args.theme();
    let noun = if a.is_captured || b.is_captured { "message" } else { "frame" };
    let mut omissions = [a.omissions(), b.omissions()].concat();
    omissions.dedup();
    let sides = [(a.name.as_str(), a.messages.len()), (b.name.as_str(), b.messages.len())];
    let report = Report::new(noun, args.full_values, &theme);
    let mut comparer = Comparer::new(args, decoder, &theme, report, noun);
    comparer.skips_correlation_ids = a.is_captured && b.is_captured;
    let mut partners = pair_conversations(&a.turns, &b.turns);
    // The partners of the others may be among the messages that were not kept.
    partners.aligned.retain(|aligned| match aligned {
        Aligned::Both(..) => true,
        Aligned::OnlyA(_) => b.has_room(),
        Aligned::OnlyB(_) => a.has_room(),
    });
    let mut out = args.output()?;
    if args.form() == DiffForm::Annotated {
        written(write_sides(&mut out, sides, noun, &theme))?;
    }
    written(compare(&mut comparer, &mut out, &partners, [a.messages, b.messages]))?;
    comparer.finish(&mut out, sides, &omissions, account)
}

fn compare(
    comparer: &mut Comparer<'_, '_>,
    out: &mut dyn Write,
    partners: &Partners,
    [mut a, mut b]: [Vec<Compared>; 2],
) -> io::Result<()> {
    for Move { earlier, later } in &partners.moves {
        let [first, second] = [earlier.0, later.0].map(|index| comparer.title(&mut a[index]));
        let words = format!("another order: {first} comes before {second} in a, and after it in b");
        comparer.moved(out, [&mut a[earlier.0], &mut b[earlier.1]], words)?;
    }
    let [mut a, mut b] = [a, b].map(|messages| Vec::from_iter(messages.into_iter().map(Some)));
    for aligned in &partners.aligned {
        let messages = match *aligned {
            Aligned::Both(x, y) => (a[x].take(), b[y].take()),
            Aligned::OnlyA(x) => (a[x].take(), None),
            Aligned::OnlyB(y) => (None, b[y].take()),
        };
        match messages {
            (Some(a), Some(b)) => _ = comparer.pair(out, [a, b], None)?,
            (Some(a), None) => comparer.unpaired(out, Which::A, a, None)?,
            (None, Some(b)) => comparer.unpaired(out, Which::B, b, None)?,
            (None, None) => {}
        }
    }
    Ok(())
}
