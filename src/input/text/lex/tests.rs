//! Tests of the lexer by texts and their bytes.

use crate::input::text::read;
use crate::input::text::tests::{bytes, error, messages, with_notes};

#[test]
fn hex_with_separators_and_prefixes() {
    for text in [
        "0000000e0041",
        "0000000E0041",
        "0x0000000e0041",
        "0X0000000e 0041",
        "\\x0000000e0041",
        "00 00 00 0e 00 41",
        "00:00:00:0e:00:41",
        "00-00-00-0E-00-41",
        "00,00,00,0e,00,41",
        "00, 00, 00, 0e, 00, 41",
        "0000_000e_0041",
        "0000000e\r\n0041\r\n",
        "\n\n  0000000e\n\t0041  \n\n",
        "0000\u{a0}000e\u{a0}0041",
    ] {
        assert_eq!(bytes(text), [0, 0, 0, 0x0e, 0, 0x41], "{text:?}");
    }
}

#[test]
fn lists_of_many_languages() {
    for text in [
        "[0, 0, 0, 18]",
        "[0,0,0,18,]",
        "[0x00, 0x00, 0x0, 0x12]",
        "{ 0x00, 0x00, 0x00, 0x12 }",
        "{0X00, 0X00, 0X00, 0X12};",
        "[]byte{0x0, 0x0, 0x0, 0x12}",
        "[4]uint8{0x0, 0x0, 0x0, 0x12}",
        "[0 0 0 18]",
        "&[0u8, 0, 0, 18]",
        "vec![0x00, 0x00, 0x00, 0x12];",
        "let frame: [u8; 4] = [0, 0, 0, 18_u8];",
        "Uint8Array(4) [ 0, 0, 0, 18 ]",
        "new Uint8Array([0, 0, 0, 18]).buffer",
        "{\"type\":\"Buffer\",\"data\":[0,0,0,18]}",
        "{\n  \"type\": \"Buffer\",\n  \"data\": [\n    0,\n    0,\n    0,\n    18\n  ]\n}",
        "<Buffer 00 00 00 12>",
        "<<0,0,0,18>>",
        "0x00, 0x00, 0x00, 0x12",
        "0x00,0x00,0x00,0x12,\n",
        "0x00 0x00 0x00 0x12",
        "0, 0, 0, 18",
        "0,0,0,18",
        "bytes([0, 0, 0, 18])",
        "array('b', [0, 0, 0, 18])",
        "byte[] frame = new byte[] {0, 0, 0, 18};",
        "byte[] frame = {(byte) 0x00, (byte)0x00, 0, 0x12};",
        "byteArrayOf(0x00, 0x00, 0x00, 0x12.toByte())",
        "Array[Byte](0, 0, 0, 18)",
        "std::vector<uint8_t> frame{0x00, 0x00, 0x00, 0x12};",
        "[0b0, 0b00, 0b000, 0b00010010]",
        "[00, 00, 00, 12]",
        "[0x0,\r\n 0x0,\r\n 0x0,\r\n 0x12]\r\n",
    ] {
        assert_eq!(bytes(text), [0, 0, 0, 18], "{text:?}");
    }
    assert_eq!(bytes("[0, -1, -128, 127, 255]"), [0, 255, 128, 127, 255]);
    assert_eq!(bytes("[0, 0, 0, 2b, 0, 12, e]"), [0, 0, 0, 0x2b, 0, 0x12, 0x0e]);
    assert_eq!(bytes("[00, 00, 00, 2B, 00, 12]"), [0, 0, 0, 0x2b, 0, 0x12]);
    assert_eq!(bytes("[00, 0b, 10]"), [0, 0x0b, 0x10]);
    assert_eq!(bytes("[18]"), [18]);
    let text = "// é [1, 2]\nconst frame = [ /* size {3} */ 0, 0, // high\n 0, 18, # low\n]; // done";
    assert_eq!(bytes(text), [0, 0, 0, 18]);
}

