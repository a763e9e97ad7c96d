//! `vicinal changes`.

use crate::export::{Shown, replace_file, write_failure, write_object};
use serde_json::json;
use std::fs::File;
use std::io::{self, BufWriter, ErrorKind, Write};
use std::os::fd::AsFd as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use vicinal_client::{ChangePage, Code, Feed, Moment, Value};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::flags::{parse_moment, parse_name, session_text};
use vicinal_terminal::output;
use vicinal_terminal::tenant::KeyArgs;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal changes -c docs --since 1h --columns title
  vicinal changes -c docs --cursor-file docs.cursor      what is new since the last run
  vicinal changes -c docs --follow --key acme --filter 'year >= 2020'";

/// The arguments of `vicinal changes`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("start").required(true).multiple(true))]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// Begin 20min, 2h or 1d ago, or after a time. Without a zone it is UTC. Default: now.
    #[arg(long, group = "start", value_name = "TIME", value_parser = parse_moment)]
    since: Option<Moment>,

    /// Keep the cursor in this file. If it exists, go on from there, whatever --since says.
    #[arg(long, group = "start", value_name = "FILE")]
    cursor_file: Option<PathBuf>,

    /// Wait for further changes, also while the server is away.
    #[arg(long, group = "start")]
    follow: bool,

    /// Also print a line for each erasure, after the deletes of its rows.
    #[arg(long)]
    erasures: bool,

    /// The columns of written rows. Default: all.
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', value_parser = parse_name)]
    columns: Vec<String>,

    #[command(flatten)]
    key: KeyArgs,

    #[command(flatten)]
    filter: FilterArgs,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let work = async { print_all(args, feed(args).await?).await };
    // A signal then waits for the cursor of a printed page, so that the next run repeats nothing.
    if args.cursor_file.is_some() { block_on(until_signal(work)) } else { block_on(work) }
}

/// Does some work, unless SIGINT or SIGTERM comes while it waits.
pub(crate) async fn until_signal(
    work: impl Future<Output = Result<(), Failure>>,
) -> Result<(), Failure> {
    let mut interrupt = signal(SignalKind::interrupt()).map_err(Failure::new)?;
    let mut terminate = signal(SignalKind::terminate()).map_err(Failure::new)?;
    tokio::select! {
        outcome = work => outcome,
        _ = interrupt.recv() => Ok(()),
        _ = terminate.recv() => Ok(()),
    }
}

async fn feed(args: &Args) -> Result<Feed, Failure> {
    let collection = args.target.connect().await?;
    let wait = Duration::from_secs(if args.follow { 20 } else { 0 });
    let mut feed = collection.changes().columns(&args.columns).wait(wait);
    if let Some(filter) = args.filter.filter()? {
        feed = feed.filter(filter);
    }
    if let Some(tenant) = args.key.ask(&collection).await? {
        feed = feed.key(tenant.key);
    }
    if let Some(path) = &args.cursor_file {
        match std::fs::read_to_string(path) {
            Ok(text) => return Ok(feed.after(text.parse().map_err(|of| Failure::file(path, of))?)),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(Failure::file(path, error)),
        }
    }
    Ok(args.since.into_iter().fold(feed, Feed::since))
}

async fn print_all(args: &Args, mut feed: Feed) -> Result<(), Failure> {
    let failed = |error| write_failure(Path::new("standard output"), &error);
    let file = File::from(io::stdout().as_fd().try_clone_to_owned().map_err(failed)?);
    let mut out = BufWriter::with_capacity(1 << 16, Shown::new(&file, output::is_terminal()));
    let passing = [Code::Unavailable, Code::DeadlineExceeded, Code::ResourceExhausted];
    loop {
        let mut page = match feed.next_page().await {
            Err(failure) if args.follow && passing.contains(&failure.error.code()) => {
                output::note(format_args!("waiting: {failure}"));
                tokio::time::sleep(Duration::from_secs(1)).await;
                continue;
            }
            page => page.map_err(Failure::new)?,
        };
        page.erasures.retain(|_| args.erasures);
        print(&mut out, &page).map_err(failed)?;
        if let Some(path) = &args.cursor_file {
            if file.metadata().map_err(failed)?.is_file() {
                file.sync_data().map_err(failed)?;
            }
            replace_file(path, &page.cursor)?;
        }
        if page.is_caught_up && !args.follow {
            return Ok(());
        }
    }
}

fn print(out: &mut impl Write, page: &ChangePage) -> io::Result<()> {
    if let Some(spec) = &page.declaration {
        let (all, added) = (json!(spec.column_names()), json!(page.added_columns));
        writeln!(out, r#"{{"change":"columns","columns":{all},"added":{added}}}"#)?;
    }
    for change in &page.changes {
        let what = if change.is_deleted { "deleted" } else { "written" };
        let position = session_text(&[change.position]);
        let time = output::text(&Value::Timestamp(change.time_us));
        let names = Vec::from_iter(change.rows.column_names().map(String::from));
        for row in 0..change.rows.len() {
            write!(out, r#"{{"change":"{what}","position":"{position}","time":"{time}","row":"#)?;
            write_object(out, &change.rows, row, &names)?;
            out.write_all(b"}\n")?;
        }
    }
    for erasure in &page.erasures {
        let time = output::text(&Value::Timestamp(erasure.time_us));
        writeln!(out, r#"{{"change":"erased","time":"{time}"}}"#)?;
    }
    out.flush()
}
