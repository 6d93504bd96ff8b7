//! Reads the files of a data set back, to recognize and to copy their rows.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::file::statistics::Statistics;
use parquet::record::Field;
use parquet::schema::types::Type;
use serde_json::Value;

use super::cells::{Cell, Header};
use super::parquet::ParquetFile;
use super::{FileFormat, TextFormat};
use crate::query::rows::Table;
use crate::render::csv;

/// Whether a file has the name that an export gives it.
pub(super) fn is_of_export(path: &Path, format: FileFormat) -> bool {
    let name = path.file_name().unwrap_or_default().as_encoded_bytes();
    name.get(..16).is_some_and(|id| id.iter().all(u8::is_ascii_hexdigit))
        && path.extension().is_some_and(|extension| extension == format.extension())
}

/// The files of exports in a folder and below it.
pub(super) fn files_below(folder: &Path, format: FileFormat) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            files.extend(files_below(&entry.path(), format));
        } else if is_of_export(&entry.path(), format) {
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

/// Copies a file of records without the rows that are `known`. `has_schemas` is that of [`Table::columns`].
pub(super) fn copy_records(
    from: &Path,
    out: File,
    (format, has_schemas): (FileFormat, bool),
    known: &[bool],
) -> io::Result<()> {
    let (file, mut out) = (File::open(from)?, BufWriter::new(out));
    let FileFormat::Text(format) = format else {
        let mut copy = ParquetFile::new(out, Table::Records, has_schemas)?;
        for (row, _) in SerializedFileReader::new(file)?.into_iter().zip(known).filter(|(_, known)| !**known)
        {
            let fields = row?.into_columns();
            let headers = Vec::from_iter(fields.iter().flat_map(|(_, field)| headers_in(field)));
            copy.row(Vec::from_iter(fields.iter().map(|(_, field)| cell(field, &headers))).iter())?;
        }
        return copy.finish()?.flush();
    };
    let (mut input, mut row) = (BufReader::new(file), Vec::new());
    let is_csv = format == TextFormat::Csv;
    let heading: &[bool] = if is_csv { &[false] } else { &[] };
    for is_known in heading.iter().chain(known) {
        row.clear();
        // In CSV, a line break within quotes belongs to a field.
        let mut quotes = 0;
        while let len @ 1.. = input.read_until(b'\n', &mut row)? {
            quotes += row[row.len() - len..].iter().filter(|byte| **byte == b'"').count();
            if !is_csv || quotes % 2 == 0 {
                break;
            }
        }
        if !is_known {
            out.write_all(&row)?;
        }
    }
    out.flush()
}

fn cell<'c>(field: &'c Field, headers: &'c [Header<'c>]) -> Cell<'c> {
    match field {
        Field::Bool(value) => Cell::Bool(*value),
        Field::Int(number) => Cell::Int((*number).into()),
        Field::Long(number) | Field::TimestampMicros(number) => Cell::Int(*number),
        Field::Str(text) => Cell::Text(text),
        Field::Bytes(bytes) => Cell::Bytes(bytes.data()),
        Field::ListInternal(_) => Cell::Headers(headers),
        _ => Cell::Null,
    }
}

fn headers_in(field: &Field) -> Vec<Header<'_>> {
    let Field::ListInternal(list) = field else { return Vec::new() };
    let mut headers = Vec::new();
    for element in list.elements() {
        let Field::Group(header) = element else { continue };
        match Vec::from_iter(header.get_column_iter().map(|(_, field)| cell(field, &[])))[..] {
            [Cell::Text(key), Cell::Bytes(value)] => {
                headers.push(Header { key: key.into(), value: Some(value) })
            }
            [Cell::Text(key), _] => headers.push(Header { key: key.into(), value: None }),
            _ => {}
        }
    }
    headers
}

