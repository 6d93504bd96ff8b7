//! Checks that the run time is linear in the size of the input. The program is run on many types of inputs,
//! each of some size and of twice that size. The second run may take at most [`measure::MAX_GROWTH`] times
//! the CPU time of the first one. Files with wrong size fields are also measured from 10 KB to 10 MB.

mod captures;
mod encode;
mod logs;
mod measure;
mod messages;
mod records;
mod sizes;
mod text;

#[allow(dead_code, reason = "the tests use the rest")]
#[path = "../../tests/common/batches.rs"]
mod batches;
#[allow(dead_code, reason = "the tests use the rest")]
#[path = "../../tests/common/capture_files.rs"]
mod capture_files;
#[allow(dead_code, reason = "the tests use the rest")]
#[path = "../../tests/common/packets.rs"]
mod packets;

fn main() {
    let cases = [
        messages::valid(),
        messages::malformed(),
        messages::many(),
        records::cases(),
        text::cases(),
        encode::cases(),
        logs::cases(),
        captures::exchanges(),
        captures::large_messages(),
        captures::packets(),
    ];
    measure::check(&cases.into_iter().flatten().collect::<Vec<_>>(), &sizes::kinds());
}
