//! Reads the files of a data set back, as far as is needed to recognize their rows.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::ops::RangeInclusive;
use std::path::Path;

use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::file::statistics::Statistics;
use parquet::record::Field;
use parquet::schema::types::Type;
use serde_json::Value;

use super::{FileFormat, TextFormat};

/// Passes on some columns of each row. `columns` must be in the order of the file. Equal values have equal bytes in
/// files of one format, and null has none.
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
    let mut cells = vec![Vec::new(); columns.len()];
    for row in reader.get_row_iter(Some(projection))? {
        for (cell, (_, field)) in cells.iter_mut().zip(row?.get_column_iter()) {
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
    for byte in io::Read::bytes(input) {
        match byte? {
            b'"' => is_quoted = !is_quoted,
            b'\'' if field.is_empty() => {}
            end @ (b',' | b'\n') if !is_quoted => {
                row.push(std::mem::take(&mut field));
                if end == b'\n' {
                    return Ok(Some(row));
                }
            }
            byte => field.push(byte),
        }
    }
    Ok(None)
}
