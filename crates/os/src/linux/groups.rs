//! Control groups: their limits on memory, and their throttling.

use super::process::field;
use std::fs::read_to_string;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Where control groups are mounted.
const MOUNT: &str = "/sys/fs/cgroup";

/// Bytes of memory that the process may use. This is the least of the machine's memory and the
/// limits of the process's control group and its ancestors. The limits of version 2 are
/// `memory.max` and `memory.high`, above which the system throttles the process. The limit of
/// version 1 is `memory.limit_in_bytes`.
pub fn memory_bytes() -> u64 {
    let system = rustix::system::sysinfo();
    let total = system.totalram as u64 * u64::from(system.mem_unit.max(1));
    let groups = read_to_string("/proc/self/cgroup").unwrap_or_default();
    let files = limit_files(Path::new(MOUNT), &groups);
    // A missing file means that the limit is not set.
    let limits = files.into_iter().filter_map(|file| read_to_string(file).ok());
    limits.filter_map(|text| limit_in(&text)).fold(total, u64::min)
}

/// The time in which the control group has held threads back.
pub fn throttled() -> Duration {
    let of_group = |line: &str| {
        let mut parts = line.splitn(3, ':').skip(1);
        let (controllers, group) = (parts.next()?, parts.next()?);
        let has_cpu = controllers.is_empty() || controllers.split(',').any(|name| name == "cpu");
        // A container may see its group as the root.
        let read = |group| read_to_string(format!("{MOUNT}/{controllers}{group}/cpu.stat"));
        let text = has_cpu.then(|| read(group).or_else(|_| read("")))?.ok()?;
        let first_version = || field(&text, "throttled_time").map(Duration::from_nanos);
        field(&text, "throttled_usec").map(Duration::from_micros).or_else(first_version)
    };
    let groups = read_to_string("/proc/self/cgroup").unwrap_or_default();
    groups.lines().find_map(of_group).unwrap_or_default()
}

/// The files that may hold a limit, for the group and its ancestors.
fn limit_files(mount: &Path, groups: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for line in groups.lines() {
        let mut parts = line.splitn(3, ':').skip(1);
        let (Some(controllers), Some(group)) = (parts.next(), parts.next()) else { continue };
        let (root, names): (_, &[&str]) = if controllers.is_empty() {
            (mount.to_owned(), &["memory.max", "memory.high"])
        } else if controllers.split(',').any(|controller| controller == "memory") {
            (mount.join("memory"), &["memory.limit_in_bytes"])
        } else {
            continue;
        };
        let group = Path::new(group.trim_start_matches('/'));
        for above in group.ancestors().map(|above| root.join(above)) {
            files.extend(names.iter().map(|name| above.join(name)));
        }
    }
    files
}

/// Parses a limit file. Version 2 writes `max` if there is no limit.
fn limit_in(text: &str) -> Option<u64> {
    text.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_of_all_groups_above_count() {
        let files = limit_files(Path::new("/g"), "0::/a/b\n");
        let groups = ["/g/a/b", "/g/a", "/g"].into_iter();
        let expected = groups
            .flat_map(|group| [format!("{group}/memory.max"), format!("{group}/memory.high")]);
        assert_eq!(files, expected.map(PathBuf::from).collect::<Vec<_>>());
        let files = limit_files(Path::new("/g"), "9:cpu:/x\n4:hugetlb,memory:/docker/1\n");
        let expected = ["/docker/1", "/docker", ""]
            .map(|group| PathBuf::from(format!("/g/memory{group}/memory.limit_in_bytes")));
        assert_eq!(files, expected);
        assert!(limit_files(Path::new("/g"), "nonsense").is_empty());
        assert_eq!((limit_in("1048576\n"), limit_in("max\n")), (Some(1 << 20), None));
    }

    #[test]
    fn this_process_has_memory() {
        let limit = memory_bytes();
        assert!((1 << 26..1 << 50).contains(&limit), "{limit}");
    }
}
