//! The metadata that members of a classic group exchange through the broker.
//!
//! The broker treats it as opaque bytes. The protocol type of the group (`consumer` or `connect`) determines
//! the format, and the name of the assignor that of the user data in it.

use super::context::Context;
use super::reading::{Reading, fits};
use super::topics::versioned;
use crate::protocol::codec::primitive;
use crate::protocol::decode::cursor::Cursor;
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::schema::Slot;

/// The subscription that a consumer sends to the leader, and the assignment that it receives.
const CONSUMER: [&str; 2] = ["ConsumerProtocolSubscription", "ConsumerProtocolAssignment"];
/// The same for Connect workers.
const CONNECT: [&str; 2] = ["ConnectProtocolMetadata", "ConnectProtocolAssignment"];

pub(super) fn metadata<'b, R: Receiver>(
    content: &[u8],
    context: &Context<'_>,
    cursor: &mut Cursor<'b, R>,
) -> Option<Reading<'b>> {
    of_group(0, content, context, cursor)
}

pub(super) fn assignment<'b, R: Receiver>(
    content: &[u8],
    context: &Context<'_>,
    cursor: &mut Cursor<'b, R>,
) -> Option<Reading<'b>> {
    of_group(1, content, context, cursor)
}

fn of_group<'b, R: Receiver>(
    part: usize,
    content: &[u8],
    context: &Context<'_>,
    cursor: &mut Cursor<'b, R>,
) -> Option<Reading<'b>> {
    let (after, version) = primitive::int16(content).ok()?;
    match context.text(Slot::ProtocolType) {
        Some("consumer") => versioned(CONSUMER[part], version, cursor),
        Some("connect") => versioned(CONNECT[part], version, cursor),
        Some(other) if !other.is_empty() => None,
        // Older versions do not contain the protocol type.
        _ => {
            let fitting = [CONSUMER[part], CONNECT[part]]
                .into_iter()
                .find(|name| cursor.layout(name, version).is_some_and(|(layout, _)| fits(layout, after)));
            // A subscription is only a list of names, which any protocol can have.
            let flawed = || (part == 1 && begins_like_assignment(content)).then_some(CONSUMER[part]);
            versioned(fitting.or_else(flawed)?, version, cursor)
        }
    }
}

/// Whether bytes begin as the assignments of consumers do: with a small version, a count, the name of a topic after
/// its length, and small numbers. No other known protocol does, so they are taken for one even with a mistake.
fn begins_like_assignment(content: &[u8]) -> bool {
    /// A shorter name can appear by chance.
    const MIN_NAME: usize = 3;
    let [0, 0..=3, 0, 0, high, low, rest @ ..] = content else { return false };
    let Ok((after, Some(name))) = primitive::nullable_string(rest) else { return false };
    let is_legal = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    let has_numbers = after.iter().take(6).filter(|byte| **byte == 0).count() >= 3;
    [*high, *low] != [0, 0] && name.len() >= MIN_NAME && name.iter().all(is_legal) && has_numbers
}

pub(super) fn subscription_user_data<'b, R: Receiver>(
    content: &[u8],
    context: &Context<'_>,
    cursor: &mut Cursor<'b, R>,
) -> Option<Reading<'b>> {
    match context.text(Slot::ProtocolName)? {
        // The older definition has no generation. librdkafka and franz-go use either one for both assignors.
        "sticky" => {
            first_that_fits(&[("StickyAssignorUserData", 1), ("StickyAssignorUserData", 0)], content, cursor)
        }
        "cooperative-sticky" => first_that_fits(
            &[("CooperativeStickyUserData", 0), ("StickyAssignorUserData", 1), ("StickyAssignorUserData", 0)],
            content,
            cursor,
        ),
        "stream" => by_int32("SubscriptionInfoData", content, cursor),
        _ => None,
    }
}

pub(super) fn assignment_user_data<'b, R: Receiver>(
    content: &[u8],
    context: &Context<'_>,
    cursor: &mut Cursor<'b, R>,
) -> Option<Reading<'b>> {
    match context.text(Slot::ProtocolName)? {
        // Only librdkafka adds user data to assignments.
        "sticky" | "cooperative-sticky" => {
            first_that_fits(&[("StickyAssignorUserData", 1), ("StickyAssignorUserData", 0)], content, cursor)
        }
        "stream" => by_int32("StreamsAssignmentInfo", content, cursor),
        _ => None,
    }
}

/// Returns the first of several definitions that matches the content exactly.
fn first_that_fits<'b, R: Receiver>(
    candidates: &[(&str, i16)],
    content: &[u8],
    cursor: &mut Cursor<'b, R>,
) -> Option<Reading<'b>> {
    candidates.iter().find_map(|(name, version)| {
        let known = cursor.layout(name, *version)?;
        fits(known.0, content).then_some(Reading::Plain(known))
    })
}

/// Returns a definition whose first field is its version.
fn by_int32<'b, R: Receiver>(name: &str, content: &[u8], cursor: &mut Cursor<'b, R>) -> Option<Reading<'b>> {
    let (_, version) = primitive::int32(content).ok()?;
    let known = cursor.layout(name, i16::try_from(version).ok()?)?;
    Some(Reading::Plain(known))
}
