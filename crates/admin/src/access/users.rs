//! `vicinal users`.

use super::profile::{Listing, Named, ProfileArgs, claims_json, claims_text, name_list, warn};
use super::reset;
use serde_json::json;
use std::path::PathBuf;
use vicinal_client::proto;
use vicinal_terminal::connection::{Connection, block_on};
use vicinal_terminal::credentials::new_password;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal users create ada --role admin
  vicinal users list";

const CREATE: &str = "\
Examples:
  vicinal users create ada --role admin                 asks for a password
  vicinal users create bob --role tenant --claim tenant=acme --new-password-file bob.txt
  vicinal users create loader --role writer --certificate-name loader.example.com

The first user or key must be an admin. From then on every request needs credentials.";

const UPDATE: &str = "\
Examples:
  vicinal users update bob --role reader,tenant
  vicinal users update bob --new-password
  vicinal users update bob --claim ''          removes all claims

A list that you give replaces the old one. Everything else stays.";

/// The commands of `vicinal users`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Add a user who signs in with a password or a client certificate.
    #[command(after_help = CREATE)]
    Create(UserArgs),

    /// Change a user's roles, claims, password or certificate names.
    #[command(after_help = UPDATE)]
    Update(UserArgs),

    /// Change your own password.
    #[command(after_help = "Examples:\n  vicinal users password --user bob")]
    Password(PasswordArgs),

    /// Remove a user.
    #[command(after_help = "Examples:\n  vicinal users drop bob")]
    Drop(Named),

    /// List the users.
    #[command(after_help = "Examples:\n  vicinal users list --json")]
    List(Listing),

    /// End the console sessions of all users and keys. Passwords and keys stay valid.
    #[command(after_help = "Examples:\n  vicinal users end-sessions")]
    EndSessions(Connection),

    /// Get back into a stopped server whose admin credentials are lost.
    #[command(after_help = reset::EXAMPLES)]
    Reset(reset::Args),
}

/// The name of a user, their roles and how they sign in.
#[derive(Debug, clap::Args)]
pub struct UserArgs {
    #[command(flatten)]
    named: Named,

    #[command(flatten)]
    profile: ProfileArgs,

    /// A subject alternative name of the user's client certificates. Repeat it for more.
    #[arg(long = "certificate-name", value_name = "NAME")]
    certificate_names: Option<Vec<String>>,

    /// Ask for a password. A new user without a certificate name is asked anyway.
    #[arg(long, group = "secret")]
    new_password: bool,

    /// Read the password from a file, or from standard input for `-`.
    #[arg(long, value_name = "FILE", group = "secret")]
    new_password_file: Option<PathBuf>,

    /// Let the user sign in by certificate only.
    #[arg(long, group = "secret")]
    no_password: bool,
}

/// The arguments of `vicinal users password`.
#[derive(Debug, clap::Args)]
pub struct PasswordArgs {
    #[command(flatten)]
    connection: Connection,

    /// Read the new password from a file, or from standard input for `-`.
    #[arg(long, value_name = "FILE")]
    new_password_file: Option<PathBuf>,
}

/// Runs the command.
pub fn run(command: &Command) -> Result<(), Failure> {
    match command {
        Command::Create(args) => block_on(create(args)),
        Command::Update(args) => block_on(update(args)),
        Command::EndSessions(connection) => block_on(async {
            connection.connect().await?.end_sessions().await?;
            output::note(
                "ended the sessions of all users and keys; one with a JWT ends with its token",
            );
            Ok(())
        }),
        Command::Password(args) => block_on(async {
            let client = args.connection.connect().await?;
            client.change_password(&new_password(args.new_password_file.as_deref())?).await?;
            output::note("changed the password");
            Ok(())
        }),
        Command::Drop(Named { name, connection }) => block_on(async {
            connection.connect().await?.drop_user(name).await?;
            output::note(format_args!("dropped user `{name}`"));
            Ok(())
        }),
        Command::List(args) => block_on(list(args)),
        Command::Reset(args) => reset::run(args),
    }
}

impl UserArgs {
    fn password(&self) -> Result<Option<String>, Failure> {
        let file = self.new_password_file.as_deref();
        (self.new_password || file.is_some()).then(|| new_password(file)).transpose()
    }
}

async fn create(args: &UserArgs) -> Result<(), Failure> {
    let Named { name, connection } = &args.named;
    let client = connection.connect().await?;
    let mut request = proto::CreateUserRequest {
        name: name.clone(),
        roles: args.profile.first_roles()?,
        claims: args.profile.claims()?.unwrap_or_default().values,
        certificate_names: name_list(args.certificate_names.as_deref().unwrap_or_default()).values,
        password: args.password()?,
    };
    if request.password.is_none() && request.certificate_names.is_empty() && !args.no_password {
        request.password = Some(new_password(None)?);
    }
    let answer = client.create_user_reviewed(request).await?;
    output::note(format_args!("created user `{name}`"));
    warn(&answer.warnings);
    Ok(())
}

async fn update(args: &UserArgs) -> Result<(), Failure> {
    let Named { name, connection } = &args.named;
    let client = connection.connect().await?;
    let request = proto::UpdateUserRequest {
        name: name.clone(),
        roles: args.profile.roles(),
        claims: args.profile.claims()?,
        certificate_names: args.certificate_names.as_deref().map(name_list),
        password: args.password()?.or(args.no_password.then(String::new)),
    };
    let answer = client.update_user_reviewed(request).await?;
    output::note(format_args!("updated user `{name}`"));
    warn(&answer.warnings);
    Ok(())
}

async fn list(args: &Listing) -> Result<(), Failure> {
    let users = args.connection.connect().await?.users().await?;
    if args.json {
        return users.iter().try_for_each(|user| {
            output::json(&json!({
                "user": user.name,
                "roles": user.roles,
                "claims": claims_json(&user.claims),
                "has_password": user.has_password,
                "certificate_names": user.certificate_names,
            }))
        });
    }
    if users.is_empty() {
        output::note("no users yet: `vicinal users create` makes one");
        return Ok(());
    }
    let columns = ["user", "roles", "claims", "password", "certificate names"];
    let mut grid = Grid::new(&columns.map(|name| (name, Align::Left)));
    for user in users {
        let has_password = if user.has_password { "yes" } else { "no" }.to_owned();
        let (roles, claims) = (user.roles.join(" "), claims_text(&user.claims));
        grid.row([user.name, roles, claims, has_password, user.certificate_names.join(" ")]);
    }
    grid.print()
}
