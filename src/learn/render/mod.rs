//! Tours, worksheets, the playground and the site, as text and HTML.

pub mod playground;
mod printer;
mod reference;
pub mod site;
pub mod tour;
pub mod worksheet;

/// The style of the link that skips the navigation, for the site and the playground.
const SKIP_LINK_STYLE: &str = include_str!("skip_link.css");
