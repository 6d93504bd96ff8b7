//! Messages as Markdown, AsciiDoc and SVG.

use crate::common::program;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use kdissect::render::MessageView;
use kdissect::render::message::asciidoc::write_asciidoc;
use kdissect::render::message::markdown::write_markdown;
use kdissect::render::message::svg::write_picture;
use kdissect::render::{Docs, Options, View};

use super::pages::check_well_formed;
use crate::common::{self, samples};

/// What is markup in one of the formats.
const MARKUP: &str = "|a|*b* _c_ `d` </text> ]]> & &amp; {e} <<f>> ((g)) [[h]] [i](j) $k$ --- ... (C) http://l \\| __m__ 'n' #o# +p+";

/// A Heartbeat request of a group.
fn heartbeat(group: &str) -> Vec<u8> {
    let mut frame = b"\0\x0c\0\0\0\0\0\x01\0\x01a".to_vec();
    frame.extend((group.len() as u16).to_be_bytes());
    frame.extend(group.as_bytes());
    frame.extend(b"\0\0\0\x07\0\x01m");
    [&(frame.len() as u32).to_be_bytes()[..], &frame].concat()
}

/// The message in the three formats.
fn exported(frame: &[u8], options: &Options) -> [String; 3] {
    let catalogue = common::catalogue();
    let mut tree = Tree::new();
    let heading = common::decode(&mut Decoder::new(catalogue), (Direction::Request, 12, 0), frame, &mut tree);
    let view = View::new(&tree, Frame { bytes: frame, sized: true }, &heading, catalogue);
    let mut texts = [Vec::new(), Vec::new(), Vec::new()];
    write_markdown(&mut texts[0], view, options).unwrap();
    write_asciidoc(&mut texts[1], view, options).unwrap();
    let shown = match (options.has_bytes, options.has_fields) {
        (true, true) => MessageView::Page,
        (true, false) => MessageView::Bytes,
        (false, _) => MessageView::Tree,
    };
    write_picture(&mut texts[2], view, options, shown, &Default::default()).unwrap();
    texts.map(|text| String::from_utf8(text).unwrap())
}

/// A text with its character references resolved.
fn resolved(text: &str) -> String {
    let mut resolved = String::new();
    for (index, part) in text.split("&#").enumerate() {
        match part.split_once(';').filter(|_| index > 0) {
            Some((number, rest)) => {
                resolved.push(char::from_u32(number.parse().unwrap()).unwrap());
                resolved.push_str(rest);
            }
            None => resolved.push_str(part),
        }
    }
    resolved
}

/// The cells of a row of Markdown, with their escapes resolved.
fn markdown_cells(row: &str) -> Vec<String> {
    let escape = regex::Regex::new(r"\\([[:punct:]])").unwrap();
    let resolved = |cell: &str| {
        let cell = cell.trim().replace('\0', "|");
        escape.replace_all(&cell, "$1").replace("&lt;", "<").replace("&amp;", "&")
    };
    row.replace("\\|", "\0").split('|').map(resolved).collect()
}

#[test]
fn markdown_has_the_bytes_of_each_field() {
    let [markdown, ..] = exported(&heartbeat("a-group-with-a-long-name"), &Options::default());
    for row in [
        "| 0x0000 | 4 | | Frame |",
        "| 0x0004 | 2 | `00 0c` | · request_api_key |",
        "| 0x000f | 26 | `00 18 61 2d 67 72 6f 75 70 2d 77 69 74 68 2d 61 …` | · GroupId |",
    ] {
        assert!(markdown.contains(row), "{row}: {markdown}");
    }
}

#[test]
#[ignore = "slow"]
fn markdown_is_readable_and_has_the_diagnosis() {
    use crate::common::program::Run;
    let markdown = |arguments: &[&str]| {
        program::kdissect(["--format=markdown"])
            .args(arguments)
            .current_dir(samples())
            .run()
            .text()
            .to_owned()
    };
    let valid = markdown(&["--message", "12", "captures/java_errors.pcap"]);
    assert!(valid.contains("T02:27:54.692261Z connection 2, 127.0.0.1:19092 -> "), "{valid}");
    assert!(!valid.contains('&') && !valid.contains("error:"), "{valid}");
    let malformed = markdown(&["metadata_response_v12_wrong_count.bin"]);
    assert!(malformed.contains("```text\nerror: the count of Topics at 0x0065 is 100"), "{malformed}");
    // The length of the group is 16 instead of 6, and the diagnosis quotes the group.
    let quoting =
        markdown(&["--hex", "0000001a 000c 0000 00000001 000161 0010 616060606062 00000007 00016d"]);
    assert!(quoting.starts_with("`````text\nerror:") && quoting.contains("\n`````\n\n### "), "{quoting}");

    let token = ["--payload", "sasl-token", "--base64", "AGFsaWNlAGFsaWNlLXNlY3JldA=="];
    let secret = "73 65 63 72 65 74`";
    assert!(markdown(&token).contains("** **`") && !markdown(&token).contains(secret));
    assert!(markdown(&[&token[..], &["--show-secrets"]].concat()).contains(secret));
}

