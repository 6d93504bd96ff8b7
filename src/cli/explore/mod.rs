//! `kdissect explore`: messages in a full-screen terminal view.
//!
//! A thread [reads](read) the inputs and fills the [index]. The [state] has the selected message, which is
//! decoded when it is shown ([opened]). [Drawing](draw) does not change it, apart from the size of the panes.

mod bytes;
mod copy;
mod details;
mod draw;
mod entry;
mod filtering;
mod index;
mod list;
mod matching;
mod mouse;
mod movement;
mod opened;
mod prompt;
mod read;
mod screen;
mod search;
mod sorting;
mod spool;
mod state;
#[cfg(test)]
mod tests;

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use ratatui::crossterm::event::{self, Event, KeyEventKind, MouseEventKind};

use self::draw::palette::Palette;
use self::filtering::FilterText;
use self::index::Shared;
use self::list::List;
use self::opened::Opener;
use self::screen::Screen;
use self::state::Explorer;
use super::exit::{Error, Outcome};
use crate::cli::arguments::given::GivenOption;
use crate::cli::inputs::capture_reader::NODES;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::render::Theme;
use kdissect::render::capture::clock::TimeForm;

pub use self::read::InputOptions;

/// Options for what is shown.
pub struct Options {
    /// The filter for the list.
    pub filter: Filter,
    /// The maximum number of messages in the list.
    pub first: Option<u64>,
    /// The options that the filter comes from.
    pub given: Vec<GivenOption>,
    /// The format of times.
    pub time: TimeForm,
    /// Whether to show secrets.
    pub show_secrets: bool,
    /// The colors.
    pub theme: Theme,
}

/// The time for filters and searches between two keys.
const STEP: Duration = Duration::from_millis(30);
/// The time between two looks at further messages and signals.
const PAUSE: Duration = Duration::from_millis(200);
/// The shortest wait for a key. With `use-dev-tty`, crossterm does not read the terminal at all if the timeout has
/// passed before it looks, as one of zero always has.
const GLANCE: Duration = Duration::from_millis(1);
/// The time to wait for the first message, and then for the second, before the screen is shown without it.
const PATIENCE: Duration = Duration::from_secs(1);

/// Shows the messages of the inputs until the user ends the program.
///
/// # Errors
/// If an input cannot be read or has no messages, or there is no terminal.
pub fn explore(
    inputs: InputOptions,
    options: Options,
    catalogue: &'static Catalogue,
) -> Result<Outcome, Error> {
    let shared = Shared::new();
    let filled = shared.clone();
    let reader = thread::spawn(move || {
        let result = read::read(&inputs, catalogue, &filled);
        filled.lock().is_complete = true;
        result
    });
    let mut begin = Instant::now();
    let mut messages = 0;
    // The first message may be the only one, which decides where the focus starts.
    while !reader.is_finished() {
        let index = shared.lock();
        if index.len() > messages {
            messages = index.len();
            begin = Instant::now();
        }
        if messages > 1 || (index.is_opened || messages == 1) && begin.elapsed() > PATIENCE {
            break;
        }
        drop(index);
        thread::sleep(Duration::from_millis(1));
    }
    let mut reader = Some(reader);
    note_end(&mut reader, &shared);
    let index = shared.lock();
    if index.is_complete && index.len() == 0 {
        return Err(Error(match index.notes.is_empty() {
            true => "no messages in the input".to_owned(),
            false => index.notes.join("\n"),
        }));
    }
    drop(index);
    let mut decoder = Decoder::new(catalogue);
    (decoder.limits.nodes, decoder.limits.rules) = (NODES, true);
    decoder.limits.decompressed = super::budget::decompressed();
    decoder.limits.shows_secrets = options.show_secrets;
    let opener = Opener::new(decoder, options.show_secrets);
    let mut list = List::new(shared.clone(), catalogue, options.time);
    list.set_filter(options.filter, options.first, FilterText::of_options(&options.given));
    let mut explorer = Explorer::new(shared.clone(), catalogue, list, opener);
    let palette = Palette::new(&options.theme);
    let mut screen = Screen::open()?;
    let result = run(&mut explorer, &mut screen, palette, || note_end(&mut reader, &shared));
    let has_failed = screen.is_ended();
    drop(screen);
    match result {
        Err(error) if !has_failed => Err(Error(format!("terminal: {error}"))),
        _ if has_failed => Ok(Outcome::Refused),
        _ => Ok(Outcome::Fine),
    }
}

/// Adds the error that ended the reader to the notes.
fn note_end(reader: &mut Option<thread::JoinHandle<Result<(), Error>>>, shared: &Shared) {
    if let Some(ended) = reader.take_if(|reader| reader.is_finished())
        && let Ok(Err(Error(reason))) = ended.join()
    {
        shared.lock().notes.push(reason);
    }
}

/// Draws the screen and processes keys.
fn run(
    explorer: &mut Explorer,
    screen: &mut Screen,
    palette: Palette,
    mut look_after: impl FnMut(),
) -> io::Result<()> {
    let (mut drawn, mut has_events) = (None, true);
    while !explorer.is_over && !screen.is_ended() {
        look_after();
        let is_idle = explorer.work(Instant::now() + STEP);
        let found = explorer.shared.lock().progress();
        // The result of work that took several steps is drawn too.
        if std::mem::replace(&mut has_events, !is_idle) || !is_idle || drawn != Some(found) {
            screen.draw(|frame| draw::draw(frame, explorer, palette))?;
            drawn = Some(found);
        }
        if let Some(text) = explorer.clipboard.take() {
            screen.copy(&text)?;
        }
        let mut wait = if is_idle { PAUSE } else { GLANCE };
        // Keys that have been pressed meanwhile are processed together.
        while !explorer.is_over && event::poll(wait)? {
            match event::read()? {
                Event::Key(key) if key.kind != KeyEventKind::Release => explorer.key(key),
                Event::Mouse(mouse) if mouse.kind == MouseEventKind::Moved => {
                    wait = GLANCE;
                    continue;
                }
                Event::Mouse(mouse) => explorer.mouse(mouse),
                _ => {}
            }
            (has_events, wait) = (true, GLANCE);
        }
    }
    Ok(())
}
