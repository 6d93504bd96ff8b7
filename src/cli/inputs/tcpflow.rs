//! The files of tcpflow, which writes one for each direction of a connection. A shell sorts them by address, so the
//! responses can come before their requests, and far from them.

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;

use super::Inputs;
use super::sources::{EMBEDDED, Input};
use kdissect::input::conversation::Reason;
use kdissect::input::frames::Stated;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Limits;
use kdissect::query::frames::{FrameReader, Next};
use kdissect::support::budget::Budget;

/// The number of digits of a port in a name.
const PORT_LEN: usize = 5;
/// The number of frames of a file that show whether it has requests.
const SAMPLED_FRAMES: u64 = 3;

impl Inputs {
    /// The names of the inputs that tcpflow has written.
    pub fn flow_names(&self) -> HashSet<String> {
        self.names().filter(|name| FlowName::parse(name).is_some()).map(str::to_owned).collect()
    }
}

/// Leaves out the report that tcpflow writes beside its flows.
pub(super) fn without_report(files: &[PathBuf]) -> Vec<PathBuf> {
    let is_report = |path: &PathBuf| {
        let is_flow = |other: &PathBuf| {
            other.parent() == path.parent() && other.to_str().and_then(FlowName::parse).is_some()
        };
        path.ends_with("report.xml") && files.iter().any(is_flow)
    };
    files.iter().filter(|path| !is_report(path)).cloned().collect()
}

/// Puts the two files of each connection next to each other, the requests first. Other inputs keep their order.
pub(super) fn in_order(inputs: Vec<Input>) -> Vec<Input> {
    let mut groups: Vec<Vec<Input>> = Vec::new();
    // The groups that have one file, by the flow that they lack.
    let mut waiting: HashMap<FlowName, usize> = HashMap::new();
    for input in inputs {
        let name = input.frames().and_then(|frames| FlowName::parse(&frames.name));
        if let Some(index) = name.as_ref().and_then(|name| waiting.remove(name)) {
            let group = &mut groups[index];
            let is_client = sampled_requests(&input) > sampled_requests(&group[0]);
            group.insert(if is_client { 0 } else { 1 }, input);
            continue;
        }
        if let Some(FlowName { from, to, suffix }) = name {
            waiting.insert(FlowName { from: to, to: from, suffix }, groups.len());
        }
        groups.push(vec![input]);
    }
    groups.into_iter().flatten().collect()
}

/// The parts of a name such as `010.000.000.002.09092-010.000.000.001.50123c1`.
#[derive(PartialEq, Eq, Hash)]
struct FlowName {
    from: String,
    to: String,
    /// The VLAN, and the number of the connection if its ports were used before.
    suffix: String,
}

impl FlowName {
    fn parse(path: &str) -> Option<FlowName> {
        // The time of the first packet, which ends with one of these letters, differs between the two files.
        let name = path.rsplit(['/', '\\', 'T', 'Z']).next()?;
        let (from, rest) = name.split_once('-')?;
        let (to, suffix) = rest.split_at(end_of_port(rest)?);
        (end_of_port(from)? == from.len()).then(|| FlowName {
            from: from.to_owned(),
            to: to.to_owned(),
            suffix: suffix.to_owned(),
        })
    }
}

/// The offset after the port of an endpoint such as `010.000.000.002.09092`.
fn end_of_port(text: &str) -> Option<usize> {
    let is_port = |digits: &[u8]| digits[0] == b'.' && digits[1..].iter().all(u8::is_ascii_digit);
    Some(text.as_bytes().windows(1 + PORT_LEN).position(is_port)? + 1 + PORT_LEN)
}

/// The number of requests among the first frames of an input.
fn sampled_requests(input: &Input) -> usize {
    let limits = Limits { records: false, ..Limits::default() };
    let stated = Stated { searches: true, ..Stated::FRAMES };
    let mut requests = 0;
    let mut reader = FrameReader::new(&EMBEDDED, limits, stated, &Budget::default());
    reader.preview(input.frames().map(|frames| frames.preview()), |frame| {
        let found = &frame.found;
        requests +=
            usize::from(found.reason == Reason::Certain && found.heading.direction == Direction::Request);
        if frame.number < SAMPLED_FRAMES { Next::Message } else { Next::Stop }
    });
    requests
}
