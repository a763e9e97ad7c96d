//! `vicinal snapshot list`.

use super::{Store, shown};
use serde_json::{Value, json};
use vicinal_client::Cursor;
use vicinal_client::proto::Snapshot;
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal snapshot list
  vicinal snapshot list --json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    store: Store,

    /// Print JSON, one line per snapshot.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let client = args.store.connection.connect().await?;
        let snapshots = client.list_snapshots(&args.store.store).await?;
        if args.json {
            return snapshots.iter().try_for_each(|snapshot| output::json(&json_of(snapshot)));
        }
        if snapshots.is_empty() {
            output::note("no snapshots yet: `vicinal snapshot create` makes one");
            return Ok(());
        }
        let columns = [
            ("snapshot", Align::Left),
            ("collections", Align::Left),
            ("rows", Align::Right),
            ("files", Align::Right),
            ("bytes", Align::Right),
            ("kind", Align::Left),
            ("label", Align::Left),
        ];
        let mut grid = Grid::new(&columns);
        for snapshot in &snapshots {
            grid.row(cells(snapshot));
        }
        grid.print()
    })
}

fn cells(snapshot: &Snapshot) -> [String; 7] {
    let of = &snapshot.collections;
    let names: Vec<_> = of.iter().map(|of| shown(&of.database, &of.collection)).collect();
    let kind = if snapshot.scheduled { "scheduled" } else { "manual" };
    let label = if snapshot.damage.is_empty() { &snapshot.label } else { &snapshot.damage };
    [
        snapshot.id.clone(),
        names.join(" "),
        output::count(of.iter().map(|of| of.rows).sum()),
        output::count(of.iter().map(|of| of.files).sum()),
        output::bytes(of.iter().map(|of| of.bytes).sum()),
        [kind, if snapshot.access { ", access" } else { "" }].concat(),
        label.clone(),
    ]
}

/// A snapshot as JSON.
pub(super) fn json_of(snapshot: &Snapshot) -> Value {
    if !snapshot.damage.is_empty() {
        return json!({ "snapshot": snapshot.id, "damage": snapshot.damage });
    }
    let collections = snapshot.collections.iter().map(|of| {
        json!({
            "database": of.database, "collection": of.collection, "rows": of.rows,
            "files": of.files, "bytes": of.bytes, "aliases": of.aliases, "shards": of.shards,
            "cursor": (!of.cursor.is_empty()).then(|| Cursor(of.cursor.to_vec()).to_string()),
        })
    });
    json!({
        "snapshot": snapshot.id,
        "label": snapshot.label,
        "scheduled": snapshot.scheduled,
        "access": snapshot.access,
        "created_us": snapshot.created_us,
        "server_version": snapshot.server_version,
        "collections": collections.collect::<Vec<_>>(),
    })
}
