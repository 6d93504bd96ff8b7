//! The reasons for which an export is refused, each with the advice that works for it.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::io;
use std::path::{Path, PathBuf};

use super::replacement::Obstacle;
use super::{NewFile, Publication};
use crate::data_set::input_extent::{InputExtent, Overlap};
use crate::data_set::manifest::Manifest;
use crate::data_set::run_inputs::{Conflict, Double};
use crate::data_set::{Export, about, stored};
use crate::query::rows::Table;
use crate::render::export::id_of_options;
use crate::support::escape;

impl Publication {
    /// Returns the exports that are replaced, or refuses this one if it might repeat rows of others.
    pub(super) fn judge<'m>(
        &self,
        files: &[NewFile],
        repeated: &[&Manifest],
        earlier: &'m [Manifest],
    ) -> io::Result<Vec<&'m Manifest>> {
        let host = self.export.host_folder();
        let is_repeated = |file: &NewFile| {
            repeated.iter().any(|same| same.table == file.table.name() && self.has_rows(same))
        };
        let is_repeat = !files.is_empty() && files.iter().all(is_repeated);
        let mut all_conflicts = Vec::new();
        let mut replaceable = Vec::new();
        let mut cause = None;
        let mut obstacle = None;
        for other in earlier {
            let mut conflicts = self.inputs.conflicts(other, other.host == host);
            // A short input can lie within one that was rightly added after it.
            conflicts.retain(|conflict| !is_repeat || conflict.overlap != Overlap::Time);
            if conflicts.is_empty() || !self.has_rows(other) {
                continue;
            }
            all_conflicts.extend(&conflicts);
            if repeated.iter().any(|same| same.path == other.path) {
                continue;
            }
            match self.can_replace(files, other) {
                Ok(()) => {
                    replaceable.push(other);
                    cause.get_or_insert(conflicts[0]);
                }
                Err(found) => {
                    obstacle = Some(found);
                    cause = Some(conflicts[0]);
                }
            }
        }
        let Some(cause) = cause else { return Ok(Vec::new()) };
        if obstacle.is_none() && self.export.replaces {
            return Ok(replaceable);
        }
        let names = BTreeSet::from_iter(all_conflicts.iter().map(|conflict: &Conflict<'_>| conflict.name));
        let mut advice = Vec::new();
        let mut losses = String::new();
        if names.len() < self.inputs.count() && self.refuse_misfits(files, repeated, &[], earlier).is_ok() {
            advice.push(if names.len() == 1 { "leave out that input" } else { "leave out those inputs" });
            losses = self.losses(&all_conflicts, files);
        }
        advice.push("use a new directory");
        if obstacle.is_none() && self.refuse_misfits(files, repeated, &replaceable, earlier).is_ok() {
            advice.push("pass --replace to delete the earlier export");
        }
        let reason = self.reason_for(&cause, if names.len() == 1 { "it" } else { cause.name });
        let names = escape::line(&Vec::from_iter(names).join(", ")).to_string();
        let unreplaced = match obstacle.map(Obstacle::reason) {
            Some(reason) if self.export.replaces => format!("; nothing was replaced, since {reason}"),
            _ => String::new(),
        };
        let advice = advice.join(", or ");
        Err(io::Error::other(format!(
            "rows could be doubled by {names}: {reason}{unreplaced}; {advice}{losses}"
        )))
    }

    /// Refuses inputs that repeat each other.
    pub(super) fn refuse_doubles(&self) -> io::Result<()> {
        const ONE_COPY: &str = "export one copy of each segment, or use a new directory for each replica";
        let (name, relation, other, advice) = match self.inputs.find_double() {
            None => return Ok(()),
            Some(Double::Start([shorter, longer])) => {
                (shorter, "is the start of", longer, "leave it out, or use a new directory for each")
            }
            Some(Double::FirstFrames([shorter, longer])) => (
                shorter,
                "begins with the same messages as",
                longer,
                "export only one of them to this directory",
            ),
            Some(Double::Offsets([first, second])) => (second, "has offsets of", first, ONE_COPY),
            Some(Double::Batch([first, second])) => (second, "has records of", first, ONE_COPY),
        };
        let [name, other] = [name, other].map(escape::line);
        Err(io::Error::other(format!("rows could be doubled by {name}: it {relation} {other}; {advice}")))
    }

    /// The part of a refusal that says what the data set will lack if the inputs with conflicts are left out.
    fn losses(&self, conflicts: &[Conflict<'_>], files: &[NewFile]) -> String {
        let mut by_input = BTreeMap::<usize, Vec<&Conflict<'_>>>::new();
        for conflict in conflicts {
            by_input.entry(conflict.index).or_default().push(conflict);
        }
        let tables = BTreeSet::from_iter(files.iter().map(|file| file.table.name()));
        let unfiltered = id_of_options("");
        let mut text = String::new();
        for (index, own) in by_input {
            let earlier = Vec::from_iter(own.iter().map(|conflict| conflict.earlier));
            let mut parts = self.inputs.parts_beyond(index, &earlier);
            if own.iter().any(|one| one.export.filters != unfiltered && !self.has_filters_of(one.export)) {
                parts.push("any rows that the filters of the earlier export left out".to_owned());
            }
            for table in tables.iter().filter(|table| own.iter().all(|one| one.export.table != **table)) {
                parts.push(format!("any rows of the table {table}"));
            }
            if !parts.is_empty() {
                let name = escape::line(own[0].name);
                text += &format!("; leaving out {name} loses what is not exported yet: {}", parts.join(", "));
            }
        }
        text
    }

    pub(super) fn name_of(&self, other: &Manifest, input: &InputExtent) -> String {
        let options = if other.options == self.export.options_id() { "" } else { ", other options" };
        let name = if input.name.is_empty() { other.inputs.join(", ") } else { input.name.clone() };
        let name = format!("{name} (host {}{options})", other.host);
        format!("the export of {} in {}", escape::line(&name), escape::file_name(&other.path))
    }

    fn reason_for(&self, conflict: &Conflict<'_>, subject: &str) -> String {
        let relation = match conflict.overlap {
            Overlap::Message => "has a message of",
            Overlap::Time => "overlaps in time with",
            Overlap::Offsets => "has offsets of",
        };
        format!("{} {relation} {}", escape::line(subject), self.name_of(conflict.export, conflict.earlier))
    }

    /// Refuses new files that do not go with the files that stay.
    pub(super) fn refuse_misfits(
        &self,
        files: &[NewFile],
        repeated: &[&Manifest],
        replaced: &[&Manifest],
        earlier: &[Manifest],
    ) -> io::Result<()> {
        // A table that gets no file can have the columns of an earlier release.
        let complete = Vec::from_iter(repeated.iter().filter(|same| self.has_all_files(same)));
        let is_added = |file: &&NewFile| complete.iter().all(|same| same.table != file.table.name());
        let files = Vec::from_iter(files.iter().filter(is_added));
        let listed = self.listed(earlier);
        for folder in BTreeSet::from_iter(files.iter().filter_map(|file| file.pending.target().parent())) {
            self.refuse_unlisted(folder, &listed)?;
        }
        let mut tables =
            self.export.tables.iter().filter(|table| files.iter().any(|file| file.table == **table));
        tables.try_for_each(|table| self.refuse_other_columns(*table, replaced))
    }

    /// Refuses a folder with a file that no manifest lists. Nothing says which rows that has.
    pub(super) fn refuse_unlisted(&self, folder: &Path, listed: &HashSet<PathBuf>) -> io::Result<()> {
        match stored::files_below(folder, self.export.format).iter().find(|path| !listed.contains(*path)) {
            Some(path) => Err(io::Error::other(format!(
                "rows could be doubled, since {} is for the same hour and host, and no export has recorded its input; \
                 use a new directory, or --host-name for an input from another host",
                escape::file_name(path)
            ))),
            None => Ok(()),
        }
    }

    /// Refuses files with other columns: databases drop some of them, or fail.
    pub(super) fn refuse_other_columns(&self, table: Table, replaced: &[&Manifest]) -> io::Result<()> {
        let Export { folder, format, shape, .. } = &self.export;
        let own = BTreeSet::from_iter(table.columns(shape.has_schemas).map(|column| column.name));
        let leaving = self.listed(replaced.iter().copied());
        for path in stored::files_below(&folder.join(table.name()), *format) {
            let names = stored::column_names(&path, *format).map_err(|error| about(&path, &error))?;
            let other = BTreeSet::from_iter(names.iter().map(String::as_str));
            let differing = Vec::from_iter(own.symmetric_difference(&other).copied());
            if !differing.is_empty() && !leaving.contains(&path) {
                let reason = format!(
                    "has other columns than this export (only one has {}); export into a new directory",
                    escape::line(&differing.join(", "))
                );
                return Err(about(&path, &io::Error::other(reason)));
            }
        }
        Ok(())
    }
}
