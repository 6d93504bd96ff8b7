//! Search: for what `--grep` finds, and in the lines of the list or of the tree.

use std::ops::Range;
use std::time::Instant;

use super::opened::{Opened, contains};
use super::state::{Explorer, Pane};

/// A search that has not ended.
#[derive(Clone, Debug)]
pub struct Search {
    /// Whether it goes to later messages.
    is_forward: bool,
    /// Whether it searches the lines of the tree instead of those of the list.
    in_fields: bool,
    /// The place in the list of the next message to search.
    next: usize,
    /// The number of messages that are left.
    left: usize,
    /// The number of messages that were too large to search in full, or unreadable.
    partial: usize,
}

impl Search {
    /// The number of messages that are left.
    pub fn left(&self) -> usize {
        self.left
    }

    /// What the search has missed, after a prefix; empty if nothing.
    fn caveat(&self, prefix: &str) -> String {
        match self.partial {
            0 => String::new(),
            partial => format!("{prefix}large messages were searched only in part: {partial}"),
        }
    }
}

impl Explorer {
    /// Searches for the text that was searched last, from the selected line on.
    pub fn search(&mut self, is_forward: bool) {
        if self.searched.is_empty() {
            self.status = "no search text; enter one with /".to_owned();
            return;
        }
        let in_fields = self.focus != Pane::List;
        self.open();
        if in_fields && let Some(opened) = &self.opened {
            let selected = opened.node().unwrap_or(0);
            let nodes = if is_forward { selected + 1..opened.owned.tree.nodes.len() } else { 0..selected };
            if let Some(found) = self.find(opened, nodes, is_forward, true) {
                return self.select_node(found);
            }
        }
        let len = self.list.len().0;
        let next = step(self.list.selected, is_forward, len);
        // The selected message comes last, since the lines before the selected one have not been searched.
        self.search = Some(Search { is_forward, in_fields, next, left: len, partial: 0 });
    }

    /// Continues the search until `end`.
    pub fn continue_search(&mut self, end: Instant) {
        while let Some(mut search) = self.search.take() {
            if search.left == 0 {
                self.status = format!("not found: {}", kdissect::support::escape::quoted(&self.searched))
                    + &search.caveat(", but ");
                return;
            }
            let place = search.next;
            search.left -= 1;
            search.next = step(place, search.is_forward, self.list.len().0);
            if !search.in_fields {
                let row = self.list.row(place);
                let texts: Vec<&str> = row.cells.iter().chain([&row.details]).map(String::as_str).collect();
                if contains(&texts, &self.searched) {
                    self.list.selected = place;
                    return;
                }
            }
            if self.search_fields(place, &mut search) {
                self.status = search.caveat("");
                return;
            }
            self.search = Some(search);
            if Instant::now() >= end {
                return;
            }
        }
    }

    /// The nearest node in a range that `--grep` would find or, with `in_lines`, whose line has the text.
    fn find(&self, opened: &Opened, nodes: Range<usize>, is_forward: bool, in_lines: bool) -> Option<usize> {
        let mut found = Vec::new();
        if let Some(grep) = &self.grep {
            found.extend(opened.grep(grep, nodes.clone(), !is_forward));
        }
        if in_lines {
            found.extend(self.opener.find(opened, &self.searched, nodes, !is_forward));
        }
        if is_forward { found.into_iter().min() } else { found.into_iter().max() }
    }

    /// Searches the fields of the message at a place of the list. Selects the field if there is one.
    fn search_fields(&mut self, place: usize, search: &mut Search) -> bool {
        let Some(index) = self.list.index_at(place) else { return false };
        let tree = std::mem::take(&mut self.spare);
        let Ok(mut opened) = self.opener.open(&self.shared, index, tree) else {
            search.partial += 1;
            return false;
        };
        let nodes = 0..opened.owned.tree.nodes.len();
        let Some(found) = self.find(&opened, nodes, search.is_forward, search.in_fields) else {
            search.partial += usize::from(opened.is_searched_in_part());
            self.spare = opened.owned.tree;
            return false;
        };
        self.list.selected = place;
        self.opener.prepare(&mut opened);
        (self.opened, self.unreadable) = (Some(opened), None);
        self.select_node(found);
        true
    }
}

/// The next place of a list of `len`, or the previous one. After the last comes the first.
fn step(place: usize, is_forward: bool, len: usize) -> usize {
    match is_forward {
        true if place + 1 < len => place + 1,
        true => 0,
        false => place.checked_sub(1).unwrap_or(len.saturating_sub(1)),
    }
}
