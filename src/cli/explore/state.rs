//! The state of the explorer, and how keys change it. Nothing here reads keys or draws.

use std::time::Instant;

use super::index::Shared;
use super::list::List;
use super::movement::{Movement, moved};
use super::opened::{Opened, Opener};
use super::prompt::{Entered, Prompt, Purpose};
use super::search::Search;
use super::sorting::SortKey;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Tree;
use ratatui::crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use ratatui::layout::Rect;

/// A part of the screen that can have the focus.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pane {
    /// The list of messages.
    List,
    /// The fields of the selected message.
    Tree,
    /// Its bytes.
    Bytes,
    /// The details of the selected field.
    Details,
}

/// All panes, in the order of the tab key.
pub const PANES: [Pane; 4] = [Pane::List, Pane::Tree, Pane::Bytes, Pane::Details];

/// What keys refer to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Mode {
    /// The pane with the focus.
    Browse,
    /// A text that is being entered.
    Prompt(Prompt),
    /// The list of keys, which any key closes.
    Help,
    /// The notes about the inputs, which any key closes.
    Notes,
}

/// The visible part of a pane. It is set when the pane is drawn.
#[derive(Clone, Copy, Default, Debug)]
pub struct Visible {
    /// The first line.
    pub top: usize,
    /// The number of lines.
    pub height: usize,
    /// Its place on the screen, inside the border.
    pub area: Rect,
}

/// The state.
pub struct Explorer {
    pub(super) shared: Shared,
    pub(super) catalogue: &'static Catalogue,
    /// The messages.
    pub list: List,
    pub(super) opener: Opener,
    /// The selected message.
    pub opened: Option<Opened>,
    /// The index of a message that cannot be read, and why.
    pub unreadable: Option<(usize, String)>,
    /// A tree whose memory is reused.
    pub(super) spare: Tree,
    /// The pane that keys refer to.
    pub focus: Pane,
    /// The current mode.
    pub mode: Mode,
    /// The result of the last key.
    pub status: String,
    /// The text that was searched last, in lower case.
    pub(super) searched: String,
    /// The same text as `--grep` finds it in values.
    pub(super) grep: Option<kdissect::query::expression::Search>,
    /// The search, until it ends.
    pub search: Option<Search>,
    /// The last text of a filter, if it had a mistake.
    pub(super) rejected_filter: Option<String>,
    /// The selected byte, if it was selected in the bytes pane.
    pub byte: Option<u32>,
    /// The number of bytes in a row.
    pub columns: u32,
    /// The visible part of each pane.
    pub visible: [Visible; 4],
    /// Text for the clipboard.
    pub clipboard: Option<String>,
    /// Whether the user has ended the program.
    pub is_over: bool,
}

impl Explorer {
    /// Creates the state for an index. The focus is on the list, unless there is only one message to choose from.
    pub fn new(shared: Shared, catalogue: &'static Catalogue, list: List, opener: Opener) -> Explorer {
        let is_single = {
            let index = shared.lock();
            index.is_complete && index.len() == 1
        };
        Explorer {
            shared,
            catalogue,
            list,
            opener,
            opened: None,
            unreadable: None,
            spare: Tree::new(),
            focus: if is_single { Pane::Tree } else { Pane::List },
            mode: Mode::Browse,
            status: String::new(),
            searched: String::new(),
            grep: None,
            search: None,
            rejected_filter: None,
            byte: None,
            columns: 16,
            visible: [Visible::default(); 4],
            clipboard: None,
            is_over: false,
        }
    }

    /// Does what takes time until `end`: filters, sorts, searches and decodes the selected message. Returns whether
    /// all is done.
    pub fn work(&mut self, end: Instant) -> bool {
        let is_filtered = self.list.update(end);
        if is_filtered {
            if let Some(note) = self.list.take_topic_note() {
                self.status = note;
            }
            self.continue_search(end);
        }
        if self.list.is_too_long_to_sort() {
            self.list.sort_by(None);
            self.status = "too many messages to sort; use a filter, or raise --max-memory".to_owned();
        }
        // A search goes by places, which sorting would change.
        if self.search.is_none() {
            self.list.continue_sorting(end);
        }
        self.open();
        is_filtered && self.search.is_none() && !self.list.is_sorting()
    }