#[test]
fn values_are_no_markup() {
    let options = Options { full_values: true, has_bytes: false, ..Options::default() };
    let [markdown, asciidoc, svg] = exported(&heartbeat(MARKUP), &options);
    let value = format!("{:?} (int16 len={})", MARKUP, MARKUP.len());
    let row = |text: &str| text.lines().find(|line| line.contains("GroupId")).unwrap().to_owned();

    let cells = markdown_cells(&row(&markdown));
    assert_eq!(cells.len(), 9);
    assert_eq!(cells[1..3], ["0x000f", &(MARKUP.len() + 2).to_string()]);
    assert_eq!(cells[4..7], ["· GroupId", "string", &value]);
    for markup in ["*b*", "_c_", "`d`", "</", "[[h]]", "[i](j)", "$k$", "p://", "__m__"] {
        assert!(!markdown.replace("\\[", "").contains(markup), "{markup}");
    }

    let cells: Vec<String> = row(&asciidoc).split('|').map(|cell| resolved(cell.trim_end())).collect();
    assert_eq!(cells.len(), 7);
    assert_eq!(cells[3..6], ["\u{a0}\u{a0}\u{a0}GroupId", "string", &value]);
    for markup in ["{e}", "<<", "((g", "[[h", "(C)", "http:", "#o#", "+p+", "__m"] {
        assert!(!asciidoc.contains(markup), "{markup}");
    }

    check_well_formed(&format!("<!DOCTYPE html>\n{}", svg.replace("/>", "></rect>"))).unwrap();
    let text = [("&lt;", "<"), ("&gt;", ">"), ("&#39;", "'"), ("&amp;", "&")]
        .iter()
        .fold(svg, |text, (entity, letter)| text.replace(entity, letter));
    assert!(text.contains("</text> ]]> & &amp; {e}"), "{text}");
}

#[test]
fn a_picture_is_one_file_for_light_and_dark() {
    let [.., svg] = exported(&heartbeat("orders"), &Options::default());
    check_well_formed(&format!("<!DOCTYPE html>\n{}", svg.replace("/>", "></rect>"))).unwrap();
    assert_eq!(svg.matches("http").count(), 1, "only the name of the format");
    assert!(svg.starts_with("<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"914\" "), "{svg}");
    assert!(svg.contains("prefers-color-scheme: dark"));
    // The legend has the regions of the message only.
    assert!(svg.contains(">request body</text>") && !svg.contains(">response body</text>"));
    assert!(svg.contains(">00 00 00 1a</tspan>") && svg.contains(">GroupId string</tspan>"), "{svg}");
}

#[test]
fn options_select_what_is_exported() {
    let frame = heartbeat("orders");
    let only_bytes = Options { has_fields: false, ..Options::default() };
    let only_fields = Options { has_bytes: false, docs: Docs::None, max_depth: 1, ..Options::default() };
    let [markdown, asciidoc, figure] = exported(&frame, &only_bytes);
    for text in [markdown, asciidoc] {
        assert!(text.contains("00 00 00 1a") && !text.contains("GroupId"), "{text}");
    }
    assert!(figure.contains(">1a</text>") && !figure.contains("GroupId string"), "{figure}");
    for text in exported(&frame, &only_fields) {
        assert!(!text.contains("00 00 00 1a") && text.contains("RequestHeader v1"), "{text}");
        assert!(
            !text.contains("GroupId") && text.contains("--max-depth") || text.contains("-&#45;max-depth"),
            "{text}"
        );
        assert!(!text.contains("common request header"), "{text}");
    }
}

