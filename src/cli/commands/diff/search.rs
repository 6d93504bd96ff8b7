//! Finds the message of a capture that is most like a frame.

use std::io;

use super::captures::{Copier, side};
use super::message::Compared;
use super::sides::Reading;
use crate::cli::account::RunAccount;
use crate::cli::exit::Error;
use crate::cli::inputs::capture_reader::read;
use crate::cli::terminal::streams::written;
use kdissect::capture::{self, CaptureNote, NeededNames, Needs, TopicNames};
use kdissect::inspect::diff::{Side, Similarity, ValueCounts};
use kdissect::protocol::schema::Direction;
use kdissect::{CaptureInput, Note, Sink};

/// Returns the most similar message of the frame's API and direction, on one connection or on any.
pub fn most_similar(
    Reading { args, decoder, account }: Reading<'_>,
    frame: &Compared,
    capture: CaptureInput,
    connection: Option<u64>,
) -> Result<Compared, Error> {
    let (name, catalogue) = (capture.name.clone(), decoder.catalogue());
    let mut search = Search {
        frame: frame.side(),
        values: ValueCounts::of(frame.side(), &args.ignore),
        connection,
        copier: Copier::new(&name, catalogue),
        candidates: 0,
        best: None,
        account,
    };
    written(
        read(args.reader(catalogue, &args.filter(catalogue)?, account)?, vec![capture], &mut search, account)
            .1,
    )?;
    let direction = frame.owned.heading.direction;
    let Some(api) = frame.owned.heading.api_key else {
        return Err(Error(format!("{}: the type of a message must be known to compare it", frame.name)));
    };
    let kind = format!("{} {}", catalogue.api_name(api), direction.word());
    let Some((_, best)) = search.best else {
        let advice = match direction {
            Direction::Request => "",
            Direction::Response => {
                "; if that is not its API, specify it with --response --api NAME --api-version N"
            }
        };
        return Err(Error(format!("{name}: has no {kind} to compare {} with{advice}", frame.name)));
    };
    let note = match search.candidates {
        1 => format!("the only {kind}"),
        all => format!("the most similar of {all} {kind}s (see --message)"),
    };
    Ok(Compared { note: Some(note), ..best })
}

struct Search<'s> {
    frame: Side<'s>,
    values: ValueCounts,
    connection: Option<u64>,
    copier: Copier<'s>,
    candidates: u64,
    best: Option<(Similarity, Compared)>,
    account: &'s RunAccount,
}

impl Sink for Search<'_> {
    fn message(&mut self, message: &mut capture::Message<'_>, names: &TopicNames) -> io::Result<()> {
        let (own, other) = (self.frame.heading, message.heading);
        if (own.direction, own.api_key) != (other.direction, other.api_key)
            || self.connection.is_some_and(|number| number != message.connection)
        {
            return Ok(());
        }
        self.candidates += 1;
        let score = self.values.similarity(side(message));
        if self.best.as_ref().is_none_or(|(best, _)| score > *best) {
            self.best = Some((score, self.copier.copy(message, names)));
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.account.note(note);
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs { order: true, names: Some(NeededNames::OF_MESSAGES), ..Needs::default() }
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        !matches!(note, CaptureNote::Unanswered { .. })
    }
}
