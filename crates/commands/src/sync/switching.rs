//! A planned switch-over: the primary is demoted, the standby gets its last writes, and is promoted.
//!
//! It takes the place of the sync. At no moment do both sites take writes.

use super::site::Sites;
use super::state::State;
use super::survey::{self, Options};
use super::{Reach, addresses, role};
use crate::changes::until_signal;
use std::sync::Arc;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use vicinal_client::proto::{
    Consistency, DemoteRequest, DemoteResponse, FollowRequest, PromoteRequest, StandbyRole,
};
use vicinal_terminal::connection::Connection;
use vicinal_terminal::credentials::SourceCredentials;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::{flags, output};
use vicinal_types::{Clock as _, SystemClock};

const UNDECIDED: &str = "both sites may refuse writes now; run this command again, or see `vicinal standby status` on every site, and promote one only if none takes writes";

/// The arguments of a switch-over, beside those of the standby.
#[derive(Debug, clap::Args)]
pub struct SwitchArgs {
    /// The primary, as vicinal://HOST:PORT,…. With vicinals:// it uses TLS.
    #[arg(long, value_name = "URL")]
    from: String,

    /// The longest time for which writes may be paused. After it, the switch-over fails and the primary accepts writes again.
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = flags::seconds)]
    pause: u32,

    #[command(flatten)]
    source: SourceCredentials,
}

pub(crate) struct Switched {
    pub(crate) role: StandbyRole,
    /// How long this run has kept both sites from writes. None if the standby was promoted before.
    pub(crate) paused: Option<Duration>,
}

struct Switch {
    sites: Arc<Sites>,
    state: Arc<State>,
    options: Options,
    token: u64,
}

pub(crate) async fn switch_over(
    args: &SwitchArgs,
    connection: &Connection,
) -> Result<Switched, Failure> {
    let reach =
        Reach { primary: addresses(&args.from)?, connection, source: &args.source, waits: false };
    let sites = reach.connect().await?.with_role();
    let of_primary =
        sites.roles_of(&sites.primary).await?.into_iter().find(|role| role.promoted_us == 0);
    let role = ready_role(&sites, of_primary.as_ref()).await?;
    if role.promoted_us > 0 {
        return Ok(Switched { role, paused: None });
    }
    let switch = Switch {
        token: sites.token.expect("it has a role"),
        sites: Arc::new(sites),
        state: Arc::default(),
        options: Options {
            ends: true,
            has_role: true,
            has_access: role.has_access,
            overwrites: role.was_demoted,
            ..Options::default()
        },
    };
    let mut asked = FollowRequest::default();
    asked.has_access = role.has_access;
    asked.is_switching = true;
    role::take(&switch.sites, &switch.state, asked).await?;
    let mut demoted_at = None;
    let caught_up = switch.owning(async {
        output::spinning("catching up", switch.catch_up()).await?;
        demoted_at = Some(SystemClock.now());
        let last =
            tokio::time::timeout(Duration::from_secs(args.pause.into()), switch.copy_last_writes());
        last.await.map_err(|_| Failure::new("the last writes were not copied within --pause"))?
    });
    if let Err(failure) = caught_up.await {
        let is_ours = switch.release().await;
        let is_back =
            of_primary.is_none() && (demoted_at.is_none() || is_ours && switch.reopen().await);
        let state = if is_back { "this run has switched nothing" } else { UNDECIDED };
        return Err(Failure::new(format!("{failure}; {state}")));
    }
    let promoted = switch.sites.standby.client.promote(switch.promotion()).await;
    let promoted = promoted.map_err(|error| Failure::new(format!("{error}; {UNDECIDED}")))?;
    let paused = demoted_at.map(|start| SystemClock.now() - start);
    Ok(Switched { role: promoted.role.unwrap_or_default(), paused })
}

