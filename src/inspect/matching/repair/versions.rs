//! The fields in which a layout differs from its other versions. Senders confuse these more often than others.

use foldhash::HashSet;

use super::site::{Site, SiteId, SiteKind};
use crate::protocol::layout::compiled::{Body, Op, Step};
use crate::protocol::layout::{Catalogue, Layout};

/// The differences between layouts and those of other versions.
#[derive(Default)]
pub struct Differences<'l> {
    /// The fields that only another version has, each with the id of the site before which it would be.
    foreign: Vec<(SiteId, Site<'l>)>,
    /// The ids of the fields that another version does not have.
    lacking: HashSet<SiteId>,
}

/// A structure of a layout.
#[derive(Clone, Copy)]
struct Structure<'l> {
    layout: &'l Layout,
    field: u16,
    body: &'l Body,
}

impl<'l> Structure<'l> {
    fn fields(self) -> Vec<Site<'l>> {
        let site = |step: &Step| Site::of(self.layout, step.field, SiteKind::Field(*step));
        self.layout.steps_of(self.body).iter().map(site).collect()
    }

    /// The structure of a field or of its elements.
    fn of(site: &Site<'l>) -> Option<Structure<'l>> {
        let (layout, mut step) = (site.layout, site.step()?);
        if step.op == Op::Array {
            step = layout.arrays[usize::from(step.target)].element;
        }
        if step.op != Op::Struct {
            return None;
        }
        Some(Structure { layout, field: step.field, body: &layout.bodies[usize::from(step.target)] })
    }
}

impl<'l> Differences<'l> {
    /// Adds the differences between a layout and its other versions, the nearest first.
    pub fn add_versions(&mut self, catalogue: &'l Catalogue, layout: &'l Layout) {
        let mut versions = Vec::from_iter(catalogue.versions(&layout.name).iter());
        versions.sort_by_key(|version| version.abs_diff(layout.version));
        for version in versions.into_iter().filter(|version| *version != layout.version) {
            if let Some(other) = catalogue.layout(&layout.name, version) {
                self.add(layout, other);
            }
        }
    }

    fn add(&mut self, layout: &'l Layout, other: &'l Layout) {
        let whole = |layout: &'l Layout| Structure { layout, field: 0, body: &layout.bodies[0] };
        self.compare(whole(layout), whole(other));
    }

    /// The fields of other versions that would come directly before a site.
    pub fn before(&self, site: &Site<'_>) -> Vec<Site<'l>> {
        self.foreign.iter().filter(|(id, _)| *id == site.id()).map(|(_, foreign)| *foreign).collect()
    }

    /// Whether another version does not have a field.
    pub fn lacks(&self, site: &Site<'_>) -> bool {
        self.lacking.contains(&site.id())
    }

    fn compare(&mut self, structure: Structure<'l>, other: Structure<'l>) {
        let (fields, other_fields) = (structure.fields(), other.fields());
        let find = |fields: &[Site<'l>], wanted: &Site<'l>| {
            fields.iter().copied().find(|field| field.definition().name == wanted.definition().name)
        };
        for field in &fields {
            let Some(same) = find(&other_fields, field) else {
                self.lacking.insert(field.id());
                continue;
            };
            if let (Some(inner), Some(other_inner)) = (Structure::of(field), Structure::of(&same)) {
                self.compare(inner, other_inner);
            }
        }
        let own_tags = structure.layout.tagged_of(structure.body);
        for tagged in other.layout.tagged_of(other.body) {
            if own_tags.iter().all(|own| own.tag != tagged.tag) {
                let field = Site::of(other.layout, tagged.step.field, SiteKind::Field(tagged.step));
                self.add_foreign(Site::of(structure.layout, structure.field, SiteKind::Tag).id(), field);
            }
        }
        let kind = if structure.body.flexible { SiteKind::TagCount } else { SiteKind::End };
        let mut next = Site::of(structure.layout, structure.field, kind);
        for field in other_fields.iter().rev() {
            match find(&fields, field) {
                Some(same) => next = same,
                None => self.add_foreign(next.id(), *field),
            }
        }
    }

    /// Adds a field of another version, unless one that was added before has it too.
    fn add_foreign(&mut self, next: SiteId, field: Site<'l>) {
        let is_known = |(id, known): &(SiteId, Site<'_>)| {
            *id == next && known.definition().name == field.definition().name
        };
        if !self.foreign.iter().any(is_known) {
            self.foreign.push((next, field));
        }
    }
}

/// Whether two versions of a definition read the same bytes as the same fields.
pub fn have_same_fields(one: &Layout, other: &Layout) -> bool {
    fn shape<'l>(layout: &'l Layout, step: &Step) -> (&'l str, Op, bool, bool) {
        (&layout.fields[usize::from(step.field)].name, step.op, step.compact, step.nullable)
    }
    fn shapes(layout: &Layout) -> impl Iterator<Item = (&str, Op, bool, bool)> {
        let tagged = layout.tagged.iter().map(|tagged| &tagged.step);
        layout.steps.iter().chain(tagged).map(|step| shape(layout, step))
    }
    one.flexible == other.flexible && shapes(one).eq(shapes(other))
}
