//! The flags that most commands of `vicinal cluster` share.

use crate::connection::Connection;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    pub(super) connection: Connection,

    /// Print JSON.
    #[arg(long)]
    pub(super) json: bool,
}
