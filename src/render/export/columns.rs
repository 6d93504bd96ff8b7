//! The values of a Parquet column that have not been written.

use std::io::Write;

use parquet::data_type::{BoolType, ByteArray, ByteArrayType, Int32Type, Int64Type};
use parquet::errors::Result;
use parquet::file::writer::{SerializedColumnWriter, SerializedRowGroupWriter};

use super::cells::{Cell, Header};
use crate::query::rows::ColumnType;

/// The values of a column, in the form of Parquet's Dremel encoding.
pub(super) struct ColumnBuffer {
    values: Values,
    /// 1 for each value, and 0 for null.
    levels: Vec<i16>,
}

enum Values {
    Bool(Vec<bool>),
    Int32(Vec<i32>),
    Int64(Vec<i64>),
    Bytes(Texts),
    Headers(Headers),
}

/// Strings of bytes, one after the other.
#[derive(Default)]
struct Texts {
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl Texts {
    fn push(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
        self.ends.push(self.bytes.len());
    }

    /// Takes the strings. They share their memory.
    fn take(&mut self) -> Vec<ByteArray> {
        let all = ByteArray::from(std::mem::take(&mut self.bytes));
        let mut start = 0;
        let slice = |end: usize| {
            let text = all.slice(start, end - start);
            start = end;
            text
        };
        self.ends.drain(..).map(slice).collect()
    }
}

/// Lists of headers, as two columns with the same repetition.
#[derive(Default)]
struct Headers {
    keys: Texts,
    values: Texts,
    /// 0 for an empty list, 1 for a header without a value, otherwise 2.
    levels: Vec<i16>,
    /// 0 for the first header of a record, otherwise 1.
    repetitions: Vec<i16>,
}

impl Headers {
    fn push(&mut self, headers: &[Header<'_>]) {
        if headers.is_empty() {
            self.levels.push(0);
            self.repetitions.push(0);
        }
        for (place, header) in headers.iter().enumerate() {
            self.keys.push(header.key.as_bytes());
            if let Some(value) = header.value {
                self.values.push(value);
            }
            self.levels.push(if header.value.is_some() { 2 } else { 1 });
            self.repetitions.push(i16::from(place > 0));
        }
    }
}

impl ColumnBuffer {
    pub fn new(column_type: ColumnType) -> ColumnBuffer {
        let values = match column_type {
            ColumnType::Bool => Values::Bool(Vec::new()),
            ColumnType::Int32 => Values::Int32(Vec::new()),
            ColumnType::Int64 | ColumnType::Counter | ColumnType::Time => Values::Int64(Vec::new()),
            ColumnType::Text | ColumnType::Bytes => Values::Bytes(Texts::default()),
            ColumnType::Headers => Values::Headers(Headers::default()),
        };
        ColumnBuffer { values, levels: Vec::new() }
    }

    /// Appends a value. One that the column cannot have becomes null. Returns the number of bytes that it takes.
    pub fn push(&mut self, cell: &Cell<'_>) -> usize {
        let (is_present, size) = match (&mut self.values, cell) {
            (Values::Bool(values), Cell::Bool(value)) => {
                values.push(*value);
                (true, 1)
            }
            (Values::Int32(values), Cell::Int(value)) => match i32::try_from(*value) {
                Ok(value) => {
                    values.push(value);
                    (true, 4)
                }
                Err(_) => (false, 0),
            },
            (Values::Int64(values), Cell::Int(value)) => {
                values.push(*value);
                (true, 8)
            }
            (Values::Int64(values), Cell::DistantTime(milliseconds)) => {
                let microseconds = milliseconds.checked_mul(1000);
                values.extend(microseconds);
                (microseconds.is_some(), 8)
            }
            (Values::Bytes(values), Cell::Text(text)) => {
                values.push(text.as_bytes());
                (true, text.len() + size_of::<usize>())
            }
            (Values::Bytes(values), Cell::Bytes(bytes)) => {
                values.push(bytes);
                (true, bytes.len() + size_of::<usize>())
            }
            (Values::Headers(values), Cell::Headers(headers)) => {
                values.push(headers);
                let sizes =
                    headers.iter().map(|header| header.key.len() + header.value.map_or(0, <[u8]>::len));
                return sizes.sum::<usize>() + (headers.len() + 1) * 2 * size_of::<usize>();
            }
            _ => (false, 0),
        };
        self.levels.push(i16::from(is_present));
        size + size_of::<i16>()
    }

    /// Writes the values as the next column of a row group, or as the next two for headers. Keeps allocated
    /// memory.
    pub fn write<W: Write + Send>(&mut self, group: &mut SerializedRowGroupWriter<'_, W>) -> Result<()> {
        let levels = Some(&*self.levels);
        match &mut self.values {
            Values::Bool(values) => {
                next(group, |column| column.typed::<BoolType>().write_batch(values, levels, None))?;
                values.clear();
            }
            Values::Int32(values) => {
                next(group, |column| column.typed::<Int32Type>().write_batch(values, levels, None))?;
                values.clear();
            }
            Values::Int64(values) => {
                next(group, |column| column.typed::<Int64Type>().write_batch(values, levels, None))?;
                values.clear();
            }
            Values::Bytes(texts) => {
                let values = texts.take();
                next(group, |column| column.typed::<ByteArrayType>().write_batch(&values, levels, None))?;
            }
            Values::Headers(headers) => {
                let Headers { keys, values, levels, repetitions } = headers;
                let (keys, values, repetitions) = (keys.take(), values.take(), Some(&**repetitions));
                let key_levels: Vec<i16> = levels.iter().map(|level| (*level).min(1)).collect();
                next(group, |column| {
                    column.typed::<ByteArrayType>().write_batch(&keys, Some(&key_levels), repetitions)
                })?;
                next(group, |column| {
                    column.typed::<ByteArrayType>().write_batch(&values, Some(levels), repetitions)
                })?;
                *headers = Headers::default();
            }
        }
        self.levels.clear();
        Ok(())
    }
}

/// Writes the next column of a row group.
fn next<W: Write + Send>(
    group: &mut SerializedRowGroupWriter<'_, W>,
    write: impl FnOnce(&mut SerializedColumnWriter<'_>) -> Result<usize>,
) -> Result<()> {
    let Some(mut column) = group.next_column()? else { return Ok(()) };
    write(&mut column)?;
    column.close()
}
