//! Two messages side by side.

use kdissect::input::json_frame::frames_from_json;
use kdissect::inspect::diff::{Comparison, Side, compare};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Tree;
use kdissect::render::fit::columns;
use kdissect::render::message::side_by_side::{NamedView, write_svg, write_text};
use kdissect::render::{Options, Theme, View};
use kdissect::support::budget::Budget;
use serde_json::{Value, json};

use crate::common::program::{Run, kdissect};
use crate::common::{files, samples};

/// Returns what `write` makes of two requests.
fn written(
    frames: [&[u8]; 2],
    write: impl FnOnce(&mut Vec<u8>, NamedView<'_>, NamedView<'_>, &Comparison),
) -> String {
    let catalogue = Catalogue::embedded();
    let decoded = frames.map(|bytes| {
        let (frame, mut tree) = (Frame { bytes, sized: true }, Tree::new());
        let heading = Decoder::new(&catalogue).request(frame, &mut tree);
        (tree, frame, heading)
    });
    let [a, b] =
        decoded.each_ref().map(|(tree, frame, heading)| View::new(tree, *frame, heading, &catalogue));
    let [x, y] =
        decoded.each_ref().map(|(tree, frame, heading)| Side { tree, data: tree.data(frame.bytes), heading });
    let (mut out, comparison) = (Vec::new(), compare(x, y, &[]).unwrap_or_default());
    write(
        &mut out,
        NamedView { name: "a.bin", view: a },
        NamedView { name: "<b>.bin", view: b },
        &comparison,
    );
    String::from_utf8(out).unwrap()
}

fn themed(frames: [&[u8]; 2], theme: &Theme) -> String {
    written(frames, |out, a, b, comparison| {
        write_text(out, a, b, comparison, &Options::default(), theme).unwrap()
    })
}

fn text(frames: [&[u8]; 2]) -> String {
    let text = themed(frames, &Theme::plain());
    assert!(text.lines().all(|line| columns(line.as_bytes()) <= 80), "{text}");
    text
}

fn svg(frames: [&[u8]; 2]) -> String {
    written(frames, |out, a, b, comparison| {
        write_svg(out, a, b, comparison, &Options::default(), &Budget::default()).unwrap()
    })
}

/// The marker and the name of each row that has a marker.
fn marked(text: &str) -> Vec<String> {
    let rows = text.lines().filter(|line| line.starts_with(['~', '+', '-']));
    rows.map(|row| Vec::from_iter(row.split_whitespace().take(2)).join(" ")).collect()
}

fn sample(api: &str, version: &str) -> Vec<u8> {
    kdissect(["sample", api, version, "--realistic"]).run().bytes
}

/// A request with another body.
fn with_body(frame: &[u8], change: impl FnOnce(&mut Value)) -> Vec<u8> {
    let mut json = kdissect(["--format=json", "--show-secrets", "-"]).run_with(frame).json();
    json.as_object_mut().unwrap().remove("size");
    change(&mut json["body"]);
    let frames = frames_from_json(&mut Decoder::new(&Catalogue::embedded()), json.to_string().as_bytes());
    frames.into_iter().next().unwrap().unwrap_or_else(|failed| panic!("{}", failed.error))
}

#[test]
fn two_versions_are_aligned_by_field() {
    let frames = [sample("Heartbeat", "v3"), sample("Heartbeat", "v4")];
    let expected = r#"
a: a.bin: HeartbeatRequest v3, request header v1, 113 bytes on the wire
b: <b>.bin: HeartbeatRequest v4, request header v2, 112 bytes on the wire

                       a: HeartbeatRequest v3   b: HeartbeatRequest v4
~ size                 00 00 00 6d              00 00 00 6c
                       = 109 -> 108
~ RequestHeader v1 -> RequestHeader v2
   request_api_key     00 0c                    00 0c
                       = 12 (Heartbeat)
~  request_api_version 00 03                    00 04                    3 -> 4
   correlation_id      00 00 04 b7              00 00 04 b7              1207
   client_id           00 0c|66 75 6c 66 69 6c  00 0c|66 75 6c 66 69 6c
                       6d 65 6e 74 2d 31        6d 65 6e 74 2d 31
                       = "fulfilment-1"
+  tagged_fields                                00                       0
~ GroupId              00 10|6f 72 64 65 72 2d  11|6f 72 64 65 72 2d 66
                       66 75 6c 66 69 6c 6d 65  75 6c 66 69 6c 6d 65 6e
                       6e 74                    74
                       = "order-fulfilment"
  GenerationId         00 00 00 2a              00 00 00 2a              42
~ MemberId             00 31|66 75 6c 66 69 6c  32|66 75 6c 66 69 6c 6d
                       6d 65 6e 74 2d 31 2d 35  65 6e 74 2d 31 2d 35 62
                       62 30 66 36 61 35 32 2d  30 66 36 61 35 32 2d 37
                       37 63 31 65 2d 34 63 33  63 31 65 2d 34 63 33 39
                       39 2d 39 64 30 61 2d 36  2d 39 64 30 61 2d 36 34
                       34 66 31 66 37 61 62 33  66 31 66 37 61 62 33 63
                       63 31 31                 31 31
                       = "fulfilment-1-5b0f6a52-7c1e-4c39-9d0a-64f1f7ab3c11"
~ GroupInstanceId      00 0c|66 75 6c 66 69 6c  0d|66 75 6c 66 69 6c 6d
                       6d 65 6e 74 2d 31        65 6e 74 2d 31
                       = "fulfilment-1"
+ tagged_fields                                 00                       0
"#;
    assert_eq!(text([&frames[0], &frames[1]]), expected.trim_start());
    assert!(
        kdissect::input::text::read(expected.as_bytes())
            .is_err_and(|error| error.to_string().contains("read back"))
    );
    let picture = svg([&frames[0], &frames[1]]);
    assert!(picture.contains(">b: HeartbeatRequest v4<") && picture.contains("mark changed"), "{picture}");
    assert!(picture.contains("&lt;b&gt;.bin") && !picture.contains("<b>"), "{picture}");
}

