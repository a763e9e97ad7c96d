//! `vicinal cluster invite`.

use super::flags::Args;
use serde_json::json;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(super) const EXAMPLES: &str = "\
Examples:
  vicinal cluster invite
  vicinal cluster invite --json

Save the output in a file, and start the new node with `vicinal serve --join ADDRESS --token-file
FILE`. A token lets one node in. The server needs a peer port (`--cluster-address`).";

pub(super) async fn run(args: &Args) -> Result<(), Failure> {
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
