//! `vicinal store`: checks and claims the store of far collections.

use serde_json::{Value, json};
use vicinal_client::proto::{DamagedPack, VerifyStoreResponse};
use vicinal_terminal::connection::{Connection, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal store verify
  vicinal help store claim";

const VERIFY_EXAMPLES: &str = "\
Examples:
  vicinal store verify                     all collections of all databases
  vicinal store verify -c words --json";

const CLAIM_EXAMPLES: &str = "\
Examples:
  vicinal store claim

Stop the other cluster or copy first. Sweeps will remove all packs that this cluster does not
name, so the other one loses its far values.";

/// The lost rows of a pack that are named without `--json`.
const SHOWN_IDS_MAX: usize = 20;

/// The subcommands of `vicinal store`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Read every pack from the store; exit with code 1 if any is damaged or missing.
    #[command(after_help = VERIFY_EXAMPLES)]
    Verify(VerifyArgs),

    /// Make the store this cluster's, and end a conflict with a copy of it.
    #[command(after_help = CLAIM_EXAMPLES)]
    Claim(Args),
}

/// The arguments of all subcommands.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    connection: Connection,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// The arguments of `vicinal store verify`.
#[derive(Debug, clap::Args)]
pub struct VerifyArgs {
    /// Read only the packs of this collection.
    #[arg(long, short = 'c', value_name = "NAME")]
    collection: Option<String>,

    #[command(flatten)]
    common: Args,
}

/// Runs the command.
pub fn run(command: &Command) -> Result<(), Failure> {
    match command {
        Command::Verify(args) => block_on(verify(args)),
        Command::Claim(args) => block_on(claim(args)),
    }
}

async fn verify(args: &VerifyArgs) -> Result<(), Failure> {
    let client = args.common.connection.connect().await?;
    let spinner = output::spinner("reading");
    let verified = match &args.collection {
        Some(name) => client.collection(name).verify_store().await,
        None => client.verify_store().await,
    };
    spinner.finish_and_clear();
    let VerifyStoreResponse { packs, bytes, damaged, .. } = verified?;
    let all = format!("{} pack{}", output::count(packs), if packs == 1 { "" } else { "s" });
    if args.common.json {
        let damaged: Value = damaged.iter().map(pack_json).collect();
        output::json(&json!({ "packs": packs, "bytes": bytes, "damaged": damaged }))?;
    } else if damaged.is_empty() {
        output::line(format_args!("no damage in {all}, {}", output::bytes(bytes)))?;
    } else {
        let mut grid = Grid::new(&["collection", "object", "damage"].map(|of| (of, Align::Left)));
        for DamagedPack { object, database, collection, reason, .. } in &damaged {
            grid.row([format!("{database}/{collection}"), object.clone(), reason.clone()]);
        }
        grid.print()?;
        damaged.iter().try_for_each(|pack| output::line(lost_text(pack)))?;
    }
    if damaged.is_empty() {
        return Ok(());
    }
    Err(Failure::new(format!(
        "{} of {all} cannot be read whole; put the objects back from a copy of the store, restore the collection from a snapshot, or delete or replace the lost rows",
        output::count(damaged.len() as u64)
    )))
}

fn pack_json(pack: &DamagedPack) -> Value {
    json!({
        "object": pack.object, "database": pack.database, "collection": pack.collection,
        "reason": pack.reason, "lost_rows": pack.lost_rows, "lost_ids": pack.lost_ids,
        "lost_keys": pack.lost_keys,
    })
}

fn lost_text(pack: &DamagedPack) -> String {
    let named = |(at, id): (usize, &String)| match pack.lost_keys.get(at) {
        Some(key) => format!("{id} of tenant {key}"),
        None => id.clone(),
    };
    let first =
        Vec::from_iter(pack.lost_ids.iter().enumerate().take(SHOWN_IDS_MAX).map(named)).join(", ");
    let lost = match pack.lost_rows {
        None => "no node tells which rows are lost".to_owned(),
        Some(0) => "no row is lost, but searches may fail until its rows are updated or replaced"
            .to_owned(),
        Some(rows) if rows <= SHOWN_IDS_MAX as u64 => format!("{rows} rows are lost: {first}"),
        Some(rows) => {
            let (rows, listed) = (output::count(rows), output::count(pack.lost_ids.len() as u64));
            format!("{rows} rows are lost: {first}, …; --json lists {listed}")
        }
    };
    format!("{}: {lost}", pack.object)
}

async fn claim(args: &Args) -> Result<(), Failure> {
    let number = args.connection.connect().await?.claim_store().await?;
    if args.json {
        return output::json(&json!({ "owner_number": number }));
    }
    output::line(format_args!("the store belongs to this cluster, as owner number {number}"))
}
