//! `vicinal export`.

mod destination;
mod formulas;
mod shown;
mod text_file;
mod workbook;

pub(crate) use shown::Shown;
pub(crate) use text_file::write_object;

use destination::{Destination, Existing};
use serde_json::json;
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use text_file::{Contents, Syntax, TextFile};
use vicinal_client::proto::ReadOptions;
use vicinal_client::{Export, Rows};
use vicinal_files::ParquetWriter;
use vicinal_terminal::collection_file::printing;
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::flags::ReplicaArgs;
use vicinal_terminal::output;
use vicinal_terminal::tenant::KeyArgs;
use workbook::Workbook;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal export -c words words.parquet         rows and declaration in one file
  vicinal export -c words words.csv --declaration words.yaml
  vicinal export -c words few.jsonl --filter 'relations >= 10'
  vicinal export -c words words.xlsx            for a spreadsheet
  vicinal export -c words - --format csv        to standard output";

/// The arguments of `vicinal export`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// The file to write: .parquet, .csv, .jsonl or .xlsx. `-` is standard output.
    file: PathBuf,

    /// The format, if the file's ending does not say it.
    #[arg(long, ignore_case = true)]
    format: Option<Format>,

    /// Also write the collection's declaration to this file, for `vicinal apply`.
    #[arg(long, value_name = "FILE.yaml")]
    declaration: Option<PathBuf>,

    /// Also write the cursor to this file. `vicinal changes` goes on from it.
    #[arg(long, value_name = "FILE")]
    cursor_file: Option<PathBuf>,

    #[command(flatten)]
    key: KeyArgs,

    #[command(flatten)]
    filter: FilterArgs,

    /// Columns that are not written. Not for Parquet.
    #[arg(long, value_name = "COLUMNS", value_delimiter = ',', conflicts_with = "declaration")]
    leave_out: Vec<String>,

    /// Replace files that exist.
    #[arg(long)]
    overwrite: bool,

    /// Leave out the rows of damaged segments, and say which. Otherwise damage is an error.
    #[arg(long)]
    partial_ok: bool,

    #[command(flatten)]
    replicas: ReplicaArgs,

    /// Print the summary as JSON.
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Format {
    Parquet,
    Csv,
    #[value(alias = "ndjson")]
    Jsonl,
    SpreadsheetCsv,
    Xlsx,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let format = args.format.map_or_else(|| format_of(&args.file), Ok)?;
    if args.declaration.as_ref() == Some(&args.file) {
        return Err(Failure::file(
            &args.file,
            "is named for both rows and declaration; give two files",
        ));
    }
    let existing = if args.overwrite { Existing::Replace } else { Existing::Refuse };
    if let Some(path) = &args.cursor_file {
        if args.declaration.iter().chain([&args.file]).any(|other| other == path) {
            return Err(Failure::file(path, "is named twice; give the cursor its own file"));
        }
        Destination::open(path, existing)?;
    }
    let is_piped = args.declaration.iter().chain([&args.file]).any(|path| path == Path::new("-"));
    if is_piped && args.json {
        return Err(Failure::new(
            "the export goes to standard output; leave out --json, or name a file",
        ));
    }
    if format == Format::Parquet && !args.leave_out.is_empty() {
        return Err(Failure::new(
            "a Parquet file has all columns of its declaration; choose another format for --leave-out",
        ));
    }
    let rows = Destination::open(&args.file, existing)?;
    if matches!(format, Format::Parquet | Format::Xlsx) && rows.is_terminal() {
        let kind = if format == Format::Parquet { "Parquet" } else { "a workbook" };
        return Err(Failure::new(format!(
            "{kind} is not written to a terminal; name a file, or use a pipe"
        )));
    }
    let declaration =
        args.declaration.as_deref().map(|path| Destination::open(path, existing)).transpose()?;
    // Catching Ctrl-C lets the unfinished file be removed. A write to a pipe may block, so there
    // the signal keeps its usual effect.
    let is_temporary = rows.is_temporary();
    block_on(async {
        tokio::select! {
            outcome = export(args, format, rows, declaration) => outcome,
            Ok(()) = tokio::signal::ctrl_c(), if is_temporary => {
                Err(Failure::file(&args.file, "was not written: the export was interrupted"))
            }
        }
    })
}

fn format_of(path: &Path) -> Result<Format, Failure> {
    match path.extension().unwrap_or_default().to_ascii_lowercase().to_str() {
        Some("parquet" | "pq") => Ok(Format::Parquet),
        Some("csv") => Ok(Format::Csv),
        Some("jsonl" | "ndjson") => Ok(Format::Jsonl),
        Some("xlsx") => Ok(Format::Xlsx),
        _ => Err(Failure::file(
            path,
            "the name does not say the format; end it with .parquet, .csv, .jsonl or .xlsx, or give --format",
        )),
    }
}

