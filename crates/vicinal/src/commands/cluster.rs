//! `vicinal cluster`.

use crate::connection::{Connection, block_on};
use crate::failure::Failure;
use crate::output::{self, Align, Grid};
use serde_json::json;
use vicinal_client::Client;
use vicinal_client::proto::{FeatureLevel, StatusResponse, UpgradeResponse};

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal cluster status
  vicinal cluster hold          before you install a new release
  vicinal cluster upgrade       once you know that you will not go back

A server without peers is a cluster of one node. The feature level decides which forms of data may
be written. While it is held, a release with that level can still open the data.";

const STATUS_EXAMPLES: &str = "\
Examples:
  vicinal cluster status
  vicinal cluster status --json";

const HOLD_EXAMPLES: &str = "\
Examples:
  vicinal cluster hold          at the level in force, before you install a new release
  vicinal cluster hold 5        at the level of Vicinal 0.8.0

Requests that need a higher level are refused until `vicinal cluster upgrade`.";

const UPGRADE_EXAMPLES: &str = "\
Examples:
  vicinal cluster upgrade
  vicinal cluster upgrade --json

The level cannot be lowered again. It stays held, so the next release needs an upgrade too.";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Show the nodes and the feature level.
    #[command(after_help = STATUS_EXAMPLES)]
    Status(Args),

    /// Hold the feature level, so that you can go back to an earlier release.
    #[command(after_help = HOLD_EXAMPLES)]
    Hold {
        /// The level to hold [default: the one in force].
        #[arg(value_parser = clap::value_parser!(u32).range(1..))]
        level: Option<u32>,

        #[command(flatten)]
        args: Args,
    },

    /// Raise a held feature level to the highest one that all nodes have.
    #[command(after_help = UPGRADE_EXAMPLES)]
    Upgrade(Args),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    connection: Connection,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(command: &Command) -> Result<(), Failure> {
    let (Command::Status(args) | Command::Hold { args, .. } | Command::Upgrade(args)) = command;
    block_on(async {
        let client = args.connection.connect().await?;
        match command {
            Command::Status(_) => status(&client, args).await,
            Command::Hold { level, .. } => hold(&client, *level, args).await,
            Command::Upgrade(_) => upgrade(&client, args).await,
        }
    })
}

async fn status(client: &Client, args: &Args) -> Result<(), Failure> {
    let StatusResponse { node_id, nodes, level, .. } = client.cluster_status().await?;
    let FeatureLevel { in_force, is_held } = level.unwrap_or_default();
    if args.json {
        let nodes = nodes.iter().map(|node| {
            json!({
                "node_id": node.node_id, "version": node.version,
                "program_level": node.program_level,
            })
        });
        let nodes: Vec<_> = nodes.collect();
        return output::json(
            &json!({ "node_id": node_id, "level": in_force, "is_held": is_held, "nodes": nodes }),
        );
    }
    let mut grid = Grid::new(&[
        ("node", Align::Right),
        ("version", Align::Left),
        ("program's level", Align::Right),
        ("", Align::Left),
    ]);
    for node in &nodes {
        let mark = if node.node_id == node_id { "this node" } else { "" };
        let (number, level) = (node.node_id.to_string(), node.program_level.to_string());
        grid.row([number, node.version.clone(), level, mark.to_owned()]);
    }
    grid.print()?;
    output::line("")?;
    let state = match nodes.iter().map(|node| node.program_level).min() {
        Some(common) if is_held && common > in_force => {
            format!("held; `vicinal cluster upgrade` raises it to {common}")
        }
        Some(_) | None if is_held => "held".to_owned(),
        Some(_) | None => "not held: it follows the program".to_owned(),
    };
    output::line(format_args!("feature level {in_force}, {state}"))
}

async fn hold(client: &Client, level: Option<u32>, args: &Args) -> Result<(), Failure> {
    let FeatureLevel { in_force, is_held } = client.hold_level(level).await?;
    if args.json {
        return output::json(&json!({ "level": in_force, "is_held": is_held }));
    }
    output::line(format_args!("feature level {in_force} is held until `vicinal cluster upgrade`"))
}

async fn upgrade(client: &Client, args: &Args) -> Result<(), Failure> {
    let UpgradeResponse { level, previous } = client.upgrade_cluster().await?;
    let FeatureLevel { in_force, is_held } = level.unwrap_or_default();
    if args.json {
        return output::json(
            &json!({ "level": in_force, "is_held": is_held, "previous": previous }),
        );
    }
    if previous == in_force {
        return output::line(format_args!("feature level {in_force} is the highest already"));
    }
    output::line(format_args!("feature level raised from {previous} to {in_force}"))
}