#[test]
fn what_a_format_cannot_show_is_an_error() {
    let run = |arguments: &[&str]| {
        let output = program::kdissect([""; 0]).current_dir(samples()).args(arguments).output().unwrap();
        (
            output.status.code(),
            String::from_utf8(output.stdout).unwrap(),
            String::from_utf8(output.stderr).unwrap(),
        )
    };
    let frame = "end_txn_request_v4.bin";
    let (status, svg, errors) = run(&["--format", "svg", frame, frame]);
    assert_eq!((status, svg.matches("<svg").count()), (Some(2), 1));
    assert!(errors.starts_with("kdissect: --format svg shows one message"), "{errors}");
    let (status, svg, errors) = run(&["--format", "svg", "--first", "1", "captures/java_errors.pcap"]);
    assert_eq!((status, svg.matches("</svg>").count()), (Some(0), 1), "{errors}");
    let (status, text, errors) = run(&["--format", "html", "--at", "size", frame]);
    assert_eq!((status, text.as_str()), (Some(2), ""), "{errors}");
    let (status, text, errors) = run(&["--format", "markdown", "payments-0/00000000000000000004.log"]);
    assert_eq!((status, text.as_str()), (Some(2), ""), "{errors}");
    let (status, text, _) = run(&["--format", "markdown", frame, frame]);
    assert_eq!((status, text.matches("### EndTxnRequest v4").count()), (Some(0), 2));
}

#[test]
fn a_picture_without_all_lines_says_so() {
    use crate::common::program::Run;
    for (memory, status) in [("1M", 1), ("1G", 0)] {
        let file = crate::common::samples().join("end_txn_request_v4.bin");
        let ran = program::kdissect(["--format=svg", "--max-memory", memory]).arg(file).run();
        assert_eq!((ran.status, ran.text().contains("more lines")), (status, status == 1), "{}", ran.errors);
    }
}

fn figure(arguments: &[&str]) -> String {
    use crate::common::program::Run;
    let ran =
        program::kdissect(["--format=svg", "--view=bytes"]).args(arguments).current_dir(samples()).run();
    check_well_formed(&format!("<!DOCTYPE html>\n{}", ran.text().replace("/>", "></rect>"))).unwrap();
    ran.text().to_owned()
}

/// The first group of each match.
fn matches<'t>(pattern: &str, text: &'t str) -> Vec<&'t str> {
    let pattern = regex::Regex::new(pattern).unwrap();
    pattern.captures_iter(text).map(|found| found.get(1).unwrap().as_str()).collect()
}

#[test]
#[ignore = "slow"]
fn a_figure_has_a_named_box_for_each_field() {
    let svg = figure(&["--hex", "0000001a 000c 0000 00000001 000161 0006 3c623e262278 00000007 00016d"]);
    let names =
        ["size", "request_api_key", "request_api_version", "correlation_id", "client_id length", "client_id"];
    // The length of the group id goes on in the second row.
    let body = ["GroupId length", "GroupId length", "GroupId", "GenerationId", "MemberId length", "MemberId"];
    assert_eq!(matches("<g><title>(.*?)<", &svg), [&names[..], &body].concat());
    assert_eq!(matches("class=\"hex\".*?>(..)<", &svg).len(), 30);
    assert!(svg.contains(">size = 26<") && !svg.contains("<b>") && !svg.contains("mark wrong"), "{svg}");
    assert!(figure(&["metadata_response_v12_wrong_count.bin"]).contains("mark wrong"));
}

/// The title of each box, and the lines of its label.
fn boxes(svg: &str) -> Vec<(&str, Vec<&str>)> {
    let groups = matches("<g>(.*?)</g>", svg).into_iter();
    groups.map(|group| (matches("<title>(.*?)<", group)[0], matches("<text.*?>(.*?)<", group))).collect()
}

#[test]
fn a_figure_labels_the_widest_box_and_has_the_length_that_a_prefix_means() {
    // GenerationId has one byte in the second row, and three in the third.
    let frame = "00000023 000c 0004 00000001 0000 00 10 6162636465666768696a6b6c6d6e6f 00001267 026d 00 00";
    let svg = figure(&["--hex", frame]);
    let boxes = boxes(&svg);
    let labels =
        |title: &str| Vec::from_iter(boxes.iter().filter(|one| one.0 == title).map(|one| one.1.join("|")));
    assert_eq!(labels("GenerationId"), ["\u{2026}", "GenerationId = 4711"]);
    assert_eq!(labels("GroupId length"), ["length = 15"]);
    assert_eq!(labels("MemberId length"), ["length = 1"]);
    assert_eq!(labels("tagged_fields"), ["tagged_|fields = 0"; 2]);
    // Null and empty strings are only a prefix.
    assert!(labels("GroupInstanceId")[0].ends_with("null") && labels("client_id length").is_empty());
}

