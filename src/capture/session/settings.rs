//! The settings of a session.

use std::sync::Arc;

use crate::capture::TopicNames;
use crate::inspect::topic_names::LaterNames;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Limits;
use crate::support::budget::Budget;

/// The settings of a session.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The limits for decoding a message.
    pub limits: Limits,
    /// Ports whose connections are always treated as Kafka.
    pub ports: Vec<u16>,
    /// The requests whose summaries are kept until their responses arrive.
    pub kept_summaries: KeptSummaries,
    /// The names of topic ids that a search ahead of the session finds.
    pub later_names: Option<Arc<LaterNames>>,
    /// Whether only the messages that can name topic ids are decoded beyond their headers.
    pub is_for_names: bool,
    /// The memory budget. If the connections exceed their share, data of those idle for longest is dropped, which is
    /// reported to the budget.
    pub budget: Budget,
    /// Whether the usual segments skip most steps of reassembly and framing. The results are the same.
    pub short_cuts: bool,
}

/// The requests whose summaries a session keeps until their responses arrive.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum KeptSummaries {
    /// None.
    #[default]
    None,
    /// Those of APIs whose requests can name a group. Most of their responses do not. The summary need not have more
    /// than the groups.
    Groups,
    /// All.
    All,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            limits: Limits::default(),
            ports: Vec::new(),
            kept_summaries: KeptSummaries::None,
            later_names: None,
            is_for_names: false,
            budget: Budget::default(),
            short_cuts: true,
        }
    }
}

impl Settings {
    /// The topic names with which a session begins.
    pub fn topic_names(&self, catalogue: &Catalogue) -> TopicNames {
        let mut names = TopicNames::within(&self.budget).with_later(self.later_names.clone());
        names.use_given(catalogue);
        names
    }
}
