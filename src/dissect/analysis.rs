//! Findings and statistics of captures.

use std::io;

use crate::analysis::findings::{Check, Findings, Listener};
use crate::analysis::render::findings::WORDING;
use crate::analysis::{Statistics, TableChoice, TableKind};
use crate::capture::Note;
use crate::capture::reader::CaptureInput;
use crate::query::reader::Reader;

impl<'d> Reader<'d> {
    /// Reads captures and returns what `kdissect check` finds in them, causes first. `on_note` receives the notes
    /// that are not findings, such as those about damaged files.
    ///
    /// ```
    /// use kdissect::{CaptureInput, Definitions, Reader};
    ///
    /// let capture = CaptureInput::open("samples/captures/java_errors.pcap")?;
    /// let findings = Reader::new(Definitions::embedded()).check(vec![capture], |note| eprintln!("{note}"));
    /// assert!(findings.list.iter().any(|finding| finding.kind.id == "not-authorized"));
    /// # Ok::<(), kdissect::Error>(())
    /// ```
    pub fn check(self, inputs: Vec<CaptureInput>, mut on_note: impl FnMut(&Note) + Send) -> Findings {
        let mut check =
            Check::new(self.catalogue, &self.filter, &self.settings.budget, WORDING, Notes(&mut on_note));
        // This sink does not fail, and the findings say what is incomplete.
        _ = self.without_records().read(inputs, &mut check);
        check.findings()
    }

    /// Like [`Reader::check`], for a capture in memory, and without threads or notes.
    pub(super) fn check_bytes(self, name: &str, capture: &[u8]) -> io::Result<Findings> {
        let mut on_note = |_: &Note| {};
        let mut check =
            Check::new(self.catalogue, &self.filter, &self.settings.budget, WORDING, Notes(&mut on_note));
        self.without_records().read_bytes(name, capture, &mut check)?;
        Ok(check.findings())
    }

    /// Returns a sink for this reader that collects the tables of `kdissect stats`, each with at most `top` rows and
    /// one for the others.
    ///
    /// ```
    /// use kdissect::statistics::{Table, TableKind};
    /// use kdissect::{CaptureInput, Definitions, Reader};
    ///
    /// let reader = Reader::new(Definitions::embedded()).without_records();
    /// let mut statistics = reader.statistics(&[TableKind::Topic], 10);
    /// reader.read(vec![CaptureInput::open("samples/captures/java_codecs.pcap")?], &mut statistics)?;
    /// let [Table::Topics(rows)] = &statistics.finish()[..] else { panic!("one table was requested") };
    /// assert_eq!(rows[0].key.as_deref(), Some("orders"));
    /// # Ok::<(), kdissect::Error>(())
    /// ```
    pub fn statistics(&self, kinds: &[TableKind], top: usize) -> Statistics<'d> {
        Statistics::with_catalogue(
            self.catalogue,
            &self.filter,
            &TableChoice::new(kinds, top),
            &self.settings.budget,
        )
    }
}

struct Notes<'n>(&'n mut (dyn FnMut(&Note) + Send));

impl Listener for Notes<'_> {
    fn note(&mut self, note: &Note) -> io::Result<()> {
        (self.0)(note);
        Ok(())
    }
}
