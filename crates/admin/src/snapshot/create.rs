//! `vicinal snapshot create`.

use super::list::json_of;
use super::{Store, follow, plural};
use std::collections::BTreeSet;
use vicinal_client::proto::CreateSnapshotRequest;
use vicinal_client::{Code, Error};
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal snapshot create                                   all collections of all databases
  vicinal snapshot create --database shop                   those of one database
  vicinal snapshot create -c words -c names --store s3://bucket/vicinal
  vicinal snapshot create -c words --label nightly --json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    store: Store,

    /// Name or alias of a collection. May be given several times. Default: all collections, of
    /// all databases that you may manage unless --database names one.
    #[arg(long = "collection", short = 'c', value_name = "NAME")]
    collections: Vec<String>,

    /// Free text to identify the snapshot.
    #[arg(long, default_value = "", hide_default_value = true, value_name = "TEXT")]
    label: String,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let client = args.store.connection.connect().await?;
        let request = |database: &str| CreateSnapshotRequest {
            store: args.store.store.clone(),
            database: database.to_owned(),
            collections: args.collections.clone(),
            label: args.label.clone(),
        };
        let is_of_all = args.collections.is_empty() && args.store.connection.database.is_none();
        let bar = output::bytes_bar("copying");
        let mut snapshot =
            client.create_snapshot(request(if is_of_all { "*" } else { "" }), follow(&bar)).await;
        // Earlier releases take `*` for a database that is empty, or that the caller has no right on.
        let is_unknown =
            |error: &Error| matches!(error.code(), Code::NotFound | Code::PermissionDenied);
        if is_of_all && snapshot.as_ref().is_err_and(is_unknown) {
            snapshot = client.create_snapshot(request(""), follow(&bar)).await;
            if snapshot.is_ok() {
                output::note(
                    "this server's release takes only one database at a time; repeat with --database for each other one",
                );
            }
        }
        bar.finish_and_clear();
        let snapshot = snapshot?;
        if args.json {
            let mut json = json_of(&snapshot);
            json["written_files"] = snapshot.written_files.into();
            json["written_bytes"] = snapshot.written_bytes.into();
            return output::json(&json);
        }
        let rows = snapshot.collections.iter().map(|of| of.rows).sum();
        let bytes = snapshot.collections.iter().map(|of| of.bytes).sum();
        let databases = BTreeSet::from_iter(snapshot.collections.iter().map(|of| &of.database));
        let within = match databases.len() {
            1 => String::new(),
            count => format!(" in {count} databases"),
        };
        output::line(format_args!(
            "snapshot {}: {}{within}, {}, {}; written: {}, {}",
            snapshot.id,
            plural(snapshot.collections.len() as u64, "collection"),
            plural(rows, "row"),
            output::bytes(bytes),
            plural(snapshot.written_files, "file"),
            output::bytes(snapshot.written_bytes),
        ))
    })
}
