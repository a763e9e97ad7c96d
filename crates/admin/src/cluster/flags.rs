//! The flags that most commands of `vicinal cluster` share.

use vicinal_terminal::connection::Connection;

#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    pub(super) connection: Connection,

    /// Print JSON.
    #[arg(long)]
    pub(super) json: bool,
}
