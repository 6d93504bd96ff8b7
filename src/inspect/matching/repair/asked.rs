//! What a request says about its response.

/// The values that a response should repeat.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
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
