//! The memory that the process can have. Only Linux reports it in files; elsewhere it is unknown.

use std::fs::read_to_string;
use std::path::Path;

/// The limit of the address space (`ulimit -v`), in bytes.
pub fn address_space() -> Option<u64> {
    number_after(&read_to_string("/proc/self/limits").ok()?, "Max address space")
}

/// The lowest of the limits of the process, of its control groups and of the machine, in bytes.
pub(super) fn available() -> Option<u64> {
    lowest_limit(&|path| read_to_string(path).unwrap_or_default())
}

fn lowest_limit(read: &dyn Fn(&Path) -> String) -> Option<u64> {
    let process = read("/proc/self/limits".as_ref());
    let mut limits = vec![
        number_after(&process, "Max address space"),
        number_after(&process, "Max data size"),
        number_after(&read("/proc/meminfo".as_ref()), "MemTotal:").map(|kibibytes| kibibytes << 10),
    ];
    for line in read("/proc/self/cgroup".as_ref()).lines() {
        let (root, group, file) = match (line.strip_prefix("0::/"), line.split_once(":memory:/")) {
            (Some(group), _) => ("/sys/fs/cgroup", group, "memory.max"),
            (_, Some((_, group))) => ("/sys/fs/cgroup/memory", group, "memory.limit_in_bytes"),
            _ => continue,
        };
        let limit = |group: &Path| number_after(&read(&Path::new(root).join(group).join(file)), "");
        limits.extend(Path::new(group).ancestors().map(limit));
    }
    limits.into_iter().flatten().min()
}

/// The first word after a label, if it is a number rather than `unlimited` or `max`.
fn number_after(text: &str, label: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(label))?.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_counts() {
        let files = [
            ("/proc/self/cgroup", "0::/pod/app\n"),
            ("/sys/fs/cgroup/pod/app/memory.max", "max\n"),
            ("/proc/meminfo", "MemTotal:  8 kB\nMemFree: 1 kB\n"),
            ("/sys/fs/cgroup/pod/memory.max", "5000\n"),
            (
                "/proc/self/limits",
                "Max data size  unlimited  unlimited\nMax address space  300  900  bytes\n",
            ),
        ];
        let with = |count: usize| {
            lowest_limit(&|path| {
                files[..count].iter().filter(|file| Path::new(file.0) == path).map(|file| file.1).collect()
            })
        };
        assert_eq!([2, 3, 4, 5].map(with), [None, Some(8192), Some(5000), Some(300)]);
    }
}
