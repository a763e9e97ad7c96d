//! `vicinal tenants`.

use crate::confirmation::confirmed;
use crate::past::Past;
use crate::reading::{ReadArgs, print_missing};
use serde_json::json;
use std::cmp::Reverse;
use vicinal_client::{Collection, TenantSize};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::session_text;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_terminal::scaling::{copies_json, written_text};
use vicinal_terminal::tenant::Keyed;

/// The server's maximum tenants per page.
const PAGE_TENANTS: u32 = 16_384;

/// The lines of a table that asks for no number.
const SHOWN: usize = 20;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal tenants -c docs                       the 20 largest
  vicinal tenants -c docs --order key --all
  vicinal tenants -c docs --json                all of them, one line each
  vicinal tenants -c docs --drop acme";

/// The arguments of `vicinal tenants`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// `size` lists those with the most rows first, and `key` sorts by key.
    #[arg(long, default_value = "size", ignore_case = true)]
    order: Order,

    /// Number of tenants to show. Default: 20, or all with --json.
    #[arg(short = 'n', long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,

    /// Show all tenants.
    #[arg(long, conflicts_with = "limit")]
    all: bool,

    /// Delete all rows of this tenant, at once.
    #[arg(long, value_name = "KEY", allow_negative_numbers = true, conflicts_with_all = ["order", "limit", "all", "partial_ok"])]
    drop: Option<String>,

    /// With --drop: do not ask for confirmation.
    #[arg(long, short = 'y', requires = "drop")]
    yes: bool,

    #[command(flatten)]
    read: ReadArgs,

    /// Print JSON, one line per tenant.
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Order {
    Size,
    Key,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.read.connect(&args.target).await?;
        match &args.drop {
            Some(key) => drop_tenant(args, &collection, key).await,
            None => list(args, &collection).await,
        }
    })
}

async fn list(args: &Args, collection: &Collection) -> Result<(), Failure> {
    let mut pages = collection.tenants().page_tenants(PAGE_TENANTS).options(args.read.options());
    let mut all = pages.all().await?;
    if args.order == Order::Size {
        all.sort_by_key(|tenant| Reverse(tenant.rows));
    }
    let default = if args.all || args.json { usize::MAX } else { SHOWN };
    let shown = &all[..args.limit.map_or(default, |limit| limit as usize).min(all.len())];
    if args.json {
        for TenantSize { key, rows, bytes, shard, .. } in shown {
            output::json(&json!({ "key": key, "rows": rows, "bytes": bytes, "shard": shard }))?;
        }
    } else {
        print_table(shown, &all)?;
    }
    print_missing(pages.missing_rows(), args.json.into())
}

fn print_table(shown: &[TenantSize], all: &[TenantSize]) -> Result<(), Failure> {
    if all.is_empty() {
        output::note("no tenants yet: a tenant is there with its first row");
        return Ok(());
    }
    let mut grid = Grid::new(&[
        ("tenant", Align::Left),
        ("rows", Align::Right),
        ("bytes", Align::Right),
        ("shard", Align::Right),
    ]);
    for TenantSize { key, rows, bytes, shard, .. } in shown {
        grid.row([
            Keyed::text(key),
            output::count(*rows),
            output::bytes(*bytes),
            shard.to_string(),
        ]);
    }
    grid.print()?;
    let (count, rows) = (all.len() as u64, all.iter().map(|tenant| tenant.rows).sum());
    let more = if shown.len() < all.len() { "; --all shows them all" } else { "" };
    let (count, rows) = (output::count(count), output::count(rows));
    output::note(format_args!("{count} tenants with {rows} rows{more}"));
    Ok(())
}

async fn drop_tenant(args: &Args, collection: &Collection, text: &str) -> Result<(), Failure> {
    let tenant = Keyed::parse(text, &collection.describe().await?)?;
    let past = Past::warn_if_small(collection).await;
    if !args.yes {
        let rows = output::count(collection.count_where(tenant.filter()).await?);
        if !confirmed(&format!("drop tenant `{text}` with {rows} rows"), text)? {
            output::note("nothing was dropped");
            return Ok(());
        }
    }
    let answer = collection.tenant(tenant.key).drop_tenant().await?;
    if args.json {
        let (session, copies) = (session_text(&answer.positions), copies_json(answer.copies));
        return output::json(
            &json!({ "deleted": answer.deleted, "session": session, "copies": copies }),
        );
    }
    let done = written_text("deleted", answer.deleted, answer.copies);
    output::note(format_args!("tenant `{text}`: {done}"));
    past.offer(&args.target, &answer.positions, answer.deleted, answer.copies).await;
    Ok(())
}
