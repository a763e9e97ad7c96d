//! Compares the two graphs for fresh rows where no sealed graph is there to be extended.
//!
//! ```text
//! cargo run --release --workspace --example fresh -- sift1m.base.u8.npy 200000
//! ```
//!
//! reads rows as the example `merged` does. They go into a growing graph, and into an extension of a
//! compact graph over the first 4,096 of them. For each it prints the cost of a row, and that of a search
//! with the lowest beam that has a recall@10 of 0.95.

#![expect(clippy::print_stdout, reason = "the table is for whoever runs it")]

mod sets;

use sets::{Data, QUERIES, Result};
use std::time::Duration;
use vicinal_index::{
    Attempt, Extension, ExtensionSearch, GrowingRecords, GrowingRows, Guide, Index, IndexParams,
    Judge, Progress, Scratch, Search,
};
use vicinal_types::{Cancel, Clock as _, GraphCodes, GraphParams, SystemClock};

const GROWING: GraphParams = GraphParams::inlined(16, 64, 0);
const COMPACT: GraphParams =
    GraphParams { codes: GraphCodes::Compact, ..GraphParams::inlined(16, 128, 0) };

const K: usize = 10;
const RECALL: f64 = 0.95;
const BASE_ROWS: u32 = 4_096;

/// The beam in the base, whose walk only looks for entries, and the widest beam that is tried.
const BASE_BEAM: usize = 16;
const BEAM_MAX: usize = 2_048;

/// A walk ends at its first beam.
const AT_ONCE: Judge<'_> = &|_| None;

/// What the rows of a graph have cost.
struct Filled {
    name: &'static str,
    time: Duration,
    bytes: usize,
}

fn main() -> Result<()> {
    let mut args = std::env::args().skip(1);
    let (Some(path), Some(rows)) = (args.next(), args.next()) else {
        return Err("usage: fresh FILE.npy ROWS".into());
    };
    let data = Data::read(&path, rows.parse()?)?;
    if data.rows.len() < 2 * BASE_ROWS {
        return Err(format!("it takes at least {} rows", 2 * BASE_ROWS).into());
    }
    println!("| {rows} rows | µs a row | bytes a row | beam | recall | estimates | µs a search |");
    println!("|---|{}", "--:|".repeat(6));
    grow(&data)?;
    extend(&data)
}

fn grow(data: &Data) -> Result<()> {
    let row = |row| data.rows.row(row);
    let visible = data.rows.len();
    let started = SystemClock.now();
    let graph = GrowingRecords::new(GROWING, &data.rows.some(0..BASE_ROWS), visible)?;
    (0..visible).try_for_each(|_| graph.insert_next(row))?;
    let time = SystemClock.now() - started;
    let filled = Filled { name: "growing graph", time, bytes: graph.bytes() };
    report(data, &filled, |query, beam, scratch| {
        let rows = GrowingRows { row, visible };
        Ok(graph.attempt(rows, query, &Search::new(K, beam), AT_ONCE, scratch, &Cancel::never())?)
    })
}

fn extend(data: &Data) -> Result<()> {
    let never = Cancel::never();
    let first = data.rows.some(0..BASE_ROWS);
    let fresh = data.rows.some(BASE_ROWS..data.rows.len());
    let row = |row| fresh.row(row);
    let started = SystemClock.now();
    let params = IndexParams::Graph(COMPACT);
    let base = Index::build(&params, &first, &data.pool, &Progress::default(), &never)?;
    if !base.is_extensible() {
        return Err("the first rows have hubs, so their graph cannot be extended".into());
    }
    let extension = Extension::new(&base, &fresh.some(0..BASE_ROWS), fresh.len())?;
    (0..fresh.len()).for_each(|_| _ = extension.insert_next(&base, row, None));
    let time = SystemClock.now() - started;
    let filled = Filled { name: "extension", time, bytes: extension.bytes() };
    report(data, &filled, |query, beam, scratch| {
        let search = Search { keeps_vicinity: true, ..Search::new(K, BASE_BEAM) };
        let mut all =
            base.attempt(&first, query, &search, Guide::Walk(AT_ONCE), scratch, &never)?;
        let vicinity = scratch.take_vicinity(&extension).ok_or("the walk has no vicinity")?;
        let onward = ExtensionSearch {
            rows: GrowingRows { row, visible: fresh.len() },
            query,
            search: Search::new(K, beam),
            judge: AT_ONCE,
            vicinity: Some(&vicinity),
        };
        let more = extension.attempt(&base, &onward, scratch, &never)?;
        scratch.put_vicinity(vicinity);
        all.work += more.work;
        all.neighbors.get_or_insert_default().extend(more.neighbors.unwrap_or_default());
        Ok(all)
    })
}

/// Widens the beam by an eighth until the recall is reached, and prints a line.
fn report(
    data: &Data,
    filled: &Filled,
    search: impl Fn(&[u8], usize, &mut Scratch) -> Result<Attempt>,
) -> Result<()> {
    let mut scratch = Scratch::default();
    let mut beam = K;
    loop {
        let mut hits = 0;
        let mut estimates = 0;
        let started = SystemClock.now();
        for (query, truth) in (0..).zip(&data.truth) {
            let found = search(data.queries.row(query), beam, &mut scratch)?;
            let near = found.neighbors.iter().flatten().filter(|of| of.key <= truth[K - 1].key);
            hits += near.count().min(K);
            estimates += found.work.estimates;
        }
        let searching = SystemClock.now() - started;
        let recall = hits as f64 / (K * QUERIES) as f64;
        if recall >= RECALL || beam >= BEAM_MAX {
            let rows = data.rows.len();
            println!(
                "| {} | {} | {} | {beam} | {recall:.3} | {} | {} |",
                filled.name,
                (filled.time / rows).as_micros(),
                filled.bytes / rows as usize,
                estimates / QUERIES as u64,
                searching.as_micros() / QUERIES as u128,
            );
            return Ok(());
        }
        beam += beam / 8;
    }
}
