//! `vicinal snapshot restore`.

use super::{Store, follow, plural, shown};
use crate::cluster::{Patience, lack};
use serde_json::json;
use vicinal_client::Client;
use vicinal_client::proto::{RestoreSnapshotRequest, RestoreTenantRequest, RestoredSnapshot};
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal snapshot restore latest --access --wait           a lost cluster
  vicinal snapshot restore latest -c tickets --key acme     one tenant
  vicinal snapshot restore 20261121T140000Z-1a2b3c4d
  vicinal snapshot restore 20261121T140000Z-1a2b3c4d -c words --into words_before
  vicinal snapshot restore 20261121T140000Z-1a2b3c4d --aliases --json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    store: Store,

    /// The snapshot's id, as shown by `vicinal snapshot list`. Or `latest`: the newest that has the
    /// collection, or else the newest of all databases, which implies --everything.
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

    /// Also restore databases and aliases, and pass over the collections that an earlier run has
    /// restored from this snapshot.
    #[arg(long, conflicts_with = "collection")]
    everything: bool,

    /// Also restore users, keys and roles, to a server that has at most its first admin.
    #[arg(long, conflicts_with = "collection")]
    access: bool,

    /// Restore only this tenant: upsert its rows into the collection, which is created if it is missing.
    #[arg(
        long = "key",
        visible_alias = "tenant",
        requires = "collection",
        conflicts_with = "aliases",
        allow_negative_numbers = true,
        value_name = "VALUE"
    )]
    tenant: Option<String>,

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
        match &args.tenant {
            Some(key) => restore_tenant(args, &client, request, key).await?,
            None => restore(args, &client, &request).await?,
        }
        if args.wait {
            args.patience.until(|| client.cluster_status(), |status| lack(status, 0)).await?;
        }
        Ok(())
    })
}

async fn restore(
    args: &Args,
    client: &Client,
    request: &RestoreSnapshotRequest,
) -> Result<(), Failure> {
    let (restore, bar) = (client.restore(request), output::bytes_bar("restoring"));
    let restore = if args.everything { restore.everything() } else { restore };
    let restore = if args.access { restore.access() } else { restore };
    let restored = restore.send(follow(&bar)).await;
    bar.finish_and_clear();
    let RestoredSnapshot { collections, snapshot, access, warnings, .. } = restored?;
    if args.snapshot == "latest" {
        output::note(format_args!("the latest snapshot is {snapshot}"));
    }
    warn(&warnings);
    for of in collections {
        if args.json {
            output::json(&json!({
                "database": of.database, "collection": of.collection,
                "collection_id": of.collection_id, "rows": of.rows, "bytes": of.bytes,
                "snapshot": snapshot, "was_there": of.was_there,
            }))?;
            continue;
        }
        output::line(format_args!(
            "{}restored `{}`: {}, {}{}",
            if of.was_there { "already " } else { "" },
            shown(&of.database, &of.collection),
            plural(of.rows, "row"),
            output::bytes(of.bytes),
            if of.was_there { " at that time; it keeps all changes since" } else { "" }
        ))?;
    }
    if let Some(it) = access {
        let counts = [(it.users, "user"), (it.keys, "key"), (it.roles, "role")];
        let counts = counts.map(|(count, noun)| plural(count.into(), noun));
        // An earlier server does not name it.
        let is_other = !it.snapshot.is_empty() && it.snapshot != snapshot;
        let source = if is_other {
            format!(", from the earlier snapshot {}", it.snapshot)
        } else {
            String::new()
        };
        output::note(format_args!("restored {}{source}", counts.join(", ")));
        for name in it.left_out {
            output::note(format_args!("left out {name}, which would replace this server's admin"));
        }
    }
    Ok(())
}

async fn restore_tenant(
    args: &Args,
    client: &Client,
    of: RestoreSnapshotRequest,
    key: &str,
) -> Result<(), Failure> {
    let (mut request, bar) = (RestoreTenantRequest::default(), output::bytes_bar("restoring"));
    (request.store, request.snapshot) = (of.store, of.snapshot);
    (request.collection, request.key) = (of.collection, key.to_owned());
    (request.into_database, request.into_collection) = (of.into_database, of.into_collection);
    let restored = client.restore_tenant(request, follow(&bar)).await;
    bar.finish_and_clear();
    let of = restored?;
    warn(&of.warnings);
    if args.json {
        return output::json(&json!({
            "database": of.database, "collection": of.collection, "rows": of.rows,
            "snapshot": of.snapshot, "left_out": of.left_out,
        }));
    }
    let (rows, name) = (plural(of.rows, "row"), shown(&of.database, &of.collection));
    for column in &of.left_out {
        output::note(format_args!("left out the column `{column}`, which `{name}` does not have"));
    }
    output::line(format_args!("restored {rows} of tenant {key} to `{name}`, from {}", of.snapshot))
}

fn warn(warnings: &[String]) {
    for warning in warnings {
        output::note(format_args!("warning: {warning}"));
    }
}
