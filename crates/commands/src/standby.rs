//! `vicinal standby`.

mod shown;

pub(crate) use shown::{role_json, summary};

use crate::confirmation::{confirmed, is_attended};
use crate::sync::{SwitchArgs, Switched, switch_over};
use serde_json::json;
use vicinal_client::Client;
use vicinal_client::proto::{DemoteRequest, PromoteRequest, StandbyRole};
use vicinal_terminal::connection::{Connection, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// With a lag below this, the primary is probably alive.
const FRESH_US: u64 = 5_000_000;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal standby status -A standby:7878
  vicinal standby promote -A standby:7878          the primary is lost
  vicinal standby demote -A primary:7878           it is back, and is to follow
  vicinal standby switch-over -A standby:7878 --from vicinal://primary:7878

`vicinal sync --standby` makes a server a standby.";

/// The commands of `vicinal standby`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Show whether a server is a standby, which primary it follows, and its replication lag.
    #[command(after_help = EXAMPLES)]
    Status(Flags),

    /// Fail over: make a standby accept writes after its primary is lost. It refuses `vicinal sync` from then on.
    #[command(after_help = EXAMPLES)]
    Promote {
        /// Promote even if some collections are not completely copied, or a switch-over may already have promoted the other site.
        #[arg(long)]
        force: bool,
        /// Do not ask for confirmation.
        #[arg(long, short = 'y')]
        yes: bool,
        /// The server and the form of the output.
        #[command(flatten)]
        flags: Flags,
    },

    /// Make a server read-only, so that it can become a standby. Before a sync replaces rows that only this server has, it saves them in a clone.
    #[command(after_help = EXAMPLES)]
    Demote {
        /// Do not ask for confirmation.
        #[arg(long, short = 'y')]
        yes: bool,
        /// The server and the form of the output.
        #[command(flatten)]
        flags: Flags,
    },

    /// Demote the primary, copy its last writes, and promote the standby at --address. No write is lost.
    #[command(after_help = EXAMPLES)]
    SwitchOver {
        /// The standby and the form of the output.
        #[command(flatten)]
        flags: Flags,
        /// The primary.
        #[command(flatten)]
        switch: SwitchArgs,
    },
}

/// The flags that all commands of `vicinal standby` share.
#[derive(Debug, clap::Args)]
#[command(mut_arg("database", |of| of.help("Act on the standby role of this database only [default: the role of the whole server]").env(None)))]
pub struct Flags {
    /// Print JSON.
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    connection: Connection,
}

impl Flags {
    /// Names what a command acts on: a server, or with --database only that database of it.
    fn scope_on(&self, server: impl std::fmt::Display) -> String {
        match &self.connection.database {
            Some(database) => format!("database `{database}` of {server}"),
            None => server.to_string(),
        }
    }
}

/// Runs the command.
pub fn run(command: &Command) -> Result<(), Failure> {
    block_on(async {
        match command {
            Command::Status(flags) => status(flags).await,
            Command::Promote { force, yes, flags } => {
                let mut asked = PromoteRequest::default();
                asked.force = *force;
                promote(asked, flags, !yes && is_attended()).await
            }
            Command::Demote { yes, flags } => demote(flags, !yes && is_attended()).await,
            Command::SwitchOver { flags, switch } => {
                print_switched(&switch_over(switch, &flags.connection).await?, flags)
            }
        }
    })
}

/// The role that counts for a database, or with the empty name that of all.
pub(crate) async fn role_of(
    client: &Client,
    database: &str,
) -> Result<Option<StandbyRole>, Failure> {
    let roles = client.standby().await?.roles.into_iter();
    let covering = roles.filter(|role| role.database.is_empty() || role.database == database);
    Ok(covering.max_by_key(|role| role.database.len()))
}

async fn status(flags: &Flags) -> Result<(), Failure> {
    let client = flags.connection.connect().await?;
    let roles = match &flags.connection.database {
        Some(database) => Vec::from_iter(role_of(&client, database).await?),
        None => client.standby().await?.roles,
    };
    if flags.json {
        return output::json(&json!({ "roles": Vec::from_iter(roles.iter().map(role_json)) }));
    }
    if roles.is_empty() {
        return output::line(match &flags.connection.database {
            Some(database) => format!("Database `{database}` is no standby, and takes writes."),
            None => "This server is no standby, and takes writes.".to_owned(),
        });
    }
    roles.iter().try_for_each(shown::print)
}