async fn export(
    args: &Args,
    format: Format,
    mut rows: Destination,
    declaration: Option<Destination>,
) -> Result<(), Failure> {
    let options = ReadOptions { partial_ok: args.partial_ok, ..args.replicas.options() };
    let collection = args.target.connect().await?;
    let filter = args.filter.within(args.key.ask(&collection).await?.as_ref())?;
    let mut export = collection.export_with(filter, options).await?;
    let yaml = printing::yaml(&export)?;
    let names = written_columns(&export, &args.leave_out)?;
    let failed = |error| write_failure(&args.file, &error);
    let syntax = match format {
        Format::Parquet | Format::Xlsx => None,
        Format::Csv => Some(Syntax::Csv),
        Format::SpreadsheetCsv => Some(Syntax::SpreadsheetCsv),
        Format::Jsonl => Some(Syntax::JsonLines),
    };
    if let Some(syntax) = syntax {
        let is_terminal = rows.is_terminal();
        let out = Shown::new(rows.file(), is_terminal);
        let mut file = TextFile::new(out, &export, Contents { syntax, names }).map_err(failed)?;
        copy(&mut export, |page| file.write(page).map_err(failed)).await?;
        let formula_count = file.finish().map_err(failed)?;
        if formula_count > 0 && syntax == Syntax::Csv {
            output::note(format_args!(
                "a spreadsheet could run {} of the texts as formulas; use --format spreadsheet-csv or xlsx to open the file in one",
                output::count(formula_count)
            ));
        }
    } else if format == Format::Xlsx {
        let mut file = Workbook::new(rows.file(), names, export.row_count()).map_err(failed)?;
        copy(&mut export, |page| file.write(page).map_err(failed)).await?;
        file.finish().map_err(failed)?;
    } else {
        let lists = (export.sparse(), export.multi());
        let mut file =
            ParquetWriter::new(rows.file(), export.spec(), lists, &yaml).map_err(failed)?;
        copy(&mut export, |page| file.write(page).map_err(failed)).await?;
        file.finish().map_err(failed)?;
    }
    if let Some((mut declaration, path)) = declaration.zip(args.declaration.as_ref()) {
        declaration
            .file()
            .write_all(yaml.as_bytes())
            .map_err(|error| write_failure(path, &error))?;
        declaration.finish()?;
    }
    rows.finish()?;
    if let Some(path) = &args.cursor_file {
        replace_file(path, &export.cursor()?)?;
    }
    print_summary(args, &export)
}

/// The names of the columns after the id.
fn written_columns(export: &Export, left_out: &[String]) -> Result<Vec<String>, Failure> {
    let declaration = export.declaration();
    let names = declaration.column_names();
    if let Some(unknown) = left_out.iter().find(|name| !names.contains(&name.as_str())) {
        return Err(Failure::new(format!(
            "there is no column `{unknown}` to leave out; choose from {}",
            names.join(", ")
        )));
    }
    Ok(names.into_iter().map(String::from).filter(|name| !left_out.contains(name)).collect())
}

async fn copy(
    export: &mut Export,
    mut write: impl FnMut(&Rows) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let bar = output::bar(export.row_count(), "exporting");
    while let Some(page) = export.next_page().await? {
        write(&page)?;
        bar.inc(page.len() as u64);
    }
    bar.finish_and_clear();
    Ok(())
}

/// Gives a file this line, atomically and durably.
pub(crate) fn replace_file(path: &Path, line: &dyn std::fmt::Display) -> Result<(), Failure> {
    let mut file = Destination::open(path, Existing::Replace)?;
    writeln!(file.file(), "{line}").map_err(|error| write_failure(path, &error))?;
    file.finish()
}

pub(crate) fn write_failure(path: &Path, error: &io::Error) -> Failure {
    if error.kind() == ErrorKind::BrokenPipe {
        Failure::OutputClosed
    } else {
        Failure::file(path, error)
    }
}

fn print_summary(args: &Args, export: &Export) -> Result<(), Failure> {
    let (name, file) = (&export.spec().name, args.file.display());
    if args.json {
        return output::json(&json!({
            "collection": name,
            "file": file.to_string(),
            "rows": export.row_count(),
            "cursor": export.cursor().ok().map(|cursor| cursor.to_string()),
            "missing_rows": export.missing_rows(),
        }));
    }
    let rows = output::count(export.row_count());
    output::note(format_args!("exported {rows} rows of `{name}` to {file}"));
    for missing in export.missing_rows() {
        output::note(format_args!("incomplete: {missing}"));
    }
    Ok(())
}
