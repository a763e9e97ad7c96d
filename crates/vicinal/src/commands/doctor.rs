//! `vicinal doctor`: it asks a server, or reads a data directory.

use super::serve::load;
use std::path::PathBuf;
use vicinal_client::proto::{Finding, FindingsResponse, Gain};
use vicinal_planner::advice;
use vicinal_terminal::failure::Failure;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal doctor                       all nodes, by the requests of the last minute
  vicinal doctor --span 10s --json
  vicinal doctor --data-dir data       a server that does not run
  vicinal doctor --config vicinal.yaml

It needs admin on *. The exit code is 1 if a finding has priority 1.";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    asking: vicinal_admin::doctor::Args,

    /// Read this data directory, whose server is stopped.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["node", "span"])]
    data_dir: Option<PathBuf>,

    /// Read the settings of a stopped server, and the data directory that they name.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["node", "span"])]
    config: Option<PathBuf>,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    if args.data_dir.is_none() && args.config.is_none() {
        return args.asking.report(&args.asking.ask()?);
    }
    let mut config = load(args.config.as_deref(), &[])?.config;
    if let Some(directory) = &args.data_dir {
        config.storage.directory.clone_from(directory);
    }
    let findings = vicinal_server::examine_stopped(&config)
        .map_err(|error| Failure::new(error.to_string()))?;
    let mut answer = FindingsResponse::default();
    answer.findings = findings.into_iter().map(message).collect();
    args.asking.report(&answer)
}

/// A finding as a server would send it.
fn message(of: advice::Finding) -> Finding {
    let gain = |it: advice::Gain| {
        let mut gain = Gain::default();
        (gain.of, gain.unit) = (it.of.to_owned(), it.unit.name().to_owned());
        (gain.before, gain.after) = (it.before, it.after);
        gain
    };
    let mut finding = Finding::default();
    (finding.rule, finding.priority) = (of.rule.to_owned(), of.priority as u32);
    (finding.subject, finding.sign, finding.cause) = (of.subject, of.sign, of.cause);
    (finding.advice, finding.command, finding.gain) = (of.advice, of.command, of.gain.map(gain));
    finding.figures = of.figures.into_iter().map(|(name, it)| (name.to_owned(), it)).collect();
    finding
}
