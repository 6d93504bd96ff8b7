//! The main API of the library: decodes bytes to messages.

mod analysis;
mod assertion;
mod builder;
mod capture;
mod definitions;
mod diagnosis;
mod diagnostic;
mod dissector;
mod error;
mod expression;
mod html;
mod html_findings;
mod log;
mod message;
mod node;
mod reader;
mod value;

pub use builder::DefinitionsBuilder;
pub use capture::{Capture, CapturedMessage};
pub use definitions::Definitions;
pub use diagnosis::{Diagnosis, Edit, Suggestion};
pub use diagnostic::Diagnostic;
pub use dissector::{Dissector, Messages, dissect};
pub use error::{Error, Result};
pub use expression::Expression;
pub use html::{to_html, to_html_with_findings};
pub use log::{LogBatch, LogSegment};
pub use message::Message;
pub use node::{Children, Node};
pub use reader::Collector;
pub use value::Value;