#[test]
fn both_messages_are_whole_and_only_differences_are_marked() {
    let requests =
        files(&samples(), "bin").into_iter().filter(|file| file.to_str().unwrap().contains("_request_"));
    let frames = Vec::from_iter(requests.map(|file| std::fs::read(file).unwrap()));
    assert!(frames.len() > 10);
    for (a, b) in frames.iter().zip(&frames[1..]) {
        assert_eq!(marked(&text([a, a])), [""; 0]);
        // Without a limit to the width, no name or value gets a row among the bytes.
        let both = themed([a, b], &Theme::plain().fitted(Some(1000)));
        let mut rows = both.lines().skip(3);
        let first = rows.next().unwrap().find('a').unwrap();
        let bytes_at = |column: usize| {
            let cells = rows
                .clone()
                .map(|row| String::from_iter(row.chars().skip(column).take(25)).replace('|', " "));
            let byte = |word: &str| u8::from_str_radix(word, 16).ok().filter(|_| word.len() == 2);
            let bytes =
                cells.filter_map(|cell| cell.split_whitespace().map(byte).collect::<Option<Vec<u8>>>());
            Vec::from_iter(bytes.flatten())
        };
        assert_eq!((&bytes_at(first), &bytes_at(first + 25)), (a, b), "{both}");
    }
}

#[test]
fn an_added_element_does_not_shift_the_others() {
    let metadata = sample("Metadata", "v4");
    let topics = |names: &[&str]| {
        with_body(&metadata, |body| body["topics"] = names.iter().map(|name| json!({"name": name})).collect())
    };
    let shown = text([&topics(&["orders"]), &topics(&["audit", "orders"])]);
    assert_eq!(marked(&shown), ["~ size", "~ Topics", "+ MetadataRequestTopic[0]", "+ Name"], "{shown}");
    let shown = text([&topics(&["orders", "audit"]), &topics(&["orders", "audio"])]);
    assert_eq!(marked(&shown), ["~ MetadataRequestTopic[1]", "~ Name"], "{shown}");
    assert!(shown.contains("\"audit\" -> \"audio\""), "{shown}");
}

#[test]
fn compressed_records_are_aligned_with_plain_ones() {
    let produce = |codec: &str| {
        let filter = format!("compression == {codec}");
        let capture = samples().join("captures/java_codecs.pcap");
        kdissect(["--format=raw", "--api=Produce", "--requests", "--first=1", "--where", &filter])
            .arg(capture)
            .run()
            .bytes
    };
    let shown = text([&produce("none"), &produce("snappy")]);
    let one_sided = Vec::from_iter(marked(&shown).into_iter().filter(|row| !row.starts_with('~')));
    assert!(one_sided.contains(&"+ compressed".to_owned()), "{shown}");
    assert!(one_sided.iter().all(|row| row.starts_with('+') && !row.contains("Record")), "{shown}");
}

#[test]
fn secrets_are_compared_but_nothing_shows_where_they_differ() {
    let request = sample("SaslAuthenticate", "v1");
    let with_token = |base64: &str| with_body(&request, |body| body["authBytes"] = json!(base64));
    // The password of alice is hunter-two, Hunter-two and hunter-twO.
    let [first, second, third] =
        ["AGFsaWNlAGh1bnRlci10d28=", "AGFsaWNlAEh1bnRlci10d28=", "AGFsaWNlAGh1bnRlci10d08="].map(with_token);
    assert_eq!(marked(&text([&first, &first])), [""; 0]);
    let shown = text([&first, &second]);
    assert_eq!(marked(&shown), ["~ passwd"], "{shown}");
    assert!(!shown.contains("unter") && !shown.contains("75 6e 74"), "{shown}");
    assert_eq!(themed([&first, &second], &Theme::colored()), themed([&first, &third], &Theme::colored()));
    assert_eq!(svg([&first, &second]), svg([&first, &third]));
}
