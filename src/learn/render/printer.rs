//! The printer's methods for tours.

use std::io::{self, Write};

use super::tour::{self, TourView};
use crate::learn::tour::{Entry, Tour};
use crate::render::printer::{Form, Printer};

impl Printer<'_> {
    /// Writes the list of tours.
    pub fn tours(&self, out: &mut dyn Write, tours: &[Entry]) -> io::Result<()> {
        tour::text::write_list(out, tours, self.options.width, &self.theme)
    }

    /// Writes a tour.
    pub fn tour(&self, out: &mut dyn Write, tour: &Tour) -> io::Result<()> {
        let view = TourView { tour, catalogue: self.catalogue, show_secrets: self.show_secrets };
        match self.form {
            Form::Html => tour::html::write_html(out, view),
            _ => tour::text::write_tour(out, view, self.options.width, &self.theme),
        }
    }
}
