//! What is kept about pending requests for their responses.
//!
//! The requests of a connection nearly always have the same client id, and often the same summary. They share these,
//! so that a request usually takes no allocation.

use std::sync::{Arc, OnceLock};

use crate::capture::{Exchange, RequestInfo, Summary};

/// The maximum size of a summary that is kept without a pending request, in bytes.
pub(super) const MAX_SHARED_SUMMARY: usize = 400;

/// Creates the [`RequestInfo`]s of a connection, and counts their memory.
#[derive(Default)]
pub struct RequestInfos {
    /// The memory for those of the pending requests, in bytes.
    memory: usize,
    last_client_id: Option<Arc<str>>,
    /// The last summary, unless it was large.
    last_summary: Option<Arc<Summary>>,
}

impl RequestInfos {
    /// Returns the data to keep about a request.
    pub fn create(
        &mut self,
        client_id: Option<&str>,
        summary: Option<&Summary>,
        partitions: Box<[u8]>,
    ) -> RequestInfo {
        let mut memory = partitions.len();
        if self.last_client_id.as_deref() != client_id {
            self.last_client_id = client_id.map(Arc::from);
            memory += client_id.map_or(0, str::len);
        }
        let summary = summary.map(|summary| self.share(summary));
        memory += summary.as_ref().map_or(0, |summary| summary.memory());
        self.memory += memory;
        RequestInfo {
            client_id: self.last_client_id.clone(),
            summary,
            partitions,
            max_wait_ms: None,
            asked: OnceLock::new(),
            memory,
        }
    }

    /// Accounts for a request that is no longer pending.
    pub fn release(&mut self, info: &RequestInfo) {
        self.memory -= info.memory;
    }

    /// Drops the data of all pending requests. Their responses can still be decoded. Returns the number of requests
    /// that have lost something.
    pub fn drop_all(&mut self, exchange: &mut Exchange<RequestInfo>) -> usize {
        // The data of a few usual requests is not worth the loss.
        if self.memory <= MAX_SHARED_SUMMARY {
            return 0;
        }
        self.memory = 0;
        self.last_client_id = None;
        let mut dropped = 0;
        for info in exchange.infos() {
            if *info != RequestInfo::default() {
                *info = RequestInfo::default();
                dropped += 1;
            }
        }
        dropped
    }

    /// The memory for the data of the pending requests, in bytes.
    #[inline]
    pub(super) fn memory(&self) -> usize {
        self.memory
    }

    /// The memory for the client id that is kept for the next request, in bytes.
    #[inline]
    pub(super) fn shared_memory(&self) -> usize {
        self.last_client_id.as_deref().map_or(0, str::len)
    }

    fn share(&mut self, summary: &Summary) -> Arc<Summary> {
        if let Some(last) = &self.last_summary
            && **last == *summary
        {
            return Arc::clone(last);
        }
        let copy = Arc::new(summary.clone());
        self.last_summary = (copy.memory() <= MAX_SHARED_SUMMARY).then(|| Arc::clone(&copy));
        copy
    }
}
