//! Interprets any bytes as frames, like the program does. The leaves must tile every frame. The tree must be
//! the same in plain text, where similar elements are written with a template, and in color, where each is
//! written individually.

use std::cell::RefCell;

use kdissect::input::conversation::{Conversation, Wanted};
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::tree::Tree;
use kdissect::render::message::json::write_json;
use kdissect::render::message::outline::Outline;
use kdissect::render::message::page::write_message;
use kdissect::render::message::tree::write_tree;
use kdissect::render::{Options, Theme, View};

use super::{CATALOGUE, decoder, output};

thread_local! {
    /// Keeps the compiled layouts.
    pub static DECODER: RefCell<Decoder<'static>> = RefCell::new(decoder());
}

fn without_colors(text: &str) -> String {
    let mut pieces = text.split("\x1b[");
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |text, piece| text + piece.split_once('m').unwrap().1)
}

pub fn check(input: &[u8]) {
    DECODER.with_borrow_mut(|decoder| {
        // The first byte selects how the others are interpreted.
        let Some((first, mut rest)) = input.split_first() else { return };
        let wanted = [Wanted::Any, Wanted::Requests, Wanted::Responses(None)][usize::from(first % 3)];
        let mut conversation = Conversation::new(wanted);
        let mut tree = Tree::new();
        while !rest.is_empty() {
            let (frame, after) = conversation.split(rest);
            rest = after;
            let (heading, _) = conversation.decode(decoder, frame, &mut tree);
            tree.check_tiling(frame.bytes.len()).unwrap();
            let view = View::new(&tree, frame, &heading, &CATALOGUE);
            all_views(view);
            let tree = |theme: &Theme| {
                let mut text = Vec::new();
                write_tree(&mut text, view, &Options::default(), theme).unwrap();
                String::from_utf8(text).unwrap()
            };
            assert_eq!(tree(&Theme::plain()), without_colors(&tree(&Theme::colored())));
        }
    });
}

/// Returns the output of all views of a message, without colors.
pub fn all_views(view: View<'_>) -> Vec<u8> {
    let mut text = Vec::new();
    write_message(&mut text, view, &Options { all_rows: true, ..Options::default() }, &Theme::plain())
        .unwrap();
    let outline = Outline { selection: "body,key,value,partition=0".parse().unwrap(), max_lines: 100 };
    outline.write(&mut text, view, None, &Options::default(), &Theme::plain()).unwrap();
    write_json(&mut text, view, &[]).unwrap();
    malformed_texts(view.tree).iter().for_each(|diagnostic| text.extend(diagnostic.as_bytes()));
    output::check(&text);
    text
}
