//! From bytes to trees: frames, records and log files.

/// Makes two tests of a function whose argument says whether to use the corpus in addition to the samples.
/// With `one_in`, the function also takes a sweep, and `cargo test` tries only a part of the cases.
macro_rules! test_with_and_without_corpus {
    ($(#[$ignore:meta])? $name:ident) => {
        mod $name {
            #[test]
            $(#[$ignore])?
            fn in_the_samples() {
                super::$name(false);
            }

            #[test]
            #[ignore = "needs ../shared"]
            fn in_the_corpus() {
                super::$name(true);
            }
        }
    };
    ($(#[$ignore:meta])? $name:ident, one_in = $one_in:expr $(, thinned_by = $factor:expr)?) => {
        mod $name {
            use $crate::common::sweep::{Sweep, scored_sweep_tests};

            fn without_the_corpus(sweep: &Sweep) {
                super::$name(sweep, false);
            }
            scored_sweep_tests!($(#[$ignore])? without_the_corpus, one_in = $one_in $(, thinned_by = $factor)?);

            #[test]
            #[ignore = "needs ../shared"]
            fn in_the_corpus() {
                super::$name(&Sweep::whole()$(.thinned_by($factor))?, true);
            }
        }
    };
}

/// Returns the name of a list of known misses, for one of the two tests of `test_with_and_without_corpus`.
fn list_name(name: &str, corpus: bool) -> String {
    if corpus { format!("{name}_in_the_corpus") } else { name.to_owned() }
}

mod alone;
mod answers;
mod anywhere;
mod bounded_frames;
mod broken_frames;
mod buffers;
mod by_hand;
mod checksums;
mod conformance;
pub mod conversations;
mod copies;
mod corpus_frames;
mod cut_messages;
mod dump_tool;
mod fragments;
mod headlines;
mod identify;
mod kafka_facts;
mod limits;
mod log_directories;
mod log_files;
mod readings;
mod readings_in_commands;
mod real_clients;
mod realistic;
mod realistic_exchanges;
mod records;
pub mod repairs;
mod repeated_shapes;
mod reports;
mod round_trip;
mod saved_streams;
mod sections;
mod segments;
mod valid_readings;
mod verdicts;
