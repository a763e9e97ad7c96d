//! `vicinal serve`.

use crate::failure::Failure;
use crate::output;
use std::path::{Path, PathBuf};
use vicinal_server::{Config, Loaded};

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal serve                                   defaults; data under ./data
  vicinal serve -c configs/vicinal.yaml
  vicinal serve -c vicinal.yaml --check           check it; show each setting and its origin
  VICINAL_SERVER__ADDRESS=127.0.0.1:9000 vicinal serve";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The configuration file; every setting has a default.
    #[arg(long, short = 'c', value_name = "FILE")]
    config: Option<PathBuf>,

    /// Check the configuration without starting the server. Prints the errors, or all effective
    /// settings as a configuration file.
    #[arg(long)]
    check: bool,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    let loaded = load(args.config.as_deref())?;
    if args.check {
        vicinal_server::check(&loaded.config).map_err(|error| Failure::new(error.to_string()))?;
        return output::line(loaded.yaml().trim_end());
    }
    vicinal_server::run(loaded.config).map_err(|error| Failure::new(error.to_string()))
}

/// The settings that a server started here with this file would use.
pub(super) fn settings(file: Option<&Path>) -> Result<Config, Failure> {
    load(file).map(|loaded| loaded.config)
}

fn load(file: Option<&Path>) -> Result<Loaded, Failure> {
    // A variable that is not UTF-8 cannot be one of ours.
    let env = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    Loaded::read(file, env).map_err(|error| Failure::new(error.to_string()))
}
