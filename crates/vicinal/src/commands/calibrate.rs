//! `vicinal calibrate`.

use super::machine;
use std::path::PathBuf;
use std::sync::Arc;
use vicinal_server::calibrate;
use vicinal_storage::{Disk, FileDisk};
use vicinal_terminal::failure::Failure;
use vicinal_types::SystemClock;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal calibrate --data-dir data
  vicinal calibrate --data-dir /var/lib/vicinal --json

This takes about a second. Run it on an idle machine. The result goes to the file MACHINE in
the data directory, and the next server plans its searches with it.";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The data directory (`storage.directory`). Its server must be stopped.
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let measured = calibrate(&disk, &args.data_dir, Arc::new(SystemClock))?;
    machine::show(&measured, args.json.into())
}
