//! `vicinal inspect`: reads files as an import into a new collection would, without a server.

use super::import::{BadRows, CHUNK, OnBadRow, Options, lay_out, show_progress};
use crate::file_flags::FileArgs;
use serde_json::json;
use std::path::PathBuf;
use vicinal_files::{EmbedChoice, EmbeddedColumn, Layout, MultiColumn, Reader};
use vicinal_terminal::collection_file::CollectionFile;
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::{Clock as _, SystemClock};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal inspect products.csv
  vicinal inspect products.csv --type zip=string --bad-rows bad.jsonl

The exit code is 1 if there are bad rows.";

/// The arguments of `vicinal inspect`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    files: FileArgs,

    /// Write the bad rows with their reasons to this file, as JSON Lines.
    #[arg(long, value_name = "FILE")]
    bad_rows: Option<PathBuf>,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let started = SystemClock.now();
    let mut source = args.files.open()?;
    let on_bad_row = OnBadRow::Skip { report: args.bad_rows.clone() };
    let mut bad = BadRows::new(&on_bad_row, &source)?;
    let mut choices = args.files.choices();
    if let Some(Ok(file)) = source.declaration().map(CollectionFile::parse) {
        file.complete(&mut choices);
    }
    let options = Options { choices, on_bad_row, ..Options::default() };
    let bar = show_progress(&mut source);
    source.survey()?;
    let (mut layout, repeats) = block_on(lay_out(&mut source, None, &options))?;
    if source.declaration().is_some() {
        layout.notes.push(
            "the file carries a declaration; an import takes the types and metrics from there"
                .to_owned(),
        );
    }
    let (mut reader, mut rows) = (Reader::new(source, layout.clone(), repeats), 0);
    while let Some(chunk) = reader.next_chunk(CHUNK)? {
        bad.add(chunk.bad)?;
        rows += chunk.batches.iter().map(|batch| batch.rows.len()).sum::<usize>();
    }
    bar.finish_and_clear();
    let seconds = SystemClock.now().saturating_duration_since(started).as_secs_f64();
    reader.source().notes().iter().chain(&layout.notes).for_each(output::note);
    let bad_rows = bad.finish();
    if args.json {
        let columns: Vec<_> =
            columns(&layout).map(|[name, kind]| json!({ "name": name, "type": kind })).collect();
        output::json(
            &json!({ "columns": columns, "rows": rows, "bad_rows": bad_rows, "seconds": seconds }),
        )?;
    } else {
        let mut grid = Grid::new(&[("column", Align::Left), ("type", Align::Left)]);
        columns(&layout).for_each(|column| grid.row(column));
        grid.print()?;
        output::line(format_args!("rows {rows}  bad_rows {bad_rows}  seconds {seconds:.2}"))?;
    }
    if bad_rows > 0 {
        return Err(Failure::new("there are bad rows; correct them, or import with --skip-bad"));
    }
    Ok(())
}

/// The name and the type of each column.
fn columns(layout: &Layout) -> impl Iterator<Item = [String; 2]> {
    let numbered = layout.ids.name().map_or(", row numbers", |_| "");
    let id = ["id".to_owned(), format!("{}{numbered}", layout.ids.id_type())];
    let vectors = layout.vectors.iter().map(|column| {
        let kind = column.kind;
        [
            column.name.clone(),
            format!("vector of {} {}, {}", kind.dim(), kind.element(), kind.metric()),
        ]
    });
    let scalars =
        layout.scalars.iter().map(|column| [column.name.clone(), column.scalar.to_string()]);
    let sparse = layout
        .sparse
        .iter()
        .map(|column| [column.name.clone(), format!("sparse vector of {}", column.element)]);
    let multi = layout.multi.iter().map(|MultiColumn { name, kind, .. }| {
        [
            name.clone(),
            format!("several vectors of {} {}, {}", kind.dim(), kind.element(), kind.metric()),
        ]
    });
    let embedded = layout.embed.iter().map(|EmbeddedColumn { name, embed, element, metric }| {
        let EmbedChoice { model, from } = embed;
        let from = from.join("`, `");
        [name.clone(), format!("vector of {element} from `{from}` by model {model}, {metric}")]
    });
    std::iter::once(id).chain(embedded).chain(vectors).chain(sparse).chain(multi).chain(scalars)
}
