//! `vicinal search`.

mod highlights;
mod page;
mod question;
pub(crate) mod stages;
pub(crate) mod vectors;

use super::get::{row_cells, row_json, shown_names};
use crate::reading::{ReadArgs, print_missing};
use crate::{far_work, recall};
use question::Question;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use vectors::Stored;
use vicinal_client::{Collection, Found, HitGroup, OneTree, Ranked, Search, Value as Cell};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::flags::{EffortArgs, parse_name};
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_terminal::tenant::KeyArgs;
use vicinal_types::limits::K_MAX;

/// Rows per page. This keeps pages few, and each far below the message size limit.
const PAGE_ROWS: u32 = 4_096;

/// A title and a text fit into 80 characters.
const FAVOURED_COLUMNS_MAX: usize = 2;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal search -c words heavy rain
  vicinal search -c words --text 'a wind that brings rain' --highlight
  vicinal search -c words --text 'heavy rain' --id 42              hybrid: words and a vector
  vicinal search -c words --text 'monson rai' --typos --prefix     while somebody types
  vicinal search -c shop --text lamp --facet brand --facet price:10,50 --order-by price
  vicinal search -c docs --text 'how to undo' --rerank marco --snippets 200
  vicinal search -c docs --about 'dogs at play'                    embedded by the column's model
  vicinal search -c words --like 42 --like 43 --unlike 7           more like these, less like that
  vicinal search -c words --id 42 --formula 'score + 0.01 * ln(1 + relations)'
  vicinal search -c words --id 42 --diverse 0.7                    hits that differ from each other
  vicinal search -c docs --sparse 7:0.5,90:1.2
  vicinal search -c docs --multi '[[0.1,0.2],[0.3,0.4]]'           several vectors, by MaxSim
  vicinal search -c docs --file tokens.npy --all-rows              the same from a file
  vicinal search -c words --query tree.yaml                        a tree of stages
  vicinal search -c words --id 42 -k 5
  vicinal search -c docs --key acme --id 42                        within one tenant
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
#[command(override_usage = "vicinal search -c <NAME> [OPTIONS] <WORDS|--about|--id|--vector|…>")]
pub struct Args {
    #[command(flatten)]
    search: SearchArgs,

    /// Find all rows that pass the filter and are within the radius bounds. They are read in pages.
    #[arg(long, conflicts_with_all = ["k", "offset", "group_by", "total", "facet", "count_groups"])]
    all: bool,

    /// Mark the words that were found. With --json, give their ranges of bytes.
    #[arg(long, requires = "worded")]
    highlight: bool,

    /// Show only about so many characters of a text, around the words that were found.
    #[arg(long, value_name = "CHARACTERS", value_parser = clap::value_parser!(u32).range(1..))]
    snippets: Option<u32>,

    /// Print JSON, one line per hit. With --total or --facet, a line with `total` follows.
    #[arg(long)]
    json: bool,
}

/// The flags that describe a search, whether it is run or explained.
#[derive(Debug, clap::Args)]
pub(crate) struct SearchArgs {
    #[command(flatten)]
    pub(crate) target: Target,

    #[command(flatten)]
    question: Question,

    /// Number of rows or groups to find. More than 16,384 rows are read in pages. 0 gives only the counts.
    #[arg(short, long, default_value_t = 10)]
    k: u32,

    /// Number of nearest rows or groups to skip.
    #[arg(long, default_value_t = 0, value_name = "N")]
    offset: u32,

    #[command(flatten)]
    page: page::PageArgs,

    #[command(flatten)]
    groups: Groups,

    #[command(flatten)]
    bounds: Bounds,

    #[command(flatten)]
    key: KeyArgs,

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
}

/// Flags for grouping hits.
#[derive(Clone, Debug, clap::Args)]
struct Groups {
    /// Group rows by this bool, integer, timestamp or string column, or by a path such as meta.brand, and find the nearest groups.
    #[arg(long, value_name = "COLUMN")]
    group_by: Option<String>,

    /// Maximum rows per group.
    #[arg(long, default_value_t = 1, requires = "group_by", value_name = "N")]
    group_size: u32,
}

/// Bounds on the scores.
#[derive(Clone, Copy, Debug, clap::Args)]
struct Bounds {
    /// Return only rows that score below this (above this for ip, cosine, words and fusions).
    #[arg(long, value_name = "SCORE", allow_negative_numbers = true)]
    radius: Option<f32>,

    /// Return only rows that score at least this (at most this for ip and cosine).
    #[arg(long, value_name = "SCORE", allow_negative_numbers = true)]
    inner_radius: Option<f32>,
}

