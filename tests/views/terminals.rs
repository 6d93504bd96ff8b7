//! Control characters in untrusted text must not reach a terminal: such text is placed in all types of input,
//! and the whole output is searched for it. Also tests full and closed output streams.

mod conversations;
mod field_table;
mod fitted;
mod narrow;
mod paged;
mod real_messages;
#[cfg(unix)]
mod shell;
#[cfg(unix)]
mod streams;
mod untrusted_text;

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use crate::common::program;
use kdissect::input::json_frame::frames_from_json;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;

/// Creates an empty folder for the files of a test.
fn folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("terminals").join(name);
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).unwrap();
    folder
}

fn kdissect(folder: &Path) -> Command {
    let mut command = program::kdissect([""; 0]);
    command.current_dir(folder).stdin(Stdio::null()).env_remove("RUST_BACKTRACE");
    command
}

/// Runs the program in a terminal of so many columns and rows. Returns what the terminal gets, without carriage
/// returns, and the exit status.
fn in_terminal(
    folder: &Path,
    size: (usize, usize),
    arguments: &[&str],
    environment: &[(&str, &str)],
    typed: &str,
) -> (String, i32) {
    let quoted = |text: &&str| format!("'{text}'");
    let arguments: Vec<String> = arguments.iter().map(quoted).collect();
    let line = format!("exec '{}' {}", program::PATH, arguments.join(" "));
    run_in_terminal(folder, size, &line, environment, typed)
}

/// Runs a line of a shell in a terminal.
fn run_in_terminal(
    folder: &Path,
    (columns, rows): (usize, usize),
    line: &str,
    environment: &[(&str, &str)],
    typed: &str,
) -> (String, i32) {
    let line = format!("stty cols {columns} rows {rows}; {line}");
    // A pager that waits for a key must fail its test, and not hold up all others.
    let mut command = Command::new("timeout");
    command.args(["--foreground", "--signal=KILL", "300", "script"]);
    command.args(["-qec", &line, "/dev/null"]).current_dir(folder).env_remove("RUST_BACKTRACE");
    for name in ["PAGER", "LESS", "LESSCHARSET", "COLUMNS", "CLICOLOR", "NO_COLOR", "FORCE_COLOR"] {
        command.env_remove(name);
    }
    // Nobody answers when this terminal is asked for its background.
    command.env("TERM", "xterm-256color").env("COLORFGBG", "15;0").envs(environment.iter().copied());
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("script");
    // What is typed stays until the program or its pager reads it.
    _ = child.stdin.take().map(|mut stdin| stdin.write_all(typed.as_bytes()));
    let output = child.wait_with_output().unwrap();
    (text(&output).replace('\r', ""), output.status.code().unwrap())
}

/// Encodes the frames of a JSON text.
fn frames(json: &serde_json::Value) -> Vec<Vec<u8>> {
    let catalogue = Catalogue::embedded();
    let list: Vec<String> = json.as_array().unwrap().iter().map(ToString::to_string).collect();
    let frames = frames_from_json(&mut Decoder::new(&catalogue), list.join("\n").as_bytes());
    frames.into_iter().map(|frame| frame.unwrap_or_else(|failed| panic!("{}", failed.error))).collect()
}

fn text(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}
