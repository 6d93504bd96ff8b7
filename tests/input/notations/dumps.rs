//! Dumps with offsets and characters, and plain hex with words beside it.

use super::Notation;

/// All notations of this module.
pub const ALL: &[Notation] = &[
    ("xxd with a prompt", |bytes| format!("$ xxd frame.bin\n{}", xxd(bytes))),
    ("xxd in a quotation", |bytes| lines(&xxd(bytes), |line| format!("> {line}"))),
    ("xxd -e", |bytes| {
        rows(bytes, 16, |at, row| format!("{at:08x}: {:<36} {}", turned(row), characters(row)))
    }),
    ("hexdump -C in a log", |bytes| {
        lines(&hexdump(bytes), |line| format!("12:00:00.123 [main] DEBUG a.b.C - {line}"))
    }),
    ("hexdump -C in Markdown", |bytes| format!("The bytes:\n```\n{}```\n", hexdump(bytes))),
    ("spew of Go", |bytes| {
        format!("([]uint8) (len={}) {{\n{}}}\n", bytes.len(), lines(&hexdump(bytes), |l| format!(" {l}")))
    }),
    ("table", |bytes| {
        let row = |at, row: &[u8]| format!("[tester] {at:04x} | {:<47} | {}", hex(row, " "), characters(row));
        format!("[tester] Idx  | Hex | ASCII\n[tester] -----+-----+------\n{}", rows(bytes, 16, row))
    }),
    ("Netty", |bytes| {
        let row = |at, row: &[u8]| format!("|{at:08x}| {:<47} |{:<16}|", hex(row, " "), characters(row));
        let border = "+--------+-------------------------------------------------+----------------+";
        format!(
            "         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |\n{border}\n{}{border}\n",
            rows(bytes, 16, row)
        )
    }),
    ("hexyl", |bytes| {
        rows(bytes, 16, |at, row| {
            let (left, right) = row.split_at(row.len().min(8));
            let shown = characters(row).replace('.', "•");
            format!("│{at:08x}│ {:<23} ┊ {:<23} │{shown:<17}│", hex(left, " "), hex(right, " "))
        })
    }),
    ("librdkafka", |bytes| {
        let row = |at, row: &[u8]| format!("{at:08x}: {:<48} {:<16}", hex(row, " "), characters(row));
        format!("ApiVersion hexdump ({} bytes):\n{}", bytes.len(), rows(bytes, 16, row))
    }),
    ("decimal offsets", |bytes| {
        format!(
            "bytes:\n{}",
            rows(bytes, 16, |at, row| format!("{at:04}: {:<47}  {}", hex(row, " "), characters(row)))
        )
    }),
    ("WinDbg", |bytes| {
        rows(bytes, 16, |at, row| {
            let (left, right) = row.split_at(row.len().min(8));
            let middle = if right.is_empty() { "" } else { "-" };
            let shown = format!("{}{middle}{}", hex(left, " "), hex(right, " "));
            format!("00000000`{:08x}  {shown:<47}  {}", 0x0012_f8a0 + at, characters(row))
        })
    }),
    ("hex with slashes", |bytes| commented(bytes, "//")),
    ("hex with hashes", |bytes| commented(bytes, "#")),
    ("hex with semicolons", |bytes| commented(bytes, ";")),
    ("hex with words alone", |bytes| {
        rows(bytes, 5, |at, row| format!("{}   part {at}, of many", hex(row, " ")))
    }),
    ("hex after words alone", |bytes| rows(bytes, 5, |at, row| format!("part {at}: {}", hex(row, " ")))),
    ("hex in a log", |bytes| {
        format!("12:00:00,123 DEBUG Sending {} bytes: {}", bytes.len(), hex(bytes, " "))
    }),
];

fn commented(bytes: &[u8], sign: &str) -> String {
    rows(bytes, 5, |at, row| format!("{:<14}  {sign} part {at}, of \"{}\" bytes", hex(row, " "), row.len()))
}

pub fn xxd(bytes: &[u8]) -> String {
    rows(bytes, 16, |at, row| {
        let groups: Vec<String> = row.chunks(2).map(|group| hex(group, "")).collect();
        format!("{at:08x}: {:<39}  {}", groups.join(" "), characters(row))
    })
}

/// Returns groups of four bytes in little-endian order.
fn turned(row: &[u8]) -> String {
    let group = |group: &[u8]| format!("{:>8}", hex(&group.iter().rev().copied().collect::<Vec<_>>(), ""));
    row.chunks(4).map(group).collect::<Vec<_>>().join(" ")
}

fn hexdump(bytes: &[u8]) -> String {
    let row = |at, row: &[u8]| {
        let (left, right) = row.split_at(row.len().min(8));
        format!("{at:08x}  {:<23}  {:<23}  |{}|", hex(left, " "), hex(right, " "), characters(row))
    };
    format!("{}{:08x}\n", rows(bytes, 16, row), bytes.len())
}

/// Returns a line for each `width` bytes.
pub fn rows(bytes: &[u8], width: usize, row: impl Fn(usize, &[u8]) -> String) -> String {
    bytes.chunks(width).enumerate().map(|(index, bytes)| row(index * width, bytes) + "\n").collect()
}

fn lines(text: &str, change: impl Fn(&str) -> String) -> String {
    text.lines().map(|line| change(line) + "\n").collect()
}

/// Returns hex digits with a separator between bytes.
pub fn hex(bytes: &[u8], separator: &str) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(separator)
}

fn characters(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| if matches!(byte, b' '..=b'~') { char::from(*byte) } else { '.' }).collect()
}