/// The standby's role, if it can take over or has. `of_primary` is set if that refuses writes.
async fn ready_role(
    sites: &Sites,
    of_primary: Option<&StandbyRole>,
) -> Result<StandbyRole, Failure> {
    let roles = sites.roles_of(&sites.standby).await?;
    let is_meant =
        |role: &StandbyRole| role.source_id == sites.primary.id && role.database == sites.scope();
    let Some(role) = roles.into_iter().find(is_meant) else {
        return Err(Failure::new(
            "the server at --address is no standby of --from; check both, and --database, by `vicinal standby status`",
        ));
    };
    let fault = match of_primary {
        None if role.promoted_us > 0 => {
            "the standby was promoted, and both sites take writes; demote the one that clients no longer use"
        }
        Some(other) if other.successor_id != sites.standby.id => {
            "the server of --from takes no writes, and no switch-over to --address has demoted it; name the site that takes them"
        }
        Some(other) if role.promoted_us > 0 && other.is_handed_over => return Ok(role),
        Some(_) if role.promoted_us > 0 => {
            "the standby was promoted before it had the last writes; `vicinal standby status` says what it may lack"
        }
        Some(other) if !other.source_id.is_empty() => {
            "the server of --from is itself a standby; name a primary"
        }
        _ if !role.is_whole => "the standby has copies that are not whole; let its sync finish",
        _ if !sites.primary.client.standby().await?.is_supported => {
            "the primary cannot be demoted below feature level 18; upgrade it, or stop its writers, run the sync with --once, and promote the standby"
        }
        _ => return Ok(role),
    };
    Err(Failure::new(fault))
}

impl Switch {
    /// Does work for as long as the role is ours, and no signal comes.
    async fn owning(&self, work: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
        let mut hang_up = signal(SignalKind::hangup()).map_err(Failure::new)?;
        tokio::select! {
            outcome = work => outcome,
            _ = hang_up.recv() => Err(Failure::new("the terminal has gone")),
            error = role::keep(&self.sites, &self.state) => Err(error.into()),
            outcome = until_signal(std::future::pending()) => outcome.and(Err(Failure::new("interrupted"))),
        }
    }

    async fn catch_up(&self) -> Result<(), Failure> {
        survey::run(&self.options, &self.sites, &self.state).await.map(drop)
    }

    async fn copy_last_writes(&self) -> Result<(), Failure> {
        let demoted = self.demote(false).await?;
        if let Some(doubt) = demoted.warnings.first() {
            return Err(Failure::new(format!("the primary may still apply a write: {doubt}")));
        }
        self.catch_up().await?;
        self.compare_counts().await?;
        role::store(&self.sites, &self.state).await?;
        // Somebody may have promoted it meanwhile. From here on, that needs force.
        self.demote(true).await.map(drop)
    }

    async fn demote(&self, hands_over: bool) -> Result<DemoteResponse, Failure> {
        let mut asked = DemoteRequest::default();
        asked.database = self.sites.scope();
        asked.token = self.token;
        asked.successor_id.clone_from(&self.sites.standby.id);
        asked.hands_over = hands_over;
        let demoted = self.sites.primary.client.demote(asked).await;
        demoted.map_err(|error| Failure::new(format!("the primary: {error}")))
    }

    /// With a `ttl` the counts depend on the clocks of the sites, and may differ.
    async fn compare_counts(&self) -> Result<(), Failure> {
        let Sites { primary, standby, database, .. } = &*self.sites;
        for place in primary.catalogue(database.as_deref()).await?.collections.keys() {
            let [original, copy] = [primary, standby].map(|site| {
                site.database(&place.database)
                    .with_consistency(Consistency::Strong)
                    .collection(&place.name)
            });
            let rows = original.count().await?;
            let copied = copy.count().await?;
            if copied != rows && original.describe().await?.spec.unwrap_or_default().ttl.is_none() {
                return Err(Failure::new(format!(
                    "{place} has {rows} rows, and its copy {copied}; run the sync with --repair"
                )));
            }
        }
        Ok(())
    }

    /// Lets the sync go on. False if somebody else has taken the standby, and may have promoted it.
    async fn release(&self) -> bool {
        !role::report(&self.sites, &self.state, true)
            .await
            .is_err_and(|error| role::is_lost(&error))
    }

    /// Takes our demotion back. Says whether the primary takes writes.
    async fn reopen(&self) -> bool {
        let primary = &self.sites.primary;
        let mut asked = self.promotion();
        asked.force = true;
        primary.client.promote(asked).await.is_ok()
            || self
                .sites
                .roles_of(primary)
                .await
                .is_ok_and(|roles| roles.iter().all(|role| role.promoted_us > 0))
    }

    fn promotion(&self) -> PromoteRequest {
        let mut asked = PromoteRequest::default();
        asked.database = self.sites.scope();
        asked.token = self.token;
        asked
    }
}
