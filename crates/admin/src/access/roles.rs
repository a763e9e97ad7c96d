//! `vicinal roles`.

use super::profile::{Listing, Named, warn};
use serde_json::json;
use std::io::IsTerminal as _;
use vicinal_client::{Client, proto};
use vicinal_terminal::connection::{Connection, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal roles grant analyst read --on words
  vicinal roles list";

const GRANT: &str = "\
Examples:
  vicinal roles grant analyst read --on 'shop/*'
  vicinal roles grant tenant write --on docs --rows 'tenant = {claim_tenant}'

The grant replaces one with the same right and scope, and so does its row rule. It holds from the
next request on.";

const WITH_HISTORY: &str = " with their history";

/// The commands of `vicinal roles`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Give a role a right. A new role is created.
    #[command(after_help = GRANT)]
    Grant {
        /// The role and its right.
        #[command(flatten)]
        args: GrantArgs,

        /// Only for rows that pass this filter. {claim_NAME} is a claim of the caller.
        #[arg(long, value_name = "FILTER")]
        rows: Option<String>,

        /// For all rows, even if the grant had a row rule until now. Do not ask.
        #[arg(long, conflicts_with = "rows")]
        all_rows: bool,

        /// For all rows, and in the feed of changes also for their replaced and deleted versions.
        #[arg(long, conflicts_with = "rows")]
        history: bool,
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

/// A role, a right and its scope.
#[derive(Debug, clap::Args)]
pub struct GrantArgs {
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

/// The rows that a grant is asked for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rows<'a> {
    Where(&'a str),
    All,
    /// All rows, which may be an oversight.
    Unsaid,
}

/// The versions of rows that a grant shows in the feed of changes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Versions {
    Live,
    All,
}

/// Runs the command.
pub fn run(command: &Command) -> Result<(), Failure> {
    block_on(async {
        match command {
            Command::Grant { args, rows, all_rows, history } => {
                let rows = match rows {
                    Some(rule) => Rows::Where(rule),
                    None if *all_rows => Rows::All,
                    None => Rows::Unsaid,
                };
                grant(args, rows, if *history { Versions::All } else { Versions::Live }).await?;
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

async fn grant(args: &GrantArgs, rows: Rows<'_>, versions: Versions) -> Result<(), Failure> {
    let client = args.connection.connect().await?;
    let is_asked =
        rows == Rows::Unsaid && std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
    if is_asked {
        confirm_all_rows(&client, args).await?;
    }
    let rule = if let Rows::Where(rule) = rows { Some(rule.to_owned()) } else { None };
    let new = proto::Grant { right: args.right.into(), scope: args.scope(), rows: rule };
    let request = proto::GrantRightRequest { role: args.role.clone(), grant: Some(new.clone()) };
    let had_history = has_history(&client, args).await?;
    let mut answer = match versions {
        Versions::All => client.grant_with_history(request).await?,
        Versions::Live => client.grant_reviewed(request).await?,
    };
    let mut granted = rows_words(&new);
    if versions == Versions::All || had_history {
        if has_history(&client, args).await? {
            granted.push_str(WITH_HISTORY);
        } else if versions == Versions::All {
            answer.warnings.push("the server is too old to know --history".to_owned());
        } else {
            answer
                .warnings
                .push("the role has lost the history; give --history to keep it".to_owned());
        }
    }
    let history = if had_history { WITH_HISTORY } else { "" };
    let before =
        answer.replaced.as_ref().map(|old| format!("; before: {}{history}", rows_words(old)));
    let (role, before) = (&args.role, before.unwrap_or_default());
    let words = args.words();
    output::note(format_args!("granted {words} to role `{role}`: {granted}{before}"));
    if rows == Rows::Unsaid && !is_asked && answer.replaced.is_some_and(|old| old.rows.is_some()) {
        answer.warnings.push(format!(
            "the row rule is gone, so role `{role}` now has all rows; grant it again with --rows, or give --all-rows if you mean that"
        ));
    }
    warn(&answer.warnings);
    Ok(())
}

async fn has_history(client: &Client, args: &GrantArgs) -> Result<bool, Failure> {
    let roles = client.roles().await?;
    Ok(roles
        .iter()
        .any(|role| role.name == args.role && role.history_scopes.contains(&args.scope())))
}

/// Asks at the terminal before a grant drops a row rule.
async fn confirm_all_rows(client: &Client, args: &GrantArgs) -> Result<(), Failure> {
    let roles = client.roles().await?.into_iter().filter(|role| role.name == args.role);
    let is_same = |old: &proto::Grant| old.right() == args.right && old.scope == args.scope();
    let old = roles.flat_map(|role| role.grants).find(is_same);
    let Some(rule) = old.and_then(|old| old.rows) else { return Ok(()) };
    let (role, words) = (&args.role, args.words());
    output::note(format_args!(
        "role `{role}` has {words} only for rows where {rule}. Open all rows to it? Type yes:"
    ));
    let mut answer = String::new();
    let read = std::io::stdin().read_line(&mut answer);
    read.map_err(|error| Failure::new(format!("cannot read the answer: {error}")))?;
    if answer.trim().eq_ignore_ascii_case("yes") {
        return Ok(());
    }
    Err(Failure::new("the row rule stays as it is; give --rows, or --all-rows"))
}

fn rows_words(grant: &proto::Grant) -> String {
    grant.rows.as_ref().map_or_else(|| "all rows".to_owned(), |rule| format!("rows where {rule}"))
}

pub(super) fn role_json(role: &proto::Role) -> serde_json::Value {
    let grant = |grant: &proto::Grant| json!({ "right": right_name(grant.right()), "scope": grant.scope, "rows": grant.rows });
    let grants: Vec<_> = role.grants.iter().map(grant).collect();
    let mut shown = json!({ "role": role.name, "is_built_in": role.is_built_in, "grants": grants });
    if !role.history_scopes.is_empty() {
        shown["history_scopes"] = json!(role.history_scopes);
    }
    shown
}

pub(super) fn print_roles(roles: &[proto::Role]) -> Result<(), Failure> {
    let mut grid = Grid::new(&["role", "right", "on", "rows"].map(|name| (name, Align::Left)));
    for role in roles {
        if role.grants.is_empty() {
            grid.row([role.name.clone(), "none".to_owned()]);
        }
        for grant in &role.grants {
            let has_history = role.history_scopes.contains(&grant.scope);
            let all = if has_history { "all, with history" } else { "all" };
            let rows = grant.rows.clone().unwrap_or_else(|| all.to_owned());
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
        format!("{}/{}", self.connection.database(), self.on)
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
