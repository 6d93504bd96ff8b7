//! What brokers answered to invalid requests. The outcome that a rule predicts yields to it.

use crate::analysis::events::error_text;
use crate::analysis::findings::tools::rows::Rows;
use crate::capture::Message;
use crate::protocol::error_codes::{CORRUPT_MESSAGE, INVALID_RECORD, INVALID_REQUEST, UNKNOWN_SERVER_ERROR};
use crate::support::budget::Budget;

/// The codes for bad bytes in general. Which one a request gets depends on the broker and on the order of its checks.
const GENERAL: [i16; 4] = [CORRUPT_MESSAGE, INVALID_RECORD, INVALID_REQUEST, UNKNOWN_SERVER_ERROR];

/// The answers by the numbers of the requests that findings describe.
pub(super) struct Answers(Rows<u64, Option<Answer>, 0>);

#[derive(Clone, Copy)]
pub(super) enum Answer {
    Accepted,
    /// The first error code of the response. It can be about another topic or partition of the request.
    Rejected(i16),
}

impl Answers {
    pub fn new(budget: &Budget) -> Answers {
        Answers(Rows::new(budget))
    }

    pub fn wait_for(&mut self, request: u64) {
        self.0.at(request);
    }

    pub fn add(&mut self, message: &Message<'_>) {
        let Some(answer) = message.response_to.and_then(|request| self.0.get_mut(request)) else { return };
        if message.is_malformed() {
            return;
        }
        if let Some(error) = &message.summary.error {
            *answer = Some(Answer::Rejected(error.code as i16));
        } else if message.missing == 0 {
            *answer = Some(Answer::Accepted);
        }
    }

    pub fn get(&self, request: u64) -> Option<Answer> {
        *self.0.get(request)?
    }
}

impl Answer {
    /// Its error code, if that blames the bytes of the request.
    pub fn general_code(self) -> Option<i16> {
        match self {
            Answer::Rejected(code) if GENERAL.contains(&code) => Some(code),
            _ => None,
        }
    }

    /// The sentence that replaces the outcome of a rule, unless the two agree. The harm of a tolerated violation
    /// holds until a broker rejects those bytes.
    pub fn correction(self, predicted: &[i16], is_tolerated: bool) -> Option<String> {
        match self {
            _ if is_tolerated && self.general_code().is_none() => None,
            Answer::Rejected(code) if predicted.contains(&code) => None,
            Answer::Rejected(code) => {
                Some(format!("The first error in the response is {}.", error_text(code)))
            }
            Answer::Accepted => Some("This broker answered without an error.".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::analysis::findings::{Check, Finding, Wording};
    use crate::analysis::testing::{CATALOGUE, Conversation};
    use crate::protocol::schema::Direction;
    use crate::protocol::tree::DiagnosticKind;
    use crate::query::Filter;
    use crate::support::budget::Budget;
    use crate::support::clauses::clauses;

    /// The findings about a batch, which gets an error code or no response.
    fn findings(batch: &Value, answer: Option<i64>) -> Vec<Finding> {
        let wording = Wording {
            diagnostic: |tree, _| match &tree.diagnostics.first()?.kind {
                DiagnosticKind::Violation(violation) => {
                    let outcome = &violation.outcome;
                    Some(clauses!["a rule is broken", "found this", "{outcome}"])
                }
                _ => Some("a field is wrong".into()),
            },
            hint: |_, _, _| None,
        };
        let check = Check::new(&CATALOGUE, &Filter::default(), &Budget::default(), wording, ());
        let mut talk = Conversation::with_rules(check);
        let id = talk.send_records(50000, &[(RECORDS, batch.clone())]);
        if let Some(code) = answer {
            talk.confirm(50000, id, &[int(PRODUCE_ERROR, code)]);
        }
        talk.findings()
    }

    #[test]
    fn the_answer_replaces_another_prediction() {
        let batch = records(1, 1, |batch| batch.base_offset = 5);
        for (answer, outcome, causes) in [
            (None, "Kafka answers INVALID_RECORD.", 1),
            (Some(87), "Kafka answers INVALID_RECORD.", 1),
            (Some(-1), "The first error in the response is UNKNOWN_SERVER_ERROR.", 1),
            (Some(29), "The first error in the response is TOPIC_AUTHORIZATION_FAILED.", 2),
            (Some(0), "This broker answered without an error.", 1),
        ] {
            let all = findings(&batch, answer);
            let invalid = all.iter().find(|found| found.kind.id == "invalid-message").unwrap();
            assert_eq!(invalid.observations[2..], [outcome]);
            assert_eq!(all.iter().filter(|found| found.cause.is_none()).count(), causes, "{all:?}");
        }
    }

    #[test]
    fn only_valid_timestamps_call_for_a_look_at_the_clocks() {
        let blames_clocks =
            |batch| findings(&batch, Some(32)).iter().any(|found| found.action.contains("clocks"));
        assert!(blames_clocks(records(1, 1, |_| {})));
        // It claims the timestamp type LogAppendTime, and has no time.
        assert!(!blames_clocks(records(1, 1, |batch| {
            batch.attributes = 8;
            batch.max_timestamp = -1;
        })));
    }

    #[test]
    fn other_definitions_do_not_help_with_a_checksum() {
        let mut talk = checked();
        let mut frame = talk.frame(Direction::Request, "Produce", 9, &[(RECORDS, records(1, 4, |_| {}))], 1);
        let value = frame.windows(4).position(|bytes| bytes == b"vvvv").unwrap();
        frame[value] = b'w';
        talk.produce(50000, 1, 0);
        talk.send(50000, true, &frame);
        let all = talk.findings();
        assert_eq!(all[0].kind.id, "malformed-message");
        assert!(!all[0].action.contains("--schemas"));
    }
}