#[test]
fn strings_of_many_languages() {
    for text in [
        r"\x00\x00\x00\x0ek",
        r"b'\x00\x00\x00\x0ek'",
        r#"b"\x00\x00\x00\x0ek""#,
        r#""\x00\x00\x00\x0ek""#,
        r"$'\x00\x00\x00\x0ek'",
        r"bytearray(b'\x00\x00\x00\x0ek')",
        r#"frame := []byte("\x00\x00\x00\x0ek")"#,
        r#"const char *frame = "\x00\x00\x00\x0ek";"#,
        r#"let frame = b"\x00\x00\x00\x0ek".to_vec();"#,
        r"b'''\x00\x00\x00\x0ek'''",
        r"b'\0\0\0\016k'",
        r"b'\000\000\000\016\153'",
        "\"\\x00\\x00\"\r\n  \"\\x00\\x0e\"\r\n  \"k\";\r\n",
        "b'\\x00\\x00' \\\n b'\\x00\\x0ek'",
        "\"\\x00\\x00\" +\n\"\\x00\\x0ek\"",
        "\"\\x00\\x00\\\n    \\x00\\x0ek\"",
        "\n\\x00\\x00\n\\x00\\x0ek\n",
        "\\x00\\x00\\\n\\x00\\x0ek",
    ] {
        assert_eq!(bytes(text), b"\0\0\0\x0ek", "{text:?}");
    }
}

