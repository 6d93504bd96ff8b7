//! The reasons for which an export is refused, each with the advice that works for it.

use std::collections::{BTreeSet, HashSet};
use std::io;
use std::path::{Path, PathBuf};

use super::{NewFile, Publication};
use crate::data_set::input_extent::{InputExtent, Overlap};
use crate::data_set::manifest::Manifest;
use crate::data_set::run_inputs::Conflict;
use crate::data_set::{Export, about, stored};
use crate::query::rows::Table;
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
        let mut names = BTreeSet::new();
        let mut replaceable = Vec::new();
        let mut cause = None;
        let mut can_replace = !files.is_empty();
        for other in earlier {
            let mut conflicts = self.inputs.conflicts(other, other.host == host);
            // A short input can lie within one that was rightly added after it.
            conflicts.retain(|conflict| !is_repeat || conflict.overlap != Overlap::Time);
            if conflicts.is_empty() || !self.has_rows(other) {
                continue;
            }
            names.extend(conflicts.iter().map(|conflict| conflict.name));
            if repeated.iter().any(|same| same.path == other.path) {
                continue;
            }
            if self.inputs.include(other) {
                replaceable.push(other);
                cause.get_or_insert(conflicts[0]);
            } else {
                can_replace = false;
                cause = Some(conflicts[0]);
            }
        }
        let Some(cause) = cause else { return Ok(Vec::new()) };
        if can_replace && self.export.replaces {
            return Ok(replaceable);
        }
        let mut advice = Vec::new();
        if names.len() < self.inputs.count() && self.refuse_misfits(files, &[], earlier).is_ok() {
            advice.push(if names.len() == 1 { "leave out that input" } else { "leave out those inputs" });
        }
        advice.push("use a new directory");
        if can_replace && self.refuse_misfits(files, &replaceable, earlier).is_ok() {
            advice.push("pass --replace to delete the earlier export");
        }
        let reason = self.reason_for(&cause, if names.len() == 1 { "it" } else { cause.name });
        let names = escape::line(&Vec::from_iter(names).join(", ")).to_string();
        let unreplaced = self.why_unreplaced(files);
        let advice = advice.join(", or ");
        Err(io::Error::other(format!("rows could be doubled by {names}: {reason}{unreplaced}; {advice}")))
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

    /// The part of a refusal that says why `--replace` has not helped.
    fn why_unreplaced(&self, files: &[NewFile]) -> &'static str {
        if !self.export.replaces {
            ""
        } else if self.export.is_live {
            "; a pipe replaces nothing"
        } else if files.is_empty() {
            "; nothing was replaced, since this export has no rows"
        } else {
            "; nothing was replaced, since an input of that export is missing or has become shorter"
        }
    }

    /// Refuses new files that do not go with the files that stay.
    pub(super) fn refuse_misfits(
        &self,
        files: &[NewFile],
        replaced: &[&Manifest],
        earlier: &[Manifest],
    ) -> io::Result<()> {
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
