//! What a request says about its response.

use serde::{Deserialize, Serialize};

/// Correlation ids that differ by no more can come from the same counter.
const NEAR_IDS: u32 = 1024;

/// The values that a response should repeat.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Asked {
    /// The correlation id of the request.
    pub correlation_id: i32,
    /// The names of its topics. Each of these lists is empty if the request has no such values, or if they are unknown.
    pub topics: Vec<Box<[u8]>>,
    /// The ids of its topics, other than zero.
    pub topic_ids: Vec<[u8; 16]>,
    /// The indexes of its partitions, of whichever topic.
    pub partitions: Vec<i32>,
}

/// Whether a response can answer a request that an input lacks, although its `id` is not the `awaited` one. A sender that
/// does not copy the id usually leaves it at 0.
pub fn is_near_id(id: i32, awaited: i32) -> bool {
    id != 0 && id.abs_diff(awaited) <= NEAR_IDS
}
