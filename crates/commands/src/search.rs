//! `vicinal search`.

use super::get::{row_cells, row_json};
use crate::reading::{ReadArgs, print_missing};
use crate::{far_work, recall};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::PathBuf;
use vicinal_client::{Collection, Found, HitGroup, Hits, One, Search, Value as Cell, Vectors};
use vicinal_files::{Format, Role, VectorFile, parse_vector};
use vicinal_terminal::connection::{Target, block_on, parse_ids};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::flags::{EffortArgs, parse_name, vector_column};
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::limits::K_MAX;

/// Rows per page. This keeps pages few, and each far below the message size limit.
const PAGE_ROWS: u32 = 4_096;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal search -c words --id 42 -k 5
  vicinal search -c points --vector 0.1,0.2,-0.3 --min-recall 0.99
  vicinal search -c sift --file queries.npy --row 7 --effort 64 --json
  vicinal search -c words --id 42 --exact --columns word,gloss
  vicinal search -c words --id 42 --filter 'relations >= {least}' --param least=5
  vicinal search -c words --id 42 -k 100 --radius 0.4 --inner-radius 0.5
  vicinal search -c words --id 42 -k 10 --offset 10
  vicinal search -c words --id 42 -k 5 --group-by category --group-size 3
  vicinal search -c words --id 42 --all --radius 0.5 --json        every row within the radius
  vicinal search -c words --id 42 --timeout 50ms --partial-ok      the rows found in that time

If rows are missing from an answer, lines that begin with `incomplete` follow it. With --json,
the last line is then { \"missing_rows\": [...] }.";

/// The arguments of `vicinal search`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    search: SearchArgs,

    /// Find all rows that pass the filter and are within the radius bounds. They are read in pages.
    #[arg(long, conflicts_with_all = ["k", "offset", "group_by"])]
    all: bool,

    /// Print JSON, one line per hit.
    #[arg(long)]
    json: bool,
}

/// The flags that describe a search, whether it is run or explained.
#[derive(Debug, clap::Args)]
pub(crate) struct SearchArgs {
    #[command(flatten)]
    pub(crate) target: Target,

    #[command(flatten)]
    query: Query,

    /// The row of --file to use, counted from 0.
    #[arg(long, default_value_t = 0, requires = "file", value_name = "N")]
    row: usize,

    /// The column of the file, if several hold vectors.
    #[arg(long, requires = "file", value_name = "NAME")]
    column: Option<String>,

    /// The format of the file, if it is not found out.
    #[arg(long, requires = "file")]
    format: Option<Format>,

    /// Number of rows or groups to find. More than 16,384 rows are read in pages.
    #[arg(short, long, default_value_t = 10)]
    k: u32,

    /// Number of nearest rows or groups to skip.
    #[arg(long, default_value_t = 0, value_name = "N")]
    offset: u32,

    #[command(flatten)]
    groups: Groups,

    #[command(flatten)]
    bounds: Bounds,

    #[command(flatten)]
    filter: FilterArgs,

    #[command(flatten)]
    how: EffortArgs,

    /// Allow an answer from the server's result cache, if it has one.
    #[arg(long)]
    allow_cached: bool,

    #[command(flatten)]
    pub(crate) read: ReadArgs,

    /// Columns to show with each hit. `*` means all scalar columns; `**` includes vectors.
    #[arg(long, value_delimiter = ',', value_parser = parse_name, default_value = "*", value_name = "NAMES")]
    columns: Vec<String>,

    /// The vector column, if there are several.
    #[arg(long, default_value = "", hide_default_value = true, value_name = "NAME")]
    vector_column: String,
}

/// The query vector. Exactly one of the three flags is required.
#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
struct Query {
    /// Search with the vector of the row that has this id.
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    id: Option<String>,

