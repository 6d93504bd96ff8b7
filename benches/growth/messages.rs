//! Messages with many fields or diagnostics, and files with many messages.

use super::measure::{Case, case};

/// Returns a frame with the content of a non-flexible message, or of a response with header v0.
pub fn frame(content: &[u8]) -> Vec<u8> {
    [&(content.len() as u32).to_be_bytes(), content].concat()
}

/// Returns a request with header v1 and a client id, or with header v2 if `flexible`.
pub fn request(key: i16, version: i16, correlation_id: i32, flexible: bool, body: &[u8]) -> Vec<u8> {
    let mut content = [key.to_be_bytes(), version.to_be_bytes()].concat();
    content.extend(correlation_id.to_be_bytes());
    content.extend(b"\0\x02me");
    content.extend(flexible.then_some(0));
    content.extend(body);
    frame(&content)
}

/// Encodes a string with an int16 length.
pub fn string(text: &str) -> Vec<u8> {
    [&(text.len() as u16).to_be_bytes(), text.as_bytes()].concat()
}

/// Encodes an array with an int32 length.
pub fn array(count: usize, element: impl FnMut(usize) -> Vec<u8>) -> Vec<u8> {
    [&(count as u32).to_be_bytes()[..], &(0..count).flat_map(element).collect::<Vec<_>>()].concat()
}

/// Encodes an unsigned varint.
pub fn uvarint(mut value: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    while value >= 0x80 {
        bytes.push(value as u8 | 0x80);
        value >>= 7;
    }
    bytes.push(value as u8);
    bytes
}

/// Returns a Metadata request for topics.
fn metadata(count: usize) -> Vec<u8> {
    request(3, 1, 7, false, &array(count, |index| string(&format!("topic-{index}"))))
}

/// Returns a ListOffsets request with topics and partitions.
fn list_offsets(topics: usize, partitions: usize) -> Vec<u8> {
    let partition = |index: usize| [&(index as u32).to_be_bytes()[..], &[0xff; 8]].concat();
    let topic = |index| [string(&format!("t{index}")), array(partitions, partition)].concat();
    let body = [vec![0xff; 4], array(topics, topic)].concat();
    request(2, 1, 7, false, &body)
}

/// Returns an ApiVersions request with tagged fields.
fn tagged(count: usize, tag: impl Fn(usize) -> usize) -> Vec<u8> {
    let fields = (0..count).flat_map(|index| [uvarint(tag(index)), vec![2, b'a', b'b']].concat());
    let body = [b"\x03me\x021".to_vec(), uvarint(count), fields.collect()].concat();
    request(18, 3, 7, true, &body)
}

/// Returns a Fetch request that repeats the tagged field ClusterId.
fn known_tags(count: usize) -> Vec<u8> {
    // A replica, limits and a session; then no topics, no forgotten topics, an empty rack.
    let mut body = [vec![0; 25], vec![1; 3]].concat();
    body.extend(uvarint(count));
    (0..count).for_each(|_| body.extend(b"\0\x03\x02x"));
    request(1, 12, 7, true, &body)
}

/// Returns a Metadata response v1 with topics, each with a bool of the given value.
fn metadata_response(count: usize, bool: u8) -> Vec<u8> {
    let topic = |index| [vec![0, 0], string(&format!("t{index}")), vec![bool, 0, 0, 0, 0]].concat();
    frame(&[vec![0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 0], array(count, topic)].concat())
}

/// Returns a ConsumerGroup JoinGroup request with a single protocol, whose subscription has topics.
fn subscription(count: usize) -> Vec<u8> {
    let topics = array(count, |index| string(&format!("t{index}")));
    let metadata = [vec![0, 0], topics, vec![0xff; 4]].concat();
    let protocol = [string("range"), (metadata.len() as u32).to_be_bytes().to_vec(), metadata].concat();
    let body =
        [string("g"), vec![0, 0, 1, 0], string(""), string("consumer"), array(1, |_| protocol.clone())];
    request(11, 0, 7, false, &body.concat())
}

/// Returns a frame with one more byte, at a distance from its end.
fn with_stray_byte(sound: &[u8], distance: usize) -> Vec<u8> {
    let mut content = sound[4..].to_vec();
    content.insert(content.len() - distance, 0x55);
    frame(&content)
}

