//! `vicinal snapshot`: backs up collections to a directory or a bucket, and restores them.

mod create;
mod delete;
mod list;
mod restore;
mod verify;

use indicatif::ProgressBar;
use vicinal_client::proto::SnapshotProgress;
use vicinal_terminal::connection::Connection;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal snapshot create -c words
  vicinal snapshot list
  vicinal help snapshot restore";

/// The arguments of `vicinal snapshot`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    which: Which,
}

#[derive(Debug, clap::Subcommand)]
enum Which {
    /// Take an incremental snapshot without blocking reads or writes.
    #[command(after_help = create::EXAMPLES)]
    Create(create::Args),

    /// List the snapshots of a store.
    #[command(after_help = list::EXAMPLES)]
    List(list::Args),

    /// Restore collections from a snapshot, on the same server or another.
    #[command(after_help = restore::EXAMPLES)]
    Restore(restore::Args),

    /// Read every file of a snapshot; exit with code 1 if any is damaged.
    #[command(after_help = verify::EXAMPLES)]
    Verify(verify::Args),

    /// Remove a snapshot, and the files that no other one needs.
    #[command(after_help = delete::EXAMPLES)]
    Delete(delete::Args),
}

/// Where the snapshots are, as the server sees it.
#[derive(Clone, Debug, clap::Args)]
struct Store {
    #[command(flatten)]
    connection: Connection,

    /// A directory on the server's machine (file:///backups, /backups) or a bucket
    /// (s3://bucket/prefix). Default: the server's setting snapshots.store. Any other store must be
    /// allowed by the setting snapshots.other_stores.
    #[arg(
        long,
        short = 's',
        env = "VICINAL_SNAPSHOT_STORE",
        default_value = "",
        hide_default_value = true,
        value_name = "URL"
    )]
    store: String,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    match &args.which {
        Which::Create(args) => create::run(args),
        Which::List(args) => list::run(args),
        Which::Restore(args) => restore::run(args),
        Which::Verify(args) => verify::run(args),
        Which::Delete(args) => delete::run(args),
    }
}

/// Returns a callback that shows a job's progress on the bar.
fn follow(bar: &ProgressBar) -> impl FnMut(&SnapshotProgress) {
    |progress| {
        bar.set_length(progress.bytes_total);
        bar.set_position(progress.bytes);
    }
}

/// A collection's name, with its database unless that is the default one.
pub(crate) fn shown(database: &str, collection: &str) -> String {
    if database == "default" { collection.to_owned() } else { format!("{database}/{collection}") }
}

/// A count with its noun.
fn plural(count: u64, noun: &str) -> String {
    let end = if count == 1 { "" } else { "s" };
    format!("{} {noun}{end}", output::count(count))
}