    /// The vector itself: 0.1,0.2 or, in quotes, as programs print it: '[0.1, 0.2]'.
    #[arg(long, value_parser = parse_vector, allow_hyphen_values = true, value_name = "X,Y,…")]
    vector: Option<Vec<Numbers>>,

    /// The vector in a row of this file, in any format that `vicinal import` reads.
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
}

/// One argument. clap would take a `Vec` for several.
type Numbers = Vec<f32>;

/// Flags for grouping hits.
#[derive(Clone, Debug, clap::Args)]
struct Groups {
    /// Group rows by this bool, integer, timestamp or string column, and find the nearest groups.
    #[arg(long, value_name = "COLUMN")]
    group_by: Option<String>,

    /// Maximum rows per group.
    #[arg(long, default_value_t = 1, requires = "group_by", value_name = "N")]
    group_size: u32,
}

/// Bounds on the scores.
#[derive(Clone, Copy, Debug, clap::Args)]
struct Bounds {
    /// Return only rows that score below this (above this for ip and cosine).
    #[arg(long, value_name = "SCORE", allow_negative_numbers = true)]
    radius: Option<f32>,

    /// Return only rows that score at least this (at most this for ip and cosine).
    #[arg(long, value_name = "SCORE", allow_negative_numbers = true)]
    inner_radius: Option<f32>,
}

impl SearchArgs {
    /// Builds the search, fetching the query vector from the collection if needed.
    pub(crate) async fn request(&self, collection: &Collection) -> Result<Search<One>, Failure> {
        let vector = query(collection, self).await?;
        let columns = self.columns.iter().filter(|column| !column.is_empty()).cloned();
        let mut search = collection
            .search(vector)
            .vector_column(&self.vector_column)
            .k(self.k)
            .offset(self.offset)
            .effort(self.how.effort())
            .columns(columns)
            .options(self.read.options());
        if self.allow_cached {
            search = search.allow_cached();
        }
        if let Some(filter) = self.filter.filter()? {
            search = search.filter(filter);
        }
        if let Some(column) = &self.groups.group_by {
            search = search.group_by(column, self.groups.group_size);
        }
        if let Some(radius) = self.bounds.radius {
            search = search.radius(radius);
        }
        if let Some(inner_radius) = self.bounds.inner_radius {
            search = search.inner_radius(inner_radius);
        }
        Ok(search)
    }
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.search.read.connect(&args.search.target).await?;
        let search = args.search.request(&collection).await?;
        let wanted = if args.all { usize::MAX } else { args.search.k as usize };
        if wanted > K_MAX {
            return walk(search, wanted, args.json.into()).await;
        }
        let found = search.send().await?;
        if let Some(expected) = &found.report.recall {
            output::note(recall::told(expected));
        }
        if let Some(work) = &found.report.far {
            output::note(far_work::told(work));
        }
        if found.report.from_cache {
            output::note("from the result cache");
        }
        let missing_rows = found.missing_rows.clone();
        if args.json {
            print_json(&found, usize::MAX)?;
        } else {
            print_table(&[found], usize::MAX)?;
        }
        print_missing(&missing_rows, args.json.into())
    })
}

/// Reads the `wanted` nearest rows in pages. JSON is printed page by page, a table only at the end.
async fn walk(search: Search<One>, wanted: usize, form: output::Form) -> Result<(), Failure> {
    let mut pages = search.k(PAGE_ROWS).pages();
    let (mut left, mut all, mut missing_rows) = (wanted, Vec::new(), BTreeSet::new());
    while left > 0
        && let Some(found) = pages.next_page().await?
    {
        if form == output::Form::Json {
            print_json(&found, left)?;
        }
        left -= found.hits.rows.len().min(left);
        missing_rows.extend(found.missing_rows.iter().cloned());
        if form == output::Form::Text {
            all.push(found);
        }
    }
    if form == output::Form::Text {
        print_table(&all, wanted)?;
    }
    print_missing(&Vec::from_iter(missing_rows), form)
}

