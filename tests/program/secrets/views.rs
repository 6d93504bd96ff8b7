//! All output about an input, without the option to show secrets.

use std::cell::RefCell;
use std::collections::VecDeque;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kdissect::input::conversation::{Conversation, Reason, Wanted};
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::inspect::diff;
use kdissect::inspect::matching::names::{Alternative, alternatives};
use kdissect::learn::render::worksheet;
use kdissect::learn::worksheet::{Task, Worksheet};
use kdissect::protocol::decode::{Decoder, Frame, Heading};
use kdissect::protocol::layout::{Catalogue, Node};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::{Diagnostic, Tree};
use kdissect::render::MessageView;
use kdissect::render::diff::json::write_diff as write_json_diff;
use kdissect::render::diff::text::{Side, write_diff};
use kdissect::render::message::asciidoc::write_asciidoc;
use kdissect::render::message::json::write_json;
use kdissect::render::message::markdown::write_markdown;
use kdissect::render::message::nodes::write_nodes;
use kdissect::render::message::outline::{Outline, Selection};
use kdissect::render::message::page::write_message;
use kdissect::render::message::svg::write_picture;
use kdissect::render::printer::{AboutFrame, Form, Printer};
use kdissect::render::{Docs, Options, Theme, View};

use crate::common;

/// Everything that the views of a frame depend on.
type Decoded = (Vec<u8>, Heading, Vec<Node>, Vec<Diagnostic>, Vec<Alternative>);

thread_local! {
    /// The last outputs. Most frames are decoded in several ways with the same result, and views are slow.
    static RECENT: RefCell<VecDeque<(Decoded, Vec<u8>)>> = RefCell::default();
}

/// Returns the output of all views of the frames of an input.
pub fn all(catalogue: &Catalogue, decoder: &mut Decoder<'_>, wanted: Wanted, input: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    let mut conversation = Conversation::new(wanted);
    let mut tree = Tree::new();
    let mut rest = input;
    while !rest.is_empty() {
        let (frame, after) = conversation.split(rest);
        frame_views(catalogue, decoder, &mut conversation, frame, &mut tree, &mut out);
        rest = after;
    }
    out
}

/// Returns the output of all views of a frame.
pub fn frame_views(
    catalogue: &Catalogue,
    decoder: &mut Decoder<'_>,
    conversation: &mut Conversation,
    frame: Frame<'_>,
    tree: &mut Tree,
    out: &mut Vec<u8>,
) {
    let (heading, reason) = conversation.decode(decoder, frame, tree);
    let alternatives = match &reason {
        Reason::Fits(candidates) => alternatives(decoder.catalogue(), candidates),
        _ => Vec::new(),
    };
    let decoded = (
        frame.bytes.to_vec(),
        heading.clone(),
        tree.nodes.to_vec(),
        tree.diagnostics.to_vec(),
        alternatives.clone(),
    );
    RECENT.with_borrow_mut(|recent| {
        let known = recent.iter().position(|(other, _)| *other == decoded).and_then(|at| recent.remove(at));
        let entry = known.unwrap_or_else(|| {
            let mut views = Vec::new();
            message(View::new(tree, frame, &heading, catalogue), &alternatives, &mut views);
            (decoded, views)
        });
        out.extend_from_slice(&entry.1);
        recent.push_front(entry);
        recent.truncate(8);
    });
}

