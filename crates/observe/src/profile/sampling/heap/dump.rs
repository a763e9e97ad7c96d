//! Reads a dump of jemalloc's profiler, as its manual describes under "Heap profile format".
//!
//! ```text
//! heap_v2/524288          the mean distance between two samples, in bytes
//!   t*: 3: 4096 [0: 0]    the sum of all stacks
//! @ 0x5612 0x5634         the return addresses of a stack, the innermost first
//!   t*: 2: 1024 [0: 0]    its sampled allocations that are in use, and their bytes
//!   t7: 2: 1024 [0: 0]    the same for each thread
//! ```

use super::super::Samples;

/// The estimated bytes of each stack that holds some. `None` if the text is no dump.
pub(super) fn parse(text: &str) -> Option<Samples> {
    let mut records = text.split("\n@ ");
    let head = records.next()?.lines().next()?;
    let distance_bytes: f64 = head.strip_prefix("heap_v2/")?.parse().ok()?;
    let mut samples = Samples::new();
    for record in records {
        let mut lines = record.lines();
        let calls = lines.next()?.split_whitespace().rev().map(call_before);
        let calls: Vec<u64> = calls.collect::<Option<_>>()?;
        let (count, rest) = lines.next()?.trim().strip_prefix("t*: ")?.split_once(": ")?;
        let count: f64 = count.parse().ok()?;
        let sampled_bytes: f64 = rest.split(' ').next()?.parse().ok()?;
        if count == 0.0 || sampled_bytes == 0.0 {
            continue;
        }
        // Samples are a Poisson process over the allocated bytes.
        let chance = -(-sampled_bytes / count / distance_bytes).exp_m1();
        #[expect(clippy::cast_possible_truncation, reason = "an estimate of bytes in memory")]
        let bytes = (sampled_bytes / chance) as u64;
        *samples.entry((String::new(), calls)).or_default() += bytes;
    }
    Some(samples)
}

/// An address within the call that returns to this one.
fn call_before(return_address: &str) -> Option<u64> {
    let address = u64::from_str_radix(return_address.strip_prefix("0x")?, 16).ok()?;
    Some(address.saturating_sub(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stacks_are_weighed_by_the_chance_of_their_samples() {
        let dump = "heap_v2/1000\n  t*: 3: 52000 [0: 0]\n\
            @ 0x11 0x21\n  t*: 2: 2000 [0: 0]\n  t4: 2: 2000 [0: 0]\n\
            @ 0x31\n  t*: 0: 0 [0: 0]\n\
            @ 0x41\n  t*: 1: 50000 [0: 0]\n\nMAPPED_LIBRARIES:\n1000-2000 r-xp /bin/vicinal\n";
        // One allocation of 1,000 bytes is sampled with a chance of 1 - 1/e.
        let expected = [(vec![0x20, 0x10], 3_163), (vec![0x40], 50_000)];
        let expected = expected.map(|(calls, bytes)| ((String::new(), calls), bytes));
        assert_eq!(parse(dump), Some(Samples::from(expected)));
        for broken in ["", "heap_v1/1000\n", "heap_v2/1000\n@ 0x11\n", "heap_v2/1\n@ x\nt*: 1: 1"] {
            assert_eq!(parse(broken), None, "{broken}");
        }
    }
}