    /// Decodes the selected message, unless that has been done.
    pub fn open(&mut self) {
        let index = self.list.index_at(self.list.selected);
        let known = self.opened.as_ref().map(|opened| opened.index);
        if known.or(self.unreadable.as_ref().map(|unreadable| unreadable.0)) == index {
            return;
        }
        if let Some(opened) = self.opened.take() {
            self.spare = opened.owned.tree;
        }
        (self.unreadable, self.byte) = (None, None);
        let Some(index) = index else { return };
        match self.opener.open(&self.shared, index, std::mem::take(&mut self.spare)) {
            Ok(mut opened) => {
                self.opener.prepare(&mut opened);
                let error = opened.first_error();
                if let Some(node) = error.or_else(|| opened.body()) {
                    opened.select(node);
                }
                // The lines before an error say what it is about.
                self.visible[Pane::Tree as usize].top =
                    opened.selected.saturating_sub(error.map_or(0, |_| 3));
                self.visible[Pane::Details as usize].top = 0;
                self.opened = Some(opened);
            }
            Err(error) => self.unreadable = Some((index, error.to_string())),
        }
    }

    /// Processes a key.
    pub fn key(&mut self, mut key: KeyEvent) {
        // Windows reports AltGr as Ctrl and Alt, together with the character that it produced.
        let alt_gr = KeyModifiers::CONTROL | KeyModifiers::ALT;
        if key.modifiers.contains(alt_gr) {
            key.modifiers.remove(alt_gr);
        }
        if key.code == KeyCode::Char('c') && key.modifiers.contains(KeyModifiers::CONTROL) {
            self.is_over = true;
            return;
        }
        self.status.clear();
        match &mut self.mode {
            Mode::Browse => self.browse(key),
            Mode::Help | Mode::Notes => self.mode = Mode::Browse,
            Mode::Prompt(prompt) => match prompt.key(key) {
                Entered::Partly => {}
                Entered::Cancelled => self.mode = Mode::Browse,
                Entered::Whole => {
                    let Prompt { purpose, text, .. } = prompt.clone();
                    self.mode = Mode::Browse;
                    self.entered(purpose, text);
                }
            },
        }
    }

    fn entered(&mut self, purpose: Purpose, text: String) {
        match purpose {
            Purpose::Search if text.is_empty() => self.search(true),
            Purpose::Search => {
                self.searched = text.to_lowercase();
                self.grep = kdissect::query::expression::Search::of_text(&text);
                self.search(true);
            }
            Purpose::Filter => self.apply_filter(&text),
        }
    }

    fn browse(&mut self, key: KeyEvent) {
        // These keys are about the whole list.
        self.list.has_selection |= !matches!(key.code, KeyCode::Char('s' | 'f' | 'e' | 'i' | '?'));
        if let Some(movement) = Movement::of(key) {
            return self.go(movement);
        }
        match key.code {
            KeyCode::Char('q') => self.is_over = true,
            KeyCode::Char('?') | KeyCode::F(1) => self.mode = Mode::Help,
            KeyCode::Char('i') => self.mode = Mode::Notes,
            KeyCode::Char('/') => self.prompt(Purpose::Search, String::new()),
            KeyCode::Char('f') => self.edit_filter(),
            KeyCode::Char('=') => self.filter_by_field(),
            KeyCode::Char('c') => self.filter_by_connection(),
            KeyCode::Char('e') => self.toggle_filter("--errors"),
            KeyCode::Char('s') => self.sort_by_next_column(),
            KeyCode::Char('n') => self.search(true),
            KeyCode::Char('N') => self.search(false),
            KeyCode::Char('r') => self.jump(),
            KeyCode::Char('y') => self.copy_path(),
            KeyCode::Char('Y') => self.copy_bytes(),
            KeyCode::Char(']') => {
                self.list.selected = self.place(self.list.selected, Movement::Down, Pane::List)
            }
            KeyCode::Char('[') => {
                self.list.selected = self.place(self.list.selected, Movement::Up, Pane::List)
            }
            KeyCode::Tab => self.focus = self.pane(1),
            KeyCode::BackTab => self.focus = self.pane(PANES.len() - 1),
            KeyCode::Esc if self.search.take().is_some() => self.status = "search stopped".to_owned(),
            KeyCode::Esc if self.list.is_filtering() => {
                self.list.remove_filter();
                self.status = "filter stopped".to_owned();
            }
            KeyCode::Esc => self.focus = Pane::List,
            KeyCode::Enter if self.focus == Pane::List => self.focus = Pane::Tree,
            KeyCode::Enter | KeyCode::Char(' ') => self.change_tree(Opened::toggle),
            KeyCode::Char('*') => self.change_tree(Opened::toggle_all),
            KeyCode::Left | KeyCode::Char('h') if self.focus == Pane::Bytes => self.go_to_byte(-1),
            KeyCode::Right | KeyCode::Char('l') if self.focus == Pane::Bytes => self.go_to_byte(1),
            KeyCode::Left | KeyCode::Char('h') => self.change_tree(Opened::fold),
            KeyCode::Right | KeyCode::Char('l') => self.change_tree(Opened::unfold),
            _ => {}
        }
    }

