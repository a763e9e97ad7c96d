//! `vicinal users reset`.

use super::key_file::KeyFile;
use std::os::unix::fs::{MetadataExt as _, lchown};
use std::path::{Path, PathBuf};
use vicinal_access::Reset;
use vicinal_storage::{FileDisk, IDENTITY_FILE};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

pub(super) const EXAMPLES: &str = "\
Examples:
  vicinal users reset --data-dir data                 prints a new admin key
  vicinal users reset --data-dir data --remove-all    makes the server open again

Stop the server first. The change takes effect at its next start. Collections are not touched.";

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The data directory (`storage.directory`). Its server must be stopped.
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,

    /// Remove all users, keys and roles instead of adding an admin key.
    #[arg(long)]
    remove_all: bool,

    /// Write the key to this file, which only its owner can read.
    #[arg(long, value_name = "FILE", conflicts_with = "remove_all")]
    out: Option<PathBuf>,
}

pub(super) fn run(args: &Args) -> Result<(), Failure> {
    if args.remove_all {
        leave(&Reset::RemoveAll, &args.data_dir)?;
        output::note("the next start removes all users, keys and roles");
        return Ok(());
    }
    let file = args.out.as_deref().map(KeyFile::prepare).transpose()?;
    let (reset, secret) = Reset::admin_key(SystemClock.unix_micros())?;
    leave(&reset, &args.data_dir)?;
    output::note("this admin key works from the next start on; it is not shown again");
    match file {
        Some(file) => file.write(secret.expose()),
        None => output::line(secret.expose()),
    }
}

/// Gives the file to the owner of the data, since root often runs this for a service.
fn leave(reset: &Reset, directory: &Path) -> Result<(), Failure> {
    reset.leave(&FileDisk, directory)?;
    let path = directory.join(Reset::FILE);
    std::fs::metadata(directory.join(IDENTITY_FILE))
        .and_then(|data| lchown(&path, Some(data.uid()), None))
        .map_err(|error| Failure::file(&path, format!("the server's user cannot get it: {error}")))
}
