//! What an input hides stays hidden in each part of it, and after each repair.

use crate::common::hostile;
use crate::common::mistakes::{sized, string};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

const PASSWORD: &str = "Hn4cTe8WqZs2Lx6V";
/// The length of the first request.
const HANDSHAKE_LEN: usize = 25;

/// A login with tokens that have no header. Without its request, the first response passes for one that takes them in.
fn login() -> Vec<u8> {
    let handshake = hostile::request(17, 0, "till", &string("PLAIN"));
    let response = sized(&[&handshake[8..12], &[0, 0, 0, 0, 0, 1], &string("PLAIN")].concat());
    let token = sized(format!("\0ann\0{PASSWORD}").as_bytes());
    let metadata = hostile::request(3, 1, "till", &[&[0, 0, 0, 1][..], &string("orders")].concat());
    [handshake, response, token, sized(b""), metadata.clone(), metadata].concat()
}

fn shows_password(options: &str, input: &[u8]) -> bool {
    let ran = kdissect(options.split_whitespace().chain(["-"])).run_with(input);
    let all = String::from_utf8_lossy(&ran.bytes).into_owned() + &ran.errors;
    let hex = |piece: &[u8], gap| Vec::from_iter(piece.iter().map(|byte| format!("{byte:02x}"))).join(gap);
    PASSWORD.as_bytes().windows(6).any(|piece| {
        [String::from_utf8_lossy(piece).into_owned(), hex(piece, " "), hex(piece, "")]
            .iter()
            .any(|text| all.contains(text))
    })
}

#[test]
fn a_repair_that_takes_in_a_token_hides_it() {
    let login = login();
    let with_skip = format!("--repair=guess --skip {HANDSHAKE_LEN}");
    assert!(!shows_password(&with_skip, &login));
    assert!(!shows_password("--repair=guess", &login[HANDSHAKE_LEN..]));
    assert!(shows_password(&format!("{with_skip} --show-secrets"), &login));
}

fn no_part_shows_a_secret_after_a_repair(sweep: &Sweep) {
    let login = login();
    let outputs =
        ["", "--view annotated", "--format json", "--format html", "--format raw", "--format nodes"];
    let mut cases = Vec::new();
    for skip in 0..login.len() - 60 {
        for stated in ["", "--no-size", "--response --api JoinGroup --api-version 1"] {
            cases.extend(outputs.map(|output| format!("--repair=guess --skip {skip} {stated} {output}")));
        }
    }
    for options in sweep.of(cases) {
        assert!(!shows_password(&options, &login), "{options}");
    }
}
sweep_tests!(no_part_shows_a_secret_after_a_repair, one_in = 400, thinned_by = 16);
