//! `vicinal cluster secret`, `init` and `invite`: the ways into a cluster.

use super::flags::Args;
use crate::failure::Failure;
use crate::output;
use serde_json::json;

pub(super) const INVITE_EXAMPLES: &str = "\
Examples:
  vicinal cluster invite
  vicinal cluster invite --json

Save the output in a file, and start the new node with `vicinal serve --join ADDRESS --token-file
FILE`. A token lets one node in. The server needs a peer port (`--cluster-address`).";

pub(super) async fn invite(args: &Args) -> Result<(), Failure> {
    let invited = args.connection.connect().await?.invite().await?;
    if args.json {
        return output::json(
            &json!({ "token": invited.token, "valid_s": invited.valid_s, "join": invited.join }),
        );
    }
    output::line(&invited.token)?;
    output::note(format_args!(
        "the token lets one node in within {} minutes: vicinal serve --join {} --token-file FILE",
        invited.valid_s / 60,
        invited.join.join(","),
    ));
    Ok(())
}
