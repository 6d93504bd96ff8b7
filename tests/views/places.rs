//! A view can be had in any place: in a pipe, in a file with the name of its format, and as a picture of a part.

use crate::common;
use crate::common::program::{Ran, Run, kdissect};

const PRODUCE: &str = "produce_request_v11.bin";
const BATCH: &str = "RecordBatch";

fn run(line: &str) -> Ran {
    kdissect(line.split(' ')).current_dir(common::samples()).run()
}

#[test]
fn the_table_is_also_for_pipes_and_pictures() {
    let table = run(&format!("--view table {PRODUCE}")).ok();
    assert!(table.contains("\n0024  07|6f 72 64 65 72 73       Name "), "{table}");
    assert!(!run(&format!("--view annotated {PRODUCE}")).ok().contains("07|6f"));
    assert_eq!(
        run(&format!("--view table --format markdown {PRODUCE}")).ok(),
        format!("```text\n{table}```\n")
    );
    assert!(run(&format!("--view table --format svg {PRODUCE}")).ok().contains(">|</tspan>"));
    assert!(run("--view table orders-0").ok().contains("baseOffset"));
    assert!(kdissect(["-"]).run_with(table.as_bytes()).errors.contains("cannot be read back"));
}

#[test]
fn a_picture_of_a_part_has_nothing_else() {
    for view in ["page", "tree", "bytes", "annotated", "table"] {
        let picture = run(&format!("--view {view} --format svg --at {BATCH} {PRODUCE}")).ok();
        assert!(picture.contains("RecordBatch v2 in ProduceRequest v11, 162 bytes"), "{view}");
        assert!(picture.contains("baseOffset") && picture.contains("order-2"), "{view}");
        for outside in ["order-service", "TimeoutMs", "tagged_", ">0000<"] {
            assert!(!picture.contains(outside), "{view}: {outside}");
        }
    }
    let figure = run(&format!("--view bytes --format svg --at {BATCH} {PRODUCE}")).ok();
    assert_eq!(figure.matches("class=\"hex").count(), 162);
}

#[test]
fn a_part_can_be_in_compressed_records() {
    let file = "orders-0/00000000000000000000.log";
    let nodes = run(&format!("--format nodes {file}")).json_lines();
    let record = nodes.iter().filter(|node| node["type"] == "record").nth(1).unwrap();
    let (path, offset) = (record["path"].as_str().unwrap(), record["offset"].as_u64().unwrap());
    let picture = |view: &str| run(&format!("--view {view} --format svg --at {path} {file}")).ok();
    assert_eq!(record["size"], picture("bytes").matches("class=\"hex").count());
    for view in ["bytes", "page"] {
        assert!(picture(view).contains(&format!(">{offset:04x}<")), "{view}");
    }
}

#[test]
fn a_picture_has_one_part() {
    let ran = run(&format!("--format svg --at offsetDelta {PRODUCE}"));
    assert!(ran.status == 2 && ran.errors.contains("--at names several"), "{}", ran.errors);
}

#[test]
fn the_extension_of_the_output_chooses_the_format() {
    let folder = tempfile::tempdir().unwrap();
    let written = |line: &str, name: &str| {
        let path = folder.path().join(name);
        let ran = kdissect(line.split(' ')).arg("-o").arg(&path).current_dir(common::samples()).run();
        assert!(ran.status < 2, "{line}: {}", ran.errors);
        (std::fs::read(path).unwrap(), ran.errors)
    };
    for (line, name, format) in [
        (PRODUCE, "a.json", "json"),
        (PRODUCE, "a.SVG", "svg"),
        (PRODUCE, "a.md", "markdown"),
        (PRODUCE, "a.txt", "text"),
        ("list conversation.bin", "b.csv", "csv"),
        ("list conversation.bin", "b.svg", "text"),
        ("page Heartbeat", "c.html", "html"),
        ("diff produce_request_v11.bin produce_request_v9_acks_0.bin", "d.svg", "svg"),
    ] {
        assert!(written(line, name).0 == run(&format!("{line} --format {format}")).bytes, "{line} -o {name}");
    }
    for line in ["--format text", "--literal rust", "--fields Name", "list -f %k"] {
        let line = format!("{line} {PRODUCE}");
        assert!(written(&line, "e.json") == (run(&line).bytes, String::new()), "{line}");
    }
}
