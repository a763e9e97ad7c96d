//! `vicinal import`.

mod bad_rows;
mod comparison;
mod databases;
mod documents;
mod ids;
mod insertion;
mod load;
mod options;
mod preparation;
mod row_rule;
mod text_index;
mod tiering;
mod writing;

pub(crate) use bad_rows::BadRows;
pub(crate) use comparison::StoredRows;
pub(crate) use databases::address;
pub(crate) use load::{chunk_size, load, show_progress};
pub(crate) use options::{CHUNK, OnBadRow, Options};
pub(crate) use preparation::{create, existing, lay_out, survey};
pub(crate) use text_index::add as add_text_index;
pub(crate) use tiering::TierArgs;
pub use writing::Loaded;

use crate::file_flags::FileArgs;
use crate::table_flags::PartArgs;
use options::{Mode, Numbering};
use serde_json::json;
use std::path::PathBuf;
use vicinal_client::CollectionSpec;
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::credentials::SourceCredentials;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::ConditionArgs;
use vicinal_terminal::flags::session_text;
use vicinal_terminal::output;
use vicinal_terminal::scaling::{copies_json, copies_text};
use vicinal_types::Replication;
use vicinal_types::limits::SHARDS_MAX;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal import -c words --metric cosine words.parquet
  vicinal import -c docs --text title=2 --text body --language english docs.jsonl
  vicinal import -c docs --embed mini --embed-from body docs.jsonl
  vicinal import -c manual --embed mini --language english docs/
  vicinal import -c docs qdrant://localhost:6333/docs
  vicinal import -c docs chroma://localhost:8000/docs
  vicinal import -c docs milvus://localhost:19530/docs
  vicinal import -c docs postgres://app@localhost/shop --table docs
  vicinal import -c docs --sparse splade docs.parquet
  vicinal import -c words parts/ 'more/*.jsonl.gz'
  vicinal import -c words --metric cosine --shards 4 words.parquet
  vicinal import -c docs --metric cosine --shard-key tenant docs.parquet
  vicinal import -c words --metric cosine --tier far --far-columns gloss words.parquet
  vicinal import -c shop --id sku --vector embedding --type zip=string products.csv
  vicinal import -c shop --skip-bad --bad-rows bad.jsonl products.csv
  vicinal import -c words --metric cosine --columns rows.csv vectors.npy
  vicinal import -c sift --append more.fvecs
  vicinal import -c hashes --metric jaccard --element binary bits.npy
  vicinal import -c words --upsert --if 'version < {v}' --param v=3 words.parquet
  vicinal import -c words --update --vector embedding=model2 new.parquet

The collection is created if there is none. The command tells you what it guessed and which
columns it left out. `vicinal inspect` shows the same without importing.

After an interruption, run the same command again. Rows that exist are skipped. For a folder of
documents, a second run writes only the files that have changed, and deletes those that are gone.";

/// The arguments of `vicinal import`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    #[command(flatten)]
    files: FileArgs,

    #[command(flatten)]
    documents: documents::DocumentArgs,

    /// With postgres://USER@HOST/DATABASE in the place of a file: the table or view to read.
    #[arg(long, value_name = "[SCHEMA.]NAME")]
    table: Option<String>,

    #[command(flatten)]
    part: PartArgs,

    /// Shards of a new collection [default: 1, or as many as an exported collection had].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(SHARDS_MAX)))]
    shards: Option<u32>,

    /// When the writes of a new collection are acknowledged [default: quorum, or as in an exported
    /// collection].
    #[arg(long, value_name = "quorum|sync|async")]
    replication: Option<Replication>,

    #[command(flatten)]
    tiering: TierArgs,

    /// Number rows that have no ids starting after the collection's greatest id, instead of from 0.
    #[arg(long, conflicts_with_all = ["id", "first_id", "overwriting"])]
    append: bool,

    /// Number rows without ids from this id on.
    #[arg(long, value_name = "ID", allow_negative_numbers = true, conflicts_with = "id")]
    first_id: Option<i64>,

    /// Leave out bad rows and count them. Otherwise the first one stops the import.
    #[arg(long)]
    skip_bad: bool,

    /// With --skip-bad: write these rows with their reasons to a file, as JSON Lines.
    #[arg(long, value_name = "FILE", requires = "skip_bad")]
    bad_rows: Option<PathBuf>,

    /// Replace rows whose ids exist. Otherwise they stay as they are.
    #[arg(long, group = "overwriting")]
    upsert: bool,

    /// Set only the file's columns, in rows that exist. No row is added.
    #[arg(long, group = "overwriting")]
    update: bool,

    #[command(flatten)]
    condition: ConditionArgs,

    /// With --upsert: skip rows whose ids are new.
    #[arg(long, requires = "upsert")]
    existing_only: bool,

    /// Rows of a batch [default: as many as make 2 MiB; at most 256 if a model embeds them].
    #[arg(long, value_name = "ROWS", value_parser = clap::value_parser!(u32).range(1..=65_536))]
    batch_rows: Option<u32>,

    /// Number of batches in flight at the same time.
    #[arg(long, default_value_t = 4, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=64))]
    in_flight: u32,

    /// Send at most this many rows a second. Use small batches with it: `--batch-rows 100`.
    #[arg(long, value_name = "ROWS_PER_S", value_parser = clap::value_parser!(u32).range(1..))]
    rate: Option<u32>,

    /// Wait until every row is in an indexed segment.
    #[arg(long)]
    wait_indexed: bool,

    /// Print JSON.
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    source: SourceCredentials,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    if let Some(inputs) = args.documents.inputs(&args.files, &args.target)? {
        let spec = CollectionSpec::new(&args.target.collection).shards(args.shards.unwrap_or(1));
        let spec = args.replication.into_iter().fold(spec, CollectionSpec::replication);
        let (skips_bad, waits_indexed) = (args.skip_bad, args.wait_indexed);
        let options = documents::Options {
            files: &args.files,
            own: &args.documents,
            tiering: &args.tiering,
            spec,
            skips_bad,
            waits_indexed,
        };
        return documents::run(inputs, &args.target, &options, args.json.into());
    }
    import_rows(args)
}

