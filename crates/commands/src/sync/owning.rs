//! Whether a sync may write a server, and for how long.

use super::role::{self, ROLE};
use super::sight::Sight;
use super::site::Sites;
use super::state::State;
use super::survey::{self, Options};
use super::{TICK, beside};
use std::sync::Arc;
use vicinal_client::Error;
use vicinal_client::proto::{FollowRequest, StandbyRole};
use vicinal_import::mirror::is_passing;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Checks the roles of both sites, and completes the options by what the standby remembers.
pub(super) async fn prepare(
    sites: &Sites,
    state: &State,
    options: &mut Options,
    access: Option<bool>,
) -> Result<(), Failure> {
    loop {
        let checked = async {
            let roles = sites.roles_of(&sites.standby).await?;
            options.has_access = access.unwrap_or(roles.iter().any(|role| role.has_access));
            check_roles(sites, state, options).await
        };
        match checked.await {
            Err(error) if is_passing(&error) && !options.ends => state.note("", Some(error.into())),
            outcome => return Ok(outcome?),
        }
        tokio::time::sleep(TICK).await;
    }
}

/// Refuses sites whose roles do not fit, before anything is changed.
async fn check_roles(sites: &Sites, state: &State, options: &Options) -> Result<(), Error> {
    let of_primary = sites.roles_of(&sites.primary).await?;
    if of_primary.iter().any(|role| role.promoted_us == 0 && role.source_id == sites.standby.id) {
        return Err(refused(
            "the server of --from is itself the standby of --address; swap the two, or promote it first",
        ));
    }
    let roles = sites.roles_of(&sites.standby).await?;
    if roles.iter().any(|role| role.promoted_us > 0) {
        return Err(refused(
            "the server at --address was promoted, and takes no more changes from a sync; to make it a standby again, run `vicinal standby demote` on it",
        ));
    }
    if !options.has_role {
        let refusal =
            || refused("the server at --address has the role of a standby; add --standby");
        return roles.is_empty().then_some(()).ok_or_else(refusal);
    }
    if !sites.standby.client.standby().await?.is_supported {
        return Err(refused(
            "--standby needs feature level 18 at --address; upgrade that server, and run `vicinal cluster upgrade` if it holds a level",
        ));
    }
    if options.has_access {
        let tried = beside::mirror_access(sites, true).await;
        tried.map_err(|error| match is_passing(&error) {
            true => error,
            false => refused(format!("users, keys and roles cannot be followed: {error}")),
        })?;
    }
    // It also checks the primary's key.
    let [_, standby] = sites.catalogues().await?;
    sites.check_sight(&Sight::of(&sites.primary.client).await?)?;
    let is_meant =
        options.overwrites || options.snapshot.is_some() || !state.known().copies.is_empty();
    for place in standby.collections.keys().filter(|_| roles.is_empty() && !is_meant) {
        let rows = sites.standby.collection(place).describe().await?.rows;
        if rows > 0 {
            return Err(refused(format!(
                "the server at --address has {rows} rows in {place}, and may be in use; name the --snapshot or the --state that they come from, or run `vicinal standby demote` on it first"
            )));
        }
    }
    Ok(())
}

/// Follows the primary. While another sync owns the standby, it waits for that one to stop.
pub(super) async fn follow(
    sites: &Arc<Sites>,
    state: &Arc<State>,
    mut options: Options,
) -> Result<usize, Failure> {
    if !options.has_role {
        return tokio::select! {
            outcome = survey::run(&options, sites, state) => outcome,
            failure = keep_file(state) => Err(failure),
        };
    }
    let mut was_owner = false;
    loop {
        let error = match take(sites, state, &mut options, was_owner).await {
            Ok(role) => {
                was_owner = true;
                options.overwrites |= role.was_demoted;
                // It has taken writes since any restore, so all its rows must be compared.
                options.snapshot.take_if(|_| role.was_demoted);
                tokio::select! {
                    outcome = survey::run(&options, sites, state) => return outcome,
                    error = role::keep(sites, state) => error,
                }
            }
            Err(error) => error,
        };
        if options.ends || !is_passing(&error) {
            return Err(error.into());
        }
        state.note(ROLE, Some(error.into()));
        tokio::time::sleep(TICK).await;
    }
}

/// A sync that was the owner before goes on with what the owners since have chosen.
async fn take(
    sites: &Sites,
    state: &State,
    options: &mut Options,
    was_owner: bool,
) -> Result<StandbyRole, Error> {
    if was_owner
        && let Some(role) = sites.roles_of(&sites.standby).await?.first()
        && !role.source_id.is_empty()
        && role.has_access != options.has_access
    {
        options.has_access = role.has_access;
        output::note(format_args!(
            "another sync has set --access={}, which stays",
            role.has_access
        ));
    }
    let mut asked = FollowRequest::default();
    asked.has_access = options.has_access;
    asked.waits = was_owner;
    role::take(sites, state, asked).await
}

async fn keep_file(state: &State) -> Failure {
    loop {
        tokio::time::sleep(TICK).await;
        if let Err(failure) = state.save() {
            return failure;
        }
    }
}

fn refused(reason: impl Into<String>) -> Error {
    Error::Invalid(reason.into())
}
