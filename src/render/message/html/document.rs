//! The document around the messages: its head, the viewer, and the notice about what is incomplete.

use std::io::{self, Write};
use std::sync::{Mutex, PoisonError};

use maud::{DOCTYPE, Markup, PreEscaped, html};

use super::data::write_data;
use super::entry::ListedMessage;
use super::escape::Escaped;
use super::pack::Pack;
use super::words::Words;
use super::{class, without_options};
use crate::render::message::page::write_message;
use crate::render::message::region::Region;
use crate::render::message::tree::Piece;
use crate::render::{Docs, Options, Theme, View};
use crate::support::budget::{Budget, Incomplete, Share};
use crate::support::escape::write_json;

/// The colors, fonts and columns that all HTML files share.
pub const SHARED_STYLE: &str = include_str!("shared.css");
/// The style of the viewer.
pub const VIEWER_STYLE: &str = include_str!("viewer.css");
/// The scripts for the panes of a message, in the order in which they use each other.
pub const PANES_SCRIPT: &str = concat!(
    include_str!("viewer/elements.js"),
    include_str!("viewer/history.js"),
    include_str!("viewer/message.js"),
    include_str!("viewer/grid.js"),
    include_str!("viewer/tree.js"),
    include_str!("viewer/panel.js"),
    include_str!("viewer/panes.js"),
);
/// The viewer: the panes, and a list of messages to open in them.
const SCRIPTS: [&str; 7] = [
    PANES_SCRIPT,
    include_str!("viewer/entries.js"),
    include_str!("viewer/order.js"),
    include_str!("viewer/list.js"),
    include_str!("viewer/address.js"),
    include_str!("viewer/opened.js"),
    include_str!("viewer/main.js"),
];

/// The maximum number of bytes of text for browsers without JavaScript. The text says where it ends.
const PLAIN_TEXT: usize = 128 << 10;
/// The bytes of explanations that the first messages share, and those of each later one with an error. They add
/// nothing to the values, and the viewer names the command that explains a field without one.
const EXPLAINED: usize = 4 << 20;
const EXPLAINED_EACH: usize = 8 << 10;
/// Larger messages have no text for browsers without JavaScript.
const PLAIN_NODES: usize = 5000;

/// What the head of a file says about it.
pub struct Head<'h> {
    /// The title.
    pub title: &'h str,
    /// The description for search engines.
    pub description: &'h str,
}

/// The first elements in the head of every page.
pub fn shared_meta() -> Markup {
    html! {
        meta charset="utf-8";
        meta name="viewport" content="width=device-width, initial-scale=1";
        meta name="color-scheme" content="light dark";
    }
}

impl Head<'_> {
    /// A whole file that needs no network. `style` follows the shared style sheet, and `body` is the body element.
    pub fn page(&self, style: &str, body: &Markup) -> Markup {
        html! {
            (DOCTYPE) "\n"
            html lang="en" {
                head {
                    (shared_meta())
                    meta http-equiv="Content-Security-Policy"
                        content="default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'";
                    meta name="description" content=(Escaped(self.description));
                    title { (Escaped(self.title)) }
                    style { "\n" (PreEscaped(SHARED_STYLE)) (PreEscaped(style)) }
                }
                "\n" (body) "\n"
            }
            "\n"
        }
    }
}

/// The legend of regions.
pub fn legend() -> Markup {
    html! {
        ul.legend aria-label="regions of a frame" {
            @for region in Region::ALL { li.(class(region)) { (region.name()) } "\n" }
        }
    }
}

/// The notice about limits that were reached; empty if there is none.
pub fn incomplete(parts: &[Incomplete]) -> Markup {
    html! { @for part in parts { p.incomplete role="alert" { (part.to_string()) } } }
}

/// Writes the script of the viewer.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_viewer(out: &mut dyn Write) -> io::Result<()> {
    SCRIPTS.iter().try_for_each(|script| out.write_all(script.as_bytes()))
}

/// A file that is being written message by message.
#[derive(Default, Debug)]
pub struct Document {
    state: Mutex<State>,
    /// Whether the site shows it, where no option can be given.
    is_in_site: bool,
}

#[derive(Default, Debug)]
struct State {
    words: Words,
    pack: Pack,
    budget: Budget,
    /// The markup after the messages. `None` if they are part of another file, and must be written at once.
    end: Option<String>,
    /// The number of the last message.
    last_number: u64,
    /// The number of bytes of text for browsers without JavaScript.
    plain: usize,
    /// The number of bytes of explanations.
    explained: usize,
}

impl Document {
    /// A file that the site shows. It gives no advice about options.
    pub(crate) fn in_site() -> Document {
        Document { is_in_site: true, ..Document::default() }
    }

