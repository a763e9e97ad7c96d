//! `vicinal profile`.

use vicinal_terminal::failure::Failure;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal profile";

/// The arguments of `vicinal profile`.
#[derive(Debug, clap::Args)]
pub struct Args {}

/// Runs the command.
pub fn run(_: &Args) -> Result<(), Failure> {
    Err(Failure::new("this program takes no profiles"))
}
