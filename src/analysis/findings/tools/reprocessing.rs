//! An application that receives its input again also writes its output again, with the old timestamps.

use crate::analysis::cluster::ClientKey;
use crate::analysis::findings::Finding;
use crate::analysis::findings::diagnosis::Key;
use crate::analysis::findings::report::Report;
use crate::analysis::ledger::Reader;

/// The redeliveries to the application of a producer.
pub struct Reprocessing {
    reader: Reader,
    name: String,
    records: u64,
}

impl Reprocessing {
    /// Finds redeliveries that can account for at least half of a number of written records.
    pub fn find(producer: ClientKey, written: u64, report: &Report<'_>) -> Option<Reprocessing> {
        let Report { applications, ledger, cluster, .. } = *report;
        let reader = applications.of_client(producer)?.reader;
        let inputs = ledger.accounts().filter(|account| {
            !account.is_mixed && !account.is_restoring && ledger.reader_of(account) == reader
        });
        let records = inputs.map(|account| account.tally.repeated).fold(0, u64::saturating_add);
        (records >= written.div_ceil(2)).then(|| Reprocessing { reader, name: reader.name(cluster), records })
    }

    /// States it as the cause of a finding about the output.
    pub fn explain(&self, finding: &mut Finding) {
        let Reprocessing { reader, name, records } = self;
        finding
            .and(format!("The application consumes as {name}, to which {records} records were redelivered."))
            .fact("redelivered", *records as i64)
            .involves(reader.group().map(Key::Group))
            .because(
                "The application reprocessed its input, and wrote the results again.",
                "Find out why the input was redelivered.",
            )
            .unless_explained();
    }
}