impl SearchArgs {
    /// Builds the search, fetching the query vector from the collection if needed.
    pub(crate) async fn request(
        &self,
        collection: &Collection,
    ) -> Result<Search<OneTree>, Failure> {
        let tenant = self.key.ask(collection).await?;
        let stored = Stored { collection, tenant: tenant.as_ref(), read: &self.read };
        let others = String::from_iter(
            self.question
                .formula()
                .into_iter()
                .chain(self.page.order_by.iter().map(String::as_str)),
        );
        let (shared, filter) =
            (!others.is_empty()).then(|| self.filter.share_with(&others)).transpose()?.unzip();
        let formula = match (self.question.formula(), &self.page.order_by[..]) {
            (_, []) => shared,
            (formula, _) => formula.map(|text| self.filter.expression(text)).transpose()?,
        };
        let search = self.question.search(stored, formula).await?;
        let columns = self.columns.iter().filter(|column| !column.is_empty()).cloned();
        let mut search = search
            .k(self.k)
            .offset(self.offset)
            .effort(self.how.effort())
            .columns(columns)
            .options(self.read.options());
        if self.allow_cached {
            search = search.allow_cached();
        }
        if let Some(filter) = filter.as_ref().unwrap_or(&self.filter).within(tenant.as_ref())? {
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
        self.page.add_to(search, &self.filter)
    }
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.search.read.connect(&args.search.target).await?;
        let search = args.search.request(&collection).await?;
        let search = if args.highlight { search.highlight() } else { search };
        let search = search.snippets(args.snippets.unwrap_or(0));
        let wanted = if args.all { usize::MAX } else { args.search.k as usize };
        let favoured = favoured_columns(&collection, args).await;
        if wanted > K_MAX {
            return walk(search, wanted, &favoured, args).await;
        }
        let found = search.send().await?;
        if let Some(expected) = &found.report.recall
            && (args.search.question.may_be_dense() || expected.mean < 1.0)
        {
            output::note(recall::told(expected));
        }
        if let Some(work) = &found.report.far {
            output::note(far_work::told(work));
        }
        if found.report.from_cache {
            output::note("from the result cache");
        }
        if found.hits.ended_by_depth && !found.hits.rows.is_empty() {
            output::note(
                "there are fewer hits than k because a stage reached its --depth; raise --depth for more",
            );
        }
        let (missing_rows, matches) = (found.missing_rows.clone(), found.hits.matches.clone());
        if args.json {
            print_json(&found, usize::MAX, args)?;
        } else {
            print_table(&[found], usize::MAX, &favoured, args)?;
        }
        if let Some(matches) = matches {
            page::print(&matches, &collection, args.json.into()).await?;
        }
        print_missing(&missing_rows, args.json.into())
    })
}

/// The columns that a narrow terminal should show: the first of the first text index, unless the user has named any.
async fn favoured_columns(collection: &Collection, args: &Args) -> Vec<String> {
    if args.json || !output::is_terminal() || args.search.columns != ["*"] {
        return Vec::new();
    }
    // Without them the table is still right, and the search reports what is wrong.
    let indexes = collection.describe().await.ok().and_then(|described| described.texts);
    let columns =
        indexes.into_iter().flat_map(|texts| texts.indexes).take(1).flat_map(|index| index.columns);
    columns.take(FAVOURED_COLUMNS_MAX).map(|column| column.name).collect()
}

/// Reads the `wanted` nearest rows in pages. JSON is printed page by page, a table only at the end.
async fn walk(
    search: Search<OneTree>,
    wanted: usize,
    favoured: &[String],
    args: &Args,
) -> Result<(), Failure> {
    let form = output::Form::from(args.json);
    let mut pages = search.k(PAGE_ROWS).pages();
    let (mut left, mut all, mut missing_rows) = (wanted, Vec::new(), BTreeSet::new());
    while left > 0
        && let Some(found) = pages.next_page().await?
    {
        if form == output::Form::Json {
            print_json(&found, left, args)?;
        }
        left -= found.hits.rows.len().min(left);
        missing_rows.extend(found.missing_rows.iter().cloned());
        if form == output::Form::Text {
            all.push(found);
        }
    }
    if form == output::Form::Text {
        print_table(&all, wanted, favoured, args)?;
    }
    print_missing(&Vec::from_iter(missing_rows), form)
}

/// The group of each row; nothing if they are not grouped.
fn groups(found: &Found<Ranked>) -> Vec<Cell<'_>> {
    let rows = |group: &HitGroup| group.rows.len();
    let groups = found.hits.groups.iter();
    groups.flat_map(|group| std::iter::repeat_n(group.key(), rows(group))).collect()
}