async fn promote(mut asked: PromoteRequest, flags: &Flags, asks: bool) -> Result<(), Failure> {
    let client = flags.connection.connect().await?;
    asked.database = flags.connection.database.clone().unwrap_or_default();
    let before = role_of(&client, &asked.database).await?.filter(|role| role.promoted_us == 0);
    if let Some(role) =
        before.as_ref().filter(|role| asks && (asked.force || role.partial.is_empty()))
    {
        shown::losses(role).into_iter().for_each(output::note);
        if role.is_whole && role.lag_us < FRESH_US {
            output::note(
                "the primary has just answered; `vicinal standby switch-over` would lose nothing",
            );
        }
        if !confirmed(&format!("promote {}", flags.scope_on(client.address())), "promote")? {
            return Err(Failure::new("nothing was promoted"));
        }
    }
    let answer = client.promote(asked).await?;
    let role = answer.role.unwrap_or_default();
    let mut warnings = shown::losses(&role);
    warnings.extend(
        answer
            .warnings
            .iter()
            .map(|doubt| format!("a last write of the sync may still arrive: {doubt}")),
    );
    if flags.json {
        return output::json(&json!({ "role": role_json(&role), "warnings": warnings }));
    }
    let already = if before.is_none() { "already " } else { "" };
    output::line(format_args!(
        "{already}promoted at {}: {} now accepts writes from clients, and refuses those of `vicinal sync`",
        shown::time(role.promoted_us),
        flags.scope_on("this server")
    ))?;
    warnings.into_iter().for_each(output::note);
    output::note("keep clients from the other site, and demote it as soon as it answers");
    Ok(())
}

async fn demote(flags: &Flags, asks: bool) -> Result<(), Failure> {
    let client = flags.connection.connect().await?;
    let scope = flags.scope_on(client.address());
    if asks && !confirmed(&format!("make {scope} refuse all writes"), "demote")? {
        return Err(Failure::new("nothing was demoted"));
    }
    let mut asked = DemoteRequest::default();
    asked.database = flags.connection.database.clone().unwrap_or_default();
    let answer = client.demote(asked).await?;
    let role = answer.role.unwrap_or_default();
    let warnings =
        answer.warnings.iter().map(|doubt| format!("a last write may still arrive: {doubt}"));
    if flags.json {
        return output::json(
            &json!({ "role": role_json(&role), "warnings": Vec::from_iter(warnings) }),
        );
    }
    if role.source_id.is_empty() {
        output::line(format_args!("demoted: {} refuses writes", flags.scope_on("this server")))?;
        let back = if role.successor_id.is_empty() {
            "; until then, a promotion takes this back"
        } else {
            ""
        };
        output::note(format_args!(
            "start `vicinal sync --standby` with this server as --address{back}"
        ));
    } else {
        output::line(format_args!("it already is a standby of {}", role.source))?;
    }
    warnings.for_each(output::note);
    Ok(())
}

fn print_switched(switched: &Switched, flags: &Flags) -> Result<(), Failure> {
    let Switched { role, paused } = switched;
    let paused_s = paused.map(|time| time.as_secs_f64());
    let warnings = shown::differences(role);
    if flags.json {
        return output::json(
            &json!({ "role": role_json(role), "paused_s": paused_s, "warnings": warnings }),
        );
    }
    let address = &flags.connection.address;
    let scope = flags.scope_on(address);
    output::line(match paused_s {
        Some(seconds) => format!(
            "switched in {seconds:.1} s: {scope} has all writes of the primary, and takes new ones"
        ),
        None => format!("{scope} was already promoted at {}", shown::time(role.promoted_us)),
    })?;
    warnings.into_iter().for_each(output::note);
    output::note(format_args!(
        "{} refuses writes; point the clients at {address}, and run `vicinal sync --standby{}` the other way round",
        flags.scope_on(&role.source),
        if role.has_access { " --access" } else { "" }
    ));
    Ok(())
}
