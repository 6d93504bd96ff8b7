//! Writes bytes as people paste them: in random pieces, with comments, and amid other code, logs and prose.

use base64::Engine as _;
use fastrand::Rng;

/// The name of a notation, and a function that writes bytes in it.
pub type Notation = (&'static str, fn(&mut Writer, &[u8]) -> String);

/// Remarks on fields. They have numbers, quotes, brackets and words that look like hex.
const REMARKS: [&str; 14] = [
    "size",
    "api key 18",
    "correlation id = 7",
    "client id (5 bytes)",
    "topic \"orders\"",
    "it's null, so -1",
    "tagged fields: 0",
    "partitions[0]",
    "timeout, 30000 ms",
    "length + 1",
    "must be 0x00",
    "array of 2",
    "v3 and later",
    "added in 2.4",
];

/// Lines before and after the bytes in an issue or a terminal.
const PROSE: [(&str, &str); 7] = [
    ("", ""),
    ("", ""),
    (
        "Here is what the client sends:\n\n```\n",
        "\n```\n\nThe broker (3.7.1) closes the connection after 30 s.\n",
    ),
    ("I can't decode this, it fails on line 42:\n", "\nAny idea what's wrong?\n"),
    ("### Steps to reproduce\n\n1. Start 3 brokers on port 9092.\n2. Send this:\n\n```text\n", "\n```\n"),
    ("$ cat wire.txt\n", "\n$ \n"),
    ("Since commit 9fceb02d0ae598e95dc970b74767f19372d61af8 we get\n\n", "\n\nSee issue #1234, thanks!\n"),
];

/// The notations.
pub const ALL: &[Notation] = &[
    ("Go, slice", |w, bytes| {
        let forms = [decimal, prefixed, character];
        let form = w.pick(&forms);
        let rows = w.rows(bytes, "//", |_, piece| format!("\t\t{},", list(piece, ", ", form)));
        let (before, after) = w.pick(&[
            ("var (\n\trequestV3 = []byte{", "\t}\n)"),
            ("func TestEncode(t *testing.T) {\n\twant := []byte{", "\t}\n\tcheck(t, \"v3\", 3, want)\n}"),
            ("{\n\tname: \"two topics\",\n\tversion: 3,\n\twire: []byte{", "\t},\n},"),
        ]);
        format!("{before}\n{rows}{after}")
    }),
    ("Go, append", |w, bytes| {
        let rows = w.rows(bytes, "//", |w, piece| match text(piece) {
            Some(text) if w.random.bool() => format!("\tb = append(b, \"{text}\"...)"),
            Some(text) => format!("\tb = append(b, []byte(\"{text}\")...)"),
            None => format!("\tb = append(b, {})", list(piece, ", ", prefixed)),
        });
        format!("\tvar b []byte\n{rows}")
    }),
    ("Go, printed", |w, bytes| {
        let value = match w.random.u8(..4) {
            0 => format!("[{}]", list(bytes, " ", decimal)),
            1 => format!("[]byte{{{}}}", list(bytes, ", ", |byte| format!("{byte:#x}"))),
            2 => format!("\"{}\"", escaped(bytes)),
            _ => list(bytes, " ", pair),
        };
        format!("2026/03/01 10:00:01 conn.go:88: wrote {} bytes to 10.0.0.7:9092: {value}", bytes.len())
    }),
    ("Rust, array", |w, bytes| {
        let rows = w.rows(bytes, "//", |_, piece| {
            let form = |byte: u8| match byte {
                b'a'..=b'z' => format!("b'{}'", char::from(byte)),
                _ => prefixed(byte),
            };
            format!("        {},", list(piece, ", ", form))
        });
        let sized = format!("const WIRE: [u8; {}] = [", bytes.len());
        let head = w.pick(&[&*sized, "let wire = vec![", "static WIRE: &'static [u8] = &["]);
        format!(
            "#[test]\nfn decodes_v3() {{\n    {head}\n{rows}    ];\n    assert_eq!(decode(&wire, 3).len(), 2);\n}}"
        )
    }),
    ("Rust, extend", |w, bytes| {
        let rows = w.rows(bytes, "//", |_, piece| match (text(piece), piece) {
            (Some(text), _) => format!("wire.extend_from_slice(b\"{text}\");"),
            (None, [byte]) => format!("wire.push({byte});"),
            (None, _) => format!("wire.extend_from_slice(&{piece:?});"),
        });
        format!("let mut wire = Vec::new();\n{rows}")
    }),
    ("Rust, Bytes", |_, bytes| {
        let form = |byte: u8| if byte == 0 { "\\0".to_owned() } else { escaped(&[byte]) };
        format!("[src/codec.rs:31:9] &frame = b\"{}\"", list(bytes, "", form))
    }),
    ("Rust, hex!", |w, bytes| {
        let rows = w.rows(bytes, "//", |_, piece| format!("    \"{}\"", list(piece, " ", pair)));
        format!("let wire = hex!(\n{rows});")
    }),
    ("Java, array", |w, bytes| {
        let cast = |byte: u8| if byte < 128 { prefixed(byte) } else { format!("(byte) 0x{byte:02X}") };
        let forms = [signed, cast];
        let form = w.pick(&forms);
        let rows = w.rows(bytes, "//", |_, piece| format!("        {},", list(piece, ", ", form)));
        format!(
            "@Test\npublic void parsesV3() {{\n    byte[] wire = new byte[] {{\n{rows}    }};\n    parse(ByteBuffer.wrap(wire), (short) 3);\n}}"
        )
    }),
    ("Java, hex", |w, bytes| {
        let rows = w.rows(bytes, "//", |_, piece| format!("    + \"{}\"", list(piece, "", pair)));
        format!("byte[] wire = HexFormat.of().parseHex(\"\"\n{rows});")
    }),
    ("Kotlin", |w, bytes| {
        let form = |byte: u8| if byte < 128 { prefixed(byte) } else { format!("0x{byte:02X}.toByte()") };
        format!("val wire = byteArrayOf(\n{})", w.rows(bytes, "//", |_, piece| list(piece, ", ", form) + ","))
    }),
    ("Scala", |w, bytes| {
        let pieces = w.joined(bytes, " ++\n  ", |_, piece| match text(piece) {
            Some(text) => format!("\"{text}\".getBytes(\"UTF-8\")"),
            None => format!("Array[Byte]({})", list(piece, ", ", signed)),
        });
        format!("val wire: Array[Byte] = {pieces}")
    }),
    ("Python, adjacent strings", |w, bytes| {
        let rows = w.rows(bytes, "#", |_, piece| format!("        b'{}'", escaped(piece)));
        format!(
            "def test_decode_v3():\n    wire = (\n{rows}    )\n    assert decode(wire, 3).error_code == 0"
        )
    }),
    ("Python, join", |w, bytes| {
        let rows = w.rows(bytes, "#", |_, piece| format!("    b\"{}\",", escaped(piece)));
        format!("encoded = b''.join([\n{rows}])")
    }),
    ("Python, sum", |w, bytes| {
        let pieces = w.joined(bytes, " + \\\n    ", |w, piece| match w.random.u8(..3) {
            _ if piece.len() > 2 && piece.iter().all(|byte| *byte == piece[0]) => {
                format!("b'{}' * {}", escaped(&piece[..1]), piece.len())
            }
            0 => format!("bytes({piece:?})"),
            1 => format!("bytes.fromhex('{}')", list(piece, "", pair)),
            _ => format!("b'{}'", escaped(piece)),
        });
        format!("wire = {pieces}\nsock.sendall(wire)\nreply = sock.recv(1024)")
    }),
    ("Python, fromhex", |w, bytes| {
        let rows = w.joined(bytes, "\n    ", |_, piece| list(piece, " ", pair));
        format!("WIRE = bytes.fromhex(\"\"\"\n    {rows}\n\"\"\")")
    }),
    ("Python, session", |_, bytes| format!(">>> sock.recv(4096)\nbytearray(b'{}')\n>>> ", escaped(bytes))),
    ("JavaScript, concat", |w, bytes| {
        let rows = w.rows(bytes, "//", |w, piece| match text(piece) {
            Some(text) => format!("  Buffer.from('{text}', 'utf8'),"),
            None if w.random.bool() => format!("  Buffer.from('{}', 'hex'),", list(piece, "", pair)),
            None => format!("  Buffer.from({piece:?}),"),
        });
        format!("const wire = Buffer.concat([\n{rows}])")
    }),
    ("JavaScript, printed", |w, bytes| match w.random.u8(..3) {
        0 => format!("{{ size: {}, payload: <Buffer {}> }}", bytes.len(), list(bytes, " ", pair)),
        1 => format!("{{\"type\":\"Buffer\",\"data\":[{}]}}", list(bytes, ",", decimal)),
        _ => {
            let rows: Vec<String> =
                bytes.chunks(12).map(|row| list(row, ",", |byte| format!("{byte:4}"))).collect();
            format!("Uint8Array({}) [\n{}\n]", bytes.len(), rows.join(",\n"))
        }
    }),
    ("C, array", |w, bytes| {
        let rows = w.joined(bytes, ",\n", |w, piece| {
            format!("    /* {} */ {}", w.pick(&REMARKS), list(piece, ", ", prefixed))
        });
        format!("#include <stdint.h>\n\nstatic const uint8_t wire[{}] = {{\n{rows}\n}};", bytes.len())
    }),
    ("C, string", |w, bytes| {
        let rows = w.rows(bytes, "//", |_, piece| match text(piece) {
            Some(text) => format!("    \"{text}\""),
            None => format!("    \"{}\"", list(piece, "", |byte| format!("\\x{byte:02x}"))),
        });
        format!("const char wire[] =\n{rows};\nsend(fd, wire, sizeof(wire) - 1, 0);")
    }),
    ("C#", |w, bytes| match w.random.bool() {
        true => format!(
            "var wire = new byte[]\n{{\n{}}};",
            w.rows(bytes, "//", |_, piece| list(piece, ", ", prefixed) + ",")
        ),
        false => format!("Sent: {}", list(bytes, "-", pair).to_uppercase()),
    }),
    ("Ruby", |w, bytes| {
        let pieces = w.joined(bytes, " \\\n    ", |_, piece| format!("\"{}\"", escaped(piece)));
        format!("it \"decodes version 3\" do\n  wire = {pieces}.b\n  expect(decode(wire).size).to eq 2\nend")
    }),
    ("PHP", |w, bytes| {
        let pieces = w.joined(bytes, "\n    . ", |_, piece| format!("'{}'", list(piece, "", pair)));
        format!("$wire = \\hex2bin({pieces});\n$this->assertCount(2, $decoder->decode($wire));")
    }),
    ("Erlang, binary", |w, bytes| {
        let pieces = w.joined(bytes, ",\n    ", |_, piece| segment(piece, ":", "/signed"));
        format!("decode_test() ->\n  Wire = <<{pieces}>>,\n  ?assertMatch({{ok, _}}, decode(Wire, 3)).")
    }),
    ("Erlang, iolist", |w, bytes| {
        let pieces = w.joined(bytes, ",\n    % next\n    ", |w, piece| match w.random.bool() {
            true => format!("[<<{}>>]", list(piece, ",", decimal)),
            false => format!("<<{}>>", segment(piece, ":", "")),
        });
        format!("iolist_to_binary([\n    {pieces}\n]).")
    }),
    ("Elixir", |w, bytes| {
        let rows = w.rows(bytes, "#", |_, piece| format!("    {},", segment(piece, "::", "-signed")));
        format!("test \"parses v3\" do\n  wire = <<\n{rows}  >>\n  assert {{:ok, 2}} == parse(wire)\nend")
    }),
    ("Elixir, crash", |_, bytes| {
        format!(
            "** (MatchError) no match of right hand side value: {{:error, <<{}>>}}\n    \
             (shop 0.4.1) lib/shop/link.ex:40: Shop.Link.push/2",
            list(bytes, ", ", decimal)
        )
    }),
    ("Swift", |w, bytes| {
        format!(
            "let wire: [UInt8] = [\n{}]",
            w.rows(bytes, "//", |_, piece| list(piece, ", ", prefixed) + ",")
        )
    }),
    ("Zig", |w, bytes| {
        format!(
            "const wire = [_]u8{{\n{}}};",
            w.rows(bytes, "//", |_, piece| list(piece, ", ", decimal) + ",")
        )
    }),
    ("shell", |w, bytes| match w.random.u8(..3) {
        0 => format!("echo -n \"{}\" | xxd -r -p | nc -w 2 localhost 9092", list(bytes, "", pair)),
        1 => format!(
            "printf '{}' | nc 127.0.0.1 9092 | hexdump -C",
            list(bytes, "", |byte| format!("\\x{byte:02x}"))
        ),
        _ => format!("echo {} | base64 -d > wire.bin", base64(bytes)),
    }),
    ("commented hex", |w, bytes| {
        let (mark, separator) = (w.pick(&["#", "//", ";", "--"]), w.pick(&[" ", ""]));
        w.rows(bytes, mark, |_, piece| list(piece, separator, pair))
    }),
    ("hex with remarks", |w, bytes| {
        let mark = w.pick(&["", "<- ", "| ", "=> "]);
        w.joined(bytes, "\n", |w, piece| {
            format!("{:<24}  {mark}{}", list(piece, " ", pair), w.pick(&REMARKS))
        })
    }),
    ("hex after labels", |w, bytes| {
        w.joined(bytes, "\n", |w, piece| {
            format!("{}: {}", w.pick(&["size", "api key", "Topic name", "tags"]), list(piece, " ", pair))
        })
    }),
    ("Markdown table", |w, bytes| {
        let rows = w.joined(bytes, "\n", |w, piece| {
            format!("| {} | `{}` |", w.pick(&["size", "api key", "name"]), list(piece, " ", pair))
        });
        format!("| Field | Bytes |\n|---|---|\n{rows}")
    }),
    ("plain hex", |w, bytes| {
        let (separator, width) = (w.pick(&["", " ", ":"]), w.pick(&[16, 30, 1000]));
        bytes.chunks(width).map(|row| list(row, separator, pair)).collect::<Vec<_>>().join("\n")
    }),
    ("commented out", |w, bytes| {
        let rows = w.rows(bytes, "//", |_, piece| format!("//     {},", list(piece, ", ", prefixed)));
        format!("// let wire = [\n{rows}// ];")
    }),
    ("base64", |w, bytes| match w.random.u8(..3) {
        0 => base64(bytes).as_bytes().chunks(76).map(|line| format!("{}\n", line.escape_ascii())).collect(),
        1 => format!("wire = base64.b64decode(\"{}\")", base64(bytes)),
        _ => format!("{{\"offset\": 42, \"value\": \"{}\"}}", base64(bytes)),
    }),
    ("JSON string", |_, bytes| {
        let form = |byte: u8| match text(&[byte]) {
            Some(text) => text.to_owned(),
            None => format!("\\u{byte:04x}"),
        };
        format!("{{\"level\":\"warn\",\"size\":{},\"data\":\"{}\"}}", bytes.len(), list(bytes, "", form))
    }),
    ("debugger", |_, bytes| {
        let rows: String =
            bytes.iter().enumerate().map(|(at, byte)| format!("\n {at} = {}", signed(*byte))).collect();
        format!("wire = {{byte[{}]@5312}}{rows}", bytes.len())
    }),
    ("hexdump -C", |_, bytes| {
        let row = |(index, row): (usize, &[u8])| {
            let shown = list(row, "", |byte| text(&[byte]).unwrap_or(".").to_owned());
            format!("{:08x}  {:<48}  |{shown}|\n", index * 16, list(row, " ", pair))
        };
        format!("{}{:08x}", bytes.chunks(16).enumerate().map(row).collect::<String>(), bytes.len())
    }),
];

/// The source of the random choices.
pub struct Writer {
    pub random: Rng,
}

impl Writer {
    /// Writes bytes in a notation, and maybe puts prose around them.
    pub fn paste(&mut self, (_, write): &Notation, bytes: &[u8]) -> String {
        let (before, after) = self.pick(&PROSE);
        let text = format!("{before}{}{after}", write(self, bytes));
        if self.random.u8(..8) == 0 { text.replace('\n', "\r\n") } else { text }
    }

    /// Returns a frame as it is, without its size field, cut, or with more bytes.
    pub fn extent(&mut self, frame: &[u8], kind: usize) -> Vec<u8> {
        match kind % 4 {
            0 => frame.to_vec(),
            1 => frame[4..].to_vec(),
            2 => frame[..self.random.usize(frame.len() * 2 / 3..frame.len())].to_vec(),
            _ => [frame, &[0, self.random.u8(..), 0][..self.random.usize(1..=3)]].concat(),
        }
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.random.usize(..choices.len())]
    }

    /// Writes pieces of the sizes of fields, with a separator between them.
    fn joined(
        &mut self,
        bytes: &[u8],
        separator: &str,
        write: impl Fn(&mut Writer, &[u8]) -> String,
    ) -> String {
        let mut pieces = Vec::new();
        let mut rest = bytes;
        while !rest.is_empty() {
            let name = rest.iter().take_while(|byte| text(&[**byte]).is_some()).count();
            let length =
                if name > 2 && !pieces.is_empty() { name } else { self.pick(&[1, 2, 2, 4, 4, 4, 8]) };
            let (piece, after) = rest.split_at(length.min(rest.len()));
            pieces.push(write(self, piece));
            rest = after;
        }
        pieces.join(separator)
    }

    /// Writes a line for each piece. Most have a comment.
    fn rows(&mut self, bytes: &[u8], mark: &str, write: impl Fn(&mut Writer, &[u8]) -> String) -> String {
        self.joined(bytes, "", |writer, piece| {
            let row = write(writer, piece);
            match writer.random.u8(..6) {
                0 => format!("{row}\n"),
                1 => format!("{row}\n\n    {mark} {}\n", writer.pick(&REMARKS)),
                _ => format!("{row} {mark} {}\n", writer.pick(&REMARKS)),
            }
        })
    }
}

