//! The way through the selection for a question about both halves of an exchange.

use super::Selected;
use crate::capture::{CaptureNote, Message, OwnedMessage, RequestId, TopicNames, Unanswered};
use crate::query::reader::exchanges::Event;

impl Selected<'_, '_> {
    /// Adds the other half to a message, and selects it now or later.
    pub(super) fn select_in_exchange(&mut self, message: &mut Message<'_>, names: &TopicNames) {
        let filter = &self.state.filter;
        let context = self.state.context.with(names);
        let Some(exchanges) = &mut self.state.exchanges else { return };
        if exchanges.waits {
            exchanges.queue.follow_names(message, names);
        }
        let request = RequestId::answered_by(message);
        let asked = request.and_then(|request| exchanges.take_asked(request));
        let mut message = Message { other_half: asked.as_ref(), tree: &mut *message.tree, ..*message };
        let row = filter.row(&message, context);
        if message.expects_response() {
            exchanges.ask(RequestId::of(&message), &row);
        }
        let must_wait = exchanges.waits && message.expects_response() && filter.may_want(&row);
        if let Some(request) = request {
            exchanges.answer(request, &row);
            self.pass_if_rejected(request);
            self.release();
        }

        let filter = &self.state.filter;
        let context = self.state.context.with(names);
        let Some(exchanges) = &mut self.state.exchanges else { return };
        let must_stay_behind = !exchanges.is_empty()
            && (self.state.needs.order
                || request.is_some_and(|request| exchanges.holds(request))
                || filter.wants(&filter.row(&message, context)));
        if must_wait || must_stay_behind {
            let held = Event::Message(Box::new(OwnedMessage::of(&message)));
            exchanges.push(held, Some(message.connection), must_wait);
            self.release();
        } else {
            self.select(&mut message, names);
        }
    }

    /// Ends the wait of the request that a note is about, if any.
    pub(super) fn give_up_request_in(&mut self, note: &CaptureNote) {
        if let (Some(exchanges), Some(request)) = (&mut self.state.exchanges, RequestId::in_note(note)) {
            exchanges.give_up(request, Unanswered::in_note(note));
            self.pass_if_rejected(request);
            self.release();
        }
    }

    /// Ends the waits of the requests of a connection, or of all connections.
    pub(super) fn give_up_requests(&mut self, connection: Option<u64>, reason: Option<Unanswered>) {
        let Some(exchanges) = &mut self.state.exchanges else { return };
        let (first, last) = connection.map_or((0, u64::MAX), |connection| (connection, connection));
        exchanges.give_up_all(*RequestId::all_of(first).start()..=*RequestId::all_of(last).end(), reason);
        self.release();
    }

    /// Puts an event in the queue if it must not overtake what is there. Returns whether it did.
    pub(super) fn holds_back(&mut self, connection: Option<u64>, event: impl FnOnce() -> Event) -> bool {
        if self.state.exchanges.as_ref().is_none_or(|exchanges| exchanges.is_empty()) {
            return false;
        }
        let Some(exchanges) = &mut self.state.exchanges else { return false };
        let is_held = self.state.needs.order
            || connection.is_some_and(|connection| exchanges.holds_connection(connection));
        if is_held {
            exchanges.push(event(), connection, false);
            self.release();
        }
        is_held
    }

    /// Lets a request go that has turned out not to match, so that it takes no memory while earlier ones wait.
    fn pass_if_rejected(&mut self, request: RequestId) {
        if self.state.needs.order {
            return;
        }
        let Some(exchanges) = &mut self.state.exchanges else { return };
        let Some(names) = exchanges.queue.names.take() else { return };
        let filter = &self.state.filter;
        let context = self.state.context.with(&names);
        let is_rejected =
            exchanges.held(request).is_some_and(|held| !filter.wants(&filter.row(&held.message(), context)));
        let event = if is_rejected { exchanges.take(request) } else { None };
        exchanges.queue.names = Some(names);
        if let Some(event) = event {
            self.pass(event);
        }
    }

    /// Passes on the first events of the queue, as far as they need not wait any longer.
    fn release(&mut self) {
        while let Some(exchanges) = &mut self.state.exchanges {
            if self.state.needs.accepts_late_requests {
                exchanges.make_way();
            }
            let Some(event) = exchanges.pop() else { return };
            self.pass(event);
        }
    }

    fn pass(&mut self, event: Event) {
        match event {
            Event::Message(mut held) => {
                let Some(names) =
                    self.state.exchanges.as_mut().and_then(|exchanges| exchanges.queue.names.take())
                else {
                    return;
                };
                self.select(&mut held.message(), &names);
                if let Some(exchanges) = &mut self.state.exchanges {
                    exchanges.queue.names = Some(names);
                }
            }
            Event::Note(note) => self.pass_note(&note),
            Event::Opened(number, opening) => self.sink.connection(number, &opening),
            Event::Gap(gap) => self.sink.see_gap(&gap),
            Event::Closed(connection) => self.pass_closed(&connection),
        }
    }
}
