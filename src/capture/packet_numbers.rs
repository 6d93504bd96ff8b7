//! Packets as Wireshark numbers them: from 1 in each file. The numbers of a reading count all files merged.

use std::collections::HashMap;
use std::path::is_separator;

use serde::{Deserialize, Serialize};

/// Where a packet is among the files of a reading.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct InFile {
    /// The index of the file.
    pub file: u32,
    /// The number in that file, from 1; 0 if it is unknown. Wireshark's numbers have 32 bits too.
    pub number: u32,
}

impl InFile {
    #[inline]
    pub(super) fn new(file: usize, number: u64) -> InFile {
        match (u32::try_from(file), u32::try_from(number)) {
            (Ok(file), Ok(number)) => InFile { file, number },
            _ => InFile::default(),
        }
    }
}

/// One of several captures that are read as one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CaptureFile {
    /// The name as it was given.
    pub name: String,
    /// The end of the name that tells it from the others, which usually has no directory.
    pub short_name: String,
}

impl CaptureFile {
    /// The files with these names. Empty for a single one, whose packets need no name.
    pub fn several(names: &[String]) -> Vec<CaptureFile> {
        if names.len() < 2 {
            return Vec::new();
        }
        let mut uses: HashMap<&str, usize> = HashMap::new();
        for ending in names.iter().flat_map(|name| endings(name)) {
            *uses.entry(ending).or_default() += 1;
        }
        let file = |name: &String| {
            let short_name = endings(name).find(|ending| uses[ending] == 1).unwrap_or(name);
            CaptureFile { name: name.clone(), short_name: short_name.to_owned() }
        };
        names.iter().map(file).collect()
    }
}

/// The name of a file with more and more of its directories.
fn endings(path: &str) -> impl Iterator<Item = &str> {
    path.rmatch_indices(is_separator).map(|(at, _)| &path[at + 1..]).chain([path])
}

/// A packet as a user finds it in Wireshark.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NumberedPacket<'f> {
    /// The number in its file.
    pub number: u64,
    /// The file, if there are several.
    pub file: Option<&'f CaptureFile>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_names_have_directories_only_where_they_must() {
        let names = ["run/client/dump.pcap", "run/broker/dump.pcap", "run/broker/late.pcap", "dump.pcap"];
        let files = CaptureFile::several(&names.map(str::to_owned));
        let short = Vec::from_iter(files.iter().map(|file| &*file.short_name));
        assert_eq!(short, ["client/dump.pcap", "broker/dump.pcap", "late.pcap", "dump.pcap"]);
        assert!(CaptureFile::several(&["a.pcap".to_owned()]).is_empty());
    }
}
