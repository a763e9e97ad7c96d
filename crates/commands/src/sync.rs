//! `vicinal sync`: keeps a standby in step with a primary, as an ordinary client of both.
//!
//! Each collection has a task that follows its feed, and that ends at any failure. A survey of both
//! catalogues starts it again from its cursor. So a kill, a rename and an outage take one path.
//!
//! A table of Postgres is followed by `vicinal-import`, with the same state and metrics.

mod beside;
mod comparison;
mod declaration;
mod erasing;
mod follower;
mod keeping;
mod metrics;
mod owning;
mod role;
mod sight;
mod site;
mod state;
mod survey;
mod switching;
mod table;

pub(crate) use switching::{SwitchArgs, Switched, switch_over};

use crate::changes::until_signal;
use site::{Site, Sites};
use state::State;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use survey::Options;
use vicinal_import::follow::{Aim, Job, TableArgs};
use vicinal_terminal::connection::{Connection, block_on};
use vicinal_terminal::credentials::SourceCredentials;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// The time between two surveys, between two saves of the state, and that a page waits for changes.
const TICK: Duration = Duration::from_secs(1);

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal sync --from postgres://app@db/shop --table docs -c docs
  vicinal sync --from postgres://app@db/shop --table docs -c docs --text body --embed mini
  vicinal sync --from postgres://app@db/shop --table docs -c docs --where 'NOT is_draft' --only title,body --text body
  vicinal sync --from postgres://app@db/shop --table docs -c docs --remove
  vicinal sync --from vicinal://primary:7878 -A standby:7878 --standby
  vicinal sync --from vicinal://a:7878,b:7878,c:7878 --standby --access --http 127.0.0.1:7881
  vicinal sync --from vicinal://primary:7878 -A standby:7878 --check";

/// The arguments of `vicinal sync`.
#[derive(Debug, clap::Args)]
#[command(mut_arg("database", |of| of.help("Only this database of a primary [default: all], or that of --collection").env(None)))]
pub struct Args {
    /// postgres://USER@HOST/DATABASE, or a primary as vicinal://HOST:PORT,…. With vicinals:// it uses
    /// TLS. --address gets the rows.
    #[arg(long, value_name = "URL")]
    from: String,

    #[command(flatten)]
    table: TableArgs,

    /// A file for the sync's position and its list of copied collections. A Postgres sync normally stores its position with the collection instead [default for a table: COLLECTION.sync.json, if it exists].
    #[arg(long, value_name = "FILE", required_unless_present_any = ["check", "table", "standby"])]
    state: Option<PathBuf>,

    /// Give the server at --address the role of a standby: it keeps the cursors, and refuses the writes of others.
    #[arg(long, conflicts_with = "table")]
    standby: bool,

    /// Also replace the standby's users, keys and roles by the primary's. Both keys must be an admin's.
    /// The standby remembers this until --access=false.
    #[arg(long, requires = "standby", conflicts_with = "database", value_name = "BOOL")]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    access: Option<bool>,

    /// End when the copy has caught up, or at the first failure.
    #[arg(long)]
    once: bool,

    /// Only compare all rows, declarations and aliases. It fails if they differ.
    #[arg(long, conflicts_with_all = ["repair", "overwrite", "snapshot", "http"])]
    check: bool,

    /// Compare all rows, mend those that differ, and end like --once.
    #[arg(long, conflicts_with = "snapshot")]
    repair: bool,

    /// Overwrite collections of the destination that already have rows. The rows that are replaced are saved in a clone.
    #[arg(long)]
    overwrite: bool,

    /// Drop the slot and the publication in Postgres, and end. The collection stays.
    #[arg(long, conflicts_with_all = ["check", "repair", "once", "overwrite", "http"])]
    remove: bool,

    /// The standby was restored from the snapshot with this id: go on from there.
    #[arg(long, value_name = "ID", conflicts_with = "table")]
    snapshot: Option<String>,

    /// The store of that snapshot. Default: the standby's `snapshots.store`.
    #[arg(long, value_name = "URL", requires = "snapshot")]
    store: Option<String>,

    /// Serve the lag for Prometheus at this address, under /metrics.
    #[arg(long, value_name = "IP:PORT")]
    http: Option<SocketAddr>,

    #[command(flatten)]
    connection: Connection,

