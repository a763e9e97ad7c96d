//! `vicinal audit`.

use indicatif::ProgressBar;
use std::path::PathBuf;
use vicinal_access::{AuditReport, verify_audit};
use vicinal_config::AuditConfig;
use vicinal_storage::FileDisk;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal audit verify --data-dir data
  vicinal audit verify --dir /var/log/vicinal --json

The server may run meanwhile. Keep the printed hash on another machine, and give it to the next
check with --anchor. That also detects a log that was rewritten as a whole.";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Find lines that were changed, moved or cut.
    #[command(after_help = EXAMPLES)]
    Verify(Args),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The data directory (`storage.directory`).
    #[arg(long, value_name = "DIR", required_unless_present = "dir", conflicts_with = "dir")]
    data_dir: Option<PathBuf>,

    /// The folder of the audit log, if it is elsewhere (`audit.directory`).
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,

    /// A hash from an earlier check, which must still be in the log.
    #[arg(long, value_name = "HASH")]
    anchor: Option<String>,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(Command::Verify(args): &Command) -> Result<(), Failure> {
    let within_data = args.data_dir.as_ref().map(|data| data.join(AuditConfig::FOLDER));
    let folder = within_data.or_else(|| args.dir.clone()).expect("one of the flags is required");
    let spinner = ProgressBar::new_spinner();
    let mut progress = |so_far: &AuditReport| {
        spinner.set_message(format!("{} lines", output::count(so_far.lines)))
    };
    let report = verify_audit(&FileDisk, &folder, args.anchor.as_deref(), &mut progress);
    spinner.finish_and_clear();
    let report = report
        .map_err(|error| Failure::file(&folder, format!("no audit log can be read: {error}")))?;
    if args.json {
        output::json(&report)?;
    } else {
        report.problems.iter().try_for_each(output::line)?;
        let AuditReport { lines, files, last_hash, .. } = &report;
        output::line(format_args!(
            "intact lines: {}, files: {files}, last hash: {last_hash}",
            output::count(*lines)
        ))?;
    }
    if report.problems.is_empty() {
        Ok(())
    } else {
        Err(Failure::file(&folder, "the audit log was changed or cut"))
    }
}
