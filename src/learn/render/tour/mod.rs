//! Tours as text, HTML and Markdown.

mod excerpt;
mod exercises;
pub mod html;
pub(crate) mod markdown;
mod skips;
pub mod text;

use crate::learn::tour::{Excerpt, Part, Tour, TourMessage};
use crate::protocol::layout::Catalogue;
use crate::render::View;
use excerpt::Row;

/// A tour with what its renderers need.
#[derive(Clone, Copy)]
pub struct TourView<'t> {
    /// The tour.
    pub tour: &'t Tour,
    /// The definitions, for the names of APIs.
    pub catalogue: &'t Catalogue,
    /// Whether to show secrets.
    pub show_secrets: bool,
}

impl<'t> TourView<'t> {
    fn rows(self, excerpt: &Excerpt) -> Vec<Row> {
        excerpt::rows(self, excerpt)
    }

    fn message(self, index: usize) -> &'t TourMessage {
        &self.tour.messages[index]
    }

    /// The view of a message for renderers.
    fn view(self, message: &'t TourMessage) -> View<'t> {
        View::of(&message.owned, self.catalogue).with_secrets(self.show_secrets).with_names(&message.names)
    }

    /// All excerpts, each with the number of its step.
    fn excerpts(self) -> impl Iterator<Item = (usize, &'t Excerpt)> {
        let steps = (1..).zip(&self.tour.steps);
        steps.flat_map(|(number, step)| {
            step.parts.iter().filter_map(move |part| match part {
                Part::Excerpt(excerpt) => Some((number, excerpt)),
                Part::Paragraph(_) => None,
            })
        })
    }
}

/// The line above an excerpt: the sender, the receiver, and the message.
struct Caption {
    from: String,
    to: String,
    /// `Fetch response v12, 708 bytes, after 2.1 ms`.
    message: String,
}

impl Caption {
    fn of(view: TourView<'_>, message: &TourMessage) -> Caption {
        let is_only = view.tour.messages.iter().all(|other| other.broker == message.broker);
        let broker = if is_only { "broker".to_owned() } else { format!("broker {}", message.broker) };
        let client = message.client.clone();
        let (from, to) = if message.is_request() { (client, broker) } else { (broker, client) };
        let size = crate::render::text::bytes_counted(message.owned.bytes.len() as u64);
        let latency = message.latency.map(crate::capture::duration);
        let latency = latency.map(|latency| format!(", after {latency}")).unwrap_or_default();
        Caption { from, to, message: format!("{}, {size}{latency}", message.title()) }
    }
}
