//! `vicinal cluster`. Its commands that need only the client are in `vicinal_admin::cluster`.

mod fork;
mod founding;
mod recover;

use vicinal_admin::cluster::{Level, Overview, Placement};
use vicinal_terminal::failure::Failure;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal cluster status
  vicinal cluster invite        a token for one more node
  vicinal cluster drain 3       before you remove node 3
  vicinal cluster hold          before you install a new release
  vicinal cluster upgrade       once you know that you will not go back

A server without peers is a cluster of one node. The feature level decides which forms of data may
be written. While it is held, a release with that level can still open the data.";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    #[command(flatten)]
    Overview(Overview),

    /// Print a new secret for nodes that start together.
    #[command(after_help = founding::SECRET_EXAMPLES)]
    Secret,

    /// Create a cluster from nodes that were started with a secret file, and save its first admin key.
    #[command(after_help = founding::INIT_EXAMPLES)]
    Init(founding::InitArgs),

    #[command(flatten)]
    Placement(Placement),

    /// Rebuild a cluster from its stopped survivors, after a majority is lost for good.
    #[command(after_help = recover::EXAMPLES)]
    Recover(recover::RecoverArgs),

    /// Make a cluster of its own from copies of data directories.
    #[command(after_help = fork::EXAMPLES)]
    Fork(fork::ForkArgs),

    #[command(flatten)]
    Level(Level),
}

pub(crate) fn run(command: &Command) -> Result<(), Failure> {
    match command {
        Command::Overview(command) => command.run(),
        Command::Secret => founding::secret(),
        Command::Init(args) => founding::init(args),
        Command::Placement(command) => command.run(),
        Command::Recover(args) => recover::run(args),
        Command::Fork(args) => fork::run(args),
        Command::Level(command) => command.run(),
    }
}
