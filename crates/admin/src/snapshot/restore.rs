//! `vicinal snapshot restore`.

use super::{Store, follow, plural, shown};
use crate::cluster::{Patience, lack};
use serde_json::json;
use vicinal_client::proto::RestoreSnapshotRequest;
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal snapshot restore 20261121T140000Z-1a2b3c4d
  vicinal snapshot restore 20261121T140000Z-1a2b3c4d -c words --into words_before
  vicinal snapshot restore 20261121T140000Z-1a2b3c4d --aliases --json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    store: Store,

    /// The snapshot's id, as shown by `vicinal snapshot list`.
    #[arg(value_name = "SNAPSHOT")]
    snapshot: String,

    /// The original name of the collection to restore, or DATABASE/NAME. Default: all collections in the snapshot.
    #[arg(long, short = 'c', value_name = "NAME")]
    collection: Option<String>,

    /// Restore the collection under this name. Default: its original name.
    #[arg(long, requires = "collection", value_name = "NAME")]
    into: Option<String>,

    /// Restore into this database. Default: the original database.
    #[arg(long, value_name = "NAME")]
    into_database: Option<String>,

    /// Also restore aliases. An alias that points elsewhere is moved.
    #[arg(long)]
    aliases: bool,

    /// In a cluster: wait until it is whole, so that the collections have all their copies.
    #[arg(long)]
    wait: bool,

    #[command(flatten)]
    patience: Patience,

    /// Print JSON, one line per collection.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let client = args.store.connection.connect().await?;
        let request = RestoreSnapshotRequest {
            store: args.store.store.clone(),
            snapshot: args.snapshot.clone(),
            collection: args.collection.clone().unwrap_or_default(),
            into_database: args.into_database.clone().unwrap_or_default(),
            into_collection: args.into.clone().unwrap_or_default(),
            aliases: args.aliases,
        };
        let bar = output::bytes_bar("restoring");
        let restored = client.restore_snapshot(request, follow(&bar)).await;
        bar.finish_and_clear();
        for of in restored? {
            if args.json {
                output::json(&json!({
                    "database": of.database, "collection": of.collection,
                    "collection_id": of.collection_id, "rows": of.rows, "bytes": of.bytes,
                }))?;
                continue;
            }
            output::line(format_args!(
                "restored `{}`: {}, {}",
                shown(&of.database, &of.collection),
                plural(of.rows, "row"),
                output::bytes(of.bytes)
            ))?;
        }
        if args.wait {
            args.patience.until(|| client.cluster_status(), |status| lack(status, 0)).await?;
        }
        Ok(())
    })
}
