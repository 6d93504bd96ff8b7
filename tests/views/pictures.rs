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
