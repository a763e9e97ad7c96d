//! `vicinal cluster secret` and `init`: founding a cluster.

use serde_json::json;
use std::path::PathBuf;
use std::time::Duration;
use vicinal_server::{InitOptions, Initialised};
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::millis;
use vicinal_terminal::output;

pub(super) const SECRET_EXAMPLES: &str = "\
Examples:
  vicinal cluster secret

Save the output in a file that only the nodes can read, and name it in `cluster.secret_file`.
Anybody who has the secret can join the cluster. The command needs no server.";

pub(super) const INIT_EXAMPLES: &str = "\
Examples:
  vicinal cluster init --secret-file secret --key-out admin.key
  vicinal cluster init --address a:7878,b:7878 --secret-file secret --key-out admin.key --wait 5min

All nodes in the `cluster.join` list must be running. It is safe to repeat: a cluster that exists
stays as it is.";

#[derive(Debug, clap::Args)]
pub(crate) struct InitArgs {
    /// The address of a node, or several separated by commas.
    #[arg(
        long,
        short = 'A',
        env = "VICINAL_ADDRESS",
        default_value = "127.0.0.1:7878",
        value_name = "HOST:PORT"
    )]
    address: String,

    /// The secret file that the nodes were started with.
    #[arg(long, env = "VICINAL_CLUSTER__SECRET_FILE", value_name = "FILE")]
    secret_file: PathBuf,

    /// The file for the first admin key. Only its owner can read it.
    #[arg(long, value_name = "FILE")]
    key_out: PathBuf,

    /// How long to wait for the nodes to come up.
    #[arg(long, default_value = "60s", value_name = "TIME", value_parser = millis)]
    wait: u32,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub(super) fn secret() -> Result<(), Failure> {
    output::line(vicinal_server::new_cluster_secret()?)
}

pub(super) fn init(args: &InitArgs) -> Result<(), Failure> {
    let options = InitOptions {
        addresses: args.address.split(',').map(|address| address.trim().to_owned()).collect(),
        secret_file: args.secret_file.clone(),
        key_file: args.key_out.clone(),
        wait: Duration::from_millis(args.wait.into()),
    };
    let Initialised { node, is_new, has_key } =
        block_on(async { Ok(vicinal_server::init_cluster(&options).await?) })?;
    let file = args.key_out.display();
    if args.json {
        let key_file = has_key.then(|| file.to_string());
        return output::json(&json!({ "node_id": node, "is_new": is_new, "key_file": key_file }));
    }
    output::line(match (is_new, has_key) {
        (true, _) => format!("the cluster is founded on node {node}; its admin key is in {file}"),
        (false, true) => format!("the cluster exists already; its admin key is in {file}"),
        (false, false) => "the cluster exists already, and has given out its first key".to_owned(),
    })
}