/// Returns the output of all views of a message.
pub fn message(view: View<'_>, alternatives: &[Alternative], out: &mut Vec<u8>) {
    let options = Options { docs: Docs::None, full_values: true, all_rows: true, ..Options::default() };
    write_message(out, view, &options, &Theme::plain()).unwrap();
    write_json(&mut *out, view, alternatives).unwrap();
    write_markdown(out, view, &options).unwrap();
    // A message with a secret is refused.
    _ = Printer::new(view.catalogue, Form::Raw, options, Theme::plain()).frame(
        out,
        view,
        &AboutFrame::default(),
    );
    // A page takes longer than all others together, so that not every message has one.
    if view.frame.bytes.len().is_multiple_of(4) {
        let annotated = Printer::new(view.catalogue, Form::Page, options, Theme::plain())
            .with_view(MessageView::Annotated);
        annotated.message(out, view).unwrap();
        annotated.with_view(MessageView::Table).message(out, view).unwrap();
        let compact = Outline { selection: Selection::compact(), max_lines: usize::MAX };
        compact.write(out, view, None, &options, &Theme::plain()).unwrap();
        let printer = Printer::new(view.catalogue, Form::Html, Options::default(), Theme::plain());
        let mut page = Vec::new();
        printer.frame(&mut page, view, &AboutFrame::default()).unwrap();
        out.extend(with_plain_bytes(&String::from_utf8(page).unwrap()));
    }
    out.extend(malformed_texts(view.tree).join("\n").into_bytes());
    // Nodes one by one take longer than all other views, so only some messages have them.
    if view.frame.bytes.iter().map(|byte| usize::from(*byte)).sum::<usize>().is_multiple_of(16) {
        nodes(view, out);
        for task in [Task::Decode, Task::Encode] {
            // A message with a secret is refused.
            if let Ok(sheet) = Worksheet::new(view, task) {
                worksheet::write_html(out, &sheet, None).unwrap();
            }
        }
        for shown in [MessageView::Page, MessageView::Bytes] {
            let last_part = view.tree.nodes.iter().rposition(|node| node.span() > 1).unwrap_or(0);
            write_picture(out, view.with_part(last_part), &options, shown, &Default::default()).unwrap();
        }
        // AsciiDoc has the same rows as Markdown, and SVG the same lines as the text.
        write_asciidoc(out, view, &options).unwrap();
        write_picture(out, view, &options, MessageView::Page, &Default::default()).unwrap();
        write_picture(out, view, &options, MessageView::Bytes, &Default::default()).unwrap();
    }
}

/// What is shown of single nodes.
fn nodes(view: View<'_>, out: &mut Vec<u8>) {
    write_nodes(out, view).unwrap();
    let mut explainer = view.explainer();
    for index in 0..view.tree.nodes.len() {
        let explanation = explainer.explain(index);
        for line in explanation.steps.iter().chain(&explanation.reasons) {
            out.extend_from_slice(line.as_bytes());
            out.push(b'\n');
        }
    }
}

/// A page with its bytes as they are. In base64 any four letters occur by chance.
pub fn with_plain_bytes(page: &str) -> Vec<u8> {
    let mut parts = page.split("\"spaces\":");
    let mut plain = parts.next().unwrap().as_bytes().to_vec();
    for part in parts {
        let (spaces, rest) = part.split_once("]]").unwrap();
        for text in spaces.split('"') {
            plain.extend(STANDARD.decode(text).unwrap_or_default());
            plain.push(b'\n');
        }
        plain.extend(rest.as_bytes());
    }
    plain
}

/// Returns the comparison of two messages of the same type, as text and as JSON.
pub fn difference(
    decoder: &mut Decoder<'_>,
    message: (Direction, i16, i16),
    frame: &[u8],
    other: &[u8],
) -> Vec<u8> {
    let catalogue = decoder.catalogue();
    let [mut a, mut b] = [Tree::new(), Tree::new()];
    let headings =
        [common::decode(decoder, message, frame, &mut a), common::decode(decoder, message, other, &mut b)];
    let sides = [
        diff::Side { tree: &a, data: a.data(frame), heading: &headings[0] },
        diff::Side { tree: &b, data: b.data(other), heading: &headings[1] },
    ];
    let [a_side, b_side] = sides;
    let mut out = Vec::new();
    let shown = [(&a, frame, &headings[0]), (&b, other, &headings[1])].map(|(tree, bytes, heading)| {
        let view = View::new(tree, Frame { bytes, sized: true }, heading, catalogue);
        Side { name: "", view }
    });
    let [a, b] = shown;
    let label = |change| kdissect::render::diff::text::label(change, a.view, b.view);
    let comparison = diff::compare_labeled(a_side, b_side, &[], &label).unwrap();
    write_diff(&mut out, a, b, &comparison, true, &Theme::plain()).unwrap();
    write_json_diff(&mut out, a, b, &comparison, &[], true).unwrap();
    out
}