/// Passes on some columns of each row. Equal values have equal bytes in files of one format. Null has none, and
/// neither has a column that is missing.
pub(super) fn read(
    path: &Path,
    format: FileFormat,
    columns: &[&str],
    receive: &mut dyn FnMut(&[Vec<u8>]),
) -> io::Result<()> {
    let file = File::open(path)?;
    match format {
        FileFormat::Parquet => parquet(file, columns, receive),
        FileFormat::Text(TextFormat::Csv) => read_csv(BufReader::new(file), columns, receive),
        FileFormat::Text(TextFormat::Ndjson) => BufReader::new(file).lines().try_for_each(|line| {
            let row: Value = serde_json::from_str(&line?)?;
            let cells = columns.iter().map(|column| match &row[column] {
                Value::Null => Vec::new(),
                Value::String(text) => text.clone().into_bytes(),
                value => value.to_string().into_bytes(),
            });
            receive(&Vec::from_iter(cells));
            Ok(())
        }),
    }
}

/// The times of the rows, if the file states them.
pub(super) fn times(path: &Path) -> Option<RangeInclusive<i64>> {
    let reader = SerializedFileReader::new(File::open(path).ok()?).ok()?;
    let (mut first, mut last) = (i64::MAX, i64::MIN);
    for group in reader.metadata().row_groups() {
        let column = group.columns().iter().find(|column| column.column_descr().name() == "time")?;
        let Statistics::Int64(times) = column.statistics()? else { return None };
        (first, last) = (first.min(*times.min_opt()?), last.max(*times.max_opt()?));
    }
    Some(first..=last)
}

fn parquet(file: File, columns: &[&str], receive: &mut dyn FnMut(&[Vec<u8>])) -> io::Result<()> {
    let reader = SerializedFileReader::new(file)?;
    let schema = reader.metadata().file_metadata().schema();
    let fields = schema.get_fields().iter().filter(|field| columns.contains(&field.name())).cloned();
    let projection = Type::group_type_builder(schema.name()).with_fields(fields.collect()).build()?;
    let place = |name: &str| columns.iter().position(|column| *column == name);
    let places = Vec::from_iter(projection.get_fields().iter().filter_map(|field| place(field.name())));
    let mut cells = vec![Vec::new(); columns.len()];
    for row in reader.get_row_iter(Some(projection))? {
        for (place, (_, field)) in places.iter().zip(row?.get_column_iter()) {
            let cell = &mut cells[*place];
            cell.clear();
            match field {
                Field::Int(number) => cell.extend(number.to_le_bytes()),
                Field::Long(number) | Field::TimestampMicros(number) => cell.extend(number.to_le_bytes()),
                Field::Str(text) => cell.extend(text.as_bytes()),
                Field::Bytes(bytes) => cell.extend(bytes.data()),
                _ => {}
            }
        }
        receive(&cells);
    }
    Ok(())
}

/// Passes on some columns of each row of CSV. A column that is missing is empty.
///
/// # Errors
/// If `input` cannot be read.
pub fn read_csv(
    mut input: impl BufRead,
    columns: &[&str],
    receive: &mut dyn FnMut(&[Vec<u8>]),
) -> io::Result<()> {
    let names = csv_row(&mut input)?.unwrap_or_default();
    let places =
        Vec::from_iter(columns.iter().map(|column| names.iter().position(|name| name == column.as_bytes())));
    while let Some(mut row) = csv_row(&mut input)? {
        let cells = places.iter().map(|place| place.and_then(|at| row.get_mut(at)).map(std::mem::take));
        receive(&Vec::from_iter(cells.map(Option::unwrap_or_default)));
    }
    Ok(())
}

/// The fields of the next row, without quotes and guards against formulas.
fn csv_row(input: &mut impl BufRead) -> io::Result<Option<Vec<Vec<u8>>>> {
    let (mut row, mut field, mut is_quoted) = (Vec::new(), Vec::new(), false);
    let mut previous = 0;
    for byte in io::Read::bytes(input) {
        let byte = byte?;
        let follows_quote = std::mem::replace(&mut previous, byte) == b'"';
        match byte {
            b'"' => {
                if follows_quote && !is_quoted {
                    field.push(byte);
                }
                is_quoted = !is_quoted;
            }
            end @ (b',' | b'\n') if !is_quoted => {
                row.push(csv::without_guards(&field).to_vec());
                field.clear();
                if end == b'\n' {
                    return Ok(Some(row));
                }
            }
            byte => field.push(byte),
        }
    }
    Ok(None)
}
