//! Measures main memory: the node's, or what runner's control group may use of it, if that is less.

use std::fs;
use std::path::{Path, PathBuf};

use procfs::{FromRead as _, Meminfo, ProcessCGroup, ProcessCGroups};
use runner_config::capabilities::{HostError, Space};

/// Returns the memory, as `/proc` and `/sys` below `root` report it. `available` includes what the kernel can reclaim
/// at once, mainly its file cache.
pub(super) fn of(root: &Path) -> Result<Space, HostError> {
    let failed = |why: String| HostError::new("failed", format!("this node's memory cannot be read: {why}"));
    let node = Meminfo::from_file(root.join("proc/meminfo")).map_err(|e| failed(format!("/proc/meminfo: {e}")))?;
    let available = node.mem_available.ok_or_else(|| failed("/proc/meminfo has no MemAvailable".to_owned()))?;
    let mut space = Space { total: node.mem_total, available };
    for limit in limits(root) {
        space.total = space.total.min(limit.most);
        space.available = space.available.min(limit.most.saturating_sub(limit.used));
    }
    Ok(space)
}

/// The memory that a control group may use, and uses, in bytes.
struct Limit {
    most: u64,
    used: u64,
}

/// Returns the limits of runner's own control group and of all groups above it. Groups without a limit are left out.
fn limits(root: &Path) -> Vec<Limit> {
    let groups = ProcessCGroups::from_file(root.join("proc/self/cgroup")).map(|groups| groups.0).unwrap_or_default();
    let of = |group: ProcessCGroup| match group.controllers.as_slice() {
        [] => up(root.join("sys/fs/cgroup"), &group.pathname, V2),
        names if names.iter().any(|name| name == "memory") => up(root.join("sys/fs/cgroup/memory"), &group.pathname, V1),
        _ => Vec::new(),
    };
    groups.into_iter().flat_map(of).collect()
}

/// The names for one version of control groups: the file of the limit, the file of the use, and the line of
/// `memory.stat` for inactive file cache.
type Files = [&'static str; 3];
const V2: Files = ["memory.max", "memory.current", "inactive_file"];
const V1: Files = ["memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file"];

fn up(mount: PathBuf, path: &str, files: Files) -> Vec<Limit> {
    let own = Path::new(path.trim_start_matches('/'));
    own.ancestors().filter_map(|group| limit(&mount.join(group), files)).collect()
}

fn limit(group: &Path, [most, used, cache]: Files) -> Option<Limit> {
    let number = |file: &str| fs::read_to_string(group.join(file)).ok()?.trim().parse::<u64>().ok();
    // `max` is not a number, and means that there is no limit.
    let most = number(most)?;
    let stat = fs::read_to_string(group.join("memory.stat")).unwrap_or_default();
    let cache = stat.lines().find_map(|line| line.strip_prefix(cache)?.trim().parse::<u64>().ok());
    Some(Limit { most, used: number(used)?.saturating_sub(cache.unwrap_or(0)) })
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMINFO: &str = "MemTotal: 16000 kB\nMemFree: 100 kB\nMemAvailable: 9000 kB\nBuffers: 0 kB\nCached: 0 kB\n\
        SwapCached: 0 kB\nActive: 0 kB\nInactive: 0 kB\nSwapTotal: 0 kB\nSwapFree: 0 kB\nDirty: 0 kB\nWriteback: 0 kB\n\
        Mapped: 0 kB\nSlab: 0 kB\nCommitted_AS: 0 kB\nVmallocTotal: 0 kB\nVmallocUsed: 0 kB\nVmallocChunk: 0 kB\n";

    fn node(files: &[(&str, &str)]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        dir
    }

    fn kib(files: &[(&str, &str)]) -> (u64, u64) {
        let space = of(node(files).path()).unwrap();
        (space.total / 1024, space.available / 1024)
    }

    #[test]
    fn a_node_without_limits_has_what_the_kernel_says() {
        assert_eq!(kib(&[("proc/meminfo", MEMINFO)]), (16000, 9000));
        let unlimited = [
            ("proc/meminfo", MEMINFO),
            ("proc/self/cgroup", "0::/a\n"),
            ("sys/fs/cgroup/a/memory.max", "max\n"),
            ("sys/fs/cgroup/a/memory.current", "4096\n"),
        ];
        assert_eq!(kib(&unlimited), (16000, 9000));
    }

    #[test]
    fn the_tightest_limit_above_counts_and_file_cache_is_not_use() {
        let limited = [
            ("proc/meminfo", MEMINFO),
            ("proc/self/cgroup", "1:cpu:/other\n0::/a/b\n"),
            ("sys/fs/cgroup/a/memory.max", "4096000\n"),
            ("sys/fs/cgroup/a/memory.current", "2048000\n"),
            ("sys/fs/cgroup/a/memory.stat", "anon 5\ninactive_file 1024000\n"),
            ("sys/fs/cgroup/a/b/memory.max", "8192000\n"),
            ("sys/fs/cgroup/a/b/memory.current", "0\n"),
        ];
        assert_eq!(kib(&limited), (4000, 3000));
    }

    #[test]
    fn the_first_version_of_control_groups_counts_too() {
        let limited = [
            ("proc/meminfo", MEMINFO),
            ("proc/self/cgroup", "9:cpu,cpuacct:/x\n8:memory:/pod\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n"),
            ("sys/fs/cgroup/memory/memory.usage_in_bytes", "1\n"),
            ("sys/fs/cgroup/memory/pod/memory.limit_in_bytes", "1024000\n"),
            ("sys/fs/cgroup/memory/pod/memory.usage_in_bytes", "9999999\n"),
        ];
        assert_eq!(kib(&limited), (1000, 0));
    }

    #[test]
    fn this_node_has_memory() {
        let space = of(Path::new("/")).unwrap();
        assert!(space.total > 1 << 20 && space.available <= space.total, "{space:?}");
        assert_eq!(of(node(&[("proc/meminfo", "MemTotal: x kB")]).path()).unwrap_err().kind, "failed");
    }
}
