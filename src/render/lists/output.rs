//! The lines of a list on their way to the output.

use std::io::{self, Write};

use super::Aligned;
use crate::query::expression::{Order, Row, Sorter};
use crate::support::budget::Budget;

/// The text is written when it exceeds this number of bytes.
const FLUSH_AT: usize = 1 << 16;

/// Writes lines in the wanted order.
pub struct ListOutput<W> {
    out: W,
    /// The text that has not been written. Headings and notes can be added to it directly.
    pub text: Vec<u8>,
    /// Lays out lines that consist of cells.
    pub(crate) table: Option<Aligned>,
    /// `None` if lines are written as they come.
    sorter: Option<Sorter<Box<[u8]>>>,
    /// The number of such lines that are still wanted.
    wanted: u64,
}

impl<W: Write> ListOutput<W> {
    /// Starts without lines.
    pub fn new(out: W, order: Order, budget: &Budget) -> ListOutput<W> {
        ListOutput {
            out,
            text: Vec::with_capacity(FLUSH_AT + (4 << 10)),
            table: None,
            wanted: order.top.unwrap_or(u64::MAX),
            sorter: order.holds_rows().then(|| Sorter::new(order, budget)),
        }
    }

    /// Whether the lines wait for the end of the input.
    pub fn is_sorted(&self) -> bool {
        self.sorter.is_some()
    }

    /// Adds what `write` appends for a row, unless that is not among the wanted ones.
    ///
    /// # Errors
    /// If `write` fails, or the output cannot be written to.
    #[inline]
    pub fn add(
        &mut self,
        row: &Row<'_>,
        write: impl FnOnce(&mut Vec<u8>) -> io::Result<()>,
    ) -> io::Result<()> {
        let start = self.text.len();
        if let Some(sorter) = &mut self.sorter {
            let Some(rank) = sorter.rank(row) else { return Ok(()) };
            write(&mut self.text)?;
            if let size @ 1.. = self.text.len() - start {
                sorter.push(rank, self.text[start..].into(), size);
                self.text.truncate(start);
            }
        } else if self.wanted > 0 {
            write(&mut self.text)?;
            self.wanted -= u64::from(self.text.len() > start);
            self.lay_out(start);
        }
        self.write_if_full()
    }

    /// Passes the text from `start` on through the table, if there is one.
    #[inline]
    fn lay_out(&mut self, start: usize) {
        if let Some(table) = &mut self.table {
            table.take_line(&mut self.text, start);
        }
    }

    /// Writes the text if there is enough of it.
    ///
    /// # Errors
    /// If the output cannot be written to.
    #[inline]
    pub fn write_if_full(&mut self) -> io::Result<()> {
        if self.text.len() < FLUSH_AT { Ok(()) } else { self.write() }
    }

    fn write(&mut self) -> io::Result<()> {
        let result = self.out.write_all(&self.text);
        self.text.clear();
        result
    }

    /// Writes all lines that need not wait.
    ///
    /// # Errors
    /// If the output cannot be written to.
    pub fn flush(&mut self) -> io::Result<()> {
        if let Some(table) = &mut self.table {
            table.flush(&mut self.text);
        }
        self.write().and_then(|()| self.out.flush())
    }

    /// Writes the rest at the end of the input.
    ///
    /// # Errors
    /// If the output cannot be written to.
    pub fn finish(&mut self) -> io::Result<()> {
        for line in self.sorter.take().iter_mut().flat_map(Sorter::take) {
            let start = self.text.len();
            self.text.extend_from_slice(&line);
            self.lay_out(start);
            self.write_if_full()?;
        }
        self.flush()
    }
}
