//! A pasted text loses no message, and invents none.

use kdissect::input::text::{self, Content, join};

/// The placeholders in the texts, and their bytes.
const VALUES: [(&str, &str); 7] = [
    ("FIRST", "0000000d00120000000000010003776562"),
    ("SECOND", "0000000d00120000000000020003776562"),
    ("SHORT", "0000000e00100000000000030003776562"),
    ("NEWER", "0000000d00127000000000040003776562"),
    ("RESPONSE", "0000000a00000003000000000000"),
    ("TOKEN", "0000000c00616e6e0068756e74657232"),
    ("DUMP", "00000000  00 00 00 12 00 12 00 00  00 00 00 07 00 08 6b 69\n00000010  6c 6e 2d 77 65 62"),
];

/// Checks the lengths of the streams in a text, and the lines that have notes.
#[track_caller]
fn check(template: &str, lengths: &[usize], noted_lines: &[usize]) {
    let text = VALUES.iter().fold(template.to_owned(), |text, (name, hex)| text.replace(name, hex));
    let decoded = text::read(text.as_bytes()).unwrap().unwrap();
    let Content::Dumps(dumps) = decoded.content else { panic!("a capture: {text}") };
    assert_eq!(Vec::from_iter(join(dumps).iter().map(|dump| dump.bytes.len())), lengths, "{text}");
    assert_eq!(decoded.notes.len(), noted_lines.len(), "{text}: {:?}", decoded.notes);
    for (note, line) in decoded.notes.iter().zip(noted_lines) {
        assert!(note.to_string().starts_with(&format!("line {line},")), "{text}: {note}");
    }
}

#[test]
fn variables_are_no_assertion() {
    check("a := \"SHORT\"\nwant := \"FIRST\"\ngot := encode(x)\n\nb := \"SECOND\"", &[17, 17, 17], &[]);
    check("a = 'SHORT'\nexpected = 'FIRST'\nactual = 'SECOND'", &[17, 17, 17], &[]);
    check("a = 'SHORT'\nexpected: str = 'FIRST'\nactual: str = out\nb = 'SECOND'", &[17, 17, 17], &[]);
}

#[test]
fn messages_beside_an_assertion_have_notes() {
    check("sent SECOND\nexpected: FIRST\nactual: SHORT", &[17, 17], &[1]);
    check("expected: FIRST\nactual: SECOND\n\nthen sent SHORT", &[34], &[4]);
    check("sent SHORT\nexpected: FIRST\nactual: SHORT", &[17, 17], &[]);
    check("expected: FIRST\nactual: SHORT\nSECOND\nRESPONSE", &[17, 48], &[]);
}

#[test]
fn a_quote_is_no_message() {
    check("DUMP\n\nresending 00000012001200000000000700086b696c6e2d776562", &[22], &[4]);
    check("DUMP\n\nwrong bytes: 00 12 00 00 00 00 00 07 00 08 6b", &[22], &[4]);
    check("DUMP\n\nstopped at [0, 0, 0, 7, 0, 8, 107, 105, 108, 110]", &[22], &[4]);
    check("sent FIRST\nthe parser stopped at 00 00 00 00 01 00 03 77 65", &[17], &[2]);
}

#[test]
fn other_bytes_and_constants_are_no_quotes() {
    check("DUMP\n\nwrong bytes: 00 12 00 00 00 00 00 09 00 08 6b", &[22, 11], &[]);
    check("frame = 'FIRST'\nrest = '0000000000010003776562'", &[17, 11], &[]);
}

#[test]
fn a_short_element_does_not_borrow_from_a_whole_one() {
    check("['SHORT', 'NEWER']", &[17, 17], &[]);
    check("['SHORT', 'SHORT', 'FIRST']", &[17, 17, 17], &[]);
    check("['000000', 'FIRST', 'SECOND']", &[34], &[1]);
    check("['000000', '0d00120000000000010003776562']", &[17], &[]);
    check("[\n \"SHORT\",\n \"RESPONSE\"\n]", &[17, 14], &[]);
    check("['FIRST', 'SHORT', 'NEWER', 'SHORT', 'SECOND']", &[34, 34, 17], &[]);
    check("[[0,0,0,11,0,18,0,0,0,0,0,1,255,255], [0,0,0,10,0,18,9,9,0,0,0,2,255,255]]", &[14, 14], &[]);
}

#[test]
fn a_field_with_a_length_stays_in_its_frame() {
    check("['0000001d00240000000000010003776562', 'TOKEN']", &[33], &[]);
    check("['0000002100240000000000010003776562', 'TOKEN']", &[33], &[]);
    check("['0000000e00240000000000010003776562', 'TOKEN']", &[33], &[]);
}
