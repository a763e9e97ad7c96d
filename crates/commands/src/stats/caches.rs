//! A server's caches, and the store behind them.

use crate::far_work::{levels, trips, work_json};
use serde_json::{Value, json};
use vicinal_client::proto::{CodecWork, LevelWork, StatsResponse, TierStats};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

pub(super) fn tiers_json(of: &TierStats) -> Value {
    let [lz4, zstd] = codecs(of).map(|(_, work)| {
        json!({ "in_bytes": work.in_bytes, "out_bytes": work.out_bytes, "time_us": work.time_us })
    });
    json!({
        "reads": work_json(&of.reads.unwrap_or_default()),
        "l1_bytes": of.l1_bytes, "l1_capacity_bytes": of.l1_capacity_bytes,
        "l2_bytes": of.l2_bytes, "l2_capacity_bytes": of.l2_capacity_bytes,
        "l2_dropped_writes": of.l2_dropped_writes, "damaged_pieces": of.damaged_pieces,
        "uploaded_bytes": of.uploaded_bytes, "removed_objects": of.removed_objects,
        "warmed_bytes": of.warmed_bytes, "warmed_read_bytes": of.warmed_read_bytes,
        "lz4": lz4, "zstd": zstd, "failure": of.failure,
    })
}

/// Prints a row for each cache that the server has, and the state of its store.
pub(super) fn print(stats: &StatsResponse) -> Result<(), Failure> {
    let others = [("results", stats.result_cache), ("filters", stats.filter_cache)];
    let mut rows: Vec<_> =
        others.into_iter().filter_map(|(name, work)| Some((name, work?, String::new()))).collect();
    if let Some(tiers) = &stats.tiers {
        let size = |bytes, capacity| match capacity {
            0 => "not open".to_owned(),
            _ => format!("{} of {}", output::bytes(bytes), output::bytes(capacity)),
        };
        let l1 = size(tiers.l1_bytes, tiers.l1_capacity_bytes);
        let sizes = [l1, size(tiers.l2_bytes, tiers.l2_capacity_bytes), String::new()];
        let levels = levels(&tiers.reads.unwrap_or_default()).into_iter().zip(sizes);
        rows.extend(levels.map(|((name, work), size)| (name, work, size)));
    }
    if rows.is_empty() {
        return Ok(());
    }
    output::line("")?;
    let figures = ["hits", "misses", "read", "waited", "size"].map(|name| (name, Align::Right));
    let mut grid = Grid::new(&[&[("cache", Align::Left)], &figures[..]].concat());
    for (name, LevelWork { hits, misses, bytes, time_us, .. }, size) in rows {
        let (hits, misses) = (output::count(hits), output::count(misses));
        grid.row([name.to_owned(), hits, misses, output::bytes(bytes), seconds(time_us), size]);
    }
    grid.print()?;
    stats.tiers.iter().flat_map(store_lines).try_for_each(output::line)
}

fn store_lines(of: &TierStats) -> Vec<String> {
    let reads = of.reads.unwrap_or_default();
    let [uploaded, warmed, read] =
        [of.uploaded_bytes, of.warmed_bytes, of.warmed_read_bytes].map(output::bytes);
    let [removed, dropped, damaged] =
        [of.removed_objects, of.l2_dropped_writes, of.damaged_pieces].map(output::count);
    let trips = trips(reads.trips, reads.requests);
    let mut lines = vec![
        format!("store: {trips}, {uploaded} uploaded, {removed} objects removed"),
        format!("pieces: {dropped} not written to L2, {damaged} damaged"),
        format!("warm-up: {warmed} loaded, {read} of it read within an hour"),
    ];
    for (name, work) in codecs(of).into_iter().filter(|(_, work)| work.in_bytes > 0) {
        let (given, made) = (output::bytes(work.in_bytes), output::bytes(work.out_bytes));
        lines.push(format!("{name}: {given} to {made} in {}", seconds(work.time_us)));
    }
    if !of.failure.is_empty() {
        lines.push(format!("the store is away: {}", of.failure));
    }
    lines
}

fn codecs(of: &TierStats) -> [(&'static str, CodecWork); 2] {
    [("lz4", of.lz4.unwrap_or_default()), ("zstd", of.zstd.unwrap_or_default())]
}

fn seconds(us: u64) -> String {
    format!("{:.3} s", us as f64 / 1e6)
}
