//! `vicinal cluster fork`.

use serde_json::json;
use std::path::PathBuf;
use vicinal_storage::FileDisk;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(super) const EXAMPLES: &str = "\
Examples:
  vicinal cluster fork --name test --data-dir copy1 --data-dir copy2 --data-dir copy3
  vicinal cluster fork --name test --data-dir data     on each machine, with the same name

Run this on stopped copies, before their first start. Then start them with --join and their own new
addresses. They keep all rows, users and keys, and never talk to their originals again.";

#[derive(Debug, clap::Args)]
pub(crate) struct ForkArgs {
    /// The copy of a node's data directory. Repeat it for others on this machine.
    #[arg(long, value_name = "DIR", required = true)]
    data_dir: Vec<PathBuf>,

    /// Any name that no other fork of this cluster has. The new cluster's id follows from it.
    #[arg(long, value_name = "NAME")]
    name: String,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: &ForkArgs) -> Result<(), Failure> {
    let mut nodes = Vec::new();
    for directory in &args.data_dir {
        let identity = vicinal_server::fork(&FileDisk, directory, &args.name)?;
        let cluster: String =
            identity.cluster_id.iter().map(|byte| format!("{byte:02x}")).collect();
        let (directory, node) = (directory.display().to_string(), identity.node_id.0);
        if !args.json {
            output::line(format_args!("{directory} is now node {node} of cluster {cluster}"))?;
        }
        nodes.push(json!({ "data_dir": directory, "node_id": node, "cluster_id": cluster }));
    }
    if args.json { output::json(&json!({ "nodes": nodes })) } else { Ok(()) }
}
