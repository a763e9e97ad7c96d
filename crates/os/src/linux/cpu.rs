//! The CPU's name and cache.

use std::fs;

/// The CPU's name, if the system tells it.
pub fn cpu_name() -> Option<String> {
    name_in(&fs::read_to_string("/proc/cpuinfo").ok()?)
}

/// Bytes of a core's last-level cache, or 0 if the system does not tell.
pub fn last_cache_bytes() -> u64 {
    let cache = "/sys/devices/system/cpu/cpu0/cache";
    let size = |index: usize| fs::read_to_string(format!("{cache}/index{index}/size")).ok();
    (0..8).map_while(size).filter_map(|text| bytes(&text)).max().unwrap_or(0)
}

/// The CPU's name from `/proc/cpuinfo`, or its id numbers if it has no name (aarch64).
fn name_in(cpuinfo: &str) -> Option<String> {
    let value = |wanted: &str| {
        let fields = cpuinfo.lines().filter_map(|line| line.split_once(':'));
        let mut found = fields.filter(|(key, _)| key.trim() == wanted);
        found.next().map(|(_, value)| value.trim().to_owned()).filter(|value| !value.is_empty())
    };
    value("model name").or_else(|| {
        Some(format!("implementer {}, part {}", value("CPU implementer")?, value("CPU part")?))
    })
}

/// Parses a cache size as the system writes it, such as `32768K`.
fn bytes(text: &str) -> Option<u64> {
    let text = text.trim();
    let (number, unit) = match text.strip_suffix('K') {
        Some(number) => (number, 1024),
        None => (text.strip_suffix('M')?, 1024 * 1024),
    };
    number.parse::<u64>().ok()?.checked_mul(unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cpu_has_a_name_or_numbers_or_is_unknown() {
        let check = |text: &str, expected: &str| {
            assert_eq!(name_in(text).as_deref().unwrap_or("unknown"), expected)
        };
        check("processor\t: 0\nmodel name\t: AMD EPYC: x\nmodel name\t: other\n", "AMD EPYC: x");
        check("CPU implementer\t: 0x41\nCPU part\t: 0xd40\n", "implementer 0x41, part 0xd40");
        check("model name\t: \n", "unknown");
        check("", "unknown");
    }

    #[test]
    fn cache_sizes_are_read() {
        assert_eq!(bytes("32768K\n"), Some(32 << 20));
        assert_eq!(bytes("32M"), Some(32 << 20));
        assert_eq!([bytes(""), bytes("K"), bytes("7")], [None; 3]);
    }
}