/// Valid messages.
pub fn valid() -> Vec<Case> {
    vec![
        case!("strings in an array", [], "a.bin", metadata),
        case!("strings in an array as JSON", ["--format", "json"], "a.bin", metadata),
        case!("structures in an array", [], "a.bin", |n| list_offsets(1, n)),
        case!("arrays in an array", [], "a.bin", |n| list_offsets(n, 1)),
        case!("arrays in an array as nodes", ["--format", "nodes"], "a.bin", |n| list_offsets(n, 1)),
        case!("a path in an array", ["--at", "Topics[1].Name"], "a.bin", |n| list_offsets(n, 1)),
        case!("arrays in an array in colors", ["--color", "always"], "a.bin", |n| list_offsets(n, 1)),
        case!("elements that are not shown", ["--max-elements", "1"], "a.bin", |n| list_offsets(n, 1)),
        case!("unknown tagged fields", [], "a.bin", |n| tagged(n, |index| index + 5)),
        case!("unknown tagged fields as JSON", ["--format", "json"], "a.bin", |n| tagged(n, |index| index
            + 5)),
        case!("a long string", ["--full-values"], "a.bin", |n: usize| {
            let topics = array(n.div_ceil(30_000), |_| string(&"a\u{1}é".repeat(n.min(7000))));
            request(3, 1, 7, false, &topics)
        }),
        case!("rows of the byte layout", ["--view", "bytes"], "a.bin", metadata),
        case!("topics in a subscription", [], "a.bin", subscription),
        case!("topics in a subscription as JSON", ["--format", "json"], "a.bin", subscription),
    ]
}

/// Messages with a diagnostic for each element.
pub fn malformed() -> Vec<Case> {
    fn null_names(count: usize) -> Vec<u8> {
        request(3, 1, 7, false, &array(count, |_| vec![0xff, 0xff]))
    }
    vec![
        case!("the hint for a stray byte at the end", ["--request"], "a.bin", |n| {
            with_stray_byte(&list_offsets(n, 1), 10)
        }),
        case!("the hint for a stray byte among numbers", ["--request"], "a.bin", |n| {
            with_stray_byte(&list_offsets(1, n), n * 6)
        }),
        case!("the hint for nothing but zeros", ["--request"], "a.bin", |n: usize| {
            request(2, 1, 7, false, &[vec![0; 4], array(n, |_| vec![0; 6]), vec![0]].concat())
        }),
        case!("the hint for nothing but text", ["--request"], "a.bin", |n| {
            request(12, 0, 7, false, &vec![b'a'; 1024 * n])
        }),
        case!("null names", ["--request"], "a.bin", null_names),
        case!("null names as JSON", ["--request", "--format", "json"], "a.bin", null_names),
        case!("null names as nodes", ["--request", "--format", "nodes"], "a.bin", null_names),
        case!("null names that are not shown", ["--request", "--max-elements", "1"], "a.bin", null_names),
        case!("null names of an unknown message", [], "a.bin", null_names),
        case!(
            "bools of other values",
            ["--response", "--api", "Metadata", "--api-version", "1"],
            "a.bin",
            |n| metadata_response(n, 7)
        ),
        case!("tags that come twice", ["--request"], "a.bin", |n| tagged(n, |_| 5)),
        case!("tags in the wrong order as JSON", ["--request", "--format", "json"], "a.bin", |n: usize| {
            tagged(n, |index| n - index + 5)
        }),
        case!("known tags that come twice", ["--request"], "a.bin", known_tags),
        case!("known tags that come twice as nodes", ["--request", "--format", "nodes"], "a.bin", known_tags),
        case!("known tags that come twice as JSON", ["--request", "--format", "json"], "a.bin", known_tags),
    ]
}

/// Files with many messages.
pub fn many() -> Vec<Case> {
    fn requests(count: usize) -> Vec<u8> {
        (0..count).flat_map(|id| request(12, 0, id as i32, false, b"\0\x01g\0\0\0\x01\0\x01m")).collect()
    }
    fn responses(count: usize) -> Vec<u8> {
        (0..count).flat_map(|id| frame(&[&(id as u32).to_be_bytes()[..], &[0, 0]].concat())).collect()
    }
    vec![
        case!("requests in a file", [], "a.bin", requests),
        case!("requests in a file as JSON", ["--format", "json"], "a.bin", requests),
        case!("responses without requests", [], "a.bin", responses),
        case!("responses after all requests", [], "a.bin", |n| [requests(n), responses(n)].concat()),
        case!("frames that are no messages", [], "a.bin", |n| frame(b"\x7f\x7f\x7f\x7f\x7f\x7f\x7f")
            .repeat(n)),
        case!("one frame that is no message", [], "a.bin", |n| frame(&vec![0x7f; n])),
        case!("zeros", [], "a.bin", |n| vec![0; n]),
        case!("SASL tokens", [], "a.bin", |n: usize| {
            let handshake = request(17, 0, 1, false, &string("SCRAM-SHA-256"));
            let extensions: Vec<u8> = (0..n).flat_map(|index| format!(",x{index}=1").into_bytes()).collect();
            let token = frame(&[b"n,,n=user,r=nonce".to_vec(), extensions].concat());
            [handshake, token].concat()
        }),
    ]
}
