//! `vicinal roles`.

use super::profile::{Listing, Named};
use crate::connection::{Connection, block_on};
use crate::failure::Failure;
use crate::output::{self, Align, Grid};
use serde_json::json;
use vicinal_client::proto;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal roles grant analyst read --on words
  vicinal roles list";

const GRANT: &str = "\
Examples:
  vicinal roles grant analyst read --on 'shop/*'
  vicinal roles grant tenant write --on docs --rows 'tenant = {claim_tenant}'

The grant replaces one with the same right and scope. It holds from the next request on.";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Give a role a right. A new role is created.
    #[command(after_help = GRANT)]
    Grant {
        #[command(flatten)]
        args: GrantArgs,

        /// Only for rows that pass this filter. {claim_NAME} is a claim of the caller.
        #[arg(long, value_name = "FILTER")]
        rows: Option<String>,
    },

    /// Take a grant from a role.
    #[command(after_help = "Examples:\n  vicinal roles revoke tenant write --on docs")]
    Revoke(GrantArgs),

    /// Remove a role that no user or key has.
    #[command(after_help = "Examples:\n  vicinal roles drop tenant")]
    Drop(Named),

    /// List the roles with their grants.
    #[command(after_help = "Examples:\n  vicinal roles list --json")]
    List(Listing),
}

#[derive(Debug, clap::Args)]
pub(crate) struct GrantArgs {
    /// The role's name.
    role: String,

    /// read, write, manage or admin. Each includes those before it.
    #[arg(value_parser = right)]
    right: proto::Right,

    /// A collection, DATABASE/COLLECTION, 'DATABASE/*', or '*' for everything.
    #[arg(long, value_name = "SCOPE")]
    on: String,

    #[command(flatten)]
    connection: Connection,
}

pub(crate) fn run(command: &Command) -> Result<(), Failure> {
    block_on(async {
        match command {
            Command::Grant { args, rows } => {
                let grant = proto::Grant {
                    right: args.right.into(),
                    scope: args.scope(),
                    rows: rows.clone(),
                };
                let request =
                    proto::GrantRightRequest { role: args.role.clone(), grant: Some(grant) };
                args.connection.connect().await?.grant(request).await?;
                output::note(format_args!("granted {} to role `{}`", args.words(), args.role));
            }
            Command::Revoke(args) => {
                let (role, right) = (args.role.clone(), args.right.into());
                let request = proto::RevokeRightRequest { role, right, scope: args.scope() };
                args.connection.connect().await?.revoke(request).await?;
                output::note(format_args!("revoked {} from role `{}`", args.words(), args.role));
            }
            Command::Drop(Named { name, connection }) => {
                connection.connect().await?.drop_role(name).await?;
                output::note(format_args!("dropped role `{name}`"));
            }
            Command::List(args) => {
                let roles = args.connection.connect().await?.roles().await?;
                if !args.json {
                    return print_roles(&roles);
                }
                roles.iter().try_for_each(|role| output::json(&role_json(role)))?;
            }
        }
        Ok(())
    })
}

pub(super) fn role_json(role: &proto::Role) -> serde_json::Value {
    let grant = |grant: &proto::Grant| json!({ "right": right_name(grant.right()), "scope": grant.scope, "rows": grant.rows });
    let grants: Vec<_> = role.grants.iter().map(grant).collect();
    json!({ "role": role.name, "is_built_in": role.is_built_in, "grants": grants })
}

pub(super) fn print_roles(roles: &[proto::Role]) -> Result<(), Failure> {
    let mut grid = Grid::new(&["role", "right", "on", "rows"].map(|name| (name, Align::Left)));
    for role in roles {
        if role.grants.is_empty() {
            grid.row([role.name.clone(), "none".to_owned()]);
        }
        for grant in &role.grants {
            let rows = grant.rows.clone().unwrap_or_else(|| "all".to_owned());
            grid.row([role.name.clone(), right_name(grant.right()), grant.scope.clone(), rows]);
        }
    }
    grid.print()
}

impl GrantArgs {
    fn scope(&self) -> String {
        if self.on == "*" || self.on.contains('/') {
            return self.on.clone();
        }
        format!("{}/{}", self.connection.database, self.on)
    }

    fn words(&self) -> String {
        format!("{} on `{}`", right_name(self.right), self.scope())
    }
}

fn right(text: &str) -> Result<proto::Right, &'static str> {
    let right = proto::Right::from_str_name(&format!("RIGHT_{}", text.to_uppercase()));
    right
        .filter(|right| *right != proto::Right::Unspecified)
        .ok_or("it is read, write, manage or admin")
}

fn right_name(right: proto::Right) -> String {
    right.as_str_name().trim_start_matches("RIGHT_").to_lowercase()
}
