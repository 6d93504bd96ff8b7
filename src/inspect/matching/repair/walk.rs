//! A walk over a layout and bytes that follows edits, and weighs the values that it reads.
//!
//! The decoder keeps its position on the call stack. A walk keeps it as data, so that the search can copy it at any
//! site and continue in another way.

use super::edit::{Change, Edit, Encoding, Site, SiteKind};
use super::values::{self, Read, Stop, Value};
use crate::inspect::matching::evidence::{BIT, length_bits};
use crate::protocol::layout::Layout;
use crate::protocol::layout::compiled::{Body, Op, Step};
use crate::protocol::schema::Role;

/// The maximum number of edits that explain a message.
pub const MAX_EDITS: usize = 2;

/// Bytes, and the layouts that they should match.
#[derive(Clone, Copy)]
pub struct Subject<'l, 'b> {
    /// The bytes up to the end of the message.
    pub bytes: &'b [u8],
    /// The offset of the first field.
    pub start: usize,
    pub header: Option<&'l Layout>,
    pub body: &'l Layout,
    /// The version that the header of a request must state.
    pub stated_version: i16,
}

/// Something that has been entered and is not complete.
#[derive(Clone, Copy)]
enum Open<'l> {
    /// A structure. `next` counts its fields, then its tagged fields, then its end.
    Struct { end: Site<'l>, body: &'l Body, next: usize, moved: Option<Move> },
    /// The elements of an array, or a single value.
    Values { site: Site<'l>, left: usize },
    /// Tagged fields.
    Tags { site: Site<'l>, body: &'l Body, left: usize },
    /// The value of a tagged field, which ends at this offset.
    TagValue { end: usize },
}

/// A field that was written at another position of its structure.
#[derive(Clone, Copy)]
struct Move {
    from: usize,
    to: usize,
}

impl Move {
    /// The index of the field that was written at a position.
    fn field_at(self, position: usize) -> usize {
        if position == self.to {
            self.from
        } else if (self.from..self.to).contains(&position) {
            position + 1
        } else if (self.to..=self.from).contains(&position) {
            position - 1
        } else {
            position
        }
    }
}

/// An edit of a walk.
#[derive(Clone, Copy)]
pub struct Applied<'l> {
    pub edit: Edit<'l>,
    /// The number of sites to which it was applied.
    pub uses: usize,
}

/// What a step has read.
#[derive(Clone, Copy)]
pub struct Visit<'l, 'b> {
    pub site: Site<'l>,
    pub value: Value<'b>,
    /// Whether it is unlikely that any sender writes this value.
    pub is_odd: bool,
}

/// A position in a layout and in bytes, and the way there.
#[derive(Clone)]
pub struct Walk<'l, 'b> {
    pub subject: Subject<'l, 'b>,
    /// The offset of the next byte.
    pub at: usize,
    /// The weight of all values so far less the cost of the edits, in quarters of a bit.
    pub evidence: i64,
    /// The weight of the values that are neither zero nor null, less the cost of the edits. Zeros fit any layout.
    pub structure: i64,
    /// The number of steps, including those for values that were skipped.
    pub work: usize,
    pub edits: [Option<Applied<'l>>; MAX_EDITS],
    open: Vec<Open<'l>>,
}

impl<'l, 'b> Walk<'l, 'b> {
    pub fn new(subject: Subject<'l, 'b>) -> Walk<'l, 'b> {
        let edits = [None; MAX_EDITS];
        let mut walk =
            Walk { subject, at: subject.start, evidence: 0, structure: 0, work: 0, edits, open: Vec::new() };
        for layout in [Some(subject.body), subject.header].into_iter().flatten() {
            walk.enter(layout, 0, &layout.bodies[0]);
        }
        walk
    }

    /// Returns a copy that follows one more edit.
    pub fn with(&self, edit: Edit<'l>) -> Walk<'l, 'b> {
        let mut walk = self.clone();
        walk.edits[self.edit_count()] = Some(Applied { edit, uses: 0 });
        walk.evidence -= i64::from(edit.cost);
        walk.structure -= i64::from(edit.cost);
        walk
    }

    pub fn edit_count(&self) -> usize {
        self.edits.iter().flatten().count()
    }

    /// The bytes that have not been read.
    pub fn rest(&self) -> &'b [u8] {
        &self.subject.bytes[self.at..]
    }

    /// Whether the next site is within an element of an array.
    pub fn is_in_array(&self) -> bool {
        self.open.iter().any(|open| matches!(open, Open::Values { .. } | Open::Tags { .. }))
    }

