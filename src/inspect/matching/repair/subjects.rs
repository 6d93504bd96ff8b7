//! What the bytes of a frame may be: where they end, and which layout they follow. Each is the start of a walk.

use super::Message;
use super::conversion::{all_versions, in_version};
use super::costs::{OTHER_VERSION, bits};
use super::site::Encoding;
use super::values::stray;
use super::versions::have_same_fields;
use super::walk::{Ending, Memo, Root, Subject, Walk};
use crate::protocol::decode::Frame;
use crate::protocol::schema::Direction;

/// The cost of bytes after a frame that are no further frame, and the number of them that are weighed.
const JUNK: i32 = bits(22);
const WEIGHED_JUNK: usize = 256;

/// A subject, and what speaks for it before anything is read.
#[derive(Clone, Copy)]
pub struct Start<'l, 'b> {
    pub subject: Subject<'l, 'b>,
    pub evidence: i64,
}

impl<'l, 'b> Start<'l, 'b> {
    pub fn of(subject: Subject<'l, 'b>) -> Start<'l, 'b> {
        Start { subject, evidence: 0 }
    }

    pub fn walk(&self) -> Walk<'l, 'b> {
        let mut walk = Walk::new(self.subject);
        walk.evidence = self.evidence;
        walk
    }

    /// The same bytes as each other version of their message. Of versions with the same fields, the nearest stands for all.
    pub fn other_versions(&self) -> Vec<Start<'l, 'b>> {
        let own = self.subject.body().map_or(0, |body| body.version);
        let mut versions = all_versions(self.subject);
        versions.sort_by_key(|version| version.abs_diff(own));
        let mut starts = vec![*self];
        for subject in versions.into_iter().filter_map(|version| in_version(self.subject, version)) {
            if !starts.iter().any(|known| known.subject.root.is_like(&subject.root)) {
                let evidence = self.evidence - i64::from(OTHER_VERSION);
                starts.push(Start { subject, evidence });
            }
        }
        starts.split_off(1)
    }

    /// The same bytes as the requests that they may have been meant for, if the API key or version is written in another
    /// way.
    pub fn other_requests(&self, message: Message) -> Vec<Start<'l, 'b>> {
        use Encoding::{Fixed, Little};
        const ENCODINGS: [(Encoding, Encoding); 6] = [
            (Fixed(1), Fixed(2)),
            (Fixed(4), Fixed(2)),
            (Fixed(2), Fixed(1)),
            (Fixed(2), Fixed(4)),
            (Fixed(4), Fixed(4)),
            (Little(2), Little(2)),
        ];
        let Subject { bytes, start, size, memo, .. } = self.subject;
        let header = &bytes[start..];
        let read = |(of_key, of_version): (Encoding, Encoding)| {
            let (key, size) = of_key.read(header)?;
            let (version, _) = of_version.read(&header[size..])?;
            Some((Direction::Request, i16::try_from(key).ok()?, i16::try_from(version).ok()?))
        };
        let mut others = Vec::from_iter(ENCODINGS.into_iter().filter_map(read));
        others.sort_unstable_by_key(|(_, key, version)| (*key, *version));
        others.dedup();
        others.retain(|other| *other != message);
        let frame = Frame { bytes, sized: size.is_some() };
        let subjects = others.into_iter().filter_map(|other| subject(memo, frame, other));
        subjects.map(|subject| Start { subject, ..*self }).collect()
    }
}

impl Root<'_, '_> {
    /// Whether both read the same bytes as the same fields.
    pub fn is_like(&self, other: &Root<'_, '_>) -> bool {
        let (
            Root::Message { header, body, .. },
            Root::Message { header: other_header, body: other_body, .. },
        ) = (self, other)
        else {
            return false;
        };
        header.map(|header| header.version) == other_header.map(|header| header.version)
            && have_same_fields(body, other_body)
    }
}

/// A frame as a message, if that has a layout.
pub fn subject<'l, 'b>(memo: &'b Memo<'l>, frame: Frame<'b>, message: Message) -> Option<Subject<'l, 'b>> {
    let (header, body) = memo.catalogue.message_layout(message.0, message.1, message.2)?;
    Some(Subject {
        bytes: frame.bytes,
        start: frame.header_at(),
        size: frame.sized.then_some(Encoding::Fixed(4)),
        root: Root::Message { header: Some(header), body, stated: message.2 },
        memo,
    })
}

/// Returns a subject for each offset at which its message may end, the likeliest first. `all` begins with a size field,
/// and ends before the next message. The bytes beyond the size are the rest of this one, or belong to none.
pub fn ends<'l, 'b>(all: Subject<'l, 'b>) -> Vec<Start<'l, 'b>> {
    let (stated, junk) = Frame::split(all.bytes);
    let mut starts = vec![Start::of(all)];
    if !junk.is_empty() && Walk::new(all).follow().ending != Ending::Fits {
        let weight = stray(None, junk, junk.len().min(WEIGHED_JUNK)).map_or(0, |read| read.weight.max(0));
        let start =
            Start { evidence: weight - i64::from(JUNK), subject: Subject { bytes: stated.bytes, ..all } };
        starts.insert(usize::from(junk.len() <= WEIGHED_JUNK), start);
    }
    starts
}
