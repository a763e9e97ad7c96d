//! `vicinal verify`.

use serde_json::json;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_server::{Verification, VerifiedFile, give_up_damaged, verify};
use vicinal_storage::{Disk, FileDisk};
use vicinal_terminal::connection::{Connection, Target};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal verify -c docs                                on a running server
  vicinal verify --data-dir data
  vicinal verify --data-dir /var/lib/vicinal --json
  vicinal verify --data-dir data --give-up-damaged      drop the damaged parts";

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("subject").required(true))]
pub(crate) struct Args {
    #[command(flatten)]
    connection: Connection,

    /// A collection of a running server. Each replica reads its files, and walks its graphs.
    #[arg(long, short = 'c', group = "subject", value_name = "NAME")]
    collection: Option<String>,

    /// The data directory (`storage.directory`). Its server must be stopped.
    #[arg(long, group = "subject", value_name = "DIR")]
    data_dir: Option<PathBuf>,

    /// Discard damaged data and report what is lost. Giving up a segment's rows lets its collection
    /// accept writes again. Giving up writes that were only in the log lets the server start again.
    /// The files are kept in the folder `given-up`. Use this only if you have neither an undamaged
    /// copy of the file nor a snapshot.
    #[arg(long, conflicts_with = "collection")]
    give_up_damaged: bool,

    /// Print JSON, one line per file or replica.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    let Some(directory) = &args.data_dir else {
        let collection = args.collection.clone().expect("one of the flags is required");
        let target = Target { connection: args.connection.clone(), collection };
        return vicinal_commands::verify::run(&target, args.json.into());
    };
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    if args.give_up_damaged {
        let mut tell = |line| output::note(format!("given up: {line}"));
        give_up_damaged(&disk, directory, &mut tell)?;
    }
    let found = verify(&disk, directory).map_err(|error| {
        let is_locked = error.to_string().contains(" is in use by ");
        let hint = if is_locked { "; `vicinal verify -c NAME` asks a running server" } else { "" };
        Failure::new(format!("{error}{hint}"))
    })?;
    if args.json {
        for file in &found.files {
            output::json(&json!({
                "path": shown(directory, file),
                "kind": file.kind.name(),
                "bytes": file.bytes,
                "problem": file.problem,
                "note": file.note,
            }))?;
        }
    } else {
        table(directory, &found)?;
    }
    let damaged = found.files.iter().filter(|file| file.problem.is_some()).count();
    if found.is_sound() {
        return Ok(());
    }
    if let Some(later) = &found.later_release {
        return Err(Failure::new(format!(
            "version {later} has written to {}, and version {} cannot read {damaged} of its files: verify it with version {later}",
            directory.display(),
            env!("CARGO_PKG_VERSION")
        )));
    }
    Err(Failure::new(format!(
        "{damaged} of {} files in {} are damaged: keep a copy of the directory, then restore what they hold from a snapshot",
        found.files.len(),
        directory.display()
    )))
}

fn table(directory: &Path, found: &Verification) -> Result<(), Failure> {
    let columns = [
        ("file", Align::Left),
        ("kind", Align::Left),
        ("size", Align::Right),
        ("result", Align::Left),
    ];
    let verdict = if found.later_release.is_some() { "NOT READ" } else { "DAMAGED" };
    let mut grid = Grid::new(&columns);
    for file in &found.files {
        let result = match (&file.problem, &file.note) {
            (Some(problem), _) => format!("{verdict}: {problem}"),
            (None, Some(note)) => format!("good; {note}"),
            (None, None) => "good".to_owned(),
        };
        let bytes = file.bytes.map_or_else(|| "-".to_owned(), output::bytes);
        grid.row([shown(directory, file), file.kind.name().to_owned(), bytes, result]);
    }
    grid.print()
}

fn shown(directory: &Path, file: &VerifiedFile) -> String {
    file.path.strip_prefix(directory).unwrap_or(&file.path).display().to_string()
}
