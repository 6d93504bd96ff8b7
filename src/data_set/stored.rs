//! Finds the files of a data set, and their columns.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};

use parquet::file::reader::{FileReader, SerializedFileReader};

use super::FileFormat;
use crate::render::export::TextFormat;

/// Whether a file has the name that an export gives it.
fn is_of_export(path: &Path, format: FileFormat) -> bool {
    let name = path.file_name().unwrap_or_default().as_encoded_bytes();
    name.get(..16).is_some_and(|id| id.iter().all(u8::is_ascii_hexdigit))
        && path.extension().is_some_and(|extension| extension == format.extension())
}

/// The files of exports in a folder and below it.
pub(super) fn files_below(folder: &Path, format: FileFormat) -> Vec<PathBuf> {
    find_files(folder, &|path| is_of_export(path, format))
}

pub(super) fn find_files(folder: &Path, is_wanted: &dyn Fn(&Path) -> bool) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            files.extend(find_files(&entry.path(), is_wanted));
        } else if is_wanted(&entry.path()) {
            files.push(entry.path());
        }
    }
    files
}

/// The names of the columns of a file.
pub(super) fn column_names(path: &Path, format: FileFormat) -> io::Result<Vec<String>> {
    let file = File::open(path)?;
    let FileFormat::Text(format) = format else {
        let reader = SerializedFileReader::new(file)?;
        let fields = reader.metadata().file_metadata().schema().get_fields();
        return Ok(fields.iter().map(|field| field.name().to_owned()).collect());
    };
    let mut line = String::new();
    BufReader::new(file).read_line(&mut line)?;
    Ok(match format {
        TextFormat::Csv => line.trim_end().split(',').map(str::to_owned).collect(),
        TextFormat::Ndjson => serde_json::from_str::<serde_json::Map<_, _>>(&line)?.keys().cloned().collect(),
    })
}
