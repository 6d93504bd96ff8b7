//! Client ids in a narrow column, shortened so that different ones stay different.

use std::borrow::Cow;

use foldhash::HashMap;

use crate::render::fit::columns;
use crate::render::table::{shortened, shortenings};

/// The maximum number of ids that are told apart. Nobody compares more than these by eye.
const MAX_KNOWN: usize = 1000;

/// The ids that were too wide, each with its label. A list is written as it is read, so a label never changes.
#[derive(Default)]
pub(super) struct ClientLabels(HashMap<String, String>);

impl ClientLabels {
    /// `width` must be the same in each call.
    pub fn label<'l>(&'l mut self, id: &'l str, width: usize) -> Cow<'l, str> {
        if columns(id.as_bytes()) <= width {
            return id.into();
        }
        if !self.0.contains_key(id) && self.0.len() < MAX_KNOWN {
            self.0.insert(id.to_owned(), self.new_label(id, width));
        }
        self.0.get(id).map_or_else(|| shortened(id, width), |label| label.into())
    }

    /// The best label that fits none of the earlier ids, or else one with a number.
    fn new_label(&self, id: &str, width: usize) -> String {
        let fits_other = |label: &str| {
            let (start, end) = label.split_once('…').unwrap_or((label, ""));
            self.0.keys().any(|other| other.starts_with(start) && other.ends_with(end))
        };
        shortenings(id, width).into_iter().find(|label| !fits_other(label)).unwrap_or_else(|| {
            let number = format!("~{}", self.0.len() + 1);
            format!("{}{number}", shortened(id, width.saturating_sub(number.len())))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn labels<const N: usize>(ids: [&str; N]) -> [String; N] {
        let mut labels = ClientLabels::default();
        ids.map(|id| labels.label(id, 14).into_owned())
    }

    #[test]
    fn different_ids_have_different_labels() {
        let fetchers = ["broker-1-fetcher-0", "broker-2-fetcher-0", "checkout", "broker-1-fetcher-0"];
        assert_eq!(labels(fetchers), ["broker-1…her-0", "broker-2…her-0", "checkout", "broker-1…her-0"]);
        let regions = ["invoices-eu-consumer", "invoices-us-consumer"];
        assert_eq!(labels(regions), ["invoice…nsumer", "invoices-u…mer"]);
        let long = ["eu", "us"].map(|region| format!("invoice-service-{region}-invoice-consumer"));
        assert_eq!(labels([&long[0], &long[1]]), ["invoice…nsumer", "invoic…sumer~2"]);
    }
}