    /// The next site, or `None` at the end of the layout.
    pub fn site(&self) -> Option<Site<'l>> {
        match *self.open.last()? {
            Open::Struct { end, body, next, moved } => {
                Some(site_in(end, body, moved.map_or(next, |moved| moved.field_at(next))))
            }
            Open::Values { site, .. } | Open::Tags { site, .. } => Some(site),
            Open::TagValue { .. } => None,
        }
    }

    /// The sites that follow the next one in its structure, without the end.
    pub fn later_sites(&self) -> Vec<Site<'l>> {
        let Some(&Open::Struct { end, body, next, moved: None }) = self.open.last() else {
            return Vec::new();
        };
        let count = end.layout.steps_of(body).len() + usize::from(body.flexible);
        (next + 1..count).map(|index| site_in(end, body, index)).collect()
    }

    /// Reads the next site. Returns `None` at the end of the layout.
    pub fn step(&mut self) -> Result<Option<Visit<'l, 'b>>, Stop> {
        let Some(mut site) = self.site() else { return Ok(None) };
        self.work += 1;
        if let Some(change) = self.take_change(&site, true) {
            self.precede(change, site)?;
            site = self.site().ok_or(Stop::Misfit)?;
        }
        let change = self.take_change(&site, false);
        let body = self.advance();
        let read = match change {
            Some(Change::Missing) => Read::NOTHING,
            _ => self.read(site, body, change)?,
        };
        if self.rest()[..read.size].iter().any(|byte| !matches!(byte, 0 | 0xff)) {
            self.structure += read.weight;
        }
        self.at += read.size;
        self.evidence += read.weight;
        self.close()?;
        Ok(Some(Visit { site, value: read.value, is_odd: read.is_odd }))
    }

    /// Returns the change at a site, either that before its value or that of the value.
    fn take_change(&mut self, site: &Site<'l>, precedes: bool) -> Option<Change<'l>> {
        for applied in self.edits.iter_mut().flatten() {
            // A field that was moved comes up a second time.
            let is_done = matches!(applied.edit.change, Change::Early(_) | Change::Late(_))
                && matches!(self.open.last(), Some(Open::Struct { moved: Some(_), .. }));
            let is_due = applied.edit.change.precedes() == precedes && !is_done;
            if is_due && applied.edit.applies_to(site, applied.uses) {
                applied.uses += 1;
                return Some(applied.edit.change);
            }
        }
        None
    }

    /// Follows a change that comes before the value of a site.
    fn precede(&mut self, change: Change<'l>, site: Site<'l>) -> Result<(), Stop> {
        let rest = self.rest();
        let read = match change {
            Change::Early(other) | Change::Late(other) => {
                let distance = self.later_sites().iter().position(|later| later.id() == other.id());
                let (Some(Open::Struct { next, moved, .. }), Some(distance)) =
                    (self.open.last_mut(), distance)
                else {
                    return Err(Stop::Misfit);
                };
                let later = *next + 1 + distance;
                *moved = Some(match change {
                    Change::Early(_) => Move { from: later, to: *next },
                    _ => Move { from: *next, to: later },
                });
                return Ok(());
            }
            Change::Foreign(other) => self.whole_value(other)?,
            Change::Twice => {
                let value = self.whole_value(site)?;
                let size = value.size;
                if size == 0 || !rest[size..].starts_with(&rest[..size]) {
                    return Err(Stop::Misfit);
                }
                // Neighbors can be equal without a mistake, so a copy is only a little more likely than its value.
                Read {
                    weight: values::predicted(size).weight.min(value.weight + i64::from(12 * BIT)),
                    ..value
                }
            }
            Change::ExtraTags if rest.first() == Some(&0) => values::no_tags(),
            Change::Stray(size) => values::stray(rest, size)?,
            Change::StrayText(encoding) => values::stray_text(site.definition(), rest, encoding)?,
            _ => return Err(Stop::Misfit),
        };
        self.at += read.size;
        self.evidence += read.weight;
        Ok(())
    }

    /// Reads a field or element with everything in it, without edits and without advancing.
    fn whole_value(&mut self, site: Site<'l>) -> Result<Read<'b>, Stop> {
        let open = vec![Open::Values { site, left: 1 }];
        let mut walk = Walk { evidence: 0, edits: [None; MAX_EDITS], open, ..*self };
        let result = loop {
            match walk.step() {
                Ok(Some(visit)) if !visit.is_odd => {}
                Ok(None) => {
                    break Ok(Read { size: walk.at - self.at, weight: walk.evidence, ..Read::NOTHING });
                }
                _ => break Err(Stop::Misfit),
            }
        };
        self.work = walk.work;
        result
    }

    /// Moves past the next site. Returns the structure that it belongs to, unless it is an element.
    fn advance(&mut self) -> Option<&'l Body> {
        match self.open.last_mut()? {
            Open::Struct { body, next, .. } => {
                *next += 1;
                Some(body)
            }
            Open::Tags { body, left, .. } => {
                *left -= 1;
                Some(body)
            }
            Open::Values { left, .. } => {
                *left -= 1;
                None
            }
            Open::TagValue { .. } => None,
        }
    }

    /// Leaves everything that is complete.
    fn close(&mut self) -> Result<(), Stop> {
        while let Some(open) = self.open.last() {
            match *open {
                Open::Struct { end, body, next, .. }
                    if next > end.layout.steps_of(body).len() + usize::from(body.flexible) => {}
                Open::Values { left: 0, .. } | Open::Tags { left: 0, .. } => {}
                Open::TagValue { end } if end == self.at => {}
                Open::TagValue { .. } => return Err(Stop::Misfit),
                _ => break,
            }
            self.open.pop();
        }
        Ok(())
    }

    fn enter(&mut self, layout: &'l Layout, field: u16, body: &'l Body) {
        let end = Site { layout, field, kind: SiteKind::End };
        self.open.push(Open::Struct { end, body, next: 0, moved: None });
    }

    /// Reads the bytes of a site, and enters what they begin.
    fn read(
        &mut self,
        site: Site<'l>,
        body: Option<&'l Body>,
        change: Option<Change<'l>>,
    ) -> Result<Read<'b>, Stop> {
        let rest = self.rest();
        match (site.kind, body) {
            (SiteKind::Field(step) | SiteKind::Element(step), _) => match step.op {
                Op::Struct => self.structure(site, step, change),
                Op::Array => {
                    let count = values::length(&site, rest, change)?;
                    let element = site.layout.arrays[usize::from(step.target)].element;
                    let site = Site { field: element.field, kind: SiteKind::Element(element), ..site };
                    self.open.push(Open::Values { site, left: count.length()? });
                    Ok(count)
                }
                Op::String | Op::Bytes | Op::Records => {
                    let read = values::content(&site, rest, change)?;
                    // Checking text and following batches take time in proportion to the bytes.
                    self.work += if step.op == Op::Bytes { 0 } else { read.size / 64 };
                    Ok(read)
                }
                _ => self.scalar(site, change),
            },
            (SiteKind::TagCount, Some(body)) => {
                let count = values::length(&site, rest, change)?;
                let site = Site { kind: SiteKind::Tag, ..site };
                self.open.push(Open::Tags { site, body, left: count.length()? });
                Ok(count)
            }
            (SiteKind::Tag, Some(body)) => self.tag(site, body, change),
            _ => Ok(Read::NOTHING),
        }
    }

    fn scalar(&self, site: Site<'l>, change: Option<Change<'l>>) -> Result<Read<'b>, Stop> {
        let read = values::scalar(&site, self.rest(), change)?;
        let expected = match site.definition().role {
            Some(Role::ApiKey) if site.is_in_header() => self.subject.body.api_key,
            Some(Role::ApiVersion) if site.is_in_header() => Some(self.subject.stated_version),
            _ => None,
        };
        match expected {
            Some(expected) if read.value != Value::Number(expected.into()) => Err(Stop::Misfit),
            _ => Ok(read),
        }
    }

    fn structure(
        &mut self,
        site: Site<'l>,
        step: Step,
        change: Option<Change<'l>>,
    ) -> Result<Read<'b>, Stop> {
        let mut read = Read::NOTHING;
        if step.nullable && change.is_none() {
            let (marker, size) = Encoding::Fixed(1).read(self.rest()).ok_or(Stop::within(&[]))?;
            read = values::predicted(size);
            let null = if step.compact { 0 } else { -1 };
            if marker == null {
                return Ok(read);
            }
            if marker != 1 {
                return Err(Stop::Misfit);
            }
        }
        self.enter(site.layout, site.field, &site.layout.bodies[usize::from(step.target)]);
        Ok(read)
    }

    fn tag(&mut self, site: Site<'l>, body: &'l Body, change: Option<Change<'l>>) -> Result<Read<'b>, Stop> {
        let (tag, tag_size) = Encoding::Uvarint.read(self.rest()).ok_or(Stop::within(&[]))?;
        let size = values::length(&site, &self.rest()[tag_size..], change)?;
        let (prefix, length) = (tag_size + size.size, size.length()?);
        if length > self.rest().len() - prefix {
            return Err(Stop::Cut { weight: 0, missing: length - (self.rest().len() - prefix) });
        }
        let known = site.layout.tagged_of(body).iter().find(|tagged| i64::from(tagged.tag) == tag);
        let Some(tagged) = known else {
            // Any bytes can be read as an unknown tag, so no edit may rely on one.
            let weight = i64::from((length_bits(tag, tag_size as i32).min(0) - 8) * BIT);
            return Ok(Read { size: prefix + length, weight, is_odd: true, ..size });
        };
        self.open.push(Open::TagValue { end: self.at + prefix + length });
        let value = Site { field: tagged.step.field, kind: SiteKind::Field(tagged.step), ..site };
        self.open.push(Open::Values { site: value, left: 1 });
        Ok(Read { size: prefix, weight: values::predicted(prefix).weight - i64::from(4 * BIT), ..size })
    }
}

/// Returns a site of the structure that has this end.
fn site_in<'l>(end: Site<'l>, body: &Body, index: usize) -> Site<'l> {
    let steps = end.layout.steps_of(body);
    match steps.get(index) {
        Some(step) => Site { field: step.field, kind: SiteKind::Field(*step), ..end },
        None if body.flexible && index == steps.len() => Site { kind: SiteKind::TagCount, ..end },
        None => end,
    }
}
