//! `vicinal keys`.

use super::key_file::KeyFile;
use super::profile::{Listing, Named, ProfileArgs, claims_json, claims_text, warn};
use serde_json::json;
use std::path::PathBuf;
use vicinal_client::proto;
use vicinal_filter::print_timestamp;
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal keys create root --role admin
  vicinal keys list";

const CREATE: &str = "\
Examples:
  vicinal keys create root --role admin --out root.key
  vicinal keys create acme --role tenant --claim tenant=acme --requests-per-s 200 --expires-in 90d

The key goes to standard output or to --out, and is not shown again. The first user or key must be
an admin. From then on every request needs credentials.";

const UPDATE: &str = "\
Examples:
  vicinal keys update acme --cpu-share 0.25
  vicinal keys update acme --requests-per-s 0 --expires-in 0      removes both

A list of roles or claims that you give replaces the old one. Everything else stays.";

const ROTATE: &str = "\
Examples:
  vicinal keys rotate acme --overlap 7d --out acme.key
  vicinal keys rotate acme --overlap 0       the old key has leaked";

/// The commands of `vicinal keys`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Make a key and print it.
    #[command(after_help = CREATE)]
    Create {
        /// The key.
        #[command(flatten)]
        args: KeyArgs,

        /// Where its secret goes.
        #[command(flatten)]
        printing: Printing,
    },

    /// Change a key's roles, claims, limits or expiry.
    #[command(after_help = UPDATE)]
    Update(KeyArgs),

    /// Give a key a new secret and print it.
    #[command(after_help = ROTATE)]
    Rotate {
        /// The key's name.
        #[command(flatten)]
        named: Named,

        /// How long the old secret stays valid.
        #[arg(long, value_name = "TIME", default_value = "1h", value_parser = seconds)]
        overlap: u64,

        /// Where its secret goes.
        #[command(flatten)]
        printing: Printing,
    },

    /// Remove a key. It stops working at once.
    #[command(after_help = "Examples:\n  vicinal keys drop acme")]
    Drop(Named),

    /// List the keys, without their secrets.
    #[command(after_help = "Examples:\n  vicinal keys list --json")]
    List(Listing),
}

/// The name of a key, and what it may do.
#[derive(Debug, clap::Args)]
pub struct KeyArgs {
    #[command(flatten)]
    named: Named,

    #[command(flatten)]
    profile: ProfileArgs,

    /// How long the key is valid from now, such as `12h` or `90d`. 0: for ever.
    #[arg(long, value_name = "TIME", value_parser = seconds)]
    expires_in: Option<u64>,

    /// Limit its requests a second. 0: no limit.
    #[arg(long, value_name = "N")]
    requests_per_s: Option<f64>,

    /// Limit the bytes of its requests a second. 0: no limit.
    #[arg(long, value_name = "N")]
    bytes_per_s: Option<f64>,

    /// Limit its share of the search threads' time, up to 1. 0: no limit.
    #[arg(long, value_name = "SHARE")]
    cpu_share: Option<f64>,
}

/// Where a new secret goes.
#[derive(Debug, clap::Args)]
pub struct Printing {
    /// Write the key to this file, which only its owner can read. An old file is replaced only on success.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(command: &Command) -> Result<(), Failure> {
    match command {
        Command::Create { args, printing } => printing.deliver(&args.named, create(args)),
        Command::Update(args) => block_on(update(args)),
        Command::Rotate { named, overlap, printing } => printing.deliver(named, async {
            let request = proto::RotateKeyRequest { name: named.name.clone(), overlap_s: *overlap };
            let secret = named.connection.connect().await?.rotate_key(request).await?;
            if *overlap > 0 {
                output::note(format_args!("the old key works for up to {overlap} more seconds"));
            }
            Ok(secret)
        }),
        Command::Drop(Named { name, connection }) => block_on(async {
            connection.connect().await?.drop_key(name).await?;
            output::note(format_args!("dropped key `{name}`"));
            Ok(())
        }),
        Command::List(args) => block_on(list(args)),
    }
}

impl KeyArgs {
    fn limits(&self) -> Option<proto::KeyLimits> {
        let Self { requests_per_s, bytes_per_s, cpu_share, .. } = *self;
        Some(proto::KeyLimits { requests_per_s, bytes_per_s, cpu_share })
    }
}