async fn query(collection: &Collection, args: &SearchArgs) -> Result<Vectors, Failure> {
    if let Some(vector) = &args.query.vector {
        return Ok(Vectors::from(vector.concat()));
    }
    if let Some(file) = &args.query.file {
        let role = args.column.as_deref().map_or(Role::Queries, Role::Column);
        let (row, mut rows) = (args.row as u64, 0);
        let query = VectorFile::open(file, role, args.format)?.read_some(1, &mut |at| {
            rows += 1_u64;
            at == row
        })?;
        if query.rows == 0 {
            let reason = format!("row {row} is not there; it has {rows} rows, counted from 0");
            return Err(Failure::file(file, reason));
        }
        return Ok(Vectors::from(query.values));
    }
    let Some(id) = &args.query.id else {
        return Err(Failure::new("say what to search for: --id, --vector or --file"));
    };
    let spec = collection.describe().await?.spec.unwrap_or_default();
    let column = vector_column(&spec, &args.vector_column)?;
    let ids = parse_ids(std::slice::from_ref(id), &spec)?;
    let got = collection.get_with(ids, &[column], args.read.options()).await?;
    let vector = got.value.vector_column(column).filter(|_| !got.value.is_empty());
    if vector.is_some_and(|vector| vector.is_null(0)) {
        return Err(Failure::new(format!(
            "row {id} has no vector in column `{column}`; choose another row or --vector-column"
        )));
    }
    vector.cloned().ok_or_else(|| {
        let name = collection.name();
        Failure::new(match got.missing_rows.first() {
            None => format!("collection `{name}` has no row with the id {id}"),
            Some(missing) => {
                format!("id {id} is not in what can be read of `{name}`: {missing}")
            }
        })
    })
}

/// The group of each row; nothing if they are not grouped.
fn groups(found: &Found<Hits>) -> Vec<Cell<'_>> {
    let rows = |group: &HitGroup| group.rows.len();
    let groups = found.hits.groups.iter();
    groups.flat_map(|group| std::iter::repeat_n(group.key(), rows(group))).collect()
}

/// Prints the first `limit` hits.
fn print_json(found: &Found<Hits>, limit: usize) -> Result<(), Failure> {
    let groups = groups(found);
    for (row, score) in found.hits.scores.iter().enumerate().take(limit) {
        let mut hit = row_json(&found.hits.rows, row);
        hit.insert("score".into(), json!(score));
        if let Some(group) = groups.get(row) {
            hit.insert("group".into(), output::value_json(group));
        }
        output::json(&Value::Object(hit))?;
    }
    Ok(())
}

/// Prints the first `limit` hits of all pages.
fn print_table(pages: &[Found<Hits>], limit: usize) -> Result<(), Failure> {
    let Some(first) = pages.first().filter(|found| !found.hits.rows.is_empty()) else {
        output::note(
            "nothing found: no row passes the filter and is within the bounds, or there are none",
        );
        return Ok(());
    };
    let names: Vec<_> = first.hits.rows.column_names().map(String::from).collect();
    let columns = names.iter().map(|name| (name.as_str(), Align::Left));
    let group = (!first.hits.groups.is_empty()).then_some(("group", Align::Left));
    let heads = group.into_iter().chain([("score", Align::Right), ("id", Align::Right)]);
    let columns: Vec<_> = heads.chain(columns).collect();
    let mut grid = Grid::new(&columns);
    let rows =
        pages.iter().flat_map(|found| (0..found.hits.scores.len()).map(move |row| (found, row)));
    let groups: Vec<_> = pages.iter().flat_map(groups).collect();
    for (at, (found, row)) in rows.take(limit).enumerate() {
        let Hits { rows, scores, .. } = &found.hits;
        let group = groups.get(at).map(output::cell);
        let heads = group.into_iter().chain([format!("{:.4}", scores[row])]);
        grid.row(heads.chain(row_cells(rows, row, &names)));
    }
    grid.print()
}
