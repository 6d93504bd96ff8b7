//! The cells of a row, which are read through the vocabulary of expressions.

use std::borrow::Cow;
use std::cell::OnceCell;

use crate::protocol::codec::text::utf8_lossy;
use crate::query::expression::vocabulary::Property;
use crate::query::expression::{Datum, Row, Type, Unit};
use crate::query::rows::{COMMON, Column, ColumnType, Table};

/// The greatest number of columns that are read together.
const MAX_COLUMNS: usize = 23;

/// A value.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Cell<'c> {
    /// No value.
    Null,
    /// For [`ColumnType::Bool`].
    Bool(bool),
    /// For the types of integers, and for [`ColumnType::Time`].
    Int(i64),
    /// For [`ColumnType::Time`]: milliseconds that are centuries from 1970, as those of a timestamp in the wrong unit.
    DistantTime(i64),
    /// For [`ColumnType::Text`].
    Text(&'c str),
    /// For [`ColumnType::Bytes`].
    Bytes(&'c [u8]),
    /// For [`ColumnType::Headers`].
    Headers(&'c [Header<'c>]),
}

/// A header of a record.
#[derive(Clone, PartialEq, Debug)]
pub struct Header<'c> {
    /// The key. Invalid UTF-8 is replaced.
    pub key: std::borrow::Cow<'c, str>,
    /// The value; `None` if it is null or hidden.
    pub value: Option<&'c [u8]>,
}

/// Reads the cells of all tables.
pub(super) struct Cells {
    /// The columns that all tables have, after the id of the export.
    common: Vec<Source>,
    own: [Vec<Source>; Table::ALL.len()],
    shows_secrets: bool,
}

struct Source {
    column_type: ColumnType,
    property: &'static Property,
}

impl Source {
    fn of(column: &Column) -> Source {
        let property = Property::named(column.property).expect("each column has a row in the vocabulary");
        Source { column_type: column.column_type, property }
    }
}

impl Cells {
    pub fn new(shows_secrets: bool) -> Cells {
        let own = Table::ALL.map(|table| table.own_columns().iter().map(Source::of).collect());
        Cells { common: COMMON[1..].iter().map(Source::of).collect(), own, shows_secrets }
    }

    /// Passes the cells that all rows of a message have.
    pub fn with_common<T>(
        &self,
        capture_id: &str,
        row: &Row<'_>,
        receive: impl FnOnce(&[Cell<'_>]) -> T,
    ) -> T {
        let texts = [const { OnceCell::new() }; COMMON.len()];
        let mut cells = [Cell::Text(capture_id); COMMON.len()];
        for ((cell, source), text) in cells[1..].iter_mut().zip(&self.common).zip(&texts) {
            *cell = self.cell(source, row, text);
        }
        receive(&cells)
    }

    /// Passes the cells that only a table has.
    pub fn with_own<T>(&self, table: Table, row: &Row<'_>, receive: impl FnOnce(&[Cell<'_>]) -> T) -> T {
        let sources = &self.own[table as usize];
        let headers = self.headers(row);
        let texts = [const { OnceCell::new() }; MAX_COLUMNS];
        let mut cells = [Cell::Null; MAX_COLUMNS];
        for ((cell, source), text) in cells.iter_mut().zip(sources).zip(&texts) {
            *cell = match source.column_type {
                ColumnType::Headers => Cell::Headers(&headers),
                _ => self.cell(source, row, text),
            };
        }
        receive(&cells[..sources.len()])
    }

    /// `text` takes a text that the row does not have as it is.
    #[inline]
    fn cell<'r>(&self, source: &Source, row: &Row<'r>, text: &'r OnceCell<String>) -> Cell<'r> {
        let kept = |own: Cow<'r, str>| match own {
            Cow::Borrowed(own) => Cell::Text(own),
            Cow::Owned(own) => Cell::Text(text.get_or_init(|| own)),
        };
        match (source.property.single(row, self.shows_secrets), &source.property.value_type) {
            (Datum::Bool(value), _) => Cell::Bool(value),
            (Datum::Integer(0), Type::Symbol(_)) if source.property.zero_is_none => Cell::Null,
            (Datum::Integer(number), Type::Symbol(symbols)) => {
                symbols.name(row.context.catalogue, number).map_or(Cell::Null, kept)
            }
            (Datum::Integer(time), Type::Integer(Unit::CaptureTime, _)) => Cell::Int(time.div_euclid(1000)),
            (Datum::Integer(time), Type::Integer(Unit::Date(unit), _)) => time
                .checked_mul(*unit)
                .map_or(Cell::DistantTime(time), |nanoseconds| Cell::Int(nanoseconds / 1000)),
            (Datum::Integer(number), _) => Cell::Int(number),
            (Datum::Bytes(bytes), _) if source.column_type == ColumnType::Bytes => Cell::Bytes(bytes),
            (Datum::Bytes(bytes), _) => kept(utf8_lossy(bytes)),
            (Datum::Endpoint(end), _) => kept(end.ip().to_string().into()),
            // Programs rely on a number in this column.
            (Datum::Absent, _) if source.property.name() == "records" => Cell::Int(0),
            _ => Cell::Null,
        }
    }

    fn headers<'r>(&self, row: &Row<'r>) -> Vec<Header<'r>> {
        let Some(record) = row.record else { return Vec::new() };
        let content = |node: Option<usize>| match record.content(node?, self.shows_secrets) {
            Datum::Bytes(bytes) => Some(bytes),
            _ => None,
        };
        let headers = record.headers().map(|header| Header {
            key: String::from_utf8_lossy(content(header.key).unwrap_or_default()),
            value: content(header.value),
        });
        headers.collect()
    }
}
