//! "None of these": the sender has made no mistake in the layout, but has put something else where a body or a batch
//! belongs. These hypotheses have costs and evidence like edits, and compete with them.

use std::ops::Range;

use super::Message;
use super::beam::Alignment;
use super::costs::{NO_BATCH, NO_BODY, OTHER_API, OTHER_MESSAGE, bits};
use super::edit::{Change, Edit};
use super::subjects::subject;
use super::values::{is_text, record_weight};
use super::walk::{Ending, Root, Subject, Walk};
use crate::inspect::matching::judge::rarity;
use crate::inspect::matching::ranking::bodies;
use crate::inspect::matching::{Grade, Part};
use crate::protocol::decode::Frame;
use crate::protocol::schema::Direction;

/// Fewer bytes can be anything.
const MIN_LEN: usize = 8;
/// A body that has this much evidence before its flaw is not other data.
const RESEMBLANCE: i64 = bits(16) as i64;

/// What some bytes of a message are instead of what they should be.
#[derive(Clone, Debug)]
pub struct OtherContent {
    pub kind: ContentKind,
    pub bytes: Range<usize>,
    pub is_text: bool,
    pub(super) evidence: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ContentKind {
    /// A records field has no batch.
    NoBatch,
    /// The header is followed by no message.
    NoBody,
    /// It is followed by the body of this message.
    Body(Message),
}

/// The hypotheses for a message.
#[derive(Default)]
pub(super) struct Hypotheses<'l, 'b> {
    /// The likeliest of those that have no repair.
    pub best: Option<OtherContent>,
    /// The requests that differ from it only in their API key.
    pub relabeled: Vec<Alignment<'l, 'b>>,
}

impl<'l, 'b> Hypotheses<'l, 'b> {
    /// `unedited` is the evidence that the message has before its flaw.
    pub fn of(subject: Subject<'l, 'b>, unedited: i64) -> Hypotheses<'l, 'b> {
        let mut all = Hypotheses::default();
        all.add(without_batch(subject));
        let Some(header) = after_header(subject) else { return all };
        // Any text resembles a compact string.
        all.add(
            without_body(&header).filter(|found| found.is_text || unedited - header.evidence < RESEMBLANCE),
        );
        all.add_bodies(&header);
        all
    }

    fn add(&mut self, next: Option<OtherContent>) {
        self.best = next.into_iter().chain(self.best.take()).max_by_key(|found| found.evidence);
    }

    fn add_bodies(&mut self, header: &Walk<'l, 'b>) {
        let own = header.subject;
        let Some(own_body) = own.body() else { return };
        let catalogue = own.memo.catalogue;
        // Either header may have tagged fields.
        let starts = [Some(header.at), header.rest().starts_with(&[0]).then_some(header.at + 1)];
        let mut others = Vec::new();
        for start in starts.into_iter().flatten() {
            let apis = catalogue.apis().filter(|api| Some(api.key) != own_body.api_key);
            for (part, fit) in bodies(catalogue, apis, &own.bytes[start..]) {
                let Part::Body(direction, key, version) = part else { continue };
                // Numbers alone fit many layouts.
                if fit.grade != Grade::Sound || !fit.has_strings && !fit.is_verified {
                    continue;
                }
                let may_relabel =
                    own.states_version() && (direction, version) == (Direction::Request, own_body.version);
                if may_relabel && let Some(relabeled) = with_api_key(own, (direction, key, version)) {
                    self.relabeled.push(relabeled);
                } else {
                    others.push((start, (direction, key, version)));
                }
            }
        }
        for (start, message) in others {
            // The other versions of an API are no rivals of the one in the header.
            let mut relabeled = self.relabeled.iter().filter_map(|found| found.subject.body()?.api_key);
            if !relabeled.any(|key| key == message.1) {
                self.add(with_body(header, start, message));
            }
        }
    }
}

/// A walk that has read the fields of the header, but not its tagged fields.
fn after_header<'l, 'b>(subject: Subject<'l, 'b>) -> Option<Walk<'l, 'b>> {
    let Root::Message { header: Some(_), .. } = subject.root else { return None };
    let mut walk = Walk::new(subject);
    while walk.site().is_some_and(|site| site.is_in_header() && site.step().is_some()) {
        walk.step().ok()?;
    }
    Some(walk)
}

fn without_batch(subject: Subject<'_, '_>) -> Option<OtherContent> {
    subject.body().filter(|body| body.has_records)?;
    let mut walk = Walk::new(subject);
    let mut first = None;
    while let Some(site) = walk.site() {
        let start = walk.at;
        match walk.skip_other_data() {
            Some(data) => {
                walk.evidence += record_weight(site.definition(), data).max(0);
                first.get_or_insert(start..walk.at);
            }
            None => _ = walk.step().ok()?,
        }
    }
    let bytes = first.filter(|_| walk.rest().is_empty())?;
    let is_text = is_text(&subject.bytes[bytes.clone()]);
    Some(OtherContent {
        kind: ContentKind::NoBatch,
        bytes,
        is_text,
        evidence: walk.evidence - i64::from(NO_BATCH),
    })
}

fn without_body(header: &Walk<'_, '_>) -> Option<OtherContent> {
    let data = header.rest().strip_prefix(&[0]).unwrap_or(header.rest());
    let is_text = is_text(data);
    // Bodies are made of zeros and names.
    let is_random = 4 * data.iter().filter(|byte| (0x80..0xff).contains(*byte)).count() > data.len()
        && !data.windows(3).any(|three| three == [0; 3]);
    if data.len() < MIN_LEN || !is_text && !is_random {
        return None;
    }
    let weight = record_weight(&header.subject.body()?.fields[0], data).max(0);
    let end = header.subject.bytes.len();
    let evidence = header.evidence + weight_of_tags(header, end - data.len()) + weight - i64::from(NO_BODY);
    Some(OtherContent { kind: ContentKind::NoBody, bytes: end - data.len()..end, is_text, evidence })
}

fn weight_of_tags(header: &Walk<'_, '_>, body_at: usize) -> i64 {
    if body_at > header.at { super::values::no_tags().weight } else { 0 }
}

fn with_body(header: &Walk<'_, '_>, start: usize, message: Message) -> Option<OtherContent> {
    let own = header.subject;
    let (direction, key, version) = message;
    let body = own.memo.catalogue.body_layout(direction, key, version)?;
    let root = Root::Message { header: None, body, stated: version };
    let outcome = Walk::new(Subject { start, size: None, root, ..own }).follow();
    let cost = OTHER_MESSAGE + rarity(key);
    (outcome.ending == Ending::Fits).then_some(OtherContent {
        kind: ContentKind::Body(message),
        bytes: start..own.bytes.len(),
        is_text: false,
        evidence: header.evidence + weight_of_tags(header, start) + outcome.evidence - i64::from(cost),
    })
}

fn with_api_key<'l, 'b>(own: Subject<'l, 'b>, message: Message) -> Option<Alignment<'l, 'b>> {
    let other = subject(own.memo, Frame { bytes: own.bytes, sized: own.size.is_some() }, message)?;
    let walk = Walk::new(other);
    let edit = Edit::implied(Change::OtherApi(other.body()?), walk.site()?, walk.place());
    let mut walk = walk.with(Edit { cost: OTHER_API + rarity(message.1), ..edit });
    walk.follow().is_flawless().then(|| Alignment::of(&walk))
}