    /// Writes everything before the first message.
    ///
    /// # Errors
    /// If `out` cannot be written to. This applies to all methods below.
    pub fn begin(
        &self,
        out: &mut dyn Write,
        title: &str,
        is_annotated: bool,
        budget: &Budget,
    ) -> io::Result<()> {
        let head =
            Head { title: &format!("{title} - kdissect"), description: "Kafka messages, byte by byte" };
        let body = html! {
            body.viewer data-annotated[is_annotated] data-in-site[self.is_in_site] {
                header { h1 { (Escaped(title)) } (legend()) }
                // The script comes after all messages, and removes this.
                p.loading role="status" { "Loading the messages\u{2026}" }
                main { "\n" }
                script { (PreEscaped("\n\"use strict\";\n")) (PreEscaped(SCRIPTS.concat())) } "\n"
            }
        };
        let mut page = head.page(VIEWER_STYLE, &body).0;
        let end = page.find("</main>").map(|at| page.split_off(at));
        *self.state() = State { end, budget: budget.clone(), ..State::default() };
        out.write_all(page.as_bytes())
    }

    /// Writes a message, or a piece of a log file.
    pub fn message(
        &self,
        out: &mut dyn Write,
        mut entry: ListedMessage,
        view: View<'_>,
        options: &Options,
        piece: Option<Piece>,
    ) -> io::Result<()> {
        let state = &mut *self.state();
        if state.is_full() {
            return Ok(());
        }
        if view.tree.has_next_section() {
            state.budget.report_limit("the page omits some fields of a large message", "--max-nodes");
        }
        if entry.leftover {
            entry.number = state.last_number;
        } else if entry.number == 0 {
            entry.number = entry.number_in_input.unwrap_or(0).max(state.last_number + 1);
        }
        state.last_number = entry.number;
        entry.add_diagnosis(view, self.is_in_site)?;
        entry.notes = Vec::from_iter(entry.notes.iter().map(|note| self.for_reader(note)));
        let least = if entry.error { EXPLAINED_EACH } else { 0 };
        let (mut explanations, left) = (Vec::new(), EXPLAINED.saturating_sub(state.explained).max(least));
        write_data(
            &mut state.pack.data(out),
            view,
            options,
            piece,
            &mut state.words,
            &mut explanations,
            left,
        )?;
        state.explained += explanations.len();
        state.add(out, &entry, &explanations)?;
        if state.plain >= PLAIN_TEXT {
            return Ok(());
        }
        let mut text = Vec::new();
        for line in [&entry.title].into_iter().chain(&entry.notes) {
            writeln!(text, "{line}")?;
        }
        if view.tree.nodes.len() > PLAIN_NODES {
            writeln!(text, "This message is only shown with JavaScript.")?;
        } else if piece.is_none() {
            text.clear();
            entry.notes.iter().try_for_each(|note| writeln!(text, "{note}"))?;
            entry.diagnosis.lines().try_for_each(|line| writeln!(text, "{line}"))?;
            let options = Options { docs: Docs::Full, ..*options };
            write_message(&mut text, view, &options, &Theme::plain())?;
        }
        write_plain(out, &text, state)
    }

    /// Writes text between messages.
    pub fn note(&self, out: &mut dyn Write, text: &str) -> io::Result<()> {
        let mut state = self.state();
        if state.is_full() {
            return Ok(());
        }
        let text = self.for_reader(text);
        state.add(out, &serde_json::json!({ "remark": text.trim_end() }), b"")?;
        if state.plain < PLAIN_TEXT { write_plain(out, text.as_bytes(), &mut state) } else { Ok(()) }
    }

    /// Writes everything after the last message.
    pub fn finish(&self, out: &mut dyn Write) -> io::Result<()> {
        let mut state = self.state();
        state.pack.end(out)?;
        let notice = self.for_reader(&incomplete(&state.budget.incomplete()).0);
        write!(out, "{notice}{}", state.end.take().unwrap_or_default())
    }

    fn for_reader(&self, text: &str) -> String {
        if self.is_in_site { without_options(text) } else { text.to_owned() }
    }

    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Whether the page has no room for another entry, which is reported. A browser needs several times the size
    /// of the file.
    fn is_full(&self) -> bool {
        let is_full = self.pack.written > self.budget.limit(Share::Buffers);
        if is_full {
            self.budget.report("the page omits the later messages; select fewer, or allow a larger page");
        }
        is_full
    }

    /// Ends an entry whose data has been written.
    fn add(
        &mut self,
        out: &mut dyn Write,
        row: &impl serde::Serialize,
        explanations: &[u8],
    ) -> io::Result<()> {
        self.pack.data(out).write_all(&[b"\n", explanations, b"\n"].concat())?;
        let mut json = Vec::new();
        write_json(&mut json, row)?;
        self.pack.add(out, &json, &self.words.take_new())?;
        if self.end.is_none() { self.pack.end(out) } else { Ok(()) }
    }
}

/// Writes text that is only shown without JavaScript.
fn write_plain(out: &mut dyn Write, text: &[u8], state: &mut State) -> io::Result<()> {
    state.plain += text.len();
    let plain = html! {
        noscript { pre {
            (Escaped(&String::from_utf8_lossy(text)))
            @if state.plain >= PLAIN_TEXT { "\nFurther messages are only shown with JavaScript." }
        } }
    };
    writeln!(out, "{}", plain.0)
}