fn import_rows(args: &Args) -> Result<(), Failure> {
    let mut options = options_of(args)?;
    if let Some(url) = args.files.url().filter(|_| args.files.files.len() == 1) {
        let (address, table) = (address(url, &args.source)?, args.table.as_deref());
        let job = databases::Job {
            address,
            table,
            part: &args.part,
            files: &args.files,
            target: &args.target,
            options,
        };
        return block_on(job.run(|loaded, session| print(loaded, session, args)));
    } else if args.table.is_some() {
        return Err(Failure::new(
            "--table needs postgres://USER@HOST/DATABASE in the place of a file",
        ));
    }
    let advise = |failure| documents::with_advice(failure, &args.files.files);
    let source = args.files.open().map_err(advise)?;
    block_on(async {
        let client = args.target.connection.connect_for_load().await?;
        if args.append {
            options.numbering = Some(row_rule::appending(&client, &args.target).await?);
        }
        let loaded = load::load_undoably(&client, &args.target, source, &options).await;
        let loaded = loaded.map_err(advise)?;
        print(&loaded, client.session_positions().as_deref().map(session_text), args)
    })
}

fn options_of(args: &Args) -> Result<Options, Failure> {
    Ok(Options {
        mode: match (args.update, args.upsert) {
            (true, _) => Mode::Update,
            (_, true) => Mode::Upsert { existing_only: args.existing_only },
            _ => Mode::Insert,
        },
        condition: args.condition.filter()?,
        choices: args.files.choices(),
        shards: args.shards,
        replication: args.replication,
        tiering: args.tiering.clone(),
        numbering: args.first_id.map(Numbering::From).or(args.append.then_some(Numbering::Append)),
        on_bad_row: if args.skip_bad {
            OnBadRow::Skip { report: args.bad_rows.clone() }
        } else {
            OnBadRow::Stop
        },
        batch_rows: args.batch_rows.map(|rows| rows as usize),
        in_flight: args.in_flight as usize,
        rate: args.rate,
        wait_indexed: args.wait_indexed,
        is_last_pass: Default::default(),
    })
}

fn print(loaded: &Loaded, session: Option<String>, args: &Args) -> Result<(), Failure> {
    let (rows, seconds, rate) = (loaded.rows, loaded.seconds, loaded.rows_per_s());
    let mut object =
        json!({ "rows": rows, "seconds": seconds, "rows_per_s": rate, "session": session });
    let mut line = format!("rows {rows}  seconds {seconds:.2}  rows_per_s {rate:.0}");
    let others = [
        ("already_there", loaded.already_there),
        ("other_vectors", loaded.other_vectors),
        ("replaced", loaded.replaced),
        ("updated", loaded.updated),
        ("left_out", loaded.left_out),
        ("pending", loaded.pending),
        ("bad_rows", loaded.bad_rows),
    ];
    for (name, count) in others {
        object[name] = count.into();
        if count > 0 {
            line.push_str(&format!("  {name} {count}"));
        }
    }
    for (name, count) in
        ["source_rows", "collection_rows"].into_iter().zip(loaded.counts.into_iter().flatten())
    {
        object[name] = count.into();
        line.push_str(&format!("  {name} {count}"));
    }
    object["copies"] = copies_json(loaded.copies);
    if let Some(copies) = copies_text(loaded.copies).filter(|_| !args.json) {
        output::note(format_args!("each batch was on at least {copies} when it was acknowledged"));
    }
    if loaded.pending > 0 {
        output::note(
            "pending rows are written, but `replication: async` does not tell which of them were new",
        );
    }
    if let Some(seconds) = loaded.indexed_s {
        object["indexed_s"] = seconds.into();
        line.push_str(&format!("  indexed_s {seconds:.2}"));
    }
    if args.json { output::json(&object) } else { output::line(line) }
}
