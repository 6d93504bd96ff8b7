//! Chooses the leg on which the messages of a relay count.
//!
//! That is the client's leg, unless a filter selects only the other one, for example by the address of the broker.

use super::Events;
use crate::capture::Message;
use crate::protocol::schema::Direction;

/// How a message counts.
#[derive(Clone, Copy)]
pub(in crate::analysis) struct Counting {
    pub is_selected: bool,
    pub matches_filter: bool,
    /// Whether it would match if the filter had no period.
    pub matches_content: bool,
    /// Whether it is counted on the other leg of a relay.
    pub is_repeated: bool,
}

impl Events<'_> {
    /// Notes the leg of a message, and returns how it counts.
    #[inline]
    pub(super) fn counting(
        &mut self,
        message: &Message<'_>,
        is_selected: bool,
        matches_filter: bool,
    ) -> Counting {
        let has_legs = message.first_leg.is_some() || !self.legs.is_empty();
        let is_repeated = has_legs && self.add_leg(message, is_selected);
        Counting { is_selected, matches_filter, matches_content: matches_filter, is_repeated }
    }

    /// Whether the messages of a connection are counted on another one.
    pub(super) fn is_repeated(&self, connection: u64) -> bool {
        self.legs.get(&connection).is_some_and(|legs| legs.is_repeated)
    }

    /// Returns whether the message is repeated.
    fn add_leg(&mut self, message: &Message<'_>, is_selected: bool) -> bool {
        let Some(&first) = message.first_leg else {
            // A pair can turn out to be wrong.
            if let Some(legs) = self.legs.get_mut(&message.connection)
                && legs.first.take().is_some()
            {
                legs.is_repeated = false;
            }
            return self.is_repeated(message.connection);
        };
        let mut is_repeated = true;
        if let Some(state) = self.connections.get(&first.connection)
            && let Some(legs) = self.legs.get_or_default(&first.connection)
        {
            legs.has_second = true;
            // A response comes first on the second leg, so only a request shows that the first leg is left out.
            if is_selected && state.selected.is_none() && message.direction == Direction::Request {
                legs.is_replaced = true;
                legs.is_repeated = true;
            }
            is_repeated = !legs.is_replaced;
        }
        if let Some(legs) = self.legs.get_or_default(&message.connection) {
            legs.first = Some(first);
            legs.is_repeated = is_repeated;
        }
        is_repeated
    }
}