    #[command(flatten)]
    source: SourceCredentials,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let mut connection = args.connection.clone();
    // A standby must not heed this variable, and a table's collection must.
    connection.database = connection.database.or_else(|| std::env::var("VICINAL_DATABASE").ok());
    if let Some(mut job) = Job::new(&args.from, &args.source, &args.table, &connection)? {
        let aims = [
            (args.check, Aim::Check),
            (args.remove, Aim::Remove),
            (args.repair, Aim::Repair),
            (args.once, Aim::Once),
        ];
        (job.aim, job.overwrites) =
            (aims.iter().find(|of| of.0).map_or(Aim::Follow, |of| of.1), args.overwrite);
        let name = args.table.collection.as_deref().unwrap_or_default();
        let path = args.state.clone().unwrap_or_else(|| format!("{name}.sync.json").into());
        let file = table::StateFile { is_used: args.state.is_some() || path.exists(), path };
        return table::run(job, file, format!("{}/{name}", connection.database()), args.http);
    } else if args.remove || args.table.table.is_some() {
        return Err(Failure::new("--table and --remove need --from postgres://USER@HOST/DATABASE"));
    }
    let reach = Reach {
        primary: addresses(&args.from)?,
        connection: &args.connection,
        source: &args.source,
        waits: !args.ends(),
    };
    if args.check {
        return block_on(async {
            comparison::check(&reach.connect().await?, args.access == Some(true)).await
        });
    }
    let state = Arc::new(args.state.as_deref().map(State::open).transpose()?.unwrap_or_default());
    let count = block_on(follow(args, &reach, &state))?;
    count.map_or(Ok(()), |count| output::line(format_args!("{count} collections are in step")))
}

/// Returns the number of collections that have caught up, unless a signal has ended it.
async fn follow(
    args: &Args,
    reach: &Reach<'_>,
    state: &Arc<State>,
) -> Result<Option<usize>, Failure> {
    let mut connected = None;
    let mut count = None;
    let copy = async {
        let sites = reach.connect().await?;
        state.bind(&sites)?;
        let mut options = args.options();
        owning::prepare(&sites, state, &mut options, args.access).await?;
        let sites =
            &*connected.insert(Arc::new(if args.standby { sites.with_role() } else { sites }));
        count = Some(owning::follow(sites, state, options).await?);
        Ok(())
    };
    let work = async {
        tokio::select! {
            outcome = copy => outcome,
            outcome = metrics::serve(args.http, state) => outcome,
            outcome = state.keep_reporting() => outcome,
        }
    };
    let outcome = if args.ends() { work.await } else { until_signal(work).await };
    let Some(sites) = connected else { return outcome.map(|()| None) };
    let stored = role::store_last(&sites, state).await;
    // After a signal, a cursor that is not stored only costs a repeat.
    outcome.and(if args.standby && !args.ends() { Ok(()) } else { stored }).map(|()| count)
}

impl Args {
    fn ends(&self) -> bool {
        self.once || self.check || self.repair
    }

    fn options(&self) -> Options {
        Options {
            ends: self.ends(),
            repairs: self.repair,
            overwrites: self.overwrite,
            has_role: self.standby,
            has_access: self.access == Some(true),
            snapshot: self.snapshot.clone(),
            store: self.store.clone().unwrap_or_default(),
        }
    }
}

/// How to connect to both sites.
struct Reach<'a> {
    /// Its addresses.
    primary: String,
    connection: &'a Connection,
    source: &'a SourceCredentials,
    /// Whether it waits for a site that is away.
    waits: bool,
}

/// The addresses in a URL, as a client takes them. No error shows the URL, which may hold a secret.
fn addresses(url: &str) -> Result<String, Failure> {
    match url.trim_end_matches('/').split_once("://") {
        Some(("vicinal" | "vicinals", rest)) if rest.contains(['@', '?', '/', '#']) => {
            Err(Failure::new(
                "--from takes only hosts and ports; give a key by --from-key-file, and a database by --database",
            ))
        }
        Some(("vicinal", rest)) => Ok(rest.to_owned()),
        Some(("vicinals", rest)) => Ok(format!("https://{}", rest.replace(',', ",https://"))),
        _ => Err(Failure::new(
            "--from names no known source; write vicinal://HOST:PORT or postgres://USER@HOST/DATABASE",
        )),
    }
}

impl Reach<'_> {
    async fn connect(&self) -> Result<Sites, Failure> {
        let Connection { address, database, compress, credentials } = self.connection;
        let from = self.source.builder(credentials)?;
        let from = if *compress { from.compress() } else { from };
        let (to, mut said) = (self.connection.builder()?, String::new());
        loop {
            let (first, second) =
                tokio::join!(Site::connect(&from, &self.primary), Site::connect(&to, address));
            // A server's own advice names the flags that are the standby's here.
            let site = if first.is_err() {
                "the primary, whose flags begin with --from"
            } else {
                "the standby"
            };
            match first.and_then(|primary| Ok((primary, second?))) {
                Err(error) if error.code() == vicinal_client::Code::Unavailable && self.waits => {
                    if std::mem::replace(&mut said, error.to_string()) != said {
                        output::note(format_args!("waiting: {error}"));
                    }
                    tokio::time::sleep(TICK).await;
                }
                Err(error) => {
                    return Err(Failure::new(format!("{site}: {}", Failure::from(error))));
                }
                Ok((primary, standby)) if primary.id == standby.id => {
                    return Err(Failure::new(
                        "--from and --address lead to the same cluster; give the standby as --address",
                    ));
                }
                Ok((primary, standby)) => {
                    return Ok(Sites::new(primary, standby, database.clone()));
                }
            }
        }
    }
}
