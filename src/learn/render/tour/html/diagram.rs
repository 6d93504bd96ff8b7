//! The sequence diagram of a tour: a lane for each client and broker, and an arrow for each message.
//!
//! It is a list of links that CSS lays out, so that its text keeps its size in a narrow window.

use std::collections::HashSet;

use maud::{Markup, html};

use crate::capture::Summary;
use crate::learn::render::tour::{Caption, TourView};
use crate::query::about::AboutLine;
use crate::render::message::html::escape::Escaped;

/// A message in the diagram.
struct Arrow {
    /// The index of the message.
    message: usize,
    /// The number of the first step that shows it.
    step: usize,
    caption: Caption,
}

pub fn diagram(view: TourView<'_>) -> Markup {
    let arrow = |(step, excerpt): (usize, &crate::learn::tour::Excerpt)| Arrow {
        message: excerpt.message,
        step,
        caption: Caption::of(view, view.message(excerpt.message)),
    };
    let mut arrows: Vec<Arrow> = view.excerpts().map(arrow).collect();
    // The order is that on the wire. The steps may tell a response before something that happened earlier.
    arrows.sort_by_key(|arrow| arrow.message);
    arrows.dedup_by_key(|arrow| arrow.message);
    let lanes = lanes(view, &arrows);
    let mut begun = HashSet::new();
    html! {
        nav.conversation aria-label="sequence diagram" style={ "--lanes:" (lanes.len()) } {
            div.lanes aria-hidden="true" {
                @for (name, is_broker) in &lanes { span.broker[*is_broker] { (breakable(name)) } }
            }
            @for arrows in arrows.chunk_by(|a, b| a.step == b.step) {
                @let step = arrows[0].step;
                div.part {
                    @if begun.insert(step) {
                        a.step href={ "#step-" (step) } { (step) ". " (view.tour.steps[step - 1].title) }
                    } @else { a.step.continued href={ "#step-" (step) } { "step " (step) ", continued" } }
                    div.arrows { @for arrow in arrows { (self::arrow(view, arrow, &lanes)) "\n" } }
                }
            }
            p.title {
                "The messages that the tour explains, " (arrows.len()) " of the " (view.tour.messages.len())
                " in its recording, in the order in which they were sent. Responses are dashed."
            }
        }
    }
}

/// The name of each lane, and whether it is that of a broker. The brokers come after the first client, so that
/// no arrow crosses a lane if there are two clients.
fn lanes<'a>(view: TourView<'_>, arrows: &'a [Arrow]) -> Vec<(&'a str, bool)> {
    let (mut clients, mut brokers) = (Vec::new(), Vec::new());
    for Arrow { message, caption: Caption { from, to, .. }, .. } in arrows {
        let (client, broker) = if view.message(*message).is_request() { (from, to) } else { (to, from) };
        for (lanes, lane) in
            [(&mut clients, (client.as_str(), false)), (&mut brokers, (broker.as_str(), true))]
        {
            if !lanes.contains(&lane) {
                lanes.push(lane);
            }
        }
    }
    let others = clients.split_off(clients.len().min(1));
    [clients, brokers, others].concat()
}

/// A name that can be broken between the words of `camelCase`.
fn breakable(name: &str) -> Markup {
    let letters: Vec<char> = name.chars().collect();
    let words = letters.chunk_by(|before, letter| !(before.is_lowercase() && letter.is_uppercase()));
    html! { @for (index, word) in words.enumerate() { @if index > 0 { wbr; } (Escaped(&String::from_iter(word))) } }
}

fn arrow(view: TourView<'_>, arrow: &Arrow, lanes: &[(&str, bool)]) -> Markup {
    let (message, caption) = (view.message(arrow.message), &arrow.caption);
    let lane = |name: &str, is_broker| lanes.iter().position(|lane| *lane == (name, is_broker)).unwrap_or(0);
    let (from, to) = (lane(&caption.from, !message.is_request()), lane(&caption.to, message.is_request()));
    let mut summary = Summary::default();
    summary.take(&message.owned.tree, message.owned.tree.data(&message.owned.bytes), &message.names);
    let frame = (&message.owned.bytes[..], &message.owned.heading);
    let about =
        AboutLine::of_frame(&message.owned.tree, frame, &summary, (view.catalogue, &message.names), false);
    let ending = about.ending();
    html! {
        a.(message.owned.heading.direction.word()).leftward[to < from].outer[from.max(to) + 1 == lanes.len()]
            href={ "#step-" (arrow.step) } style={ "--left:" (from.min(to)) ";--span:" (from.abs_diff(to)) }
            title={ (Escaped(&caption.from)) " to " (Escaped(&caption.to)) ": " (caption.message) }
        {
            span.label {
                span { (message.api) }
                @if !about.point.is_empty() { " " span.about { (Escaped(&about.point)) } }
                @if !ending.is_empty() { " " span.error { (Escaped(&ending)) } }
            }
        }
    }
}