    pub(super) fn prompt(&mut self, purpose: Purpose, text: String) {
        self.mode = Mode::Prompt(Prompt { purpose, cursor: text.len(), text });
    }

    /// Goes through the columns that the input has values for, and then back to the order of the input.
    fn sort_by_next_column(&mut self) {
        let index = self.shared.lock();
        let has_times = index.first_time.is_some();
        let key = match self.list.sort_key() {
            None if has_times && index.has_connections => Some(SortKey::Latency),
            None | Some(SortKey::Latency) => Some(SortKey::Size),
            Some(SortKey::Size) if has_times => Some(SortKey::Time),
            Some(SortKey::Size | SortKey::Time) => None,
        };
        drop(index);
        self.search = None;
        self.focus = Pane::List;
        self.list.sort_by(key);
        self.status = match key {
            Some(key) if !self.list.has_selection => format!("sorted by {}", key.name()),
            Some(key) => format!("sorted by {}; Home goes to the {} message", key.name(), key.top()),
            None => "in the order of the input".to_owned(),
        };
    }

    /// The pane that is `steps` after the one with the focus.
    fn pane(&self, steps: usize) -> Pane {
        PANES[(self.focus as usize + steps) % PANES.len()]
    }

    pub(super) fn change_tree(&mut self, change: impl FnOnce(&mut Opened)) {
        self.open();
        if let Some(opened) = &mut self.opened {
            change(opened);
            self.byte = None;
        }
    }

    /// Selects a field of the selected message.
    pub(super) fn select_node(&mut self, node: usize) {
        self.change_tree(|opened| opened.select(node));
    }

    /// The place after a movement in a pane.
    fn place(&self, place: usize, movement: Movement, pane: Pane) -> usize {
        let len = match pane {
            Pane::List => self.list.len().0,
            _ => self.opened.as_ref().map_or(0, |opened| opened.nodes.len()),
        };
        moved(place, len, movement, self.visible[pane as usize].height)
    }

    pub(super) fn go(&mut self, movement: Movement) {
        match self.focus {
            Pane::List => {
                // Messages between the two are not decoded.
                self.list.selected = self.place(self.list.selected, movement, Pane::List);
            }
            Pane::Tree => {
                self.open();
                let selected = self.opened.as_ref().map_or(0, |opened| opened.selected);
                let place = self.place(selected, movement, Pane::Tree);
                self.change_tree(|opened| opened.selected = place);
            }
            Pane::Bytes => {
                let (columns, height) = (i64::from(self.columns), self.visible[Pane::Bytes as usize].height);
                self.go_to_byte(match movement {
                    Movement::Up => -columns,
                    Movement::Down => columns,
                    Movement::PageUp => -columns * height as i64,
                    Movement::PageDown => columns * height as i64,
                    Movement::Home => i64::MIN,
                    Movement::End => i64::MAX,
                });
            }
            Pane::Details => {
                let visible = &mut self.visible[Pane::Details as usize];
                // Drawing limits it to the last line.
                visible.top = moved(visible.top, usize::from(u16::MAX), movement, visible.height);
            }
        }
    }

    /// Selects the byte at a distance from the selected one, and the field that it belongs to.
    pub(super) fn go_to_byte(&mut self, distance: i64) {
        self.open();
        let Some(opened) = &mut self.opened else { return };
        let from = self.byte.unwrap_or(opened.selected_range().start);
        let space = opened.space(from);
        let last = space.bytes.len().saturating_sub(1) as i64;
        let place = i64::from(from - space.start).saturating_add(distance).clamp(0, last);
        let byte = space.start + place as u32;
        if let Some(node) = opened.node_at(byte) {
            opened.select(node);
        }
        self.byte = Some(byte);
    }

    /// Goes from a request to its response, or back.
    fn jump(&mut self) {
        let Some(index) = self.list.index_at(self.list.selected) else { return };
        let other = self.shared.lock().other(index);
        let Some(other) = other else {
            self.status = "this message has no matching request or response".to_owned();
            return;
        };
        if !self.list.select(other) {
            self.status = "the filter has not reached that message yet".to_owned();
        } else if self.list.has_guest() {
            self.status = "this message does not match the filter; r goes back".to_owned();
        }
    }
}
