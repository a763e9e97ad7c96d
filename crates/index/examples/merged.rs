//! Measures the time and recall of building a graph from the graphs that held its rows before.
//!
//! ```text
//! cargo run --release --workspace --example merged -- sift1m.base.u8.npy 100000
//! ```
//!
//! reads the given number of rows from a `.npy` file of bytes (as f32, by L2) or halves (by
//! cosine), and the next 500 as queries. It prints one line per way of building the graph: the
//! seconds taken and, for a few efforts, recall@10 and the mean number of vertices expanded.

#![expect(clippy::print_stdout, reason = "the table is for whoever runs it")]

mod sets;

use sets::{Data, QUERIES, Result};
use vicinal_index::{
    Former, GrowingRecords, Index, IndexParams, Known, Neighbor, Progress, RowMap, Scratch, Search,
    Vectors,
};
use vicinal_types::{Cancel, Clock as _, GraphParams, SystemClock};

const PARAMS: GraphParams = GraphParams::inlined(16, 128, 3);
const EFFORTS: [usize; 4] = [16, 24, 48, 96];

fn main() -> Result<()> {
    let mut args = std::env::args().skip(1);
    let (Some(path), Some(rows)) = (args.next(), args.next()) else {
        return Err("usage: merged FILE.npy ROWS".into());
    };
    let rows: u32 = rows.parse()?;
    let data = Data::read(&path, rows as usize)?;
    let title = EFFORTS.map(|effort| format!(" effort {effort} |")).concat();
    println!("| graph over {rows} rows | seconds |{title}\n|---|---:|{}", "---:|".repeat(4));
    let whole = data.build("built anew", &data.rows, Known::Nothing)?;
    for parts in [2, 3, 4] {
        let ends: Vec<u32> = (0..=parts).map(|part| rows * part / parts).collect();
        data.merge(&format!("of {parts} of one size"), &ends)?;
    }
    data.merge("of one and a tenth of it", &[0, rows / 11 * 10, rows])?;

    let all: Vec<u32> = (0..rows).collect();
    let left = data.without_odd()?;
    let even: Vec<u32> = all.iter().copied().step_by(2).collect();
    left.build("half of the rows, anew", &left.rows, Known::Nothing)?;
    let formers = vec![Former::of(&whole, RowMap::consecutive(&even, 0)).ok_or("no graph")?];
    left.build("half of the rows, of the whole", &left.rows, Known::Formers(formers))?;

    let growing = GrowingRecords::new(PARAMS, &data.rows.some(0..rows.min(4_096)), rows)?;
    let started = SystemClock.now();
    for _ in 0..rows {
        growing.insert_next(|row| data.rows.row(row))?;
    }
    let (seconds, mut scratch) = ((SystemClock.now() - started).as_secs_f64(), Scratch::default());
    data.report("row after row", seconds, |query, search| {
        let (row, never) = (|row| data.rows.row(row), Cancel::never());
        let found = growing.search(row, rows, query, search, &mut scratch, &never)?;
        Ok((found.neighbors, found.work.expanded))
    })?;
    let formers = vec![Former::growing(&growing, RowMap::consecutive(&all, 0))];
    data.build("of that", &data.rows, Known::Formers(formers))?;
    Ok(())
}

impl Data {
    /// This data with every second row removed.
    fn without_odd(&self) -> Result<Self> {
        let rows = (0..self.rows.len()).step_by(2);
        let bytes: Vec<u8> = rows.flat_map(|row| self.rows.row(row).to_vec()).collect();
        Self::new(Vectors::new(self.rows.vector_type(), bytes.into())?, self.queries.clone())
    }

    fn build(&self, name: &str, rows: &Vectors, known: Known<'_>) -> Result<Index> {
        let (started, never) = (SystemClock.now(), Cancel::never());
        let params = IndexParams::Graph(PARAMS);
        let index =
            Index::build_knowing(&params, (rows, known), &self.pool, &Progress::default(), &never)?;
        if rows.len() == self.rows.len() {
            let mut scratch = Scratch::default();
            self.report(name, (SystemClock.now() - started).as_secs_f64(), |query, search| {
                let found = index.search(rows, query, search, &mut scratch, &never)?;
                Ok((found.neighbors, found.work.expanded))
            })?;
        }
        Ok(index)
    }

    /// Builds a graph over the rows between each two of `ends`, then one of all of them.
    fn merge(&self, name: &str, ends: &[u32]) -> Result<()> {
        let parts = ends.windows(2).map(|ends| {
            let rows = self.rows.some(ends[0]..ends[1]);
            let kept: Vec<u32> = (0..rows.len()).collect();
            Ok((self.build(name, &rows, Known::Nothing)?, kept, ends[0]))
        });
        let parts = parts.collect::<Result<Vec<_>>>()?;
        let formers = parts.iter().filter_map(|(index, kept, first)| {
            Former::of(index, RowMap::consecutive(kept, *first))
        });
        self.build(name, &self.rows, Known::Formers(formers.collect()))?;
        Ok(())
    }

    fn report(
        &self,
        name: &str,
        seconds: f64,
        mut search: impl FnMut(&[u8], &Search<'_>) -> Result<(Vec<Neighbor>, u64)>,
    ) -> Result<()> {
        print!("| {name} | {seconds:.1} |");
        for effort in EFFORTS {
            let (mut hits, mut expanded) = (0, 0);
            for (query, truth) in (0..).zip(&self.truth) {
                let (found, work) = search(self.queries.row(query), &Search::new(10, effort))?;
                hits += found.iter().filter(|near| truth.contains(near)).count();
                expanded += work;
            }
            let recall = hits as f64 / (10 * QUERIES) as f64;
            print!(" {recall:.4}, {} |", expanded / QUERIES as u64);
        }
        println!();
        Ok(())
    }
}
