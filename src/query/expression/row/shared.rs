//! The values that all rows of a message have. Reading them can mean decoding a large message again.

use std::cell::RefCell;
use std::rc::Rc;

use crate::inspect::values::{Accept, Values};

/// The values of the columns that have been read so far, by the keys of those columns.
#[derive(Default)]
pub(crate) struct SharedValues(RefCell<Vec<(usize, Rc<Values>)>>);

impl SharedValues {
    /// The values of a column, which `read` passes on the first time.
    pub fn get_or_read(&self, key: usize, read: impl FnOnce(Accept<'_>) -> bool) -> Rc<Values> {
        if let Some((_, known)) = self.0.borrow().iter().find(|(known, _)| *known == key) {
            return Rc::clone(known);
        }
        let mut values = Values::default();
        read(&mut |value| {
            values.push(value);
            false
        });
        let values = Rc::new(values);
        self.0.borrow_mut().push((key, Rc::clone(&values)));
        values
    }
}
