//! From log segments to rows of records.

use std::io::{self, Read};

use super::identity::id_of_segment;
use super::outcome::Outcome;
use super::records::Records;
use super::rows::{NOT_DECODED, Origin, RowReceiver, Rows};
use super::table::{COMMON, Cell, Table};
use crate::capture::walk::Place;
use crate::input::log::{LogFile, PartKind};
use crate::protocol::decode::Decoder;
use crate::protocol::layout::Node;
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Limits, Tree};
use crate::render::message::diagnostics::malformed_texts;
use crate::support::budget::Share;

impl Rows<'_> {
    /// Passes on the records of a log segment. Each batch counts as a message. `complain` receives what is
    /// malformed or unreadable.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn segment(
        &mut self,
        file: &LogFile,
        read: &mut dyn Read,
        complain: &mut dyn FnMut(&str),
        out: &mut dyn RowReceiver,
    ) -> io::Result<()> {
        let mut decoder = Decoder::new(self.catalogue);
        let nodes = self.budget.limit(Share::Tables) / size_of::<Node>();
        decoder.limits = Limits { nodes, decompressed: self.max_decompressed(), ..Limits::default() };
        let mut segment = file.segment(read, &mut decoder);
        segment.find_aborted(file, &self.budget);
        let place = Place {
            topic: file.topic.as_deref().map(Into::into),
            partition: file.partition.map(i64::from),
            ..Place::default()
        };
        let (mut tree, mut id, mut number) = (Tree::new(), None, 0);
        self.segments += 1;
        loop {
            let part =
                segment.next_part(&mut decoder, &mut tree).inspect_err(|error| complain(&error.to_string()));
            let Ok(Some(part)) = part else { return Ok(()) };
            malformed_texts(&tree).iter().for_each(|text| complain(text));
            if part.kind != PartKind::Tree {
                continue;
            }
            if tree.is_limited() || !tree.folds().is_empty() {
                self.budget.report(NOT_DECODED);
            }
            number += 1;
            self.counts.messages += 1;
            let batch = segment.bytes();
            let id = &*id.get_or_insert_with(|| id_of_segment(file, batch, &self.options));
            if let Some(query) = &self.selection.filter.query {
                if !query.matches_batch(&tree, batch) {
                    continue;
                }
                query.keep_records_of_batch(&mut tree, batch);
            }
            let mut common = [Cell::Null; COMMON.len()];
            (common[0], common[1]) = (Cell::Text(id), Cell::int(Some(number)));
            let (catalogue, show_secrets) = (self.catalogue, self.show_secrets);
            let origin = Origin {
                segment: self.segments,
                number,
                time: None,
                is_private: show_secrets,
                id: &|| id.clone(),
            };
            let (data, direction) = (tree.data(batch), Direction::Response);
            let records = Records {
                tree: &tree,
                data,
                direction,
                show_secrets,
                catalogue,
                is_aborted: &|_| segment.is_aborted,
                outcome: Outcome::Stored,
                budget: &self.budget,
            };
            records.each(
                0,
                &place,
                &mut |_, is_aborted| self.counts.admit(&self.selection, true, is_aborted),
                &mut |own| out.row(&origin, Table::Records, &common, own),
            )?;
        }
    }
}