#[test]
#[ignore = "slow"]
fn the_figures_of_the_samples_have_every_number_and_whole_words() {
    use crate::common::program::Run;
    let field =
        regex::Regex::new(r"\+-- ([a-zA-Z_]+) (?:u?int[0-9]+|u?varint|varlong) = (-?[0-9]+) ").unwrap();
    let mut numbers = 0;
    for file in crate::common::files(&samples(), "bin") {
        let tree = program::kdissect(["--view=tree", "--docs=none"]).arg(&file).run();
        if file.ends_with("conversation.bin") || tree.status != 0 {
            continue;
        }
        let svg = figure(&[file.to_str().unwrap()]);
        let boxes = boxes(&svg);
        // Decompressed bytes are not drawn, and lengths have the name of what they count.
        let lines = tree.text().lines().filter(|line| line.contains("[0x"));
        for found in lines
            .filter_map(|line| field.captures(line))
            .filter(|found| !["length", "count", "present"].contains(&&found[1]))
        {
            let (name, number) = (&found[1], &found[2]);
            let has_it = |(title, lines): &(&str, Vec<&str>)| {
                *title == name
                    && lines.concat().starts_with(name)
                    && lines.join(" ").split(' ').any(|word| word == number)
            };
            let is_container = name == "tagged_fields" && number != "0";
            assert!(is_container || boxes.iter().any(has_it), "{file:?}: {name} = {number}");
            numbers += 1;
        }
        for (title, lines) in &boxes {
            let breaks_word = |pair: &[&str]| {
                let is_inside =
                    pair[0].ends_with(char::is_lowercase) && pair[1].starts_with(char::is_lowercase);
                is_inside && title.contains(&format!("{}{}", pair[0], &pair[1][..1]))
            };
            assert!(!lines.windows(2).any(breaks_word), "{file:?}: {lines:?}");
        }
    }
    assert!(numbers > 400, "{numbers}");
}

#[test]
fn a_small_file_of_batches_gets_a_figure() {
    use crate::common::program::Run;
    let segment = "payments-0/00000000000000000004.log";
    let svg = figure(&[segment]);
    assert!(svg.contains(">baseOffset = 4<") && svg.contains(">magic = 2<"), "{svg}");
    let folder = tempfile::tempdir().unwrap();
    let large = folder.path().join("batches.log");
    let batches = std::fs::read(samples().join(segment)).unwrap();
    std::fs::write(&large, batches.repeat(1 + (64 << 10) / batches.len())).unwrap();
    for (input, reason) in [(large, "up to 64 KiB"), (samples().join("payments-0"), "several inputs")] {
        let ran = program::kdissect(["--format=svg"]).arg(input).run();
        assert!(ran.status == 2 && ran.text().is_empty() && ran.errors.contains(reason), "{}", ran.errors);
    }
}

#[test]
fn a_figure_of_a_hundred_bytes_fits_a_slide() {
    // Requests of librdkafka: Fetch v16 with 97 bytes, and Produce v10 with 121.
    let fetch = "AAAAXQABABAAAAACAAZyZWFkZXIAAAAB9AAAAAEDIAAAAQAAAAD/////AlWKOKeIy0Fqtqh/dF2vHfQC\
                 AAAAAAAAAAAAAAAAAAAAAP///////////////wAQAAAAAAEBAA==";
    let produce = "AAAAdQAAAAoAAAADAAZ3cml0ZXIAAP//AAB1MAIKZ3JlZXRpbmdzAgAAAABKAAAAAAAAAAAAAAA9AAAAAALg1acX\
                   AAAAAAAAAAABm42ZaQAAAAGbjZlpAAAAAAAAAAACAAAAAAAAAAAAARYAAAABCmhlbGxvAAAAAA==";
    for request in [fetch, produce] {
        let svg = figure(&["--base64", request]);
        let [width, height] = ["width", "height"]
            .map(|name| matches(&format!(" {name}=\"([0-9]+)\""), &svg)[0].parse::<usize>().unwrap());
        assert!(height * 16 <= width * 9 && height * 3 > width, "{width} by {height}");
    }
}

#[test]
fn a_figure_hides_secrets() {
    let token = ["--payload", "sasl-token", "--base64", "AGFsaWNlAGFsaWNlLXNlY3JldA=="];
    let shows_secret = |svg: String| {
        [
            matches("class=\"hex\".*?>(..)<", &svg).concat().contains("736563726574"),
            svg.contains("alice-secret"),
        ]
    };
    assert_eq!(shows_secret(figure(&token)), [false, false]);
    assert_eq!(shows_secret(figure(&[&token[..], &["--show-secrets"]].concat())), [true, true]);
}