impl Printing {
    /// Makes a key, and prints it or writes it to its file.
    fn deliver(
        &self,
        named: &Named,
        make: impl Future<Output = Result<String, Failure>>,
    ) -> Result<(), Failure> {
        let file = self.out.as_deref().map(KeyFile::prepare).transpose()?;
        let secret = block_on(make)?;
        let Some(file) = file else { return self.print(named, &secret) };
        let path = file.path().display().to_string();
        file.write(&secret)?;
        if self.json {
            return output::json(&json!({ "key": named.name, "file": path }));
        }
        output::note(format_args!("key `{}` is in {path}; use it with --key-file", named.name));
        Ok(())
    }

    fn print(&self, named: &Named, secret: &str) -> Result<(), Failure> {
        if self.json {
            return output::json(&json!({ "key": named.name, "secret": secret }));
        }
        output::note(format_args!(
            "key `{}` is shown only now; use it with --key-file or VICINAL_KEY",
            named.name
        ));
        output::line(secret)
    }
}

async fn create(args: &KeyArgs) -> Result<String, Failure> {
    let request = proto::CreateKeyRequest {
        name: args.named.name.clone(),
        roles: args.profile.first_roles()?,
        claims: args.profile.claims()?.unwrap_or_default().values,
        limits: args.limits(),
        lifetime_s: args.expires_in.unwrap_or(0),
    };
    let answer = args.named.connection.connect().await?.create_key_reviewed(request).await?;
    warn(&answer.warnings);
    Ok(answer.secret)
}

async fn update(args: &KeyArgs) -> Result<(), Failure> {
    let request = proto::UpdateKeyRequest {
        name: args.named.name.clone(),
        roles: args.profile.roles(),
        claims: args.profile.claims()?,
        limits: args.limits(),
        lifetime_s: args.expires_in,
    };
    let answer = args.named.connection.connect().await?.update_key_reviewed(request).await?;
    output::note(format_args!("updated key `{}`", args.named.name));
    warn(&answer.warnings);
    Ok(())
}

async fn list(args: &Listing) -> Result<(), Failure> {
    let keys = args.connection.connect().await?.keys().await?;
    if args.json {
        return keys.iter().try_for_each(|key| {
            output::json(&json!({
                "key": key.name,
                "id": key.id,
                "roles": key.roles,
                "claims": claims_json(&key.claims),
                "limits": limits(key).collect::<serde_json::Value>(),
                "created_us": key.created_us,
                "expires_us": key.expires_us,
                "previous_expires_us": key.previous_expires_us,
            }))
        });
    }
    if keys.is_empty() {
        output::note("no keys yet: `vicinal keys create` makes one");
        return Ok(());
    }
    let columns = ["key", "id", "roles", "claims", "limits", "expires"];
    let mut grid = Grid::new(&columns.map(|name| (name, Align::Left)));
    for key in keys {
        let limits: Vec<_> = limits(&key).map(|(name, rate)| format!("{name}={rate}")).collect();
        let second = key.expires_us.and_then(|end| i64::try_from(end / 1_000_000 * 1_000_000).ok());
        let expires = second.and_then(print_timestamp).unwrap_or_else(|| "never".to_owned());
        let (roles, claims) = (key.roles.join(" "), claims_text(&key.claims));
        grid.row([key.name, key.id, roles, claims, limits.join(" "), expires]);
    }
    grid.print()
}

fn limits(key: &proto::Key) -> impl Iterator<Item = (&'static str, f64)> {
    let proto::KeyLimits { requests_per_s, bytes_per_s, cpu_share } =
        key.limits.unwrap_or_default();
    let all = [
        ("requests_per_s", requests_per_s),
        ("bytes_per_s", bytes_per_s),
        ("cpu_share", cpu_share),
    ];
    all.into_iter().filter_map(|(name, rate)| Some((name, rate?)))
}

fn seconds(text: &str) -> Result<u64, &'static str> {
    const WRONG: &str = "write a whole number of s, min, h or d, such as 90d, or 0";
    let number = text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    let factor = match text[number.len()..].to_ascii_lowercase().as_str() {
        "" if number == "0" => 0,
        "s" => 1,
        "min" => 60,
        "h" | "hour" | "hours" => 3_600,
        "d" | "day" | "days" => 86_400,
        _ => return Err(WRONG),
    };
    number.trim().parse().ok().and_then(|number: u64| number.checked_mul(factor)).ok_or(WRONG)
}
