//! `vicinal import`.

mod comparison;
mod declare;
mod ids;
mod insertion;
mod load;
mod options;
mod repeats;

pub(crate) use load::{Loaded, load};
pub(crate) use options::{Options, Upsert};

use crate::connection::{Target, block_on};
use crate::failure::Failure;
use crate::filter::ConditionArgs;
use crate::output;
use serde_json::json;
use std::path::PathBuf;
use vicinal_client::{ElementType, Metric};
use vicinal_files::Source;
use vicinal_terminal::flags::{parse_element, parse_metric};

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal import -c words --metric cosine words.parquet
  vicinal import -c sift --metric l2 sift1m.base.u8.npy        u8 becomes f32
  vicinal import -c sift --metric l2 --element u8 base.bvecs
  vicinal import -c hashes --metric jaccard --element binary bits.npy
  vicinal import -c words --metric cosine --columns rows.parquet vectors.npy
  vicinal import -c words --limit 1000 --wait-indexed --json words.parquet
  vicinal import -c words --upsert --if 'version < {v}' --param v=3 words.parquet

Row ids come from the column `id` of a .parquet file, or the one that --id names. Without
either they come from `_id`, `pk`, `ID`, `doc_id` or `__index_level_0__`, if every row has
another value there, else they are row numbers; it says which. The other columns
get the types that a collection has which is there: strings go into json, numbers
into other widths, lists into vectors or arrays. In a collection that import makes they keep
theirs; lists of f16, f32, f64 or u8 with equally many numbers in every row are vectors, all
other lists arrays. What is left out is named.
Run the same command again after an interruption: rows that are there are skipped, or
with --upsert replaced. Rows that are there with other vectors are counted and stay as they
are; where ids are row numbers, the first of them ends the import.";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,

    /// The file: .parquet with a list column of f16, f32, f64 or u8; .npy of u8,
    /// f16 or f32; .fvecs; .bvecs.
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// Ids and scalar columns of the same rows, in the same order: a .parquet file.
    #[arg(long, value_name = "FILE")]
    columns: Option<PathBuf>,

    /// The column of integers or strings that the ids are taken from. It stays a column of
    /// the rows, too, unless --leave-out names it.
    #[arg(long, value_name = "COLUMN")]
    id: Option<String>,

    /// How vectors are compared, when the collection is made: l2 if not said.
    #[arg(long, value_parser = parse_metric, value_name = "l2|ip|cosine|hamming|jaccard")]
    metric: Option<Metric>,

    /// How vectors are stored, when the collection is made: as in the file if not
    /// said, but u8 of .npy and .bvecs as f32. For binary the file has u8 of eight
    /// bits each.
    #[arg(long, value_parser = parse_element, value_name = "f32|f16|bf16|u8|binary")]
    element: Option<ElementType>,

    /// Columns of the file that are not imported.
    #[arg(long, value_delimiter = ',', value_name = "NAMES")]
    leave_out: Vec<String>,

    /// Rows of a batch; as many as make 2 MiB if not said.
    #[arg(long, value_name = "ROWS", value_parser = clap::value_parser!(u32).range(1..=65_536))]
    batch_rows: Option<u32>,

    /// Batches on their way at the same time.
    #[arg(long, default_value_t = 4, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=64))]
    in_flight: u32,

    /// Rows a second; as many as the server takes if not said. Batches should be
    /// small then: `--batch-rows 100`.
    #[arg(long, value_name = "ROWS_PER_S", value_parser = clap::value_parser!(u32).range(1..))]
    rate: Option<u32>,

    /// Only the first rows of the file.
    #[arg(long, value_name = "ROWS")]
    limit: Option<u64>,

    /// Replace rows whose ids exist; they stay as they are if not said.
    #[arg(long)]
    upsert: bool,

    #[command(flatten)]
    condition: ConditionArgs,

    /// With --upsert: leave out rows whose ids are new.
    #[arg(long, requires = "upsert")]
    existing_only: bool,

    /// Return only when every row is in a segment with its index.
    #[arg(long)]
    wait_indexed: bool,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    let mut source = Source::open(&args.file)?;
    if let Some(path) = &args.columns {
        source = source.with_columns_of(path)?;
    }
    let condition = args.condition.filter()?;
    let upsert = Upsert { condition, existing_only: args.existing_only };
    let options = Options {
        upsert: args.upsert.then_some(upsert),
        metric: args.metric,
        element: args.element,
        id: args.id.clone(),
        leave_out: args.leave_out.iter().map(|name| name.trim().to_owned()).collect(),
        batch_rows: args.batch_rows.map(|rows| rows as usize),
        in_flight: args.in_flight as usize,
        rows_max: args.limit,
        rate: args.rate,
        wait_indexed: args.wait_indexed,
    };
    block_on(async {
        let client = args.target.connection.connect().await?;
        let loaded = load(&client, &args.target.collection, source, options).await?;
        print(&loaded, args.json)
    })
}

fn print(loaded: &Loaded, as_json: bool) -> Result<(), Failure> {
    if as_json {
        let mut object = json!({
            "rows": loaded.rows,
            "seconds": loaded.seconds,
            "rows_per_s": loaded.rows_per_s(),
            "already_there": loaded.already_there,
            "other_vectors": loaded.other_vectors,
            "replaced": loaded.replaced,
            "left_out": loaded.left_out,
        });
        if let Some(seconds) = loaded.indexed_s {
            object["indexed_s"] = seconds.into();
        }
        return output::json(&object);
    }
    let (rows, seconds, rate) = (loaded.rows, loaded.seconds, loaded.rows_per_s());
    let mut line = format!("rows {rows}  seconds {seconds:.2}  rows_per_s {rate:.0}");
    let others = [
        ("already_there", loaded.already_there),
        ("other_vectors", loaded.other_vectors),
        ("replaced", loaded.replaced),
        ("left_out", loaded.left_out),
    ];
    for (name, count) in others.into_iter().filter(|(_, count)| *count > 0) {
        line.push_str(&format!("  {name} {count}"));
    }
    if let Some(seconds) = loaded.indexed_s {
        line.push_str(&format!("  indexed_s {seconds:.2}"));
    }
    output::line(line)
}
