//! Adding up windows, and the histogram of their latencies.
//!
//! A doubling of the latency has eight buckets. The middle of a bucket is then within 7 % of all
//! its values.

use vicinal_api::v1::{Resources, RpcWindow, Window};

/// Counts a request by its latency.
pub(crate) fn note_latency(rpc: &mut RpcWindow, us: u64) {
    rpc.min_us = if rpc.buckets.is_empty() { us } else { rpc.min_us.min(us) };
    rpc.max_us = rpc.max_us.max(us);
    rpc.requests += 1;
    rpc.total_us += us;
    let doublings = us.max(8).ilog2() - 3;
    let bucket = 8 * doublings + u32::try_from(us >> doublings).expect("below 16");
    add_buckets(rpc, bucket, &[1]);
}

fn bucket_start_us(bucket: u32) -> u64 {
    let start = || u64::from(8 + bucket % 8).checked_shl(bucket / 8 - 1).unwrap_or(u64::MAX);
    if bucket < 8 { bucket.into() } else { start() }
}

fn add_buckets(rpc: &mut RpcWindow, first: u32, counts: &[u64]) {
    if rpc.buckets.is_empty() {
        rpc.first_bucket = first;
    } else if first < rpc.first_bucket && !counts.is_empty() {
        rpc.buckets.splice(..0, std::iter::repeat_n(0, (rpc.first_bucket - first) as usize));
        rpc.first_bucket = first;
    }
    let from = first.saturating_sub(rpc.first_bucket) as usize;
    rpc.buckets.resize(rpc.buckets.len().max(from + counts.len()), 0);
    rpc.buckets[from..].iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
}

/// Adds the requests of an RPC to a list that is ordered by name.
pub(crate) fn add_rpc(all: &mut Vec<RpcWindow>, more: &RpcWindow) {
    let sum = match all.binary_search_by(|of| of.rpc.cmp(&more.rpc)) {
        Ok(at) => &mut all[at],
        Err(at) => return all.insert(at, more.clone()),
    };
    sum.requests += more.requests;
    sum.errors += more.errors;
    sum.slow += more.slow;
    sum.items += more.items;
    sum.total_us += more.total_us;
    let timed = [&*sum, more].into_iter().filter(|of| !of.buckets.is_empty());
    sum.min_us = timed.map(|of| of.min_us).min().unwrap_or(0);
    sum.max_us = sum.max_us.max(more.max_us);
    sum.recall_sum += more.recall_sum;
    sum.recall_count += more.recall_count;
    add_buckets(sum, more.first_bucket, &more.buckets);
}

/// Adds a later window of the same node.
pub(super) fn add_time(sum: &mut Window, later: &Window) {
    sum.covered_s += later.covered_s;
    if let Some((sum, later)) = add(sum, later, u64::max) {
        (sum.cores, sum.disk_free_bytes) = (later.cores, later.disk_free_bytes);
    }
}

/// Adds the same stretch of another node.
pub fn add_node(sum: &mut Window, other: &Window) {
    sum.covered_s = sum.covered_s.max(other.covered_s);
    if let Some((sum, other)) = add(sum, other, u64::saturating_add) {
        sum.cores += other.cores;
        sum.disk_free_bytes = sum.disk_free_bytes.saturating_add(other.disk_free_bytes);
    }
}

/// Adds all counts, and joins the levels by `join`. Returns both resources for the rest.
fn add<'a>(
    sum: &'a mut Window,
    more: &'a Window,
    join: fn(u64, u64) -> u64,
) -> Option<(&'a mut Resources, &'a Resources)> {
    more.rpcs.iter().for_each(|rpc| add_rpc(&mut sum.rpcs, rpc));
    let (more, sum) = (more.resources.as_ref()?, sum.resources.get_or_insert_default());
    sum.cpu_us += more.cpu_us;
    sum.throttled_us += more.throttled_us;
    sum.disk_read_bytes += more.disk_read_bytes;
    sum.disk_written_bytes += more.disk_written_bytes;
    sum.received_bytes += more.received_bytes;
    sum.sent_bytes += more.sent_bytes;
    sum.connections_opened += more.connections_opened;
    sum.memory_bytes = join(sum.memory_bytes, more.memory_bytes);
    sum.memory_limit_bytes = join(sum.memory_limit_bytes, more.memory_limit_bytes);
    sum.anonymous_bytes = join(sum.anonymous_bytes, more.anonymous_bytes);
    sum.connections = join(sum.connections, more.connections);
    sum.requests_in_flight = join(sum.requests_in_flight, more.requests_in_flight);
    for cache in &more.caches {
        match sum.caches.iter_mut().find(|of| of.cache == cache.cache) {
            Some(of) => (of.hits, of.misses) = (of.hits + cache.hits, of.misses + cache.misses),
            None => sum.caches.push(cache.clone()),
        }
    }
    Some((sum, more))
}

/// Computes the percentiles of each RPC from its buckets.
pub fn fill_percentiles(window: &mut Window) {
    for rpc in &mut window.rpcs {
        [rpc.p50_us, rpc.p90_us, rpc.p95_us, rpc.p99_us, rpc.p999_us] =
            [500, 900, 950, 990, 999].map(|permille| percentile(rpc, permille));
    }
}

fn percentile(rpc: &RpcWindow, permille: u64) -> u64 {
    let (rank, mut seen) = ((rpc.buckets.iter().sum::<u64>() * permille).div_ceil(1_000), 0);
    let found = (rpc.first_bucket..).zip(&rpc.buckets).find(|(_, count)| {
        seen += **count;
        seen >= rank
    });
    let middle = |(bucket, _)| bucket_start_us(bucket).midpoint(bucket_start_us(bucket + 1));
    found.map_or(rpc.max_us, middle).max(rpc.min_us).min(rpc.max_us)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace::mixed;

    #[test]
    fn percentiles_of_merged_windows_are_near_those_of_all_latencies() {
        for seed in 0..200 {
            let latency = |at: u64| mixed(seed << 32 | at) >> (63 - mixed(at + seed) % 30);
            let mut all: Vec<_> = (0..=seed * 17).map(latency).collect();
            let mut sum = Window::default();
            for part in all.chunks(97) {
                let mut rpc = RpcWindow::default();
                part.iter().for_each(|us| note_latency(&mut rpc, *us));
                add_node(&mut sum, &Window { rpcs: vec![rpc], ..Window::default() });
            }
            fill_percentiles(&mut sum);
            all.sort_unstable();
            let of = &sum.rpcs[0];
            assert_eq!((of.min_us, of.max_us), (all[0], all[all.len() - 1]));
            assert_eq!((of.requests, of.total_us), (all.len() as u64, all.iter().sum()));
            let found = [of.p50_us, of.p90_us, of.p95_us, of.p99_us, of.p999_us];
            for (permille, us) in [500, 900, 950, 990, 999].into_iter().zip(found) {
                let exact = all[(all.len() * permille).div_ceil(1_000) - 1];
                assert!(us.abs_diff(exact) * 100 <= exact * 7, "{seed}: {us} for {exact}");
            }
        }
    }
}