fn list(bytes: &[u8], separator: &str, form: impl Fn(u8) -> String) -> String {
    bytes.iter().copied().map(form).collect::<Vec<_>>().join(separator)
}

fn decimal(byte: u8) -> String {
    byte.to_string()
}

fn signed(byte: u8) -> String {
    (byte as i8).to_string()
}

fn prefixed(byte: u8) -> String {
    format!("0x{byte:02x}")
}

fn pair(byte: u8) -> String {
    format!("{byte:02x}")
}

fn character(byte: u8) -> String {
    text(&[byte]).map_or_else(|| decimal(byte), |text| format!("'{text}'"))
}

fn escaped(bytes: &[u8]) -> String {
    bytes.escape_ascii().to_string()
}

fn base64(bytes: &[u8]) -> String {
    base64::engine::general_purpose::STANDARD.encode(bytes)
}

/// The bytes as text, if they are characters of names.
fn text(bytes: &[u8]) -> Option<&str> {
    let is_name = bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(byte));
    if is_name { str::from_utf8(bytes).ok() } else { None }
}

/// A segment of a binary of Erlang or Elixir.
fn segment(piece: &[u8], colon: &str, signed: &str) -> String {
    match (text(piece), piece) {
        (Some(text), _) => format!("\"{text}\""),
        (None, &[a, b]) => format!("{}{colon}16{signed}", i16::from_be_bytes([a, b])),
        (None, &[a, b, c, d]) => format!("{}{colon}32{signed}", i32::from_be_bytes([a, b, c, d])),
        (None, _) => list(piece, ", ", decimal),
    }
}
