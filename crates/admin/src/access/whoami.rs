//! `vicinal whoami`.

pub use super::profile::Listing as Args;

use super::profile::{claims_json, claims_text};
use super::roles::{print_roles, role_json};
use serde_json::json;
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal whoami --key-file acme.key
  vicinal whoami --user ada --ca ca.pem --json";

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let me = block_on(async { Ok(args.connection.connect().await?.who_am_i().await?) })?;
    if args.json {
        let roles: Vec<_> = me.roles.iter().map(role_json).collect();
        let claims = claims_json(&me.claims);
        return output::json(&json!({ "caller": me.caller, "roles": roles, "claims": claims }));
    }
    output::line(format!("{} {}", me.caller, claims_text(&me.claims)).trim_end())?;
    print_roles(&me.roles)
}