/// Prints the first `limit` hits.
fn print_json(found: &Found<Ranked>, limit: usize, args: &Args) -> Result<(), Failure> {
    let groups = groups(found);
    for (row, score) in found.hits.scores.iter().enumerate().take(limit) {
        let mut hit = row_json(&found.hits.rows, row);
        hit.insert("score".into(), json!(score));
        if let Some(group) = groups.get(row) {
            hit.insert("group".into(), output::value_json(group));
        }
        if !found.hits.stages.is_empty() {
            let stages = found.hits.stages.iter().map(|stage| {
                let own = stage.hits[row].map(|of| json!({ "score": of.score, "rank": of.rank }));
                (stage.name.clone(), own)
            });
            hit.insert("stages".into(), stages.collect());
        }
        if args.highlight || args.snippets.is_some() {
            hit.insert("highlights".into(), highlights::json(&found.hits.highlights[row]));
        }
        output::json(&Value::Object(hit))?;
    }
    Ok(())
}

/// Says why there are no hits.
fn note_nothing(pages: &[Found<Ranked>], search: &SearchArgs) {
    if search.k == 0 {
        return;
    }
    let wanted = if search.question.is_dense() { "" } else { "matches, " };
    let skipped = if search.offset > 0 { "--offset skips all hits, " } else { "" };
    output::note(format_args!(
        "nothing found: {skipped}no row {wanted}passes the filter and is within the radius, or the collection is empty"
    ));
    if search.offset > 0 && pages.iter().any(|found| !found.hits.stages.is_empty()) {
        output::note(
            "a tree has only `depth` rows of each ranking; raise it for a larger --offset, or add --total",
        );
    }
}

/// Prints the first `limit` hits of all pages.
fn print_table(
    pages: &[Found<Ranked>],
    limit: usize,
    favoured: &[String],
    args: &Args,
) -> Result<(), Failure> {
    let Some(first) = pages.first().filter(|found| !found.hits.rows.is_empty()) else {
        note_nothing(pages, &args.search);
        return Ok(());
    };
    let names = shown_names(&first.hits.rows);
    let marked = pages.iter().flat_map(|found| found.hits.highlights.iter().flatten());
    let (cut, whole): (Vec<_>, Vec<_>) =
        marked.filter(|of| !names.contains(&of.column)).partition(|of| !of.snippet.is_empty());
    let [cut, hidden] =
        [cut, whole].map(|all| BTreeSet::from_iter(all.into_iter().map(|of| &of.column)));
    let columns = names.iter().chain(cut.iter().copied()).map(|name| (name.as_str(), Align::Left));
    let group = (!first.hits.groups.is_empty()).then_some(("group", Align::Left));
    let stages: Vec<_> =
        first.hits.stages.iter().map(|stage| format!("by {}", stage.name)).collect();
    let numbers = ["score"].into_iter().chain(stages.iter().map(String::as_str)).chain(["id"]);
    let heads = group.into_iter().chain(numbers.map(|head| (head, Align::Right)));
    let columns: Vec<_> = heads.chain(columns).collect();
    let mut grid = Grid::new(&columns).favouring(favoured);
    let rows =
        pages.iter().flat_map(|found| (0..found.hits.scores.len()).map(move |row| (found, row)));
    let groups: Vec<_> = pages.iter().flat_map(groups).collect();
    for (at, (found, row)) in rows.take(limit).enumerate() {
        let Ranked { rows, scores, stages, highlights, .. } = &found.hits;
        let group = groups.get(at).map(output::cell);
        // The lowest score stands for none.
        let score =
            if scores[row] == f32::MIN { "-".to_owned() } else { format!("{:.4}", scores[row]) };
        let heads = group.into_iter().chain([score]);
        let stages = stages.iter().map(|stage| {
            stage.hits[row]
                .map_or_else(|| "-".to_owned(), |of| format!("{:.4} #{}", of.score, of.rank))
        });
        let mut cells = row_cells(rows, row, &names);
        for (cell, name) in cells[1..].iter_mut().zip(&names) {
            if let Some(marked) = highlights::cell((rows, row), name, &highlights[row]) {
                *cell = marked;
            }
        }
        let snippets = cut.iter().map(|name| highlights::cell((rows, row), name, &highlights[row]));
        grid.row(heads.chain(stages).chain(cells).chain(snippets.map(Option::unwrap_or_default)));
    }
    for name in hidden {
        output::note(format_args!("words were found in `{name}`, which --columns leaves out"));
    }
    grid.print()
}