#[test]
fn a_string_is_read_as_in_the_language_that_it_is_typical_of() {
    for (text, expected) in [
        (r"\x00 \x00 \x0e", &b"\0\0\x0e"[..]),
        ("  \\x00 \\x00\n  \\x0e", b"\0\0\x0e"),
        (r"\x00\x00\x00 \x00\x12", b"\0\0\0 \0\x12"),
        (r"\x00\x02a b", b"\0\x02a b"),
        (r"b'\x00\04'", b"\0\x04"),
        (r#""\x00\04""#, b"\0\x04"),
        (r#"b"\0\0\08""#, b"\0\0\x008"),
        (r#"b"\000\004""#, b"\0\x04"),
        (r#"b"\0\04\22""#, b"\0\x04\x12"),
        (r#"b"\0\04\x12\0""#, b"\0\x004\x12\0"),
        (r#""\xff\n é\u00e9\u{1f980}""#, b"\xff\n \xc3\xa9\xc3\xa9\xf0\x9f\xa6\x80"),
        (r"'\x00\x01é'", b"\0\x01\xe9"),
        (r#""\NUL\DC2\200""#, b"\0\x12\xc8"),
        (r#"{"message": "sent b'\\x00\\x12\\n'"}"#, b"\0\x12\n"),
        // One byte too many is no reason to read `\01` as octal.
        (r#"b"\0\0\0\x04\0\x12\0\01""#, b"\0\0\0\x04\0\x12\0\x001"),
        // Only the size field shows that these are decimal.
        (r#""\0\0\0\4\0\18\0\0""#, b"\0\0\0\x04\0\x12\0\0"),
    ] {
        assert_eq!(bytes(text), expected, "{text}");
    }
}

#[test]
fn pieces_are_joined() {
    for text in [
        "<<18:16, 0:32/signed, 2:16, \"ab\", -1:8>>",
        "<<18::size(16), 0::32-signed, 512::16-little, ?a, ?b, 255>>",
        "[<<0, 18>>, [<<0:32>>, 0, 2], \"ab\", 255]",
        "b'\\x00\\x12' + b'\\x00' * 5 + bytes([2]) + 'ab'.encode('utf-8') + b'\\xff'",
        "bytes([0, 18] + [0] * 5 + [2, ord('a'), ord('b'), 255])",
        "(b'\\x00\\x12\\x00\\x00\\x00\\x00\\x00\\x02', 'ab', b'\\xff')",
        "w = b'\\x00\\x12'\nn = 3\nw += b'\\x00\\x00\\x00\\x00'\nw = w + b'\\x00\\x02ab\\xff'\nsock.write(w)",
        "w.extend([0, 18]);\nw.extend([0; 5]);\nw.push(2);\nw.extend(\"ab\".as_bytes());\nw.push(0xff);",
        "std::vector<std::byte> w{std::byte{0}, std::byte{18}, 0, 0, 0, 0, 0, 2, 'a', 'b', static_cast<char>(255)};",
        "\"001\" + \"2000000000002\" +\n\"6162ff\"",
        "0x00 0x12 | 0x00 0x00 0x00 0x00 | 0x00 0x02 0x61 0x62 | 0xff",
        "[00 12] [00 00 00 00] [00 02] [61 62] [ff]",
        "00:12:  # key\n00:00:00:00:  # id\n00:02:\n61:62:  # name\nff",
        "2026-01-05 10:00:00.123 DEBUG 4312 --- [main] shop.Codec : [0, 18, 0, 0, 0, 0, 0, 2, 97, 98, -1]",
        r#""\x00\x12\x00\x00\x00\x00\x00\x02"s + "ab"s + "\xff"s"#,
        r#""\x00\x12\x00\x00\x00\x00\x00\x02" ^ "ab" ^ "\xff""#,
        "Buffer.from('0012' + '00000000' + '00026162ff', 'hex')",
        "Buffer.from(\n  '0012' +\n    '00000000' + // id\n    '00026162ff',\n  'hex'\n)",
        "Buffer.from('ABIAAAAA' + 'AAJhYv8=', 'base64')",
        "Buffer.concat([Buffer.from('0012' + '000000000002', 'hex'), Buffer.from('a' + 'b', 'utf8'), Buffer.from('ff', 'hex')])",
        "decode('0012' || '00000000' || '00026162ff', 'hex')",
        "00:00:01: # sent\n00 12 00 00 00 00 00 02 61 62 ff",
        "%7|1767607200.123|SEND|shop#producer-1| 00 12 00 00 00 00 00 02 61 62 ff",
        "concat!(\"0012\", \"00000000\", \"0002\", \"6162\", \"ff\")",
        "00 12  18\n00 00 00 00  0 ms\n00 02  2 bytes\n61 62   ab\nff  -1",
        "| 0 | key | 00 12 | 18 |\n| 2 | id | 00 00 00 00 | 0 |\n| 6 | name | 00 02 61 62 | ab |\n| 10 | end | ff | -1 |",
        "- `00 12`: key\n- `00 00 00 00`: id\n- `00 02 61 62 ff`: the rest",
        "00 12  => key\n00 00 00 00 00 02  => id\n61  => a\n62: b\nff  => end",
        "Header:\n  00 12 (key)\n  00 00 00 00 (id)\nBody:\n  00 02 61 62 ff",
        " 9 | [0x00, 0x12, 0, 0, 0, 0,\n10 |  0, 2, 0x61, 0x62,\n11 |  0xff,\n12 | ]",
        "{\"msg\": \"sent 00 12 00 00 00 00 00 02 61 62 ff to 1\"}",
        "/*\n * 00 12 00 00 00 00\n * 00 02 61 62 ff\n */\nfn main() {}",
    ] {
        assert_eq!(bytes(text), b"\0\x12\0\0\0\0\0\x02ab\xff", "{text}");
    }
}

#[test]
fn a_string_after_its_length_is_no_remark() {
    assert_eq!(bytes("[0x00, 0x12, 0x00, 0x02,   \"ab\"\n]"), b"\0\x12\0\x02ab");
    assert_eq!(bytes("[0x00, 0x02, 0x61, 0x62,   \"ab\"\n]"), b"\0\x02ab");
}

#[test]
fn several_constants_are_several_messages() {
    for text in [
        "var (\n\ta = []byte{0, 18, 0, 0, 0, 0, 0, 1, 255, 255}\n\tb = []byte{0, 16, 0, 0, 0, 0, 0, 2, 255, 255}\n)",
        "a = \"0012000000000001ffff\"; b = \"0010000000000002ffff\"",
        "check(t, 3, b'\\0\\x12\\0\\0\\0\\0\\0\\1\\xff\\xff', b'\\0\\x10\\0\\0\\0\\0\\0\\2\\xff\\xff')",
        "[(\"a\", 0, '0012000000000001ffff'),\n (\"b\", 1, '0010000000000002ffff')]",
        "[('0012000000000001ffff', 1),\n ('0010000000000002ffff', 2)]",
        "0012000000000001ffff\n\n0010000000000002ffff",
        "cases = ['0012000000000001ffff', '0010000000000002ffff']",
        "[][]byte{\n{0, 18, 0, 0, 0, 0, 0, 1, 255, 255},\n{0, 16, 0, 0, 0, 0, 0, 2, 255, 255},\n}",
        "first: 00 12 00 00 00 00 00 01 ff ff\nsecond: 00 10 00 00 00 00 00 02 ff ff",
        "First:\n00 12 00 00 00 00 00 01 ff ff\nSecond:\n00 10 00 00 00 00 00 02 ff ff",
    ] {
        assert_eq!(
            messages(text),
            [b"\0\x12\0\0\0\0\0\x01\xff\xff", b"\0\x10\0\0\0\0\0\x02\xff\xff"],
            "{text}"
        );
    }
    // Unless a size field shows that they are the pieces of one.
    assert_eq!(
        bytes("add(part: \"00 00 00 09 00 12\")\nadd(part: \"61 62 63 64 6e\")\nadd(part: \"66 00\")"),
        b"\0\0\0\x09\0\x12abcdnf\0"
    );
    assert_eq!(bytes("size = b'\\0\\0\\0\\5'\nkey = b'\\0\\x12'\nname = b'abc'"), b"\0\0\0\x05\0\x12abc");
}

#[test]
fn what_is_left_out_has_a_note() {
    let start = b"\0\x12\0\0\0\0\0\x07";
    for (text, line) in [
        ("[]byte{0, 18, 0, 0, 0, 0, 0, 7,\nbyte(len(name)), 1, 2}", 2),
        ("[0, 18, 0, 0, 0, 0, 0, 7,\nTAGS, 1, 2]", 2),
        ("{0, 18, 0, 0, 0, 0, 0, 7,\n5 + 1, 1, 2}", 2),
        ("b'\\0\\x12\\0\\0\\0\\0\\0\\7' +\nstruct.pack('>h', 3) + b'abc'", 2),
        ("[]byte{byte(size >> 8), byte(size),\n0, 18, 0, 0, 0, 0, 0, 7}", 1),
        ("new byte[] {(byte) (size >> 8),\n0, 18, 0, 0, 0, 0, 0, 7}", 1),
        ("[]byte{size >> 8,\n0, 18, 0, 0, 0, 0, 0, 7}", 1),
        ("struct.pack('>i', 8) +\nb'\\0\\x12\\0\\0\\0\\0\\0\\7'", 1),
        ("b'\\0\\x12\\0\\0\\0\\0\\0\\7'[4:]", 1),
        ("Buffer.from([0, 18, 0, 0, 0, 0, 0, 7])\n.slice(4)", 2),
        ("w := []byte{0, 18, 0, 0, 0, 0, 0, 7}\nw = binary.BigEndian.AppendUint16(w, 3)", 2),
        ("(b'\\0\\x12\\0\\0' + b'\\0\\0\\0\\7') * 2", 1),
        ("'0012' . '00000000' . '0007'\n . bin2hex('cafe') . '00'", 2),
        ("\"0012000000000007\" +\nhex(\"shop\") + \"00\"", 2),
        ("f'0012000000000007{size:04x}ffff'", 1),
        ("\"\\x00\\x12\\x00\\x00\\x00\\x00\\x00\\x07#{id}\\x00\"", 1),
        ("<<18:16, 0:16, 7:32,\nName/binary>>", 2),
        ("w.put_slice(&[0, 18, 0, 0, 0, 0, 0, 7]);\nw.put_i16(-1);", 2),
        ("tags = b'\\x00'\nwire = b'\\0\\x12\\0\\0\\0\\0\\0\\7'", 1),
        ("00 12 00 00\n00 00 00 07 m e m b e r s", 2),
        ("00 12 00 00\n00 00 00 07\n\"members\"", 3),
        ("ff ff\nThe rest:\n00 12 00 00 00 00 00 07", 1),
        ("00 12 00 00 key\n00 00 00 07 id, then 00 05 length", 2),
        ("b'\\0\\x12\\0\\0\\0\\0\\0\\7", 1),
        ("a = []byte{0, 18, 0, 0, 0, 0, 0, 7}\nb = []byte{0, 18, 0, 0, 256}", 2),
        ("00000000: 0012 0000 0000 0007  ........\nand 00 00 00 01", 2),
    ] {
        let (messages, mut lines) = with_notes(text);
        lines.dedup();
        assert_eq!((messages, lines), (vec![start.to_vec()], vec![line]), "{text}");
    }
    assert_eq!(with_notes("\"\\u0000\\u0012\\u0000\\ufffd\"").1, [1]);
    assert_eq!(with_notes(r#""\u0000\u0000\u0000\u0004ab\u00e9""#).1, [1]);
    assert_eq!(with_notes("head = '000000200012'\nrest = '73686f702d617070'").1, [2]);
    assert!(with_notes("wire = '0000000400120000'\nhash = '73686f702d617070'").1.is_empty());
    assert_eq!(with_notes("b'\\0\\x12\\0\\0' +\nchecksum(b'\\0\\0\\0\\7')").1, [2]);
    assert_eq!(bytes(r#""\x00\x00\x00\x07${HOME}""#), b"\0\0\0\x07${HOME}");
    assert_eq!(with_notes("{0, 128, 010, 1}").1, [1]);
}

#[test]
fn mistakes_are_placed() {
    for (text, column, word) in [
        ("[0, 0, 256, 18]", 8, "`256`"),
        ("[0, -129]", 5, "`-129`"),
        ("0x00, 0x0000000e", 7, "`0x0000000e`"),
        ("[0, 0, 0x0g, 1]", 8, "`0x0g`"),
        ("[0, 0, 1 2, 3]", 10, "a comma"),
        ("[00, 0, 2b, 01]", 6, "two hex digits"),
        ("<Buffer 00 0 12 00>", 12, "two hex digits"),
        ("00 000 00", 6, "found 3"),
        ("00 00 zz 00", 7, "`zz`"),
        (r"b'\x00\q'", 7, "an escape"),
        (r"b'\x00\400'", 7, "an escape"),
        (r"b'\x00\ud800'", 7, "an escape"),
        ("wire = \"0000000e00120000000\"", 27, "found 19"),
    ] {
        let error = error(text);
        assert!(error.column == column && error.message().contains(word), "{text}: {error}");
    }
}

#[test]
fn other_text_has_no_bytes() {
    for text in [
        "hello, world",
        "\"hello\"",
        "\"line\\nline\"",
        "C:\\xampp\\htdocs",
        "\\section{One}",
        "{\"a\": [1, 2], \"b\": [3]}",
        "[1.5, 2.5]",
        "see [1] for more",
        "[1] A. Author, A Title, 2020.",
        "1, 2, buckle my shoe",
        "partitions = [0, 1, 2, 3, 4, 5, 6, 7, 8]",
        "day = \"20260105\"",
        "at 12:00:00,123 on 2026-01-05 from 10.0.0.1:9092",
        "<html><body>0</body></html>",
        "fn main() { let x = [1, 2, 3]; println!(\"{x:?}\"); }",
    ] {
        assert!(read(text.as_bytes()).is_err(), "{text}");
    }
}

#[test]
fn file_names_and_ids_in_a_log_are_skipped() {
    let frame = "0000000c001200000000000100026162";
    for name in [
        "/var/lib/kafka/a-0/00000000000000000000.timeindex",
        r"C:\kafka\a-0\00000000000000000000.log.deleted",
        "'00000000000000001234-0000000002.checkpoint'",
        r"'C:\kafka\a-0\00000000000000000000.log'",
        "00000005000000001234.log",
        "snapshot 00000000000000001234-0000000002",
        "traceId=00000000000000000000000000000000",
        "{\"trace_id\":\"4bf92f3577b34da6a3ce929d0e0e4736\"}",
        "[shop,00000000000000004bf92f3577b34da6,4bf92f3577b34da6]",
        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
        "key 550e8400-e29b-41d4-a716-446655440000",
        "member consumer-shop-1-c50e8400-e29b-41d4-a716-446655440000",
        "commit 9fceb02d0ae598e95dc970b74767f19372d61af8",
        "topicId=AAAAAAAAAAAAAAAAAAAAAA",
    ] {
        let line = format!("the task has failed for {name}\n");
        assert!(error(&line).is_without_bytes() && error(&line.repeat(2)).is_without_bytes(), "{name}");
        assert_eq!(
            messages(&format!("{line}wrote {frame}\n{line}got id {frame}")),
            [bytes(frame), bytes(frame)],
            "{name}"
        );
    }
}

#[test]
fn bytes_with_the_length_of_an_id_are_read() {
    for (text, length) in [
        ("550e8400-e29b-41d4-a716-446655440000", 16),
        ("wire = '4bf92f3577b34da6a3ce929d0e0e4736'", 16),
        ("the task cannot read the value 4bf92f3577b34da6a3ce929d0e0e4736", 16),
        ("the task has failed for 0000002c001200000000000100026162", 16),
        ("the task has failed for 474554202f204854", 8),
        ("the task has sent 0000000a0012000000000001ffff.Retrying", 14),
        ("the task has sent 0000000a0012000000000001ffff.retrying", 14),
        ("a response with a bad correlation id: 0000002c000000680000000000020000", 16),
        ("the task has failed for 02076f72646572730209736869706d65", 16),
        ("count: 02\ntopic_id: 4bf92f3577b34da6a3ce929d0e0e4736\nname: 076f726465727300", 25),
        ("data=0000000e001200000000\ntrace_id=4bf92f3577b34da6a3ce929d0e0e4736 data=0001000461626364", 18),
        ("count: 00000001\nthe first topic id: 4bf92f3577b34da6a3ce929d0e0e4736", 20),
    ] {
        assert_eq!(bytes(text).len(), length, "{text}");
    }
}
