//! The pictures in the documentation must match the output of the program.

use crate::common::program;
use std::fs;
use std::path::Path;

#[test]
fn the_picture_in_the_readme_is_the_output_for_its_sample() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let output = program::kdissect([""; 0])
        .current_dir(root)
        .args(["--color", "always", "samples/end_txn_request_v4.bin"])
        .env("COLORFGBG", "0;15")
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8(output.stdout).unwrap();
    // The library takes a background for the color of the text if both are in one sequence.
    let text = text.replace(";48;5;", "m\x1b[48;5;");
    // Black on white, as the environment variable says.
    let terminal = anstyle_svg::Term::new().fg_color((0, 0, 0).into()).bg_color((255, 255, 255).into());
    let picture = terminal.render_svg(&text);
    let path = root.join("docs/end_txn_request.svg");
    if std::env::var_os("TRYCMD").is_some_and(|value| value == "overwrite") {
        fs::write(&path, &picture).unwrap();
    }
    let expected = fs::read_to_string(&path).unwrap();
    assert_eq!(picture, expected, "TRYCMD=overwrite accepts the new picture");
}

#[test]
fn each_field_in_the_byte_layout_has_another_shade_than_the_one_before() {
    let frame = "00000014 000c 0000 00000001 0000 000167 00000001 00016d";
    for background in ["0;15", "15;0"] {
        let arguments = ["--color", "always", "--view", "bytes", "--hex", frame];
        let output = program::kdissect(arguments).env("COLORFGBG", background).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        let row = text.lines().find(|line| line.contains("m0000")).unwrap();
        let runs = row.split("48;5;").skip(1).filter_map(|run| run.split('\x1b').next()?.split_once("m "));
        let (colors, bytes): (Vec<_>, Vec<_>) = runs.unzip();
        assert_eq!(bytes, ["00 00 00 14", "00 0c", "00 00", "00 00 00 01", "00 00", "00 01"]);
        assert!(colors.windows(2).all(|pair| pair[0] != pair[1]), "{colors:?}");
        assert_eq!(colors[1..3], colors[3..5]);
    }
}
